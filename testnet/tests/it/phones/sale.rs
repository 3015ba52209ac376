//! The offline sale: how many taps it takes, what the till makes of each payment, and what both
//! phones say about their money.

use super::{copy_codes, paste, pay, request_payment, save_screenshot, use_payer_home};
use crate::accessibility::AxeChecker;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::Counter;
use serde_json::{Value, json};

pub(super) fn shows(phone: &Window<'_>, selector: &str) -> bool {
    let script = format!("return document.querySelector({}) !== null", json!(selector));
    phone.run(&script).unwrap() == true
}

fn type_keys(phone: &Window<'_>, keys: &str) {
    keys.chars().for_each(|key| phone.press(&key.to_string()).unwrap());
}

/// Makes a code for the wall, and returns its link.
pub(super) fn wall_link(shop: &Window<'_>) -> String {
    let script = "return import('/page/sale.js').then((it) => it.createRequest({ standing: true, expires_s: 864000 }))";
    shop.run(script).unwrap()["uri"].as_str().unwrap().to_owned()
}

/// Pays a wall code, and stays on the payment.
pub(super) fn pay_wall(payer: &Window<'_>, link: &str, rupees: u64) {
    payer.press("Pay somebody").unwrap();
    payer.sees("Or paste").unwrap();
    paste(payer, link);
    payer.sees("How much").unwrap();
    type_keys(payer, &rupees.to_string());
    payer.press(&format!("Pay ₹{rupees}")).unwrap();
}

fn code_on(phone: &Window<'_>) -> Value {
    let script = "const svg = document.querySelector('.code svg');
        return svg && { size: svg.viewBox.baseVal.width, path: svg.firstChild.getAttribute('d') }";
    phone.run(script).unwrap()
}

/// Holds a phone's camera to a code, which may change, until the phone shows `selector`.
fn scan(phone: &Window<'_>, code: impl Fn() -> Value, selector: &str) {
    let is_read = || {
        phone.run(&format!("window.inView = {}", code()))?;
        Ok(shows(phone, selector))
    };
    phone.until(is_read, selector).unwrap();
    phone.run("window.inView = null").unwrap();
}

fn shop_and_payer<'d>(bank: &Counter, driver: &'d Driver) -> [Window<'d>; 2] {
    let [shop, payer] = ["Ravi", "Asha"].map(|name| bank.welcome(driver, name, false).unwrap());
    crate::set_midday_zone(&shop);
    use_payer_home(&payer);
    [shop, payer]
}

/// Taps are counted from the first screen until the payer is back on it.
#[test]
#[ignore = "browser: needs chromium, page"]
fn offline_sale_takes_four_taps_and_two_scans() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [shop, payer] = shop_and_payer(&bank, &driver);
    ["Get paid", "Make a code for the wall"].into_iter().for_each(|it| shop.press(it).unwrap());
    shop.sees("Print").unwrap();
    let poster = code_on(&shop);
    shop.press("Back").unwrap();
    bank.close().unwrap();
    for phone in [&shop, &payer] {
        phone.sees("No network").unwrap();
        phone.answers("camera", true).unwrap();
        phone.run(include_str!("camera.js")).unwrap();
    }
    let finish = |rupees: u64| {
        scan(&shop, || code_on(&payer), ".got.green");
        shop.sees(&format!("₹{rupees} from Asha")).unwrap();
        payer.press("Done").unwrap();
        payer.sees("Payments left").unwrap();
        assert!(!shows(&payer, ".card"), "skipping the receipt has left a card");
        let taps = [&shop, &payer]
            .map(|it| it.run("const { taps } = window; window.taps = 0; return taps"));
        assert_eq!(taps.into_iter().map(|it| it.unwrap().as_u64().unwrap()).sum::<u64>(), 4);
    };
    // The second purchase is not interrupted by the first, which has no receipt.
    for (keys, rupees) in [("20+2.5+7.5", 30), ("45", 45)] {
        type_keys(&shop, keys);
        shop.press("Get paid").unwrap();
        payer.press("Pay somebody").unwrap();
        scan(&payer, || code_on(&shop), ".sign");
        payer.press(&format!("Pay ₹{rupees}")).unwrap();
        finish(rupees);
    }
    payer.press("Pay somebody").unwrap();
    scan(&payer, || poster.clone(), ".typing");
    type_keys(&payer, "12");
    payer.press("Pay ₹12").unwrap();
    shop.press("Pay somebody").unwrap();
    finish(12);
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn only_money_that_was_asked_for_matches_sale() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let phone = bank.arrive(&driver, "Ravi", false).unwrap();
    let [this, other, expired, wall] = ["707274aa", "707274bb", "707274cc", "77616c6c"];
    let request = json!({ "request": this, "amount_minor": 300 });
    let sale = json!({ "request": request, "replaced": [expired], "arrivals": ["during"] });
    let any_sum = json!({ "request": { "request": this } });
    let [scanned, known, old, foreign, shared] =
        ["isScanned", "isKnown", "isOld", "isForeign", "isShared"]
            .map(|fact| json!({ "isScanned": true, fact: true }));
    for (id, kind, request, minor, sale, facts, expected) in [
        ("a", "payment", this, 300, &sale, &json!({}), "paid"),
        ("a", "payment", this, 300, &sale, &known, "paid"),
        ("a", "payment", this, 30, &sale, &json!({}), "too-little"),
        ("a", "payment", expired, 300, &sale, &json!({}), "paid"),
        ("a", "payment", other, 300, &sale, &scanned, "other-sale"),
        ("a", "payment", wall, 300, &sale, &scanned, "paid"),
        ("a", "payment", wall, 300, &sale, &json!({}), "unconfirmed"),
        ("a", "payment", wall, 299, &sale, &scanned, "too-little"),
        ("a", "payment", wall, 301, &sale, &json!({}), "too-much"),
        ("a", "payment", wall, 300, &sale, &known, "seen"),
        ("during", "payment", wall, 300, &sale, &known, "paid"),
        ("a", "payment", wall, 300, &sale, &old, "earlier"),
        ("a", "payment", wall, 300, &sale, &foreign, "other-sale"),
        ("a", "payment", "", 300, &sale, &shared, "any-till"),
        ("a", "payment", "", 301, &sale, &shared, "any-till"),
        ("a", "payment", "", 300, &Value::Null, &shared, "any-till"),
        ("yesterday", "payment", wall, 300, &sale, &json!({}), "earlier"),
        ("refunded", "payment", wall, 300, &sale, &scanned, "seen"),
        ("a", "refund", "", 300, &sale, &scanned, "refund"),
        ("a", "refund", "", 300, &any_sum, &scanned, "no-sale"),
        ("a", "payment", wall, 7, &any_sum, &scanned, "paid"),
        ("a", "payment", other, 7, &Value::Null, &scanned, "no-sale"),
        ("a", "payment", wall, 7, &Value::Null, &known, "seen"),
    ] {
        let payment = json!({
            "id": id, "kind": kind, "request": request, "amount_minor": minor,
            "signed_at": (id == "yesterday").then_some(1), "returned_minor": u8::from(id == "refunded"),
        });
        let script = format!(
            "return import('/page/sale-match.js').then((it) => it.matchSale({payment}, {sale}, {facts}))"
        );
        assert_eq!(phone.run(&script).unwrap(), expected, "{payment} {sale} {facts}");
    }
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn half_paid_sale_and_unused_voucher_show_what_is_pending() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let phone = bank.arrive(&driver, "Ravi", false).unwrap();
    let script = "return import('/page/payment.js').then(({ shortfallOf, sureness }) => [
        ...['contested', 'received'].map((state) => shortfallOf({ state, paid_minor: 40000, pending_minor: 50000, currency: 'INR' })),
        sureness({ state: 'settled', direction: 'out', status_reason: 'redemption' }).marks,
    ])";
    assert_eq!(phone.run(script).unwrap(), json!(["₹400 of ₹900 is paid", false, "◔"]));
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn today_has_the_sales_made_and_the_refunds_given_today() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let phone = bank.arrive(&driver, "Ravi", false).unwrap();
    let script = "return import('/page/payment.js').then(({ dayOf, ofDay, takings }) => {
        const [time, before] = [1_800_000_000, 1_800_000_000 - 20 * 86400];
        const sale = { direction: 'in', kind: 'payment', state: 'settled', time, returned_minor: 0 };
        const refund = { ...sale, direction: 'out', kind: 'refund' };
        const list = [
            { ...sale, amount_minor: 700 },
            { ...sale, amount_minor: 50, signed_at: before },
            { ...sale, amount_minor: 300, time: before, returned_minor: 100 },
            { ...refund, amount_minor: 100 },
            { ...refund, amount_minor: 9, state: 'rejected' },
        ];
        return [time, before].map((it) => takings(ofDay(list, dayOf(it))).total);
    })";
    assert_eq!(phone.run(script).unwrap(), json!([600, 350]));
}

#[test]
#[ignore = "browser: needs chromium, page, axe"]
fn wall_payment_that_arrives_during_sale_waits_for_shop() {
    let (axe, bank, driver) =
        (AxeChecker::new(), Counter::open().unwrap(), Driver::start().unwrap());
    let [shop, payer] = shop_and_payer(&bank, &driver);
    let wall = wall_link(&shop);
    request_payment(&shop, "300", "rice", &bank.dir().join("code.png"));
    pay_wall(&payer, &wall, 30);
    shop.sees("₹270 less than you asked for").unwrap();
    assert!(!shows(&shop, ".green, .arrived:not(.doubted)"));
    shop.press("Yes").unwrap();
    axe.assert_accessible(&shop, "too little");
    shop.press("Ask for ₹270").unwrap();
    shop.sees("₹30 of ₹300 is paid").unwrap();
    payer.press("Done").unwrap();
    pay_wall(&payer, &wall, 270);
    shop.sees("Is it for this sale?").unwrap();
    shop.press("Yes").unwrap();
    shop.press("Next customer").unwrap();
    shop.press("today ₹300").unwrap();
    shop.sees("Sales: 1").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn short_payments_add_up_only_for_same_payer() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [shop, payer] = shop_and_payer(&bank, &driver);
    let (other, wall) = (bank.welcome(&driver, "Meena", false).unwrap(), wall_link(&shop));
    bank.close().unwrap();
    request_payment(&shop, "60", "rice", &bank.dir().join("code.png"));
    for (phone, rupees, text, button) in [
        (&payer, 45, "₹15 less than you asked for", "Back"),
        (&other, 15, "₹45 less than you asked for", "Back"),
        (&payer, 10, "₹5 less than you asked for", "Back"),
        (&payer, 5, "₹60 in all", "Next customer"),
    ] {
        pay_wall(phone, &wall, rupees);
        shop.press("Scan their screen").unwrap();
        paste(&shop, &copy_codes(phone));
        phone.press("Done").unwrap();
        shop.sees(text).unwrap();
        save_screenshot(&shop, &format!("short-{rupees}"));
        shop.press(button).unwrap();
    }
    shop.press("today ₹75").unwrap();
    shop.sees("Sales: 2").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn offline_summary_counts_incoming_money_and_last_payments() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [shop, payer] = shop_and_payer(&bank, &driver);
    let (wall, code) = (wall_link(&shop), bank.dir().join("code.png"));
    bank.close().unwrap();
    request_payment(&shop, "400", "rice", &code);
    pay(&payer, &code, "Pay ₹400");
    shop.press("Scan their screen").unwrap();
    paste(&shop, &copy_codes(&payer));
    for button in ["Next customer", "Asha", "Give it back", "Give ₹400 back"] {
        shop.press(button).unwrap();
    }
    ["Done", "Pay somebody"].into_iter().for_each(|it| payer.press(it).unwrap());
    paste(&payer, &copy_codes(&shop));
    for phone in [&shop, &payer] {
        phone.press("Done").unwrap();
        phone.sees("₹4,600").unwrap();
        phone.sees("+ ₹400 coming to you").unwrap();
    }
    payer.sees("Payments left\n9").unwrap();
    payer.sees("scan your receipt at a shop that is online").unwrap();
    let script = format!(
        "return import('/page/device.js').then(async ({{ ask }}) => {{
            for (let at = 0; at < 8; at++) await ask('/v1/payments', {{ uri: {}, amount_minor: 100, again: true }});
        }})",
        json!(wall)
    );
    payer.run(&script).unwrap();
    payer.sees("payments left: 1").unwrap();
    payer.sees("You can pay\n₹150").unwrap();
    payer.sees("Almost used up").unwrap();
    save_screenshot(&payer, "offline-summary");
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn keypad_and_its_button_fit_in_hindi_at_double_size() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let shop = bank.welcome(&driver, "श्री लक्ष्मी नारायण किराना स्टोर", true).unwrap();
    shop.press("हिन्दी").unwrap();
    shop.sees("पैसे लें").unwrap();
    shop.run("document.documentElement.style.fontSize = '200%'").unwrap();
    type_keys(&shop, "120+5");
    shop.sees("₹125").unwrap();
    save_screenshot(&shop, "hindi-double-size");
    let hidden = "return [...document.querySelectorAll('.keys button, .dock button, .middle .sum')].filter((it) => {
        const { x, y, width, height, bottom } = it.getBoundingClientRect();
        return bottom > innerHeight || !it.contains(document.elementFromPoint(x + width / 2, y + height / 2));
    }).map((it) => it.textContent)";
    assert_eq!(shop.run(hidden).unwrap(), json!([]));
}
