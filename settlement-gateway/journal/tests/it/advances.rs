//! Advances: lending for grants, repayment in any order, and the bank's worst case.

mod statements;
mod terms;

use crate::debts::assert_rebuilds;
use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::advance::OVERDUE_SECONDS;
use hundi_journal::audit::{Finding, audit};
use hundi_journal::bank::HandleError;
use hundi_journal::cover::{Action, ActionError};
use hundi_journal::event::{Change, Event};
use hundi_journal::input::{Input, OperationKind};
use hundi_journal::payout::Resolution;
use hundi_journal::renewal::{OfflineAllowance, RenewalSettings};
use hundi_journal::transaction::Transaction;
use hundi_ledger::id::Serial;
use hundi_ledger::mail::{Answer, Consent, Dispatch, Request};
use hundi_ledger::record::checkpoint::Outcome::{Returned, Settled};
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;

const POOL: u64 = 1_000;
/// Each shop's offline limit, ceiling and advance.
const LIMIT: u64 = 100;

fn bank() -> World {
    let mut world = World::new();
    world.operate(OperationKind::Provision, POOL).unwrap();
    world
}

fn standing() -> RenewalSettings {
    let (limit, stretch) = (amount(LIMIT), OfflineAllowance::VILLAGE);
    RenewalSettings { limit, stretch, asks: true, ..RenewalSettings::default() }
}

impl World {
    fn offer(&mut self, shop: &Wallet, minor: u64) -> Result<(), ActionError> {
        self.act(Action::OfferAdvance {
            device: shop.key(),
            amount: amount(minor),
            is_custom: true,
        })
    }

    fn consent(&mut self, shop: &Wallet, number: u32, minor: u64) -> Answer {
        let requests = vec![Request::Advance(Consent { number, up_to: amount(minor) })];
        let (dispatch, mut answers) = (Dispatch { requests, ..Dispatch::default() }, Vec::new());
        let call = self.call(|bank, now, entropy, keys| {
            let outputs;
            (outputs, answers) = bank.answer(now, entropy, (shop.key(), &dispatch), keys)?;
            Ok::<_, HandleError>(outputs)
        });
        call.unwrap();
        answers[0]
    }

    fn renew_for(&mut self, shop: &Wallet, standing: RenewalSettings) {
        self.handle(Input::Renew { author: shop.key(), standing, is_here: true }).unwrap();
    }

    /// Enrols customer `n` with `own` money, cover and an agreed advance, but no grant.
    fn agreed_shop(&mut self, n: u8, own: u64) -> Wallet {
        let shop = self.enrol(customer(n), n);
        if own > 0 {
            self.fund(customer(n), own);
        }
        self.cover(&shop, LIMIT, LIMIT).unwrap();
        self.offer(&shop, LIMIT).unwrap();
        assert_eq!(self.consent(&shop, 1, LIMIT), Answer::Done);
        shop
    }

    /// Like [`World::agreed_shop`], with two halves.
    fn borrowing_shop(&mut self, n: u8, own: u64) -> Wallet {
        let shop = self.agreed_shop(n, own);
        self.renew_for(&shop, standing());
        shop
    }

    /// A shop's balance, reserves and loan.
    fn position(&self, shop: &Wallet) -> [u64; 3] {
        self.check();
        let serials = self.bank.authors()[&shop.key()].grants.keys();
        let held = self.bank.books().held(Account::Customer(shop.customer), inr());
        let reserves = serials.map(|it| self.balance_reserve(shop, it.0)).sum();
        [held.minor(), reserves, self.bank.lent_to(&shop.key()).minor()]
    }

    fn assert_clean(&self, shop: &Wallet) {
        assert_eq!(self.bank.owed_by(shop.customer, inr()), 0);
        assert!(self.bank.cases().is_empty() && self.bank.authors()[&shop.key()].freeze.is_none());
    }
}

/// Signs one payment under each half.
fn pay_both(shop: &Wallet, payee: &Wallet, [first, second]: [u64; 2]) -> [Made; 2] {
    let mut log = Log::new(1);
    let first = log.pay(shop, payee, first);
    [first, Log { serial: Serial(2), total: 0, ..log }.pay(shop, payee, second)]
}

/// A shop (2) with 100 of its own has sold for 80 to a buyer (1), and paid 180 to a supplier (3).
struct Trade {
    world: World,
    shop: Wallet,
    buyer: Wallet,
    sale: Made,
    supplies: [Made; 2],
}

impl Trade {
    /// Nothing is submitted yet.
    fn new() -> Self {
        let mut world = bank();
        let ((buyer, mut log), shop) = (world.payer(1, 80), world.borrowing_shop(2, 100));
        let supplier = world.enrol(customer(3), 3);
        let (sale, supplies) = (log.pay(&buyer, &shop, 80), pay_both(&shop, &supplier, [100, 80]));
        Self { world, shop, buyer, sale, supplies }
    }

    fn submit_sale(&mut self) {
        assert!(settled(&self.world.submit_one(&self.sale.item)));
    }

    fn submit_supplies(&mut self) {
        let verdicts = self.world.submit(&self.supplies.each_ref().map(|it| &it.item[..]));
        assert!(verdicts.iter().all(settled), "{verdicts:?}");
    }

    fn position(&self) -> [u64; 3] {
        self.world.assert_clean(&self.shop);
        self.world.position(&self.shop)
    }
}

#[test]
fn supplier_is_paid_three_weeks_before_the_shop() {
    let mut it = Trade::new();
    assert_eq!((it.position(), it.world.bank.worst_case(inr())), ([0, 200, 100], 200));
    it.submit_supplies();
    assert_eq!((it.position(), it.world.held(3)), ([0, 20, 100], 180));
    assert_eq!(it.world.bank.advance_spent(&it.shop.key()), amount(80));
    it.world.tick_at(START + 21 * DAY);
    assert!(!it.world.bank.is_advance_overdue(&it.shop.key(), it.world.now));
    it.submit_sale();
    assert_eq!((it.position(), it.world.bank.worst_case(inr())), ([0, 20, 20], 200));
}

#[test]
fn sale_that_settles_first_replaces_credit_and_cannot_be_withdrawn() {
    let mut it = Trade::new();
    it.submit_sale();
    assert_eq!(it.position(), [0, 200, 20]);
    assert!(it.world.operate(OperationKind::Withdraw(customer(2)), 1).is_err());
    it.submit_supplies();
    assert_eq!((it.position(), it.world.held(3)), ([0, 20, 20], 180));
}

#[test]
fn supplier_that_comes_after_the_claim_deadline_is_paid_from_the_advance() {
    let mut it = Trade::new();
    it.world.tick_at(START + 40 * DAY);
    assert_eq!(it.position(), [100, 0, 0]);
    let backups = vec![0, it.world.events.len()];
    it.submit_supplies();
    assert_eq!((it.position(), it.world.held(3)), ([0, 0, 80], 180));
    assert_rebuilds(&it.world, &it.supplies, backups);
    it.submit_sale();
    assert_eq!(it.position(), [0, 0, 0]);
}

#[test]
fn cycle_of_three_shops_settles_in_every_order() {
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        let mut world = bank();
        let shops = [1, 2, 3].map(|n| world.borrowing_shop(n, 0));
        for at in order {
            let made = Log::new(1).pay(&shops[at], &shops[(at + 1) % 3], 50);
            assert!(settled(&world.submit_one(&made.item)));
            shops.iter().for_each(|shop| world.assert_clean(shop));
        }
        assert_eq!(shops.each_ref().map(|it| world.position(it)), [[0, 50, 50]; 3], "{order:?}");
    }
}

#[test]
fn refund_and_refusal_take_back_a_sale_that_has_repaid_the_loan() {
    let mut it = Trade::new();
    it.submit_sale();
    let refund = Log::new(1).refund(&it.shop, &it.buyer, it.sale.id, 30, false);
    it.world.submit_one(&refund.item);
    assert_eq!((it.world.outcome(&refund), it.position()), (Some(Settled), [0, 200, 50]));
    it.world.submit_one(&receipt(&it.shop, &it.sale, RefusedDeclined, 0));
    assert_eq!((it.world.outcome(&it.sale), it.position()), (Some(Returned), [0, 200, 100]));
    assert_eq!(it.world.held(1), 80);
}

#[test]
fn modified_wallet_takes_one_advance_however_often_it_renews() {
    let mut world = bank();
    let (cheat, friend) = (world.borrowing_shop(1, 0), world.enrol(customer(2), 2));
    for made in pay_both(&cheat, &friend, [50, 50]) {
        world.submit_one(&made.item);
        world.renew_for(&cheat, standing());
    }
    world.tick_at(START + 2 * DAY);
    world.cover(&cheat, LIMIT, LIMIT).unwrap();
    world.consent(&cheat, 2, 10 * LIMIT);
    world.renew_for(&cheat, standing());
    assert_eq!((world.position(&cheat), world.held(2)), ([0, 0, 100], 100));
    let is_overdue = |after| world.bank.is_advance_overdue(&cheat.key(), START + after);
    assert_eq!([OVERDUE_SECONDS, OVERDUE_SECONDS + 1].map(is_overdue), [false, true]);
}

#[test]
fn colluders_take_the_advance_and_their_covers_but_no_more_than_the_worst_case() {
    let mut world = bank();
    let cheat = world.borrowing_shop(1, 0);
    let [friend, covered @ ..] = [2, 3, 4].map(|n| world.enrol(customer(n), n));
    covered.iter().for_each(|it| world.cover(it, 50, 50).unwrap());
    assert_eq!(world.bank.worst_case(inr()), 300);
    pay_both(&cheat, &friend, [50, 50]).iter().for_each(|it| _ = world.submit_one(&it.item));
    for shop in &covered {
        let fork = Log::new(1).pay(&cheat, shop, 50);
        world.claim(shop, &fork).unwrap();
        assert_eq!(
            world.bank.worst_case(inr()),
            if shop.key() == covered[0].key() { 300 } else { 250 }
        );
        world.act(Action::Resolve(fork.id, Resolution::WriteOff)).unwrap();
    }
    world.act(Action::WriteOffAdvance(cheat.key())).unwrap();
    assert_eq!([2, 3, 4].map(|n| world.held(n)), [100, 50, 50]);
    assert_eq!(world.position(&cheat), [0; 3]);
    // Only the cheat's own cover is left.
    assert_eq!((world.balance(Account::GuaranteePool), world.bank.worst_case(inr())), (800, 100));
}

#[test]
fn write_off_pays_only_the_spent_part_and_ends_the_offer() {
    let mut it = Trade::new();
    let write_off = Action::WriteOffAdvance(it.shop.key());
    assert_eq!(it.world.act(write_off.clone()), Err(ActionError::NothingSpent));
    it.submit_supplies();
    it.world.act(write_off.clone()).unwrap();
    assert_eq!(it.world.act(write_off), Err(ActionError::NothingSpent));
    assert_eq!((it.position(), it.world.balance(Account::GuaranteePool)), ([0, 20, 20], 920));
    it.world.renew_for(&it.shop, standing());
    assert_eq!((it.position(), it.world.bank.worst_case(inr())), ([0, 20, 20], 120));
}

#[test]
fn rebuild_from_any_backup_finds_the_loan_again() {
    type Step = fn(&mut Trade);
    let mut it = Trade::new();
    let steps: [(Step, usize); 7] = [
        (|_| (), 0),
        (Trade::submit_supplies, 2),
        (|it| it.world.fund(customer(2), 10), 2),
        (|it| it.world.offer(&it.shop, 30).unwrap(), 2),
        (|it| it.world.act(Action::WriteOffAdvance(it.shop.key())).unwrap(), 2),
        (Trade::submit_sale, 3),
        (|it| it.world.renew_for(&it.shop, standing()), 3),
    ];
    let made = [&it.supplies[..], std::slice::from_ref(&it.sale)].concat();
    let mut backups = vec![0, it.world.events.len()];
    for (step, submitted) in steps {
        step(&mut it);
        it.world.handle(Input::Bulletin).unwrap();
        backups.push(it.world.events.len());
        assert_rebuilds(&it.world, &made[..submitted], backups.clone());
    }
    assert_eq!(it.position(), [20, 60, 0]);
}

#[test]
fn audit_finds_a_misposted_loan_and_one_without_consent() {
    let Trade { world, .. } = Trade::new();
    let found = |events: &[Event]| audit(network().id(), BANK, events).findings;
    let lent = world.events.iter().position(|it| it.advance_loan_of().is_some()).unwrap();
    let number = world.events[lent].number;

    let mut events = world.events.clone();
    let (key, to) = (events[lent].transactions[0].key(), Account::Customer(customer(2)));
    events[lent].transactions[0] =
        Transaction::transfer(key, inr(), Account::Nostro, to, amount(100)).unwrap();
    assert_eq!(
        found(&events),
        [Finding::Hold(number, "an advance does not agree with its postings")]
    );

    let mut events = world.events.clone();
    events.iter_mut().rfind(|it| it.advance_terms_of().is_some()).unwrap().change =
        Change::Operated;
    assert_eq!(found(&events), [Finding::Hold(number, "a loan exceeds the agreed advance (I3)")]);
}
