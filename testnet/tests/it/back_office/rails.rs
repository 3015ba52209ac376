//! Browser test of external payments in a sandbox: a customer exchanges currency, and two admins
//! resolve a payout whose outcome is unknown.

use super::{SCREEN, click_link};
use crate::phones::save_screenshot;
use hundi_kit::Sandbox;
use hundi_kit::http::Http;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::PHONE;
use hundi_testnet::town::paths::{self, Binaries};
use serde_json::{Value, json};

/// Script that drops the first successful response to an external payment, and records the
/// idempotency keys of that request and later ones.
const LOSE_RESPONSE: &str = "
    const original = fetch;
    window.keys = [];
    window.fetch = async (path, request) => {
        const response = await original(path, request);
        const isRecorded = path === '/v1/external-payments' && (response.ok || keys.length > 0);
        if (isRecorded && keys.push(request.headers['idempotency-key']) === 1) throw new TypeError();
        return response;
    };";

fn start_sandbox() -> Sandbox {
    let page = format!("--page={}", paths::page().unwrap().display());
    Sandbox::start(&Binaries::find().unwrap().gateway, &[&page]).unwrap()
}

fn log_in_admin<'d>(bank: &Sandbox, driver: &'d Driver, login: &str) -> Window<'d> {
    let added =
        bank.node.run(&["staff", "add", login, "--name", login, "--role", "admin"]).unwrap();
    let window = driver.open(SCREEN, false).unwrap();
    window.go(added["url"].as_str().unwrap()).unwrap();
    window.write("input[type=password]", "correct horse battery").unwrap();
    window.press("Save and log in").unwrap();
    window.sees("Your tasks").unwrap();
    window
}

/// Posts to the customer API with the portal's session.
fn post(window: &Window<'_>, path: &str, body: &Value) -> Value {
    let script = format!(
        "const request = new XMLHttpRequest();
         request.open('POST', {path:?}, false);
         request.setRequestHeader('authorization', 'Bearer ' + localStorage['counter.token']);
         request.setRequestHeader('content-type', 'application/json');
         if ({path:?} !== '/v1/quotes') request.setRequestHeader('idempotency-key', 'payout');
         request.send(JSON.stringify({body}));
         return JSON.parse(request.responseText)"
    );
    window.run(&script).unwrap()
}

/// Presses the exchange page's main button until `text` appears. On a slow machine, quotes may
/// expire and need extra presses.
fn exchange_until(window: &Window<'_>, text: &str) {
    let script = format!(
        "if (document.body.innerText.includes({text:?})) return true;
         document.querySelector('.wide-first .do')?.click(); return false"
    );
    window.until(|| Ok(window.run(&script)? == true), text).unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn customer_exchanges_currency_and_admins_resolve_unconfirmed_payout() {
    let (bank, driver) = (start_sandbox(), Driver::start().unwrap());
    let amina = driver.open(PHONE, false).unwrap();
    amina.go(&format!("{}/counter", bank.field("url"))).unwrap();
    amina.write("#phone", "amina@demo.com").unwrap();
    amina.write("#password", "password123").unwrap();
    amina.press("Log in").unwrap();
    click_link(&amina, "Exchange currency");
    amina.write("#sum", "2500").unwrap();
    amina.press("See the rate").unwrap();
    amina.sees("2.5%, included").unwrap();
    save_screenshot(&amina, "portal-quote");

    // The simulated provider leaves a payout of 15.00 pending. Advancing the clock by two hours
    // also expires the quote on the screen.
    let payout = json!({
        "type": "withdrawal", "amount_minor": 1_500, "bank": "044", "account_number": "0690000031",
    });
    let quote = post(&amina, "/v1/quotes", &payout);
    let payout = post(&amina, "/v1/external-payments", &json!({ "quote": quote["id"] }));
    assert_eq!(payout["status"], "pending", "{payout}");
    bank.node.run(&["advance-clock", "2h"]).unwrap();
    amina.run(LOSE_RESPONSE).unwrap();
    amina.run("document.querySelector('.wide-first .do').click()").unwrap();
    amina.sees("The rate expired, so nothing was exchanged").unwrap();
    exchange_until(&amina, "it is exchanged only once");
    amina.press("Try again").unwrap();
    amina.sees("Exchanged").unwrap();
    assert_eq!(amina.run("return keys.length === 2 && keys[0] === keys[1]").unwrap(), true);
    click_link(&amina, "Done");
    amina.sees("47,474.25").unwrap();

    let (meera, ravi) =
        (log_in_admin(&bank, &driver, "meera"), log_in_admin(&bank, &driver, "ravi"));
    click_link(&meera, "external payment has an unknown outcome");
    click_link(&meera, "ADA OKAFOR");
    meera.press("Ask the provider again").unwrap();
    meera.sees("Asked at").unwrap();
    meera.sees("no conversion").unwrap();

    amina.run(&format!("location.hash = '#/payment/' + {}", payout["id"])).unwrap();
    amina.sees("Do not pay again").unwrap();
    assert_eq!(amina.run("return document.querySelectorAll('main button').length").unwrap(), 0);

    click_link(&meera, "Resolve payment");
    meera.sees("pays twice").unwrap();
    meera.run("document.querySelectorAll('input[type=radio]')[1].click()").unwrap();
    meera.write("#field-why", "Ticket 4411").unwrap();
    meera.press("Resolve payment").unwrap();
    meera.sees("You can wait here").unwrap();
    click_link(&ravi, "change request needs approval");
    click_link(&ravi, "ADA OKAFOR: Failed");
    for shown in ["Your decision", "15.00", "ADA OKAFOR · Access Bank 0690000031", "pays twice"] {
        ravi.sees(shown).unwrap();
    }
    save_screenshot(&ravi, "desk-resolve");
    ravi.press("Approve").unwrap();
    ravi.sees("completed").unwrap();
    amina.reload().unwrap();
    amina.sees("The money is back on your account").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn admins_book_a_correction_and_read_the_providers_statement() {
    let (bank, driver) = (start_sandbox(), Driver::start().unwrap());
    let book = ["rail", "book", "vtpass", "top_up", "900", "NGN", "--reference", "T1"];
    bank.node.run(&[&book[..], &["--reason", "Provider's statement"]].concat()).unwrap();
    let (meera, ravi) =
        (log_in_admin(&bank, &driver, "meera"), log_in_admin(&bank, &driver, "ravi"));
    click_link(&meera, "Rails");
    click_link(&meera, "Provider accounts");
    meera.press("Read the balances now").unwrap();
    meera.sees("Differs by").unwrap();
    save_screenshot(&meera, "desk-provider-accounts");

    click_link(&meera, "Book a movement");
    meera.sees("No money is sent").unwrap();
    meera.run("location.hash = '#/do/rail-booking?rail=vtpass&currency=NGN&type=top_up&amount_minor=-900'").unwrap();
    meera.sees("the money moves the other way").unwrap();
    meera.write("#field-provider_reference", "T1-fix").unwrap();
    meera.write("#field-why", "Never sent").unwrap();
    meera.press("900.00").unwrap();
    meera.sees("You can wait here").unwrap();
    click_link(&ravi, "change request needs approval");
    click_link(&ravi, "Book a movement");
    ravi.sees("the money moves the other way").unwrap();
    ravi.press("Approve").unwrap();
    ravi.sees("completed").unwrap();

    ravi.run("location.hash = '#/rails/statements?rail=vtpass&currency=NGN'").unwrap();
    for shown in ["Closing balance", "Top-up", "T1-fix", "Print"] {
        ravi.sees(shown).unwrap();
    }
    click_link(&ravi, "Receivables");
    ravi.sees("No customer owes").unwrap();
    let accounts = bank.node.run(&["rail", "accounts", "--refresh"]).unwrap();
    let mut accounts = accounts["accounts"].as_array().unwrap().iter();
    assert_eq!(accounts.find(|it| it["rail"] == "vtpass").unwrap()["balance_minor"], 0);
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn booking_form_warns_of_imported_top_up() {
    let (bank, driver) = (start_sandbox(), Driver::start().unwrap());
    let provider = Http::new(bank.ready["simulators"]["flutterwave"].as_str().unwrap());
    let body = json!({ "amount_minor": 90_000, "currency": "NGN" });
    provider.with_token("hundi-simulator-key").call("/top-up", Some(&body)).unwrap();
    bank.node.run(&["rail", "accounts", "--refresh"]).unwrap();
    let meera = log_in_admin(&bank, &driver, "meera");
    meera.run("location.hash = '#/do/rail-booking?rail=flutterwave&currency=NGN&type=top_up&amount_minor=900'").unwrap();
    meera.sees("was imported in the last 7 days").unwrap();
}
