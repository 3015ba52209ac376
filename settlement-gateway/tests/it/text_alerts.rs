//! Text alerts against the simulated provider, and consent to offline payments.
//!
//! Messages leave in order, so a test proves that one is absent by waiting for a later one.

use crate::client::Api;
use crate::command_line::{self, command, connect, copy, json, spawn};
use crate::events::text;
use crate::gateway::{
    DAY, Setup, advance, audited, balance, device, init, open, replica, set_midday_zone, until,
};
use data_encoding::BASE32_NOPAD;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_runtime::config::{BackOffice, TextAlerts};
use hundi_kit::files::{configure, configure_rails};
use hundi_kit::process::Process;
use hundi_kit::wait::wait_for;
use hundi_ledger::join::JoiningDevice;
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;
use hundi_ledger::sign::SecretKey;
use hundi_people::Person;
use hundi_rails::simulator::{AccountRefusal, Behaviour, Provider, Simulator};
use serde_json::{Value, json};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use std::{fs, thread};
use tempfile::TempDir;

/// A simulated provider, and a place for the bank that uses it.
struct Site {
    sms: Simulator,
    parent: TempDir,
    /// How many messages the test has read.
    read: Cell<usize>,
}

impl Site {
    fn new() -> Self {
        let sms = Simulator::start(Provider::Twilio).unwrap();
        Self { sms, parent: tempfile::tempdir().unwrap(), read: Cell::new(0) }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.parent.path().join(name)
    }

    fn rails(&self) -> String {
        let (url, key) = (self.sms.url(), Simulator::API_KEY);
        format!(
            "[sms]\nprovider = 'twilio'\nurl = '{url}'\naccount_sid = '{key}'\nauth_token = '{key}'\nfrom = '+15005550006'\n"
        )
    }

    fn setup(&self, text_alerts: TextAlerts) -> Setup {
        fs::write(self.path("rails.toml"), self.rails()).unwrap();
        let rails = Rails::read(&self.path("rails.toml")).unwrap();
        Setup { rails, ..Setup::with_desk(BackOffice { text_alerts, ..BackOffice::default() }) }
    }

    /// Creates a bank that runs as a process, with these further flags of `init`.
    fn create(&self, flags: &[&str]) {
        let names = ["init", "--network", "test", "--bank", "1", "--name", "Sahakari"];
        json(&self.path("bank"), &[&names, flags].concat());
        configure_rails(&self.path("bank"), &self.rails()).unwrap();
        set_midday_zone(&self.path("bank"));
    }

    fn start(&self, mode: &str) -> (Process, Api) {
        let variables = [("HUNDI_GATEWAY_TEXT_ALERTS", mode)];
        (command_line::spawn_with(&self.path("bank"), &[], &variables), connect(&self.path("bank")))
    }

    /// Waits for a message that contains `last`, and returns all that were not yet read.
    fn read_until(&self, last: &str) -> Vec<String> {
        let new = wait_for(last, || {
            let new = self.sms.messages().split_off(self.read.get());
            new.iter().any(|(_, it)| it.contains(last)).then_some(new)
        });
        self.read.set(self.read.get() + new.len());
        new.into_iter().map(|(_, it)| it).collect()
    }

    /// Withdraws an amount that no other debit has, and returns the amounts of the earlier messages.
    fn amounts_so_far(&self, bank: &Api, account: &str) -> Vec<String> {
        withdraw(bank, account, 777);
        let mut all = Vec::from_iter(self.read_until(" 7.77 ").iter().map(|it| amount(it)));
        assert_eq!(all.pop().unwrap(), "7.77");
        all
    }

    /// Gives the provider's next answers, and counts its calls.
    fn answer(&self, first: &'static [Behaviour]) -> Arc<AtomicUsize> {
        let calls = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&calls);
        self.sms.set_script(move |_| {
            first.get(counted.fetch_add(1, Ordering::SeqCst)).copied().unwrap_or(Behaviour::Normal)
        });
        calls
    }
}

fn amount(message: &str) -> String {
    let message = message.replace(" रुपये", " INR");
    message.split(" INR").next().unwrap().rsplit(' ').next().unwrap().to_owned()
}

fn details(account: &str) -> String {
    format!("/v1/accounts/{account}/details")
}

/// Opens an account that has a device and a phone number, but no login.
fn member(bank: &Api, name: &str, seed: u8) -> (Person, String) {
    let (device, account) = open(bank, name, seed, 1_000_000, 50_000);
    bank.ok(&details(&account), &json!({ "phone": format!("98765 432{seed:02}") }));
    (device, account)
}

fn withdraw(bank: &Api, account: &str, minor: u64) {
    let body = json!({ "kind": "withdraw", "account": account, "amount_minor": minor });
    bank.ok("/v1/operations", &body);
}

fn transfer(bank: &Api, from: &str, to: &str, minor: u64) {
    let body = json!({ "kind": "transfer", "account": from, "to": to, "amount_minor": minor });
    bank.ok("/v1/operations", &body);
}

/// Joins with an invitation, and returns the response's status.
pub fn join(bank: &Api, people: &Api, (link, seed): (&Value, u8), query: &str) -> u16 {
    let (secret, phone) = (text(&link["url"]).split_once("#join=").unwrap().1, device(bank, seed));
    let joining = JoiningDevice {
        network: text(&bank.read("/v1/status")["network"]).parse().unwrap(),
        author: phone.author,
        sealing: phone.sealing.public(),
        origin: people.base(),
        invitation: BASE32_NOPAD.decode(secret.as_bytes()).unwrap().try_into().unwrap(),
    };
    let body = json!({
        "invitation": secret,
        "author": phone.author.to_string(),
        "sealing_key": phone.sealing.public().to_string(),
        "signature": joining.sign(&SecretKey::from_seed(&[seed; 32])).to_string(),
    });
    people.post(&format!("/v1/join{query}"), &body).0
}

#[test]
fn each_debit_is_texted_but_no_reserve_credit_or_own_transfer() {
    let site = Site::new();
    site.setup(TextAlerts::Each).run(|bank, _| {
        let (mut asha, hers) = member(bank, "Asha", 1);
        let (mut ravi, his) = member(bank, "Ravi", 2);
        let (_, unlisted) = open(bank, "Binu", 3, 1_000, 100);
        let (_, second) = open(bank, "Asha", 4, 1_000, 100);
        bank.ok(&format!("/v1/accounts/{hers}/merge"), &json!({ "other": second }));
        let (author, key) = (asha.author.to_string(), asha.sealing.public().to_string());
        let limit =
            json!({ "account": hers, "author": author, "sealing_key": key, "limit_minor": 600 });
        bank.ok("/v1/grants", &limit);
        transfer(bank, &hers, &second, 100);
        withdraw(bank, &unlisted, 200);

        let sale = asha.pay(&ravi, 1_050);
        bank.submit(&[sale.item]);
        transfer(bank, &hers, &his, 2_000);
        bank.submit(&[ravi.refund(&asha, sale.id, 50, false).item]);
        withdraw(bank, &hers, 3_000);
        let texts = site.read_until("(cash)");
        let what = |it: &String| format!("{} {}", amount(it), it.split(['(', ')']).nth(1).unwrap());
        // Neither device shows its owner's name.
        let expected =
            ["10.50 offline payment", "20.00 payment: Ravi", "0.50 refund", "30.00 cash"];
        assert_eq!(Vec::from_iter(texts.iter().map(what)), expected);
        let numbers = Vec::from_iter(site.sms.messages().into_iter().map(|(to, _)| to));
        assert_eq!(numbers, [1, 1, 2, 1].map(|it| format!("+91987654320{it}")));
        assert!(texts[0].starts_with("Sahakari: 10.50 INR debited from account *"), "{texts:?}");
        audited(bank);
    });
}

#[test]
fn sale_is_texted_once_in_whatever_order_its_parts_arrive() {
    let site = Site::new();
    site.setup(TextAlerts::Each).run(|bank, _| {
        let ((mut asha, hers), (ravi, _)) = (member(bank, "Asha", 1), member(bank, "Ravi", 2));
        for order in [[0, 1, 2], [2, 0, 1], [0, 2, 1], [1, 2, 0]] {
            let (parts, mut texted) = (asha.pay_in_parts(&ravi, [300, 200, 100]), Vec::new());
            for at in order {
                bank.submit(std::slice::from_ref(&parts[at].item));
                texted.extend(site.amounts_so_far(bank, &hers));
            }
            assert_eq!(texted, ["6.00"], "{order:?}");
        }
        // A sale that its payee refuses is one debit of each of them.
        let parts = asha.pay_in_parts(&ravi, [400, 100]);
        bank.submit(&parts.each_ref().map(|it| it.item.clone()));
        bank.submit(&parts.each_ref().map(|it| ravi.receipt(it, RefusedDeclined)));
        assert_eq!(site.amounts_so_far(bank, &hers), ["5.00", "5.00"]);
        assert_eq!(site.sms.messages().iter().filter(|it| it.1.contains("returned")).count(), 1);
    });
}

#[test]
fn late_sale_paid_in_instalments_is_texted_once() {
    let site = Site::new();
    site.setup(TextAlerts::Each).run(|bank, _| {
        let ((mut asha, hers), (ravi, his)) = (member(bank, "Asha", 1), member(bank, "Ravi", 2));
        let sale = asha.pay(&ravi, 900);
        advance(bank, 30 * DAY);
        withdraw(bank, &hers, 999_700);
        bank.submit(&[sale.item]);
        assert_eq!(site.amounts_so_far(bank, &his), ["9997.00", "9.00"]);
        for _ in 0..2 {
            bank.ok(&format!("/v1/accounts/{hers}/fund"), &json!({ "amount_minor": 300 }));
        }
        assert_eq!(balance(bank, &hers), 0);
        assert_eq!(site.amounts_so_far(bank, &his), [""; 0]);
    });
}

#[test]
fn digest_comes_next_morning_with_each_sale_once() {
    let site = Site::new();
    site.setup(TextAlerts::Daily).run(|bank, _| {
        let ((mut asha, hers), (ravi, _)) = (member(bank, "Asha", 1), member(bank, "Ravi", 2));
        let [first, second] = asha.pay_in_parts(&ravi, [200, 100]);
        bank.submit(&[first.item]);
        withdraw(bank, &hers, 40);
        // It is past midnight, but not yet morning.
        advance(bank, 13 * 3_600);
        bank.submit(&[second.item]);
        withdraw(bank, &hers, 55);
        assert_eq!(site.sms.messages(), []);
        advance(bank, 8 * 3_600);
        let [digest] = &site.read_until("3.40 INR")[..] else { panic!() };
        assert!(digest.contains("(2 debits: 3.00 + 0.40)"), "{digest}");
        advance(bank, DAY);
        assert_eq!(site.read_until("0.55 INR").len(), 1);
    });
}

#[test]
fn debits_beyond_a_hundred_a_day_go_into_a_digest() {
    let site = Site::new();
    site.setup(TextAlerts::Each).run(|bank, _| {
        let ((_, hers), (_, his)) = (member(bank, "Asha", 1), member(bank, "Ravi", 2));
        (0..103).for_each(|_| transfer(bank, &hers, &his, 100));
        assert_eq!(site.amounts_so_far(bank, &his).len(), 100);
        advance(bank, DAY);
        assert_eq!(site.read_until("(3 debits: 1.00 + 1.00 + 1.00)").len(), 1);
    });
}

#[test]
fn refused_message_is_retried_and_unconfirmed_one_is_not() {
    let site = Site::new();
    site.setup(TextAlerts::Each).run(|bank, _| {
        let (_, hers) = member(bank, "Asha", 1);
        let calls = site.answer(&[Behaviour::Reject, Behaviour::LoseReply, Behaviour::LoseRequest]);
        (1..=4).for_each(|it| withdraw(bank, &hers, it * 100));
        let texts = wait_for("the retry", || {
            advance(bank, 20);
            Some(site.sms.messages()).filter(|it| it.len() >= 3)
        });
        assert_eq!(Vec::from_iter(texts.iter().map(|it| amount(&it.1))), ["2.00", "4.00", "1.00"]);
        let mentions = Vec::from_iter(texts.iter().map(|it| it.1.contains("You may have missed")));
        assert_eq!(mentions, [false, true, false]);
        assert!(texts[1].1.ends_with("earlier debits of 5.00 INR."), "{texts:?}");
        let metrics = String::from_utf8(bank.download("/metrics")).unwrap();
        assert!(metrics.contains("hundi_gateway_text_alerts_unconfirmed_total 2\n"), "{metrics}");
        advance(bank, 2 * DAY);
        assert_eq!(site.amounts_so_far(bank, &hers).len(), 3);
        assert_eq!(calls.load(Ordering::SeqCst), 6);
    });
}

#[test]
fn message_waits_while_the_provider_answers_503() {
    let site = Site::new();
    site.setup(TextAlerts::Each).run(|bank, _| {
        let (_, hers) = member(bank, "Asha", 1);
        site.sms.set_refusal(Some(AccountRefusal::Unavailable));
        withdraw(bank, &hers, 100);
        until(bank, "/v1/rails", |it| it["sms_error"].to_string().contains("HTTP 503"));
        site.sms.set_refusal(None);
        advance(bank, DAY);
        assert_eq!(site.amounts_so_far(bank, &hers), ["1.00"]);
    });
}

#[test]
fn alert_carries_the_dlt_template_id_of_its_language() {
    let site = Site::new();
    let setup = site.setup(TextAlerts::Each);
    let (exotel, key) = (site.rails().replace("twilio", "exotel"), Simulator::API_KEY);
    let dlt = "entity = '1', debit_en = '2', debit_hi = '3', debit_unconfirmed_en = '4', \
               debit_unconfirmed_hi = '5', code_en = '6'";
    let file = site.path("rails.toml");
    fs::write(&file, format!("{exotel}api_key = '{key}'\ndlt = {{ {dlt} }}\n")).unwrap();
    Setup { rails: Rails::read(&file).unwrap(), ..setup }.run(|bank, _| {
        let (_, hers) = member(bank, "Asha", 1);
        withdraw(bank, &hers, 100);
        site.read_until("1.00 INR debited");
        bank.ok(&details(&hers), &json!({ "language": "hi" }));
        site.answer(&[Behaviour::LoseRequest]);
        [200, 300, 400].into_iter().for_each(|it| withdraw(bank, &hers, it));
        until(bank, "/v1/rails", |it| it["sms_error"].is_string() || site.sms.messages().len() > 1);
        advance(bank, DAY);
        site.read_until("4.00 रुपये कटे");
        assert_eq!(site.sms.template_ids(), ["2", "5", "3"]);
    });
}

#[test]
fn messages_outlast_a_week_without_credit_at_the_provider() {
    let site = Site::new();
    site.setup(TextAlerts::Each).run(|bank, _| {
        let (_, hers) = member(bank, "Asha", 1);
        let calls = site.answer(&[]);
        site.sms.set_refusal(Some(AccountRefusal::EmptyWallet));
        withdraw(bank, &hers, 100);
        for day in 1..=7 {
            wait_for("an attempt", || (calls.load(Ordering::SeqCst) >= day).then_some(()));
            advance(bank, DAY);
        }
        withdraw(bank, &hers, 200);
        site.sms.set_refusal(None);
        advance(bank, DAY);
        assert_eq!(site.amounts_so_far(bank, &hers), ["1.00", "2.00"]);
    });
}

#[test]
fn start_without_the_provider_loses_no_alert() {
    let site = Site::new();
    site.create(&[]);
    let (process, bank) = site.start("each");
    let (_, hers) = member(&bank, "Asha", 1);
    assert_eq!(site.amounts_so_far(&bank, &hers), [""; 0]);
    drop(process);

    fs::write(site.path("bank/rails.toml"), "").unwrap();
    let (process, bank) = site.start("each");
    until(&bank, "/v1/rails", |it| it["sms_error"].is_string());
    withdraw(&bank, &hers, 200);
    drop(process);

    fs::write(site.path("bank/rails.toml"), site.rails()).unwrap();
    let (_process, bank) = site.start("each");
    assert_eq!(site.amounts_so_far(&bank, &hers), ["2.00"]);
}

#[test]
fn alerts_without_a_provider_are_reported_to_staff() {
    let desk = BackOffice { text_alerts: TextAlerts::Each, ..BackOffice::default() };
    Setup::with_desk(desk).run(|bank, _| {
        until(bank, "/v1/rails", |it| it["sms_error"].to_string().contains("no [sms] section"));
        assert_eq!(bank.get("/ready").0, 200);
    });
}

#[test]
fn joining_records_consent_and_sets_the_language_of_alerts() {
    let site = Site::new();
    site.setup(TextAlerts::Each).run_with(|gateway, people| {
        let bank = &gateway.api;
        let (_, hers) = member(bank, "Asha", 1);
        let invite = || bank.ok("/v1/invitations", &json!({ "account": hers, "limit_minor": 0 }));
        let consents = || bank.read(&details(&hers))["offline_consents"].take();
        // An earlier release's wallet shows no terms.
        assert_eq!(join(bank, &people, (&invite(), 2), ""), 200);
        let (link, before) = (invite(), gateway.clock.now());
        assert_eq!(join(bank, &people, (&link, 3), "?consent=%3Cb%3E"), 400);
        assert_eq!(consents(), Value::Null);
        assert_eq!(join(bank, &people, (&link, 3), "?consent=hi"), 200);
        let given = consents();
        assert_eq!(given[0]["device"], device(bank, 3).author.to_string());
        assert!((before..=gateway.clock.now()).contains(&given[0]["created_at"].as_u64().unwrap()));
        // Neither a retry nor another phone with the same invitation changes it.
        advance(bank, 60);
        assert_eq!(join(bank, &people, (&link, 3), "?consent=en"), 200);
        assert_eq!(join(bank, &people, (&link, 4), "?consent=en"), 409);
        assert_eq!(consents(), given);

        withdraw(bank, &hers, 100);
        site.read_until("1.00 रुपये कटे");
        assert_eq!(bank.post(&details(&hers), &json!({ "language": "Klingon" })).0, 400);
        assert_eq!(bank.ok(&details(&hers), &json!({ "language": "en-IN" }))["language"], "en");
        withdraw(bank, &hers, 200);
        site.read_until("2.00 INR debited");
    });
}

/// In the suite `postgres-api`, the bank has two gateways.
#[test]
fn two_gateways_text_each_debit_once() {
    for mode in [TextAlerts::Each, TextAlerts::Daily] {
        let site = Site::new();
        let (runtime, home) = (tokio::runtime::Runtime::new().unwrap(), init(&site.path("bank")));
        let homes = [runtime.block_on(replica(&home)), Some(home)].into_iter().flatten();
        let setup = site.setup(mode);
        let running = Vec::from_iter(homes.map(|it| runtime.block_on(setup.clone().start(&it)).0));
        let gateway = |turn: usize| &running[turn % running.len()].api;
        let accounts = [1, 2, 3, 4].map(|seed| member(gateway(0), "Asha", seed).1);
        for turn in 0..40 {
            withdraw(gateway(turn), &accounts[turn / 10], 100 + turn as u64);
        }
        advance(gateway(0), DAY);
        let expected = if mode == TextAlerts::Each { 40 } else { 4 };
        wait_for("all messages", || (site.sms.messages().len() >= expected).then_some(()));
        withdraw(gateway(1), &accounts[0], 777);
        advance(gateway(0), DAY);
        let texts = site.read_until(" 7.77 ");
        running.into_iter().for_each(|it| runtime.block_on(it.stop()));
        let amounts = BTreeSet::from_iter(texts.iter().map(|it| amount(it)));
        assert_eq!([site.sms.messages().len(), amounts.len()], [expected + 1; 2], "{texts:?}");
    }
}

#[test]
fn turning_alerts_on_texts_no_earlier_debit() {
    let site = Site::new();
    site.create(&[]);
    configure(&site.path("bank"), "text_language = 'hi'").unwrap();
    let (process, bank) = (spawn(&site.path("bank")), connect(&site.path("bank")));
    let (_, hers) = member(&bank, "Asha", 1);
    withdraw(&bank, &hers, 100);
    drop(process);
    for _ in 0..2 {
        let (process, bank) = site.start("each");
        wait_for("the job's first round", || {
            withdraw(&bank, &hers, 1);
            thread::sleep(Duration::from_millis(500));
            (site.sms.messages().len() > site.read.get()).then_some(())
        });
        assert!(site.amounts_so_far(&bank, &hers).iter().all(|it| it == "0.01"));
        drop(process);
        let (process, bank) = site.start("off");
        withdraw(&bank, &hers, 200);
        assert_eq!(process.terminate().unwrap(), Some(0));
    }
    assert!(site.sms.messages().iter().all(|(_, it)| it.contains("कटे")));
}

#[test]
fn kills_while_sending_double_no_message() {
    const KILLS: usize = 4;
    let site = Site::new();
    site.create(&[]);
    let (mut process, mut bank) = site.start("each");
    let (_, hers) = member(&bank, "Asha", 1);
    for round in 0..KILLS {
        (0..20).for_each(|it| withdraw(&bank, &hers, 100 + (20 * round + it) as u64));
        while site.sms.messages().len() <= 20 * round {
            thread::sleep(Duration::from_millis(1));
        }
        drop(process);
        (process, bank) = site.start("each");
    }
    let amounts = site.amounts_so_far(&bank, &hers);
    assert_eq!(BTreeSet::from_iter(&amounts).len(), amounts.len(), "{amounts:?}");
    assert!(amounts.len() >= 19 * KILLS, "{amounts:?}");
}

#[test]
fn alert_of_a_killed_gateway_is_unconfirmed() {
    let site = Site::new();
    site.create(&[]);
    let (process, bank) = site.start("each");
    let (_, hers) = member(&bank, "Asha", 1);
    assert_eq!(site.amounts_so_far(&bank, &hers), [""; 0]);
    // The provider holds the next request until the gateway is dead.
    let [is_sending, is_killed] = [(); 2].map(|()| Arc::new(AtomicBool::new(false)));
    let (sending, killed) = (Arc::clone(&is_sending), Arc::clone(&is_killed));
    site.sms.set_script(move |_| {
        sending.store(true, Ordering::SeqCst);
        wait_for("the kill", || killed.load(Ordering::SeqCst).then_some(Behaviour::LoseRequest))
    });
    withdraw(&bank, &hers, 100);
    wait_for("the attempt", || is_sending.load(Ordering::SeqCst).then_some(()));
    drop(process);
    is_killed.store(true, Ordering::SeqCst);
    site.answer(&[]);

    let (dir, variables) = (site.path("bank"), [("HUNDI_GATEWAY_TEXT_ALERTS", "each")]);
    let _process = command_line::spawn_with(&dir, &["--test-clock", "60"], &variables);
    let bank = connect(&dir);
    withdraw(&bank, &hers, 200);
    let [next] = &site.read_until("2.00 INR debited")[..] else { panic!() };
    assert!(next.ends_with("earlier debits of 1.00 INR."), "{next}");
    advance(&bank, 60);
    withdraw(&bank, &hers, 300);
    let [last] = &site.read_until("3.00 INR debited")[..] else { panic!() };
    assert!(last.ends_with("Tell the bank."), "{last}");
    let metrics = String::from_utf8(bank.download("/metrics")).unwrap();
    assert!(metrics.contains("hundi_gateway_text_alerts_unconfirmed_total 1\n"), "{metrics}");
}

#[test]
fn restore_from_the_mirror_repeats_nothing_and_alerts_go_on() {
    let site = Site::new();
    let dir = site.path("bank");
    fs::create_dir(site.path("disk")).unwrap();
    site.create(&["--mirror", site.path("disk/mirror").to_str().unwrap()]);
    // The operations file confirms that the mirror is the newest copy.
    configure(&dir, &format!("operations_file = {:?}", site.path("disk/operations"))).unwrap();
    copy(&dir, &site.path("kept"));
    let (process, bank) = site.start("each");
    let ((mut asha, hers), (ravi, _)) = (member(&bank, "Asha", 1), member(&bank, "Ravi", 2));
    let ([first, second], carried) = (asha.pay_in_parts(&ravi, [200, 100]), asha.pay(&ravi, 50));
    bank.submit(std::slice::from_ref(&first.item));
    assert_eq!(site.amounts_so_far(&bank, &hers), ["3.00"]);
    drop(process);

    copy(&site.path("kept"), &dir);
    assert_eq!(json(&dir, &["restore"])["complete"], true);
    let (_process, bank) = site.start("each");
    bank.submit(&[first.item, second.item, carried.item]);
    assert_eq!(site.amounts_so_far(&bank, &hers), ["0.50"]);
}

#[test]
fn rebuild_of_an_older_copy_repeats_nothing() {
    let site = Site::new();
    let (dir, operations) = (site.path("bank"), site.path("operations"));
    site.create(&[]);
    configure(&dir, &format!("operations_file = {operations:?}")).unwrap();
    let (process, bank) = site.start("each");
    let ((mut asha, hers), (ravi, _)) = (member(&bank, "Asha", 1), member(&bank, "Ravi", 2));
    // The copy holds a message that waits for its retry.
    site.answer(&[Behaviour::Reject]);
    withdraw(&bank, &hers, 100);
    assert_eq!(site.amounts_so_far(&bank, &hers), [""; 0]);
    withdraw(&bank, &hers, 200);
    assert_eq!(process.terminate().unwrap(), Some(0));
    copy(&dir, &site.path("copy"));

    let (process, bank) = site.start("each");
    let sale = [asha.pay(&ravi, 300).item];
    bank.submit(&sale);
    withdraw(&bank, &hers, 400);
    assert!(site.amounts_so_far(&bank, &hers).ends_with(&["3.00".into(), "4.00".into()]));
    assert_eq!(process.terminate().unwrap(), Some(0));

    copy(&site.path("copy"), &dir);
    let rebuilt =
        command(&dir, &["rebuild", "--operations", operations.to_str().unwrap()]).output();
    assert_eq!(rebuilt.as_ref().unwrap().status.code(), Some(0), "{rebuilt:?}");
    let (_process, bank) = site.start("each");
    assert_eq!(bank.submit(&sale)[0]["verdict"], "accepted");
    assert!(site.amounts_so_far(&bank, &hers).iter().all(|it| it == "1.00"));
    audited(&bank);
}
