//! Payments between two offline phones, using only QR codes.

use crate::gateway::{Gateway, ORIGIN};
use crate::phone::Page;
use hundi_api::codes::{Codes, ScanProgress};
use hundi_api::wallet::{DecodedRequest, History, Paid, Payment, Request};
use hundi_ledger::record::checkpoint::Outcome;
use serde_json::{Value, json};

/// Scans a payment's QR codes from `from` into `to` until the payment is recognised. Returns the
/// final progress and the number of codes scanned.
fn scan_codes(from: &mut Page, to: &mut Page, id: &str) -> (ScanProgress, usize) {
    let shown: Codes = from.get(&format!("/v1/payments/{id}/codes"));
    assert!(!shown.codes.is_empty());
    let mut read = 0;
    for code in &shown.codes {
        read += 1;
        let heard: ScanProgress = to.post("/v1/codes", json!({ "text": code }));
        if heard.payment.is_some() {
            return (heard, read);
        }
    }
    panic!("{} codes were not enough", shown.codes.len());
}

#[test]
fn qr_payment_and_receipt_round_trip() {
    let mut gateway = Gateway::new();
    let mut asha = gateway.join("AAAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Asha");
    let mut ravi = gateway.join("ABAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Ravi's Tea");
    for sum in [1_250, 700] {
        let request: Request =
            ravi.post("/v1/requests", json!({ "amount_minor": sum, "memo": "chai" }));
        assert!(
            request.uri.starts_with(ORIGIN) && request.uri.len() <= 458,
            "{}",
            request.uri.len()
        );
        // The request carries the payee's bank-signed name, so the payer needs no earlier contact.
        let asked: DecodedRequest = asha.post("/v1/requests/read", json!({ "uri": request.uri }));
        assert_eq!((asked.name.as_deref(), asked.amount_minor), (Some("Ravi's Tea"), Some(sum)));
        let paid: Paid = asha.post("/v1/payments", json!({ "uri": request.uri }));
        let again: Paid = asha.post("/v1/payments", json!({ "uri": request.uri }));
        assert!(!paid.resumed && again.resumed && again.id == paid.id);

        // A payee at the same bank needs only two of the three codes.
        let (heard, read) = scan_codes(&mut asha, &mut ravi, &paid.id);
        assert_eq!((heard.payment.as_ref(), read), (Some(&paid.id), 2));
        let payment: Payment = ravi.get(&format!("/v1/payments/{}", paid.id));
        assert_eq!((payment.state.as_str(), payment.name.as_deref()), ("received", Some("Asha")));

        let receipt: Codes = ravi.get(&format!("/v1/payments/{}/codes", paid.id));
        assert_eq!(receipt.codes.len(), 1);
        let heard: ScanProgress = asha.post("/v1/codes", json!({ "text": receipt.codes[0] }));
        assert_eq!(heard.payment.as_ref(), Some(&paid.id));
        let payment: Payment = asha.get(&format!("/v1/payments/{}", paid.id));
        assert_eq!(
            (payment.state.as_str(), payment.name.as_deref()),
            ("received", Some("Ravi's Tea"))
        );
        let nothing: Codes = asha.get(&format!("/v1/payments/{}/codes", paid.id));
        assert_eq!(nothing.codes, Vec::<String>::new());
    }
    let history: History = ravi.get("/v1/history");
    assert_eq!(history.payments.len(), 2);
}

#[test]
fn payment_with_a_rejected_part_shows_its_shortfall() {
    let mut gateway = Gateway::new();
    let mut asha = gateway.join("AAAAAAAAAAAAAAAAAAAAAAAAAA", 500, "Asha");
    let mut ravi = gateway.join("ABAAAAAAAAAAAAAAAAAAAAAAAA", 500, "Ravi");
    gateway.grant_again(0, 500);
    gateway.meet(&mut asha);
    let request: Request = ravi.post("/v1/requests", json!({ "amount_minor": 800 }));
    let paid: Paid = asha.post("/v1/payments", json!({ "uri": request.uri }));
    for code in asha.get::<Codes>(&format!("/v1/payments/{}/codes", paid.id)).codes {
        let _: ScanProgress = ravi.post("/v1/codes", json!({ "text": code }));
    }
    let shown = |page: &mut Page| {
        let sale = page.get::<Value>("/v1/history")["payments"][0].take();
        json!([sale["state"], sale["amount_minor"], sale["shortfall_minor"]])
    };
    assert_eq!(shown(&mut ravi), json!(["received", 800, null]));

    let sale: Value = ravi.get(&format!("/v1/payments/{}", paid.id));
    let [first, second] = [0, 1].map(|at| sale["parts"][at].as_str().unwrap().parse().unwrap());
    let outcomes = [(0, first, Outcome::Settled), (1, second, Outcome::RejectedUncovered)];
    let payer = sale["counterparty"].as_str().unwrap().parse().unwrap();
    gateway.publish(vec![gateway.bank.checkpoint(payer, 1, Some((1, second)), &outcomes)]);
    gateway.meet(&mut ravi);
    assert_eq!(shown(&mut ravi), json!(["settled", 500, 300]));
}

#[test]
fn scanning_qr_code_meant_for_others_records_no_payment() {
    let mut gateway = Gateway::new();
    let mut asha = gateway.join("AAAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Asha");
    let mut ravi = gateway.join("ABAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Ravi");
    let mut mina = gateway.join("ACAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Mina");
    let request: Request = ravi.post("/v1/requests", json!({ "amount_minor": 500 }));
    let paid: Paid = asha.post("/v1/payments", json!({ "uri": request.uri }));
    let shown: Codes = asha.get(&format!("/v1/payments/{}/codes", paid.id));
    for code in &shown.codes {
        let heard: ScanProgress = mina.post("/v1/codes", json!({ "text": code }));
        assert_eq!(heard.payment, None);
    }
    let refused =
        mina.ask::<ScanProgress>("/v1/codes", Some(json!({ "text": "https://example.org" })));
    assert!(refused.unwrap_err().contains("not a payment code"));
    let history: History = mina.get("/v1/history");
    assert!(history.payments.is_empty());
}

#[test]
fn asking_how_to_pay_returns_method_or_descriptive_error() {
    let mut gateway = Gateway::new();
    let mut asha = gateway.join("AAAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Asha");
    let mut ravi = gateway.join("ABAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Ravi's Tea");
    let Request { uri, .. } = ravi.post("/v1/requests", json!({}));
    let mut route = |query| asha.ask::<Value>("/v1/requests/route", Some(query));
    let pasted = format!("Pay here: {uri}.R.O, thanks");
    let choice = route(json!({ "uri": pasted, "amount_minor": 500 })).unwrap();
    assert_eq!((&choice["route"], &choice["shows_proof"]), (&json!("offline"), &json!(true)));
    for minor in [0, u64::MAX] {
        assert_eq!(route(json!({ "uri": uri, "amount_minor": minor })).unwrap()["route"], "none");
    }
    for (query, cause) in [
        (json!({ "uri": "https://example.org", "amount_minor": 1 }), "not a"),
        (json!({ "uri": &uri[..uri.len() / 2], "amount_minor": 1 }), "copy all of it"),
        (json!({ "uri": uri }), "amount_minor"),
        (json!({ "uri": uri, "amount_minor": -1 }), "-1"),
        (json!({ "uri": uri, "amount_minor": 1, "guardian": "never" }), "online_first"),
        (json!({ "uri": uri, "amount_minor": 1, "online": true }), "is_connected"),
    ] {
        let refusal = route(query).unwrap_err();
        assert!(refusal.contains(cause), "{refusal}");
    }
}

#[test]
fn contested_payment_is_explained_as_owed_only_if_late() {
    for (days, reason) in [(0, "the payer spent the same money twice"), (45, "owed:")] {
        let mut gateway = Gateway::new();
        let mut asha = gateway.join("AAAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Asha");
        let mut ravi = gateway.join("ABAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Ravi");
        let request: Request = ravi.post("/v1/requests", json!({ "amount_minor": 700 }));
        let paid: Paid = asha.post("/v1/payments", json!({ "uri": request.uri }));
        scan_codes(&mut asha, &mut ravi, &paid.id);
        let (path, id) = (format!("/v1/payments/{}", paid.id), paid.id.parse().unwrap());
        let payer = ravi.get::<Payment>(&path).counterparty.unwrap().parse().unwrap();
        let named = [(0, id, Outcome::Contested)];
        gateway.publish(vec![gateway.bank.checkpoint(payer, 1, Some((0, id)), &named)]);
        for page in [&mut asha, &mut ravi] {
            page.now_ms += days * 86_400_000;
            gateway.meet(page);
            let payment: Payment = page.get(&path);
            assert!(payment.reason.as_ref().unwrap().starts_with(reason), "{payment:?}");
        }
    }
}
