//! Every setting's name, valid values and parser.

use super::{CURRENCY_LIMITS, OFFSITE, OUTBOUND_PROXY, STORE, Settings};
use crate::config::TextAlerts;
use crate::config::android::{SIGNALS_ALLOWED, parse_signals};
use crate::config::compat::CompatApi;
use crate::config::export_columns::Column;
use crate::config::limits::DayLimit;
use hundi_gateway_storage::journal::postgres::Address;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_node_runtime::command_line::{parse_loopback, parse_reach};
use hundi_node_runtime::telemetry::LogFormat;
use hundi_rails::proxy;
use hundi_service::origin::origin;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

/// Definition of one setting.
#[derive(Clone, Copy, Debug)]
pub struct Key {
    /// TOML key. The environment variable is [`super::PREFIX`] followed by this name in upper case.
    pub name: &'static str,
    /// Description of the valid values, shown in errors.
    pub allowed: &'static str,
    pub(super) set: fn(&mut Settings, &str) -> Option<()>,
}

/// Every setting, in the order of docs/deploy/gateway.toml.
pub const KEYS: &[Key] = &[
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
        name: "pin_file",
        allowed: "none, or the path of a file that only its owner can access",
        set: |it, text| set_path(&mut it.access.pin_file, text, "none"),
    },
    Key {
        name: STORE,
        allowed: "directory, or postgres://USER@HOST/DATABASE, with sslmode=disable or with TLS",
        set: |it, text| set_optional(&mut it.database, text, "directory", Address::parse),
    },
    Key {
        name: "mirror",
        allowed: "the absolute path of a file on another disk; none for a demo or PostgreSQL; or waived",
        set: |it, text| {
            it.is_mirror_waived = text == "waived";
            let is_file = text.starts_with('/') && !text.ends_with('/');
            (is_file || matches!(text, "none" | "waived"))
                .then(|| it.mirror = is_file.then(|| text.into()))
        },
    },
    Key {
        name: "operations_file",
        allowed: "none, or the path of a file on another disk",
        set: |it, text| set_path(&mut it.operations_file, text, "none"),
    },
    Key {
        name: "backup_dir",
        allowed: "none, or the absolute path of a folder on another disk",
        set: |it, text| {
            let is_path = text.starts_with('/');
            (is_path || text == "none").then(|| it.backups.dir = is_path.then(|| text.into()))
        },
    },
    Key {
        name: "backup_recipients",
        allowed: "none, or public keys from age-keygen, which begin with age1",
        set: |it, text| parse_list(text, parse_recipient).map(|keys| it.backups.recipients = keys),
    },
    Key {
        name: "backup_every_h",
        allowed: "a whole number of hours from 1 to 168",
        set: |it, text| {
            parse_count(text, 168).map(|hours| it.backups.every_seconds = hours * 3_600)
        },
    },
    Key {
        name: "backup_keep_days",
        allowed: "a whole number of days from 1 to 3650",
        set: |it, text| {
            parse_count(text, 3_650).map(|days| it.backups.keep_seconds = days * 86_400)
        },
    },
    Key {
        name: OFFSITE,
        allowed: "none, s3://BUCKET/PREFIX, https://HOST/BUCKET/PREFIX, or the absolute path of a mounted folder",
        set: |it, text| set_parsed(&mut it.backups.offsite, text, "none"),
    },
    Key {
        name: "offsite_every_s",
        allowed: "a whole number of seconds from 1 to 30",
        set: |it, text| parse_seconds(text, 1..=30).map(|value| it.backups.offsite_every = value),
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
        set: |it, text| set_parsed(&mut it.monitoring, text, "off"),
    },
    Key {
        name: "public",
        allowed: "off, or IP:PORT",
        set: |it, text| set_parsed(&mut it.public, text, "off"),
    },
    Key {
        name: "public_url",
        allowed: "none, or a URL without a path, as in https://pay.example.org",
        set: |it, text| set_optional(&mut it.public_url, text, "none", origin),
    },
    Key {
        name: "public_page",
        allowed: "beside, for the folder `page` next to the executable or in its package; or the path of another folder",
        set: |it, text| set_path(&mut it.public_page, text, "beside"),
    },
    Key {
        name: "android_app",
        allowed: "none, or the path of a folder with hundi.apk and assetlinks.json",
        set: |it, text| set_path(&mut it.android_app, text, "none"),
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
        name: "late_payment_days",
        allowed: "90 to 3650",
        set: |it, text| {
            let days = text.parse::<u64>().ok().filter(|days| (90..=3_650).contains(days));
            days.map(|days| it.late_seconds = days * 86_400)
        },
    },
    Key {
        name: "extend_idle_limits",
        allowed: "true or false",
        set: |it, text| text.parse().ok().map(|value| it.extend_idle_limits = value),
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
        set: |it, text| set_optional(&mut it.back_office.url, text, "none", origin),
    },
    Key {
        name: "time_zone",
        allowed: "the name of a time zone, as in Asia/Kolkata",
        set: |it, text| Zone::named(text).map(|value| it.back_office.zone = value),
    },
    Key {
        name: "limit_defaults",
        allowed: "default, local or rupee",
        set: |it, text| {
            it.limits.is_local = match text {
                "default" => None,
                "local" => Some(true),
                "rupee" => Some(false),
                _ => return None,
            };
            Some(())
        },
    },
    Key {
        name: CURRENCY_LIMITS,
        allowed: "none, or entries as in IDR.voucher_max = 500000, for per_1000_inr, tier0_max, tier1_max, tier2_max, offline_payment_max, offline_limit_max, merchant_cover, merchant_advance, voucher_min, voucher_max, second_person_above, teller_alone_up_to, limit_tiers or a fraud rule as in large_above; amounts are major units, whole except for vouchers",
        set: |it, text| it.limits.add(text),
    },
    Key {
        name: "second_person_above",
        allowed: "default, or a whole number of major units, as in 10000",
        set: |it, text| set_parsed(&mut it.limits.second_person_above, text, "default"),
    },
    Key {
        name: "teller_alone_up_to",
        allowed: "same, or a whole number of major units, as in 5000",
        set: |it, text| set_parsed(&mut it.limits.teller_alone_up_to, text, "same"),
    },
    Key {
        name: "staff_day_max",
        allowed: "none, recommended, or a whole number of major units",
        set: |it, text| DayLimit::parse(text).map(|limit| it.limits.day_max[0] = limit),
    },
    Key {
        name: "api_key_day_max",
        allowed: "none, recommended, or a whole number of major units",
        set: |it, text| DayLimit::parse(text).map(|limit| it.limits.day_max[1] = limit),
    },
    Key {
        name: "limit_tiers",
        allowed: "default, or two or more SCORE:LIMIT pairs, with ascending scores up to 1 and descending limits",
        set: |it, text| set_parsed(&mut it.limits.tiers, text, "default"),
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
        name: "text_alerts",
        allowed: "off, each or daily",
        set: |it, text| {
            it.back_office.text_alerts = match text {
                "off" => TextAlerts::Off,
                "each" => TextAlerts::Each,
                "daily" => TextAlerts::Daily,
                _ => return None,
            };
            Some(())
        },
    },
    Key {
        name: "text_language",
        allowed: "en or hi",
        set: |it, text| {
            matches!(text, "en" | "hi").then(|| it.back_office.text_language = text.to_owned())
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
            parse_list(text, parse_network).map(|value| it.webhooks.bank_networks = value)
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
        set: |it, text| set_path(&mut it.webhooks.ca_file, text, "none"),
    },
    Key {
        name: OUTBOUND_PROXY,
        allowed: "none, or a URL as in http://USER:PASSWORD@proxy.example.org:3128",
        set: |it, text| {
            it.outbound_proxy = (text != "none").then(|| text.to_owned());
            (text == "none" || proxy::parse(text, &[]).is_some()).then_some(())
        },
    },
    Key {
        name: "no_proxy",
        allowed: "none, or host names as in core.bank.example or .bank.example",
        set: |it, text| {
            parse_list(text, |it| {
                Some(it.to_owned()).filter(|it| !it.is_empty() && !it.contains([' ', '/']))
            })
            .map(|hosts| it.no_proxy = hosts)
        },
    },
    Key {
        name: "rails_file",
        allowed: "none, or the path of a TOML file",
        set: |it, text| set_path(&mut it.rails_file, text, "none"),
    },
    Key {
        name: "mdns",
        allowed: "true or false",
        set: |it, text| text.parse().ok().map(|value| it.mdns = value),
    },
    Key {
        name: "reach",
        allowed: "all, none, or IP:PORT, one or more",
        set: |it, text| set_optional(&mut it.reach, text, "all", |list| parse_reach(list).ok()),
    },
    Key {
        name: "peers",
        allowed: "none, or IP:PORT or HOST:PORT, one or more",
        set: |it, text| {
            let (names, rest): (Vec<_>, Vec<_>) =
                text.split(',').map(str::trim).partition(|it| is_host_and_port(it));
            it.peer_names = names.into_iter().map(str::to_owned).collect();
            it.peers =
                if rest.is_empty() { Vec::new() } else { parse_reach(&rest.join(",")).ok()? };
            Some(())
        },
    },
    Key {
        name: "archive_nodes",
        allowed: "auto, none, or authors as BANK-KEY, one or more",
        set: |it, text| {
            let authors =
                || text.split(',').map(|it| it.trim().parse().ok()).collect::<Option<_>>();
            it.archive_nodes = match text {
                "auto" => None,
                "none" => Some(Vec::new()),
                _ => Some(authors()?),
            };
            Some(())
        },
    },
    // `setup` used to write `listed`, and the example file had `customers`. They differed only for
    // peers from before 0.1.0.
    Key {
        name: "full_sync",
        allowed: "listed or customers; for a node that needs all records, see peers and archive_nodes",
        set: |_, text| matches!(text, "listed" | "customers").then_some(()),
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
        set: |it, text| set_parsed(&mut it.log_levels, text, "default"),
    },
    Key {
        name: "traces",
        allowed: "off, or a collector as in http://127.0.0.1:4318",
        set: |it, text| set_parsed(&mut it.traces, text, "off"),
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

/// Sets an optional value, which the word `unset` clears.
fn set_optional<T>(
    value: &mut Option<T>,
    text: &str,
    unset: &str,
    parse: fn(&str) -> Option<T>,
) -> Option<()> {
    *value = if text == unset { None } else { Some(parse(text)?) };
    Some(())
}

fn set_parsed<T: FromStr>(value: &mut Option<T>, text: &str, unset: &str) -> Option<()> {
    set_optional(value, text, unset, |it| it.parse().ok())
}

fn set_path(value: &mut Option<PathBuf>, text: &str, unset: &str) -> Option<()> {
    set_optional(value, text, unset, |it| (!it.is_empty()).then(|| PathBuf::from(it)))
}

fn parse_list<T>(text: &str, one: fn(&str) -> Option<T>) -> Option<Vec<T>> {
    if text == "none" {
        Some(Vec::new())
    } else {
        text.split(',').map(|it| one(it.trim())).collect()
    }
}

fn is_host_and_port(text: &str) -> bool {
    text.split_once(':').is_some_and(|(host, port)| {
        port.parse::<u16>().is_ok()
            && host.contains(char::is_alphabetic)
            && host.chars().all(|it| it.is_ascii_alphanumeric() || ".-_".contains(it))
    })
}

fn parse_percent(text: &str, least: u8) -> Option<u8> {
    text.trim_end_matches(['%', ' ']).parse().ok().filter(|it| (least..=100).contains(it))
}

/// Parses a CIDR range or a single IP address.
fn parse_network(text: &str) -> Option<ipnet::IpNet> {
    text.parse().ok().or_else(|| text.parse::<std::net::IpAddr>().ok().map(Into::into))
}

fn parse_seconds(text: &str, allowed: RangeInclusive<u64>) -> Option<Duration> {
    let seconds = text.parse().ok().filter(|seconds| allowed.contains(seconds))?;
    Some(Duration::from_secs(seconds))
}

#[expect(deprecated, reason = "Debian's `age` program cannot read the newer, post-quantum keys")]
fn parse_recipient(text: &str) -> Option<String> {
    text.parse::<age::x25519::Recipient>().ok().map(|it| it.to_string())
}

fn parse_count(text: &str, most: u64) -> Option<u64> {
    text.parse().ok().filter(|it| (1..=most).contains(it))
}
