//! Phone verification by text message, and a bank with no external providers configured.

use super::{at_bank, behave, withdrawal};
use crate::events::text;
use crate::gateway::advance;
use crate::policy;
use hundi_rails::simulator::Behaviour::{LoseRequest, Normal, Reject};
use serde_json::json;

#[test]
fn sms_code_verifies_phone_number_with_rate_limits() {
    at_bank(|bank| {
        let amina = bank.customer(&["NGN"]);
        let send = || amina.api.post("/v1/phone-verification", &json!({})).0;
        let code = || bank.providers.sms.messages().last().unwrap().1[..6].to_owned();
        let confirm = |code: &str| {
            amina.api.post("/v1/phone-verification/confirm", &json!({ "code": code })).1
        };
        for (failure, words) in [(Reject, "Invalid 'To'"), (LoseRequest, "HTTP 504")] {
            behave(&bank.providers.sms, failure, Normal);
            assert_eq!(send(), 503);
            assert!(amina.api.read("/v1/phone-verification")["code_expires"].is_null());
            assert!(text(&bank.staff.read("/v1/rails")["sms_error"]).contains(words));
            assert_eq!(amina.api.read("/v1/rails").get("sms_error"), None);
        }
        let metrics = String::from_utf8(bank.staff.download("/metrics")).unwrap();
        assert!(metrics.contains("hundi_gateway_sms_failures_total 2\n"), "{metrics}");
        behave(&bank.providers.sms, Normal, Normal);
        advance(&bank.staff, 60);
        assert_eq!(send(), 200);
        assert_eq!(bank.providers.sms.messages()[0].0, "+2348035550001");
        assert_eq!([0; 5].map(|_| confirm("12345")["code"].clone()), ["wrong-code"; 5]);
        assert_eq!(confirm(&code())["code"], "code-expired");
        let later = [0; 5].map(|_| {
            advance(&bank.staff, 60);
            send()
        });
        // The lost message counts towards the five of a day, and the refused one does not.
        assert_eq!(later, [200, 200, 200, 429, 429]);
        assert!(confirm(&format!(" {} ", code()))["verified"].is_u64());
        let path = format!("/v1/accounts/{}/phone-verification", amina.accounts[0]);
        assert_eq!(bank.staff.read(&path), amina.api.read("/v1/phone-verification"));
    });
}

#[test]
fn bank_without_providers_offers_only_internal_transfers() {
    policy::at_bank(|bank| {
        let [asha] = bank.wallets(["Asha"]);
        let rails = asha.api.read("/v1/rails");
        assert_eq!(
            (rails["rails"].as_array().unwrap().len(), &rails["rails"][0]["name"]),
            (1, &json!("books"))
        );
        assert_eq!(asha.api.post("/v1/quotes", &withdrawal(100)).1["code"], "no-rail");
        assert_eq!(asha.api.post("/v1/phone-verification", &json!({})).1["code"], "no-sms");
        assert_eq!(asha.api.read("/v1/rates")["is_available"], false);
        let read = asha
            .api
            .ok("/v1/merchant-codes/read", &json!({ "code": "upi://pay?pa=chai@bank&pn=Chai" }));
        assert_eq!([&read["scheme_name"], &read["is_payable"]], [&json!("UPI"), &json!(false)]);
        bank.staff.ok("/v1/rails/clearing/off", &json!({}));
        assert_eq!(bank.staff.post("/v1/clearings/2", &json!({})).1["code"], "switched-off");
    });
}
