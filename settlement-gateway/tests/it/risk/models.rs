//! Commands that train a risk scorecard, compare it, activate it and revert it.

use crate::command_line::{command, connect, fails, init, json, spawn_with};
use crate::desk::{deed, member};
use crate::gateway::{open, until};
use serde_json::json;

/// Returns CSV training data in which only a low verification tier predicts a loss.
fn cases() -> String {
    let case = |number: u32| {
        let (tier, chance) = (number % 4, number / 4 % 50);
        let is_loss = chance < if tier < 2 { 20 } else { 1 };
        format!("2026-{:02}-01;{tier};{};{}\r\n", 1 + number / 200, number % 97, u8::from(is_loss))
    };
    (0..1_600).map(case).fold("Date;Tier;Days;Label\r\n".to_owned(), |all, line| all + &line)
}

#[test]
fn scorecard_is_trained_compared_activated_and_reverted() {
    let dir = tempfile::tempdir().unwrap();
    let home = dir.path().join("bank");
    init(&home);
    let _gateway =
        spawn_with(&home, &[], &[("HUNDI_GATEWAY_LIMIT_TIERS", "0.1:900, 0.5:600, 1:300")]);
    let (bank, [file, plot]) = (
        connect(&home),
        ["cases.csv", "plot.svg"].map(|it| dir.path().join(it).display().to_string()),
    );
    let (phone, account) = open(&bank, "Asha", 11, 500_000, 100);
    fails(&home, &["risk", "follow", &account], 1, "has no phone with a limit");
    json(&home, &["limit", &phone.author.to_string(), "50"]);
    assert_eq!(
        json(&home, &["risk", "follow", "--all"])["devices"][0]["standing"]["limit_minor"],
        30_000
    );
    let shown = json(&home, &["risk", "show", &account]);
    assert_eq!(
        [&shown["score"], &shown["limit_minor"], &shown["reasons"][2]["text"]],
        [&json!(0.668), &json!(30_000), &json!("no disputes")]
    );

    fails(&home, &["risk", "train"], 1, "too few cases: 0 with 0 losses");
    std::fs::write(&file, "date,days\n").unwrap();
    fails(&home, &["risk", "train", &file], 2, "It lacks label");
    std::fs::write(&file, cases()).unwrap();
    fails(&home, &["risk", "cases", &file], 2, "already exists");
    let model = json(&home, &["risk", "train", &file, "--plot", &plot]);
    assert!(
        model["figures"]["auroc"].as_f64() > Some(0.75) && model["held_out_from"] == "2026-07-01",
        "{model}"
    );
    assert_eq!(std::fs::read_to_string(&plot).unwrap().matches("<polyline").count(), 9);
    let said = String::from_utf8(
        command(&home, &["risk", "train", &file, "--plot", &plot]).output().unwrap().stdout,
    )
    .unwrap();
    assert!(
        said.contains("Saved as model 1. Scores still follow the default scorecard")
            && said.contains("fraud found"),
        "{said}"
    );

    assert_eq!(
        (json(&home, &["risk", "compare", "1"])["more"].clone(), bank.get("/v1/risk/models/2").0),
        (json!(1), 404)
    );
    assert_eq!(
        deed(
            &member(&bank, "meera", "reviewer"),
            "/v1/risk/use",
            json!({ "model": 1 }),
            "It is better"
        )["status"],
        "waits"
    );
    for (model, minor) in [("1", 60_000), ("0", 30_000)] {
        json(&home, &["risk", "use", model]);
        until(&bank, &format!("/v1/grants/{}", phone.author), |it| {
            it["standing"]["limit_minor"] == minor
        });
    }
    let mut crooked = model;
    crooked["card"]["steps"]["disputes"][1]["points"] = json!(-5);
    assert_eq!(bank.post("/v1/risk/models", &crooked).0, 400);
}
