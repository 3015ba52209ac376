//! Customer identity: distinguishing four customers with the same name, merging two of them and
//! erasing one.

use super::tills::column;
use super::{agree, deed, member};
use crate::client::Api;
use crate::counter::{PASSWORD, customer};
use crate::gateway::{Setup, audited};
use serde_json::{Value, json};

fn found(bank: &Api, text: &str) -> Value {
    let text = text.replace(' ', "%20");
    column(
        &bank.read(&format!("/v1/accounts?similar=true&search={text}"))["accounts"],
        &["account"],
    )
}

fn log_in(people: &Api, by: &str) -> Option<Api> {
    let (_, login) = people.post("/v1/logins", &json!({ "phone": by, "password": PASSWORD }));
    Some(people.with_token(login["token"].as_str()?))
}

#[test]
fn customers_with_same_name_are_distinguished_merged_and_erased() {
    Setup::default().run(|bank, people| {
        let name = "Lakshmi Devi";
        let [(first, a), (second, b)] = ["40002", "43211"].map(|end| customer(bank, &people, name, &format!("98765 {end}"), 10_000));
        let [sita, ravi, meera] = [("sita", "support"), ("ravi", "reviewer"), ("meera", "reviewer")].map(|(login, role)| member(bank, login, role));
        let [c, d] = ["third", "fourth"].map(|why| {
            let opened = deed(&sita, "/v1/accounts", json!({ "name": name, "currency": "INR" }), why);
            opened["answer"]["account"].as_str().unwrap().to_owned()
        });
        let details = |account: &str| format!("/v1/accounts/{account}/details");
        let set = |account: &str, body: Value| deed(&sita, &details(account), body, "Lakshmi Devi said so");
        set(&b, json!({ "address": "Old Market,\nRampur", "born": "12.03.1980", "document": "Voter ID XK 771" }));
        let numbers = set(&c, json!({ "phone": "098765 55555", "main_number": "CIF-0042" }));
        assert_eq!(agree(&ravi, &numbers).1["status"], "done");
        // The bank uses the phone number for call-backs, so changing it needs a reviewer.
        let waits = set(&c, json!({ "phone": "98765 55556" }));
        assert_eq!(agree(&member(bank, "gita", "support"), &waits).1["code"], "role");
        assert_eq!(set(&c, json!({ "born": "soon" }))["problem"]["code"], "born");
        assert_eq!(bank.post(&details(&a), &json!({ "phone": "98765 43211" })).0, 409);
        let number = bank.read(&format!("/v1/accounts/{d}"))["number"].as_str().unwrap().to_owned();
        assert_eq!(found(bank, "lakshmi").as_array().unwrap().len(), 4);
        for (text, who) in [
            ("Lakshmi 0002", &a), ("lakshmi rampur", &b), ("Lakshmi 12/03/1980", &b), ("voter id xk 771", &b),
            ("cif-0042", &c), ("98765 55555", &c), (&number, &d),
        ] {
            assert!(found(bank, text).as_array().unwrap().contains(&json!([who])), "{text}");
        }
        assert_eq!([found(bank, "lakshmi rampur"), found(bank, &number)], [json!([[b]]), json!([[d]])]);
        let pay = json!({ "to": number, "amount_minor": 5, "memo": "for Gita's school" });
        assert_eq!(second.move_by("a", "/v1/payments", &pay).1["to"], json!(d));

        // A customer can log in by email address, with or without a phone number.
        bank.ok(&details(&d), &json!({ "phone": "98765 77777" }));
        let link = bank.ok("/v1/holders", &json!({ "account": d, "email": "Devi@Example.org", "tier": 1 }));
        let secret = link["url"].as_str().unwrap().split_once("#set=").unwrap().1;
        people.ok("/v1/passwords", &json!({ "secret": secret, "password": PASSWORD }));
        let fourth = log_in(&people, " devi@example.ORG").unwrap();
        assert_eq!(fourth.read("/v1/me")["phone"], Value::Null);
        let own = |who: &Api, email: &str| who.post("/v1/me/details", &json!({ "email": email })).1;
        assert_eq!([&own(&fourth, "")["code"], &own(&second, "devi@example.org")["code"]], ["last-login", "email-taken"]);
        let changed = own(&second, "l@example.org");
        assert_eq!((&changed["address"], &changed["document"]), (&json!("Old Market, Rampur"), &Value::Null));
        assert_eq!(column(&bank.read(&details(&b))["own_changes"], &["what", "was"]), json!([["email", ""]]));

        // Merge the first two customers, who are the same person.
        let merge = deed(&ravi, &format!("/v1/accounts/{a}/merge"), json!({ "other": b }), "one person");
        assert_eq!(agree(&meera, &merge).1["status"], "done");
        assert_eq!((second.get("/v1/me").0, bank.read(&details(&a))), (401, bank.read(&details(&b))));
        assert_eq!(bank.read(&details(&a))["notes"], "Before the merge also: +919876543211");
        assert_eq!(column(&first.read("/v1/accounts")["accounts"], &["account", "balance_minor"]), json!([[a, 10_000], [b, 9_995]]));
        assert!(log_in(&people, "l@example.org").is_some() && log_in(&people, "98765 43211").is_none());

        // The customer closes her accounts, and her data is erased.
        sita.ok(&format!("/v1/accounts/{b}/calls"), &json!({ "text": "Lakshmi Devi moves to Pune" }));
        let erase = format!("/v1/accounts/{a}/erase");
        assert_eq!(bank.post(&erase, &json!({})).0, 409);
        for (account, minor) in [(&a, 10_000), (&b, 9_995)] {
            deed(&ravi, "/v1/operations", json!({ "kind": "withdraw", "account": account, "amount_minor": minor }), "leaves");
            bank.ok(&format!("/v1/accounts/{account}/close"), &json!({}));
        }
        let books = bank.read("/v1/books")["currencies"].clone();
        assert_eq!(agree(&meera, &deed(&ravi, &erase, json!({}), "Lakshmi Devi asked for it")).1["status"], "done");
        let left = [&a, &b].map(|it| [format!("/v1/accounts/{it}"), details(it), format!("/v1/change-requests?about={it}"), format!("/v1/calls?account={it}")]);
        let mut left = json!(left.concat().iter().map(|path| bank.read(path)).collect::<Vec<_>>()).to_string();
        left += &bank.read(&format!("/v1/accounts/{d}/payments")).to_string();
        for word in ["Lakshmi", "Rampur", "1980-", "12.03.", "XK 771", "+9198765", "example.org", "Gita"] {
            assert!(!left.contains(word), "{word}: {left}");
        }
        assert!(log_in(&people, "l@example.org").is_none() && first.get("/v1/me").0 == 401);
        assert_eq!((found(bank, "lakshmi").as_array().unwrap().len(), &bank.read("/v1/books")["currencies"]), (2, &books));
        audited(bank);

        // An account detached from a login loses that customer's details, even though the login's
        // ID is the account's ID.
        bank.ok(&details(&d), &json!({ "phone": "98765 66666" }));
        bank.ok("/v1/holders", &json!({ "account": c, "phone": "98765 66666", "tier": 1, "same_person": true }));
        assert_eq!(bank.read(&details(&d))["main_number"], "CIF-0042");
        bank.ok(&format!("/v1/holders/{d}/release"), &json!({ "account": d }));
        assert_eq!((bank.read(&details(&d)), &bank.read(&details(&c))["accounts"]), (json!({ "accounts": [d] }), &json!([c])));

        // A customer's details are kept after the login is revoked.
        bank.ok(&format!("/v1/holders/{d}/end"), &json!({}));
        let known = bank.read(&details(&c));
        assert_eq!([&known["email"], &known["phone"]], ["devi@example.org", "+919876566666"]);
    });
}
