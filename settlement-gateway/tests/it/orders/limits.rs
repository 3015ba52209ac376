//! Orders paid by delegates, minors, customers with a guardian and paused accounts.

use super::{Order, outcome};
use crate::counter::customer;
use crate::events::text;
use crate::gateway::balance;
use crate::policy::{FUNDS, act, at_bank, caps, delegate, link};
use serde_json::json;

#[test]
fn uncaptured_amount_no_longer_counts_towards_daily_limit() {
    at_bank(|bank| {
        let [shop, minor] = bank.wallets(["Shop", "Tara"]);
        let (ward, holder) = customer(&bank.staff, &bank.public, "Ravi", "98765 43210", FUNDS);
        let (guardian, _) = customer(&bank.staff, &bank.public, "Meera", "98765 43211", 0);
        bank.staff.ok(&format!("/v1/holders/{holder}/guard"), &json!({ "phone": "98765 43211" }));
        guardian.ok(&format!("/v1/wards/{holder}/allowance"), &json!({ "day_max": 15 }));
        link("minors", &guardian, (&minor.api, &minor.account), &caps(1_000, 1_500));
        for payer in [&ward, &minor.api] {
            let [first, second, third, fourth] = [0; 4].map(|_| Order::new(&shop.api, "manual"));
            assert_eq!(first.pay(payer), "authorized");
            assert!(second.pay(payer).contains("day"));
            assert_eq!(second.read()["last_payment_error"]["code"], "refused");
            assert_eq!([first.capture(Some(500)), second.pay(payer)], ["paid", "authorized"]);
            assert_eq!(
                [second.cancel(), third.pay(payer), third.capture(Some(1))],
                ["cancelled", "authorized", "paid"]
            );
            assert!(fourth.pay(payer).contains("day"));
        }
    });
}

#[test]
fn capture_is_blocked_by_bank_pause_but_not_customer_pause() {
    at_bank(|bank| {
        let [shop] = bank.wallets(["Shop"]);
        let (payer, account) = customer(&bank.staff, &bank.public, "Ravi", "98765 43210", FUNDS);
        let [first, second] = [0; 2].map(|_| Order::new(&shop.api, "manual"));
        assert_eq!([first.pay(&payer), second.pay(&payer)], ["authorized"; 2]);
        payer.ok("/v1/me/pause", &json!({}));
        assert_eq!(first.capture(None), "paid");
        bank.staff.ok(&format!("/v1/accounts/{account}/pause"), &json!({}));
        assert_eq!(second.capture(None), "paused");
    });
}

#[test]
fn owner_approval_pays_order_only_if_still_open() {
    at_bank(|bank| {
        let [shop, owner, helper] = bank.wallets(["Shop", "Asha", "Ravi"]);
        let body = json!({ "delegation": delegate(&owner, &helper, &caps(500, 5_000)) });
        for (is_cancelled, expected) in
            [(false, ["approved", "paid"]), (true, ["order-cancelled", "approval-failed"])]
        {
            let order = Order::new(&shop.api, "automatic");
            let pay = || order.pay_with(&helper.api, &order.id, &body);
            let (status, asked) = pay();
            assert_eq!((status, order.events()), (202, vec!["created".to_owned()]), "{asked}");
            if is_cancelled {
                order.cancel();
            }
            let decided = act(
                &owner.api,
                &format!("/v1/approvals/{}/approve", text(&asked["approval"]["id"])),
            );
            assert_eq!([decided, outcome(pay())], expected);
            assert_eq!(balance(&bank.staff, &owner.account), FUNDS - 1_000);
        }
    });
}

#[test]
fn delegate_retrying_checkout_sees_only_their_own_payment() {
    at_bank(|bank| {
        let [shop, owner, helper] = bank.wallets(["Shop", "Asha", "Ravi"]);
        let body = json!({ "delegation": delegate(&owner, &helper, &caps(1_000, 5_000)) });
        let [own, other] = [0; 2].map(|_| Order::new(&shop.api, "automatic"));
        assert_eq!(
            ["a", "b"].map(|key| outcome(own.pay_with(&helper.api, key, &body))),
            ["paid"; 2]
        );
        assert_eq!(other.pay(&owner.api), "paid");
        assert_eq!(outcome(other.pay_with(&helper.api, "c", &body)), "order-paid");
        assert_eq!(balance(&bank.staff, &owner.account), FUNDS - 2_000);
    });
}
