//! A confirmed dispute refunds its payment once, under approval, and answers its complaint.

use crate::client::Api;
use crate::counter::customer;
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::gateway::{Setup, at_a_bank, audited, balance, open};
use crate::offline_orders::Sale;
use serde_json::{Value, json};
use std::thread;

/// Records a dispute, and returns the path that confirms it.
pub fn dispute(bank: &Api, against: &str, payment: &str) -> String {
    let body = json!({ "note": "No goods came", "payment": payment });
    let review = bank.ok(&format!("/v1/accounts/{against}/dispute"), &body);
    format!("/v1/reviews/{}/confirm", text(&review["id"]))
}

pub fn confirm(bank: &Api, path: &str, minor: Option<u64>) -> Value {
    bank.post(path, &json!({ "refund_minor": minor })).1
}

/// Returns a shop and a customer, with their accounts, and the ID of her payment of 1,000.
fn online_sale(bank: &Api, people: &Api) -> ([(Api, String); 2], String) {
    let shop = customer(bank, people, "Ravi", "98765 43210", 0);
    let asha = customer(bank, people, "Asha", "98765 43211", 5_000);
    let sale = json!({ "to": shop.1, "amount_minor": 1_000 });
    let paid = asha.0.move_by("sale", "/v1/payments", &sale).1;
    ([shop, asha], text(&paid["id"]).to_owned())
}

#[test]
fn report_becomes_a_dispute_whose_approved_refund_answers_it() {
    at_a_bank(|bank, people| {
        let ([(shop, his), (asha, hers)], sale) = online_sale(bank, &people);
        let report = asha.ok(&format!("/v1/payments/{sale}/problems"), &json!({ "text": "Wet" }));
        let (id, refunds) = (text(&report["id"]), format!("/v1/payments/{sale}/refunds"));
        assert_eq!(bank.read("/v1/reviews")["reviews"], json!([]));
        let [sita, meera, arjun] =
            [("sita", "support"), ("meera", "reviewer"), ("arjun", "reviewer")]
                .map(|(login, role)| member(bank, login, role));
        let opened = deed(&sita, &format!("/v1/calls/{id}/dispute"), json!({}), "No answer");
        let fields = ["id", "account", "complainant", "note"].map(|it| &opened["answer"][it]);
        assert_eq!(json!(fields), json!([id, his, hers, "Wet"]));
        let path = dispute(bank, &his, &sale);
        assert_eq!(path, format!("/v1/reviews/{id}/confirm"));
        assert_eq!(sita.post(&format!("/v1/calls/{id}/answer"), &json!({ "text": "No" })).0, 409);

        let rights = json!({ "name": "Core", "rights": ["manage", "take_payments", "pay_out"] });
        let key = bank.with_token(text(&bank.ok("/v1/keys", &rights)["secret"]));
        assert_eq!(confirm(&key, &path, None)["code"], "not-allowed");
        let stale = deed(&meera, &path, json!({}), "Rice was wet");
        assert_eq!(shop.move_by("a", &refunds, &json!({ "amount_minor": 300 })).0, 200);
        assert_eq!(agree(&arjun, &stale).1["problem"]["code"], "changed-meanwhile");
        let asked = deed(&meera, &path, json!({}), "The rest too");
        let effect = ["from", "to", "amount_minor"].map(|it| &asked["effects"][0][it]);
        assert_eq!((json!(effect), balance(bank, &hers)), (json!([his, hers, 700]), 4_300));
        bank.ok(&format!("/v1/accounts/{his}/pause"), &json!({}));
        let refund = agree(&arjun, &asked).1["answer"]["refund"].take();
        bank.ok(&format!("/v1/accounts/{his}/resume"), &json!({}));
        assert_eq!([&his, &hers].map(|it| balance(bank, it)), [0, 5_000]);
        let seen = asha.read(&format!("/v1/refunds/{}", text(&refund["id"])));
        assert!(text(&seen["reason"]).contains("dispute") && seen["refund_of"] == sale, "{seen}");

        bank.ok(&format!("/v1/accounts/{his}/fund"), &json!({ "amount_minor": 1_000 }));
        assert_eq!(
            shop.move_by("b", &refunds, &json!({ "amount_minor": 1 })).1["code"],
            "returned"
        );
        assert_eq!(confirm(bank, &path, None)["refund"], refund);
        assert_eq!(bank.post(&format!("/v1/reviews/{id}/clear"), &json!({})).0, 409);
        let calls = bank.read("/v1/calls?all=true");
        let [call] = &calls["calls"].as_array().unwrap()[..] else { panic!("{calls}") };
        assert_eq!([&call["status"], &call["dispute"]], ["answered", "confirmed"]);
        assert_eq!(balance(bank, &hers), 5_000);
        audited(bank);
    });
}

#[test]
fn dispute_refunds_only_what_a_payee_has_and_only_once() {
    at_a_bank(|bank, people| {
        let ([(shop, his), (_, hers)], sale) = online_sale(bank, &people);
        let against_her = dispute(bank, &hers, &sale);
        assert_eq!(confirm(bank, &against_her, Some(1))["code"], "returned");
        assert_eq!(confirm(bank, &against_her, None)["status"], "confirmed");
        let path = dispute(bank, &his, &sale);
        bank.withdraw(&his, 600);
        assert_eq!(confirm(bank, &path, None)["code"], "funds");
        assert_eq!(confirm(bank, &path, Some(1_001))["code"], "returned");
        assert_eq!(bank.post(&path, &json!({ "refund_minor": -1 })).0, 422);
        assert_eq!(bank.read("/v1/calls")["calls"][0]["dispute"], "open");

        let without_money =
            deed(&member(bank, "meera", "reviewer"), &path, json!({ "refund_minor": 0 }), "Later");
        assert_eq!(without_money["answer"]["status"], "confirmed");
        assert_eq!(confirm(bank, &path, None)["refund"], Value::Null);
        bank.ok(&path.replace("confirm", "clear"), &json!({}));
        assert!(bank.read("/v1/calls?all=true").to_string().contains("dismissed"));

        let second = dispute(bank, &his, &sale);
        let refund = confirm(bank, &second, Some(100))["refund"].take();
        assert_eq!(confirm(bank, &second, Some(200))["code"], "returned");
        assert_eq!(confirm(bank, &path, None)["refund"], refund);
        assert_eq!(balance(bank, &hers), 4_100);
        let of_refund = dispute(bank, &hers, text(&refund["id"]));
        assert_eq!(confirm(bank, &of_refund, None)["code"], "not-refundable");
        let rest = json!({ "amount_minor": 300 });
        let paid = shop.move_by("a", &format!("/v1/payments/{sale}/refunds"), &rest).1;
        assert_eq!(paid["returned_minor"], 400);
    });
}

#[test]
fn late_signed_refund_cannot_exceed_a_disputed_sale() {
    at_a_bank(|bank, _| {
        let ((mut shop, his), (mut asha, hers)) =
            (open(bank, "Ravi", 1, 900, 900), open(bank, "Asha", 2, 900, 900));
        let [first, second] = asha.pay_in_parts(&shop, [300, 200]);
        let early = shop.refund(&asha, second.id, 50, true);
        bank.submit(&[first.item, second.item, early.item]);
        let path = dispute(bank, &his, &second.id.to_string());
        assert_eq!(path, dispute(bank, &his, &first.id.to_string()));
        let refund = confirm(bank, &path, Some(350))["refund"].take();
        let late = [300, 100].map(|minor| shop.refund(&asha, first.id, minor, true).item);
        let outcomes =
            Vec::from_iter(bank.submit(&late).into_iter().map(|mut it| it["outcome"].take()));
        assert_eq!(outcomes, ["rejected_refund", "settled"]);
        // He has the rejected 300 back from his reserve.
        assert_eq!([&his, &hers].map(|it| balance(bank, it)), [450, 500]);
        assert_eq!(bank.read(&format!("/v1/payments/{}", first.id))["total_returned_minor"], 500);
        let seen = bank.read(&format!("/v1/refunds/{}", text(&refund["id"])));
        assert_eq!(
            [&seen["refund_of"], &seen["amount_minor"]],
            [&json!(first.id.to_string()), &json!(350)]
        );
        assert!(text(&seen["reason"]).contains("dispute"));
        audited(bank);
    });
}

#[test]
fn partly_paid_sale_keeps_its_refund_until_it_is_whole() {
    at_a_bank(|bank, _| {
        let ((shop, his), (mut asha, hers)) =
            (open(bank, "Ravi", 1, 900, 900), open(bank, "Asha", 2, 900, 900));
        let [first, second] = asha.pay_in_parts(&shop, [300, 200]);
        bank.submit(&[first.item]);
        let path = dispute(bank, &his, &first.id.to_string());
        let refused = confirm(bank, &path, None);
        assert_eq!(refused["code"], "not-refundable");
        assert!(text(&refused["detail"]).contains("up to 3.00 INR"), "{refused}");
        bank.submit(&[second.item]);
        assert_eq!(confirm(bank, &path, None)["refund"]["amount_minor"], 500);
        assert_eq!(balance(bank, &hers), 500);
    });
}

#[test]
fn dispute_counts_against_an_order_and_its_surplus() {
    at_a_bank(|bank, people| {
        let ([(shop, his), (online, _)], _) = online_sale(bank, &people);
        let (mut asha, hers) = open(bank, "Asha", 11, 2_000, 2_000);
        let sale = Sale::new(bank, &shop, "offline");
        let [paid, twice] = [0; 2].map(|_| sale.sign(&mut asha, 1_000));
        assert_eq!([sale.show(&[&paid]), sale.show(&[&twice])], ["paid", "paid"]);
        sale.expect("surplus_minor", 1_000);
        confirm(bank, &dispute(bank, &his, &twice.id.to_string()), None);
        assert_eq!(sale.expect("surplus_minor", 0)["refunded_minor"], 0);
        confirm(bank, &dispute(bank, &his, &paid.id.to_string()), Some(400));
        assert_eq!(sale.refund("a", &json!({}))["amount_minor"], 600);
        assert_eq!(balance(bank, &hers), 2_000);

        let sale = Sale::new(bank, &shop, "online");
        online.move_by("order", &format!("/v1/orders/{}/pay", sale.id), &json!({}));
        let order = sale.expect("status", "paid");
        let review = confirm(bank, &dispute(bank, &his, text(&order["payment"])), None);
        assert_eq!(review["refund"]["amount_minor"], 1_000, "{review}");
        sale.expect("status", "refunded");
        audited(bank);
    });
}

/// In the suite `postgres-api`, the decisions use different gateways.
#[test]
fn racing_decisions_refund_once_and_end_confirmed() {
    Setup::default().run_two(|[bank, other], [people, _]| {
        let ([(_, his), (buyer, hers)], online) = online_sale(bank, &people);
        for round in 0..8 {
            let (key, sale) = (format!("race-{round}"), json!({ "to": his, "amount_minor": 100 }));
            let paid = buyer.move_by(&key, "/v1/payments", &sale).1;
            let path = dispute(bank, &his, text(&paid["id"]));
            thread::scope(|scope| {
                scope.spawn(|| confirm(bank, &path, None));
                scope.spawn(|| other.post(&path.replace("confirm", "clear"), &json!({})));
            });
            let review = bank.read(path.trim_end_matches("/confirm"));
            assert_eq!((text(&review["status"]), balance(bank, &hers)), ("confirmed", 4_000));
        }
        let ((shop, shops), (mut asha, ashas)) =
            (open(bank, "Ravi", 1, 900, 900), open(bank, "Asha", 2, 900, 900));
        let offline = asha.pay(&shop, 500);
        bank.submit(&[offline.item]);
        for (payee, payer, sale) in [(his, hers, online), (shops, ashas, offline.id.to_string())] {
            let (path, before) = (&dispute(bank, &payee, &sale), balance(bank, &payer));
            thread::scope(|scope| {
                for (api, minor) in [(bank, 100), (other, 100), (bank, 101), (other, 102)] {
                    scope.spawn(move || confirm(api, path, Some(minor)));
                }
            });
            let review = bank.read(path.trim_end_matches("/confirm"));
            assert_eq!(review["status"], "confirmed");
            assert_eq!(review["refund"]["amount_minor"], balance(bank, &payer) - before);
        }
        audited(bank);
    });
}
