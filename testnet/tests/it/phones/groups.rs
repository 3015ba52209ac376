//! Browser tests of bill-splitting groups: edits made online, offline and through village hubs,
//! late synchronisation, and an outdated wallet version.

use super::village::{BOXES, Namespaces};
use super::{copy_link, enrol_through_proxy, paste, save_screenshot};
use crate::accessibility::AxeChecker;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::harness::test_bank::Counter;
use hundi_testnet::harness::village::VillageBox;
use hundi_testnet::town::paths;
use hundi_testnet::town::world::copy_dir;
use serde_json::{Value, json};

/// Enrols one phone per name. Each connects through its own proxy, so that a test can take it
/// offline.
fn enrol_phones<'d, const N: usize>(
    bank: &Counter,
    driver: &'d Driver,
    names: [&str; N],
) -> [(Window<'d>, Road); N] {
    names.map(|name| {
        let road = Road::new(bank.people().unwrap()).unwrap();
        let phone = enrol_through_proxy(bank, driver, name, &road);
        phone.run("window.confirm = () => true").unwrap();
        (phone, road)
    })
}

/// Reloads the wallet and opens the groups screen, whichever screen was shown before.
fn open_groups(phone: &Window<'_>) {
    phone.run("window.isOld = true; location.reload()").unwrap();
    let purse = "return !window.isOld && (document.querySelector('.purse')?.click(), Boolean(document.querySelector('.leads')))";
    phone.until(|| Ok(phone.run(purse).is_ok_and(|it| it == true)), "the purse").unwrap();
    phone.run("window.confirm = () => true").unwrap();
    phone.press("Groups").unwrap();
}

fn open_bill(phone: &Window<'_>, title: &str) {
    open_groups(phone);
    phone.press("Friday").unwrap();
    phone.press(title).unwrap();
}

/// Creates the group "Friday" and returns its invitation link.
fn create_group(phone: &Window<'_>) -> String {
    phone.press("New group").unwrap();
    phone.write("input[name=group]", "Friday").unwrap();
    phone.press("Start the group").unwrap();
    copy_link(phone)
}

fn join(phone: &Window<'_>, link: &str) {
    phone.press("Pay somebody").unwrap();
    phone.sees("paste").unwrap();
    paste(phone, &format!("Come along: {link}"));
    phone.press("Join").unwrap();
    phone.sees("New bill").unwrap();
}

fn add_bill(phone: &Window<'_>, title: &str, sum: &str) {
    phone.press("New bill").unwrap();
    phone.write("input[name=title]", title).unwrap();
    phone.write("input[name=sum]", sum).unwrap();
    phone.press("Split it").unwrap();
    phone.sees("Who paid").unwrap();
}

/// Replaces a field's text and presses Enter.
fn retype(phone: &Window<'_>, name: &str, text: &str) {
    phone
        .write(&format!("input[name={name}]"), &format!("\u{e009}a\u{e000}{text}\u{e007}"))
        .unwrap();
}

fn wait_for_note(phone: &Window<'_>, text: &str) {
    let note = "return document.querySelector('input[name=note]')?.value";
    phone.until(|| Ok(phone.run(note)? == text), text).unwrap();
}

fn tick(phone: &Window<'_>, label: &str) {
    let tick = format!(
        "const found = [...document.querySelectorAll('label')].find((it) => it.textContent === {}); found?.click(); return Boolean(found)",
        json!(label)
    );
    phone.until(|| Ok(phone.run(&tick)? == true), label).unwrap();
}

fn total_held(bank: &Counter) -> u64 {
    let holds: Value = bank.client().get("/v1/holds").unwrap();
    holds["holds"].as_array().unwrap().iter().map(|it| it["held_minor"].as_u64().unwrap()).sum()
}

fn assert_balance(phone: &Window<'_>, sum: &str) {
    phone.run("location.reload()").unwrap();
    phone.sees(&format!("You have {sum} ")).unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page, axe"]
fn shared_bill_survives_conflicting_edits_and_declined_share() {
    let (bank, driver, axe) =
        (Counter::open().unwrap(), Driver::start().unwrap(), AxeChecker::new());
    let all = enrol_phones(&bank, &driver, ["Asha", "Ravi", "Meena", "Kiran", "Dev"]);
    let [(asha, _), (ravi, ravis), (meena, meenas), (kiran, _), (dev, _)] = &all;
    let check_screen = |phone: &Window<'_>, text: &str, name: &str| {
        phone.sees(text).unwrap();
        save_screenshot(phone, name);
        axe.assert_accessible(phone, name);
    };
    let has_module = "return caches.match('/page/groups/groups.wasm').then(Boolean)";
    assert_eq!(asha.run(has_module).unwrap(), false, "a wallet does not grow by groups");
    open_groups(asha);
    check_screen(asha, "Share bills, and settle up once", "groups-none");
    let link = create_group(asha);
    [ravi, meena, kiran, dev].into_iter().for_each(|phone| join(phone, &link));
    check_screen(asha, "Dev", "groups-people");
    asha.press("To the bills").unwrap();
    add_bill(asha, "Dinner", "1,240");
    check_screen(asha, "₹248", "groups-bill");

    // Two members go offline, reload the wallet and make conflicting edits to the amount.
    for (phone, road, sum) in [(ravi, ravis, "1300"), (meena, meenas, "१२५०")] {
        phone.sees("Dinner").unwrap();
        road.close();
        open_bill(phone, "Dinner");
        retype(phone, "sum", sum);
        phone.sees("Saved on this phone").unwrap();
    }
    retype(meena, "note", "with the tip");
    meena.press("Collect ₹1,250").unwrap();
    meena.sees("any member with a network can collect it").unwrap();
    [ravis, meenas].into_iter().for_each(Road::reopen);
    wait_for_note(asha, "with the tip");
    check_screen(asha, "Which is right?", "groups-dispute");
    asha.sees("Ravi: ₹1,300").unwrap();
    asha.press("Meena: ₹1,250").unwrap();
    asha.until(|| Ok(!asha.text()?.contains("Which is right?")), "one sum").unwrap();
    // An amount that cannot be parsed blocks collecting the bill from the members, instead of being
    // ignored.
    retype(asha, "sum", "12,50");
    asha.sees("12.50").unwrap();
    asha.press("Collect ₹1,250").unwrap();
    retype(asha, "sum", "1250");
    asha.press("Collect ₹1,250").unwrap();
    check_screen(asha, "pays Asha when all have paid", "groups-collect");
    asha.press("Ask everybody to pay").unwrap();
    asha.sees("1 of 5 have paid").unwrap();

    // Meena pays from the group screen and Kiran from his home screen. Dev declines.
    meena.press("Pay my ₹250").unwrap();
    kiran.run("location.reload()").unwrap();
    check_screen(kiran, "Dinner: ₹250", "groups-card");
    kiran.run("document.querySelector('.card .do').click()").unwrap();
    for phone in [meena, kiran] {
        phone.press("Pay ₹250").unwrap();
        phone.sees("Open the bill").unwrap();
    }
    check_screen(kiran, "Held by the bank until all have paid", "groups-held");
    // A share that the bank holds is no longer owed, even without a network.
    meenas.close();
    open_groups(meena);
    meena.sees("You have paid").unwrap();
    meena.press("Friday").unwrap();
    check_screen(meena, "The bank holds your ₹250", "groups-share-held");
    assert!(!meena.text().unwrap().contains("You owe"));
    meenas.reopen();
    open_bill(dev, "Dinner");
    check_screen(dev, "3 of 5 have paid", "groups-paying");
    assert_eq!(total_held(&bank), 50_000);
    dev.press("I will not pay this").unwrap();
    check_screen(asha, "Dev said no.", "groups-refused");
    kiran.sees("your share came back").unwrap();
    meena.sees("You owe").unwrap();
    meena.reload().unwrap();
    meena.sees("“Dinner” (₹1,250) was not collected: somebody said no").unwrap();
    assert_eq!(total_held(&bank), 0);

    // Dev had only tea, so split the bill by item and collect again.
    tick(asha, "By item");
    for (item, price) in [("Thali", "1200"), ("Tea", "50")] {
        asha.write("input[name=what]", item).unwrap();
        asha.write("input[name=price]", price).unwrap();
        asha.press("Add").unwrap();
        asha.sees(item).unwrap();
        asha.until(
            || Ok(asha.run("return document.querySelector('input[name=what]').value")? == ""),
            "an empty line",
        )
        .unwrap();
    }
    for (item, member) in [(0, 0), (0, 1), (0, 2), (0, 3), (1, 4)] {
        asha.run(&format!(
            "document.querySelectorAll('.steps .pills')[{item}].elements[{member}].click()"
        ))
        .unwrap();
    }
    asha.until(|| Ok(asha.text()?.matches("₹300").count() == 4), "four thalis").unwrap();
    check_screen(asha, "₹50", "groups-items");
    asha.press("Collect ₹1,250").unwrap();
    asha.press("Ask everybody to pay").unwrap();
    for (phone, share) in [(ravi, "₹300"), (meena, "₹300"), (kiran, "₹300"), (dev, "₹50")] {
        open_bill(phone, "Dinner");
        phone.press(&format!("Pay my {share}")).unwrap();
        phone.press(&format!("Pay {share}")).unwrap();
        phone.sees("Open the bill").unwrap();
    }
    dev.sees("●●● Paid").unwrap();
    check_screen(asha, "Paid to Asha", "groups-paid");
    asha.press("Back").unwrap();
    check_screen(asha, "5 people", "groups-group");
    assert_eq!(total_held(&bank), 0);
    for (phone, sum) in [(asha, "₹5,950"), (kiran, "₹4,700"), (dev, "₹4,950")] {
        assert_balance(phone, sum);
    }
    kiran.sees("“Dinner” (₹1,250) is collected and paid").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page, netns"]
fn travelling_phone_carries_shared_bill_between_offline_hubs() {
    Namespaces::run("groups", |street| {
        let (bank, driver) = (Counter::open().unwrap(), Driver::alone().unwrap());
        let [mut east, west] =
            [0, 1].map(|at| street.at_box(|| VillageBox::start(&bank, BOXES[at], &[])));
        let all = enrol_phones(&bank, &driver, ["Asha", "Ravi", "Meena"]);
        let [(asha, _), (ravi, _), (meena, _)] = &all;
        open_groups(asha);
        let link = create_group(asha);
        [ravi, meena].into_iter().for_each(|phone| join(phone, &link));
        asha.sees("Meena").unwrap();
        asha.press("To the bills").unwrap();
        add_bill(asha, "Pump", "900");
        let goes_to = |phone: &Window<'_>, village: &VillageBox| {
            let known = json!([{ "name": village.name, "isUsed": true }]).to_string();
            phone.run(&format!("localStorage.setItem('boxes', {})", json!(known))).unwrap();
            open_bill(phone, "Pump");
        };
        [ravi, meena].into_iter().for_each(|phone| phone.sees("Pump").unwrap());
        for (phone, road) in &all {
            phone.answers("local-network", true).unwrap();
            road.close();
        }
        goes_to(asha, &east);
        goes_to(ravi, &west);
        retype(asha, "note", "new valve");
        retype(ravi, "sum", "1200");
        goes_to(meena, &east);
        wait_for_note(meena, "new valve");
        east.cut_power().unwrap();
        goes_to(meena, &west);
        wait_for_note(ravi, "new valve");
        meena.sees("₹400").unwrap();
        assert!(asha.text().unwrap().contains("Collect ₹900"));
        street.at_box(|| east.power_on());
        goes_to(meena, &east);
        asha.sees("Collect ₹1,200").unwrap();
    });
}

/// One phone is offline for a month's worth of edits (no time actually passes), while the bank
/// deploys a new wallet version.
#[test]
#[ignore = "browser: needs chromium, page"]
fn group_updates_reach_reconnecting_member_but_not_removed_member() {
    let (mut bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let all = enrol_phones(&bank, &driver, ["Asha", "Ravi", "Meena"]);
    let [(asha, _), (ravi, ravis), (meena, _)] = &all;
    open_groups(asha);
    let link = create_group(asha);
    join(ravi, &link);
    asha.sees("Ravi").unwrap();
    ravis.close();
    open_groups(ravi);
    ravi.press("Friday").unwrap();
    add_bill(ravi, "Bus", "60");

    let page = tempfile::tempdir().unwrap();
    copy_dir(&paths::page().unwrap(), page.path()).unwrap();
    std::fs::write(page.path().join("groups/newer.txt"), "another version").unwrap();
    bank.serve(page.path()).unwrap();
    meena.press("Pay somebody").unwrap();
    meena.sees("paste").unwrap();
    paste(meena, &link);
    meena.sees("Not on this phone yet").unwrap();
    meena.press("Try again").unwrap();
    meena
        .until(|| Ok(meena.text().is_ok_and(|it| it.contains("You are invited"))), "the invitation")
        .unwrap();
    meena.press("Join").unwrap();
    asha.sees("Meena").unwrap();

    let month = "return (async () => {
        const store = await import('/page/groups/store.js');
        const [{ id }] = await store.all();
        for (let day = 1; day <= 30; day++) {
            await store.edit(id, { add: { title: `Milk ${day}`, minor: 3000, at: 1_800_000_000 } });
            const bill = (await store.view(id)).group.bills[0].id;
            for (const sum of [3100, 3200, 3300]) await store.edit(id, { bill: [bill, { sum }] });
        }
    })()";
    asha.run(month).unwrap();
    meena.sees("Milk 30").unwrap();
    asha.run("scrollTo(0, document.body.scrollHeight)").unwrap();
    asha.press("Remove Meena").unwrap();
    asha.sees("earlier invitations have ended").unwrap();
    asha.press("To the bills").unwrap();
    add_bill(asha, "Present", "500");
    // A single sale's QR code is refused as the bill's payee: the sale would stay open and could be
    // paid again.
    let sale = "return import('/page/device.js').then(({ ask }) => ask('/v1/requests', { amount_minor: 50000 })).then((it) => it.uri)";
    let sale = meena.run(sale).unwrap();
    asha.run("const to = document.querySelector('select'); to.value = 'scan'; to.dispatchEvent(new Event('change'))").unwrap();
    asha.sees("paste").unwrap();
    paste(asha, sale.as_str().unwrap());
    asha.sees("for one payment by one person").unwrap();
    asha.press("Back").unwrap();
    asha.sees("Who paid").unwrap();
    meena.sees("The others go on without you").unwrap();

    // Ravi reconnects and catches up, still running the older wallet version.
    ravis.reopen();
    ravi.press("Back").unwrap();
    ["Present", "Milk 1", "Bus", "2 people"].into_iter().for_each(|it| ravi.sees(it).unwrap());
    asha.press("Back").unwrap();
    asha.sees("Bus").unwrap();
    assert!(!meena.text().unwrap().contains("Present"));

    // The new version is cached together with its groups module, so that groups open offline after
    // the update.
    let waits = "return navigator.serviceWorker.getRegistration().then((it) => it.update().catch(() => {}).then(() => Boolean(it.waiting)))";
    ravi.until(|| Ok(ravi.run(waits)? == true), "a version that waits").unwrap();
    let newer = "return caches.keys().then((all) => Promise.all(all.map((it) => caches.match('/page/groups/groups.wasm', { cacheName: it }))))
        .then((all) => all.map(Boolean))";
    assert_eq!(ravi.run(newer).unwrap(), json!([true, true]));
    ravi.press("2 people").unwrap();
    ravi.sees("Leave").unwrap();
    ravi.run("scrollTo(0, document.body.scrollHeight)").unwrap();
    ravi.press("Leave").unwrap();
    asha.sees("Only you so far").unwrap();
    ["No longer a member", "You owe"].into_iter().for_each(|it| ravi.sees(it).unwrap());
}

#[test]
#[ignore = "browser: needs chromium, page, axe"]
fn group_debt_settles_offline_online_and_in_cash() {
    let (bank, driver, axe) =
        (Counter::open().unwrap(), Driver::start().unwrap(), AxeChecker::new());
    let [(asha, _), (ravi, ravis)] = &enrol_phones(&bank, &driver, ["Asha", "Ravi"]);
    let press = |phone: &Window<'_>, buttons: &[&str]| {
        buttons.iter().for_each(|it| phone.press(it).unwrap());
    };
    open_groups(asha);
    join(ravi, &create_group(asha));
    asha.sees("Ravi").unwrap();
    asha.press("To the bills").unwrap();
    add_bill(asha, "Hotel", "900");
    press(asha, &["Done", "Settle up", "Remind"]);
    axe.assert_accessible(asha, "groups-settle");
    let has_code = "return import('/page/groups/store.js').then((it) => it.snapshots())
        .then(([{ summary }]) => Boolean(summary.accounts[0].code && summary.transfers[0]?.reminded_at))";
    ravi.until(|| Ok(ravi.run(has_code)? == true), "Asha's code and reminder").unwrap();
    ravi.run("location.reload()").unwrap();
    ravi.sees("Asha reminds you to pay ₹450").unwrap();

    let pay = |way: &str, sum: &str| {
        open_groups(ravi);
        press(ravi, &["Friday", "Settle up", "Pay now"]);
        ravi.sees(way).unwrap();
        retype(ravi, "sum", sum);
        ravi.press(&format!("Pay ₹{sum}")).unwrap();
    };
    ravis.close();
    pay("No network", "100");
    ravi.sees("Sent. Do not pay again").unwrap();
    ravi.press("Done").unwrap();
    open_groups(ravi);
    ravi.sees("₹350").unwrap();
    ravis.reopen();
    asha.sees("owes ₹350").unwrap();

    press(asha, &["Back", "2 people", "Remove Ravi", "To the bills", "Settle up"]);
    pay("Paid from your account", "300");
    asha.sees("owes ₹50").unwrap();
    press(asha, &["Paid in cash", "Record it"]);
    open_groups(ravi);
    ravi.press("Friday").unwrap();
    [asha, ravi].into_iter().for_each(|it| it.sees("Settled up").unwrap());
    assert_balance(ravi, "₹4,600");
    // The bank cannot read the memo of the offline payment, so each wallet labels it.
    let treatments = "return import('/page/online.js').then((it) => it.atCounter('/v1/statements/combined/lines'))
        .then(({ lines }) => lines.filter((it) => it.line.id?.length === 64).map((it) => it.label.treatment))";
    for phone in [asha, ravi] {
        let is_labelled = || Ok(phone.run(treatments)? == json!(["personal"]));
        phone.until(is_labelled, "a personal payment").unwrap();
    }
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn joining_group_member_takes_over_debt_recorded_for_guest() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [(asha, _), (ravi, _)] = &enrol_phones(&bank, &driver, ["Asha", "Ravi"]);
    open_groups(asha);
    let link = create_group(asha);
    asha.write("input[name=guest]", "<i>रवि</i>\u{e007}").unwrap();
    asha.sees("No account: settles in cash").unwrap();
    asha.press("To the bills").unwrap();
    add_bill(asha, "Hotel", "900");
    asha.press("Done").unwrap();
    join(ravi, &link);
    asha.sees("Ravi has joined. Are they one of these friends?").unwrap();
    save_screenshot(asha, "groups-takeover");
    asha.run("window.confirm = () => false").unwrap();
    asha.press("<i>रवि</i>").unwrap();
    asha.run("window.confirm = () => true").unwrap();
    asha.press("<i>रवि</i>").unwrap();
    ravi.sees("You borrowed ₹450").unwrap();
    assert!(!asha.text().unwrap().contains("has joined"));
}
