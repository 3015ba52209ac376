//! Tests of escrow holds. `World::handle` also checks that a rejected command
//! changes nothing, and that a bank restored from a snapshot gives the same outputs.

mod recovery;

use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::audit::{Auditor, Finding};
use hundi_journal::bank::HandleError;
use hundi_journal::event::Change;
use hundi_journal::hold::{
    Actor, CoverRelease, Ending, EscrowId, History, HoldError, HoldInput, HoldTerms, Movement,
    Payer, Purpose, Sheet,
};
use hundi_journal::input::{Input, Operation, OperationKind, Refund};
use hundi_journal::operation::OperateError;
use hundi_journal::transaction::Transaction;
use hundi_ledger::money::Currency;

const HOUR: u64 = 3_600;
const STAFF: Actor = Actor::Staff(None);

/// Creates a bank whose customers 1 to 3 have 1,000 each.
fn bank() -> World {
    let mut world = World::new();
    world.handle(Input::Bulletin).unwrap();
    for n in 1..=3 {
        world.handle(Input::OpenCustomer { customer: customer(n) }).unwrap();
        world.fund(customer(n), 1_000);
    }
    world
}

fn terms(id: u8, purpose: Purpose, minor: u64) -> HoldTerms {
    HoldTerms {
        deadline: Some(START + 2 * HOUR),
        ..HoldTerms::new([id; 16], purpose, customer(1), (amount(minor), inr()), START)
    }
}

/// Returns the terms of an escrowed payment of 300 from customer 1 to customer 3.
fn held_payment() -> HoldTerms {
    HoldTerms { payee: Some(customer(3)), ..terms(101, Purpose::Payment { code: 0 }, 300) }
}

/// Three vouchers of 100, valid for one hour, with an hour of grace.
fn sheet() -> HoldTerms {
    let sheet = Sheet {
        number: 7,
        count: 3,
        value: amount(100),
        valid_until: START + HOUR,
        key: sealing_key(1),
        bound_to: None,
        is_by_staff: true,
    };
    terms(102, Purpose::Sheet(sheet), 300)
}

/// Returns the terms of a shared bill payable to customer 3, with shares of 10 from customers 1 and
/// 2 in turn.
fn bill(shares: u8, attempt: u8) -> HoldTerms {
    let payers = (0..shares)
        .map(|n| Payer { account: customer(1 + n % 2), amount: amount(10), device: None })
        .collect();
    let purpose = Purpose::Shares { payee_device: None, payee_shares: Vec::new() };
    HoldTerms { attempt, payers, payee: Some(customer(3)), ..terms(103, purpose, 10) }
}

fn ended(ending: Ending) -> Result<usize, HandleError> {
    Err(HoldError::Ended(ending).into())
}

impl World {
    /// Runs a hold command and returns the number of events that it recorded.
    fn hold(&mut self, input: HoldInput) -> Result<usize, HandleError> {
        self.handle(Input::Hold(input)).map(|it| it.events.len())
    }

    fn open_hold(&mut self, terms: HoldTerms) -> Result<EscrowId, HandleError> {
        let pot = terms.pot();
        self.hold(HoldInput::Open { terms: terms.into(), actor: STAFF }).map(|_| pot)
    }

    fn redeem(&mut self, place: u16, payee: u8, is_claim: bool) -> Result<usize, HandleError> {
        self.hold(HoldInput::Redeem {
            pot: sheet().pot(),
            place,
            payee: customer(payee),
            is_claim,
            actor: STAFF,
        })
    }

    /// The audited balances of the three customers.
    fn balances(&self) -> [u64; 3] {
        self.check();
        [1, 2, 3].map(|n| self.held(n))
    }
}

#[test]
fn plain_operations_cannot_touch_escrow() {
    let mut world = bank();
    let escrow = world.open_hold(sheet()).unwrap().account();
    assert!(world.operate(OperationKind::Transfer { from: escrow, to: customer(2) }, 1).is_err());
    assert_eq!(world.operate(OperationKind::Withdraw(escrow), 1), Err(HoldError::Escrow.into()));
    let opened = world.handle(Input::OpenCustomer { customer: escrow });
    assert_eq!(opened, Err(HoldError::Escrow.into()));
}

#[test]
fn voucher_redeems_once_with_grace_period_for_offline_shops() {
    let mut world = bank();
    let pot = world.open_hold(sheet()).unwrap();
    assert_eq!(world.open_hold(sheet()), Ok(pot));
    assert_eq!(
        world.open_hold(HoldTerms { reference: [9; 16], ..sheet() }),
        Err(HoldError::NumberTaken.into())
    );
    assert_eq!([world.redeem(1, 2, false), world.redeem(1, 2, false)], [Ok(1), Ok(0)]);
    assert_eq!(world.redeem(1, 3, false), Err(OperateError::Reference.into()));
    assert_eq!(world.redeem(4, 3, false), Err(HoldError::Terms.into()));
    world.tick_at(START + HOUR);
    assert_eq!(
        [world.redeem(2, 3, false), world.redeem(2, 3, true)],
        [ended(Ending::Expired), Ok(1)]
    );
    world.now += HOUR;
    assert_eq!(world.redeem(3, 3, true), ended(Ending::Expired), "also before the tick");
    world.tick_at(world.now);
    assert_eq!(world.balances(), [800, 1_100, 1_100]);
    assert_eq!(
        (world.bank.open_holds().len(), world.bank.books().balances(pot.escrow()).count()),
        (0, 0),
        "it has left memory"
    );
    let hold = History::read(world.bank.past(), &network().id(), pot).hold().unwrap();
    assert_eq!((hold.ending(), hold.progress.returned), (Some(Ending::Expired), amount(100)));
}

#[test]
fn untrusted_clock_does_not_expire_holds() {
    let mut world = bank();
    world.open_hold(sheet()).unwrap();
    world.bank.date_by(Some(START));
    let ticked =
        world.bank.decide(START + 9_000 * HOUR, [0; 32], Input::Tick, &world.keys).unwrap();
    assert_eq!(ticked.events, []);
}

#[test]
fn shared_bill_is_paid_once_across_retries() {
    let mut world = bank();
    let pot = world.open_hold(bill(64, 0)).unwrap();
    for payer in 0..63 {
        assert_eq!(world.hold(HoldInput::Fund { pot, payer }), Ok(1));
    }
    assert_eq!(world.open_hold(bill(2, 1)), Err(HoldError::Exists.into()));
    assert_eq!(world.hold(HoldInput::Void { pot, actor: STAFF }), Ok(64));
    assert_eq!(world.hold(HoldInput::Fund { pot, payer: 63 }), ended(Ending::Voided));
    let pot = world.open_hold(bill(2, 1)).unwrap();
    assert_eq!(
        [0, 0, 1].map(|payer| world.hold(HoldInput::Fund { pot, payer })),
        [Ok(1), Ok(0), Ok(3)]
    );
    assert_eq!(world.hold(HoldInput::Void { pot, actor: STAFF }), Ok(0));
    assert_eq!(world.open_hold(bill(2, 2)), Err(HoldError::Ended(Ending::Captured).into()));
    assert_eq!(world.balances(), [990, 990, 1_020]);
}

#[test]
fn partial_capture_returns_remainder_and_can_be_refunded() {
    let mut world = bank();
    let pot = world.open_hold(held_payment()).unwrap();
    let mut capture =
        |minor| world.hold(HoldInput::Capture { pot, amount: Some(amount(minor)), actor: STAFF });
    assert_eq!(
        [capture(301), capture(200), capture(200)],
        [Err(OperateError::Funds(pot.escrow()).into()), Ok(3), Ok(0)]
    );
    let funding = Some(held_payment().reference);
    let refund = Refund {
        key: [1; 16],
        transfer: pot.sum(),
        funding,
        part: 0,
        currency: inr(),
        amount: amount(150),
        is_remainder: false,
    };
    let mut post = |refund| world.handle(Input::Refund(refund)).map(|it| it.events.len());
    assert_eq!(post(Refund { funding: None, ..refund }), Err(HoldError::Escrow.into()));
    assert_eq!([post(refund), post(refund)], [Ok(1), Ok(0)]);
    assert_eq!(
        post(Refund { key: [2; 16], ..refund }),
        Err(OperateError::Reference.into()),
        "no success without paying"
    );
    assert_eq!(
        post(Refund { key: [2; 16], part: 1, ..refund }),
        Err(OperateError::Returned(amount(50)).into())
    );
    assert_eq!(world.balances(), [950, 1_000, 1_050]);
}

#[test]
fn escrowed_payout_without_deadline_never_expires() {
    let mut world = bank();
    let pot = world.open_hold(HoldTerms { payee: None, deadline: None, ..held_payment() }).unwrap();
    world.tick_at(START + 48 * HOUR);
    assert_eq!(world.hold(HoldInput::Capture { pot, amount: None, actor: Actor::Bank }), Ok(2));
    assert_eq!((world.balances(), world.balance(Account::Nostro)), ([700, 1_000, 1_000], -2_700));
}

#[test]
fn currency_exchange_posts_both_legs_or_neither() {
    let (mut world, usd) = (bank(), Currency::new("USD").unwrap());
    let leg = |from, to, currency, minor| Operation {
        kind: OperationKind::Transfer { from: customer(from), to: customer(to) },
        currency,
        amount: amount(minor),
        reference: [200 + from; 16],
    };
    let exchange = Input::Exchange([leg(1, 2, inr(), 830), leg(2, 3, usd, 10)].into());
    assert_eq!(
        world.handle(exchange.clone()),
        Err(OperateError::Funds(Account::Customer(customer(2))).into())
    );
    world
        .handle(Input::Operate(Operation {
            kind: OperationKind::Fund(customer(2)),
            ..leg(3, 2, usd, 10)
        }))
        .unwrap();
    assert_eq!(
        [exchange.clone(), exchange].map(|it| world.handle(it).unwrap().events.len()),
        [1, 0]
    );
    assert_eq!(
        (world.balances(), world.bank.books().balance(Account::Customer(customer(3)), usd)),
        ([170, 1_830, 1_000], 10)
    );
}

#[test]
fn offline_token_funds_are_released_atomically_with_payment() {
    let mut world = bank();
    for number in [1, 2] {
        world.open_hold(terms(number, Purpose::Cover { number: number.into() }, 100)).unwrap();
    }
    let token = CoverRelease {
        reference: [77; 16],
        account: customer(1),
        currency: inr(),
        amount: amount(150),
        keep: amount(0),
        payee: Some(customer(2)),
    };
    let mut release = |it| world.hold(HoldInput::ReleaseCover(it));
    assert_eq!(
        release(CoverRelease { amount: amount(1_001), ..token }),
        Err(OperateError::Funds(Account::Customer(customer(1))).into())
    );
    assert_eq!([release(token), release(token)], [Ok(4), Ok(0)]);
    assert_eq!(
        release(CoverRelease { amount: amount(40), payee: Some(customer(3)), ..token }),
        Err(OperateError::Reference.into())
    );
    let rest = |id| CoverRelease { reference: [id; 16], keep: amount(20), payee: None, ..token };
    assert_eq!([release(rest(78)), release(rest(79))], [Ok(1), Ok(0)]);
    let after_a_refusal = CoverRelease { reference: [78; 16], amount: amount(20), ..token };
    assert_eq!(
        release(after_a_refusal),
        Ok(3),
        "an earlier release without payment does not block the token"
    );
    assert_eq!(world.balances(), [830, 1_170, 1_000]);
}

#[test]
fn auditor_detects_escrow_paid_to_wrong_payee() {
    let mut world = bank();
    let pot = world.open_hold(held_payment()).unwrap();
    world.hold(HoldInput::Capture { pot, amount: None, actor: STAFF }).unwrap();
    let mut auditor = Auditor::new(network().id(), BANK);
    for mut event in world.events {
        if let Change::HoldMoved { movement: Movement::Capture, .. } = event.change {
            let stolen = Transaction::transfer(
                event.transactions[0].key(),
                inr(),
                pot.escrow(),
                Account::Customer(customer(2)),
                amount(300),
            );
            event.transactions = vec![stolen.unwrap()];
        }
        auditor.feed(&event);
    }
    assert!(matches!(
        auditor.findings(),
        [Finding::Hold(_, "a hold moved money against its terms")]
    ));
}
