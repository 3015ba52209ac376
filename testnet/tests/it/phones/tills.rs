//! Tests a shop with two phones as points of sale (tills), and the merchant view that shows both.

use super::{pay, request_payment, save_screenshot};
use crate::back_office::click_link;
use hundi_testnet::harness::browser::Driver;
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

#[test]
#[ignore = "browser: needs chromium, page"]
fn merchant_view_sums_sales_of_both_shop_phones() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    bank.set(&format!("time_zone = {:?}", crate::midday_zone())).unwrap();
    let front = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    let accounts: Value = bank.client().get("/v1/accounts").unwrap();
    let invitation =
        json!({ "account": accounts["accounts"][0]["account"], "limit_minor": 100_000 });
    let invited: Value = bank.client().post("/v1/invitations", &invitation).unwrap();
    let back = driver.open(PHONE, true).unwrap();
    back.go(invited["url"].as_str().unwrap()).unwrap();
    bank.join(&back, |_| ()).unwrap();
    let (asha, picture) =
        (bank.welcome(&driver, "Asha", false).unwrap(), bank.dir().join("code.png"));
    for (till, sum) in [(&front, "70"), (&back, "800")] {
        crate::set_midday_zone(till);
        request_payment(till, sum, "tea", &picture);
        pay(&asha, &picture, &format!("Pay ₹{sum}"));
        till.press("Next customer").unwrap();
        asha.press("Done").unwrap();
    }
    back.sees("this till ₹800").unwrap();
    front.press("this till ₹70").unwrap();
    front.sees("₹870").unwrap();
    save_screenshot(&back, "till-home");
    save_screenshot(&front, "till-day");

    front.press("Tills and orders").unwrap();
    front.sees("Today so far").unwrap();
    let totals =
        "return [...document.querySelectorAll('.big, .tills .sum')].map(it => it.textContent)";
    assert_eq!(front.run(totals).unwrap(), json!(["₹870", "₹800", "₹70"]));
    click_link(&front, "Links");
    click_link(&front, "New payment link");
    front.write("#description", "<b>Chai</b>").unwrap();
    front.press("Create link").unwrap();
    front.sees("<b>Chai</b>").unwrap();
    front.press("Switch off this link").unwrap();
    front.press("Yes, switch it off").unwrap();
    front.sees("Switched off").unwrap();
}
