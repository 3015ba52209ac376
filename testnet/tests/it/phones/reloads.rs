//! Reloading the wallet while it pays.

use hundi_testnet::harness::browser::Driver;
use hundi_testnet::harness::test_bank::Counter;
use serde_json::{Value, json};
use std::time::Duration;

/// Pays a series of requests while reloading the wallet at least 100 times. Asserts that every
/// acknowledged payment survives, that no request is paid twice, and that the bank opens no
/// double-spend case.
#[test]
#[ignore = "browser: needs chromium, page"]
fn reload_while_paying_loses_nothing() {
    const PAY: &str = "import('/page/device.js').then(async ({ ask }) => {
        const told = JSON.parse(sessionStorage.told ?? '[]');
        for (const uri of JSON.parse(sessionStorage.requests)) {
            const { id } = await ask('/v1/payments', { uri }).catch(() => ({}));
            if (id && !told.includes(id)) told.push(id);
            sessionStorage.told = JSON.stringify(told);
        }
    }); return null";
    let stops: usize = 100;
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    let asha = bank.welcome(&driver, "Asha", false).unwrap();
    // Create requests in small batches: the browser aborts a script after 30 seconds, however slow
    // the disk is.
    let ask = |first: usize| {
        let ask = format!(
            "return import('/page/device.js').then(async ({{ ask }}) => {{
                const made = [];
                for (let at = 0; at < 5; at++) made.push((await ask('/v1/requests', {{ amount_minor: {first} + at }})).uri);
                return made;
            }})"
        );
        ravi.run(&ask).unwrap().as_array().unwrap().clone()
    };
    let requests: Vec<Value> = (0..stops).flat_map(|stop| ask(1 + 5 * stop)).collect();
    let requests = json!(json!(requests).to_string());
    asha.run(&format!("sessionStorage.requests = {requests}")).unwrap();
    let mut acknowledged = 0;
    for stop in 0..10 * stops {
        // A busy machine may not have completed a payment yet, so allow extra reloads until one
        // succeeds.
        if stop >= stops && acknowledged > 0 {
            break;
        }
        asha.run(PAY).unwrap();
        // Reload after a varying delay. How many payments complete before it depends on the
        // machine.
        let longest = 90 * (1 + stop / stops);
        std::thread::sleep(Duration::from_millis(((stop * 37) % longest) as u64));
        asha.run("location.reload()").unwrap();
        // The wallet restarts on either the current payment or the keypad.
        let begins =
            || asha.text().map(|text| ["until", "Done"].iter().any(|it| text.contains(it)));
        asha.until(begins, "a beginning").unwrap();
        let look = "return import('/page/device.js').then(async ({ ask }) => {
            const { payments } = await ask('/v1/history');
            const paid = payments.filter((it) => it.request);
            const told = JSON.parse(sessionStorage.told ?? '[]');
            return { told: told.length, lost: told.filter((id) => !paid.some((it) => it.id === id)),
                twice: paid.length - new Set(paid.map((it) => it.request)).size };
        })";
        let seen = asha.run(look).unwrap();
        assert_eq!((&seen["lost"], &seen["twice"]), (&json!([]), &json!(0)), "after stop {stop}");
        acknowledged = seen["told"].as_u64().unwrap();
    }
    assert!(acknowledged > 0, "nothing was paid");
    let cases: Value = bank.client().get("/v1/cases").unwrap();
    assert_eq!(cases["cases"], json!([]));
}
