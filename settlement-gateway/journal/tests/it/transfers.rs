//! Tests of online transfers, their refunds, and withdrawals from the pool that backs double-spend
//! guarantees.

use crate::world::*;
use hundi_journal::bank::HandleError;
use hundi_journal::input::{Input, Operation, OperationKind, PARTS_MAX, part_of};
use hundi_journal::operation::OperateError;

const TRANSFER: [u8; 16] = [7; 16];

fn give_back(world: &mut World, part: u8, minor: u64) -> Result<(), HandleError> {
    let kind = OperationKind::GiveBack { transfer: TRANSFER, part };
    let reference = part_of(&TRANSFER, part);
    let operation = Operation { kind, currency: inr(), amount: amount(minor), reference };
    world.handle(Input::Operate(operation)).map(drop)
}

fn refused(error: OperateError) -> Result<(), HandleError> {
    Err(HandleError::Operate(error))
}

#[test]
fn partial_refunds_never_exceed_original_transfer() {
    let mut world = World::new();
    for n in 1..3 {
        world.handle(Input::OpenCustomer { customer: customer(n) }).unwrap();
    }
    world.fund(customer(1), 100);
    world.fund(customer(2), 50);
    assert_eq!(give_back(&mut world, 0, 1), refused(OperateError::NoTransfer));
    let kind = OperationKind::Transfer { from: customer(1), to: customer(2) };
    let operation = Operation { kind, currency: inr(), amount: amount(100), reference: TRANSFER };
    world.handle(Input::Operate(operation)).unwrap();
    for _ in 0..2 {
        // Repeating a partial refund is idempotent.
        assert_eq!(give_back(&mut world, 0, 30), Ok(()));
    }
    assert_eq!((world.held(1), world.held(2)), (30, 120));
    assert_eq!(give_back(&mut world, 0, 31), refused(OperateError::Reference));
    assert_eq!(give_back(&mut world, 5, 71), refused(OperateError::Returned(amount(70))));
    assert_eq!(give_back(&mut world, PARTS_MAX, 1), refused(OperateError::Reference));
    assert_eq!(give_back(&mut world, PARTS_MAX - 1, 70), Ok(()));
    assert_eq!(give_back(&mut world, 1, 1), refused(OperateError::Returned(amount(0))));
    assert_eq!((world.held(1), world.held(2)), (100, 50));
    world.check();
}

#[test]
fn only_surplus_can_be_withdrawn_from_guarantee_pool() {
    let mut world = World::new();
    let payer = world.enrol(customer(1), 1);
    world.fund(customer(1), 100);
    world.operate(OperationKind::Provision, 80).unwrap();
    world.grant(&payer, 50, 30);
    let taken = world.operate(OperationKind::TakeBack, 51).unwrap_err();
    assert_eq!(taken, HandleError::Operate(OperateError::Needed(50)));
    world.operate(OperationKind::TakeBack, 50).unwrap();
    world.check();
}

#[test]
fn conditional_transfer_runs_only_if_balance_matches() {
    let mut world = World::new();
    for n in 1..3 {
        world.handle(Input::OpenCustomer { customer: customer(n) }).unwrap();
    }
    world.fund(customer(1), 150);
    let mut sweep = |holds: u64, reference: u8| {
        let kind = OperationKind::Transfer { from: customer(1), to: customer(2) };
        let reference = [reference; 16];
        let operation = Operation { kind, currency: inr(), amount: amount(50), reference };
        let holds = amount(holds);
        let events = world.handle(Input::OperateIf { operation, account: customer(1), holds });
        (events.unwrap().events.len(), world.held(1), world.held(2))
    };
    assert_eq!(sweep(151, 1), (0, 150, 0));
    assert_eq!(sweep(150, 1), (1, 100, 50));
    // A second gateway that read the same balance moves nothing, even with a new reference.
    assert_eq!(sweep(150, 1), (0, 100, 50));
    assert_eq!(sweep(150, 2), (0, 100, 50));
    world.check();
}
