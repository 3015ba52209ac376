//! A bank that is stored only as its keys, its off-site copy and an encrypted manual backup. It has an
//! advance, a refund from an account, an early release, member numbers and a payout.

use super::{clock_at, extract, releases, run_stopped};
use crate::advances::{borrower, money};
use crate::client::Api;
use crate::command_line::{json, new_bank};
use crate::disputes::{confirm, dispute};
use crate::events::text;
use crate::gateway::restore_check::bypass_mirror;
use crate::gateway::{Setup, audited, balance, keep_in_directory, open};
use crate::members::{MEMBERS, accounts};
use crate::mirror::offsite::shipped;
use crate::payouts::{approval, check, employer, finished};
use hundi_gateway_runtime::config::BackOffice;
use hundi_gateway_runtime::config::offsite::Address;
use hundi_gateway_runtime::config::settings::Settings;
use hundi_gateway_runtime::recovery::encrypted::{Identities, make_identity};
use hundi_gateway_runtime::recovery::files;
use hundi_gateway_runtime::recovery::offsite::{Anchor, Store, fetch};
use hundi_gateway_runtime::recovery::rebuild::Run;
use hundi_gateway_runtime::recovery::restore::{Origin, restore_copy};
use hundi_gateway_storage::db::member_numbers::digest_of;
use hundi_gateway_storage::db::sqlite::Sqlite;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::process::Command;

const ARCHIVE: &str = "copies.tar.xz";
/// The file with the time of storage, and the IDs that the bank has chosen.
const FACTS: &str = "facts.json";
const WAGES: &str = "member,amount\nM9,100\n";

/// Returns the content of [`FACTS`].
fn fill(dir: &Path, bank: &Api, people: &Api) -> Value {
    let (phone, debtor) = borrower(bank, people, 2_000);
    let (mut shop, his) = open(bank, "Ravi", 2, 900, 900);
    let (mut asha, hers) = open(bank, "Asha", 3, 900, 900);
    let sale = asha.pay(&shop, 500);
    bank.submit(&[sale.item]);
    confirm(bank, &dispute(bank, &his, &sale.id.to_string()), Some(300));
    // This refund no longer fits, so its 500 are released from the shop's reserve.
    bank.submit(&[shop.refund(&asha, sale.id, 500, true).item]);
    let (members, dairy) = (accounts(dir, MEMBERS), employer(bank, 1_000));
    let payout = check(bank, &dairy, WAGES);
    let (path, body) = approval(&payout);
    bank.ok(&path, &body);
    finished(bank, &payout);
    let member = bank.read(&format!("/v1/accounts/{}", members[2]))["id"].take();
    json!({
        "time": bank.read("/v1/status")["time"], "phone": phone.author.to_string(), "borrower": debtor,
        "shop": his, "payer": hers, "sale": sale.id.to_string(),
        "member": member, "employer": dairy, "payout": payout["id"],
    })
}

fn record(archive: &Path) {
    keep_in_directory();
    bypass_mirror();
    let (parent, dir) = new_bank();
    let [mirror, far, key, backup, facts] = ["mirror", "far", "key", "backup", FACTS]
        .map(|it| parent.path().join(it).display().to_string());
    fs::create_dir(&far).unwrap();
    let recipient = make_identity(key.as_ref()).unwrap();
    // These are not in `gateway.toml`, so the copies name no folder of the machine that made them.
    let setup = Setup::with_settings(&[
        ("mirror", mirror.as_str()),
        ("offsite", far.as_str()),
        ("offsite_every_s", "1"),
        ("backup_recipients", recipient.as_str()),
        ("currency_limits", "none"),
    ]);
    let setup = Setup { desk: BackOffice::default(), ..setup };
    setup.run_at(&Home::open(&dir).unwrap(), |bank, people| {
        // The base comes first, so that the changes are in increments.
        shipped(bank);
        fs::write(facts, fill(&dir, bank, &people).to_string()).unwrap();
        fs::write(backup, bank.download("/v1/backup")).unwrap();
        shipped(bank);
    });
    let mut tar = Command::new("tar");
    tar.arg("-cJf").arg(archive).arg("-C").arg(parent.path()).args(["--no-recursion", "bank"]);
    tar.args(["--recursion", "bank/keys", "far", "key", "backup", FACTS]);
    assert!(tar.status().unwrap().success());
}

/// Does what `restore ADDRESS` does, but at the time `time`, when nothing has expired.
fn restore_offsite(parent: &Path, time: i64) {
    let [dir, far, key, mirror] = ["bank", "far", "key", "mirror"].map(|it| parent.join(it));
    let home = Home::create(&dir).unwrap();
    let trusted = (&Identities::read(&key).unwrap(), &Anchor::find(&home, None).unwrap().unwrap());
    let store = Store::open(&Address::Folder(far), &dir).unwrap();
    let fetched = fetch(&store, trusted, (None, None), &mirror).unwrap();
    assert!(fetched.damage.is_empty() && fetched.increments > 0, "{fetched:?}");
    files::unpack(&mirror, &dir).unwrap();
    let origin = Origin::Offsite { until: fetched.until, is_cut_short: false };
    let source = (Some(mirror.as_path()), origin);
    restore_copy(&home, &Settings::demo(), source, (Run::Real, &clock_at(time))).unwrap();
}

fn assert_contents(bank: &Api, facts: &Value) {
    let id = |name: &str| text(&facts[name]).to_owned();
    let cover = bank.read(&format!("/v1/covers/{}", id("phone")));
    assert_eq!(cover["advance"]["agreed_minor"], 2_000);
    assert!(cover["advance"]["lent_minor"].as_u64().unwrap() > 0);
    assert_eq!(money(bank, &id("borrower")), [1_000, 0]);
    assert_eq!(bank.read(&format!("/v1/payments/{}", id("sale")))["returned_minor"], 300);
    assert_eq!(["shop", "payer", "member"].map(|it| balance(bank, &id(it))), [700, 300, 10_000]);
    assert_eq!(bank.read("/v1/accounts?search=M9")["accounts"][0]["id"], facts["member"]);
    let payout = format!("/v1/payouts/{}", id("payout"));
    assert_eq!(bank.read(&payout)["paid"]["amount_minor"], 10_000);
    assert_eq!(bank.read(&format!("{payout}/rows"))["rows"][0]["status"], "paid");
    assert_eq!(check(bank, &id("employer"), WAGES)["paid_before"]["rows"], 1);
    audited(bank);
}

#[test]
#[ignore = "long: needs xz"]
fn stored_copies_restore_the_whole_bank() {
    if let Some(dir) = std::env::var_os("KEEP") {
        record(&Path::new(&dir).join(ARCHIVE));
    }
    for release in releases(ARCHIVE) {
        for source in ["off-site copy", "backup", "backup, with the recipient's key"] {
            eprintln!("{}: {source}", release.display());
            let parent = extract(&release.join(ARCHIVE));
            let [dir, backup, key, facts] =
                ["bank", "backup", "key", FACTS].map(|it| parent.path().join(it));
            let facts: Value = serde_json::from_slice(&fs::read(facts).unwrap()).unwrap();
            let time = facts["time"].as_i64().unwrap() + 60;
            let [backup, key] = [&backup, &key].map(|it| it.to_str().unwrap());
            match source {
                "off-site copy" => restore_offsite(parent.path(), time),
                "backup" => _ = json(&dir, &["rebuild", "--from-backup", backup]),
                _ => _ = json(&dir, &["rebuild", "--from-backup", backup, "--identity", key]),
            }
            run_stopped(time, &dir, |gateway, _| {
                // Not every restore leaves the bank stopped.
                gateway.api.post("/v1/resume", &json!({}));
                assert_contents(&gateway.api, &facts);
            });
            if source == "backup" {
                // Only the journal can bring the member number back.
                for end in ["", "-wal", "-shm"] {
                    drop(fs::remove_file(dir.join(format!("register.sqlite{end}"))));
                }
                run_stopped(time + 60, &dir, |gateway, _| _ = audited(&gateway.api));
                let db = Sqlite::open(&dir.join("register.sqlite")).unwrap();
                assert!(
                    digest_of(&db, &text(&facts["member"]).parse().unwrap()).unwrap().is_some()
                );
            }
        }
    }
}
