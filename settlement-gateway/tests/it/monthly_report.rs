//! The monthly report: its figures, the month's bounds and the command.

use crate::client::Api;
use crate::command_line::{command, connect, fails, init, json, spawn};
use crate::covers::{claim, double_spend, provision};
use crate::events::text;
use crate::gateway::{DAY, Setup, advance, at_a_bank, open, set_midday_zone};
use hundi_gateway_runtime::config::BackOffice;
use hundi_gateway_types::base::time_zone::Zone;
use jiff::civil::Date;
use serde_json::{Value, json};
use std::fs;

fn report(bank: &Api, month: &str) -> Value {
    bank.read(&format!("/v1/monthly-reports/{month}"))
}

/// Returns the report of the current month.
pub fn this_month(bank: &Api) -> Value {
    report(bank, &text(&bank.read("/v1/days")["today"])[..7])
}

fn pick<const N: usize>(of: &Value, fields: [&str; N]) -> [i64; N] {
    fields.map(|it| of[it].as_i64().unwrap())
}

/// Runs `test` at a bank in India, ten days before a month ends. It gets the month's last day, and a
/// function that moves the clock to so many seconds after the midnight that ends it.
fn near_month_end(test: impl FnOnce(&Api, Api, Date, &dyn Fn(i64))) {
    let zone = Zone::named("Asia/Kolkata").unwrap();
    let setup = Setup::with_desk(BackOffice { zone: zone.clone(), ..BackOffice::default() });
    setup.run_with(|gateway, people| {
        let last = zone.day(gateway.clock.now() + 15 * DAY).last_of_month();
        let midnight = zone.start_of_day(last.tomorrow().unwrap());
        let go_to = |seconds| {
            advance(&gateway.api, midnight.saturating_add_signed(seconds) - gateway.clock.now());
        };
        go_to(-10 * DAY.cast_signed());
        test(&gateway.api, people, last, &go_to);
    });
}

#[test]
fn month_ends_at_midnight_in_the_banks_time_zone() {
    near_month_end(|bank, people, last, go_to| {
        // Both halves of the test are on the same day in UTC.
        go_to(-3_600);
        let (mut asha, _) = open(bank, "Asha", 1, 500, 500);
        let (mut ravi, his) = open(bank, "Ravi", 2, 900, 700);
        let (sita, hers) = open(bank, "Sita", 3, 1, 1);
        provision(bank, 3_000);
        bank.ok(
            "/v1/covers",
            &json!({ "author": sita.author.to_string(), "ceiling_minor": 2_000 }),
        );
        let [first, second] = double_spend(&mut asha, [&ravi, &sita]);
        bank.submit(&[first.item]);
        assert_eq!(claim(&people, &sita, &[&second]), json!(["paid"]));
        let transfer =
            json!({ "kind": "transfer", "account": his, "to": hers, "amount_minor": 30 });
        bank.ok("/v1/operations", &transfer);
        let running = this_month(bank);
        assert_eq!([&running["status"], &running["time_zone"]], ["running", "Asia/Kolkata"]);
        let inr = &running["currencies"]["INR"];
        let volumes = ["payments", "paid_minor", "transfers", "transferred_minor", "in_minor"];
        assert_eq!(pick(&inr["volumes"], volumes), [2, 1_000, 1, 30, 1_401]);
        let exposure = ["reserved_minor", "sales_receivable_minor", "pool_minor"];
        assert_eq!(pick(&inr["exposure"], exposure), [701, 500, 3_000]);
        assert_eq!(inr["exposure"]["worst_case_today_minor"], 2_000);
        assert_eq!(inr["losses"]["total_minor"], 0, "funding the pool is no loss");

        go_to(60);
        bank.submit(&[ravi.pay(&sita, 40).item]);
        bank.ok("/v1/debts/write-off", &json!({ "entries": [second.id.to_string()] }));
        let next = &this_month(bank)["currencies"]["INR"];
        assert_eq!(pick(&next["volumes"], volumes), [1, 40, 0, 0, 0]);
        assert_eq!(pick(&next["exposure"], exposure), [661, 0, 2_500]);
        assert_eq!(pick(&next["losses"], ["written_off_minor", "total_minor"]), [500; 2]);

        for status in ["ended", "closed"] {
            let ended = report(bank, "last");
            assert_eq!([&ended["month"], &ended["status"]], [&last.to_string()[..7], status]);
            let same = &ended["currencies"]["INR"];
            assert_eq!([&same["volumes"], &same["losses"]], [&inr["volumes"], &inr["losses"]]);
            assert_eq!(pick(&same["exposure"], exposure), [701, 500, 3_000]);
            bank.ok(&format!("/v1/days/{last}/close"), &json!({}));
        }
    });
}

#[test]
fn complaints_count_as_they_stood_at_the_months_end() {
    near_month_end(|bank, _, last, go_to| {
        let opened = bank.ok("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }));
        let account = text(&opened["account"]);
        let file = |is_complaint, due: Date| {
            let call = json!({ "text": "Why?", "is_complaint": is_complaint, "answer_by": due.to_string() });
            let filed = bank.ok(&format!("/v1/accounts/{account}/calls"), &call);
            format!("/v1/calls/{}/answer", text(&filed["id"]))
        };
        let answer = |path: &str| bank.ok(path, &json!({ "text": "Because." }));
        let counts = |report: Value| {
            let fields = ["open_at_start", "received", "answered", "answered_late"];
            let ends = pick(&report["complaints"], ["open_at_end", "overdue_at_end"]);
            (pick(&report["complaints"], fields), ends)
        };
        let [before, after] = [last.yesterday().unwrap(), last.tomorrow().unwrap()];
        let [late, timely, overdue, due_next] =
            [before, last, last, after].map(|it| file(true, it));
        file(false, before);
        go_to(-3_600);
        assert_eq!(counts(this_month(bank)), ([0, 4, 0, 0], [4, 1]));
        answer(&late);
        answer(&timely);

        go_to(60);
        answer(&overdue);
        answer(&due_next);
        file(true, after);
        assert_eq!(counts(report(bank, "last")), ([0, 4, 2, 1], [2, 1]));
        assert_eq!(counts(this_month(bank)), ([2, 1, 2, 1], [1, 0]));

        for action in ["close", "erase"] {
            bank.ok(&format!("/v1/accounts/{account}/{action}"), &json!({}));
        }
        assert_eq!(bank.read("/v1/calls?all=true")["calls"], json!([]));
        assert_eq!(counts(report(bank, "last")), ([0, 4, 2, 1], [2, 1]));
        assert_eq!(counts(this_month(bank)), ([2, 1, 3, 1], [0, 0]));
    });
}

#[test]
fn only_a_month_that_has_begun_is_reported() {
    at_a_bank(|bank, _| {
        for month in ["2026", "2026-13", "2026-1", "2026-12-01", "2026-12-01T10:00", "9999-12"] {
            for ending in ["", "/csv"] {
                let (status, problem) = bank.get(&format!("/v1/monthly-reports/{month}{ending}"));
                assert_eq!(status, 400, "{month}: {problem}");
            }
        }
        open(bank, "Asha", 1, 500, 500);
        for month in ["0000-01", "1969-12", "2020-02"] {
            let inr = &report(bank, month)["currencies"]["INR"];
            assert_eq!([&inr["volumes"]["in_minor"], &inr["exposure"]["reserved_minor"]], [0; 2]);
        }
    });
}

#[test]
fn command_shows_and_exports_the_report() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, file) = (parent.path().join("bank"), parent.path().join("report.csv"));
    init(&dir);
    set_midday_zone(&dir);
    let _process = spawn(&dir);
    let bank = connect(&dir);
    let (mut asha, _) = open(&bank, "Asha", 1, 5_000, 2_000);
    bank.submit(&[asha.pay(&open(&bank, "Ravi", 2, 1, 1).0, 1_250).item]);
    let current = this_month(&bank);
    let month = text(&current["month"]);
    assert_eq!(json(&dir, &["monthly-report", month]), current);
    assert_eq!(json(&dir, &["monthly-report"])["status"], "ended");
    fails(&dir, &["monthly-report", "December"], 2, "use 2026-12");

    let shown = command(&dir, &["monthly-report", month]).output().unwrap().stdout;
    let shown = String::from_utf8(shown).unwrap();
    assert!(shown.lines().all(|it| it.len() <= 80), "{shown}");
    let words = Vec::from_iter(shown.split_whitespace()).join(" ");
    assert!(words.contains("until now Volumes Offline payments 1 12.50 INR"), "{shown}");

    let export = ["monthly-report", month, "--csv", file.to_str().unwrap()];
    fs::write(&file, "my notes").unwrap();
    fails(&dir, &export, 1, "is not an export");
    fs::remove_file(&file).unwrap();
    json(&dir, &export);
    let csv = fs::read_to_string(&file).unwrap();
    assert_eq!(bank.download(&format!("/v1/monthly-reports/{month}/csv")), csv.as_bytes());
    for line in [
        "Volumes,Offline payments,1,12.50,INR",
        "Exposure,Reserved for offline limits,,7.51,INR",
        "Complaints,Received,0,,",
        "Notes,The month has not ended",
    ] {
        assert!(csv.contains(&format!("\r\n{month},{line}")), "{csv}");
    }
}
