//! Tests of shop cover on the device: which sales it guarantees, and how it claims them.

use crate::bank::{START, amount, author, sealing};
use crate::renewal::{PHONE, renewal_world};
use crate::world::{Over, World};
use hundi_engine::Control;
use hundi_engine::cover::{CoverView, GuaranteeStatus};
use hundi_ledger::cover::{CLAIMS_PER_REQUEST_MAX, ClaimError, Cover, CoverTerms};
use hundi_ledger::id::Hash;
use hundi_ledger::limits::HALF_SECONDS;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedLimit};
use hundi_ledger::replica::{Key, Shelf};
use hundi_people::rupees;

/// The shop's key seed.
const SHOP: u8 = 2;

/// Signs a cover of 2,000, with 500 per payer, for the device with the key seed `seed`.
fn signed_cover(world: &World, seed: u8, change: impl FnOnce(&mut Cover)) -> Vec<u8> {
    let mut cover = Cover::new(author(seed), rupees(), CoverTerms::new(amount(2_000), None, START));
    change(&mut cover);
    world.bank.cover(cover)
}

fn give(world: &mut World, shop: usize, record: Vec<u8>) {
    world.control(shop, Control::Cover { record, answers: Vec::new() });
}

fn covered_shop(change: impl FnOnce(&mut Cover)) -> (World, usize) {
    let mut world = World::new();
    let (shop, record) = (world.add(SHOP, 0), signed_cover(&world, SHOP, change));
    give(&mut world, shop, record);
    (world, shop)
}

fn view(world: &World, shop: usize) -> CoverView {
    world.devices[shop].engine.cover(world.now())
}

fn status(world: &World, shop: usize, id: &Hash) -> Option<GuaranteeStatus> {
    Some(world.devices[shop].engine.guarantee(id)?.status)
}

/// Has a new customer pay the shop.
fn sell(world: &mut World, shop: usize, seed: u8, minor: u64) -> Hash {
    let payer = world.add(seed, 10_000);
    world.pay_at_stall(payer, shop, minor)
}

fn next_claims(world: &World, shop: usize) -> Vec<Hash> {
    let claims = world.devices[shop].engine.cover_exchange().claims;
    claims.iter().map(|it| Item::decode(&world.bank.id(), &it.entry).unwrap().id()).collect()
}

#[test]
fn truncated_forged_foreign_and_older_covers_are_ignored() {
    let (mut world, shop) = covered_shop(|it| it.number = 5);
    let raise =
        |number| move |it: &mut Cover| (it.number, it.terms.per_payer) = (number, amount(900));
    let raised = signed_cover(&world, SHOP, raise(6));
    let mut forged = raised.clone();
    forged[60] ^= 1;
    let others = [signed_cover(&world, 3, raise(6)), signed_cover(&world, SHOP, raise(4))];
    for record in
        [Vec::new(), raised[..raised.len() - 1].to_vec(), forged].into_iter().chain(others)
    {
        give(&mut world, shop, record);
        assert_eq!(view(&world, shop).room, amount(500));
    }
    give(&mut world, shop, raised);
    world.crash(shop);
    assert_eq!(view(&world, shop).room, amount(900));
}

#[test]
fn sale_is_guaranteed_only_while_the_bank_takes_another_claim() {
    let (mut world, shop) = covered_shop(|it| it.claims_left = 1);
    let [first, second] = [3, 4].map(|seed| sell(&mut world, shop, seed, 10));
    assert_eq!(status(&world, shop, &first), Some(GuaranteeStatus::Open));
    assert_eq!(status(&world, shop, &second), None);
    world.decide(shop, 3, first, Outcome::Settled);
    assert!(view(&world, shop).is_active);
}

#[test]
fn banks_time_ends_cover_although_the_shops_clock_is_behind() {
    let (mut world, shop) = covered_shop(|_| ());
    assert!(view(&world, shop).is_active);
    world.publish(shop, vec![world.bank.bulletin(2, START + CoverTerms::ACCEPT_SECONDS + 1)]);
    assert!(!view(&world, shop).is_active);
}

#[test]
fn postponed_claims_do_not_block_the_others() {
    let (mut world, shop) = covered_shop(|_| ());
    for seed in (10..).take(CLAIMS_PER_REQUEST_MAX + 1) {
        let id = sell(&mut world, shop, seed, 10);
        world.decide(shop, seed, id, Outcome::Contested);
    }
    world.crash(shop);
    let record = signed_cover(&world, SHOP, |_| ());
    let answer = |world: &mut World, ids: &[Hash], answer| {
        let answers = ids.iter().map(|id| (*id, answer)).collect();
        world.control(shop, Control::Cover { record: record.clone(), answers });
    };
    let postponed = next_claims(&world, shop);
    assert_eq!(postponed.len(), CLAIMS_PER_REQUEST_MAX);
    answer(&mut world, &postponed, Err(ClaimError::Later));
    let last = next_claims(&world, shop)[0];
    assert!(!postponed.contains(&last));
    answer(&mut world, &[last], Ok(()));
    assert_eq!(status(&world, shop, &last), Some(GuaranteeStatus::Paid));
    assert_eq!(next_claims(&world, shop), postponed);
}

#[test]
fn parts_are_guaranteed_together_or_not_at_all() {
    for (per_payer, expected) in [(799, None), (800, Some(GuaranteeStatus::Open))] {
        let mut world = renewal_world();
        let record = signed_cover(&world, SHOP, |it| it.terms.per_payer = amount(per_payer));
        give(&mut world, 1, record);
        world.connect(0, 1, Over::Link);
        let id = world.paid(0, 1, 800);
        let parts = world.view(1, &id).parts;
        assert_eq!(Vec::from_iter(parts.iter().map(|it| status(&world, 1, it))), [expected; 2]);
    }
}

#[test]
fn payee_refuses_parts_that_together_exceed_the_maximum_payment() {
    for (cap, verdict) in [(699, RefusedLimit), (700, Accepted)] {
        let mut world = World::new();
        let (phone, shop) = (world.add(PHONE, 0), world.add(SHOP, 0));
        // The payer's copies of its grants have no maximum, like a wallet that ignores it.
        for (device, caps) in [(phone, [500, 700]), (shop, [500, cap])] {
            let grants =
                [(1, 500), (2, 700)].into_iter().zip(caps).map(|((serial, limit), cap)| {
                    let mut grant = world.bank.grant(author(PHONE), sealing(PHONE), serial, limit);
                    (grant.cap, grant.expiry) = (amount(cap), START + HALF_SECONDS);
                    world.bank.granted(grant)
                });
            let records = grants.chain([world.grant(PHONE, 0, 0)]).rev().collect();
            world.publish(device, records);
        }
        let id = world.paid(phone, shop, 800);
        let (parts, store) = (world.view(phone, &id).parts, &world.devices[phone].store);
        let entries = parts.iter().map(|id| store.item(&Key::entry(author(PHONE), *id)).unwrap());
        world.publish(shop, entries.collect());
        let verdicts = parts.iter().map(|it| world.view(shop, it).verdict);
        assert_eq!(Vec::from_iter(verdicts), [Some(verdict); 2]);
    }
}
