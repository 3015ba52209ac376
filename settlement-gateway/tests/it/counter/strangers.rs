//! Enumeration resistance: a phone number, device key or link does not reveal to outsiders who is a
//! customer.

use super::{PASSWORD, customer};
use crate::gateway::{Setup, open};
use hundi_people::Person;
use serde_json::{Value, json};
use std::time::{SystemTime, UNIX_EPOCH};

/// Asserts that all responses are identical, and returns one of them.
fn same(answers: impl IntoIterator<Item = (u16, Value)>) -> (u16, Value) {
    let mut answers: Vec<(u16, Value)> = answers.into_iter().collect();
    answers.dedup();
    assert_eq!(answers.len(), 1, "{answers:?}");
    answers.remove(0)
}

#[test]
fn responses_do_not_reveal_who_is_customer() {
    Setup::default().run(|bank, people| {
        customer(bank, &people, "Asha", "+91 98765 43210", 0);
        let (known, _) = open(bank, "Ravi", 11, 1_000, 500);
        let status = bank.read("/v1/status");
        let network = status["network"].as_str().unwrap().parse().unwrap();
        let [unknown, stranger] =
            [12, 13].map(|seed| Person::new(network, known.sealing.public(), seed));
        let phones = ["+91 98765 43210", "+91 98765 43219"];

        let apply = |phone| {
            people
                .post("/v1/customers", &json!({ "name": "Eve", "phone": phone, "currency": "INR" }))
        };
        assert_eq!(same(phones.map(apply)).0, 200);
        let guess = |phone| {
            people.post("/v1/logins", &json!({ "phone": phone, "password": "one of many" }))
        };
        assert_eq!(same(phones.map(guess)).1["code"], "no-login");
        // A used password reset link is indistinguishable from one that never existed.
        let holder = bank.read("/v1/holders?phone=98765%2043210")["holders"][0].clone();
        let path = format!("/v1/holders/{}/link", holder["id"].as_str().unwrap());
        let link = bank.ok(&path, &json!({}));
        let secret = link["url"].as_str().unwrap().split_once("#set=").unwrap().1;
        let choose = |secret: &str| {
            people.post("/v1/passwords", &json!({ "secret": secret, "password": PASSWORD }))
        };
        assert_eq!(choose(secret).0, 200);
        assert_eq!(same([secret, &"7".repeat(64)].map(choose)).1["code"], "no-link");

        // A query signed with the wrong key does not reveal whether a device is enrolled.
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        for (path, about) in
            [("/v1/account", ""), ("/v1/account/lost", "1-00"), ("/v1/logins/device", "login")]
        {
            let answers = [&known, &unknown].map(|other| {
                let signature = stranger.inquire(people.base(), about, at).to_string();
                let author = other.author.to_string();
                let mut question = json!({ "author": author, "at": at, "signature": signature });
                if path == "/v1/account/lost" {
                    question["about"] = json!(about);
                }
                people.post(path, &question)
            });
            assert_eq!(same(answers).0, 401, "{path}");
        }
    });
}
