//! Consent to offline payments: what those who join read, and what staff then see.

use super::save_screenshot;
use crate::back_office::{SCREEN, click_link, log_in_staff};
use hundi_kit::Node;
use hundi_testnet::harness::browser::Driver;
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

fn invite(bank: &Counter) -> String {
    let invitation = json!({ "name": "Asha", "limit_minor": 100_000 });
    let invited: Value = bank.client().post("/v1/invitations", &invitation).unwrap();
    invited["url"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn join_screen_shows_terms_and_staff_see_the_consent() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let phone = driver.open(PHONE, false).unwrap();
    phone.go(&invite(&bank)).unwrap();
    phone.sees("you agree to offline payments").unwrap();
    save_screenshot(&phone, "consent-en");
    phone.press("हिन्दी").unwrap();
    phone.sees("ऑफ़लाइन भुगतान की सहमति").unwrap();
    save_screenshot(&phone, "consent-hi");
    phone.press("पैसे देने के लिए जुड़ें").unwrap();

    let meera = log_in_staff(bank.client(), &driver, ("meera", "reviewer"), SCREEN, false);
    meera.write("input[type=search]", "asha").unwrap();
    meera.sees("1 found").unwrap();
    meera.press("Asha").unwrap();
    click_link(&meera, "Details");
    meera.sees("Consent to offline payments").unwrap();
    meera.sees(", Hindi").unwrap();
    save_screenshot(&meera, "consent-desk");
    meera.press("Edit details").unwrap();
    meera.sees("Language of text alerts").unwrap();
    meera.run("document.querySelector('#field-language input').click()").unwrap();
    meera.write("#field-why", "At the counter").unwrap();
    meera.press("Save details").unwrap();
    meera.sees("Account ID (CLI and API)").unwrap();
    meera.sees("English").unwrap();
}

#[test]
#[ignore = "quick: needs page"]
fn join_command_prints_terms_and_records_consent() {
    let bank = Counter::open().unwrap();
    let laptop = Node::device(bank.dir().join("laptop")).unwrap();
    let output = laptop.command(&["join", &invite(&bank)]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(output.stderr.starts_with(b"By joining, you agree to offline payments"), "{output:?}");
    let invitations: Value = bank.client().get("/v1/invitations").unwrap();
    let [account, device] = ["account", "author"].map(|it| &invitations["invitations"][0][it]);
    let path = format!("/v1/accounts/{}/details", account.as_str().unwrap());
    let details: Value = bank.client().get(&path).unwrap();
    let consent = &details["offline_consents"][0];
    assert_eq!([&consent["device"], &consent["language"]], [device, &json!("en")]);
}
