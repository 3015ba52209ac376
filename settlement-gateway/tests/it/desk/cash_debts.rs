//! Corrections of cash entries that exceed the account's balance and leave the customer in debt.

use super::tills::column;
use super::{deed, member};
use crate::counter::customer;
use crate::events::text;
use crate::gateway::{at_a_bank, audited, balance, until};
use serde_json::json;

#[test]
fn correcting_spent_deposit_creates_debt_to_collect_or_waive() {
    at_a_bank(|bank, people| {
        let (asha, hers) = customer(bank, &people, "Asha", "+91 98765 43210", 0);
        let (ravi, his) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let (tara, account) = (member(bank, "tara", "teller"), format!("/v1/accounts/{hers}"));
        deed(&tara, "/v1/tills", json!({ "currency": "INR", "float_minor": 0 }), "Morning");
        let of = &deed(&tara, &format!("{account}/fund"), json!({ "amount_minor": 5_000 }), "Cash")
            ["id"];
        asha.move_by("a", "/v1/payments", &json!({ "to": his, "amount_minor": 2_000 }));
        let correct = |minor: u64| {
            let body =
                json!({ "of": of, "corrected_minor": minor, "reference": format!("{minor:032x}") });
            bank.ok(&format!("{account}/correct"), &body)["owed_minor"].clone()
        };
        assert_eq!([4_000, 500, 500, 4_000].map(correct), [0, 1_500, 1_500, 1_500]);
        let reused =
            json!({ "of": of, "corrected_minor": 600, "reference": format!("{:032x}", 500) });
        assert_eq!(bank.post(&format!("{account}/correct"), &reused).1["code"], "reference-used");
        assert_eq!((balance(bank, &hers), &bank.read(&account)["owes_minor"]), (0, &json!(1_500)));
        assert_eq!(bank.read("/v1/tills")["tills"][0]["expected_minor"], 500);
        assert_eq!(bank.post(&format!("{account}/close"), &json!({})).0, 409);

        ravi.move_by("a", "/v1/payments", &json!({ "to": hers, "amount_minor": 600 }));
        until(bank, "/v1/cash-debts", |it| it["debts"][0]["owed_minor"] == 900);
        assert_eq!([1_400, 1_450].map(correct), [0, 0]);
        assert_eq!((balance(bank, &hers), &bank.read("/v1/cash-debts")["debts"]), (50, &json!([])));
        let receipt = bank.read(&format!("/v1/cash/{}", text(of)));
        assert_eq!(
            column(&receipt["corrections"], &["was_minor"]),
            json!([[5_000], [4_000], [500], [1_400]])
        );

        // Correcting a withdrawal that was entered too low also creates a debt.
        let of = "0c".repeat(16);
        bank.ok(
            "/v1/operations",
            &json!({ "kind": "withdraw", "account": hers, "amount_minor": 50, "reference": of }),
        );
        assert_eq!(
            bank.ok(&format!("{account}/correct"), &json!({ "of": of, "corrected_minor": 500 }))["owed_minor"],
            450
        );
        bank.ok(&format!("{account}/fund"), &json!({ "amount_minor": 1_000 }));
        until(bank, &account, |it| it["owes_minor"] == 0 && it["balance_minor"] == 550);
        audited(bank);
    });
}
