//! Outages: a provider that refuses the bank's payouts, or keeps failing them, gets no further ones.

use super::{Bank, FUNDS, at_bank, behave, path, withdrawal};
use crate::events::text;
use crate::gateway::{advance, until};
use crate::policy::new_key;
use hundi_kit::wait::wait_for;
use hundi_rails::simulator::AccountRefusal::{AddressNotAllowed, ApprovalRequired, EmptyWallet};
use hundi_rails::simulator::Behaviour::{LoseRequest, Normal};
use serde_json::{Value, json};

/// Waits until Flutterwave's rail has this status, and returns the rail.
fn rail_reaches(bank: &Bank, status: &str) -> Value {
    wait_for(status, || Some(bank.rail("flutterwave")).filter(|it| it["status"] == status))
}

fn mentions(message: &Value, words: &str) -> bool {
    message.as_str().is_some_and(|it| it.to_lowercase().contains(words))
}

#[test]
fn refusal_of_bank_account_stops_payouts_until_staff_or_trial_resume() {
    at_bank(|bank| {
        // A trial is due a minute after a failure, so only the test may move the clock.
        bank.clock.offset().unwrap().freeze();
        let provider = &bank.providers.flutterwave;
        for (refusal, words, reason, held) in [
            (AddressNotAllowed, "administrator", json!("unavailable"), 0),
            (EmptyWallet, "insufficient", json!("unavailable"), 0),
            (ApprovalRequired, "approv", Value::Null, 11_075),
        ] {
            let amina = bank.customer(&["NGN"]);
            let earlier = json!({ "quote": amina.quote(&withdrawal(10_000))["id"] });
            provider.set_refusal(Some(refusal));
            let payment = amina.pay(&withdrawal(10_000), false);
            until(&bank.staff, &path(&payment), |it| {
                mentions(&it["provider_message"], words) && it["reason"] == reason
            });
            assert!(mentions(&rail_reaches(bank, "down")["last_error"], words), "{words}");
            assert!(rail_reaches(bank, "down")["next_step"].is_string(), "{words}");
            assert_eq!(amina.execute(&new_key(), &earlier).1["code"], "rail-unavailable");
            assert_eq!(amina.quote(&withdrawal(10_000))["rail"], "instant");
            assert_eq!(bank.balance(&amina), FUNDS - held);

            let deposit = amina.pay(&json!({ "type": "deposit", "amount_minor": 100_000 }), false);
            until(&amina.api, &path(&deposit), |it| it["checkout_url"].is_string());
            let shown = &amina.api.read("/v1/rails")["rails"][1];
            assert_eq!((text(&shown["status"]), shown.get("last_error")), ("degraded", None));
            assert_eq!(
                [0, 1].map(|at| shown["tariffs"][at]["is_available"] == true),
                [true, false]
            );

            bank.act("/v1/rails/flutterwave/on");
            bank.refresh_after(1, &payment);
            assert_ne!(bank.rail("flutterwave")["status"], "down", "{words}");
        }

        let amina = bank.customer(&["NGN"]);
        for (refusal, outcome, status) in [
            (Some(EmptyWallet), "failed", "down"),
            (Some(EmptyWallet), "failed", "down"),
            (None, "succeeded", "up"),
        ] {
            provider.set_refusal(refusal);
            let trial = amina.reaches(&amina.pay(&withdrawal(10_000), false), outcome);
            assert_eq!(trial["actual_rail"], "flutterwave");
            rail_reaches(bank, status);
            advance(&bank.staff, 60);
        }

        // Status queries succeed between these submissions. No trial follows while money is held.
        behave(provider, LoseRequest, Normal);
        let held = amina.pay(&withdrawal(10_000), false);
        wait_for("five failed submissions", || {
            bank.refresh_after(5, &held);
            (bank.rail("flutterwave")["status"] == "down").then_some(())
        });
        assert!(mentions(&bank.refresh_after(60, &held)["provider_message"], "http 504"));
        advance(&bank.staff, 60);
        assert_eq!(amina.quote(&withdrawal(10_000))["rail"], "instant");
    });
}
