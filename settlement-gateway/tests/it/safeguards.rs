//! Safeguards hold on the server, for every route and credential.

use crate::client::Api;
use crate::counter::{PASSWORD, customer};
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::gateway::{advance, at_a_bank, balance, device, open};
use crate::passkeys::{self, Device};
use crate::policy::{caps, link};
use serde_json::{Value, json};

/// Returns a client with a new API key of `owner` that has all scopes, and the key's path.
pub fn all_scopes(owner: &Api) -> (Api, String) {
    let rights = ["read", "take_payments", "refund", "pay_out", "manage"];
    let key = owner.ok("/v1/keys", &json!({ "name": "Core", "rights": rights }));
    (owner.with_token(text(&key["secret"])), format!("/v1/keys/{}", text(&key["id"])))
}

fn reread(api: &Api, request: &Value) -> Value {
    api.read(&format!("/v1/change-requests/{}", text(&request["id"])))
}

/// Opens a till that should hold 1,234, and returns its path.
fn busy_till(bank: &Api, teller: &Api) -> String {
    let account = bank.ok("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }));
    let till =
        deed(teller, "/v1/tills", json!({ "currency": "INR", "float_minor": 100_000 }), "Morning");
    let fund = format!("/v1/accounts/{}/fund", text(&account["account"]));
    assert_eq!(deed(teller, &fund, json!({ "amount_minor": 23_400 }), "Cash")["status"], "done");
    format!("/v1/tills/{}", text(&till["id"]))
}

#[test]
fn expected_cash_is_withheld_until_the_teller_has_counted() {
    at_a_bank(|bank, _| {
        let [tom, sita, ravi, audra] =
            [("tom", "teller"), ("sita", "support"), ("ravi", "reviewer"), ("audra", "auditor")]
                .map(|(login, role)| member(bank, login, role));
        for role in ["teller", "admin"] {
            let meera = member(bank, role, role);
            let till = busy_till(bank, &meera);
            let (count, close) = (format!("{till}/count"), format!("{till}/close"));
            // A reviewer's count and attempt to close hold the figure too.
            ravi.ok(&count, &json!({ "counted_minor": 123_400 }));
            let surplus = json!({ "counted_minor": 9_000_000, "expected_minor": 123_400 });
            assert_eq!(deed(&ravi, &close, surplus, "Spot check")["status"], "waits");
            let knows = |who: &Api| {
                let paths = [
                    till.clone(),
                    format!("/v1/tills?by={role}"),
                    format!("/v1/change-requests?about={}", &till[10..]),
                ];
                paths.map(|path| who.read(&path).to_string().contains(":123400"))
            };
            assert_eq!([&meera, &tom, &sita].map(knows), [[false; 3]; 3], "{role}");
            assert_eq!([&ravi, &audra, bank].map(knows), [[true; 3]; 3], "{role}");
            assert!(meera.read(&till)["in_minor"].is_null());
            for counted in [0, 123_400, 9_000_000] {
                let check = json!({ "path": close, "body": { "counted_minor": counted } });
                assert!(meera.ok("/v1/change-requests/check", &check)["waits"].is_null());
            }

            let own = meera.ok(&count, &json!({ "counted_minor": 123_000 }));
            assert_eq!((&own["by"], &own["difference_minor"]), (&json!(role), &json!(-400)));
            assert_eq!(knows(&meera), [true; 3]);
        }
    });
}

#[test]
fn guessing_the_expected_cash_counts_as_the_blind_count() {
    at_a_bank(|bank, _| {
        let guesses = [
            ("tara", json!({ "counted_minor": 7, "expected_minor": 7 }), "refused"),
            ("tom", json!({ "counted_minor": 9_000_000 }), "waits"),
        ];
        let empty = bank.ok("/v1/accounts", &json!({ "name": "Ravi", "currency": "INR" }));
        for (login, guess, state) in guesses {
            let teller = member(bank, login, "teller");
            let till = busy_till(bank, &teller);
            let refusals = [123_400, 123_401].map(|minor| {
                let out = json!({ "kind": "withdraw", "account": empty["account"], "amount_minor": minor });
                deed(&teller, "/v1/operations", out, "Cash")["problem"]["code"].take()
            });
            assert_eq!(refusals, ["funds"; 2]);
            let asked = deed(&teller, &format!("{till}/close"), guess.clone(), "Evening");
            assert_eq!([&asked["status"], &reread(bank, &asked)["status"]], [state; 2]);
            let sheet = bank.read(&till);
            assert_eq!(sheet["blind_counts"][0]["counted_minor"], guess["counted_minor"]);
            assert!(sheet["count"].is_null());
        }
    });
}

#[test]
fn changes_outside_the_approval_workflow_need_their_role() {
    at_a_bank(|bank, _| {
        let sita = member(bank, "sita", "support");
        for path in ["general-ledger/post", "clock/advance", "clearings/read", "risk/models"] {
            let (status, refused) = sita.post(&format!("/v1/{path}"), &json!({}));
            assert_eq!((status, &refused["code"]), (403, &json!("not-allowed")), "{path}");
        }
    });
}

#[test]
fn api_key_cannot_stand_in_for_a_second_person() {
    at_a_bank(|bank, people| {
        let key = all_scopes(bank).0;
        let (_, rich) = customer(bank, &people, "Asha", "98765 43210", 1_000_001);
        let (_, poor) = customer(bank, &people, "Ravi", "98765 43211", 100);
        let statuses = |account: &str, seed| {
            let number = bank.read(&format!("/v1/accounts/{account}"))["number"].take();
            let phone = device(bank, seed);
            let enrol = json!({
                "account": number, "author": phone.author.to_string(), "limit_minor": 0,
                "sealing_key": phone.sealing.public().to_string(),
            });
            [
                key.post(&format!("/v1/holders/{account}/link"), &json!({})).0,
                key.post("/v1/invitations", &json!({ "account": number, "limit_minor": 0 })).0,
                key.post("/v1/limits", &enrol).0,
            ]
        };
        assert_eq!([statuses(&rich, 11), statuses(&poor, 12)], [[403; 3], [200; 3]]);
        for path in ["debts/write-off", "vouchers/1/stop", "risk/use", "rates/accept"] {
            assert_eq!(
                key.post(&format!("/v1/{path}"), &json!({})).1["code"],
                "no-right",
                "{path}"
            );
        }
        key.ok(&format!("/v1/accounts/{poor}/fund"), &json!({ "amount_minor": 2_000_000 }));
    });
}

#[test]
fn attaching_a_phones_account_to_a_rich_login_needs_a_second_person() {
    at_a_bank(|bank, people| {
        customer(bank, &people, "Asha", "98765 43210", 1_000_001);
        let (_, account) = open(bank, "Asha", 11, 1, 1);
        let attach = json!({ "account": account, "phone": "+91 98765 43210", "tier": 1, "same_person": true });
        assert_eq!(all_scopes(bank).0.post("/v1/holders", &attach).1["code"], "not-allowed");
        let asked = deed(&member(bank, "ravi", "reviewer"), "/v1/holders", attach, "Her second");
        assert_eq!(asked["status"], "waits");
        assert_eq!(agree(&member(bank, "rani", "reviewer"), &asked).1["status"], "done");
    });
}

#[test]
fn voiding_vouchers_needs_a_second_person() {
    at_a_bank(|bank, people| {
        let (_, account) = customer(bank, &people, "Relief", "98765 43210", 1_000);
        let [sita, sam, ravi, rani] =
            [("sita", "support"), ("sam", "support"), ("ravi", "reviewer"), ("rani", "reviewer")]
                .map(|(login, role)| member(bank, login, role));
        for maker in [&sita, &ravi] {
            let sheet = json!({ "account": account, "count": 2, "each_minor": 500 });
            let path = format!("/v1/vouchers/{}", bank.ok("/v1/vouchers", &sheet)["sheet"]);
            assert_eq!(
                deed(maker, &format!("{path}/cancel"), json!({}), "Stolen")["status"],
                "done"
            );
            let asked = deed(maker, &format!("{path}/stop"), json!({}), "Stolen");
            assert_eq!([maker, &sam].map(|it| agree(it, &asked).0), [403; 2]);
            assert_eq!(balance(bank, &account), 0);
            assert_eq!(agree(&rani, &asked).1["status"], "done");
            assert_eq!(balance(bank, &account), 1_000);
        }
    });
}

#[test]
fn neither_maker_nor_checker_can_use_a_colleagues_link() {
    at_a_bank(|bank, _| {
        let [maker, checker] = ["anil", "usha"].map(|login| member(bank, login, "admin"));
        let new = json!({ "login": "eve", "name": "Eve", "role": "admin" });
        for (path, body) in [("/v1/staff", new), ("/v1/staff/eve/link", json!({}))] {
            let asked = deed(&maker, path, body, "New branch");
            let approved = agree(&checker, &asked).1["answer"].take();
            let told = reread(&maker, &asked)["answer"].take();
            assert!(approved["link_code"].is_null() && told["url"].is_null());
            let secret = text(&approved["url"]).split_once("#set=").unwrap().1;
            let code = text(&told["link_code"]);
            let logged = [reread(&checker, &asked), bank.read("/v1/change-requests")];
            assert!(
                logged
                    .iter()
                    .all(|it| ![secret, code].iter().any(|part| it.to_string().contains(part)))
            );

            let choose = |secret: &str, code: Option<&str>| {
                let body = json!({ "secret": secret, "link_code": code, "password": PASSWORD });
                bank.with_token("").post("/v1/passwords", &body)
            };
            let alone =
                [choose(secret, None), choose(secret, Some("")), choose("part-", Some(code))];
            assert_eq!(alone.map(|it| it.0), [400, 404, 404]);
            assert_eq!(choose(secret, Some(&code.replace(' ', "-"))).1["login"], "eve");
        }
    });
}

#[test]
fn password_reset_declines_what_the_old_login_asked_for() {
    at_a_bank(|bank, _| {
        let [anil, usha] = ["anil", "usha"].map(|login| member(bank, login, "admin"));
        let eve = json!({ "login": "eve", "name": "Eve", "role": "admin" });
        let asked = deed(&anil, "/v1/staff", eve, "New branch");
        anil.ok(
            "/v1/me/password",
            &json!({ "old": PASSWORD, "password": "another horse battery" }),
        );
        assert_eq!(reread(&usha, &asked)["status"], "waits", "a routine change keeps it");
        member(bank, "anil", "admin");
        assert_eq!(agree(&usha, &asked).0, 409);
        assert_eq!(reread(&usha, &asked)["status"], "declined");
    });
}

#[test]
fn customer_logs_out_of_one_session_or_of_all() {
    at_a_bank(|bank, people| {
        let (portal, _) = customer(bank, &people, "Asha", "98765 43210", 0);
        let [checkout, other] = [(); 2].map(|()| {
            let login =
                people.ok("/v1/logins", &json!({ "phone": "98765 43210", "password": PASSWORD }));
            people.with_token(text(&login["token"]))
        });
        let statuses = || [&checkout, &portal, &other].map(|it| it.get("/v1/me").0);
        checkout.ok("/v1/logins/end", &json!({ "everywhere": false }));
        assert_eq!(statuses(), [401, 200, 200]);
        assert_eq!(portal.upload("/v1/logins/end", b"").0, 200);
        assert_eq!(statuses(), [401; 3]);
    });
}

#[test]
fn lasting_access_needs_a_recent_login() {
    at_a_bank(|bank, people| {
        let [(asha, hers), (ravi, his), (tara, third)] =
            [("Asha", "98765 43210"), ("Ravi", "98765 43211"), ("Tara", "98765 43212")]
                .map(|(name, phone)| customer(bank, &people, name, phone, 0));
        let (clerk, empty) = (member(bank, "meera", "support"), json!({}));
        let (program, key) = all_scopes(&asha);
        let delegation = link("delegations", &asha, (&ravi, &his), &caps(100, 100));
        let delegation = format!("/v1/delegations/{delegation}");
        let guardian = tara.ok("/v1/minors", &json!({ "to": hers, "policy": caps(100, 100) }));
        let consent = json!({ "role": "owner", "with": his, "scope": "lines", "purpose": "Budget", "days": 9, "history_months": 1 });
        let requests = [
            ("/v1/passkeys/challenge".to_owned(), empty.clone()),
            ("/v1/keys".to_owned(), json!({ "name": "Till", "rights": ["read"] })),
            (format!("{key}/rotate"), empty.clone()),
            ("/v1/consents".to_owned(), consent),
            ("/v1/delegations".to_owned(), json!({ "to": third, "policy": caps(100, 100) })),
            (format!("{delegation}/resume"), empty.clone()),
            (format!("/v1/minors/{}/accept", text(&guardian["id"])), empty.clone()),
        ];
        let refused = |api: &Api, path: &str, body: &Value| {
            let (status, problem) = api.post(path, body);
            assert_eq!((status, &problem["code"]), (403, &json!("login-again")), "{path}");
        };

        advance(bank, 16 * 60);
        // An old session can still take access away.
        asha.ok(&format!("{delegation}/suspend"), &empty);
        for (path, body) in &requests {
            refused(&asha, path, body);
        }
        refused(&ravi, &format!("{delegation}/offline-key"), &empty);
        refused(&clerk, "/v1/passkeys/challenge", &empty);
        // An API key needs no login, so it gets as far as the check of the URL.
        let hook = json!({ "url": "no address" });
        refused(&asha, "/v1/webhooks", &hook);
        assert_eq!(program.post("/v1/webhooks", &hook).1["code"], "url");

        let login =
            people.ok("/v1/logins", &json!({ "phone": "98765 43210", "password": PASSWORD }));
        let again = people.with_token(text(&login["token"]));
        for (path, body) in &requests {
            again.ok(path, body);
        }
    });
}

#[test]
fn qr_login_cannot_invite_a_delegate() {
    at_a_bank(|bank, people| {
        let [(phone, _), (_, his)] =
            [("Asha", 11), ("Ravi", 12)].map(|(name, seed)| open(bank, name, seed, 100, 1));
        let made = people.ok("/v1/logins/code", &json!({}));
        people.ok("/v1/account/login", &people.question(&phone, text(&made["code"])));
        let laptop = people.with_token(text(&made["token"]));
        let invitation = json!({ "to": his, "policy": caps(100, 100) });
        assert_eq!(laptop.post("/v1/delegations", &invitation).1["code"], "login-again");
        assert_eq!(people.log_in(&phone).ok("/v1/delegations", &invitation)["status"], "invited");
    });
}

#[test]
fn removing_a_passkey_ends_its_sessions() {
    at_a_bank(|bank, people| {
        let (asha, _) = customer(bank, &people, "Asha", "98765 43210", 0);
        let mut lost = Device::new(people.base(), 1);
        let passkey = passkeys::add(&asha, &mut lost).1["passkeys"][0]["id"].take();
        let finder = people.with_token(text(&passkeys::log_in(&people, &mut lost).1["token"]));
        asha.ok(&format!("/v1/passkeys/{}/remove", text(&passkey)), &json!({}));
        assert_eq!([&finder, &asha].map(|it| it.get("/v1/me").0), [401, 200]);
    });
}

#[test]
fn freezing_a_phone_withdraws_the_consents_that_its_owner_gave() {
    at_a_bank(|bank, people| {
        let [(lost, hers), (phone, his)] =
            [("Asha", 11), ("Ravi", 12)].map(|(name, seed)| open(bank, name, seed, 100, 1));
        let [asha, ravi] = [&lost, &phone].map(|it| people.log_in(it));
        let share = |owner: &Api, with: &str| {
            let terms = json!({ "role": "owner", "with": with, "scope": "lines", "purpose": "Budget", "days": 9, "history_months": 1 });
            owner.ok("/v1/consents", &terms)["id"].take()
        };
        let [_, kept] = [share(&asha, &his), share(&ravi, &hers)];
        bank.ok("/v1/freezes", &json!({ "author": lost.author.to_string(), "reason": "lost" }));
        let left = ravi.read("/v1/consents")["consents"].take();
        assert_eq!(Vec::from_iter(left.as_array().unwrap().iter().map(|it| &it["id"])), [&kept]);
    });
}
