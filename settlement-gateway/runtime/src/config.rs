//! Runtime configuration. It is built from validated [`settings`], which hold the defaults.

pub mod android;
pub mod collector;
pub mod compat;
pub mod deployment;
pub mod export_columns;
pub mod limits;
pub mod offsite;
pub mod rails;
pub mod settings;
pub mod webhooks;

use crate::keys::Access;
use compat::CompatApi;
use export_columns::Column;
use hundi_gateway_storage::journal::JournalLocation;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_journal::renewal::Penalty;
use hundi_node_runtime::daemon::Bluetooth;
use hundi_node_runtime::home::Home;
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

/// Runtime configuration of a gateway.
#[derive(Debug)]
pub struct Config {
    /// Data directory.
    pub home: Home,
    /// Storage location of the journal.
    pub store: JournalLocation,
    /// Recovery log, on another disk, of changes to replay if the journal is lost. `None` disables
    /// it.
    pub operations_file: Option<PathBuf>,
    /// Access to the bank's private keys: whether demo key files are allowed, and the HSM PIN file.
    pub access: Access,
    /// Listen addresses for peer-to-peer (mesh) connections from phones and other nodes.
    pub listen: Vec<SocketAddr>,
    /// Address of the admin listener. Port 0 picks a free port.
    pub api: SocketAddr,
    /// Address of an optional extra listener for health checks and metrics.
    pub monitoring: Option<SocketAddr>,
    /// Public listener for customers. `None` disables it.
    pub public: Option<PublicListener>,
    /// Enabled emulations of other payment systems' APIs, with their listen addresses.
    pub compat: Vec<(CompatApi, SocketAddr)>,
    /// Back-office settings and business rules.
    pub back_office: BackOffice,
    /// Whether to discover peer-to-peer nodes on the local network by mDNS.
    pub mdns: bool,
    /// Allowlist of peer-to-peer (mesh) nodes. `None` allows all.
    pub reach: Option<Vec<SocketAddr>>,
    /// Additional peer-to-peer (mesh) nodes to stay connected to.
    pub peers: Vec<SocketAddr>,
    /// Likewise, as `HOST:PORT`.
    pub peer_names: Vec<String>,
    /// Bluetooth settings for syncing with nearby phones, as at a branch. `None` disables
    /// Bluetooth.
    pub bluetooth: Option<Bluetooth>,
    /// Interval between checks for passed deadlines, such as those of holds and pending refunds.
    pub tick: Duration,
    /// Interval at which undecided messages from peers, such as offline payments, are resubmitted
    /// for settlement, in case the gateway was halted or missing data when they arrived.
    pub rescan: Duration,
    /// Graceful shutdown timeout.
    pub drain: Duration,
    /// The Android app and its integrity policy.
    pub android: android::Android,
    /// For new spending grants: how unsettled payments reduce the largest offline payment that
    /// payees accept.
    pub penalty: Penalty,
    /// How long after a claim deadline payments settle without staff.
    pub late_seconds: u64,
    /// Whether an idle phone's limit lasts longer, so that it is renewed less often.
    pub extend_idle_limits: bool,
    /// Certificate authorities that webhook requests trust, and internal networks that they may
    /// reach.
    pub webhooks: webhooks::Webhooks,
    /// External payment providers, currency exchange and payment plugins.
    pub rails: rails::Rails,
    /// The keys of the nodes in `peers` that get every customer's records. With `None`, all of them
    /// do while the bank knows of no other.
    pub archive_nodes: Option<Vec<hundi_ledger::id::AuthorId>>,
    /// Synchronous copy of the embedded stores, on another disk.
    pub mirror: Option<PathBuf>,
    /// Whether the operator has chosen to run a production bank without a mirror.
    pub is_mirror_waived: bool,
    /// Lifts the fixed rate limits and lockouts, which would stop a test suite. Ignored outside
    /// sandbox mode. The quotas in [`ApiClientPolicy`] still apply.
    pub unthrottled: bool,
    /// Limits by currency.
    pub limits: limits::LimitSettings,
    /// Scheduled backups.
    pub backups: deployment::Backups,
    /// Settings files outside the data directory, of which the mirror and backups carry copies.
    pub settings_files: Vec<PathBuf>,
}

/// Configuration of the public listener, which serves the web wallet and customer API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicListener {
    /// Address to listen on.
    pub address: SocketAddr,
    /// External URL of the TLS proxy, such as `https://pay.example.org`. Defaults to the listen
    /// address.
    pub url: Option<String>,
    /// Directory containing the web wallet's files.
    pub page: PathBuf,
}

/// Back-office settings and the bank's business rules.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackOffice {
    /// External URL of the back office. Defaults to the admin listener's address.
    pub url: Option<String>,
    /// Time zone of the business day.
    pub zone: Zone,
    /// Columns of the postings export, in order.
    pub posting_columns: Vec<Column>,
    /// Hours after sign-up approval during which a new customer can receive money but cannot pay
    /// online.
    pub first_payment_after_h: u32,
    /// Default calling code for phone numbers entered without one.
    pub phone_country: u16,
    /// Whether and when customers get a text message about their debits.
    pub text_alerts: TextAlerts,
    /// The language tag of text alerts to customers whose own language is not known.
    pub text_language: String,
    /// Rate limits and network restrictions for API clients.
    pub programs: ApiClientPolicy,
    /// Sandbox mode: customers who sign up through an app are approved and funded automatically. It
    /// can be enabled only in code, not by a settings file or environment variable.
    pub is_sandbox: bool,
}

/// When customers get a text message about their debits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextAlerts {
    /// Never.
    Off,
    /// As soon as the bank posts each debit.
    Each,
    /// Each morning, for the debits of the day before.
    Daily,
}

/// Rate limits and network restrictions for customers' API clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiClientPolicy {
    /// Rate limit for payments and refunds, per customer API key.
    pub payments_per_minute: NonZeroU32,
    /// Per-minute rate limit for non-payment requests, per customer API key.
    pub requests_per_minute: NonZeroU32,
    /// Hourly rate limit for non-payment requests, per customer API key.
    pub requests_per_hour: NonZeroU32,
    /// Whether the rate limits for API keys also apply to logged-in customers' sessions.
    pub limit_logins: bool,
    /// Origins allowed to call the customer API from a browser (CORS).
    pub origins: Vec<String>,
}

impl Default for ApiClientPolicy {
    fn default() -> Self {
        let limit = |count| NonZeroU32::new(count).unwrap_or(NonZeroU32::MIN);
        Self {
            payments_per_minute: limit(10),
            requests_per_minute: limit(60),
            requests_per_hour: limit(1_000),
            limit_logins: false,
            origins: Vec::new(),
        }
    }
}

impl Default for BackOffice {
    fn default() -> Self {
        Self {
            url: None,
            zone: Zone::default(),
            posting_columns: Column::USUAL.to_vec(),
            first_payment_after_h: 0,
            phone_country: 91,
            text_alerts: TextAlerts::Off,
            text_language: "en".to_owned(),
            programs: ApiClientPolicy::default(),
            is_sandbox: false,
        }
    }
}

impl Config {
    /// Returns the configuration of [`settings::Settings::demo`].
    pub fn new(home: Home) -> Self {
        settings::Settings::demo().config(home)
    }
}
