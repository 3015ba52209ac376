//! A payout pays each member once, whatever happens to the file or to the gateway.

use crate::client::Api;
use crate::command_line::{command, connect, fails, init, json, lose_stores, spawn};
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::gateway::{DAY, advance, audited, balance, until};
use crate::members::{MEMBERS, accounts, at_a_directory, refusal, write};
use data_encoding::BASE64;
use hundi_kit::wait::wait_for;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

const NAME: &str = "Wages, January 2027";

pub fn employer(bank: &Api, rupees: u64) -> String {
    let opened = bank.ok("/v1/accounts", &json!({ "name": "Dairy", "currency": "INR" }));
    let account = text(&opened["account"]).to_owned();
    bank.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": rupees * 100 }));
    account
}

fn pay_command(dir: &Path, from: &str, csv: &str, flags: &[&str]) -> Command {
    let file = write(dir, "wages.csv", csv);
    let mut command = command(dir, &["--json", "payouts", "pay", &file, "--from", from]);
    command.args(flags).args(if flags.contains(&"--name") { &[][..] } else { &["--name", NAME] });
    command
}

/// Runs a payout, and checks its counts of due, paid, earlier and failed rows.
#[track_caller]
fn pay(dir: &Path, from: &str, csv: &str, flags: &[&str], expected: [u64; 4]) -> Value {
    let output = pay_command(dir, from, csv, flags).output().unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let counts = ["due", "paid", "paid_before", "failed"].map(|it| report[it]["rows"].as_u64());
    assert_eq!(counts, expected.map(Some), "{report:.2000}", report = report.to_string());
    assert_eq!(output.status.code(), Some(i32::from(expected[3] > 0)));
    report
}

pub fn check(api: &Api, from: &str, csv: &str) -> Value {
    let file = BASE64.encode(csv.as_bytes());
    api.ok("/v1/payouts", &json!({ "account": from, "name": NAME, "file": file }))
}

/// Returns the path and body that approve a draft.
pub fn approval(draft: &Value) -> (String, Value) {
    let body = json!({ "account": draft["account"], "amount_minor": draft["due"]["amount_minor"] });
    (format!("/v1/payouts/{}/pay", text(&draft["id"])), body)
}

pub fn finished(bank: &Api, draft: &Value) -> Value {
    until(bank, &format!("/v1/payouts/{}", text(&draft["id"])), |it| it["status"] == "done")
}

/// Imports `count` members, and returns a file that pays each of them one rupee.
fn crowd(dir: &Path, count: u64) -> String {
    let rows = |cell: &str| String::from_iter((1..=count).map(|it| format!("{it},{cell}\n")));
    accounts(dir, &format!("member,name\n{}", rows("Worker")));
    format!("member,amount\n{}", rows("1"))
}

#[test]
fn corrected_and_reordered_file_pays_only_the_rest() {
    at_a_directory(|dir, bank, _| {
        let (all, from) = (accounts(dir, MEMBERS), &employer(bank, 1_000));
        let balances = || Vec::from_iter(all.iter().map(|it| balance(bank, it) / 100));
        let first = "Member No,Name,Wages\n7,आशा पाटिल,100\n12/3,Asha Patil,200\nM9,Usha Rao,300\n99,X,40\n";
        pay(dir, from, first, &["--dry-run"], [2, 0, 0, 2]);
        assert_eq!(
            (balances(), json(dir, &["payouts", "list"])),
            (vec![0; 4], json!({ "payouts": [] }))
        );
        let file = write(dir, "wages.csv", first);
        let args = ["payouts", "pay", &file, "--from", from, "--name", NAME, "--total", "600"];
        fails(dir, &args, 1, "add up to 640.00 INR");

        let report = pay(dir, from, first, &["--total", "640"], [0, 2, 0, 2]);
        assert!(text(&report["rows"][2]["detail"]).contains("name is not that of this account"));
        let payment =
            bank.read(&format!("/v1/payments/{}", text(&report["rows"][0]["payment_id"])));
        assert_eq!((&payment["memo"], &payment["amount_minor"]), (&json!(NAME), &json!(10_000)));

        let second = format!(
            "amount;phone;account;name\n40;9876543211\n300;9876543210;;Ravi Patil\n250;;{}\n100;;{}\n",
            all[1], all[0]
        );
        let results = &write(dir, "results.csv", "");
        let flags = ["--total", "690", "--name", "wages january 2027", "--results", results];
        pay(dir, from, &second, &flags, [0, 2, 1, 1]);
        let results = fs::read_to_string(results).unwrap();
        assert!(
            results.contains("already paid 200.00 INR") && results.lines().count() == 5,
            "{results}"
        );
        assert_eq!((balances(), balance(bank, from)), (vec![100, 200, 300, 40], 36_000));

        // Nor does another payer's account pay them again.
        pay(dir, &employer(bank, 1_000), &second, &["--total", "690"], [0, 0, 0, 4]);
    });
}

#[test]
fn row_that_fits_no_single_open_account_fails() {
    at_a_directory(|dir, bank, _| {
        let (all, from) = (accounts(dir, MEMBERS), &employer(bank, 1_000));
        bank.ok(&format!("/v1/accounts/{}/close", all[3]), &json!({}));
        let rows = [
            (",,9876543210".to_owned(), "several members"),
            (format!("7,{},", all[1]), "not this member's"),
            ("10,,".to_owned(), "closed"),
            (",100001,".to_owned(), "no hundi account"),
            ("12-Mar,,".to_owned(), "date"),
            (format!(",{from},"), "payer's account"),
            ("M9,,".to_owned(), "row 9 pays the same"),
            (format!(",{},", all[2]), "row 8 pays the same"),
            (",,".to_owned(), "no member number"),
        ];
        let csv = String::from_iter(rows.iter().map(|it| format!("{},1\n", it.0)));
        let csv = format!("member,account,phone,amount\n{csv}");
        let report = pay(dir, from, &csv, &["--total", "9"], [0, 0, 0, 9]);
        for (found, (_, says)) in report["rows"].as_array().unwrap().iter().zip(rows) {
            assert!(text(&found["detail"]).contains(says), "{found}");
        }
    });
}

#[test]
fn phone_pays_no_relative_whose_name_sounds_alike() {
    at_a_directory(|dir, bank, _| {
        let many = String::from_iter((2..=52).map(|it| format!("{it},Worker,9999999999\n")));
        accounts(dir, &format!("member,name,phone\n1,Amit Patil,9876543210\n{many}"));
        let csv = "phone,name,amount\n9876543210,अनीता पाटिल,1\n9999999999,Worker,1\n";
        let report = pay(dir, &employer(bank, 2), csv, &["--total", "2"], [0, 0, 0, 2]);
        assert!(text(&report["rows"][0]["detail"]).contains("may be a relative"));
        assert!(text(&report["rows"][1]["detail"]).contains("too many members"));
    });
}

#[test]
fn same_list_under_another_name_needs_again() {
    at_a_directory(|dir, bank, _| {
        let (csv, from) = (&crowd(dir, 2), &employer(bank, 7));
        let waiting = pay(dir, from, csv, &["--dry-run", "--name", "January"], [2, 0, 0, 0]);
        pay(dir, from, csv, &["--total", "2"], [0, 2, 0, 0]);
        assert_eq!(bank.read(&format!("/v1/payouts/{}", text(&waiting["id"])))["same_as"], NAME);
        let file = write(dir, "wages.csv", csv);
        let args = |name| ["payouts", "pay", &file, "--from", from, "--total", "2", "--name", name];
        fails(dir, &args("Wages Jan"), 1, "add --again");
        json(dir, &[&args("Bonus")[..], &["--again"]].concat());
        advance(bank, 7 * DAY);
        json(dir, &args("Week 2"));
        fails(dir, &args("Week 3"), 1, "deposit 1.00 INR first");
    });
}

#[test]
fn corrected_list_under_another_name_needs_again() {
    at_a_directory(|dir, bank, _| {
        let (csv, from) = (&crowd(dir, 40), &employer(bank, 200));
        pay(dir, from, &csv.replace("\n7,1", "\n77,1"), &["--total", "40"], [0, 39, 0, 1]);
        let file = write(dir, "wages.csv", csv);
        let args = ["payouts", "pay", &file, "--from", from, "--total", "40", "--name", "Wages 2"];
        fails(dir, &args, 1, "add --again");
        let bonus = csv.replace(",1\n", ",2\n");
        pay(dir, from, &bonus, &["--total", "80", "--name", "Bonus"], [0, 40, 0, 0]);
    });
}

#[test]
fn staff_need_one_approval_of_the_exact_total() {
    at_a_directory(|dir, bank, _| {
        let (csv, from) = (&crowd(dir, 3), &employer(bank, 10));
        let [tara, rita, sita] = [("tara", "teller"), ("rita", "reviewer"), ("sita", "reviewer")]
            .map(|(login, role)| member(bank, login, role));
        let (draft, twin) = (check(&tara, from, csv), check(&rita, from, csv));
        let (path, body) = approval(&draft);
        assert_eq!(rita.post(&path, &body).0, 403);
        assert_eq!(crate::safeguards::all_scopes(bank).0.post(&path, &body).0, 403);
        let less =
            json!({ "path": path, "body": { "account": from, "amount_minor": 1 }, "reason": "x" });
        assert_eq!(tara.post("/v1/change-requests", &less).0, 409);

        let asked = deed(&tara, &path, body.clone(), "Signed list");
        let second = deed(&rita, &approval(&twin).0, body.clone(), "Signed list");
        assert_eq!([&asked["status"], &second["status"]], ["waits"; 2]);
        assert_eq!(
            (&asked["effects"][0]["amount_minor"], balance(bank, from)),
            (&json!(300), 1_000)
        );
        assert_eq!(agree(&sita, &asked).1["status"], "done");
        assert_eq!(finished(bank, &draft)["paid"], json!({ "rows": 3, "amount_minor": 300 }));
        assert_eq!(agree(&sita, &second).1["problem"]["code"], "changed-meanwhile");
        assert_eq!(
            (bank.ok(&path, &body)["status"].take(), balance(bank, from)),
            (json!("done"), 700)
        );

        let id = text(&draft["id"]);
        let rows = tara.read(&format!("/v1/payouts/{id}/rows?status=paid&limit=2"));
        assert_eq!((&rows["rows"][1]["name"], &rows["next"]), (&json!("Worker"), &json!("2")));
        assert!(
            tara.download(&format!("/v1/payouts/{id}/results"))
                .starts_with("\u{feff}Row,".as_bytes())
        );
    });
}

#[test]
fn paused_payer_pays_nobody_until_the_rerun() {
    at_a_directory(|dir, bank, _| {
        let (csv, from) = (&crowd(dir, 2), &employer(bank, 2));
        bank.ok(&format!("/v1/accounts/{from}/pause"), &json!({}));
        let report = pay(dir, from, csv, &["--total", "2"], [0, 0, 0, 2]);
        assert!(text(&report["rows"][0]["detail"]).contains("paused"));
        bank.ok(&format!("/v1/accounts/{from}/resume"), &json!({}));
        pay(dir, from, csv, &["--total", "2"], [0, 2, 0, 0]);
    });
}

#[test]
fn expired_draft_pays_nothing() {
    at_a_directory(|dir, bank, _| {
        let (csv, from) = (&crowd(dir, 2), &employer(bank, 2));
        let (path, body) = approval(&check(bank, from, csv));
        advance(bank, 7 * DAY);
        assert_eq!((bank.post(&path, &body).0, balance(bank, from)), (409, 200));
    });
}

#[test]
fn tellers_first_phone_number_routes_no_wages_until_approved() {
    at_a_directory(|dir, bank, _| {
        let from = &employer(bank, 1_000);
        let opened = bank.ok("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }));
        let (account, phone) = (text(&opened["account"]), json!({ "phone": "98765 43210" }));
        let path = format!("/v1/accounts/{account}/details");
        let asked = deed(&member(bank, "tara", "teller"), &path, phone, "Her first phone");
        assert_eq!(asked["status"], "waits");
        let wages = "phone,amount\n9876543210,100\n";
        pay(dir, from, wages, &["--total", "100"], [0, 0, 0, 1]);

        assert_eq!(agree(&member(bank, "rita", "reviewer"), &asked).1["status"], "done");
        pay(dir, from, wages, &["--total", "100"], [0, 1, 0, 0]);
        assert_eq!(balance(bank, account), 10_000);
    });
}

fn lose_and_rebuild(dir: &Path, backup: &str) {
    lose_stores(dir);
    json(dir, &["rebuild", "--from-backup", backup]);
    json(dir, &["rebuild"]);
}

#[test]
fn members_imported_since_the_backup_are_paid_once() {
    let parent = tempfile::tempdir().unwrap();
    let [dir, operations, backup] =
        ["bank", "operations", "backup"].map(|it| parent.path().join(it));
    let (dir, backup) = (&dir, backup.to_str().unwrap());
    init(dir);
    hundi_kit::files::configure(dir, &format!("operations_file = {operations:?}")).unwrap();
    let (process, bank) = (spawn(dir), connect(dir));
    let from = &employer(&bank, 2_000);
    json(dir, &["backup", backup]);

    // Ravi's number changes, Lata gets that of an erased member, and Mina is not paid yet.
    let first = accounts(dir, "member,name\n1,Asha\n2,Ravi\n3,Usha\n4,Mina\n");
    let path = |at: usize, action: &str| format!("/v1/accounts/{}/{action}", first[at]);
    bank.ok(&path(1, "details"), &json!({ "member_number": "20" }));
    bank.ok(&path(2, "close"), &json!({}));
    bank.ok(&path(2, "erase"), &json!({}));
    let members = "member,name,relative\n1,Asha,Ramesh\n20,Ravi,Gopal\n3,Lata,Hari\n4,Mina,Dev\n";
    let all = accounts(dir, members);
    let wages = "member,name,amount\n1,Asha,100\n20,Ravi,200\n3,Lata,300\n";
    pay(dir, from, wages, &["--total", "600"], [0, 3, 0, 0]);
    process.terminate().unwrap();

    lose_and_rebuild(dir, backup);
    let (_process, bank) = (spawn(dir), connect(dir));
    json(dir, &["account", "rename", &all[0], "Asha"]);
    let taken = json!({ "member_number": "20" });
    assert_eq!(bank.post(&format!("/v1/accounts/{from}/details"), &taken).0, 409);
    assert_eq!(accounts(dir, members), all);
    assert_eq!(bank.read(&format!("/v1/accounts/{}", all[1]))["name"], "Ravi");
    assert_eq!(bank.read(&path(1, "details"))["relative"], "Gopal");
    assert!(!all.contains(&accounts(dir, "member,name\n2,Kiran\n")[0]));

    pay(dir, from, &format!("{wages}4,Mina,400\n"), &["--total", "1000"], [0, 1, 3, 0]);
    audited(&bank);
    let balances = Vec::from_iter(all.iter().map(|it| balance(&bank, it) / 100));
    assert_eq!((balances, balance(&bank, from)), (vec![100, 200, 300, 400], 100_000));
}

#[test]
fn members_imported_by_phone_keep_their_accounts_after_a_rebuild() {
    let parent = tempfile::tempdir().unwrap();
    let [dir, operations, backup] =
        ["bank", "operations", "backup"].map(|it| parent.path().join(it));
    let (dir, backup) = (&dir, backup.to_str().unwrap());
    init(dir);
    hundi_kit::files::configure(dir, &format!("operations_file = {operations:?}")).unwrap();
    let (process, bank) = (spawn(dir), connect(dir));
    let from = &employer(&bank, 2_000);
    json(dir, &["backup", backup]);

    // Lata gets the phone number of an erased member, and the second Asha is not paid yet.
    let erased = &accounts(dir, "name,phone\nUsha,9876543211\n")[0];
    for action in ["close", "erase"] {
        bank.ok(&format!("/v1/accounts/{erased}/{action}"), &json!({}));
    }
    let members = "name,phone\nAsha,9876543210\nLata,9876543211\nAsha,9876543212\n";
    let all = accounts(dir, members);
    let wages = "phone,amount\n9876543210,100\n9876543211,200\n";
    pay(dir, from, wages, &["--total", "300"], [0, 2, 0, 0]);
    process.terminate().unwrap();
    assert!(!String::from_utf8_lossy(&fs::read(&operations).unwrap()).contains("987654321"));

    lose_and_rebuild(dir, backup);
    let (_process, bank) = (spawn(dir), connect(dir));
    json(dir, &["account", "rename", &all[0], "Asha"]);
    json(dir, &["account", "rename", &all[1], "Lata"]);
    assert!(refusal(dir, "name,phone\nLata,9876543219\n").contains(&all[1]));
    // A later file adds a member number.
    assert_eq!(accounts(dir, "member,name,phone\n1,Asha,9876543210\n"), all[..1]);
    assert_eq!(accounts(dir, members), all);

    pay(dir, from, &format!("{wages}9876543212,300\n"), &["--total", "600"], [0, 1, 2, 0]);
    audited(&bank);
    assert_eq!(Vec::from_iter(all.iter().map(|it| balance(&bank, it) / 100)), [100, 200, 300]);
}

#[test]
fn kill_and_rebuild_pay_nobody_twice() {
    const COUNT: u64 = 1_200;
    let parent = tempfile::tempdir().unwrap();
    let [dir, operations, backup] =
        ["bank", "operations", "backup"].map(|it| parent.path().join(it));
    let (dir, backup, total) = (&dir, backup.to_str().unwrap(), &COUNT.to_string());
    init(dir);
    hundi_kit::files::configure(dir, &format!("operations_file = {operations:?}")).unwrap();
    let (process, bank) = (spawn(dir), connect(dir));
    let (csv, from) = (&crowd(dir, COUNT), &employer(&bank, 3 * COUNT));
    json(dir, &["backup", backup]);

    let mut first = pay_command(dir, from, csv, &["--total", total]);
    let mut first = first.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    wait_for("the first payment", || (balance(&bank, from) < 300 * COUNT).then_some(()));
    process.kill().unwrap();
    first.wait().unwrap();
    let (process, bank) = (spawn(dir), connect(dir));
    pay(dir, from, csv, &["--total", total], [0, 0, COUNT, 0]);
    assert_eq!(json(dir, &["payouts", "list"])["payouts"][0]["paid"]["rows"], COUNT);
    assert_eq!(balance(&bank, from), 200 * COUNT);
    process.terminate().unwrap();

    // The backup knows nothing of the payout.
    lose_and_rebuild(dir, backup);
    let (_process, bank) = (spawn(dir), connect(dir));
    pay(dir, from, csv, &["--total", total], [0, 0, COUNT, 0]);
    assert_eq!(balance(&bank, from), 200 * COUNT);
    audited(&bank);
}

/// Prints the time of a dry run, a payout and its rerun. `HUNDI_TEST_MEMBERS` sets the number of rows.
#[test]
#[ignore = "long: a bench"]
fn many_rows_are_paid() {
    let count: u64 = std::env::var("HUNDI_TEST_MEMBERS").map_or(2_000, |it| it.parse().unwrap());
    at_a_directory(|dir, bank, _| {
        let (csv, from, total) = (crowd(dir, count), employer(bank, count), count.to_string());
        for (what, flags, counts) in [
            ("dry run", &["--dry-run"][..], [count, 0, 0, 0]),
            ("payout", &["--total", &total], [0, count, 0, 0]),
            ("rerun", &["--total", &total], [0, 0, count, 0]),
        ] {
            let start = Instant::now();
            pay(dir, &from, &csv, flags, counts);
            println!("{what} of {count} rows: {:.1?}", start.elapsed());
        }
    });
}
