//! Tests of the browser-only wallet, with real browsers and a real gateway: joining by invitation,
//! paying through the bank, and paying offline by QR code. Run `hundi-testnet page` first, as
//! `testnet/test.sh` does.

mod advance;
mod alerts;
mod aliases;
mod app;
mod consent;
mod engines;
mod external;
mod family;
pub(crate) mod feedback;
mod groups;
mod half_year;
mod handover;
mod members;
mod navigation;
mod notify;
mod orders;
mod receipts;
mod recovery;
mod reloads;
mod sale;
pub(crate) mod savings;
mod scenarios;
mod start;
mod statements;
mod tills;
pub(crate) mod updates;
pub(crate) mod village;
mod vouchers;

use hundi_kit::wait::until;
use hundi_testnet::harness::browser::{Driver, INSECURE, Window};
use hundi_testnet::harness::camera::{film, film_blurred};
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};
use std::path::Path;

/// Saves a screenshot for manual review if the environment variable `PICTURES` names a directory.
pub(crate) fn save_screenshot(window: &Window<'_>, name: &str) {
    if let Some(dir) = std::env::var_os("PICTURES") {
        window.picture(None, &Path::new(&dir).join(format!("people-{name}.png"))).unwrap();
    }
}

/// Enrols a customer whose phone connects through the proxy `road`, so that a test can take it
/// offline.
pub(crate) fn enrol_through_proxy<'d>(
    bank: &Counter,
    driver: &'d Driver,
    name: &str,
    road: &Road,
) -> Window<'d> {
    let phone = driver.open_by(PHONE, road).unwrap();
    bank.invite(&phone, name).unwrap();
    bank.join(&phone, |_| ()).unwrap();
    wait_until_cached(&phone);
    phone
}

/// Returns the total of the accounts with this name, including money reserved for offline use.
pub(crate) fn total_balance(bank: &Counter, name: &str) -> u64 {
    let accounts: Value = bank.client().get("/v1/accounts").unwrap();
    let rows = accounts["accounts"].as_array().unwrap().iter().filter(|row| row["name"] == name);
    rows.flat_map(|row| ["balance_minor", "reserved_minor"].map(|it| row[it].as_u64().unwrap()))
        .sum()
}

/// Switches a wallet to the home screen for payers. The harness enrols every phone with the home
/// screen for sellers.
pub(crate) fn use_payer_home(phone: &Window<'_>) {
    phone.press("More").unwrap();
    phone.sees("What will this phone mostly do?").unwrap();
    phone.run("document.querySelector('input[name=first]').click()").unwrap();
    phone.press("Back").unwrap();
    phone.sees("To a number").unwrap();
}

/// Requests the amount typed as `keys`, and saves a screenshot of the request's QR code to
/// `picture`.
pub(crate) fn request_payment(payee: &Window<'_>, keys: &str, memo: &str, picture: &Path) {
    payee.sees("Pay somebody").unwrap();
    // The payer's home screen has no keypad.
    if payee.run("return document.querySelector('.keys')").unwrap().is_null() {
        payee.press("Get paid").unwrap();
    }
    keys.chars().for_each(|key| payee.press(&key.to_string()).unwrap());
    payee.write("input.plain", memo).unwrap();
    payee.press("Get paid").unwrap();
    payee.sees("Hold this to").unwrap();
    payee.picture(Some(".code"), picture).unwrap();
}

pub(crate) fn pay(payer: &Window<'_>, picture: &Path, button: &str) {
    payer.press("Pay somebody").unwrap();
    payer.write("input[type=file]", picture.to_str().unwrap()).unwrap();
    payer.press(button).unwrap();
}

/// Presses "Copy it as text" and returns the contents of the QR codes on the screen.
pub(crate) fn copy_codes(payer: &Window<'_>) -> String {
    copy(payer, "Copy it as text")
}

pub(crate) fn copy_link(phone: &Window<'_>) -> String {
    copy(phone, "Copy it as a link")
}

fn copy(payer: &Window<'_>, button: &str) -> String {
    let keep = "navigator.clipboard.writeText = async (text) => { window.copied = text; }";
    payer.run(keep).unwrap();
    payer.press(button).unwrap();
    payer.sees("Copied").unwrap();
    payer.run("return window.copied").unwrap().as_str().unwrap().to_owned()
}

pub(crate) fn paste(window: &Window<'_>, text: &str) {
    let text = json!(text);
    let script = format!(
        "const area = document.querySelector('textarea'); area.value = {text}; \
         area.dispatchEvent(new Event('input', {{ bubbles: true }}))"
    );
    window.run(&script).unwrap();
}

/// Waits until the service worker has cached the wallet for offline use, which may take longer than
/// joining.
pub(crate) fn wait_until_cached(phone: &Window<'_>) {
    let is_kept =
        "return navigator.serviceWorker.getRegistration().then((it) => Boolean(it?.active))";
    phone.until(|| Ok(phone.run(is_kept)? == true), "a page that is kept").unwrap();
}

/// Waits until the visible browser tab has taken control of the wallet from another tab. The screen
/// cannot show this, because a suspended tab keeps its old content.
fn wait_for_wallet_handover(tab: &Window<'_>) {
    let answers = "return import('/page/device.js').then(({ ask }) => ask('/v1/phone')).then(() => true, () => false)";
    tab.until(|| Ok(tab.run(answers)? == true), "a tab with the wallet").unwrap();
}

#[test]
#[ignore = "quick: needs chromium, page"]
fn wallets_join_and_pay_online_and_offline() {
    let mut bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let ravi = bank.welcome(&driver, "Ravi's Tea", true).unwrap();
    let asha = bank.arrive(&driver, "Asha", false).unwrap();
    save_screenshot(&asha, "invited");
    bank.join(&asha, |window| save_screenshot(window, "digits")).unwrap();
    let code = bank.dir().join("code.png");

    request_payment(&ravi, "12.5", "chai", &code);
    save_screenshot(&ravi, "request");
    asha.press("Pay somebody").unwrap();
    asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
    // The phones have had no contact: the QR code carries the payee's bank-signed name.
    asha.sees("Ravi's Tea").unwrap();
    asha.sees("This name was checked by their bank").unwrap();
    save_screenshot(&asha, "confirm");
    asha.press("Pay ₹12.50").unwrap();
    ravi.sees("from Asha").unwrap();
    save_screenshot(&ravi, "received");
    asha.sees("●●●").unwrap();
    save_screenshot(&asha, "paid");
    ravi.press("Next customer").unwrap();
    asha.press("Done").unwrap();

    // Stop the bank, then reload both wallets from their offline cache.
    [&ravi, &asha].into_iter().for_each(wait_until_cached);
    bank.close().unwrap();
    for window in [&ravi, &asha] {
        window.run("location.reload()").unwrap();
        window.sees("until").unwrap();
    }
    request_payment(&ravi, "70", "lunch", &code);
    pay(&asha, &code, "Pay ₹70");
    asha.sees("Do not pay again").unwrap();
    save_screenshot(&asha, "payment-code");
    ravi.press("Scan their screen").unwrap();
    paste(&ravi, &copy_codes(&asha));
    ravi.sees("₹70").unwrap();
    ravi.sees("Not guaranteed until the bank has paid").unwrap();
    save_screenshot(&ravi, "received-offline");

    // Once the bank is back, both wallets show the payment as settled.
    bank.reopen().unwrap();
    ravi.sees("●●●").unwrap();
    asha.sees("●●●").unwrap();
}

/// One online phone is enough to settle a payment, whether it is the payer's or the payee's.
#[test]
#[ignore = "browser: needs chromium, page"]
fn payment_settles_with_one_phone_online() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let roads = [0, 1].map(|_| Road::new(bank.people().unwrap()).unwrap());
    let [ravi, asha] = [0, 1]
        .map(|at| enrol_through_proxy(&bank, &driver, ["Ravi's Tea", "Asha"][at], &roads[at]));
    let code = bank.dir().join("code.png");

    // Only the shop is online: it submits the payment to the bank.
    roads[1].close();
    request_payment(&ravi, "40", "chai", &code);
    pay(&asha, &code, "Pay ₹40");
    asha.sees("Do not pay again").unwrap();
    ravi.press("Scan their screen").unwrap();
    paste(&ravi, &copy_codes(&asha));
    ravi.sees("from Asha").unwrap();
    ravi.sees("The bank has paid").unwrap();
    ravi.press("Next customer").unwrap();
    asha.press("Done").unwrap();
    roads[1].reopen();
    asha.press("All payments").unwrap();
    asha.sees("●●●").unwrap();
    asha.press("Back").unwrap();

    // Only the customer is online: the bank settles before the shop has scanned the payment.
    roads[0].close();
    ravi.sees("No network").unwrap();
    request_payment(&ravi, "15", "bun", &code);
    pay(&asha, &code, "Pay ₹15");
    asha.sees("●●●").unwrap();
    ravi.press("Scan their screen").unwrap();
    paste(&ravi, &copy_codes(&asha));
    ravi.sees("₹15").unwrap();
    ravi.sees("from Asha").unwrap();
    save_screenshot(&ravi, "word-of-the-bank");
}

/// The phones communicate only by QR codes, through blurred simulated cameras.
#[test]
#[ignore = "browser: needs chromium, page"]
fn offline_payment_succeeds_with_blurred_qr_code_images() {
    let mut bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let films = ["ravi", "asha"].map(|name| bank.dir().join(name).with_extension("y4m"));
    let [ravi, asha] = [0, 1].map(|at| {
        film(&films[at], &[]).unwrap();
        let phone = driver.open_with(PHONE, at == 1, Some(&films[at])).unwrap();
        bank.invite(&phone, ["Ravi's Tea", "Asha"][at]).unwrap();
        bank.join(&phone, |_| ()).unwrap();
        phone
    });
    bank.close().unwrap();
    request_payment(&ravi, "45", "samosa", &bank.dir().join("code.png"));
    let link = copy_link(&ravi);
    film_blurred(&films[1], &[link.as_str()]).unwrap();
    asha.press("Pay somebody").unwrap();
    asha.press("Pay ₹45").unwrap();
    asha.sees("Do not pay again").unwrap();
    let shown = copy_codes(&asha);
    film_blurred(&films[0], &shown.lines().collect::<Vec<_>>()).unwrap();
    ravi.press("Scan their screen").unwrap();
    ravi.sees("from Asha").unwrap();
    ravi.sees("Not guaranteed until the bank has paid").unwrap();

    let opened = json!({
        "first visit": ["wide", "macro", "main"],
        "same page": ["main"],
        "switched by hand": ["main", "wide"],
        "chosen by hand": ["wide"],
        "new page": ["wide", "main"],
        "none focuses": ["wide", "macro", "main", "wide"],
        "none focuses again": ["wide"],
    });
    asha.run(include_str!("phones/lenses.js")).unwrap();
    assert_eq!(asha.run("return window.lensVisits").unwrap(), opened);
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn shop_refunds_payment_that_arrives_after_sale_was_cancelled() {
    let mut bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    let asha = bank.welcome(&driver, "Asha", true).unwrap();
    wait_until_cached(&ravi);
    bank.close().unwrap();
    let code = bank.dir().join("code.png");
    request_payment(&ravi, "70", "lunch", &code);
    pay(&asha, &code, "Pay ₹70");
    let unseen = copy_codes(&asha);
    asha.press("Done").unwrap();

    // Reloading the shop's wallet keeps the same sale open.
    ravi.run("location.reload()").unwrap();
    ravi.sees("Hold this to").unwrap();
    ravi.press("Cancel").unwrap();
    ravi.sees("Get paid").unwrap();
    request_payment(&ravi, "70", "lunch", &code);
    asha.press("Pay somebody").unwrap();
    asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
    asha.sees("You have already sent").unwrap();
    save_screenshot(&asha, "missed-dark");
    asha.press("This is another purchase").unwrap();
    asha.press("Pay ₹70").unwrap();
    asha.sees("Do not pay again").unwrap();
    ravi.press("Scan their screen").unwrap();
    let seen = copy_codes(&asha);
    paste(&ravi, &seen);
    ravi.sees("from Asha").unwrap();
    ravi.press("Next customer").unwrap();

    // Scanning the same payment again does not count as a second payment.
    request_payment(&ravi, "70", "lunch", &code);
    ravi.press("Scan their screen").unwrap();
    paste(&ravi, &seen);
    ravi.sees("You have this payment already").unwrap();
    save_screenshot(&ravi, "had-before");
    ravi.press("Done").unwrap();
    ravi.sees("Hold this to").unwrap();
    ravi.press("Cancel").unwrap();

    // The first, unscanned payment arrives late. The wallet prompts the shop, which refunds it.
    ravi.press("Pay somebody").unwrap();
    paste(&ravi, &unseen);
    ravi.press("Next customer").unwrap();
    ravi.sees("Asha has paid ₹70 for a sale that you cancelled").unwrap();
    bank.reopen().unwrap();
    ravi.sees("You have").unwrap();
    ravi.press("Give it back").unwrap();
    ravi.press("Give ₹70 back").unwrap();
    let is_one = || ["Ravi's Tea", "Asha"].map(|it| total_balance(&bank, it)) == [507_000, 493_000];
    until("one of the two is paid", is_one);
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn switching_tabs_keeps_wallet_state() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap().full();
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    let url = ravi.run("return location.href").unwrap();
    // Only one browser tab runs the wallet at a time: the visible one.
    let [first, second] = ravi.tab().unwrap();
    ravi.go(url.as_str().unwrap()).unwrap();
    ravi.sees("₹1,000 until").unwrap();
    ravi.switch(&first).unwrap();
    wait_for_wallet_handover(&ravi);
    ravi.sees("₹1,000 until").unwrap();
    request_payment(&ravi, "5", "bun", &bank.dir().join("bun.png"));
    // A sale left open in the suspended first tab appears in the second.
    ravi.switch(&second).unwrap();
    ravi.run("location.reload()").unwrap();
    ravi.sees("Hold this to").unwrap();
    ravi.press("Cancel").unwrap();
    ravi.sees("Pay somebody").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn customer_reports_lost_phone_from_replacement_phone() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let old = bank.welcome(&driver, "Asha", false).unwrap();
    let accounts: Value = bank.client().get("/v1/accounts").unwrap();
    let account = accounts["accounts"][0]["account"].clone();
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    let code = bank.dir().join("code.png");
    request_payment(&ravi, "12.5", "chai", &code);
    pay(&old, &code, "Pay ₹12.50");
    old.sees("●●●").unwrap();
    old.press("Done").unwrap();
    ravi.press("Next customer").unwrap();
    // Pay the shop's reusable printed QR code, and save the shop as a payee.
    ravi.press("Get paid").unwrap();
    ravi.press("Make a code for the wall").unwrap();
    ravi.sees("Scan, type the amount, pay").unwrap();
    // The name loads later and shifts the QR code, so wait for it before the screenshot.
    ravi.sees("Ravi's Tea").unwrap();
    save_screenshot(&ravi, "wall");
    ravi.picture(Some(".code"), &code).unwrap();
    old.press("Pay somebody").unwrap();
    old.write("input[type=file]", code.to_str().unwrap()).unwrap();
    old.sees("Keep them for next time").unwrap();
    old.run("document.querySelector('input[type=checkbox]').click()").unwrap();
    old.write("input[inputmode]", "५").unwrap();
    save_screenshot(&old, "keep");
    old.press("Pay ₹5").unwrap();
    old.sees("●●●").unwrap();
    // The bank issues a second invitation for the same account.
    let invitation = json!({ "account": account, "limit_minor": 50_000 });
    let invited: Value = bank.client().post("/v1/invitations", &invitation).unwrap();
    let new = driver.open(PHONE, false).unwrap();
    new.go(invited["url"].as_str().unwrap()).unwrap();
    bank.confirm(&new, |_| ()).unwrap();
    new.sees("₹500 until").unwrap();
    // The payee saved on the old phone appears on the new one, and can be renamed.
    new.press("Pay somebody").unwrap();
    new.press("Saved payees").unwrap();
    new.press("✎").unwrap();
    new.write("input[maxlength]", ", tea").unwrap();
    save_screenshot(&new, "person");
    new.press("Save").unwrap();
    new.sees("Ravi's Tea, tea").unwrap();
    save_screenshot(&new, "people");
    new.press("Ravi's Tea, tea").unwrap();
    new.write("input[inputmode]", "7").unwrap();
    new.press("Pay ₹7").unwrap();
    new.sees("●●●").unwrap();
    new.press("Done").unwrap();

    new.run("window.confirm = () => true").unwrap();
    new.press("until").unwrap();
    new.press("Your account").unwrap();
    // The account statement lists the old phone's payments and their payee.
    new.sees("At the counter").unwrap();
    new.sees("Ravi's Tea").unwrap();
    new.sees("− ₹12.50").unwrap();
    new.press("Report it lost").unwrap();
    new.sees("What it did not pay of ₹982.50 comes back to you by").unwrap();
    save_screenshot(&new, "account");
    old.press("Done").unwrap();
    // Only the old phone is frozen, and its wallet shows that.
    let frozen: Value = bank.client().get("/v1/limits").unwrap();
    let of = |limit: u64| {
        let rows = frozen["limits"].as_array().unwrap();
        rows.iter().find(|row| row["name"] == "Asha" && row["limit_minor"] == limit).unwrap()["frozen"].clone()
    };
    assert_eq!([of(100_000), of(50_000)], [json!(true), json!(false)]);
    old.press("This phone is stopped").unwrap();
    old.press("Your account").unwrap();
    old.sees("This phone was reported lost").unwrap();

    // The old phone is found, and rejoins with a new invitation and a new key.
    let invited: Value = bank.client().post("/v1/invitations", &invitation).unwrap();
    old.go(invited["url"].as_str().unwrap()).unwrap();
    old.sees("Begin again").unwrap();
    save_screenshot(&old, "again");
    old.press("Begin again").unwrap();
    bank.confirm(&old, |_| ()).unwrap();
    old.sees("until").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn stolen_invitation_is_reported_and_thief_cannot_enrol() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let invited = json!({ "name": "Asha", "limit_minor": 100_000, "fund_minor": 500_000 });
    let invited: Value = bank.client().post("/v1/invitations", &invited).unwrap();
    let [thief, asha] = [true, false].map(|dark| {
        let window = driver.open(PHONE, dark).unwrap();
        window.go(invited["url"].as_str().unwrap()).unwrap();
        window.sees("invites you").unwrap();
        window
    });
    thief.press("Join").unwrap();
    thief.sees("Read this to your bank").unwrap();
    asha.press("Join").unwrap();
    asha.sees("Scan the invitation").unwrap();
    asha.sees("Another phone").unwrap();
    save_screenshot(&asha, "second");

    // Staff freeze the thief's phone, which used the invitation first, so the bank refuses its
    // confirmation code.
    let digits = thief.run("return document.querySelector('.digits').textContent").unwrap();
    let rows: Value = bank.client().get("/v1/invitations").unwrap();
    let row = &rows["invitations"][0];
    let freeze = json!({ "author": row["author"], "reason": "lost" });
    let _frozen: Value = bank.client().post("/v1/freezes", &freeze).unwrap();
    let digits = json!({ "digits": digits });
    let confirmed = bank.client().post::<Value>("/v1/invitations/confirm", &digits);
    let refused = confirmed.unwrap_err().to_string();
    assert!(refused.contains("a phone that is now frozen"), "{refused}");
    // The real customer gets a new invitation for the same account.
    let again = json!({ "account": row["account"], "limit_minor": 100_000, "fund_minor": 500_000 });
    let again: Value = bank.client().post("/v1/invitations", &again).unwrap();
    // She pastes its link, which a message has wrapped and punctuated.
    let link = again["url"].as_str().unwrap();
    let (start, end) = link.split_at(link.len() - 10);
    paste(&asha, &format!("{start}\n{end}. Thanks"));
    bank.join(&asha, |_| ()).unwrap();
}

/// The main button is visible without scrolling on the smallest screens, in portrait and landscape.
#[test]
#[ignore = "browser: needs chromium, page"]
fn main_button_is_visible_on_smallest_screens() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    for (at, size) in [(320, 480), (640, 360)].into_iter().enumerate() {
        let window = driver.open(size, at == 1).unwrap();
        let fits = |screen: &str| {
            save_screenshot(&window, &format!("small-{at}-{screen}"));
            let below = "return document.querySelector('.dock > :last-child').getBoundingClientRect().bottom - innerHeight";
            let below = window.run(below).unwrap().as_f64().unwrap();
            assert!(below <= 0.0, "{screen} at {size:?}: the button is {below} too low");
        };
        bank.invite(&window, &format!("Ravi's Tea {at}")).unwrap();
        fits("invited");
        bank.join(&window, |_| fits("digits")).unwrap();
        fits("home");
        request_payment(&window, "12.5", "chai", &bank.dir().join("code.png"));
        fits("request");
    }
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn refund_is_not_counted_as_income() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    crate::set_midday_zone(&ravi);
    let asha = bank.welcome(&driver, "Asha", false).unwrap();
    use_payer_home(&asha);
    let code = bank.dir().join("code.png");
    for sum in ["30", "12"] {
        request_payment(&ravi, sum, "chai", &code);
        pay(&asha, &code, &format!("Pay ₹{sum}"));
        ravi.press("Next customer").unwrap();
        asha.sees("●●●").unwrap();
        asha.press("Done").unwrap();
    }
    ravi.sees("today ₹42").unwrap();
    ravi.press("+ ₹12").unwrap();
    ravi.press("Give it back").unwrap();
    ravi.press("Give ₹12 back").unwrap();
    ravi.sees("Returned").unwrap();
    ravi.press("Done").unwrap();
    ravi.sees("today ₹30").unwrap();
    // The customer's history shows the refund, but it does not count as today's income.
    asha.press("All payments").unwrap();
    asha.sees("Returned").unwrap();
    asha.press("Back").unwrap();
    assert!(!asha.text().unwrap().contains("today"), "it counts as earned");
    // The phone's Back button does not leave the wallet.
    asha.press("Pay somebody").unwrap();
    asha.run("history.back()").unwrap();
    asha.sees("₹958 until").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn typed_amounts_are_parsed_and_insecure_origin_cannot_enrol() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let window = bank.arrive(&driver, "Asha", false).unwrap();
    let secure = window.run("return location.href").unwrap();
    let insecure = secure.as_str().unwrap().replace("127.0.0.1", INSECURE);
    let other = driver.open(PHONE, true).unwrap();
    other.go(&insecure).unwrap();
    other.sees("This browser cannot save your wallet").unwrap();
    save_screenshot(&other, "nothing-kept");
    let read = |text: &str| {
        let script = format!(
            "return import('/page/words.js').then(({{ readSum }}) => readSum({}, 'INR')).catch((it) => it.message)",
            json!(text)
        );
        window.run(&script).unwrap()
    };
    for (text, minor) in [
        ("12", 1_200),
        ("12.5", 1_250),
        ("0.01", 1),
        (".5", 50),
        ("12.", 1_200),
        ("1 25 000", 12_500_000),
        (" ₹ 1,25,000 ", 12_500_000),
        ("1,250.50", 125_050),
        ("Rs. 500/-", 50_000),
        ("rs 70", 7_000),
        ("500 INR", 50_000),
        ("१२५.५०", 12_550),
        ("٤٢", 4_200),
        ("௭௦", 7_000),
    ] {
        assert_eq!(read(text), json!(minor), "{text}");
    }
    for (text, why) in [
        ("12,50", "Do you mean 12.50 or 1250? Type the one that you mean."),
        ("12 50", "Do you mean 12.50 or 1250? Type the one that you mean."),
        ("1.234", "1.234 has too many digits after the point."),
        ("-5", "Type an amount, such as 1500 or 12.50."),
        ("1e3", "Type an amount, such as 1500 or 12.50."),
        ("12x", "Type an amount, such as 1500 or 12.50."),
        (".", "Type an amount, such as 1500 or 12.50."),
        ("99999999999999", "That amount is too large."),
    ] {
        assert_eq!(read(text), json!(why), "{text}");
    }
}

/// Long names are shown whole. They and a day's sales must not overflow the screen horizontally, in
/// Hindi or English.
#[test]
#[ignore = "browser: needs chromium, page"]
fn long_names_and_history_fit_small_screen() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let name = "श्री वेंकटेश्वर किराना एवं जनरल स्टोर, मुख्य बाज़ार";
    let shop = bank.welcome(&driver, name, false).unwrap();
    crate::set_midday_zone(&shop);
    let payer = "अनंतलक्ष्मी सुब्रह्मण्यम वेंकटराघवन श्रीवास्तव";
    let asha = bank.welcome(&driver, payer, true).unwrap();
    use_payer_home(&asha);
    let shows_whole = |phone: &Window<'_>, name: &str| {
        let script = format!(
            "const names = [...document.querySelectorAll('.name, .who, .lead')].filter((it) => it.textContent.includes('{name}'));
            return names.length > 0 && names.every((it) => it.scrollWidth <= it.clientWidth)"
        );
        phone.until(|| Ok(phone.run(&script)? == true), name).unwrap();
    };
    for sum in [5, 12, 230] {
        let ask = format!(
            "return import('/page/device.js').then(({{ ask }}) => ask('/v1/requests', {{ amount_minor: {sum}00, memo: 'rice and lentils' }}))"
        );
        let request = shop.run(&ask).unwrap();
        let pay = format!(
            "return import('/page/device.js').then(({{ ask }}) => ask('/v1/payments', {{ uri: {} }}))",
            request["uri"]
        );
        asha.run(&pay).unwrap();
    }
    shop.sees("today ₹247").unwrap();
    shop.press("हिन्दी").unwrap();
    shop.sees("पैसे लें").unwrap();
    save_screenshot(&shop, "hindi-home");
    let wide = "return document.documentElement.scrollWidth - innerWidth";
    assert_eq!(shop.run(wide).unwrap(), 0);
    shop.press("सभी भुगतान").unwrap();
    shop.sees("●●●").unwrap();
    shows_whole(&shop, payer);
    save_screenshot(&shop, "hindi-history");
    assert_eq!(shop.run(wide).unwrap(), 0);
    let has_tile = "return document.querySelector('.recent .who') !== null";
    asha.until(|| Ok(asha.run(has_tile)? == true), "a recent payee").unwrap();
    shows_whole(&asha, name);
    asha.press("All payments").unwrap();
    asha.sees("●●●").unwrap();
    shows_whole(&asha, name);
    save_screenshot(&asha, "long-history-dark");
    asha.press("rice and lentils").unwrap();
    asha.sees("Show that code again").unwrap();
    save_screenshot(&asha, "long-detail-dark");
    assert_eq!(asha.run(wide).unwrap(), 0);

    let ask = "return import('/page/device.js').then(({ ask }) => ask('/v1/requests', { amount_minor: 900 }))";
    let uri = &shop.run(ask).unwrap()["uri"];
    asha.run(&format!("return import('/page/navigation.js').then(({{ go }}) => {{ go('Scan', {{ scanned: {uri} }}); }})"))
        .unwrap();
    asha.sees("Pay ₹9").unwrap();
    shows_whole(&asha, name);
    save_screenshot(&asha, "long-slip-dark");
}

/// Edits a file in a copy of the web wallet, and deletes its precompressed variants, which would
/// otherwise be served.
pub(crate) fn edit_page_file(file: &Path, edit: impl FnOnce(String) -> String) {
    std::fs::write(file, edit(std::fs::read_to_string(file).unwrap())).unwrap();
    for suffix in ["gz", "br"] {
        drop(std::fs::remove_file(file.with_added_extension(suffix)));
    }
}
