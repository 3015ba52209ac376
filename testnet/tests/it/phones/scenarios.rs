//! Wallet scenarios: a payment split over several spending grants, the daily summary, money
//! requests, the passkey lock, logging in a laptop, and the install prompt on iOS.

use super::{copy_codes, paste, pay, request_payment, save_screenshot, wait_until_cached};
use crate::accessibility::AxeChecker;
use crate::back_office::click_link;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::camera::film;
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

/// Enrols a customer who has ₹50: two offline grants of ₹20, and ₹10 in the account.
fn enrol_with_50_rupees<'d>(bank: &Counter, driver: &'d Driver, name: &str) -> Window<'d> {
    let invitation = json!({ "name": name, "limit_minor": 4_000, "fund_minor": 5_000 });
    let invited: Value = bank.client().post("/v1/invitations", &invitation).unwrap();
    let phone = driver.open(PHONE, false).unwrap();
    phone.go(invited["url"].as_str().unwrap()).unwrap();
    bank.confirm(&phone, |_| ()).unwrap();
    phone.sees("You have ₹50 offline ₹40 until").unwrap();
    phone
}

/// Presses a share button, and returns the MIME type and width of the shared image.
fn share_image(phone: &Window<'_>, button: &str) -> Value {
    let take = "window.shared = null; navigator.canShare = () => true;
        navigator.share = async ({ files: [file] }) => { window.shared = [file.type, (await createImageBitmap(file)).width]; }";
    phone.run(take).unwrap();
    phone.press(button).unwrap();
    phone.until(|| Ok(!phone.run("return window.shared")?.is_null()), "a file").unwrap();
    phone.run("return window.shared").unwrap()
}

fn reload(phone: &Window<'_>) {
    phone.run("document.body.replaceChildren(); location.reload()").unwrap();
}

/// Both wallets are reloaded between steps, to check that their state persists.
#[test]
#[ignore = "browser: needs chromium, page"]
fn shop_partly_refunds_payment_split_across_several_qr_codes() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    crate::set_midday_zone(&ravi);
    let asha = enrol_with_50_rupees(&bank, &driver, "Asha");
    [&ravi, &asha].into_iter().for_each(wait_until_cached);
    bank.close().unwrap();
    asha.sees("No network. Last known balance ₹50 offline ₹40").unwrap();
    let code = bank.dir().join("code.png");
    request_payment(&ravi, "30", "rice", &code);
    reload(&ravi);
    ravi.sees("No network: when they have paid, scan their screen").unwrap();
    pay(&asha, &code, "Pay ₹30");
    asha.sees("Sent. Do not pay again").unwrap();
    reload(&asha);
    let codes = copy_codes(&asha);
    // The first QR code alone holds only part of the payment, so it is not accepted yet.
    ravi.press("Scan their screen").unwrap();
    paste(&ravi, codes.lines().next().unwrap());
    ravi.sees("1 of").unwrap();
    reload(&ravi);
    ravi.press("Scan their screen").unwrap();
    paste(&ravi, &codes);
    ravi.sees("₹30 from Asha").unwrap();
    ravi.press("Show them a receipt").unwrap();
    let receipt = copy_codes(&ravi);
    asha.press("Done").unwrap();
    asha.press("− ₹30").unwrap();
    asha.press("Scan their receipt").unwrap();
    paste(&asha, &receipt);
    asha.sees("Accepted by Ravi's Tea").unwrap();
    save_screenshot(&asha, "accepted");
    assert_eq!(share_image(&asha, "Share a receipt"), json!(["image/png", 720]));
    asha.press("Done").unwrap();
    asha.sees("balance ₹20 offline ₹10").unwrap();

    // After syncing with the bank, both wallets list the multi-part payment as one row, and its
    // refund as another.
    bank.reopen().unwrap();
    asha.sees("You have ₹20").unwrap();
    ravi.press("Done").unwrap();
    ravi.sees("You have ₹5,030").unwrap();
    ravi.press("rice").unwrap();
    ravi.press("Give it back").unwrap();
    ravi.run("const sum = document.querySelector('input'); sum.value = '25'; sum.dispatchEvent(new Event('input'))").unwrap();
    ravi.press("Give ₹25 back").unwrap();
    ravi.sees("●●●").unwrap();
    ravi.press("Done").unwrap();
    ravi.press("today ₹5").unwrap();
    ravi.sees("Sales: 1 · Returned: 1").unwrap();
    save_screenshot(&ravi, "evening");
    assert_eq!(share_image(&ravi, "Share the day"), json!(["image/png", 720]));
    asha.sees("You have ₹45").unwrap();
    for phone in [&ravi, &asha] {
        phone.press("All payments").unwrap();
        let rows = "return [...document.querySelectorAll('.list .much')].map((it) => it.textContent.slice(2)).sort()";
        phone.until(|| Ok(phone.run(rows)? == json!(["₹25", "₹30"])), "two rows").unwrap();
    }
}

/// Sends a money request from this phone's owner to `account`, through the customer API.
fn request_money(phone: &Window<'_>, account: &Value, minor: u64) {
    let order = json!({ "from": account, "amount_minor": minor, "memo": "bus" });
    let script = format!(
        "return import('/page/online.js').then((it) => it.atCounter('/v1/requests', {order}, 'ask-{minor}'))"
    );
    phone.run(&script).unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn money_requests_can_be_declined_or_paid_then_refunded() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let ravi = bank.welcome(&driver, "Ravi", false).unwrap();
    crate::set_midday_zone(&ravi);
    let asha = enrol_with_50_rupees(&bank, &driver, "Asha");
    let own = "return import('/page/device.js').then((it) => it.ask('/v1/account', {}))";
    let account = asha.run(own).unwrap()["account"].clone();
    request_money(&ravi, &account, 9_900);
    asha.sees("Ravi asks for ₹99").unwrap();
    asha.press("No").unwrap();
    asha.until(|| Ok(!asha.text()?.contains("asks for")), "no card").unwrap();

    // Request more than the account holds outside the offline limit.
    request_money(&ravi, &account, 4_500);
    asha.sees("Ravi asks for ₹45").unwrap();
    save_screenshot(&asha, "asked");
    asha.run("document.querySelector('.card .do').click()").unwrap();
    asha.press("Pay ₹45").unwrap();
    asha.sees("●●●").unwrap();
    asha.press("Done").unwrap();
    asha.sees("You have ₹5 ").unwrap();
    assert!(!asha.text().unwrap().contains("asks for"));
    ravi.sees("today ₹45").unwrap();

    // An online payment is also refunded online.
    ravi.press("+ ₹45").unwrap();
    ravi.press("Give it back").unwrap();
    ravi.press("Give ₹45 back").unwrap();
    ravi.press("Done").unwrap();
    ravi.sees("today ₹0").unwrap();
    asha.sees("You have ₹50").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page, axe"]
fn large_payments_and_laptop_login_require_unlocking_wallet() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    // WebAuthn needs a host name, not an IP address.
    let address = format!("http://localhost:{}", bank.people().unwrap().port());
    bank.set(&format!("people_url = {address:?}")).unwrap();
    let seen = bank.dir().join("seen.y4m");
    film(&seen, &[]).unwrap();
    let [ravi, asha] = ["Ravi's Tea", "Asha"].map(|name| {
        let phone = driver.open_with(PHONE, false, Some(&seen)).unwrap();
        bank.invite(&phone, name).unwrap();
        bank.join(&phone, |_| ()).unwrap();
        phone
    });
    asha.own_passkeys().unwrap();
    asha.press("until").unwrap();
    asha.press("Lock").unwrap();
    asha.write("input", "100").unwrap();
    asha.press("Set the lock").unwrap();
    asha.sees("Your money").unwrap();
    asha.press("Back").unwrap();
    let set_unlock_result = |is_owners: bool| {
        let get = "delete navigator.credentials.get";
        let refuse = "navigator.credentials.get = () => Promise.reject(new DOMException('', 'NotAllowedError'))";
        asha.run(if is_owners { get } else { refuse }).unwrap();
    };

    let laptop = driver.open((1280, 800), false).unwrap();
    laptop.go(&format!("{address}/counter")).unwrap();
    click_link(&laptop, "Log in with your wallet");
    let code = bank.dir().join("code.png");
    laptop.picture(Some(".login-code"), &code).unwrap();
    // A login QR code in an image file is refused, because anybody could have sent it.
    asha.press("Pay somebody").unwrap();
    asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
    asha.sees("Only scan it from your own computer").unwrap();
    asha.press("Back").unwrap();
    let read = "const [picture] = document.getElementsByClassName('login-code');
        const canvas = new OffscreenCanvas(400, 400).getContext('2d'), scale = 400 / picture.viewBox.baseVal.width;
        Object.assign(canvas, { fillStyle: 'white' }).fillRect(0, 0, 400, 400);
        canvas.scale(scale, scale);
        Object.assign(canvas, { fillStyle: 'black' }).fill(new Path2D(picture.firstChild.getAttribute('d')));
        return import('/page/scan.js').then((it) => it.loadDecoder()).then((it) => it.decodePixels(canvas.getImageData(0, 0, 400, 400)))";
    film(&seen, &[laptop.run(read).unwrap().as_str().unwrap()]).unwrap();
    set_unlock_result(false);
    asha.press("Pay somebody").unwrap();
    asha.press("It is mine").unwrap();
    asha.sees("The lock did not open").unwrap();
    save_screenshot(&asha, "laptop");
    let axe = AxeChecker::new();
    axe.assert_accessible(&laptop, "the code of a login");
    axe.assert_accessible(&asha, "logging a laptop in");
    set_unlock_result(true);
    asha.press("It is mine").unwrap();
    asha.press("Done").unwrap();
    laptop.sees("You can pay online").unwrap();
    laptop.sees("Asha").unwrap();
    // A second customer cannot reuse the login code.
    ravi.press("Pay somebody").unwrap();
    ravi.press("It is mine").unwrap();
    ravi.sees("This code was used").unwrap();
    ravi.press("No").unwrap();
    film(&seen, &[]).unwrap();

    // The wallet stores no session token for the customer portal, so every visit requires unlocking
    // it with the passkey.
    for button in ["until", "Your account", "Open it at your bank"] {
        asha.press(button).unwrap();
    }
    asha.sees("You can pay online").unwrap();
    asha.run("document.querySelector('a.back').click()").unwrap();
    asha.sees("₹1,000 until").unwrap();
    assert_eq!(asha.run("return localStorage.getItem('counter.token')").unwrap(), Value::Null);

    bank.close().unwrap();
    set_unlock_result(false);
    request_payment(&ravi, "100.01", "rice", &code);
    pay(&asha, &code, "Pay ₹100.01");
    asha.sees("The lock did not open").unwrap();
    set_unlock_result(true);
    asha.press("Pay ₹100.01").unwrap();
    asha.press("Done").unwrap();
    ravi.press("Cancel").unwrap();
    set_unlock_result(false);
    request_payment(&ravi, "100", "rice", &code);
    pay(&asha, &code, "Pay ₹100");
    asha.sees("Sent. Do not pay again").unwrap();
}

/// A phone can choose the login QR code that it approves, but cannot use that to create a more
/// privileged kind of session token.
#[test]
#[ignore = "browser: needs chromium, page"]
fn qr_login_cannot_create_more_privileged_token() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let asha = bank.welcome(&driver, "Asha", false).unwrap();
    for (token, status) in [("owner-chosen", 401), ("scanned-chosen", 200)] {
        let code = blake3::hash(token.as_bytes());
        let script = format!(
            "return import('/page/device.js').then((it) => it.ask('/v1/account/login', {{ about: 'HUNDI-LOGIN:{code}' }}))
                .then(() => fetch('/v1/me', {{ headers: {{ authorization: 'Bearer {token}' }} }})).then((it) => it.status)"
        );
        assert_eq!(asha.run(&script).unwrap(), status, "{token}");
    }
    // A login code opened as a link is refused.
    let page = asha.run("return location.origin").unwrap();
    asha.go(&format!("{}/#HUNDI-LOGIN:00", page.as_str().unwrap())).unwrap();
    asha.sees("Only scan it from your own computer").unwrap();

    // In an iPhone browser tab, the wallet asks to be added to the home screen before it creates a
    // key.
    let iphone = driver.open(PHONE, true).unwrap();
    let source = "navigator.standalone = false";
    iphone.command("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": source })).unwrap();
    bank.invite(&iphone, "Meera").unwrap();
    iphone.sees("First put this page on your home screen").unwrap();
    save_screenshot(&iphone, "iphone-dark");
}
