//! Saved contacts: a customer's own names for payees, in the customer portal and on a phone.

use crate::client::Api;
use crate::counter::customer;
use crate::devices::{ask_by, with_password};
use crate::gateway::{Setup, open};
use serde_json::{Value, json};

/// Returns each contact's account and name.
fn names(list: &Value) -> Value {
    list["contacts"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| json!([it["account"], it["name"]]))
        .collect()
}

fn keep(who: &Api, whom: &str, name: &str) -> (u16, Value) {
    who.post("/v1/contacts", &json!({ "who": whom, "name": name }))
}

#[test]
fn customer_without_device_pays_saved_contacts_by_name() {
    Setup::default().run(|bank, people| {
        let (asha, own) = customer(bank, &people, "Asha", "+91 98765 43210", 1_000);
        let (_, milk) = customer(bank, &people, "Ravi's Dairy", "+91 98765 43211", 0);
        let (_, tea) = customer(bank, &people, "Meera", "+91 98765 43212", 0);
        let pay = |key: &str, to: &str| {
            asha.move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": 100 })).1
        };
        assert_eq!(pay("a", "दूध वाला")["code"], "no-payee");
        let (status, kept) = keep(&asha, "98765 43211", "दूध वाला");
        assert_eq!((status, &kept["contacts"][0]["account"]), (200, &json!(milk)), "{kept}");
        assert_eq!(pay("b", " दूध वाला ")["to"], json!(milk));
        assert_eq!(
            asha.read(
                "/v1/payees/%E0%A4%A6%E0%A5%82%E0%A4%A7%20%E0%A4%B5%E0%A4%BE%E0%A4%B2%E0%A4%BE"
            )["name"],
            "Ravi's Dairy"
        );

        // Contact names and payees map one to one.
        assert_eq!(keep(&asha, &tea, "दूध वाला").1["code"], "name-taken");
        assert_eq!(keep(&asha, &own, "me").1["code"], "same-account");
        assert_eq!(keep(&asha, "99999 99999", "x").1["code"], "no-payee");
        assert_eq!(keep(&asha, &tea, " ").0, 400);
        let renamed = keep(&asha, "दूध वाला", "Milk").1;
        assert_eq!(names(&renamed), json!([[milk, "Milk"]]));
        assert_eq!(pay("c", "milk")["to"], json!(milk));
        let left = asha.ok("/v1/contacts/remove", &json!({ "account": milk }));
        assert_eq!(left, json!({ "contacts": [] }));
        assert_eq!(pay("d", "Milk")["code"], "no-payee");
    });
}

#[test]
fn contacts_sync_between_phone_and_customer_portal() {
    Setup::default().run(|bank, people| {
        let (phone, account) = open(bank, "Asha", 11, 10_000, 4_000);
        let (shop, tea) = open(bank, "Ravi's Tea", 12, 1_000, 500);
        let asha = with_password(bank, &people, &account, "+91 98765 43210");
        let (_, milk) = customer(bank, &people, "Dairy", "+91 98765 43211", 0);
        let saved = |about: Option<&Value>| {
            let about = about.map(Value::to_string);
            ask_by(&people, &phone, "/v1/account/contacts", about.as_deref()).1["contacts"].clone()
        };
        let author = shop.author.to_string();
        saved(Some(&json!({ "author": author, "name": "Chai", "link": "HUNDI:1" })));
        assert_eq!(names(&asha.read("/v1/contacts")), json!([[tea, "Chai"]]));

        // Renaming a contact in the portal also renames it on the phone, and keeps its payment
        // link.
        assert_eq!(keep(&asha, "Chai", "Ravi").0, 200);
        assert_eq!(keep(&asha, &milk, "Milk").1["contacts"].as_array().unwrap().len(), 2);
        // The phone receives only contacts that have a device key to pay.
        let phones = json!([{ "author": author, "name": "Ravi", "link": "HUNDI:1" }]);
        assert_eq!(saved(None), phones);
        asha.ok("/v1/contacts/remove", &json!({ "account": tea }));
        assert_eq!(saved(None), json!([]));

        // A contact saved first in the portal and then on the phone is not duplicated.
        asha.ok("/v1/contacts/remove", &json!({ "account": milk }));
        assert_eq!(keep(&asha, &tea, "Ravi").0, 200);
        saved(Some(&json!({ "author": author, "name": "Chai", "link": "HUNDI:1" })));
        assert_eq!(names(&asha.read("/v1/contacts")), json!([[tea, "Chai"]]));
    });
}
