//! Replacing a wallet with its recovery code. The bank's rules are tested through its API, in
//! `settlement-gateway/tests/it/facts/recovery_codes.rs`.

use super::sale::{pay_wall, shows, wall_link};
use super::{paste, pay, request_payment, save_screenshot};
use crate::accessibility::AxeChecker;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

/// Makes a code on the recovery screen, and returns it with the wallet's address.
pub(super) fn make_code(phone: &Window<'_>) -> (String, String) {
    phone.press("Make my code").unwrap();
    phone.sees("It is shown only now").unwrap();
    save_screenshot(phone, "recovery-code");
    let [code, origin] = ["document.querySelector('code').textContent", "location.origin"]
        .map(|it| phone.run(&format!("return {it}")).unwrap().as_str().unwrap().to_owned());
    phone.press("I have kept it").unwrap();
    (code, origin)
}

#[test]
#[ignore = "browser: needs chromium, page, axe"]
fn customer_replaces_wiped_wallet_without_staff() {
    let (axe, bank, driver) =
        (AxeChecker::new(), Counter::open().unwrap(), Driver::start().unwrap());
    let old = bank.welcome(&driver, "Asha", false).unwrap();
    let shop = bank.welcome(&driver, "Ravi", false).unwrap();
    old.run("localStorage.removeItem('recovery-offered')").unwrap();
    old.reload().unwrap();
    // Headless Chromium refuses to keep the files.
    old.sees("This browser may delete your wallet. Make a recovery code").unwrap();
    old.press("Look").unwrap();
    old.sees("Add this page to your home screen").unwrap();
    axe.assert_accessible(&old, "recovery");
    let ((code, origin), wall) = (make_code(&old), wall_link(&old));

    let new = driver.open(PHONE, true).unwrap();
    new.go(&origin).unwrap();
    new.sees("scan or type its recovery code").unwrap();
    let mistyped = format!("save1234{}", code[9..].replace('-', ""));
    paste(&new, &mistyped);
    ["हिन्दी", "English"].into_iter().for_each(|it| new.press(it).unwrap());
    new.sees("Replace your wallet").unwrap();
    new.sees("Check each letter").unwrap();
    paste(&new, &code.replace('O', "0").replace('I', "1").replace('-', " ").to_lowercase());
    new.sees("Your earlier phone will be stopped for good").unwrap();
    new.sees("₹1,000 is set aside on your earlier phone").unwrap();
    new.sees("For two days").unwrap();
    axe.assert_accessible(&new, "replace");
    save_screenshot(&new, "recovery-replace");
    old.go("about:blank").unwrap();
    new.press("Join to sell").unwrap();
    new.sees("you can pay only your offline limit").unwrap();
    new.sees("₹1,000 until").unwrap();
    new.sees("Your earlier phone had ₹1,000 set aside. What is unspent returns by").unwrap();
    save_screenshot(&new, "recovery-cards");
    old.go(&origin).unwrap();
    old.sees("This phone is stopped").unwrap();
    old.press("Get paid").unwrap();
    old.sees("Sell on your new phone").unwrap();
    pay_wall(&shop, &wall, 15);
    shop.press("Done").unwrap();
    new.until(|| Ok(shows(&new, ".got.green")), "the payment to the old wall code").unwrap();
    new.sees("Paid to your earlier phone's code").unwrap();

    let picture = bank.dir().join("code.png");
    request_payment(&shop, "1500", "rice", &picture);
    new.press("Pay somebody").unwrap();
    new.write("input[type=file]", picture.to_str().unwrap()).unwrap();
    new.sees("you can pay only your offline limit").unwrap();
    new.press("Not now").unwrap();
    shop.press("Cancel").unwrap();
    request_payment(&shop, "700", "rice", &picture);
    pay(&new, &picture, "Pay ₹700");
    shop.sees("₹700 from Asha").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn small_customer_reads_her_wait_and_the_old_phone_ends_it() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let terms = json!({ "name": "Asha", "limit_minor": 35_800, "fund_minor": 35_800 });
    let invited: Value = bank.client().post("/v1/invitations", &terms).unwrap();
    let old = driver.open(PHONE, false).unwrap();
    old.go(invited["url"].as_str().unwrap()).unwrap();
    bank.confirm(&old, |_| ()).unwrap();
    old.sees("₹358 until").unwrap();
    ["More", "Recovery code"].into_iter().for_each(|it| old.press(it).unwrap());
    let (code, origin) = make_code(&old);
    old.go("about:blank").unwrap();

    let new = driver.open(PHONE, true).unwrap();
    new.go(&format!("{origin}/#join={code}")).unwrap();
    new.sees("₹358 is set aside on your earlier phone. What it has not spent returns by").unwrap();
    new.sees("That is all your money").unwrap();
    new.press("हिन्दी").unwrap();
    new.sees("आपका सारा पैसा यही है").unwrap();
    save_screenshot(&new, "recovery-all-reserved");
    ["English", "Join to pay"].into_iter().for_each(|it| new.press(it).unwrap());
    new.sees("Your earlier phone had ₹358 set aside").unwrap();
    let speaks_of_limit = "return document.body.innerText.includes('only your offline limit')";
    assert_eq!(new.run(speaks_of_limit).unwrap(), false);
    save_screenshot(&new, "recovery-waiting");

    old.go(&origin).unwrap();
    new.sees("₹358 until").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn shop_refunds_a_sale_of_its_lost_phone() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [old, asha] = ["Ravi", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    pay_wall(&asha, &wall_link(&old), 15);
    asha.sees("●●●").unwrap();
    let limits: Value = bank.client().get("/v1/limits").unwrap();
    let lost = limits["limits"].as_array().unwrap().iter().find(|it| it["name"] == "Ravi").unwrap();
    let freeze = json!({ "author": lost["author"], "reason": "lost" });
    bank.client().post::<Value>("/v1/freezes", &freeze).unwrap();
    let terms = json!({ "account": lost["account"], "limit_minor": 50_000 });
    let invited: Value = bank.client().post("/v1/invitations", &terms).unwrap();
    let new = driver.open(PHONE, true).unwrap();
    new.go(invited["url"].as_str().unwrap()).unwrap();
    bank.confirm(&new, |_| ()).unwrap();
    for button in ["All payments", "₹15", "Give it back", "Give ₹15 back"] {
        new.press(button).unwrap();
    }
    new.sees("●●●").unwrap();
    save_screenshot(&new, "recovery-refund");
    asha.press("Done").unwrap();
    asha.sees("₹5,000").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_says_when_the_browser_has_deleted_its_files() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let phone = bank.welcome(&driver, "Asha", false).unwrap();
    phone.press("More").unwrap();
    phone.sees(&format!("hundi {} (", env!("CARGO_PKG_VERSION"))).unwrap();
    phone.run("document.querySelector('a[href$=\".txt\"]').scrollIntoView()").unwrap();
    save_screenshot(&phone, "version");
    let origin = format!("http://{}", bank.people().unwrap());
    phone.go(&format!("{origin}/page/third-party-notices.txt")).unwrap();
    phone.sees("automerge 0.").unwrap();
    let files = json!({ "origin": origin, "storageTypes": "file_systems" });
    phone.command("Storage.clearDataForOrigin", &files).unwrap();
    phone.go(&origin).unwrap();
    phone.sees("This phone has lost your wallet").unwrap();
    phone.sees("Scan or type your recovery code").unwrap();
    save_screenshot(&phone, "wallet-deleted");
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn recovery_code_is_offered_until_it_is_kept() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let phone = bank.welcome(&driver, "Asha", false).unwrap();
    phone.run("localStorage.removeItem('recovery-offered')").unwrap();
    ["More", "Recovery code", "Make my code"].into_iter().for_each(|it| phone.press(it).unwrap());
    phone.sees("It is shown only now").unwrap();
    phone.reload().unwrap();
    phone.sees("Make a recovery code").unwrap();
}
