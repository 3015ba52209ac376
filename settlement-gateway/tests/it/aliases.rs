//! Payment aliases: handles, scopes, rotation, revocation and contacts.

mod privacy;
mod single_use;

use crate::client::Api;
use crate::counter::customer;
use crate::events::text;
use crate::gateway::{advance, at_a_bank, balance, exhaust};
use serde_json::{Value, json};

/// Creates the customers Asha, Ravi and Meera, with 10.00 each.
fn customers(bank: &Api, public: &Api) -> [(Api, String); 3] {
    [("Asha", "98765 43210"), ("Ravi", "98765 43211"), ("Meera", "98765 43212")]
        .map(|(name, phone)| customer(bank, public, name, phone, 1_000))
}

/// Requests a new alias, with the hash of `body` as the idempotency key.
fn try_create(owner: &Api, body: &Value) -> Value {
    owner.move_by(&blake3::hash(body.to_string().as_bytes()).to_hex(), "/v1/aliases", body).1
}

pub fn create(owner: &Api, body: &Value) -> Value {
    let alias = try_create(owner, body);
    assert_eq!(alias["state"], "active", "{alias}");
    alias
}

pub fn rotate(owner: &Api, alias: &Value, key: &str) -> Value {
    owner.move_by(key, &format!("/v1/aliases/{}/rotate", text(&alias["id"])), &json!({})).1
}

pub fn revoke(owner: &Api, alias: &Value) -> Value {
    owner.post(&format!("/v1/aliases/{}/revoke", text(&alias["id"])), &json!({})).1
}

pub fn preview(payer: &Api, who: &str) -> Value {
    payer.post("/v1/payees", &json!({ "who": who })).1
}

pub fn pay(payer: &Api, key: &str, to: &str, minor: u64) -> Value {
    payer.move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": minor })).1
}

#[test]
fn alias_handles_are_unique_and_normalised() {
    at_a_bank(|bank, public| {
        let [(asha, _), (ravi, account), (meera, meeras)] = customers(bank, &public);
        let alias = create(&ravi, &json!({ "handle": " @Ravi.Tea1 " }));
        assert_eq!(alias["handle"], "@ravi.tea1");
        let link = text(&alias["link"]);
        let long = format!("{} {link}, धन्यवाद", "नमस्ते ".repeat(9));
        for form in [
            "@ravi.tea1",
            "Ravi.tea1",
            "@ Ravi. Tea१",
            "“＠RAVI–TEA1”\n",
            "\u{200e}ravi tea 1",
            "Pay me (@ravi_tea1).",
            "@ravi.tea1 is my alias",
            link,
            &long,
            &link.replace('@', "%40"),
            &link.to_uppercase(),
            &link.replace("http://", ""),
        ] {
            let found = preview(&asha, form);
            assert_eq!(found["name"], "Ravi", "{form}: {found}");
            assert!(!found.to_string().contains(&account) && !found.to_string().contains("43211"));
        }
        assert_eq!(asha.read("/v1/payees/@ravi.tea1")["name"], "Ravi");
        for other in ["me@ravi.tea1", "ravi.tea1@okbank", "@ravi.tea1 or @meera", "@", ""] {
            assert_eq!(preview(&asha, other)["code"], "no-payee", "{other}");
        }
        assert_eq!(
            preview(&asha, "https://other.example/#pay=@ravi.tea1")["code"],
            "alias-other-bank"
        );

        let claim = |handle: &str| try_create(&meera, &json!({ "handle": handle }))["code"].clone();
        for taken in ["ravitea1", "ravi-teal", "Support", "sahakari"] {
            assert_eq!(claim(taken), "alias-taken", "{taken}");
        }
        for invalid in ["ab", "m9876543212", "9meera", "मीरा", "<b>x</b>", &"m".repeat(31)]
        {
            assert_eq!(claim(invalid), "alias-handle", "{invalid}");
        }

        // Paying a plain name or a saved contact never resolves to a stranger's handle of the same
        // spelling, or vice versa.
        create(&meera, &json!({ "handle": "milk" }));
        assert_eq!(pay(&asha, "a", "Milk", 1)["code"], "no-payee");
        let found = preview(&asha, "Milk");
        asha.ok("/v1/contacts", &json!({ "who": account, "name": "@milk" }));
        assert_eq!(pay(&asha, "a", text(&found["account"]), 1)["to"], meeras);
        assert_eq!(pay(&asha, "b", "@milk", 1)["to"], account);

        advance(bank, 60);
        exhaust(30, |_| ravi.post("/v1/payees", &json!({ "who": "@nobody" })));
    });
}

#[test]
fn alias_rotation_disables_old_handle_but_keeps_retries_and_contacts() {
    at_a_bank(|bank, public| {
        let [(asha, _), (ravi, account), (meera, _)] = customers(bank, &public);
        let body = json!({ "handle": "chai" });
        let alias = create(&ravi, &body);
        let first = pay(&asha, "first", "@chai", 10);
        let saved = asha.ok("/v1/contacts", &json!({ "who": "@chai", "name": "Tea" }));
        let contact = text(&saved["contacts"][0]["account"]);
        let scanned = preview(&meera, text(&alias["link"]));

        assert_eq!(rotate(&meera, &alias, "r")["code"], "no-alias");
        assert_eq!(revoke(&meera, &alias)["code"], "no-alias");
        let rotated = rotate(&ravi, &alias, "r");
        let handle = text(&rotated["handle"]);
        assert_eq!(
            [rotate(&ravi, &alias, "r"), create(&ravi, &body)],
            [rotated.clone(), alias.clone()]
        );
        assert_eq!(ravi.read("/v1/aliases")["aliases"], json!([rotated]));
        assert_eq!(try_create(&asha, &body)["code"], "alias-taken");
        assert_eq!(pay(&meera, "m", text(&scanned["account"]), 10)["code"], "alias-ended");
        assert_eq!(pay(&meera, "m", contact, 10)["code"], "no-payee");
        assert_eq!(pay(&meera, "m", handle, 10)["to_name"], "Ravi");
        assert_eq!(pay(&asha, "first", "@chai", 10), first);
        assert_eq!(pay(&asha, "first", "@unknown", 10)["code"], "no-payee");
        assert_eq!(preview(&asha, "tea")["account"], contact);
        let second = pay(&asha, "second", contact, 10);

        assert_eq!([0; 2].map(|_| revoke(&ravi, &alias)["state"].clone()), ["revoked"; 2]);
        for to in ["Tea", contact, handle] {
            assert_eq!(pay(&asha, "third", to, 10)["code"], "alias-ended", "{to}");
        }
        assert_eq!(pay(&asha, "second", contact, 10), second);
        assert_eq!(rotate(&ravi, &alias, "s")["code"], "alias-final");
        assert_eq!(ravi.read("/v1/aliases")["aliases"], json!([]));
        assert_eq!(
            asha.ok("/v1/contacts/remove", &json!({ "account": contact }))["contacts"],
            json!([])
        );
        assert_eq!(balance(bank, &account), 1_030);
    });
}

#[test]
fn alias_is_restricted_to_its_payer_and_expiry_date() {
    at_a_bank(|bank, public| {
        let [(asha, _), (ravi, _), (meera, shop)] = customers(bank, &public);
        let personal = create(&ravi, &json!({ "handle": "rent", "payer": "98765 43210" }));
        assert_eq!([&personal["scope"], &personal["payer_name"]], ["person", "Asha"]);
        assert_eq!(preview(&meera, "@rent"), preview(&meera, "@nobody"));
        assert_eq!(pay(&meera, "a", "@rent", 1)["code"], "no-payee");
        assert_eq!(pay(&asha, "a", "@rent", 1)["to_name"], "Ravi");
        let shares = json!([{ "from": shop, "amount_minor": 1 }]);
        let bill = json!({ "reference": "ab".repeat(16), "to": "@rent", "shares": shares });
        assert_eq!(asha.post("/v1/holds", &bill).1["code"], "alias-scope");

        let for_shop = json!({ "handle": "orders", "scope": "shop", "payer": shop });
        assert_eq!(try_create(&ravi, &json!({ "scope": "shop" }))["code"], "alias-scope");
        assert_eq!(try_create(&ravi, &for_shop)["code"], "alias-not-shop");
        bank.ok(&format!("/v1/accounts/{shop}/check"), &json!({}));
        create(&ravi, &for_shop);
        let request = json!({ "from": "@orders", "amount_minor": 5 });
        assert_eq!(
            [&meera, &asha].map(|it| it.move_by("r", "/v1/requests", &request).0),
            [200, 404]
        );

        let now = personal["created_at"].as_u64().unwrap();
        for at in [now, now * 1_000] {
            assert_eq!(try_create(&ravi, &json!({ "expires_at": at }))["code"], "alias-date");
        }
        let dated = create(&ravi, &json!({ "handle": "fair", "expires_at": now + 3_600 }));
        let paid = pay(&asha, "b", "@fair", 1);
        advance(bank, 3_600);
        assert_eq!(pay(&asha, "c", "@fair", 1)["code"], "alias-expired");
        assert_eq!(pay(&asha, "b", "@fair", 1), paid);
        assert_eq!(ravi.read(&format!("/v1/aliases/{}", text(&dated["id"])))["state"], "expired");

        // Payments that cannot succeed still count towards the rate limit on alias look-ups.
        let probe = json!({ "to": "@rent", "amount_minor": 0 });
        advance(bank, 60);
        exhaust(30, |_| asha.move_by("probe", "/v1/payments", &probe));
    });
}
