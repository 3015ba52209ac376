//! Device management in the customer portal: the owner can label devices and freeze a stolen one
//! from any browser, but a thief cannot.

use crate::client::Api;
use crate::counter::customer;
use crate::gateway::{Setup, audited, exhaust, open};
use hundi_people::Person;
use serde_json::{Value, json};

/// Adds a password login to an existing account, and returns the logged-in client.
pub fn with_password(bank: &Api, people: &Api, account: &str, phone: &str) -> Api {
    let holder = json!({ "account": account, "phone": phone, "tier": 1 });
    people.choose_password(&bank.ok("/v1/holders", &holder))
}

/// Sends a request that is signed with the device's key.
pub fn ask_by(people: &Api, device: &Person, path: &str, about: Option<&str>) -> (u16, Value) {
    let mut question = people.question(device, about.unwrap_or_default());
    if about.is_none() {
        question.as_object_mut().unwrap().remove("about");
    }
    people.post(path, &question)
}

#[test]
fn owner_can_freeze_stolen_phone_but_thief_cannot_freeze_devices() {
    Setup::default().run(|bank, people| {
        let (stolen, account) = open(bank, "Asha", 11, 10_000, 4_000);
        let asha = with_password(bank, &people, &account, "+91 98765 43210");
        let (ravi, _) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let path = |what: &str| format!("/v1/devices/{}/{what}", stolen.author);
        let freeze =
            |who: &Api| who.post(&format!("/v1/devices/{}/freeze", stolen.author), &json!({}));

        let label = json!({ "label": " मेरा फ़ोन " });
        let labelled = asha.ok(&path("label"), &label)["devices"][0].clone();
        assert_eq!((&labelled["label"], &labelled["frozen"]), (&json!("मेरा फ़ोन"), &Value::Null));
        assert_eq!([&labelled["account"], &labelled["currency"]], [&account, "INR"]);
        assert_eq!(labelled["offline_minor"], 4_000);
        let seen = bank.read(&format!("/v1/accounts/{account}"));
        assert!(!seen.to_string().contains("मेरा"), "it is nobody else's: {seen}");
        assert_eq!(asha.post(&path("label"), &json!({ "label": "a\nb" })).0, 400);

        // Another customer's device is reported as not found, even to the owner's guardian.
        let holder = bank.read("/v1/holders?phone=98765%2043210")["holders"][0]["id"].clone();
        let guard = format!("/v1/holders/{}/guard", holder.as_str().unwrap());
        bank.ok(&guard, &json!({ "phone": "98765 43211" }));
        assert_eq!(ravi.read("/v1/devices"), json!({ "devices": [] }));
        assert_eq!((freeze(&ravi).0, freeze(&ravi).1["code"].clone()), (404, json!("no-device")));
        assert_eq!(ravi.post(&path("label"), &label).0, 404);
        let allowance = format!("/v1/wards/{}/allowance", holder.as_str().unwrap());
        ravi.ok(&allowance, &json!({ "is_stopped": true }));
        let today = bank.read("/v1/days")["today"].as_str().unwrap().to_owned();
        let statement = format!("/v1/wards/{}/statements/{today}.json", holder.as_str().unwrap());
        assert_eq!(ravi.read(&statement)["accounts"][0]["account"], json!(account));

        // A thief can log in with the phone's key, but cannot freeze or label devices or register a
        // passkey.
        let log_in = || ask_by(&people, &stolen, "/v1/logins/device", Some("login"));
        let thief = people.with_token(log_in().1["token"].as_str().unwrap());
        assert_eq!(thief.read("/v1/devices")["devices"][0]["label"], "मेरा फ़ोन");
        for (what, body) in [("freeze", json!({})), ("label", label)] {
            assert_eq!(thief.post(&path(what), &body).1["code"], "no-password");
        }
        assert_eq!(thief.post("/v1/passkeys/challenge", &json!({})).1["code"], "no-password");

        // The owner can freeze the device even though the guardian has blocked payments. All other
        // sessions end.
        let stopped = freeze(&asha).1["devices"][0].clone();
        assert_eq!(stopped["frozen"], "lost", "{stopped}");
        assert!(stopped["frozen_at"].is_u64() && stopped["back_by"].is_u64(), "{stopped}");
        assert_eq!((thief.get("/v1/me").0, log_in().0), (401, 403));
        let again = freeze(&asha);
        assert_eq!((again.0, &again.1["devices"][0]), (200, &stopped), "the same again");
        let grant = bank.read(&format!("/v1/grants/{}", stolen.author));
        assert_eq!(grant["frozen"], "lost");
        audited(bank);
    });
}

#[test]
fn exhausting_label_rate_limit_does_not_block_device_freeze() {
    Setup::default().run(|bank, people| {
        let (phone, account) = open(bank, "Asha", 11, 10_000, 4_000);
        let asha = with_password(bank, &people, &account, "+91 98765 43210");
        let path = |what: &str| format!("/v1/devices/{}/{what}", phone.author);
        let label = |n: u64| asha.post(&path("label"), &json!({ "label": n.to_string() }));
        assert_eq!(exhaust(30, label)[0], 200);
        assert_eq!(asha.ok(&path("freeze"), &json!({}))["devices"][0]["frozen"], "lost");
    });
}
