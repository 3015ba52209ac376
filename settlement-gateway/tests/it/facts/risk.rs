//! After a restore, the scoring model, fraud flags and villagers' terms are the newest ones.

use super::{Site, text};
use crate::client::Api;
use hundi_risk::facts::Input;
use serde_json::{Map, Value, json};

/// Returns a model with `steps` steps for each input. Training gives at most 16.
fn model(base: i16, steps: i16) -> Value {
    let row = |input: Input| {
        let sign = if input.is_risk() { 1 } else { -1 };
        let step = |from: i16| json!({ "from": from, "points": sign * from });
        (input.name().to_owned(), Value::from_iter((0..steps).map(step)))
    };
    let card = json!({ "base": base, "steps": Map::from_iter(Input::ALL.map(row)) });
    let figures =
        json!({ "auroc": 0.8, "auprc": 0.2, "brier": 0.1, "calibration": [], "alarms": [] });
    json!({
        "card": card, "cases": 5, "losses": 2, "held_out_from": "2026-12-26", "held_out": 7,
        "held_out_losses": 3, "figures": figures, "before": figures,
    })
}

#[test]
fn scoring_model_survives_a_restore() {
    let mut site = Site::new();
    site.customers::<1>(100);
    let store = |bank: &Api, base| bank.ok("/v1/risk/models", &model(base, 16))["model"].take();
    let activate =
        |bank: &Api, base| bank.ok("/v1/risk/use", &json!({ "model": store(bank, base) }));
    activate(&site.bank(), 10);
    site.back_up();
    let newest = activate(&site.bank(), 20);
    site.survives(|bank, _| {
        let policy = bank.read("/v1/risk");
        assert_eq!([&policy["model"], &policy["card"]], [&json!(2), &newest["card"]]);
    });
    assert_eq!([30, 20].map(|base| store(&site.bank(), base)), [3, 2]);
    assert_eq!(site.bank().post("/v1/risk/models", &model(40, 30)).0, 400);
}

#[test]
fn flags_and_disputes_survive_a_restore() {
    let mut site = Site::new();
    let [(_, account)] = site.customers(100);
    let open = |bank: &Api, kind, note| {
        let review = bank.ok(&format!("/v1/accounts/{account}/{kind}"), &json!({ "note": note }));
        format!("/v1/reviews/{}", text(&review["id"]))
    };
    let old = open(&site.bank(), "flag", "Seen with two phones");
    site.back_up();
    let [waiting, revised] = ["flag", "dispute"].map(|it| open(&site.bank(), it, "Short weight"));
    for (review, decision) in [(&old, "confirm"), (&revised, "confirm"), (&revised, "clear")] {
        site.bank().ok(&format!("{review}/{decision}"), &json!({}));
    }
    site.survives(|bank, _| {
        let [old, waiting, revised] = [&old, &waiting, &revised].map(|it| bank.read(it));
        let statuses = [&old, &waiting, &revised].map(|it| text(&it["status"]));
        assert_eq!(statuses, ["confirmed", "open", "cleared"]);
        assert_eq!([&old["note"], &revised["matter"]], ["Seen with two phones", "dispute"]);
        assert_eq!(bank.read("/v1/reviews")["reviews"], json!([waiting]));
    });
    site.assert_journal_lacks(&["two phones", "Short weight"]);
}

#[test]
fn village_terms_survive_a_restore() {
    let mut site = Site::new();
    let [(_, account)] = site.customers(100);
    let path = format!("/v1/accounts/{account}/village");
    let first = json!({ "village": "Rampur", "box": "192.168.4.1-0123456789abcdef0123" });
    site.bank().ok(&path, &first);
    site.back_up();
    let terms = json!({ "village": "Rampur", "payments": 20, "days": 9, "courier_days": 2 });
    let newest = site.bank().ok(&path, &terms);
    site.survives(|bank, _| assert_eq!(bank.read(&path), newest));
    site.assert_journal_lacks(&["Rampur"]);
}
