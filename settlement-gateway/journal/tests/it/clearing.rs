//! Interbank payments and clearing.

use crate::world::*;
use hundi_journal::account::{Account, Party};
use hundi_journal::audit::audit;
use hundi_journal::bank::{Bank, HandleError, Profile};
use hundi_journal::clearing::ClearingError;
use hundi_journal::debt::Refusal;
use hundi_journal::event::{Change, Event};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_journal::operation::OperateError;
use hundi_journal::output::Verdict;
use hundi_journal::transaction::{Key, Transaction};
use hundi_journal::verdict::refusal;
use hundi_ledger::codec::List;
use hundi_ledger::id::{BankNumber, Hash};
use hundi_ledger::record::certificate::{Certificate, EpochBound};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::clearing::{ClearedPayment, Clearing};
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;
use hundi_ledger::record::{Signed, VERSION, sign};

/// The second bank and its events.
struct Other {
    bank: Bank,
    events: Vec<Event>,
}

impl Other {
    /// Creates the bank with `payee` enrolled under customer 9.
    fn new(payee: &Wallet) -> Self {
        let bank = Bank::new(network(), OTHER, Profile::default()).unwrap();
        let mut other = Self { bank, events: Vec::new() };
        for number in [1, 2] {
            let record = certificate(OTHER, number).encode();
            other.handle(Input::InstallCertificate { record }).unwrap();
        }
        other.handle(Input::OpenCustomer { customer: payee.customer }).unwrap();
        other.handle(enrolment(payee)).unwrap();
        other
    }

    fn handle(&mut self, input: Input) -> Result<(), HandleError> {
        let entropy = [u8::try_from(self.events.len() % 256).unwrap(); 32];
        let outputs = self.bank.handle(START, entropy, input, &keys(OTHER))?;
        self.events.extend(outputs.events);
        Ok(())
    }

    fn take(&mut self, record: &[u8]) -> Result<(), HandleError> {
        let certificates = [1, 2].map(|number| certificate(BANK, number).encode()).into();
        self.handle(Input::TakeClearing { record: record.to_vec(), certificates })
    }

    fn receive(&mut self, minor: u64, reference: u8) -> Result<(), HandleError> {
        let reference = [reference; 16];
        let kind = OperationKind::ReceiveWindow(BANK);
        let operation = Operation { kind, currency: inr(), amount: amount(minor), reference };
        self.handle(Input::Operate(operation))
    }

    /// The payee's available and pending balances.
    fn held(&self, payee: &Wallet) -> (u64, u64) {
        let held = |account| self.bank.books().held(account, inr()).minor();
        let pending = Account::PendingIn(Party::Author(payee.author));
        (held(Account::Customer(payee.customer)), held(pending))
    }

    /// Checks that replay reproduces the bank and that the audit passes.
    fn check(&self) {
        let mut replayed = Bank::new(network(), OTHER, Profile::default()).unwrap();
        for event in &self.events {
            replayed.apply(&Event::decode(&event.encode()).unwrap()).unwrap();
        }
        assert_eq!(replayed.snapshot(), self.bank.snapshot());
        assert_eq!(audit(network().id(), OTHER, &self.events).findings, []);
    }
}

/// A payer with 1,000 at the first bank, and a payee at the second.
fn two_banks() -> (World, Wallet, Log, Other, Wallet) {
    let mut world = World::new();
    let (payer, log) = world.payer(1, 1_000);
    let payee = Wallet::new(OTHER, customer(9), 9);
    let other = Other::new(&payee);
    (world, payer, log, other, payee)
}

/// Issues clearings (batches of interbank payments) to the second bank, and returns them encoded.
fn give(world: &mut World) -> Vec<Vec<u8>> {
    let outputs = world.handle(Input::GiveClearings { to: OTHER }).unwrap();
    let given = outputs.events.iter().filter_map(|event| match &event.change {
        Change::ClearingGiven { record } => Some(record.clone()),
        _ => None,
    });
    given.collect()
}

fn settle_window(world: &mut World, minor: u64) {
    world.operate(OperationKind::SettleWindow(OTHER), minor).unwrap();
}

#[test]
fn payee_at_other_bank_is_paid_after_interbank_settlement() {
    let (mut world, payer, mut log, mut other, payee) = two_banks();
    let first = [log.pay(&payer, &payee, 30), log.pay(&payer, &payee, 12)];
    assert!(world.submit(&[&first[0].item, &first[1].item]).iter().all(settled));
    let clearings = give(&mut world);
    assert_eq!(clearings.len(), 1);
    assert_eq!(give(&mut world), [[0; 0]; 0], "nothing is told twice");

    other.take(&clearings[0]).unwrap();
    assert_eq!(other.held(&payee), (0, 42));
    other.take(&clearings[0]).unwrap();
    assert_eq!(other.held(&payee), (0, 42), "the same again changes nothing");

    // Settle in parts, with a second clearing issued in between.
    world.submit_one(&log.pay(&payer, &payee, 5).item);
    other.take(&give(&mut world)[0]).unwrap();
    other.receive(41, 1).unwrap();
    assert_eq!(other.held(&payee), (0, 47));
    other.receive(1, 2).unwrap();
    assert_eq!(other.held(&payee), (42, 5));
    other.receive(5, 3).unwrap();
    assert_eq!(other.held(&payee), (47, 0));
    assert_eq!(other.bank.books().balance(Account::DueFrom(BANK), inr()), 0);
    other.check();

    let unpaid = |world: &World| world.bank.correspondents()[&OTHER].given.unpaid.len();
    settle_window(&mut world, 41);
    assert_eq!(unpaid(&world), 2);
    settle_window(&mut world, 6);
    assert_eq!(unpaid(&world), 0);
    world.check();
}

#[test]
fn incoming_settlement_is_idempotent_and_cannot_exceed_debt() {
    let (mut world, payer, mut log, mut other, payee) = two_banks();
    world.submit_one(&log.pay(&payer, &payee, 30).item);
    assert_eq!(other.receive(30, 1), Err(OperateError::Owed(BANK, 0).into()));
    other.take(&give(&mut world)[0]).unwrap();
    assert_eq!(other.receive(31, 1), Err(OperateError::Owed(BANK, 30).into()));
    for _ in 0..2 {
        other.receive(30, 1).unwrap();
        assert_eq!(other.held(&payee), (30, 0));
    }
    other.check();
}

#[test]
fn many_interbank_payments_split_into_ordered_batches() {
    let (mut world, payer, mut log, mut other, payee) = two_banks();
    let made: Vec<Made> = (0..201).map(|_| log.pay(&payer, &payee, 1)).collect();
    assert!(world.submit_all(&made).iter().all(settled));
    let clearings = give(&mut world);
    assert_eq!(clearings.len(), 2);
    let too_early = other.take(&clearings[1]);
    let gap = ClearingError::Gap { bank: BANK, expected: 1, given: 2 };
    assert_eq!(too_early, Err(gap.into()));
    clearings.iter().for_each(|record| other.take(record).unwrap());
    assert_eq!(other.held(&payee), (0, 201));
    other.check();
    world.check();
}

#[test]
fn clearing_import_rejects_wrong_signer_recipient_or_duplicate_payment() {
    let (.., mut other, payee) = two_banks();
    let draft = |number, entry| Clearing {
        version: VERSION,
        bank: BANK,
        certificate: 2,
        epoch: 1,
        to: OTHER,
        number,
        currency: inr(),
        payments: List::new(vec![ClearedPayment {
            entry: Hash([entry; 32]),
            payee: payee.key(),
            amount: amount(7),
        }])
        .unwrap(),
    };
    let network = network().id();
    let signed = |record: Clearing, bank| {
        sign(&network, record, &*keys(bank).settle).unwrap().into_inner().encode()
    };
    let refused = |other: &mut Other, record: Vec<u8>| match other.take(&record).unwrap_err() {
        HandleError::Clearing(error) => error,
        error => panic!("{error}"),
    };
    assert!(matches!(refused(&mut other, signed(draft(1, 1), OTHER)), ClearingError::Verify(_)));
    assert!(matches!(refused(&mut other, vec![1; 90]), ClearingError::Decode(_)));
    let issued = Clearing { certificate: 1, ..draft(1, 1) };
    assert!(matches!(refused(&mut other, signed(issued, BANK)), ClearingError::Verify(_)));

    let elsewhere = Clearing { to: BankNumber(3), ..draft(1, 1) };
    let not_for_us = ClearingError::NotForUs { bank: BANK, to: BankNumber(3) };
    assert_eq!(refused(&mut other, signed(elsewhere, BANK)), not_for_us);
    // Signed with a key that a later certificate has revoked.
    let bound = EpochBound { certificate: 2, epoch_last: 0 };
    let honours = List::new(vec![bound]).unwrap();
    let later = Certificate { number: 3, honours, ..Certificate::clone(&certificate(BANK, 2)) };
    let later = sign(&network, later, &root(BANK)).unwrap().into_inner();
    let certificates = vec![certificate(BANK, 2).encode(), later.encode()];
    let old = Input::TakeClearing { record: signed(draft(1, 1), BANK), certificates };
    let no_effect = ClearingError::Certificate { bank: BANK, number: 1 };
    assert_eq!(other.handle(old), Err(no_effect.into()));

    other.take(&signed(draft(1, 1), BANK)).unwrap();
    let another = refused(&mut other, signed(draft(1, 2), BANK));
    assert_eq!(another, ClearingError::Other { bank: BANK, number: 1 });
    let twice = refused(&mut other, signed(draft(2, 1), BANK));
    assert_eq!(twice, ClearingError::Twice(Hash([1; 32])));
    assert_eq!(other.held(&payee), (0, 7));
    other.check();
}

#[test]
fn refused_interbank_payment_is_returned_only_before_clearing() {
    let (mut world, payer, mut log, _, payee) = two_banks();
    let made = [log.pay(&payer, &payee, 30), log.pay(&payer, &payee, 12)];
    world.submit_one(&made[0].item);
    give(&mut world);
    world.submit_one(&made[1].item);
    for made in &made {
        let taken = world.submit_one(&receipt(&payee, made, RefusedDeclined, 0));
        assert!(matches!(taken, Verdict::Taken { .. }));
    }
    assert_eq!(
        made.map(|made| world.outcome(&made).unwrap()),
        [Outcome::Settled, Outcome::Returned]
    );
    assert_eq!((world.held(1), world.balance(Account::DueTo(OTHER))), (12, 30));
    assert_eq!(give(&mut world), [[0; 0]; 0]);
    world.check();
}

/// An uncleared payment can still be refused and returned, so its funds must not leave the bank.
#[test]
fn interbank_settlement_cannot_exceed_issued_clearings() {
    let (mut world, payer, mut log, _, payee) = two_banks();
    let window = OperationKind::SettleWindow(OTHER);
    world.submit_one(&log.pay(&payer, &payee, 12).item);
    give(&mut world);
    let made = log.pay(&payer, &payee, 30);
    world.submit_one(&made.item);
    let untold = |told| HandleError::from(OperateError::Untold(OTHER, told));
    assert_eq!(world.operate(window, 13).unwrap_err(), untold(12));
    let reference = [7; 16];
    let operation = Operation { kind: window, currency: inr(), amount: amount(12), reference };
    for _ in 0..2 {
        world.handle(Input::Operate(operation.clone())).unwrap();
    }
    assert_eq!(world.operate(window, 30).unwrap_err(), untold(0));
    world.submit_one(&receipt(&payee, &made, RefusedDeclined, 0));
    assert_eq!(world.outcome(&made), Some(Outcome::Returned));
    assert_eq!(give(&mut world), [[0; 0]; 0]);
    assert_eq!((world.held(1), world.balance(Account::DueTo(OTHER))), (30, 0));
    world.check();
}

/// Covers an older release that settled with another bank before issuing any clearing.
#[test]
fn payment_awaiting_return_is_left_out_of_clearing() {
    let (world, payer, mut log, _, payee) = two_banks();
    let mut bank = copy(&world.bank, Profile::default());
    let mut calls = 0;
    let mut given = |bank: &mut Bank, input| {
        calls += 1;
        let outputs = bank.handle(START, [calls; 32], input, &world.keys).unwrap();
        let is_given = |event: &&Event| matches!(event.change, Change::ClearingGiven { .. });
        outputs.events.iter().filter(is_given).count()
    };
    let made = log.pay(&payer, &payee, 30);
    given(&mut bank, Input::Submit { items: vec![made.item.clone()] });
    let (key, owed) = (Key::Operation([7; 16]), Account::DueTo(OTHER));
    let money = Transaction::transfer(key, inr(), owed, Account::Nostro, amount(30)).unwrap();
    let (number, transactions) = (bank.events() + 1, vec![money]);
    bank.apply(&Event { number, at: START, transactions, change: Change::Operated }).unwrap();
    let refusal = receipt(&payee, &made, RefusedDeclined, 0);
    given(&mut bank, Input::Submit { items: vec![refusal] });
    assert_eq!(given(&mut bank, Input::GiveClearings { to: OTHER }), 0);
    given(&mut bank, Input::Submit { items: vec![log.pay(&payer, &payee, 50).item] });
    let standing = bank.entry(&made.id).unwrap().standing;
    assert_eq!(standing.outcome(), Some(Outcome::Returned));
    assert_eq!(given(&mut bank, Input::GiveClearings { to: OTHER }), 1);
}

#[test]
fn refund_from_balance_to_other_bank_is_rejected() {
    let (mut world, payer, mut log, _, payee) = two_banks();
    let refund = log.refund(&payer, &payee, Hash([7; 32]), 5, false);
    world.submit_one(&refund.item);
    assert_eq!(world.outcome(&refund), Some(Outcome::RejectedRefund));
    world.check();
}

#[test]
fn rebuilt_bank_reimports_its_own_lost_clearings() {
    let (mut world, payer, mut log, _, payee) = two_banks();
    let made = log.pay(&payer, &payee, 30);
    world.submit_one(&made.item);
    let mut rebuilt = copy(&world.bank, Profile::default());
    let given = give(&mut world);
    let certificates: Vec<_> = [1, 2].map(|number| certificate(BANK, number).encode()).into();
    for _ in 0..2 {
        let record = given[0].clone();
        let input = Input::TakeClearing { record, certificates: certificates.clone() };
        let outputs = rebuilt.handle(world.now, [1; 32], input, &world.keys).unwrap();
        drop(outputs);
        let correspondent = &rebuilt.correspondents()[&OTHER];
        assert_eq!((correspondent.untold.len(), correspondent.given.last), (0, 1));
    }
    // Submit an entry that is in an issued clearing but missing from the journal.
    let late = log.pay(&payer, &payee, 7);
    world.submit_one(&late.item);
    let second = give(&mut world).remove(0);
    let input = Input::TakeClearing { record: second, certificates };
    drop(rebuilt.handle(world.now, [1; 32], input, &world.keys).unwrap());
    let input = Input::Submit { items: vec![late.item] };
    let outputs = rebuilt.handle(world.now, [1; 32], input, &world.keys).unwrap();
    assert!(settled(&outputs.verdicts[0]));
    let correspondent = &rebuilt.correspondents()[&OTHER];
    assert_eq!(correspondent.untold.len(), 0, "the other bank knows of it");
    assert_eq!(correspondent.given.unpaid.len(), 2, "and has no money for it");
    assert_eq!(Signed::<Clearing>::decode(&network().id(), &given[0]).unwrap().total(), 30);
}

#[test]
fn payment_returned_while_its_clearing_was_lost_is_charged_again() {
    let (mut world, payer, mut log, _, payee) = two_banks();
    let made = log.pay(&payer, &payee, 30);
    world.submit_one(&made.item);
    let mut lost = copy(&world.bank, Profile::default());
    drop(lost.handle(world.now, [1; 32], Input::GiveClearings { to: OTHER }, &world.keys).unwrap());
    let record = lost.past().clearing(&network().id(), [BANK, OTHER], 1).unwrap();
    world.submit_one(&receipt(&payee, &made, RefusedDeclined, 0));
    assert_eq!(world.held(1), 30);
    for _ in 0..2 {
        let certificates = [1, 2].map(|number| certificate(BANK, number).encode()).into();
        world.handle(Input::TakeClearing { record: record.clone(), certificates }).unwrap();
        assert_eq!((world.held(1), world.balance(Account::DueTo(OTHER))), (0, 30));
    }
    settle_window(&mut world, 30);
    assert!(world.bank.correspondents()[&OTHER].given.unpaid.is_empty());
    world.check();
}

#[test]
fn sale_refused_after_its_clearing_is_paid_back_once() {
    let (mut world, payer, mut log, mut other, payee) = two_banks();
    let made = log.pay(&payer, &payee, 300);
    world.submit_one(&made.item);
    other.take(&give(&mut world)[0]).unwrap();
    settle_window(&mut world, 300);
    other.receive(300, 1).unwrap();
    let operate = |other: &mut Other, kind, minor, reference| {
        let operation =
            Operation { kind, currency: inr(), amount: amount(minor), reference: [reference; 16] };
        other.handle(Input::Operate(operation)).unwrap();
    };
    operate(&mut other, OperationKind::Withdraw(payee.customer), 100, 2);

    world.submit_one(&receipt(&payee, &made, RefusedDeclined, 0));
    let (_, evidence) = refusal(world.bank.past(), &network().id(), &made.id, &world.keys).unwrap();
    other.handle(Input::TakeRefusal(Refusal { key: [0; 32], ..evidence.clone() }.into())).unwrap();
    assert_eq!(other.held(&payee).0, 200, "evidence that does not open proves nothing");
    for _ in 0..2 {
        other.handle(Input::TakeRefusal(evidence.clone().into())).unwrap();
        assert_eq!((other.held(&payee).0, other.bank.owed_by(payee.customer, inr())), (0, 100));
    }
    operate(&mut other, OperationKind::Fund(payee.customer), 150, 3);
    other.handle(Input::TakeRefusal(evidence.into())).unwrap();
    assert_eq!((other.held(&payee).0, other.bank.debts().count()), (50, 0));

    other.handle(Input::GiveClearings { to: BANK }).unwrap();
    let Change::ClearingGiven { record } = other.events.last().unwrap().change.clone() else {
        panic!()
    };
    let certificates = [1, 2].map(|number| certificate(OTHER, number).encode()).into();
    assert_eq!(world.bank.awaited_returns().count(), 1);
    world.handle(Input::TakeClearing { record, certificates }).unwrap();
    world.operate(OperationKind::ReceiveWindow(OTHER), 300).unwrap();
    assert_eq!((world.held(1), world.bank.awaited_returns().count()), (300, 0));
    assert_eq!(world.outcome(&made), Some(Outcome::Settled), "a published outcome never changes");
    world.check();
    other.check();
}

#[test]
fn refund_to_another_bank_cannot_exceed_its_cleared_sale() {
    let mut world = World::new();
    let ((shop, mut log), stranger) = (world.payer(1, 1_000), Wallet::new(OTHER, customer(9), 9));
    let (sale, payee) = (Hash([7; 32]), shop.key());
    let payments =
        List::new(vec![ClearedPayment { entry: sale, payee, amount: amount(100) }]).unwrap();
    let clearing = Clearing { bank: OTHER, to: BANK, payments, ..first_clearing() };
    let record = sign(&network().id(), clearing, &*keys(OTHER).settle).unwrap().encode();
    let certificates = [1, 2].map(|number| certificate(OTHER, number).encode()).into();
    world.handle(Input::TakeClearing { record, certificates }).unwrap();
    for (minor, outcome) in
        [(60, Outcome::Settled), (41, Outcome::RejectedRefund), (40, Outcome::Settled)]
    {
        let refund = log.refund(&shop, &stranger, sale, minor, true);
        world.submit_one(&refund.item);
        assert_eq!(world.outcome(&refund), Some(outcome), "{minor}");
    }
    world.check();
}

fn first_clearing() -> Clearing {
    let (mut world, payer, mut log, _, payee) = two_banks();
    world.submit_one(&log.pay(&payer, &payee, 100).item);
    (*Signed::<Clearing>::decode(&network().id(), &give(&mut world)[0]).unwrap()).clone()
}
