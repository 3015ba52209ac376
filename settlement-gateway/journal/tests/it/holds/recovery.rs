//! Tests of converting legacy holds (journal format 1), and of rebuilding holds from exported
//! events.

use super::*;
use crate::released::OldBooks;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::Event;
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::record::Record;

/// Books of format 1, whose bank issued the voucher batch [`sheet`] and paid its first voucher to
/// customer 2. The backup lacks that payment.
fn old_books() -> OldBooks {
    OldBooks::read("format-1-voucher-batch")
}

fn upgraded() -> World {
    let mut world = old_books().open();
    world.handle(Input::Upgrade).unwrap();
    world
}

fn adopt(terms: HoldTerms) -> HoldInput {
    HoldInput::Adopt { terms: terms.into(), voided_by: None }
}

#[test]
fn converted_legacy_voucher_batch_keeps_its_redemptions() {
    let mut world = upgraded();
    let other = HoldTerms { reference: sheet().reference, ..held_payment() };
    assert_eq!(
        world.hold(adopt(other)),
        Err(HoldError::Terms.into()),
        "terms must explain the postings"
    );
    assert_eq!([world.hold(adopt(sheet())), world.hold(adopt(sheet()))], [Ok(1), Ok(0)]);
    assert_eq!(
        [world.redeem(1, 3, false), world.redeem(2, 3, false)],
        [Err(OperateError::Reference.into()), Ok(1)]
    );
    assert_eq!(
        world.hold(HoldInput::VoidFrozen { pot: sheet().pot(), actor: STAFF }),
        Err(HoldError::Terms.into())
    );
    assert_eq!(world.balances(), [700, 1_100, 1_100]);
}

#[test]
fn legacy_hold_without_terms_stays_locked_until_voided() {
    let (mut world, pot) = (upgraded(), sheet().pot());
    world.tick_at(START + 48 * HOUR);
    assert_eq!(world.redeem(2, 3, true), Err(HoldError::Unknown.into()));
    assert_eq!(world.bank.unconverted_holds().collect::<Vec<_>>(), [pot]);
    assert_eq!(
        [(); 2].map(|()| world.hold(HoldInput::VoidFrozen { pot, actor: STAFF })),
        [Ok(1), Ok(0)]
    );
    assert_eq!((world.balances(), world.bank.customers().len()), ([900, 1_100, 1_000], 3));
}

/// Rebuilds `bank` from an export of these events, long after every deadline.
fn rebuild(bank: &mut Bank, events: &[Event]) {
    let operations =
        events.iter().flat_map(|it| &it.transactions).filter_map(Operation::of).collect();
    let accounts =
        Accounts { customers: [1, 2, 3].map(customer).into(), operations, ..Accounts::default() };
    let records: Vec<_> = events
        .iter()
        .filter_map(Record::of)
        .map(|it| Record::decode(&it.encode()).unwrap())
        .collect();
    let entropy = bank.journal_head().0;
    assert_eq!(
        bank.rebuild_with(START + 900 * HOUR, entropy, &[], (&accounts, &records), &keys(BANK))
            .missing,
        [].into()
    );
}

#[test]
fn rebuild_from_any_backup_and_truncated_export_restores_holds() {
    let mut world = upgraded();
    world.hold(adopt(sheet())).unwrap();
    let [payment, bill] = [held_payment(), bill(2, 0)].map(|it| world.open_hold(it).unwrap());
    world.redeem(2, 3, false).unwrap();
    world.hold(HoldInput::Void { pot: payment, actor: STAFF }).unwrap();
    for payer in 0..2 {
        world.hold(HoldInput::Fund { pot: bill, payer }).unwrap();
    }
    let balances = |bank: &Bank| {
        [1, 2, 3].map(|n| bank.books().held(Account::Customer(customer(n)), inr()).minor())
    };
    let mut backup = Bank::new(network(), BANK, Profile::default()).unwrap();
    for next in &world.events {
        for cut in 0..world.events.len() {
            let mut bank = backup.clone();
            rebuild(&mut bank, &world.events[..cut]);
            rebuild(&mut bank, &world.events);
            assert_eq!(
                (bank.open_holds(), balances(&bank)),
                (world.bank.open_holds(), [690, 1_090, 1_120]),
                "backup {}, cut {cut}",
                next.number
            );
        }
        backup.apply(next).unwrap();
    }
}

#[test]
fn tick_completes_hold_whose_final_events_were_lost() {
    let mut world = bank();
    let pot = world.open_hold(bill(2, 0)).unwrap();
    for payer in 0..2 {
        world.hold(HoldInput::Fund { pot, payer }).unwrap();
    }
    let mut bank = Bank::new(network(), BANK, Profile::default()).unwrap();
    rebuild(&mut bank, &world.events[..world.events.len() - 2]);
    drop(bank.decide(START + 900 * HOUR, [0; 32], Input::Tick, &world.keys).unwrap());
    assert_eq!(bank.books().balance(Account::Customer(customer(3)), inr()), 1_020);
}

#[test]
fn corrupted_or_truncated_recovery_record_fails_to_decode() {
    let mut world = bank();
    world.open_hold(sheet()).unwrap();
    let bytes = world.events.iter().find_map(Record::of).unwrap().encode();
    for at in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[at] ^= 1;
        assert_eq!([Record::decode(&changed), Record::decode(&bytes[..at])], [None, None]);
    }
}

#[test]
fn export_imported_after_hold_conversion_replays_voucher_redemptions() {
    let mut world = upgraded();
    let old = old_books();
    let mut bank = World::of(&old.events[..old.backups[0]], START).bank;
    drop(bank.decide(START, [0; 32], Input::Hold(adopt(sheet())), &world.keys).unwrap());
    world.hold(adopt(sheet())).unwrap();
    world.hold(HoldInput::Void { pot: sheet().pot(), actor: STAFF }).unwrap();
    rebuild(&mut bank, &world.events);
    assert_eq!(
        [1, 2].map(|n| bank.books().balance(Account::Customer(customer(n)), inr())),
        [900, 1_100]
    );
    assert!(bank.open_holds().is_empty());
}
