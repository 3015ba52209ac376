//! Name cards (bank-signed records of a customer's name): who receives them, and where names must
//! not appear.

mod earlier;
mod phone;

use crate::client::{Api, enrolment};
use crate::command_line::json;
use crate::counter::customer;
use crate::desk::newcomers::join;
use crate::gateway::{Setup, audited, balance, device, keep_in_directory, new_home, open, place};
use crate::offline_orders::Sale;
use crate::offline_policy::{Family, caps};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::journal::{JournalAndDb, open_with_db};
use hundi_gateway_storage::paths::{db_file, journal_dir};
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::record::network::Network;
use hundi_node::container;
use hundi_node::home::Home;
use hundi_people::Person;
use phone::Phone;
use serde_json::{Value, json};

const ASHA: u8 = 11;
const BINU: u8 = 12;
const CHITRA: u8 = 13;

fn contains(bytes: &[u8], name: &str) -> bool {
    bytes.windows(name.len()).any(|it| it == name.as_bytes())
}

fn is_published(bank: &Api, name: &str) -> bool {
    contains(&bank.download("/v1/records"), name)
}

fn show_name(bank: &Api, device: &Person, limit_minor: u64, show_name: bool) {
    let author = device.author.to_string();
    bank.ok(
        "/v1/limits",
        &json!({ "author": author, "limit_minor": limit_minor, "show_name": show_name }),
    );
}

fn rename(bank: &Api, account: &str, name: &str) {
    bank.ok(&format!("/v1/accounts/{account}/name"), &json!({ "name": name }));
}

fn withdraw_all(bank: &Api, account: &str) {
    let all = balance(bank, account);
    bank.withdraw(account, all);
}

fn close_and_erase(bank: &Api, account: &str) {
    for action in ["close", "erase"] {
        bank.ok(&format!("/v1/accounts/{account}/{action}"), &json!({}));
    }
}

/// Opens an empty account and enrols a phone that shows the customer's name to payees.
fn open_named(bank: &Api, name: &str, seed: u8) -> String {
    let account = bank.open_account(name);
    let mut limit = enrolment(&account, &device(bank, seed), 0);
    limit["show_name"] = json!(true);
    bank.ok("/v1/limits", &limit);
    account
}

/// Starts the bank, runs `test` with its admin and public APIs, audits it and stops it.
fn run<T>(home: &Home, test: impl FnOnce(&Api, &Api, &Network) -> T) -> T {
    Setup::default().run_at(home, |bank, public| {
        let result = test(bank, &public, &home.network().unwrap());
        audited(bank);
        result
    })
}

/// Runs `work` on the storage of a stopped bank, which may still be closing.
pub fn with_storage<T>(home: &Home, work: impl FnOnce(JournalAndDb) -> T) -> T {
    let place = tokio::runtime::Runtime::new().unwrap().block_on(place(home));
    let network = home.network().unwrap().id();
    let open = || match open_with_db(&place, &journal_dir(home), &db_file(home), network) {
        Err(error) if error.to_string().contains("in use by process") => None,
        opened => Some(opened.unwrap()),
    };
    work(hundi_kit::wait::wait_for("the journal's lock", open))
}

fn stored_cards(home: &Home) -> usize {
    with_storage(home, |(_, db)| Collection::<Value>::of("name card").all(&*db).unwrap().len())
}

#[test]
fn connected_phone_receives_each_new_name_card_once() {
    let (_dir, home) = new_home();
    run(&home, |bank, public, network| {
        // The phone first connects, is then enrolled, and only then opts in to showing its name.
        let mut phone = Phone::connect(public, network, ASHA);
        phone.sync();
        let (asha, account) = open(bank, "Asha Devi", ASHA, 5_000, 1_000);
        show_name(bank, &asha, 2_000, true);
        phone.expect(&["Asha Devi"]);
        show_name(bank, &asha, 2_000, true);
        rename(bank, &account, "Asha Patil");
        phone.expect(&["Asha Devi", "Asha Patil"]);

        // A new connection receives the stored name card.
        let mut again = Phone::connect(public, network, ASHA);
        again.expect(&["Asha Patil"]);
        assert_eq!(again.cards()[0], phone.cards()[1]);
        show_name(bank, &asha, 2_000, false);
        again.expect(&["Asha Patil", ""]);

        let grants = bank.read(&format!("/v1/grants/{}", asha.author));
        assert!(grants["grants"].as_array().unwrap().len() > 2, "it was renewed: {grants}");
        assert!(!is_published(bank, "Asha"));
    });
}

#[test]
fn shop_invited_without_limit_gets_name_card_on_confirmation() {
    let (_dir, home) = new_home();
    run(&home, |bank, public, network| {
        let mut phone = Phone::connect(public, network, ASHA);
        phone.sync();
        for (seed, is_shown, limit) in [(ASHA, true, 0), (BINU, false, 0), (CHITRA, true, 700)] {
            let shop = device(bank, seed);
            let standing = || bank.read(&format!("/v1/grants/{}", shop.author))["standing"].take();
            let name = format!("Shop {seed}");
            let terms = json!({ "name": name, "limit_minor": 0, "show_name": is_shown });
            let (.., digits) = join(bank, public, &bank.ok("/v1/invitations", &terms), seed);
            assert_eq!(standing(), Value::Null, "a stranger may have joined");
            if limit > 0 {
                show_name(bank, &shop, limit, false);
            }
            bank.ok("/v1/invitations/confirm", &json!({ "digits": digits }));
            assert_eq!(standing()["shows_name"].as_bool().unwrap_or_default(), is_shown);
            assert_eq!(standing()["limit_minor"].as_u64().unwrap_or_default(), limit);
        }
        phone.expect(&["Shop 11"]);
        assert!(!is_published(bank, "Shop"));
    });
}

#[test]
fn payee_receives_name_card_only_if_payer_opted_in() {
    let (_dir, home) = new_home();
    run(&home, |bank, public, network| {
        let [mut asha, binu, mut chitra] = [("Asha", ASHA), ("Binu", BINU), ("Chitra", CHITRA)]
            .map(|(name, seed)| open(bank, name, seed, 1_000, 1_000).0);
        show_name(bank, &asha, 0, true);
        let paid = [asha.pay(&binu, 5), chitra.pay(&binu, 7)];
        bank.submit(&paid.each_ref().map(|it| it.item.clone()));
        let mut phone = Phone::connect(public, network, BINU);
        let has_entry = |phone: &Phone, id| {
            phone.items.iter().any(|it| matches!(it, Item::Entry(it) if it.id() == id))
        };
        phone.run_until(|it| paid.iter().all(|made| has_entry(it, made.id)));
        phone.expect(&["Asha"]);
        let is_card = |it: &Item| matches!(it, Item::Grant(it) if it.is_card());
        let after = phone.items.iter().skip_while(|it| !is_card(it));
        let own: Vec<_> =
            after.take_while(|it| it.subject() == Subject::Author(asha.author)).collect();
        assert!(own.iter().any(|it| it.id() == paid[0].id), "{own:?}");
    });
}

#[test]
fn name_card_shows_owner_and_delegate_until_delegate_is_erased() {
    const KEY: u8 = 21;
    let (_dir, home) = new_home();
    run(&home, |bank, public, network| {
        let mut family = Family::new(bank, public);
        family.link("delegations", &caps(2_000, 5_000, 2_000));
        family.enrol();
        let (mut phone, ravi) = (Phone::connect(public, network, KEY), &family.accounts[1]);
        phone.expect(&["Asha via Ravi"]);
        rename(bank, ravi, "Ravi Rao");
        phone.expect(&["Asha via Ravi", "Asha via Ravi Rao"]);
        assert!(is_published(bank, "delegate key") && !is_published(bank, "Ravi"));
        withdraw_all(bank, ravi);
        close_and_erase(bank, ravi);
    });
    assert_eq!(stored_cards(&home), 0);
}

#[test]
fn resubmitted_name_card_is_ignored_by_bank_and_rebuild() {
    keep_in_directory();
    let (dir, home) = new_home();
    let card = run(&home, |bank, public, network| {
        open_named(bank, "Asha", ASHA);
        let mut phone = Phone::connect(public, network, ASHA);
        phone.expect(&["Asha"]);
        let card = Item::Grant(phone.cards()[0].clone()).encode();
        bank.submit(std::slice::from_ref(&card));
        assert_eq!(bank.read("/v1/status")["stopped"], false);
        card
    });
    let file = dir.path().join("export");
    container::write_file(&file, [&card[..]]).unwrap();
    with_storage(&home, drop);
    json(home.dir(), &["rebuild", file.to_str().unwrap()]);
    run(&home, |bank, _, _| {
        assert!(!is_published(bank, "Asha"));
        show_name(bank, &device(bank, ASHA), 0, true);
        let account = bank.read(&format!("/v1/grants/{}", device(bank, ASHA).author));
        assert_eq!(account["grants"].as_array().unwrap().len(), 1);
    });
}

#[test]
fn rebuild_keeps_names_and_is_announced_to_wallets() {
    keep_in_directory();
    let (dir, home) = new_home();
    let [accounts, export] =
        ["accounts", "export"].map(|it| dir.path().join(it).display().to_string());
    let (bank_dir, files) = (home.dir().to_owned(), [accounts.clone(), export.clone()]);
    run(&home, move |bank, public, network| {
        open_named(bank, "Asha", ASHA);
        let mut phone = Phone::connect(public, network, ASHA);
        phone.expect(&["Asha"]);
        assert!(!phone.has_heard_restore);
        json(&bank_dir, &["account", "export", &files[0]]);
        std::fs::write(&files[1], bank.download("/v1/records")).unwrap();
    });
    with_storage(&home, drop);
    std::fs::remove_dir_all(hundi_gateway_storage::paths::journal_dir(&home)).unwrap();
    json(home.dir(), &["rebuild", "--accounts", &accounts, &export]);
    run(&home, |_, public, network| {
        let mut phone = Phone::connect(public, network, ASHA);
        phone.expect(&["Asha"]);
        phone.run_until(|it| it.has_heard_restore);
    });
}

#[test]
fn erasure_deletes_name_cards_of_merged_accounts() {
    let (_dir, home) = new_home();
    run(&home, |bank, public, network| {
        let phones = [("Asha", ASHA), ("Asha D", BINU), ("Chitra", CHITRA)];
        let [kept, duplicate, _] = phones.map(|(name, seed)| open_named(bank, name, seed));
        for (name, seed) in phones {
            Phone::connect(public, network, seed).expect(&[name]);
        }
        bank.ok(&format!("/v1/accounts/{kept}/merge"), &json!({ "other": duplicate }));
        bank.ok(&format!("/v1/accounts/{duplicate}/close"), &json!({}));
        close_and_erase(bank, &kept);
    });
    assert_eq!(stored_cards(&home), 1);
}

#[test]
fn account_with_placeholder_name_gets_no_name_card() {
    keep_in_directory();
    let (_dir, home) = new_home();
    let account = run(&home, |bank, _, _| {
        let (mut asha, account) = open(bank, "Asha", ASHA, 1_000, 1_000);
        show_name(bank, &asha, 0, true);
        let binu = open(bank, "Binu", BINU, 1, 1).0;
        bank.submit(&[asha.pay(&binu, 5).item]);
        account
    });
    with_storage(&home, drop);
    std::fs::remove_file(db_file(&home)).unwrap();
    run(&home, move |bank, public, network| {
        let mut payee = Phone::connect(public, network, BINU);
        payee.run_until(|it| it.items.iter().any(|it| matches!(it, Item::Entry(_))));
        assert_eq!(payee.names(), [""; 0]);
        rename(bank, &account, "Asha");
        Phone::connect(public, network, ASHA).expect(&["Asha"]);
    });
}

#[test]
fn renamed_merchant_keeps_its_terminal() {
    let (_dir, home) = new_home();
    run(&home, |bank, public, _| {
        let (shop, account) = customer(bank, public, "Ravi's Tea", "98765 43210", 0);
        let before = Sale::new(bank, &shop, "before");
        rename(bank, &account, "Ravi's Coffee");
        let after = Sale::new(bank, &shop, "after");
        for (sale, name) in [(&before, "Ravi's Tea"), (&after, "Ravi's Coffee")] {
            let card = sale.code.grant.as_ref().unwrap();
            assert_eq!((card.is_card(), card.display_name.as_deref()), (true, Some(name)));
        }
        assert_eq!(before.code.request.payee, after.code.request.payee);
        assert!(!is_published(bank, "Ravi"));
    });
}
