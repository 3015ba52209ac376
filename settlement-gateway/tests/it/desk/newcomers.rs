//! Declined customer applications and withdrawn invitations.

use super::{deed, member};
use crate::client::Api;
use crate::counter::customer;
use crate::gateway::{Setup, audited, device};
use data_encoding::BASE32_NOPAD;
use hundi_ledger::join::JoiningDevice;
use hundi_ledger::sign::SecretKey;
use serde_json::{Value, json};

#[test]
fn declined_applicant_may_apply_again() {
    Setup::default().run(|bank, people| {
        let clerk = member(bank, "meera", "support");
        let decline = |holder: &Value| {
            let path = format!("/v1/holders/{}/decline", holder["id"].as_str().unwrap());
            deed(&clerk, &path, json!({}), "nobody knows her")
        };
        let apply = || {
            let eve = json!({ "name": "Eve", "phone": "+91 98765 43210", "currency": "INR" });
            people.ok("/v1/customers", &eve);
            let found = bank.read("/v1/holders")["holders"].clone();
            assert_eq!((&found[0]["name"], &found[1]), (&json!("Eve"), &Value::Null));
            found[0].clone()
        };
        let eve = apply();
        let declined = decline(&eve);
        assert_eq!(
            (&declined["status"], &declined["answer"]["holders"]),
            (&json!("done"), &json!([]))
        );
        // The declined application is deleted, so every route that refers to it fails.
        for route in [
            "/v1/holders/{id}/decline",
            "/v1/holders/{id}/link",
            "/v1/holders/{id}/admit",
            "/v1/holders/{id}/unguard",
            "/v1/holders/{id}/end",
        ] {
            let path = route.replace("{id}", eve["id"].as_str().unwrap());
            assert_eq!(bank.post(&path, &json!({})).0, 404, "{route}");
        }
        apply();

        customer(bank, &people, "Asha", "+91 98765 43211", 0);
        let asha = bank.read("/v1/holders?phone=98765%2043211")["holders"][0].clone();
        let refused = decline(&asha);
        assert_eq!(refused["status"], "refused");
        assert_eq!(refused["problem"]["detail"], "Asha is already a customer");
        audited(bank);
    });
}

/// Joins with an invitation from a new phone. Returns the status, the response and the confirmation
/// digits that the phone displays.
pub fn join(bank: &Api, people: &Api, invited: &Value, seed: u8) -> (u16, Value, String) {
    let secret = invited["url"].as_str().unwrap().split_once("#join=").unwrap().1;
    let (body, digits) = joining(bank, people, secret, seed);
    let (status, answer) = people.post("/v1/join", &body);
    (status, answer, digits)
}

/// Returns the body with which a new phone joins, and the digits that the phone displays.
pub fn joining(bank: &Api, people: &Api, secret: &str, seed: u8) -> (Value, String) {
    let network = bank.read("/v1/status")["network"].as_str().unwrap().parse().unwrap();
    let phone = device(bank, seed);
    let invitation = BASE32_NOPAD.decode(secret.as_bytes()).unwrap().try_into().unwrap();
    let (author, sealing, origin) = (phone.author, phone.sealing.public(), people.base());
    let newcomer = JoiningDevice { network, author, sealing, origin, invitation };
    let body = json!({
        "invitation": secret,
        "author": author.to_string(),
        "sealing_key": sealing.to_string(),
        "signature": newcomer.sign(&SecretKey::from_seed(&[seed; 32])).to_string(),
    });
    (body, newcomer.digits())
}

#[test]
fn withdrawn_invitation_cannot_be_used_to_join() {
    Setup::default().run(|bank, people| {
        let clerk = member(bank, "meera", "support");
        let invite = |name: &str| {
            let body = json!({ "name": name, "limit_minor": 500 });
            let invited = deed(&clerk, "/v1/invitations", body, "she has a phone");
            assert_eq!(invited["status"], "done", "{invited}");
            invited["answer"].clone()
        };
        let withdraw = |name: &str, why: &str| {
            deed(&clerk, "/v1/invitations/withdraw", json!({ "name": name }), why)
        };
        let (lost, kept) = (invite("Asha"), invite("Ravi"));
        let withdrawn = withdraw("Asha", "the paper is lost");
        assert_eq!(withdrawn["status"], "done", "{withdrawn}");
        assert_eq!(join(bank, &people, &lost, 11).1["code"], "invitation-over");
        let (status, _, digits) = join(bank, &people, &kept, 12);
        assert_eq!(status, 200, "somebody else's");
        let confirm = |digits: &str| {
            deed(&clerk, "/v1/invitations/confirm", json!({ "digits": digits }), "she is here")
        };
        assert_eq!(confirm("000 000")["status"], "refused");
        let confirmed = confirm(&digits);
        assert_eq!(
            (&confirmed["status"], &confirmed["answer"]["name"]),
            (&json!("done"), &json!("Ravi"))
        );

        // Withdrawing fails when no invitation is open, and does not affect a customer who has
        // joined.
        for name in ["Asha", "Ravi", "Eve"] {
            let nothing = withdraw(name, "once more");
            assert_eq!(nothing["status"], "refused", "{nothing}");
        }
        assert_eq!(bank.post("/v1/invitations/withdraw", &json!({ "name": "Asha" })).0, 404);
        let all = bank.read("/v1/invitations")["invitations"].clone();
        let ravi = all.as_array().unwrap().iter().find(|it| it["name"] == "Ravi").unwrap();
        assert!(ravi["joined"].is_u64(), "{all}");
        audited(bank);
    });
}
