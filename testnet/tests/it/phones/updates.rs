//! Tests wallet updates. A new version takes effect at the next page load, never while the wallet
//! is in use.
//!
//! No test loads a page while one service worker is replacing another: under WebDriver, Chromium
//! may never finish such a load.

use super::{edit_page_file, wait_until_cached};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::Counter;
use hundi_testnet::town::paths;
use hundi_testnet::town::world::copy_dir;
use serde_json::json;
use std::time::{Duration, Instant};

const HAS_WAITING_WORKER: &str =
    "return navigator.serviceWorker.getRegistration().then((it) => Boolean(it.waiting))";
/// How long to wait for the old service worker to exit before stopping it by force.
const IDLE: Duration = Duration::from_secs(5);

/// Deploys a wallet version whose button reads "Pay someone", and waits until the phone has
/// downloaded it.
fn fetch_next(bank: &mut Counter, phone: &Window<'_>) {
    wait_until_cached(phone);
    let page = bank.dir().join("next");
    copy_dir(&paths::page().unwrap(), &page).unwrap();
    edit_page_file(&page.join("words/en.json"), |it| it.replace("Pay somebody", "Pay someone"));
    bank.serve(&page).unwrap();
    download_update(phone);
    assert!(phone.text().unwrap().contains("Pay somebody"), "it changes under somebody's hands");
}

fn download_update(phone: &Window<'_>) {
    let found = "return navigator.serviceWorker.getRegistration().then((it) => it.update()).then(() => true, () => false)";
    phone.until(|| Ok(phone.run(found)? == true), "the page's next version").unwrap();
    phone.until(|| Ok(phone.run(HAS_WAITING_WORKER)? == true), "a version that waits").unwrap();
}

/// Downloads the version that the bank serves, and opens the wallet again to activate it.
pub(crate) fn install_and_reload(phone: &Window<'_>) {
    download_update(phone);
    phone.run("document.body.replaceChildren(); location.reload()").unwrap();
    phone.sees("Pay somebody").unwrap();
    wait_for_activation(phone);
    let is_running = "return import('/page/device.js').then((it) => it.ask('/v1/version')).then(() => true, () => false)";
    phone.until(|| Ok(phone.run(is_running).is_ok_and(|it| it == true)), "the update").unwrap();
}

/// Waits until the new service worker is active. A badly timed request keeps the old one running,
/// and under WebDriver the browser never stops an idle worker, so this stops it after `IDLE`.
fn wait_for_activation(phone: &Window<'_>) {
    let mut since = Instant::now();
    let is_done = || {
        let waits = phone.run(HAS_WAITING_WORKER).ok().and_then(|it| it.as_bool());
        if waits == Some(true) && since.elapsed() > IDLE {
            phone.command("ServiceWorker.enable", &json!({}))?;
            phone.command("ServiceWorker.stopAllWorkers", &json!({}))?;
            since = Instant::now();
        }
        Ok(waits == Some(false))
    };
    phone.until(is_done, "the next keeper").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_update_activates_on_next_page_load_even_offline() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    fetch_next(&mut bank, &ravi);
    bank.close().unwrap();
    ravi.run("document.body.replaceChildren(); location.reload()").unwrap();
    ravi.sees("₹1,000 until").unwrap();
    wait_for_activation(&ravi);
    ravi.sees("Pay someone").unwrap();
    ravi.sees("₹1,000 until").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_update_keeps_scanned_payment_link_on_screen() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    ravi.run("location.hash = 'scanned'").unwrap();
    ravi.sees("This is not a request for money").unwrap();
    fetch_next(&mut bank, &ravi);
    // Activate the new version, as another tab would.
    let begin = "navigation.onnavigate = () => { window.isLeft = true; };
        navigator.serviceWorker.oncontrollerchange = () => { window.stays = !window.isLeft; };
        return navigator.serviceWorker.getRegistration().then((it) => it.waiting.postMessage('begin'))";
    ravi.run(begin).unwrap();
    wait_for_activation(&ravi);
    ravi.until(|| Ok(ravi.run("return window.stays")? == true), "a page that stays").unwrap();
    ravi.sees("This is not a request for money").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_never_caches_files_from_different_releases_together() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    wait_until_cached(&ravi);
    // Simulate a service worker and wallet files that come from gateways of different versions.
    let page = bank.dir().join("mixed");
    copy_dir(&paths::page().unwrap(), &page).unwrap();
    let worker = std::fs::read_to_string(page.join("keeper.js")).unwrap();
    let worker = worker.replace(r#""THE SET""#, r#"{ ..."THE SET", version: "other" }"#);
    std::fs::write(page.join("keeper.js"), worker).unwrap();
    bank.serve(&page).unwrap();
    let update = "return navigator.serviceWorker.getRegistration().then((it) => it.update())
        .then(({ installing }) => new Promise((done) => { installing.onstatechange = () => done(installing.state); })).catch(() => null)";
    ravi.until(|| Ok(ravi.run(update)? == "redundant"), "a failed installation").unwrap();
    let cached =
        "return caches.open('hundi-other').then((it) => it.keys()).then((it) => it.length)";
    assert_eq!(ravi.run(cached).unwrap(), 0);

    // Screens that were never opened are available offline.
    bank.close().unwrap();
    ravi.run("document.body.replaceChildren(); location.reload()").unwrap();
    ravi.sees("until").unwrap();
    let load = "return import('/page/lazy.js').then((it) => it.loadFeature('statements')).then((it) => typeof it.Statements)";
    assert_eq!(ravi.run(load).unwrap(), "function");
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn earlier_pages_unanswered_payment_and_receipts_move_to_the_device() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [ravi, asha] = ["Ravi", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    let poster =
        "return import('/page/device.js').then((it) => it.ask('/v1/requests', { standing: true }))";
    let poster = ravi.run(poster).unwrap();
    // The bank has paid, but its response never reached the page.
    let script = format!(
        "const {{ uri, request }} = {poster};
        const row = {{ currency: 'INR', time: Math.floor(Date.now() / 1000), returned_minor: 0, kind: 'payment' }};
        const sent = {{ ...row, key: `${{request}}-1`, order: {{ to: uri, amount_minor: 70000 }}, request, name: 'Ravi', amount_minor: 70000, direction: 'out', state: 'signed' }};
        return import('/page/online.js').then((it) => it.atCounter('/v1/payments', sent.order, sent.key)).then(() => {{
          localStorage.online = JSON.stringify([sent]);
          localStorage['scanned-receipts'] = JSON.stringify([{{ ...row, ref: 'ab'.repeat(16), name: 'Meena', amount_minor: 4200, direction: 'in', state: 'settled' }}]);
        }})"
    );
    asha.run(&script).unwrap();
    asha.reload().unwrap();
    asha.sees("+ ₹42").unwrap();
    asha.press("Ask again").unwrap();
    asha.sees("They have it now").unwrap();
    asha.press("Done").unwrap();
    asha.sees("₹4,300").unwrap();
    let left = "return import('/page/wallet.js').then((it) => [localStorage.online ?? null, it.wallet.submissions, it.wallet.fromAccount.filter((it) => it.direction === 'out').length])";
    assert_eq!(asha.run(left).unwrap(), json!([null, [], 1]));
}
