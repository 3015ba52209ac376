//! The gateway's clock, which can be advanced only in tests and in a sandbox.

use crate::command_line::{self, connect, fails, spawn};
use crate::counter::{code, customer};
use crate::gateway::{DAY, Running, Setup, advance, audited, exhaust, init, open};
use hundi_gateway_runtime::config::BackOffice;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn advancing_clock_moves_bank_time_and_resets_rate_limits() {
    let (gateway, people) = Setup::default().start_new().await;
    let clock = gateway.clock.clone();
    let asked = gateway.with(move |bank| {
        let (asha, _) = customer(bank, &people, "Asha", "98765 43210", 100);
        let key = asha.ok("/v1/keys", &json!({ "name": "till", "rights": ["read"] }));
        let key = asha.with_token(key["secret"].as_str().unwrap());
        exhaust(60, |_| key.get("/v1/me"));
        advance(bank, 3_600);
        assert_eq!(key.get("/v1/me").0, 200);

        // Time that has elapsed since the bank last signed its time (in a bulletin) must still
        // count.
        clock.offset().unwrap().advance(50);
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
fn clock_cannot_be_advanced_outside_sandbox() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("bank");
    command_line::init(&dir);
    let _gateway = spawn(&dir);
    fails(&dir, &["advance-clock", "1d"], 1, "only the clock of `hundi-gateway sandbox`");
    let (status, refused) = connect(&dir).post("/v1/clock/advance", &json!({ "seconds": 1 }));
    assert_eq!((status, &refused["code"]), (409, &json!("not-a-sandbox")));
}

#[tokio::test(flavor = "multi_thread")]
async fn clock_skew_or_outage_does_not_expire_voucher() {
    let dir = tempfile::tempdir().unwrap();
    let home = init(&dir.path().join("bank"));
    let gateway = Running::start(&home).await;
    let clock = gateway.clock.clone();
    let printed = gateway.with(move |bank| {
        let [(_, asha), (_, shop)] = [11, 12].map(|seed| open(bank, "Asha", seed, 1_000, 1));
        let sheet =
            bank.ok("/v1/vouchers", &json!({ "account": asha, "count": 2, "each_minor": 100 }));
        let printed = bank.ok(&format!("/v1/vouchers/{}/print", sheet["sheet"]), &json!({}));
        let [first, second] =
            [0, 1].map(|at| json!({ "account": shop, "code": printed["vouchers"][at]["code"] }));
        clock.offset().unwrap().set_skew((365 * DAY).cast_signed());
        bank.ok("/v1/vouchers/take", &first);
        clock.offset().unwrap().set_skew(0);
        second
    });
    let (second, clock) = (printed.await, gateway.clock.clone());
    gateway.stop().await;

    // Simulate an outage that lasts until after the voucher's expiry date.
    clock.offset().unwrap().advance((40 * DAY).try_into().unwrap());
    let (gateway, _) =
        Setup { desk: BackOffice::default(), clock, ..Setup::default() }.start(&home).await;
    let taken = gateway.with(move |bank| {
        advance(bank, 3_600);
        bank.ok("/v1/vouchers/take", &second);
        audited(bank);
    });
    taken.await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn brief_clock_jump_blocks_grants_but_expires_no_orders() {
    let (gateway, people) = Setup::default().start_new().await;
    let clock = gateway.clock.clone();
    let test = gateway.with(move |bank| {
        let (shop, _) = customer(bank, &people, "Shop", "98765 43210", 0);
        let (asha, account) = open(bank, "Asha", 11, 1_000, 1);
        let grant =
            json!({ "account": account, "author": asha.author.to_string(), "limit_minor": 1 });
        let order = shop.ok("/v1/orders", &json!({ "amount_minor": 100 }));
        let path = format!("/v1/orders/{}", order["id"].as_str().unwrap());
        for days in [2, 365, -2] {
            clock.offset().unwrap().set_skew(days * DAY.cast_signed());
            advance(bank, 8);
            assert_eq!(shop.read(&path)["status"], order["status"]);
            assert_eq!(bank.read("/v1/status")["clock_doubted"], true);
            assert_eq!(bank.post("/v1/grants", &grant).1["code"], "clock-doubted");
            clock.offset().unwrap().set_skew(0);
            bank.ok("/v1/grants", &grant);
            assert_eq!(bank.read("/v1/status")["clock_doubted"], false, "{days}");
        }
    });
    test.await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sale_is_paid_only_once_right_after_long_outage() {
    let dir = tempfile::tempdir().unwrap();
    let home = init(&dir.path().join("bank"));
    let gateway = Running::start(&home).await;
    let before = gateway.with(|bank| open(bank, "Shop", 12, 100, 50).0);
    let (shop, clock) = (before.await, gateway.clock.clone());
    gateway.stop().await;

    clock.offset().unwrap().advance((5 * DAY).try_into().unwrap());
    let expires = u32::try_from(clock.now()).unwrap() + 600;
    let (gateway, people) =
        Setup { desk: BackOffice::default(), clock, ..Setup::default() }.start(&home).await;
    let after = gateway.with(move |bank| {
        let (kiran, _) = customer(bank, &people, "Kiran", "98765 43211", 2_000);
        let status = bank.read("/v1/status");
        assert_eq!(status["clock_doubted"], true);
        let code = code(&shop, status["network"].as_str().unwrap(), Some(700), expires);
        let (meena, _) = customer(bank, &people, "Meena", "98765 43212", 2_000);
        let body = json!({ "to": code, "amount_minor": 700 });
        let codes =
            [kiran, meena].map(|it| it.move_by("sale", "/v1/payments", &body).1["code"].clone());
        assert_eq!(codes, [json!(null), json!("code-paid")]);
    });
    after.await;
    gateway.stop().await;
}
