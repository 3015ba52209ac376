//! Tests how the wallet shows the age of its list of frozen phones, and refunds that it cannot
//! verify offline.

use super::{copy_codes, paste, pay, request_payment, save_screenshot};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

/// Offsets the page's clock from the real time by `hours`.
fn shift_clock(window: &Window<'_>, hours: i32) {
    let script = format!(
        "window.realNow ??= Date.now; Date.now = () => window.realNow() + {hours} * 3600000"
    );
    window.run(&script).unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn shop_wallet_shows_freeze_list_age_and_warns_when_stale() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    ravi.press("Get paid").unwrap();
    ravi.sees("Hold this to").unwrap();
    ravi.sees("List of stopped phones: up to date").unwrap();
    save_screenshot(&ravi, "alerts-current");
    // Use the printed QR code, which unlike a sale's code does not expire when the clock shifts.
    ravi.press("Make a code for the wall").unwrap();
    ravi.sees("Scan, type the amount, pay").unwrap();
    bank.close().unwrap();

    for (hours, text) in [
        (3, "List of stopped phones: as of 3 hours ago"),
        (-48, "Check this device's date and time"),
        (25, "The list of stopped phones is from 1 day ago. Connect to the internet"),
    ] {
        shift_clock(&ravi, hours);
        ravi.sees(text).unwrap();
    }
    let fits = "return document.documentElement.scrollHeight <= innerHeight";
    assert_eq!(ravi.run(fits).unwrap(), true);
    save_screenshot(&ravi, "alerts-stale");

    ravi.press("Back").unwrap();
    ravi.sees("Pay somebody").unwrap();
    ravi.sees("The list of stopped phones is from 1 day ago").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn refund_by_shop_without_funds_shows_as_pending_until_settled() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    // Without money, the shop gets no spending grant.
    let invitation = json!({ "name": "Ravi's Tea", "limit_minor": 100_000 });
    let invited: Value = bank.client().post("/v1/invitations", &invitation).unwrap();
    let ravi = driver.open(PHONE, false).unwrap();
    ravi.go(invited["url"].as_str().unwrap()).unwrap();
    bank.confirm(&ravi, |_| ()).unwrap();
    ravi.sees("You have").unwrap();
    let asha = bank.welcome(&driver, "Asha", false).unwrap();
    bank.close().unwrap();

    let code = bank.dir().join("code.png");
    request_payment(&ravi, "12", "chai", &code);
    pay(&asha, &code, "Pay ₹12");
    ravi.press("Scan their screen").unwrap();
    paste(&ravi, &copy_codes(&asha));
    asha.press("Done").unwrap();
    for button in ["Next customer", "Asha", "Give it back", "Give ₹12 back"] {
        ravi.press(button).unwrap();
    }
    asha.press("Pay somebody").unwrap();
    paste(&asha, &copy_codes(&ravi));
    asha.sees("Only the bank can confirm this refund").unwrap();
    save_screenshot(&asha, "refund-pending");

    bank.reopen().unwrap();
    asha.sees("The bank has paid").unwrap();
}
