//! Merchant QR codes of external payment schemes: parsing, paying, issuing and receiving payments.

use super::{FUNDS, at_bank, behave, post_webhook};
use crate::events::{all, text};
use crate::gateway::{advance, until};
use crate::policy::new_key;
use hundi_qr::{MerchantAccount, MerchantCode, Scheme};
use hundi_rails::simulator::Behaviour::{Normal, Reject, StayPending};
use hundi_rails::{Money, Status};
use serde_json::{Value, json};

pub fn code(scheme: Scheme, id: &str, amount_minor: u64) -> String {
    let accounts = vec![MerchantAccount { scheme, id: id.to_owned(), acquirer: None }];
    let (name, amount_minor) = ("Kedai Ali".to_owned(), Some(amount_minor));
    hundi_qr::write(&MerchantCode { accounts, name, amount_minor, ..MerchantCode::default() })
        .unwrap()
}

fn qr(code: &str) -> Value {
    json!({ "type": "qr", "code": code })
}

#[test]
fn merchant_qr_is_identified_and_paid_across_wallets_and_currencies() {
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
        assert_eq!(receipt["total_minor"], 3_283);
        let accounts = ["fee_income", "exchange_margin", "exchange_position", "house"];
        assert_eq!(accounts.map(|it| bank.books("MYR", it)), [20, 83, 3_200, 0]);
        assert_eq!(
            bank.providers.instant.payments()[1].amount,
            Money { currency: "SGD".to_owned(), minor: 1_000 }
        );
        assert!(bank.differences().is_empty());
    });
}

#[test]
fn own_merchant_qr_is_paid_internally_or_through_provider() {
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
    });
}

fn link(terms: &str) -> Value {
    qr(&format!("upi://pay?pa=shop@bank&{terms}"))
}

fn with(mut body: Value, name: &str, value: impl Into<Value>) -> Value {
    body[name] = value.into();
    body
}

#[test]
fn single_use_code_is_paid_once_unless_payment_fails_or_payer_insists() {
    at_bank(|bank| {
        let (ravi, asha) = (bank.customer(&["INR"]), bank.customer(&["INR"]));
        let (rail, bill) = (&bank.providers.instant, link("tr=B1&am=25&mode=15"));
        let execute = |quote: &Value| ravi.execute(&new_key(), &json!({ "quote": quote["id"] })).1;
        behave(rail, Reject, Normal);
        ravi.reaches(&ravi.pay(&bill, false), "failed");

        behave(rail, StayPending, Normal);
        let [first, second] = [0; 2].map(|_| ravi.quote(&bill));
        let payment = execute(&first);
        let respelled = qr("phonepe://pay?AM=25.00&tr=B1&pa=SHOP%40bank&pn=Shop");
        for refused in [execute(&second), ravi.api.post("/v1/quotes", &respelled).1] {
            assert_eq!(refused["code"], "paid-before");
            assert_eq!(refused["params"]["payment"], payment["id"]);
        }
        let (status, refused) = asha.api.post("/v1/quotes", &bill);
        assert_eq!((status, text(&refused["code"])), (409, "code-paid"));
        assert!(!refused.to_string().contains(text(&payment["id"])), "{refused}");

        // Insisting overrides the payments so far, but not one made after the quote.
        behave(rail, Normal, Normal);
        let again = with(bill, "pay_again", true);
        let [first, second] = [0; 2].map(|_| ravi.quote(&again));
        asha.reaches(&asha.pay(&again, false), "succeeded");
        ravi.reaches(&execute(&first), "succeeded");
        assert_eq!(execute(&second)["code"], "paid-before");
        assert_eq!(bank.balance(&ravi), FUNDS - 2 * 2_500);

        // A code without a reference may be another customer's equal purchase.
        let lunch = link("am=7&mode=15");
        ravi.reaches(&ravi.pay(&lunch, false), "succeeded");
        assert_eq!(
            [ravi.refusal(&lunch), asha.quote(&lunch)["total_minor"].to_string()],
            ["paid-before", "700"]
        );

        // A code of this bank is single-use only on request, and shows its merchant the bill number.
        for (is_single_use, refusal) in [(false, Value::Null), (true, json!("code-paid"))] {
            let new = json!({
                "scheme": "upi", "amount_minor": 900, "reference": "INV-7", "is_single_use": is_single_use,
            });
            let own = qr(text(&ravi.api.ok("/v1/merchant-codes", &new)["code"]));
            let paid = asha.reaches(&asha.pay(&own, false), "succeeded");
            assert_eq!(
                ravi.api.read(&format!("/v1/payments/{}", text(&paid["id"])))["memo"],
                "INV-7"
            );
            assert_eq!(bank.customer(&["INR"]).api.post("/v1/quotes", &own).1["code"], refusal);
        }
    });
}

#[test]
fn terms_of_merchant_code_are_honoured_or_refused_with_cause() {
    // A Bharat QR code that asks for the payer's mobile number.
    const ASKS_MOBILE: &str =
        "00020101021126270010A0000005240109shop@bank53033565402105802IN5904Shop62050901M63041F11";
    at_bank(|bank| {
        let ravi = bank.customer(&["INR"]);
        let entering = |terms: &str, minor: u64| with(link(terms), "amount_minor", minor);
        let sticker = entering("tr=S1&mode=15&am=0&mam=0", 2_500);
        ravi.reaches(&ravi.pay(&sticker, false), "succeeded");
        for (body, expected) in [
            (sticker, json!(2_500)),
            (link("am=0.00"), json!("amount")),
            (entering("am=0&mam=5", 499), json!("below-minimum")),
            (entering("am=10&mam=5", 500), json!(500)),
            (entering("am=10", 500), json!("other-amount")),
            (with(link("am=10&enTips=Y"), "tip_minor", 150), json!(1_150)),
            (with(link("am=10"), "tip_minor", 150), json!("other-amount")),
            (link("am=10&validityend=01012020"), json!("code-expired")),
            (link("am=10&validitystart=01012999"), json!("not-yet")),
            (qr(ASKS_MOBILE), json!("no-rail")),
        ] {
            let (status, reply) = ravi.api.post("/v1/quotes", &body);
            let field = if status < 300 { "receive_minor" } else { "code" };
            assert_eq!(reply[field], expected, "{body}: {reply}");
        }
        let read = ravi.api.ok("/v1/merchant-codes/read", &json!({ "code": ASKS_MOBILE }));
        assert_eq!(
            [&read["is_payable"], &read["required_data"]],
            [&json!(false), &json!(["mobile_number"])]
        );

        // A quote ends with its code.
        let (id, last) = ("shop@bank".to_owned(), bank.clock.now() + 300);
        let code = MerchantCode {
            accounts: vec![MerchantAccount { scheme: Scheme::Upi, id, acquirer: None }],
            name: "Shop".to_owned(),
            amount_minor: Some(100),
            expires_at: Some(last),
            ..MerchantCode::default()
        };
        let quote = ravi.quote(&qr(&hundi_qr::write(&code).unwrap()));
        assert_eq!(quote["expires_at"], last + 1);
        advance(&bank.staff, 301);
        let refused = ravi.execute(&new_key(), &json!({ "quote": quote["id"] })).1;
        assert_eq!((text(&refused["code"]), bank.balance(&ravi)), ("quote-expired", FUNDS - 2_500));
    });
}
