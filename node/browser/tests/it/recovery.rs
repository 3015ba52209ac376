//! Recovery of a browser wallet after a crash, a restored copy, log corruption or a wrong clock.

use crate::gateway::Gateway;
use crate::phone::Page;
use hundi_api::wallet::{Balance, History, Paid, Request};
use serde_json::json;

const ASHA: &str = "AAAAAAAAAAAAAAAAAAAAAAAAAA";
const RAVI: &str = "ABAAAAAAAAAAAAAAAAAAAAAAAA";

#[test]
#[ignore = "long: a crash at every byte"]
fn payment_retried_after_crash_mid_write_is_charged_once() {
    let mut gateway = Gateway::new();
    let (mut asha, mut ravi) = (gateway.join(ASHA, 100_000, "Asha"), gateway.join(RAVI, 1, "Ravi"));
    let request: Request = ravi.post("/v1/requests", json!({ "amount_minor": 900 }));
    let before = asha.files.clone();
    let paid: Paid = asha.post("/v1/payments", json!({ "uri": request.uri }));
    let after = asha.files.clone();
    let file = usize::from(after[0] == before[0]);
    for cut in before[file].len()..=after[file].len() {
        let mut files = after.clone();
        files[file].truncate(cut);
        let mut opened = Page::open(files);
        let again: Paid = opened.post("/v1/payments", json!({ "uri": request.uri }));
        // A payment that was not fully flushed was never sent, so signing it again is safe.
        assert_eq!(again.resumed, cut == after[file].len(), "cut at {cut}");
        assert!(!again.resumed || again.id == paid.id);
        let balance: Balance = opened.get("/v1/balance");
        assert_eq!(balance.left_minor, 100_000 - 900);
    }
}

#[test]
fn log_compaction_bounds_size_and_survives_crash() {
    let mut gateway = Gateway::new();
    let mut ravi = gateway.join(RAVI, 100_000, "Ravi");
    for number in 0..5_000 {
        ravi.now_ms += 2_000_000;
        let _request: Request = ravi.post("/v1/requests", json!({ "amount_minor": number + 1 }));
    }
    assert!(ravi.files.iter().map(Vec::len).max().unwrap() < 1_000_000);
    let both = ravi.past.iter().filter(|files| files.iter().all(|file| !file.is_empty()));
    let both: Vec<_> = both.cloned().collect();
    assert!(!both.is_empty(), "the log has never been begun anew");
    for files in both {
        // Simulates a crash after compaction, before the old file was emptied.
        let balance: Balance = Page::open(files).get("/v1/balance");
        assert_eq!(balance.left_minor, 100_000);
    }
}

#[test]
fn wallet_restored_from_stale_backup_refuses_payments_after_sync() {
    let mut gateway = Gateway::new();
    let (mut asha, mut ravi) = (gateway.join(ASHA, 100_000, "Asha"), gateway.join(RAVI, 1, "Ravi"));
    let requests: Vec<Request> =
        (0..2).map(|_| ravi.post("/v1/requests", json!({ "amount_minor": 900 }))).collect();
    let copy = asha.files.clone();
    let _paid: Paid = asha.post("/v1/payments", json!({ "uri": requests[0].uri }));
    gateway.meet(&mut asha);
    let mut restored = Page::open(copy);
    gateway.meet(&mut restored);
    let refused = restored.ask::<Paid>("/v1/payments", Some(json!({ "uri": requests[1].uri })));
    assert!(refused.unwrap_err().contains("elsewhere"));
}

#[test]
fn corrupt_log_disables_wallet() {
    let mut gateway = Gateway::new();
    let mut asha = gateway.join(ASHA, 100_000, "Asha");
    let middle = asha.files[0].len() / 2;
    asha.files[0][middle] ^= 1;
    let refused = asha.try_open().refused.unwrap();
    assert!(refused.detail.contains("damaged"), "{}", refused.detail);
    assert!(asha.ask::<History>("/v1/history", None).is_err());
}

#[test]
fn correction_for_wrong_phone_clock_survives_restart() {
    use hundi_api::phone_wallet::Phone;
    use hundi_browser::call::CallKind;
    let mut gateway = Gateway::new();
    let (mut asha, mut ravi) = (gateway.join(ASHA, 100_000, "Asha"), gateway.join(RAVI, 1, "Ravi"));
    // Asha's clock is twenty minutes fast, and her phone has received the bank's time once.
    let right = asha.now_ms;
    asha.now_ms += 20 * 60_000;
    asha.say(CallKind::Clock { bank_ms: right }, &[]);
    let now_ms = asha.now_ms;
    let mut asha = Page::open(asha.files);
    asha.now_ms = now_ms;
    let request: Request = ravi.post("/v1/requests", json!({ "amount_minor": 900 }));
    let paid: Paid = asha.post("/v1/payments", json!({ "uri": request.uri }));
    assert_eq!(paid.state, "signed");
    let shown: Phone = asha.get("/v1/phone");
    assert_eq!(shown.clock_ahead_s, 20 * 60);
}
