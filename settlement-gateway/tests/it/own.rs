//! Sweep and top-up rules between one customer's accounts: a balance above a maximum is moved out,
//! and one below a minimum is refilled.

use crate::client::Api;
use crate::counter::customer;
use crate::gateway::{Setup, audited, balance, new_home, until};
use serde_json::{Value, json};
use std::thread;

/// Opens another account for the customer with this phone number.
fn second(bank: &Api, name: &str, phone: &str, currency: &str) -> String {
    let opened = bank.ok("/v1/accounts", &json!({ "name": name, "currency": currency }));
    let account = opened["account"].as_str().unwrap().to_owned();
    bank.ok(
        "/v1/holders",
        &json!({ "account": account, "phone": phone, "tier": 1, "same_person": true }),
    );
    account
}

fn rule(account: &str, when: &str, limit: u64, other: &str) -> Value {
    json!({ "account": account, "when": when, "limit_minor": limit, "other": other })
}

/// Waits until the account's balance equals `minor`.
fn holds(bank: &Api, account: &str, minor: u64) {
    until(bank, &format!("/v1/accounts/{account}"), |it| it["balance_minor"] == minor);
}

#[test]
fn sweep_and_top_up_rules_apply_and_survive_restart() {
    let (_dir, home) = new_home();
    let (purse, savings) = Setup::default().run_at(&home, |bank, people| {
        let (asha, purse) = customer(bank, &people, "Asha", "+91 98765 43210", 100_000);
        let (ravi, shop) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        assert_eq!(ravi.post("/v1/rules", &rule(&shop, "above", 1, &purse)).0, 404);
        let savings = second(bank, "Asha's savings", "+91 98765 43210", "INR");
        let dollars = second(bank, "Asha", "+91 98765 43210", "USD");
        // Sessions are cached briefly, but adding an account invalidates the cache.
        let set = |account: &str, when: &str, limit: u64, other: &str| {
            asha.post("/v1/rules", &rule(account, when, limit, other))
        };
        assert_eq!(set(&purse, "above", 1, &dollars).1["code"], "other-currency");
        // The per-payment tier limit does not apply to transfers between a customer's own accounts.
        let mut much = json!({ "from": savings, "to": purse, "amount_minor": 1_000_001 });
        assert_eq!(asha.move_by("much", "/v1/payments", &much).1["code"], "funds");
        much["to"] = json!(shop);
        assert_eq!(asha.move_by("more", "/v1/payments", &much).1["code"], "tier");
        assert_eq!(set(&purse, "above", 1, &shop).1["code"], "no-account");
        assert_eq!(set(&purse, "above", 1, &purse).0, 400);
        assert_eq!(set(&purse, "below", 0, &savings).0, 400);
        assert_eq!(set(&purse, "above", u64::MAX, &savings).0, 400);

        let (status, rules) = set(&purse, "above", 60_000, &savings);
        assert_eq!((status, &rules["rules"][0]["currency"]), (200, &json!("INR")), "{rules}");
        holds(bank, &savings, 40_000);
        assert_eq!(balance(bank, &purse), 60_000);

        // Rules that would move money in an endless cycle are refused, with the reason.
        assert_eq!(set(&savings, "above", 1, &purse).1["code"], "circle");
        let (status, refused) = set(&purse, "below", 60_001, &savings);
        assert_eq!((status, &refused["code"]), (409, &json!("circle")));
        assert!(
            refused["detail"].as_str().unwrap().contains("minimum balance would exceed"),
            "{refused}"
        );
        assert_eq!(set(&purse, "below", 30_000, &savings).0, 200);
        let pay = |minor: u64| json!({ "from": purse, "to": shop, "amount_minor": minor });
        assert_eq!(asha.move_by("a", "/v1/payments", &pay(50_000)).0, 200);
        holds(bank, &purse, 30_000);
        assert_eq!(balance(bank, &savings), 20_000);
        // A top-up moves no more than the source account holds.
        assert_eq!(asha.move_by("b", "/v1/payments", &pay(25_000)).0, 200);
        holds(bank, &purse, 25_000);
        assert_eq!(balance(bank, &savings), 0);

        let year = bank.read("/v1/days")["today"].as_str().unwrap()[..4].to_owned();
        let told = asha.read(&format!("/v1/accounts/{purse}/statements/{year}.json"));
        let lines = told["accounts"][0]["lines"].as_array().unwrap().iter();
        let kinds: Vec<_> = lines.map(|it| it["kind"].as_str().unwrap()).collect();
        assert_eq!(kinds, ["counter", "sweep", "transfer", "top_up", "transfer", "top_up"]);
        for ending in ["csv", "xlsx", "xml"] {
            assert_eq!(asha.get(&format!("/v1/accounts/all/statements/{year}.{ending}")).0, 200);
        }
        let remove = json!({ "account": purse, "when": "below" });
        let left = asha.ok("/v1/rules/remove", &remove);
        assert_eq!(left["rules"].as_array().unwrap().len(), 1, "{left}");
        assert_eq!(asha.read("/v1/rules"), left);
        assert_eq!(ravi.read("/v1/rules")["rules"], json!([]));
        audited(bank);
        (purse, savings)
    });

    Setup::default().run_at(&home, |bank, _| {
        let path = format!("/v1/accounts/{purse}/fund");
        bank.ok(&path, &json!({ "amount_minor": 45_000 }));
        holds(bank, &savings, 10_000);
        assert_eq!(balance(bank, &purse), 60_000);
        // Revoking a login deletes its sweep rules, so the account's next owner does not inherit
        // them.
        let holder = bank.read(&format!("/v1/holders?account={purse}"))["holders"][0].clone();
        bank.ok(&format!("/v1/holders/{}/end", holder["id"].as_str().unwrap()), &json!({}));
        bank.ok(&path, &json!({ "amount_minor": 1 }));
        thread::sleep(std::time::Duration::from_secs(2));
        assert_eq!(balance(bank, &purse), 60_001);
    });
}

#[test]
fn concurrent_sweeps_and_payments_neither_lose_nor_duplicate_money() {
    Setup::default().run(|bank, people| {
        let phone = "+91 98765 43210";
        let (asha, purse) = customer(bank, &people, "Asha", phone, 50_000);
        let (ravi, shop) = customer(bank, &people, "Ravi", "+91 98765 43211", 50_000);
        let savings = second(bank, "Asha", phone, "INR");
        // Of two concurrent rules that would form a cycle, exactly one is accepted.
        let both = [(&purse, &savings), (&savings, &purse)];
        let set: Vec<u16> = thread::scope(|scope| {
            let set = |(account, other): (&String, &String)| {
                let (asha, rule) = (&asha, rule(account, "above", 40_000, other));
                scope.spawn(move || asha.post("/v1/rules", &rule).0)
            };
            both.map(set).map(|one| one.join().unwrap()).to_vec()
        });
        assert_eq!(set.iter().filter(|status| **status == 200).count(), 1, "{set:?}");
        for (account, _) in both {
            asha.ok("/v1/rules/remove", &json!({ "account": account, "when": "above" }));
        }

        // Apply both a sweep and a top-up rule while payments flow in and out.
        assert_eq!(asha.post("/v1/rules", &rule(&purse, "above", 20_000, &savings)).0, 200);
        assert_eq!(asha.post("/v1/rules", &rule(&purse, "below", 15_000, &savings)).0, 200);
        thread::scope(|scope| {
            for (who, from, to) in [(&asha, &purse, &shop), (&ravi, &shop, &purse)] {
                scope.spawn(move || {
                    for n in 0..60 {
                        let minor = 300 + 37 * (n % 7);
                        let body = json!({ "from": from, "to": to, "amount_minor": minor });
                        let (status, paid) = who.move_by(&n.to_string(), "/v1/payments", &body);
                        assert!(status == 200 || paid["code"] == "funds", "{paid}");
                        thread::sleep(std::time::Duration::from_millis(40));
                    }
                });
            }
        });
        until(bank, &format!("/v1/accounts/{purse}"), |it| {
            (15_000..=20_000).contains(&it["balance_minor"].as_u64().unwrap())
        });
        let all: u64 = [&purse, &savings, &shop].map(|account| balance(bank, account)).iter().sum();
        assert_eq!(all, 100_000);
        audited(bank);
    });
}

#[test]
fn payment_to_phone_number_credits_oldest_account_in_that_currency() {
    Setup::default().run(|bank, people| {
        let phones = ["+91 98765 43210", "+91 98765 43211"];
        let (asha, _) = customer(bank, &people, "Asha", phones[0], 0);
        let (ravi, rupees) = customer(bank, &people, "Ravi", phones[1], 0);
        // Account IDs are random, so open several to make sure that the choice does not depend on
        // ID order.
        let dollars: Vec<String> = (0..6).map(|_| second(bank, "Ravi", phones[1], "USD")).collect();
        let from = second(bank, "Asha", phones[0], "USD");
        bank.ok(&format!("/v1/accounts/{from}/fund"), &json!({ "amount_minor": 100 }));
        let order = json!({ "from": from, "to": phones[1], "amount_minor": 100 });
        assert_eq!(asha.move_by("a", "/v1/payments", &order).1["to"], dollars[0]);
        let own = ravi.read("/v1/accounts");
        let own =
            own["accounts"].as_array().unwrap().iter().map(|it| it["account"].as_str().unwrap());
        assert!(own.eq([&rupees].into_iter().chain(&dollars)));
    });
}
