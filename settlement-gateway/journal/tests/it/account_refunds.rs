//! Refunds of offline sales from the account count together with signed refunds and returns.

use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::account_refund::Request;
use hundi_journal::bank::{Bank, HandleError, Profile};
use hundi_journal::input::{Input, Operation, OperationKind, part_of};
use hundi_journal::operation::OperateError;
use hundi_journal::rebuild::Missing;
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::record::Record;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;

struct Sale {
    world: World,
    payer: Wallet,
    shop: Wallet,
    shop_log: Log,
    made: Made,
}

/// Settles a sale of 30. Both parties have put all their money into grants of 100.
fn sale() -> Sale {
    let mut world = World::new();
    let ((payer, mut log), (shop, shop_log)) = (world.payer(1, 100), world.payer(2, 100));
    let made = log.pay(&payer, &shop, 30);
    assert!(settled(&world.submit_one(&made.item)));
    Sale { world, payer, shop, shop_log, made }
}

fn refund(world: &mut World, sale: &Made, key: u8, minor: Option<u64>) -> Result<(), HandleError> {
    let (key, amount) = ([key; 16], minor.map(amount));
    let request = Request { key, reference: part_of(&key, 0), entry: sale.id, amount };
    world.handle(Input::RefundSale(request)).map(drop)
}

/// Rebuilds `bank` from the records of a world and these entries, and returns what is missing.
fn rebuild(bank: &mut Bank, lost: &World, entries: &[&[u8]]) -> Vec<Missing> {
    let posted = lost.events.iter().flat_map(|event| &event.transactions);
    let operations = posted.filter_map(Operation::of).collect();
    let accounts = Accounts { operations, ..Accounts::of(&lost.bank) };
    let records = Vec::from_iter(lost.events.iter().filter_map(Record::of));
    let signed = lost.records.iter().map(|it| it.encode());
    let items = Vec::from_iter(signed.chain(entries.iter().map(|it| it.to_vec())));
    let entropy = bank.journal_head().0;
    let rebuilt = bank.rebuild_with(START, entropy, &items, (&accounts, &records), &keys(BANK));
    Vec::from_iter(rebuilt.missing)
}

fn held(bank: &Bank) -> [u64; 2] {
    [1, 2].map(|n| bank.books().held(Account::Customer(customer(n)), inr()).minor())
}

#[test]
fn signed_and_account_refunds_share_one_total() {
    for spends in [false, true] {
        let Sale { mut world, payer, shop, mut shop_log, made } = sale();
        let [first, excess, rest] =
            [5, 16, 10].map(|sum| shop_log.refund(&shop, &payer, made.id, sum, spends));
        world.submit(&[&first.item]);
        let left = |minor| Err(OperateError::Returned(amount(minor)).into());
        assert_eq!(refund(&mut world, &made, 1, Some(26)), left(25));
        assert_eq!(refund(&mut world, &made, 1, Some(0)), Err(OperateError::Zero.into()));
        refund(&mut world, &made, 1, Some(10)).unwrap();
        assert_eq!(refund(&mut world, &made, 1, Some(10)), Err(OperateError::Reference.into()));
        world.switch_gateway();
        world.submit(&[&excess.item, &rest.item]);
        let outcomes = [&excess, &rest].map(|it| world.outcome(it).unwrap());
        assert_eq!(outcomes, [Outcome::RejectedRefund, Outcome::Settled]);
        assert_eq!(refund(&mut world, &rest, 2, None), Err(OperateError::NoTransfer.into()));
        refund(&mut world, &made, 2, None).unwrap();
        assert_eq!((refund(&mut world, &made, 3, None), world.held(1)), (left(0), 30));
        world.check();
    }
}

#[test]
fn account_refund_needs_funds_and_ends_a_waiting_refund() {
    let Sale { mut world, payer, shop, mut shop_log, made } = sale();
    world.operate(OperationKind::Withdraw(customer(2)), 20).unwrap();
    let waiting = shop_log.refund(&shop, &payer, made.id, 30, false);
    world.submit(&[&waiting.item]);
    let short = OperateError::Funds(Account::Customer(customer(2)));
    assert_eq!(
        (refund(&mut world, &made, 1, None), world.outcome(&waiting)),
        (Err(short.into()), None)
    );
    refund(&mut world, &made, 1, Some(10)).unwrap();
    assert_eq!(world.outcome(&waiting), Some(Outcome::RejectedRefund));
    world.check();
}

#[test]
fn refund_rejected_after_an_account_refund_is_released_once() {
    let Sale { mut world, payer, shop, mut shop_log, made } = sale();
    refund(&mut world, &made, 1, None).unwrap();
    let signed = shop_log.refund(&shop, &payer, made.id, 30, true);
    for _ in 0..2 {
        world.submit(&[&signed.item]);
        assert_eq!(world.outcome(&signed), Some(Outcome::RejectedRefund));
        assert_eq!(held(&world.bank), [30, 30]);
    }
    let mut bank = Bank::new(network(), BANK, Profile::default()).unwrap();
    for _ in 0..2 {
        assert_eq!(rebuild(&mut bank, &world, &[&made.item, &signed.item]), []);
        assert_eq!(held(&bank), [30, 30]);
    }
    world.submit(&[&shop_log.close(&shop).item]);
    assert_eq!(held(&world.bank), [30, 100]);
    world.tick_at(CLAIM_UNTIL);
    assert_eq!(held(&world.bank), [100, 100]);
    world.check();
}

#[test]
fn refusal_returns_only_the_rest_also_in_a_rebuild() {
    let Sale { mut world, shop, made, .. } = sale();
    refund(&mut world, &made, 1, Some(10)).unwrap();
    let refusal = receipt(&shop, &made, RefusedDeclined, 0);
    world.submit(&[&refusal]);
    assert_eq!(held(&world.bank), [30, 0]);
    assert!(refund(&mut world, &made, 2, Some(1)).is_err());
    world.check();

    let mut bank = Bank::new(network(), BANK, Profile::default()).unwrap();
    assert_eq!(rebuild(&mut bank, &world, &[&made.item, &refusal]), []);
    assert_eq!(held(&bank), [30, 0]);
}

#[test]
fn account_refund_counts_against_a_sale_that_returns_after_it() {
    let Sale { mut world, payer, shop, mut shop_log, made } = sale();
    refund(&mut world, &made, 1, Some(20)).unwrap();
    let mut bank = Bank::new(network(), BANK, Profile::default()).unwrap();
    rebuild(&mut bank, &world, &[]);
    let submit = |bank: &mut Bank, made: &Made| {
        let input = Input::Submit { items: vec![made.item.clone()] };
        drop(bank.handle(START, made.id.0, input, &keys(BANK)).unwrap());
        bank.entry(&made.id).unwrap().standing.outcome().unwrap()
    };
    assert_eq!(submit(&mut bank, &made), Outcome::Settled);
    assert_eq!(bank.refundable(&made.id).unwrap().left(), amount(10));
    let late = shop_log.refund(&shop, &payer, made.id, 11, true);
    assert_eq!((submit(&mut bank, &late), held(&bank)), (Outcome::RejectedRefund, [20, 21]));
}

#[test]
fn rebuild_withholds_a_lost_refund_that_no_longer_fits() {
    let Sale { mut world, made, .. } = sale();
    let mut restored = World::of(&world.events, START);
    refund(&mut world, &made, 1, Some(20)).unwrap();
    refund(&mut restored, &made, 2, None).unwrap();
    let missing = rebuild(&mut restored.bank, &world, &[]);
    assert_eq!(missing, [Missing::Operation(part_of(&[1; 16], 0))]);
    assert_eq!(held(&restored.bank), [30, 0]);
}

#[test]
fn rebuild_takes_back_the_excess_of_a_later_signed_refund() {
    for spends in [false, true] {
        let Sale { mut world, payer, shop, mut shop_log, made } = sale();
        let mut restored = World::of(&world.events, START);
        refund(&mut world, &made, 1, Some(20)).unwrap();
        restored.submit(&[&shop_log.refund(&shop, &payer, made.id, 25, spends).item]);
        for _ in 0..2 {
            assert_eq!(rebuild(&mut restored.bank, &world, &[]), []);
            assert_eq!(held(&restored.bank), [30, if spends { 25 } else { 0 }]);
        }
    }
}
