//! The monthly report counts the transactions that a rebuild has recovered.

use super::Site;
use crate::gateway::{open, set_midday_zone};
use crate::monthly_report::this_month;
use serde_json::json;

#[test]
fn monthly_volumes_include_recovered_transactions() {
    let mut site = Site::new();
    site.stop();
    set_midday_zone(&site.dir());
    site.start();
    let bank = site.bank();
    let [(_, from), (_, to)] = [1, 2].map(|seed| open(&bank, "Lakshmi", seed, 500, 100));
    site.back_up();
    bank.ok(&format!("/v1/accounts/{from}/fund"), &json!({ "amount_minor": 70 }));
    let transfer = json!({ "kind": "transfer", "account": from, "to": to, "amount_minor": 30 });
    bank.ok("/v1/operations", &transfer);
    let volumes = this_month(&bank)["currencies"]["INR"]["volumes"].take();
    assert_eq!([&volumes["in_minor"], &volumes["transferred_minor"]], [1_070, 30]);

    site.stop();
    site.restore_backup();
    site.rebuild("--operations", "operations");
    site.start();
    let report = this_month(&site.bank());
    assert_eq!(report["currencies"]["INR"]["volumes"], volumes);
    assert!(report["currencies"]["INR"]["recovered"].is_null());
    assert_eq!(report["is_incomplete"], true);
}
