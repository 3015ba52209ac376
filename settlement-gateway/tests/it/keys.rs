//! The bank's signing keys: a signer failure stops the bank before anything unsigned is committed,
//! key files are allowed only in demos, and rotation keeps existing records valid. HSM tests are in
//! `softhsm.rs`.

use crate::command_line::{command, connect, fails, init, json, spawn, spawn_with};
use crate::crowd::enrol;
use crate::gateway::{open, until};
use hundi_gateway_runtime::bank::archiver::load;
use hundi_gateway_runtime::bank::task::{self, BankTaskError};
use hundi_gateway_runtime::keys;
use hundi_gateway_runtime::keys::certificates::Role;
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::paths::journal_dir;
use hundi_journal::input::Input;
use hundi_kit::process::Process;
use hundi_ledger::id::{Hash, PublicKey, Signature};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Replica;
use hundi_ledger::sign::{SecretKey, Signer};
use hundi_node::container;
use hundi_people::Person;
use serde_json::{Value, json as value};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::mpsc;

/// A mock remote signer that fails once `gone` is set.
#[derive(Debug)]
struct Remote {
    key: SecretKey,
    gone: Arc<AtomicBool>,
    failed: AtomicBool,
}

impl Signer for Remote {
    fn public(&self) -> PublicKey {
        self.key.public()
    }

    fn sign(&self, id: &Hash) -> Signature {
        if self.gone.load(Ordering::SeqCst) {
            self.failed.store(true, Ordering::SeqCst);
            return Signature([0; 64]);
        }
        self.key.sign(id)
    }

    fn failure(&self) -> Option<String> {
        self.failed.load(Ordering::SeqCst).then(|| "pulled out".to_owned())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn signer_failure_stops_bank_before_committing_unsigned_records() {
    for at_checkpoint in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let home = crate::gateway::init(&dir.path().join("bank"));
        let (network, mut loaded) = (home.network().unwrap(), keys::load(&home).unwrap());
        let (id, sealing) = (network.id(), loaded.keys.sealing[0].public());
        let gone = Arc::new(AtomicBool::new(false));
        let remote = |name| {
            let key = SecretKey::from_seed(&home.read_secret(keys::BANK_FILE, name).unwrap());
            Box::new(Remote { key, gone: Arc::clone(&gone), failed: AtomicBool::new(false) })
        };
        (loaded.keys.issue, loaded.keys.settle) = (remote("issue-1"), remote("settle-2"));
        let journal: Arc<dyn JournalStore> =
            Arc::new(Embedded::open(&journal_dir(&home), id).unwrap());
        let bank = load(&journal, &network, loaded.number).unwrap();
        let (publish, mut published) = mpsc::channel(64);
        let (bank, task) = task::start(bank, loaded.keys, Arc::clone(&journal), publish);
        for record in loaded.certificates {
            bank.handle(vec![Input::InstallCertificate { record }]).await.unwrap();
        }
        let (mut payer, payee) = (Person::new(id, sealing, 1), Person::new(id, sealing, 2));
        enrol(&bank, 1, &payer).await;
        let before = journal.events().unwrap().len();

        gone.store(true, Ordering::SeqCst);
        let mut kept = before;
        if at_checkpoint {
            // Settling a payment needs no bank signature, so it succeeds, but its checkpoint is
            // never signed.
            let items = vec![payer.pay(&payee, 1).item];
            bank.handle(vec![Input::Submit { items }]).await.unwrap();
            kept = journal.events().unwrap().len();
            assert!(kept > before);
            bank.begin_signing().await;
        } else {
            let stopping = bank.handle(vec![Input::Bulletin]).await.unwrap_err();
            assert!(stopping.to_string().contains("try again"), "{stopping}");
        }
        let ended = task.await.unwrap().unwrap_err();
        assert!(matches!(&ended, BankTaskError::Keys(why) if why == "pulled out"), "{ended}");
        assert_eq!(journal.events().unwrap().len(), kept, "nothing of it is durable");
        while let Some(records) = published.recv().await {
            for record in records {
                let record = Item::decode(&id, &record).unwrap();
                assert!(!matches!(record, Item::Checkpoint(_) | Item::Bulletin(_)), "it left");
            }
        }
    }
}

#[test]
fn file_based_keys_require_demo_profile() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    init(&dir);
    let refused = command(&dir, &["run"]).env("HUNDI_GATEWAY_PROFILE", "bank").output().unwrap();
    let said = String::from_utf8(refused.stderr).unwrap();
    assert_eq!(refused.status.code(), Some(2), "{said}");
    assert!(said.contains("keys/bank") && said.contains("profile = \"demo\""), "{said}");
    // Only the `profile` setting enables demo mode.
    std::fs::remove_file(dir.join("gateway.toml")).unwrap();
    fails(&dir, &["run"], 2, "for a demo");
    fails(&dir, &["key", "rotate", "settle"], 2, "for a demo");
    let process = spawn_with(&dir, &[], &[("HUNDI_GATEWAY_PROFILE", "demo")]);
    assert_eq!(process.terminate().unwrap(), Some(0));
}

/// Loads the records signed by the gateway in `dir` into two device replicas: one in file order and
/// one in reverse.
fn devices(dir: &Path) -> Vec<Replica> {
    let file = dir.join("records");
    json(dir, &["records", "--all", file.to_str().unwrap()]);
    let items = container::read_file(&file).unwrap().items;
    let network = hundi_node::home::read_genesis(&dir.join("genesis")).unwrap();
    let take = |items: Vec<&Vec<u8>>| {
        let mut replica = Replica::new(network.clone());
        let shelf: BTreeMap<_, Vec<u8>> = BTreeMap::new();
        // Apply the items three times, so that one that precedes its grant or certificate is
        // accepted on a later pass.
        for item in items.iter().chain(&items).chain(&items) {
            let item = Item::decode(&network.id(), item).unwrap();
            if let Ok(item) = replica.trust().verify(item) {
                let _ = replica.apply(item, &shelf);
            }
        }
        replica
    };
    vec![take(items.iter().collect()), take(items.iter().rev().collect())]
}

/// Makes a payment and waits for its checkpoint. Returns the number of the certificate that the
/// checkpoint is signed under.
fn pay_and_hear(dir: &Path, payer: &mut Person, payee: &Person) -> u16 {
    let api = connect(dir);
    let made = payer.pay(payee, 1);
    assert_eq!(api.submit(std::slice::from_ref(&made.item))[0]["verdict"], "accepted");
    until(&api, "/v1/status", |status| status["checkpoint_due"].is_null());
    let mut under = Vec::new();
    for replica in devices(dir) {
        let shelf: BTreeMap<_, Vec<u8>> = BTreeMap::new();
        let author = replica.author(&payer.author, &shelf).unwrap();
        let checkpoint = author.checkpoint_in_effect(replica.trust()).unwrap();
        assert_eq!(checkpoint.frontier.unwrap().hash, made.id);
        assert!(replica.is_certified(&payer.author) && replica.is_certified(&payee.author));
        under.push(checkpoint.certificate);
    }
    assert_eq!(under[0], under[1]);
    under[0]
}

/// Rotates both online keys between payments. `rotate` performs the rotation for the given key
/// role.
pub fn rotation(dir: &Path, start: impl Fn() -> Process, rotate: impl Fn(&str) -> Value) {
    let process = start();
    let (mut payer, _) = open(&connect(dir), "Asha", 1, 1_000, 500);
    let (payee, _) = open(&connect(dir), "Ravi", 2, 1_000, 500);
    assert_eq!(pay_and_hear(dir, &mut payer, &payee), 2);
    let made = rotate("settle");
    let made = &made["certificates"][0];
    assert_eq!((&made["number"], &made["honours"][0]["certificate"]), (&value!(3), &value!(2)));
    assert_eq!(pay_and_hear(dir, &mut payer, &payee), 2, "it goes on until it starts again");
    assert_eq!(process.terminate().unwrap(), Some(0));
    assert_eq!(rotate("issue")["certificates"][0]["number"], 4);
    let sealing = rotate("sealing")["sealing_key"].clone();

    let process = start();
    assert_eq!(connect(dir).read("/v1/status")["sealing_key"], sealing);
    assert_eq!(pay_and_hear(dir, &mut payer, &payee), 3);
    let (mut late, _) = open(&connect(dir), "Binu", 3, 1_000, 500);
    assert_eq!(pay_and_hear(dir, &mut late, &payer), 3, "enrolled under the next issuing key");
    assert_eq!(connect(dir).read("/v1/audit")["ok"], true);
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn keys_rotate_between_payments() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    init(&dir);
    let old = std::fs::read(dir.join("certificates")).unwrap();
    rotation(&dir, || spawn(&dir), |role| json(&dir, &["key", "rotate", role]));
    let listed = json(&dir, &["key", "list"]);
    assert_eq!(listed["certificates"].as_array().unwrap().len(), 4);

    // The gateway refuses an outdated certificates file, because devices would no longer trust
    // checkpoints signed with its keys.
    std::fs::write(dir.join("certificates"), old).unwrap();
    fails(&dir, &["run", "--no-mdns"], 2, "old copy");
}

#[test]
#[ignore = "long: a thousand epochs"]
fn certificate_installed_after_overlap_period_is_removed() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, file) = (parent.path().join("bank"), parent.path().join("bank/certificates"));
    init(&dir);
    let old = std::fs::read(&file).unwrap();
    json(&dir, &["key", "rotate", "settle", "--overlap", "0s"]);
    let new = std::fs::read(&file).unwrap();
    std::fs::write(&file, &old).unwrap();
    let process = spawn(&dir);
    let api = connect(&dir);
    let (device, _) = open(&api, "Asha", 11, 10, 10);
    let freeze = value!({ "author": device.author.to_string() });
    // Each freeze signs a bulletin and so advances the epoch, past the last one that the new
    // certificate allows the old key.
    for _ in 0..1_100 {
        api.ok("/v1/freezes", &freeze);
    }
    assert_eq!(process.terminate().unwrap(), Some(0));
    std::fs::write(&file, new).unwrap();
    fails(&dir, &["run", "--no-mdns"], 3, "The certificate was removed");
    assert_eq!(std::fs::read(&file).unwrap(), old);
    assert_eq!(spawn(&dir).terminate().unwrap(), Some(0), "it goes on with the key before it");
    json(&dir, &["key", "rotate", "settle"]);
    assert_eq!(spawn(&dir).terminate().unwrap(), Some(0));
}

#[test]
fn one_role_rotates_without_limit() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    let (home, process) = (crate::gateway::init(&dir), spawn(&dir));
    let (mut payer, _) = open(&connect(&dir), "Asha", 1, 1_000, 500);
    let (payee, _) = open(&connect(&dir), "Ravi", 2, 1_000, 500);
    assert_eq!(process.terminate().unwrap(), Some(0));
    for _ in 0..70 {
        keys::rotate(&home, &keys::Access::demo(), Role::Settle, Duration::ZERO).unwrap();
    }
    let _process = spawn(&dir);
    until(&connect(&dir), "/v1/status", |_| devices(&dir)[0].is_certified(&payee.author));
    let loaded = keys::load(&home).unwrap().keys;
    assert_eq!(pay_and_hear(&dir, &mut payer, &payee), loaded.settle_certificate);
    assert!(loaded.issue_certificate > 70, "the issuing key is certified again");
    fails(&dir, &["key", "retire", "999"], 2, "no certificate 999");
    let retired = json(&dir, &["key", "retire", "1"])["certificates"].take();
    let retired = retired.as_array().unwrap().iter().rfind(|it| it["retired"] == true).cloned();
    assert_eq!(retired.unwrap()["number"], loaded.issue_certificate, "so is it retired");
}

#[test]
fn rotation_that_would_void_vouchers_is_refused() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    let (home, process) = (crate::gateway::init(&dir), spawn(&dir));
    let (_, account) = open(&connect(&dir), "Asha", 1, 50_000, 1);
    let terms = value!({ "account": account, "count": 2, "each_minor": 10_000 });
    let sheet = connect(&dir).ok("/v1/vouchers", &terms)["sheet"].to_string();
    let printed = connect(&dir).ok(&format!("/v1/vouchers/{sheet}/print"), &value!({}));
    assert_eq!(process.terminate().unwrap(), Some(0));
    for role in [Role::Issue, Role::Settle].into_iter().cycle().take(10) {
        keys::rotate(&home, &keys::Access::demo(), role, Duration::ZERO).unwrap();
    }
    // Devices keep sixteen certificates, of which three are for retirements.
    let rotate = ["key", "rotate", "settle"];
    json(&dir, &rotate);
    fails(&dir, &rotate, 1, &sheet);
    for in_use in ["10", "12"] {
        json(&dir, &["key", "retire", in_use]);
    }
    let _process = spawn(&dir);
    fails(&dir, &rotate, 1, &sheet);
    let (_, shop) = open(&connect(&dir), "Ravi", 2, 1, 1);
    let voucher = value!({ "account": shop, "code": printed["vouchers"][0]["code"] });
    connect(&dir).ok("/v1/vouchers/take", &voucher);
    json(&dir, &["voucher", "stop", &sheet]);
    json(&dir, &rotate);
}

#[test]
fn pending_retirement_is_not_replaced_by_another_request() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, root) = (parent.path().join("bank"), parent.path().join("root"));
    init(&dir);
    hundi_kit::files::copy_dir(&dir, &root).unwrap();
    std::fs::remove_file(dir.join("keys/root")).unwrap();
    let [request, signed] = ["request", "signed"].map(|it| dir.join(it).display().to_string());
    for number in ["1", "2"] {
        json(&dir, &["key", "retire", number]);
        for other in [["key", "retire", "2"], ["key", "rotate", "settle"]] {
            fails(&dir, &other, 1, &format!("retirement of certificate {number} is still waiting"));
        }
        json(&root, &["key", "certify", &request, &signed]);
        json(&dir, &["key", "install", &signed]);
    }
    let listed = json(&dir, &["key", "list"])["certificates"].take();
    assert_eq!([0, 1].map(|it| listed[it]["retired"] == true), [true; 2]);
}

#[test]
fn key_commands_name_the_next_steps() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, root) = (parent.path().join("bank"), parent.path().join("root"));
    init(&dir);
    hundi_kit::files::copy_dir(&dir, &root).unwrap();
    std::fs::remove_file(dir.join("keys/root")).unwrap();
    // The printed commands run as they stand, in the data directory.
    let run = |home: &Path, line: &str| {
        let args = Vec::from_iter(line.split(' '));
        let output = command(home, &args).current_dir(&dir).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    for (change, when) in [("key rotate settle", "within the overlap"), ("key retire 2", "now")] {
        let asked = run(&dir, change);
        let mut steps = asked.lines().filter_map(|it| it.strip_prefix("  hundi-gateway "));
        run(&root, steps.next().unwrap());
        let shown = run(&dir, steps.next().unwrap());
        assert!(shown.contains(&format!("Restart every gateway {when}")), "{shown}");
        assert!(shown.contains("Back up the keys"), "{shown}");
        assert_eq!(json(&dir, &["key", "list"])["certificates"].as_array().unwrap().len(), 3);
    }
    assert!(run(&dir, "key rotate sealing").contains("Back up the keys"));
}

#[test]
fn retirement_during_a_halt_takes_effect_when_the_bank_resumes() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, copy) = (parent.path().join("bank"), parent.path().join("copy"));
    init(&dir);
    let process = spawn(&dir);
    let (mut payer, _) = open(&connect(&dir), "Asha", 1, 1_000, 500);
    let (payee, _) = open(&connect(&dir), "Ravi", 2, 1_000, 500);
    assert_eq!(pay_and_hear(&dir, &mut payer, &payee), 2);
    assert_eq!(process.terminate().unwrap(), Some(0));
    // A copy of a bank starts halted.
    hundi_kit::files::copy_dir(&dir, &copy).unwrap();
    let process = spawn(&copy);
    assert_eq!(connect(&copy).read("/v1/status")["stopped"], true);
    assert_eq!(process.terminate().unwrap(), Some(0));
    json(&copy, &["key", "retire", "2"]);
    let _process = spawn(&copy);
    json(&copy, &["resume"]);
    assert_eq!(pay_and_hear(&copy, &mut payer, &payee), 3);
}

#[test]
fn submit_succeeds_with_records_of_a_retired_key() {
    let (parent, dir) = crate::command_line::new_bank();
    let file = parent.path().join("export");
    let process = spawn(&dir);
    let (mut payer, _) = open(&connect(&dir), "Asha", 1, 1_000, 500);
    let (payee, account) = open(&connect(&dir), "Ravi", 2, 1_000, 500);
    until(&connect(&dir), "/v1/status", |_| devices(&dir)[0].is_certified(&payee.author));
    let mut items = container::read_file(&dir.join("records")).unwrap().items;
    items.push(payer.pay(&payee, 10).item);
    container::write_file(&file, items.iter().map(Vec::as_slice)).unwrap();
    assert_eq!(process.terminate().unwrap(), Some(0));
    json(&dir, &["key", "retire", "1"]);
    let _process = spawn(&dir);
    let submitted = json(&dir, &["submit", file.to_str().unwrap()]);
    assert_eq!(submitted["counts"], value!({ "accepted": 1, "duplicate": items.len() - 1 }));
    assert!(submitted["items"].to_string().contains("certificate_retired"));
    assert_eq!(crate::gateway::balance(&connect(&dir), &account), 510);
}
