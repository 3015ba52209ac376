//! External payments and bookings in the trial balance, journal, posting file and daily totals.

use super::{Bank, FUNDS, at_bank, behave, path, reference, withdrawal};
use crate::desk::{agree, deed, member};
use crate::events::{all, text};
use crate::gateway::until;
use hundi_rails::simulator::Behaviour::{Fail, Normal};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// What is left of the deposit when it is charged back, and what the customer repays afterwards.
const LEFT: u64 = 40_000;
const REPAID: u64 = 25_000;
const CASH_OUT: u64 = FUNDS - 51_075 + 100_000 - LEFT;

/// Books a payout, a deposit that is spent and charged back, a failed payout and a top-up. Returns
/// the first two.
fn have_a_day(bank: &Bank) -> [Value; 2] {
    let (amina, provider) = (bank.customer(&["NGN"]), &bank.providers.flutterwave);
    let payout = amina.reaches(&amina.pay(&withdrawal(50_000), false), "succeeded");
    let deposit = amina.pay(&json!({ "type": "deposit", "amount_minor": 100_000 }), false);
    let deposit = until(&amina.api, &path(&deposit), |it| it["checkout_url"].is_string());
    provider.pay_checkout(reference(&deposit), None);
    bank.refresh_after(1, &deposit);
    amina.reaches(&deposit, "succeeded");
    behave(provider, Fail, Normal);
    amina.reaches(&amina.pay(&withdrawal(7_000), false), "failed");

    let account = &amina.accounts[0];
    let cash = json!({ "kind": "withdraw", "account": account, "amount_minor": CASH_OUT });
    bank.staff.ok("/v1/operations", &cash);
    let [rita, ravi] = ["rita", "ravi"].map(|login| member(&bank.staff, login, "admin"));
    let top_up = json!({
        "rail": "flutterwave", "type": "top_up", "currency": "NGN",
        "amount_minor": 700_000, "provider_reference": "FUND-1",
    });
    for (path, body) in [
        (format!("{}/steps", path(&deposit)), json!({ "type": "chargeback" })),
        ("/v1/rail-bookings".to_owned(), top_up),
    ] {
        let (_, agreed) = agree(&ravi, &deed(&rita, &path, body, "See statement"));
        assert_eq!(agreed["status"], "done", "{agreed}");
    }
    bank.staff.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": REPAID }));
    until(&bank.staff, "/v1/receivables", |it| {
        it["receivables"][0]["owed_minor"] == 100_000 - LEFT - REPAID
    });
    [payout, deposit]
}

#[test]
fn reports_name_providers_and_agree_with_each_other() {
    at_bank(|bank| {
        let [payout, deposit] = have_a_day(bank);
        bank.customer(&["USD"]);
        let today = text(&bank.staff.read("/v1/days")["today"]).to_owned();
        let file = bank.staff.download(&format!("/v1/postings/{today}.csv?currency=NGN"));
        let file = String::from_utf8(file).unwrap();
        assert!(
            file.starts_with("date,account,debit,credit,text,reference,currency\r\n"),
            "{file}"
        );
        let rows: Vec<Vec<&str>> = file.lines().skip(1).map(|it| it.split(',').collect()).collect();
        for payment in [&payout, &deposit] {
            for row in &rows {
                assert_eq!(
                    row[4].ends_with(reference(payment)),
                    payment["id"] == row[5],
                    "{row:?}"
                );
            }
        }

        // The file adds up to the trial balance, now and as of a later time.
        let mut sums = BTreeMap::<&str, i64>::new();
        for row in &rows {
            let minor = |at: usize| row[at].replace('.', "").parse::<i64>().unwrap_or(0);
            let account = if row[1].starts_with("customer:") { "customer" } else { row[1] };
            *sums.entry(account).or_default() += minor(3) - minor(2);
        }
        assert_eq!(
            ["held", "house:external_payments", "fee_income", "customer_receivable"]
                .map(|it| sums[it]),
            [0, 0, 1_075, -35_000]
        );
        sums.retain(|_, minor| *minor != 0);
        for query in ["", "?at=9999999999"] {
            let books = bank.staff.read(&format!("/v1/books{query}"));
            let lines = books["lines"]["NGN"].as_array().unwrap();
            let signed = |it: &Value| {
                it["credit_minor"].as_i64().unwrap() - it["debit_minor"].as_i64().unwrap()
            };
            let lines = lines.iter().map(|it| (text(&it["account"]), signed(it)));
            assert_eq!(BTreeMap::from_iter(lines.filter(|it| it.1 != 0)), sums);
            assert_eq!(
                books["currencies"]["NGN"]["accounts"]["provider"],
                sums["provider:flutterwave"]
            );
        }

        let [payout, deposit] =
            [&payout, &deposit].map(|it| format!("flutterwave {}", reference(it)));
        let by_staff = "See statement - by rita";
        for (account, expected) in [
            ("held", format!("Payout - Held - Amina Bello to ADA OKAFOR - {payout}")),
            ("held", format!("Payout - Amina Bello - {payout}")),
            ("provider:flutterwave", format!("Payout - Amina Bello - {payout}")),
            (
                "provider_charges:flutterwave",
                format!("Payout - Provider's charge - Amina Bello - {payout}"),
            ),
            ("fee_income", format!("Deposit - Fee - Amina Bello - {deposit}")),
            (
                "customer_receivable",
                format!("Chargeback - Deposit - Receivable - Amina Bello - {by_staff} - {deposit}"),
            ),
            (
                "customer_receivable",
                format!("Recovery - Deposit - Receivable - Amina Bello - {deposit}"),
            ),
            ("nostro", format!("Top-up - {by_staff} - flutterwave FUND-1")),
        ] {
            assert!(
                rows.iter().any(|it| it[1] == account && it[4] == expected),
                "{expected}: {file}"
            );
        }

        // The top-up is not cash, the chargeback is a refund, and the recovery is nothing.
        let day = bank.staff.read(&format!("/v1/days/{today}"));
        let figures = json!({
            "payments": 0, "paid_minor": 0, "refunds": 1, "refunded_minor": 100_000,
            "in_minor": FUNDS + REPAID, "out_minor": CASH_OUT,
            "transfers": 2, "transferred_minor": 151_075,
        });
        assert_eq!((&day["currencies"]["NGN"], &day["active"]), (&figures, &json!(1)));
        for (kind, minor) in [("refund", 100_000), ("online", 151_075), ("cash_out", CASH_OUT)] {
            let journal = bank.staff.read(&format!("/v1/journal?kind={kind}"));
            assert_eq!(journal["totals"][0]["sum_minor"], minor, "{journal}");
        }
        let line = &bank.staff.read("/v1/journal?by=rita&kind=clearing")["lines"][0];
        assert_eq!(
            (&line["from"], &line["external"]["title"]),
            (&json!({ "book": "provider" }), &json!("Top-up"))
        );

        // Every account in the feed is one that a program can read.
        let events = all(&bank.staff, "0", 100);
        let accounts = events.iter().filter_map(|it| it["accounts"].as_array()).flatten();
        for account in BTreeSet::from_iter(accounts.map(text)) {
            bank.staff.read(&format!("/v1/accounts/{account}"));
        }
    });
}
