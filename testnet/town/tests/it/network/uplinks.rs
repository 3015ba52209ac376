//! Tests that the phones of `up` have joined their banks, and live in the banks' villages.

use super::{User, client, column, post};
use hundi_town::town::expect::wait_until;
use serde_json::{Value, json};
use std::net::TcpListener;

/// Returns the names of the running phones that can read their accounts.
fn served(status: &Value) -> String {
    let phones = status["phones"].as_array().unwrap().iter().filter(|it| it["running"] == true);
    let served = phones.filter(|it| match post(it, "/v1/account", "{}") {
        200 => true,
        502 => false,
        other => panic!("{}: status {other}", it["name"]),
    });
    Vec::from_iter(served.map(|it| it["name"].as_str().unwrap())).join(" ")
}

#[test]
fn phones_reach_their_banks_only_while_linked() {
    let user = User::new();
    let up = user.up("--banks 2 --phones 2 --villages 2");
    assert_eq!(served(&up.ready), "asha ravi");
    assert_eq!(served(&user.run("offline asha")), "ravi");
    // The open WebSocket is cut too, and there is no other link to the bank.
    let links = || Ok(client(&up.ready["phones"][0]).get::<Value>("/v1/status")?["links"].take());
    assert_eq!(wait_until(links, |it| *it == 0).unwrap().1, 0);
    for (command, expected) in [
        ("courier asha", "ravi"),
        ("stop asha", "ravi"),
        ("start asha", "ravi"),
        ("online asha", "asha ravi"),
        ("partition village-2", "asha"),
        ("partition ravi,bank-2", "asha ravi"),
        ("offline bank-2", "asha"),
        ("clone asha", "asha"),
        ("offline asha", ""),
        ("online asha-copy", "asha-copy"),
    ] {
        assert_eq!(served(&user.run(command)), expected, "{command}");
    }
}

#[test]
fn phones_follow_bank_to_new_port_and_stay_offline_when_reopened() {
    let user = User::new();
    let up = user.up("--phones 2 --dir kept");
    user.run("offline ravi");
    user.run("stop bank-1");
    let url = &up.ready["banks"][0]["public_url"];
    let _another_program = TcpListener::bind(&url.as_str().unwrap()["http://".len()..]).unwrap();
    let moved = user.run("start bank-1");
    assert_ne!(moved["banks"][0]["public_url"], *url);
    assert_eq!(served(&moved), "asha");
    user.run("down");
    let reopened = user.up("--phones 2 --dir kept");
    assert_eq!(served(&reopened.ready), "asha");
    assert_eq!(served(&user.run("online ravi")), "asha ravi");
}

#[test]
fn bank_phones_and_boxes_agree_on_villages() {
    let user = User::new();
    let up = user.up("--phones 2 --villages 2 --boxes 1");
    let get = |node: &Value, path: &str| client(node).get::<Value>(path).unwrap();
    let [bank, asha, village_box] = ["banks", "phones", "boxes"].map(|it| &up.ready[it][0]);
    let guest = user.run("invite Priya --beside asha");
    assert!(guest["chromium_flag"].as_str().unwrap().ends_with(asha["proxy"].as_str().unwrap()));
    let villages = &get(bank, "/v1/villages")["villages"];
    assert_eq!(column(villages, "name"), json!(["village-1", "village-2"]));
    assert_eq!(column(villages, "accounts"), json!([2, 1]));
    for node in [asha, &up.ready["phones"][1], village_box] {
        assert_eq!(get(node, "/v1/status")["mesh"]["village"], node["village"]);
    }
    let settings =
        get(bank, &format!("/v1/accounts/{}/village", asha["account"].as_str().unwrap()));
    assert_eq!(json!([settings["box"]]), get(village_box, "/v1/status")["box"]["names"]);
}
