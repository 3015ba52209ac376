//! After a restore, a dispute stays decided and its payment refunded.

use super::{Site, text};
use crate::command_line::{command, fails, json};
use crate::disputes::{confirm, dispute};
use crate::gateway::{balance, open};
use serde_json::json;

#[test]
fn disputes_refund_nothing_again_after_a_restore() {
    let mut site = Site::new();
    let ([(_, his), (payer, hers)], bank) = (site.customers(1_000), site.bank());
    let ((mut shop, shops), (mut asha, ashas)) =
        (open(&bank, "Ravi", 1, 900, 900), open(&bank, "Asha", 2, 900, 900));
    let online = payer.move_by("a", "/v1/payments", &json!({ "to": his, "amount_minor": 500 })).1;
    let early = dispute(&bank, &his, text(&online["id"]));
    let sale = asha.pay(&shop, 500);
    bank.submit(&[sale.item]);
    site.back_up();
    let late = dispute(&bank, &shops, &sale.id.to_string());
    for path in [&early, &late] {
        let id = path.split('/').nth(3).unwrap();
        let said =
            command(&site.dir(), &["risk", "confirm", id, "--refund", "0"]).output().unwrap();
        assert!(String::from_utf8_lossy(&said.stdout).contains("refunded nothing"), "{said:?}");
        fails(&site.dir(), &["risk", "confirm", id, "--refund", "5.01"], 1, "only 5.00 INR");
        let review = json(&site.dir(), &["risk", "confirm", id, "--refund", "3"]);
        assert_eq!(review["refund"]["amount_minor"], 300);
    }
    site.survives(|bank, _| {
        for (path, complainant) in [(&early, &hers), (&late, &ashas)] {
            let review = confirm(bank, path, None);
            assert_eq!([&review["status"], &review["complainant"]], ["confirmed", complainant]);
            assert_eq!(review["refund"]["amount_minor"], 300);
        }
        assert_eq!(confirm(bank, &early, None)["note"], "No goods came");
        assert_eq!(bank.read("/v1/calls")["calls"], json!([]));
        assert_eq!([&hers, &ashas].map(|it| balance(bank, it)), [800, 300]);
    });
    let signed = shop.refund(&asha, sale.id, 500, true);
    assert_eq!(site.bank().submit(&[signed.item])[0]["outcome"], "rejected_refund");
    site.assert_journal_lacks(&["No goods"]);
}
