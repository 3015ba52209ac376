//! Per-payment limits for each customer verification (KYC) tier.

use super::customer;
use crate::gateway::{Setup, audited, balance};
use serde_json::{Value, json};

/// Each verification tier, its payment limit in major units, and that limit as formatted in errors.
const BOUNDS: [(u8, u64, &str); 3] =
    [(0, 500, "500.00 INR"), (1, 10_000, "10000.00 INR"), (2, 100_000, "100000.00 INR")];

#[test]
fn each_verification_tier_enforces_and_reports_its_payment_limit() {
    Setup::default().run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 100_000_000);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let holder = bank.read("/v1/holders?phone=98765%2043210")["holders"][0].clone();
        let tier = format!("/v1/holders/{}/tier", holder["id"].as_str().unwrap());
        let pay = |minor: u64| {
            let body = json!({ "to": to, "amount_minor": minor });
            asha.move_by(&minor.to_string(), "/v1/payments", &body)
        };
        let mut paid = 0;
        for (known, most, said) in BOUNDS {
            bank.ok(&tier, &json!({ "tier": known }));
            assert_eq!(asha.read("/v1/me")["payment_max"], most);
            for minor in [most * 100 - 1, most * 100] {
                let (status, answer) = pay(minor);
                assert_eq!(status, 200, "{known}: {answer}");
                paid += minor;
            }
            let (status, refused) = pay(most * 100 + 1);
            assert_eq!((status, &refused["code"]), (403, &json!("tier")));
            let detail = refused["detail"].as_str().unwrap();
            assert!(detail.starts_with(&format!("your limit is {said} per payment")), "{detail}");
            // Accepting a payment request does not bypass the tier limit.
            let ask = json!({ "from": from, "amount_minor": most * 100 + 1 });
            let (_, request) = ravi.move_by(&format!("r{known}"), "/v1/requests", &ask);
            let accept = format!("/v1/requests/{}/accept", request["id"].as_str().unwrap());
            assert_eq!(asha.post(&accept, &json!({})).1["code"], "tier");
        }
        bank.ok(&tier, &json!({ "tier": 3 }));
        assert_eq!(asha.read("/v1/me")["payment_max"], Value::Null);
        assert_eq!(pay(20_000_001).0, 200, "there is no bound");
        assert_eq!(bank.post(&tier, &json!({ "tier": 4 })).0, 400);
        assert_eq!(balance(bank, &to), paid + 20_000_001);
        audited(bank);
    });
}
