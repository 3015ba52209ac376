//! Plays `docs/guides/outage.md`: its commands in a shell, and Priya's steps in a browser.

use super::{paste, request_payment, wait_until_cached};
use crate::compatibility::network::text;
use crate::terminal::{Terminal, column};
use hundi_kit::wait::until;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::PHONE;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const GUIDE: &str = include_str!("../../../../docs/guides/outage.md");
const GATEWAY: &str = "hundi-gateway --dir target/village/nodes/01-bank-1";

#[test]
#[ignore = "browser: needs chromium, page"]
fn village_settles_and_trades_again_after_45_days() {
    let root = tempfile::tempdir().unwrap();
    let (dir, terminal) = (root.path(), Terminal::new(root.path()));
    std::os::unix::fs::symlink(env!("CARGO_MANIFEST_DIR"), dir.join("testnet")).unwrap();
    let blocks = GUIDE.split("```sh\n").skip(1).map(|it| it.split("\n```").next().unwrap());
    let [up, invite, confirm, trade, pay_priya, advance, courier, trade_again] =
        Vec::from_iter(blocks).try_into().unwrap();
    let run = |block: &str| block.lines().fold(Value::Null, |_, line| terminal.run(line));
    let can_pay = || column(&run("hundi-testnet status")["phones"], "can_pay_minor");

    let _network = terminal.up(up);
    let invitation = run(invite);
    let profile = format!("--user-data-dir={}", dir.join("wallet").display());
    let flags = [profile, text(&invitation["chromium_flag"]).to_owned()];
    // With a profile of our own, the headless shell opens no window.
    let (url, driver) = (text(&invitation["url"]), Driver::start().unwrap().full());
    let priya = driver.open_with_flags(PHONE, &flags).unwrap();
    priya.go(url).unwrap();
    priya.answers("local-network", true).unwrap();
    priya.press("Join").unwrap();
    priya.sees("Read this to your bank").unwrap();
    let digits = priya.run("return document.querySelector('.digits').textContent").unwrap();
    run(&confirm.replace("DIGITS", &digits.to_string()));
    priya.sees("₹1,000 until").unwrap();
    priya.sees("There is a box in the village").unwrap();
    priya.press("Look").unwrap();
    priya.press("Use the box").unwrap();
    priya.sees("The box is in reach").unwrap();
    priya.press("Back").unwrap();
    wait_until_cached(&priya);

    pay(&priya, &run(trade), "Pay ₹250");
    request_payment(&priya, "40", "eggs", &dir.join("code.png"));
    priya.run("navigator.clipboard.writeText = async (it) => { window.copied = it; }").unwrap();
    priya.press("Copy").unwrap();
    priya.sees("Copied").unwrap();
    run(&pay_priya.replace("LINK", text(&priya.run("return window.copied").unwrap())));
    priya.press("Next customer").unwrap();
    drop(priya);

    run(advance);
    let ahead_s = GUIDE.split("CLOCK_AHEAD_S=").nth(1).unwrap().split('`').next().unwrap();
    let clock = dir.join("target/clock.so").display().to_string();
    let env = [("LD_PRELOAD", &*clock), ("CLOCK_AHEAD_S", ahead_s)];
    let driver = Driver::with_env(&env).unwrap().full();
    let priya = driver.open_with_flags(PHONE, &flags).unwrap();
    priya.go(url.split('#').next().unwrap()).unwrap();
    priya.answers("local-network", true).unwrap();
    until("Priya is at the box", || ask(&priya, "/v1/phone")["boxes"][0].is_string());
    assert_eq!(ask(&priya, "/v1/balance")["can_pay_now_minor"], 0);
    priya.press("2 more waiting").unwrap();
    priya.sees("You owe ₹250 for earlier offline payments").unwrap();
    priya.press("Back").unwrap();
    assert_late_payments_are_not_offered(&priya);
    assert_only_the_bank_knows_instalments(&priya);
    assert_eq!(can_pay(), [0; 4]);
    let accounts = || balances(&run(&format!("{GATEWAY} account list")));
    assert_eq!(Vec::from_iter(accounts().into_values()), [500_000; 5]);

    let mut expected = BTreeMap::from_iter(GUIDE.lines().filter_map(|line| {
        let mut cells = line.strip_prefix("| ")?.split(" | ");
        Some((cells.next()?.to_owned(), cells.next()?.parse::<u64>().ok()? * 100))
    }));
    assert_eq!(balances(&run(courier)), expected);
    let has_settled = |history: &Value| {
        let rows = history["payments"].as_array().into_iter().flatten();
        rows.filter(|it| it["kind"] == "payment" && it["state"] == "settled").count() == 2
    };
    until("Priya knows both outcomes", || has_settled(&ask(&priya, "/v1/history")));
    until("every phone has a limit", || can_pay().iter().all(|it| it.as_u64() > Some(0)));
    until("Priya has a limit", || {
        ask(&priya, "/v1/balance")["can_pay_now_minor"].as_u64() > Some(0)
    });
    assert_eq!(ask(&priya, "/v1/phone")["online"], false);

    pay(&priya, &run(trade_again), "Pay ₹10");
    let payments = run("hundi-testnet online village-1\nhundi-testnet wait --timeout 600");
    assert!(column(&payments["payments"], "state").iter().all(|it| it == "settled"), "{payments}");
    *expected.get_mut("Priya").unwrap() -= 1_000;
    *expected.get_mut("ravi").unwrap() += 1_000;
    assert_eq!(accounts(), expected);
    assert_eq!(run(&format!("{GATEWAY} audit"))["ok"], true);
}

/// Checks that the wallet's late payment of ₹250 is owed before the bank has heard of it, and that
/// the page offers only the rest.
fn assert_late_payments_are_not_offered(wallet: &Window<'_>) {
    assert_eq!(ask(wallet, "/v1/wallet/balance")["unreported_minor"], 25_000);
    let script = "return import('/page/purse.js').then(({ owedHint }) => {
          const balance = { currency: 'INR', owed_minor: 25000, online: { spendable_minor: 55000 } };
          return [55000, 55001].map((it) => owedHint(it, {}, balance));
        })";
    let expected = json!([false, "You have ₹550. That is not enough for this."]);
    assert_eq!(wallet.run(script).unwrap(), expected);
}

/// Checks the page's words for the wallet's sale of ₹40, as if it were a debt with ₹10 unpaid.
fn assert_only_the_bank_knows_instalments(wallet: &Window<'_>) {
    let [own, balance, history] =
        ["/v1/phone", "/v1/balance", "/v1/history"].map(|it| ask(wallet, it));
    let script = format!(
        "return Promise.all(['waiting', 'payment'].map((it) => import(`/page/${{it}}.js`))).then(([{{ cards }}, {{ takings }}]) => {{
          const sale = {history}.payments.find((it) => it.direction === 'in');
          const payments = [{{ ...sale, state: 'contested', status_reason: 'debt' }}];
          const known = {{ own: {own}, balance: {balance}, payments, claims: [], list: [], requests: [] }};
          const due = (account) => cards({{ ...known, account }}).find((it) => it?.key === 'late-due').props.text.split(' for ')[0];
          return [due(undefined), due({{ late_due_minor: 1000, devices: [] }}), takings(payments).waits, takings(payments).owed];
        }})"
    );
    let expected = json!(["You are owed up to ₹40", "You are owed ₹10", 0, 4_000]);
    assert_eq!(wallet.run(&script).unwrap(), expected);
}

/// Pays a phone's request through the box, and waits for the phone's receipt.
fn pay(wallet: &Window<'_>, request: &Value, button: &str) {
    wallet.press("Pay somebody").unwrap();
    wallet.write("textarea", "").unwrap();
    paste(wallet, text(&request["uri"]));
    wallet.press(button).unwrap();
    wallet.sees("You can go").unwrap();
    wallet.press("Done").unwrap();
}

/// Calls the wallet's own API. Returns null while the wallet is starting.
fn ask(wallet: &Window<'_>, path: &str) -> Value {
    let call = format!("import('/page/device.js').then(({{ ask }}) => ask('{path}'))");
    wallet.run(&format!("return {call}.catch(() => null)")).unwrap()
}

/// Returns each account's balance including its reserve, by name.
fn balances(listed: &Value) -> BTreeMap<String, u64> {
    BTreeMap::from_iter(listed["accounts"].as_array().unwrap().iter().map(|account| {
        let parts = ["balance_minor", "reserved_minor"].map(|it| account[it].as_u64().unwrap());
        (text(&account["name"]).to_owned(), parts.iter().sum())
    }))
}
