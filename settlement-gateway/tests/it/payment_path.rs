//! Every way of moving money passes the same checks, and reports show the real payer and payee.

use crate::client::Api;
use crate::counter::customer;
use crate::desk::{deed, member};
use crate::events::text;
use crate::gateway::{at_a_bank, balance};
use serde_json::{Value, json};

/// Makes a payment that a risk rule holds for review, and returns the review's API path.
fn held(bank: &Api, payer: &Api, to: &str, minor: u64) -> String {
    bank.ok("/v1/risk/rule", &json!({ "rule": "new_payee", "action": "hold", "above": 0 }));
    let (status, paid) = payer.move_by(
        &minor.to_string(),
        "/v1/payments",
        &json!({ "to": to, "amount_minor": minor, "may_wait": true }),
    );
    assert_eq!(status, 202, "{paid}");
    format!("/v1/reviews/{}", text(&paid["id"]))
}

#[test]
fn pause_blocks_new_debits_but_not_retries_or_issued_vouchers() {
    at_a_bank(|bank, people| {
        let (asha, hers) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (ravi, his) = customer(bank, &people, "Ravi", "+91 98765 43211", 100);
        let received =
            ravi.move_by("a", "/v1/payments", &json!({ "to": hers, "amount_minor": 100 })).1;
        let voucher = asha.move_by("a", "/v1/vouchers", &json!({ "amount_minor": 500 })).1;
        let shares = json!([{ "from": hers, "amount_minor": 5 }]);
        let bill = asha
            .ok("/v1/holds", &json!({ "reference": "b".repeat(32), "to": his, "shares": shares }));
        let review = held(bank, &asha, &his, 700);
        let cash = json!({ "kind": "withdraw", "account": hers, "amount_minor": 900, "reference": "c".repeat(32) });
        bank.ok("/v1/operations", &cash);
        let debits = [
            (&asha, "/v1/payments".to_owned(), json!({ "to": his, "amount_minor": 5 })),
            (&asha, "/v1/vouchers".to_owned(), json!({ "amount_minor": 500 })),
            (&asha, format!("/v1/payments/{}/refunds", text(&received["id"])), json!({})),
            (
                &asha,
                format!("/v1/requests/{}/accept", text(&bill["shares"][0]["request"])),
                json!({}),
            ),
            (bank, format!("{review}/clear"), json!({})),
            (
                bank,
                "/v1/vouchers".to_owned(),
                json!({ "account": hers, "count": 1, "each_minor": 5 }),
            ),
            (
                bank,
                "/v1/operations".to_owned(),
                json!({ "kind": "withdraw", "account": hers, "amount_minor": 5 }),
            ),
            (
                bank,
                "/v1/operations".to_owned(),
                json!({ "kind": "transfer", "account": hers, "to": his, "amount_minor": 5 }),
            ),
        ];
        let all_refused = |code: &str| {
            for (who, path, body) in &debits {
                assert_eq!(who.move_by("new", path, body).1["code"], code, "{path} {body}");
            }
            bank.ok("/v1/operations", &cash);
        };
        for way in ["online", "refunds", "transfers", "cash_out"] {
            bank.ok(
                "/v1/switches/off",
                &json!({ "way": way, "group": "everybody", "notice": "Soon" }),
            );
        }
        all_refused("switched-off");
        bank.ok(&format!("/v1/accounts/{hers}/pause"), &json!({}));
        all_refused("paused");
        ravi.ok("/v1/vouchers/take", &json!({ "code": voucher["vouchers"][0]["code"] }));
        assert_eq!([balance(bank, &hers), balance(bank, &his)], [8_000, 500]);
    });
}

#[test]
fn reports_show_real_parties_and_count_holds_only_when_paid() {
    at_a_bank(|bank, people| {
        let (asha, hers) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (_, shop) = customer(bank, &people, "Shop", "+91 98765 43211", 0);
        let (rita, sam) = (member(bank, "rita", "reviewer"), member(bank, "sam", "teller"));
        let sheet = &deed(
            &rita,
            "/v1/vouchers",
            json!({ "account": hers, "count": 3, "each_minor": 400 }),
            "Relief",
        )["answer"]["sheet"];
        let printed = rita.ok(&format!("/v1/vouchers/{sheet}/print"), &json!({}));
        sam.ok(
            "/v1/vouchers/take",
            &json!({ "account": shop, "code": printed["vouchers"][0]["short_code"] }),
        );
        for (verb, minor) in [("confirm", 3_000), ("clear", 2_000)] {
            assert_eq!(
                deed(
                    &rita,
                    &format!("{}/{verb}", held(bank, &asha, &shop, minor)),
                    json!({}),
                    "Checked"
                )["status"],
                "done"
            );
        }
        let days = bank.read("/v1/days")["days"].as_array().unwrap().clone();
        let dates = || days.iter().map(|it| text(&it["date"]));
        let journal = bank.read(&format!(
            "/v1/journal?days={}_{}",
            dates().min().unwrap(),
            dates().max().unwrap()
        ));
        let by_staff =
            journal["lines"].as_array().unwrap().iter().filter(|it| it["by"].is_string());
        let lines: Value = by_staff
            .map(|it| json!([it["amount_minor"], it["from"]["name"], it["to"]["name"], it["by"]]))
            .collect();
        let issued = json!([1_200, "Asha", format!("Voucher {sheet}"), "rita"]);
        assert_eq!(
            lines,
            json!([
                [2_000, "Asha", "Shop", "rita"],
                [3_000, "Asha", "Asha", "rita"],
                [400, "Asha", "Shop", "sam"],
                issued
            ])
        );
        let total = |name: &str| {
            days.iter().filter_map(|it| it["currencies"]["INR"][name].as_u64()).sum::<u64>()
        };
        assert_eq!([total("transferred_minor"), total("refunded_minor")], [2_400, 0]);
        assert_eq!(
            bank.read("/v1/books")["currencies"]["INR"]["accounts"],
            json!({ "customer": 9_200, "held": 800, "nostro": -10_000 })
        );
    });
}

#[test]
fn closing_payee_account_refunds_shared_bill_contributions() {
    at_a_bank(|bank, people| {
        let (asha, hers) = customer(bank, &people, "Asha", "+91 98765 43210", 100);
        let (_, shop) = customer(bank, &people, "Shop", "+91 98765 43211", 0);
        let share = json!({ "from": hers, "amount_minor": 40 });
        let bill = asha.ok(
            "/v1/holds",
            &json!({ "reference": "b".repeat(32), "to": shop, "shares": [share, share] }),
        );
        asha.ok(
            &format!("/v1/requests/{}/accept", text(&bill["shares"][0]["request"])),
            &json!({}),
        );
        bank.ok(&format!("/v1/accounts/{shop}/close"), &json!({}));
        assert_eq!(balance(bank, &hers), 100);
    });
}
