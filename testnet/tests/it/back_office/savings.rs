//! Browser test of the link to a savings account, which a second person approves.

use super::{SCREEN, click_link, log_in_staff};
use crate::phones::save_screenshot;
use crate::phones::savings::{NUMBER, bank_with_core};
use hundi_testnet::harness::browser::Driver;
use serde_json::{Value, json};

#[test]
#[ignore = "browser: needs chromium, page"]
fn second_person_approves_link_and_unlink_of_savings_account() {
    let ((bank, _core), driver) = (bank_with_core(), Driver::start().unwrap());
    let customer = json!({ "name": "Ravi Patil", "currency": "INR" });
    let opened: Value = bank.client().post("/v1/accounts", &customer).unwrap();
    let account = opened["account"].as_str().unwrap();
    let linked_number = || {
        let link: Value = bank.client().get(&format!("/v1/accounts/{account}/savings")).unwrap();
        link["core_number"].clone()
    };
    let [meera, asha] = [("meera", "support"), ("asha", "reviewer")]
        .map(|member| log_in_staff(bank.client(), &driver, member, SCREEN, false));
    let open_customer = format!("location.hash = '#/customers/{account}'");
    let request_approval = |action: &str| {
        meera.write("#field-why", "Passbook seen").unwrap();
        meera.press(action).unwrap();
        meera.sees("You can wait here").unwrap();
        asha.run("location.hash = '#/deeds?state=waits'").unwrap();
        click_link(&asha, action);
        asha.sees("Your decision").unwrap();
    };

    meera.run(&open_customer).unwrap();
    meera.sees("not linked").unwrap();
    click_link(&meera, "Link savings account");
    meera.write("#field-core_number", "10 000").unwrap();
    meera.sees("The core has no such savings account").unwrap();
    meera.write("#field-core_number", "1").unwrap();
    meera.sees("RAVI KUMAR").unwrap();
    meera.sees("The names differ").unwrap();
    save_screenshot(&meera, "desk-link-savings");
    request_approval("Link savings account");
    for shown in [NUMBER, "RAVI KUMAR", "Ravi Patil", "The names differ"] {
        asha.sees(shown).unwrap();
    }
    save_screenshot(&asha, "desk-approve-savings");
    assert_eq!(linked_number(), Value::Null);
    asha.press("Approve").unwrap();
    asha.sees("completed").unwrap();
    assert_eq!(linked_number(), NUMBER);

    meera.run(&open_customer).unwrap();
    meera.sees(&format!("{NUMBER} RAVI KUMAR")).unwrap();
    click_link(&meera, "Unlink savings account");
    request_approval("Unlink savings account");
    asha.sees(&format!("This ends the link to: {NUMBER} RAVI KUMAR")).unwrap();
    asha.press("Approve").unwrap();
    asha.sees("completed").unwrap();
    assert_eq!(linked_number(), Value::Null);
}
