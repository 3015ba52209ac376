//! Shared service state: back-office configuration, authentication helpers and in-memory caches.

use crate::auth::passkeys::Passkeys;
use crate::auth::passwords::Passwords;
use hundi_gateway_runtime::config;
use hundi_gateway_runtime::config::limits::LimitTable;
use hundi_gateway_types::base::rescan::DirtyRows;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Configuration and in-memory state shared by the service modules.
#[derive(Debug)]
pub struct ServiceState {
    pub config: config::BackOffice,
    /// Limits by currency.
    pub limits: LimitTable,
    /// Whether the fixed rate limits and lockouts apply. Only a sandbox can lift them.
    pub is_throttled: bool,
    /// The bank's display name.
    pub bank_name: String,
    /// The back office's URL.
    pub url: String,
    pub passwords: Passwords,
    pub passkeys: Passkeys,
    /// Cache invalidation counter. Sessions, accounts and policies cached under an older value are
    /// reloaded.
    generation: AtomicU64,
    /// Held while pausing or resuming an account's outgoing payments, so that a customer's
    /// concurrent request cannot overwrite a pause set by the bank.
    pub pause_lock: tokio::sync::Mutex<()>,
    /// Whether the database's files may still hold erased rows.
    pub(crate) is_purge_due: AtomicBool,
    pub dirty_webhooks: DirtyRows,
    /// Customers whose sweep rules (automatic transfers between their own accounts) need
    /// evaluating.
    pub dirty_rules: DirtyRows,
}

impl ServiceState {
    pub fn new(
        rules: config::BackOffice,
        limits: LimitTable,
        bank: String,
        api: SocketAddr,
        is_throttled: bool,
    ) -> Self {
        let origin = rules.url.clone().unwrap_or_else(|| format!("http://{api}"));
        Self {
            limits,
            config: rules,
            is_throttled,
            bank_name: bank,
            url: format!("{origin}/desk"),
            passkeys: Passkeys::new(&origin, "backoffice_url"),
            passwords: Passwords::default(),
            generation: AtomicU64::new(0),
            pause_lock: tokio::sync::Mutex::default(),
            is_purge_due: AtomicBool::new(true),
            dirty_webhooks: DirtyRows::default(),
            dirty_rules: DirtyRows::default(),
        }
    }
}

impl ServiceState {
    /// Invalidates cached sessions, accounts and policies. Call it after changing credentials,
    /// renaming an account or toggling a kill switch.
    pub fn invalidate_caches(&self) {
        self.generation.fetch_add(1, Ordering::Release);
    }

    /// Returns the cache generation, which increases with each invalidation.
    pub fn cache_generation(&self) -> u64 {
        self.generation.load(Ordering::Acquire)
    }
}
