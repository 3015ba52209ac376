//! Accessibility tests: axe-core checks every screen, in light and dark mode and in both languages.
//! `testnet/test.sh --strict` downloads axe-core.

use crate::back_office::{BackOffice, click_link};
use crate::phones::{paste, request_payment};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use hundi_testnet::town::paths;
use serde_json::{Value, json};

/// Runs the axe-core accessibility rules in a browser window. Holds axe-core's source.
pub(crate) struct AxeChecker(String);

impl AxeChecker {
    pub(crate) fn new() -> Self {
        let axe = paths::tools().unwrap().join("axe/node_modules/axe-core/axe.min.js");
        Self(
            std::fs::read_to_string(&axe)
                .unwrap_or_else(|error| panic!("{}: {error}", axe.display())),
        )
    }

    /// Panics if axe-core reports a violation on the current screen.
    pub(crate) fn assert_accessible(&self, window: &Window<'_>, screen: &str) {
        window.run(&self.0).unwrap();
        // Cancel animations, so that elements are checked in their final state.
        window.run("document.getAnimations().forEach((it) => it.cancel())").unwrap();
        let rules = json!({ "resultTypes": ["violations"] });
        let script = format!(
            "return axe.run(document, {rules}).then(({{ violations }}) => violations.map((it) =>
                [it.id, it.help, ...it.nodes.map((node) => node.html.slice(0, 160) + ' ' + (node.any[0]?.message ?? ''))]))"
        );
        let found: Value = window.run(&script).unwrap();
        assert_eq!(found, json!([]), "{screen}: {found:#}");
    }
}

#[test]
#[ignore = "browser: needs chromium, axe"]
fn back_office_has_no_axe_violations() {
    let (axe, desk, driver) = (AxeChecker::new(), BackOffice::open(), Driver::start().unwrap());
    let cheat = desk.submit_sample_payments();
    for (login, dark) in [("meera", false), ("ravi", true)] {
        let window = desk.log_in(&driver, login, "admin", dark);
        axe.assert_accessible(&window, "today");
        for screen in
            ["Customers", "Invitations", "Limits", "Reviews", "Approvals", "Books", "Staff"]
        {
            click_link(&window, screen);
            window.sees(screen).unwrap();
            axe.assert_accessible(&window, screen);
        }
        click_link(&window, "Customers");
        click_link(&window, "Asha");
        window.sees("for devices").unwrap();
        axe.assert_accessible(&window, "customer");
        let customer = window.run("return location.hash").unwrap();
        click_link(&window, "रवि की चाय");
        window.sees("Payment of").unwrap();
        axe.assert_accessible(&window, "payment");
        window.run(&format!("location.hash = {customer}")).unwrap();
        window.sees("for devices").unwrap();
        for (place, title) in [
            (format!("reviews/{cheat}"), "Chandra"),
            (format!("devices/{cheat}"), "Chandra"),
            ("applications".to_owned(), "Applications"),
            ("do/accounts-fund".to_owned(), "Slip number"),
            ("me".to_owned(), "My activity"),
            ("journal".to_owned(), "Export rows"),
            ("figures".to_owned(), "Payment methods"),
            ("switches".to_owned(), "Shared bills"),
            ("programs".to_owned(), "Webhooks"),
        ] {
            window.run(&format!("location.hash = '#/{place}'")).unwrap();
            window.sees(title).unwrap();
            axe.assert_accessible(&window, &place);
        }
    }
}

#[test]
#[ignore = "browser: needs chromium, page, axe"]
fn wallet_has_no_axe_violations() {
    let axe = AxeChecker::new();
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    for dark in [false, true] {
        let names = [format!("Ravi {dark}"), format!("Asha {dark}")];
        let ravi = bank.arrive(&driver, &names[0], dark).unwrap();
        crate::set_midday_zone(&ravi);
        axe.assert_accessible(&ravi, "invited");
        bank.join(&ravi, |window| axe.assert_accessible(window, "digits")).unwrap();
        let asha = bank.welcome(&driver, &names[1], dark).unwrap();
        crate::phones::use_payer_home(&asha);
        if dark {
            ravi.press("हिन्दी").unwrap();
            ravi.sees("पैसे लें").unwrap();
            axe.assert_accessible(&ravi, "home in Hindi");
            ravi.press("English").unwrap();
        }
        axe.assert_accessible(&ravi, "home");
        let code = bank.dir().join("code.png");
        request_payment(&ravi, "70", "lunch", &code);
        axe.assert_accessible(&ravi, "request");
        asha.press("Pay somebody").unwrap();
        axe.assert_accessible(&asha, "pay");
        paste(&asha, "nonsense");
        asha.sees("This is not a request for money").unwrap();
        axe.assert_accessible(&asha, "pay, refused");
        asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
        asha.sees("lunch").unwrap();
        axe.assert_accessible(&asha, "confirm");
        asha.press("Pay ₹70").unwrap();
        ravi.sees("from Asha").unwrap();
        axe.assert_accessible(&ravi, "received");
        asha.sees("●●●").unwrap();
        axe.assert_accessible(&asha, "paid");
        asha.press("Done").unwrap();
        axe.assert_accessible(&asha, "a customer's first screen");
        asha.press("All payments").unwrap();
        axe.assert_accessible(&asha, "history");
        asha.press("Back").unwrap();
        asha.press("until").unwrap();
        axe.assert_accessible(&asha, "limit");
        asha.press("Lock").unwrap();
        axe.assert_accessible(&asha, "lock");
        asha.press("Back").unwrap();
        asha.press("Your account").unwrap();
        asha.sees("Open it at your bank").unwrap();
        axe.assert_accessible(&asha, "account");
        asha.press("Back").unwrap();
        asha.press("Back").unwrap();
        ravi.press("Next customer").unwrap();
        let screens = [("today", "evening"), ("All payments", "sales"), ("lunch", "a payment")];
        for (button, screen) in screens.into_iter().chain([("Give it back", "refund")]) {
            ravi.press(button).unwrap();
            axe.assert_accessible(&ravi, screen);
        }
        ravi.press("Not now").unwrap();
        ravi.press("Done").unwrap();
        request_payment(&ravi, "2000", "rice", &code);
        asha.press("Pay somebody").unwrap();
        asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
        asha.sees("Your bank pays it").unwrap();
        axe.assert_accessible(&asha, "confirm what is above the limit");
        asha.press("from your account").unwrap();
        asha.sees("●●●").unwrap();
        axe.assert_accessible(&asha, "paid from the account");
        asha.press("Done").unwrap();
        ravi.press("Next customer").unwrap();
        ravi.press("Get paid").unwrap();
        ravi.press("Make a code for the wall").unwrap();
        ravi.sees("Print").unwrap();
        axe.assert_accessible(&ravi, "poster");
        ravi.picture(Some(".code"), &code).unwrap();
        asha.press("Pay somebody").unwrap();
        asha.write("input[type=file]", code.to_str().unwrap()).unwrap();
        asha.sees("Keep them").unwrap();
        asha.run("document.querySelector('input[type=checkbox]').click()").unwrap();
        axe.assert_accessible(&asha, "confirm the code on a wall");
        asha.write("input[inputmode]", "5").unwrap();
        asha.press("Pay ₹5").unwrap();
        asha.sees("●●●").unwrap();
        asha.press("Done").unwrap();
        asha.press("Pay somebody").unwrap();
        asha.press("Saved payees").unwrap();
        axe.assert_accessible(&asha, "people");
        asha.press("✎").unwrap();
        axe.assert_accessible(&asha, "person");
    }
}

#[test]
#[ignore = "browser: needs chromium, page, axe"]
fn customer_portal_has_no_axe_violations() {
    let (axe, bank, driver) =
        (AxeChecker::new(), Counter::open().unwrap(), Driver::start().unwrap());
    let page = format!("http://{}/counter", bank.people().unwrap());
    let client = bank.client();
    let people = [("Asha", "98765 43210"), ("Ravi's Tea", "98765 43211")].map(|(name, phone)| {
        let account = json!({ "name": name, "currency": "INR" });
        let account: Value = client.post("/v1/accounts", &account).unwrap();
        let account = account["account"].as_str().unwrap().to_owned();
        let fund = format!("/v1/accounts/{account}/fund");
        let _funded: Value = client.post(&fund, &json!({ "amount_minor": 100_000 })).unwrap();
        let holder = json!({ "account": account, "phone": format!("+91 {phone}"), "tier": 1 });
        let link: Value = client.post("/v1/holders", &holder).unwrap();
        link["url"].as_str().unwrap().to_owned()
    });
    for (url, dark) in people.iter().zip([false, true]) {
        let window = driver.open(PHONE, dark).unwrap();
        let look = |place: &str, title: &str| {
            window.run(&format!("location.hash = '#/{place}'")).unwrap();
            window.sees(title).unwrap();
            let is_there = || Ok(!window.text()?.contains("One moment"));
            window.until(is_there, "all of the screen").unwrap();
            axe.assert_accessible(&window, title);
        };
        window.go(&page).unwrap();
        look("", "Log in");
        look("join", "Open an account");
        window.go(url).unwrap();
        window.sees("Save and log in").unwrap();
        axe.assert_accessible(&window, "the first password");
        window.write("#password", "correct horse battery").unwrap();
        window.press("Save and log in").unwrap();
        window.sees("You can pay online").unwrap();
        if dark {
            look("me", "Log out");
            window.press("हिन्दी").unwrap();
            window.sees("लॉग आउट करें").unwrap();
            axe.assert_accessible(&window, "details in Hindi");
            window.press("English").unwrap();
        }
        for (place, title) in [
            ("", "You can pay online"),
            ("ask", "Ask for money"),
            ("moved", "Other periods and formats"),
            ("devices", "Your phones"),
            ("contacts", "People you pay again"),
            ("passkeys", "Passkeys"),
            ("rules", "Between your accounts"),
            ("devices", "Your phones"),
            ("contacts", "People you pay again"),
            ("contacts", "People you pay again"),
            ("move", "Move"),
            ("statement", "Save a statement"),
            ("me", "Log out"),
            ("pay", "Pay"),
        ] {
            look(place, title);
        }
        window.write("#who", if dark { "98765 43210" } else { "98765 43211" }).unwrap();
        window.write("#sum", "12.50").unwrap();
        window.press("Continue").unwrap();
        window.sees("₹12.50").unwrap();
        axe.assert_accessible(&window, "before paying");
        window.press("Pay ₹12.50").unwrap();
        window.sees("They have it now").unwrap();
        axe.assert_accessible(&window, "paid");
    }
}
