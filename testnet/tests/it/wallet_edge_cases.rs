//! Edge cases of the browser wallet, such as paying a CLI device, a cloned phone, full storage, a
//! wrong clock and an interrupted page load.

use crate::phones::feedback::MOCK_SPEECH;
use crate::phones::{
    copy_codes, copy_link, edit_page_file, paste, pay, request_payment, save_screenshot,
};
use hundi_kit::wait::until;
use hundi_kit::{Node, staff};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use hundi_testnet::town::paths;
use hundi_testnet::town::process::Process;
use hundi_testnet::town::responses::{Balance, History, Request};
use hundi_testnet::town::world::copy_dir;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// Starts a CLI device for the customer Sita, with a funded account and an offline limit.
fn start_cli_device(bank: &Counter) -> (Node, Process) {
    let terms = json!({ "limit_minor": 100_000, "show_name": true });
    let (device, process) = staff::add_device(bank.node(), bank.client(), "Sita", terms).unwrap();
    // Wait for the spending grants to reach the device over the mesh.
    let holds = || process.client().get::<Balance>("/v1/balance").unwrap().granted_minor > 0;
    until("Sita holds a limit", holds);
    (device, process)
}

#[test]
#[ignore = "quick: needs page"]
fn cli_account_shows_online_payment() {
    let bank = Counter::open().unwrap();
    let (sita, _daemon) = start_cli_device(&bank);
    let accounts: Value = bank.client().get("/v1/accounts").unwrap();
    let ravi = staff::open_account(bank.client(), "Ravi", 500).unwrap();
    let paid = json!({
        "kind": "transfer", "account": ravi, "to": accounts["accounts"][0]["account"],
        "amount_minor": 450, "reference": "0e".repeat(16),
    });
    let _paid: Value = bank.client().post("/v1/operations", &paid).unwrap();
    let ask = |at: &str| sita.command(&["account", at]).output().unwrap();
    let told = ask(&format!("http://{}/counter", bank.people().unwrap()));
    let text = String::from_utf8(told.stdout).unwrap();
    // The output also shows the money reserved for the offline limit.
    assert!(text.starts_with("Sita holds 4004.50 INR, and 1000.00 INR is set aside"), "{text}");
    assert!(text.lines().nth(1).unwrap().trim_start().starts_with("+4.50 INR"), "{text}");
    let other = ask("my bank");
    assert_eq!((other.status.code(), other.stdout.is_empty()), (Some(2), true));
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn browser_wallet_and_cli_pay_each_other() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let (device, sita) = start_cli_device(&bank);
    let command = |args: &[&str]| device.run(args).unwrap();
    let asha = bank.welcome(&driver, "Asha", false).unwrap();

    let asked = command(&["request", "12.50", "--memo", "milk"]);
    let asked: Request = serde_json::from_value(asked).unwrap();
    asha.press("Pay somebody").unwrap();
    paste(&asha, &format!("Sita here, for the milk: {}", asked.uri));
    asha.press("Pay ₹12.50").unwrap();
    asha.sees("●●●").unwrap();
    let paid = || {
        let history: History = sita.client().get("/v1/history").unwrap();
        history.payments.iter().any(|it| it.amount_minor == 1_250 && it.state == "settled")
    };
    until("Sita is paid", paid);
    asha.press("Done").unwrap();

    let code = bank.dir().join("code.png");
    request_payment(&asha, "40", "mangoes", &code);
    let link = copy_link(&asha);
    command(&["pay", link.as_str()]);
    asha.sees("from Sita").unwrap();
    asha.sees("●●●").unwrap();
}

/// Clones a phone by copying its wallet's storage files into another browser.
fn clone_wallet(from: &Window<'_>, to: &Window<'_>) {
    const READ: &str = "return navigator.storage.getDirectory().then((folder) =>
        Promise.all(['device.0', 'device.1'].map(async (name) => {
            const file = await (await folder.getFileHandle(name)).getFile();
            return Array.from(new Uint8Array(await file.arrayBuffer()));
        }))).then(JSON.stringify)";
    let files = from.run(READ).unwrap();
    let address = from.run("return location.origin").unwrap();
    to.go(&format!("{}/page/icon.svg", address.as_str().unwrap())).unwrap();
    let write = format!(
        "return navigator.storage.getDirectory().then((folder) =>
            Promise.all(JSON.parse({files}).map(async (bytes, at) => {{
                const file = await folder.getFileHandle(`device.${{at}}`, {{ create: true }});
                const writing = await file.createWritable();
                await writing.write(new Uint8Array(bytes));
                await writing.close();
            }}))).then(() => true)"
    );
    assert_eq!(to.run(&write).unwrap(), true);
    to.go(address.as_str().unwrap()).unwrap();
    to.has_scanner().unwrap();
}

/// Two copies of one phone spend the same money at two offline shops.
#[test]
#[ignore = "browser: needs chromium, page"]
fn double_spending_from_cloned_wallet_warns_payee_and_freezes_payer() {
    let mut bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let shops =
        ["Ravi's Tea", "Sita's Cloth"].map(|name| bank.welcome(&driver, name, false).unwrap());
    let asha = bank.welcome(&driver, "Asha", false).unwrap();
    let copy = driver.open(PHONE, true).unwrap();
    clone_wallet(&asha, &copy);
    copy.sees("₹1,000 until").unwrap();
    bank.close().unwrap();
    let code = bank.dir().join("code.png");
    for (shop, payer) in shops.iter().zip([&asha, &copy]) {
        request_payment(shop, "400", "", &code);
        pay(payer, &code, "Pay ₹400");
        payer.sees("Do not pay again").unwrap();
        shop.press("Scan their screen").unwrap();
        paste(shop, &copy_codes(payer));
        shop.sees("Not guaranteed until the bank has paid").unwrap();
    }
    bank.reopen().unwrap();
    // The double spender's reserved funds cover only one payment. One shop is paid, though it may
    // see the double-spend warning first; the other must wait for the bank's review.
    let (paid, waits) = ("The bank has paid", "promised the same money to somebody else");
    let mut cheated = None;
    let mut look = || {
        let told = [shops[0].text()?, shops[1].text()?];
        cheated =
            [0, 1].into_iter().find(|at| told[*at].contains(waits) && told[1 - at].contains(paid));
        Ok(cheated.is_some())
    };
    shops[0].until(&mut look, "one shop is paid, and one waits").unwrap();
    save_screenshot(&shops[cheated.unwrap()], "cheated");
    for payer in [&asha, &copy] {
        payer.press("Done").unwrap();
        payer.sees("This phone is stopped").unwrap();
    }
    save_screenshot(&copy, "stopped-dark");
    let cases: Value = bank.client().get("/v1/cases").unwrap();
    assert_eq!(cases["cases"].as_array().unwrap().len(), 1);
}

fn cover_all_devices(bank: &Counter, ceiling_minor: u64) {
    let pool = json!({ "kind": "provision", "currency": "INR", "amount_minor": 400_000 });
    bank.client().post::<Value>("/v1/operations", &pool).unwrap();
    for device in bank.client().get::<Value>("/v1/limits").unwrap()["limits"].as_array().unwrap() {
        let cover = json!({ "author": device["author"], "ceiling_minor": ceiling_minor });
        bank.client().post::<Value>("/v1/covers", &cover).unwrap();
    }
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn sale_beyond_cover_is_flagged_or_refused() {
    let mut bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let shop = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    cover_all_devices(&bank, 40_000);
    shop.reload().unwrap();
    shop.sees("Guaranteed up to ₹100 a customer, in total").unwrap();
    let [asha, bela] = ["Asha", "Bela"].map(|it| bank.welcome(&driver, it, false).unwrap());
    bank.close().unwrap();
    let code = bank.dir().join("code.png");
    let sell = |payer, sum: &str, warning: &str| {
        request_payment(&shop, sum, "", &code);
        shop.sees(warning).unwrap();
        pay(payer, &code, &format!("Pay ₹{sum}"));
        payer.sees("Do not pay again").unwrap();
        shop.press("Scan their screen").unwrap();
        paste(&shop, &copy_codes(payer));
    };
    sell(&asha, "150", "Not guaranteed: more than ₹100");
    shop.sees("! Not guaranteed").unwrap();
    save_screenshot(&shop, "cover-outside");

    shop.press("Next customer").unwrap();
    shop.press("More").unwrap();
    shop.sees("Refuse offline sales").unwrap();
    shop.run("document.querySelector('input[type=checkbox]').click()").unwrap();
    shop.press("Back").unwrap();
    sell(&bela, "120", "You refuse offline sales above ₹100");
    shop.sees("It is beyond your guarantee").unwrap();
    save_screenshot(&shop, "cover-refused");
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn covered_shops_hear_the_guarantee_and_are_both_paid() {
    let mut bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let shops =
        ["Ravi's Tea", "Sita's Cloth"].map(|name| bank.welcome(&driver, name, false).unwrap());
    cover_all_devices(&bank, 200_000);
    for shop in &shops {
        shop.command("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": MOCK_SPEECH }))
            .unwrap();
        shop.reload().unwrap();
        shop.sees("Guaranteed up to ₹500 a customer").unwrap();
    }
    "600".chars().for_each(|key| shops[0].press(&key.to_string()).unwrap());
    shops[0].sees("Not guaranteed: more than ₹500").unwrap();
    save_screenshot(&shops[0], "cover-beyond");
    shops[0].press("More").unwrap();
    shops[0].sees("₹2,000 of ₹2,000 is left").unwrap();
    shops[0]
        .run("document.querySelector('input[type=checkbox]').scrollIntoView({ block: 'center' })")
        .unwrap();
    save_screenshot(&shops[0], "cover-settings");
    shops[0].press("Back").unwrap();

    let (asha, copy) =
        (bank.welcome(&driver, "Asha", false).unwrap(), driver.open(PHONE, true).unwrap());
    clone_wallet(&asha, &copy);
    copy.sees("₹1,000 until").unwrap();
    bank.close().unwrap();
    let code = bank.dir().join("code.png");
    for (shop, payer) in shops.iter().zip([&asha, &copy]) {
        request_payment(shop, "400", "", &code);
        save_screenshot(shop, "cover-sale");
        pay(payer, &code, "Pay ₹400");
        payer.sees("Do not pay again").unwrap();
        shop.press("Scan their screen").unwrap();
        paste(shop, &copy_codes(payer));
        shop.sees("Guaranteed by your bank. Connect by").unwrap();
        let is_said = || {
            Ok(shop.run("return sessionStorage.said")? == "₹400 received from Asha. Guaranteed.")
        };
        shop.until(is_said, "the guarantee is spoken").unwrap();
    }
    save_screenshot(&shops[1], "guaranteed");
    bank.reopen().unwrap();
    let are_paid = || {
        let told = shops[0].text()? + &shops[1].text()?;
        Ok(told.contains("The bank has paid") && told.contains("paid it under its guarantee"))
    };
    shops[0].until(are_paid, "one shop is paid by the payer, and one by its cover").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn full_storage_is_reported_and_payment_can_be_retried() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let [ravi, asha] =
        ["Ravi's Tea", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    let code: &Path = &bank.dir().join("code.png");
    request_payment(&ravi, "40", "chai", code);
    let origin = asha.run("return location.origin").unwrap();
    let quota = |bytes: Option<u64>| {
        let mut parts = json!({ "origin": origin });
        if let Some(bytes) = bytes {
            parts["quotaSize"] = bytes.into();
        }
        asha.command("Storage.overrideQuotaForOrigin", &parts).unwrap();
    };
    // Otherwise storing the bank's first news would be the write that fails.
    let news = "return import('/page/device.js').then(({ ask }) => ask('/v1/mail'))";
    asha.until(|| Ok(asha.run(news)?["news_at"].is_u64()), "news").unwrap();
    quota(Some(1));
    // Reload so that the quota applies: the browser keeps space reserved for a file until it is
    // closed.
    asha.run("location.reload()").unwrap();
    asha.sees("₹1,000 until").unwrap();
    pay(&asha, code, "Pay ₹40");
    asha.sees("This phone's memory is full").unwrap();
    save_screenshot(&asha, "full");
    quota(None);
    asha.press("Open it again").unwrap();
    asha.sees("₹1,000 until").unwrap();
    pay(&asha, code, "Pay ₹40");
    ravi.sees("from Asha").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn shop_with_full_storage_loses_no_payment() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [ravi, asha] = ["Ravi", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    let code: &Path = &bank.dir().join("code.png");
    let fill = "for (let size = 1 << 22, at = 0; size > 0; at++) \
        try { localStorage.setItem(at, 'x'.repeat(size)); } catch { size >>= 1; }";
    ravi.run(fill).unwrap();
    request_payment(&ravi, "40", "chai", code);
    ravi.press("Cancel").unwrap();
    pay(&asha, code, "Pay ₹40");
    ravi.sees("Asha has paid ₹40 for a sale that you cancelled").unwrap();
    ravi.press("Keep it").unwrap();
    asha.press("Done").unwrap();

    ravi.run("Object.keys(localStorage).filter((it) => /^\\d/.test(it)).forEach((it) => localStorage.removeItem(it))").unwrap();
    request_payment(&ravi, "27", "chai", code);
    let origin = ravi.run("return location.origin").unwrap();
    let quota = |parts: Value| ravi.command("Storage.overrideQuotaForOrigin", &parts).unwrap();
    quota(json!({ "origin": origin, "quotaSize": 1 }));
    ravi.reload().unwrap();
    pay(&asha, code, "Pay ₹27");
    ravi.sees("do not ask them to pay again").unwrap();
    save_screenshot(&ravi, "full-shop");
    quota(json!({ "origin": origin }));
    ravi.press("Open it again").unwrap();
    ravi.sees("₹27 from Asha").unwrap();
}

/// Saves a screenshot of Ravi's reusable printed QR code, and returns its path.
fn capture_wall_code(bank: &Counter, ravi: &Window<'_>) -> PathBuf {
    ravi.press("Get paid").unwrap();
    ravi.press("Make a code for the wall").unwrap();
    ravi.sees("Scan, type the amount, pay").unwrap();
    // The name loads later and shifts the QR code, so wait for it before the screenshot.
    ravi.sees("Ravi's Tea").unwrap();
    let picture = bank.dir().join("wall.png");
    ravi.picture(Some(".code"), &picture).unwrap();
    picture
}

/// The shop does not scan the offline payment, so the customer assumes that it failed and scans the
/// printed code again.
#[test]
#[ignore = "browser: needs chromium, page"]
fn rescanning_printed_qr_code_pays_only_once() {
    let mut bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let [ravi, asha] =
        ["Ravi's Tea", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    let code = capture_wall_code(&bank, &ravi);
    bank.close().unwrap();
    let scan = || {
        asha.press("Pay somebody").unwrap();
        asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
    };
    let pay = || {
        scan();
        asha.write("input[inputmode]", "30").unwrap();
        asha.press("Pay ₹30").unwrap();
    };
    pay();
    asha.press("Done").unwrap();
    pay();
    asha.sees("You have already sent ₹30 to Ravi's Tea").unwrap();
    asha.press("Show that code again").unwrap();
    let paid = copy_codes(&asha);
    ravi.press("Scan their screen").unwrap();
    paste(&ravi, &paid);
    ravi.sees("₹30").unwrap();
    // The payer can scan the shop's receipt from the "Pay somebody" screen, and more than once.
    ravi.press("Show them a receipt").unwrap();
    let receipt = copy_codes(&ravi);
    asha.press("Done").unwrap();
    for _ in 0..2 {
        asha.press("Pay somebody").unwrap();
        paste(&asha, &receipt);
        asha.sees("Accepted by Ravi's Tea").unwrap();
        asha.press("Done").unwrap();
    }
    // Scanning one's own payment request is refused.
    request_payment(&asha, "5", "", &code);
    asha.press("Cancel").unwrap();
    scan();
    asha.sees("This is your own code").unwrap();
}

/// Both phones' clocks are 20 minutes ahead of the bank's. The wallet compensates, and shows the
/// offset.
#[test]
#[ignore = "browser: needs chromium, page"]
fn clock_skew_is_compensated_and_shown() {
    let mut bank = Counter::open().unwrap();
    let page = tempfile::tempdir().unwrap();
    copy_dir(&paths::page().unwrap(), page.path()).unwrap();
    // Patch `Date.now`, the wallet's source of time, in both the worker and the page.
    let ahead = "const right = Date.now; Date.now = () => right() + 20 * 60_000;\n";
    for name in ["worker.js", "app.js"] {
        edit_page_file(&page.path().join(name), |code| format!("{code}\n{ahead}"));
    }
    bank.serve(page.path()).unwrap();
    let driver = Driver::start().unwrap();
    let [ravi, asha] =
        ["Ravi's Tea", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    let code = bank.dir().join("code.png");
    request_payment(&ravi, "40", "chai", &code);
    pay(&asha, &code, "Pay ₹40");
    ravi.sees("from Asha").unwrap();
    asha.sees("●●●").unwrap();
    // `new Date()` is not patched, so it has the right time.
    let is_right = "return import('/page/words.js').then(({ seconds }) =>
        Array.from({ length: 240 }, (_, at) => seconds(new Date() / 1000 + at - 120))
            .includes(document.querySelector('.clock').textContent))";
    asha.until(|| Ok(asha.run(is_right)? == true), "the bank's time").unwrap();
    asha.press("Done").unwrap();
    asha.press("until").unwrap();
    asha.sees("This phone's clock is 20 minutes ahead of your bank's").unwrap();
}

/// The connection to the bank stays open during the clock jump, so the wallet cannot rely on a
/// reconnection to correct its clock.
#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_reconnects_after_its_clock_jumps_while_offline() {
    let (mut bank, page) = (Counter::open().unwrap(), tempfile::tempdir().unwrap());
    copy_dir(&paths::page().unwrap(), page.path()).unwrap();
    let jump = "const [right, reach] = [Date.now, fetch], test = new BroadcastChannel('test');
        test.onmessage = ({ data }) => {
          Date.now = () => right() + 86_400_000;
          self.fetch = data === 'outage' ? () => Promise.reject(new Error()) : reach;
        };";
    edit_page_file(&page.path().join("worker.js"), |code| format!("{code}\n{jump}"));
    bank.serve(page.path()).unwrap();
    let driver = Driver::start().unwrap();
    let asha = bank.welcome(&driver, "Asha", false).unwrap();
    for (state, text) in [("outage", "No network"), ("restored", "You have")] {
        asha.run(&format!("new BroadcastChannel('test').postMessage('{state}')")).unwrap();
        asha.sees(text).unwrap();
    }
}

/// The contacts that the bank stores for a customer are validated, limited in number, and writable
/// only by their owner.
#[test]
#[ignore = "browser: needs chromium, page"]
fn saved_contacts_are_validated_limited_and_authenticated() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let asha = bank.welcome(&driver, "Asha", false).unwrap();
    let keep = "const { ask } = await import('/page/device.js'); \
        const author = (n) => `1-${String(n).padStart(64, '0')}`; \
        const keep = (about) => ask('/v1/account/contacts', { about }).then((it) => it.contacts.length, (it) => it.status); \
        const one = (n, name = `n${n}`, link = 'x') => JSON.stringify({ author: author(n), name, link });";
    let run =
        |script: &str| asha.run(&format!("return (async () => {{ {keep} {script} }})()")).unwrap();
    let bad = "return [await keep(''), await keep(one(1).slice(0, 40)), await keep('{}'), \
        await keep(one(1, 'x'.repeat(999))), await keep(one(1, 'a\\u0007b')), await keep(one(1, 'a', 'x'.repeat(2001)))]";
    assert_eq!(run(bad), json!([400, 400, 400, 400, 400, 400]));
    let twice = "return [await keep(one(1)), await keep(one(1)), await keep(one(2)), await keep(one(1, ' ')), await keep(one(1, ''))]";
    assert_eq!(run(twice), json!([1, 1, 2, 1, 1]));
    // Add contacts in small batches: the browser aborts a script after 30 seconds, however slow the
    // disk is.
    for first in (3..203).step_by(25) {
        run(&format!("for (let n = {first}; n < {first} + 25; n++) await keep(one(n));"));
    }
    let full = "return [await keep(one(203)), await keep(one(5, 'again'))]";
    assert_eq!(run(full), json!([409, 200]));
    let forged = "const body = JSON.stringify({ author: author(1), at: 1, about: one(9), signature: '0'.repeat(128) }); \
        const headers = { 'content-type': 'application/json' }; \
        return (await fetch('/v1/account/contacts', { method: 'POST', body, headers })).status";
    assert_eq!(run(forged), json!(401));
}

/// The settlement arrives while the customer is looking at the screen, and must not move the
/// buttons.
#[test]
#[ignore = "browser: needs chromium, page"]
fn settlement_update_does_not_shift_layout() {
    let mut bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let [ravi, asha] =
        ["Ravi's Tea", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    let wall = capture_wall_code(&bank, &ravi);
    let scan = || {
        asha.press("Pay somebody").unwrap();
        asha.write("input[type=file]", wall.to_str().unwrap()).unwrap();
    };
    let pay = |sum: &str| {
        scan();
        asha.write("input[inputmode]", sum).unwrap();
        asha.press(&format!("Pay ₹{sum}")).unwrap();
    };
    asha.run("localStorage.setItem('first-screen', 'types')").unwrap();
    bank.close().unwrap();
    pay("30");
    asha.press("Done").unwrap();
    asha.sees("◔").unwrap();
    let keys = || asha.run("return document.querySelector('.keys').getBoundingClientRect().top");
    let before = keys().unwrap();
    bank.reopen().unwrap();
    asha.sees("●●●").unwrap();
    assert_eq!(keys().unwrap(), before);

    bank.close().unwrap();
    pay("20");
    asha.press("Done").unwrap();
    pay("20");
    asha.sees("You have already sent ₹20 to Ravi's Tea").unwrap();
    bank.reopen().unwrap();
    asha.sees("and they have it now").unwrap();
    save_screenshot(&asha, "missed-arrived");
    asha.press("Look at the payment").unwrap();
    asha.sees("●●●").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn interrupted_page_load_shows_error_and_keeps_invitation() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let invitation = json!({ "name": "Asha", "limit_minor": 100_000, "fund_minor": 100_000 });
    let invited: Value = bank.client().post("/v1/invitations", &invitation).unwrap();
    let asha = driver.open(PHONE, false).unwrap();
    let lose = |files: &[&str]| asha.command("Network.setBlockedURLs", &json!({ "urls": files }));
    asha.command("Network.enable", &json!({})).unwrap();
    // Block `join.js`, which is needed before any wallet code runs. Then block `en.json`, which
    // loads after the wallet has read its URL.
    lose(&["*/join.js"]).unwrap();
    asha.go(invited["url"].as_str().unwrap()).unwrap();
    for next in [&["*/en.json"][..], &["*/pay.js"]] {
        asha.sees("load the page again").unwrap();
        save_screenshot(&asha, "cut-off");
        lose(next).unwrap();
        asha.reload().unwrap();
    }
    // The screens for paying load only when the phone joins.
    asha.press("Join").unwrap();
    asha.sees("The wallet has not loaded").unwrap();
    asha.until(|| Ok(asha.run("return location.hash")? == ""), "the bank's answer").unwrap();
    lose(&[]).unwrap();
    asha.reload().unwrap();
    asha.sees("Read this to your bank").unwrap();

    // A link truncated inside a UTF-8 character is rejected.
    asha.run("location.hash = 'pay%E0%A4'").unwrap();
    asha.sees("This is not a request for money").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn scanner_that_has_not_loaded_is_reported_and_retried() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    let code = bank.dir().join("code.png");
    request_payment(&ravi, "20", "", &code);
    let asha = bank.arrive(&driver, "Asha", false).unwrap();
    let offline = "window.online = fetch; window.fetch = (url, ...rest) =>
        /zxing/.test(url) ? Promise.reject(new TypeError('offline')) : online(url, ...rest)";
    asha.run(offline).unwrap();
    bank.confirm(&asha, |_| ()).unwrap();
    asha.sees("₹1,000 until").unwrap();
    asha.press("Pay somebody").unwrap();
    asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
    let problem = "return document.querySelector('[role=alert]')?.textContent ?? ''";
    let is_told = || Ok(asha.run(problem)?.to_string().contains("The scanner has not loaded"));
    asha.until(is_told, "the cause").unwrap();
    save_screenshot(&asha, "no-scanner");

    asha.run("window.fetch = online").unwrap();
    asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
    asha.sees("Pay ₹20").unwrap();
}
