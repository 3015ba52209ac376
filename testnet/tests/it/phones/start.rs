//! The start-up check. Chromium imitates each unsuitable browser.

use super::save_screenshot;
use hundi_testnet::harness::browser::Driver;
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

const CHROME: &str =
    "Mozilla/5.0 (Linux; Android 9; K) AppleWebKit/537.36 Chrome/108.0.0.0 Mobile Safari/537.36";
const IPHONE: &str = "Mozilla/5.0 (iPhone; CPU iPhone OS 15_7 like Mac OS X) AppleWebKit/605.1.15 Version/15.6 Safari/604.1";
const WEBVIEW: &str = "Mozilla/5.0 (Linux; Android 12; K; wv) AppleWebKit/537.36 Chrome/130.0.0.0 Mobile Safari/537.36";
const NO_FILES: &str = "delete StorageManager.prototype.getDirectory";

#[test]
#[ignore = "browser: needs chromium, page"]
fn unsuitable_browser_gets_specific_advice_and_keeps_invitation() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let invitation = json!({ "name": "Asha", "limit_minor": 100_000, "fund_minor": 500_000 });
    let invited: Value = bank.client().post("/v1/invitations", &invitation).unwrap();
    let (phone, url) = (driver.open(PHONE, false).unwrap(), invited["url"].as_str().unwrap());
    phone.go(url).unwrap();
    phone.sees("invites you").unwrap();
    let private = "StorageManager.prototype.getDirectory = () => Promise.reject(new DOMException('', 'SecurityError'))";
    let blocked = "Object.defineProperty(window, 'localStorage', { get() { throw new DOMException('', 'SecurityError'); } })";
    for (at, (agent, change, advice)) in [
        (CHROME, NO_FILES, "Update Chrome to version 109"),
        (IPHONE, "delete window.OffscreenCanvas", "Update iOS to version 16.4"),
        (IPHONE, "delete window.WebAssembly", "Lockdown Mode"),
        (IPHONE, private, "Open this page in an ordinary window"),
        (CHROME, blocked, "Allow cookies and site data"),
        (WEBVIEW, NO_FILES, "which cannot keep a wallet"),
        (WEBVIEW, "", "which may delete your wallet"),
        (CHROME, "", "Join to pay"),
    ]
    .into_iter()
    .enumerate()
    {
        phone.command("Emulation.setUserAgentOverride", &json!({ "userAgent": agent })).unwrap();
        // The earlier scripts stay installed, so each applies only to its own load.
        let source = format!("if (window.name === '{at}') {{ {change} }}");
        phone
            .command("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": source }))
            .unwrap();
        phone.run(&format!("window.name = '{at}'")).unwrap();
        phone.reload().unwrap();
        phone.sees(advice).unwrap();
        save_screenshot(&phone, &format!("start-{at}"));
        assert_eq!(phone.run("return location.href").unwrap(), url, "{advice}");
    }
    bank.join(&phone, |_| ()).unwrap();
    assert_eq!(phone.run("return location.hash").unwrap(), "");
}
