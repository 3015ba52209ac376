//! Facts with transfers, and the general ledger accounts that only they reach.

use crate::signed::rogue;
use crate::world::*;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::{Bank, HandleError, Profile};
use hundi_journal::books::general;
use hundi_journal::fact::Fact;
use hundi_journal::hold::{EscrowId, HoldError};
use hundi_journal::input::OperationKind::{Fund, Provision, Transfer, Withdraw};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_journal::limits::TRANSACTIONS_PER_EVENT_MAX;
use hundi_journal::operation::OperateError;
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::record::Record;

fn provider() -> CustomerId {
    general::account([1; 7])
}

/// Creates a bank whose customer 1 has 100.
fn bank() -> World {
    let mut world = World::new();
    world.handle(Input::OpenCustomer { customer: customer(1) }).unwrap();
    world.fund(customer(1), 100);
    world
}

/// A transfer from the provider's account to customer 1, or back if `minor` is negative.
fn credit(number: u8, minor: i64) -> Operation {
    let [from, to] = if minor < 0 { [customer(1), provider()] } else { [provider(), customer(1)] };
    transfer(number, Transfer { from, to }, minor.unsigned_abs())
}

fn transfer(number: u8, kind: OperationKind, minor: u64) -> Operation {
    Operation { kind, currency: inr(), amount: amount(minor), reference: [100 + number; 16] }
}

/// Records a fact with transfers, and returns the number of new events.
fn book(world: &mut World, id: u8, transfers: &[Operation]) -> Result<usize, HandleError> {
    let fact = Fact { id: [id; 16], at_micros: 0, kind: 1, data: vec![id] };
    world.handle(Input::Note(fact.with_transfers(transfers))).map(|it| it.events.len())
}

fn balances(bank: &Bank) -> [i128; 3] {
    [Account::Customer(customer(1)), Account::Customer(provider()), Account::Nostro]
        .map(|it| bank.books().balance(it, inr()))
}

#[test]
fn fact_posts_all_transfers_in_order_or_none() {
    let mut world = bank();
    let escrow = EscrowId::new(&[1; 16], 0).account();
    let short = HandleError::from(OperateError::Funds(Account::Customer(customer(1))));
    let many = (0..).take(TRANSACTIONS_PER_EVENT_MAX + 1).map(|number| credit(number, 1));
    let refusals: [(Vec<Operation>, HandleError); 7] = [
        (vec![credit(1, -60), credit(2, -41)], short.clone()),
        (vec![credit(1, -150), credit(2, 50)], short),
        (vec![credit(1, 5), credit(1, 6)], OperateError::Reference.into()),
        (vec![credit(1, 5), transfer(2, Fund(escrow), 1)], HoldError::Escrow.into()),
        (vec![transfer(1, Fund(customer(2)), 1)], HandleError::UnknownCustomer(customer(2))),
        (vec![transfer(1, Provision, 1)], HandleError::Unsupported),
        (many.collect(), HandleError::Unsupported),
    ];
    for (transfers, error) in refusals {
        assert_eq!(book(&mut world, 1, &transfers), Err(error), "{transfers:?}");
    }
    let transfers = [credit(1, 50), credit(2, -150), transfer(3, Withdraw(provider()), 130)];
    assert_eq!([0; 2].map(|_| book(&mut world, 1, &transfers)), [Ok(1), Ok(0)]);
    assert_eq!(book(&mut world, 2, &[credit(1, 50)]), Err(OperateError::Reference.into()));
    assert_eq!(balances(&world.bank), [0, -30, 30]);
    world.check();
}

#[test]
fn transfers_need_a_running_bank() {
    let mut world = bank();
    let (payer, mut log) = world.payer(2, 100);
    let payee = world.enrol(customer(3), 3);
    world.submit_one(&log.pay(&payer, &payee, 10).item);
    let evidence = rogue(&world, &payer, 7);
    world.submit_one(&evidence);
    assert_eq!(book(&mut world, 1, &[credit(1, 5)]), Err(HandleError::Stopped));
    world.handle(Input::Resume).unwrap();
    assert_eq!(book(&mut world, 1, &[credit(1, 5)]), Ok(1));
}

#[test]
fn operations_cannot_reach_general_ledger_accounts() {
    let mut world = bank();
    book(&mut world, 1, &[credit(1, -50)]).unwrap();
    world.handle(Input::OpenCustomer { customer: provider() }).unwrap();
    for kind in [Fund(provider()), Withdraw(provider()), credit(2, 1).kind, credit(2, -1).kind] {
        assert_eq!(world.operate(kind, 1), Err(HandleError::UnknownCustomer(provider())));
    }
}

#[test]
fn rebuild_from_any_backup_restores_general_ledger() {
    let mut world = bank();
    book(&mut world, 1, &[credit(1, 50), credit(2, -120)]).unwrap();
    book(
        &mut world,
        2,
        &[transfer(3, Withdraw(provider()), 500), transfer(4, Fund(provider()), 7)],
    )
    .unwrap();
    let posted = world.events.iter().flat_map(|it| &it.transactions);
    // The operations file names every account that it posts to.
    let accounts = Accounts {
        customers: [customer(1), provider()].into(),
        operations: posted.filter_map(Operation::of).collect(),
        ..Accounts::default()
    };
    let records: Vec<Record> = world.events.iter().filter_map(Record::of).collect();
    let mut backup = Bank::new(network(), BANK, Profile::default()).unwrap();
    for next in &world.events {
        let mut bank = backup.clone();
        for entropy in [[1; 32], [2; 32]] {
            let rebuilt =
                bank.rebuild_with(START, entropy, &[], (&accounts, &records), &world.keys);
            assert_eq!(rebuilt.missing, [].into(), "backup {}", next.number);
            assert_eq!((balances(&bank), bank.customers().len()), ([30, -423, 393], 1));
        }
        backup.apply(next).unwrap();
    }
}
