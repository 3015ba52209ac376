//! Single-use aliases and handle claims under concurrency.

use super::{create, customers, pay, preview, rotate, try_create};
use crate::client::Api;
use crate::counter::PASSWORD;
use crate::events::text;
use crate::gateway::{Setup, audited, balance};
use serde_json::{Value, json};
use std::thread;

fn race(both: [&Api; 2], call: impl Fn(&Api) -> Value + Sync) -> [Value; 2] {
    let call = &call;
    thread::scope(|scope| both.map(|it| scope.spawn(move || call(it))).map(|it| it.join().unwrap()))
}

/// In the suite `postgres-api`, each payer uses a different gateway.
#[test]
fn exactly_one_customer_wins_race_for_alias() {
    Setup::default().run_two(|[bank, _], [public, other]| {
        let [(asha, _), (ravi, account), _] = customers(bank, &public);
        let login =
            other.ok("/v1/logins", &json!({ "phone": "98765 43212", "password": PASSWORD }));
        let payers = [&asha, &other.with_token(text(&login["token"]))];
        for round in 0..4 {
            let alias =
                create(&ravi, &json!({ "scope": "once", "handle": format!("bill{round}") }));
            let rotated = rotate(&ravi, &alias, "r");
            let to = text(&rotated["handle"]);
            assert_eq!(pay(&asha, "too much", to, 5_000)["code"], "funds");
            assert_eq!(
                asha.post("/v1/contacts", &json!({ "who": to, "name": "R" })).1["code"],
                "alias-once"
            );

            let answers = race(payers, |it| pay(it, to, to, 10));
            let winner = usize::from(answers[0]["id"].is_null());
            assert_eq!(answers[1 - winner]["code"], "alias-used", "{answers:?}");
            assert_eq!(pay(payers[winner], to, to, 10), answers[winner]);
            assert_eq!(pay(payers[winner], "another", to, 10)["code"], "alias-used");
            assert_eq!(pay(payers[winner], to, &account, 11)["code"], "key-used");
            assert_eq!(preview(&asha, to)["code"], "alias-used");
            assert_eq!(rotate(&ravi, &alias, "s")["code"], "alias-final");

            let claims =
                race(payers, |it| try_create(it, &json!({ "handle": format!("mine{round}") })));
            assert_eq!(
                claims.iter().filter(|it| it["code"] == "alias-taken").count(),
                1,
                "{claims:?}"
            );
        }
        assert_eq!(balance(bank, &account), 1_040);
        audited(bank);
    });
}
