//! Payments held for risk review: released, declined, withdrawn or expired.

use super::rules::rule;
use super::{at_a_bank, close};
use crate::client::Api;
use crate::counter::customer;
use crate::desk::{deed, member};
use crate::events::{all, text};
use crate::gateway::{balance, until};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use serde_json::{Value, json};

/// Two customers at a bank that holds every payment to a new payee.
struct Two {
    asha: Api,
    ravi: Api,
    accounts: [String; 2],
}

impl Two {
    fn new(bank: &Api, people: &Api) -> Self {
        let (asha, from) = customer(bank, people, "Asha", "+91 98765 43210", 10_000);
        let (ravi, to) = customer(bank, people, "Ravi", "+91 98765 43211", 0);
        rule(bank, json!({ "rule": "new_payee", "action": "hold", "above": 0 }));
        Self { asha, ravi, accounts: [from, to] }
    }

    fn pay(&self, key: &str, may_wait: bool) -> (u16, Value) {
        self.asha.move_by(key, "/v1/payments", &json!({ "to": self.accounts[1], "amount_minor": 700, "memo": "चाय", "may_wait": may_wait }))
    }

    fn balances(&self, bank: &Api) -> [u64; 2] {
        self.accounts.each_ref().map(|it| balance(bank, it))
    }
}

fn heard(who: &Api, paid: &Value) -> Vec<Value> {
    all(who, "0", 100)
        .into_iter()
        .filter(|it| it["id"] == paid["id"])
        .map(|it| it["type"].clone())
        .collect()
}

#[test]
fn held_payment_is_released_once_and_can_be_refunded() {
    at_a_bank(|bank, people| {
        let two = Two::new(bank, &people);
        let (status, refused) = two.pay("a", false);
        assert_eq!(
            (status, &refused["code"], two.balances(bank)),
            (403, &json!("needs-review"), [10_000, 0])
        );
        let (status, held) = two.pay("a", true);
        assert_eq!(
            (status, &held["to"], &held["review"]["reasons"]),
            (202, &json!(two.accounts[1]), &json!(["a new payee"])),
            "{held}"
        );
        assert_eq!((two.pay("a", true), two.balances(bank)), ((202, held.clone()), [9_300, 0]));
        assert_eq!(two.pay("a", false).1["code"], "held", "200 says that the payee has it");
        let path = format!("/v1/payments/{}", text(&held["id"]));
        assert_eq!((two.asha.get(&path).0, two.ravi.get(&path).0), (200, 404));
        let receipt = format!("/v1/payments/{}/receipt", text(&held["id"]));
        assert_eq!(
            (&two.asha.get(&receipt).1["code"], two.ravi.get(&receipt).0),
            (&json!("held"), 404)
        );
        // The payer cannot bypass the review by accepting the hold's share as a payment request.
        let share = CustomerId(
            EscrowId::new(&text(&held["id"]).parse::<CustomerId>().unwrap().0, 0).share(0),
        );
        assert_eq!(
            two.asha.read(&format!("/v1/holds/{}", text(&held["id"])))["shares"][0]["request"],
            Value::Null
        );
        assert_eq!(two.asha.post(&format!("/v1/requests/{share}/accept"), &json!({})).0, 404);

        let review = bank.read("/v1/reviews")["reviews"][0].clone();
        assert_eq!(
            [&review["id"], &review["name"], &review["payment"]["to_name"]],
            [&held["id"], &json!("Asha"), &json!("Ravi")]
        );
        let release = format!("/v1/reviews/{}/clear", text(&held["id"]));
        assert_eq!(
            deed(&member(bank, "sunil", "support"), &release, json!({}), "She confirms it")["status"],
            "waits"
        );
        let done = deed(&member(bank, "meera", "reviewer"), &release, json!({}), "She confirms it");
        assert_eq!([&done["status"], &done["account"]], [&json!("done"), &json!(two.accounts[0])]);
        assert_eq!(
            [close(bank, &held, "clear").0, close(bank, &held, "confirm").0, two.pay("a", false).0],
            [200, 409, 200]
        );
        assert_eq!(
            (two.balances(bank), &bank.read("/v1/reviews")["reviews"]),
            ([9_300, 700], &json!([]))
        );
        assert_eq!(heard(&two.asha, &held), ["payment.held", "payment.released"]);
        assert_eq!(two.asha.get(&receipt).1["code"], "no-wallet");

        let came =
            bank.read(&format!("/v1/accounts/{}/payments", two.accounts[1]))["payments"][0].clone();
        assert_eq!(
            [&came["other_name"], &came["memo"], &came["hold"]],
            [&json!("Asha"), &json!("चाय"), &Value::Null]
        );
        for (id, minor, returned) in
            [(&came["id"], json!(200), 200), (&held["id"], Value::Null, 700)]
        {
            let (_, back) = two.ravi.move_by(
                text(id),
                &format!("/v1/payments/{}/refunds", text(id)),
                &json!({ "amount_minor": minor }),
            );
            assert_eq!(
                [&back["returned_minor"], &back["from"]],
                [&json!(returned), &json!(two.accounts[0])],
                "{back}"
            );
            for (who, account) in [&two.asha, &two.ravi].into_iter().zip(&two.accounts) {
                let line = &bank.read(&format!("/v1/accounts/{account}/payments"))["payments"][0];
                assert_eq!(heard(who, line), ["refund.settled"]);
                assert_eq!(heard(bank, line), ["refund.settled"]);
            }
        }
        assert_eq!(
            (two.balances(bank), &bank.read("/v1/holds")["holds"]),
            ([10_000, 0], &json!([]))
        );
        assert_eq!(two.pay("b", true).0, 200, "the payee is known now");
    });
}

#[test]
fn held_payment_is_refunded_when_declined_withdrawn_or_expired() {
    at_a_bank(|bank, people| {
        let two = Two::new(bank, &people);
        let [refused, withdrawn] = ["a", "b"].map(|key| two.pay(key, true).1);
        assert_eq!(close(bank, &refused, "confirm").1["status"], "confirmed");
        assert_eq!(
            (two.pay("a", true).1["code"].clone(), close(bank, &refused, "clear").0),
            (json!("declined"), 409)
        );
        two.asha.ok(&format!("/v1/holds/{}/cancel", text(&withdrawn["id"])), &json!({}));
        assert_eq!(heard(&two.asha, &withdrawn), ["payment.held", "payment.withdrawn"]);
        assert_eq!((close(bank, &withdrawn, "clear").0, two.balances(bank)), (409, [10_000, 0]));
        let lines =
            bank.read(&format!("/v1/accounts/{}/payments", two.accounts[0]))["payments"].clone();
        assert_eq!(
            [&lines[0]["refund_of"], &lines[0]["review"]],
            [&withdrawn["id"], &json!("withdrawn")]
        );

        // A held payment that nobody reviews or queries expires in the background.
        let body =
            json!({ "to": two.accounts[1], "amount_minor": 900, "may_wait": true, "wait_s": 600 });
        two.asha.move_by("c", "/v1/payments", &body);
        crate::gateway::advance(bank, 600);
        let events =
            until(&two.asha, "/v1/events", |it| it.to_string().contains("payment.expired"));
        let forgotten = events["events"]
            .as_array()
            .unwrap()
            .iter()
            .rfind(|it| it["type"] == "payment.held")
            .unwrap();
        assert_eq!((two.balances(bank), close(bank, forgotten, "clear").0), ([10_000, 0], 409));
        assert_eq!(
            bank.read(&format!("/v1/reviews/{}", text(&forgotten["id"])))["status"],
            "lapsed"
        );
        assert_eq!(two.asha.move_by("c", "/v1/payments", &body).1["code"], "not-released");
        assert_eq!(heard(&two.asha, &refused), ["payment.held", "payment.declined"]);
        assert!(
            all(&two.ravi, "0", 100).iter().all(|it| !text(&it["type"]).starts_with("payment"))
        );
        assert_eq!(
            bank.read(&format!("/v1/accounts/{}/risk", two.accounts[0]))["inputs"][5]["value"],
            0,
            "it is no fraud flag"
        );
    });
}

#[test]
fn held_payments_are_capped_and_only_one_concurrent_decision_wins() {
    at_a_bank(|bank, people| {
        let two = Two::new(bank, &people);
        let too_much = json!({ "to": two.accounts[1], "amount_minor": 10_001, "may_wait": true });
        assert_eq!(two.asha.move_by("0", "/v1/payments", &too_much).1["code"], "funds");
        let held: Vec<Value> = (0..10).map(|key| two.pay(&key.to_string(), true).1).collect();
        assert_eq!(two.pay("more", true).1["code"], "many-wait");
        let mut released = 0;
        for paid in &held {
            let answers = std::thread::scope(|scope| {
                ["clear", "confirm"]
                    .map(|it| scope.spawn(move || close(bank, paid, it).0))
                    .map(|it| it.join().unwrap())
            });
            assert!(answers == [200, 409] || answers == [409, 200], "{answers:?}");
            released += u64::from(answers[0] == 200);
        }
        assert_eq!(two.balances(bank), [10_000 - released * 700, released * 700]);
    });
}

#[test]
fn held_payment_does_not_bypass_account_safeguards() {
    at_a_bank(|bank, people| {
        let two = Two::new(bank, &people);
        let on_payer = |what: &str, body: Value| {
            bank.post(&format!("/v1/accounts/{}/{what}", two.accounts[0]), &body)
        };
        on_payer("fund", json!({ "amount_minor": 1_990_000 }));
        let holder = bank.read(&format!("/v1/holders?account={}", two.accounts[0]));
        bank.ok(
            &format!("/v1/holders/{}/tier", text(&holder["holders"][0]["id"])),
            &json!({ "tier": 2 }),
        );
        let all = json!({ "to": two.accounts[1], "amount_minor": 2_000_000, "may_wait": true });
        let (status, held) = two.asha.move_by("a", "/v1/payments", &all);
        assert_eq!((status, two.balances(bank)), (202, [0, 0]), "{held}");

        let (status, refused) = on_payer("close", json!({}));
        assert!(
            status == 409
                && text(&refused["detail"]).contains("is held for this account's payments"),
            "{refused}"
        );
        on_payer("pause", json!({}));
        assert_eq!(close(bank, &held, "clear").1["code"], "paused");
        on_payer("resume", json!({}));

        let [rita, sita] = ["rita", "sita"].map(|login| member(bank, login, "reviewer"));
        let asked = deed(
            &rita,
            &format!("/v1/reviews/{}/clear", text(&held["id"])),
            json!({}),
            "she called",
        );
        assert_eq!((&asked["status"], two.balances(bank)), (&json!("waits"), [0, 0]));
        assert_eq!(
            (crate::desk::agree(&sita, &asked).0, two.balances(bank)),
            (200, [0, 2_000_000])
        );
    });
}
