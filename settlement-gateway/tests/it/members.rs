//! Members are imported and found as the bank knows them, and staff never act on a namesake.

use crate::client::Api;
use crate::command_line::{command, fails, json};
use crate::counter::customer;
use crate::desk::again::register;
use crate::desk::newcomers::join;
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::gateway::{DAY, Setup, advance, audited, init, open, until};
use data_encoding::BASE32_NOPAD;
use hundi_ledger::join::JoiningDevice;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use tokio::runtime::Handle;

pub const MEMBERS: &str = "Member No,Name,Father/Husband Name,Village,Mobile\n\
    007,Asha Patil,Ramesh,Rampur,98765 43210\n\
    12/3,आशा पाटिल,सुरेश,सीतापुर,NA\n\
    M9,Ravi Patil,Gopal,rampur,+91 98765 43210\n\
    10,Usha Rao,,,९८७६५ ४३२११\n";

/// Runs `test` with a new bank's directory, admin API and public listener, and then audits it.
pub fn at_a_directory(test: impl FnOnce(&Path, &Api, Api)) {
    let parent = tempfile::tempdir().unwrap();
    let dir = &parent.path().join("bank");
    Setup::default().run_at(&init(dir), |staff, public| {
        test(dir, staff, public);
        audited(staff);
    });
}

/// Writes a file beside the data directory, and returns its path.
pub fn write(dir: &Path, name: &str, bytes: impl AsRef<[u8]>) -> String {
    let file = dir.with_file_name(name);
    fs::write(&file, bytes).unwrap();
    file.to_str().unwrap().to_owned()
}

/// Runs a command that must succeed, and returns its text output.
fn printed(dir: &Path, args: &[&str]) -> String {
    let output = command(dir, args).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Imports members, and returns the report.
pub fn import(dir: &Path, csv: &str) -> Value {
    json(dir, &["import", "csv", &write(dir, "members.csv", csv), "--no-invitations"])
}

/// Imports members, and returns their account numbers.
pub fn accounts(dir: &Path, csv: &str) -> Vec<String> {
    let rows = import(dir, csv)["rows"].take();
    rows.as_array().unwrap().iter().map(|it| text(&it["account"]).replace(' ', "")).collect()
}

/// Imports one row that must fail, and returns the reason.
pub fn refusal(dir: &Path, csv: &str) -> String {
    let args = ["--json", "import", "csv", &write(dir, "members.csv", csv), "--no-invitations"];
    let output = command(dir, &args).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    text(&report["rows"][0]["detail"]).to_owned()
}

#[test]
fn member_is_found_by_number_phone_village_or_relative() {
    at_a_directory(|dir, bank, _| {
        import(dir, MEMBERS);
        for (sought, expected) in [
            ("7", &["007"][..]),
            ("१२/३", &["12/3"]),
            ("m9", &["M9"]),
            ("09876543211", &["10"]),
            ("Asha", &["007", "12/3"]),
            ("आशा", &["12/3", "007"]),
            ("उषा", &["10"]),
            ("Asha Sitapur", &["12/3"]),
            ("आशा रमेश", &["007"]),
            ("gopal rampur", &["M9"]),
        ] {
            let found = json(dir, &["account", "find", sought])["accounts"].take();
            let numbers = found.as_array().unwrap().iter();
            let mut numbers =
                Vec::from_iter(numbers.map(|it| text(&it["details"]["member_number"])));
            // A digit also occurs in account IDs, which rank lower.
            numbers.truncate(if sought == "7" { 1 } else { usize::MAX });
            assert_eq!(numbers, expected, "{sought}");
        }
        let family = bank.read("/v1/accounts?search=%2B919876543210")["accounts"].take();
        assert_eq!([&family[0]["village"], &family[1]["village"]], ["Rampur"; 2]);
    });
}

#[test]
fn exact_member_or_phone_number_lists_only_its_owner() {
    at_a_directory(|dir, _, _| {
        import(dir, "member,name,phone\n2,Ravi,98765 98765\n20,Usha,98765 00002\n");
        for sought in ["2", "२", "98765 98765", "+91 98765 98765"] {
            let shown = printed(dir, &["account", "find", sought]);
            assert!(shown.contains("Ravi") && !shown.contains("Usha"), "{sought}: {shown}");
        }
        assert!(printed(dir, &["account", "find", "2"]).contains("Others match only in part"));
        assert!(printed(dir, &["account", "find", "Usha", "00002"]).contains("Usha"));
        let shown = printed(dir, &["account", "find", "98765"]);
        assert!(shown.contains("Ravi") && shown.contains("Usha"), "{shown}");
    });
}

#[test]
fn import_sets_the_village_fills_gaps_and_names_differences() {
    at_a_directory(|dir, bank, _| {
        let all = accounts(dir, MEMBERS);
        let path = |at: usize, end: &str| format!("/v1/accounts/{}/{end}", all[at]);
        let by_hand = bank.ok(&path(3, "village"), &json!({ "village": "Rampur" }));
        assert_eq!(bank.read(&path(0, "village")), by_hand);

        let later = "member,name,village,phone\n12/3,आशा पाटिल,Rampur,98765 43212\n";
        let notes = import(dir, later)["rows"][0]["notes"].take();
        assert!(text(&notes[0]).starts_with("the village stays \"सीतापुर\""), "{notes}");
        assert_eq!(bank.read(&path(1, "details"))["phone"], "+919876543212");
        assert_eq!(bank.read(&path(1, "village"))["village"], "सीतापुर");
    });
}

#[test]
fn import_refuses_a_second_account_for_the_same_name() {
    at_a_directory(|dir, bank, public| {
        let (_, asha) = customer(bank, &public, "Asha Patil", "98765 43210", 0);
        import(dir, "member,name,phone\n1,Usha Rao,9876543211\n");
        for csv in [
            "member,name\n2,PATIL ASHA\n",
            "name,phone\nUsha Rao,9876543211\n",
            "member,name,phone\n11,Usha Rao,9876543211\n",
        ] {
            assert!(refusal(dir, csv).contains("has the same name"), "{csv}");
        }
        let named = format!("member,name,phone,hundi account\n2,Asha Patil,9876543210,{asha}\n");
        assert_eq!(import(dir, &named)["existing"], 1);
        let others = "member,name,phone\n3,Ravi Patil,9876543210\n4,Usha Rao,9876543212\n";
        assert_eq!(import(dir, others)["new"], 2);
    });
}

#[test]
fn village_or_relative_tells_namesakes_apart() {
    at_a_directory(|dir, _, _| {
        let csv = |cells: &str| format!("name,phone,village,relative\nSunita Devi,{cells}\n");
        for cells in
            ["9876543210,Rampur,Ramesh", "9876543211,Rampur,Gopal", "9876543212,Sitapur,Ramesh"]
        {
            assert_eq!(import(dir, &csv(cells))["new"], 1, "{cells}");
        }
        for cells in ["9876543213,RAMPUR,Shri Ramesh", "9876543213,,"] {
            assert!(refusal(dir, &csv(cells)).contains("has the same name"), "{cells}");
        }
    });
}

#[test]
fn corrected_phone_number_opens_no_second_account() {
    at_a_directory(|dir, bank, _| {
        let csv = |phone: u8, account: &str| {
            format!("name,phone,hundi account\nAsha Patil,987654321{phone},{account}\n")
        };
        let asha = accounts(dir, &csv(0, "")).remove(0);
        let not_asha = format!("not {asha}");
        assert!(refusal(dir, &csv(1, "")).contains(&not_asha));
        for account in [asha.as_str(), ""] {
            assert_eq!(accounts(dir, &csv(1, account)), [asha.as_str()]);
        }

        // What admits a namesake does not admit her again with another number.
        let namesake = accounts(dir, &csv(2, &not_asha)).remove(0);
        assert_eq!(accounts(dir, &csv(2, &not_asha)), [namesake.as_str()]);
        assert!(refusal(dir, &csv(3, &not_asha)).starts_with(&format!("account {namesake} ")));
        assert!(refusal(dir, &csv(2, &asha)).contains("phone number belongs to another account"));
        assert_eq!(bank.read("/v1/accounts")["accounts"].as_array().unwrap().len(), 2);
    });
}

#[test]
fn import_killed_after_the_details_still_indexes_the_number() {
    crate::gateway::restore_check::bypass_mirror();
    at_a_directory(|dir, _, _| {
        let account = &accounts(dir, "member,name\nM1,Lata More\n")[0];
        let database = Handle::current().block_on(register(&Home::open(dir).unwrap()));
        let forget = "DELETE FROM drawer WHERE kind = 'imported member'";
        assert_eq!(database.change(&[(forget, Vec::new())]).unwrap(), [1]);
        import(dir, &format!("member,name,hundi account\nM1,Lata More,{account}\n"));
        assert_eq!(import(dir, "member,name\nM1,Lata More\n")["existing"], 1);
    });
}

#[test]
fn dry_run_shows_what_it_read_in_the_named_encoding() {
    at_a_directory(|dir, bank, _| {
        let csv = b"member;name;village;phone;caste\n1;\xC8\xE2\xE0\xED;Rampur;9876543210\n2;Uma;Rampoor\n";
        let args = ["import", "csv", &write(dir, "members.csv", csv), "--dry-run"];
        fails(dir, &args, 2, "--encoding");
        let output = command(dir, &args).args(["--encoding", "windows-1251"]).output().unwrap();
        let shown = String::from_utf8(output.stdout).unwrap();
        let shown = Vec::from_iter(shown.split_whitespace()).join(" ");
        for part in [
            "\"member\" as member number",
            "2 1 Иван Rampur +919876543210 0.00 INR",
            "Ignored columns: \"caste\"",
            "are two villages",
        ] {
            assert!(shown.contains(part), "{shown}");
        }
        assert_eq!(bank.read("/v1/accounts")["accounts"], json!([]));
    });
}

#[test]
fn member_number_set_by_staff_is_approved_unique_and_recognised() {
    at_a_directory(|dir, bank, _| {
        let asha = &accounts(dir, MEMBERS)[0];
        let (_, lata) = open(bank, "Lata More", 11, 100, 1);
        let path = format!("/v1/accounts/{lata}/details");
        assert_eq!(bank.post(&path, &json!({ "member_number": "7" })).0, 409);
        let number = json!({ "member_number": "55" });
        let asked = deed(&member(bank, "meera", "support"), &path, number, "New passbook");
        assert_eq!(asked["status"], "waits");
        assert_eq!(agree(&member(bank, "rita", "reviewer"), &asked).1["status"], "done");
        assert_eq!(import(dir, "member,name\n055,Lata More\n")["existing"], 1);

        // A number that was replaced is free again.
        bank.ok(&format!("/v1/accounts/{asha}/details"), &json!({ "member_number": "70" }));
        bank.ok(&path, &json!({ "member_number": "7" }));
        assert_eq!(bank.read("/v1/accounts?search=7")["accounts"][0]["id"], *lata);
    });
}

#[test]
fn withdrawal_never_ends_a_namesakes_invitation() {
    at_a_directory(|dir, bank, _| {
        let all = accounts(dir, "member,name\nM1,Lakshmi\nM2,Lakshmi\nM3,Lakshmi\nM4,Lakshmi\n");
        let invite = |it| bank.ok("/v1/invitations", &json!({ "account": it, "limit_minor": 0 }));
        let invited = Vec::from_iter(all.iter().map(invite));
        fails(dir, &["invitations", "--withdraw", "Lakshmi"], 1, "4 people");
        for (whose, left) in [("m1", 3), (&*all[1], 2), (&text(&invited[2]["id"])[..8], 1)] {
            let listed = json(dir, &["invitations", "--withdraw", whose])["invitations"].take();
            let open = listed.as_array().unwrap().iter().filter(|it| it["status"] == "open");
            assert_eq!(open.count(), left, "{whose}");
        }
        let last = json!({ "name": "Lakshmi", "id": invited[3]["id"] });
        bank.ok("/v1/invitations/withdraw", &last);
    });
}

#[test]
fn unused_invitation_loses_its_name_after_90_days() {
    at_a_directory(|_, bank, _| {
        let meera = member(bank, "meera", "support");
        bank.ok(
            "/v1/invitations",
            &json!({ "account": bank.open_account("Usha"), "limit_minor": 0 }),
        );
        for name in ["Kavita", "Zarina"] {
            deed(&meera, "/v1/invitations", json!({ "name": name, "limit_minor": 0 }), name);
        }
        deed(&meera, "/v1/invitations/withdraw", json!({ "name": "kavita" }), "Kavita has left");
        let names = |shown: &Value| {
            let shown = shown.to_string().to_lowercase();
            ["kavita", "zarina", "usha"].map(|it| shown.contains(it))
        };
        // The withdrawn invitation has ended two days before the others.
        for (days, left) in [(89, [true; 3]), (2, [false, true, true]), (2, [false, false, true])] {
            advance(bank, days * DAY);
            until(bank, "/v1/invitations", |it| names(it) == left);
            assert_eq!(names(&bank.read("/v1/change-requests"))[..2], left[..2]);
        }
    });
}

#[test]
fn invitations_take_one_line_each_and_waiting_phones_come_last() {
    at_a_directory(|dir, bank, public| {
        let invite = |name| bank.ok("/v1/invitations", &json!({ "name": name, "limit_minor": 0 }));
        let [usha, asha, _] = ["Usha Rao", "Asha Patil", "Ravi Kumar"].map(invite);
        let digits = join(bank, &public, &asha, 11).2;
        let shown = printed(dir, &["invitations"]);
        let lines = Vec::from_iter(shown.lines());
        assert!(lines.iter().all(|it| it.len() <= 80), "{shown}");
        for (line, name) in lines.iter().zip(["Ravi Kumar", "Usha Rao", "Asha Patil"]) {
            assert!(line.ends_with(name), "{shown}");
        }
        assert!(lines[1].starts_with(&format!("{}  unused", &text(&usha["id"])[..8])), "{shown}");
        // Staff need the phone's ID to freeze a stranger who joined first.
        let listed = json(dir, &["invitations"])["invitations"].take();
        let author = listed.as_array().unwrap().iter().find_map(|it| it["author"].as_str());
        assert!(shown.contains(author.unwrap()), "{shown}");
        json(dir, &["confirm", &digits]);
        assert_eq!(printed(dir, &["invitations"]).lines().count(), 3);
    });
}

/// Finds two invitations and phones whose codes differ only in the last digit.
fn near_codes(bank: &Api, public: &Api, invited: &[Value]) -> [(usize, u8); 2] {
    let status = bank.read("/v1/status");
    let mut seen = BTreeMap::new();
    for seed in 1..=u8::MAX {
        let phone = hundi_kit::staff::person(&status, seed).unwrap();
        for (at, invitation) in invited.iter().enumerate() {
            let secret = text(&invitation["url"]).split_once("#join=").unwrap().1;
            let joining = JoiningDevice {
                network: text(&status["network"]).parse().unwrap(),
                author: phone.author,
                sealing: phone.sealing.public(),
                origin: public.base(),
                invitation: BASE32_NOPAD.decode(secret.as_bytes()).unwrap().try_into().unwrap(),
            };
            let digits = joining.digits();
            match seen.insert(digits[..6].to_owned(), (at, seed, digits.clone())) {
                Some(old) if old.0 != at && old.1 != seed && old.2 != digits => {
                    return [(old.0, old.1), (at, seed)];
                }
                _ => {}
            }
        }
    }
    panic!("no two codes are alike");
}

#[test]
fn mistyped_digits_confirm_nobody_else() {
    at_a_directory(|dir, bank, public| {
        let invite = |it| json!({ "name": format!("Guest {it}"), "limit_minor": 0 });
        let invited = Vec::from_iter((0..12).map(|it| bank.ok("/v1/invitations", &invite(it))));
        let [(asha, hers), (ravi, his)] = near_codes(bank, &public, &invited)
            .map(|(at, seed)| (format!("Guest {at}"), join(bank, &public, &invited[at], seed).2));
        fails(dir, &["confirm", &his], 1, "almost the same digits");
        fails(dir, &["confirm", &his, "--for", &asha], 1, "not those of this invitee");
        json(dir, &["confirm", &his, "--for", &ravi]);
        // Nor does the slip pass as a retry while her phone waits.
        fails(dir, &["confirm", &his], 1, "almost the same digits");
        assert_eq!(json(dir, &["confirm", &hers])["name"], *asha);
        assert_eq!(json(dir, &["confirm", &his])["name"], *ravi);
    });
}

#[test]
fn payment_is_found_by_its_first_eight_characters() {
    at_a_directory(|dir, bank, _| {
        let (mut asha, from) = open(bank, "Asha", 11, 10_000, 1_000);
        let (ravi, to) = open(bank, "Ravi", 12, 100, 1);
        let offline = bank.submit(&[asha.pay(&ravi, 300).item]).remove(0);
        let reference = "ab".repeat(16);
        let transfer = json!({
            "kind": "transfer", "account": from, "to": to, "amount_minor": 5, "reference": reference,
        });
        bank.ok("/v1/operations", &transfer);
        for id in [text(&offline["id"]), &reference] {
            let found = bank.read(&format!("/v1/payment-ids/{}", id[..8].to_uppercase()));
            assert_eq!(found, json!({ "ids": [id] }));
            assert_eq!(json(dir, &["payment", &format!("{}…", &id[..8])])["id"], id);
        }
        fails(dir, &["payment", "00000000"], 1, "no payment whose ID starts with");
        assert_eq!(bank.get("/v1/payment-ids/abab").0, 400);
    });
}
