//! Restores from copies, with the steps in any order an operator might try: the bank never resumes
//! with money missing.

use crate::client::Api;
use crate::command_line::{command, connect, copy, init, json, json_with, lose_stores, spawn_with};
use crate::counter::customer;
use crate::events::{all, text};
use crate::gateway::{balance, open, until};
use hundi_gateway_runtime::recovery::encrypted;
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::files::write_stub_wallet;
use hundi_kit::process::Process;
use hundi_ledger::record::item::Item;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Number of random recovery sequences to try, each of `STEPS` steps.
const ORDERS: u8 = 4;
const STEPS: u8 = 7;

/// A bank with one account, an older copy of it, and an operations file on a separate disk.
struct Restored {
    parent: tempfile::TempDir,
    account: String,
    /// The total ever deposited, in minor units.
    paid_in: u64,
}

impl Restored {
    fn new() -> Self {
        let parent = tempfile::tempdir().unwrap();
        let mut made = Self { parent, account: String::new(), paid_in: 0 };
        fs::create_dir(made.path("disk")).unwrap();
        init(&made.bank());
        let process = made.start(true);
        let opening = json!({ "name": "Asha", "currency": "INR" });
        let opened = connect(&made.bank()).ok("/v1/accounts", &opening);
        made.account = opened["account"].as_str().unwrap().to_owned();
        made.pay_in(100);
        assert_eq!(process.terminate().unwrap(), Some(0));
        copy(&made.bank(), &made.path("copy"));
        let process = made.start(true);
        made.pay_in(500);
        assert_eq!(process.terminate().unwrap(), Some(0));
        made
    }

    fn path(&self, name: &str) -> PathBuf {
        self.parent.path().join(name)
    }

    fn bank(&self) -> PathBuf {
        self.path("bank")
    }

    fn operations(&self) -> PathBuf {
        self.path("disk/operations")
    }

    /// Starts the gateway, with the operations file configured only if `knows` is true.
    fn start(&self, knows: bool) -> Process {
        let file = self.operations();
        let file = if knows { file.to_str().unwrap() } else { "none" };
        spawn_with(&self.bank(), &[], &[("HUNDI_GATEWAY_OPERATIONS_FILE", file)])
    }

    /// Makes a deposit, which is in the operations file by the time the gateway has stopped.
    fn pay_in(&mut self, minor: u64) {
        self.paid_in += minor;
        let drawn = blake3::hash(format!("{} {}", self.account, self.paid_in).as_bytes()).to_hex();
        let funding = json!({ "amount_minor": minor, "reference": &drawn[..32] });
        connect(&self.bank()).ok(&format!("/v1/accounts/{}/fund", self.account), &funding);
    }

    /// Returns whether the bank is running rather than halted. If so, asserts that no money is
    /// missing.
    fn goes_on(&self, api: &Api, order: &str) -> bool {
        let status = api.read("/v1/status");
        let goes_on = status["stopped"] == false;
        if goes_on {
            assert_eq!(balance(api, &self.account), self.paid_in, "{order}: {status}");
        }
        goes_on
    }

    fn rebuild(&self, more: &[&str]) -> Option<i32> {
        command(&self.bank(), &[&["rebuild"], more].concat()).status().unwrap().code()
    }
}

#[test]
#[ignore = "long: many restores"]
fn no_recovery_sequence_resumes_bank_with_money_missing() {
    let mut reached = 0;
    for order in 0..ORDERS {
        let mut bank = Restored::new();
        let mut tried = format!("order {order}");
        copy(&bank.path("copy"), &bank.bank());
        for step in 0..STEPS {
            let drawn = blake3::hash(&[order, step]).as_bytes()[0] % 8;
            tried += &format!(", {drawn}");
            let file = bank.operations();
            match drawn {
                0 => copy(&bank.path("copy"), &bank.bank()),
                1 => {
                    // An operator renames the operations file by hand.
                    let aside = ["operations.1", "operations.old"][usize::from(step % 2)];
                    drop(fs::rename(&file, file.with_file_name(aside)));
                }
                2 => drop(bank.rebuild(&[])),
                3 => drop(bank.rebuild(&["--operations", file.to_str().unwrap()])),
                4 => assert_eq!(bank.rebuild(&["--accounts", "/nowhere"]), Some(2)),
                5 => {
                    let process = bank.start(true);
                    connect(&bank.bank()).post("/v1/resume", &json!({}));
                    assert_eq!(process.terminate().unwrap(), Some(0));
                }
                _ => {}
            }
            let process = bank.start(true);
            if bank.goes_on(&connect(&bank.bank()), &tried) {
                reached += 1;
                bank.pay_in(7);
            }
            assert_eq!(process.terminate().unwrap(), Some(0));
            if step % 3 == 0 {
                // Once stale data has been detected, a gateway remembers it even without the
                // operations file configured.
                let process = bank.start(false);
                bank.goes_on(&connect(&bank.bank()), &tried);
                assert_eq!(process.terminate().unwrap(), Some(0));
            }
        }
        // Whatever was tried before, a rebuild from the operations file must recover everything.
        bank.rebuild(&["--operations", bank.operations().to_str().unwrap()]);
        let process = bank.start(true);
        assert!(bank.goes_on(&connect(&bank.bank()), &tried), "{tried}");
        assert_eq!(process.terminate().unwrap(), Some(0));
    }
    assert!(reached > 0);
}

#[test]
fn restore_recovers_grants_issued_after_backup() {
    let bank = Restored::new();
    let (dir, file) = (bank.bank(), bank.path("backup"));
    let process = bank.start(true);
    let api = connect(&dir);
    let (asha, account) = open(&api, "Asha", 1, 1_000, 100);
    let (stall, _) = open(&api, "the stall", 2, 100, 60);
    json(&dir, &["backup", file.to_str().unwrap()]);
    // After the backup, the bank issues a larger grant and signs a checkpoint for a payment.
    let mut asha = asha;
    let author = asha.author.to_string();
    let more = json!({ "account": account, "author": author, "limit_minor": 700 });
    api.ok("/v1/grants", &more);
    let paid = asha.pay(&stall, 10).item;
    assert_eq!(api.submit(std::slice::from_ref(&paid))[0]["verdict"], "accepted");
    until(&api, "/v1/status", |status| status["checkpoint_due"].is_null());
    let held = |api: &Api| {
        let account = api.read(&format!("/v1/accounts/{account}"));
        ["balance_minor", "reserved_minor"].map(|name| account[name].as_u64().unwrap())
    };
    assert_eq!(held(&api), [200, 790]);
    assert_eq!(process.terminate().unwrap(), Some(0));
    lose_stores(&bank.bank());
    json(&dir, &["rebuild", "--from-backup", file.to_str().unwrap()]);
    let operations = bank.operations();
    let rebuilt = json(&dir, &["rebuild", "--operations", operations.to_str().unwrap()]);
    assert_eq!(rebuilt["complete"], false, "a payment is missing");
    let process = bank.start(true);
    let api = connect(&dir);
    assert_eq!(api.read("/v1/status")["stopped"], false);
    assert_eq!(held(&api), [200, 800], "nobody pays out what she can promise");
    // The phone resubmits the missing payment, which does not halt the bank.
    assert_ne!(api.submit(&[paid])[0]["verdict"], "rejected");
    assert_eq!((held(&api), &api.read("/v1/status")["stopped"]), ([200, 790], &json!(false)));
    assert_eq!(process.terminate().unwrap(), Some(0));
}

/// Runs `test` on a bank that has halted for an uploaded grant of 700, which its journal lacks. It
/// gets the directory, the gateway, a sale of 10 under that grant, and the payer's and payee's accounts.
fn with_halt_for_grant(test: impl FnOnce(&Path, Process, &[Vec<u8>], [&str; 2])) {
    let (parent, dir) = crate::command_line::new_bank();
    let (old, file) = (parent.path().join("old"), parent.path().join("records"));
    let process = spawn_with(&dir, &[], &[]);
    let (mut asha, account) = open(&connect(&dir), "Asha", 1, 1_000, 100);
    let (stall, takings) = open(&connect(&dir), "the stall", 2, 100, 60);
    assert_eq!(process.terminate().unwrap(), Some(0));
    copy(&dir, &old);
    let process = spawn_with(&dir, &[], &[]);
    let more = json!({ "account": account, "author": asha.author.to_string(), "limit_minor": 700 });
    assert_eq!(connect(&dir).ok("/v1/grants", &more)["serial"], 2);
    let network = hundi_node::home::read_genesis(&dir.join("genesis")).unwrap().id();
    let grants = || {
        json(&dir, &["records", "--all", file.to_str().unwrap()]);
        let mut items = hundi_node::container::read_file(&file).unwrap().items;
        items.retain(
            |it| matches!(Item::decode(&network, it), Ok(Item::Grant(it)) if it.serial.0 == 2),
        );
        items
    };
    hundi_kit::wait::until("the grant is published", || !grants().is_empty());
    let grants = grants();
    assert_eq!(process.terminate().unwrap(), Some(0));

    copy(&old, &dir);
    let process = spawn_with(&dir, &[], &[]);
    connect(&dir).submit(&grants);
    test(&dir, process, &[asha.pay_under(2, &stall, 10).item], [&account, &takings]);
}

fn resume_with_loss(api: &Api) {
    api.ok("/v1/resume", &json!({ "lost": api.read("/v1/status")["newer"]["number"] }));
}

#[test]
fn rebuild_funds_a_lost_grant_that_only_the_halt_recorded() {
    with_halt_for_grant(|dir, process, sale, [_, takings]| {
        let api = connect(dir);
        resume_with_loss(&api);
        assert_eq!(api.submit(sale)[0]["reason"], "grant_unknown");
        let has_task = |api: &Api| api.read("/v1/restore-tasks").to_string().contains("its grants");
        assert!(has_task(&api));
        assert_eq!(process.terminate().unwrap(), Some(0));

        json(dir, &["rebuild"]);
        let (_process, api) = (spawn_with(dir, &[], &[]), connect(dir));
        assert_eq!(api.submit(sale)[0]["verdict"], "accepted");
        assert_eq!((balance(&api, takings), has_task(&api)), (50, false));
    });
}

#[test]
fn rebuild_funds_no_grant_whose_task_staff_have_closed() {
    with_halt_for_grant(|dir, process, _, [account, _]| {
        let api = connect(dir);
        resume_with_loss(&api);
        for task in api.read("/v1/restore-tasks")["tasks"].as_array().unwrap() {
            let path = format!("/v1/restore-tasks/{}/close", task["id"].as_str().unwrap());
            api.ok(&path, &json!({}));
        }
        assert_eq!(process.terminate().unwrap(), Some(0));
        json(dir, &["rebuild"]);
        let _process = spawn_with(dir, &[], &[]);
        assert_eq!(balance(&connect(dir), account), 900);
    });
}

#[test]
fn rebuild_funds_no_grant_whose_key_was_retired_during_the_halt() {
    with_halt_for_grant(|dir, process, _, [account, _]| {
        assert_eq!(process.terminate().unwrap(), Some(0));
        json(dir, &["key", "retire", "1"]);
        json(dir, &["rebuild"]);
        let _process = spawn_with(dir, &[], &[]);
        assert_eq!(balance(&connect(dir), account), 900);
    });
}

#[test]
fn rebuild_asks_to_repeat_freezes_only_without_signed_records() {
    for has_records in [true, false] {
        let bank = Restored::new();
        let (dir, file, process) = (bank.bank(), bank.path("backup"), bank.start(true));
        let author = open(&connect(&dir), "Asha", 1, 1_000, 100).0.author.to_string();
        json(&dir, &["backup", file.to_str().unwrap()]);
        connect(&dir).ok("/v1/freezes", &json!({ "author": author }));
        assert_eq!(process.terminate().unwrap(), Some(0));
        lose_stores(&bank.bank());
        if !has_records {
            fs::remove_file(bank.path("disk/operations.records")).unwrap();
        }
        json(&dir, &["rebuild", "--from-backup", file.to_str().unwrap()]);
        let rebuilt = json(&dir, &["rebuild", "--operations", bank.operations().to_str().unwrap()]);
        assert_eq!(rebuilt["tasks"].to_string().contains("Repeat the freezes"), !has_records);
        let _process = bank.start(true);
        let frozen = connect(&dir).read("/v1/status")["frozen"].take();
        assert_eq!(frozen == json!([author]), has_records, "{frozen}");
    }
}

#[test]
fn rotated_operations_file_is_rewritten_in_full() {
    let mut bank = Restored::new();
    let (file, process) = (bank.operations(), bank.start(true));
    fs::rename(&file, file.with_file_name("operations.1")).unwrap();
    fs::write(&file, "").unwrap();
    bank.pay_in(30);
    assert_eq!(process.terminate().unwrap(), Some(0));
    assert_eq!(fs::read_to_string(&file).unwrap().lines().count(), 3);
    // Another bank's operations file is rejected without changing anything.
    let other = Restored::new();
    assert_eq!(bank.rebuild(&["--operations", other.operations().to_str().unwrap()]), Some(2));
    // Restore a machine image just after the operations file was rotated.
    bank.suffer("Recover from a rollback");
    fs::rename(&file, file.with_file_name("operations.1")).unwrap();
    fs::write(&file, "").unwrap();
    let process = bank.start(true);
    assert!(!bank.goes_on(&connect(&bank.bank()), "an image"));
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn lost_customer_database_is_restored_on_its_own() {
    let bank = Restored::new();
    let (dir, file) = (bank.bank(), bank.path("backup"));
    json(&dir, &["backup", file.to_str().unwrap()]);
    fs::remove_file(dir.join("register.sqlite")).unwrap();
    json(&dir, &["rebuild", "--register", file.to_str().unwrap()]);
    let process = bank.start(true);
    let api = connect(&dir);
    assert!(bank.goes_on(&api, "the register"));
    assert_eq!(api.read("/v1/accounts")["accounts"][0]["name"], "Asha");
    assert_eq!(process.terminate().unwrap(), Some(0));
}

/// Returns the shell commands in `docs/operating/rebuild.md`, by section heading.
fn manual() -> Vec<(String, Vec<String>)> {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/operating/rebuild.md");
    let page = fs::read_to_string(page).unwrap();
    let sections = page.split("\n## ").skip(1);
    let typed = sections.filter_map(|section| {
        let block = section.split("```sh\n").nth(1)?.split("```").next()?;
        let lines = block.lines().map(str::to_owned).collect();
        Some((section.lines().next()?.to_owned(), lines))
    });
    let mut all: Vec<(String, Vec<String>)> = typed.collect();
    // "Frozen holds" follows a recovery. Two situations share a section, and one has only a table row.
    all.retain(|(heading, _)| heading != "Frozen holds");
    let update = all.iter().find(|(heading, _)| heading == "Update a stale journal").unwrap();
    all.push(("Recover from a rollback".to_owned(), update.1.clone()));
    let resume = ["hundi-gateway run", "hundi-gateway resume"].map(str::to_owned);
    all.push(("Resume a current journal".to_owned(), resume.into()));
    all
}

impl Restored {
    /// Simulates the failure that the recovery guide's section `heading` covers.
    fn suffer(&mut self, heading: &str) {
        let (bank, copied) = (self.bank(), self.path("copy"));
        match heading {
            "Update a stale journal" | "Accept data loss" => copy(&copied, &bank),
            "Recover from a rollback" => {
                // A disk image preserves file creation times, so the journal's `original` marker
                // stays valid.
                let (mark, kept) = (bank.join("journal/original"), self.path("mark"));
                fs::rename(&mark, &kept).unwrap();
                copy(&copied, &bank);
                fs::rename(&kept, &mark).unwrap();
            }
            "Resume a current journal" => {
                copy(&bank, &self.path("moved"));
                copy(&self.path("moved"), &bank);
            }
            "Restore a backup" | "Rebuild without a backup" => lose_stores(&self.bank()),
            other => panic!("nobody knows what {other:?} is about"),
        }
        if heading == "Accept data loss" {
            self.paid_in = 100;
        }
    }

    /// Runs one command from the recovery guide. `running` holds the gateway process, if any.
    fn follow(&self, line: &str, running: &mut Option<Process>) {
        if line == "hundi-gateway run" {
            *running = Some(running.take().unwrap_or_else(|| self.start(true)));
            return;
        }
        let mut line =
            line.replace("/mnt/second/hundi/backups/NEWEST", self.path("backup").to_str().unwrap());
        line = line.replace("/mnt/second/hundi/operations", self.operations().to_str().unwrap());
        line = line.replace("/mnt/keys/hundi/", "");
        for name in ["village.hundi", "port.hundi", "accounts.json", "backup-key.txt"] {
            line = line.replace(name, self.path(name).to_str().unwrap());
        }
        if line.contains("NUMBER") {
            let status = connect(&self.bank()).read("/v1/status");
            line = line.replace("NUMBER", &status["newer"]["number"].to_string());
        }
        let typed: Vec<&str> = line.strip_prefix("hundi-gateway ").unwrap().split(' ').collect();
        let said = command(&self.bank(), &typed).output().unwrap();
        // `status` exits with 1 when the bank is halted.
        assert!(said.status.success() || typed == ["status"], "{line}: {said:?}");
    }
}

#[test]
#[ignore = "long: many restores"]
fn documented_recovery_procedures_work_after_failed_attempts() {
    let manual = manual();
    assert!(manual.len() >= 6);
    for (heading, lines) in &manual {
        for first in ["", "hundi-gateway run", "hundi-gateway resume"] {
            let mut bank = Restored::new();
            let process = bank.start(true);
            let write = |args: &[&str], name: &str| {
                json(&bank.bank(), &[args, &[bank.path(name).to_str().unwrap()]].concat());
            };
            write(&["backup"], "backup");
            let recipient = encrypted::make_identity(&bank.path("backup-key.txt")).unwrap();
            let by_hand = fs::read(bank.path("backup")).unwrap();
            fs::write(bank.path("plain"), crate::gateway::decrypted(&bank.bank(), &by_hand))
                .unwrap();
            let plain = fs::File::open(bank.path("plain")).unwrap();
            encrypted::encrypt(plain, &[recipient], &bank.path("backup.age")).unwrap();
            write(&["records", "--all"], "village.hundi");
            write(&["records", "--all"], "port.hundi");
            write(&["account", "export"], "accounts.json");
            bank.pay_in(30);
            assert_eq!(process.terminate().unwrap(), Some(0));
            bank.suffer(heading);
            if !first.is_empty() && !bank.bank().join("journal").exists() {
                let run = ["run", "--no-mdns", "--listen", "127.0.0.1:0", "--api", "127.0.0.1:0"];
                let refusal = command(&bank.bank(), &run).output().unwrap().stderr;
                assert!(String::from_utf8(refusal).unwrap().contains("books are missing"));
            } else if !first.is_empty() {
                // Before following the guide, the operator starts the gateway and may also try
                // `resume`.
                let process = bank.start(true);
                if first == "hundi-gateway resume" {
                    connect(&bank.bank()).post("/v1/resume", &json!({}));
                }
                assert_eq!(process.terminate().unwrap(), Some(0));
            }
            let mut running = None;
            // Every procedure ends with starting the gateway.
            for line in lines.iter().map(String::as_str).chain(["hundi-gateway run"]) {
                bank.follow(line, &mut running);
            }
            let order = format!("{heading}, after {first:?}");
            assert!(bank.goes_on(&connect(&bank.bank()), &order), "{order}");
            assert_eq!(running.unwrap().terminate().unwrap(), Some(0));
        }
    }
}

#[test]
fn resuming_with_data_loss_requires_confirmation_number() {
    let mut bank = Restored::new();
    copy(&bank.path("copy"), &bank.bank());
    let process = bank.start(true);
    let api = connect(&bank.bank());
    let newer = api.read("/v1/status")["newer"].clone();
    let number = newer["number"].as_u64().unwrap();
    assert_eq!(newer["moved"], json!({ "INR": 500 }));
    for said in [json!({}), json!({ "lost": number + 1 })] {
        let (status, problem) = api.post("/v1/resume", &said);
        assert_eq!((status, &problem["code"]), (409, &json!("newer-books")));
        let detail = problem["detail"].as_str().unwrap();
        assert!(detail.contains("5.00 INR") && detail.contains(&number.to_string()), "{detail}");
    }
    assert_eq!(api.read("/v1/status")["stopped"], true);
    json(&bank.bank(), &["resume", "--lost", &number.to_string()]);
    bank.paid_in = 100;
    assert!(bank.goes_on(&api, "said"));
    // A new operations file is started, and the loss need not be confirmed again.
    bank.pay_in(9);
    assert_eq!(process.terminate().unwrap(), Some(0));
    let process = bank.start(true);
    assert!(bank.goes_on(&connect(&bank.bank()), "said before"));
    assert!(bank.path("disk/operations.lost-1").exists());
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn missing_operations_file_prevents_resume() {
    let bank = Restored::new();
    copy(&bank.path("copy"), &bank.bank());
    fs::rename(bank.path("disk"), bank.path("unplugged")).unwrap();
    let process = bank.start(true);
    let api = connect(&bank.bank());
    let newer = api.read("/v1/status")["newer"].clone();
    assert!(newer["detail"].as_str().unwrap().contains("mount its disk"), "{newer}");
    assert_eq!(api.post("/v1/resume", &json!({})).0, 409);
    assert_eq!(process.terminate().unwrap(), Some(0));
    fs::rename(bank.path("unplugged"), bank.path("disk")).unwrap();
    assert_eq!(bank.rebuild(&[]), Some(0), "a gateway has noted where the file is");
    let process = bank.start(true);
    assert!(bank.goes_on(&connect(&bank.bank()), "plugged in"));
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn accepting_one_missing_operations_file_does_not_accept_the_next() {
    let mut bank = Restored::new();
    copy(&bank.path("copy"), &bank.bank());
    fs::remove_file(bank.operations()).unwrap();
    let process = bank.start(true);
    let number = connect(&bank.bank()).read("/v1/status")["newer"]["number"].to_string();
    json(&bank.bank(), &["resume", "--lost", &number]);
    bank.paid_in = 100;
    bank.pay_in(9);
    assert_eq!(process.terminate().unwrap(), Some(0));

    // This copy includes the operator's acceptance of the first loss.
    copy(&bank.bank(), &bank.path("copy"));
    let process = bank.start(true);
    bank.pay_in(7);
    assert_eq!(process.terminate().unwrap(), Some(0));
    copy(&bank.path("copy"), &bank.bank());
    fs::remove_file(bank.operations()).unwrap();
    let process = bank.start(true);
    assert_eq!(connect(&bank.bank()).post("/v1/resume", &json!({})).0, 409);
    assert_eq!(process.terminate().unwrap(), Some(0));
    assert_eq!(bank.rebuild(&[]), Some(1));
}

#[test]
fn incomplete_rebuild_keeps_time_of_backup() {
    let bank = Restored::new();
    let copied_by = Clock::system().now();
    copy(&bank.path("copy"), &bank.bank());
    fs::write(bank.operations(), "").unwrap();
    for _ in 0..2 {
        // Events are dated in whole seconds.
        std::thread::sleep(Duration::from_secs(1));
        assert_eq!(bank.rebuild(&["--operations", bank.operations().to_str().unwrap()]), Some(1));
    }
    let process = bank.start(true);
    let status = connect(&bank.bank()).read("/v1/status");
    assert!(status["known_until"].as_u64().unwrap() <= copied_by, "{status}");
    assert_eq!(process.terminate().unwrap(), Some(0));
}

/// An empty operations file may come from a gateway started before its disk was mounted, or from an
/// operator who saw that it was missing.
#[test]
fn empty_operations_file_prevents_resume() {
    let bank = Restored::new();
    copy(&bank.path("copy"), &bank.bank());
    fs::rename(bank.path("disk"), bank.path("unplugged")).unwrap();
    fs::create_dir(bank.path("disk")).unwrap();
    fs::write(bank.path("disk/operations"), "").unwrap();
    assert_eq!(
        bank.rebuild(&["--operations", bank.path("disk/operations").to_str().unwrap()]),
        Some(1)
    );
    let process = bank.start(true);
    let api = connect(&bank.bank());
    assert_eq!(api.post("/v1/resume", &json!({})).0, 409);
    assert!(!bank.goes_on(&api, "empty"));
    assert_eq!(process.terminate().unwrap(), Some(0));
    fs::remove_dir_all(bank.path("disk")).unwrap();
    fs::rename(bank.path("unplugged"), bank.path("disk")).unwrap();
    assert_eq!(bank.rebuild(&[]), Some(0));
    let process = bank.start(true);
    assert!(bank.goes_on(&connect(&bank.bank()), "plugged in"));
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn live_backup_restores_to_halted_bank() {
    let mut bank = Restored::new();
    let process = bank.start(true);
    let (dir, file) = (bank.bank(), bank.path("backup"));
    let backup = || json(&dir, &["backup", file.to_str().unwrap()]);
    backup();
    let api = connect(&dir);
    assert!(api.download("/v1/backup").starts_with(b"age-encryption.org"));
    until(&api, "/v1/status", |status| status["checkpoint_due"].is_null());
    bank.pay_in(7);
    let events = api.read("/v1/status")["events"].clone();
    assert_eq!(process.terminate().unwrap(), Some(0));
    lose_stores(&bank.bank());
    let from = ["rebuild", "--from-backup", file.to_str().unwrap()];
    assert_eq!(json(&dir, &from)["stopped"], true);
    let process = bank.start(true);
    let api = connect(&dir);
    assert!(!bank.goes_on(&api, "from a backup"));
    assert!(api.read("/v1/accounts").to_string().contains("Asha"), "the register came with it");
    assert_eq!(process.terminate().unwrap(), Some(0));
    json(&dir, &["rebuild"]);
    let process = bank.start(true);
    assert!(bank.goes_on(&connect(&dir), "from a backup"));
    assert_eq!(process.terminate().unwrap(), Some(0));

    // A backup taken while the gateway is stopped is complete. A truncated backup is rejected.
    backup();
    lose_stores(&bank.bank());
    let whole = fs::read(&file).unwrap();
    fs::write(&file, &whole[..whole.len() / 3]).unwrap();
    assert_eq!(command(&dir, &from).status().unwrap().code(), Some(2));
    assert!(!dir.join("unpacked").exists());
    fs::write(&file, whole).unwrap();
    let made = json_with(&mut command(&dir, &[&["--json"], &from[..]].concat()));
    assert!(made["events"].as_u64() > events.as_u64(), "{made}");
    let process = bank.start(true);
    json(&dir, &["resume"]);
    assert!(bank.goes_on(&connect(&dir), "the newest"));
    let _: Value = connect(&dir).read("/v1/books");
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn restore_keeps_retries_idempotent_and_notifies_customers() {
    let parent = tempfile::tempdir().unwrap();
    let [dir, page, backup, operations] =
        ["bank", "page", "backup", "operations"].map(|it| parent.path().join(it));
    write_stub_wallet(&page).unwrap();
    let [page, backup, operations] = [&page, &backup, &operations].map(|it| it.to_str().unwrap());
    let address = crate::command_line::unused();
    let settings =
        [("HUNDI_GATEWAY_OPERATIONS_FILE", operations), ("HUNDI_GATEWAY_PEOPLE_PAGE", page)];
    let start = || spawn_with(&dir, &["--public", &address], &settings);
    init(&dir);
    let (process, bank) = (start(), connect(&dir));
    let people = Api::new(format!("http://{address}"), String::new());
    let [(asha, from), (shop, to)] =
        [0, 1].map(|it| customer(&bank, &people, "Asha", &format!("98765 4321{it}"), 1_000));
    let request = shop.move_by("r", "/v1/requests", &json!({ "from": from, "amount_minor": 44 })).1;
    let request = format!("/v1/requests/{}", text(&request["id"]));
    let cursor = shop.read("/v1/events?after=now")["next"].clone();
    json(&dir, &["backup", backup]);

    let pay = |minor: u64| {
        asha.move_by(
            "k",
            "/v1/payments",
            &json!({ "to": to, "amount_minor": minor, "memo": "Order 77" }),
        )
    };
    let first = pay(77).1;
    asha.ok(&format!("{request}/accept"), &json!({}));
    let sheet = bank.ok("/v1/vouchers", &json!({ "account": from, "count": 1, "each_minor": 100 }));
    let printed = bank.ok(&format!("/v1/vouchers/{}/print", sheet["sheet"]), &json!({}));
    let refunds = format!("/v1/payments/{}/refunds", text(&first["id"]));
    let refund = |key| {
        shop.move_by(key, &refunds, &json!({ "amount_minor": 10 })).1["returned_minor"].clone()
    };
    assert_eq!(refund("before"), 10);
    assert_eq!(process.terminate().unwrap(), Some(0));
    lose_stores(&dir);
    json(&dir, &["rebuild", "--from-backup", backup]);
    json(&dir, &["rebuild", "--operations", operations]);

    let _process = start();
    let (status, again) = pay(77);
    assert_eq!((status, &again["id"], pay(78).0), (200, &first["id"], 422), "{again}");
    assert_eq!(shop.read(&request)["state"], "paid");
    assert!(all(&shop, text(&cursor), 100).iter().any(|it| it["type"] == "books.restored"));
    let take =
        || shop.post("/v1/vouchers/take", &json!({ "code": printed["vouchers"][0]["code"] }));
    assert_eq!(["after", "before", "after"].map(refund), [20; 3]);
    let closing = connect(&dir).post(&format!("/v1/accounts/{from}/close"), &json!({})).1;
    assert!(text(&closing["detail"]).contains("reserved for this account's vouchers"), "{closing}");
    assert_eq!((take().0, balance(&connect(&dir), &to)), (200, 1_201));
}
