//! The villages page, and the forms that change a villager's terms and cover.

use super::{BackOffice, DAY, SCREEN, click_link, log_in_staff};
use crate::phones::save_screenshot;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::PHONE;
use serde_json::{Value, json};

const LONG_NAME: &str = "श्री रामचन्द्रपुर उर्फ़ बड़ागाँव खुर्द, तहसील महमूदाबाद, सीतापुर";

fn post(desk: &BackOffice, path: &str, body: &Value) {
    desk.client().post::<Value>(path, body).unwrap();
}

fn fund_pool(desk: &BackOffice) {
    let pool = json!({ "kind": "provision", "currency": "INR", "amount_minor": 500_000 });
    post(desk, "/v1/operations", &pool);
}

fn go(window: &Window<'_>, place: &str) {
    window.run(&format!("location.hash = '#/{place}'")).unwrap();
}

fn value(window: &Window<'_>, field: &str) -> Value {
    window.run(&format!("return document.getElementById('field-{field}').value")).unwrap()
}

#[test]
#[ignore = "browser: needs chromium"]
fn villages_page_lists_the_most_urgent_first_and_fits_a_phone() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    fund_pool(&desk);
    for (seed, days, place) in [
        (11, 28, json!({ "village": "Amla" })),
        (12, 12, json!({ "box": "192.168.4.1-0123456789abcdef0123" })),
        (13, 0, json!({ "village": LONG_NAME })),
    ] {
        let (shop, account) = desk.enrol_customer("सीता वस्त्रालय", seed, (days * DAY).max(1) as u32);
        post(&desk, &format!("/v1/accounts/{account}/village"), &place);
        let cover = json!({ "author": shop.author.to_string(), "ceiling_minor": 100_000 });
        post(&desk, "/v1/covers", &cover);
    }
    for (login, screen, is_dark) in
        [("light", SCREEN, false), ("dark", SCREEN, true), ("narrow", PHONE, false)]
    {
        let window = log_in_staff(desk.client(), &driver, (login, "reviewer"), screen, is_dark);
        let fits = "return document.documentElement.scrollWidth <= innerWidth";
        go(&window, "villages");
        window.sees("Send now").unwrap();
        let names =
            "return [...document.querySelectorAll('.villages .row')].map((it) => it.innerText)";
        assert_eq!(window.run(names).unwrap(), json!([LONG_NAME, "Box at 192.168.4.1", "Amla"]));
        assert_eq!(window.run(fits).unwrap(), true);
        let first = window.run("return document.querySelector('main :is(h1, h2)').innerText");
        assert_eq!(first.unwrap(), "Villages");
        window.run("document.querySelector('.villages').scrollIntoView()").unwrap();
        save_screenshot(&window, &format!("villages-{login}"));
        click_link(&window, "Box at");
        window.sees("Every 7 days").unwrap();
        assert_eq!(window.run(fits).unwrap(), true);
        save_screenshot(&window, &format!("village-{login}"));
    }
}

#[test]
#[ignore = "browser: needs chromium"]
fn cover_and_village_forms_open_with_current_terms_and_refuse_in_staff_words() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let (shop, account) = desk.enrol_customer("Sita", 11, 3_600);
    fund_pool(&desk);
    let author = shop.author.to_string();
    let cover = json!({ "author": author, "ceiling_minor": 200_000, "per_payer_minor": 30_000 });
    post(&desk, "/v1/covers", &cover);
    let village = format!("/v1/accounts/{account}/village");
    post(&desk, &village, &json!({ "village": "Amla", "courier_days": 3 }));
    let window = desk.log_in(&driver, "meera", "reviewer", false);

    let block = |urls: &[&str]| window.command("Network.setBlockedURLs", &json!({ "urls": urls }));
    window.command("Network.enable", &json!({})).unwrap();
    block(&["*/v1/covers*"]).unwrap();
    go(&window, &format!("devices/{author}"));
    window.sees("Shop cover").unwrap();
    let unknown = window.text().unwrap();
    assert!(!unknown.contains("None of this device's offline sales"), "{unknown}");
    let offer = "return document.querySelector('a[href*=\"do/covers\"]')";
    assert_eq!(window.run(offer).unwrap(), Value::Null);
    block(&[]).unwrap();
    window.sees("Used by claims").unwrap();

    click_link(&window, "Set cover");
    window.write("#field-why", "Asked in branch").unwrap();
    assert_eq!(
        ["ceiling_minor", "per_payer_minor"].map(|it| value(&window, it)),
        ["2000.00", "300.00"]
    );
    for (ceiling, per_payer, refusal) in [
        ("100", "300", "“For one payer” must not exceed “Ceiling”"),
        ("9000", "", "first choose Fund guarantee pool under Books"),
        ("", "", "This device gets no cover by default"),
    ] {
        for (field, text) in [("ceiling_minor", ceiling), ("per_payer_minor", per_payer)] {
            let script = format!(
                "const input = document.getElementById('field-{field}');
                 input.value = '{text}'; input.dispatchEvent(new Event('input'))"
            );
            window.run(&script).unwrap();
        }
        window.press("Set cover").unwrap();
        window.sees(refusal).unwrap();
    }
    let read = |path: &str| desk.client().get::<Value>(path).unwrap();
    assert_eq!(read(&format!("/v1/covers/{author}"))["ceiling_minor"], 200_000);

    let before = read(&village);
    go(&window, &format!("customers/{account}/details"));
    click_link(&window, "Set village");
    window.write("#field-why", "No change").unwrap();
    assert_eq!(value(&window, "courier_days"), "3");
    window.press("Save").unwrap();
    window.sees("Done").unwrap();
    assert_eq!(read(&village), before);

    for (said, shown) in [
        ("no case: `case list` shows all cases", "No case: Reviews lists the open cases"),
        (
            "it is old: run `hundi-gateway migrate`. Then retry",
            "It is old: ask the gateway's operator. Then retry",
        ),
        (
            "give `by_score`, or `a: b`; see `hundi id`",
            "Ask the gateway's operator; see “hundi id”",
        ),
        ("`type` must be `loss` or `some_thing`", "“Type” must be “Loss” or “some thing”"),
    ] {
        let script =
            format!("return import('/desk/plain.js').then((it) => it.inStaffWords({said:?}))");
        assert_eq!(window.run(&script).unwrap(), shown);
    }
}
