//! Books of earlier formats: their conversion at the first decision, and rebuilds on top of their
//! backups.

use crate::released::OldBooks;
use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::cover::Action;
use hundi_journal::debt::{Decision, HoldReason};
use hundi_journal::event::{Change, Event, FORMAT};
use hundi_journal::fact::Fact;
use hundi_journal::input::{Input, Keys, Operation, OperationKind};
use hundi_journal::output::Outputs;
use hundi_journal::past;
use hundi_journal::prepare::Submission;
use hundi_journal::rebuild::Missing;
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::renewal::{RenewRequest, RenewalSettings};
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

const RAISED: Change = Change::FormatRaised { version: FORMAT };

/// The key of customer 1's device, which pays in all the stored books.
fn payer() -> PublicKey {
    Wallet::new(BANK, customer(1), 1).key()
}

pub fn balances(world: &World) -> [u64; 4] {
    world.check();
    [1, 2, 3, 4].map(|n| world.held(n))
}

fn changes(outputs: &Outputs) -> Vec<&Change> {
    outputs.events.iter().map(|event| &event.change).collect()
}

fn pause() -> Input {
    Input::Note(Fact { id: [1; 16], at_micros: 1, kind: 1, data: vec![1] })
}

#[test]
fn new_books_start_in_the_current_format() {
    let mut world = World::new();
    assert_eq!((&world.events[0].change, world.bank.format()), (&RAISED, FORMAT));
    assert_eq!(world.handle(Input::Upgrade).unwrap().events, []);
}

#[test]
fn every_entry_point_converts_old_books_first() {
    type Call = fn(&mut Bank, u64, [u8; 32], &Keys) -> Outputs;
    let calls: [Call; 9] = [
        |bank, now, seed, keys| bank.decide(now, seed, Input::Upgrade, keys).unwrap(),
        |bank, now, seed, keys| bank.decide(now, seed, pause(), keys).unwrap(),
        |bank, now, seed, keys| {
            let entry = OldBooks::read("format-8-open-case").records.pop().unwrap();
            bank.submit(now, seed, Submission::decode(&network().id(), &[entry]), keys)
        },
        |bank, now, seed, keys| bank.act(now, seed, Action::ApproveLimits(payer()), keys).unwrap(),
        |bank, now, seed, keys| bank.claim(now, seed, (payer(), &[]), &[], keys).unwrap().0,
        |bank, now, seed, keys| {
            let request = RenewRequest::new(payer(), RenewalSettings::default(), true);
            bank.renew(now, seed, &request, keys).unwrap()
        },
        |bank, now, seed, keys| {
            bank.clear_entries(now, seed, (OTHER, &BTreeSet::new()), keys).unwrap()
        },
        |bank, now, seed, keys| bank.release_clearings(now, seed, (OTHER, inr(), 0), keys).unwrap(),
        |bank, now, seed, keys| bank.rebuild(now, seed, &[], &Accounts::default(), keys).outputs,
    ];
    let old = OldBooks::read("format-8-open-case");
    for (at, call) in calls.into_iter().enumerate() {
        let mut world = old.open();
        let Ok(()) =
            world.call(|bank, now, seed, keys| Ok::<_, Infallible>(call(bank, now, seed, keys)));
        assert_eq!(world.events[old.events.len()].change, RAISED, "call {at}");
        assert_eq!(balances(&world), [300, 100, 0, 0], "call {at}");
    }
}

#[test]
fn signing_due_checkpoints_converts_old_books() {
    let old = OldBooks::read("format-8-open-case");
    let (last, unsigned) = old.events.split_last().unwrap();
    assert!(matches!(last.change, Change::CheckpointSigned { .. }));
    let mut bank = replay(unsigned);
    let outputs = bank.sign_checkpoints(old.now, [1; 32], &keys(BANK));
    assert_eq!((changes(&outputs)[0], bank.checkpoint_due()), (&RAISED, None));
}

/// The withdrawal fails only because the conversion has set the money aside before it.
#[test]
fn rejected_input_leaves_old_books_unconverted() {
    let mut world = OldBooks::read("format-8-open-case").open();
    assert!(world.operate(OperationKind::Withdraw(customer(1)), 500).is_err());
    assert_eq!((world.bank.format(), balances(&world)), (8, [500, 100, 0, 0]));
    world.operate(OperationKind::Withdraw(customer(1)), 300).unwrap();
    assert_eq!((world.bank.format(), balances(&world)), (FORMAT, [0, 100, 0, 0]));
}

#[test]
fn upgrade_turns_an_open_reviews_payments_into_debts() {
    let mut world = OldBooks::read("format-8-open-case").open();
    world.handle(Input::CloseCase { author: payer(), denied: Vec::new() }).unwrap();
    assert_eq!(balances(&world), [300, 100, 100, 100]);
}

#[test]
fn stopped_bank_records_pauses_and_is_converted_when_it_resumes() {
    let mut world = OldBooks::read("format-8-open-case").open();
    world.handle(Input::Restored { since: world.now }).unwrap();
    assert_eq!(world.handle(Input::Upgrade), Err(HandleError::Stopped));
    world.submit(&[]);
    assert!(matches!(changes(&world.handle(pause()).unwrap())[..], [Change::Noted { .. }]));
    assert_eq!((world.bank.format(), balances(&world)), (8, [500, 100, 0, 0]));
    assert_eq!(changes(&world.handle(Input::Resume).unwrap())[..2], [&Change::Resumed, &RAISED]);
    assert_eq!(balances(&world), [300, 100, 0, 0]);
}

/// These are a gateway's first inputs, by which it finds out that its books were rolled back.
#[test]
fn certificates_and_the_banks_own_records_stop_old_books_unconverted() {
    let old = OldBooks::read("format-7-closed-case");
    let mut world = World::of(&old.events[..*old.backups.last().unwrap()], old.now);
    let record = certificate(BANK, 1).encode();
    world.handle(Input::InstallCertificate { record }).unwrap();
    world.submit_one(&old.records[0]);
    assert_eq!((world.bank.format(), world.bank.fault()), (7, None));
    world.handle(Input::Submit { items: old.records }).unwrap();
    assert_eq!((world.bank.format(), world.bank.fault().is_some()), (7, true));
}

#[test]
fn stopped_bank_of_format_1_refuses_facts_until_it_resumes() {
    let mut world = OldBooks::read("format-1-voucher-batch").open();
    world.handle(Input::Restored { since: world.now }).unwrap();
    assert_eq!((world.handle(pause()), world.bank.format()), (Err(HandleError::Stopped), 1));
    world.handle(Input::Resume).unwrap();
    assert_eq!(world.handle(pause()).unwrap().events.len(), 1);
    world.check();
}

#[test]
fn rejection_under_an_earlier_format_is_not_charged() {
    let old = OldBooks::read("format-7-late-payment");
    let (mut world, outcomes) = (old.open(), outcomes(&old.events));
    assert!(outcomes.values().any(|it| *it == Some(Outcome::RejectedLate)));
    world.handle(Input::Submit { items: old.records.clone() }).unwrap();
    for entry in outcomes.keys() {
        world.handle(Input::Note(Decision::Charge.fact(*entry, 1))).unwrap();
    }
    assert_eq!((self::outcomes(&world.events), balances(&world)), (outcomes, [580, 20, 0, 0]));
}

pub fn outcomes(events: &[Event]) -> BTreeMap<Hash, Option<Outcome>> {
    let entries = past::entries(&network().id(), events).into_iter();
    entries.map(|(id, entry)| (id, entry.standing.outcome())).collect()
}

/// Like [`rebuild_from`], and asserts that nothing is missing.
fn rebuild(world: &mut World, lost: &World, records: &[Vec<u8>]) {
    assert_eq!(rebuild_from(world, lost, records), BTreeSet::new());
}

/// Rebuilds `world` from `records` and the accounts file of the `lost` bank.
pub fn rebuild_from(world: &mut World, lost: &World, records: &[Vec<u8>]) -> BTreeSet<Missing> {
    let mut missing = BTreeSet::new();
    let posted = lost.events.iter().flat_map(|event| &event.transactions);
    let operations = posted.filter_map(Operation::of).collect();
    let accounts = Accounts { operations, ..Accounts::of(&lost.bank) };
    let Ok(()) = world.call(|bank, now, entropy, keys| {
        let rebuilt = bank.rebuild(now, entropy, records, &accounts, keys);
        missing = rebuilt.missing;
        Ok::<_, Infallible>(rebuilt.outputs)
    });
    missing
}

/// Asserts that a rebuild on top of each backup ends with the lost books' outcomes and balances,
/// also if the restored bank has resumed, and so was converted, before it.
fn assert_charges_nobody(old: &OldBooks, expected: [u64; 4]) {
    let lost = old.open();
    assert_eq!((lost.bank.format(), balances(&lost)), (7, expected));
    for (backup, has_resumed) in old.backups.iter().flat_map(|it| [(*it, false), (*it, true)]) {
        let mut world = World::of(&old.events[..backup], old.now);
        world.handle(Input::Restored { since: world.bank.decided_at() }).unwrap();
        if has_resumed {
            world.handle(Input::Resume).unwrap();
        }
        for _ in 0..2 {
            rebuild(&mut world, &lost, &old.records);
            let about = format!("from event {backup}, resumed: {has_resumed}");
            assert_eq!(outcomes(&world.events), outcomes(&old.events), "{about}");
            assert_eq!(
                (balances(&world), world.bank.unpaid_entries().count()),
                (expected, 0),
                "{about}"
            );
        }
        assert_eq!(world.bank.format(), FORMAT);
    }
}

#[test]
fn rebuild_does_not_charge_a_late_payment_rejected_after_the_backup() {
    assert_charges_nobody(&OldBooks::read("format-7-late-payment"), [580, 20, 0, 0]);
}

#[test]
fn rebuild_does_not_charge_for_a_case_closed_after_the_backup() {
    assert_charges_nobody(&OldBooks::read("format-7-closed-case"), [500, 100, 100, 0]);
}

/// Nothing then shows how the case ended, so staff decide again.
#[test]
fn rebuild_without_checkpoints_holds_what_a_closed_case_left_unpaid() {
    let old = OldBooks::read("format-7-closed-case");
    let mut records = old.records.clone();
    records.retain(|it| !matches!(Item::decode(&network().id(), it), Ok(Item::Checkpoint(_))));
    let mut world = World::of(&old.events[..*old.backups.last().unwrap()], old.now);
    rebuild(&mut world, &old.open(), &records);
    let [debt] = Vec::from_iter(world.bank.unpaid_entries().copied())[..] else {
        panic!("not one debt")
    };
    assert_eq!((debt.held, debt.paid), (Some(HoldReason::Review), amount(0)));
    world.handle(Input::CloseCase { author: payer(), denied: vec![debt.entry] }).unwrap();
    assert_eq!(balances(&world), balances(&old.open()));
    assert_eq!(world.balance(Account::DoubleSpendReceivable(customer(1))), 0);
}
