//! Command-line recovery of a lost or stale journal: a gateway with a stale copy signs nothing, and
//! `rebuild` recovers the missing data.

use crate::client::Api;
use crate::command_line::{
    command, connect, copy, init, json, lose_stores, new_bank, spawn, spawn_with, unused,
};
use crate::covers::{claim, provision};
use crate::gateway::{audited, balance, open, set_midday_zone, until};
use hundi_kit::files::write_stub_wallet;
use hundi_kit::wait;
use hundi_ledger::limits::NAMES_MAX;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_node::container;
use hundi_people::Person;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

fn file(dir: &Path, name: &str, items: &[Vec<u8>]) -> String {
    let path = dir.join(name);
    container::write_file(&path, items.iter().map(Vec::as_slice)).unwrap();
    path.to_str().unwrap().to_owned()
}

/// Returns the non-zero INR balances of the trial balance, by account kind.
fn books(api: &Api) -> Value {
    let mut books = api.read("/v1/books")["currencies"]["INR"]["accounts"].clone();
    books.as_object_mut().unwrap().retain(|_, balance| balance != 0);
    books
}

/// Exports the records that the bank has published.
fn export_records(dir: &Path) -> Vec<Vec<u8>> {
    let path = dir.join("records");
    json(dir, &["records", "--all", path.to_str().unwrap()]);
    container::read_file(&path).unwrap().items
}

/// Returns the number of the latest checkpoint that the bank has published for a device.
fn newest_checkpoint(dir: &Path, device: &Person) -> u32 {
    let records = export_records(dir);
    let network = hundi_node::home::read_genesis(&dir.join("genesis")).unwrap().id();
    let numbers = records.iter().filter_map(|record| match Item::decode(&network, record) {
        Ok(Item::Checkpoint(record)) if record.author == device.author => Some(record.number),
        _ => None,
    });
    numbers.max().unwrap_or(0)
}

/// Waits until the bank has signed all pending checkpoints.
fn told(api: &Api) {
    until(api, "/v1/status", |status| status["checkpoint_due"].is_null());
}

/// A fixture with two accounts, and the payments and receipts submitted so far.
struct Little {
    asha: Person,
    stall: Person,
    accounts: [String; 2],
    handed_in: Vec<Vec<u8>>,
}

impl Little {
    fn open(api: &Api) -> Self {
        let (asha, one) = open(api, "Asha", 1, 1_000, 800);
        let (stall, two) = open(api, "the stall", 2, 100, 60);
        Self { asha, stall, accounts: [one, two], handed_in: Vec::new() }
    }

    fn pay(&mut self, api: &Api, minor: u64) {
        let made = self.asha.pay(&self.stall, minor);
        let receipt = self.stall.receipt(&made, PayeeVerdict::Accepted);
        let items = [made.item, receipt];
        assert_eq!(api.submit(&items)[0]["verdict"], "accepted");
        self.handed_in.extend(items);
    }

    fn balances(&self, api: &Api) -> Vec<u64> {
        self.accounts.iter().map(|account| balance(api, account)).collect()
    }
}

#[test]
fn lost_journal_is_rebuilt_from_exported_records() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, lost) = (parent.path().join("bank"), parent.path().join("lost"));
    init(&dir);
    let process = spawn(&dir);
    let api = connect(&dir);
    let mut little = Little::open(&api);
    for minor in [10, 20, 30] {
        little.pay(&api, minor);
    }
    let withdrawn = json!({ "kind": "withdraw", "account": little.accounts[1], "amount_minor": 7 });
    api.ok("/v1/operations", &withdrawn);
    told(&api);
    let number = newest_checkpoint(&dir, &little.asha);
    let accounts = parent.path().join("accounts.json");
    json(&dir, &["account", "export", accounts.to_str().unwrap()]);
    let records = container::read_file(&dir.join("records")).unwrap().items;
    let (before, balances) = (books(&api), little.balances(&api));
    assert_eq!(process.terminate().unwrap(), Some(0));

    // Simulate losing everything except the keys.
    let kept = file(parent.path(), "kept", &[&little.handed_in[..], &records].concat());
    copy(&dir, &lost);

    lose_stores(&dir);
    let rebuilt = json(&dir, &["rebuild", &kept, "--accounts", accounts.to_str().unwrap()]);
    assert_eq!(rebuilt["missing"], json!([]));
    let again = json(&dir, &["rebuild", &kept, "--accounts", accounts.to_str().unwrap()]);
    assert_eq!(again["head"], rebuilt["head"], "the same again changes nothing");
    let process = spawn(&dir);
    let api = connect(&dir);
    assert_eq!((books(&api), little.balances(&api)), (before, balances));
    assert_eq!(api.read("/v1/status")["stopped"], false);
    let names = api.read("/v1/accounts").to_string();
    assert!(names.contains("the stall"), "{names}");
    // Resubmitted payments are reported as duplicates, and a new payment settles.
    assert_eq!(api.submit(&little.handed_in[..1])[0]["verdict"], "duplicate");
    little.pay(&api, 5);
    told(&api);
    assert!(newest_checkpoint(&dir, &little.asha) > number);
    audited(&api);
    assert_eq!(process.terminate().unwrap(), Some(0));

    // Rebuilding from the bank's own journal reproduces it exactly.
    lose_stores(&dir);
    let mark = lost.join("journal").join("original");
    assert!(mark.exists());
    let copied = json(&dir, &["rebuild", "--from-journal", lost.to_str().unwrap()]);
    assert!(!mark.exists(), "what goes on is the other one");
    let audit = json(&dir, &["audit"]);
    assert_eq!(audit["head"], copied["head"]);
    assert_eq!(json(&lost, &["audit"])["head"], copied["head"]);
    assert_ne!(copied["head"], rebuilt["head"]);
    let output = command(&dir, &["rebuild", "--from-journal", lost.to_str().unwrap()]).output();
    assert_eq!(output.unwrap().status.code(), Some(2), "books are not copied over others");
    let process = spawn(&dir);
    let mut accounts_copied = connect(&dir).read("/v1/accounts");
    for account in accounts_copied["accounts"].as_array_mut().unwrap() {
        assert!(account["created_at"].take().is_u64(), "only a copy keeps creation times");
    }
    assert_eq!(accounts_copied.to_string(), names);
    assert_eq!(process.terminate().unwrap(), Some(0));

    // If only the journal is restored, without the customer database, every account is still
    // usable.
    std::fs::remove_file(dir.join("register.sqlite")).unwrap();
    let process = spawn(&dir);
    let numbers = |accounts: &Value| -> Vec<Value> {
        let rows = accounts["accounts"].as_array().unwrap().iter();
        rows.map(|row| json!([row["account"], row["balance_minor"]])).collect()
    };
    let names: Value = serde_json::from_str(&names).unwrap();
    assert_eq!(numbers(&connect(&dir).read("/v1/accounts")), numbers(&names));
    assert_eq!(process.terminate().unwrap(), Some(0));
}

/// Returns a daily report's payment count, total paid and total deposited, from the section
/// `which`.
fn had(day: &Value, which: &str) -> [u64; 3] {
    let figures = &day[which]["INR"];
    ["payments", "paid_minor", "in_minor"].map(|name| figures[name].as_u64().unwrap_or(0))
}

#[test]
fn rebuild_keeps_closed_days_and_does_not_recount_payments() {
    let (parent, dir) = new_bank();
    set_midday_zone(&dir);
    let process = spawn(&dir);
    let api = connect(&dir);
    let mut little = Little::open(&api);
    little.pay(&api, 10);
    little.pay(&api, 20);
    told(&api);
    let today = api.read("/v1/days")["days"].as_array().unwrap().last().unwrap().clone();
    assert_eq!((had(&today, "currencies"), &today["recovered"]), ([2, 30, 1_100], &Value::Null));
    let file = parent.path().join("accounts.json");
    let export = || {
        json(&dir, &["account", "export", "--plain", file.to_str().unwrap()]);
        serde_json::from_slice::<Value>(&std::fs::read(&file).unwrap()).unwrap()
    };
    let mut accounts = export();
    let records = export_records(&dir);
    assert_eq!(process.terminate().unwrap(), Some(0));

    // Add a closed banking day to the accounts file.
    let closed = json!({
        "date": "2026-12-01", "closed": 1_796_200_000, "closed_by": "staff:meera", "rejected": 3,
        "currencies": { "INR": {
            "payments": 7, "paid_minor": 4_200, "refunds": 0, "refunded_minor": 0, "in_minor": 0,
            "out_minor": 0, "transfers": 0, "transferred_minor": 0,
        } },
    });
    accounts["days"] = json!([closed]);
    std::fs::write(&file, accounts.to_string()).unwrap();
    let kept = self::file(parent.path(), "kept", &[&little.handed_in[..], &records].concat());
    lose_stores(&dir);
    // Simulate a first rebuild that recorded what it would recover, but was killed before its
    // journal was durable.
    command(&dir, &["rebuild"]).output().unwrap();
    std::fs::remove_dir_all(dir.join("journal")).unwrap();
    let rebuilt = json(&dir, &["rebuild", &kept, "--accounts", file.to_str().unwrap()]);
    assert_eq!(rebuilt["missing"], json!([]));

    let process = spawn(&dir);
    let api = connect(&dir);
    assert_eq!(api.read("/v1/days/2026-12-01"), closed);
    little.pay(&api, 5);
    let date = today["date"].as_str().unwrap();
    let day = api.read(&format!("/v1/days/{date}"));
    assert_eq!(had(&day, "currencies"), [1, 5, 0], "{day}");
    assert_eq!(had(&day, "recovered"), [2, 30, 1_100], "{day}");
    let statement = format!("/v1/accounts/{}/statements/{date}.json", little.accounts[1]);
    let told = api.read(&statement)["accounts"][0].clone();
    let lines = told["lines"].as_array().unwrap().iter();
    let lines: Vec<Value> =
        lines.map(|line| json!([line["change_minor"], line["recovered"]])).collect();
    assert_eq!(lines, [json!([100, true]), json!([10, true]), json!([20, true]), json!([5, null])]);
    assert_eq!(told["closing_minor"], 135);
    let sheet = String::from_utf8(api.download(&statement.replace(".json", ".csv"))).unwrap();
    assert_eq!(sheet.matches("Entered again").count(), 3, "{sheet}");
    assert_eq!(export()["days"], json!([closed]));
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn stale_journal_copy_signs_nothing_until_rebuilt() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, old): (PathBuf, _) = (parent.path().join("bank"), parent.path().join("old"));
    init(&dir);
    set_midday_zone(&dir);
    let process = spawn(&dir);
    let api = connect(&dir);
    let mut little = Little::open(&api);
    little.pay(&api, 10);
    told(&api);
    assert_eq!(process.terminate().unwrap(), Some(0));
    copy(&dir.join("journal"), &old);
    let process = spawn(&dir);
    let api = connect(&dir);
    for minor in [20, 30] {
        little.pay(&api, minor);
        told(&api);
    }
    let number = newest_checkpoint(&dir, &little.asha);
    let (before, balances) = (books(&api), little.balances(&api));
    assert_eq!(process.terminate().unwrap(), Some(0));

    copy(&old, &dir.join("journal"));
    let process = spawn(&dir);
    let api = connect(&dir);
    assert_eq!(api.read("/v1/status")["stopped"], true);
    let signed = api.read("/v1/status")["epoch"].clone();
    let next = little.asha.pay(&little.stall, 40);
    let answer = &api.submit(std::slice::from_ref(&next.item))[0];
    assert_eq!((&answer["verdict"], &answer["reason"]), (&json!("retry"), &json!("bank_stopped")));
    let limit = json!({ "author": little.asha.author.to_string(), "limit_minor": 70 });
    let (status, problem) = api.post("/v1/limits", &limit);
    assert_eq!((status, &problem["code"]), (409, &json!("bank-stopped")));
    assert_eq!(api.read("/v1/limits")["limits"], json!([]), "what was refused is not kept");
    assert!(newest_checkpoint(&dir, &little.asha) < number, "nothing was signed");
    assert_eq!(api.read("/v1/status")["epoch"], signed);
    assert_eq!(process.terminate().unwrap(), Some(0));

    // The gateway's mesh node has the records that the bank signed, but not all the payments.
    let output = command(&dir, &["--json", "rebuild"]).output().unwrap();
    let rebuilt: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((output.status.code(), &rebuilt["complete"]), (Some(0), &json!(false)));
    let author = little.asha.author.to_string();
    let settled = json!({ "what": "settled", "author": author, "serial": 1, "amount_minor": 50 });
    let entries = json!({ "what": "entries", "author": author, "first": 1, "last": 2 });
    assert_eq!(rebuilt["missing"], json!([entries, settled]));
    let process = spawn(&dir);
    let api = connect(&dir);
    assert_eq!(api.read("/v1/status")["stopped"], false);
    // Resubmitting the missing payments credits their payees.
    assert!(api.submit(&little.handed_in).iter().all(|answer| answer["verdict"] != "rejected"));
    assert_eq!((books(&api), little.balances(&api)), (before, balances));
    assert_eq!(api.submit(&[next.item])[0]["verdict"], "accepted");
    let day = api.read("/v1/days")["days"].as_array().unwrap().last().unwrap().clone();
    assert_eq!(had(&day, "currencies"), [2, 50, 1_100], "before the copy, and now: {day}");
    assert_eq!(had(&day, "recovered"), [2, 50, 0], "what phones brought back: {day}");
    told(&api);
    assert!(newest_checkpoint(&dir, &little.asha) > number);
    audited(&api);
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn stale_data_directory_copy_signs_nothing_until_rebuilt() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, old): (PathBuf, _) = (parent.path().join("bank"), parent.path().join("old"));
    init(&dir);
    let process = spawn(&dir);
    let api = connect(&dir);
    let mut little = Little::open(&api);
    little.pay(&api, 10);
    told(&api);
    assert_eq!(process.terminate().unwrap(), Some(0));
    copy(&dir, &old);
    let process = spawn(&dir);
    let api = connect(&dir);
    assert_eq!(api.read("/v1/status")["stopped"], false, "it was copied, and is no copy");
    little.pay(&api, 20);
    told(&api);
    let number = newest_checkpoint(&dir, &little.asha);
    let (before, balances) = (books(&api), little.balances(&api));
    let records = container::read_file(&dir.join("records")).unwrap().items;
    assert_eq!(process.terminate().unwrap(), Some(0));

    // Restore the whole directory, so that it has no trace of the records signed since the copy.
    copy(&old, &dir);
    let process = spawn(&dir);
    let api = connect(&dir);
    let status = api.read("/v1/status");
    assert_eq!(status["stopped"], true);
    let next = little.asha.pay(&little.stall, 40);
    let answer = &api.submit(std::slice::from_ref(&next.item))[0];
    assert_eq!((&answer["verdict"], &answer["reason"]), (&json!("retry"), &json!("bank_stopped")));
    assert!(newest_checkpoint(&dir, &little.asha) < number);
    assert_eq!(api.read("/v1/status")["epoch"], status["epoch"]);
    assert_eq!(process.terminate().unwrap(), Some(0));
    let process = spawn(&dir);
    assert_eq!(connect(&dir).read("/v1/status")["stopped"], true, "however often it is started");
    assert_eq!(process.terminate().unwrap(), Some(0));

    let kept = file(parent.path(), "kept", &[&little.handed_in[..], &records].concat());
    json(&dir, &["rebuild", &kept]);
    let process = spawn(&dir);
    let api = connect(&dir);
    assert_eq!(api.read("/v1/status")["stopped"], false);
    assert_eq!((books(&api), little.balances(&api)), (before, balances));
    assert_eq!(api.submit(&[next.item])[0]["verdict"], "accepted");
    told(&api);
    assert!(newest_checkpoint(&dir, &little.asha) > number);
    audited(&api);
    assert_eq!(process.terminate().unwrap(), Some(0));
}

/// The payer's checkpoint has no room to list the lost sale, so only her later payments identify it.
#[test]
#[ignore = "long: more payments than a checkpoint lists"]
fn cover_pays_a_lost_sale_once_before_its_successors_are_back() {
    let parent = tempfile::tempdir().unwrap();
    let [dir, old, page] = ["bank", "old", "page"].map(|it| parent.path().join(it));
    write_stub_wallet(&page).unwrap();
    let (address, page) = (unused(), [("HUNDI_GATEWAY_PEOPLE_PAGE", page.to_str().unwrap())]);
    let start = || (spawn_with(&dir, &["--public", &address], &page), connect(&dir));
    let people = Api::new(format!("http://{address}"), String::new());
    init(&dir);
    let (process, api) = start();
    let mut little = Little::open(&api);
    let (shop, shops) = open(&api, "the shop", 3, 1, 1);
    provision(&api, 100);
    api.ok("/v1/covers", &json!({ "author": shop.author.to_string(), "ceiling_minor": 100 }));
    assert_eq!(process.terminate().unwrap(), Some(0));
    copy(&dir, &old);

    let (process, api) = start();
    let sale = little.asha.pay(&shop, 20);
    let mut items = vec![sale.item.clone()];
    items.extend((0..NAMES_MAX).map(|_| little.asha.pay(&little.stall, 1).item));
    // One submission of them all can time out.
    let submit_all = |api: &Api| items.chunks(50).for_each(|it| _ = api.submit(it));
    submit_all(&api);
    told(&api);
    let (before, records) = (books(&api), export_records(&dir));
    assert_eq!(process.terminate().unwrap(), Some(0));

    copy(&old, &dir);
    let rebuilt = json(&dir, &["rebuild", &file(parent.path(), "kept", &records)]);
    assert_eq!(rebuilt["complete"], false);
    let (process, api) = start();
    assert_eq!(claim(&people, &shop, &[&sale, &sale]), json!(["paid", "already_paid"]));
    let debt = &api.read("/v1/debts")["debts"][0];
    let shown = ["id", "paid_by", "owed_minor", "payee_name"].map(|it| &debt[it]);
    assert_eq!(json!(shown), json!([sale.id.to_string(), "cover", 20, "the shop"]));
    assert_eq!(balance(&api, &shops), 20);
    submit_all(&api);
    assert_eq!((balance(&api, &shops), books(&api)), (20, before));
    assert_eq!(api.read("/v1/debts")["debts"], json!([]));
    audited(&api);
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn transfers_made_after_backup_are_recovered_from_operations_file() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, old) = (parent.path().join("bank"), parent.path().join("old"));
    let path = parent.path().join("operations");
    let path = path.to_str().unwrap();
    let start = || spawn_with(&dir, &[], &[("HUNDI_GATEWAY_OPERATIONS_FILE", path)]);
    init(&dir);
    let process = start();
    let little = Little::open(&connect(&dir));
    assert_eq!(process.terminate().unwrap(), Some(0));
    copy(&dir.join("journal"), &old);
    let process = start();
    let api = connect(&dir);
    // Open an account that the older copy of the journal lacks.
    let (_, late) = open(&api, "Late", 9, 500, 200);
    let [from, to] = &little.accounts;
    let reference = "0e".repeat(16);
    let paid = json!({
        "kind": "transfer", "account": from, "to": to, "amount_minor": 70, "reference": reference,
    });
    api.ok("/v1/operations", &paid);
    let balances = little.balances(&api);
    let all = |api: &Api| {
        let accounts = api.read("/v1/accounts")["accounts"].clone();
        let of = |it: &Value| {
            ["account", "balance_minor", "reserved_minor"].map(|at| it[at].to_string())
        };
        accounts.as_array().unwrap().iter().map(of).collect::<BTreeSet<_>>()
    };
    let everybody = all(&api);
    let has_line = || std::fs::read_to_string(path).is_ok_and(|lines| lines.contains(&reference));
    let is_written = || wait::until("the operation is written", has_line);
    is_written();
    // The gateway recreates the operations file if it is deleted.
    std::fs::remove_file(path).unwrap();
    is_written();
    assert_eq!(process.terminate().unwrap(), Some(0));

    copy(&old, &dir.join("journal"));
    let process = start();
    let api = connect(&dir);
    assert_ne!(little.balances(&api), balances);
    let newer = api.read("/v1/status")["newer"].clone();
    assert_eq!((&newer["files"], &newer["moved"]), (&json!([path]), &json!({ "INR": 570 })));
    assert_eq!(process.terminate().unwrap(), Some(0));
    json(&dir, &["rebuild", "--operations", path]);
    let process = start();
    let api = connect(&dir);
    assert_eq!(little.balances(&api), balances);
    assert_eq!(balance(&api, &late), 300);
    assert_eq!(all(&api), everybody);
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn restored_command_halts_bank_until_resumed() {
    let (_parent, dir) = new_bank();
    assert_eq!(spawn(&dir).terminate().unwrap(), Some(0));
    json(&dir, &["restored"]);
    let process = spawn(&dir);
    let api = connect(&dir);
    assert_eq!(api.read("/v1/status")["stopped"], true);
    let refused = command(&dir, &["restored"]).output().unwrap();
    assert_eq!(refused.status.code(), Some(3), "a gateway runs there");
    json(&dir, &["resume"]);
    assert_eq!(api.read("/v1/status")["stopped"], false);
    assert_eq!(process.terminate().unwrap(), Some(0));
    let process = spawn(&dir);
    assert_eq!(connect(&dir).read("/v1/status")["stopped"], false, "it was said once");
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn balances_and_statements_can_be_queried_for_any_date() {
    let (_parent, dir) = new_bank();
    let process = spawn(&dir);
    let api = connect(&dir);
    let mut little = Little::open(&api);
    little.pay(&api, 10);
    let account = little.accounts[1].as_str();
    let all = json(&dir, &["account", "statement", account]);
    let lines = all["lines"].as_array().unwrap();
    let moved = |line: &Value| (line["what"].clone(), line["change_minor"].clone());
    let seen: Vec<(Value, Value)> = lines.iter().map(moved).collect();
    let expected = [("payment", 10), ("grant", -60), ("operation", 100)];
    assert_eq!(seen, expected.map(|(what, change)| (json!(what), json!(change))));
    assert_eq!((&lines[0]["balance_minor"], &all["more"]), (&json!(50), &json!(false)));
    let one = json(&dir, &["account", "statement", account, "--limit", "1"]);
    assert_eq!((one["lines"].as_array().unwrap().len(), &one["more"]), (1, &json!(true)));
    let none = json(&dir, &["account", "statement", account, "--to", "2020-01-01"]);
    assert_eq!(none["lines"], json!([]));
    // The balance is zero at a date long past, and equals the current balance at a future date.
    let then = json(&dir, &["account", "show", account, "--at", "2020-01-01T12:00:00Z"]);
    assert_eq!(then["balance_minor"], 0);
    let ahead = json(&dir, &["account", "show", account, "--at", "2100-01-01"]);
    assert_eq!(ahead["balance_minor"], balance(&api, account));
    let now = json(&dir, &["books"]);
    assert_eq!(json(&dir, &["books", "--at", "2100-01-01"])["currencies"], now["currencies"]);
    assert_eq!(json(&dir, &["books", "--at", "2020-01-01"])["currencies"], json!({}));
    let first = lines[2]["at"].as_u64().unwrap();
    let funded = api.read(&format!("/v1/books?at={}", first - 1));
    assert!(funded["events"].as_u64() < now["events"].as_u64());
    assert_eq!(api.get("/v1/books?at=noon").0, 400);
    assert_eq!(api.get(&format!("/v1/accounts/{account}/statement?limit=0")).0, 400);
    let usage = command(&dir, &["books", "--at", "noon"]).output().unwrap();
    assert_eq!(usage.status.code(), Some(2));
    assert_eq!(process.terminate().unwrap(), Some(0));
}
