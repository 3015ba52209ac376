//! The gateway's clock: movable in tests and in a sandbox, and nowhere else.

use crate::command_line::{self, Process, connect, fails};
use crate::counter::customer;
use crate::gateway::{DAY, Running, advance, audited, init};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn bank_time_and_rate_limits_follow_a_clock_that_is_advanced() {
    let dir = tempfile::tempdir().unwrap();
    let (gateway, people) = Running::start_for_people(&init(&dir.path().join("bank"))).await;
    let asked = gateway.with(move |bank| {
        let (asha, _) = customer(bank, &people, "Asha", "98765 43210", 100);
        let key = asha.ok("/v1/keys", &json!({ "name": "till", "rights": ["read"] }));
        let key = asha.with_token(key["secret"].as_str().unwrap());
        while key.get("/v1/me").0 != 429 {}
        advance(bank, 3_600);
        assert_eq!(key.get("/v1/me").0, 200);

        let before = bank.read("/v1/status")["time"].as_u64().unwrap();
        advance(bank, 10 * DAY);
        let status = bank.read("/v1/status");
        assert_eq!(status["clock_doubted"], false);
        assert!(status["bank_time"].as_u64().unwrap() >= before + 10 * DAY, "{status}");
        audited(bank);
    });
    asked.await;
    gateway.stop().await;
}

#[test]
fn the_clock_of_a_real_gateway_cannot_be_advanced() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("bank");
    command_line::init(&dir);
    let _gateway = Process::start(&dir);
    fails(&dir, &["advance-clock", "1d"], 1, "only the clock of `hundi-gateway sandbox`");
    let (status, refused) = connect(&dir).post("/v1/clock/advance", &json!({ "seconds": 1 }));
    assert_eq!((status, &refused["code"]), (409, &json!("not-a-sandbox")));
}
