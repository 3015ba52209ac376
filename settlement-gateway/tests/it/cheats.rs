//! Abuse scenarios: stolen invitations and phones, customers who evade rules, and staff who try to
//! move large sums without a second approver.

use crate::client::Api;
use crate::counter::customer;
use crate::desk::newcomers::join;
use crate::desk::{agree, deed, member};
use crate::gateway::{Setup, audited, device, open};
use hundi_people::Person;
use serde_json::{Value, json};

/// Attempts a login with the device's key, and returns the response.
fn log_in(people: &Api, device: &Person) -> (u16, Value) {
    people.post("/v1/logins/device", &people.question(device, "login"))
}

#[test]
fn stolen_invitation_or_phone_cannot_pay_online() {
    Setup::default().run(|bank, people| {
        let (lost, account) = open(bank, "Asha", 11, 90_000, 500);
        let paper = bank.ok("/v1/invitations", &json!({ "account": account, "limit_minor": 500 }));
        assert_eq!(join(bank, &people, &paper, 12).1["confirmed"], false);
        assert_eq!(log_in(&people, &device(bank, 12)).1["code"], "digits");

        // Freezing a lost phone revokes its session.
        let (_, login) = log_in(&people, &lost);
        let phone = people.with_token(login["token"].as_str().unwrap());
        assert_eq!(phone.get("/v1/me").0, 200);
        bank.ok("/v1/freezes", &json!({ "author": lost.author.to_string(), "reason": "lost" }));
        assert_eq!((phone.get("/v1/me").0, log_in(&people, &lost).0), (401, 403));

        // A device key cannot bypass a login that the bank has revoked.
        let (phone, account) = open(bank, "Ravi", 13, 5_000, 500);
        let number = "+91 98765 43211";
        let add = json!({ "account": account, "phone": number, "tier": 1 });
        let holder = bank.ok("/v1/holders", &add)["holder"].clone();
        assert_eq!(log_in(&people, &phone).0, 200);
        bank.ok(&format!("/v1/holders/{}/end", holder.as_str().unwrap()), &json!({}));
        assert_eq!(log_in(&people, &phone).0, 403);
        bank.ok("/v1/holders", &add);
        assert_eq!(log_in(&people, &phone).0, 200);
        audited(bank);
    });
}

#[test]
fn access_to_large_balance_needs_second_approver() {
    Setup::default().run(|bank, people| {
        let (_, rich) = customer(bank, &people, "Asha", "+91 98765 43210", 9_000_000);
        let (_, poor) = customer(bank, &people, "Ravi", "+91 98765 43211", 5_000);
        let [sam, rita, rob] = [("sam", "support"), ("rita", "reviewer"), ("rob", "reviewer")]
            .map(|(login, role)| member(bank, login, role));
        let state = |who: &Api, path: &str, body: Value| {
            deed(who, path, body, "lost phone")["status"].clone()
        };
        let link = |account: &str| format!("/v1/holders/{account}/link");
        assert_eq!(state(&rita, &link(&poor), json!({})), "done");
        let waits = deed(&rita, &link(&rich), json!({}), "forgotten");
        assert_eq!(waits["status"], "waits");
        assert!(
            waits["problem"]["detail"].as_str().unwrap().contains("online payment access"),
            "{waits}"
        );
        assert_eq!(agree(&rob, &waits).1["status"], "done");
        // Re-approving a customer also issues a login link, so it needs a second approver too. A
        // percent-encoded path cannot bypass the check.
        assert_eq!(state(&rita, &format!("/v1/holders/{rich}/approve"), json!({})), "waits");
        let (first, rest) = rich.split_at(1);
        let path = format!("/v1/holders/%{:x}{rest}/link", first.as_bytes()[0]);
        let other = json!({ "path": path, "body": {}, "reason": "forgotten" });
        assert_eq!(rita.post("/v1/change-requests", &other).0, 400);
        let paper = |account: &str| json!({ "account": account, "limit_minor": 0 });
        assert_eq!(
            state(&sam, "/v1/invitations", paper(&poor)),
            "waits",
            "a phone pays online, too"
        );
        assert_eq!(state(&rita, "/v1/invitations", paper(&rich)), "waits");
        assert_eq!(state(&rita, "/v1/invitations", paper(&poor)), "done");
    });
}
