//! A payment between two banks has one ID, a record and events at both, and can be refunded.

use super::{Bank, MEMBER, next_day, sync, with_banks};
use crate::events::text;
use crate::gateway::{keep_in_directory, until};
use crate::payments::{announced, rows, sales, story, totals};
use crate::policy::new_key;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};
use hundi_people::Made;
use serde_json::{Value, json};

impl Bank {
    fn story(&self, id: &str) -> Value {
        story(&self.staff, &self.customer, id)
    }

    fn returned_minor(&self, id: &str) -> Value {
        self.customer.api.read(&format!("/v1/payments/{id}"))["returned_minor"].take()
    }

    /// Returns the ID, payment and amount of each refund.
    fn refunds(&self) -> Value {
        let all = self.customer.api.read("/v1/refunds");
        let all = all["refunds"].as_array().unwrap().iter();
        all.map(|it| json!([it["refund_id"], it["payment_id"], it["amount_minor"]])).collect()
    }

    fn refund(&self, key: &str, id: &str, minor: u64) -> (u16, Value) {
        let path = format!("/v1/payments/{id}/refunds");
        self.customer.api.move_by(key, &path, &json!({ "amount_minor": minor }))
    }

    /// Settles entries that the customer of `to` has accepted.
    fn settle(&self, to: &Self, entries: &[&Made]) {
        let items = entries.iter().flat_map(|it| [it.item.clone(), to.phone.receipt(it, Accepted)]);
        self.staff.submit(&Vec::from_iter(items));
    }
}

#[test]
fn offline_refund_from_another_bank_is_not_a_sale() {
    with_banks(MEMBER, |one, two| {
        let paid = one.phone.pay(&two.phone, 1_200);
        let id = paid.id.to_string();
        one.settle(two, &[&paid]);
        sync(one, two);
        let (refund, sale) =
            (two.phone.refund(&one.phone, paid.id, 200, true), two.phone.pay(&one.phone, 30));
        two.settle(one, &[&refund, &sale]);
        sync(one, two);

        for bank in [&*one, &*two] {
            assert_eq!(bank.story(&id), json!(["succeeded", null, 1_200, 1_200, 0, 0]));
            assert_eq!(bank.returned_minor(&id), 200);
            assert_eq!(bank.refunds(), json!([[refund.id.to_string(), id, 200]]));
        }
        assert_eq!([totals(&one.customer), totals(&two.customer)], [[30, 1_000], [1_000, 30]]);
        let sold = sales(&one.staff, &one.customer);
        assert_eq!(json!([sold.len(), sold[0]["payment_id"]]), json!([1, sale.id.to_string()]));
        assert_eq!(announced(&two.customer)[..2], ["payment.pending", "payment.settled"]);
        assert!(announced(&one.customer).contains(&"refund.settled".to_owned()));
        let lines = one.customer.api.read("/v1/statements/combined/lines");
        let [first, second] = [0, 1].map(|at| text(&lines["lines"][at]["line"]["id"]));
        assert!(
            first != second && first.starts_with("0002") && second.starts_with("0002"),
            "{lines}"
        );
    });
}

#[test]
fn parts_above_the_cap_are_one_pending_payment_until_the_banks_settle() {
    with_banks(MEMBER, |one, two| {
        let [first, second] = one.phone.pay_in_parts(&two.phone, [40_000, 500]);
        let id = first.id.to_string();
        one.settle(two, &[&first, &second]);
        sync(one, two);
        assert_eq!(one.story(&id), json!(["succeeded", null, 40_500, 40_500, 0, 0]));
        assert_eq!(two.story(&id)[1], "interbank");
        assert_eq!((&two.story(&id)[2], two.gain()), (&json!(40_500), 0));

        next_day(one, two);
        assert_eq!(two.confirm("HUNDI-1-2-2-INR", 40_500, "IN 1").0, 200);
        sync(one, two);
        assert_eq!(two.story(&id), one.story(&id));
        assert_eq!(
            rows(&two.staff, &two.customer.accounts[0]).len(),
            2,
            "each part is listed once"
        );
    });
}

#[test]
fn sale_refused_after_its_clearing_returns_from_the_other_bank() {
    with_banks(MEMBER, |one, two| {
        let parts = one.phone.pay_in_parts(&two.phone, [1_000, 200]);
        one.staff.submit(&parts.each_ref().map(|it| it.item.clone()));
        next_day(one, two);
        assert_eq!(two.gain(), 1_200);
        one.staff.submit(&parts.each_ref().map(|it| two.phone.receipt(it, RefusedDeclined)));
        assert_eq!(one.staff.read("/v1/debts")["debts"][0]["owed_minor"], 1_200);
        let [hers, his] =
            [&*one, &*two].map(|it| format!("/v1/accounts/{}", it.customer.accounts[0]));
        assert_eq!(one.customer.api.read(&hers)["late_due_minor"], 1_200);
        // He has emptied his account, so the sale cannot return at once.
        let all = two.customer.api.read(&his)["balance_minor"].take();
        let withdraw =
            json!({ "kind": "withdraw", "account": two.customer.accounts[0], "amount_minor": all });
        two.staff.ok("/v1/operations", &withdraw);
        sync(one, two);
        let listed = two.customer.api.read(&format!("{his}/payments?whole=true"));
        let mut listed = listed["payments"].as_array().unwrap().iter();
        assert_eq!(listed.find(|it| it["method"] == "offline").unwrap()["standing"], "owed_back");
        two.staff.ok(&format!("{his}/fund"), &json!({ "amount_minor": all }));
        for _ in 0..2 {
            sync(one, two);
        }
        assert_eq!([one.gain(), two.gain()], [1_200, 0], "her reserve had paid the sale");
        assert_eq!([totals(&one.customer), totals(&two.customer)], [[0, 0]; 2]);
        for bank in [&*one, &*two] {
            let sale = bank.customer.api.read(&format!("/v1/payments/{}", parts[0].id));
            assert_eq!(sale["total_returned_minor"], 1_200, "{sale}");
            assert_eq!(bank.staff.read("/v1/debts")["debts"], json!([]));
        }
    });
}

#[test]
fn refund_of_somebody_elses_payment_is_a_sale() {
    with_banks(MEMBER, |one, two| {
        let own = two.phone.pay(&one.phone, 500);
        let refund = two.phone.refund(&one.phone, own.id, 100, true);
        two.settle(one, &[&own, &refund]);
        sync(one, two);
        assert_eq!((totals(&one.customer), one.refunds()), ([600, 0], json!([])));
    });
}

#[test]
fn online_payment_is_refunded_once_and_at_most_in_full() {
    with_banks(MEMBER, |one, two| {
        let paid = one.pay_online(&two.payee(1_000));
        let id = text(&paid["id"]);
        assert_eq!(
            [one.story(id), two.story(id)],
            [(); 2].map(|()| json!(["succeeded", null, 1_000, 1_000, 0, 0]))
        );
        assert_eq!(
            rows(&two.customer.api, &two.customer.accounts[0])[0]["other_name"],
            "Saraswati"
        );
        assert_eq!(sales(&two.staff, &two.customer)[0]["payment_id"], id);

        one.wire.lock().unwrap().loses_replies = vec!["pay"];
        let key = new_key();
        let (status, refunded) = two.refund(&key, id, 300);
        assert_eq!(status, 200, "{refunded}");
        assert_eq!(two.refund(&key, id, 300).1["refund_id"], refunded["refund_id"]);
        let refund = format!("/v1/refunds/{}", text(&refunded["refund_id"]));
        until(&two.customer.api, &refund, |it| it["status"] == "succeeded");
        one.wire.lock().unwrap().loses_replies.clear();
        assert_eq!(two.refund(&new_key(), id, 701).0, 409);

        sync(one, two);
        assert_eq!([one.gain(), two.gain()], [-700, 700]);
        assert_eq!([totals(&one.customer), totals(&two.customer)], [[0, 700], [700, 0]]);
        for bank in [&*one, &*two] {
            assert_eq!(bank.returned_minor(id), 300);
            assert_eq!(bank.refunds(), json!([[refunded["refund_id"], id, 300]]));
            assert_eq!(bank.customer.api.read(&refund)["status"], "succeeded");
            assert_eq!(
                announced(&bank.customer).iter().filter(|it| *it == "refund.settled").count(),
                1
            );
            assert_eq!(bank.reconcile(), json!([]));
        }
        assert_eq!(one.refund(&new_key(), text(&refunded["refund_id"]), 1).0, 409);
    });
}

#[test]
#[ignore = "long: rebuilds a bank"]
fn refunds_return_as_refunds_after_a_rebuild() {
    keep_in_directory();
    with_banks(MEMBER, |one, two| {
        let (offline, online) =
            (one.phone.pay(&two.phone, 1_200), one.pay_online(&two.payee(1_000)));
        one.settle(two, &[&offline]);
        sync(one, two);
        one.back_up();
        let refund = two.phone.refund(&one.phone, offline.id, 200, true);
        two.settle(one, &[&refund]);
        let refunded = two.refund(&new_key(), text(&online["id"]), 300).1;
        until(&two.customer.api, &format!("/v1/refunds/{}", text(&refunded["refund_id"])), |it| {
            it["status"] == "succeeded"
        });
        sync(one, two);
        one.rebuild();
        assert_eq!(two.reconcile(), json!([]));
        sync(one, two);
        assert_eq!((one.gain(), totals(&one.customer)), (-500, [0, 1_700]));
    });
}
