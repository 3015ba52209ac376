//! Online payments between member banks, and their customers' view of offline ones.

use super::{Bank, MEMBER, deliver, sync, with_banks};
use crate::counter::code;
use crate::devices::ask_by;
use crate::events::text;
use crate::external::{Customer, FUNDS, path};
use crate::gateway::{advance, balance, device, until};
use crate::policy::new_key;
use hundi_kit::wait::wait_for;
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::receipt::PayeeVerdict;
use serde_json::{Value, json};

/// Executes all quotes at once, and returns how many payments succeed.
fn race(bank: &Bank, quotes: &[Value]) -> usize {
    let customer = &bank.customer;
    let pay = |quote: &Value| {
        let (status, paid) = customer.execute(&new_key(), &json!({ "quote": quote["id"] }));
        if status == 409 {
            return paid;
        }
        until(&customer.api, &path(&paid), |it| it["status"] != "pending")
    };
    std::thread::scope(|scope| {
        let all = Vec::from_iter(quotes.iter().map(|it| scope.spawn(|| pay(it))));
        all.into_iter()
            .map(|it| it.join().unwrap())
            .filter(|it| it["status"] == "succeeded")
            .count()
    })
}

#[test]
fn payee_is_named_and_paid_by_phone_account_number_and_code() {
    with_banks(MEMBER, |one, two| {
        let banks = json!([{ "code": "bank-2", "name": "Lakshmi", "is_member": true }]);
        assert_eq!(one.customer.api.read("/v1/payout-banks")["banks"], banks);
        let mut quote = two.payee(100);
        assert_eq!(one.customer.quote(&quote)["to_name"], "Amina Bello");
        let paid = one.pay_online(&quote);
        quote["account_number"] = json!(text(&paid["to_detail"]).strip_prefix("Lakshmi ").unwrap());
        one.pay_online(&quote);
        quote["account_number"] = json!("+234 803 555 0999");
        assert_eq!(one.customer.refusal(&quote), "no-bank-account");

        let (status, expires) = (one.staff.read("/v1/status"), one.clock.now() as u32 + 3_600);
        let sale = code(&two.phone, text(&status["network"]), Some(50), expires);
        let mut sale = json!({ "type": "withdrawal", "code": sale });
        assert_eq!(race(one, &[(); 3].map(|()| one.customer.quote(&sale))), 1);
        two.wire.lock().unwrap().loses_requests = vec!["payee"];
        assert_eq!(one.customer.refusal(&sale), "paid-before");
        two.wire.lock().unwrap().loses_requests.clear();
        sale["pay_again"] = json!(true);
        assert_eq!(one.customer.refusal(&sale), "code-paid");
        let received =
            two.staff.read(&format!("/v1/accounts/{}/payments", two.customer.accounts[0]));
        let last = &received["payments"][0];
        assert_eq!(json!([last["request"], last["memo"]]), json!(["01".repeat(8), "चाय"]));

        sync(one, two);
        assert_eq!([one.gain(), two.gain(), one.position("due_to_minor")], [-250, 250, 250]);
        for bank in [&*one, &*two] {
            let report = bank.staff.ok("/v1/rail-reconciliations", &json!({ "day": "today" }));
            let report = &report["reconciliations"][0];
            assert_eq!(json!([report["differences"], report["error"]]), json!([[], null]));
            assert_eq!(bank.staff.read("/v1/rail-accounts")["accounts"], json!([]));
        }
    });
}

#[test]
fn code_paid_offline_is_refused_online() {
    with_banks(MEMBER, |one, two| {
        let (status, expires) = (one.staff.read("/v1/status"), one.clock.now() as u32 + 3_600);
        let sale = code(&two.phone, text(&status["network"]), Some(50), expires);
        let sale = json!({ "type": "withdrawal", "code": sale });
        let earlier = json!({ "quote": one.customer.quote(&sale)["id"] });
        one.pay_offline(two, 50);
        assert_eq!(one.customer.refusal(&sale), "code-paid");
        assert_eq!(one.customer.execute(&new_key(), &earlier).1["code"], "code-paid");
        sync(one, two);
        assert_eq!(two.gain(), 50);
    });
}

#[test]
fn racing_payments_never_exceed_cap() {
    with_banks(MEMBER, |one, two| {
        assert_eq!(race(one, &[(); 6].map(|()| one.customer.quote(&two.payee(3_000)))), 3);
        assert_eq!([one.gain(), two.gain()], [-9_000, 9_000]);
        assert_eq!(one.customer.refusal(&two.payee(1_001)), "rail-unavailable");
        one.pay_online(&two.payee(1_000));
    });
}

#[test]
fn lost_repeated_and_late_requests_pay_at_most_once() {
    with_banks(MEMBER, |one, two| {
        two.wire.lock().unwrap().loses_replies = vec!["pay"];
        one.pay_online(&two.payee(100));
        two.wire.lock().unwrap().loses_requests = vec!["pay"];
        let lost = one.customer.pay(&two.payee(20), false);
        wait_for("the cancellation", || {
            [&*one, &*two].iter().for_each(|it| advance(&it.staff, 5));
            let refreshed = one.staff.ok(&format!("{}/refresh", path(&lost)), &json!({}));
            (refreshed["status"] == "failed").then_some(())
        });
        let late = two.wire.lock().unwrap().lost.clone();
        let url = two.customer.api.base();
        assert!(late.len() > 2 && late.iter().all(|it| deliver(url, it).0 == 200));
        assert_eq!([one.gain(), two.gain()], [-100, 100]);
        assert_eq!(deliver(url, b"{}").0, 401);
        assert_eq!([65_536, 65_537].map(|bytes| deliver(url, &vec![b' '; bytes]).0), [401, 413]);
    });
}

#[test]
fn quote_distinguishes_cap_suspension_and_outage() {
    with_banks(MEMBER, |one, two| {
        let reason = |from: &Bank, quote: Value| {
            let (status, problem) = from.customer.api.post("/v1/quotes", &quote);
            assert_eq!((status, text(&problem["code"])), (503, "rail-unavailable"));
            problem["params"]["reason"].clone()
        };
        assert_eq!(reason(one, two.payee(10_001)), "cap_reached");
        two.staff.ok("/v1/rails/bank-1/off", &json!({}));
        assert_eq!(reason(one, two.payee(1)), "suspended");
        assert_eq!(reason(two, one.payee(1)), "suspended");
        two.wire.lock().unwrap().loses_requests = vec!["payee"];
        assert_eq!(reason(one, two.payee(1)), Value::Null);
    });
}

#[test]
fn rail_shows_no_old_error_once_link_is_up() {
    with_banks(MEMBER, |one, two| {
        let last_error = || {
            let all = one.staff.read("/v1/rails")["rails"].take();
            all.as_array().unwrap().iter().find(|it| it["name"] == "bank-2").unwrap()["last_error"]
                .clone()
        };
        two.wire.lock().unwrap().loses_requests = vec!["exchange", "payments"];
        one.staff.post("/v1/rail-reconciliations", &json!({ "day": "today" }));
        one.exchange();
        assert!(text(&last_error()).contains("502"));
        two.wire.lock().unwrap().loses_requests.clear();
        sync(one, two);
        assert_eq!(last_error(), Value::Null);
    });
}

#[test]
fn quote_for_own_bank_includes_own_shard() {
    with_banks("shard = true\ncurrencies = ['INR']", |one, two| {
        let neighbour = Customer::open(&one.staff, &one.customer.api, 5, &["INR", "USD"]);
        let mut quote = two.payee(100);
        one.pay_online(&quote);
        quote["account_number"] = json!(neighbour.accounts[0]);
        assert_eq!(one.pay_online(&quote)["actual_rail"], "books");
        quote["bank"].take();
        one.pay_online(&quote);
        assert_eq!([one.gain(), two.gain()], [-300, 100]);
        assert_eq!(balance(&one.staff, &neighbour.accounts[0]), FUNDS + 200);
        for (number, code) in [
            (neighbour.accounts[1].as_str(), "other-currency"),
            (one.customer.accounts[0].as_str(), "same-account"),
            ("+234 803 555 0999", "no-bank-account"),
        ] {
            quote["account_number"] = json!(number);
            assert_eq!(one.customer.refusal(&quote), code);
        }
    });
}

#[test]
fn wallets_get_cleared_payments_by_entry_and_pending_total() {
    with_banks(MEMBER, |one, two| {
        let till = device(&two.staff, 9).at_bank(BankNumber(2));
        two.staff.grant(&two.customer.accounts[0], &till, 100);
        let (here, there) = (one.phone.pay(&two.phone, 300), one.phone.pay(&till, 400));
        let receipts = [(&two.phone, &here), (&till, &there)]
            .map(|(payee, paid)| payee.receipt(paid, PayeeVerdict::Accepted));
        one.staff.submit(&[[here.item.clone(), there.item.clone()], receipts].concat());
        sync(one, two);
        one.pay_offline(two, 10_000);
        sync(one, two);

        let ask = |path| ask_by(&two.customer.api, &two.phone, path, None).1;
        assert_eq!(ask("/v1/account")["interbank_pending_minor"], 10_000);
        let list = ask("/v1/account/payments");
        let mut lines = list["payments"].as_array().unwrap().clone();
        lines.sort_by_key(|it| it["amount_minor"].as_u64());
        let lines = Vec::from_iter(lines.iter().map(|it| [&it["id"], &it["amount_minor"]]));
        let [here, there] = [here, there].map(|it| it.id.to_string());
        assert_eq!(json!(lines), json!([[here, 300], [there, 400]]));
        assert_eq!(list["elsewhere"], json!({ there: "other" }));
        let page = format!("/v1/accounts/{}/payments?limit=2", two.customer.accounts[0]);
        let page = two.staff.read(&page);
        let statuses = page["payments"].as_array().unwrap().iter().map(|it| &it["status"]);
        let expected = ["pending", "succeeded", "succeeded"];
        assert_eq!(Vec::from_iter(statuses), expected, "a page never splits a clearing");
    });
}
