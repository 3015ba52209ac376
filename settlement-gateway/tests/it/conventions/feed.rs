//! The object that an event refers to can be fetched by the event's recipients, and by nobody else.

use crate::client::Api;
use crate::events::{all, text};
use crate::gateway::{DAY, advance, until};
use crate::policy::{at_bank, caps, delegate, new_key, order, pay};
use hundi_ledger::record::receipt::PayeeVerdict::{RefusedDeclined, RefusedRequest};
use serde_json::{Value, json};

const ROUTES: [&str; 12] = [
    "/v1/accounts/{id}",
    "/v1/approvals/{id}",
    "/v1/delegations/{id}",
    "/v1/devices/{id}",
    "/v1/family/digests/{id}",
    "/v1/minors/{id}",
    "/v1/orders/{id}",
    "/v1/payments/{id}",
    "/v1/redemptions/{id}",
    "/v1/refunds/{id}",
    "/v1/requests/{id}",
    "/v1/transactions/{id}",
];

/// Fetches the object that each event in the caller's feed refers to, and returns the events paired
/// with their objects.
pub fn fetch_all(api: &Api) -> Vec<(Value, Value)> {
    let fetch = |event: Value| {
        let (url, kind) = (text(&event["url"]), text(&event["type"]));
        assert!(
            ROUTES.iter().any(|it| url.starts_with(&it.replace("{id}", text(&event["id"])))),
            "{event}"
        );
        let (status, subject) = api.get(url);
        assert_eq!(status, 200, "{event}: {subject}");
        assert!(subject["status"].is_string() || kind == "digest.ready", "{event}: {subject}");
        assert_eq!(
            kind.starts_with("refund"),
            subject["refund_of"].is_string(),
            "{event}: {subject}"
        );
        (event, subject)
    };
    all(api, "0", 1_000).into_iter().filter(|it| it["id"] != "").map(fetch).collect()
}

#[test]
fn event_objects_are_fetchable_and_expiries_are_announced_once() {
    at_bank(|bank| {
        let [mut asha, ravi, mut shop, stranger] = bank.wallets(["Asha", "Ravi", "Shop", "Other"]);
        let (staff, empty) = (&bank.staff, json!({}));
        let post = |api: &Api, path: &str, body: Value| {
            let (status, response) = api.move_by(&new_key(), path, &body);
            assert!(status < 300, "{path}: {response}");
            response
        };

        let [paid, returned, rejected] = [10, 11, 12].map(|it| asha.device.pay(&shop.device, it));
        let refund = shop.device.refund(&asha.device, paid.id, 4, false);
        let [late, early] = [(&returned, RefusedDeclined), (&rejected, RefusedRequest)]
            .map(|(it, why)| shop.device.receipt(it, why));
        for item in [paid.item, refund.item, returned.item, late, early, rejected.item] {
            staff.submit(&[item]);
        }
        post(
            staff,
            "/v1/operations",
            json!({ "kind": "withdraw", "account": asha.account, "amount_minor": 1 }),
        );
        post(
            staff,
            "/v1/operations",
            json!({ "kind": "provision", "currency": "INR", "amount_minor": 1 }),
        );

        for answer in [Some("accept"), Some("decline"), None] {
            let request =
                post(&shop.api, "/v1/requests", json!({ "from": asha.account, "amount_minor": 5 }));
            if let Some(answer) = answer {
                asha.api.ok(&format!("/v1/requests/{}/{answer}", text(&request["id"])), &empty);
            }
        }
        for payers in [&[&asha, &ravi][..], &[&asha]] {
            let shares = [&asha, &ravi].map(|it| json!({ "from": it.account, "amount_minor": 7 }));
            let reference = new_key();
            post(
                &shop.api,
                "/v1/holds",
                json!({ "reference": reference, "to": shop.account, "shares": shares }),
            );
            for (index, payer) in payers.iter().enumerate() {
                let share = &payer.api.read(&format!("/v1/holds/{reference}"))["shares"][index];
                payer.api.ok(&format!("/v1/requests/{}/accept", text(&share["request"])), &empty);
            }
        }
        for is_redeemed in [true, false] {
            let sheet = post(&asha.api, "/v1/vouchers", json!({ "amount_minor": 500 }));
            if is_redeemed {
                post(
                    &shop.api,
                    "/v1/vouchers/take",
                    json!({ "code": sheet["vouchers"][0]["code"] }),
                );
                let path = format!("/v1/redemptions/{}", text(&sheet["vouchers"][0]["number"]));
                assert_eq!(
                    [&asha, &shop, &stranger].map(|it| it.api.get(&path).0),
                    [200, 200, 404]
                );
            }
        }
        for (step, body) in [("capture", json!({ "amount_minor": 30 })), ("cancel", json!({}))] {
            let new = json!({ "amount_minor": 50, "capture_method": "manual" });
            let path = format!("/v1/orders/{}", text(&post(&shop.api, "/v1/orders", new)["id"]));
            post(&asha.api, &format!("{path}/pay"), json!({}));
            if post(&shop.api, &format!("{path}/{step}"), body)["status"] == "paid" {
                post(&shop.api, &format!("{path}/refunds"), json!({}));
            }
        }
        let mandate = delegate(&asha, &ravi, &caps(500, 900));
        assert_eq!(
            [100, 600].map(|it| pay(&ravi.api, &order(Some(&mandate), &shop.account, it)).0),
            [200, 202]
        );
        post(&shop.api, "/v1/minors", json!({ "to": ravi.account, "policy": caps(5, 9) }));

        staff.ok("/v1/risk/rule", &json!({ "rule": "new_payee", "action": "hold", "above": 0 }));
        let held = json!({ "to": ravi.account, "amount_minor": 700, "may_wait": true });
        let [released, declined, _] =
            [(); 3].map(|()| post(&asha.api, "/v1/payments", held.clone()));
        assert_eq!(released["status"], "pending");
        for (payment, decision) in [(&released, "clear"), (&declined, "confirm")] {
            staff.ok(&format!("/v1/reviews/{}/{decision}", text(&payment["id"])), &empty);
        }
        post(&ravi.api, &format!("/v1/payments/{}/refunds", text(&released["id"])), json!({}));

        advance(staff, 9 * DAY);
        let expected = ["approval", "minor", "payment", "request", "request", "request", "voucher"];
        until(staff, "/v1/events?limit=1000", |page| {
            let types = crate::policy::types(&page["events"]);
            let mut expired: Vec<_> =
                types.iter().filter_map(|it| it.strip_suffix(".expired")).collect();
            expired.sort_unstable();
            expired == expected && types.contains(&"digest.ready")
        });
        for wallet in [&asha, &ravi, &shop] {
            fetch_all(&wallet.api);
        }
        for (event, subject) in fetch_all(staff) {
            let is_recipient = event["accounts"] == json!([stranger.account]);
            assert_eq!(
                stranger.api.get(text(&event["url"])).0,
                if is_recipient { 200 } else { 404 },
                "{event}"
            );
            match text(&event["type"]) {
                "payment.rejected" | "payment.returned" | "payment.declined" => {
                    assert_eq!(subject["status"], "failed")
                }
                "payment.expired" | "request.expired" | "approval.expired" | "minor.expired" => {
                    assert_eq!(subject["status"], "expired")
                }
                _ => {}
            }
        }
    });
}
