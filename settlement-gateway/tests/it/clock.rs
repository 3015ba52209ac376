//! The gateway's clock, which can be advanced only in tests and in a sandbox.

use crate::command_line::{connect, fails, new_bank, spawn};
use crate::counter::{code, customer};
use crate::gateway::{DAY, Running, Setup, advance, audited, exhaust, new_home, open};
use hundi_gateway_runtime::config::BackOffice;
use hundi_gateway_types::base::clock::Clock;
use serde_json::json;

#[test]
fn advancing_clock_moves_bank_time_and_resets_rate_limits() {
    Setup::default().run_with(|Running { api: bank, clock, .. }, people| {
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
}

#[test]
fn clock_cannot_be_advanced_outside_sandbox() {
    let (_parent, dir) = new_bank();
    let _gateway = spawn(&dir);
    fails(&dir, &["advance-clock", "1d"], 1, "only the clock of `hundi-gateway sandbox`");
    let (status, refused) = connect(&dir).post("/v1/clock/advance", &json!({ "seconds": 1 }));
    assert_eq!((status, &refused["code"]), (409, &json!("not-a-sandbox")));
}

#[test]
fn clock_skew_or_outage_does_not_expire_voucher() {
    let (_dir, home) = new_home();
    let clock = Clock::movable();
    let second = Setup { clock: clock.clone(), ..Setup::default() }.run_at(&home, |bank, _| {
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

    // Simulate an outage that lasts until after the voucher's expiry date.
    clock.offset().unwrap().advance((40 * DAY).try_into().unwrap());
    Setup { desk: BackOffice::default(), clock, ..Setup::default() }.run_at(&home, |bank, _| {
        advance(bank, 3_600);
        bank.ok("/v1/vouchers/take", &second);
        audited(bank);
    });
}

#[test]
fn brief_clock_jump_blocks_grants_but_expires_no_orders() {
    Setup::default().run_with(|Running { api: bank, clock, .. }, people| {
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
}

#[test]
fn sale_is_paid_only_once_right_after_long_outage() {
    let (_dir, home) = new_home();
    let clock = Clock::movable();
    let setup = Setup { clock: clock.clone(), ..Setup::default() };
    let shop = setup.run_at(&home, |bank, _| open(bank, "Shop", 12, 100, 50).0);

    clock.offset().unwrap().advance((5 * DAY).try_into().unwrap());
    let expires = u32::try_from(clock.now()).unwrap() + 600;
    let setup = Setup { desk: BackOffice::default(), clock, ..Setup::default() };
    setup.run_at(&home, |bank, people| {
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
}
