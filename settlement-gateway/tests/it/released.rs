//! Holds that an earlier release has stored: every kind still pays, from the bank's directory and from its backup.

use crate::command_line::json;
use crate::events::text;
use crate::gateway::{Running, audited, balance, keep_in_directory};
use crate::payapp::App;
use hundi_gateway::clock::Clock;
use hundi_gateway::config::Desk;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The releases that have stored holds.
fn releases() -> Vec<PathBuf> {
    let all = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../testnet/released")).unwrap();
    let all: Vec<_> =
        all.map(|it| it.unwrap().path()).filter(|it| it.join("holds.json").exists()).collect();
    assert!(!all.is_empty());
    all
}

fn unpack(release: &Path) -> tempfile::TempDir {
    let into = tempfile::tempdir().unwrap();
    let mut tar = Command::new("tar");
    assert!(
        tar.arg("-xJf")
            .arg(release.join("holds.tar.xz"))
            .arg("-C")
            .arg(into.path())
            .status()
            .unwrap()
            .success()
    );
    into
}

/// Starts the bank on the day on which it was stored, and completes each of its holds.
async fn every_hold_pays(release: &Path, dir: &Path) {
    let stored: Value =
        serde_json::from_slice(&fs::read(release.join("holds.json")).unwrap()).unwrap();
    let clock = Clock::movable();
    clock.offset().unwrap().set_skew(stored["time"].as_i64().unwrap() - clock.now().cast_signed());
    keep_in_directory();
    let (gateway, people) =
        Running::start_by(&Home::open(dir).unwrap(), Desk::default(), Some("payapp"), clock).await;
    let app = App::at(gateway.earlier.as_ref().unwrap());
    let paid = gateway.with(move |bank| {
        bank.ok("/v1/resume", &json!({}));
        assert_eq!(bank.read("/v1/holds"), stored["holds"]);

        let take = |at: usize, code: &str| {
            let voucher = json!({ "account": stored["accounts"]["shop"], "code": stored["vouchers"][at][code] });
            bank.post("/v1/vouchers/take", &voucher)
        };
        assert_eq!(take(0, "code").1["code"], "voucher-had");
        assert_eq!([take(1, "code").0, take(2, "short_code").0], [200; 2]);
        bank.ok(&format!("/v1/reviews/{}/clear", text(&stored["review"])), &json!({}));
        let login = people.ok("/v1/logins", &json!({ "phone": stored["share"]["phone"], "password": stored["password"] }));
        let accept = format!("/v1/requests/{}/accept", text(&stored["share"]["request"]));
        people.with_token(text(&login["token"])).ok(&accept, &json!({}));
        let chai = app.login("chai@example.org", text(&stored["password"]));
        chai.post("/api/sync/transactions", &json!({ "transactions": [stored["token"]] }));

        let balances = ["asha", "ravi", "meena", "shop", "chai"].map(|it| balance(bank, text(&stored["accounts"][it])));
        assert_eq!(balances, [270_500, 99_800, 99_700, 230_000, 5_000]);
        audited(bank);
    });
    paid.await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "quick: needs xz"]
async fn holds_in_a_stored_directory_pay() {
    for release in releases() {
        let unpacked = unpack(&release);
        every_hold_pays(&release, &unpacked.path().join("bank")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "quick: needs xz"]
async fn holds_in_a_stored_backup_pay() {
    for release in releases() {
        let unpacked = unpack(&release);
        let [dir, backup] = ["bank", "backup"].map(|it| unpacked.path().join(it));
        ["journal", "store"].iter().for_each(|gone| fs::remove_dir_all(dir.join(gone)).unwrap());
        fs::remove_file(dir.join("register.sqlite")).unwrap();
        json(&dir, &["rebuild", "--from-backup", backup.to_str().unwrap()]);
        let operations = unpacked.path().join("operations");
        let dry_run =
            json(&dir, &["rebuild", "--dry-run", "--operations", operations.to_str().unwrap()]);
        assert_eq!([&dry_run["missing"], &dry_run["frozen_holds"]], [&json!([]); 2]);
        every_hold_pays(&release, &dir).await;
    }
}
