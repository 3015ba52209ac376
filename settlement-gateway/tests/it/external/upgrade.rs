//! The upgrade to journal format 7: postings before it, and the move of the earlier balances.

use super::books::{booking, debits, naira, refresh, steps};
use super::{Providers, path, reference};
use crate::client::Api;
use crate::events::text;
use crate::gateway::{DAY, Setup, audited, balance, keep_in_directory, until};
use crate::released::extract;
use hundi_gateway_runtime::config::BackOffice;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::wait::wait_for;
use hundi_node::home::Home;
use hundi_rails::Status;
use hundi_rails::simulator::Simulator;
use serde_json::{Value, json};
use std::path::Path;

const ACCOUNTS: [&str; 3] = ["provider:flutterwave", "fee_income", "house:external_payments"];
/// What the stored bank had at Flutterwave: a deposit and a payout, each less its charge.
const STORED_BALANCE: i64 = 101_400 - 1_527 - 50_000 - 1_075;

/// Returns the opening balance that is due at Flutterwave, and the fees that have yet to move.
fn due(staff: &Api) -> [Value; 2] {
    let shown = staff.ok("/v1/rail-accounts/refresh", &json!({}));
    let mut all = shown["accounts"].as_array().unwrap().iter();
    let account = all.find(|it| it["rail"] == "flutterwave" && it["currency"] == "NGN").unwrap();
    [account["opening_due_minor"].clone(), shown["earlier_fees_minor"].clone()]
}

fn move_stored_balances(staff: &Api, provider: &Simulator) {
    staff.ok("/v1/resume", &json!({}));
    until(staff, "/v1/upgrade", |it| it["is_pending"] == false);
    let all = staff.read("/v1/external-payments")["payments"].take();
    let [pending, _converted, _failed, payout, deposit] = &all.as_array().unwrap()[..] else {
        panic!("{all}")
    };
    assert_eq!(debits(staff, "NGN", ACCOUNTS), [0, 0, -2_475]);

    // A payment that began before the upgrade ends on the new accounts.
    wait_for("the second submission", || provider.payments().pop());
    assert!(provider.settle(reference(pending), Status::Succeeded));
    refresh(staff, pending);
    until(staff, &path(pending), |it| it["status"] == "succeeded");
    assert_eq!(debits(staff, "NGN", ACCOUNTS), [-2_575, -1_075, -2_475]);

    assert_eq!(due(staff), [json!(STORED_BALANCE), json!({ "MYR": 83, "NGN": 2_475 })]);
    let [nostro] = debits(staff, "NGN", ["nostro"]);
    let mut ringgit = booking("instant", "earlier_fees", 83, "fees-MYR");
    ringgit["currency"] = json!("MYR");
    for body in [
        booking("flutterwave", "opening_balance", STORED_BALANCE, "opening-NGN"),
        booking("flutterwave", "earlier_fees", 2_475, "fees-NGN"),
        ringgit,
    ] {
        staff.ok("/v1/rail-bookings", &body);
    }
    assert_eq!(due(staff), [Value::Null, json!({})]);
    let held = provider.balance("NGN");
    assert_eq!(debits(staff, "NGN", ACCOUNTS), [held, -3_550, 0]);
    assert_eq!(debits(staff, "NGN", ["nostro"]), [nostro - STORED_BALANCE]);
    assert_eq!(debits(staff, "MYR", ACCOUNTS), [0, -83, 0]);

    // Staff book the steps of earlier payments, whose charges are unknown.
    let account = text(&deposit["account"]);
    let before = balance(staff, account);
    for (payment, kind, step) in
        [(deposit, "chargeback", "chargeback -100000"), (payout, "reversal", "reversal 51075")]
    {
        assert!(payment["charge_minor"].is_null(), "{payment}");
        let shown = staff.ok(&format!("{}/steps", path(payment)), &json!({ "type": kind }));
        assert_eq!(steps(&shown), [step]);
    }
    assert_eq!(balance(staff, account), before - 100_000 + 51_075);
    assert_eq!(debits(staff, "NGN", ACCOUNTS), [held - 101_400 + 50_000, -1_075, 0]);
    audited(staff);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "quick: needs xz"]
async fn bank_from_format_6_upgrades_and_moves_its_balances() {
    let release = concat!(env!("CARGO_MANIFEST_DIR"), "/../testnet/released/2026-12-31-format-6");
    let unpacked = extract(&Path::new(release).join("rails.tar.xz"));
    let (dir, providers, clock) = (unpacked.path(), Providers::start(), Clock::movable());
    let stored_at: u64 = std::fs::read_to_string(dir.join("time")).unwrap().trim().parse().unwrap();
    clock.offset().unwrap().set_skew((stored_at + 60).cast_signed() - clock.now().cast_signed());
    // The simulator gets its balance from a top-up that is too old to be imported.
    providers.flutterwave.set_clock(move || stored_at - 60 * DAY);
    providers.flutterwave.top_up(naira(STORED_BALANCE.unsigned_abs()));
    providers.flutterwave.set_clock(move || stored_at + 60);
    let rails = Rails::read(&providers.write_settings(dir, "")).unwrap();
    keep_in_directory();
    let home = Home::open(&dir.join("bank")).unwrap();
    let (gateway, _) =
        Setup { desk: BackOffice::default(), clock, rails, ..Setup::default() }.start(&home).await;
    gateway.with(move |staff| move_stored_balances(staff, &providers.flutterwave)).await;
    gateway.stop().await;
}
