//! Whole sales in the staff's lists, counters, statements and approvals.

mod random;

use crate::client::Api;
use crate::covers::provision;
use crate::desk::{agree, deed, member};
use crate::gateway::{DAY, advance, at_a_bank, balance, open};
use crate::late_payments::column;
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;
use hundi_people::Made;
use serde_json::{Value, json};

fn submit(bank: &Api, parts: &[Made]) {
    bank.submit(&Vec::from_iter(parts.iter().map(|it| it.item.clone())));
}

/// Lists a change request's effects as kinds, parties and amounts.
fn effects(request: &Value) -> Vec<String> {
    let line = |it: &Value| {
        let party = |side: &str| {
            it[format!("{side}_name")].as_str().or(it[side].as_str()).unwrap().to_owned()
        };
        format!(
            "{} {} {} {}",
            it["type"].as_str().unwrap(),
            party("from"),
            party("to"),
            it["amount_minor"]
        )
    };
    request["effects"].as_array().unwrap().iter().map(line).collect()
}

#[test]
fn sale_in_parts_is_found_counted_and_stated_once() {
    at_a_bank(|bank, _| {
        let (mut asha, _) = open(bank, "Asha", 1, 1_000, 1_000);
        let (mut ravi, his) = open(bank, "Ravi", 2, 100, 100);
        let sales = [asha.pay_in_parts(&ravi, [200, 100]).to_vec(), vec![asha.pay(&ravi, 40)]];
        submit(bank, &sales.concat());
        submit(bank, &[ravi.refund(&asha, sales[0][1].id, 30, false)]);
        let id = sales[0][0].id.to_string();

        let found = |query: &str| {
            bank.read(&format!("/v1/accounts/{his}/payments?{query}"))["payments"].take()
        };
        assert_eq!(column(&found("whole=true"), "amount_minor"), json!([30, 40, 300]));
        assert_eq!(column(&found("whole=true&amount_minor=300"), "id"), json!([id]));
        assert_eq!(found("whole=true&amount_minor=200"), json!([]));
        assert_eq!(column(&found("amount_minor=300"), "amount_minor"), json!([100, 200]));

        let days = bank.read("/v1/days");
        let today = days["days"].as_array().unwrap().last().unwrap();
        let figures =
            ["payments", "paid_minor", "refunds"].map(|it| &today["currencies"]["INR"][it]);
        assert_eq!(json!(figures), json!([2, 340, 1]));
        let day = today["date"].as_str().unwrap();
        let lines = &bank.read(&format!("/v1/accounts/{his}/statements/{day}.json"))["accounts"][0]
            ["lines"];
        assert_eq!(column(lines, "change_minor"), json!([100, 300, 40, -30]));
        assert_eq!(column(lines, "payment_id"), json!([null, id, sales[1][0].id.to_string(), id]));
        assert_eq!(column(lines, "refund_of"), json!([null, null, null, id]));
    });
}

#[test]
fn approval_does_what_its_checker_saw_or_nothing() {
    at_a_bank(|bank, _| {
        let (mut asha, hers) = open(bank, "Asha", 1, 1_000, 1_000);
        let (ravi, his) = open(bank, "Ravi", 2, 1, 1);
        let parts = asha.pay_in_parts(&ravi, [500, 10]);
        advance(bank, 110 * DAY);
        let [maker, checker] = ["mira", "chandu"].map(|login| member(bank, login, "reviewer"));
        let ask = |reason| {
            deed(
                &maker,
                "/v1/debts/charge",
                json!({ "entries": [parts[1].id.to_string()] }),
                reason,
            )
        };
        submit(bank, &parts[1..]);
        let early = ask("She confirmed it");
        assert_eq!(effects(&early), ["collect Asha Ravi 10"]);
        submit(bank, &parts[..1]);
        assert_eq!(agree(&checker, &early).1["problem"]["code"], "changed-meanwhile");
        assert_eq!(balance(bank, &his), 1);

        let queue = &bank.read("/v1/debts")["debts"];
        let shown = ["id", "amount_minor", "owed_minor", "actions"].map(|it| column(queue, it));
        assert_eq!(
            json!(shown),
            json!([[parts[0].id.to_string()], [510], [510], [["charge", "deny"]]])
        );
        provision(bank, 510);
        assert_eq!(
            bank.read("/v1/debts")["debts"][0]["actions"],
            json!(["charge", "pay", "deny", "write-off"])
        );
        let again = ask("She confirmed it");
        assert!(again["id"] != early["id"] && again["second"].is_null(), "{again}");
        let decided = agree(&checker, &again).1;
        assert_eq!(
            (effects(&decided), &decided["status"]),
            (vec!["collect Asha Ravi 510".to_owned()], &json!("done"))
        );
        assert_eq!([balance(bank, &hers), balance(bank, &his)], [490, 511]);
    });
}

#[test]
fn refused_sale_is_a_debt_that_blocks_closing() {
    at_a_bank(|bank, _| {
        let (mut asha, _) = open(bank, "Asha", 1, 1_000, 1_000);
        let (ravi, his) = open(bank, "Ravi", 2, 1, 1);
        let parts = asha.pay_in_parts(&ravi, [200, 100]);
        submit(bank, &parts);
        bank.withdraw(&his, 300);
        bank.submit(&Vec::from_iter(parts.iter().map(|it| ravi.receipt(it, RefusedDeclined))));
        let queue = &bank.read("/v1/debts")["debts"];
        let shown =
            ["cause", "name", "payee_name", "owed_minor", "actions"].map(|it| column(queue, it));
        assert_eq!(json!(shown), json!([["refused_sale"], ["Ravi"], ["Asha"], [300], [[]]]));
        let listed = bank.read(&format!("/v1/accounts/{his}/payments?whole=true"));
        assert_eq!(column(&listed["payments"], "standing"), json!(["owed_back"]));
        assert_eq!(bank.post(&format!("/v1/accounts/{his}/close"), &json!({})).0, 409);
        bank.ok(&format!("/v1/accounts/{his}/fund"), &json!({ "amount_minor": 305 }));
        assert_eq!((balance(bank, &his), &bank.read("/v1/debts")["debts"]), (5, &json!([])));
    });
}
