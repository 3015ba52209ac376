//! The queue of unpaid sales.

use super::{BackOffice, click_link};
use crate::phones::save_screenshot;
use hundi_kit::wait::until;
use hundi_testnet::harness::browser::Driver;
use serde_json::{Value, json};

#[test]
#[ignore = "browser: needs chromium"]
fn staff_charge_a_lost_phones_late_payment() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let read = |path: String| desk.client().get::<Value>(&path).unwrap();
    let (mut asha, hers) = desk.enrol_customer("Asha Venkatanarasimharajuvaripeta", 11, 1);
    let (ravi, _) = desk.enrol_customer("रवि की चाय <b>", 12, 3_600);
    let [first, sale] = asha.pay_in_parts(&ravi, [1_000, 250]);
    let lost = json!({ "author": asha.author.to_string(), "reason": "lost" });
    let _frozen: Value = desk.client().post("/v1/freezes", &lost).unwrap();
    until("the claims end", || read(format!("/v1/accounts/{hers}"))["reserved_minor"] == 0);
    desk.submit(&[first.item, sale.item]);

    let maker = desk.log_in(&driver, "meera", "reviewer", false);
    click_link(&maker, "unpaid sale waits");
    maker.sees("reported lost").unwrap();
    save_screenshot(&maker, "late-payments");
    click_link(&maker, "रवि की चाय <b>");
    maker.sees("has not been paid").unwrap();
    save_screenshot(&maker, "late-payment");
    click_link(&maker, "Charge");
    maker.write("#field-why", "She remembers the tea").unwrap();
    maker.press("Charge").unwrap();
    maker.sees("Pending approval").unwrap();

    let checker = desk.log_in(&driver, "chandu", "reviewer", true);
    click_link(&checker, "Approvals");
    click_link(&checker, "Charge unpaid sales");
    checker.sees("₹12.50, Asha").unwrap();
    checker.sees("is charged ₹12.50 for रवि की चाय <b>").unwrap();
    save_screenshot(&checker, "late-payment-approval");
    checker.press("Approve").unwrap();
    until("it settles", || read(format!("/v1/entries/{}", sale.id))["outcome"] == "settled");
}

#[test]
#[ignore = "browser: needs chromium"]
fn staff_set_cover_pay_a_shop_and_close_a_covered_review() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let (mut asha, _) = desk.enrol_customer("Asha", 11, 3_600);
    let shops = [("Ravi", 12), ("सीता वस्त्रालय", 13), ("Meena", 14)];
    let shops = shops.map(|(name, seed)| desk.enrol_customer(name, seed, 3_600).0);
    let start = asha.log.clone();
    let sales = shops.each_ref().map(|shop| {
        asha.log = start.clone();
        asha.pay(shop, 10_000)
    });
    let pool = json!({ "kind": "provision", "currency": "INR", "amount_minor": 500_000 });
    let _funded: Value = desk.client().post("/v1/operations", &pool).unwrap();
    desk.submit(&sales.map(|it| it.item));

    let maker = desk.log_in(&driver, "meera", "reviewer", false);
    let go = |place: String| maker.run(&format!("location.hash = '#/{place}'")).unwrap();
    click_link(&maker, "review can be closed");
    maker.sees("₹100.00 is set aside").unwrap();
    save_screenshot(&maker, "unpaid-sales");
    click_link(&maker, "सीता वस्त्रालय");
    click_link(&maker, "Pay now");
    maker.write("#field-why", "Goodwill").unwrap();
    maker.press("Pay now").unwrap();
    maker.sees("Pending approval").unwrap();
    go(format!("reviews/{}", asha.author));
    maker.sees("Ready to close").unwrap();
    maker.sees("Allow offline limits again").unwrap();
    save_screenshot(&maker, "covered-review");

    go(format!("devices/{}", shops[0].author));
    click_link(&maker, "Set cover");
    maker.write("#field-ceiling_minor", "2000").unwrap();
    maker.write("#field-why", "Verified merchant").unwrap();
    save_screenshot(&maker, "set-cover");
    maker.press("Set cover").unwrap();
    maker.sees("Done").unwrap();
    go(format!("devices/{}", shops[0].author));
    maker.sees("₹500.00").unwrap();
    save_screenshot(&maker, "device-cover");
}

#[test]
#[ignore = "browser: needs chromium"]
fn staff_offer_an_advance_and_appoint_an_agent() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let (mut asha, _) = desk.enrol_customer("Asha", 11, 3_600);
    let (agent, _) = desk.enrol_customer("सीता वस्त्रालय", 12, 3_600);
    let pool = json!({ "kind": "provision", "currency": "INR", "amount_minor": 500_000 });
    let _funded: Value = desk.client().post("/v1/operations", &pool).unwrap();
    let cover = json!({ "author": agent.author.to_string(), "ceiling_minor": 200_000 });
    let _covered: Value = desk.client().post("/v1/covers", &cover).unwrap();

    let maker = desk.log_in(&driver, "meera", "reviewer", false);
    let open = || maker.run(&format!("location.hash = '#/devices/{}'", agent.author)).unwrap();
    open();
    click_link(&maker, "Set advance");
    maker.write("#field-advance_minor", "1500").unwrap();
    maker.write("#field-why", "Pays suppliers").unwrap();
    save_screenshot(&maker, "set-advance");
    maker.press("Set advance").unwrap();
    maker.sees("Done").unwrap();
    open();
    click_link(&maker, "Make a village agent");
    maker.write("#field-why", "Agreement signed").unwrap();
    maker.press("Make an agent").unwrap();
    maker.sees("Done").unwrap();
    desk.submit(&[asha.pay(&agent, 7_500).item]);
    open();
    maker.sees("₹1,500.00").unwrap();
    maker.sees("₹2,000.00").unwrap();
    save_screenshot(&maker, "device-advance");
    click_link(&maker, "position");
    maker.sees("₹75.00").unwrap();
    save_screenshot(&maker, "agents");
}
