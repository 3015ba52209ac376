//! The 12-digit account number works wherever an account ID does.

use super::{deed, member};
use crate::command_line::{command, fails, json as run, new_bank, spawn};
use crate::counter::customer;
use crate::events::text;
use crate::gateway::{at_a_bank, balance};
use serde_json::json;

#[test]
fn account_number_works_in_routes_and_approval_totals() {
    at_a_bank(|bank, people| {
        let (asha, id) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (ravi, other) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let [number, his] = [&id, &other]
            .map(|it| text(&bank.read(&format!("/v1/accounts/{it}"))["number"]).to_owned());
        let pay = || {
            asha.move_by(
                "a",
                "/v1/payments",
                &json!({ "from": number, "to": his, "amount_minor": 5 }),
            )
            .0
        };
        assert_eq!((pay(), pay(), balance(bank, &other)), (200, 200, 5));
        ravi.ok("/v1/holds", &json!({ "reference": "5a".repeat(16), "to": his, "shares": [{ "from": number, "amount_minor": 7 }] }));

        let (rita, digits) = (member(bank, "rita", "reviewer"), number.replace(' ', ""));
        let fund = |it: &str| {
            deed(&rita, &format!("/v1/accounts/{it}/fund"), json!({ "amount_minor": 400_000 }), it)
                ["status"]
                .clone()
        };
        assert_eq!([fund(&number), fund(&id), fund(&digits)], ["done", "done", "waits"]);
        let cash = json!({ "kind": "withdraw", "account": number, "amount_minor": 400_000 });
        assert_eq!(deed(&rita, "/v1/operations", cash, "Cash")["status"], "waits");

        for (api, path) in [
            (bank, "/v1/accounts/@"),
            (bank, "/v1/accounts/@/details"),
            (bank, "/v1/accounts/@/statement"),
            (bank, "/v1/journal?account=@"),
            (bank, "/v1/holders?account=@"),
            (bank, "/v1/vouchers?account=@"),
            (bank, "/v1/change-requests?about=@"),
            (&asha, "/v1/orders?account=@"),
            (&asha, "/v1/accounts/@/payments"),
            (&asha, "/v1/statements/@/lines?account=@"),
        ] {
            let read = |account: &str| api.read(&path.replace('@', account));
            for separator in ["", "-", "%20", "%E2%80%93"] {
                assert_eq!(read(&number.replace(' ', separator)), read(&id), "{path}");
            }
        }
        assert_eq!(ravi.get(&format!("/v1/accounts/{digits}/payments")).0, 404);

        let code = |number: &str| bank.get(&format!("/v1/accounts/{number}")).1["code"].clone();
        assert_eq!(
            ["849599914980", "849599914981"].map(code),
            ["no-account", "bad-account-number"]
        );
        for twin in [0, 79_999_999_967].map(|it| u128::from_be_bytes([7; 16]) + it) {
            bank.ok(
                "/v1/accounts",
                &json!({ "name": "Twin", "currency": "INR", "reference": format!("{twin:032x}") }),
            );
        }
        assert_eq!(code("849599914980"), "ambiguous-account");
    });
}

#[test]
fn commands_accept_printed_account_number_and_output_fits_terminal() {
    let (_parent, dir) = new_bank();
    let _process = spawn(&dir);
    run(&dir, &["account", "open", "Asha", "--currency", "INR", "--reference", &"07".repeat(16)]);
    let deposit = "0d".repeat(16);
    for (line, expected) in [
        (&*format!("account fund 8495 9991 4980 5000 --reference {deposit}"), "8495 9991 4980"),
        ("operate withdraw 1000 --account 8495-9991-4980", "000.00"),
        ("books", "\nnostro "),
        ("books --by-account", "asset accounts\n  nostro "),
        (&*format!("account correct 849599914980 {deposit} 0"), "still owed"),
        ("account show ८४९५ ९९९१ ४९८०", "owes"),
        ("account statement 8495 9991 4980", &*deposit),
        ("risk flag 8495 9991 4980 Stolen", "Stolen"),
        ("risk reviews 849599914980", "Stolen"),
        ("voucher list 849599914980", ""),
        ("village 8495 9991 4980", "Asha"),
        ("risk rule large hold --above 2,000", "any payment, above 2000"),
        ("risk try large", "above 2000"),
        ("audit", "audit passed"),
        ("resume", "nothing to resume"),
    ] {
        let output = command(&dir, &Vec::from_iter(line.split(' '))).output().unwrap();
        let shown = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && shown.contains(expected), "{line}: {output:?}");
        assert!(shown.lines().all(|it| it.chars().count() <= 80), "{shown}");
    }
    fails(&dir, &["account", "show", "8495 9991 4981"], 2, "check all twelve digits");
}
