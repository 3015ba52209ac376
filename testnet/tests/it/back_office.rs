//! Browser tests of the back office: finding a customer's payment, closing a double-spend review
//! with maker-checker approval, closing a month, and the forms that match CLI commands.

mod findings;
mod interbank;
mod late_payments;
mod operations;
mod payouts;
mod rails;
mod risk;
mod savings;
mod villages;

use crate::phones::save_screenshot;
use hundi_gateway_runtime::keys;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::sqlite::Sqlite;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::journal::{AccountRow, JournalStore, Unit};
use hundi_gateway_storage::paths::{db_file, journal_dir};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_kit::files::configure;
use hundi_kit::wait::until;
use hundi_kit::{Node, init_banks, staff};
use hundi_ledger::id::BankNumber;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::receipt::PayeeVerdict::RefusedRequest;
use hundi_node::client::Client;
use hundi_node::container;
use hundi_node::home::Home;
use hundi_people::Person;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::Counter;
use hundi_testnet::town::process::Process;
use serde_json::{Value, json};
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tempfile::TempDir;

/// Size of a staff member's desktop browser window, in pixels.
pub(crate) const SCREEN: (u32, u32) = (1280, 800);
const DAY: u64 = 86_400;
/// WebDriver's code for the Enter key.
const ENTER: &str = "\u{e007}";
/// Initial balance of every test account, in minor units.
const FUND_MINOR: u64 = 100_000;

/// A running gateway that serves the back office.
pub(crate) struct BackOffice {
    // Declared first, so that the process ends before its directory is deleted.
    gateway: Process,
    node: Node,
    dir: TempDir,
    /// Last day of the previous month, fixed when the journal is seeded because the month may
    /// change during a test.
    end_of_last_month: String,
}

fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs()
}

/// Formats a Unix time as a UTC date, `YYYY-MM-DD`.
fn date(time: u64) -> String {
    let time = UNIX_EPOCH + Duration::from_secs(time);
    humantime::format_rfc3339_seconds(time).to_string()[..10].to_owned()
}

fn day_of_month(time: u64) -> u64 {
    date(time)[8..].parse().unwrap()
}

/// Writes a journal that starts last month, with a deposit of ₹700 last month and one of ₹300 at
/// `time`.
fn seed_journal(dir: &Path, time: u64) {
    let home = Home::open(dir).unwrap();
    let (network, loaded) = (home.network().unwrap(), keys::load(&home).unwrap());
    let mut bank = Bank::new(network.clone(), loaded.number, Profile::default()).unwrap();
    let (customer, currency) = (CustomerId([7; 16]), Currency::new("INR").unwrap());
    let fund = |at: u8, minor| {
        let (kind, amount) = (OperationKind::Fund(customer), Amount::new(minor).unwrap());
        Input::Operate(Operation { kind, currency, amount, reference: [at; 16] })
    };
    let last_month = time - (day_of_month(time) + 2) * DAY;
    let certificates = loaded.certificates.into_iter();
    let founding = certificates.map(|record| (last_month, Input::InstallCertificate { record }));
    let rest = [
        (last_month, Input::OpenCustomer { customer }),
        (last_month, fund(1, 70_000)),
        (time, fund(2, 30_000)),
    ];
    let mut unit = Unit::default();
    for (call, (at, input)) in (0..).zip(founding.chain(rest)) {
        let outputs = bank.handle(at, [call; 32], input, &loaded.keys).unwrap();
        unit.events.extend(outputs.events);
        unit.records.extend(outputs.records);
    }
    Embedded::open(&journal_dir(&home), network.id()).unwrap().append(&unit).unwrap();
    let row = AccountRow { name: "Old Friend".to_owned(), currency };
    Sqlite::open(&db_file(&home)).unwrap().name(&[(customer, row)]).unwrap();
    assert_eq!(loaded.number, BankNumber(1));
}

/// Creates a staff member with this login and role, sets their password, and returns their
/// logged-in back-office window.
pub(crate) fn log_in_staff<'d>(
    bank: &Client,
    driver: &'d Driver,
    (login, role): (&str, &str),
    screen: (u32, u32),
    dark: bool,
) -> Window<'d> {
    let member = json!({ "login": login, "name": login.to_uppercase(), "role": role });
    let added: Value = bank.post("/v1/staff", &member).unwrap();
    let window = driver.open(screen, dark).unwrap();
    window.go(added["url"].as_str().unwrap()).unwrap();
    window.write("input[type=password]", "correct horse battery").unwrap();
    window.press("Save and log in").unwrap();
    window.sees(&login.to_uppercase()).unwrap();
    window
}

impl BackOffice {
    /// Creates a bank with a seeded journal and starts its gateway.
    pub(crate) fn open() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let [node, other] = ["bank", "other"].map(|it| Node::gateway(dir.path().join(it)).unwrap());
        init_banks(&[(&node, "Saraswati Bank"), (&other, "Lakshmi Bank")], &[]).unwrap();
        let time = now() - 1;
        seed_journal(&node.dir, time);
        // Run the gateway's periodic tasks every second, so that the deadline for claiming payments
        // takes effect promptly during the test.
        configure(&node.dir, "tick_s = 1").unwrap();
        let gateway = node.start(&[]).unwrap();
        // The gateway treats a journal that it did not create as a restored backup, and signs
        // nothing until it is told to resume.
        let _resumed: Value = gateway.client().post("/v1/resume", &json!({})).unwrap();
        Self { gateway, node, dir, end_of_last_month: end_of_last_month(time) }
    }

    /// Returns the client for the gateway's admin API.
    pub(crate) fn client(&self) -> &Client {
        self.gateway.client()
    }

    /// Creates a staff member and returns their logged-in window, at desktop size.
    pub(crate) fn log_in<'d>(
        &self,
        driver: &'d Driver,
        login: &str,
        role: &str,
        dark: bool,
    ) -> Window<'d> {
        log_in_staff(self.client(), driver, (login, role), SCREEN, dark)
    }

    /// Creates a funded account and a device with a ₹100 spending grant. Returns the device and the
    /// account ID.
    pub(crate) fn enrol_customer(&self, name: &str, seed: u8, claim_s: u32) -> (Person, String) {
        let terms = json!({ "limit_minor": 10_000, "expires_s": claim_s, "claim_s": claim_s });
        staff::add_customer(self.client(), (name, seed), FUND_MINOR, terms).unwrap()
    }

    pub(crate) fn submit(&self, items: &[Vec<u8>]) {
        let file = container::encode(items.iter().map(Vec::as_slice)).unwrap();
        let path = self.dir.path().join("items");
        std::fs::write(&path, file).unwrap();
        // Ignore the exit status, which is non-zero if a payment is part of a double spend.
        self.command(&["submit", path.to_str().unwrap()]);
    }

    /// Runs a `hundi-gateway` command and ignores its exit status.
    fn command(&self, arguments: &[&str]) {
        self.node.command(arguments).output().unwrap();
    }

    /// Submits two payments from Asha to Ravi (₹12.50 and ₹7) and a double spend by a cloned phone,
    /// whose deadline for claiming payments passes within seconds. Returns the cloned phone's
    /// author ID.
    pub(crate) fn submit_sample_payments(&self) -> String {
        let (mut asha, _) = self.enrol_customer("Asha", 11, 3_600);
        let (ravi, _) = self.enrol_customer("रवि की चाय <b>", 12, 3_600);
        // The 15-second deadline for claiming payments must leave them time to reach the bank on a
        // busy machine.
        let (mut copied, _) = self.enrol_customer("Chandra", 13, 15);
        let parts = asha.pay_in_parts(&ravi, [1_000, 250]).map(|it| it.item);
        self.submit(&[&parts[..], &[asha.pay(&ravi, 700).item]].concat());
        let before = copied.log.clone();
        let first = copied.pay(&ravi, 8_000).item;
        copied.log = before;
        let [second, rest] = copied.pay_in_parts(&asha, [5_000, 3_000]).map(|it| it.item);
        self.submit(&[first, second, rest]);
        copied.author.to_string()
    }
}

/// Returns the last day of the month before `time`, in UTC.
fn end_of_last_month(time: u64) -> String {
    date(time - day_of_month(time) * DAY)
}

/// Waits for a link that contains `text`, and clicks it.
pub(crate) fn click_link(window: &Window<'_>, text: &str) {
    let script = format!(
        "const link = [...document.querySelectorAll('main a, nav a')].find((it) => it.innerText.includes({text:?}));
         link?.click(); return Boolean(link)"
    );
    window.until(|| Ok(window.run(&script)? == true), text).unwrap();
}

#[test]
#[ignore = "quick: needs chromium"]
fn staff_find_payment_resolve_double_spend_and_close_month() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let end = &desk.end_of_last_month;
    let cheat = desk.submit_sample_payments();
    let meera = desk.log_in(&driver, "meera", "reviewer", false);

    // A customer complains that her payment of ₹12.50 did not arrive.
    meera.write("input[type=search]", "ash").unwrap();
    meera.press("Asha").unwrap();
    meera.sees("for devices").unwrap();
    // An amount without an exact match suggests other payments, because customers misremember
    // amounts.
    meera.write("input[inputmode=decimal]", "12").unwrap();
    meera.sees("Is it one of these?").unwrap();
    meera.write("input[inputmode=decimal]", ".50").unwrap();
    // The unfiltered list may load after the amount was typed, so wait for the filter to apply.
    let payee = "रवि की चाय <b>";
    let is_found = || meera.text().map(|it| it.contains(payee) && !it.contains("₹7.00"));
    meera.until(is_found, "the payment of 12.50 alone").unwrap();
    click_link(&meera, payee);
    meera.sees("Payment of ₹12.50").unwrap();
    meera.sees("Your payment has arrived").unwrap();

    // After the deadline for claiming payments, one reviewer asks to close the double-spend review
    // and a second approves.
    loop {
        let case: Value = desk.client().get(&format!("/v1/cases/{cheat}")).unwrap();
        if case["claim_until"].as_u64().unwrap() + 1 < now() {
            break;
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    click_link(&meera, "Reviews");
    click_link(&meera, "Chandra");
    meera.sees("Tell the payees").unwrap();
    meera.sees("Ready to close").unwrap();
    meera.write("#field-why", "The phone was copied").unwrap();
    meera.press("Close review").unwrap();
    meera.sees("Pending approval").unwrap();
    let open: Value = desk.client().get(&format!("/v1/cases/{cheat}")).unwrap();
    assert_eq!(open["closed"], Value::Null);
    let ravi = desk.log_in(&driver, "ravi", "reviewer", true);
    click_link(&ravi, "Approvals");
    click_link(&ravi, "Close review");
    ravi.sees("The phone was copied").unwrap();
    ravi.press("Approve").unwrap();
    ravi.sees("Approved by RAVI").unwrap();
    // The approval is recorded before the change is applied, so poll for the result.
    let case = || desk.client().get::<Value>(&format!("/v1/cases/{cheat}")).unwrap();
    until("the review is closed", || case()["closed"].is_u64());

    // Close the books for all of last month's days in one step. Their totals must include only last
    // month's deposit.
    click_link(&meera, "Books");
    click_link(&meera, "Days");
    meera.run(&format!("location.hash = '#/books/days?close={end}'")).unwrap();
    meera.write("#field-why", "Counted").unwrap();
    meera.press("Close these days").unwrap();
    meera.sees("Done").unwrap();
    let after: Value = desk.client().get(&format!("/v1/days/{end}")).unwrap();
    assert_eq!(after["closed_by"], "meera", "{after}");
    let paid_in = |days: &Value| -> u64 {
        let days = days["days"].as_array().unwrap().iter();
        let closed = days.filter(|day| day["closed"].is_u64());
        closed.map(|day| day["currencies"]["INR"]["in_minor"].as_u64().unwrap_or(0)).sum()
    };
    let days: Value = desk.client().get(&format!("/v1/days?to={end}")).unwrap();
    assert_eq!(paid_in(&days), 70_000, "{days}");
}

/// Fills in a back-office form and the reason for the change, submits it and waits for "Done".
fn submit_form(window: &Window<'_>, fields: &[(&str, &str)], why: &str, button: &str) {
    for (field, text) in fields {
        window.write(&format!("#field-{field}"), text).unwrap();
    }
    window.write("#field-why", why).unwrap();
    window.press(button).unwrap();
    window.sees("Done").unwrap();
}

#[test]
#[ignore = "browser: needs chromium"]
fn staff_look_up_refusal_issue_grant_and_import_payments() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let (mut asha, account) = desk.enrol_customer("Asha", 11, 3_600);
    let long = "श्रीमती सावित्रीबाई रामचंद्र कुलकर्णी की चाय और नाश्ते की दुकान, पुराना बाज़ार";
    let (ravi, _) = desk.enrol_customer(long, 12, 3_600);
    let (refused, carried) = (asha.pay(&ravi, 1_250), asha.pay(&ravi, 700));
    desk.submit(&[refused.item.clone(), ravi.receipt(&refused, RefusedRequest)]);
    let fund = ["account", "fund", &account, "100", "--reason", "A cheque, by the machine"];
    desk.node.run(&fund).unwrap();
    for (login, dark) in [("meera", false), ("anil", true)] {
        let window = desk.log_in(&driver, login, "admin", dark);
        let screenshot = |name: &str| save_screenshot(&window, &format!("desk-{name}-{login}"));
        let open =
            |place: &str| window.run(&format!("location.hash = '#/{place}'")).map(drop).unwrap();
        window.sees("Offline exposure is up to ₹").unwrap();
        screenshot("today");

        // A customer reports that her phone says the payment request was cancelled.
        open(&format!("payments/{}", refused.id));
        window.sees("The request was cancelled, or paid before.").unwrap();
        window.sees("लेने वाले ने माँग वापस ले ली थी").unwrap();
        window.sees("To pay, scan a new code.").unwrap();
        screenshot("refused");

        open("deeds?by=-");
        window.sees("A cheque, by the machine").unwrap();
        screenshot("machine");

        // Issue a spending grant to a key that is not enrolled at the bank (a bearer grant).
        let status: Value = desk.client().get("/v1/status").unwrap();
        let voucher = staff::person(&status, 20 + u8::from(dark)).unwrap();
        open(&format!("customers/{account}/devices"));
        window.sees("New one-off grant").unwrap();
        screenshot("devices");
        click_link(&window, "New one-off grant");
        window.sees("anyone with its key can spend it").unwrap();
        window.press("Issue a grant of").unwrap();
        window.sees("This field is required.").unwrap();
        screenshot("voucher");
        let keys = [voucher.author.to_string(), voucher.sealing.public().to_string()];
        let fields = [("author", &*keys[0]), ("sealing_key", &keys[1]), ("limit_minor", "50")];
        submit_form(&window, &fields, "A wedding", "Issue a grant of ₹50.00");
        screenshot("voucher-done");
        let device: Value = desk.client().get(&format!("/v1/grants/{}", voucher.author)).unwrap();
        assert_eq!(device["grants"][1]["bearer"], true, "{device}");

        // Import a file of payments exported from an offline phone.
        let file = desk.dir.path().join("phone.hundi");
        std::fs::write(&file, container::encode([&*carried.item]).unwrap()).unwrap();
        open("books/files");
        window.sees("Import device file").unwrap();
        window.write("#field-file", file.to_str().unwrap()).unwrap();
        window.sees("Payments and receipts").unwrap();
        screenshot("files");
        submit_form(&window, &[], "Brought by Asha", "Import file");
        window.sees(if dark { "Duplicate" } else { "Accepted" }).unwrap();
        screenshot("handed-in");

        open("do/accounts-export");
        submit_form(&window, &[], "End of the day", "Export accounts");
        window.sees("Download file").unwrap();

        open("books/audit");
        window.press("Run audit").unwrap();
        window.sees("Audit passed").unwrap();
        screenshot("audit");
    }

    // Link a shop's account to its owner's.
    let window = desk.log_in(&driver, "sita", "reviewer", false);
    window.run(&format!("location.hash = '#/do/accounts-links?account={account}'")).unwrap();
    window.sees("Other customer").unwrap();
    window.write("#field-other", "सावित्री").unwrap();
    window.press("श्रीमती").unwrap();
    submit_form(&window, &[], "Owner and shop", "Link customers");
    window.run(&format!("location.hash = '#/customers/{account}'")).unwrap();
    window.sees("Linked to").unwrap();
    save_screenshot(&window, "desk-linked");
}

#[test]
#[ignore = "browser: needs chromium"]
fn staff_see_changes_made_by_cli_and_correct_deposit() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let [(asha, account), (_, other)] =
        [("Asha", 11), ("Ravi", 12)].map(|(name, seed)| desk.enrol_customer(name, seed, 3_600));
    let author = asha.author.to_string();
    let (account, other, author) = (&*account, &*other, &*author);
    let file = desk.dir.path().join("to-lakshmi");
    let file = file.to_str().unwrap();
    let commands: &[&[&str]] = &[
        &["account", "open", "Binu", "--currency", "INR"],
        &["account", "fund", account, "7"],
        &["operate", "withdraw", "2", "--account", account],
        &["operate", "transfer", "3", "--account", account, "--to", other],
        &["operate", "provision", "5", "--currency", "INR"],
        &["operate", "withdraw", "99999", "--account", account],
        &["account", "rename", account, "Asha's Tea"],
        &["account", "label", author, "blue"],
        &["account", "link", account, other],
        &["account", "close", other],
        &["limit", author, "10"],
        &["grant", "issue", account, "--author", author, "--limit", "5"],
        &["clearing", "give", "--bank", "2", file],
        &["invite", "Chandra", "--limit", "5"],
        &["staff", "add", "sita", "--name", "Sita", "--role", "support"],
        &["staff", "link", "sita"],
        &["staff", "end", "sita"],
    ];
    commands.iter().for_each(|command| desk.command(command));
    let deeds: Value = desk.client().get("/v1/change-requests?by=-").unwrap();
    let deeds = deeds["deeds"].as_array().unwrap();
    assert_eq!(deeds.len(), commands.len(), "{deeds:#?}");

    let meera = desk.log_in(&driver, "meera", "admin", false);
    let open = |deed: &Value| {
        let id = deed["id"].as_str().unwrap();
        meera.run(&format!("location.hash = '#/deeds/{id}'")).unwrap();
        // The ID is in a collapsed details element, so read `textContent`.
        let shown = format!(
            "const text = document.querySelector('main').textContent;
             return text.includes('cannot be shown') ? 'broken' : text.includes('{id}') && 'there'"
        );
        meera.until(|| Ok(meera.run(&shown)?.is_string()), id).unwrap();
        assert_eq!(meera.run(&shown).unwrap(), "there", "{deed:#}");
    };
    deeds.iter().for_each(&open);
    // An invitation has no account to take the currency from, but its amount must still be
    // formatted.
    open(deeds.iter().find(|deed| deed["path"] == "/v1/invitations").unwrap());
    meera.sees("₹5.00").unwrap();

    let is_cash = |deed: &&Value| deed["path"].as_str().unwrap().ends_with("/fund");
    let cash = deeds.iter().find(is_cash).unwrap();
    open(cash);
    click_link(&meera, "Correct amount");
    submit_form(
        &meera,
        &[("corrected_minor", "0")],
        "Typed on the wrong machine",
        "Correct to ₹0.00",
    );
    open(cash);
    meera.sees("Corrected from ₹7.00 to ₹0.00").unwrap();
}

#[test]
#[ignore = "browser: needs chromium"]
fn search_finds_customer_by_id_and_deposit_by_slip_number() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    // Opening an account creates a change request (audit record) with the same ID as the account.
    desk.command(&["account", "open", "Binu", "--currency", "INR"]);
    let found: Value = desk.client().get("/v1/accounts?search=binu").unwrap();
    let account = found["accounts"][0]["account"].as_str().unwrap();
    desk.command(&["account", "fund", account, "7", "--slip", "2026/118"]);
    for (login, screen, dark) in [("meera", SCREEN, false), ("anil", (390, 844), true)] {
        let clerk = log_in_staff(desk.client(), &driver, (login, "reviewer"), screen, dark);
        let screenshot = |name: &str| save_screenshot(&clerk, &format!("desk-find-{name}-{login}"));
        let search = |text: &str| clerk.write("input[type=search]", text).unwrap();
        let is_at = |place: &str| {
            let is_there = format!("return location.hash === '#/{place}'");
            clerk.until(|| Ok(clerk.run(&is_there)? == true), place).unwrap();
        };
        let (begin, end) = account.split_at(16);
        for text in [account.to_owned(), format!("{begin} {end}")] {
            clerk.run("location.hash = '#/today'").unwrap();
            is_at("today");
            search(&text);
            let offered =
                "return [...document.querySelectorAll('.found button')].map((it) => it.innerText)";
            let both = || Ok(clerk.run(offered)?.as_array().is_some_and(|it| it.len() == 2));
            clerk.until(both, "the customer and the deed").unwrap();
            let first = clerk.run(offered).unwrap()[0].clone();
            assert!(first.as_str().unwrap().starts_with("Binu"), "{first}");
            screenshot("account");
            search(ENTER);
            is_at(&format!("customers/{account}"));
        }
        // Enter may come before the answer, as after pasting.
        clerk.run("location.hash = '#/today'").unwrap();
        clerk.sees("Your tasks").unwrap();
        search(&format!("{account}{ENTER}"));
        is_at(&format!("customers/{account}"));
        // The search in the customer list also matches the account ID.
        clerk.run(&format!("location.hash = '#/customers?search={account}'")).unwrap();
        click_link(&clerk, "Binu");
        is_at(&format!("customers/{account}"));

        search("543");
        clerk.sees("at least four digits").unwrap();
        screenshot("few");
        search("\u{e003}\u{e003}\u{e003}slip 2026/118");
        clerk.sees("Slip 2026/118 · Binu").unwrap();
        screenshot("slip");
        clerk.press("Slip 2026/118").unwrap();
        clerk.sees("Correct amount").unwrap();
    }
}

/// Opens an account for Lakshmi, and creates logins for her and for Tara, who must be the only
/// existing customer. Returns Tara's account, Lakshmi's account and the logins `[Lakshmi, Tara]`.
pub(crate) fn create_family(bank: &Counter) -> (String, Value, [Value; 2]) {
    let accounts: Value = bank.client().get("/v1/accounts").unwrap();
    let purse = accounts["accounts"][0]["account"].as_str().unwrap().to_owned();
    let account = json!({ "name": "Lakshmi Devi", "currency": "INR" });
    let opened: Value = bank.client().post("/v1/accounts", &account).unwrap();
    let log_in = |account: &Value, phone: &str| -> Value {
        let holder = json!({ "account": account, "phone": phone, "tier": 1 });
        bank.client().post("/v1/holders", &holder).unwrap()
    };
    let guardian = log_in(&opened["account"], "+91 98765 43210");
    let tara = log_in(&json!(purse), "+91 98765 43211");
    (purse, opened["account"].clone(), [guardian, tara])
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn back_office_shows_offline_limit_capped_by_guardian() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let _phone = bank.welcome(&driver, "Tara", false).unwrap();
    let (purse, _, [guardian, tara]) = create_family(&bank);

    // The customer's "More" menu offers both the action for merchants and the one for guardians.
    let meera = log_in_staff(bank.client(), &driver, ("meera", "reviewer"), SCREEN, false);
    meera.run(&format!("location.hash = '#/customers/{purse}'")).unwrap();
    meera.sees("More").unwrap();
    meera.run("document.querySelector('details.more').open = true").unwrap();
    meera.sees("Verify merchant").unwrap();
    click_link(&meera, "Add guardian");
    submit_form(&meera, &[("phone", "98765 43210")], "Her mother", "Add guardian");

    let lakshmi = driver.open((390, 844), true).unwrap();
    lakshmi.go(guardian["url"].as_str().unwrap()).unwrap();
    lakshmi.write("#password", "correct horse battery").unwrap();
    lakshmi.press("Save and log in").unwrap();
    lakshmi.sees("You look after").unwrap();
    let ward = format!("location.hash = '#/ward/{}'", tara["holder"].as_str().unwrap());
    lakshmi.run(&ward).unwrap();
    lakshmi.write("#payment_max", "50").unwrap();
    lakshmi.press("Save").unwrap();
    lakshmi.sees("Saved").unwrap();

    // The phone's grants for its old ₹1,000 limit stay valid for a few more days.
    for (login, screen, dark) in [("anil", SCREEN, false), ("sita", (390, 844), true)] {
        let clerk = log_in_staff(bank.client(), &driver, (login, "admin"), screen, dark);
        let screenshot = |name: &str| save_screenshot(&clerk, &format!("desk-ward-{name}-{login}"));
        clerk.run(&format!("location.hash = '#/customers/{purse}/devices'")).unwrap();
        clerk.sees("Guardian: Lakshmi Devi · ").unwrap();
        clerk.sees("up to ₹1,000.00, until").unwrap();
        screenshot("devices");
        click_link(&clerk, "Set limit");
        clerk.write("#field-why", "Asked for it").unwrap();
        clerk.press("Set limit").unwrap();
        clerk.sees("Saved, but capped by the guardian").unwrap();
        clerk.sees("The device can still spend up to ₹1,000.00 until").unwrap();
        screenshot("limit");
        clerk.run("location.hash = '#/limits'").unwrap();
        clerk.sees("by the guardian").unwrap();
        screenshot("limits");
        clerk.run(&format!("location.hash = '#/customers/{purse}'")).unwrap();
        clerk.sees("More").unwrap();
        clerk.run("document.querySelector('details.more').open = true").unwrap();
        clerk.sees("Remove guardian").unwrap();
        screenshot("more");
        lakshmi.run(&ward).unwrap();
        if !dark {
            lakshmi.press("Stop payments").unwrap();
            lakshmi.sees("Payments are stopped").unwrap();
        }
    }
}
