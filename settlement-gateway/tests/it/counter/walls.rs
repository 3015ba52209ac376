//! Reusable payment codes, as displayed in a shop, which anyone may pay repeatedly until they
//! expire.

use super::{asked, customer};
use crate::gateway::{Setup, audited, balance, open};
use hundi_ledger::request::PaymentRequest;
use serde_json::json;
use std::time::{SystemTime, UNIX_EPOCH};

#[test]
fn reusable_code_accepts_repeat_payments_on_its_last_day() {
    Setup::default().run(|bank, people| {
        let (asha, _) = customer(bank, &people, "Asha", "+91 98765 43210", 1_000);
        let (kiran, _) = customer(bank, &people, "Kiran", "+91 98765 43211", 1_000);
        let (shop, to) = open(bank, "Ravi's Tea", 12, 100, 50);
        let network = bank.read("/v1/status")["network"].as_str().unwrap().to_owned();
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let wall = |expires: u32| {
            let asked = asked(&shop, &network, None, expires);
            PaymentRequest { request: asked.request.standing(), ..asked }.to_uri()
        };
        let last_day = wall(u32::try_from(at).unwrap() + 3_600);
        let pay = |who: &crate::client::Api, key: &str, to: &str| {
            who.move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": 35 }))
        };
        let (status, first) = pay(&asha, "a", &last_day);
        assert_eq!(status, 200, "{first}");
        assert_eq!(asha.read(&format!("/v1/payees/{last_day}"))["name"], "Ravi's Tea");
        // Paying the same amount again is a separate purchase.
        let (status, second) = pay(&asha, "b", &last_day);
        assert_eq!(status, 200, "{second}");
        assert_ne!(first["id"], second["id"]);
        assert_eq!(pay(&kiran, "a", &last_day).0, 200);
        assert_eq!(balance(bank, &to), 50 + 3 * 35);

        let over = wall(77);
        assert_eq!(pay(&asha, "c", &over).1["code"], "request-over");
        assert_eq!(asha.get(&format!("/v1/payees/{over}")).1["code"], "request-over");
        assert_eq!(pay(&asha, "a", &over), (200, first), "whoever missed the answer gets it");
        assert_eq!(balance(bank, &to), 50 + 3 * 35);
        audited(bank);
    });
}
