//! Browser test of passkeys with a virtual authenticator, in the customer portal and the back
//! office. Also covers API keys.

use crate::back_office::{click_link, log_in_staff};
use crate::phones::save_screenshot;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use hundi_testnet::town::world::own_address;
use serde_json::{Value, json};

/// Sets a password through `link`, calls `keys` to open the passkey page, and registers a passkey.
fn register_passkey(
    window: &Window<'_>,
    link: &Value,
    choose: &str,
    keys: impl FnOnce(&Window<'_>),
) {
    window.own_passkeys().unwrap();
    window.go(link["url"].as_str().unwrap()).unwrap();
    window.write("input[type=password]", "correct horse battery").unwrap();
    window.press(choose).unwrap();
    keys(window);
    window.sees("Device name").unwrap();
    // The button is disabled while the list of passkeys loads.
    let form = "main form:not(:has([type=password]))";
    let is_ready = &format!(
        "return document.querySelector('{form} [aria-disabled]').ariaDisabled === 'false'"
    );
    window.until(|| Ok(window.run(is_ready)? == true), "a button that can be pressed").unwrap();
    window.write(&format!("{form} input"), "My phone").unwrap();
    window.press("Add a passkey").unwrap();
    window.sees("My phone").unwrap();
    // A second passkey on the same device is refused.
    window.write(&format!("{form} input"), "Again").unwrap();
    window.press("Add a passkey").unwrap();
    window.sees("This device already has a passkey").unwrap();
}

/// Creates an API key in the portal, checks that it authenticates, and revokes it.
fn create_and_revoke_api_key(asha: &Window<'_>) {
    asha.run("location.hash = '#/me'; window.confirm = () => true").unwrap();
    click_link(asha, "API keys");
    asha.write("#name", "Till <1>").unwrap();
    let own = "document.querySelector('#account')";
    let has_account = format!("return {own}.options.length > 1");
    asha.until(|| Ok(asha.run(&has_account)? == true), "her account").unwrap();
    asha.run(&format!("{own}.selectedIndex = 1; {own}.dispatchEvent(new Event('change'))"))
        .unwrap();
    asha.press("Create key").unwrap();
    asha.sees("it is shown only once").unwrap();
    save_screenshot(asha, "key-secret");
    let secret = asha.run("return document.querySelector('.secret').textContent").unwrap();
    let asks = format!(
        "return fetch('/v1/events', {{ headers: {{ authorization: 'Bearer ' + {secret} }} }}).then((it) => it.status)"
    );
    assert_eq!(asha.run(&asks).unwrap(), 200);
    asha.press("Done").unwrap();
    asha.sees("Works until").unwrap();
    asha.sees("Only for: ").unwrap();
    save_screenshot(asha, "keys");
    asha.press("Revoke").unwrap();
    asha.until(|| Ok(asha.run(&asks)? == 401), "a key that has ended").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn customer_and_staff_log_in_with_passkeys() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    // WebAuthn needs a host name, not an IP address.
    let api = own_address();
    let [people, desk] =
        [bank.people().unwrap(), api].map(|it| format!("http://localhost:{}", it.port()));
    let settings = format!("api = \"{api}\"\npeople_url = {people:?}\ndesk_url = {desk:?}");
    bank.set(&settings).unwrap();

    let account = json!({ "name": "Asha", "currency": "INR" });
    let account: Value = bank.client().post("/v1/accounts", &account).unwrap();
    let holder = json!({ "account": account["account"], "phone": "+91 98765 43210", "tier": 1 });
    let link: Value = bank.client().post("/v1/holders", &holder).unwrap();
    let asha = driver.open(PHONE, false).unwrap();
    register_passkey(&asha, &link, "Save and log in", |asha| {
        click_link(asha, "Your details");
        click_link(asha, "Passkeys");
    });
    click_link(&asha, "Back");
    asha.press("Log out").unwrap();
    asha.press("Log in with a passkey").unwrap();
    asha.sees("You can pay online").unwrap();
    asha.sees("Asha").unwrap();
    click_link(&asha, "Your details");
    click_link(&asha, "Passkeys");
    asha.sees("Last used on").unwrap();
    asha.press("Remove").unwrap();
    asha.until(|| Ok(!asha.text()?.contains("My phone")), "no passkey").unwrap();
    create_and_revoke_api_key(&asha);

    let member = json!({ "login": "meera", "name": "Meera Iyer", "role": "support" });
    let link: Value = bank.client().post("/v1/staff", &member).unwrap();
    let meera = driver.open((1280, 800), true).unwrap();
    register_passkey(&meera, &link, "Save and log in", |meera| {
        meera.sees("Meera Iyer").unwrap();
        meera.run("location.hash = '#/me'").unwrap();
    });
    // Scroll to the top: at the passkey section, the header bar covers the "Log out" button.
    meera.run("scrollTo(0, 0)").unwrap();
    meera.press("Log out").unwrap();
    meera.press("Log in with a passkey").unwrap();
    meera.sees("Meera Iyer").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn colleague_logs_in_with_the_checkers_link_and_the_makers_code() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [anil, usha] = ["anil", "usha"]
        .map(|login| log_in_staff(bank.client(), &driver, (login, "admin"), (1280, 800), false));
    let member = json!({ "login": "meera", "name": "Meera Iyer", "role": "support" });
    let _added: Value = bank.client().post("/v1/staff", &member).unwrap();
    anil.run("location.hash = '#/do/staff-link?login=meera'").unwrap();
    anil.write("#field-why", "Forgotten").unwrap();
    anil.press("Create reset link").unwrap();
    anil.sees("Pending approval").unwrap();
    let waiting: Value = bank.client().get("/v1/change-requests?state=waits").unwrap();
    let request = waiting["deeds"][0]["id"].as_str().unwrap();
    usha.run(&format!("location.hash = '#/deeds/{request}'")).unwrap();
    usha.press("Approve").unwrap();
    let shown = |window: &Window<'_>, words: &str, pattern: &str| {
        window.sees(words).unwrap();
        let found = window.run(&format!("return document.body.textContent.match({pattern})[0]"));
        found.unwrap().as_str().unwrap().to_owned()
    };
    let link = shown(&usha, "never to ANIL", "/http[^ ]*#set=part-[0-9a-f]{64}/");
    let code = shown(&anil, "never to USHA", "/([0-9]{4} ){3}[0-9]{4}/");

    let meera = driver.open((1280, 800), false).unwrap();
    meera.go(&link).unwrap();
    meera.write("#link-code", &code).unwrap();
    meera.write("input[type=password]", "correct horse battery").unwrap();
    meera.press("Save and log in").unwrap();
    meera.sees("Meera Iyer").unwrap();
}
