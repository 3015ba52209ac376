//! Withdrawals and airtime: holds, unknown outcomes, fallback, switches and reconciliation.

use super::{Bank, FUNDS, at_bank, behave, path, post_webhook, reference, withdrawal};
use crate::events::{all, text};
use crate::gateway::{DAY, advance, until};
use crate::policy::{HOUR, new_key};
use hundi_rails::Status;
use hundi_rails::simulator::Behaviour::{
    self, Delay, Fail, LoseRequest, Normal, Reject, StayPending,
};
use serde_json::{Value, json};

fn rail_status(bank: &Bank, name: &str) -> Value {
    let rails = bank.staff.read("/v1/rails");
    rails["rails"].as_array().unwrap().iter().find(|it| it["name"] == name).unwrap()["status"]
        .clone()
}

#[test]
fn withdrawal_is_quoted_paid_once_and_booked_with_fee() {
    at_bank(|bank| {
        let (amina, stranger) = (bank.customer(&["NGN"]), bank.customer(&["NGN"]));
        assert_eq!(amina.api.read("/v1/payout-banks")["banks"][0]["code"], "044");
        let quote = amina.quote(&withdrawal(50_000));
        assert_eq!((&quote["fee_minor"], &quote["to_name"]), (&json!(1_075), &json!("ADA OKAFOR")));
        assert_eq!(
            quote["fallback"],
            json!([{ "rail": "instant", "fee_minor": 2_500, "total_minor": 52_500 }])
        );
        let body = json!({ "quote": quote["id"], "memo": "Rent" });
        assert_eq!(stranger.execute("rent", &body).1["code"], "quote-expired");
        let payment = amina.reaches(&amina.execute("rent", &body).1, "succeeded");
        assert_eq!(amina.execute("rent", &body), (200, payment.clone()));
        assert_eq!(amina.execute("other", &body).1["code"], "quote-used");
        assert_eq!(
            amina.execute("rent", &json!({ "quote": amina.quote(&withdrawal(7))["id"] })).0,
            422
        );

        let [paid] = &bank.providers.flutterwave.payments()[..] else { panic!("one payout") };
        assert_eq!((paid.amount.minor, &*paid.destination), (50_000, "0690000031"));
        assert_eq!(bank.balance(&amina), FUNDS - 51_075);
        let accounts = ["fee_income", "provider", "provider_charges", "house", "nostro"];
        assert_eq!(
            accounts.map(|it| bank.books("NGN", it)),
            [1_075, 51_075, -1_075, 0, -2 * FUNDS.cast_signed()]
        );
        assert_eq!(amina.events(&payment), ["created", "succeeded"]);
        for event in all(&amina.api, "0", 100).iter().filter(|it| it["url"].is_string()) {
            amina.api.read(text(&event["url"]));
        }
        let line =
            &amina.api.read(&format!("/v1/accounts/{}/payments", amina.accounts[0]))["payments"][0];
        assert_eq!((&line["other_name"], &line["memo"]), (&json!("ADA OKAFOR"), &json!("Rent")));
        assert_eq!(amina.api.read("/v1/external-payments")["payments"], json!([payment]));
        assert_eq!(stranger.api.read("/v1/external-payments")["payments"], json!([]));
        assert_eq!(stranger.api.get(&path(&payment)).0, 404);
        assert!(!all(&bank.staff, "0", 100).iter().any(|it| it["type"] == "cash.out"));
        assert!(bank.differences().is_empty());
        advance(&bank.staff, 600);
        assert_eq!(amina.execute("late", &body).1["code"], "quote-used");

        // A provider's reversal on a later day is booked at once.
        advance(&bank.staff, 3 * DAY);
        let provider = &bank.providers.flutterwave;
        until(&bank.staff, "/v1/rail-reconciliations", |it| {
            it["reconciliations"].as_array().unwrap().iter().any(|it| it["checked"] == 1)
        });
        provider.settle(reference(&payment), Status::Failed);
        post_webhook(
            bank.public.base(),
            "flutterwave",
            &provider.webhook(reference(&payment), Status::Failed, true),
        );
        assert_eq!(amina.reaches(&payment, "failed")["steps"][0]["type"], "reversal");
        assert_eq!((bank.balance(&amina), bank.differences().len()), (FUNDS, 0));
        assert!(
            text(&bank.refresh_after(1, &payment)["provider_message"])
                .starts_with("reports failed, 500.00 NGN")
        );
    });
}

#[test]
fn invalid_withdrawal_reports_cause_and_never_reaches_provider() {
    at_bank(|bank| {
        let (amina, ravi) = (bank.customer(&["NGN"]), bank.customer(&["INR"]));
        for (field, value, code) in [
            ("account_number", json!("0690000000"), "no-bank-account"),
            ("account_number", json!("12/../3"), "no-bank-account"),
            ("bank", json!("999"), "no-bank"),
            ("amount_minor", json!(0), "amount"),
            ("amount_minor", json!(50_000_001), "above-maximum"),
            ("amount_minor", json!(u64::MAX), "amount-too-large"),
            ("rail", json!("vtpass"), "no-rail"),
        ] {
            let mut body = withdrawal(100);
            body[field] = value;
            assert_eq!(amina.refusal(&body), code, "{body}");
        }
        assert_eq!(ravi.refusal(&withdrawal(100)), "no-rail");

        let body = json!({ "quote": amina.quote(&withdrawal(FUNDS))["id"] });
        assert_eq!(
            [0; 2].map(|_| amina.execute(&new_key(), &body).1["code"].clone()),
            ["funds"; 2]
        );
        advance(&bank.staff, 600);
        assert_eq!(amina.execute(&new_key(), &body).1["code"], "quote-expired");
        bank.act(&format!("/v1/accounts/{}/pause", amina.accounts[0]));
        assert_eq!(amina.pay(&withdrawal(100), false)["code"], "paused");
        assert_eq!(bank.staff.read("/v1/external-payments")["payments"], json!([]));
        assert!(bank.providers.flutterwave.payments().is_empty());
    });
}

#[test]
fn payout_with_unknown_outcome_is_held_requeried_and_escalated() {
    at_bank(|bank| {
        let (amina, provider) = (bank.customer(&["NGN"]), &bank.providers.flutterwave);
        behave(provider, StayPending, Normal);
        let [late, lost] = [0; 2].map(|_| amina.pay(&withdrawal(10_000), true));
        let resolve = |it: &Value, outcome| {
            bank.staff
                .post(
                    &format!("/v1/external-payments/{}/resolve", text(&it["id"])),
                    &json!({ "outcome": outcome }),
                )
                .1
        };
        assert_eq!(resolve(&lost, "failed")["code"], "not-under-review");
        let cancel = format!("/v1/holds/{}/cancel", text(&late["id"]));
        assert_eq!(amina.api.post(&cancel, &json!({})).1["code"], "external-payment");
        advance(&bank.staff, 2 * HOUR);
        for payment in [&late, &lost] {
            assert_eq!(amina.reaches(payment, "needs_review")["reason"], "unconfirmed");
        }
        let listed = bank.staff.read("/v1/external-payments?status=needs_review&limit=1");
        assert_eq!(listed["payments"][0]["id"], lost["id"]);
        let rest = bank.staff.read(&format!(
            "/v1/external-payments?status=needs_review&after={}",
            text(&listed["next"])
        ));
        assert_eq!((&rest["payments"][0]["id"], &rest["next"]), (&late["id"], &Value::Null));
        assert_eq!(
            (bank.balance(&amina), bank.differences()),
            (FUNDS - 25_000, vec!["unresolved".to_owned(); 2])
        );

        // The customer can still spend the rest of the balance.
        let airtime = json!({ "type": "airtime", "service": "mtn", "phone": "08031234567", "amount_minor": 5_000 });
        amina.reaches(&amina.pay(&airtime, false), "succeeded");

        provider.settle(reference(&late), Status::Succeeded);
        assert_eq!(resolve(&late, "failed")["code"], "not-under-review");
        assert_eq!(resolve(&lost, "failed")["reason"], "resolved_by_staff");
        assert_eq!(bank.balance(&amina), FUNDS - 11_075 - 5_000);
        assert!(bank.providers.instant.payments().is_empty());
        provider.settle(reference(&lost), Status::Succeeded);
        provider.settle(reference(&late), Status::Failed);
        assert!(bank.differences().is_empty());
        let steps = [&late, &lost].map(|it| amina.read(it)["steps"][0]["type"].clone());
        assert_eq!(steps, ["reversal", "reinstatement"]);
        assert_eq!(bank.balance(&amina), FUNDS - 11_075 - 5_000);
    });
}

#[test]
fn rejected_retry_does_not_refund_payout_still_in_flight() {
    at_bank(|bank| {
        let (amina, provider) = (bank.customer(&["NGN"]), &bank.providers.flutterwave);
        let mut script = [Delay].into_iter().chain(std::iter::repeat(Reject));
        provider.set_script(move |call| {
            call.amount_minor.and_then(|_| script.next()).unwrap_or(Normal)
        });
        let payment = amina.pay(&withdrawal(10_000), true);
        while bank.refresh_after(5, &payment)["status"] == "pending" {
            advance(&bank.staff, 600);
        }
        assert_eq!(amina.read(&payment)["status"], "needs_review");
        provider.release_delayed();
        bank.refresh_after(1, &payment);
        assert_eq!(amina.reaches(&payment, "succeeded")["actual_rail"], "flutterwave");
        assert_eq!((bank.balance(&amina), provider.payments()[0].submissions), (FUNDS - 11_075, 6));
        assert!(bank.providers.instant.payments().is_empty());
    });
}

#[test]
fn fallback_to_other_provider_needs_consent_and_definite_failure() {
    at_bank(|bank| {
        let amina = bank.customer(&["NGN"]);
        let cases: [(Behaviour, bool, &str, &str, u64); 7] = [
            (Reject, false, "failed", "flutterwave", 0),
            (Fail, false, "failed", "flutterwave", 0),
            (Reject, true, "succeeded", "instant", 12_500),
            (Fail, true, "succeeded", "instant", 12_500),
            (Behaviour::LoseReply, true, "succeeded", "flutterwave", 11_075),
            (Behaviour::Garbage, true, "succeeded", "flutterwave", 11_075),
            (Behaviour::WrongAmount, true, "needs_review", "flutterwave", 12_500),
        ];
        for (behaviour, consent, status, rail, charged) in cases {
            let before = bank.balance(&amina);
            behave(&bank.providers.flutterwave, behaviour, Normal);
            let receipt = amina.reaches(&amina.pay(&withdrawal(10_000), consent), status);
            assert_eq!(
                (text(&receipt["planned_rail"]), text(&receipt["actual_rail"])),
                ("flutterwave", rail)
            );
            assert_eq!(before - bank.balance(&amina), charged, "{behaviour:?}");
        }
        assert_eq!(bank.providers.instant.payments().len(), 2);
        let lines = amina.api.read(&format!("/v1/accounts/{}/payments", amina.accounts[0]));
        let lines = lines["payments"].as_array().unwrap();
        let pending = ["status", "standing", "held_until"].map(|it| &lines[0][it]);
        assert_eq!(json!(pending), json!(["pending", "submitted", null]));
        assert!(lines.iter().all(|it| it["direction"] == "out" || it["refund_of"].is_string()));
    });
}

#[test]
fn disabled_rail_or_circuit_breaker_blocks_only_new_payments() {
    at_bank(|bank| {
        let (amina, provider) = (bank.customer(&["NGN"]), &bank.providers.flutterwave);
        behave(provider, StayPending, Normal);
        let sent = amina.pay(&withdrawal(100), false);
        until(&bank.staff, &path(&sent), |_| provider.payments().len() == 1);
        let quote = amina.quote(&withdrawal(100))["id"].clone();
        bank.act("/v1/rails/flutterwave/off");
        assert_eq!(rail_status(bank, "flutterwave"), "off");
        assert_eq!(amina.quote(&withdrawal(100))["rail"], "instant");
        assert_eq!(amina.execute("a", &json!({ "quote": quote })).1["code"], "rail-unavailable");
        let moved = amina.execute("b", &json!({ "quote": quote, "allow_fallback": true })).1;
        assert_eq!(amina.reaches(&moved, "succeeded")["attempts"][0]["failure"], "unavailable");

        bank.act("/v1/rails/flutterwave/on");
        behave(provider, LoseRequest, LoseRequest);
        while rail_status(bank, "flutterwave") != "down" {
            bank.act(&format!("{}/refresh", path(&sent)));
        }
        assert_eq!(amina.api.read("/v1/rails")["rails"][1].get("last_error"), None);
        bank.act("/v1/rails/flutterwave/off");
        behave(provider, Normal, Normal);
        provider.settle(reference(&sent), Status::Succeeded);
        while bank.refresh_after(30, &sent)["status"] != "succeeded" {}
        bank.act("/v1/rails/flutterwave/on");
        assert_eq!(rail_status(bank, "flutterwave"), "up");
        assert_eq!(bank.staff.post("/v1/rails/{name}/off", &json!({})).0, 404);
    });
}

#[test]
fn airtime_purchases_count_towards_guardian_limit_unless_they_fail() {
    at_bank(|bank| {
        let (ward, guardian) = (bank.customer(&["NGN"]), bank.customer(&["NGN"]));
        bank.staff.ok(
            &format!("/v1/holders/{}/guard", ward.holder),
            &json!({ "phone": guardian.api.read("/v1/me")["phone"] }),
        );
        guardian
            .api
            .ok(&format!("/v1/wards/{}/allowance", ward.holder), &json!({ "day_max": 600 }));
        let services = ward.api.read("/v1/airtime-services");
        assert!(services["services"].as_array().unwrap().iter().any(|it| it["id"] == "mtn-data"));
        let data = json!({ "type": "airtime", "service": "mtn-data", "product": "mtn-1gb", "phone": "0803 123 4567" });
        for (field, value, code) in [
            ("phone", json!("+91 98765 43210"), "bad-phone"),
            ("product", json!("mtn-9tb"), "no-service"),
            ("amount_minor", json!(1), "other-amount"),
        ] {
            let mut body = data.clone();
            body[field] = value;
            assert_eq!(ward.refusal(&body), code);
        }
        behave(&bank.providers.vtpass, Fail, Normal);
        ward.reaches(&ward.pay(&data, false), "failed");
        behave(&bank.providers.vtpass, Normal, Normal);
        assert_eq!(
            ward.reaches(&ward.pay(&data, false), "succeeded")["to_detail"],
            "+2348031234567"
        );
        assert_eq!(ward.pay(&data, false)["code"], "guardian-day");
        assert_eq!((bank.balance(&ward), bank.differences().len()), (FUNDS - 50_000, 0));
    });
}
