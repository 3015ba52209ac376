//! Recovery of wallets that deleted undecided entries during a long outage.

use crate::released::OldBooks;
use crate::renewal::ask;
use crate::world::*;
use hundi_journal::input::{Input, OperationKind};
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;

/// Sets up a payer that made ten payments of 5, of which only the fourth arrived. At `back`, it
/// gets grants 2 and 3, and asks for another.
fn returned(back: u64) -> (World, Wallet, Log, Vec<Made>) {
    let (mut world, payer, mut log, shop) = market(100);
    let made: Vec<Made> = (0..10).map(|_| log.pay(&payer, &shop, 5)).collect();
    world.submit_one(&made[3].item);
    world.fund(customer(1), 1_000);
    world.tick_at(back);
    (0..2).for_each(|_| _ = world.grant(&payer, 100, 0));
    world.submit_one(&ask(&mut log, &payer, 3, 0).item);
    (world, payer, log, made)
}

/// The first undecided sequence number, in the bank's state and in its checkpoint.
fn positions(world: &World, payer: &Wallet) -> (u32, u32) {
    world.check();
    let own = world.bank.authors()[&payer.key()].undecided_from();
    (own, world.checkpoint(payer).unwrap().undecided_from())
}

#[test]
fn stuck_wallet_regains_its_allowance_and_skipped_payments_still_settle() {
    let (mut world, payer, _, made) = returned(CLAIM_UNTIL + 8 * DAY);
    assert_eq!(positions(&world, &payer), (11, 0));
    assert_eq!(world.balance_reserve(&payer, 2), 100, "the gap may have spent this grant");
    let serial = world.grant(&payer, 100, 0);
    let grant = &world.bank.grant(&payer.key(), serial).unwrap().grant;
    let unsettled = world.checkpoint(&payer).unwrap().unsettled_before(11);
    assert_eq!((grant.first_sequence, u32::from(grant.unsettled_max) - unsettled), (0, 10));
    assert_eq!(grant.offline_cap(unsettled), amount(100));
    crate::released::keep(&world);

    world.submit(&made.iter().map(|it| &it.item[..]).collect::<Vec<_>>());
    assert_eq!((world.held(2), positions(&world, &payer)), (50, (11, 11)));
    assert_eq!(world.balance_reserve(&payer, 2), 0);
}

#[test]
fn frontier_passes_the_gap_when_the_carry_window_runs_out() {
    let (mut world, payer, mut log, _) = returned(CLAIM_UNTIL + 8 * DAY);
    let later: Vec<Made> =
        (11..55).map(|_| log.write(&payer, Kind::APPROVAL, 0, None, None, None)).collect();
    world.submit(&later[..43].iter().map(|it| &it.item[..]).collect::<Vec<_>>());
    assert_eq!(positions(&world, &payer), (54, 0));
    world.submit_one(&later[43].item);
    assert_eq!(positions(&world, &payer), (55, 55));
}

#[test]
fn recent_gap_is_not_skipped() {
    let (world, payer, ..) = returned(CLAIM_UNTIL + DAY);
    assert_eq!(positions(&world, &payer), (0, 0));
}

#[test]
fn upgrade_skips_existing_gaps() {
    let (mut world, payer) =
        (OldBooks::read("format-7-gap").open(), Wallet::new(BANK, customer(1), 1));
    assert_eq!(world.bank.authors()[&payer.key()].undecided_from(), 0);
    world.handle(Input::Upgrade).unwrap();
    assert_eq!(positions(&world, &payer), (11, 0));
}

#[test]
fn skipped_entry_beside_a_due_return_replays_to_the_same_state() {
    let (mut world, _, _, made) = returned(CLAIM_UNTIL + 8 * DAY);
    let shop = Wallet::new(BANK, customer(2), 2);
    world.operate(OperationKind::Withdraw(customer(2)), 5).unwrap();
    world.submit_one(&receipt(&shop, &made[3], RefusedDeclined, 0));
    world.submit_one(&receipt(&shop, &made[0], RefusedDeclined, 0));
    world.submit_one(&made[0].item);
    assert!(world.bank.entry(&made[3].id).unwrap().return_due);
    world.check();
}
