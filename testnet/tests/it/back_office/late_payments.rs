//! The queue of late offline payments.

use super::{BackOffice, click_link};
use crate::phones::save_screenshot;
use crate::until;
use hundi_testnet::harness::browser::Driver;
use serde_json::{Value, json};

#[test]
#[ignore = "browser: needs chromium"]
fn staff_charge_a_lost_phones_late_payment() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let read = |path: String| desk.client().get::<Value>(&path).unwrap();
    let (mut asha, hers) = desk.enrol_customer("Asha Venkatanarasimharajuvaripeta", 11, 1);
    let (ravi, _) = desk.enrol_customer("रवि की चाय <b>", 12, 3_600);
    let sale = asha.pay(&ravi, 1_250);
    let lost = json!({ "author": asha.author.to_string(), "reason": "lost" });
    let _frozen: Value = desk.client().post("/v1/freezes", &lost).unwrap();
    until("the claims end", || read(format!("/v1/accounts/{hers}"))["reserved_minor"] == 0);
    desk.submit(&[sale.item]);

    let maker = desk.log_in(&driver, "meera", "reviewer", false);
    click_link(&maker, "late payment waits");
    maker.sees("reported lost").unwrap();
    save_screenshot(&maker, "late-payments");
    click_link(&maker, "रवि की चाय <b>");
    maker.sees("nothing has been collected").unwrap();
    save_screenshot(&maker, "late-payment");
    click_link(&maker, "Charge");
    maker.write("#field-why", "She remembers the tea").unwrap();
    maker.press("Charge").unwrap();
    maker.sees("Pending approval").unwrap();

    let checker = desk.log_in(&driver, "chandu", "reviewer", true);
    click_link(&checker, "Approvals");
    click_link(&checker, "Charge late payments");
    checker.sees("₹12.50, Asha").unwrap();
    save_screenshot(&checker, "late-payment-approval");
    checker.press("Approve").unwrap();
    until("it settles", || read(format!("/v1/entries/{}", sale.id))["outcome"] == "settled");
}
