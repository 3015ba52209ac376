//! Online payments to a member bank and to a shard, from the wallet and the portal, and suspension.

use super::{copy_codes, paste, pay, request_payment, save_screenshot, wait_until_cached};
use hundi_kit::files::configure_rails;
use hundi_kit::wait::until;
use hundi_kit::{Node, init_banks};
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::PHONE;
use hundi_testnet::town::process::Process;
use hundi_testnet::town::world::own_address;
use serde_json::{Value, json};
use std::path::Path;

const MEMBER: &str = "Lakshmi Mahila Nagari Sahakari Bank";

fn node(dir: &Path, bank: usize) -> Node {
    Node::gateway(dir.join(bank.to_string())).unwrap()
}

/// Starts bank 1, its member bank 2 and its shard 3. With `is_linked`, 1 and 2 are mesh peers.
fn start_banks(dir: &Path, cap: u64, is_linked: bool) -> [Process; 3] {
    let nodes = [1, 2, 3].map(|bank| node(dir, bank));
    init_banks(&[(&nodes[0], "Saraswati"), (&nodes[1], MEMBER), (&nodes[2], "Saraswati")], &[])
        .unwrap();
    let addresses = [1, 2, 3].map(|_| own_address().to_string());
    let mesh = [1, 2, 3].map(|_| own_address().to_string());
    let entry = |bank: usize, terms| {
        format!("[[members]]\nbank = {bank}\nurl = 'http://{}'\n{terms}\n", addresses[bank - 1])
    };
    let (capped, shard) =
        (&*format!("cap = {{ INR = {cap} }}"), "shard = true\ncurrencies = ['INR']");
    let rails = [entry(2, capped) + &entry(3, shard), entry(1, capped), entry(1, shard)];
    [0, 1, 2].map(|at| {
        configure_rails(&nodes[at].dir, &rails[at]).unwrap();
        let peers = if is_linked && at == 1 { mesh[0].as_str() } else { "none" };
        let flags = ["--listen", &mesh[at], "--peers", peers, "--public", &addresses[at]];
        nodes[at].start(&flags).unwrap()
    })
}

fn post(bank: &Process, path: &str, body: &Value) -> Value {
    bank.client().post(path, body).unwrap()
}

fn welcome<'d>(bank: &Process, driver: &'d Driver, name: &str) -> Window<'d> {
    let phone = driver.open(PHONE, false).unwrap();
    let invitation = json!({ "name": name, "limit_minor": 100_000, "fund_minor": 500_000 });
    phone.go(post(bank, "/v1/invitations", &invitation)["url"].as_str().unwrap()).unwrap();
    phone.press("Join").unwrap();
    phone.sees("Read this to your bank").unwrap();
    let digits = phone.run("return document.querySelector('.digits').textContent").unwrap();
    post(bank, "/v1/invitations/confirm", &json!({ "digits": digits }));
    phone.sees("₹1,000 until").unwrap();
    phone.has_name().unwrap();
    let has_rails = || Ok(phone.run("return 'rails' in localStorage")? == true);
    phone.until(has_rails, "the bank's rails").unwrap();
    // The offer of a recovery code would take the place of the last payment on the till.
    phone.run("localStorage.setItem('recovery-offered', 'yes')").unwrap();
    phone
}

/// Returns the ID and the funds of a bank's only customer.
fn customer(bank: &Process) -> (String, u64) {
    let all: Value = bank.client().get("/v1/accounts").unwrap();
    let is_customer = |it: &&Value| ["Asha", "Ravi", "Mina"].iter().any(|name| it["name"] == *name);
    let row = all["accounts"].as_array().unwrap().iter().find(is_customer).unwrap();
    let funds = ["balance_minor", "reserved_minor"].map(|it| row[it].as_u64().unwrap());
    (row["account"].as_str().unwrap().to_owned(), funds.iter().sum())
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn customers_pay_across_banks_until_suspension() {
    let dir = tempfile::tempdir().unwrap();
    let [own, mut member, shard] = start_banks(dir.path(), 50_000, false);
    post(&shard, "/v1/accounts", &json!({ "name": "Mina", "currency": "INR" }));
    let driver = Driver::start().unwrap();
    let (asha, ravi) = (welcome(&own, &driver, "Asha"), welcome(&member, &driver, "Ravi"));
    for (bank, other) in [(&own, 2), (&own, 3), (&member, 1), (&shard, 1)] {
        let path = format!("/v1/members/{other}/exchange");
        until("a link", || post(bank, &path, &json!({}))["link"] == "up");
    }

    // A sale is paid online, closes at the till, can be refunded, and cannot be paid again.
    let code = dir.path().join("code.png");
    request_payment(&ravi, "700", "rice", &code);
    pay(&asha, &code, "Pay ₹700 from your account");
    // These gateways are not mesh peers, so the wallet lacks the certificate for the code's name.
    // It shows the name from the quote before it pays.
    asha.sees("This name was checked by their bank").unwrap();
    asha.press("Pay ₹700").unwrap();
    asha.sees("●●● Paid").unwrap();
    asha.sees(MEMBER).unwrap();
    ravi.sees("from Saraswati").unwrap();
    ravi.press("All payments").unwrap();
    ravi.press("Saraswati").unwrap();
    ravi.sees("Their bank").unwrap();
    ravi.press("Give it back").unwrap();
    ravi.sees("How much").unwrap();
    ravi.run("const sum = document.querySelector('input'); sum.value = '100'; sum.dispatchEvent(new Event('input'))").unwrap();
    ravi.press("Give ₹100 back").unwrap();
    ravi.sees("●●● Given back").unwrap();
    save_screenshot(&ravi, "refund-to-member");
    ravi.reload().unwrap();
    asha.reload().unwrap();
    pay(&asha, &code, "Look at the payment");
    asha.sees("●●● Paid").unwrap();
    asha.reload().unwrap();

    // A shard is asked automatically. A member is offered, with the number that was typed.
    for (bank, prompt, name) in [(&shard, "Mina", "Mina"), (&member, "choose their bank", "Ravi")] {
        asha.press("Pay somebody").unwrap();
        asha.press("To a number").unwrap();
        asha.write("[name=who]", &customer(bank).0).unwrap();
        asha.press("Check the name").unwrap();
        asha.sees(prompt).unwrap();
        asha.write("[name=amount]", "40").unwrap();
        asha.press("Continue").unwrap();
        asha.sees(name).unwrap();
        asha.press("Pay ₹40").unwrap();
        asha.sees("●●● Paid").unwrap();
        asha.press("Done").unwrap();
    }

    let wallet = asha.run("return location.origin").unwrap();
    for button in ["until", "Your account", "Open it at your bank"] {
        asha.press(button).unwrap();
    }
    let is_portal = || Ok(asha.text().is_ok_and(|it| it.contains("Ask for money")));
    asha.until(is_portal, "the portal").unwrap();
    asha.run("location.hash = '#/pay'").unwrap();
    asha.write("#who", &customer(&member).0).unwrap();
    asha.write("#sum", "5").unwrap();
    asha.press("Continue").unwrap();
    asha.sees("choose their bank").unwrap();
    asha.write("#bank", "Lakshmi").unwrap();
    asha.press("Continue").unwrap();
    asha.press("Pay ₹5 to Ravi").unwrap();
    asha.sees("They have it now").unwrap();
    assert_eq!([&own, &member, &shard].map(|it| customer(it).1), [431_500, 564_500, 4_000]);

    // A suspension between quote and payment is explained.
    asha.run("location.hash = '#/'").unwrap();
    asha.sees("Ask for money").unwrap();
    asha.run("location.hash = '#/pay'").unwrap();
    asha.write("#who", &customer(&member).0).unwrap();
    asha.write("#bank", "Lakshmi").unwrap();
    asha.write("#sum", "6").unwrap();
    asha.press("Continue").unwrap();
    asha.sees("Pay ₹6 to Ravi").unwrap();
    node(dir.path(), 2).run(&["rail", "off", "bank-1"]).unwrap();
    asha.press("Pay ₹6 to Ravi").unwrap();
    asha.sees("Their bank declined it").unwrap();
    save_screenshot(&asha, "declined-by-member");
    asha.go(wallet.as_str().unwrap()).unwrap();

    // Once its bank is suspended, the payer is told so and is offered no offline payment.
    let account = "return import('/page/device.js').then(({ ask }) => ask('/v1/account', {}))";
    assert_eq!(ravi.run(account).unwrap()["suspended_banks"], json!([1]));
    ravi.reload().unwrap();
    request_payment(&ravi, "600", "oil", &code);
    pay(&asha, &code, "Pay ₹600 from your account");
    asha.sees("Payments between your bank and theirs are suspended").unwrap();
    assert!(!asha.text().unwrap().contains("Pay ₹600"));
    save_screenshot(&asha, "suspended-payer");

    // In an outage it is offered. The shop declines it, even after a restart without a network.
    wait_until_cached(&ravi);
    member.stop().unwrap();
    asha.reload().unwrap();
    pay(&asha, &code, "Pay ₹600 from your account");
    asha.sees("You can pay from this phone's offline limit").unwrap();
    let is_offline = || Ok(!asha.text()?.contains("from your account"));
    asha.until(is_offline, "the offline route").unwrap();
    drop(own);
    ravi.reload().unwrap();
    asha.press("Pay ₹600").unwrap();
    ravi.press("Scan their screen").unwrap();
    paste(&ravi, &copy_codes(&asha));
    ravi.sees("their bank is suspended").unwrap();
    save_screenshot(&ravi, "suspended-bank");
    asha.press("Scan their receipt").unwrap();
    paste(&asha, &copy_codes(&ravi));
    asha.sees("no payments from the payer's bank").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn payment_above_cap_is_pending_until_credited_and_counts_once() {
    let dir = tempfile::tempdir().unwrap();
    let [own, member, _] = start_banks(dir.path(), 100, true);
    let driver = Driver::start().unwrap();
    let (asha, ravi) = (welcome(&own, &driver, "Asha"), welcome(&member, &driver, "Ravi"));
    for (bank, path) in [(&own, "/v1/members/2/exchange"), (&member, "/v1/members/1/exchange")] {
        until("a link", || post(bank, path, &json!({}))["link"] == "up");
    }
    let code = dir.path().join("code.png");
    request_payment(&ravi, "600", "oil", &code);
    pay(&asha, &code, "Pay ₹600 from your account");
    asha.sees("Their bank cannot take this much").unwrap();
    asha.sees("they must wait to spend it").unwrap();
    let is_offline = || Ok(!asha.text()?.contains("from your account"));
    asha.until(is_offline, "the offline route").unwrap();
    save_screenshot(&asha, "cap-payer");
    asha.press("Pay ₹600").unwrap();
    ravi.sees("You cannot spend it yet").unwrap();
    save_screenshot(&ravi, "cap-received");
    let account = format!("/v1/accounts/{}", customer(&member).0);
    let pending = || member.client().get::<Value>(&account).unwrap()["pending_minor"].clone();
    until("the clearing", || pending() == 60_000);
    ravi.reload().unwrap();
    ravi.sees("₹600 from other banks is pending").unwrap();
    ravi.sees("Pending · oil").unwrap();
    save_screenshot(&ravi, "cap-pending");

    for (bank, kind, other) in [(1, "settle-window", "2"), (2, "receive-window", "1")] {
        node(dir.path(), bank)
            .run(&["operate", kind, "600", "--currency", "INR", "--bank", other])
            .unwrap();
    }
    let is_credited = || Ok(!ravi.text()?.to_lowercase().contains("pending"));
    ravi.until(is_credited, "the credit").unwrap();
    ravi.press("All payments").unwrap();
    ravi.sees("oil").unwrap();
    assert_eq!(ravi.run("return document.querySelectorAll('.entry').length").unwrap(), 1);
    ravi.press("oil").unwrap();
    ravi.sees("The bank has paid").unwrap();
}
