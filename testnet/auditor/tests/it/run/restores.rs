//! Tests that a restore excuses only what it has lost.

use super::builders::{self, CheckpointFields, SignedEntry};
use super::world::{CLAIM_UNTIL, Person, World, three_customers};
use super::{assert_passes, assert_violates, violated_invariants};
use hundi_auditor::facts::{Account, Answer, ItemNumber, ReservePayOut, Restore};
use hundi_auditor::run::Invariant::{BankRecords, ExactlyOnce};

/// Returns two checkpoints with one number. A replaced journal has signed the second.
fn conflicting_checkpoints() -> (World, [ItemNumber; 2]) {
    let (mut world, [payer, ..]) = three_customers();
    let items = [&[][..], &[(1, 0, 0)]].map(|live| {
        let said = CheckpointFields { number: 1, frontier: None, live, names: &[] };
        let item = builders::checkpoint(&world.network, &world.online, payer.author(), &said);
        world.facts.items.note(&item)
    });
    let step = world.tick();
    world.bank().restores.push(Restore { step, answers: Vec::new(), signed: vec![items[1]] });
    (world, items)
}

#[test]
fn rebuild_may_republish_a_version_that_the_journal_has_used() {
    let (mut world, [own, lost]) = conflicting_checkpoints();
    world.bank().signed.extend([own, lost]);
    world.bank().republished.insert(lost);
    assert_passes(&world.facts());
}

#[test]
fn reusing_the_version_of_a_republished_record_is_reported() {
    let (mut world, [own, lost]) = conflicting_checkpoints();
    world.bank().signed.extend([lost, own]);
    world.bank().republished.insert(lost);
    assert_violates(&world.facts(), BankRecords, "two contents of one version");
}

#[test]
fn conflict_within_a_journal_that_was_put_back_is_reported() {
    let (mut world, items) = conflicting_checkpoints();
    world.bank().signed.extend(items);
    assert_violates(&world.facts(), BankRecords, "two contents of one version");
}

/// Returns a sale of 100 that a restore has lost, after staff have paid out `paid_out` for it.
fn paid_out_sale(paid_out: i64) -> (World, [Person; 2], SignedEntry) {
    let (mut world, [mut payer, shop, _]) = three_customers();
    let (sale, author) = (world.pay(&mut payer, &shop, 100), payer.author());
    let settled =
        Answer { entry: sale.id, clock_s: 100, outcome: Some(0), amount: 100, last: true };
    let step = world.tick();
    world.bank().restores.push(Restore { step, answers: vec![settled], signed: Vec::new() });
    world.clock_s = CLAIM_UNTIL + 1;
    let (reserve, customer) = (Account::Reserve { author, serial: 1 }, shop.customer);
    world.post(None, &[(reserve, -paid_out), (Account::Customer(customer), paid_out)]);
    let (amount, step) = (paid_out.unsigned_abs(), world.tick());
    world.bank().reserve_pay_outs.push(ReservePayOut { author, serial: 1, customer, amount, step });
    world.arrive(&sale.bytes);
    (world, [payer, shop], sale)
}

#[test]
fn lost_sale_settles_with_no_more_than_staff_paid_out() {
    for (paid_out, given_back) in [(100, 100), (60, 60), (60, 100)] {
        let (mut world, [payer, shop], sale) = paid_out_sale(paid_out);
        let reserve = Account::Reserve { author: payer.author(), serial: 1 };
        let shop = Account::Customer(shop.customer);
        world.post(Some(sale.id), &[(reserve, given_back - 100), (shop, -given_back), (shop, 100)]);
        world.answer(&sale, Some(0), 100, true);
        if given_back <= paid_out {
            assert_passes(&world.facts());
        } else {
            assert!(violated_invariants(&world.facts()).contains(&ExactlyOnce));
        }
    }
}
