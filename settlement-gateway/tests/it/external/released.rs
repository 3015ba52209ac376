//! Compatibility with external payments stored by the first release that used journal format 5.

use super::{FUNDS, Providers, behave};
use crate::counter::PASSWORD;
use crate::events::text;
use crate::gateway::{Setup, audited, balance, keep_in_directory, until};
use crate::released::extract;
use hundi_gateway_runtime::config::BackOffice;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_types::base::clock::Clock;
use hundi_node::home::Home;
use hundi_rails::simulator::Behaviour::Normal;
use serde_json::json;
use std::path::Path;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "quick: needs xz"]
async fn payments_from_old_release_load_and_pending_one_completes() {
    let release = concat!(env!("CARGO_MANIFEST_DIR"), "/../testnet/released/2026-12-29-format-5");
    let unpacked = extract(&Path::new(release).join("rails.tar.xz"));
    let (dir, providers, clock) = (unpacked.path(), Providers::start(), Clock::movable());
    let stored_at: i64 = std::fs::read_to_string(dir.join("time")).unwrap().trim().parse().unwrap();
    clock.offset().unwrap().set_skew(stored_at + 60 - clock.now().cast_signed());
    behave(&providers.flutterwave, Normal, Normal);
    let rails = Rails::read(&providers.write_settings(dir, "")).unwrap();
    keep_in_directory();
    let home = Home::open(&dir.join("bank")).unwrap();
    let (gateway, public) =
        Setup { desk: BackOffice::default(), clock, rails, ..Setup::default() }.start(&home).await;
    let checked = gateway.with(move |bank| {
        bank.ok("/v1/resume", &json!({}));
        let login =
            public.ok("/v1/logins", &json!({ "phone": "+2348035550001", "password": PASSWORD }));
        let amina = public.with_token(text(&login["token"]));
        let all =
            until(&amina, "/v1/external-payments", |it| it["payments"][0]["status"] == "succeeded");
        let all = all["payments"].as_array().unwrap();
        let lines: Vec<_> =
            all.iter().map(|it| format!("{} {}", text(&it["type"]), text(&it["status"]))).collect();
        assert_eq!(
            lines,
            [
                "withdrawal succeeded",
                "exchange succeeded",
                "airtime failed",
                "withdrawal succeeded"
            ]
        );
        assert_eq!(providers.flutterwave.payments()[0].destination, "0690000031");
        assert_eq!(balance(bank, text(&all[0]["account"])), FUNDS - 2_575 - 150_000 - 11_075);
        assert_eq!(bank.read("/v1/plugins")["plugins"][2]["is_enabled"], false);
        assert!(amina.read("/v1/phone-verification")["verified"].is_u64());
        audited(bank);
    });
    checked.await;
    gateway.stop().await;
}
