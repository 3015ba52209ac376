//! Tests payment aliases (handles such as `@asha.tea`) in the wallet.

use hundi_testnet::harness::browser::Driver;
use hundi_testnet::harness::test_bank::Counter;

#[test]
#[ignore = "browser: needs chromium, page"]
fn changing_payment_alias_invalidates_old_one_but_keeps_saved_contacts() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [ravi, asha] = ["Ravi", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    let code = bank.dir().join("code.png");
    ravi.sees("Pay somebody").unwrap();
    ravi.run("document.querySelector('.purse').click()").unwrap();
    for button in ["Aliases", "New alias", "Make the alias"] {
        ravi.press(button).unwrap();
    }
    ravi.sees("never your phone number").unwrap();
    ravi.picture(Some(".code"), &code).unwrap();
    super::pay(&asha, &code, "Keep them for next time");
    asha.sees("Saved under").unwrap();

    ravi.press("Change it").unwrap();
    ravi.sees("stop working for good").unwrap();
    ravi.press("Change it").unwrap();
    ravi.sees("never your phone number").unwrap();
    let pay = |outcome| {
        asha.sees("This name was checked").unwrap();
        asha.write("input.large", "12").unwrap();
        asha.press("Pay ₹12").unwrap();
        asha.sees(outcome).unwrap();
    };
    pay("no longer in use");

    for button in ["Done", "Pay somebody", "Saved payees"] {
        asha.press(button).unwrap();
    }
    asha.sees("Ravi").unwrap();
    asha.run("document.querySelector('.people button').click()").unwrap();
    pay("●●●");
}
