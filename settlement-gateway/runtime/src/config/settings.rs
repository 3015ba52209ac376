//! Settings: definitions, defaults and validation.
//!
//! Precedence, lowest first: the data directory's `gateway.toml`, the `--config` file, environment
//! variables, flags. Every source yields strings, so each row of [`KEYS`] needs only one parser.
//! All invalid values are reported together.

mod aliases;
mod sources;
mod table;

pub use sources::{ReadFileError, from_environment, from_file};
pub use table::{KEYS, Key};

use super::android::{Android, IntegrityPolicy, Release, ReleaseError};
use super::collector::{self, Collector};
use super::compat::CompatApi;
use super::deployment::Backups;
use super::limits::LimitSettings;
use super::rails::{Rails, RailsError};
use super::webhooks::Webhooks;
use super::{BackOffice, Config, PublicListener};
use crate::keys::Access;
use hundi_gateway_storage::journal::JournalLocation;
use hundi_gateway_storage::journal::postgres::{self, Address};
use hundi_journal::debt::LATE_SECONDS;
use hundi_journal::renewal::Penalty;
use hundi_node_runtime::daemon::Bluetooth;
use hundi_node_runtime::home::Home;
use hundi_node_runtime::telemetry::{Levels, LogFormat};
use hundi_rails::proxy;
use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Prefix of the gateway's environment variables.
pub const PREFIX: &str = "HUNDI_GATEWAY_";

/// Name of the journal location setting. Its value may contain a password, so errors redact it.
const STORE: &str = "store";
/// Likewise.
const OUTBOUND_PROXY: &str = "outbound_proxy";
/// Likewise, if it is invalid.
const OFFSITE: &str = "offsite";

/// Name of the only setting that a file may give as a table.
const CURRENCY_LIMITS: &str = "currency_limits";

/// Environment variables that belong to command-line flags rather than settings.
const FLAGS: [&str; 2] = ["HUNDI_GATEWAY_DIR", "HUNDI_GATEWAY_CONFIG"];

/// Valid values of `traces` in a build without OpenTelemetry.
const WITHOUT_TRACES: &str = "off, unless the program is built with --features otel";

/// Returns the default web wallet directory: the packaged one, or else `page` next to the
/// executable.
fn default_wallet_dir() -> PathBuf {
    let program = std::env::current_exe().unwrap_or_default();
    let packaged = program.with_file_name("../share/hundi-gateway/page");
    Some(packaged).filter(|it| it.is_dir()).unwrap_or_else(|| program.with_file_name("page"))
}

/// Validated settings, with defaults applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Access to the bank's private keys: whether demo key files are allowed, and the HSM PIN file.
    pub access: Access,
    database: Option<Address>,
    database_options: postgres::Options,
    /// Synchronous copy of the embedded stores.
    pub mirror: Option<PathBuf>,
    is_mirror_waived: bool,
    operations_file: Option<PathBuf>,
    listen: Vec<SocketAddr>,
    api: SocketAddr,
    monitoring: Option<SocketAddr>,
    public: Option<SocketAddr>,
    public_url: Option<String>,
    public_page: Option<PathBuf>,
    android_app: Option<PathBuf>,
    integrity: IntegrityPolicy,
    penalty: Penalty,
    late_seconds: u64,
    extend_idle_limits: bool,
    /// What webhook requests trust and may reach.
    pub webhooks: Webhooks,
    rails_file: Option<PathBuf>,
    compat: Vec<(CompatApi, SocketAddr)>,
    back_office: BackOffice,
    limits: LimitSettings,
    mdns: bool,
    reach: Option<Vec<SocketAddr>>,
    peers: Vec<SocketAddr>,
    peer_names: Vec<String>,
    outbound_proxy: Option<String>,
    no_proxy: Vec<String>,
    /// The schedule of backups, and the keys to which all of them are encrypted.
    pub backups: Backups,
    archive_nodes: Option<Vec<hundi_ledger::id::AuthorId>>,
    ble: Option<String>,
    gatt_only: bool,
    tick: Duration,
    rescan: Duration,
    drain: Duration,
    /// Log output format.
    pub log_format: LogFormat,
    /// Log filter. `None` falls back to `RUST_LOG`.
    pub log_levels: Option<Levels>,
    /// OpenTelemetry collector. `None` disables trace export.
    pub traces: Option<Collector>,
    /// Sampling percentage for traces that start at this gateway.
    pub traces_percent: u8,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            access: Access::default(),
            database: None,
            database_options: postgres::Options::default(),
            mirror: None,
            is_mirror_waived: false,
            operations_file: None,
            listen: vec![SocketAddr::from(([0, 0, 0, 0], 0))],
            api: SocketAddr::from(([127, 0, 0, 1], 0)),
            monitoring: None,
            public: None,
            public_url: None,
            public_page: None,
            android_app: None,
            penalty: Penalty::default(),
            late_seconds: LATE_SECONDS,
            extend_idle_limits: true,
            webhooks: Webhooks::default(),
            rails_file: None,
            integrity: IntegrityPolicy::default(),
            compat: Vec::new(),
            back_office: BackOffice::default(),
            limits: LimitSettings::default(),
            mdns: true,
            reach: None,
            peers: Vec::new(),
            peer_names: Vec::new(),
            outbound_proxy: None,
            no_proxy: Vec::new(),
            backups: Backups::default(),
            archive_nodes: None,
            ble: None,
            gatt_only: false,
            tick: Duration::from_secs(5),
            rescan: Duration::from_secs(300),
            drain: Duration::from_secs(30),
            log_format: LogFormat::Text,
            log_levels: None,
            traces: None,
            traces_percent: 100,
        }
    }
}

/// An unparsed setting and its source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawSetting {
    /// File, environment variable or flag that supplied the value, shown in errors.
    pub place: String,
    /// Name of the setting.
    pub key: String,
    /// Unparsed value.
    pub text: String,
}

/// A rejected setting and a description of its valid values.
#[derive(Clone, Debug, PartialEq, Eq)]
struct InvalidSetting {
    given: RawSetting,
    allowed: String,
}

/// A validation error that lists every invalid setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingsError(Vec<InvalidSetting>);

impl std::error::Error for SettingsError {}

impl fmt::Display for SettingsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let many = if self.0.len() == 1 { "setting is" } else { "settings are" };
        write!(f, "{} {many} invalid", self.0.len())?;
        self.0.iter().try_for_each(|InvalidSetting { given, allowed }| {
            let RawSetting { place, key, text } = given;
            let text =
                if [STORE, OUTBOUND_PROXY, OFFSITE].contains(&&**key) { "…" } else { text };
            write!(f, "\n  {key} = {text:?} ({place}): expected {allowed}")
        })
    }
}

/// A file that the settings name cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The Android app's folder.
    #[error(transparent)]
    Release(#[from] ReleaseError),
    /// The rails file.
    #[error(transparent)]
    Rails(#[from] RailsError),
    /// The certificate authorities of webhook receivers.
    #[error(transparent)]
    Authorities(#[from] std::io::Error),
}

impl Settings {
    /// Returns the settings of a demo: keys in files, free loopback ports and no mDNS.
    pub fn demo() -> Self {
        let listen = vec![SocketAddr::from(([127, 0, 0, 1], 0))];
        Self { access: Access::demo(), listen, mdns: false, ..Self::default() }
    }

    /// Parses and merges raw settings. Later values override earlier ones.
    ///
    /// # Errors
    /// Lists every invalid value, including overridden ones.
    pub fn gather(given: Vec<RawSetting>) -> Result<Self, SettingsError> {
        let settings = Self::merge(given)?;
        settings.check_listeners().map(|()| settings)
    }

    /// Like [`Settings::gather`], without [`Settings::check_listeners`]: only `run` knows the flags
    /// that complete a settings file.
    ///
    /// # Errors
    /// Lists every invalid value.
    pub fn merge(given: Vec<RawSetting>) -> Result<Self, SettingsError> {
        Self::default().with(given)
    }

    /// Like [`Settings::merge`], on top of these settings.
    ///
    /// # Errors
    /// Lists every invalid value.
    pub fn with(self, given: Vec<RawSetting>) -> Result<Self, SettingsError> {
        let mut settings = self;
        let mut wrong = Vec::new();
        for setting in &given {
            let allowed = match aliases::key(&setting.key) {
                Some(key) if aliases::conflicts(setting, key, &given) => {
                    format!("only its new name `{}`, which is set there too", key.name)
                }
                Some(key) if (key.set)(&mut settings, setting.text.trim()).is_none() => {
                    key.allowed.to_owned()
                }
                Some(Key { name: "traces", .. })
                    if settings.traces.is_some() && !collector::BUILT_IN =>
                {
                    WITHOUT_TRACES.to_owned()
                }
                Some(_) => continue,
                None => format!(
                    "one of the keys {}",
                    Vec::from_iter(KEYS.iter().map(|key| key.name)).join(", ")
                ),
            };
            wrong.push(InvalidSetting { given: setting.clone(), allowed });
        }
        if wrong.is_empty() { Ok(settings) } else { Err(SettingsError(wrong)) }
    }

    /// Checks that the settings are consistent with each other.
    ///
    /// # Errors
    /// Fails if a setting requires a disabled listener or a different storage engine, or if a
    /// currency's limits are out of order.
    pub fn check_listeners(&self) -> Result<(), SettingsError> {
        let needs_public = "none while public is off";
        let (key, text, allowed) = match (self.public, &self.public_url, &self.android_app) {
            _ if self.gatt_only && self.ble.is_none() => {
                ("gatt_only", "true".to_owned(), "false while ble is off")
            }
            _ if let (Some(mirror), Some(_)) = (&self.mirror, &self.database) => {
                ("mirror", mirror.display().to_string(), "none while store is a database")
            }
            _ if let Some(conflict) = self.limits.conflict() => {
                (CURRENCY_LIMITS, conflict, "amounts in ascending order: set the others too")
            }
            _ if let Some(address) = &self.backups.offsite
                && self.mirror().is_none()
                && !self.is_mirror_waived =>
            {
                (OFFSITE, address.to_string(), "none without a mirror, from which it is copied")
            }
            _ if (self.backups.dir.is_some() || self.backups.offsite.is_some())
                && self.backups.recipients.is_empty() =>
            {
                let allowed = "a key from `age-keygen` while backup_dir or offsite is set";
                ("backup_recipients", "none".to_owned(), allowed)
            }
            (None, Some(url), _) => ("public_url", url.clone(), needs_public),
            (None, _, Some(dir)) => ("android_app", dir.display().to_string(), needs_public),
            _ => return Ok(()),
        };
        let given = RawSetting { place: "combined settings".to_owned(), key: key.to_owned(), text };
        Err(SettingsError(vec![InvalidSetting { given, allowed: allowed.to_owned() }]))
    }

    /// Returns the journal's storage location.
    pub fn store(&self) -> JournalLocation {
        let options = self.database_options;
        let database = |address: &Address| {
            let address = Box::new(address.clone());
            JournalLocation::Database { address, options }
        };
        self.database.as_ref().map_or(JournalLocation::Directory, database)
    }

    /// Returns the path of the embedded stores' mirror, if configured.
    pub fn mirror(&self) -> Option<&Path> {
        self.mirror.as_deref().filter(|_| self.database.is_none())
    }

    /// Sends this process's later requests to members, providers and webhooks through the configured
    /// proxy, if there is one.
    pub fn install_proxy(&self) {
        if let Some(proxy) =
            self.outbound_proxy.as_deref().and_then(|it| proxy::parse(it, &self.no_proxy))
        {
            proxy::install(proxy);
        }
    }

    /// Whether payment providers are configured.
    pub(crate) fn has_rails(&self) -> bool {
        self.rails_file.is_some()
    }

    /// Returns the path of the operations file (the recovery log), if configured.
    pub fn operations_file(&self) -> Option<&PathBuf> {
        self.operations_file.as_ref()
    }

    /// Reads the payment provider configuration (rails file).
    ///
    /// # Errors
    /// See [`Rails::read`].
    pub fn rails(&self) -> Result<Rails, RailsError> {
        self.rails_file.as_deref().map_or_else(|| Ok(Rails::default()), Rails::read)
    }

    /// Like [`Settings::config`], and reads the files that the settings name.
    ///
    /// # Errors
    /// See [`LoadError`].
    pub fn load(self, home: Home) -> Result<Config, LoadError> {
        let release = self.android_app.as_deref().map(Release::read).transpose()?;
        let rails = self.rails()?;
        self.webhooks.authorities()?;
        let config = self.config(home);
        Ok(Config { android: Android { release, ..config.android }, rails, ..config })
    }

    /// Builds the runtime configuration for the data directory `home`. It reads no file, so it has
    /// no providers and no Android app.
    pub fn config(self, home: Home) -> Config {
        let store = self.store();
        let public = self.public.map(|address| {
            let page = self.public_page.unwrap_or_else(default_wallet_dir);
            PublicListener { address, url: self.public_url, page }
        });
        let bluetooth = self.ble.map(|name| Bluetooth {
            adapter: Some(name).filter(|name| !name.is_empty()),
            gatt_only: self.gatt_only,
        });
        Config {
            home,
            store,
            operations_file: self.operations_file,
            access: self.access,
            listen: self.listen,
            api: self.api,
            monitoring: self.monitoring,
            public,
            compat: self.compat,
            back_office: self.back_office,
            mdns: self.mdns,
            reach: self.reach,
            peers: self.peers,
            peer_names: self.peer_names,
            bluetooth,
            tick: self.tick,
            rescan: self.rescan,
            drain: self.drain,
            android: Android { release: None, integrity: self.integrity },
            penalty: self.penalty,
            late_seconds: self.late_seconds,
            extend_idle_limits: self.extend_idle_limits,
            settings_files: self.rails_file.iter().chain(&self.webhooks.ca_file).cloned().collect(),
            webhooks: self.webhooks,
            rails: Rails::default(),
            archive_nodes: self.archive_nodes.clone(),
            mirror: self.mirror,
            is_mirror_waived: self.is_mirror_waived,
            unthrottled: false,
            limits: self.limits,
            backups: self.backups,
        }
    }
}

#[cfg(test)]
mod tests;
