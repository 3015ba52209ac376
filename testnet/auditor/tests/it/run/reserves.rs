//! Tests that the reserves of all of a double spender's grants are available to its payees.

use super::builders::{self, Draft, SignedEntry, Terms};
use super::world::{CLAIM_UNTIL, Person, World, terms};
use super::{assert_passes, assert_violates};
use hundi_auditor::facts::{Account, Draw};
use hundi_auditor::run::Invariant::LossRule;

/// A double-spend scenario with two grants: one of 1,000, and one of 300 with a later claim
/// deadline. Under the first, the payer signs 900, which is paid, and a conflicting 350, which has
/// to wait.
struct TwoGrants {
    world: World,
    people: [Person; 3],
    waiting: SignedEntry,
}

impl TwoGrants {
    fn new() -> Self {
        let mut world = World::new();
        let people = [11, 12, 13].map(|number| world.person(number));
        world.grant(&people[0], &terms(1, 1_000, 0));
        world.grant(&people[0], &Terms { claim_until: 2 * CLAIM_UNTIL, ..terms(2, 300, 0) });
        let [payer, first, second] = &people;
        world.facts.honest.remove(&payer.author());
        let mut draft = payer.next(1, 900);
        let paid = world.sign(&payer.keys, &draft, &builders::payment(first.author()));
        (draft.amount, draft.spent_total) = (350, 350);
        let waits = world.sign(&payer.keys, &draft, &builders::payment(second.author()));
        world.deliver_and_settle(&paid, payer, first, 900);
        world.arrive(&waits.bytes);
        world.answer(&waits, Some(1), 0, false);
        world.freeze(payer);
        Self { world, people, waiting: waits }
    }

    fn reserve(&self, serial: u16) -> Account {
        Account::Reserve { author: self.people[0].author(), serial }
    }

    fn draw_at(&mut self, clock_s: u32) {
        self.world.clock_s = clock_s;
        let (step, author) = (self.world.tick(), self.people[0].author());
        self.world.bank().draws.push(Draw { author, clock_s, step });
    }

    /// Provisionally pays the conflicting payment of 350 from the funds reserved for both grants.
    fn pay(&mut self) {
        let pending = Account::PendingIn(self.people[2].customer);
        let moved = [(self.reserve(1), -100), (self.reserve(2), -250), (pending, 350)];
        self.world.post(Some(self.waiting.id), &moved);
        self.world.answer(&self.waiting, Some(0), 350, true);
    }
}

#[test]
fn funds_from_all_payers_grants_must_cover_double_spend() {
    let mut of = TwoGrants::new();
    assert_passes(&of.world.facts());
    of.draw_at(2 * CLAIM_UNTIL + 1);
    assert_violates(&of.world.facts(), LossRule, "350 passed over");
    of.pay();
    assert_passes(&of.world.facts());
}

#[test]
fn compensating_victims_before_all_claim_deadlines_pass_is_reported() {
    let mut of = TwoGrants::new();
    of.draw_at(CLAIM_UNTIL + 1);
    of.pay();
    assert_violates(&of.world.facts(), LossRule, "before the end of claims");
}

#[test]
fn releasing_reserved_funds_before_last_claim_deadline_is_reported() {
    let mut of = TwoGrants::new();
    of.world.clock_s = CLAIM_UNTIL + 1;
    let customer = Account::Customer(of.people[0].customer);
    of.world.post(None, &[(of.reserve(1), -100), (customer, 100)]);
    assert_violates(
        &of.world.facts(),
        LossRule,
        "before all claims on who contradicted itself were over",
    );
}

/// A double spender's payment to a related customer must wait until other payees are paid, even
/// under a grant that was not double-spent.
#[test]
fn double_spenders_linked_accounts_must_be_paid_last() {
    let mut of = TwoGrants::new();
    let [payer, first, _] = &of.people;
    let link = [payer.customer, first.customer];
    let draft = Draft { sequence: 5, previous: [1; 32], ..payer.next(2, 300) };
    let made = of.world.sign(&payer.keys, &draft, &builders::payment(first.author()));
    of.world.arrive(&made.bytes);
    let moved = [(of.reserve(2), -300), (Account::Customer(of.people[1].customer), 300)];
    of.world.post(Some(made.id), &moved);
    of.world.answer(&made, Some(0), 300, true);
    assert_passes(&of.world.facts());
    of.world.bank().links.push(link);
    assert_violates(&of.world.facts(), LossRule, "in which less was left");
}

/// Money from a reversed payment may fund a double-spent payment that the reserved funds did not
/// cover on arrival.
#[test]
fn money_from_reversed_payment_may_pay_double_spend_victim() {
    let mut of = TwoGrants::new();
    let back = [(of.reserve(1), 900), (Account::Customer(of.people[1].customer), -900)];
    let paid = of.world.bank().transactions.iter().rev().find_map(|it| it.entry).unwrap();
    of.world.post(Some(paid), &back);
    let [payer, _, second] = of.people.clone();
    of.world.settle(&of.waiting, &payer, &second, 350);
    assert_passes(&of.world.facts());
}
