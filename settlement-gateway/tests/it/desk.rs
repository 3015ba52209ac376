//! The back office: staff login, roles and two-person approval.

mod account_numbers;
pub mod again;
mod cash_debts;
mod checks;
mod control;
pub mod newcomers;
mod people;
mod refused;
mod tills;

use crate::client::Api;
use crate::counter::customer;
use crate::gateway::{Setup, audited, balance, open};
use serde_json::{Value, json};
use std::thread;

const PASSWORD: &str = "correct horse battery";

/// Adds a staff member with the operator's token, sets their password and returns their logged-in
/// client.
pub fn member(api: &Api, login: &str, role: &str) -> Api {
    let added = api.ok("/v1/staff", &json!({ "login": login, "name": login, "role": role }));
    let secret = added["url"].as_str().unwrap().split_once("#set=").unwrap().1.to_owned();
    let chosen = json!({ "secret": secret, "password": PASSWORD });
    let logged_in = api.with_token("").ok("/v1/passwords", &chosen);
    assert_eq!((&logged_in["login"], &logged_in["role"]), (&json!(login), &json!(role)));
    assert_eq!(api.with_token("").post("/v1/passwords", &chosen).0, 404, "a link is good once");
    api.with_token(logged_in["token"].as_str().unwrap())
}

pub(crate) fn deed(api: &Api, path: &str, body: Value, reason: &str) -> Value {
    api.ok("/v1/change-requests", &json!({ "path": path, "body": body, "reason": reason }))
}

pub(crate) fn agree(api: &Api, deed: &Value) -> (u16, Value) {
    let path = format!("/v1/change-requests/{}/second", deed["id"].as_str().unwrap());
    api.post(&path, &json!({ "agree": true }))
}

#[test]
fn staff_log_in_and_out_and_wrong_passwords_lock_login() {
    Setup::default().run(|api, _| {
        let (meera, open) = (member(api, "meera", "support"), api.with_token(""));
        assert_eq!(meera.read("/v1/me")["login"], "meera");
        let log_in = |login: &str, password: &str| {
            open.post("/v1/logins", &json!({ "login": login, "password": password }))
        };
        let (status, second) = log_in(" Meera ", PASSWORD);
        assert_eq!(status, 200, "{second}");
        let second = api.with_token(second["token"].as_str().unwrap());
        meera.ok("/v1/logins/end", &json!({}));
        assert_eq!((meera.get("/v1/me").0, second.get("/v1/me").0), (401, 200));
        second.ok("/v1/logins/end", &json!({ "everywhere": true }));
        assert_eq!(second.get("/v1/me").0, 401);

        // An unknown login gets the same error as a wrong password, and both are locked after five
        // attempts.
        for login in ["meera", "nobody"] {
            for _ in 0..5 {
                let (status, problem) = log_in(login, "wrong horse battery");
                assert_eq!((status, &problem["code"]), (401, &json!("no-login")), "{login}");
            }
            assert_eq!(log_in(login, PASSWORD).1["code"], "locked", "{login}");
        }
        // A password reset link unlocks the login at once. The staff member is then revoked.
        let link = api.ok("/v1/staff/meera/link", &json!({}));
        let secret = link["url"].as_str().unwrap().split_once("#set=").unwrap().1;
        let short = json!({ "secret": secret, "password": "short" });
        assert_eq!(open.post("/v1/passwords", &short).1["code"], "short-password");
        let chosen = json!({ "secret": secret, "password": "another horse battery" });
        let back = open.ok("/v1/passwords", &chosen);
        let back = api.with_token(back["token"].as_str().unwrap());
        let staff = api.ok("/v1/staff/meera/end", &json!({}));
        assert_eq!(staff["staff"][0]["status"], "ended");
        assert_eq!(back.get("/v1/me").0, 401);
        assert_eq!(api.post("/v1/staff/meera/link", &json!({})).0, 409);
    });
}

#[test]
fn change_requests_need_reason_and_large_ones_need_second_approver() {
    Setup::default().run(|api, _| {
        let (_, account) = open(api, "Asha", 11, 10_000, 5_000);
        let [meera, ravi, sita] =
            [("meera", "support"), ("ravi", "reviewer"), ("sita", "reviewer")]
                .map(|(login, role)| member(api, login, role));
        let fund = format!("/v1/accounts/{account}/fund");

        // Staff can change data only through a change request, which must give a reason.
        assert_eq!(ravi.post(&fund, &json!({ "amount_minor": 1 })).0, 403);
        let unsaid = json!({ "path": fund, "body": { "amount_minor": 1 }, "reason": " " });
        assert_eq!(ravi.post("/v1/change-requests", &unsaid).1["code"], "no-reason");
        assert_eq!(meera.get("/v1/accounts/export").0, 403, "everybody's names");
        assert_eq!(meera.get("/v1/backup/accounts").0, 403, "even encrypted");
        assert_eq!(ravi.get("/v1/backup").0, 403, "and what logins are checked by");

        // A small amount needs no second approver, and a double click has no further effect.
        let small = json!({ "amount_minor": 500 });
        let first = deed(&ravi, &fund, small.clone(), "slip 118");
        assert_eq!((&first["status"], &first["name"]), (&json!("done"), &json!("Asha")), "{first}");
        assert_eq!(deed(&ravi, &fund, small.clone(), "slip 118")["id"], first["id"]);
        assert_eq!(balance(api, &account), 5_500);
        // The statement line refers to the change request.
        let statement = api.read(&format!("/v1/accounts/{account}/statement?limit=1"));
        assert_eq!(statement["lines"][0]["of"], first["id"]);

        // A request beyond the staff member's role waits for approval, and a refused request
        // reports its cause.
        let proposed = deed(&meera, &fund, small, "slip 119");
        assert_eq!(proposed["status"], "waits");
        assert_eq!(agree(&meera, &proposed).1["code"], "own-deed");
        assert_eq!(agree(&sita, &proposed).1["status"], "done");
        assert_eq!(agree(&ravi, &proposed).0, 409, "somebody was quicker");
        assert_eq!(balance(api, &account), 6_000);
        let withdraw = json!({ "kind": "withdraw", "account": account, "amount_minor": 900_000 });
        let refused = deed(&ravi, "/v1/operations", withdraw, "slip 120");
        assert_eq!(refused["status"], "refused");
        assert!(
            refused["problem"]["detail"].as_str().unwrap().contains("reduce the amount"),
            "{refused}"
        );

        // 10,000.01 needs a second approver, who cannot be the requester.
        let large = deed(&ravi, &fund, json!({ "amount_minor": 1_000_001 }), "sale of land");
        assert_eq!(large["status"], "waits");
        assert_eq!(agree(&ravi, &large).0, 403);
        assert_eq!(agree(&meera, &large).1["code"], "role");
        let path = format!("/v1/change-requests/{}/second", large["id"].as_str().unwrap());
        assert_eq!(sita.post(&path, &json!({ "agree": false })).1["code"], "no-reason");
        let declined = sita.ok(&path, &json!({ "agree": false, "reason": "no slip" }));
        assert_eq!(
            (&declined["status"], &declined["second"]),
            (&json!("declined"), &json!("sita"))
        );
        assert_eq!(balance(api, &account), 6_000);

        // A refused request can be retried once its cause is fixed, even within the same minute.
        let take = json!({ "kind": "withdraw", "account": account, "amount_minor": 6_100 });
        assert_eq!(deed(&ravi, "/v1/operations", take.clone(), "all")["status"], "refused");
        api.ok(&fund, &json!({ "amount_minor": 100 }));
        assert_eq!(deed(&ravi, "/v1/operations", take.clone(), "all")["status"], "done");
        assert_eq!(balance(api, &account), 0);
        // The requester can withdraw a mistaken change request.
        let mine = deed(&meera, &fund, json!({ "amount_minor": 7 }), "slip 121");
        let path = format!("/v1/change-requests/{}/second", mine["id"].as_str().unwrap());
        let back = meera.ok(&path, &json!({ "agree": false, "reason": "wrong customer" }));
        assert_eq!(back["status"], "declined");

        // Adding staff needs two admins or the operator's token. The password link is not stored.
        let anil = member(api, "anil", "admin");
        assert_eq!(ravi.get("/v1/records").0, 403, "they are for machines");
        assert!(!anil.download("/v1/records").is_empty());
        let added = json!({ "login": "eve", "name": "Eve", "role": "admin" });
        let waits = deed(&anil, "/v1/staff", added, "new branch");
        assert_eq!(waits["status"], "waits");
        let (_, done) = agree(&member(api, "usha", "admin"), &waits);
        assert!(done["answer"]["url"].as_str().unwrap().contains("#set="), "{done}");
        let kept = sita.read(&format!("/v1/change-requests/{}", waits["id"].as_str().unwrap()));
        assert_eq!((&kept["status"], &kept["answer"]["url"]), (&json!("done"), &Value::Null));

        let of_ravi = sita.read(&format!("/v1/change-requests?by=ravi&about={account}"));
        assert_eq!(of_ravi["deeds"].as_array().unwrap().len(), 4, "{of_ravi}");
        audited(api);
    });
}

#[test]
fn splitting_large_amount_does_not_avoid_second_approver() {
    Setup::default().run(|api, _| {
        let [asha, own] =
            [("Asha", 11), ("Eve", 12)].map(|(name, key)| open(api, name, key, 10, 5).1);
        let [eve, sita] = ["eve", "sita"].map(|login| member(api, login, "reviewer"));
        let fund = |who: &Api, account: &str, minor: u64, slip: &str| {
            let path = format!("/v1/accounts/{account}/fund");
            deed(who, &path, json!({ "amount_minor": minor }), slip)
        };
        assert_eq!(fund(&eve, &asha, 600_000, "1")["status"], "done");
        let second = fund(&eve, &asha, 400_001, "2");
        assert_eq!(second["status"], "waits", "10,000.01 in all");
        assert_eq!(fund(&eve, &asha, 400_000, "3")["status"], "done");
        assert_eq!(fund(&sita, &asha, 600_000, "4")["status"], "done", "her first one today");
        // Amounts that a colleague has approved do not count towards the daily total.
        assert_eq!(agree(&sita, &second).1["status"], "done");

        // Concurrent transfers to a staff member's own account add up towards the threshold.
        let transfer = |minor: u64| {
            let body =
                json!({ "kind": "transfer", "account": asha, "to": own, "amount_minor": minor });
            deed(&sita, "/v1/operations", body, "a loan")["status"].clone()
        };
        let states: Vec<Value> = thread::scope(|scope| {
            let transfer = &transfer;
            let all: Vec<_> = (0..4).map(|n| scope.spawn(move || transfer(300_000 + n))).collect();
            all.into_iter().map(|one| one.join().unwrap()).collect()
        });
        assert!(states.iter().filter(|state| **state == "done").count() <= 1, "{states:?}");
        assert!(balance(api, &own) < 400_000);

        // The threshold cannot be evaded by spelling the account ID differently, or by naming an
        // account that the operation does not use.
        let ravi = member(api, "ravi", "reviewer");
        let parts = [(13, own.clone()), (14, format!("\u{200b}{}", own.to_uppercase()))];
        let states = parts.map(|(key, to)| {
            let (_, from) = open(api, &format!("Customer {key}"), key, 700_000, 5);
            let body =
                json!({ "kind": "transfer", "account": from, "to": to, "amount_minor": 600_000 });
            deed(&ravi, "/v1/operations", body, "a loan")["status"].clone()
        });
        assert_eq!(states, ["done", "waits"]);
        let states = [&asha, &own].map(|account| {
            let body = json!({
                "kind": "provision", "account": account, "currency": "INR", "amount_minor": 600_000,
            });
            deed(&ravi, "/v1/operations", body, "guarantees")["status"].clone()
        });
        assert_eq!(states, ["done", "waits"]);
        audited(api);
    });
}

#[test]
fn accounts_are_renamed_labelled_found_and_closed() {
    Setup::default().run(|api, _| {
        let (device, account) = open(api, "Asha", 11, 1_000, 500);
        let of = |part: &str| format!("/v1/accounts/{account}{part}");
        assert_eq!(api.ok(&of("/name"), &json!({ "name": "आशा की दुकान" }))["name"], "आशा की दुकान");
        let author = device.author.to_string();
        api.ok(&format!("/v1/devices/{author}/label"), &json!({ "label": "blue phone" }));
        assert_eq!(api.read(&of(""))["labels"][&author], "blue phone");
        let found = |text: &str| {
            let found = api.read(&format!("/v1/accounts?search={text}"));
            found["accounts"].as_array().unwrap().len()
        };
        let hindi = "%E0%A4%86%E0%A4%B6%E0%A4%BE";
        assert_eq!([hindi, &account[3..9], &author[9..20], "ravi"].map(found), [1, 1, 1, 0]);

        let (status, problem) = api.post(&of("/close"), &json!({}));
        assert_eq!(status, 409);
        assert!(problem["detail"].as_str().unwrap().starts_with("5.00 INR is still in the account"), "{problem}");
        let empty = api.ok("/v1/accounts", &json!({ "name": "Nobody", "currency": "INR" }));
        let empty = format!("/v1/accounts/{}", empty["account"].as_str().unwrap());
        assert!(api.ok(&format!("{empty}/close"), &json!({}))["closed"].is_u64());
        let (status, problem) = api.post(&format!("{empty}/fund"), &json!({ "amount_minor": 1 }));
        assert_eq!(status, 409, "{problem}");

        // Money set aside to cover double-spend losses can be withdrawn again.
        let pool = |kind: &str, minor: u64| {
            json!({ "kind": kind, "currency": "INR", "amount_minor": minor })
        };
        api.ok("/v1/operations", &pool("provision", 900));
        assert_eq!(api.post("/v1/operations", &pool("take_back", 901)).0, 409);
        api.ok("/v1/operations", &pool("take_back", 900));
        audited(api);
    });
}

#[test]
fn customer_search_matches_similar_names_and_phone_numbers() {
    Setup::default().run(|bank, people| {
        let names = ["Lakshmi Devi", "Laxmi Stores", "José Álvarez", "Ravi"];
        let open = |(end, name): (u8, &str)| {
            customer(bank, &people, name, &format!("+91 98765 4321{end}"), 0).1
        };
        let accounts: Vec<String> = (0..).zip(names).map(open).collect();
        let found = |search: &str, similar: bool| -> Vec<String> {
            let search = search.replace(' ', "%20");
            let found = bank.read(&format!("/v1/accounts?search={search}&similar={similar}"));
            let names = found["accounts"].as_array().unwrap().iter();
            names.map(|it| it["name"].as_str().unwrap().to_owned()).collect()
        };
        // Exact matches come first, and similar names are returned only with `similar=true`.
        assert_eq!(found("laxmi", true), ["Laxmi Stores", "Lakshmi Devi"]);
        assert_eq!(found("laxmi", false), ["Laxmi Stores"]);
        assert_eq!(found("lakshmi", true), ["Lakshmi Devi", "Laxmi Stores"]);
        assert_eq!(found("jose alvares", true), ["José Álvarez"]);
        assert_eq!(found("rawi", true), ["Ravi"]);
        assert_eq!(found("43212", true), ["José Álvarez"]);
        // A search can combine a name with the last digits of the phone number.
        assert_eq!(found("lakshmi 43210", true), ["Lakshmi Devi"]);
        assert_eq!(found("laxmi 4321 0", true), ["Lakshmi Devi"]);
        assert_eq!(found("43211 lakshmi", true), ["Laxmi Stores"]);
        assert_eq!(found("ravi 43210", true), [""; 0]);
        assert_eq!(found("nobody", true), [""; 0]);
        // An account ID is found when typed in groups, as it is printed.
        let in_groups = format!("{} {}", &accounts[3][..4], &accounts[3][4..]);
        assert_eq!(found(&in_groups, false), ["Ravi"]);

        // A name such as "facade" can also match another account's hexadecimal ID.
        for (name, number) in [("Zoe", "facade"), ("Facade", "fff")] {
            let reference = format!("{number:0<32}");
            let body = json!({ "name": name, "currency": "INR", "reference": reference });
            assert_eq!(bank.ok("/v1/accounts", &body)["account"], reference);
        }
        assert_eq!(found("facade", false), ["Facade", "Zoe"]);

        let page = bank.read("/v1/accounts?search=laxmi&similar=true&limit=1");
        assert_eq!(page["accounts"][0]["phone"], "+919876543211");
        let next = page["next"].as_str().unwrap();
        let rest = bank.read(&format!("/v1/accounts?search=laxmi&similar=true&after={next}"));
        assert_eq!(rest["accounts"][0]["similar"], true, "{rest}");
        assert_eq!(rest["accounts"].as_array().unwrap().len(), 1);
    });
}

#[test]
fn statement_and_daily_report_show_customer_payments() {
    Setup::default().run(|api, _| {
        let (mut asha, from) = open(api, "Asha", 11, 10_000, 5_000);
        let (binu, to) = open(api, "=Binu", 12, 1_000, 500);
        let named =
            json!({ "author": binu.author.to_string(), "limit_minor": 500, "show_name": true });
        api.ok("/v1/limits", &named);
        let made = [1_250, 750].map(|minor| asha.pay(&binu, minor));
        api.submit(&made.each_ref().map(|made| made.item.clone()));
        let days = api.read("/v1/days");
        let today = days["today"].as_str().unwrap();
        let statement = |account: &str, ending: &str| {
            api.get(&format!("/v1/accounts/{account}/statements/{today}.{ending}"))
        };
        let (status, told) = statement(&from, "json");
        assert_eq!(status, 200, "{told}");
        let told = &told["accounts"][0];
        // An offline limit adds no statement line; a payment adds one when it settles.
        let lines = told["lines"].as_array().unwrap().iter();
        let lines = lines.map(|line| {
            json!([line["kind"], line["other"], line["change_minor"], line["balance_minor"]])
        });
        let expected = [
            json!(["counter", "", 10_000, 10_000]),
            json!(["payment", "=Binu", -1_250, 8_750]),
            json!(["payment", "=Binu", -750, 8_000]),
        ];
        assert_eq!(lines.collect::<Vec<_>>(), expected);
        assert_eq!((&told["opening_minor"], &told["closing_minor"]), (&json!(0), &json!(8_000)));
        for ending in ["csv", "xlsx", "xml"] {
            assert_eq!(statement(&to, ending).0, 200, "{ending}");
        }
        assert_eq!(statement(&to, "doc").0, 400);
        assert_eq!(api.get(&format!("/v1/accounts/{to}/statements/2999.csv")).0, 400, "to come");

        let inr = &days["days"].as_array().unwrap().last().unwrap()["currencies"]["INR"];
        assert_eq!([&inr["payments"], &inr["paid_minor"], &inr["in_minor"]], [2, 2_000, 11_000]);
        let day = api.read(&format!("/v1/days/{today}"));
        let hours = day["hours"].as_array().unwrap().iter();
        let payments = hours.filter_map(|it| it["currencies"]["INR"]["payments"].as_u64());
        assert_eq!(payments.sum::<u64>(), 2, "{day}");
        let (status, problem) = api.post(&format!("/v1/days/{today}/close"), &json!({}));
        assert_eq!(status, 409, "a day is closed when it is over: {problem}");
    });
}

#[test]
fn cash_slip_number_appears_on_statement_and_is_searchable() {
    Setup::default().run(|api, _| {
        let (_, account) = open(api, "Asha", 11, 10_000, 5_000);
        let ravi = member(api, "ravi", "reviewer");
        let fund = format!("/v1/accounts/{account}/fund");
        let cash = json!({ "amount_minor": 500, "slip": "2026/118", "memo": "sale of rice" });
        let paid = deed(&ravi, &fund, cash, "cash at the counter");
        assert_eq!(paid["status"], "done", "{paid}");
        let out =
            json!({ "kind": "withdraw", "account": account, "amount_minor": 100, "slip": "7" });
        assert_eq!(deed(&ravi, "/v1/operations", out, "card checked")["status"], "done");
        let odd = json!({ "amount_minor": 1, "slip": "7%" });
        assert_eq!(deed(&ravi, &fund, odd, "cash")["problem"]["code"], "slip");

        let days = api.read("/v1/days");
        let statement =
            format!("/v1/accounts/{account}/statements/{}", days["today"].as_str().unwrap());
        let told = api.read(&format!("{statement}.json"))["accounts"][0]["lines"].clone();
        assert_eq!(
            (&told[1]["memo"], &told[1]["slip"]),
            (&json!("sale of rice"), &json!("2026/118"))
        );
        assert_eq!((&told[2]["memo"], &told[2]["slip"]), (&json!(""), &json!("7")));
        for ending in ["csv", "xml"] {
            let file = String::from_utf8(api.download(&format!("{statement}.{ending}"))).unwrap();
            assert!(file.contains("sale of rice · Slip 2026/118"), "{file}");
            assert!(file.contains("Slip 7"), "{file}");
        }

        let found = ravi.read("/v1/change-requests?slip=2026/118");
        assert_eq!(found["deeds"].as_array().unwrap().len(), 1, "{found}");
        assert_eq!(found["deeds"][0]["id"], paid["id"]);
        assert_eq!(ravi.read("/v1/change-requests?slip=118")["deeds"], json!([]), "another slip");
        assert_eq!(ravi.get("/v1/change-requests?slip=%25").1["code"], "slip");
        audited(api);
    });
}
