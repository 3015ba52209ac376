//! Browser tests of the back office: a duplicate deposit slip, and the clearing files that banks
//! exchange.

use crate::accessibility::AxeChecker;
use crate::back_office::{BackOffice, click_link};
use hundi_ledger::id::BankNumber;
use hundi_testnet::harness::browser::{Driver, Window};
use serde_json::{Value, json};

/// Fills in the deposit form for ₹500 with slip number 118.
fn fill_deposit_form(window: &Window<'_>, account: &str) {
    window.run(&format!("location.hash = '#/do/accounts-fund?account={account}'")).unwrap();
    window.sees("Slip number").unwrap();
    window.write("#field-amount_minor", "500").unwrap();
    window.write("#field-slip", "118").unwrap();
    window.write("#field-memo", "Sale of rice").unwrap();
    window.write("#field-why", "Cash at the counter").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, axe"]
fn duplicate_deposit_slip_needs_confirmation() {
    let (axe, desk, driver) = (AxeChecker::new(), BackOffice::open(), Driver::start().unwrap());
    let (_, account) = desk.enrol_customer("Asha", 11, 3_600);
    let balance = || -> Value {
        let shown: Value = desk.client().get(&format!("/v1/accounts/{account}")).unwrap();
        shown["balance_minor"].clone()
    };
    let before = balance().as_u64().unwrap();
    for (login, dark) in [("meera", false), ("ravi", true)] {
        let window = desk.log_in(&driver, login, "reviewer", dark);
        fill_deposit_form(&window, &account);
        if dark {
            // Submitting without ticking the confirmation box deposits nothing.
            window.sees("Slip 118 has already been used").unwrap();
            window.sees("MEERA").unwrap();
            axe.assert_accessible(&window, "the same slip");
            window.press("Deposit ₹500.00").unwrap();
            window.sees("tick the box if this one is separate").unwrap();
            assert_eq!(balance(), before + 50_000);
            window.run("document.getElementById('field-twin').click()").unwrap();
        }
        window.press("Deposit ₹500.00").unwrap();
        window.sees("Current balance").unwrap();
    }
    assert_eq!(balance(), before + 100_000);
    let window = desk.log_in(&driver, "usha", "support", false);
    window.run(&format!("location.hash = '#/customers/{account}/statement'")).unwrap();
    window.sees("Sale of rice · Slip 118").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, axe"]
fn admin_exports_and_imports_interbank_clearing_file() {
    let (axe, desk, driver) = (AxeChecker::new(), BackOffice::open(), Driver::start().unwrap());
    let (mut asha, _) = desk.enrol_customer("Asha", 11, 3_600);
    let (mut payee, _) = desk.enrol_customer("Binu", 12, 3_600);
    payee.author.bank = BankNumber(2);
    desk.submit(&[asha.pay(&payee, 1_250).item]);
    let window = desk.log_in(&driver, "meera", "admin", false);
    click_link(&window, "Books");
    click_link(&window, "Other banks");
    window.sees("Lakshmi Bank").unwrap();
    axe.assert_accessible(&window, "other banks");
    click_link(&window, "Create clearing file");
    window.write("#field-why", "End of the day").unwrap();
    window.press("Sign file").unwrap();
    window.sees("Download file for bank 2").unwrap();
    axe.assert_accessible(&window, "a file that was signed");

    // Import the bank's own clearing file, as after a restore. Other banks' files use the same
    // form.
    let script = "return fetch('/v1/clearings/2', { headers: { authorization: `Bearer ${sessionStorage.getItem('desk.token')}` } })
        .then((answer) => answer.blob()).then((file) => {
            const files = new DataTransfer();
            files.items.add(new File([file], 'to-2.clearing'));
            const field = document.getElementById('field-file');
            field.files = files.files;
            field.dispatchEvent(new Event('change', { bubbles: true }));
        })";
    click_link(&window, "Books");
    click_link(&window, "Other banks");
    window.sees("Import clearing file").unwrap();
    window.run(script).unwrap();
    window.sees("No. 1, from bank 1 to bank 2").unwrap();
    axe.assert_accessible(&window, "a file that is to be taken");
    window.write("#field-why", "Books were restored").unwrap();
    window.press("Import file").unwrap();
    window.sees("Done").unwrap();
    let deeds: Value = desk.client().get("/v1/change-requests?by=meera").unwrap();
    assert_eq!(deeds["deeds"][0]["path"], json!("/v1/clearings/take"), "{deeds}");

    let dark = desk.log_in(&driver, "ravi", "admin", true);
    dark.run("location.hash = '#/do/resume'").unwrap();
    dark.sees("only if no newer journal ever ran").unwrap();
    axe.assert_accessible(&dark, "resume");
}
