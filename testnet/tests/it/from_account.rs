//! Browser tests of the wallet's use of its bank account: logging in to the customer portal with
//! the device key, and paying online when an amount exceeds the offline limit.

use crate::phones::{
    edit_page_file, enrol_through_proxy, request_payment, save_screenshot, total_balance,
};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use hundi_testnet::town::paths;
use hundi_testnet::town::world::copy_dir;
use serde_json::{Value, json};
use std::path::Path;
use tempfile::TempDir;

/// Navigates from the wallet's keypad screen to "Your account".
fn open_account(window: &Window<'_>) {
    window.press("until").unwrap();
    window.press("Your account").unwrap();
}

fn scan(payer: &Window<'_>, code: &Path) {
    payer.press("Pay somebody").unwrap();
    payer.write("input[type=file]", code.to_str().unwrap()).unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_logs_in_to_portal_with_device_key() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let road = Road::new(bank.people().unwrap()).unwrap();
    let asha = enrol_through_proxy(&bank, &driver, "Asha", &road);
    open_account(&asha);
    asha.sees("₹4,000").unwrap();
    save_screenshot(&asha, "account-open");
    asha.press("Open it at your bank").unwrap();
    asha.sees("You can pay online").unwrap();
    asha.sees("₹4,000").unwrap();
    save_screenshot(&asha, "counter-by-key");
    let told = "return [location.pathname, location.search, location.hash, sessionStorage.getItem('counter.login')]";
    assert_eq!(asha.run(told).unwrap(), json!(["/counter", "", "", null]));
    // Return to the wallet, which must be unchanged.
    asha.run("document.querySelector('a.back').click()").unwrap();
    asha.sees("₹1,000 until").unwrap();

    // When offline, the wallet reports that the bank is unreachable, whether or not the account had
    // already loaded.
    open_account(&asha);
    asha.sees("Open it at your bank").unwrap();
    road.close();
    asha.press("Open it at your bank").unwrap();
    asha.sees("Your bank cannot be reached now").unwrap();
    asha.press("Back").unwrap();
    asha.press("Your account").unwrap();
    asha.sees("Your bank cannot be reached now").unwrap();
    asha.press("Back").unwrap();
    road.reopen();

    // If the bank has revoked the login, the wallet explains this and offers a password login.
    let accounts: Value = bank.client().get("/v1/accounts").unwrap();
    let login = json!({ "account": accounts["accounts"][0]["account"], "phone": "+91 98765 43210", "tier": 1 });
    let added: Value = bank.client().post("/v1/holders", &login).unwrap();
    let end = format!("/v1/holders/{}/end", added["holder"].as_str().unwrap());
    let _ended: Value = bank.client().post(&end, &json!({})).unwrap();
    let comes = || {
        asha.press("Your account")?;
        asha.until(
            || {
                Ok(["Open it", "cannot be reached"]
                    .iter()
                    .any(|it| asha.text().unwrap().contains(it)))
            },
            "an answer",
        )?;
        let is_there = asha.text()?.contains("Open it");
        if !is_there {
            asha.press("Back")?;
        }
        Ok(is_there)
    };
    asha.until(comes, "the bank").unwrap();
    asha.press("Open it at your bank").unwrap();
    asha.sees("Your bank does not let this phone log in").unwrap();
    save_screenshot(&asha, "account-refused");
    asha.press("Log in by phone number").unwrap();
    asha.sees("Password").unwrap();
    asha.run("document.querySelector('a.back').click()").unwrap();
    asha.sees("₹1,000 until").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn amount_above_offline_limit_is_paid_online() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let road = Road::new(bank.people().unwrap()).unwrap();
    let shop = "Sri Venkateswara Kirana and General Store, Main Bazaar";
    let ravi = enrol_through_proxy(&bank, &driver, shop, &road);
    let asha = bank.welcome(&driver, "Asha", true).unwrap();
    let code = bank.dir().join("code.png");

    // For an amount above the total balance, the wallet shows the available balance.
    request_payment(&ravi, "5001", "rice", &code);
    scan(&asha, &code);
    asha.sees("You have ₹5,000. That is not enough").unwrap();
    save_screenshot(&asha, "above-account-dark");
    asha.press("Not now").unwrap();
    ravi.press("Cancel").unwrap();

    // When offline, the wallet shows only the offline limit, not the account balance.
    request_payment(&asha, "2000", "rice", &code);
    ravi.sees("You have ₹5,000").unwrap();
    road.close();
    ravi.until(|| Ok(!ravi.text()?.contains("You have")), "the limit alone").unwrap();
    scan(&ravi, &code);
    ravi.sees("Without a network you can pay ₹1,000").unwrap();
    ravi.press("Not now").unwrap();
    road.reopen();
    asha.press("Cancel").unwrap();

    request_payment(&ravi, "2000", "rice", &code);
    scan(&asha, &code);
    asha.sees("Your bank pays it").unwrap();
    save_screenshot(&asha, "above-limit-dark");
    // The shop is offline during the payment, and learns of it after reconnecting.
    road.close();
    asha.press("Pay ₹2,000 from your account").unwrap();
    asha.sees("●●●").unwrap();
    asha.sees("They have it now").unwrap();
    save_screenshot(&asha, "paid-online-dark");
    road.reopen();
    ravi.sees("from Asha").unwrap();
    ravi.press("Next customer").unwrap();
    asha.press("Done").unwrap();

    // The history lists the payment once, also after a reload, and the same QR code cannot be paid
    // again.
    asha.press("All payments").unwrap();
    let rows = "return document.querySelectorAll('.list li').length";
    asha.sees("− ₹2,000").unwrap();
    assert_eq!(asha.run(rows).unwrap(), 1);
    asha.run("location.reload()").unwrap();
    asha.press("All payments").unwrap();
    asha.sees("− ₹2,000").unwrap();
    assert_eq!(asha.run(rows).unwrap(), 1);
    save_screenshot(&asha, "online-history-dark");
    asha.press("− ₹2,000").unwrap();
    asha.sees("They have it now").unwrap();
    asha.press("Done").unwrap();
    scan(&asha, &code);
    asha.sees("You have paid this already").unwrap();
    asha.press("Look at the payment").unwrap();
    asha.sees("They have it now").unwrap();
    assert_eq!([total_balance(&bank, shop), total_balance(&bank, "Asha")], [700_000, 300_000]);

    // A sale that the shop cancels offline can still be paid at the bank. The shop is then
    // notified, and refunds it.
    asha.press("Done").unwrap();
    road.close();
    request_payment(&ravi, "1500", "rice", &code);
    ravi.press("Cancel").unwrap();
    scan(&asha, &code);
    asha.press("Pay ₹1,500 from your account").unwrap();
    asha.sees("●●●").unwrap();
    road.reopen();
    ravi.sees("Asha has paid ₹1,500 for a sale that you cancelled").unwrap();
    for button in ["Give it back", "Give ₹1,500 back", "Done"] {
        ravi.press(button).unwrap();
    }
    assert_eq!([total_balance(&bank, shop), total_balance(&bank, "Asha")], [700_000, 300_000]);
}

/// Presses "Ask again" until the payment is confirmed, by a retry or by an update from the bank.
fn retry_until_paid(payer: &Window<'_>) {
    const ASK: &str = "[...document.querySelectorAll('button')].find((it) => it.textContent === 'Ask again')?.click()";
    let is_paid = || {
        payer.run(ASK)?;
        Ok(payer.text()?.contains("●●●"))
    };
    payer.until(is_paid, "an answer").unwrap();
}

/// Starts a bank whose wallet runs `script` in its web worker. Also returns the directory of the
/// modified wallet.
fn bank_with_worker_script(script: &str) -> (Counter, TempDir) {
    let mut bank = Counter::open().unwrap();
    let page = tempfile::tempdir().unwrap();
    copy_dir(&paths::page().unwrap(), page.path()).unwrap();
    edit_page_file(&page.path().join("worker.js"), |code| format!("{code}\n{script}"));
    bank.serve(page.path()).unwrap();
    (bank, page)
}

/// Each payer has ₹50: two offline spending grants of ₹20, and ₹10 in the account. While paying
/// ₹30, every request and response is lost once. The payment of ₹50 has no faults.
#[test]
#[ignore = "browser: needs chromium, page"]
fn payment_combining_offline_funds_and_account_balance_is_charged_once() {
    let (bank, _page) = bank_with_worker_script(
        "const [reach, cuts] = [fetch, new Set()];
        const cut = (step) => { if (!cuts.has(step) && cuts.add(step)) throw new TypeError('lost'); };
        globalThis.fetch = async (path, request) => {
            const { amount_minor, entries } = path === '/v1/payments' ? JSON.parse(request.body) : {};
            if (amount_minor !== 3000) return reach(path, request);
            cut(entries ? 'order with entries' : 'order');
            const answer = await reach(path, request);
            cut(`answer ${answer.status}`);
            return answer;
        };",
    );
    let driver = Driver::start().unwrap();
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    let code = bank.dir().join("code.png");
    for (name, sum, left) in [("Asha", 30, 20), ("Kiran", 50, 0)] {
        let invitation = json!({ "name": name, "limit_minor": 4_000, "fund_minor": 5_000 });
        let invited: Value = bank.client().post("/v1/invitations", &invitation).unwrap();
        let payer = driver.open(PHONE, false).unwrap();
        payer.go(invited["url"].as_str().unwrap()).unwrap();
        bank.confirm(&payer, |_| ()).unwrap();
        payer.sees("₹40 until").unwrap();
        payer.sees("You have ₹50").unwrap();
        save_screenshot(&payer, "you-have");
        request_payment(&ravi, &sum.to_string(), "rice", &code);
        scan(&payer, &code);
        payer.press(&format!("Pay ₹{sum}")).unwrap();
        retry_until_paid(&payer);
        ravi.sees(&format!("from {name}")).unwrap();
        ravi.press("Next customer").unwrap();
        payer.press("Done").unwrap();
        payer.sees(&format!("You have ₹{left}")).unwrap();
        payer.press("All payments").unwrap();
        payer.sees(&format!("− ₹{sum}")).unwrap();
        assert_eq!(payer.run("return document.querySelectorAll('.list li').length").unwrap(), 1);
        assert_eq!(total_balance(&bank, name), left * 100);
    }
    assert_eq!(total_balance(&bank, "Ravi's Tea"), 508_000);
}

/// Drops the bank's first response to each of two payments: one for a shop's sale, and one for its
/// printed QR code.
#[test]
#[ignore = "browser: needs chromium, page"]
fn retry_after_lost_response_pays_once() {
    let loses = "
        const [reach, lost] = [fetch, new Set()];
        globalThis.fetch = async (path, request) => {
            const answer = await reach(path, request);
            const key = request?.headers?.['idempotency-key'];
            if (!key || lost.has(key)) return answer;
            lost.add(key);
            throw new TypeError('lost');
        };";
    let (bank, _page) = bank_with_worker_script(loses);
    let driver = Driver::start().unwrap();
    let [ravi, asha] =
        ["Ravi's Tea", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    let code = bank.dir().join("code.png");

    request_payment(&ravi, "1200", "rice", &code);
    scan(&asha, &code);
    asha.press("Pay ₹1,200 from your account").unwrap();
    // The payment may be confirmed without a retry, because the bank's payment list soon includes
    // the sale.
    let is_over =
        || Ok(["Not confirmed yet", "●●●"].iter().any(|it| asha.text().unwrap().contains(it)));
    asha.until(is_over, "a lost answer").unwrap();
    ravi.sees("from Asha").unwrap();
    ravi.press("Next customer").unwrap();
    retry_until_paid(&asha);
    asha.press("Done").unwrap();

    ravi.press("Get paid").unwrap();
    ravi.press("Make a code for the wall").unwrap();
    ravi.sees("Scan, type the amount, pay").unwrap();
    ravi.picture(Some(".code"), &code).unwrap();
    scan(&asha, &code);
    asha.write("input[inputmode]", "1100").unwrap();
    asha.press("Pay ₹1,100 from your account").unwrap();
    asha.sees("Not confirmed yet").unwrap();
    save_screenshot(&asha, "no-answer");
    // Reload the page and scan the same QR code again.
    asha.run("location.reload()").unwrap();
    asha.sees("not confirmed yet").unwrap();
    save_screenshot(&asha, "no-answer-home");
    scan(&asha, &code);
    asha.sees("You have already sent ₹1,100 to Ravi's Tea").unwrap();
    retry_until_paid(&asha);
    asha.press("Done").unwrap();
    asha.sees("₹1,000 until").unwrap();
    assert!(!asha.text().unwrap().contains("has not answered"), "it is still open");
    assert_eq!(
        [total_balance(&bank, "Ravi's Tea"), total_balance(&bank, "Asha")],
        [730_000, 270_000]
    );
}

/// When the bank refuses a payment, the wallet shows the bank's reason and no money moves.
#[test]
#[ignore = "browser: needs chromium, page"]
fn payment_above_guardian_limit_is_refused_with_reason() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let [ravi, asha] =
        ["Ravi's Tea", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    let accounts: Value = bank.client().get("/v1/accounts").unwrap();
    let of = |name: &str| {
        let rows = accounts["accounts"].as_array().unwrap();
        rows.iter().find(|row| row["name"] == name).unwrap()["account"].clone()
    };
    let [guardian, ward] =
        [("Ravi's Tea", "+91 98765 43210"), ("Asha", "+91 98765 43211")].map(|(name, phone)| {
            let login = json!({ "account": of(name), "phone": phone, "tier": 2 });
            let added: Value = bank.client().post("/v1/holders", &login).unwrap();
            added
        });
    let path = format!("/v1/holders/{}/guard", ward["holder"].as_str().unwrap());
    let _guarded: Value =
        bank.client().post(&path, &json!({ "phone": "+91 98765 43210" })).unwrap();
    assert_ne!(guardian["holder"], ward["holder"]);
    open_account(&ravi);
    ravi.press("Open it at your bank").unwrap();
    ravi.sees("You look after").unwrap();
    let allow = format!(
        "return fetch('/v1/wards/{}/allowance', {{ method: 'POST', body: JSON.stringify({{ payment_max: 500 }}),
            headers: {{ 'content-type': 'application/json', authorization: `Bearer ${{localStorage.getItem('counter.token')}}` }} }})
            .then((it) => it.status)",
        ward["holder"].as_str().unwrap()
    );
    assert_eq!(ravi.run(&allow).unwrap(), 200);
    ravi.run("document.querySelector('a.back').click()").unwrap();

    let code = bank.dir().join("code.png");
    request_payment(&ravi, "1200", "rice", &code);
    asha.press("हिन्दी").unwrap();
    asha.press("किसी को पैसे दें").unwrap();
    asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
    asha.sees("आपके खाते से दे देगा").unwrap();
    save_screenshot(&asha, "above-limit-hindi");
    asha.press("अपने खाते से ₹1,200 दें").unwrap();
    asha.sees("कोई भुगतान नहीं हुआ").unwrap();
    asha.sees("एक बार में इतना देने की अनुमति नहीं").unwrap();
    save_screenshot(&asha, "guardian-hindi");
    assert_eq!(total_balance(&bank, "Asha"), 500_000);
}
