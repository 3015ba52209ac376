//! Tests delegated spending and children's accounts in the wallet, from the invitation to an
//! approved payment.

use super::{copy_codes, paste, pay, request_payment, save_screenshot, wait_until_cached};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::Counter;

fn press_all(phone: &Window<'_>, buttons: &[&str]) {
    buttons.iter().for_each(|it| phone.press(it).unwrap());
}

fn open_family(phone: &Window<'_>) {
    press_all(phone, &["until", "Family"]);
}

/// Makes `supervisor` scan the QR code of `spender` and invite them as a delegate or child, with a
/// cap of ₹100 per payment.
fn invite(bank: &Counter, supervisor: &Window<'_>, spender: &Window<'_>, kind: &str) {
    let code = bank.dir().join("account.png");
    open_family(spender);
    spender.press("Show my code").unwrap();
    spender.sees("Copy it as text").unwrap();
    spender.picture(Some(".code"), &code).unwrap();
    open_family(supervisor);
    press_all(supervisor, &[kind, "Scan their code"]);
    supervisor.write("input[type=file]", code.to_str().unwrap()).unwrap();
    supervisor.write("[name=payment]", "100").unwrap();
    supervisor.write("[name=day]", "500").unwrap();
    supervisor.press("Send invitation").unwrap();
    supervisor.sees("Invitation sent").unwrap();
    supervisor.reload().unwrap();
    spender.press("Accept").unwrap();
}

fn type_pin(phone: &Window<'_>, prompt: &str, pin: &str) {
    phone.sees(prompt).unwrap();
    pin.chars().for_each(|digit| phone.press(&digit.to_string()).unwrap());
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn payment_from_shared_account_names_both_owner_and_spender() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [asha, ravi, shop] =
        ["Asha", "Ravi", "Tea"].map(|name| bank.welcome(&driver, name, false).unwrap());
    invite(&bank, &asha, &ravi, "Share your account");
    ravi.sees("₹500 left today").unwrap();
    ravi.reload().unwrap();

    let code = bank.dir().join("code.png");
    request_payment(&shop, "150", "lunch", &code);
    pay(&ravi, &code, "Pay from Asha");
    ravi.sees("Waiting for Asha").unwrap();
    ravi.reload().unwrap();
    ravi.sees("Waiting for Asha").unwrap();
    ravi.press("Look").unwrap();
    asha.sees("Ravi asks to pay ₹150").unwrap();
    save_screenshot(&asha, "approval-card");
    press_all(&asha, &["Decide", "Approve ₹150"]);
    for phone in [&asha, &ravi, &shop] {
        phone.sees("Paid by Asha via Ravi").unwrap();
    }
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn child_needs_approval_above_limit_and_cannot_disable_pin() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [asha, ravi, shop] =
        ["Asha", "Ravi", "Tea"].map(|name| bank.welcome(&driver, name, false).unwrap());
    invite(&bank, &asha, &ravi, "Look after a child");
    type_pin(&ravi, "Choose a PIN", "2580");
    type_pin(&ravi, "once more", "2580");
    ravi.sees("left today").unwrap();
    wait_until_cached(&ravi);
    ravi.reload().unwrap();
    ravi.sees("You have").unwrap();

    let code = bank.dir().join("code.png");
    request_payment(&shop, "150", "lunch", &code);
    pay(&ravi, &code, "Pay ₹150");
    type_pin(&ravi, "Type your PIN", "1111");
    type_pin(&ravi, "Wrong PIN", "2580");
    ravi.sees("Asha allows up to ₹100 per payment").unwrap();
    ravi.press("Ask my guardian").unwrap();
    press_all(&asha, &["Decide", "Approve ₹150", "Done"]);
    asha.sees("Pay somebody").unwrap();
    assert!(!asha.text().unwrap().contains("was blocked"));
    press_all(&asha, &["More", "Family", "Ravi", "Activity"]);
    asha.sees("exception allowed by Asha").unwrap();
    asha.run("history.back()").unwrap();
    asha.sees("Their balance\n₹4,850").unwrap();
    save_screenshot(&asha, "child");
    asha.press("Send pocket money").unwrap();
    asha.write("input.large", "20").unwrap();
    asha.press("Pay ₹20").unwrap();
    asha.sees("●●● Paid").unwrap();
    ravi.sees("●●●").unwrap();

    // The guardian allowed nothing offline, so the wallet returns the limit that it had before.
    ravi.reload().unwrap();
    ravi.sees("only with a network").unwrap();
    bank.close().unwrap();
    ravi.reload().unwrap();
    press_all(&ravi, &["More", "Lock"]);
    ravi.sees("The lock is always on").unwrap();
    ravi.press("Set the lock").unwrap();
    ravi.sees("Type your PIN").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn delegated_spender_can_pay_offline() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [asha, ravi, shop] =
        ["Asha", "Ravi", "Tea"].map(|name| bank.welcome(&driver, name, false).unwrap());
    invite(&bank, &asha, &ravi, "Share your account");
    open_family(&asha);
    press_all(&asha, &["Ravi", "Change rules"]);
    asha.write("[name=offline]", "80").unwrap();
    asha.press("Save").unwrap();
    let left = "return import('/page/features/offline-key/keys.js').then(({ balanceOf, keyOf }) => \
        balanceOf(keyOf(JSON.parse(localStorage.family).mandates[0])))";
    let is_ready =
        |it: serde_json::Value| it["left_minor"] == 8_000 && it["name"] == "Asha via Ravi";
    ravi.until(|| Ok(is_ready(ravi.run(left)?)), "a key with a limit and a name").unwrap();
    wait_until_cached(&ravi);
    bank.close().unwrap();
    ravi.reload().unwrap();

    let code = bank.dir().join("code.png");
    request_payment(&shop, "30", "lunch", &code);
    pay(&ravi, &code, "Pay from Asha");
    shop.press("Scan their screen").unwrap();
    paste(&shop, &copy_codes(&ravi));
    shop.sees("Asha via Ravi").unwrap();
}
