//! White-box tests of the embedded storage engine.

use super::*;
use crate::fixtures::{BANK, NOW, keys, network};
use crate::journal::replay::LoadError;
use crate::journal::replay::apply_event;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::input::Input;
use hundi_journal::past::{Archive, Topic};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;

/// Builds a unit of work that creates customers `from..to`, each with one device.
fn units(bank: &mut Bank, from: u8, to: u8) -> Unit {
    let mut unit = Unit::default();
    for seed in from..to {
        let customer = CustomerId([seed; 16]);
        let key = SecretKey::from_seed(&[seed; 32]).public();
        let sealing = SealingSecret::from_bytes(&[seed; 32]).public();
        let currency = Currency::new("INR").unwrap();
        let enrol = Input::Enrol { customer, key, sealing, currency, display_name: None };
        for input in [Input::OpenCustomer { customer }, enrol] {
            let outputs = bank.handle(u64::from(NOW), [seed; 32], input, &keys()).unwrap();
            unit.events.extend(outputs.events);
            unit.records.extend(outputs.records);
        }
        unit.accounts.push((customer, AccountRow { name: format!("{seed}"), currency }));
    }
    unit
}

fn in_parts() -> Options {
    Options { batch_bytes_max: 2_000, ..Options::default() }
}

fn bank() -> Bank {
    Bank::new(network(), BANK, Profile::default()).unwrap()
}

#[test]
fn multi_batch_commit_is_atomic_across_crashes() {
    let dir = tempfile::tempdir().unwrap();
    let mut bank = bank();
    let (first, second) = (units(&mut bank, 5, 7), units(&mut bank, 7, 30));
    let open = || Embedded::open_with(dir.path(), network().id(), in_parts()).unwrap();
    let journal = open();
    journal.append(&first).unwrap();
    // Simulate a crash before the final batch: events and staged records are written but not
    // committed.
    let number = second.events.last().unwrap().number;
    let chunk = |(first, bytes): (u64, Vec<u8>)| put(EVENTS, first.to_be_bytes().to_vec(), bytes);
    let mut writes: Vec<Write> = chunks(&second.events).into_iter().map(chunk).collect();
    let records = second.records.iter().filter_map(|record| journal.record_write(record));
    let later: Vec<Write> = records.chain(second.accounts.iter().map(account_write)).collect();
    writes.extend(later.iter().enumerate().map(|(at, write)| stage(number, at, write)));
    journal.commit_in_parts(writes, 2_000).unwrap();
    drop(journal);
    let journal = open();
    assert_eq!(journal.events().unwrap(), first.events);
    assert_eq!(journal.records().unwrap().len(), first.records.len());
    assert_eq!(journal.accounts().unwrap().len(), first.accounts.len());

    // Commit the whole unit of work, then simulate a crash before a record's temporary (staged)
    // copy is deleted.
    journal.append(&second).unwrap();
    let record = journal.record_write(&second.records[0]).unwrap();
    journal.store.commit(&[stage(number, 0, &record)]).unwrap();
    drop(journal);
    let journal = open();
    assert_eq!(journal.events().unwrap().len(), first.events.len() + second.events.len());
    assert_eq!(journal.records().unwrap().len(), first.records.len() + second.records.len());
    assert_eq!(journal.accounts().unwrap().len(), first.accounts.len() + second.accounts.len());
    assert!(journal.store.keys(STAGED).unwrap().is_empty());
}

#[test]
#[ignore = "long: a large bank"]
fn single_transaction_commits_100000_accounts() {
    let dir = tempfile::tempdir().unwrap();
    let journal = Embedded::open(dir.path(), network().id()).unwrap();
    let row = || AccountRow { name: "N".repeat(200), currency: Currency::new("INR").unwrap() };
    let customer = |n: u128| CustomerId(n.to_be_bytes());
    let accounts: Vec<_> = (0..100_000).map(|n| (customer(n), row())).collect();
    let unit = Unit { accounts, ..units(&mut bank(), 5, 7) };
    journal.append(&unit).unwrap();
    assert_eq!(journal.accounts().unwrap().len(), unit.accounts.len());
    assert_eq!(journal.events().unwrap(), unit.events);
}

#[test]
fn small_chunks_are_merged_without_losing_events() {
    let dir = tempfile::tempdir().unwrap();
    let mut bank = bank();
    let journal = Embedded::open(dir.path(), network().id()).unwrap();
    let mut all = Vec::new();
    for seed in 5..90 {
        let unit = units(&mut bank, seed, seed + 1);
        journal.append(&unit).unwrap();
        all.extend(unit.events);
    }
    let chunks = || read(&journal.chunks).len();
    assert_eq!(chunks(), 85);
    journal.archive(&bank.turn_page().unwrap()).unwrap();
    assert_eq!(chunks(), super::chunks(&all).len());
    assert_eq!(journal.events().unwrap(), all);
    let customer = Topic::Author(SecretKey::from_seed(&[50; 32]).public());
    assert_eq!(journal.about(&customer, u64::MAX, 9), []);
    drop(journal);
    let journal = Embedded::open(dir.path(), network().id()).unwrap();
    assert_eq!(journal.events().unwrap(), all);
    assert!(journal.sound().is_ok());
}

#[test]
fn chunk_merge_skips_large_chunk_and_preserves_event_order() {
    let dir = tempfile::tempdir().unwrap();
    let mut bank = bank();
    let journal = Embedded::open(dir.path(), network().id()).unwrap();
    let mut all = Vec::new();
    for (from, to) in [(1, 2), (2, 3), (3, 200), (200, 201), (201, 202)] {
        let unit = units(&mut bank, from, to);
        journal.append(&unit).unwrap();
        all.extend(unit.events);
    }
    let held = || read(&journal.chunks).clone();
    let large = all.iter().find(|event| event.number == *held().iter().nth(2).unwrap());
    let (large, count) = (large.unwrap().number, held().len());
    journal.archive(&bank.turn_page().unwrap()).unwrap();
    assert!(held().contains(&large), "it was joined to those before it");
    assert!(held().len() < count, "the small ones are joined");
    assert_eq!(journal.events().unwrap(), all);
    drop(journal);
    let journal = Embedded::open(dir.path(), network().id()).unwrap();
    assert_eq!(journal.events().unwrap(), all);
}

#[test]
fn replay_reports_failed_history_lookup_as_read_error_not_corruption() {
    let dir = tempfile::tempdir().unwrap();
    let journal = Embedded::open(dir.path(), network().id()).unwrap();
    let enrolled = units(&mut bank(), 1, 2).events.pop().unwrap();
    let event = Event { number: 1, ..enrolled };
    let damaged = apply_event(&journal, &mut bank(), &event);
    assert!(matches!(damaged, Err(LoadError::Replay { number: 1, .. })), "{damaged:?}");
    journal.reads_ok.store(false, Ordering::Release);
    let unread = apply_event(&journal, &mut bank(), &event);
    assert!(matches!(unread, Err(LoadError::Store(StoreError::Unread { .. }))), "{unread:?}");
}

#[test]
fn reading_journal_reports_missing_event() {
    let dir = tempfile::tempdir().unwrap();
    let mut bank = bank();
    let journal = Embedded::open(dir.path(), network().id()).unwrap();
    let unit = units(&mut bank, 5, 8);
    let number = unit.events.last().unwrap().number + 1;
    journal.append(&unit).unwrap();
    journal.append(&units(&mut bank, 8, 9)).unwrap();
    journal.archive(&bank.turn_page().unwrap()).unwrap();
    journal.append(&units(&mut bank, 9, 10)).unwrap();
    let first = *read(&journal.chunks).iter().next_back().unwrap();
    assert!(first > number);
    journal
        .store
        .commit(&[Write::Delete { subject: EVENTS.to_vec(), key: first.to_be_bytes().to_vec() }])
        .unwrap();
    drop(journal);
    let journal = Embedded::open(dir.path(), network().id()).unwrap();
    let read = journal.read(1, &mut |_| true);
    assert!(matches!(read, Err(StoreError::Missing { number, .. }) if number == first));
}

#[test]
fn undecodable_offline_limit_is_not_overwritten() {
    let dir = tempfile::tempdir().unwrap();
    let journal = Embedded::open_with(dir.path(), network().id(), in_parts()).unwrap();
    let store: &dyn JournalStore = &journal;
    let [one, other] = [1, 2].map(|seed| PublicKey([seed; 32]));
    let held = store.change_standing(&other, |it| it.ask(Amount::MAX, 0)).unwrap();
    // Three undecodable rows: empty, truncated, and with an extra field from a later release.
    let whole = codec::encode(&held);
    for row in [Vec::new(), whole[..whole.len() / 2].to_vec(), [&whole[..], &[1]].concat()] {
        let row = put(STANDINGS, one.0.to_vec(), row);
        journal.store.commit(&[row]).unwrap();
        assert_eq!(store.standings(None).unwrap(), [(other, held)]);
        let refused = store.change_standing(&one, |it| it.allow(Amount::MAX, 0)).unwrap_err();
        assert!(matches!(refused, StoreError::Standing { author, .. } if author == one));
    }
}

#[test]
fn moved_cursor_is_stored_with_the_next_commit_or_on_closing() {
    let dir = tempfile::tempdir().unwrap();
    let open = || Embedded::open(dir.path(), network().id()).unwrap();
    let (journal, payee) = (open(), PublicKey([1; 32]));
    let cursor = |told| Cursor { told, ..Cursor::default() };
    let stored = |journal: &Embedded| journal.store.get(CURSORS, &payee.0).unwrap();
    journal.move_cursors(&[(payee, cursor(1))]).unwrap();
    assert_eq!((journal.cursor(&payee).unwrap(), stored(&journal)), (Some(cursor(1)), None));
    journal.append(&units(&mut bank(), 5, 6)).unwrap();
    assert_eq!(stored(&journal), Some(cursor(1).encode()));
    journal.move_cursors(&[(payee, cursor(2))]).unwrap();
    drop(journal);
    assert_eq!(stored(&open()), Some(cursor(2).encode()));
}

#[test]
fn copy_of_open_journal_is_detected_when_restored_in_place() {
    let dir = tempfile::tempdir().unwrap();
    let marker = dir.path().join(restore_detection::FILE);
    let is_copy = || restore_detection::is_copy(dir.path()).unwrap();
    for is_closed in [false, true] {
        let journal = Embedded::open(dir.path(), NetworkId([0; 32])).unwrap();
        restore_detection::mark(dir.path()).unwrap();
        let copied = std::fs::read(&marker).unwrap();
        // File systems date files in steps of up to 10 ms.
        std::thread::sleep(std::time::Duration::from_millis(20));
        let (number, change) = (1 + u64::from(is_closed), hundi_journal::event::Change::Resumed);
        let events = vec![Event { number, at: 9, transactions: Vec::new(), change }];
        journal.append(&Unit { events, ..Unit::default() }).unwrap();
        if is_closed {
            drop(journal);
        } else {
            journal.try_out().unwrap();
        }
        assert!(!is_copy());
        std::fs::write(&marker, copied).unwrap();
        assert!(is_copy());
    }
}
