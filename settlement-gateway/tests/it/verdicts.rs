//! Staff can see why a payee's phone refused a payment, from the reason in its signed receipt.

use crate::gateway::{Setup, audited, open};
use hundi_ledger::record::receipt::PayeeVerdict::{RefusedDeclined, RefusedRequest};
use serde_json::{Value, json};

/// Covers both arrival orders: the payment first, and the refusal first.
#[test]
fn staff_see_why_payee_refused_payment() {
    Setup::default().run(|api, _| {
        let (mut asha, _) = open(api, "Asha", 11, 10_000, 5_000);
        let (ravi, _) = open(api, "Ravi", 12, 1_000, 500);
        let [paid, late, early] = [100, 200, 300].map(|minor| asha.pay(&ravi, minor));
        api.submit(&[paid.item.clone(), late.item.clone()]);
        api.submit(&[ravi.receipt(&late, RefusedDeclined)]);
        api.submit(&[ravi.receipt(&early, RefusedRequest)]);
        api.submit(std::slice::from_ref(&early.item));
        let said = [&paid, &late, &early].map(|made| {
            let entry = api.read(&format!("/v1/entries/{}", made.id));
            [entry["standing"].clone(), entry["verdict"].clone()]
        });
        let expected = [
            [json!("settled"), Value::Null],
            [json!("returned"), json!("RefusedDeclined")],
            [json!("rejected_refused"), json!("RefusedRequest")],
        ];
        assert_eq!(said, expected);
        audited(api);
    });
}
