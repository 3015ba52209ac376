//! Abuse scenarios: stolen invitations and phones, customers who evade rules, and staff who try to
//! move large sums without a second approver.

use crate::client::Api;
use crate::counter::customer;
use crate::desk::{agree, deed, member};
use crate::gateway::{Setup, audited, balance, open};
use data_encoding::BASE32_NOPAD;
use hundi_ledger::join::JoiningDevice;
use hundi_ledger::sign::SecretKey;
use hundi_people::Person;
use serde_json::{Value, json};
use std::time::{SystemTime, UNIX_EPOCH};

/// Attempts a login with the device's key, and returns the response.
fn log_in(people: &Api, device: &Person) -> (u16, Value) {
    let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let signature = device.inquire(people.base(), "login", at).to_string();
    let question = json!({ "author": device.author.to_string(), "at": at, "signature": signature });
    people.post("/v1/logins/device", &question)
}

#[test]
fn stolen_invitation_or_phone_cannot_pay_online() {
    Setup::default().run(|bank, people| {
        let (lost, account) = open(bank, "Asha", 11, 90_000, 500);
        let status = bank.read("/v1/status");
        let [network, sealing] = ["network", "sealing_key"].map(|it| status[it].as_str().unwrap());
        let network = network.parse().unwrap();
        let stranger = Person::new(network, sealing.parse().unwrap(), 12);
        let wanted = json!({ "account": account, "limit_minor": 500 });
        let paper = bank.ok("/v1/invitations", &wanted);
        let secret = paper["url"].as_str().unwrap().split_once("#join=").unwrap().1.to_owned();
        let newcomer = JoiningDevice {
            network,
            author: stranger.author,
            sealing: stranger.sealing.public(),
            origin: people.base(),
            invitation: BASE32_NOPAD
                .decode(secret.to_ascii_uppercase().as_bytes())
                .unwrap()
                .try_into()
                .unwrap(),
        };
        let join = json!({
            "invitation": secret,
            "author": stranger.author.to_string(),
            "sealing_key": stranger.sealing.public().to_string(),
            "signature": newcomer.sign(&SecretKey::from_seed(&[12; 32])).to_string(),
        });
        assert_eq!(people.ok("/v1/join", &join)["confirmed"], false);
        assert_eq!(log_in(&people, &stranger).1["code"], "digits");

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
fn refund_cannot_itself_be_refunded() {
    Setup::default().run(|bank, people| {
        let (dev, from) = customer(bank, &people, "Dev", "+91 98765 43210", 500);
        let (friend, to) = customer(bank, &people, "Friend", "+91 98765 43211", 0);
        let pay = json!({ "to": to, "amount_minor": 500 });
        let (_, paid) = dev.move_by("a", "/v1/payments", &pay);
        let refunds = |of: &Value| format!("/v1/payments/{}/refunds", of.as_str().unwrap());
        let (_, back) = friend.move_by("b", &refunds(&paid["id"]), &json!({}));
        let (status, refused) = dev.move_by("c", &refunds(&back["refund"]), &json!({}));
        assert_eq!((status, &refused["code"]), (409, &json!("returned")));
        assert_eq!(balance(bank, &from), 500);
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
