//! Recovery, from the operations file, of escrow holds created after the last backup.

use crate::command_line::{command, connect, init, json, lose_stores, spawn};
use crate::events::text;
use crate::gateway::{audited, balance, until};
use serde_json::json;
use std::fs;

#[test]
fn vouchers_need_writable_operations_file_and_survive_restore() {
    let parent = tempfile::tempdir().unwrap();
    let [dir, disk, backup] = ["bank", "disk", "backup"].map(|it| parent.path().join(it));
    let (file, backup) = (disk.join("operations"), backup.to_str().unwrap());
    init(&dir);
    fs::create_dir(&disk).unwrap();
    hundi_kit::files::configure(&dir, &format!("operations_file = {file:?}")).unwrap();
    let (process, bank) = (spawn(&dir), connect(&dir));
    let open = |name: &str| {
        let account =
            text(&bank.ok("/v1/accounts", &json!({ "name": name, "currency": "INR" }))["account"])
                .to_owned();
        bank.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 1_000 }));
        account
    };
    let shop = open("Shop");
    json(&dir, &["backup", backup]);
    let asha = open("Asha");

    fs::rename(&disk, disk.with_extension("away")).unwrap();
    until(&bank, "/v1/status", |it| it["operations_unwritten"].is_string());
    let issue = json!({ "account": asha, "count": 2, "each_minor": 300 });
    let (status, refused) = bank.post("/v1/vouchers", &issue);
    assert_eq!((status, text(&refused["code"]), balance(&bank, &asha)), (503, "not-saved", 1_000));
    fs::rename(disk.with_extension("away"), &disk).unwrap();
    until(&bank, "/v1/status", |it| it["operations_unwritten"].is_null());
    let lost = bank.ok("/v1/vouchers", &json!({ "account": asha, "count": 1, "each_minor": 100 }));
    let lost = format!("/v1/vouchers/{}", lost["sheet"]);
    bank.ok(&format!("{lost}/cancel"), &json!({}));
    let print = format!("/v1/vouchers/{}/print", bank.ok("/v1/vouchers", &issue)["sheet"]);
    let printed = bank.ok(&print, &json!({}));
    process.kill().unwrap();

    lose_stores(&dir);
    json(&dir, &["rebuild", "--from-backup", backup]);
    let too_early = spawn(&dir);
    let refused = connect(&dir).post(
        "/v1/vouchers/take",
        &json!({ "account": shop, "code": printed["vouchers"][0]["code"] }),
    );
    assert_eq!(refused.1["code"], "voucher-frozen", "a stopped bank gives no final refusal");
    too_early.terminate().unwrap();
    let whole = fs::read(&file).unwrap();
    fs::write(&file, &whole[..whole.len() - 9]).unwrap();
    let cut = command(&dir, &["rebuild", "--dry-run"]).output().unwrap();
    assert!(
        !cut.status.success() && String::from_utf8_lossy(&cut.stdout).contains("CUT "),
        "{cut:?}"
    );
    fs::write(&file, whole.trim_ascii_end()).unwrap();
    assert_eq!(json(&dir, &["rebuild"])["unnamed_accounts"], json!([asha]));
    let (_process, bank) = (spawn(&dir), connect(&dir));
    for (place, code) in [(0, "code"), (1, "short_code")] {
        bank.ok(
            "/v1/vouchers/take",
            &json!({ "account": shop, "code": printed["vouchers"][place][code] }),
        );
    }
    assert_eq!([balance(&bank, &asha), balance(&bank, &shop)], [300, 1_600]);
    assert_eq!(bank.read(&lost)["state"], "stopped");
    audited(&bank);
}
