//! Settings: definitions, defaults and validation.
//!
//! Precedence, lowest first: the data directory's `gateway.toml`, the `--config` file, environment
//! variables, flags. Every source yields strings, so each row of [`keys`] needs only one parser.
//! All invalid values are reported together.

mod aliases;
mod sources;

pub use sources::{ReadFileError, from_environment, from_file};

use super::Options;
use super::android::{
    Android, IntegrityPolicy, Release, ReleaseError, SIGNALS_ALLOWED, parse_signals,
};
use super::collector::{self, Collector};
use super::compat::CompatApi;
use super::export_columns::Column;
use super::rails::{Rails, RailsError};
use super::webhooks::Webhooks;
use super::{BackOffice, Config, PublicListener};
use crate::base::time_zone::Zone;
use crate::keys::Access;
use crate::storage::journal::JournalLocation;
use crate::storage::journal::postgres::{self, Address};
use hundi_journal::renewal::Penalty;
use hundi_node::command_line::{parse_loopback, parse_reach};
use hundi_node::daemon::Bluetooth;
use hundi_node::home::Home;
use hundi_node::origin::origin;
use hundi_node::telemetry::{Levels, LogFormat};
use std::fmt;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

/// Prefix of the gateway's environment variables.
pub const PREFIX: &str = "HUNDI_GATEWAY_";

/// This setting may contain a password, so errors redact its value.
const STORE: &str = "store";

/// Environment variables that belong to command-line flags rather than settings.
const FLAGS: [&str; 2] = ["HUNDI_GATEWAY_DIR", "HUNDI_GATEWAY_CONFIG"];

/// Definition of one setting.
#[derive(Clone, Copy, Debug)]
pub struct Key {
    /// TOML key. The environment variable is [`PREFIX`] followed by this name in upper case.
    pub name: &'static str,
    /// Description of the valid values, shown in errors.
    pub allowed: &'static str,
    set: fn(&mut Settings, &str) -> Option<()>,
}

/// Most settings; [`keys`] has all. The length is part of this public type, so it must not change.
pub const KEYS: [Key; 44] = [
    Key {
        name: "profile",
        allowed: "bank, or demo for a bank whose secrets are in files",
        set: |it, text| {
            it.access.demo = match text {
                "bank" => false,
                "demo" => true,
                _ => return None,
            };
            Some(())
        },
    },
    Key {
        name: STORE,
        allowed: "directory, or postgres://USER@HOST/DATABASE, with sslmode=disable or with TLS",
        set: |it, text| {
            it.database = if text == "directory" { None } else { Some(Address::parse(text)?) };
            Some(())
        },
    },
    Key {
        name: "store_connections",
        allowed: "a whole number from 3 to 64",
        set: |it, text| {
            let connections = text.parse().ok().filter(|count| (3..=64).contains(count));
            connections.map(|value| it.database_options.connections = value)
        },
    },
    Key {
        name: "store_timeout_s",
        allowed: "a whole number of seconds from 1 to 600",
        set: |it, text| {
            parse_seconds(text, 1..=600).map(|value| it.database_options.timeout = value)
        },
    },
    Key {
        name: "operations_file",
        allowed: "none, or the path of a file on another disk",
        set: |it, text| {
            let path = (!text.is_empty()).then(|| PathBuf::from(text))?;
            it.operations_file = Some(path).filter(|_| text != "none");
            Some(())
        },
    },
    Key {
        name: "pin_file",
        allowed: "none, or the path of a file that only its owner can access",
        set: |it, text| {
            let path = (!text.is_empty()).then(|| PathBuf::from(text))?;
            it.access.pin_file = Some(path).filter(|_| text != "none");
            Some(())
        },
    },
    Key {
        name: "listen",
        allowed: "IP:PORT, one or more",
        set: |it, text| {
            it.listen =
                text.split(',').map(|one| one.trim().parse().ok()).collect::<Option<_>>()?;
            Some(())
        },
    },
    Key {
        name: "api",
        allowed: "IP:PORT on a loopback address",
        set: |it, text| parse_loopback(text).ok().map(|value| it.api = value),
    },
    Key {
        name: "monitoring",
        allowed: "off, or IP:PORT",
        set: |it, text| {
            it.monitoring = if text == "off" { None } else { Some(text.parse().ok()?) };
            Some(())
        },
    },
    Key {
        name: "public",
        allowed: "off, or IP:PORT",
        set: |it, text| {
            it.public = if text == "off" { None } else { Some(text.parse().ok()?) };
            Some(())
        },
    },
    Key {
        name: "public_url",
        allowed: "none, or a URL without a path, as in https://pay.example.org",
        set: |it, text| {
            it.public_url = if text == "none" { None } else { Some(origin(text)?) };
            Some(())
        },
    },
    Key {
        name: "public_page",
        allowed: "beside, for the folder `page` next to the executable or in its package; or the path of another folder",
        set: |it, text| {
            let path = (!text.is_empty()).then(|| PathBuf::from(text))?;
            it.public_page = Some(path).filter(|_| text != "beside");
            Some(())
        },
    },
    Key {
        name: "android_app",
        allowed: "none, or the path of a folder with hundi.apk and assetlinks.json",
        set: |it, text| {
            let path = (!text.is_empty()).then(|| PathBuf::from(text))?;
            it.android_app = Some(path).filter(|_| text != "none");
            Some(())
        },
    },
    Key {
        name: "integrity_warn",
        allowed: SIGNALS_ALLOWED,
        set: |it, text| parse_signals(text).map(|value| it.integrity.warn = value),
    },
    Key {
        name: "integrity_restrict",
        allowed: SIGNALS_ALLOWED,
        set: |it, text| parse_signals(text).map(|value| it.integrity.restrict = value),
    },
    Key {
        name: "offline_penalty_percent",
        allowed: "0 to 100",
        set: |it, text| parse_percent(text, 0).map(|value| it.penalty.percent = value),
    },
    Key {
        name: "offline_penalty_floor_percent",
        allowed: "1 to 100",
        set: |it, text| parse_percent(text, 1).map(|value| it.penalty.floor_percent = value),
    },
    Key {
        name: "compat",
        allowed: "none; or payapp, switch, wallet or vendor, each optionally with =IP:PORT",
        set: |it, text| {
            parse_list(if text.is_empty() { "none" } else { text }, CompatApi::at)
                .map(|value| it.compat = value)
        },
    },
    Key {
        name: "backoffice_url",
        allowed: "none, or a URL without a path, as in https://backoffice.example.org",
        set: |it, text| {
            it.back_office.url = if text == "none" { None } else { Some(origin(text)?) };
            Some(())
        },
    },
    Key {
        name: "time_zone",
        allowed: "the name of a time zone, as in Asia/Kolkata",
        set: |it, text| Zone::named(text).map(|value| it.back_office.zone = value),
    },
    Key {
        name: "second_person_above",
        allowed: "a whole number of major units, as in 10000",
        set: |it, text| text.parse().ok().map(|value| it.back_office.second_person_above = value),
    },
    Key {
        name: "teller_alone_up_to",
        allowed: "same, or a whole number of major units, as in 5000",
        set: |it, text| {
            it.back_office.teller_alone_up_to =
                if text == "same" { None } else { Some(text.parse().ok()?) };
            Some(())
        },
    },
    Key {
        name: "limit_tiers",
        allowed: "two or more SCORE:LIMIT pairs, with ascending scores up to 1 and descending limits",
        set: |it, text| text.parse().ok().map(|value| it.back_office.limit_tiers = value),
    },
    Key {
        name: "posting_columns",
        allowed: "a list from date, time, account, book, name, main_number, debit, credit, amount, currency, text, reference",
        set: |it, text| Column::list(text).map(|value| it.back_office.posting_columns = value),
    },
    Key {
        name: "first_payment_after_h",
        allowed: "a whole number of hours, as in 72",
        set: |it, text| text.parse().ok().map(|value| it.back_office.first_payment_after_h = value),
    },
    Key {
        name: "phone_country",
        allowed: "the calling code of a country, as in +91",
        set: |it, text| {
            let code = text.strip_prefix('+').unwrap_or(text).parse().ok();
            code.filter(|code| (1..1_000).contains(code))
                .map(|code| it.back_office.phone_country = code)
        },
    },
    Key {
        name: "payments_per_minute",
        allowed: "a positive whole number",
        set: |it, text| {
            text.parse().ok().map(|value| it.back_office.programs.payments_per_minute = value)
        },
    },
    Key {
        name: "requests_per_minute",
        allowed: "a positive whole number",
        set: |it, text| {
            text.parse().ok().map(|value| it.back_office.programs.requests_per_minute = value)
        },
    },
    Key {
        name: "requests_per_hour",
        allowed: "a positive whole number",
        set: |it, text| {
            text.parse().ok().map(|value| it.back_office.programs.requests_per_hour = value)
        },
    },
    Key {
        name: "limit_logins",
        allowed: "true or false",
        set: |it, text| text.parse().ok().map(|value| it.back_office.programs.limit_logins = value),
    },
    Key {
        name: "origins",
        allowed: "none, or URLs without a path, as in https://shop.example.org",
        set: |it, text| {
            parse_list(text, origin).map(|value| it.back_office.programs.origins = value)
        },
    },
    Key {
        name: "webhook_networks",
        allowed: "none, or networks as in 10.1.0.0/16",
        set: |it, text| {
            parse_list(text, parse_network)
                .map(|value| it.back_office.programs.webhook_networks = value)
        },
    },
    Key {
        name: "mdns",
        allowed: "true or false",
        set: |it, text| text.parse().ok().map(|value| it.mdns = value),
    },
    Key {
        name: "reach",
        allowed: "all, none, or IP:PORT, one or more",
        set: |it, text| {
            it.reach = if text == "all" { None } else { Some(parse_reach(text).ok()?) };
            Some(())
        },
    },
    Key {
        name: "peers",
        allowed: "none, or IP:PORT, one or more",
        set: |it, text| parse_reach(text).ok().map(|peers| it.peers = peers),
    },
    Key {
        name: "ble",
        allowed: "off, on for the first adapter, or an adapter's name such as hci0",
        set: |it, text| {
            it.ble = match text {
                "off" => None,
                "on" => Some(String::new()),
                name if name.strip_prefix("hci")?.parse::<u16>().is_ok() => Some(name.to_owned()),
                _ => return None,
            };
            Some(())
        },
    },
    Key {
        name: "gatt_only",
        allowed: "true or false",
        set: |it, text| text.parse().ok().map(|value| it.gatt_only = value),
    },
    Key {
        name: "tick_s",
        allowed: "a whole number of seconds from 1 to 3600",
        set: |it, text| parse_seconds(text, 1..=3_600).map(|value| it.tick = value),
    },
    Key {
        name: "rescan_s",
        allowed: "a whole number of seconds from 1 to 86400",
        set: |it, text| parse_seconds(text, 1..=86_400).map(|value| it.rescan = value),
    },
    Key {
        name: "drain_s",
        allowed: "a whole number of seconds from 2 to 3600",
        set: |it, text| parse_seconds(text, 2..=3_600).map(|value| it.drain = value),
    },
    Key {
        name: "log_format",
        allowed: "text or json",
        set: |it, text| {
            it.log_format = match text {
                "text" => LogFormat::Text,
                "json" => LogFormat::Json,
                _ => return None,
            };
            Some(())
        },
    },
    Key {
        name: "log_levels",
        allowed: "default, or levels as in warn,hundi_gateway=info",
        set: |it, text| {
            it.log_levels = if text == "default" { None } else { Some(text.parse().ok()?) };
            Some(())
        },
    },
    Key {
        name: "traces",
        allowed: "off, or a collector as in http://127.0.0.1:4318",
        set: |it, text| {
            it.traces = if text == "off" { None } else { Some(text.parse().ok()?) };
            Some(())
        },
    },
    Key {
        name: "traces_percent",
        allowed: "a whole number from 0 to 100",
        set: |it, text| {
            it.traces_percent = text.parse().ok().filter(|percent| *percent <= 100)?;
            Some(())
        },
    },
];

const MORE_KEYS: &[Key] = &[
    Key {
        name: "rails_file",
        allowed: "none, or the path of a TOML file",
        set: |it, text| {
            (!text.is_empty()).then(|| it.rails_file = (text != "none").then(|| text.into()))
        },
    },
    Key {
        name: "customer_webhook_networks",
        allowed: "none, or networks as in 10.1.0.0/16",
        set: |it, text| {
            parse_list(text, parse_network).map(|value| it.webhooks.customer_networks = value)
        },
    },
    Key {
        name: "webhook_ca_file",
        allowed: "none, or the path of a PEM file",
        set: |it, text| {
            (!text.is_empty()).then(|| it.webhooks.ca_file = (text != "none").then(|| text.into()))
        },
    },
];

/// Returns all supported settings.
pub fn keys() -> Vec<Key> {
    [&KEYS[..], MORE_KEYS].concat()
}

/// Valid values of `traces` in a build without OpenTelemetry.
const WITHOUT_TRACES: &str = "off, unless the program is built with --features otel";

/// Returns the default web wallet directory: the packaged one, or else `page` next to the
/// executable.
fn default_wallet_dir() -> PathBuf {
    let program = std::env::current_exe().unwrap_or_default();
    let packaged = program.with_file_name("../share/hundi-gateway/page");
    Some(packaged).filter(|it| it.is_dir()).unwrap_or_else(|| program.with_file_name("page"))
}

fn parse_list<T>(text: &str, one: fn(&str) -> Option<T>) -> Option<Vec<T>> {
    if text == "none" {
        Some(Vec::new())
    } else {
        text.split(',').map(|it| one(it.trim())).collect()
    }
}

/// Parses a CIDR range or a single IP address.
fn parse_percent(text: &str, least: u8) -> Option<u8> {
    text.trim_end_matches(['%', ' ']).parse().ok().filter(|it| (least..=100).contains(it))
}

fn parse_network(text: &str) -> Option<ipnet::IpNet> {
    text.parse().ok().or_else(|| text.parse::<std::net::IpAddr>().ok().map(Into::into))
}

fn parse_seconds(text: &str, allowed: RangeInclusive<u64>) -> Option<Duration> {
    let seconds = text.parse().ok().filter(|seconds| allowed.contains(seconds))?;
    Some(Duration::from_secs(seconds))
}

/// Validated settings, with defaults applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Access to the bank's private keys: whether demo key files are allowed, and the HSM PIN file.
    pub access: Access,
    database: Option<Address>,
    database_options: postgres::Options,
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
    webhooks: Webhooks,
    rails_file: Option<PathBuf>,
    compat: Vec<(CompatApi, SocketAddr)>,
    back_office: BackOffice,
    mdns: bool,
    reach: Option<Vec<SocketAddr>>,
    peers: Vec<SocketAddr>,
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
            operations_file: None,
            listen: vec![SocketAddr::from(([0, 0, 0, 0], 0))],
            api: SocketAddr::from(([127, 0, 0, 1], 0)),
            monitoring: None,
            public: None,
            public_url: None,
            public_page: None,
            android_app: None,
            penalty: Penalty::default(),
            webhooks: Webhooks::default(),
            rails_file: None,
            integrity: IntegrityPolicy::default(),
            compat: Vec::new(),
            back_office: BackOffice::default(),
            mdns: true,
            reach: None,
            peers: Vec::new(),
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
            let text = if key == STORE { "…" } else { text };
            write!(f, "\n  {key} = {text:?} ({place}): expected {allowed}")
        })
    }
}

impl Settings {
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
        let mut settings = Self::default();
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
                    Vec::from_iter(keys().iter().map(|key| key.name)).join(", ")
                ),
            };
            wrong.push(InvalidSetting { given: setting.clone(), allowed });
        }
        if wrong.is_empty() { Ok(settings) } else { Err(SettingsError(wrong)) }
    }

    /// Checks the settings against each other.
    ///
    /// # Errors
    /// When one needs a listener that is off.
    pub fn check_listeners(&self) -> Result<(), SettingsError> {
        let needs_public = "none while public is off";
        let (key, text, allowed) = match (self.public, &self.public_url, &self.android_app) {
            _ if self.gatt_only && self.ble.is_none() => {
                ("gatt_only", "true".to_owned(), "false while ble is off")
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

    /// Returns the path of the operations file (the recovery log), if configured.
    pub fn operations_file(&self) -> Option<&PathBuf> {
        self.operations_file.as_ref()
    }

    /// Builds the Android configuration, which includes loading the app's files.
    ///
    /// # Errors
    /// See [`ReleaseError`].
    pub fn android(&self) -> Result<Android, ReleaseError> {
        let release = self.android_app.as_deref().map(Release::read).transpose()?;
        Ok(Android { release, integrity: self.integrity.clone() })
    }

    /// Builds the options for `build_with_options`, without [`Self::rails`].
    ///
    /// # Errors
    /// See [`ReleaseError`].
    pub fn options(&self) -> Result<Options, ReleaseError> {
        Ok(Options {
            android: self.android()?,
            penalty: self.penalty,
            webhooks: self.webhooks.clone(),
            rails: Rails::default(),
        })
    }

    /// Reads the rails file, for [`Options::rails`].
    ///
    /// # Errors
    /// See [`Rails::read`].
    pub fn rails(&self) -> Result<Rails, RailsError> {
        self.rails_file.as_deref().map_or_else(|| Ok(Rails::default()), Rails::read)
    }

    /// Builds the runtime configuration for the data directory `home`.
    pub fn config(self, home: Home) -> Config {
        let store = self.store();
        let Self { access, listen, api, monitoring, mdns, reach, peers, gatt_only, .. } = self;
        let (back_office, tick, rescan, drain) =
            (self.back_office, self.tick, self.rescan, self.drain);
        let public_listener = self.public.map(|address| {
            let page = self.public_page.unwrap_or_else(default_wallet_dir);
            PublicListener { address, url: self.public_url, page }
        });
        let adapter = |name: String| Some(name).filter(|name| !name.is_empty());
        let bluetooth = self.ble.map(|name| Bluetooth { adapter: adapter(name), gatt_only });
        Config {
            home,
            access,
            store,
            operations_file: self.operations_file,
            listen,
            api,
            monitoring,
            people: public_listener,
            earlier: self.compat,
            desk: back_office,
            mdns,
            reach,
            peers,
            bluetooth,
            tick,
            rescan,
            drain,
        }
    }
}

#[doc(hidden)]
pub use self::{RawSetting as Given, from_environment as of_environment, from_file as of_file};

#[cfg(test)]
mod tests;
