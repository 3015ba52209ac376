//! Tests the wallet's screens at an offline shop. The full matrix of payment methods is in
//! `app/till.rs`.

use super::{copy_codes, enrol_through_proxy, paste, pay, request_payment};
use hundi_testnet::harness::browser::Driver;
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::harness::test_bank::Counter;
use serde_json::json;

#[test]
#[ignore = "browser: needs chromium, page"]
fn offline_shop_counts_payment_from_online_customer_only_once() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let roads = [0, 1].map(|_| Road::new(bank.people().unwrap()).unwrap());
    // Too long for a receipt unless it is packed.
    let payer = "आशा कुमारी रामेश्वर श्रीवास्तव";
    let [ravi, asha] =
        [0, 1].map(|at| enrol_through_proxy(&bank, &driver, ["Ravi's Tea", payer][at], &roads[at]));
    roads[0].close();
    ravi.sees("No network").unwrap();
    let picture = bank.dir().join("code.png");
    request_payment(&ravi, "800", "rice", &picture);
    pay(&asha, &picture, "Pay ₹800 from your account");
    let is_stored = || Ok(asha.run("return 'receipts' in localStorage")? == true);
    asha.until(is_stored, "a stored receipt").unwrap();
    roads[1].close();
    asha.sees("Their phone is offline").unwrap();
    let receipt = copy_codes(&asha);
    asha.picture(Some(".code"), &picture).unwrap();
    ravi.press("Scan their screen").unwrap();
    ravi.write("input[type=file]", picture.to_str().unwrap()).unwrap();
    ravi.sees("The bank has paid").unwrap();
    ravi.sees(payer).unwrap();

    ravi.reload().unwrap();
    ravi.sees("today ₹800").unwrap();
    ravi.sees("₹5,800").unwrap();
    request_payment(&ravi, "800", "rice", &picture);
    ravi.press("Scan their screen").unwrap();
    paste(&ravi, &receipt);
    ravi.sees("Nothing new was paid").unwrap();
    ravi.press("Back").unwrap();
    ravi.press("Cancel").unwrap();
    roads[0].reopen();
    let is_listed = "return import('/page/wallet.js').then((it) => it.refresh('payments')).then(() => true, () => false)";
    let is_reported = || Ok(ravi.run(is_listed)? == true);
    ravi.until(is_reported, "the bank's report").unwrap();
    ["You have", "₹5,800"].into_iter().for_each(|it| ravi.sees(it).unwrap());
    ravi.sees("today ₹800").unwrap();

    // Payment links from older wallets are not marked as reusable. A saved payee's link must still
    // be updated when a newer one is scanned.
    let wall = |days: u32| {
        let body = json!({ "standing": true, "expires_s": days * 86_400 });
        let script =
            format!("return import('/page/device.js').then(it => it.ask('/v1/requests', {body}))");
        let uri = ravi.run(&script).unwrap()["uri"].take();
        asha.press("Done").unwrap();
        asha.press("Pay somebody").unwrap();
        paste(&asha, uri.as_str().unwrap());
        asha.sees("How much").unwrap();
        uri
    };
    roads[1].reopen();
    wall(2);
    asha.sees("You have").unwrap();
    asha.run("document.querySelector('input[type=checkbox]').click()").unwrap();
    asha.write("input[inputmode]", "700").unwrap();
    asha.press("Pay ₹700").unwrap();
    asha.sees("Show that code again").unwrap();
    let newer = wall(365);
    let saved = "return JSON.parse(localStorage.people).people[0].link";
    asha.until(|| Ok(asha.run(saved)? == newer), "the newer code").unwrap();

    // Each case: the stored clock offset and the apparent time between two runs, in minutes, and
    // whether that means the clock was changed.
    for (ahead, gap, was_set) in
        [(20, -19, true), (20, 600, false), (-1_440, 1_445, true), (-20, 600, false)]
    {
        let script = format!(
            "const read = (saved) => saved.set([{ahead} * 60000, Date.now() - {gap} * 60000]);
             return import('/page/clock.js').then((it) => it.watchClock({{ read }}).wasSet)"
        );
        assert_eq!(asha.run(&script).unwrap(), was_set, "{ahead}, {gap}");
    }
}
