//! Offline payments that reach the bank after their claim deadline.

use crate::client::Api;
use crate::desk::{agree, deed, member};
use crate::gateway::{DAY, Setup, advance, audited, balance, open, until};
use serde_json::{Value, json};

fn at_a_bank(late_days: &str, test: fn(&Api)) {
    Setup::with_settings(&[("late_payment_days", late_days)]).run(|bank, _| test(bank));
}

pub fn column(list: &Value, field: &str) -> Value {
    list.as_array().unwrap().iter().map(|it| it[field].clone()).collect()
}

#[test]
fn short_account_owes_a_late_payment_until_money_arrives() {
    at_a_bank("120", |bank| {
        let (mut asha, hers) = open(bank, "Asha", 1, 1_000, 1_000);
        let (ravi, his) = open(bank, "Ravi", 2, 1, 1);
        let sales = [100, 600].map(|minor| asha.pay(&ravi, minor));
        advance(bank, 110 * DAY);
        bank.withdraw(&hers, 650);
        let verdicts = json!(bank.submit(&sales.each_ref().map(|it| it.item.clone())));
        assert_eq!(column(&verdicts, "outcome"), json!(["settled", "contested"]));
        assert_eq!([balance(bank, &hers), balance(bank, &his)], [0, 351]);

        let (account, id) = (format!("/v1/accounts/{hers}"), sales[1].id.to_string());
        let debt = bank.read(&format!("/v1/debts/{id}"));
        let shown = ["status", "owed_minor", "name", "payee_name"].map(|it| &debt[it]);
        assert_eq!(json!(shown), json!(["collecting", 350, "Asha", "Ravi"]));
        assert_eq!(bank.read(&format!("/v1/debts?account={his}"))["debts"], json!([debt]));
        assert_eq!(bank.read(&account)["owes_minor"], 350);
        assert_eq!(bank.post(&format!("{account}/close"), &json!({})).0, 409);
        assert_eq!(bank.post("/v1/debts/deny", &json!({ "entries": [id] })).0, 409);

        bank.ok(&format!("{account}/fund"), &json!({ "amount_minor": 500 }));
        assert_eq!([balance(bank, &hers), balance(bank, &his)], [150, 701]);
        assert_eq!(bank.get(&format!("/v1/debts/{id}")).0, 404);
        let payments = &bank.read(&format!("/v1/accounts/{his}/payments"))["payments"];
        assert_eq!(column(payments, "amount_minor"), json!([600, 100]), "no instalment is listed");
        let days = column(&bank.read("/v1/days")["days"], "currencies");
        let total = |name: &str| -> u64 {
            days.as_array().unwrap().iter().filter_map(|it| it["INR"][name].as_u64()).sum()
        };
        assert_eq!(["payments", "paid_minor", "transfers"].map(total), [2, 700, 0]);
        until(bank, "/v1/events", |page| {
            let events = page["events"].as_array().unwrap().iter();
            let to_both = events.filter(|it| it["id"] == id && it["accounts"][1].is_string());
            to_both.map(|it| &it["type"]).eq(["payment.contested", "payment.settled"])
        });
        audited(bank);
    });
}

#[test]
fn held_payments_are_decided_once_by_two_people() {
    at_a_bank("90", |bank| {
        let (mut asha, hers) = open(bank, "Asha", 1, 1_000, 1_000);
        let (ravi, his) = open(bank, "Ravi", 2, 1, 1);
        let sales = [100, 20, 3].map(|minor| asha.pay(&ravi, minor));
        let ids = sales.each_ref().map(|it| it.id.to_string());
        advance(bank, 110 * DAY);
        bank.submit(&sales.map(|it| it.item));
        let first = bank.read("/v1/debts?status=held&limit=2");
        assert_eq!(column(&first["debts"], "hold_reason"), json!(["overdue", "overdue"]));
        let rest = bank.read(&format!("/v1/debts?after={}", first["next"].as_str().unwrap()));
        assert_eq!(column(&rest["debts"], "id"), json!(ids[2..]));

        let [maker, checker] = ["mira", "chandu"].map(|login| member(bank, login, "reviewer"));
        let charged = json!({ "entries": ids[..2] });
        let request = deed(&maker, "/v1/debts/charge", charged.clone(), "The road was closed");
        assert_eq!(balance(bank, &his), 1);
        assert_eq!(agree(&checker, &request).0, 200);
        bank.ok("/v1/debts/charge", &charged);
        for (entries, status) in [(json!(ids), 409), (json!([]), 400), (json!(["1"]), 400)] {
            assert_eq!(bank.post("/v1/debts/deny", &json!({ "entries": entries })).0, status);
        }
        assert_eq!(bank.read("/v1/debts")["debts"], rest["debts"], "a refusal decides nothing");
        bank.ok("/v1/debts/deny", &json!({ "entries": ids[2..] }));
        assert_eq!(bank.read(&format!("/v1/entries/{}", ids[2]))["outcome"], "rejected_late");
        assert_eq!(bank.read("/v1/debts?status=rejected")["debts"], json!([]));
        assert_eq!([balance(bank, &hers), balance(bank, &his)], [880, 121]);
        audited(bank);
    });
}

#[test]
fn refunds_are_decided_with_their_held_payment() {
    at_a_bank("90", |bank| {
        let (mut asha, hers) = open(bank, "Asha", 1, 1_000, 1_000);
        let (mut ravi, his) = open(bank, "Ravi", 2, 100, 100);
        let sales = [300, 200].map(|minor| asha.pay(&ravi, minor));
        let ids = sales.each_ref().map(|it| it.id.to_string());
        let refunds = [(0, 30, true), (0, 40, false), (1, 50, false)]
            .map(|(sale, minor, spends)| ravi.refund(&asha, sales[sale].id, minor, spends));
        advance(bank, 110 * DAY);
        bank.submit(&Vec::from_iter(sales.into_iter().chain(refunds).map(|it| it.item)));
        let debts = &bank.read("/v1/debts?status=held")["debts"];
        assert_eq!(column(debts, "owed_minor"), json!([300, 200, 30, 40, 50]));
        assert_eq!(column(debts, "refund_of"), json!([null, null, ids[0], ids[0], ids[1]]));
        assert_eq!(bank.read(&format!("/v1/accounts/{his}"))["owes_minor"], 120);
        bank.ok("/v1/debts/charge", &json!({ "entries": ids[..1] }));
        bank.ok("/v1/debts/deny", &json!({ "entries": ids[1..] }));
        assert_eq!(bank.read("/v1/debts")["debts"], json!([]));
        assert_eq!([balance(bank, &hers), balance(bank, &his)], [770, 330]);
        audited(bank);
    });
}
