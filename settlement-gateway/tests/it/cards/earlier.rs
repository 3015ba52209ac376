//! Compatibility with journal format 5, in which grants contain the customer's name.

use super::{
    ASHA, BINU, CHITRA, Phone, close_and_erase, contains, is_published, run, with_storage,
    withdraw_all,
};
use crate::command_line::json;
use crate::counter::customer;
use crate::gateway::{balance, device, keep_in_directory, new_home, open, until};
use crate::offline_orders::Sale;
use hundi_gateway_runtime::keys;
use hundi_gateway_storage::journal::{AccountRow, Unit};
use hundi_gateway_storage::paths::journal_dir;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::Change;
use hundi_journal::input::{GrantTerms, Input, Operation, OperationKind};
use hundi_kit::wait::wait_for;
use hundi_ledger::codec::Text;
use hundi_ledger::id::Serial;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::sign;
use hundi_ledger::replica::Key;
use hundi_node::container;
use hundi_node::home::Home;
use hundi_people::{Person, amount, rupees};
use serde_json::json;
use std::collections::BTreeMap;
use std::fs;

/// For each test customer: the phone's key seed, the name in the grant, and the account name.
const CUSTOMERS: [(u8, &str, &str); 3] =
    [(ASHA, "Asha", "Asha"), (BINU, "Binu", "Binu"), (CHITRA, "Chitra", "Erased customer")];

fn account(seed: u8) -> String {
    CustomerId([seed; 16]).to_string()
}

/// Writes a format 5 journal in which each customer has a grant of 100 that contains their name.
fn write_format_5(home: &Home) {
    let (network, loaded) = (home.network().unwrap(), keys::load(home).unwrap());
    let certificates = loaded.certificates.into_iter();
    let mut inputs: Vec<_> =
        certificates.map(|record| Input::InstallCertificate { record }).collect();
    let (currency, mut rows, mut names) = (rupees(), Vec::new(), BTreeMap::new());
    for (seed, granted, name) in CUSTOMERS {
        let phone = Person::new(network.id(), loaded.keys.sealing[0].public(), seed);
        let (customer, key, sealing) =
            (CustomerId([seed; 16]), phone.author.key, phone.sealing.public());
        let (kind, terms) = (OperationKind::Fund(customer), GrantTerms::prefunded(amount(100)));
        names.insert(key, granted);
        inputs.extend([
            Input::OpenCustomer { customer },
            Input::Enrol { customer, key, sealing, currency, display_name: None },
            Input::Operate(Operation {
                kind,
                currency,
                amount: amount(100),
                reference: [seed; 16],
            }),
            Input::IssueGrant { author: key, terms },
        ]);
        rows.push((customer, AccountRow { name: name.to_owned(), currency }));
    }
    let mut bank = Bank::new(network.clone(), loaded.number, Profile::default()).unwrap();
    let mut unit = Unit::default();
    for input in inputs {
        let mut outputs = bank.handle(crate::risk::now(), [1; 32], input, &loaded.keys).unwrap();
        // The core writes only the current format. These are the differences of format 5.
        match outputs.events.first_mut().map(|event| &mut event.change) {
            Some(Change::FormatRaised { version }) => *version = 5,
            Some(Change::GrantIssued { grant, id, .. }) if grant.serial != Serial::ENROLMENT => {
                let display_name = Text::new(names[&grant.author.key]).ok();
                let named = Grant { display_name, ..Grant::clone(grant) };
                let named = sign(&network.id(), named, &*loaded.keys.issue).unwrap().into_inner();
                (*id, outputs.records[0]) = (named.id(), Item::Grant(named).encode());
            }
            _ => {}
        }
        unit.events.extend(outputs.events);
        unit.records.extend(outputs.records);
    }
    with_storage(home, move |(journal, db)| {
        journal.begin(0).and_then(|_| journal.append(&unit)).unwrap();
        db.name(&rows).unwrap();
    });
}

#[test]
fn erasure_deletes_grants_containing_names_and_keeps_journal_consistent() {
    keep_in_directory();
    let (dir, home) = new_home();
    write_format_5(&home);
    let (old_records, records, accounts) = run(&home, |bank, _, _| {
        bank.ok("/v1/resume", &json!({}));
        assert!(!is_published(bank, "Chitra"), "erased by the earlier release");
        let old_records = container::decode(&bank.download("/v1/records")).unwrap().items;
        let (mut asha, binu) = (device(bank, ASHA), device(bank, BINU));
        bank.submit(&[asha.pay(&binu, 100).item]);
        assert!(is_published(bank, "Asha"));
        close_and_erase(bank, &account(ASHA));
        assert!(!is_published(bank, "Asha") && is_published(bank, "Binu"));
        // A peer's copy of the erased grant is recognised and not stored again.
        bank.submit(&old_records);
        assert_eq!(bank.read("/v1/status")["stopped"], false);
        (old_records, bank.download("/v1/records"), bank.read("/v1/books"))
    });
    assert!(!contains(&records, "Asha"));

    // Restore a fresh backup, then rebuild on top of it from a peer's records.
    let [backup, export] = ["backup", "export"].map(|it| dir.path().join(it));
    with_storage(&home, drop);
    json(home.dir(), &["backup", backup.to_str().unwrap()]);
    let plain = crate::gateway::decrypted(home.dir(), &fs::read(&backup).unwrap());
    assert_eq!(["Asha", "Binu", "Chitra"].map(|it| contains(&plain, it)), [false, true, false]);
    fs::remove_dir_all(journal_dir(&home)).unwrap();
    json(home.dir(), &["rebuild", "--from-backup", backup.to_str().unwrap()]);
    container::write_file(&export, old_records.iter().map(Vec::as_slice)).unwrap();
    json(home.dir(), &["rebuild", export.to_str().unwrap()]);
    run(&home, move |bank, public, network| {
        // After the restart, the node still refuses the name from a peer that has kept it.
        let mut peer = Phone::connect(public, network, ASHA);
        peer.import(old_records);
        peer.sync();
        let gets_name = |seed, name| {
            let mut phone = Phone::connect(public, network, seed);
            phone.sync();
            let is_spending = |it: &&Item| matches!(it, Item::Grant(it) if !it.is_card());
            phone.items.iter().filter(is_spending).any(|it| contains(&it.encode(), name))
        };
        assert!(gets_name(BINU, "Binu"));
        wait_for("the erasure job", || (!gets_name(ASHA, "Asha")).then_some(()));
        assert_eq!(bank.read("/v1/books")["currencies"], accounts["currencies"]);
        assert_eq!(balance(bank, &account(BINU)), 100);
        assert!(!is_published(bank, "Asha"));
    });
}

/// Erasure deletes a merchant terminal's grant if it contains a name, and nodes then refuse that
/// grant.
#[test]
fn rebuild_credits_merchant_terminal_whose_grant_is_missing() {
    keep_in_directory();
    let (dir, home) = new_home();
    let [accounts, export] =
        ["accounts", "export"].map(|it| dir.path().join(it).display().to_string());
    let (bank_dir, files) = (home.dir().to_owned(), [accounts.clone(), export.clone()]);
    let books = run(&home, move |bank, public, network| {
        let (mut payer, _) = open(bank, "Asha", ASHA, 5_000, 5_000);
        let (shop, merchant) = customer(bank, public, "Ravi's Tea", "98765 43210", 0);
        let sale = Sale::new(bank, &shop, "sale");
        let paid = sale.sign(&mut payer, 1_000);
        assert_eq!(sale.show(&[&paid]), "paid");
        withdraw_all(bank, &merchant);
        until(bank, "/v1/status", |it| it["checkpoint_due"].is_null());
        json(&bank_dir, &["account", "export", &files[0]]);
        let mut items = container::decode(&bank.download("/v1/records")).unwrap().items;
        let grant = Key::Grant(sale.code.request.payee, Serial::ENROLMENT);
        items.retain(|it| Key::of(&Item::decode(&network.id(), it).unwrap()) != grant);
        items.push(paid.item);
        container::write_file(files[1].as_ref(), items.iter().map(Vec::as_slice)).unwrap();
        bank.read("/v1/books")
    });
    with_storage(&home, drop);
    [journal_dir(&home), home.store()].iter().for_each(|it| fs::remove_dir_all(it).unwrap());
    json(home.dir(), &["rebuild", "--accounts", &accounts, &export]);
    let rebuilt = run(&home, |bank, _, _| bank.read("/v1/books"));
    assert_eq!(rebuilt["currencies"], books["currencies"]);
}
