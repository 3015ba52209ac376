//! The daily general ledger entries, and the check of the core's clearing account.

use super::{Bank, FRONTS, Front, at_core, link, rail, rupees, start_core, transfer};
use crate::client::Api;
use crate::command_line::{command, fails, json as run};
use crate::covers::provision;
use crate::desk::{deed, member};
use crate::events::text;
use crate::external::seeded::site::{Loss, Site};
use crate::external::{Customer, FUNDS};
use crate::gateway::{DAY, advance, midday_zone};
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::wait::wait_for;
use hundi_rails::simulator::{Behaviour, CoreSimulator};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::process::Command;

const CLEARING: &str = CoreSimulator::CLEARING_ACCOUNT;
/// The code that the tests give to `other`.
const OTHER: &str = "2999";
const FUNDED: i64 = FUNDS.cast_signed();

/// Debits in minor units, by currency and code.
type Balances = BTreeMap<(String, String), i64>;

/// Returns the section of a bank that posts, with `more` settings.
pub fn posting(more: &str) -> String {
    format!(
        "[general_ledger]\npost = true\n{more}\n[general_ledger.accounts]\ncash = '1100'\n\
         customer = 2100\n'provider:core' = '{CLEARING}'\nother = '{OTHER}'\n"
    )
}

pub fn open_ledger(core: &CoreSimulator) {
    ["1100", "2100", OTHER].into_iter().for_each(|it| core.add_ledger_account(it));
}

fn day_at(at: u64) -> String {
    midday_zone().moment(at)[..10].to_owned()
}

fn close(staff: &Api, day: &str) {
    staff.ok(&format!("/v1/days/{day}/close"), &json!({}));
}

/// Ends today, closes it and returns it.
pub fn close_today(bank: &Bank) -> String {
    let day = day_at(bank.clock.now());
    advance(&bank.staff, DAY);
    close(&bank.staff, &day);
    day
}

fn post(staff: &Api) -> Value {
    staff.ok("/v1/general-ledger/post", &json!({}))
}

fn entries(staff: &Api, period: &str) -> Vec<Value> {
    staff.read(&format!("/v1/general-ledger/{period}"))["entries"].as_array().unwrap().clone()
}

fn all_entries(staff: &Api) -> Vec<Value> {
    entries(staff, "2020-01-01_2099-01-01")
}

fn debit(line: &Value) -> i64 {
    line["debit_minor"].as_i64().unwrap() - line["credit_minor"].as_i64().unwrap()
}

/// Returns an entry's debit for each code.
fn lines(entry: &Value) -> Value {
    let all = entry["lines"].as_array().unwrap().iter();
    Value::Object(all.map(|it| (text(&it["code"]).to_owned(), json!(debit(it)))).collect())
}

pub fn statuses(staff: &Api) -> Vec<String> {
    all_entries(staff).iter().map(|it| text(&it["status"]).to_owned()).collect()
}

fn open_cases(staff: &Api) -> Vec<Value> {
    staff.read("/v1/rail-cases?status=open&type=balance")["cases"].as_array().unwrap().clone()
}

fn findings(staff: &Api) -> String {
    let all = staff.read("/v1/doctor")["findings"].as_array().unwrap().clone();
    let problems = all.iter().map(|it| text(&it["problem"]));
    problems.filter(|it| it.contains("general ledger")).collect()
}

fn fund(staff: &Api, account: &str, minor: u64) {
    staff.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": minor }));
}

fn succeed(member: &Customer, direction: &str, minor: u64) {
    member.reaches(&transfer(&member.api, direction, minor).1, "succeeded");
}

/// Asserts that `found`, the sum of a period's entries, equals today's trial balance. That has only
/// `nostro`, so `cash` and `settlement` are compared together.
fn assert_equals_trial_balance(staff: &Api, period: &str, found: Balances) {
    let mut codes = BTreeMap::new();
    for line in entries(staff, period).iter().flat_map(|it| it["lines"].as_array().unwrap()) {
        for name in line["accounts"].as_array().unwrap() {
            codes.insert(text(name).to_owned(), text(&line["code"]).to_owned());
        }
    }
    let add_up = |all: Vec<((String, String), i64)>| {
        let mut sums = Balances::new();
        for ((currency, code), minor) in all {
            let is_nostro = ["cash", "settlement"].iter().any(|it| codes.get(*it) == Some(&code));
            *sums
                .entry((currency, if is_nostro { "nostro".to_owned() } else { code }))
                .or_default() += minor;
        }
        sums.retain(|_, minor| *minor != 0);
        sums
    };
    let mut expected = Vec::new();
    for (currency, lines) in staff.read("/v1/books")["lines"].as_object().unwrap() {
        for line in lines.as_array().unwrap() {
            // Accounts that always cancel out under one code are in no entry.
            let name = text(&line["account"]);
            let fallback = if name == "nostro" { name } else { OTHER };
            let code = codes.get(name).map_or(fallback, String::as_str);
            expected.push(((currency.clone(), code.to_owned()), debit(line)));
        }
    }
    assert!(!found.is_empty());
    assert_eq!(add_up(found.into_iter().collect()), add_up(expected));
}

fn assert_entries_equal_trial_balance(staff: &Api) {
    let mut found = Balances::new();
    for entry in all_entries(staff) {
        let lines = entry["lines"].as_array().unwrap();
        assert_eq!(lines.iter().map(debit).sum::<i64>(), 0, "{entry}");
        for line in lines {
            let key = (text(&entry["currency"]).to_owned(), text(&line["code"]).to_owned());
            *found.entry(key).or_default() += debit(line);
        }
    }
    assert_equals_trial_balance(staff, "2020-01-01_2099-01-01", found);
}

/// Loads the CSV of `period` into hledger, and compares its balances with today's trial balance. The
/// period must cover all of the bank's activity.
pub fn assert_hledger_equals_trial_balance(staff: &Api, period: &str) {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("entries.csv");
    std::fs::write(&file, staff.download(&format!("/v1/general-ledger/{period}/csv"))).unwrap();
    let rules = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/deploy/general-ledger.csv.rules");
    let mut command = Command::new("hledger");
    command.env("LC_ALL", "C.UTF-8").arg("-f").arg(&file).args(["--rules-file", rules]);
    let output =
        command.args(["balance", "--no-total", "--layout=bare", "-O", "csv"]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let report = String::from_utf8(output.stdout).unwrap().replace('"', "");
    println!("hledger reports:\n{report}");
    let balances = report.lines().skip(1).map(|line| {
        let cells = Vec::from_iter(line.split(','));
        ((cells[1].to_owned(), cells[0].to_owned()), cells[2].replace('.', "").parse().unwrap())
    });
    assert_equals_trial_balance(staff, period, balances.collect());
}

/// Plays two days with two currencies, a transfer, a top-up and a till that is short. Returns them.
fn play_two_days(bank: &Bank) -> [String; 2] {
    let customer = Customer::open(&bank.staff, &bank.public, 0, &["INR", "NGN"]);
    link(&bank.staff, &bank.core, &customer.accounts[0], "100000");
    succeed(&customer, "from_savings", 10_050);
    let first = close_today(bank);
    fund(&bank.staff, &customer.accounts[0], 700);
    let top_up = json!({ "rail": "core", "type": "top_up", "currency": "INR", "amount_minor": 300, "provider_reference": "T-1" });
    bank.staff.ok("/v1/rail-bookings", &top_up);
    let teller = member(&bank.staff, "tara", "teller");
    let till =
        deed(&teller, "/v1/tills", json!({ "currency": "INR", "float_minor": 50 }), "Morning");
    let path = format!("/v1/tills/{}/close", text(&till["id"]));
    let reviewer = member(&bank.staff, "ravi", "reviewer");
    deed(&reviewer, &path, json!({ "counted_minor": 45 }), "Evening");
    [first, close_today(bank)]
}

#[test]
fn export_without_settings_uses_own_names_and_splits_nostro() {
    at_core(Front::Fineract, "", |bank| {
        assert_eq!(entries(&bank.staff, "latest"), [Value::Null; 0]);
        let [first, second] = play_two_days(bank);
        let expected = json!({ "cash": 700, "customer": -700, "provider:core": 300, "settlement": -300, "till": -5, "till_difference": 5 });
        assert_eq!(Vec::from_iter(entries(&bank.staff, &second).iter().map(lines)), [expected]);
        assert_eq!(statuses(&bank.staff), ["unposted"; 3]);
        assert_entries_equal_trial_balance(&bank.staff);

        let out = tempfile::tempdir().unwrap();
        let file = out.path().join("entries.csv");
        let export = ["general-ledger", "export", &first, file.to_str().unwrap()];
        std::fs::write(&file, "name,phone\n").unwrap();
        fails(&bank.dir, &export, 1, "choose another name");
        std::fs::remove_file(&file).unwrap();
        run(&bank.dir, &export);
        let again = String::from_utf8(command(&bank.dir, &export).output().unwrap().stdout);
        assert!(again.unwrap().ends_with(&format!("days are closed until {second}\n")));
        fails(&bank.dir, &["close-day", "today"], 2, "a day that has ended");
        let (csv, entry) = (std::fs::read_to_string(file).unwrap(), &all_entries(&bank.staff)[0]);
        let start = format!("{first},{},INR", text(&entry["reference"]));
        let expected = [
            "date,reference,currency,code,debit,credit,description".to_owned(),
            format!("{start},cash,10000.00,,Daily change of cash"),
            format!("{start},customer,,10100.50,Daily change of customer"),
            format!("{start},provider:core,100.50,,Daily change of provider:core"),
        ];
        assert_eq!(Vec::from_iter(csv.lines().take(4)), expected);
        assert_eq!(run(&bank.dir, &["general-ledger", "show"])["entries"][0]["day"], second);
        fails(&bank.dir, &["general-ledger", "show", "last week"], 2, "not a valid period");
        fails(&bank.dir, &["general-ledger", "post"], 1, "post = true");
    });
}

#[test]
#[ignore = "long: needs hledger"]
fn export_loaded_into_hledger_equals_trial_balance() {
    at_core(Front::Fineract, "", |bank| {
        assert_hledger_equals_trial_balance(&bank.staff, &play_two_days(bank).join("_"));
    });
}

#[test]
fn provision_takes_the_code_of_losses_unless_it_has_its_own() {
    for (own, code) in [("", "5100"), ("guarantee_provision = '5200'", "5200")] {
        let settings = format!("{}loss_expense = '5100'\n{own}\n", posting(""));
        at_core(Front::Fineract, &settings, |bank| {
            open_ledger(&bank.core);
            bank.core.add_ledger_account(code);
            provision(&bank.staff, 300);
            let day = close_today(bank);
            post(&bank.staff);
            assert_eq!(lines(&entries(&bank.staff, &day)[0]), json!({ code: 300, OTHER: -300 }));
            assert_eq!(statuses(&bank.staff), ["posted"]);
        });
    }
}

#[test]
fn days_post_once_and_in_order_despite_lost_replies() {
    for front in FRONTS {
        at_core(front, &posting(""), |bank| {
            open_ledger(&bank.core);
            let member = bank.member(0);
            succeed(&member, "from_savings", 10_000);
            succeed(&member, "to_savings", 2_500);
            bank.core.set_down(true);
            close_today(bank);
            fund(&bank.staff, &member.accounts[0], 700);
            close_today(bank);
            assert!(post(&bank.staff)["entries"][0]["error"].is_string());
            assert_eq!(statuses(&bank.staff), ["pending", "unposted"]);
            advance(&bank.staff, DAY + 1);
            assert!(findings(&bank.staff).contains("is overdue"));

            bank.core.set_down(false);
            // Each round loses another call's reply.
            for lost in 0..12 {
                let mut calls = 0..;
                let mut is_lost = move || calls.next() == Some(lost);
                bank.core.set_script(move |_| {
                    if is_lost() { Behaviour::LoseReply } else { Behaviour::Normal }
                });
                post(&bank.staff);
            }
            bank.core.set_script(|_| Behaviour::Normal);
            let done = run(&bank.dir, &["general-ledger", "post"]);
            assert_eq!(done["clearing"][0]["remainder_minor"], 0, "{done}");
            assert_eq!(statuses(&bank.staff), ["posted"; 2]);
            let sent =
                Vec::from_iter(bank.core.entries().into_iter().map(|it| json!(it.reference)));
            let own = all_entries(&bank.staff).into_iter().map(|it| it["reference"].clone());
            assert_eq!(sent, Vec::from_iter(own));
            let balances = ["1100", "2100", CLEARING].map(|it| bank.core.ledger_balance(it, "INR"));
            assert_eq!(balances, [-FUNDED - 700, FUNDED + 8_200, 0]);
            assert_eq!(findings(&bank.staff), "");
        });
    }
}

#[test]
fn job_posts_closed_day_and_doctor_names_open_days() {
    at_core(Front::Fineract, &posting(""), |bank| {
        open_ledger(&bank.core);
        bank.member(0);
        let day = day_at(bank.clock.now());
        advance(&bank.staff, 5 * DAY);
        assert!(findings(&bank.staff).contains(&format!("the days from {day} are open")));
        close(&bank.staff, &day_at(bank.clock.now() - DAY));
        wait_for("the posted entry", || {
            advance(&bank.staff, 61);
            (statuses(&bank.staff) == ["posted"]).then_some(())
        });
        assert_eq!((bank.core.entries().len(), &*findings(&bank.staff)), (1, ""));
    });
}

#[test]
fn entry_that_checker_rejects_is_shown_and_sent_again() {
    for front in FRONTS {
        at_core(front, &posting(""), |bank| {
            open_ledger(&bank.core);
            bank.member(0);
            bank.core.set_approvals(true);
            let day = close_today(bank);
            let output = command(&bank.dir, &["general-ledger", "post"]).output().unwrap();
            let shown = String::from_utf8(output.stdout).unwrap();
            println!("{shown}");
            assert!(shown.contains("pending") && shown.contains("10000.00 INR"), "{shown}");
            assert!(shown.lines().all(|it| it.len() <= 80), "{shown}");
            assert_eq!(output.status.code(), Some(1));
            assert_eq!(statuses(&bank.staff), ["pending"]);
            assert_eq!(bank.core.decide_all(false), 1);
            wait_for("the rejection", || {
                advance(&bank.staff, 61);
                (statuses(&bank.staff) == ["rejected"]).then_some(())
            });
            assert!(findings(&bank.staff).contains(&format!("entry of {day} was rejected: ")));
            post(&bank.staff);
            assert_eq!(bank.core.decide_all(true), 1);
            post(&bank.staff);
            assert_eq!(statuses(&bank.staff), ["posted"]);
            assert_eq!(bank.core.ledger_balance("2100", "INR"), FUNDED);
        });
    }
}

#[test]
fn account_without_code_is_named_and_stops_posting() {
    let settings = posting("").replace("cash = '1100'", "").replace("other", "held");
    at_core(Front::Fineract, &settings, |bank| {
        bank.member(0);
        let day = close_today(bank);
        let shown = bank.staff.get(&format!("/v1/general-ledger/{day}/csv"));
        for (status, problem) in [shown, bank.staff.post("/v1/general-ledger/post", &json!({}))] {
            let detail = text(&problem["detail"]);
            assert!(detail.contains("\"cash\"") && detail.contains("[general_ledger.accounts]"));
            assert_eq!(status, 409);
        }
        advance(&bank.staff, 3_601);
        assert!(findings(&bank.staff).contains(&format!("{day} is overdue")));
    });
}

#[test]
fn opening_entry_covers_days_before_from() {
    for (more, status, posted) in
        [("", "posted", FUNDED + 70), ("post_opening = false", "unposted", 0)]
    {
        let from = day_at(Clock::movable().now() + 2 * DAY);
        at_core(Front::Fineract, &posting(&format!("from = {from}\n{more}")), |bank| {
            open_ledger(&bank.core);
            let account = &bank.member(0).accounts[0];
            for minor in [30, 40, 5] {
                assert_eq!(post(&bank.staff)["entries"], json!([]));
                fund(&bank.staff, account, minor);
                close_today(bank);
            }
            post(&bank.staff);
            let all = all_entries(&bank.staff);
            let found = all.iter().map(|it| json!([it["day"], it["status"], lines(it)["1100"]]));
            let expected = [json!([from, status, FUNDED + 70]), json!([from, "posted", 5])];
            assert_eq!(Vec::from_iter(found), expected);
            assert_eq!(bank.core.ledger_balance("2100", "INR"), posted + 5);
            assert_entries_equal_trial_balance(&bank.staff);
        });
    }
}

#[test]
fn remainder_in_clearing_opens_case_until_it_is_gone() {
    for front in FRONTS {
        at_core(front, &posting(""), |bank| {
            open_ledger(&bank.core);
            succeed(&bank.member(0), "from_savings", 10_000);
            close_today(bank);
            bank.core.book("1100", CLEARING, rupees(1_234));
            assert_eq!(post(&bank.staff)["clearing"][0]["remainder_minor"], 1_234);
            let [case] = &open_cases(&bank.staff)[..] else { panic!("expected one case") };
            assert_eq!(case["reference"], "clearing INR");
            assert!(text(&case["description"]).contains("a credit of 12.34 INR"), "{case}");
            bank.core.book(CLEARING, "1100", rupees(1_234));
            post(&bank.staff);
            let case = bank.staff.read(&format!("/v1/rail-cases/{}", text(&case["id"])));
            assert_eq!(case["resolution"], "records_agree");

            advance(&bank.staff, 5 * DAY);
            bank.core.book("1100", CLEARING, rupees(5));
            post(&bank.staff);
            let shown = command(&bank.dir, &["rail", "cases"]).output().unwrap().stdout;
            let today = &jiff::Timestamp::from_second(bank.clock.now().cast_signed()).unwrap();
            let found = format!("found      {}", today.strftime("%F"));
            assert!(String::from_utf8(shown).unwrap().contains(&found));
        });
    }
}

#[test]
fn transfers_across_midnight_leave_no_remainder() {
    for front in FRONTS {
        at_core(front, &posting(""), |bank| {
            open_ledger(&bank.core);
            let member = bank.member(0);
            let check = || {
                let done = post(&bank.staff);
                assert_eq!(done["clearing"][0]["remainder_minor"], 0, "{done}");
            };
            succeed(&member, "from_savings", 900);
            check();
            bank.core.set_approvals(true);
            let open = [("from_savings", 10_000), ("to_savings", 300)]
                .map(|(direction, minor)| transfer(&member.api, direction, minor).1);
            bank.core.set_approvals(false);
            close_today(bank);
            check();
            // The core moves the money before the gateway learns of it.
            assert_eq!(bank.core.decide_all(true), 2);
            check();
            assert_eq!(open.each_ref().map(|it| bank.outcome(it)), ["succeeded"; 2]);
            check();
            assert_eq!(bank.core.ledger_balance(CLEARING, "INR"), 9_700);
            close_today(bank);
            check();
            assert_eq!(bank.core.ledger_balance(CLEARING, "INR"), 0);
            assert_eq!(bank.staff.read("/v1/rail-cases?type=balance")["cases"], json!([]));
            assert_entries_equal_trial_balance(&bank.staff);
        });
    }
}

/// Starts a gateway process with one funded account.
fn start_site(has_operations_file: bool) -> (Site, CoreSimulator, String) {
    let clock = Clock::movable();
    let core = start_core(&clock);
    open_ledger(&core);
    let site =
        Site::new(clock, &(rail(&core, Front::Fineract) + &posting("")), has_operations_file);
    let account = site.customer(0, &["INR"]).accounts.remove(0);
    (site, core, account)
}

fn close_and_post(site: &Site) {
    let (day, seconds) = (day_at(site.clock.now()), u32::try_from(DAY).unwrap());
    site.clock.offset().unwrap().advance(seconds);
    site.try_advance(seconds);
    close(&site.staff(), &day);
    post(&site.staff());
}

#[test]
fn new_codes_change_rejected_entry_but_no_posted_one() {
    let (mut site, core, account) = start_site(false);
    close_and_post(&site);
    let mut recode = |from: &str, to: &str| {
        site.edit("rails.toml", |file| file.replace(from, to));
        site.recover(Loss::Nothing);
        fund(&site.staff(), &account, 700);
        close_and_post(&site);
        let all = all_entries(&site.staff());
        Vec::from_iter(all.iter().map(|it| json!([it["status"], it["lines"][0]["code"]])))
    };
    let [old, wrong, new] = [["posted", "1100"], ["rejected", "1199"], ["posted", "1101"]];
    assert_eq!(recode("'1100'", "'1199'"), [json!(old), json!(wrong)]);
    core.add_ledger_account("1101");
    assert_eq!(recode("'1199'", "'1101'"), [json!(old), json!(new), json!(new)]);
    assert_eq!(core.ledger_balance("2100", "INR"), FUNDED + 1_400);
}

#[test]
fn rebuild_posts_recovered_money_once() {
    let (mut site, core, account) = start_site(true);
    site.back_up();
    for minor in [700, 30] {
        fund(&site.staff(), &account, minor);
        close_and_post(&site);
    }
    let before = all_entries(&site.staff());
    fund(&site.staff(), &account, 4);
    let operations = site.dir().with_file_name("operations");
    wait_for("the deposit in the operations file", || {
        std::fs::read_to_string(&operations).unwrap().contains("\"amount_minor\":4,").then_some(())
    });
    site.recover(Loss::Disk);
    post(&site.staff());
    assert_eq!(all_entries(&site.staff()), before);
    close_and_post(&site);
    assert_eq!(lines(&all_entries(&site.staff())[2]), json!({ "1100": 4, "2100": -4 }));
    assert_eq!((core.entries().len(), core.ledger_balance("2100", "INR")), (3, FUNDED + 734));
    assert_entries_equal_trial_balance(&site.staff());
}

#[test]
fn posting_waits_until_a_lost_day_is_reversed() {
    for has_operations_file in [false, true] {
        let (mut site, core, account) = start_site(has_operations_file);
        let day = day_at(site.clock.now());
        site.back_up();
        fund(&site.staff(), &account, 700);
        close_and_post(&site);
        site.kill();
        if has_operations_file {
            // Only an old copy of the file is left.
            site.edit("operations", |file| file.split_inclusive('\n').take(1).collect());
        }
        site.recover(Loss::Disk);
        // `rebuild` follows the real clock, by which no day has ended since the backup.
        site.kill();
        let now = site.clock.now();
        let gap = format!("INSERT INTO recovery VALUES (1000000, 0, {}, {now})", now - DAY);
        let database = rusqlite::Connection::open(site.dir().join("register.sqlite")).unwrap();
        database.execute_batch(&gap).unwrap();
        drop(database);
        site.recover(Loss::Nothing);
        close_and_post(&site);
        assert_eq!(core.ledger_balance("2100", "INR"), FUNDED + 700);
        let staff = site.staff();
        assert_eq!(entries(&staff, &day), [Value::Null; 0]);
        assert!(text(&all_entries(&staff)[0]["error"]).contains(&format!("entries {day}")));
        let [case] = &open_cases(&staff)[..] else { panic!("expected one case") };
        assert_eq!(case["reference"], format!("entries {day}"));

        core.book("2100", "1100", rupees(FUNDS + 700));
        let path = format!("/v1/rail-cases/{}/close", text(&case["id"]));
        staff.ok(&path, &json!({ "reason": "Reversed" }));
        post(&staff);
        assert_eq!(core.ledger_balance("2100", "INR"), FUNDED);
        assert_entries_equal_trial_balance(&staff);
    }
}

#[test]
fn settings_take_every_account_and_name_each_mistake() {
    let (dir, core) = (tempfile::tempdir().unwrap(), CoreSimulator::start().unwrap());
    let read = |file: &str| {
        std::fs::write(dir.path().join("rails.toml"), file).unwrap();
        Rails::read(&dir.path().join("rails.toml")).map_err(|it| it.to_string())
    };
    let page = include_str!("../../../../docs/internals/books.md");
    let table = page.split("\n## ").nth(1).unwrap().lines().filter(|it| it.starts_with('|'));
    let names = table.filter_map(|it| it.split('`').nth(1)).filter(|it| *it != "nostro");
    let codes = String::from_iter(names.map(|it| format!("'{it}' = '1'\n")));
    assert!(codes.lines().count() > 20);
    read(&format!("[general_ledger.accounts]\n{codes}")).unwrap();

    let [fineract, connector] = FRONTS.map(|it| rail(&core, it) + &posting("from = '2027-01-01'"));
    let unmapped = |file: &str| file.replace("'provider:core'", "# ");
    let settings = read(&unmapped(&fineract)).unwrap().general_ledger;
    assert_eq!(settings.code("provider:core"), Some(CLEARING));
    for (file, cause) in [
        (posting(""), "post needs a rail with the service savings"),
        (fineract.replace("customer =", "custmer ="), "there is no account \"custmer\""),
        (fineract.replace("cash =", "nostro ="), "give codes to cash and settlement"),
        (fineract.replace("2027-01-01", "1 Jan"), "from must be a date"),
        (fineract.replace("'1100'", "11.50"), "the code of \"cash\""),
        (fineract.replace(&format!("'{CLEARING}'"), "'7'"), "the rail's clearing_account"),
        (fineract.replace(OTHER, CLEARING), "give \"other\" another code"),
        (unmapped(&connector), "the code of the core's clearing account"),
    ] {
        let error = read(&file).unwrap_err();
        assert!(error.contains("[general_ledger]: ") && error.contains(cause), "{error}");
    }
}
