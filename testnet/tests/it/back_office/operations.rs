//! Browser tests of routine back-office work: a teller's cash drawer, the auditor's exports,
//! customers with the same name, and feature switches.

use super::{BackOffice, SCREEN, click_link, end_of_last_month, log_in_staff, submit_form};
use crate::phones::save_screenshot;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

fn open(window: &Window<'_>, place: &str) {
    window.run(&format!("location.hash = '#/{place}'")).unwrap();
}

/// Waits until the main column of the table matches `expected`, row by row.
fn wait_for_rows(window: &Window<'_>, expected: &[&str]) {
    let script = "return [...document.querySelectorAll('main tbody tr:not([hidden]) td.main')].map((it) => it.innerText)";
    let is_so = || {
        let rows: Vec<String> = serde_json::from_value(window.run(script)?)?;
        Ok(rows.len() == expected.len()
            && rows.iter().zip(expected).all(|(row, it)| row.contains(it)))
    };
    window.until(is_so, &expected.join(", ")).unwrap();
}

/// Presses a download button, and returns the name and contents of the file that the browser would
/// save.
fn download_file(window: &Window<'_>, button: &str) -> (String, String) {
    let catch = "window.saved = null; const make = URL.createObjectURL;
        URL.createObjectURL = (file) => make(window.file = file);
        HTMLAnchorElement.prototype.click = function () { this.download ? window.saved = this.download : HTMLElement.prototype.click.call(this); }";
    window.run(catch).unwrap();
    window.press(button).unwrap();
    window.until(|| Ok(window.run("return window.saved")?.is_string()), button).unwrap();
    serde_json::from_value(
        window.run("return window.file.text().then((text) => [window.saved, text])").unwrap(),
    )
    .unwrap()
}

#[test]
#[ignore = "browser: needs chromium"]
fn teller_reconciles_cash_drawer_and_auditor_exports_journal() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let end = desk.end_of_last_month.clone();
    let (_, account) = desk.enrol_customer("Asha Verma", 11, 3_600);
    let tara = desk.log_in(&driver, "tara", "teller", false);
    open(&tara, &format!("do/accounts-fund?account={account}"));
    tara.sees("You have no open till.").unwrap();
    click_link(&tara, "Open a till");
    submit_form(&tara, &[("float_minor", "2000")], "Morning", "Open till");
    for (kind, sum, slip, button) in [
        ("accounts-fund", "5000", "118", "Deposit ₹5,000.00"),
        ("withdraw", "200", "119", "Withdraw ₹200.00"),
    ] {
        open(&tara, &format!("do/{kind}?account={account}"));
        submit_form(&tara, &[("amount_minor", sum), ("slip", slip)], "Cash", button);
        tara.sees("Print receipt").unwrap();
    }
    tara.sees("Cash paid out · नकद निकासी").unwrap();
    save_screenshot(&tara, "desk-receipt");

    // Counting the cash reveals that the deposit was typed with an extra zero.
    click_link(&tara, "Tills");
    click_link(&tara, "View or count");
    tara.write("#field-counted_minor", "2290").unwrap();
    assert_eq!(tara.run("return document.body.innerText.includes('6,800')").unwrap(), false);
    tara.press("Record count").unwrap();
    tara.sees("₹4,510.00 short.").unwrap();
    save_screenshot(&tara, "desk-count");
    let wrong: Value = desk.client().get("/v1/change-requests?slip=118").unwrap();
    tara.run(&format!(
        "document.querySelector('a[href$=\"{}\"]').click()",
        wrong["deeds"][0]["id"].as_str().unwrap()
    ))
    .unwrap();
    click_link(&tara, "Correct amount");
    submit_form(&tara, &[("corrected_minor", "500")], "Typed wrongly", "Correct to ₹500.00");
    tara.sees("Corrected from ₹5,000.00 to ₹500.00").unwrap();
    click_link(&tara, "Tills");
    click_link(&tara, "View or count");
    tara.sees("₹10.00 short.").unwrap();
    tara.write("#field-looked", " ").unwrap();
    tara.write("#field-why", "Gave wrong change").unwrap();
    tara.press("Close till").unwrap();
    tara.sees("Counted by TARA").unwrap();
    save_screenshot(&tara, "desk-till");
    open(&tara, &format!("customers/{account}/statement"));
    tara.sees("Corrected by the bank Slip 118").unwrap();

    desk.client().post::<Value>(&format!("/v1/days/{end}/close"), &json!({})).unwrap();
    let audra = desk.log_in(&driver, "audra", "auditor", true);
    open(&audra, &format!("journal?from={end}&to=2999-12-31&by=tara"));
    wait_for_rows(&audra, &["Till difference", "Correction", "Cash out", "Cash in"]);
    save_screenshot(&audra, "desk-journal");
    audra.run("[...document.querySelectorAll('th button')].find((it) => it.innerText === 'Amount').click()").unwrap();
    wait_for_rows(&audra, &["Correction", "Till difference", "Cash out", "Cash in"]);
    let (_, rows) = download_file(&audra, "Export rows");
    assert!(rows.lines().nth(1).unwrap().ends_with(r#""-4500.00","TARA","Slip 118""#), "{rows}");
    assert_eq!(download_file(&audra, "Posting file").1.lines().count(), 9);
    open(&audra, &format!("books/month?month={}", &end[..7]));
    audra.sees("Worst case of cover today").unwrap();
    save_screenshot(&audra, "desk-monthly-report");
    let (name, rows) = download_file(&audra, "CSV");
    assert_eq!(name, format!("report-{}.csv", &end[..7]));
    assert!(rows.contains("Losses,Till shortages"), "{rows}");
    open(&audra, "books/audit");
    let (name, file) = download_file(&audra, "Download audit workbook");
    // The month may have changed since the test began.
    let names =
        [end, end_of_last_month(super::now())].map(|day| format!("audit-{}.xlsx", &day[..7]));
    assert!(names.contains(&name) && file.starts_with("PK"), "{name}");
    open(&audra, &format!("customers/{account}"));
    audra.sees("for devices").unwrap();
    assert!(!audra.text().unwrap().contains("Deposit"), "an auditor is offered nothing");
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn staff_merge_duplicate_customers_and_disable_online_payments() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let post = |path: &str, body: Value| -> Value { bank.client().post(path, &body).unwrap() };
    let wallet = bank.welcome(&driver, "Lakshmi Devi", false).unwrap();
    let [a, b, c] = [("Rampur", "1980"), ("Sitapur", "12.03.1975"), ("Rampur", "1999")].map(
        |(address, born)| {
            let account = post(
                "/v1/accounts",
                json!({ "name": "Lakshmi Devi", "currency": "INR" }),
            )["account"]
                .as_str()
                .unwrap()
                .to_owned();
            post(
                &format!("/v1/accounts/{account}/details"),
                json!({ "address": address, "born": born }),
            );
            account
        },
    );
    let meera = log_in_staff(bank.client(), &driver, ("meera", "reviewer"), SCREEN, false);
    meera.write("input[type=search]", "lakshmi").unwrap();
    meera.sees("born 12 Mar 1975 · Sitapur").unwrap();
    save_screenshot(&meera, "desk-four");
    meera.write("input[type=search]", " rampur").unwrap();
    meera.sees("2 found").unwrap();
    meera.press("born 1980").unwrap();
    click_link(&meera, "Details");
    meera.press("Edit details").unwrap();
    meera.write("#field-email", "devi@example.org").unwrap();
    meera.write("#field-why", "At the counter").unwrap();
    meera.press("Save details").unwrap();
    meera.sees("Account ID (CLI and API)").unwrap();
    save_screenshot(&meera, "desk-details");
    click_link(&meera, "Merge with another customer");
    meera.write("#field-other", "lakshmi 1999").unwrap();
    meera.press("born 1999").unwrap();
    meera.write("#field-why", "One person").unwrap();
    meera.press("Merge customers").unwrap();
    meera.sees("Pending approval").unwrap();
    // The staff member who requested the merge sees its approval without reloading the page.
    let waiting: Value = bank.client().get("/v1/change-requests?state=waits").unwrap();
    post(
        &format!("/v1/change-requests/{}/second", waiting["deeds"][0]["id"].as_str().unwrap()),
        json!({ "agree": true }),
    );
    meera.sees("Done").unwrap();
    let merged: Value = bank.client().get(&format!("/v1/accounts/{c}/details")).unwrap();
    assert_eq!(
        (&merged["email"], merged["accounts"].as_array().unwrap().len()),
        (&json!("devi@example.org"), 2)
    );

    post(&format!("/v1/accounts/{a}/fund"), json!({ "amount_minor": 10_000 }));
    let link = post("/v1/holders", json!({ "account": a, "email": "devi@example.org", "tier": 1 }));
    let lakshmi = driver.open(PHONE, true).unwrap();
    lakshmi.go(link["url"].as_str().unwrap()).unwrap();
    lakshmi.write("#password", "correct horse battery").unwrap();
    lakshmi.press("Save and log in").unwrap();
    lakshmi.sees("Your details").unwrap();
    let reload = |window: &Window<'_>| window.run("location.reload()").map(drop).unwrap();
    let pay = |key: &str| {
        let script = format!(
            "return fetch('/v1/payments', {{ method: 'POST', body: JSON.stringify({{ to: '{b}', amount_minor: 100 }}), headers: {{
                'content-type': 'application/json', 'idempotency-key': '{key}', authorization: `Bearer ${{localStorage['counter.token']}}` }} }}).then((it) => it.status)"
        );
        lakshmi.run(&script).unwrap()
    };

    open(&meera, "switches");
    click_link(&meera, "Disable");
    submit_form(
        &meera,
        &[("notice", "We repair our computers until six.")],
        "Maintenance",
        "Disable",
    );
    for window in [&lakshmi, &wallet] {
        reload(window);
        window
            .sees(
                "switched off paying from your account for now. We repair our computers until six.",
            )
            .unwrap();
    }
    save_screenshot(&lakshmi, "counter-off");
    save_screenshot(&wallet, "wallet-off");
    assert_eq!(pay("a"), 403);
    open(&meera, &format!("customers/{c}/refusals"));
    meera.sees("“The bank has switched off online payments for now: We repair").unwrap();
    save_screenshot(&meera, "desk-refusals");
    open(&meera, "switches");
    click_link(&meera, "Enable");
    submit_form(&meera, &[], "It is over", "Enable");
    assert_eq!(pay("b"), 200);

    // The customer pauses and resumes her account. Then a script error on her page is reported to
    // the back office.
    open(&lakshmi, "pause");
    lakshmi.press("Pause your account").unwrap();
    lakshmi.sees("Your account is paused.").unwrap();
    assert_eq!(pay("c"), 403);
    lakshmi.press("Resume your account").unwrap();
    lakshmi.sees("Nothing is paid online until").unwrap();
    assert_eq!(pay("d"), 200);
    lakshmi.run("import('/counter/parts.js').then(({ nameOf }) => setTimeout(nameOf))").unwrap();
    let has_broken =
        || Ok(bank.client().get::<Value>("/v1/crashes")?["pages"]["counter"]["crashes"] == 1);
    meera.until(has_broken, "the report").unwrap();
    open(&meera, "figures");
    meera.sees("parts.js:").unwrap();
    meera.sees("Account is paused").unwrap();
    save_screenshot(&meera, "desk-figures");
}
