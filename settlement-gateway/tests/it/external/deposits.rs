//! Deposits: a webhook only makes the bank query the provider, and only the provider's confirmation
//! moves money.

use super::{FUNDS, at_bank, path, post_webhook, reference};
use crate::events::text;
use crate::gateway::{DAY, advance, until};
use crate::policy::HOUR;
use hundi_rails::{Money, Status};
use serde_json::{Value, json};

fn deposit() -> Value {
    json!({ "type": "deposit", "amount_minor": 100_000 })
}

#[test]
fn deposit_is_credited_once_after_provider_confirms() {
    at_bank(|bank| {
        let (amina, provider) = (bank.customer(&["NGN"]), &bank.providers.flutterwave);
        let payment = until(&amina.api, &path(&amina.pay(&deposit(), false)), |it| {
            it["checkout_url"].is_string()
        });
        assert!(text(&payment["checkout_url"]).starts_with(&provider.url()));
        assert_eq!(payment["total_minor"], 101_400);
        assert!(provider.payments()[0].destination.ends_with("@example.com"));
        let webhook = |claimed, is_authentic| {
            post_webhook(
                bank.public.base(),
                "flutterwave",
                &provider.webhook(reference(&payment), claimed, is_authentic),
            )
        };
        assert_eq!([false, true].map(|it| webhook(Status::Succeeded, it)), [401, 200]);
        assert_eq!(webhook(Status::Failed, true), 200);
        let refresh = format!("{}/refresh", path(&payment));
        assert_eq!(amina.api.ok(&refresh, &json!({}))["status"], "pending");
        assert_eq!(bank.balance(&amina), FUNDS);

        provider.pay_checkout(reference(&payment), None);
        assert_eq!([0; 3].map(|_| webhook(Status::Succeeded, true)), [200; 3]);
        assert_eq!(amina.reaches(&payment, "succeeded")["checkout_url"], Value::Null);
        assert_eq!(bank.balance(&amina), FUNDS + 100_000);
        let accounts = ["fee_income", "provider", "house"];
        assert_eq!(accounts.map(|it| bank.books("NGN", it)), [1_400, -provider.balance("NGN"), 0]);
        let refund = format!("/v1/payments/{}/refunds", text(&payment["id"]));
        assert_eq!(amina.api.move_by("back", &refund, &json!({})).1["code"], "house-account");
        assert!(bank.differences().is_empty());
        provider.pay_checkout(reference(&payment), None);
        assert_eq!(
            (bank.differences(), bank.balance(&amina)),
            (vec!["duplicate".to_owned()], FUNDS + 100_000)
        );
    });
}

#[test]
fn deposit_with_wrong_amount_or_currency_needs_staff_review() {
    at_bank(|bank| {
        let amina = bank.customer(&["NGN"]);
        for (currency, minor) in [("NGN", 100), ("NGN", 101_500), ("USD", 101_400)] {
            let payment = until(&amina.api, &path(&amina.pay(&deposit(), false)), |it| {
                it["checkout_url"].is_string()
            });
            bank.providers.flutterwave.pay_checkout(
                reference(&payment),
                Some(Money { currency: currency.to_owned(), minor }),
            );
            bank.refresh_after(1, &payment);
            assert_eq!(amina.reaches(&payment, "needs_review")["reason"], "mismatch");
        }
        assert_eq!(
            (bank.balance(&amina), bank.differences()),
            (FUNDS, vec!["amount".to_owned(); 3])
        );
    });
}

#[test]
fn late_deposit_is_credited_by_webhook_or_daily_reconciliation() {
    at_bank(|bank| {
        let (amina, provider) = (bank.customer(&["NGN"]), &bank.providers.flutterwave);
        let [announced, silent] = [0; 2].map(|_| {
            until(&amina.api, &path(&amina.pay(&deposit(), false)), |it| {
                it["checkout_url"].is_string()
            })
        });
        advance(&bank.staff, HOUR);
        for payment in [&announced, &silent] {
            amina.reaches(payment, "expired");
            provider.pay_checkout(reference(payment), None);
        }
        post_webhook(
            bank.public.base(),
            "flutterwave",
            &provider.webhook(reference(&announced), Status::Succeeded, true),
        );
        amina.reaches(&announced, "succeeded");
        assert_eq!(amina.events(&announced), ["created", "expired", "succeeded"]);
        advance(&bank.staff, DAY);
        until(&bank.staff, "/v1/rail-reconciliations", |it| {
            it["reconciliations"].as_array().unwrap().iter().any(|it| it["checked"] == 2)
        });
        until(&bank.staff, &path(&silent), |it| it["status"] == "succeeded");
        assert_eq!(bank.balance(&amina), FUNDS + 200_000);
    });
}
