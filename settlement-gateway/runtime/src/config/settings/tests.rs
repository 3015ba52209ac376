//! Tests of settings validation and of the example file.

use super::*;

fn given(place: &str, key: &str, text: &str) -> RawSetting {
    RawSetting { place: place.to_owned(), key: key.to_owned(), text: text.to_owned() }
}

fn example() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../docs/deploy/gateway.toml")
}

#[test]
fn example_file_lists_every_setting_with_its_default() {
    let lines = from_file(&example()).unwrap();
    let mut named: Vec<&str> = lines.iter().map(|line| line.key.as_str()).collect();
    let mut keys = Vec::from_iter(KEYS.iter().map(|key| key.name));
    named.sort_unstable();
    keys.sort_unstable();
    assert_eq!(named, keys);
    // Check that every setter has an effect. One that did nothing would pass the comparison
    // with the defaults below.
    for key in KEYS {
        let other = match key.name {
            "listen" | "api" | "monitoring" | "public" | "reach" | "peers" => "127.0.0.1:9",
            "webhook_networks" | "customer_webhook_networks" => "10.1.0.0/16, 10.2.0.1",
            "posting_columns" => "date,amount",
            "limit_defaults" => "rupee",
            "currency_limits" => "IDR.voucher_max = 500000",
            "limit_tiers" => "0.5:900, 1:50",
            "public_url" | "backoffice_url" | "origins" => "https://pay.example.org",
            "time_zone" => "Asia/Kolkata",
            "text_alerts" => "each",
            "text_language" => "hi",
            "compat" => "payapp",
            "integrity_warn" | "integrity_restrict" => "emulator, root",
            "archive_nodes" => "none",
            "full_sync" => continue,
            "late_payment_days" => "365",
            "mirror" | "backup_dir" => "/mnt/second/mirror",
            "backup_recipients" => "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p",
            "outbound_proxy" => "http://proxy.example.org:3128",
            "mdns" | "extend_idle_limits" => "false",
            "offsite" => "s3://books",
            "profile" => "demo",
            "gatt_only" | "limit_logins" => "true",
            "ble" => "hci1",
            "log_format" => "json",
            "log_levels" => "info",
            "store" => "postgres://hundi@db/bank",
            "traces" => "http://127.0.0.1:9",
            _ => "17",
        };
        let mut settings = Settings::default();
        (key.set)(&mut settings, other).unwrap();
        assert_ne!(settings, Settings::default(), "{}", key.name);
    }
    assert_eq!(Settings::gather(lines), Ok(Settings::default()));
}

#[test]
fn full_sync_opens_the_records_to_nobody() {
    let gather = |value: &str| {
        Settings::gather(
            from_environment([("HUNDI_GATEWAY_FULL_SYNC".to_owned(), value.to_owned())]).0,
        )
    };
    assert_eq!(gather("listed"), Ok(Settings::default()));
    assert_eq!(gather("customers"), Ok(Settings::default()));
    assert!(format!("{:?}", gather("anybody").unwrap_err()).contains("archive_nodes"));
}

#[test]
fn example_file_documents_allowed_values() {
    let text = std::fs::read_to_string(example()).unwrap();
    for key in KEYS {
        let at = text.find(&format!("\n{} = ", key.name)).unwrap();
        assert!(text[..at].ends_with(&format!("Allowed: {}.", key.allowed)), "{}", key.name);
    }
}

#[test]
fn all_invalid_settings_are_reported_together() {
    let (environment, unknown) = from_environment([
        ("HUNDI_GATEWAY_TICK_S".to_owned(), "0".to_owned()),
        ("HUNDI_GATEWAY_API".to_owned(), String::new()),
        ("HUNDI_GATEWAY_DIR".to_owned(), "/somewhere".to_owned()),
        ("HUNDI_GATEWAY_PORT".to_owned(), "tcp://127.0.0.1:1".to_owned()),
        ("PATH".to_owned(), "/bin".to_owned()),
    ]);
    assert_eq!(unknown, ["HUNDI_GATEWAY_PORT"]);
    let mut all = vec![given("a.toml", "tikc_s", "5"), given("a.toml", "drain_s", "")];
    all.extend(environment);
    all.push(given("--api", "api", "0.0.0.0:80"));
    let message = Settings::gather(all).unwrap_err().to_string();
    let lines: Vec<&str> = message.lines().collect();
    assert_eq!(lines[0], "4 settings are invalid");
    assert!(lines[1].starts_with("  tikc_s = \"5\" (a.toml): expected one of the keys profile"));
    assert_eq!(
        lines[2..],
        [
            "  drain_s = \"\" (a.toml): expected a whole number of seconds from 2 to 3600",
            "  tick_s = \"0\" (HUNDI_GATEWAY_TICK_S): expected a whole number of seconds from 1 to 3600",
            "  api = \"0.0.0.0:80\" (--api): expected IP:PORT on a loopback address",
        ]
    );
    let secret = given("--store", "store", "postgres://hundi:sesame@db/bank?sslmode=prefer");
    let message = Settings::gather(vec![secret]).unwrap_err().to_string();
    assert!(message.contains("sslmode=disable") && !message.contains("sesame"), "{message}");
    let alone = Settings::gather(vec![given("--gatt-only", "gatt_only", "true")]);
    assert!(alone.unwrap_err().to_string().contains("false while ble is off"));
}

#[test]
fn traces_setting_requires_otel_feature() {
    let raw_settings = vec![given("--traces", "traces", "http://127.0.0.1:4318")];
    let gathered = Settings::gather(raw_settings);
    assert_eq!(gathered.is_ok(), collector::BUILT_IN);
    if let Err(error) = gathered {
        assert!(error.to_string().ends_with("is built with --features otel"), "{error}");
    }
    let percent = |text| Settings::gather(vec![given("", "traces_percent", text)]).is_ok();
    assert_eq!(["0", "100", "101", "-1"].map(percent), [true, true, false, false]);
}

#[test]
fn later_settings_source_overrides_earlier_one() {
    let all = vec![given("a.toml", "tick_s", "7"), given("--tick", "tick_s", "9")];
    assert_eq!(Settings::gather(all).unwrap().tick, Duration::from_secs(9));
}

#[test]
fn numeric_settings_enforce_documented_bounds() {
    for (key, low, high) in [
        ("tick_s", 1, 3_600),
        ("rescan_s", 1, 86_400),
        ("drain_s", 2, 3_600),
        ("store_timeout_s", 1, 600),
    ] {
        let allowed = format!("a whole number of seconds from {low} to {high}");
        assert_eq!(KEYS.iter().find(|it| it.name == key).unwrap().allowed, allowed);
        for (value, fits) in [(low - 1, false), (low, true), (high, true), (high + 1, false)] {
            let gathered = Settings::gather(vec![given("", key, &value.to_string())]);
            assert_eq!(gathered.is_ok(), fits, "{key} = {value}");
        }
    }
}
