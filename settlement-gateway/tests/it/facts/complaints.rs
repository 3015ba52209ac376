//! After a restore, complaints are still due, although their texts are lost.

use super::{Site, text};
use crate::client::Api;
use serde_json::{Value, json};

#[test]
fn complaints_stay_due_or_answered_after_restore() {
    let mut site = Site::new();
    let [(customer, account)] = site.customers(100);
    let log = |bank: &Api| {
        let call =
            json!({ "text": "Rude teller", "is_complaint": true, "answer_by": "2099-01-01" });
        bank.ok(&format!("/v1/accounts/{account}/calls"), &call)
    };
    let early = log(&site.bank());
    site.back_up();
    let report = || {
        let path = format!("/v1/payments/{}/problems", "7".repeat(32));
        customer.ok(&path, &json!({ "text": "Paid twice" }))
    };
    let reported = report();
    log(&site.bank());
    for call in [early, log(&site.bank())] {
        let path = format!("/v1/calls/{}/answer", text(&call["id"]));
        site.bank().ok(&path, &json!({ "text": "We apologised" }));
    }
    let list = |bank: &Api| {
        let calls = bank.read(&format!("/v1/calls?account={account}"))["calls"].take();
        let fields = ["id", "status", "created_at", "answer_by", "is_complaint"];
        let line = |it: &Value| json!(fields.map(|field| &it[field])).to_string();
        let mut lines = Vec::from_iter(calls.as_array().unwrap().iter().map(line));
        lines.sort();
        lines
    };
    let before = list(&site.bank());
    let first_due = |bank: &Api| bank.read("/v1/calls")["calls"][0]["said"]["text"].take();
    site.survives(|bank, is_lost| {
        assert_eq!(list(bank), before);
        assert!(bank.read("/v1/calls?all=true").to_string().contains("Rude"), "the backup has it");
        assert!(text(&first_due(bank)).contains(if is_lost { "lost" } else { "Paid twice" }));
    });
    assert_eq!(report(), reported);
    assert!(text(&first_due(&site.bank())).contains("Paid twice"));
    site.assert_journal_lacks(&["Rude", "twice", "apologised"]);
}
