//! Refunds as API objects with their own IDs.

use crate::events::text;
use crate::policy::{at_bank, order, pay};
use serde_json::{Value, json};

#[test]
fn refunds_have_ids_reasons_private_metadata_and_pagination() {
    at_bank(|bank| {
        let [mut asha, mut shop] = bank.wallets(["Asha", "Shop"]);
        let paid = pay(&asha.api, &order(None, &shop.account, 900)).1;
        let path = format!("/v1/payments/{}/refunds", text(&paid["id"]));
        let refund = |key: &str, body: Value| shop.api.move_by(key, &path, &body).1;
        let body = |minor: u64, reason: &str| json!({ "amount_minor": minor, "reason": reason, "metadata": { "ticket": "7" } });
        assert_eq!(refund("a", body(901, "too much"))["code"], "returned");
        assert_eq!(refund("a", json!({ "metadata": { "": "x" } }))["code"], "metadata");
        let first = refund("a", body(100, "damaged"))["refund"].clone();
        // Wallets send `entries` when the account lacks the money.
        let second = refund("b", json!({ "entries": [] }))["refund"].clone();
        for (api, metadata) in [(&shop.api, json!({ "ticket": "7" })), (&asha.api, json!({}))] {
            let read = api.read(&format!("/v1/refunds/{}", text(&first)));
            let fields =
                ["status", "refund_of", "amount_minor", "reason", "metadata"].map(|it| &read[it]);
            assert_eq!(json!(fields), json!(["succeeded", paid["id"], 100, "damaged", metadata]));
            assert_eq!(api.read(&path)["refunds"][1], read);
        }
        assert_eq!(
            shop.api.get(&format!("/v1/refunds/{}", text(&paid["id"]))).1["code"],
            "no-refund"
        );

        let offline = asha.device.pay(&shop.device, 10);
        let third = shop.device.refund(&asha.device, offline.id, 4, false);
        bank.staff.submit(&[offline.item, third.item]);
        let read = shop.api.read(&format!("/v1/payments/{}", offline.id));
        assert_eq!(
            json!([read["from"], read["returned_minor"]]),
            json!([asha.device.author.to_string(), 4])
        );
        let path = format!("/v1/payments/{}/refunds", offline.id);
        assert_eq!(shop.api.move_by("c", &path, &json!({})).1["code"], "offline-payment");
        let mut page = shop.api.read("/v1/refunds?limit=1");
        assert_eq!(page["refunds"], shop.api.read(&path)["refunds"]);
        for id in [second, first, Value::Null] {
            page = shop.api.read(&format!("/v1/refunds?limit=1&after={}", text(&page["next"])));
            assert_eq!(page["refunds"][0]["id"], id);
        }
        assert!(page["next"].is_null());
    });
}
