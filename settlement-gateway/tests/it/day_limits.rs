//! Nobody creates money alone: daily limits over all accounts, and retries under another API key.

use crate::client::Api;
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::gateway::{DAY, Setup, advance, balance, open};
use serde_json::json;

/// Opens an account, and returns it with the path of its deposits.
fn account(bank: &Api) -> (String, String) {
    let opened = bank.ok("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }));
    let id = text(&opened["account"]);
    (id.to_owned(), format!("/v1/accounts/{id}/fund"))
}

fn key(bank: &Api) -> Api {
    let made =
        bank.ok("/v1/keys", &json!({ "name": "Core", "rights": ["take_payments", "pay_out"] }));
    bank.with_token(text(&made["secret"]))
}

#[test]
fn concurrent_deposits_to_many_accounts_stop_at_the_employees_limit() {
    Setup::default().run(|bank, _| {
        let (maker, reviewer) =
            (&member(bank, "tara", "reviewer"), member(bank, "ravi", "reviewer"));
        let (accounts, body) =
            ([(); 8].map(|()| account(bank)), &json!({ "amount_minor": 1_000_000 }));
        let overdraft =
            json!({ "kind": "withdraw", "account": accounts[0].0, "amount_minor": 900_000 });
        assert_eq!(deed(maker, "/v1/operations", overdraft, "Cash")["status"], "refused");
        let all = std::thread::scope(|scope| {
            accounts
                .each_ref()
                .map(|(_, path)| scope.spawn(move || deed(maker, path, body.clone(), "Cash")))
                .map(|it| it.join().unwrap())
        });
        let total = || accounts.iter().map(|(id, _)| balance(bank, id)).sum::<u64>();
        assert_eq!(total(), 5_000_000);
        let check = json!({ "path": account(bank).1, "body": body });
        assert_eq!(maker.ok("/v1/change-requests/check", &check)["waits"], "parts");
        assert!(reviewer.ok("/v1/change-requests/check", &check)["waits"].is_null());
        agree(&reviewer, all.iter().find(|it| it["status"] == "waits").unwrap());
        assert_eq!(total(), 6_000_000);
    });
}

#[test]
fn api_key_is_limited_per_day_and_its_replacement_pays_once() {
    Setup::with_settings(&[("api_key_day_max", "100")]).run(|bank, _| {
        let ([old, new], [(asha, to_asha), (ravi, to_ravi)]) =
            ([(); 2].map(|()| key(bank)), [(); 2].map(|()| account(bank)));
        let fund = |key: &Api, id, path| key.move_by(id, path, &json!({ "amount_minor": 6_000 })).0;
        let overdraft = json!({ "kind": "withdraw", "account": asha, "amount_minor": 9_000 });
        assert_eq!(old.post("/v1/operations", &overdraft).0, 409);
        assert_eq!([fund(&old, "1", &to_asha), fund(&old, "2", &to_ravi)], [200, 403]);
        assert_eq!([fund(&new, "2", &to_ravi), fund(&new, "1", &to_asha)], [200, 200]);
        advance(bank, 2 * DAY);
        assert_eq!([fund(&old, "2", &to_ravi), fund(&old, "3", &to_ravi)], [200, 200]);
        assert_eq!([balance(bank, &asha), balance(bank, &ravi)], [6_000, 12_000]);
    });
}

#[test]
fn api_key_has_a_daily_limit_unless_the_settings_lift_it() {
    for (settings, status) in [(&[][..], 403), (&[("api_key_day_max", "none")], 200)] {
        Setup::with_settings(settings).run(|bank, _| {
            let (key, (_, path)) = (key(bank), account(bank));
            let fund = |id, minor: u64| key.move_by(id, &path, &json!({ "amount_minor": minor })).0;
            assert_eq!([fund("1", 50_000_000), fund("2", 1)], [200, status]);
        });
    }
}

#[test]
fn grant_retried_under_a_replacement_key_is_issued_once() {
    Setup::default().run(|bank, _| {
        let (phone, account) = open(bank, "Asha", 11, 1_000, 100);
        let grant =
            json!({ "account": account, "author": phone.author.to_string(), "limit_minor": 200 });
        let rights = json!({ "name": "Core", "rights": ["manage", "take_payments", "pay_out"] });
        let issue = |id| {
            let key = bank.with_token(text(&bank.ok("/v1/keys", &rights)["secret"]));
            key.move_by(id, "/v1/grants", &grant).1["serial"].take()
        };
        assert_eq!(["a", "a", "b"].map(issue), [2, 2, 3]);
    });
}
