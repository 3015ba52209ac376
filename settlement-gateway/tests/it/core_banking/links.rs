//! A link is verified by the core, unique, and approved by a second person.

use super::{Front, SAVINGS, at_core, rupees, transfer};
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::external::Customer;
use hundi_rails::Money;
use serde_json::json;

#[test]
fn link_needs_a_second_person_and_the_cores_name() {
    at_core(Front::Fineract, "", |bank| {
        let amina = Customer::open(&bank.staff, &bank.public, 1, &["INR"]);
        let at = |end: &str| format!("/v1/accounts/{}/{end}", amina.accounts[0]);
        let (maker, checker) =
            (member(&bank.staff, "sita", "support"), member(&bank.staff, "ravi", "reviewer"));
        let refusal = || transfer(&amina.api, "from_savings", 100).1["code"].clone();
        bank.core.open_account("100001", "आशा पाटील", rupees(SAVINGS));
        assert_eq!(maker.get("/v1/core-accounts?number=100002").1["code"], "no-savings-account");
        let found = maker.read("/v1/core-accounts?number=100%20001");
        assert_eq!(found["name"], "आशा पाटील");

        let misnamed = json!({ "core_number": "100001", "core_name": "Amina Bello" });
        assert_eq!(bank.staff.post(&at("link-savings"), &misnamed).0, 409);
        let body = json!({ "core_number": "१००००१", "core_name": found["name"] });
        let rights =
            json!({ "name": "Core", "rights": ["read", "manage", "take_payments", "pay_out"] });
        let key = bank.staff.with_token(text(&bank.staff.ok("/v1/keys", &rights)["secret"]));
        assert_eq!([&maker, &key].map(|it| it.post(&at("link-savings"), &body).0), [403; 2]);
        let asked = deed(&maker, &at("link-savings"), body, "Passbook seen");
        assert_eq!([&asked["status"], &refusal()], ["waits", "not-linked"]);
        assert_ne!(agree(&maker, &asked).0, 200);
        assert_eq!(agree(&checker, &asked).1["status"], "done");
        assert_eq!(maker.read(&at("savings"))["core_number"], "100001");
        assert_eq!(amina.api.read("/v1/savings")["links"][0]["number_ending"], "0001");

        let asked = deed(&maker, &at("unlink-savings"), json!({}), "Asked by her");
        assert_eq!(asked["status"], "waits");
        agree(&checker, &asked);
        assert_eq!(refusal(), "not-linked");
        assert_eq!(amina.api.read("/v1/savings")["links"], json!([]));
    });
}

#[test]
fn savings_account_has_one_owner_and_the_accounts_currency() {
    at_core(Front::Connector, "", |bank| {
        let (first, second) = (bank.member(1), bank.member(2));
        let link = |who: &Customer, number: &str| {
            let path = format!("/v1/accounts/{}/link-savings", who.accounts[0]);
            bank.staff.post(&path, &json!({ "core_number": number, "core_name": "Amina Bello" }))
        };
        assert_eq!([link(&second, "100001").0, link(&first, "100001").0], [409, 200]);
        bank.core.open_account("9", "Amina Bello", Money { currency: "NGN".to_owned(), minor: 1 });
        assert!(text(&link(&first, "9").1["detail"]).contains("is in NGN"));

        // A new link releases the old savings account, which exactly one of two racers then gets.
        bank.core.open_account("100003", "Amina Bello", rupees(SAVINGS));
        assert_eq!(link(&first, "100003").0, 200);
        let third = bank.member(4);
        let mut statuses = std::thread::scope(|scope| {
            let (staff, body) =
                (&bank.staff, json!({ "core_number": "100001", "core_name": "Amina Bello" }));
            [&second, &third]
                .map(|it| (format!("/v1/accounts/{}/link-savings", it.accounts[0]), body.clone()))
                .map(|(path, body)| scope.spawn(move || staff.post(&path, &body).0))
                .map(|it| it.join().unwrap())
        });
        statuses.sort_unstable();
        assert_eq!(statuses, [200, 409]);
        transfer(&first.api, "from_savings", 700);
        assert_eq!(
            [bank.core.balance("100001"), bank.core.balance("100003")],
            [SAVINGS, SAVINGS - 700]
        );

        bank.core.set_down(true);
        assert_eq!(link(&first, "100002").1["code"], "rail-unavailable");
    });
}

#[test]
fn link_does_not_pass_to_another_person_unchecked() {
    at_core(Front::Connector, "", |bank| {
        let amina = Customer::open(&bank.staff, &bank.public, 1, &["INR", "INR"]);
        let (account, maker) = (&amina.accounts[1], member(&bank.staff, "ravi", "reviewer"));
        let invitation = json!({ "path": "/v1/invitations", "body": { "account": account } });
        let waits = || maker.ok("/v1/change-requests/check", &invitation)["waits"].clone();
        assert!(waits().is_null());
        super::link(&bank.staff, &bank.core, account, "7");
        assert_eq!(waits(), "access");

        bank.staff
            .ok(&format!("/v1/holders/{}/release", amina.holder), &json!({ "account": account }));
        assert!(bank.staff.read(&format!("/v1/accounts/{account}/savings"))["core_id"].is_null());
    });
}
