//! The books of external payments: steps and bookings by staff, and a wrong clock.

use super::seeded::site::{Loss, Site};
use super::{Customer, FUNDS, at_bank, path, reference, withdrawal};
use crate::client::Api;
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::gateway::{DAY, advance, midday_zone, set_trusted_skew, until};
use crate::policy::new_key;
use hundi_gateway_types::base::clock::Clock;
use hundi_rails::simulator::Simulator;
use hundi_rails::{Money, Status};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// What Flutterwave keeps of a deposit of 1,000 NGN, for which the payer is charged 1,014 NGN.
pub const DEPOSIT_CHARGE: i64 = 1_527;

/// Debit balances in minor units, by currency and account. None is zero.
pub type Balances = BTreeMap<(String, String), i64>;

pub fn trial_balance(staff: &Api) -> Balances {
    let mut all = Balances::new();
    for (currency, lines) in staff.read("/v1/books")["lines"].as_object().unwrap() {
        for line in lines.as_array().unwrap() {
            let [debit, credit] =
                ["debit_minor", "credit_minor"].map(|it| line[it].as_i64().unwrap());
            all.insert((currency.clone(), text(&line["account"]).to_owned()), debit - credit);
        }
    }
    all.retain(|_, minor| *minor != 0);
    all
}

/// Returns the balances of these lines of the trial balance. A credit is negative.
pub fn debits<const N: usize>(staff: &Api, currency: &str, accounts: [&str; N]) -> [i64; N] {
    let all = trial_balance(staff);
    accounts.map(|it| all.get(&(currency.to_owned(), it.to_owned())).copied().unwrap_or(0))
}

pub fn naira(minor: u64) -> Money {
    Money { currency: "NGN".to_owned(), minor }
}

/// Starts a deposit, and returns it once its checkout is open.
pub fn open_checkout(customer: &Customer, minor: u64) -> Value {
    let payment = customer.pay(&json!({ "type": "deposit", "amount_minor": minor }), false);
    until(&customer.api, &path(&payment), |it| it["checkout_url"].is_string())
}

/// Deposits 1,000 NGN.
pub fn deposit(staff: &Api, flutterwave: &Simulator, customer: &Customer) -> Value {
    let payment = open_checkout(customer, 100_000);
    assert!(flutterwave.pay_checkout(reference(&payment), None));
    refresh(staff, &payment);
    customer.reaches(&payment, "succeeded")
}

pub fn refresh(staff: &Api, payment: &Value) -> Value {
    staff.ok(&format!("{}/refresh", path(payment)), &json!({}))
}

/// Lists a payment's steps as their types and amounts.
pub fn steps(payment: &Value) -> Vec<String> {
    let all = payment["steps"].as_array().into_iter().flatten();
    all.map(|it| format!("{} {}", text(&it["type"]), it["amount_minor"])).collect()
}

pub fn booking(rail: &str, kind: &str, minor: i64, reference: &str) -> Value {
    json!({
        "rail": rail, "type": kind, "currency": "NGN", "amount_minor": minor,
        "provider_reference": reference,
    })
}

/// Asserts that a request succeeded, or that it was refused with these words.
fn assert_outcome(body: &Value, (status, reply): &(u16, Value), refusal: Option<&str>) {
    let is_expected = refusal.map_or(*status == 200, |words| {
        (400..500).contains(status) && text(&reply["detail"]).contains(words)
    });
    assert!(is_expected, "{body}: {reply}");
}

/// Makes a change request, and asserts that it waits for a second person.
fn approve([maker, checker]: &[Api; 2], path: &str, body: Value) {
    let request = deed(maker, path, body, "Provider's statement");
    assert_eq!(request["status"], "waits");
    assert_eq!(agree(maker, &request).1["code"], "own-deed");
    assert_eq!(agree(checker, &request).1["status"], "done");
}

#[test]
fn staff_steps_and_bookings_post_once_or_are_refused_with_cause() {
    at_bank(|bank| {
        let (staff, provider) = (&bank.staff, &bank.providers.flutterwave);
        let amina = bank.customer(&["NGN"]);
        let admins = ["meera", "ravi"].map(|login| member(staff, login, "admin"));
        let payment = deposit(staff, provider, &amina);
        let route = format!("{}/steps", path(&payment));
        let mut credited = 100_000;
        for (kind, minor, outcome) in [
            ("reinstatement", None, Err("stands in full")),
            ("write_off", None, Err("owes nothing")),
            ("recovery", None, Err("`type` must be")),
            ("refund", Some(0), Err("above zero")),
            ("refund", Some(101_401), Err("at most")),
            ("reversal", Some(1), Err("omit it")),
            ("refund", Some(30_000), Ok(70_000)),
            ("chargeback", None, Ok(0)),
            ("refund", Some(1), Err("nothing left")),
            ("reinstatement", None, Ok(100_000)),
            ("reversal", None, Ok(0)),
        ] {
            let (key, body) = (new_key(), json!({ "type": kind, "amount_minor": minor }));
            for _ in 0..2 {
                assert_outcome(&body, &staff.move_by(&key, &route, &body), outcome.err());
            }
            credited = outcome.unwrap_or(credited);
            assert_eq!(bank.balance(&amina), FUNDS + credited, "{body}");
        }
        // The provider still reports a success, which does not overrule staff.
        assert_eq!(refresh(staff, &payment)["status"], "failed");
        let accounts = ["provider:flutterwave", "provider_charges:flutterwave", "fee_income"];
        assert_eq!(debits(staff, "NGN", accounts), [0; 3]);
        approve(&admins, &route, json!({ "type": "reinstatement" }));
        assert_eq!(
            steps(&refresh(staff, &payment)),
            [
                "refund -30000",
                "chargeback -70000",
                "reinstatement 100000",
                "reversal -100000",
                "reinstatement 100000"
            ]
        );
        assert_eq!(
            debits(staff, "NGN", accounts),
            [provider.balance("NGN"), DEPOSIT_CHARGE, -1_400]
        );
        let (open, body) = (open_checkout(&amina, 100_000), json!({ "type": "reinstatement" }));
        let refused = staff.post(&format!("{}/steps", path(&open)), &body);
        assert_outcome(&body, &refused, Some("has ended"));

        let mut booked = 0;
        for (kind, minor, reference, outcome) in [
            ("top_up", 50_000, "T1", Ok(50_000)),
            ("top_up", 50_000, " T1 ", Ok(50_000)),
            ("top_up", 50_000, "t1", Ok(50_000)),
            ("top_up", 45_000, "T1", Err("booked already")),
            ("settlement", 50_000, "T1", Err("booked already")),
            ("top_up", -5_000, "T1-corrected", Ok(45_000)),
            ("settlement", 20_000, "S1", Ok(25_000)),
            ("charge", 300, "C1", Ok(24_700)),
            ("commission", 40, "C2", Ok(24_740)),
            ("top_up", 0, "T2", Err("must not be zero")),
            ("top_up", 1, "for Amina", Err("without spaces")),
            ("top_up", i64::MIN, "T2", Err("")),
            ("refund", 1, "T2", Err("`type` must be")),
            ("earlier_fees", 1, "T2", Err("reduce the amount")),
        ] {
            let body = booking("vtpass", kind, minor, reference);
            assert_outcome(&body, &staff.post("/v1/rail-bookings", &body), outcome.err());
            booked = outcome.unwrap_or(booked);
            assert_eq!(debits(staff, "NGN", ["provider:vtpass"]), [booked], "{body}");
        }
        assert_eq!(staff.post("/v1/rail-bookings", &booking("other", "top_up", 1, "T1")).0, 404);
        approve(&admins, "/v1/rail-bookings", booking("vtpass", "loss", 740, "L1"));
        let accounts = [
            "provider:vtpass",
            "provider_charges:vtpass",
            "provider_commission:vtpass",
            "external_losses",
            "nostro",
        ];
        assert_eq!(
            debits(staff, "NGN", accounts),
            [24_000, 300, -40, 740, FUNDS.cast_signed() - 25_000]
        );
        let listed = staff.read("/v1/rail-bookings?rail=vtpass");
        let listed = listed["bookings"].as_array().unwrap().iter();
        assert_eq!(
            Vec::from_iter(listed.map(|it| text(&it["provider_reference"]))),
            ["L1", "C2", "C1", "S1", "T1-corrected", "T1"]
        );
    });
}

#[test]
fn wrong_clock_neither_repeats_nor_reorders_steps_and_top_ups() {
    at_bank(|bank| {
        let (staff, provider) = (&bank.staff, &bank.providers.flutterwave);
        let (amina, now) = (bank.customer(&["NGN"]), bank.clock.now());
        let payment = deposit(staff, provider, &amina);
        amina.reaches(&amina.pay(&withdrawal(FUNDS + 40_000 - 2_688), false), "succeeded");
        provider.set_clock(move || now);
        provider.top_up(naira(5_000_000));
        let day = json!({ "day": &midday_zone().moment(now)[..10] });
        for (days, status, left, owed) in [
            (2, Status::Succeeded, 0, 40_000),
            (-2, Status::Failed, 60_000, 0),
            (0, Status::Succeeded, 0, 40_000),
        ] {
            set_trusted_skew(staff, &bank.clock, days);
            assert!(provider.chargeback(reference(&payment), 101_400, status));
            assert_eq!(refresh(staff, &payment)["owed_minor"], owed, "{days}");
            if days >= 0 {
                staff.ok("/v1/rail-reconciliations", &day);
            }
            assert_eq!(bank.balance(&amina), left, "{days}");
            assert_eq!(
                debits(staff, "NGN", ["provider:flutterwave", "customer_receivable"]),
                [provider.balance("NGN"), owed]
            );
        }
        let shown = refresh(staff, &payment);
        assert_eq!(
            steps(&shown),
            ["chargeback -100000", "reinstatement 100000", "chargeback -100000"]
        );
        let times = shown["steps"].as_array().unwrap().iter().map(|it| it["created_at"].as_u64());
        assert!(times.is_sorted(), "{shown}");
    });
}

#[test]
fn debtor_cannot_withdraw_until_debt_is_paid() {
    at_bank(|bank| {
        let (staff, provider) = (&bank.staff, &bank.providers.flutterwave);
        let amina = bank.customer(&["NGN"]);
        let payment = deposit(staff, provider, &amina);
        amina.reaches(&amina.pay(&withdrawal(FUNDS + 40_000 - 2_688), false), "succeeded");
        let body = withdrawal(10_000);
        let order = json!({ "quote": amina.quote(&body)["id"] });
        assert!(provider.chargeback(reference(&payment), 101_400, Status::Succeeded));
        assert_eq!(refresh(staff, &payment)["owed_minor"], 40_000);
        for refused in [amina.api.post("/v1/quotes", &body), amina.execute(&new_key(), &order)] {
            assert_outcome(&body, &refused, Some("owes 400.00 NGN"));
            assert_eq!(refused.1["code"], "conflict");
        }

        deposit(staff, provider, &amina);
        until(staff, "/v1/receivables", |it| it["receivables"] == json!([]));
        amina.reaches(&amina.execute(&new_key(), &order).1, "succeeded");
    });
}

#[test]
fn won_chargeback_undoes_write_off_on_closed_account() {
    at_bank(|bank| {
        let (staff, provider) = (&bank.staff, &bank.providers.flutterwave);
        let amina = bank.customer(&["NGN"]);
        let payment = deposit(staff, provider, &amina);
        amina.reaches(&amina.pay(&withdrawal(FUNDS + 100_000 - 2_688), false), "succeeded");
        assert!(provider.chargeback(reference(&payment), 101_400, Status::Succeeded));
        refresh(staff, &payment);
        staff.ok(&format!("{}/steps", path(&payment)), &json!({ "type": "write_off" }));
        bank.act(&format!("/v1/accounts/{}/close", amina.accounts[0]));
        let accounts = ["provider:flutterwave", "external_losses"];
        assert_eq!(debits(staff, "NGN", accounts), [provider.balance("NGN"), 100_000]);
        let report = crate::monthly_report::this_month(staff);
        assert_eq!(report["currencies"]["NGN"]["losses"]["external_minor"], 100_000);

        assert!(provider.chargeback(reference(&payment), 101_400, Status::Failed));
        refresh(staff, &payment);
        assert_eq!(debits(staff, "NGN", accounts), [provider.balance("NGN"), 0]);
        assert_eq!(bank.balance(&amina), 0);
    });
}

#[test]
fn staff_step_that_repeats_providers_refund_is_refused_or_a_case() {
    at_bank(|bank| {
        let (staff, provider) = (&bank.staff, &bank.providers.flutterwave);
        let amina = bank.customer(&["NGN"]);
        let [maker, checker] = ["meera", "ravi"].map(|login| member(staff, login, "admin"));
        let payment = deposit(staff, provider, &amina);
        let route = format!("{}/steps", path(&payment));
        let body = json!({ "type": "refund", "amount_minor": 30_000 });
        let request = deed(&maker, &route, body.clone(), "Refunded in the dashboard");
        assert!(provider.refund(reference(&payment), 30_000));
        refresh(staff, &payment);
        assert_ne!(agree(&checker, &request).1["status"], "done");
        assert_eq!(steps(&refresh(staff, &payment)), ["refund -30000"]);
        assert!(bank.differences().is_empty());

        staff.ok(&route, &body);
        assert_eq!(bank.differences(), ["paid_at_provider_only"]);
    });
}

#[test]
fn renamed_rail_imports_only_new_movements() {
    let mut site = Site::new(Clock::system(), "", true);
    site.providers.instant.top_up(naira(900));
    assert!(site.reconcile().is_empty());
    site.edit("rails.toml", |file| file.replace("name = \"instant\"", "name = \"renamed\""));
    site.recover(Loss::Nothing);
    site.providers.instant.top_up(naira(50));
    assert!(site.reconcile().is_empty());
    assert_eq!(debits(&site.staff(), "NGN", ["provider:instant", "provider:renamed"]), [900, 50]);
}

#[test]
fn unreadable_movement_does_not_block_the_others() {
    at_bank(|bank| {
        for minor in [700, 1 << 48, 50] {
            bank.providers.instant.top_up(naira(minor));
        }
        bank.act("/v1/rail-accounts/refresh");
        assert_eq!(debits(&bank.staff, "NGN", ["provider:instant"]), [750]);
    });
}

#[test]
fn unidentified_receipt_is_a_liability_until_refunded() {
    at_bank(|bank| {
        let (staff, route) = (&bank.staff, "/v1/rail-bookings");
        let accounts = ["provider:vtpass", "unidentified_receipts", "provider_charges:vtpass"];
        let mut body = booking("vtpass", "unidentified", 12_500, "U1");
        body["charge_minor"] = json!(63);
        assert_eq!(staff.ok(route, &body)["balance_change_minor"], 12_437);
        assert_eq!(debits(staff, "NGN", accounts), [12_437, -12_500, 63]);
        staff.ok(route, &booking("vtpass", "unidentified", -12_500, "U1-refund"));
        assert_eq!(debits(staff, "NGN", accounts), [-63, 0, 63]);
    });
}

#[test]
fn bad_booking_is_refused_before_approval() {
    at_bank(|bank| {
        bank.staff.ok("/v1/rail-bookings", &booking("vtpass", "settlement", 500, "TREASURY-7"));
        let maker = member(&bank.staff, "meera", "reviewer");
        for (field, value, refusal) in [
            ("provider_reference", "treasury-7", "booked already"),
            ("rail", "other", "flutterwave"),
            ("currency", "JPY", "NGN"),
            ("value_date", "2001-01-01", "check the year"),
            ("account", "0123456789abcdef0123456789abcdef", "`unidentified`"),
        ] {
            let mut body = booking("vtpass", "charge", 50, "C1");
            body[field] = json!(value);
            let request = json!({ "path": "/v1/rail-bookings", "body": body, "reason": "Fee" });
            assert_outcome(&body, &maker.post("/v1/change-requests", &request), Some(refusal));
        }
    });
}

#[test]
fn late_reversal_is_found_by_rereading_and_stated_in_camt() {
    at_bank(|bank| {
        let (staff, amina) = (&bank.staff, bank.customer(&["NGN"]));
        let today = || midday_zone().moment(bank.clock.now())[..10].to_owned();
        let (first, payout) =
            (today(), amina.reaches(&amina.pay(&withdrawal(50_000), false), "succeeded"));
        advance(staff, DAY);
        until(staff, &format!("/v1/rail-reconciliations?day={first}"), |it| {
            it["reconciliations"].as_array().unwrap().iter().any(|it| it["checked"] == 1)
        });
        assert!(bank.providers.flutterwave.settle(reference(&payout), Status::Failed));
        advance(staff, 2 * DAY);
        until(staff, &path(&payout), |it| steps(it) == ["reversal 51075"]);

        let file = format!("/v1/accounts/{}/statements/{first}_{}.xml", amina.accounts[0], today());
        let xml = String::from_utf8(staff.download(&file)).unwrap();
        let original = format!("<EndToEndId>{}<", text(&payout["id"]));
        let [paid, reversed] = Vec::from_iter(xml.lines().filter(|it| it.contains(&original)))[..]
        else {
            panic!("{xml}")
        };
        assert!(
            paid.contains(">DMCT<") && paid.contains(r#"<Chrgs><Rcrd><Amt Ccy="NGN">10.75<"#),
            "{paid}"
        );
        assert!(reversed.contains("</CdtDbtInd><RvslInd>true<"), "{reversed}");
    });
}
