//! Browser tests of the customer portal, which customers can use without a wallet.

use crate::back_office::{SCREEN, click_link, create_family, log_in_staff};
use crate::phones::savings::{NUMBER, bank_with_core, refresh_latest_transfer};
use crate::phones::{copy_link, request_payment, save_screenshot};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

#[test]
#[ignore = "quick: needs chromium, page"]
fn customer_paying_shop_in_web_portal_is_charged_once() {
    let bank = Counter::open().unwrap();
    let driver = Driver::start().unwrap();
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    let page = format!("http://{}/counter", bank.people().unwrap());
    let asha = driver.open(PHONE, false).unwrap();
    asha.go(&format!("{page}#/join")).unwrap();
    asha.write("#name", "Asha").unwrap();
    asha.write("#phone", "+91 98765 43210").unwrap();
    asha.press("Send to the bank").unwrap();
    asha.sees("The bank has it").unwrap();

    let applied: Value = bank.client().get("/v1/holders").unwrap();
    let holder = applied["holders"][0]["id"].as_str().unwrap().to_owned();
    let path = format!("/v1/holders/{holder}/approve");
    let taken: Value = bank.client().post(&path, &json!({ "tier": 1 })).unwrap();
    let fund = format!("/v1/accounts/{}/fund", taken["account"].as_str().unwrap());
    let _funded: Value = bank.client().post(&fund, &json!({ "amount_minor": 100_000 })).unwrap();
    asha.go(taken["url"].as_str().unwrap()).unwrap();
    asha.write("#password", "correct horse battery").unwrap();
    asha.press("Save and log in").unwrap();
    asha.sees("₹1,000").unwrap();

    request_payment(&ravi, "70", "lunch", &bank.dir().join("code.png"));
    let link = copy_link(&ravi);
    asha.go(&format!("{page}#/pay")).unwrap();
    asha.write("#who", &link).unwrap();
    asha.press("Continue").unwrap();
    asha.sees("lunch").unwrap();
    asha.press("Pay ₹70 to Ravi's Tea").unwrap();
    asha.sees("They have it now").unwrap();
    // The shop's wallet shows the payment, although it came from the portal and not from a phone.
    ravi.sees("from Asha").unwrap();
    ravi.press("Next customer").unwrap();
    // The same request cannot be paid twice, whether the customer reloads the page or enters the
    // link again.
    asha.go(&format!("{page}#/pay")).unwrap();
    asha.run("location.reload()").unwrap();
    asha.sees("They have it now").unwrap();
    let go_on = "document.querySelector('a.do').click()";
    asha.run(go_on).unwrap();
    asha.sees("Money in and out").unwrap();
    asha.run(go_on).unwrap();
    asha.write("#who", &link).unwrap();
    asha.press("Continue").unwrap();
    asha.sees("already paid this").unwrap();
    let paid = format!("/v1/accounts/{}/payments", taken["account"].as_str().unwrap());
    let paid: Value = bank.client().get(&paid).unwrap();
    assert_eq!(paid["payments"].as_array().unwrap().len(), 1, "{paid}");
}

/// Returns whether the element matching `selector` is visible, and not covered by the sticky
/// buttons at the bottom of the page.
fn is_unobscured(window: &Window<'_>, selector: &str) -> bool {
    let script = format!(
        "const text = document.querySelector({selector:?});
         const {{ left, width, top, bottom }} = text.getBoundingClientRect();
         const is_at = (y) => text.contains(document.elementFromPoint(left + width / 2, y));
         return is_at(top + 1) && is_at(bottom - 1)"
    );
    window.run(&script).unwrap() == true
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn payments_blocked_by_guardian_are_shown_in_back_office() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let _phone = bank.welcome(&driver, "Tara", false).unwrap();
    let (purse, account, [guardian, tara]) = create_family(&bank);
    let tara = tara["holder"].as_str().unwrap();
    let guarded = json!({ "phone": "+91 98765 43210" });
    let _tara: Value = bank.client().post(&format!("/v1/holders/{tara}/guard"), &guarded).unwrap();
    let again = format!("/v1/holders/{}/link", guardian["holder"].as_str().unwrap());
    for (dark, button) in [(true, "भुगतान रोकें"), (false, "भुगतान फिर चालू करें")]
    {
        let link: Value = bank.client().post(&again, &json!({})).unwrap();
        let lakshmi = driver.open((390, 844), dark).unwrap();
        lakshmi.go(link["url"].as_str().unwrap()).unwrap();
        lakshmi.write("#password", "correct horse battery").unwrap();
        lakshmi.press("Save and log in").unwrap();
        lakshmi.sees("You look after").unwrap();
        lakshmi.run("location.hash = '#/me'").unwrap();
        lakshmi.press("हिन्दी").unwrap();
        lakshmi.run(&format!("location.hash = '#/ward/{tara}'")).unwrap();
        lakshmi.press(button).unwrap();
        lakshmi.sees("सहेज लिया।").unwrap();
        save_screenshot(&lakshmi, &format!("guardian-saved-{dark}"));
        assert!(is_unobscured(&lakshmi, "[role=status]"));
        lakshmi.write("#day_max", "1.5").unwrap();
        lakshmi.press("सहेजें").unwrap();
        lakshmi.sees("पूरी संख्या लिखें").unwrap();
        save_screenshot(&lakshmi, &format!("guardian-wrong-{dark}"));
        assert!(is_unobscured(&lakshmi, "#day_max-more"));
        if !dark {
            // Blocking payments works even though the amount field is still invalid and unsaved.
            lakshmi.press("भुगतान रोकें").unwrap();
            lakshmi.sees("भुगतान फिर चालू करें").unwrap();
        }
    }

    let number = "4f2a".repeat(8);
    let paid = json!({
        "kind": "transfer", "account": purse, "to": account, "amount_minor": 1_250,
        "reference": number, "memo": "चाय और बिस्कुट",
    });
    let _paid: Value = bank.client().post("/v1/operations", &paid).unwrap();
    for (login, screen, dark) in [("meera", SCREEN, false), ("anil", (390, 844), true)] {
        let clerk = log_in_staff(bank.client(), &driver, (login, "admin"), screen, dark);
        let screenshot = |name: &str| save_screenshot(&clerk, &format!("desk-{name}-{login}"));
        clerk.run(&format!("location.hash = '#/customers/{purse}/devices'")).unwrap();
        clerk.sees("Lakshmi Devi · blocked").unwrap();
        screenshot("guardian");
        click_link(&clerk, "Set limit");
        clerk.sees("This customer has a guardian: Lakshmi Devi · blocked").unwrap();
        screenshot("guardian-form");
        clerk.write("#field-why", "She asked for it").unwrap();
        clerk.press("Set limit").unwrap();
        clerk.sees("Saved, but capped by the guardian").unwrap();
        clerk.sees("The guardian has blocked payments").unwrap();
        screenshot("guardian-limit");

        // Staff search by a payment reference typed in groups, and by a variant spelling of a name.
        clerk.write("input[type=search]", &"4f2a ".repeat(8)).unwrap();
        clerk.press("₹12.50").unwrap();
        clerk.sees("Payment of ₹12.50").unwrap();
        clerk.write("input[type=search]", "laxmi").unwrap();
        clerk.sees("+919876543210").unwrap();
        screenshot("search");
        clerk.press("Lakshmi Devi").unwrap();
        clerk.sees("चाय और बिस्कुट").unwrap();
        screenshot("notes");
    }
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn customer_freezes_lost_phone_moves_money_and_pays_contact() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let _stolen = bank.welcome(&driver, "Asha", false).unwrap();
    let accounts: Value = bank.client().get("/v1/accounts").unwrap();
    let purse = accounts["accounts"][0]["account"].clone();
    let open = |name: &str| -> Value {
        let account = json!({ "name": name, "currency": "INR" });
        let opened: Value = bank.client().post("/v1/accounts", &account).unwrap();
        opened["account"].clone()
    };
    let log_in = |account: &Value, phone: &str| -> Value {
        let holder = json!({ "account": account, "phone": phone, "tier": 1, "same_person": true });
        bank.client().post("/v1/holders", &holder).unwrap()
    };
    log_in(&purse, "+91 98765 43210");
    // Only the most recent login link is valid.
    let link = log_in(&open("Savings for the school of both children"), "+91 98765 43210");
    log_in(&open("Ravi's Dairy"), "+91 98765 43211");
    let asha = driver.open(PHONE, true).unwrap();
    asha.go(link["url"].as_str().unwrap()).unwrap();
    asha.write("#password", "correct horse battery").unwrap();
    asha.press("Save and log in").unwrap();
    asha.sees("Savings for the school").unwrap();
    save_screenshot(&asha, "counter-home");

    click_link(&asha, "Your phones");
    asha.sees("₹1,000 set aside for it").unwrap();
    asha.press("Stop it").unwrap();
    asha.sees("It can never pay again").unwrap();
    save_screenshot(&asha, "counter-stop");
    asha.press("Stop it").unwrap();
    asha.sees("Stopped: reported lost").unwrap();
    save_screenshot(&asha, "counter-stopped");

    click_link(&asha, "Back");
    click_link(&asha, "Move");
    asha.write("#sum", "500").unwrap();
    asha.press("Move ₹500 to Savings for the school").unwrap();
    asha.sees("You can pay with it from there now").unwrap();
    click_link(&asha, "Done");

    click_link(&asha, "Pay");
    asha.write("#who", "98765 43211").unwrap();
    asha.write("#sum", "70").unwrap();
    asha.press("Continue").unwrap();
    asha.press("Pay ₹70 to Ravi's Dairy").unwrap();
    click_link(&asha, "Keep them for next time");
    asha.press("Save").unwrap();
    asha.sees("People you pay again").unwrap();
    // A URL truncated inside a UTF-8 character must not select a payee.
    asha.run("location.hash = '#/pay/%E0%A4'").unwrap();
    asha.write("#who", "dairy").unwrap();
    save_screenshot(&asha, "counter-names");
    asha.press("Ravi's Dairy").unwrap();
    asha.write("#sum", "5").unwrap();
    asha.press("Continue").unwrap();
    asha.press("Pay ₹5 to Ravi's Dairy").unwrap();
    asha.sees("They have it now").unwrap();

    asha.run("location.hash = '#/statement'").unwrap();
    asha.sees("Last day").unwrap();
    asha.run("HTMLAnchorElement.prototype.click = function () { window.saved = this.download; }")
        .unwrap();
    asha.press("JSON").unwrap();
    let is_saved = || Ok(asha.run("return /^[-\\d]+_[-\\d]+\\.json$/.test(window.saved)")? == true);
    asha.until(is_saved, "a file").unwrap();
}

/// Creates a funded account with a login for the phone number `phone`. Returns the account ID, the
/// login's ID and the link for setting a password.
fn create_customer(bank: &Counter, name: &str, phone: &str, minor: u64) -> [String; 3] {
    let account = json!({ "name": name, "currency": "INR" });
    let opened: Value = bank.client().post("/v1/accounts", &account).unwrap();
    let account = opened["account"].as_str().unwrap();
    let fund = format!("/v1/accounts/{account}/fund");
    let _funded: Value = bank.client().post(&fund, &json!({ "amount_minor": minor })).unwrap();
    let login = json!({ "account": account, "phone": phone, "tier": 2 });
    let login: Value = bank.client().post("/v1/holders", &login).unwrap();
    [&opened["account"], &login["holder"], &login["url"]].map(|it| it.as_str().unwrap().to_owned())
}

/// Opens the bank's link, sets a password and waits until the customer is logged in.
fn log_in_by_link(window: &Window<'_>, link: &str) {
    window.go(link).unwrap();
    window.write("#password", "correct horse battery").unwrap();
    window.press("Save and log in").unwrap();
    window.sees("Money in and out").unwrap();
}

fn balance(bank: &Counter, account: &str) -> Value {
    let held: Value = bank.client().get(&format!("/v1/accounts/{account}")).unwrap();
    held["balance_minor"].clone()
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn portal_warns_of_pending_savings_transfer_and_reports_its_failure() {
    let ((bank, core), driver) = (bank_with_core(), Driver::start().unwrap());
    let [account, _, link] = create_customer(&bank, "Ravi Kumar", "+91 98765 43210", 100_000);
    let passbook = json!({ "core_number": NUMBER, "core_name": "RAVI KUMAR" });
    let path = format!("/v1/accounts/{account}/link-savings");
    let _linked: Value = bank.client().post(&path, &passbook).unwrap();
    let ravi = driver.open(PHONE, true).unwrap();
    log_in_by_link(&ravi, &link);
    let enter = |rupees: &str| {
        click_link(&ravi, "Savings");
        ravi.write("#sum", rupees).unwrap();
    };

    core.set_approvals(true);
    enter("70");
    ravi.press("Take ₹70 from savings").unwrap();
    ravi.sees("do not repeat it").unwrap();
    click_link(&ravi, "Done");
    ravi.sees("Latest transfers").unwrap();
    enter("70");
    ravi.sees("An earlier transfer of ₹70 is still pending").unwrap();
    ravi.sees("Take another ₹70").unwrap();
    save_screenshot(&ravi, "portal-savings-repeat");
    ravi.write("#type", "To savings").unwrap();
    ravi.write("#sum", "00\u{e007}").unwrap();
    ravi.sees("You have ₹1,000. That is not enough").unwrap();

    assert_eq!(core.decide_all(false), 1);
    refresh_latest_transfer(&bank);
    ravi.run("location.hash = '#/'").unwrap();
    ravi.reload().unwrap();
    ravi.sees("staff did not approve it. The money is where it was").unwrap();
    save_screenshot(&ravi, "portal-savings-failed");
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn browser_tab_never_pays_from_another_tabs_login() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let page = format!("http://{}/counter", bank.people().unwrap());
    let [purse, _, anjali] = create_customer(&bank, "Anjali Devi", "+91 98765 43211", 430_000);
    let [savings, _, lakshmi] = create_customer(&bank, "Lakshmi Devi", "+91 98765 43210", 900_000);
    create_customer(&bank, "Ravi's Dairy", "+91 98765 43212", 100);
    let window = driver.open((390, 844), true).unwrap();
    window.go(&page).unwrap();
    let [mothers, childs] = window.tab().unwrap();
    let event_blocker = "for (const it of ['storage', 'pageshow', 'visibilitychange'])
        addEventListener(it, (event) => window.isDeaf && event.stopImmediatePropagation(), true)";
    window
        .command("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": event_blocker }))
        .unwrap();
    log_in_by_link(&window, &anjali);
    window.run("location.hash = '#/pay'").unwrap();
    window.write("#who", "98765 43212").unwrap();
    window.write("#sum", "44").unwrap();
    window.press("Continue").unwrap();
    window.sees("Pay ₹44 to Ravi's Dairy").unwrap();

    // Block this tab's events so that it misses the other tab's login. It must still pay from the
    // account that it displays.
    window.run("window.isDeaf = true").unwrap();
    window.switch(&mothers).unwrap();
    log_in_by_link(&window, &lakshmi);
    window.switch(&childs).unwrap();
    window.press("Pay ₹44 to Ravi's Dairy").unwrap();
    window.sees("They have it now").unwrap();
    assert_eq!([balance(&bank, &purse), balance(&bank, &savings)], [425_600, 900_000]);

    // After a reload, the tab reports the other login before it shows any account data.
    window.run("location.reload()").unwrap();
    window.sees("Lakshmi Devi has logged in").unwrap();
    save_screenshot(&window, "counter-other");
    assert!(!window.text().unwrap().contains('₹'));
    window.press("Log in as Anjali Devi").unwrap();
    window.write("#phone", "98765 43211").unwrap();
    window.write("#password", "correct horse battery").unwrap();
    window.press("Log in").unwrap();
    // After logging in again, Anjali still sees the payment that she sent.
    window.sees("They have it now").unwrap();
    window.run("location.hash = '#/'").unwrap();
    window.sees("₹4,256").unwrap();
    window.switch(&mothers).unwrap();
    window.sees("Anjali Devi has logged in").unwrap();
    window.press("Go on as Anjali Devi").unwrap();
    window.sees("₹4,256").unwrap();
    // Logging out in one tab logs out every tab.
    window.run("location.hash = '#/me'").unwrap();
    window.press("Log out").unwrap();
    window.switch(&childs).unwrap();
    window.sees("Log in again").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn guardian_and_dependant_see_current_allowance() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    // Midnight in India, 18:30 UTC, would reset the day's allowance during the test.
    let hour = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() / 3_600 % 24;
    let zone = if matches!(hour, 17 | 18) { "Australia/Darwin" } else { "Asia/Kolkata" };
    bank.set(&format!("time_zone = {zone:?}")).unwrap();
    let [purse, child, anjali] = create_customer(&bank, "Anjali Devi", "+91 98765 43211", 430_000);
    let [_, _, lakshmi] = create_customer(&bank, "Lakshmi Devi", "+91 98765 43210", 100);
    create_customer(&bank, "Ravi's Dairy", "+91 98765 43212", 100);
    let guarded = json!({ "phone": "+91 98765 43210" });
    let _guarded: Value =
        bank.client().post(&format!("/v1/holders/{child}/guard"), &guarded).unwrap();
    let guardian = driver.open((390, 844), false).unwrap();
    log_in_by_link(&guardian, &lakshmi);
    let ward = format!("location.hash = '#/ward/{child}'");
    let shows = |sum: &str, stopped: bool| {
        let button = if stopped { "Allow payments again" } else { "Stop payments" };
        let is_so = format!(
            "return document.querySelector('#day_max')?.value === '{sum}' && document.body.innerText.includes('{button}')"
        );
        guardian.until(|| Ok(guardian.run(&is_so)? == true), &format!("{sum}, {button}")).unwrap();
    };
    let clear = "const it = document.querySelector('#day_max'); it.value = '';
        it.dispatchEvent(new Event('input', { bubbles: true }))";
    let write = |sum: &str| {
        guardian.run(clear).unwrap();
        guardian.write("#day_max", sum).unwrap();
    };
    guardian.run(&ward).unwrap();
    shows("", false);
    write("400");
    guardian.press("Save").unwrap();
    guardian.sees("Saved").unwrap();
    // Pressing "Stop payments" or any other button also saves the allowance typed in the form.
    write("900");
    guardian.press("Stop payments").unwrap();
    shows("900", true);
    // An invalid amount does not prevent blocking payments.
    guardian.press("Allow payments again").unwrap();
    shows("900", false);
    write("9.5");
    guardian.press("Stop payments").unwrap();
    shows("9.5", true);
    guardian.press("Allow payments again").unwrap();
    guardian.sees("whole").unwrap();
    shows("9.5", true);
    write("900");
    guardian.press("Save").unwrap();
    guardian.sees("Saved").unwrap();
    save_screenshot(&guardian, "guardian-stopped");
    // A stale tab must not overwrite what another tab has saved.
    let [first, _second] = guardian.tab().unwrap();
    guardian.go(&format!("http://{}/counter", bank.people().unwrap())).unwrap();
    guardian.sees("You look after").unwrap();
    guardian.run(&ward).unwrap();
    shows("900", true);
    write("1000");
    guardian.press("Save").unwrap();
    shows("1000", true);
    guardian.switch(&first).unwrap();
    shows("1000", true);
    write("400");
    guardian.press("Save").unwrap();
    guardian.sees("Saved").unwrap();
    shows("400", true);
    guardian.press("Allow payments again").unwrap();
    shows("400", false);

    let ward = driver.open((390, 844), true).unwrap();
    // Use a time zone whose date differs from the bank's for most of the day.
    ward.command("Emulation.setTimezoneOverride", &json!({ "timezoneId": "Pacific/Pago_Pago" }))
        .unwrap();
    log_in_by_link(&ward, &anjali);
    ward.sees("₹400").unwrap();
    ward.run("location.hash = '#/pay'").unwrap();
    ward.write("#who", "98765 43212").unwrap();
    ward.write("#sum", "400").unwrap();
    ward.press("Continue").unwrap();
    ward.press("Pay ₹400 to Ravi's Dairy").unwrap();
    ward.sees("They have it now").unwrap();
    click_link(&ward, "Done");
    ward.sees("You can pay online\n\n₹0").unwrap();
    ward.sees("₹3,900").unwrap();
    save_screenshot(&ward, "ward-home");
    click_link(&ward, "Your details");
    ward.sees("Left for today\n₹0").unwrap();
    assert!(!ward.text().unwrap().contains("1,00,000"));
    save_screenshot(&ward, "ward-details");
    let name = json!({ "name": "Anjali Kumari" });
    let _named: Value = bank.client().post(&format!("/v1/accounts/{purse}/name"), &name).unwrap();
    ward.run("location.hash = '#/'").unwrap();
    ward.sees("Anjali Kumari").unwrap();

    // The list and the detail page show the same time for a payment, in the bank's time zone.
    ward.run("location.hash = '#/moved'").unwrap();
    ward.sees("Ravi's Dairy").unwrap();
    let list = ward.text().unwrap();
    save_screenshot(&ward, "ward-moved");
    let at = "return [document.querySelector('section h2').textContent,
        document.querySelector('section a small').textContent.split(' · ')[0]].join(', ')";
    let at = ward.run(at).unwrap().as_str().unwrap().to_owned();
    ward.run("document.querySelector('section a').click()").unwrap();
    ward.sees("To\n").unwrap();
    save_screenshot(&ward, "ward-payment");
    assert!(ward.text().unwrap().contains(&at), "{at}, in {list}; {}", ward.text().unwrap());
    let today: Value = bank.client().get("/v1/days").unwrap();
    ward.run("location.hash = '#/statement'").unwrap();
    ward.sees("Last day").unwrap();
    assert_eq!(ward.run("return document.querySelector('#to').value").unwrap(), today["today"]);
}
