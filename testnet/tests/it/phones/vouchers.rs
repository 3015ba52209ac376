//! Browser tests of vouchers: redeeming them in offline shops, and creating them in the wallet and
//! the back office.

mod sound;
mod till;

use super::village::{BOXES, Namespaces};
use super::{copy_codes, enrol_through_proxy, request_payment, save_screenshot, total_balance};
use crate::accessibility::AxeChecker;
use crate::back_office::{click_link, log_in_staff};
use hundi_ledger::money::Amount;
use hundi_ledger::voucher::Code;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::harness::test_bank::Counter;
use hundi_testnet::harness::village::VillageBox;
use hundi_testnet::town::paths::Binaries;
use hundi_testnet::town::process::run_json;
use serde_json::{Value, json};
use std::time::Instant;

const FIRST: &str = "The bank pays whoever hands it in first.";

fn vouchers(phone: &Window<'_>) {
    phone.sees("Pay somebody").unwrap();
    phone.run("document.querySelector('.purse').click()").unwrap();
    phone.sees("Vouchers").unwrap();
    phone.press("Vouchers").unwrap();
    phone.sees("money as a code").unwrap();
}

fn scan(shop: &Window<'_>, button: &str, code: &str, said: &str) {
    shop.press(button).unwrap();
    shop.until(
        || Ok(!shop.run("return document.querySelector('textarea')")?.is_null()),
        "a scanner",
    )
    .unwrap();
    // Type the code and then Enter, as a keyboard-emulating barcode scanner does.
    let typed = format!(
        "const area = document.querySelector('textarea'); \
         for (const end of ['', '\\n']) {{ area.value = {} + end; area.dispatchEvent(new Event('input', {{ bubbles: true }})) }}",
        json!(code)
    );
    shop.run(&typed).unwrap();
    shop.sees(said).unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page, axe, netns, fonts"]
fn printed_vouchers_are_redeemed_in_offline_shops() {
    Namespaces::run("vouchers", |street| {
        let (bank, driver, axe) =
            (Counter::open().unwrap(), Driver::alone().unwrap(), AxeChecker::new());
        let post = |path: &str, body: Value| -> Value { bank.client().post(path, &body).unwrap() };
        let check_screen = |window: &Window<'_>, text: &str, name: &str| {
            window.sees(text).unwrap();
            save_screenshot(window, name);
            axe.assert_accessible(window, name);
        };
        let home = street.at_box(|| VillageBox::start(&bank, BOXES[0], &[]));
        let (names, roads) = (
            ["Ravi's Tea", "Asha", "Meena"],
            [0; 3].map(|_| Road::new(bank.people().unwrap()).unwrap()),
        );
        let shops = [0, 1, 2].map(|at| enrol_through_proxy(&bank, &driver, names[at], &roads[at]));
        let ([ravi, asha, meena], before) = (&shops, names.map(|it| total_balance(&bank, it)));
        let relief =
            post("/v1/accounts", json!({ "name": "Relief", "currency": "INR" }))["account"].clone();
        let relief = relief.as_str().unwrap();
        post(&format!("/v1/accounts/{relief}/fund"), json!({ "amount_minor": 500_000 }));
        let (gateway, file) = (Binaries::find().unwrap().gateway, bank.dir().join("sheet.pdf"));
        let issue = [
            "voucher",
            "issue",
            relief,
            "--count",
            "50",
            "--each",
            "100",
            "--print",
            file.to_str().unwrap(),
        ];
        let issued: Value = run_json(&gateway, &bank.dir().join("bank"), &issue).unwrap();
        assert!(std::fs::read(&file).unwrap().starts_with(b"%PDF"));
        let printed = post(&format!("/v1/vouchers/{}/print", issued["sheet"]), json!({}));
        let code = |at: usize| printed["vouchers"][at]["code"].as_str().unwrap();
        roads.iter().for_each(Road::close);

        // A voucher forged for ten times the amount is rejected.
        let network = bank.client().get::<Value>("/v1/status").unwrap()["network"]
            .as_str()
            .unwrap()
            .parse()
            .unwrap();
        let Ok(Code::Paper(voucher, secret)) = Code::read(&network, code(0)) else { panic!() };
        let more = hundi_ledger::voucher::Voucher {
            amount: Amount::new(100_000).unwrap(),
            ..(*voucher).clone()
        };
        let forged =
            hundi_ledger::record::sign(&network, more, &hundi_ledger::voucher::key_of(&secret))
                .unwrap()
                .into_inner();
        scan(
            ravi,
            "Pay somebody",
            &Code::Paper(forged, secret).text(),
            "its amount or date was changed",
        );
        ravi.press("Back").unwrap();

        // Both Ravi and Asha accept the first voucher. The last one stays unused.
        let mut took = Vec::new();
        for (shop, theirs) in shops.iter().zip([
            Vec::from_iter(0..17),
            [0].into_iter().chain(17..33).collect(),
            Vec::from_iter(33..49),
        ]) {
            for (count, at) in theirs.into_iter().enumerate() {
                let begun = Instant::now();
                scan(
                    shop,
                    if count == 0 { "Pay somebody" } else { "Scan another" },
                    code(at),
                    FIRST,
                );
                took.push(begun.elapsed());
            }
        }
        took.sort_unstable();
        println!(
            "a voucher is taken in {:?}, the slowest in {:?}",
            took[took.len() / 2],
            took.last()
        );
        check_screen(ravi, FIRST, "voucher-taken");
        scan(ravi, "Scan another", code(3), "It is not new money");
        shops.iter().for_each(|it| it.press("Done").unwrap());
        ravi.run("location.reload()").unwrap();
        check_screen(ravi, "Vouchers of ₹1,700 have to reach your bank", "vouchers-wait");
        let are_paid = |shop: &Window<'_>, count| {
            vouchers(shop);
            shop.until(|| Ok(shop.text()?.matches("●●●").count() == count), "the bank's answers")
                .unwrap();
        };
        roads[0].reopen();
        are_paid(ravi, 17);

        // Asha stays offline. Meena's phone collects Asha's voucher redemptions from the village
        // hub, takes them to the bank and brings back the results.
        for (at, shop) in [(1, asha), (2, meena)] {
            shop.answers("local-network", true).unwrap();
            shop.go(&format!("http://{}/?box={}", roads[at].to, home.name)).unwrap();
            shop.press("Use the box").unwrap();
            shop.sees("The box is in reach").unwrap();
        }
        meena.run("document.querySelector('input[type=checkbox]').click()").unwrap();
        let held = "return new Promise((done) => { indexedDB.open('vouchers').onsuccess = ({ target }) => { \
                    target.result.transaction('claims').objectStore('claims').count().onsuccess = (it) => done(it.target.result) } })";
        meena.until(|| Ok(meena.run(held)? == 33), "Asha's claims beside her own").unwrap();
        roads[2].reopen();
        [asha, meena].iter().for_each(|it| it.press("Back").unwrap());
        asha.sees("A voucher of ₹100 was not paid").unwrap();
        asha.press("Look").unwrap();
        check_screen(asha, "Somebody else has handed this voucher in first", "voucher-second");
        asha.press("Done").unwrap();
        [asha, meena].iter().for_each(|it| are_paid(it, 16));
        save_screenshot(asha, "vouchers-of-a-shop");
        ravi.run("location.reload()").unwrap();
        check_screen(ravi, "was handed in a second time. You keep the money", "voucher-again");

        let meera = log_in_staff(bank.client(), &driver, ("meera", "reviewer"), (1280, 800), false);
        click_link(&meera, "Vouchers");
        click_link(&meera, &issued["sheet"].to_string());
        check_screen(&meera, "49 × ₹100", "desk-sheet");
        let rows = meera.text().unwrap();
        assert_eq!(
            [names[0], names[1], names[2], "Not redeemed"].map(|it| rows.matches(it).count()),
            [17, 17, 16, 1]
        );
        click_link(&meera, "Void sheet");
        meera.write("#field-why", "It was lost").unwrap();
        meera.press("Void sheet").unwrap();
        meera.sees("Pending approval").unwrap();
        let waiting: Value = bank.client().get("/v1/change-requests?state=waits").unwrap();
        let request = waiting["deeds"][0]["id"].as_str().unwrap();
        let approve = format!("/v1/change-requests/{request}/second");
        bank.client().post::<Value>(&approve, &json!({ "agree": true })).unwrap();
        assert_eq!(
            [0, 1, 2].map(|at| total_balance(&bank, names[at]) - before[at]),
            [170_000, 160_000, 160_000]
        );
        assert_eq!(total_balance(&bank, "Relief"), 10_000);
    });
}

#[test]
#[ignore = "browser: needs chromium, page, axe, fonts"]
fn customer_and_staff_issue_vouchers() {
    let (bank, driver, axe) =
        (Counter::open().unwrap(), Driver::start().unwrap(), AxeChecker::new());
    let [ravi, asha] = [("Ravi's Tea", false), ("Asha", true)]
        .map(|(name, dark)| bank.welcome(&driver, name, dark).unwrap());
    let check_screen = |window: &Window<'_>, text: &str, name: &str| {
        window.sees(text).unwrap();
        save_screenshot(window, name);
        axe.assert_accessible(window, name);
    };
    let (before, picture) = (total_balance(&bank, "Ravi's Tea"), bank.dir().join("code.png"));
    let make = |sum: &str, is_bound: bool| {
        asha.press("Make a voucher").unwrap();
        asha.write("input.large", sum).unwrap();
        if is_bound {
            asha.run("document.querySelector('input[type=checkbox]').click()").unwrap();
            check_screen(&asha, "A copy is worth nothing", "voucher-new");
        }
        asha.until(
            || Ok(asha.run("return document.querySelector('.sign').disabled")? == false),
            "the bank",
        )
        .unwrap();
        asha.press("Make it").unwrap();
    };
    vouchers(&asha);
    make("5001", false);
    asha.sees("You have ₹5,000. That is not enough").unwrap();
    asha.press("Back").unwrap();
    make("20", false);
    check_screen(&asha, "Keep it like cash", "voucher-paper");
    let short = asha.run("return document.querySelector('.bill code').innerText").unwrap();
    let message = copy_codes(&asha);
    let read = format!(
        "return import('/page/device.js').then(({{ ask }}) => ask('/v1/vouchers/read', {{ text: {} }}))
            .then((it) => [it.amount_minor, it.payee])",
        json!(message)
    );
    assert_eq!(ravi.run(&read).unwrap(), json!([2_000, null]));
    vouchers(&ravi);
    ravi.press("Type a short code").unwrap();
    ravi.write("input", short.as_str().unwrap()).unwrap();
    ravi.press("Put it on my account").unwrap();
    check_screen(&ravi, "The money is on your account", "voucher-short");
    ravi.press("Done").unwrap();
    scan(&ravi, "Pay somebody", &message, "It is not new money");
    ravi.press("Done").unwrap();

    // A voucher that has ended says how, and no longer shows its codes.
    check_screen(&asha, "●●● Used", "voucher-used");
    assert!(!asha.text().unwrap().contains(short.as_str().unwrap()));
    asha.press("Done").unwrap();
    make("15", false);
    asha.run("window.confirm = () => true").unwrap();
    asha.press("Take it back").unwrap();
    check_screen(&asha, "✕ Cancelled", "voucher-cancelled");
    asha.sees("its money returns on").unwrap();
    asha.press("Done").unwrap();
    make("30", true);
    asha.sees("scan the shop's code").unwrap();
    request_payment(&ravi, "30", "", &picture);
    asha.write("input[type=file]", picture.to_str().unwrap()).unwrap();
    check_screen(&asha, "They get the whole voucher", "voucher-sign");
    asha.press("Sign it over").unwrap();
    check_screen(&asha, "The shop scans this code", "voucher-signed");
    asha.picture(Some(".code"), &picture).unwrap();
    asha.press("Done").unwrap();
    check_screen(&asha, "to Ravi's Tea", "vouchers-own");
    ravi.run("document.querySelector('.dock > :last-child').click()").unwrap();
    ravi.write("input[type=file]", picture.to_str().unwrap()).unwrap();
    check_screen(&ravi, "The money is on your account", "voucher-paid");
    asha.until(|| Ok(asha.text()?.matches("· Used").count() == 2), "two used vouchers").unwrap();
    save_screenshot(&asha, "vouchers-ended");

    let meera = log_in_staff(bank.client(), &driver, ("meera", "reviewer"), (1280, 800), false);
    let all: Value = bank.client().get("/v1/accounts?search=Ravi").unwrap();
    let account = all["accounts"][0]["account"].as_str().unwrap();
    meera.run(&format!("location.hash = '#/customers/{account}/vouchers'")).unwrap();
    meera.write("#field-code", short.as_str().unwrap()).unwrap();
    meera.press("Redeem voucher").unwrap();
    check_screen(&meera, "already redeemed into this account", "desk-vouchers");
    click_link(&meera, "Issue vouchers");
    for (field, text) in [("count", "2"), ("each_minor", "5"), ("why", "Wages")] {
        meera.write(&format!("#field-{field}"), text).unwrap();
    }
    save_screenshot(&meera, "desk-issue");
    meera.press("Issue vouchers").unwrap();
    meera.press("Download PDF").unwrap();
    check_screen(&meera, "Print the file, then delete it", "desk-issued");
    assert_eq!(total_balance(&bank, "Ravi's Tea"), before + 4_000);
}
