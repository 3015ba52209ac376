//! Shared service state: back-office configuration, authentication helpers and in-memory caches.

use super::accounts::device_owners::DeviceOwners;
use super::accounts::{day_close, recovered};
use super::auth::passkeys::Passkeys;
use super::auth::passwords::Passwords;
use super::offline::uploads;
use super::reports::later_events::LaterEventsCache;
use super::system::{crashes, sandbox};
use crate::base::rescan::DirtyRows;
use crate::config;
use crate::config::limits::{LimitSettings, LimitTable};
use std::net::SocketAddr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Configuration and in-memory state shared by the service modules.
#[derive(Debug)]
pub(crate) struct ServiceState {
    pub(crate) config: config::BackOffice,
    /// Limits by currency. They include the thresholds and tiers of `config`.
    pub(crate) limits: LimitTable,
    /// Whether the fixed rate limits and lockouts apply. Only a sandbox can lift them.
    pub(crate) is_throttled: bool,
    pub(crate) sandbox: sandbox::SandboxState,
    /// The bank's display name.
    pub(crate) bank_name: String,
    /// The back office's URL.
    pub(crate) url: String,
    pub(crate) passwords: Passwords,
    pub(crate) passkeys: Passkeys,
    /// Cache invalidation counter. Sessions, accounts and policies cached under an older value are
    /// reloaded.
    generation: AtomicU64,
    /// Held while pausing or resuming an account's outgoing payments, so that a customer's
    /// concurrent request cannot overwrite a pause set by the bank.
    pub(super) pause_lock: tokio::sync::Mutex<()>,
    /// Whether the database's files may still hold erased rows.
    pub(super) is_purge_due: AtomicBool,
    pub(super) days: day_close::DayCache,
    pub(super) later_events: LaterEventsCache,
    pub(super) owners: Mutex<DeviceOwners>,
    pub(crate) dirty_webhooks: DirtyRows,
    /// Customers whose sweep rules (automatic transfers between their own accounts) need
    /// evaluating.
    pub(crate) dirty_rules: DirtyRows,
    pub(crate) crashes: crashes::PendingCrashes,
    pub(crate) recovered: recovered::RecoveryCache,
    /// Uploaded files waiting to be imported: interbank clearing files and payment logs exported
    /// from devices.
    pub(super) files: uploads::PendingUploads,
}

impl ServiceState {
    pub(crate) fn new(
        rules: config::BackOffice,
        limits: &LimitSettings,
        bank: String,
        api: SocketAddr,
        is_throttled: bool,
    ) -> Self {
        let origin = rules.url.clone().unwrap_or_else(|| format!("http://{api}"));
        Self {
            limits: limits.resolve(&rules),
            config: rules,
            is_throttled,
            sandbox: sandbox::SandboxState::default(),
            bank_name: bank,
            url: format!("{origin}/desk"),
            passkeys: Passkeys::new(&origin, "backoffice_url"),
            passwords: Passwords::default(),
            generation: AtomicU64::new(0),
            pause_lock: tokio::sync::Mutex::default(),
            is_purge_due: AtomicBool::new(true),
            days: day_close::DayCache::default(),
            later_events: LaterEventsCache::default(),
            owners: Mutex::default(),
            dirty_webhooks: DirtyRows::default(),
            dirty_rules: DirtyRows::default(),
            crashes: crashes::PendingCrashes::default(),
            recovered: recovered::RecoveryCache::default(),
            files: uploads::PendingUploads::default(),
        }
    }
}

impl ServiceState {
    /// Invalidates cached sessions, accounts and policies. Call it after changing credentials,
    /// renaming an account or toggling a kill switch.
    pub(crate) fn invalidate_caches(&self) {
        self.generation.fetch_add(1, Ordering::Release);
    }

    /// Returns the cache generation, which increases with each invalidation.
    pub(crate) fn cache_generation(&self) -> u64 {
        self.generation.load(Ordering::Acquire)
    }
}
