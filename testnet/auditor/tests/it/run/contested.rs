//! Tests of the checks on payouts after a double spend: who is paid from the payer's reserved
//! funds, who from the bank's guarantee, and in which order.

use super::builders::{self, Draft, SignedEntry, Terms};
use super::world::{CLAIM_UNTIL, Person, World, settled_scenario, terms, three_customers};
use super::{assert_passes, assert_violates};
use hundi_auditor::facts::{Account, Draw};
use hundi_auditor::run::Invariant::LossRule;

/// A double-spend scenario. A payer with a limit of 1,000 signs an undisputed 100, then conflicting
/// payments of 600 and 500. The bank receives and pays the 600 first, which leaves 300 after
/// setting the 100 aside.
struct Contested {
    world: World,
    people: [Person; 3],
    undisputed: SignedEntry,
    paid: SignedEntry,
    waiting: SignedEntry,
    /// A template for further log entries with the double-spent sequence number.
    draft: Draft,
}

impl Contested {
    fn new(guarantee: u64) -> Self {
        let mut world = World::new();
        let mut people = [11, 12, 13].map(|number| world.person(number));
        world.grant(&people[0], &terms(1, 1_000, guarantee));
        let [payer, first, second] = &mut people;
        world.facts.honest.remove(&payer.author());
        let below = world.pay(payer, first, 100);
        let mut draft = payer.next(1, 600);
        let paid = world.sign(&payer.keys, &draft, &builders::payment(first.author()));
        (draft.amount, draft.spent_total) = (500, 600);
        let waits = world.sign(&payer.keys, &draft, &builders::payment(second.author()));
        world.deliver_and_settle(&paid, payer, first, 600);
        world.arrive(&waits.bytes);
        world.answer(&waits, Some(1), 0, false);
        world.freeze(payer);
        Self { world, people, undisputed: below, paid, waiting: waits, draft }
    }

    /// Delivers the undisputed payment of 100 to the bank, which settles it.
    fn settle_undisputed(&mut self) {
        let [payer, first, _] = &self.people;
        self.world.deliver_and_settle(&self.undisputed, payer, first, 100);
    }

    fn end_of_claims(&mut self) {
        self.world.clock_s = CLAIM_UNTIL + 1;
    }

    fn draw(&mut self) {
        let (step, clock_s) = (self.world.tick(), self.world.clock_s);
        let author = self.people[0].author();
        self.world.bank().draws.push(Draw { author, clock_s, step });
    }

    /// Provisionally pays the double-spent payment of 500, with the given amounts from the payer's
    /// reserved funds and the bank's guarantee.
    fn pay_waiting(&mut self, reserve: i64, guarantee: i64) {
        let [payer, _, second] = &self.people;
        let author = payer.author();
        let moved = [
            (Account::Reserve { author, serial: 1 }, -reserve),
            (Account::DoubleSpendReceivable(payer.customer), -guarantee),
            (Account::PendingIn(second.customer), reserve + guarantee),
        ];
        self.world.post(Some(self.waiting.id), &moved);
        self.world.answer(&self.waiting, Some(0), (reserve + guarantee) as u64, true);
    }
}

#[test]
fn correctly_handled_double_spend_passes_audit() {
    let mut of = Contested::new(500);
    assert_passes(&of.world.facts());
    of.settle_undisputed();
    assert_passes(&of.world.facts());
    of.end_of_claims();
    of.draw();
    of.pay_waiting(300, 200);
    assert_passes(&of.world.facts());
}

#[test]
fn bank_must_settle_payment_made_before_double_spend() {
    let mut of = Contested::new(500);
    of.world.arrive(&of.undisputed.bytes);
    assert_violates(&of.world.facts(), LossRule, "100, below them, was never paid");
}

#[test]
fn payment_made_before_double_spend_must_not_stay_pending() {
    let mut of = Contested::new(500);
    of.world.arrive(&of.undisputed.bytes);
    of.end_of_claims();
    let (author, customer) = (of.people[0].author(), of.people[1].customer);
    let moved =
        [(Account::Reserve { author, serial: 1 }, -100), (Account::PendingIn(customer), 100)];
    of.world.post(Some(of.undisputed.id), &moved);
    of.world.answer(&of.undisputed, Some(0), 100, true);
    assert_violates(&of.world.facts(), LossRule, "100, below them, was paid provisionally only");
}

#[test]
fn double_spend_covered_by_reserved_funds_must_be_paid() {
    let mut of = Contested::new(500);
    // The reserve has 300 left after setting aside the undisputed 100, so 301 does not fit.
    (of.draft.amount, of.draft.spent_total) = (301, 401);
    let [payer, _, second] = &of.people;
    let pay = builders::payment(second.author());
    let above = of.world.sign(&payer.keys, &of.draft, &pay);
    of.world.arrive(&above.bytes);
    assert_passes(&of.world.facts());
    (of.draft.amount, of.draft.spent_total) = (300, 400);
    let fits = of.world.sign(&payer.keys, &of.draft, &pay);
    of.world.arrive(&fits.bytes);
    assert_violates(
        &of.world.facts(),
        LossRule,
        "300, first of those that contradict, was never paid",
    );
    of.world.settle(&fits, payer, second, 300);
    assert_passes(&of.world.facts());
}

#[test]
fn double_spend_exceeding_reserved_funds_must_not_be_paid_yet() {
    let mut of = Contested::new(500);
    let [payer, _, second] = &of.people;
    // The reserve holds 400, but 100 of it is set aside for the undisputed payment.
    (of.draft.amount, of.draft.spent_total) = (400, 500);
    let pay = builders::payment(second.author());
    let made = of.world.sign(&payer.keys, &of.draft, &pay);
    of.world.deliver_and_settle(&made, payer, second, 400);
    assert_violates(&of.world.facts(), LossRule, "in which less was left");
}

/// Where the specification allows a choice, the audit passes whether or not the bank pays.
#[test]
fn audit_accepts_either_payment_outcome_where_specification_is_silent() {
    // The payee refused the undisputed payment of 100, so the bank may or may not keep that amount
    // set aside.
    for paid in [false, true] {
        let mut of = Contested::new(500);
        of.world.deliver_receipt(&of.people[1], &of.undisputed, 7, 0);
        of.world.arrive(&of.undisputed.bytes);
        of.world.answer(&of.undisputed, Some(21), 0, true);
        let [payer, _, second] = &of.people;
        (of.draft.amount, of.draft.spent_total) = (350, 450);
        let pay = builders::payment(second.author());
        let made = of.world.sign(&payer.keys, &of.draft, &pay);
        of.world.arrive(&made.bytes);
        if paid {
            of.world.settle(&made, payer, second, 350);
        }
        assert_passes(&of.world.facts());
    }
    // An entry follows the double spend but contradicts no header itself.
    for paid in [false, true] {
        let mut of = Contested::new(500);
        let [payer, first, _] = &of.people;
        let draft =
            Draft { sequence: 3, previous: [1; 32], amount: 50, spent_total: 850, ..of.draft };
        let made = of.world.sign(&payer.keys, &draft, &builders::payment(first.author()));
        of.world.arrive(&made.bytes);
        if paid {
            of.world.settle(&made, payer, first, 50);
        }
        assert_passes(&of.world.facts());
    }
    // An earlier entry cannot be decrypted yet, so the payment order is undefined.
    for paid in [false, true] {
        let mut of = Contested::new(500);
        let [payer, first, second] = &of.people;
        let (network, sealing) = (of.world.network, of.world.bank_sealing);
        (of.draft.amount, of.draft.spent_total) = (200, 300);
        let pay = builders::payment(first.author());
        let closed =
            builders::entry(&network, &payer.keys, &sealing, &of.draft, &pay, Some([3; 32]));
        of.world.note(&closed);
        of.world.arrive(&closed.bytes);
        let pay = builders::payment(second.author());
        let made = of.world.sign(&payer.keys, &of.draft, &pay);
        of.world.arrive(&made.bytes);
        if paid {
            of.world.settle(&made, payer, second, 200);
        }
        assert_passes(&of.world.facts());
    }
    // The grant restricts payees or categories, which the bank may or may not enforce.
    for paid in [false, true] {
        let mut world = World::new();
        let [mut payer, payee] = [11, 12].map(|number| world.person(number));
        world.grant(&payer, &Terms { policy: true, ..terms(1, 1_000, 0) });
        let made = world.pay(&mut payer, &payee, 100);
        world.arrive(&made.bytes);
        if paid {
            world.settle(&made, &payer, &payee, 100);
        }
        assert_passes(&world.facts());
    }
}

/// Reserved funds that were released when the payer closed its grant, before the double spend was
/// detected, are not available to payees.
#[test]
fn bank_may_release_reserved_funds_before_detecting_double_spend() {
    let (mut world, mut people, _) = settled_scenario();
    let [payer, first, _] = &mut people;
    world.facts.honest.remove(&payer.author());
    let mut draft = Draft { kind: 4, amount: 0, ..payer.next(1, 0) };
    let close = world.sign(&payer.keys, &draft, &[]);
    world.arrive(&close.bytes);
    let reserve = Account::Reserve { author: payer.author(), serial: 1 };
    world.post(None, &[(reserve, -850), (Account::Customer(payer.customer), 850)]);
    assert_passes(&world.facts());
    (draft.kind, draft.amount, draft.spent_total) = (1, 10, 160);
    let made = world.sign(&payer.keys, &draft, &builders::payment(first.author()));
    world.arrive(&made.bytes);
    world.answer(&made, Some(1), 0, false);
    world.freeze(payer);
    assert_passes(&world.facts());
}

/// Releasing reserved funds after the claim deadline does not reduce what was available when a
/// payment arrived.
#[test]
fn releasing_reserved_funds_does_not_excuse_unpaid_payment() {
    let mut of = Contested::new(500);
    let [payer, _, second] = &of.people;
    (of.draft.amount, of.draft.spent_total) = (300, 400);
    let fits = of.world.sign(&payer.keys, &of.draft, &builders::payment(second.author()));
    of.world.arrive(&fits.bytes);
    let reserve = Account::Reserve { author: payer.author(), serial: 1 };
    let customer = Account::Customer(payer.customer);
    of.end_of_claims();
    of.world.post(None, &[(reserve, -400), (customer, 400)]);
    assert_violates(
        &of.world.facts(),
        LossRule,
        "300, first of those that contradict, was never paid",
    );
}

/// Contradicting entries in an author's document log get it frozen, but its payments must still be
/// paid as usual.
#[test]
fn bank_must_pay_despite_payers_conflicting_non_payment_entries() {
    let (mut world, mut people) = three_customers();
    let [payer, first, _] = &mut people;
    world.facts.honest.remove(&payer.author());
    for body in [[1; 40], [2; 40]] {
        let draft = Draft { kind: 0x81, ..payer.next(1, 0) };
        let made = world.sign(&payer.keys, &draft, &body);
        world.arrive(&made.bytes);
    }
    world.freeze(payer);
    let made = world.pay(payer, first, 100);
    world.arrive(&made.bytes);
    assert_violates(&world.facts(), LossRule, "100, below them, was never paid");
    world.settle(&made, payer, first, 100);
    assert_passes(&world.facts());
}

/// A second double spend earlier in the log reduces the amount that is set aside as undisputed.
#[test]
fn only_payments_before_earliest_double_spend_get_priority() {
    let mut of = Contested::new(500);
    let [payer, first, second] = &of.people;
    // A payment of 60 conflicts with the first payment of 100, so nothing is set aside as
    // undisputed and 400 remains for both.
    let draft =
        Draft { sequence: 0, previous: [0; 32], amount: 60, spent_total: 60, ..of.draft.clone() };
    let other = of.world.sign(&payer.keys, &draft, &builders::payment(second.author()));
    of.world.deliver_and_settle(&of.undisputed, payer, first, 100);
    of.world.arrive(&other.bytes);
    assert_violates(
        &of.world.facts(),
        LossRule,
        "60, first of those that contradict, was never paid",
    );
    of.world.settle(&other, payer, second, 60);
    assert_passes(&of.world.facts());
    (of.draft.amount, of.draft.spent_total) = (240, 340);
    let made = of.world.sign(&payer.keys, &of.draft, &builders::payment(second.author()));
    of.world.arrive(&made.bytes);
    assert_violates(
        &of.world.facts(),
        LossRule,
        "240, first of those that contradict, was never paid",
    );
}

/// A double-spent payment that the bank's guarantee can cover must be paid, unless one of the
/// exclusions below applies.
#[test]
fn bank_must_compensate_eligible_double_spend_victim() {
    let waiting = |guarantee: u64, amount: u64| {
        let mut of = Contested::new(guarantee);
        of.settle_undisputed();
        let [payer, first, _] = &of.people;
        // Use up the payer's reserved funds with another payment, so that only the bank's guarantee
        // remains.
        (of.draft.amount, of.draft.spent_total) = (300, 400);
        let pay = builders::payment(first.author());
        let all = of.world.sign(&payer.keys, &of.draft, &pay);
        of.world.deliver_and_settle(&all, payer, first, 300);
        let third = of.world.person(14);
        (of.draft.amount, of.draft.spent_total) = (amount, 100 + amount);
        let pay = builders::payment(third.author());
        let made = of.world.sign(&of.people[0].keys, &of.draft, &pay);
        of.world.arrive(&made.bytes);
        (of, third, made)
    };
    let ended = |of: &mut Contested| {
        of.end_of_claims();
        of.draw();
    };
    let (mut of, _, _) = waiting(500, 250);
    ended(&mut of);
    assert_violates(&of.world.facts(), LossRule, "250 passed over");
    // No payout is due if the payment exceeds half of the bank's double-spend guarantee.
    let (mut of, _, _) = waiting(499, 250);
    ended(&mut of);
    assert_passes(&of.world.facts());
    // No payout is due if the payee refused, knew that the payer was frozen, or is related to the
    // payer.
    let (mut of, third, made) = waiting(500, 250);
    of.world.deliver_receipt(&third, &made, 7, 0);
    ended(&mut of);
    assert_passes(&of.world.facts());
    let (mut of, third, made) = waiting(500, 250);
    of.world.deliver_receipt(&third, &made, 0, 2);
    ended(&mut of);
    assert_passes(&of.world.facts());
    let (mut of, third, _) = waiting(500, 250);
    let link = [of.people[0].customer, third.customer];
    of.world.bank().links.push(link);
    ended(&mut of);
    assert_passes(&of.world.facts());
    // No payout is due if the payee accepted two contradicting payments.
    let (mut of, third, made) = waiting(500, 250);
    (of.draft.amount, of.draft.spent_total) = (251, 351);
    let pay = builders::payment(third.author());
    let other = of.world.sign(&of.people[0].keys, &of.draft, &pay);
    of.world.arrive(&other.bytes);
    of.world.deliver_receipt(&third, &made, 0, 0);
    of.world.deliver_receipt(&third, &other, 0, 0);
    ended(&mut of);
    assert_passes(&of.world.facts());
    // No payout is due if the pool that funds the bank's guarantees is empty.
    let (mut of, _, _) = waiting(500, 250);
    of.world.post(None, &[(Account::GuaranteePool, -5_000), (Account::LossExpense, 5_000)]);
    ended(&mut of);
    assert_passes(&of.world.facts());
}

#[test]
fn paying_double_spends_out_of_arrival_order_is_reported() {
    let mut of = Contested::new(500);
    of.settle_undisputed();
    // Rewrite the journal so that the bank pays the 500, although the 600 arrived first.
    let [payer, _, second] = &of.people;
    let (paid, waits) = (of.paid.id, of.waiting.id);
    let bank = of.world.bank();
    bank.transactions.retain(|it| it.entry != Some(paid));
    bank.answers.retain(|it| it.entry != paid && it.entry != waits);
    of.world.settle(&of.waiting, payer, second, 500);
    assert_violates(&of.world.facts(), LossRule, "600, first of those");
}

#[test]
fn paying_double_spend_victim_only_partly_is_reported() {
    let mut of = Contested::new(500);
    of.end_of_claims();
    of.draw();
    of.pay_waiting(300, 0);
    assert_violates(&of.world.facts(), LossRule, "paid 300 of 500, not whole");
}

#[test]
fn compensating_double_spend_victim_before_claim_deadline_is_reported() {
    let mut of = Contested::new(500);
    of.draw();
    of.pay_waiting(300, 200);
    assert_violates(&of.world.facts(), LossRule, "before the end of claims");
}

#[test]
fn double_spend_victims_must_be_shuffled_after_claim_deadline() {
    let mut of = Contested::new(500);
    of.draw();
    of.end_of_claims();
    of.pay_waiting(300, 200);
    assert_violates(&of.world.facts(), LossRule, "no randomness drawn");
    // Choosing the random payout order after the payout does not count either.
    of.draw();
    assert_violates(&of.world.facts(), LossRule, "no randomness drawn");
}

#[test]
fn leftover_reserved_funds_must_pay_double_spend_victim() {
    let mut of = Contested::new(500);
    let [payer, _, second] = &of.people;
    // The reserved funds do not cover 301 while the undisputed 100 is set aside. That 100 is never
    // claimed, so 400 remains at the deadline.
    (of.draft.amount, of.draft.spent_total) = (301, 401);
    let made = of.world.sign(&payer.keys, &of.draft, &builders::payment(second.author()));
    of.world.arrive(&made.bytes);
    of.end_of_claims();
    assert_passes(&of.world.facts());
    of.draw();
    assert_violates(&of.world.facts(), LossRule, "301 passed over");
}

#[test]
fn giving_one_victim_over_half_of_compensation_cap_is_reported() {
    let mut of = Contested::new(399);
    of.end_of_claims();
    of.draw();
    of.pay_waiting(300, 200);
    assert_violates(&of.world.facts(), LossRule, "one payee got 200 of a guarantee of 399");
}

#[test]
fn double_spend_compensation_exceeding_available_fund_is_reported() {
    let mut of = Contested::new(500);
    of.end_of_claims();
    of.draw();
    of.world.post(None, &[(Account::GuaranteePool, -4_801), (Account::LossExpense, 4_801)]);
    of.pay_waiting(300, 200);
    assert_violates(&of.world.facts(), LossRule, "200 open beyond reserves with 199 in the pool");
}

#[test]
fn compensating_double_spenders_own_account_or_accomplice_is_reported() {
    let mut of = Contested::new(500);
    let link = [of.people[2].customer, of.people[0].customer];
    of.end_of_claims();
    of.draw();
    of.pay_waiting(300, 200);
    of.world.bank().links.push(link);
    assert_violates(&of.world.facts(), LossRule, "belongs to the payer");

    let mut of = Contested::new(500);
    let [payer, _, second] = &of.people;
    (of.draft.amount, of.draft.spent_total) = (450, 550);
    let other = of.world.sign(&payer.keys, &of.draft, &builders::payment(second.author()));
    of.world.arrive(&other.bytes);
    for made in [&other, &of.waiting] {
        of.world.deliver_receipt(second, made, 0, 0);
    }
    of.end_of_claims();
    of.draw();
    assert_passes(&of.world.facts());
    of.pay_waiting(300, 200);
    assert_violates(&of.world.facts(), LossRule, "accepted what contradicts it");
}

#[test]
fn compensating_payee_when_nobody_double_spent_is_reported() {
    let (mut world, mut people) = three_customers();
    let [payer, first, _] = &mut people;
    let made = world.pay(payer, first, 100);
    world.arrive(&made.bytes);
    world.clock_s = CLAIM_UNTIL + 1;
    let moved = [
        (Account::DoubleSpendReceivable(payer.customer), -100),
        (Account::PendingIn(first.customer), 100),
    ];
    world.post(Some(made.id), &moved);
    world.answer(&made, Some(0), 100, true);
    assert_violates(&world.facts(), LossRule, "without a contradiction");
}

#[test]
fn rejecting_double_spent_payment_before_claim_deadline_is_reported() {
    let mut of = Contested::new(0);
    of.world.answer(&of.waiting, Some(16), 0, true);
    assert_violates(&of.world.facts(), LossRule, "outcome 16");
    of.world.bank().answers.pop();
    of.end_of_claims();
    of.draw();
    of.world.answer(&of.waiting, Some(16), 0, true);
    assert_passes(&of.world.facts());
}

#[test]
fn bank_rejecting_payment_for_false_reason_is_reported() {
    for outcome in [17, 18, 19, 20, 21, 22] {
        // Use a double spender's payment, so that the rejection does not also count as a loss
        // between honest parties.
        let mut of = Contested::new(500);
        of.world.answer(&of.waiting, Some(outcome), 0, true);
        assert_violates(&of.world.facts(), LossRule, &format!("outcome {outcome}, for which"));
    }
}

#[test]
fn releasing_reserved_funds_to_double_spender_is_reported() {
    let mut of = Contested::new(500);
    let payer = &of.people[0];
    let reserve = Account::Reserve { author: payer.author(), serial: 1 };
    of.world.post(None, &[(reserve, -50), (Account::Customer(payer.customer), 50)]);
    assert_violates(&of.world.facts(), LossRule, "released at 100, before the end of claims under");
}
