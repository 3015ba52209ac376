//! Merchant QR codes of external payment schemes: parsing, paying, issuing and receiving payments.

use super::{FUNDS, at_bank, behave, post_webhook};
use crate::events::{all, text};
use crate::gateway::until;
use hundi_qr::{MerchantAccount, MerchantCode, Scheme};
use hundi_rails::simulator::Behaviour::{Normal, Reject};
use hundi_rails::{Money, Status};
use serde_json::{Value, json};

fn code(scheme: Scheme, id: &str, amount_minor: u64) -> String {
    let accounts = vec![MerchantAccount { scheme, id: id.to_owned(), acquirer: None }];
    let (name, amount_minor) = ("Kedai Ali".to_owned(), Some(amount_minor));
    hundi_qr::write(&MerchantCode { accounts, name, amount_minor, ..MerchantCode::default() })
        .unwrap()
}

fn qr(code: &str) -> Value {
    json!({ "type": "qr", "code": code })
}

#[tokio::test(flavor = "multi_thread")]
async fn merchant_qr_is_identified_and_paid_across_wallets_and_currencies() {
    at_bank(|bank| {
        let (siti, boost) = (bank.customer(&["MYR"]), code(Scheme::Boost, "M123", 1_250));
        let read =
            |code: &str| siti.api.post("/v1/merchant-codes/read", &json!({ "code": code })).1;
        assert_eq!(
            [&read(&boost)["scheme"], &read(&boost)["is_payable"]],
            [&json!("boost"), &json!(true)]
        );
        assert!(text(&read(&boost.replace("Ali", "Abu"))["detail"]).contains("checksum"));
        assert_eq!(siti.api.post("/v1/payees", &json!({ "who": boost })).1["code"], "foreign-code");

        let fee = |code: &str, wallet: Value| {
            siti.quote(&json!({ "type": "qr", "code": code, "wallet": wallet }))["fee_minor"]
                .clone()
        };
        let tng = code(Scheme::Tng, "M456", 100);
        assert_eq!(
            [fee(&boost, Value::Null), fee(&boost, json!("boost")), fee(&tng, json!("Boost"))],
            [12, 5, 10]
        );
        assert_eq!(
            siti.refusal(&json!({ "type": "qr", "code": boost, "amount_minor": 1 })),
            "other-amount"
        );
        behave(&bank.providers.wallets, Reject, Normal);
        let receipt = siti.reaches(&siti.pay(&qr(&boost), true), "succeeded");
        assert_eq!([&receipt["planned_rail"], &receipt["actual_rail"]], ["wallets", "instant"]);
        assert_eq!(bank.balance(&siti), FUNDS - 1_270);

        // 10.00 SGD cost 32.00 MYR at the mid rate, and 32.83 after the mark-up of 2.5 %.
        let receipt = siti.reaches(
            &siti.pay(&qr(&code(Scheme::PayNow, "201403121W", 1_000)), false),
            "succeeded",
        );
        assert_eq!((&receipt["total_minor"], bank.books("MYR", "house")), (&json!(3_283), 20 + 83));
        assert_eq!(
            bank.providers.instant.payments()[1].amount,
            Money { currency: "SGD".to_owned(), minor: 1_000 }
        );
        assert!(bank.differences().is_empty());
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn own_merchant_qr_is_paid_internally_or_through_provider() {
    at_bank(|bank| {
        let (shop, ravi, siti) =
            (bank.customer(&["INR"]), bank.customer(&["INR"]), bank.customer(&["MYR"]));
        let issue = |scheme| {
            shop.api
                .post("/v1/merchant-codes", &json!({ "scheme": scheme, "amount_minor": 19_500 }))
                .1
        };
        assert_eq!([&issue("duitnow")["code"], &issue("boost")["code"]], ["bad-code", "no-rail"]);
        let issued = issue("upi");
        assert!(
            text(&issued["svg"]).contains("<svg")
                && text(&issued["png_base64"]).starts_with("iVBORw0KGgo")
        );
        let link = text(&issued["code"]);
        assert_eq!(ravi.reaches(&ravi.pay(&qr(link), false), "succeeded")["actual_rail"], "books");
        super::exchange::provide(bank, "INR", 19_500);
        assert_eq!(siti.reaches(&siti.pay(&qr(link), false), "succeeded")["total_minor"], 1_000);
        let is_settled = |it: &Value| it["type"] == "payment.settled";
        for event in all(&shop.api, "0", 100).iter().filter(|it| is_settled(it)) {
            assert_eq!(shop.api.read(text(&event["url"]))["amount_minor"], 19_500);
        }
        assert_eq!(all(&shop.api, "0", 100).iter().filter(|it| is_settled(it)).count(), 2);
        assert!(bank.providers.instant.payments().is_empty());
        for party in [&shop, &siti] {
            let lines = party.api.read(&format!("/v1/accounts/{}/payments", party.accounts[0]));
            assert_eq!(lines["payments"][0]["other_name"], "Amina Bello");
            let statement = party.api.read("/v1/statements/combined/lines").to_string();
            assert!(!statement.contains("Currency exchange"), "{statement}");
        }

        let (rail, id) = (&bank.providers.instant, &hundi_qr::parse(link).unwrap().accounts[0].id);
        let money = |currency: &str| Money { currency: currency.to_owned(), minor: 700 };
        let webhook = rail.webhook(&rail.receive(id, money("INR")), Status::Succeeded, true);
        assert_eq!([0; 2].map(|_| post_webhook(bank.public.base(), "instant", &webhook)), [200; 2]);
        until(&shop.api, "/v1/external-payments", |it| it["payments"][0]["status"] == "succeeded");
        for (id, currency) in [(&**id, "INR"), (id, "MYR"), ("nobody@sandbox", "INR")] {
            rail.receive(id, money(currency));
        }
        assert_eq!(bank.differences(), ["unknown_to_bank"; 2]);
        assert_eq!(bank.balance(&shop), FUNDS + 2 * 19_500 + 2 * 700);
    })
    .await;
}
