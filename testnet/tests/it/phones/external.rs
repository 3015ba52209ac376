//! External payments in the wallet, against the sandbox's simulated providers.

use super::{paste, save_screenshot, wait_until_cached};
use hundi_kit::wait::until;
use hundi_kit::{Node, Program};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::PHONE;
use hundi_testnet::town::paths::{self, Binaries};
use serde_json::json;
use std::fs::File;
use std::process::Command;

/// A reusable payment QR code for Pix, Brazil's instant payment system.
const PIX: &str = "00020126580014br.gov.bcb.pix0136123e4567-e12b-12d1-a456-4266554400005204000053039865802BR5913Fulano de Tal6008BRASILIA62070503***63041D3D";
/// Script that delivers the next payment to the bank, and then leaves it unanswered on the device.
pub(super) const LOSE_REPLY: &str = "const post = Worker.prototype.postMessage; \
    Worker.prototype.postMessage = function (message) { \
      if (!message.body?.key) return post.call(this, message); \
      const unanswered = { id: -2, path: '/v1/wallet/import', body: { submissions: [message.body] } }; \
      this.addEventListener('message', ({ data }) => { \
        if (data.id === -1) post.call(this, unanswered); \
        window.isLost ||= data.id === -2; \
      }); \
      post.call(this, { ...message, id: -1 }); \
    }";
/// Script that keeps the page from reading the payment lists, which would otherwise resolve the
/// lost request before the customer retries it.
const HIDE_LISTS: &str = "{ const post = Worker.prototype.postMessage; \
    Worker.prototype.postMessage = function (message) { \
      const isRefresh = message.path === '/v1/wallet/refresh' && !window.readsLists; \
      if (isRefresh) message.body = { only: 'account' }; \
      if (!message.body?.path?.startsWith('/v1/external-payments?')) post.call(this, message); \
    } }";

fn scan(phone: &Window<'_>, code: &str) {
    phone.sees("paste a link").unwrap();
    paste(phone, code);
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_deposits_retries_withdrawal_safely_and_pays_by_upi() {
    let (dir, gateway) = (tempfile::tempdir().unwrap(), Binaries::find().unwrap().gateway);
    let log = dir.path().join("sandbox.log");
    let mut command = Command::new(&gateway);
    command.args(["sandbox", "--public", "127.0.0.1:0", "--page"]).arg(paths::page().unwrap());
    command.env("TMPDIR", dir.path()).stderr(File::create(&log).unwrap());
    let _sandbox = Program::start(&mut command).unwrap();
    let instructions = || std::fs::read_to_string(&log).unwrap();
    until("the sandbox's instructions", || instructions().contains("Text messages"));
    let after = |label| {
        let text = instructions();
        text.lines().find_map(|it| it.split_once(label)).unwrap().1.trim().to_owned()
    };
    let driver = Driver::start().unwrap();
    let phone = driver.open(PHONE, false).unwrap();
    phone.go(&after("Her wallet")).unwrap();
    phone.press("Join").unwrap();
    phone.sees("Read this to your bank").unwrap();
    let digits = phone.run("return document.querySelector('.digits').textContent").unwrap();
    let bank = Node::new(&gateway, after("HUNDI_GATEWAY_DIR="));
    bank.run(&["confirm", digits.as_str().unwrap()]).unwrap();
    wait_until_cached(&phone);
    // The till has room for one card, and first offers a recovery code.
    phone.sees("Make a recovery code").unwrap();
    phone.press("Later").unwrap();

    // The provider's redirect passes through the service worker, and reopens the deposit.
    phone.press("Add money").unwrap();
    phone.write("[name=amount]", "1000").unwrap();
    phone.press("Continue").unwrap();
    phone.sees("1,014").unwrap();
    phone.press("Open payment page").unwrap();
    // Ignore script errors, because navigation can unload the document mid-script.
    let reaches = |text| phone.until(|| Ok(phone.text().is_ok_and(|it| it.contains(text))), text);
    reaches("Paying as").unwrap();
    phone.press("Pay").unwrap();
    reaches("In your account").unwrap();
    assert_eq!(phone.run("return location.search").unwrap(), "");
    phone.press("Done").unwrap();
    phone.sees("51,000").unwrap();

    // A withdrawal whose response is lost is retried after a reload, and charged once.
    phone.press("Withdraw").unwrap();
    phone.write("[name=bank]", "Access").unwrap();
    phone.write("[name=number]", "0690000031").unwrap();
    phone.write("[name=amount]", "500").unwrap();
    phone.press("Continue").unwrap();
    phone.sees("This name was checked by their bank").unwrap();
    assert_eq!(phone.run("return document.querySelector('.tick input').checked").unwrap(), false);
    save_screenshot(&phone, "withdrawal");
    phone.run(HIDE_LISTS).unwrap();
    phone.run(LOSE_REPLY).unwrap();
    phone.press("510.75").unwrap();
    phone.until(|| Ok(phone.run("return window.isLost")? == true), "a lost reply").unwrap();
    phone
        .command("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": HIDE_LISTS }))
        .unwrap();
    phone.reload().unwrap();
    phone.press("Ask again").unwrap();
    phone.run("window.readsLists = true").unwrap();
    phone.sees("●●● Paid").unwrap();
    phone.press("Done").unwrap();
    phone.sees("50,489.25").unwrap();
    let text = phone.text().unwrap();
    assert!(text.matches("510.75").count() == 1 && !text.contains("External payments"), "{text}");

    // No provider supports Pix. A UPI link is paid with a currency conversion.
    phone.press("Pay somebody").unwrap();
    scan(&phone, PIX);
    phone.sees("This is a Pix code").unwrap();
    phone.sees("Your bank cannot pay it").unwrap();
    phone.press("Scan another code").unwrap();
    scan(&phone, "upi://pay?pa=chai@bank&pn=%3Cb%3EChai&am=20&tr=B1");
    phone.sees("1 NGN =").unwrap();
    phone.sees("<b>Chai").unwrap();
    phone.sees("This name comes from the code").unwrap();
    // An exchange quote expires after a minute and is replaced, so keep confirming until the
    // payment succeeds.
    let is_paid = || {
        phone.run("document.querySelector('.sign')?.click()")?;
        Ok(phone.text()?.contains("●●● Paid"))
    };
    phone.until(is_paid, "a paid code").unwrap();
    phone.press("Done").unwrap();

    // The link was a bill, so a second payment needs an explicit choice.
    phone.press("Pay somebody").unwrap();
    scan(&phone, "upi://pay?pa=chai@bank&am=20.00&tr=B1");
    phone.sees("You paid this code on").unwrap();
    phone.press("Pay again").unwrap();
    phone.sees("This would be another one").unwrap();
    phone.until(is_paid, "a code paid again").unwrap();
    phone.press("Done").unwrap();

    // A typed UPI ID is also paid with a currency conversion.
    phone.press("Pay somebody").unwrap();
    phone.press("To a number").unwrap();
    phone.sees("UPI ID").unwrap();
    phone.write("[name=who]", " 9876543210@ybl\u{e007}").unwrap();
    phone.write("[name=amount]", "25").unwrap();
    phone.press("Continue").unwrap();
    phone.sees("1 NGN =").unwrap();
    save_screenshot(&phone, "upi-id");
    phone.until(is_paid, "a paid UPI ID").unwrap();
    phone.sees("9876543210@ybl").unwrap();
}
