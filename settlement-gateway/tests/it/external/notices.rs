//! What customers see of reversals, chargebacks and debts: lines, totals, events and limits.

use super::{Bank, Customer, FUNDS, at_bank, path, post_webhook, reference};
use crate::events::{all, text};
use crate::gateway::{balance, device, midday_zone, until};
use hundi_rails::{Money, Status};
use serde_json::{Value, json};

fn book(bank: &Bank, payment: &Value, step: &Value) -> Value {
    bank.staff.ok(&format!("/v1/external-payments/{}/steps", text(&payment["id"])), step)
}

/// Checks that every view shows a payment's latest step alike, and that it cannot be refunded.
fn check_line(bank: &Bank, me: &Customer, payment: &Value, expected: (&str, i64, &str)) {
    let (memo, change_minor, flow) = expected;
    let account = format!("/v1/accounts/{}", me.accounts[0]);
    let viewed = &me.api.read("/v1/statements/combined/lines")["lines"][0];
    let (line, id) = (&viewed["line"], text(&viewed["line"]["id"]));
    assert_eq!((&line["change_minor"], text(&viewed["flow"])), (&json!(change_minor), flow));
    assert!(text(&line["memo"]).starts_with(memo), "{line}");
    assert_eq!(me.read(payment)["steps"].as_array().unwrap().last().unwrap()["id"], id);
    let listed = &me.api.read(&format!("{account}/payments"))["payments"][0];
    for shown in [listed, &me.api.read(&format!("/v1/payments/{id}"))] {
        assert_eq!((text(&shown["id"]), &shown["memo"]), (id, &line["memo"]));
        assert_eq!(shown["step"]["external_payment"], payment["id"]);
    }
    let day = &midday_zone().moment(bank.clock.now())[..10];
    for format in ["csv", "xml", "json"] {
        let file = bank.staff.download(&format!("{account}/statements/{day}.{format}"));
        assert!(String::from_utf8(file).unwrap().contains(memo), "{format}");
    }
    let refund = me.api.move_by(id, &format!("/v1/payments/{id}/refunds"), &json!({})).1;
    assert_eq!(refund["code"], if change_minor > 0 { "house-account" } else { "not-payee" });
}

fn chargeback_of_spent_deposit_leaves_debt(bank: &Bank) {
    let amina = bank.customer(&["NGN", "NGN"]);
    let (account, own) = (&amina.accounts[0], format!("/v1/accounts/{}", amina.accounts[0]));
    let deposit = amina.pay(&json!({ "type": "deposit", "amount_minor": 100_000 }), false);
    let deposit = until(&amina.api, &path(&deposit), |it| it["checkout_url"].is_string());
    bank.providers.flutterwave.pay_checkout(reference(&deposit), None);
    bank.refresh_after(1, &deposit);
    amina.reaches(&deposit, "succeeded");
    let cash = json!({ "kind": "withdraw", "account": account, "amount_minor": FUNDS + 99_600, "reference": "0c".repeat(16) });
    bank.staff.ok("/v1/operations", &cash);

    let undone = book(bank, &deposit, &json!({ "type": "chargeback" }));
    assert_eq!((text(&undone["status"]), &undone["reason"]), ("failed", &Value::Null));
    check_line(bank, &amina, &deposit, ("Chargeback of deposit of ", -400, "cash"));
    let debt = &amina.api.read(&own)["debts"][0];
    assert_eq!((&debt["owed_minor"], text(&debt["step"]["type"])), (&json!(99_600), "chargeback"));
    assert_eq!(bank.staff.read(&own)["owes_minor"], 99_600);
    for (holder, count) in amina.accounts.iter().zip([1, 0]) {
        let listed = bank.staff.read(&format!("/v1/receivables?account={holder}"));
        assert_eq!(listed["receivables"].as_array().unwrap().len(), count);
    }
    let phone = device(&bank.staff, 7);
    let credit = json!({
        "account": account, "author": phone.author.to_string(), "limit_minor": 500, "credit": true,
        "sealing_key": phone.sealing.public().to_string(),
    });
    let other = bank.customer(&["NGN"]);
    for (route, body) in [
        (format!("{own}/close"), json!({})),
        (format!("/v1/accounts/{}/merge", other.accounts[0]), json!({ "other": account })),
        (
            format!("/v1/accounts/{}/merge", other.accounts[0]),
            json!({ "other": amina.accounts[1] }),
        ),
        ("/v1/grants".to_owned(), credit),
    ] {
        let (status, refused) = bank.staff.post(&route, &body);
        assert!(status == 409 && text(&refused["detail"]).contains(" owe"), "{route}: {refused}");
    }

    // Arriving money pays the debt before a rule can sweep it away.
    let savings = &amina.accounts[1];
    let rule = json!({ "account": account, "when": "above", "limit_minor": 1, "other": savings });
    amina.api.ok("/v1/rules", &rule);
    bank.staff.ok(&format!("{own}/fund"), &json!({ "amount_minor": 600 }));
    until(&amina.api, &own, |it| it["debts"][0]["owed_minor"] == 99_000);
    assert_eq!(balance(&bank.staff, savings), FUNDS);
    check_line(bank, &amina, &deposit, ("Debt collected for deposit of ", -600, "cash"));
    book(bank, &deposit, &json!({ "type": "write_off" }));
    assert_eq!(amina.api.read(&own)["debts"], Value::Null);
    assert!(
        amina
            .events(&deposit)
            .ends_with(&["charged_back", "debt_collected", "debt_written_off"].map(str::to_owned))
    );
}

fn reversed_airtime_frees_daily_limit(bank: &Bank) {
    let (ward, guardian) = (bank.customer(&["NGN"]), bank.customer(&["NGN"]));
    let phone = json!({ "phone": guardian.api.read("/v1/me")["phone"] });
    bank.staff.ok(&format!("/v1/holders/{}/guard", ward.holder), &phone);
    guardian.api.ok(&format!("/v1/wards/{}/allowance", ward.holder), &json!({ "day_max": 110 }));
    let airtime = json!({ "type": "airtime", "service": "mtn", "phone": "08031234567", "amount_minor": 5_000 });
    let buy = || ward.reaches(&ward.pay(&airtime, false), "succeeded");
    let first = buy();
    let returned =
        || ward.api.read(&format!("/v1/payments/{}", text(&first["id"])))["returned_minor"].clone();
    book(bank, &first, &json!({ "type": "reversal" }));
    check_line(bank, &ward, &first, ("Reversal of airtime of ", 5_000, "spending"));
    assert_eq!(returned(), 5_000);
    book(bank, &first, &json!({ "type": "reinstatement" }));
    check_line(bank, &ward, &first, ("Reinstatement of airtime of ", -5_000, "spending"));
    assert_eq!(returned(), 0);
    // The reinstated payment counts once.
    buy();
    assert_eq!(ward.pay(&airtime, false)["code"], "guardian-day");
    book(bank, &first, &json!({ "type": "reversal" }));
    buy();
}

fn chargebacks_reduce_sales(bank: &Bank) {
    let (shop, rail) = (bank.customer(&["INR"]), &bank.providers.instant);
    let issued = shop.api.ok("/v1/merchant-codes", &json!({ "scheme": "upi" }));
    let code = hundi_qr::parse(text(&issued["code"])).unwrap();
    let paid = rail.receive(&code.accounts[0].id, Money { currency: "INR".to_owned(), minor: 700 });
    post_webhook(bank.public.base(), "instant", &rail.webhook(&paid, Status::Succeeded, true));
    let listed =
        until(&shop.api, "/v1/external-payments", |it| it["payments"][0]["status"] == "succeeded");
    let sale = &listed["payments"][0];
    for minor in [300, 200] {
        book(bank, sale, &json!({ "type": "chargeback", "amount_minor": minor }));
    }
    check_line(bank, &shop, sale, ("Chargeback of QR payment of ", -200, "income"));
    let report = shop.api.read("/v1/settlements/today");
    assert_eq!([&report["gross_minor"], &report["refunds_minor"]], [700, 500]);
    assert_eq!(shop.events(sale).iter().filter(|it| *it == "charged_back").count(), 2);
    let events = all(&shop.api, "0", 100);
    assert_eq!(events.iter().filter(|it| it["type"] == "payment.settled").count(), 1);
}

#[test]
fn steps_appear_in_lines_totals_events_and_debts() {
    at_bank(|bank| {
        chargeback_of_spent_deposit_leaves_debt(bank);
        reversed_airtime_frees_daily_limit(bank);
        chargebacks_reduce_sales(bank);
    });
}
