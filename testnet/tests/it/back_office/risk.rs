//! Browser test of risk controls: an offline limit set by the risk score, a payment held for
//! review, and its dispute.

use super::{SCREEN, click_link, log_in_staff};
use crate::phones::save_screenshot;
use hundi_testnet::harness::browser::Driver;
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

#[test]
#[ignore = "browser: needs chromium, page"]
fn staff_see_risk_based_limit_and_release_held_payment() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let post = |path: &str, body: Value| -> Value { bank.client().post(path, &body).unwrap() };
    let shop =
        post("/v1/accounts", json!({ "name": "Ravi's Tea", "currency": "INR" }))["account"].clone();
    let (shop, asha) = (shop.as_str().unwrap(), driver.open(PHONE, false).unwrap());
    let invited =
        post("/v1/invitations", json!({ "name": "Asha", "by_score": true, "fund_minor": 500_000 }));
    asha.go(invited["url"].as_str().unwrap()).unwrap();
    bank.confirm(&asha, |_| ()).unwrap();
    asha.press("₹500 until").unwrap();
    let first = "Your limit is ₹500: new with us, no payments in 30 days, no disputes. In 7 days it becomes ₹1,500.";
    asha.sees(first).unwrap();
    save_screenshot(&asha, "why-limit");

    let meera = log_in_staff(bank.client(), &driver, ("meera", "reviewer"), SCREEN, false);
    let act = |button: &str| {
        meera.write("#field-why", "As agreed").unwrap();
        meera.press(button).unwrap();
        meera.sees("Change request").unwrap();
    };
    meera.write("input[type=search]", "ash").unwrap();
    meera.press("Asha").unwrap();
    click_link(&meera, "Risk");
    meera.sees(first).unwrap();
    click_link(&meera, "Log dispute");
    meera.write("#field-note", "The rice was not paid").unwrap();
    act("Log dispute");
    click_link(&meera, "Asha");
    click_link(&meera, "Risk");
    let then = "Your limit is ₹100: new with us, no payments in 30 days, 1 dispute. If the bank finds nothing wrong, it becomes ₹500.";
    meera.sees(then).unwrap();
    save_screenshot(&meera, "desk-risk");
    asha.press("Back").unwrap();
    asha.press("until").unwrap();
    asha.sees(&then.replace("Your limit", "Your next limit")).unwrap();

    click_link(&meera, "Rules");
    meera.sees("More than 20 km from the shop").unwrap();
    save_screenshot(&meera, "desk-rules");
    click_link(&meera, "Test or edit");
    meera.press("Test on the last 30 days").unwrap();
    meera.sees("Matched and disputed").unwrap();
    meera.run("document.querySelector('input[type=radio]').click()").unwrap();
    save_screenshot(&meera, "desk-rule");
    act("Save rule");
    post("/v1/risk/rule", json!({ "rule": "distance", "action": "hold" }));
    post(&format!("/v1/accounts/{shop}/place"), json!({ "place": "13.0, 77.5" }));

    asha.answers("geolocation", true).unwrap();
    asha.command(
        "Emulation.setGeolocationOverride",
        &json!({ "latitude": 14.0, "longitude": 77.5, "accuracy": 30 }),
    )
    .unwrap();
    asha.press("Your account").unwrap();
    asha.press("Open it at your bank").unwrap();
    asha.sees("You can pay online").unwrap();
    asha.run("location.hash = '#/pay'").unwrap();
    asha.write("#who", shop).unwrap();
    asha.write("#sum", "70").unwrap();
    asha.press("Continue").unwrap();
    asha.sees("compares where you are").unwrap();
    asha.press("Pay ₹70").unwrap();
    asha.sees("Your bank needs to check this payment first").unwrap();
    save_screenshot(&asha, "needs-review");
    asha.press("Let it wait").unwrap();
    asha.sees("Your bank is looking at it").unwrap();
    save_screenshot(&asha, "waits-for-review");

    click_link(&meera, "Reviews");
    meera.sees("112 km from the shop").unwrap();
    save_screenshot(&meera, "desk-reviews");
    click_link(&meera, "Release");
    meera.sees("Held payment: ₹70.00").unwrap();
    act("Release payment");
    let paid: Value = bank.client().get(&format!("/v1/accounts/{shop}")).unwrap();
    assert_eq!(paid["balance_minor"], 7_000);

    // Asha complains, and gets part of it back.
    let hers = bank.client().get::<Value>("/v1/reviews").unwrap()["reviews"][0]["account"].take();
    let hers = hers.as_str().unwrap();
    let reviews: Value = bank.client().get(&format!("/v1/reviews?account={hers}")).unwrap();
    let held = reviews["reviews"].as_array().unwrap().iter().find(|it| it["matter"] == "held");
    let complaint =
        json!({ "text": "No tea came", "is_complaint": true, "answer_by": "2099-01-01" });
    post(&format!("/v1/accounts/{hers}/calls"), complaint);
    let show_complaints =
        || meera.run(&format!("location.hash = '#/customers/{hers}/calls'")).unwrap();
    show_complaints();
    click_link(&meera, "Open dispute");
    meera.write("#field-payment", held.unwrap()["id"].as_str().unwrap()).unwrap();
    act("Open dispute");
    show_complaints();
    meera.sees("against Ravi's Tea").unwrap();
    save_screenshot(&meera, "desk-dispute");
    click_link(&meera, "Confirm and refund");
    meera.write("#field-refund_minor", "30").unwrap();
    meera.sees("Ravi's Tea pays Asha ₹30.00").unwrap();
    save_screenshot(&meera, "desk-dispute-refund");
    act("Confirm dispute");
    let waiting: Value = bank.client().get("/v1/change-requests?state=waits").unwrap();
    let request = waiting["deeds"][0]["id"].as_str().unwrap();
    post(&format!("/v1/change-requests/{request}/second"), json!({ "agree": true }));
    show_complaints();
    meera.sees("₹30.00 refunded").unwrap();
    meera.sees("The dispute was upheld").unwrap();
    save_screenshot(&meera, "desk-dispute-decided");
}
