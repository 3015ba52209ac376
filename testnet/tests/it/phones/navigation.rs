//! Tests the wallet's navigation: the home screen, the Back button, accidental taps and repeat
//! payments. Also covers local currency formats, voucher migration and group members.

use super::{paste, save_screenshot, use_payer_home};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

fn wall_code(shop: &Window<'_>) -> String {
    let script = "return import('/page/device.js')
        .then((it) => it.ask('/v1/requests', { standing: true, expires_s: 864000 }))";
    shop.run(script).unwrap()["uri"].as_str().unwrap().to_owned()
}

fn button_places(phone: &Window<'_>) -> Value {
    let script = "return [...document.querySelectorAll('.shortcuts button, .dock button')]
        .map((it) => [it.textContent, it.getBoundingClientRect().x, it.getBoundingClientRect().y])";
    phone.run(script).unwrap()
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_keeps_typed_amount_and_can_repeat_payment_offline() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [ravi, asha] = ["Ravi's Tea", "Asha"].map(|it| bank.welcome(&driver, it, false).unwrap());
    use_payer_home(&asha);
    let places = button_places(&asha);

    // An amount typed on the keypad survives the scan. The Pay button ignores taps when it first
    // appears.
    asha.press("Get paid").unwrap();
    ["4", "0"].into_iter().for_each(|key| asha.press(key).unwrap());
    asha.press("Pay somebody").unwrap();
    let watch = "new MutationObserver(() => {
        const pay = document.querySelector('.sign');
        if (pay) window.atFirst ??= getComputedStyle(pay).pointerEvents;
    }).observe(document.body, { childList: true, subtree: true })";
    asha.run(watch).unwrap();
    paste(&asha, &wall_code(&ravi));
    asha.write("input[name=note]", "milk").unwrap();
    save_screenshot(&asha, "wall-note");
    asha.press("Pay ₹40").unwrap();
    assert_eq!(asha.run("return window.atFirst").unwrap(), "none");
    ravi.sees("from Asha").unwrap();
    asha.sees("●●●").unwrap();
    asha.run("history.back()").unwrap();
    asha.sees("₹4,960").unwrap();
    assert_eq!(button_places(&asha), places);
    save_screenshot(&asha, "payer-home");

    asha.press("All payments").unwrap();
    asha.write("input[type=search]", "milk").unwrap();
    asha.press("Ravi's Tea").unwrap();
    save_screenshot(&asha, "receipt");
    asha.press("Report a problem").unwrap();
    asha.write("textarea", "The milk was sour").unwrap();
    save_screenshot(&asha, "report");
    asha.press("Send to my bank").unwrap();
    asha.sees("Your bank has your report").unwrap();
    let calls: Value = bank.client().get("/v1/calls").unwrap();
    assert!(calls["calls"][0]["said"]["text"].as_str().unwrap().starts_with("The milk was sour"));
    for screen in ["Pay again", "Your account"] {
        asha.run("history.back()").unwrap();
        asha.sees(screen).unwrap();
    }
    assert_eq!(asha.run("return document.querySelector('input').value").unwrap(), "milk");
    asha.press("Back").unwrap();

    bank.close().unwrap();
    asha.sees("No network. Last known balance ₹4,960").unwrap();
    asha.press("Ravi's Tea").unwrap();
    asha.write("input[inputmode]", "25").unwrap();
    asha.press("Pay ₹25").unwrap();
    asha.sees("Do not pay again").unwrap();
    asha.press("Done").unwrap();
    asha.sees("Last known balance ₹4,935").unwrap();
    assert_eq!(button_places(&asha), places);
    save_screenshot(&asha, "payer-home-offline");
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_offers_payment_lock_at_enrolment_and_formats_naira() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let invitation = json!({ "name": "Ngozi", "currency": "NGN", "limit_minor": 10_000, "fund_minor": 25_000_000 });
    let invited: Value = bank.client().post("/v1/invitations", &invitation).unwrap();
    let phone = driver.open(PHONE, false).unwrap();
    phone.own_passkeys().unwrap();
    phone.go(invited["url"].as_str().unwrap()).unwrap();
    phone.sees("invites you").unwrap();
    phone.run("document.querySelector('input[type=checkbox]').click()").unwrap();
    phone.press("Join to pay").unwrap();
    phone.sees("Set the lock").unwrap();
    phone.press("Back").unwrap();
    phone.sees("Read this to your bank").unwrap();
    let digits = phone.run("return document.querySelector('.digits').textContent").unwrap();
    let _: Value =
        bank.client().post("/v1/invitations/confirm", &json!({ "digits": digits })).unwrap();
    phone.sees("₦250,000").unwrap();
    phone.press("हिन्दी").unwrap();
    phone.sees("आपके पास ₦250,000").unwrap();
    let script = "return import('/page/words.js').then(({ readSum }) =>
        ['₦200000', 'N200,000', 'NGN 200 000.00'].map((it) => readSum(it, 'NGN')))";
    assert_eq!(phone.run(script).unwrap(), json!([20_000_000, 20_000_000, 20_000_000]));

    let script = "return import('/page/rails.js').then(({ foreignCodeIn }) =>
        foreignCodeIn('Please pay upi://pay?pa=tea@bank&am=5. Thanks!'))";
    assert_eq!(phone.run(script).unwrap(), "upi://pay?pa=tea@bank&am=5");
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn legacy_vouchers_are_migrated_and_encrypted() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let asha = bank.welcome(&driver, "Asha", false).unwrap();
    let sheets = json!([{ "sheet": "1", "vouchers": [{ "code": "VOUCHER:SECRET" }] }]);
    asha.run(&format!("localStorage.vouchers = JSON.stringify({sheets})")).unwrap();
    asha.reload().unwrap();
    asha.sees("until").unwrap();
    let script = "const rows = (database, table) => new Promise((done) => { indexedDB.open(database).onsuccess = ({ target }) => {
            target.result.transaction(table).objectStore(table).getAll().onsuccess = (it) => done(it.target.result); }; });
        return Promise.all([rows('own-vouchers', 'sheets'), rows('keys', 'keys'), import('/page/voucher-store.js').then((it) => it.stored('vouchers'))])
            .then(([[row], [{ key }], read]) => ({ fields: Object.keys(row), extractable: key.extractable, read,
                inClear: (new TextDecoder().decode(row.encrypted) + JSON.stringify(localStorage)).includes('SECRET') }))";
    let expected = json!({ "fields": ["id", "iv", "encrypted"], "extractable": false, "read": sheets, "inClear": false });
    assert_eq!(asha.run(script).unwrap(), expected);
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn bill_splitting_handles_guest_late_joiner_and_refund() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [asha, bilal] = ["Asha", "Bilal"].map(|it| bank.welcome(&driver, it, false).unwrap());
    let press_all = |buttons: &[&str]| buttons.iter().for_each(|it| asha.press(it).unwrap());
    press_all(&["Groups", "New group"]);
    asha.write("[name=group]", "Trip").unwrap();
    asha.press("Start the group").unwrap();
    asha.run("navigator.clipboard.writeText = async (text) => { window.copied = text; }").unwrap();
    press_all(&["Copy it", "To the bills", "New bill"]);
    asha.write("[name=title]", "Hotel").unwrap();
    asha.write("[name=sum]", "900").unwrap();
    asha.press("Split it").unwrap();
    asha.sees("Date").unwrap();
    asha.run("Object.assign(document.querySelector('[name=date]'), { value: '2021-03-04' }).dispatchEvent(new Event('change'))").unwrap();
    asha.run("history.back()").unwrap();
    asha.sees("4 Mar 2021").unwrap();
    asha.sees("Nobody shares these bills yet").unwrap();

    asha.press("Invite people").unwrap();
    asha.write("[name=guest]", "Dadi").unwrap();
    asha.press("Add").unwrap();
    asha.sees("No account: settles in cash").unwrap();
    save_screenshot(&asha, "group-guest");
    press_all(&["To the bills", "Include"]);
    asha.sees("₹450").unwrap();
    bilal.press("Pay somebody").unwrap();
    paste(&bilal, asha.run("return window.copied").unwrap().as_str().unwrap());
    bilal.press("Join").unwrap();
    asha.sees("Bilal has joined. Are they one of these friends?").unwrap();
    save_screenshot(&asha, "group-late");
    asha.press("No, somebody else").unwrap();
    asha.sees("Bilal joined later").unwrap();
    press_all(&["Include", "Money that came back"]);
    asha.write("[name=title]", "Deposit").unwrap();
    asha.write("[name=sum]", "300").unwrap();
    save_screenshot(&asha, "group-refund");
    asha.press("Record").unwrap();
    bilal.sees("You owe\n₹200").unwrap();
    save_screenshot(&bilal, "group-refunded");
    bilal.press("Changes").unwrap();
    bilal.sees("Asha added Dadi").unwrap();
}
