//! `import csv` opens, links and invites members once, however often it runs.

use super::{Bank, FRONTS, Front, SAVINGS, at_core, link, rupees};
use crate::client::Api;
use crate::command_line::{command, fails};
use crate::desk::newcomers::joining;
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::gateway::{Setup, advance, audited, balance, init};
use hundi_kit::wait::wait_for;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

const SAMPLE: &str = include_str!("../../../../docs/deploy/members.csv");

/// Prepares an import of `csv`, which writes its invitations beside the data directory.
fn import_command(dir: &Path, csv: &str, flags: &[&str]) -> Command {
    fs::write(dir.with_file_name("members.csv"), csv).unwrap();
    let mut command = command(dir, &[&["--json", "import", "csv", "members.csv"], flags].concat());
    command.current_dir(dir.parent().unwrap());
    command
}

/// Runs an import, and checks its counts of new, linked, existing, failed and invited members.
#[track_caller]
fn import(dir: &Path, csv: &str, flags: &[&str], expected: [u64; 5]) -> Value {
    let output = import_command(dir, csv, flags).output().unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let counts = ["new", "linked", "existing", "failed", "invited"].map(|it| report[it].as_u64());
    assert_eq!(counts, expected.map(Some), "{report}");
    assert_eq!(output.status.code(), Some(i32::from(expected[3] > 0)));
    report
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir.with_file_name("invitations")).into_iter().flatten();
    let paths = entries.map(|it| it.unwrap().path());
    let mut files = Vec::from_iter(paths.filter(|it| it.extension() == Some("html".as_ref())));
    files.sort();
    files
}

/// Returns the secrets of all printed invitations, in order.
fn secrets(dir: &Path) -> Vec<String> {
    let in_file = |file: &PathBuf| {
        let page = fs::read_to_string(file).unwrap();
        let secret = |rest: &str| rest.split('<').next().unwrap().to_owned();
        Vec::from_iter(page.split("#join=").skip(1).map(secret))
    };
    files(dir).iter().flat_map(in_file).collect()
}

/// Joins with a new phone. Returns its six digits, unless the invitation is refused.
fn join(staff: &Api, public: &Api, secret: &str, seed: u8) -> Option<String> {
    let (body, digits) = joining(staff, public, secret, seed);
    (public.post("/v1/join", &body).0 == 200).then_some(digits)
}

fn account(report: &Value, index: usize) -> String {
    text(&report["rows"][index]["account"]).replace(' ', "")
}

fn account_count(staff: &Api) -> usize {
    staff.read("/v1/accounts")["accounts"].as_array().unwrap().len()
}

fn open_savings(bank: &Bank, accounts: &[(&str, &str)]) {
    for (number, name) in accounts {
        bank.core.open_account(number, name, rupees(SAVINGS));
    }
}

/// Opens savings accounts, and returns their spreadsheet.
fn crowd(bank: &Bank, numbers: std::ops::Range<u64>) -> String {
    let line = |number: u64| {
        open_savings(bank, &[(&number.to_string(), &format!("Member {number}"))]);
        format!("Member {number},{number},+9198{number:08},100\n")
    };
    "name,savings,phone,limit\n".to_owned() + &String::from_iter(numbers.map(line))
}

#[test]
fn sample_opens_links_and_invites_once() {
    for front in FRONTS {
        at_core(front, "", |bank| {
            let Bank { staff, dir, .. } = bank;
            open_savings(bank, &[("100001", "ASHA PATIL"), ("100002", "Ravi's Tea")]);
            open_savings(bank, &[("100003", "सुनीता देवी"), ("100004", "<b>{slips}</b>")]);
            import(dir, SAMPLE, &["--dry-run"], [3, 0, 0, 0, 3]);
            assert!(account_count(staff) == 0 && !dir.with_file_name("invitations").exists());

            let first = import(dir, SAMPLE, &[], [3, 0, 0, 0, 3]);
            let asha = account(&first, 0);
            let read = |end: &str| staff.read(&format!("/v1/accounts/{asha}/{end}"));
            assert_eq!(read("savings")["core_number"], "100001");
            assert!(read("details").to_string().contains("+919876543210"));
            assert_eq!([balance(staff, &asha), bank.core.balance("100001")], [0, SAVINGS]);
            assert_eq!(files(dir)[0].metadata().unwrap().permissions().mode() & 0o777, 0o600);
            let digits = join(staff, &bank.public, &secrets(dir)[0], 11).unwrap();
            let (path, body) = ("/v1/invitations/confirm", json!({ "digits": digits }));
            let key = crate::safeguards::all_scopes(staff).0;
            assert_eq!(key.post(path, &body).1["code"], "not-allowed", "nor does an API key");
            let asked = deed(&member(staff, "sita", "reviewer"), path, body.clone(), "She is here");
            assert_eq!(asked["status"], "waits", "one clerk alone gives no access to savings");
            assert_eq!(agree(&member(staff, "tara", "reviewer"), &asked).1["status"], "done");
            let joined = staff.ok(path, &body);
            assert_eq!(joined["account"], read("savings")["account"]);
            assert_eq!(joined["limit_minor"], 50_000);

            let edited =
                "A/c No;Name\n100004;<b>{slips}</b>\n100003;सुनीता देवी\n100001;Patil Asha\n";
            assert_eq!(account(&import(dir, edited, &[], [1, 0, 2, 0, 1]), 2), asha);
            assert!(fs::read_to_string(&files(dir)[1]).unwrap().contains("&lt;b&gt;{slips}&lt;"));
            assert_eq!([account_count(staff), secrets(dir).len()], [4, 4]);
        });
    }
}

#[test]
fn wrong_rows_fail_and_their_corrections_are_added() {
    at_core(Front::Connector, "", |bank| {
        open_savings(bank, &[("1", "Asha Patil"), ("2", "Usha Patil"), ("003", "Ravi")]);
        open_savings(bank, &[("4", "Meena"), ("5", "Gita"), ("6", "Sita"), ("7", "Rita")]);
        let csv = "name,savings,limit,currency\nAsha Patil,2\nRavi,3\nMeena,4\nMeena,4\n\
                   Gita,5,lots\nSita,6,,USD\nRita,7\n";
        let report = import(&bank.dir, csv, &[], [1, 0, 0, 6, 1]);
        let says = ["\"Usha Patil\"", "leading zeros", "row 5", "row 4", "offline limit", "USD"];
        for (row, says) in report["rows"].as_array().unwrap().iter().zip(says) {
            assert!(text(&row["detail"]).contains(says), "{row}");
        }
        let csv = "name,savings\nAsha Patil,1\nRavi,'003\nMeena,4\nGita,5\nSita,6\nRita,7\n";
        import(&bank.dir, csv, &[], [5, 0, 1, 0, 5]);
        assert_eq!(account_count(&bank.staff), 6);
    });
}

#[test]
fn existing_account_is_linked_but_no_link_is_replaced_or_restored() {
    at_core(Front::Connector, "", |bank| {
        let Bank { staff, dir, .. } = bank;
        let [amina, linked, other] = ["Amina Bello", "Amina Bello", "Ravi"].map(|name| {
            let opened = staff.ok("/v1/accounts", &json!({ "name": name, "currency": "INR" }));
            text(&opened["account"]).to_owned()
        });
        link(staff, &bank.core, &linked, "9");
        open_savings(bank, &[("1", "Amina Bello"), ("2", "Amina Bello"), ("3", "Amina Bello")]);
        let rows = [(1, &amina), (2, &linked), (3, &other)];
        let rows = rows.map(|(number, account)| format!("Amina Bello,{number},{account}\n"));
        let csv = format!("name,savings,hundi account\n{}", rows.concat());
        let report = import(dir, &csv, &[], [0, 1, 0, 2, 0]);
        assert!(text(&report["rows"][1]["detail"]).contains("another savings account"));
        assert!(text(&report["rows"][2]["detail"]).contains("of \"Ravi\""));
        import(dir, "name,savings\nAmina Bello,1\nAmina Bello,9", &[], [0, 0, 2, 0, 0]);

        staff.ok(&format!("/v1/accounts/{amina}/unlink-savings"), &json!({}));
        let report = import(dir, "name,savings\nAmina Bello,1", &[], [0, 0, 0, 1, 0]);
        assert!(text(&report["rows"][0]["detail"]).contains("was unlinked"));
    });
}

#[test]
fn savings_accounts_tell_namesakes_apart() {
    at_core(Front::Connector, "", |bank| {
        open_savings(bank, &["1", "2", "3"].map(|it| (it, "Sunita Devi")));
        import(&bank.dir, "name,savings\nSunita Devi,1\n", &[], [1, 0, 0, 0, 1]);
        import(&bank.dir, "name,savings\nSunita Devi,2\nSunita Devi,3\n", &[], [2, 0, 0, 0, 2]);
        import(&bank.dir, "member id,name\nM4,Sunita Devi\n", &[], [0, 0, 0, 1, 0]);
    });
}

#[test]
fn bank_without_a_core_knows_members_by_number_or_phone() {
    let parent = tempfile::tempdir().unwrap();
    let dir = &parent.path().join("bank");
    Setup::default().run_at(&init(dir), |staff, public| {
        import_command(dir, SAMPLE, &[]);
        let sample = dir.with_file_name("members.csv");
        let args = ["import", "csv", sample.to_str().unwrap(), "--dry-run"];
        fails(dir, &args, 1, "has not connected its core");

        let by_phone = "name,mobile\nAsha,98765 43210\nAsha,+919876543210\n";
        import(dir, by_phone, &["--no-invitations"], [1, 0, 0, 1, 0]);
        let csv = "member no,name,mobile\n007,Asha,9876543210\n8,Ravi,9876543210\n";
        import(dir, csv, &["--valid-days", "3"], [1, 0, 1, 0, 2]);
        let csv = "member no,name\n7,Asha\n8,Ravi\n";
        import(dir, csv, &["--reinvite", "expired"], [0, 0, 2, 0, 0]);
        import(dir, "member no,name\n8,Asha\n", &[], [0, 0, 0, 1, 0]);

        // Asha joins, and Ravi needs two more invitations.
        assert!(join(staff, &public, &secrets(dir)[0], 11).is_some());
        advance(staff, 3 * 24 * 3600);
        import(dir, csv, &[], [0, 0, 2, 0, 0]);
        import(dir, csv, &["--reinvite", "expired"], [0, 0, 2, 0, 1]);
        import(dir, csv, &["--reinvite", "unused"], [0, 0, 2, 0, 1]);
        let works = [1, 2, 3].map(|it| join(staff, &public, &secrets(dir)[it], 12).is_some());
        assert_eq!((works, account_count(staff)), ([false, false, true], 2));
        audited(staff);
    });
}

#[test]
fn outage_stops_the_import_and_a_member_gains_a_link_later() {
    at_core(Front::Fineract, "", |bank| {
        open_savings(bank, &[("1", "Asha"), ("2", "Ravi")]);
        import(&bank.dir, "member id,name,savings\nM1,Asha,\n", &[], [1, 0, 0, 0, 1]);
        let csv = "member id,name,savings\nM1,Asha,1\nM2,Ravi,2\n";
        bank.core.set_down(true);
        let output = import_command(&bank.dir, csv, &[]).output().unwrap();
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.code() == Some(3) && said.contains("core does not answer"), "{said}");
        bank.core.set_down(false);
        import(&bank.dir, csv, &[], [1, 1, 0, 0, 1]);
    });
}

#[test]
fn only_the_operator_imports() {
    at_core(Front::Connector, "", |Bank { staff, .. }| {
        let rights = ["read", "manage", "take_payments", "pay_out"];
        let key = staff.ok("/v1/keys", &json!({ "name": "Core", "rights": rights }));
        for (path, body) in [
            ("/v1/imports/members", json!({ "rows": [] })),
            ("/v1/imports/members/printed", json!({ "ids": [] })),
        ] {
            let admin = member(staff, &format!("admin{}", path.len()), "admin");
            let callers = [staff, &admin, &staff.with_token(text(&key["secret"]))];
            assert_eq!(callers.map(|it| it.post(path, &body).0), [200, 403, 403]);
        }
    });
}

#[test]
fn rerun_replaces_only_the_invitations_that_reached_no_file() {
    at_core(Front::Connector, "", |bank| {
        let Bank { staff, dir, .. } = bank;
        let csv = crowd(bank, 1..3);
        let row = |it: u64| {
            let (name, savings) = (format!("Member {it}"), it.to_string());
            json!({ "row": it, "name": name, "savings": savings, "show_name": true })
        };
        let batch = json!({ "valid_days": 2, "rows": [row(1), row(2)] });
        let rows = &staff.ok("/v1/imports/members", &batch)["rows"];
        let [saved, lost] = [0, 1].map(|it| &rows[it]["invitation"]);
        fs::create_dir(dir.with_file_name("invitations")).unwrap();
        let page = format!("<!-- {} -->\n{}<", text(&saved["id"]), text(&saved["url"]));
        fs::write(dir.with_file_name("invitations").join(".unfinished"), page).unwrap();

        import(dir, &csv, &[], [0, 0, 2, 0, 1]);
        let lost = text(&lost["url"]).split_once("#join=").unwrap().1;
        assert_eq!(join(staff, &bank.public, lost, 11), None);
        let works =
            |(secret, seed): (&String, u8)| join(staff, &bank.public, secret, seed).is_some();
        assert_eq!(Vec::from_iter(secrets(dir).iter().zip(12..).map(works)), [true; 2]);
    });
}

#[test]
fn replaced_invitation_keeps_its_terms_unless_the_row_has_a_limit() {
    at_core(Front::Connector, "", |bank| {
        let sheet =
            "name,member number,limit,show name\nUma,1,500,no\nRavi,2,score,\nSita,3,500,\n";
        import(&bank.dir, sheet, &[], [3, 0, 0, 0, 3]);
        let open = || {
            let all = bank.staff.read("/v1/invitations")["invitations"].clone();
            let is_open = |it: &&Value| it["expires_at"].as_u64().unwrap() > bank.clock.now();
            let terms = |it: &Value| {
                let terms = json!([it["limit_minor"], it["by_score"] == true, it["show_name"]]);
                (text(&it["name"]).to_owned(), terms)
            };
            Value::from_iter(all.as_array().unwrap().iter().filter(is_open).map(terms))
        };
        let mut expected = open();
        assert_eq!(expected["Uma"], json!([50_000, false, false]));
        assert_eq!(expected["Ravi"], json!([0, true, true]));
        let lost = "name,member number,limit\nUma,1,\nRavi,2,\nSita,3,20\n";
        import(&bank.dir, lost, &["--reinvite", "unused"], [0, 0, 3, 0, 3]);
        expected["Sita"][0] = json!(2_000);
        assert_eq!(open(), expected);
    });
}

#[test]
fn killed_import_resumes_with_one_invitation_each() {
    at_core(Front::Connector, "", |bank| {
        let (csv, dir) = (crowd(bank, 1..251), &bank.dir);
        let mut first = import_command(dir, &csv, &[]);
        let mut first = first.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        wait_for("the first accounts", || (account_count(&bank.staff) > 0).then_some(()));
        first.kill().unwrap();
        first.wait().unwrap();
        assert!(import_command(dir, &csv, &[]).output().unwrap().status.success());
        let report = import(dir, &csv, &[], [0, 0, 250, 0, 0]);
        assert_eq!(report["files"].as_array().unwrap().len(), 2, "earlier runs' files are listed");

        let all = bank.staff.read("/v1/invitations");
        let is_open = |it: &&Value| it["expires_at"].as_u64().unwrap() > bank.clock.now();
        let open = Vec::from_iter(all["invitations"].as_array().unwrap().iter().filter(is_open));
        let accounts = BTreeSet::from_iter(open.iter().map(|it| text(&it["account"])));
        assert_eq!([open.len(), accounts.len(), secrets(dir).len()], [250; 3]);
        assert_eq!([account_count(&bank.staff), files(dir).len()], [250, 2]);
    });
}

/// Prints the time of an import and of its rerun. `HUNDI_TEST_MEMBERS` sets the number of rows.
#[test]
#[ignore = "long: a bench"]
fn many_members_are_imported() {
    let count: u64 = std::env::var("HUNDI_TEST_MEMBERS").map_or(1_000, |it| it.parse().unwrap());
    at_core(Front::Connector, "", |bank| {
        let csv = crowd(bank, 1..count + 1);
        for (what, counts) in [("import", [count, 0, 0, 0, count]), ("rerun", [0, 0, count, 0, 0])]
        {
            let start = Instant::now();
            import(&bank.dir, &csv, &[], counts);
            println!("{what} of {count} rows: {:.1?}", start.elapsed());
        }
        assert_eq!(secrets(&bank.dir).len() as u64, count);
    });
}
