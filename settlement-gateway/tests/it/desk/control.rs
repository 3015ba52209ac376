//! Feature switches, paused accounts, the resulting refusals and complaints, and the feedback that
//! staff get on their change requests and page crashes.

use super::tills::column;
use super::{PASSWORD, agree, deed, member};
use crate::client::Api;
use crate::counter::customer;
use crate::gateway::{Setup, device, until};
use serde_json::{Value, json};

#[test]
fn disabled_features_and_paused_accounts_refuse_with_recorded_reason() {
    Setup::default().run(|bank, people| {
        let [(asha, from), (shop, to)] = [("Asha", 0), ("Tea", 1)].map(|(name, end)| customer(bank, &people, name, &format!("98765 4321{end}"), 100_000));
        bank.ok(&format!("/v1/accounts/{to}/check"), &json!({}));
        let pay = |who: &Api, key: &str, to: &str| who.move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": 100 })).1;
        let off = |way: &str, group: &str| bank.ok("/v1/switches/off", &json!({ "way": way, "group": group, "notice": "Until six." }));
        let on = |way: &str, group: &str| bank.ok("/v1/switches/on", &json!({ "way": way, "group": group }));
        let paid = pay(&asha, "a", &to);

        off("online", "shops");
        assert_eq!(pay(&shop, "a", &from)["detail"], "the bank has switched off online payments for now: Until six.");
        assert_eq!([&asha, &shop].map(|it| column(&it.read("/v1/switches")["off"], &["way"])), [json!([]), json!([["online"]])]);
        assert_eq!(pay(&asha, "b", &to)["amount_minor"], 100);
        off("online", "everybody");
        assert_eq!([0; 2].map(|_| pay(&asha, "c", &to)["code"].clone()), ["switched-off"; 2]);
        assert_eq!(pay(&asha, "a", &to), paid, "whoever repeats gets the first answer");
        assert_eq!(bank.post("/v1/switches/on", &json!({ "way": "online", "group": "tier1" })).0, 409);
        on("online", "everybody");
        assert_eq!(bank.read("/v1/change-requests?by=-")["deeds"][0]["path"], "/v1/switches/on");
        assert_eq!(pay(&shop, "b", &from)["code"], "switched-off");
        assert_eq!(on("online", "shops"), json!({ "off": [] }));

        // Each remaining switch blocks only its own kind of operation.
        let cash = |kind: &str| json!({ "kind": kind, "account": from, "amount_minor": 1, "to": (kind == "transfer").then_some(&to) });
        let bill = json!({ "reference": "11".repeat(16), "to": to, "shares": [{ "from": from, "amount_minor": 1 }] });
        let kinds = [
            ("cash_in", bank, format!("/v1/accounts/{from}/fund"), json!({ "amount_minor": 1 })),
            ("cash_out", bank, "/v1/operations".to_owned(), cash("withdraw")),
            ("transfers", bank, "/v1/operations".to_owned(), cash("transfer")),
            ("requests", &shop, "/v1/requests".to_owned(), json!({ "from": from, "amount_minor": 1 })),
            ("shares", &shop, "/v1/holds".to_owned(), bill),
            ("refunds", &shop, format!("/v1/payments/{}/refunds", paid["id"].as_str().unwrap()), json!({})),
        ];
        kinds.iter().for_each(|(way, ..)| _ = off(way, "tier1"));
        assert_eq!(bank.read("/v1/switches")["off"].as_array().unwrap().len(), kinds.len());
        for (way, who, path, body) in &kinds {
            assert_eq!(who.move_by(way, path, body).1["code"], "switched-off", "{way}");
            on(way, "tier1");
            assert_eq!(who.move_by(way, path, body).0, 200, "{way}");
        }
        off("offline", "everybody");
        let phone = device(bank, 20);
        let limit = json!({ "account": from, "author": phone.author.to_string(), "sealing_key": phone.sealing.public().to_string(), "limit_minor": 4_000 });
        assert_eq!(bank.ok("/v1/limits", &limit)["grants"].as_array().unwrap().len(), 1, "the one that enrols it");
        on("offline", "everybody");
        until(bank, &format!("/v1/accounts/{from}"), |it| it["reserved_minor"] == 4_000);

        // A paused account can receive money but not send it. The customer cannot lift a pause set
        // by the bank.
        asha.ok("/v1/me/pause", &json!({}));
        assert_eq!([&pay(&asha, "d", &to)["code"], &pay(&shop, "d", &from)["code"]], [&json!("paused"), &Value::Null]);
        asha.ok("/v1/me/resume", &json!({}));
        assert_eq!(pay(&asha, "e", &to)["amount_minor"], 100);
        bank.ok(&format!("/v1/accounts/{from}/pause"), &json!({}));
        asha.ok("/v1/me/pause", &json!({}));
        assert_eq!(asha.post("/v1/me/resume", &json!({})).1["code"], "paused-by-bank");
        bank.ok(&format!("/v1/accounts/{from}/resume"), &json!({}));
        assert_eq!(pay(&asha, "f", "98765 00000")["code"], "no-payee");

        let refusals = bank.read(&format!("/v1/accounts/{from}/refusals"));
        let mut codes: Vec<String> = serde_json::from_value::<Vec<[String; 1]>>(column(&refusals["refusals"], &["code"])).unwrap().concat();
        codes.sort();
        codes.dedup();
        assert_eq!(codes, ["no-payee", "paused", "switched-off"]);
        let days = bank.read("/v1/days");
        let paused = days["days"].as_array().unwrap().iter().filter_map(|day| day["refused"]["paused"].as_u64());
        assert_eq!(paused.sum::<u64>(), 1);

        // Staff record the customer's complaint.
        let (sita, calls) = (member(bank, "sita", "support"), format!("/v1/accounts/{from}/calls"));
        let complaint = |day: Value| json!({ "text": "Why?", "is_complaint": true, "answer_by": day, "reference": "22".repeat(16) });
        assert_eq!([Value::Null, json!("2020-01-01")].map(|day| sita.post(&calls, &complaint(day)).0), [400; 2]);
        let [noted, again] = [0; 2].map(|_| sita.ok(&calls, &complaint(json!("2999-01-01"))));
        assert_eq!((noted, column(&sita.read("/v1/calls")["calls"], &["name"])), (again, json!([["Asha"]])));
        let another = json!({ "text": "When?", "reference": "22".repeat(16) });
        assert_eq!(sita.post(&calls, &another).1["code"], "reference-used");
        sita.ok(&format!("/v1/calls/{}/answer", "22".repeat(16)), &json!({ "text": "Said sorry" }));
        assert_eq!(sita.read("/v1/calls")["calls"], json!([]));
        assert_eq!(sita.read("/v1/calls?all=true")["calls"][0]["answer"]["by"], "sita");
    });
}

#[test]
fn staff_fetch_own_invitations_change_passwords_and_report_crashes() {
    Setup::default().run(|bank, people| {
        let [sita, ravi] = [("sita", "support"), ("ravi", "reviewer")]
            .map(|(login, role)| member(bank, login, role));
        let invited = deed(
            &sita,
            "/v1/invitations",
            json!({ "name": "Asha", "limit_minor": 0, "fund_minor": 500 }),
            "waits here",
        );
        let url = agree(&ravi, &invited).1["answer"]["url"].clone();
        let id = invited["id"].as_str().unwrap();
        let paper = |who: &Api| who.read(&format!("/v1/change-requests/{id}"))["answer"]["url"].clone();
        let unseen = |who: &Api| column(&who.read("/v1/change-requests?unseen=true")["deeds"], &["id"]);
        ravi.ok(&format!("/v1/change-requests/{id}/seen"), &json!({}));
        assert!(
            url.is_string()
                && paper(&sita) == url
                && paper(&ravi).is_null()
                && paper(bank).is_null()
        );
        assert_eq!([unseen(&sita), unseen(&ravi)], [json!([[id]]), json!([])]);
        sita.ok(&format!("/v1/change-requests/{id}/seen"), &json!({}));
        assert_eq!((paper(&sita), unseen(&sita)), (Value::Null, json!([])));

        let log_in = |password: &str| {
            bank.with_token("")
                .post("/v1/logins", &json!({ "login": "sita", "password": password }))
        };
        let elsewhere = bank.with_token(log_in(PASSWORD).1["token"].as_str().unwrap());
        let change = |old: &str, new: &str| {
            sita.post("/v1/me/password", &json!({ "old": old, "password": new })).0
        };
        let new = "four other long words";
        assert_eq!(
            [change("a guess", new), change(PASSWORD, "short"), change(PASSWORD, new)],
            [403, 400, 200]
        );
        assert_eq!(
            [sita.get("/v1/me").0, elsewhere.get("/v1/me").0, log_in(PASSWORD).0, log_in(new).0],
            [200, 401, 401, 200]
        );

        let report =
            json!({ "page": "wallet", "visits": 4, "crashes": ["home.js:12", "Asha paid 12.50"] });
        for door in [&people, &bank.with_token("")] {
            door.ok("/v1/crashes/reports", &report);
        }
        let counted =
            json!({ "visits": 8, "crashes": 4, "places": { "home.js:12": 2, "unknown": 2 } });
        until(bank, "/v1/crashes", |it| it["pages"]["wallet"] == counted);

        let crashes = ["L2capChannel.java:7", "sync/hear.rs:9", "stopped/vivo", "paid/asha", "Asha"];
        people.ok("/v1/crashes/android/reports", &json!({ "visits": 9, "crashes": crashes }));
        let places =
            json!({ "L2capChannel.java:7": 1, "sync/hear.rs:9": 1, "stopped/vivo": 1, "unknown": 2 });
        let counted = json!({ "visits": 9, "crashes": 5, "places": places });
        until(bank, "/v1/crashes/android", |it| *it == counted);
    });
}
