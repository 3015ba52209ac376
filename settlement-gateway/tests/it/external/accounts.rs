//! The bank's accounts at providers: balances, alerts, statements, and moving earlier balances.

use super::books::{deposit, refresh, steps};
use super::codes::code;
use super::{Bank, Providers, at_bank, behave, reference, withdrawal};
use crate::client::Api;
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::gateway::{DAY, Setup, advance, audited, keep_in_directory, midday_zone, until};
use crate::released::extract;
use hundi_gateway_runtime::config::BackOffice;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_types::base::clock::Clock;
use hundi_node::home::Home;
use hundi_qr::Scheme;
use hundi_rails::simulator::Behaviour::Normal;
use hundi_rails::{Money, Status};
use serde_json::{Value, json};
use std::path::Path;

fn naira(minor: u64) -> Money {
    Money { currency: "NGN".to_owned(), minor }
}

fn pick(list: &Value, rail: &str) -> Value {
    let mut all = list["accounts"].as_array().unwrap().iter();
    all.find(|it| it["rail"] == rail && it["currency"] == "NGN").unwrap().clone()
}

/// Reads the providers' balances, and returns a rail's account in NGN.
fn refreshed(staff: &Api, rail: &str) -> Value {
    pick(&staff.ok("/v1/rail-accounts/refresh", &json!({})), rail)
}

fn booking(kind: &str, minor: i64, reference: &str) -> Value {
    json!({
        "rail": "vtpass", "type": kind, "currency": "NGN", "amount_minor": minor,
        "provider_reference": reference,
    })
}

fn open_cases(staff: &Api) -> Vec<Value> {
    staff.read("/v1/rail-cases?status=open")["cases"].as_array().unwrap().clone()
}

/// Pays out through Flutterwave, and waits until the books have the provider's balance.
fn pay_out(bank: &Bank, minor: u64) {
    let amina = bank.customer(&["NGN"]);
    amina.reaches(&amina.pay(&withdrawal(minor), false), "succeeded");
    let balance = bank.providers.flutterwave.balance("NGN");
    until(&bank.staff, "/v1/rail-accounts", |it| {
        pick(it, "flutterwave")["balance_minor"] == balance
    });
}

#[test]
fn lasting_difference_is_a_case_until_booked() {
    at_bank(|bank| {
        let staff = &bank.staff;
        assert_eq!(refreshed(staff, "vtpass")["reading"]["difference_minor"], 0);
        // VTpass lists no movements, so staff must book its top-ups.
        bank.providers.vtpass.top_up(naira(20_000));
        let account = refreshed(staff, "vtpass");
        assert_eq!(account["reading"]["unexplained_minor"], 20_000);
        assert!(account["opening_due_minor"].is_null());
        refreshed(staff, "vtpass");
        let cases = open_cases(staff);
        assert_eq!((cases.len(), &cases[0]["difference_minor"]), (1, &json!(20_000)));
        advance(staff, DAY);
        bank.providers.vtpass.top_up(naira(30_000));
        (0..2).for_each(|_| drop(refreshed(staff, "vtpass")));
        let grown = open_cases(staff).remove(0);
        assert_eq!(grown["difference_minor"], 50_000);
        assert_eq!(grown["updated_at"], cases[0]["created_at"]);

        // A booking that is too high is corrected by a negative one, which needs approval too.
        let [meera, ravi] = ["meera", "ravi"].map(|login| member(staff, login, "reviewer"));
        for (minor, reference, left) in [(55_000, "T1", -5_000), (-5_000, "T1-fix", 0)] {
            let body = booking("top_up", minor, reference);
            let request = deed(&meera, "/v1/rail-bookings", body, "Provider's statement");
            assert_eq!(request["status"], "waits");
            assert_eq!(agree(&ravi, &request).1["status"], "done");
            assert_eq!(open_cases(staff).is_empty(), left == 0);
            assert_eq!(refreshed(staff, "vtpass")["reading"]["difference_minor"], left);
        }
        assert!(open_cases(staff).is_empty());
    });
}

#[test]
fn balance_below_daily_outflow_is_low_until_topped_up() {
    at_bank(|bank| {
        let (staff, provider) = (&bank.staff, &bank.providers.flutterwave);
        provider.top_up(naira(300_000));
        assert_eq!(refreshed(staff, "flutterwave")["is_low"], false);
        pay_out(bank, 200_000);
        let account = refreshed(staff, "flutterwave");
        assert_eq!(account["low_balance_minor"], 200_000);
        assert_eq!(account["is_low"], true);
        provider.top_up(naira(300_000));
        let account = refreshed(staff, "flutterwave");
        assert_eq!(account["is_low"], false);
        assert_eq!(account["reading"]["difference_minor"], 0);
    });
}

#[test]
fn statements_add_up_and_carry_the_balance_forward() {
    at_bank(|bank| {
        let (staff, provider) = (&bank.staff, &bank.providers.flutterwave);
        let today = || midday_zone().moment(bank.clock.now())[..10].to_owned();
        let statement = |day: &str| {
            let path = format!("/v1/rail-statements?rail=flutterwave&currency=ngn&days={day}");
            staff.read(&path)["statements"][0].clone()
        };
        provider.top_up(naira(500_000));
        refreshed(staff, "flutterwave");
        pay_out(bank, 100_000);
        refreshed(staff, "flutterwave");
        let (day, closing) = (today(), provider.balance("NGN"));
        advance(staff, DAY);
        provider.top_up(naira(700));
        refreshed(staff, "flutterwave");

        let (first, second) = (statement(&day), statement(&today()));
        let total =
            |kind: &str, minor: i64| json!({ "type": kind, "count": 1, "amount_minor": minor });
        assert_eq!(
            first["totals"],
            json!([
                total("payout", -100_000),
                total("charge", closing - 400_000),
                total("top_up", 500_000)
            ])
        );
        assert_eq!(first["opening_minor"], 0);
        for balance in
            [&first["closing_minor"], &first["reading"]["provider_minor"], &second["opening_minor"]]
        {
            assert_eq!(*balance, closing);
        }
        assert_eq!(second["closing_minor"], closing + 700);

        let path = format!("/v1/rail-statement-lines?rail=flutterwave&days={day}&limit=2");
        let page = staff.read(&path);
        assert_eq!(page["lines"][0]["balance_minor"], 500_000);
        let last = &staff.read(&format!("{path}&after={}", text(&page["next"])))["lines"][0];
        assert_eq!(last["balance_minor"], closing);
        assert!(last["payment"].is_string());
        // A day that has been summed takes later bookings, and pages continue across days and rails.
        provider.top_up(naira(300));
        refreshed(staff, "flutterwave");
        staff.ok("/v1/rail-bookings", &booking("top_up", 50, "T1"));
        assert_eq!(statement(&today())["totals"][0]["amount_minor"], 1_000);
        assert_eq!(statement(&day)["closing_minor"], closing);
        let path = format!("/v1/rail-statement-lines?days={day}_{}", today());
        let (mut lines, mut after) = (Vec::new(), Some(String::new()));
        while let Some(cursor) = after {
            let page = staff.read(&format!("{path}&limit=1{cursor}"));
            lines.push(page["lines"][0].clone());
            after = page["next"].as_str().map(|it| format!("&after={it}"));
        }
        assert_eq!((lines.len(), &staff.read(&path)["lines"]), (6, &json!(lines)));
        let fifth = lines.iter().find(|it| it["number"] == 5).unwrap();
        assert_eq!(fifth["balance_minor"], closing + 1_000);
        assert_eq!(staff.get(&format!("{path}&after=flutterwave.NGN.1")).0, 400);

        let file = staff.download(&format!("/v1/rail-statements/{day}.csv"));
        assert_eq!(String::from_utf8(file).unwrap().lines().count(), 4);
        assert!(staff.download(&format!("/v1/rail-statements/{day}.xlsx")).starts_with(b"PK"));
        for (query, status) in [("days=2999", 400), ("days=soon", 400), ("rail=other", 404)] {
            assert_eq!(staff.get(&format!("/v1/rail-statements?{query}")).0, status, "{query}");
        }
    });
}

#[test]
fn value_date_adjusts_an_earlier_closing_balance() {
    at_bank(|bank| {
        let staff = &bank.staff;
        let today = || midday_zone().moment(bank.clock.now())[..10].to_owned();
        let statement = |day: &str| {
            let path = format!("/v1/rail-statements?rail=vtpass&currency=NGN&days={day}");
            staff.read(&path)["statements"][0].clone()
        };
        let balances = |day: &str| {
            let it = statement(day);
            ["closing_minor", "booked_later_minor", "adjusted_closing_minor"]
                .map(|key| it[key].as_i64().unwrap())
        };
        let book = |kind: &str, minor: i64, reference: &str, date: &str| {
            let mut body = booking(kind, minor, reference);
            body["value_date"] = json!(date);
            staff.post("/v1/rail-bookings", &body).0
        };
        let first = today();
        assert_eq!(book("top_up", 1_000, "T1", &first), 200);
        advance(staff, DAY);
        let second = today();
        advance(staff, DAY);
        assert_eq!(book("top_up", 500, "T2", &first), 200);
        assert_eq!(book("charge", 30, "C1", &second), 200);
        staff.ok("/v1/rail-bookings", &booking("top_up", 7, "T3"));
        // A retry books nothing more, and cannot change the date.
        assert_eq!(book("top_up", 1_000, "T1", &first), 200);
        assert_eq!(book("top_up", 500, "T2", &second), 409);
        for date in ["2999-01-01", "0026-12-21", "soon"] {
            assert_eq!(book("top_up", 1, "T4", date), 400, "{date}");
        }

        assert_eq!(balances(&first), [1_000, 500, 1_500]);
        assert_eq!(balances(&second), [1_000, 470, 1_470]);
        assert_eq!(balances(&today()), [1_477, 0, 1_477]);
        assert_eq!(statement(&first)["booked_later"][0]["provider_reference"], "T2");
        let page = staff.read(&format!("/v1/rail-statement-lines?rail=vtpass&days={}", today()));
        let dates = [0_usize, 1, 2].map(|at| page["lines"][at]["value_date"].as_str());
        assert_eq!(dates, [Some(first.as_str()), Some(second.as_str()), None]);
        let postings = staff.download(&format!("/v1/postings/{}.csv", today()));
        assert!(String::from_utf8(postings).unwrap().contains(&format!("Value date {first}")));
    });
}

#[test]
fn missed_steps_get_the_providers_value_dates() {
    at_bank(|bank| {
        let (staff, Providers { flutterwave, wallets, .. }) = (&bank.staff, &bank.providers);
        let deposited = deposit(staff, flutterwave, &bank.customer(&["NGN"]));
        let siti = bank.customer(&["MYR"]);
        let qr = json!({ "type": "qr", "code": code(Scheme::Boost, "M123", 1_250) });
        let [disputed, reversed] = [0; 2].map(|_| siti.reaches(&siti.pay(&qr, false), "succeeded"));
        let start = bank.clock.now();
        advance(staff, 3 * DAY);

        // The providers act on the two days in between, and send no webhook.
        let mut expected = Vec::new();
        for (days, refund_minor) in [(1, 30_000), (2, 20_000)] {
            let at = start + days * DAY;
            flutterwave.set_clock(move || at);
            wallets.set_clock(move || at);
            assert!(flutterwave.refund(reference(&deposited), refund_minor));
            assert!(match days {
                1 => wallets.chargeback(reference(&disputed), 500, Status::Succeeded),
                _ => wallets.settle(reference(&reversed), Status::Failed),
            });
            expected.push((at, "rail=flutterwave&currency=NGN", flutterwave.balance("NGN")));
            expected.push((at, "rail=wallets&currency=MYR", wallets.balance("MYR")));
        }
        assert_eq!(steps(&refresh(staff, &deposited)), ["refund -30000", "refund -20000"]);
        refresh(staff, &disputed);
        refresh(staff, &reversed);
        for (at, account, minor) in expected {
            let day = &midday_zone().moment(at)[..10];
            let all = staff.read(&format!("/v1/rail-statements?{account}&days={day}"));
            assert_eq!(all["statements"][0]["adjusted_closing_minor"], minor, "{account} {day}");
        }
    });
}

#[test]
fn late_booking_reconciles_an_earlier_reading() {
    at_bank(|bank| {
        let staff = &bank.staff;
        let day = midday_zone().moment(bank.clock.now())[..10].to_owned();
        let path = format!("/v1/rail-statements?rail=vtpass&currency=NGN&days={day}");
        bank.providers.vtpass.top_up(naira(500));
        refreshed(staff, "vtpass");
        advance(staff, DAY);
        staff.ok("/v1/rail-bookings", &booking("top_up", 7, "Undated"));
        for (minor, reference, left) in [(300, "T1", 200), (200, "T2", 0)] {
            let mut body = booking("top_up", minor, reference);
            body["value_date"] = json!(day);
            staff.ok("/v1/rail-bookings", &body);
            let expected = json!({
                "booked_since_minor": 500 - left, "difference_minor": left, "unexplained_minor": left,
            });
            assert_eq!(staff.read(&path)["statements"][0]["comparison"], expected);
        }
    });
}

#[test]
#[ignore = "quick: needs xz"]
fn upgraded_bank_is_asked_to_move_earlier_balances() {
    let release = concat!(env!("CARGO_MANIFEST_DIR"), "/../testnet/released/2026-12-29-format-5");
    let unpacked = extract(&Path::new(release).join("rails.tar.xz"));
    let (dir, providers, clock) = (unpacked.path(), Providers::start(), Clock::movable());
    let stored_at: i64 = std::fs::read_to_string(dir.join("time")).unwrap().trim().parse().unwrap();
    clock.offset().unwrap().set_skew(stored_at + 60 - clock.now().cast_signed());
    behave(&providers.flutterwave, Normal, Normal);
    providers.vtpass.top_up(naira(80_000));
    let rails = Rails::read(&providers.write_settings(dir, "")).unwrap();
    keep_in_directory();
    let home = Home::open(&dir.join("bank")).unwrap();
    let setup = Setup { desk: BackOffice::default(), clock, rails, ..Setup::default() };
    setup.run_at(&home, |staff, _| {
        staff.ok("/v1/resume", &json!({}));
        let all =
            until(staff, "/v1/external-payments", |it| it["payments"][0]["status"] == "succeeded");
        // The newest payment has ended after the upgrade, so its fee is income already.
        let earlier = all["payments"].as_array().unwrap()[1..].iter();
        let paid = earlier.filter(|it| it["status"] == "succeeded");
        let fees: i64 = paid.map(|it| it["fee_minor"].as_i64().unwrap()).sum();
        until(staff, "/v1/rail-accounts", |it| it["earlier_fees_minor"]["NGN"] == fees);
        for _ in 0..2 {
            assert_eq!(refreshed(staff, "vtpass")["opening_due_minor"], 80_000);
        }
        assert!(open_cases(staff).iter().all(|it| it["rail"] != "vtpass"));

        staff.ok("/v1/rail-bookings", &booking("opening_balance", 80_000, "opening"));
        staff.ok("/v1/rail-bookings", &booking("earlier_fees", fees, "fees"));
        let account = refreshed(staff, "vtpass");
        assert_eq!(account["reading"]["difference_minor"], 0);
        assert!(account["opening_due_minor"].is_null());
        assert_eq!(staff.read("/v1/rail-accounts")["earlier_fees_minor"], json!({}));
        audited(staff);
        drop(providers);
    });
}
