//! The settings that are not in [`super::KEYS`], whose length is fixed.

use super::{Key, parse_list, parse_network};
use crate::config::limits::DayLimit;
use crate::config::settings::{CURRENCY_LIMITS, OUTBOUND_PROXY};
use hundi_engine::control::FullSync;
use hundi_rails::proxy;

pub(crate) const MORE_KEYS: &[Key] = &[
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
        name: "extend_idle_limits",
        allowed: "true or false",
        set: |it, text| text.parse().ok().map(|value| it.extend_idle_limits = value),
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
        name: "mirror",
        allowed: "none, or the absolute path of a file on another disk",
        set: |it, text| {
            let is_file = text.starts_with('/') && !text.ends_with('/');
            (is_file || text == "none").then(|| it.mirror = is_file.then(|| text.into()))
        },
    },
    Key {
        name: "full_sync",
        allowed: "listed, customers or anybody",
        set: |it, text| {
            it.full_sync = match text {
                "listed" => FullSync::Listed,
                "customers" => FullSync::Customers,
                "anybody" => FullSync::Anybody,
                _ => return None,
            };
            Some(())
        },
    },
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
    Key {
        name: "limit_defaults",
        allowed: "rupee or local",
        set: |it, text| {
            matches!(text, "rupee" | "local").then(|| it.limits.is_local = text == "local")
        },
    },
    Key {
        name: CURRENCY_LIMITS,
        allowed: "none, or entries as in IDR.voucher_max = 500000, for per_1000_inr, tier0_max, tier1_max, tier2_max, offline_payment_max, offline_limit_max, merchant_cover, voucher_min, voucher_max, second_person_above, teller_alone_up_to, limit_tiers or a fraud rule as in large_above; amounts are major units, whole except for vouchers",
        set: |it, text| it.limits.add(text),
    },
];

#[expect(deprecated, reason = "Debian's `age` program cannot read the newer, post-quantum keys")]
fn parse_recipient(text: &str) -> Option<String> {
    text.parse::<age::x25519::Recipient>().ok().map(|it| it.to_string())
}

fn parse_count(text: &str, most: u64) -> Option<u64> {
    text.parse().ok().filter(|it| (1..=most).contains(it))
}
