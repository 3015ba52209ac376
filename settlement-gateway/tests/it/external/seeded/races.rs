//! Concurrent requests, webhooks and workers. In the suite `postgres-api` they use two gateways.

use crate::client::Api;
use crate::external::books::{booking, debits, refresh, steps};
use crate::external::{Customer, FUNDS, Providers, path, post_webhook, reference, withdrawal};
use crate::gateway::{Setup, advance, audited, balance, until};
use crate::policy::new_key;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_rails::Status;
use hundi_rails::simulator::Behaviour::{Fail, LoseReply, LoseRequest, Normal, Reject};
use hundi_rails::simulator::CallKind;
use serde_json::{Value, json};

/// Runs `work` for both gateways at once.
fn race<T: Send>(work: impl Fn(usize) -> T + Sync) -> [T; 2] {
    std::thread::scope(|scope| {
        let other = scope.spawn(|| work(1));
        [work(0), other.join().unwrap()]
    })
}

fn pay_at_both(staff: &[Api; 2], public: &[Api; 2], providers: &Providers) {
    let amina = Customer::open(&staff[0], &public[0], 0, &["NGN"]);
    let provider = &providers.flutterwave;
    let execute = |quote: &Value, keys: [&str; 2]| {
        let body = json!({ "quote": amina.quote(quote)["id"], "allow_fallback": true });
        race(|at| amina.api.at(&public[at]).move_by(keys[at], "/v1/external-payments", &body).1)
    };
    // Advancing the clock makes both gateways' workers poll the payment, while staff refreshes and
    // webhooks race with them.
    let confirm = |payment: &Value| {
        advance(&staff[0], 60);
        let webhook = provider.webhook(reference(payment), Status::Succeeded, true);
        race(|at| {
            assert_eq!(post_webhook(public[at].base(), "flutterwave", &webhook), 200);
            staff[at].ok(&format!("{}/refresh", path(payment)), &json!({}));
            until(&staff[at], &path(payment), |it| it["status"] == "succeeded")
        })
    };
    let mut expected = FUNDS;
    for (minor, first) in (10_000..).zip([Normal, LoseRequest, LoseReply, Fail, Reject]) {
        let mut script = [first].into_iter();
        provider.set_script(move |call| match call.kind {
            CallKind::Submit => script.next().unwrap_or(Normal),
            _ => Normal,
        });
        let key = new_key();
        let [payment, same] = execute(&withdrawal(minor), [&key, &key]);
        assert!(payment["id"].is_string() && payment["id"] == same["id"], "{payment} {same}");
        let [receipt, _] = confirm(&payment);
        let mut paid = [provider.payments(), providers.instant.payments()].concat();
        paid.retain(|it| it.amount.minor == minor && it.status == Status::Succeeded);
        assert_eq!(paid.len(), 1, "{first:?}");
        expected -= minor + if receipt["actual_rail"] == "instant" { 2_500 } else { 1_075 };
    }

    let deposit = json!({ "type": "deposit", "amount_minor": 100_000 });
    let mut both = execute(&deposit, ["one", "other"]);
    both.sort_by_key(|it| it["code"].is_string());
    assert_eq!(both[1]["code"], "quote-used");
    until(&amina.api, &path(&both[0]), |it| it["checkout_url"].is_string());
    provider.pay_checkout(reference(&both[0]), None);
    let [deposit, _] = confirm(&both[0]);

    let ravi = Customer::open(&staff[0], &public[0], 1, &["INR"]);
    let bill = json!({ "type": "qr", "code": "upi://pay?pa=shop@bank&tr=B1&am=25&mode=15" });
    let bodies = [0; 2].map(|_| json!({ "quote": ravi.quote(&bill)["id"] }));
    let mut both = race(|at| {
        ravi.api.at(&public[at]).move_by(&new_key(), "/v1/external-payments", &bodies[at]).1
    });
    both.sort_by_key(|it| it["code"].is_string());
    assert_eq!(both[1]["code"], "paid-before");
    assert_eq!(both[1]["params"]["payment"], both[0]["id"]);
    ravi.reaches(&both[0], "succeeded");
    assert_eq!(balance(&staff[0], &ravi.accounts[0]), FUNDS - 2_500);
    for staff in staff {
        assert_eq!(balance(staff, &amina.accounts[0]), expected + 100_000);
        audited(staff);
    }

    assert!(provider.chargeback(reference(&deposit), 101_400, Status::Succeeded));
    let webhook = provider.webhook(reference(&deposit), Status::Succeeded, true);
    let top_up = booking("vtpass", "top_up", 70_000, "T1");
    race(|at| {
        assert_eq!(post_webhook(public[at].base(), "flutterwave", &webhook), 200);
        refresh(&staff[at], &deposit);
        staff[at].ok("/v1/rail-bookings", &top_up);
    });
    for staff in staff {
        let shown = until(staff, &path(&deposit), |it| it["status"] == "failed");
        assert_eq!(steps(&shown), ["chargeback -100000"]);
        assert_eq!(balance(staff, &amina.accounts[0]), expected);
        assert_eq!(
            debits(staff, "NGN", ["provider:flutterwave", "provider:vtpass"]),
            [provider.balance("NGN"), 70_000]
        );
        audited(staff);
    }
}

#[test]
fn racing_requests_webhooks_and_workers_pay_once() {
    let (dir, providers) = (tempfile::tempdir().unwrap(), Providers::start());
    let rails = Rails::read(&providers.write_settings(dir.path(), "")).unwrap();
    Setup { rails, ..Setup::default() }
        .run_two(|staff, public| pay_at_both(&staff.map(Api::clone), &public, &providers));
}
