//! Plays `docs/guides/village.md`: its commands in a shell, and Priya's steps in a browser. Then the
//! courier stays away until every limit has expired.

use super::{paste, request_payment, wait_until_cached};
use crate::compatibility::network::text;
use crate::terminal::{Terminal, blocks, column};
use hundi_kit::wait::until;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::PHONE;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const GUIDE: &str = include_str!("../../../../docs/guides/village.md");
const GATEWAY: &str = "hundi-gateway --dir target/village/nodes/01-bank-1";
const ASHA: &str = "hundi --dir target/village/nodes/02-asha";
const RAVI: &str = "hundi --dir target/village/nodes/03-ravi";
const WEEKS: u64 = 26;
const MISSED_WEEK: u64 = 9;
const DAY_S: u64 = 86_400;

struct Village<'a> {
    terminal: Terminal<'a>,
    /// The address of Priya's wallet, and her browser's flags.
    url: String,
    flags: [String; 2],
}

impl Village<'_> {
    fn run(&self, block: &str) -> Value {
        block.lines().fold(Value::Null, |_, line| self.terminal.run(line))
    }

    fn balances(&self) -> BTreeMap<String, u64> {
        balances(&self.run(blocks(GUIDE, "Check the balances")[0]))
    }

    fn join(&self, confirm: &str) {
        // With a profile of our own, the headless shell opens no window.
        let driver = Driver::start().unwrap().full();
        let priya = driver.open_with_flags(PHONE, &self.flags).unwrap();
        priya.go(&self.url).unwrap();
        priya.answers("local-network", true).unwrap();
        priya.press("Join").unwrap();
        priya.sees("Read this to your bank").unwrap();
        let digits = priya.run("return document.querySelector('.digits').textContent").unwrap();
        self.run(&confirm.replace("DIGITS", &digits.to_string()));
        priya.sees("₹1,000 until").unwrap();
        priya.sees("There is a box in the village").unwrap();
        priya.press("Look").unwrap();
        priya.press("Use the box").unwrap();
        priya.sees("The box is in reach").unwrap();
        priya.press("Back").unwrap();
        wait_until_cached(&priya);
    }

    /// Opens Priya's wallet at the box, `days` after the start.
    fn as_priya(&self, days: u64, act: impl FnOnce(&Window<'_>)) {
        let clock = self.terminal.dir.join("target/clock.so").display().to_string();
        let env = [("LD_PRELOAD", &*clock), ("CLOCK_AHEAD_S", &(days * DAY_S).to_string())];
        let driver = Driver::with_env(&env).unwrap().full();
        let priya = driver.open_with_flags(PHONE, &self.flags).unwrap();
        priya.go(self.url.split('#').next().unwrap()).unwrap();
        priya.answers("local-network", true).unwrap();
        until("Priya is at the box", || ask(&priya, "/v1/phone")["boxes"][0].is_string());
        act(&priya);
        assert_eq!(ask(&priya, "/v1/phone")["online"], false);
    }

    fn play_week(&self, week: u64) {
        blocks(GUIDE, &format!("Week {week}")).into_iter().for_each(|block| _ = self.run(block));
        let [trade, trip] = blocks(GUIDE, "Every week").try_into().unwrap();
        let request = self.run(trade);
        self.as_priya(7 * (week - 1), |priya| pay(priya, &request, "Pay ₹30"));
        assert_eq!(self.run(&format!("{RAVI} cover"))["active"], true);
        self.run(if week == MISSED_WEEK { trip.lines().next().unwrap() } else { trip });
    }

    /// Checks that the offline wallets show what the bank's books say.
    fn assert_wallets_know(&self, balances: &BTreeMap<String, u64>) {
        self.as_priya(7 * WEEKS, |priya| {
            let known = || ask(priya, "/v1/wallet/balance")["last_known_minor"].clone();
            until("Priya knows her balance", || known() == balances["Priya"]);
            priya.sees("₹4,220").unwrap();
        });
        let history = self.run(&format!("{ASHA} history --all"))["payments"].take();
        assert!(column(&history, "amount_minor").contains(&json!(50_000)), "{history}");
        let sales = self.run(&format!("{RAVI} history"))["payments"].take();
        assert!(column(&sales, "claim_status").contains(&json!("paid")), "{sales}");
        for hundi in [ASHA, RAVI] {
            assert_eq!(self.run(&format!("{hundi} mail"))["requests_waiting"], 0);
        }
    }

    /// Lets Priya pay ₹250 and receive ₹40, and sends the courier only after every deadline.
    fn play_outage(&self, mut expected: BTreeMap<String, u64>) {
        self.as_priya(7 * WEEKS, |priya| {
            pay(priya, &self.run(&format!("{RAVI} request 250")), "Pay ₹250");
            request_payment(priya, "40", "eggs", &self.terminal.dir.join("code.png"));
            priya
                .run("navigator.clipboard.writeText = async (it) => { window.copied = it; }")
                .unwrap();
            priya.press("Copy").unwrap();
            priya.sees("Copied").unwrap();
            let link = priya.run("return window.copied").unwrap();
            self.run(&format!("{ASHA} pay '{}' --wait 60", text(&link)));
            priya.press("Next customer").unwrap();
        });
        self.run("hundi-testnet advance 45d");
        self.as_priya(7 * WEEKS + 45, |priya| {
            assert_eq!(ask(priya, "/v1/balance")["can_pay_now_minor"], 0);
            priya.press("more waiting").unwrap();
            priya.sees("You owe ₹250 for earlier offline payments").unwrap();
            priya.press("Back").unwrap();
            priya.sees("Last news from your bank").unwrap();
            assert_late_payment_is_owed(priya);
            assert_only_the_bank_knows_instalments(priya);

            self.run("hundi-testnet courier meena\nhundi-testnet courier meena");
            until("Priya has a limit", || {
                ask(priya, "/v1/balance")["can_pay_now_minor"].as_u64() > Some(0)
            });
        });
        for (name, rupees) in [("Priya", -210), ("ravi", 250), ("asha", -40)] {
            let balance = expected.get_mut(name).unwrap();
            *balance = balance.strict_add_signed(rupees * 100);
        }
        assert_eq!(self.balances(), expected);
        self.run(blocks(GUIDE, "Every week")[0]);
    }
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn village_trades_for_26_weeks_by_courier() {
    let root = tempfile::tempdir().unwrap();
    let (dir, terminal) = (root.path(), Terminal::new(root.path()));
    for folder in ["testnet", "docs"] {
        let original = format!("{}/../{folder}", env!("CARGO_MANIFEST_DIR"));
        std::os::unix::fs::symlink(original, dir.join(folder)).unwrap();
    }
    let [up, invite, confirm, cut_off] = blocks(GUIDE, "Start the village").try_into().unwrap();
    let _network = terminal.up(up);
    let invitation = terminal.run(invite);
    let profile = format!("--user-data-dir={}", dir.join("wallet").display());
    let flags = [profile, text(&invitation["chromium_flag"]).to_owned()];
    let village = Village { terminal, url: text(&invitation["url"]).to_owned(), flags };
    village.join(confirm);
    village.run(cut_off);
    (1..=WEEKS).for_each(|week| village.play_week(week));

    let expected = BTreeMap::from_iter(GUIDE.lines().filter_map(|line| {
        let mut cells = line.strip_prefix("| ")?.split(" | ");
        Some((cells.next()?.to_owned(), cells.next()?.parse::<u64>().ok()? * 100))
    }));
    assert_eq!(village.balances(), expected);
    village.assert_wallets_know(&expected);
    village.play_outage(expected);
    assert_eq!(village.run(&format!("{GATEWAY} audit"))["ok"], true);
}

/// Checks that the wallet's late payment of ₹250 is owed before the bank has heard of it.
fn assert_late_payment_is_owed(wallet: &Window<'_>) {
    let balance = ask(wallet, "/v1/wallet/balance");
    assert_eq!([&balance["unreported_minor"], &balance["owed_minor"]], [25_000; 2]);
    wallet.sees("₹250 owed").unwrap();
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
