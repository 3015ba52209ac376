//! Attempts by a voucher's issuer to get the money back after a shop has accepted the voucher
//! offline.

use super::{claim, hand_in, sheet};
use crate::gateway::{DAY, advance, at_a_bank, balance, open, until};
use serde_json::json;

#[test]
fn issuer_cannot_reclaim_voucher_that_shop_accepted_offline() {
    at_a_bank(|bank, people| {
        let [(asha, hers), (second_phone, second), (shop, its)] =
            [("Asha", 10), ("Asha", 11), ("Ravi", 12)]
                .map(|(name, seed)| open(bank, name, seed, 10_001, 1));
        bank.ok(&format!("/v1/accounts/{hers}/merge"), &json!({ "other": second }));
        let wallet = people.log_in(&asha);
        for route in ["cancel", "staff", "redeem", "other-account", "phone", "other-phone", "close"]
        {
            let made = wallet.move_by(route, "/v1/vouchers", &json!({ "amount_minor": 500 })).1;
            let (voucher, stop) =
                (&made["vouchers"][0], format!("/v1/vouchers/{}/stop", made["sheet"]));
            let submit = |phone| hand_in(bank, &people, phone, &[claim(bank, voucher, phone)]);
            let into = |account| json!({ "code": voucher["short_code"], "account": account });
            let (got, expected) = match route {
                "cancel" => (wallet.ok(&stop, &json!({}))["state"].take(), "stopped"),
                "staff" => (
                    bank.ok(&format!("/v1/vouchers/{}/cancel", made["sheet"]), &json!({}))["state"]
                        .take(),
                    "stopped",
                ),
                "redeem" => {
                    (wallet.post("/v1/vouchers/take", &into(&hers)).1["code"].take(), "voucher-own")
                }
                "other-account" => {
                    (bank.post("/v1/vouchers/take", &into(&second)).1["code"].take(), "voucher-own")
                }
                "phone" => (json!(submit(&asha)[0]), "stopped"),
                "other-phone" => (json!(submit(&second_phone)[0]), "stopped"),
                _ => (bank.post(&format!("/v1/accounts/{hers}/close"), &json!({})).1, "vouchers"),
            };
            assert!(got.to_string().contains(expected), "{route}: {got}");
            assert_eq!(submit(&shop), ["paid"], "{route}");
        }
        assert_eq!(balance(bank, &hers) + balance(bank, &second), 16_500);
        assert_eq!(balance(bank, &its), 13_500);
    });
}

#[test]
fn cancelled_voucher_batch_pays_only_offline_claims_then_refunds_rest() {
    at_a_bank(|bank, people| {
        let [(asha, hers), (shop, its)] =
            [("Asha", 10), ("Ravi", 11)].map(|(name, seed)| open(bank, name, seed, 30_001, 1));
        let (path, vouchers) = sheet(bank, &hers, 3);
        for _ in 0..2 {
            assert_eq!(bank.ok(&format!("{path}/cancel"), &json!({}))["returned_minor"], 0);
        }
        let direct = json!({ "code": vouchers[0]["code"], "account": its });
        assert_eq!(bank.post("/v1/vouchers/take", &direct).1["code"], "voucher-stopped");
        let at_till = ["at-till".to_owned(), claim(bank, &vouchers[0], &shop)];
        assert_eq!(hand_in(bank, &people, &shop, &at_till), ["stopped"]);
        assert_eq!(hand_in(bank, &people, &asha, &at_till), ["paid"], "a courier is at no till");

        let submit =
            |at: usize| hand_in(bank, &people, &shop, &[claim(bank, &vouchers[at], &shop)]);
        advance(bank, 36 * DAY);
        assert_eq!(submit(1), ["paid"]);
        advance(bank, 3 * DAY);
        until(bank, &path, |it| it["returned_minor"] == 10_000 && it["state"] == "stopped");
        assert_eq!(submit(2), ["late"]);
        assert_eq!(bank.read(&path)["vouchers"][2]["again"][0]["name"], "Ravi");
    });
}

#[test]
fn unpaid_voucher_claim_is_listed_and_opens_review_of_issuer() {
    at_a_bank(|bank, people| {
        let (shop, _) = open(bank, "Ravi", 10, 1, 1);
        for (seed, outcome) in [(11, "stopped"), (12, "taken")] {
            let (maker, account) = open(bank, "Asha", seed, 10_001, 1);
            let (path, vouchers) = sheet(bank, &account, 1);
            let submit =
                |phone| hand_in(bank, &people, phone, &[claim(bank, &vouchers[0], phone)])[0];
            if outcome == "stopped" {
                bank.ok(&format!("/v1/vouchers/{}/stop", bank.read(&path)["sheet"]), &json!({}));
            } else {
                assert_eq!(submit(&maker), "paid", "a shop accepts its own gift voucher");
            }
            assert_eq!([submit(&shop), submit(&shop)], [outcome; 2]);
            let unpaid = bank.read(&path)["vouchers"][0]["again"].take();
            assert!(unpaid[0]["name"] == "Ravi" && unpaid[1].is_null(), "{unpaid}");
            let reviews = bank.read("/v1/reviews")["reviews"].take();
            let own = reviews.as_array().unwrap().iter().filter(|it| it["account"] == account);
            assert_eq!(own.count(), 1);
        }
    });
}
