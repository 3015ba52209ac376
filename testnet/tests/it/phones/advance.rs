//! Tests the consent to an advance, the one figure, and a village agent's screens.

use super::{copy_codes, paste, request_payment, save_screenshot, wait_until_cached};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

/// Lets the payee scan the payer's screen.
fn hand_over(payer: &Window<'_>, payee: &Window<'_>) {
    payer.sees("Do not pay again").unwrap();
    payee.press("Scan their screen").unwrap();
    paste(payee, &copy_codes(payer));
    payer.press("Done").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn agent_agrees_to_an_advance_and_exchanges_cash_offline() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let admin = |path: &str, body: Value| bank.client().post::<Value>(path, &body).unwrap();
    let invitation = json!({ "name": "Gita", "limit_minor": 100_000, "fund_minor": 100_000 });
    let gita = driver.open(PHONE, true).unwrap();
    gita.go(admin("/v1/invitations", invitation)["url"].as_str().unwrap()).unwrap();
    bank.join(&gita, |_| ()).unwrap();
    let author = &bank.client().get::<Value>("/v1/limits").unwrap()["limits"][0]["author"];
    admin(
        "/v1/operations",
        json!({ "kind": "provision", "currency": "INR", "amount_minor": 600_000 }),
    );
    let cover = json!({ "author": author, "ceiling_minor": 400_000, "advance_minor": 200_000, "agent": true });
    admin("/v1/covers", cover);
    let [asha, bela] = ["Asha", "Bela"].map(|it| bank.welcome(&driver, it, false).unwrap());

    gita.sees("Spend your sales without a network?").unwrap();
    save_screenshot(&gita, "advance-card");
    gita.press("Look").unwrap();
    gita.sees("This is a loan from your bank, of up to ₹2,000").unwrap();
    save_screenshot(&gita, "advance-terms");
    gita.press("Agree to ₹2,000").unwrap();
    gita.sees("Your advance of ₹2,000 is on").unwrap();
    gita.press("Back").unwrap();
    let withheld =
        "return import('/page/wallet.js').then((it) => it.wallet.balance.withheld_minor > 0)";
    gita.until(|| Ok(gita.run(withheld)? == true), "larger grants").unwrap();
    gita.sees("offline ₹1,000 until").unwrap();
    for phone in [&gita, &asha, &bela] {
        wait_until_cached(phone);
        crate::set_midday_zone(phone);
    }
    bank.close().unwrap();

    let code = bank.dir().join("code.png");
    let scan = |phone: &Window<'_>, button: &str| {
        phone.press(button).unwrap();
        phone.write("input[type=file]", code.to_str().unwrap()).unwrap();
    };
    for key in ["8", "0", "0", "Cash out"] {
        gita.press(key).unwrap();
    }
    gita.sees("Hold this to").unwrap();
    gita.picture(Some(".code"), &code).unwrap();
    scan(&asha, "Pay somebody");
    asha.sees("Cash out").unwrap();
    asha.press("Pay ₹800").unwrap();
    hand_over(&asha, &gita);
    gita.sees("Hand over the cash").unwrap();
    save_screenshot(&gita, "agent-cash-out");
    gita.press("Next customer").unwrap();
    gita.sees("offline ₹1,800 until").unwrap();
    let purse = gita.run("return document.querySelector('.purse').textContent").unwrap();
    let purse = purse.as_str().unwrap();
    assert!(purse.contains("balance ₹1,800") && !purse.contains("coming"), "{purse}");

    request_payment(&bela, "1801", "", &code);
    scan(&gita, "Cash in");
    gita.sees("Your offline money and guaranteed sales come to ₹1,800").unwrap();
    save_screenshot(&gita, "advance-refused");
    gita.press("Not now").unwrap();
    bela.press("Cancel").unwrap();
    request_payment(&bela, "1200", "", &code);
    scan(&gita, "Cash in");
    gita.sees("Take their cash before you pay").unwrap();
    save_screenshot(&gita, "agent-cash-in");
    gita.press("Pay ₹1,200").unwrap();
    hand_over(&gita, &bela);
    bela.sees("Your cash is paid in").unwrap();
    save_screenshot(&bela, "member-cash-in");
    bela.sees("today ₹0").unwrap();
    asha.press("All payments").unwrap();
    asha.sees("₹800 cash out").unwrap();
    assert!(!asha.text().unwrap().contains("₹800 paid"), "cash counts as spending");

    gita.sees("offline ₹600 until").unwrap();
    gita.press("हिन्दी").unwrap();
    gita.sees("आज नक़द +₹400").unwrap();
    save_screenshot(&gita, "agent-home-hindi");
    gita.press("आज नक़द").unwrap();
    gita.sees("नक़द दिया").unwrap();
    save_screenshot(&gita, "agent-day-hindi");
    let sums = "return [...document.querySelectorAll('.times b')].map((it) => it.textContent)";
    assert_eq!(gita.run(sums).unwrap(), json!(["₹800", "₹1,200", "+₹400"]));
    gita.run("history.back()").unwrap();
    gita.press("₹600").unwrap();
    gita.press("बिक्री पर एडवांस").unwrap();
    gita.press("मेरा एडवांस बंद करें").unwrap();
    gita.sees("आपने इसे बंद कर दिया है").unwrap();
    save_screenshot(&gita, "advance-ended-hindi");
    assert_eq!(gita.run("return document.documentElement.scrollWidth - innerWidth").unwrap(), 0);
}
