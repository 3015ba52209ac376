//! Browser tests of the wallet UI that a device's daemon serves, with real daemons and a real
//! gateway. Also tests the multi-phone demo page.

use hundi_kit::{Node, Program, staff};
use hundi_node::client::{Client, ClientError};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::playground::Table;
use hundi_testnet::town::paths::Binaries;
use hundi_testnet::town::process::Process;
use serde_json::{Value, json};
use std::path::Path;
use tempfile::TempDir;

/// Screen size of a small phone, in pixels.
const PHONE: (u32, u32) = (360, 640);

struct Fixture {
    // Declared in the order in which they must end.
    devices: [Process; 2],
    _bank: Process,
    dir: TempDir,
}

impl Fixture {
    /// Starts a bank and two devices, each with an offline limit of ₹1,000.
    fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let node =
            Node::gateway(dir.path().join("bank")).unwrap().init_bank("Saraswati", &[]).unwrap();
        let bank = node.start(&[]).unwrap();
        let terms = json!({ "limit_minor": 100_000 });
        let add = |name| staff::add_device(&node, bank.client(), name, terms.clone()).unwrap().1;
        Self { devices: ["asha", "ravi"].map(add), _bank: bank, dir }
    }

    /// Opens a device's wallet in a new browser window.
    fn open<'d>(&self, driver: &'d Driver, device: usize, dark: bool) -> Window<'d> {
        let window = driver.open(PHONE, dark).unwrap();
        let opened: Value = self.devices[device].client().post("/v1/page", &json!({})).unwrap();
        window.go(opened["url"].as_str().unwrap()).unwrap();
        window
    }
}

/// Saves a screenshot for manual review if the environment variable `PICTURES` names a directory.
fn save_screenshot(window: &Window<'_>, name: &str) {
    if let Some(dir) = std::env::var_os("PICTURES") {
        window.picture(None, &Path::new(&dir).join(format!("{name}.png"))).unwrap();
    }
}

#[test]
#[ignore = "browser: needs chromium"]
fn qr_code_payment_settles_on_both_wallets() {
    let fixture = Fixture::start();
    let driver = Driver::start().unwrap();
    let [asha, ravi] = [0, 1].map(|device| fixture.open(&driver, device, device == 1));

    ravi.sees("₹1,000").unwrap();
    save_screenshot(&ravi, "home-dark");
    ["1", "2", ".", "5"].iter().for_each(|key| ravi.press(key).unwrap());
    ravi.write("input.plain", "chai").unwrap();
    save_screenshot(&ravi, "typed-dark");
    ravi.press("Get paid").unwrap();
    ravi.sees("₹12.50").unwrap();
    save_screenshot(&ravi, "code-dark");

    // Use a screenshot of the QR code in place of a camera.
    let code = fixture.dir.path().join("code.png");
    ravi.picture(Some(".code"), &code).unwrap();
    asha.press("Pay somebody").unwrap();
    save_screenshot(&asha, "pay");
    asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
    asha.sees("chai").unwrap();
    save_screenshot(&asha, "confirm");
    asha.press("Pay ₹12.50").unwrap();
    ravi.sees("from").unwrap();
    save_screenshot(&ravi, "received-dark");
    asha.sees("●").unwrap();
    save_screenshot(&asha, "paid");

    // Both wallets show the payment as settled (three filled dots).
    for window in [&asha, &ravi] {
        window.sees("●●●").unwrap();
    }
    asha.press("Done").unwrap();
    asha.press("All payments").unwrap();
    asha.sees("chai").unwrap();
    save_screenshot(&asha, "history");
    asha.write("input", "rent").unwrap();
    asha.sees("No payment matches").unwrap();
    asha.press("Back").unwrap();
    ravi.press("Next customer").unwrap();
    ravi.press("All payments").unwrap();
    ravi.write("input", "12.5").unwrap();
    ravi.sees("₹12.50 received").unwrap();
    save_screenshot(&ravi, "takings-dark");
    ravi.press("chai").unwrap();
    ravi.sees("Give it back").unwrap();
    save_screenshot(&ravi, "detail-dark");
    asha.press("until").unwrap();
    asha.write("input", "1500").unwrap();
    asha.press("Ask your bank").unwrap();
    asha.sees("You asked for ₹1,500").unwrap();
    save_screenshot(&asha, "limit");
    asha.press("Back").unwrap();
    asha.press("हिन्दी").unwrap();
    asha.sees("पैसे लें").unwrap();
    save_screenshot(&asha, "home-hindi");
}

#[test]
#[ignore = "browser: needs chromium"]
fn printed_qr_code_accepts_repeated_payments() {
    let fixture = Fixture::start();
    let driver = Driver::start().unwrap();
    let [asha, ravi] = [0, 1].map(|device| fixture.open(&driver, device, false));
    crate::set_midday_zone(&ravi);
    ravi.sees("₹1,000").unwrap();
    ravi.write("input.plain", "Ravi's Tea").unwrap();
    ravi.press("Get paid").unwrap();
    ravi.press("Make a code for the wall").unwrap();
    ravi.sees("Scan, type the amount, pay.").unwrap();
    save_screenshot(&ravi, "poster");
    let code = fixture.dir.path().join("poster.png");
    ravi.picture(Some(".code"), &code).unwrap();
    ravi.press("Back").unwrap();
    for (sum, today) in [("7", "today ₹7"), ("8.5", "today ₹15.50")] {
        asha.press("Pay somebody").unwrap();
        asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
        asha.sees("How much").unwrap();
        asha.write("input", sum).unwrap();
        asha.press("Pay ₹").unwrap();
        asha.sees("●").unwrap();
        asha.press("Done").unwrap();
        ravi.sees(today).unwrap();
    }
}

#[test]
fn wallet_link_is_single_use_and_api_requires_login() {
    let fixture = Fixture::start();
    let client = fixture.devices[0].client();
    let opened: Value = client.post("/v1/page", &json!({})).unwrap();
    let (base, code) = opened["url"].as_str().unwrap().split_once("/#").unwrap();
    let agent = hundi_kit::http::agent();
    let enter = |host: &str| {
        let request = agent.post(format!("{base}/v1/page/session")).header("host", host);
        request.send_json(json!({ "code": code })).unwrap().status().as_u16()
    };
    assert_eq!(["example.org", "127.0.0.1", "127.0.0.1"].map(enter), [403, 200, 401]);
    let page = agent.get(base).call().unwrap();
    let policy = page.headers()["content-security-policy"].to_str().unwrap();
    assert!(policy.starts_with("default-src 'none'"), "{policy}");
    assert_eq!(agent.get(format!("{base}/v1/balance")).call().unwrap().status().as_u16(), 401);
    let refused = Client::post::<Value>(client, "/v1/requests", &json!({ "amount_mimor": 5 }));
    let Err(ClientError::Refused { detail, .. }) = refused else { panic!("{refused:?}") };
    assert!(detail.contains("amount_mimor"), "{detail}");
}

/// Clicks a button with JavaScript, because WebDriver miscalculates positions inside a scaled
/// iframe.
fn tap(window: &Window<'_>, within: &str, what: &str) {
    let what = json!(what);
    let script = format!(
        "const is_it = (text) => text === {what} || {what}.length > 1 && text.includes({what});
        const button = [...{within}.querySelectorAll('button:enabled')].find((it) => is_it(it.textContent.trim()));
        button?.click();
        return Boolean(button)"
    );
    window.until(|| Ok(window.run(&script)? == true), &what.to_string()).unwrap();
}

/// Asserts that the whole demo page fits on a screen of this size.
fn assert_fits_screen(window: &Window<'_>, (width, height): (u32, u32)) {
    let script = format!(
        "const is_outside = (it) => {{
            const {{ left, top, right, bottom }} = it.getBoundingClientRect();
            return left < 0 || top < 0 || right > {width} || bottom > {height};
        }};
        return [...document.querySelectorAll('li, #bank, #road, #courier, .phone')].filter(is_outside).map((it) => it.outerHTML)"
    );
    assert_eq!(window.run(&script).unwrap(), json!([]));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "quick: needs chromium"]
async fn demo_pays_offline_and_detects_double_spend() {
    let table = Table::lay().await.unwrap();
    let url = table.url();
    let serving = tokio::spawn(table.serve());
    let played = tokio::task::spawn_blocking(move || {
        let driver = Driver::start().unwrap();
        let [small, large] = [(1_280, 720), (1_920, 1_080)];
        let window = driver.open(small, false).unwrap();
        window.go(&url).unwrap();
        let at = |frame: Option<usize>| {
            window.enter(None).unwrap();
            window.enter(frame).unwrap();
        };
        // Toggles the bank or the connection between the two villages, and waits until the demo
        // stops showing "…" for the change in progress.
        let flip = |switch: &str| {
            at(None);
            window.run(&format!("document.getElementById('{switch}').click()")).unwrap();
            let is_done = "return document.getElementById('said').textContent === ''";
            window.until(|| Ok(window.run(is_done)? == true), switch).unwrap();
        };
        // Waits until at least `number` phones are shown and none of their iframes is being
        // replaced.
        let phones = |number: u64| {
            let look = "const now = [...document.querySelectorAll('iframe')];
                const is_same = now.every((it, at) => it === window.seen?.[at]);
                window.seen = now;
                return is_same ? now.length : 0";
            let all = || Ok(window.run(look)?.as_u64() >= Some(number));
            window.until(all, "all phones").unwrap();
        };
        let tap_here = |what: &str| tap(&window, "document", what);
        let scan = |phone: Option<usize>, shop: &str| {
            at(None);
            tap(&window, &format!("document.querySelectorAll('.phone')[{}]", phone.unwrap()), shop);
            at(phone);
        };
        // Iframe indices, in page order.
        let [ravi, saraswati, meena, copy] = [0, 1, 2, 3].map(Some);
        let ask = |shop, sum: &[&str]| {
            at(shop);
            sum.iter().for_each(|key| tap_here(key));
            tap_here("Get paid");
            window.sees("Hold this").unwrap();
        };
        phones(3);
        for (phone, limit) in [(ravi, "₹0"), (saraswati, "₹1,000"), (meena, "₹1,000")] {
            at(phone);
            window.sees(&format!("{limit} until")).unwrap();
            window.has_name().unwrap();
        }
        at(None);
        assert_fits_screen(&window, small);

        flip("bank");
        ask(ravi, &["1", "0"]);
        scan(saraswati, "Scan Ravi's Tea");
        window.sees("Ravi's Tea").unwrap();
        tap_here("Pay ₹10");
        at(ravi);
        window.sees("from Saraswati").unwrap();
        // Meena's phone may already be relaying the payment, so accept a status indicator with
        // either one or two filled dots.
        let marks = ["●○○", "●●○"];
        let is_received = || window.text().map(|text| marks.iter().any(|it| text.contains(it)));
        window.until(is_received, "a payment that the bank has not heard of").unwrap();
        at(saraswati);
        window.sees("You can go").unwrap();
        at(None);
        let ticked = |steps: u64| {
            let count = "return document.querySelectorAll('li.done').length";
            window.until(|| Ok(window.run(count)? == steps), "steps that are ticked").unwrap();
        };
        ticked(2);
        save_screenshot(&window, "table");

        // Ravi has no money of his own, and pays his supplier with that sale.
        ask(meena, &["1", "0"]);
        at(ravi);
        tap_here("Next customer");
        window.sees("₹10 until").unwrap();
        tap_here("Pay somebody");
        scan(ravi, "Scan Meena's Fruit");
        tap_here("Pay ₹10");
        tap_here("Done");
        at(meena);
        window.sees("from Ravi's Tea").unwrap();
        at(None);
        ticked(3);
        save_screenshot(&window, "table-supplier");
        flip("bank");
        at(meena);
        window.sees("●●●").unwrap();
        tap_here("Next customer");
        at(saraswati);
        tap_here("Done");
        at(None);
        window.sees("Payments settled: 2").unwrap();

        // Double-spend in two disconnected villages. Meena's phone then carries the payment from
        // the village without a bank to the bank.
        flip("road");
        ticked(5);
        let is_saved = "return fetch('/state').then((it) => it.json()).then((it) => it.story.done)";
        window.until(|| Ok(window.run(is_saved)? == 5), "the saved story").unwrap();
        window.go(&url).unwrap();
        phones(3);
        ticked(5);
        window.run("document.querySelectorAll('.copy')[1].click()").unwrap();
        phones(4);
        at(copy);
        window.sees("Get paid").unwrap();
        ask(meena, &["7"]);
        scan(copy, "Scan Meena's Fruit");
        tap_here("Pay ₹7");
        at(meena);
        window.sees("from Saraswati").unwrap();
        tap_here("Next customer");
        at(None);
        window.sees("Box: 1 to carry").unwrap();
        save_screenshot(&window, "table-box");
        ask(ravi, &["8"]);
        scan(saraswati, "Scan Ravi's Tea");
        tap_here("Pay ₹8");
        at(ravi);
        window.sees("from Saraswati").unwrap();
        at(None);
        save_screenshot(&window, "table-cheat");
        tap_here("Send Meena to the bank");
        let place = "return fetch('/state').then((it) => it.json()).then((it) => it.courier)";
        window.until(|| Ok(window.run(place)? != "home"), "Meena's departure").unwrap();
        window.go(&url).unwrap();
        window.sees("Saraswati promised the same money twice").unwrap();
        ticked(8);
        window.sees("Both shops are paid").unwrap();
        window.sees("Payments settled: 4").unwrap();
        window.sees("Box: empty").unwrap();
        flip("road");
        save_screenshot(&window, "table-caught");
        assert_fits_screen(&window, small);
        drop(window);
        let window = driver.open(large, false).unwrap();
        window.go(&url).unwrap();
        window.sees("Copy 1 of Saraswati").unwrap();
        window.sees("Saraswati promised the same money twice").unwrap();
        assert_fits_screen(&window, large);
    });
    played.await.unwrap();
    serving.abort();
}

#[test]
#[ignore = "browser: needs chromium"]
fn network_page_shows_route_of_payment_and_opens_wallet() {
    let (dir, _built) = (tempfile::tempdir().unwrap(), Binaries::find().unwrap());
    let mut up = std::process::Command::new(env!("CARGO_BIN_EXE_hundi-judges"));
    up.args([
        "up",
        "--json",
        "--exit-with-parent",
        "--phones",
        "5",
        "--villages",
        "2",
        "--boxes",
        "1",
    ]);
    let mut up = Program::start(up.env("TMPDIR", dir.path())).unwrap();
    let ready: Value = serde_json::from_str(&up.next_line().unwrap()).unwrap();
    let control = |args: &[&str]| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_hundi-judges"));
        assert!(command.args(args).env("TMPDIR", dir.path()).output().unwrap().status.success());
    };
    control(&["offline", "village-1"]);

    let driver = Driver::start().unwrap();
    let window = driver.open((1_280, 720), false).unwrap();
    window.go(ready["page"].as_str().unwrap()).unwrap();
    window.sees("box-1").unwrap();
    window.write("#pay [name=amount]", "12.50").unwrap();
    window.run("document.getElementById('pay').requestSubmit()").unwrap();
    window.sees("asha → ravi → bank-1").unwrap();
    window.sees("settled").unwrap();
    window.run("document.querySelector('[data-node=ravi]').click()").unwrap();
    save_screenshot(&window, "network");
    window.press("Open wallet").unwrap();
    window.until(|| Ok(window.run("return frames.length")? == 1), "a wallet").unwrap();
    window.enter(Some(0)).unwrap();
    window.sees("₹1,000 until").unwrap();
    control(&["down"]);
    assert!(up.child.wait().unwrap().success());
}
