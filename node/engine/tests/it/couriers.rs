//! Tests that couriers (phones that carry other people's payments) deliver them to a gateway
//! despite double-spending payers, rate limits and more payments than fit in one message.

use crate::bank::{author, keys};
use crate::world::{Over, World};
use hundi_engine::ask;
use hundi_engine::{Answer, Command, Config};
use hundi_ledger::id::Hash;
use hundi_ledger::log::Log;
use hundi_ledger::record::checkpoint::{Outcome, marked};
use hundi_ledger::record::entry::{Class, Kind};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;

const CHEAT: u8 = 1;

/// Signs the next entry of the double spender's log: a grant request that spends nothing. Its body
/// is filled with `mark` and cannot be decrypted.
pub(crate) fn zero_spend_entry(world: &World, log: &mut Log, mark: u8) -> (Hash, Vec<u8>) {
    world.write(CHEAT, log, (Kind::GRANT_REQUEST, 1, 0), |_| vec![mark; 80])
}

/// Returns how many payments a relaying phone delivers to the bank in one connection. The payer
/// first makes `payments` honest payments, then signs `forks` conflicting entries that share the
/// next sequence number.
fn count_delivered(payments: usize, forks: u8, courier_knows_first: bool) -> usize {
    let mut world = World::new();
    let payer = world.add(CHEAT, 10_000);
    let payee = world.add(2, 0);
    let ids: Vec<Hash> = (0..payments).map(|_| world.pay_at_stall(payer, payee, 100)).collect();
    let mut log = Log::new(author(CHEAT), Class::Money);
    for id in &ids {
        let bytes = &world.devices[payer].store.items[&Key::entry(author(CHEAT), *id)];
        let Ok(Item::Entry(entry)) = Item::decode(&world.bank.id(), bytes) else { panic!() };
        assert!(log.append(entry.verify().unwrap().claim()));
    }
    let courier = world.add(3, 0);
    world.publish(courier, world.records(CHEAT, 10_000));
    if !courier_knows_first {
        world.meet(payee, courier, 60);
    }
    let forks: Vec<_> =
        (0..forks).map(|mark| zero_spend_entry(&world, &mut log.clone(), mark).1).collect();
    world.publish(courier, forks);
    world.meet(payee, courier, 60);
    let gateway = world.add_gateway();
    world.meet(courier, gateway, 60);
    let reported = world.reported_to_bank(gateway);
    ids.iter().filter(|id| reported.contains(id)).count()
}

/// The bank pays in full the payments made before a double spend. A relaying phone must therefore
/// keep them, however many conflicting entries fill its cache.
#[test]
fn relaying_phone_delivers_payments_made_before_double_spend() {
    for (payments, forks, first) in
        [(6, 0, true), (6, 2, false), (6, 2, true), (9, 100, false), (9, 100, true)]
    {
        let brought = count_delivered(payments, forks, first);
        assert_eq!(brought, payments, "before {forks} forks, known first: {first}");
    }
}

/// 150 customers pay one shop. A relaying phone then syncs once with the shop and once with the
/// bank's gateway.
#[test]
fn relaying_phone_delivers_all_payments_of_busy_shop() {
    let mut world = World::new();
    let stall = world.add(2, 0);
    for seed in 10..160 {
        let payer = world.add(seed, 1_000);
        world.pay_at_stall(payer, stall, 10);
    }
    let courier = world.add(3, 0);
    let gateway = world.add_gateway();
    world.meet(stall, courier, 60);
    world.meet(courier, gateway, 60);
    let receipts = world.devices[gateway].engine.replica().receipts().count();
    assert_eq!((receipts, world.reported_to_bank(gateway).len()), (150, 150));
}

/// A relay stays connected to a gateway, and neither authenticates, so the link is rate-limited.
/// The receipts that exceed the limit must still arrive later.
#[test]
fn rate_limited_link_eventually_delivers_all_receipts() {
    use hundi_ledger::id::{BankNumber, SealingKey};
    use hundi_ledger::record::receipt::{Receipt, STATEMENT_BYTES};
    let mut world = World::new();
    let relay = world.add_relay();
    let gateway = world.add_gateway();
    for seed in 10..25 {
        world.publish(relay, world.records(seed, 0));
        let receipt = |content: u8| {
            let record = Receipt {
                version: 1,
                signer: author(seed),
                signer_sealing: SealingKey([5; 32]),
                payer_bank: BankNumber(1),
                iv: Hash([content; 32]),
                wrapped_key: [content; 32],
                sealed: [content; STATEMENT_BYTES],
            };
            let signed =
                hundi_ledger::record::sign(&world.bank.id(), record, &keys(seed).signing).unwrap();
            Item::Receipt(signed.into_inner()).encode()
        };
        world.publish(relay, (0..100).map(receipt).collect());
    }
    let held = |world: &World, at: usize| world.devices[at].engine.status().cached;
    assert_eq!(held(&world, relay), 1_500);
    world.connect(relay, gateway, Over::Link);
    world.pass(600);
    assert_eq!(held(&world, gateway), 1_500);
}

/// A payment that conflicts with the bank's checkpoint is only cached, so the sync digest does not
/// cover it. It must still reach the gateway, whichever side starts the sync session.
#[test]
fn disputed_payment_reaches_gateway_even_if_sync_digests_match() {
    for gateway_opens in [false, true] {
        let mut world = World::new();
        let clone = world.add(CHEAT, 10_000);
        let payee = world.add(2, 0);
        let id = world.pay_at_stall(clone, payee, 1_000);
        let mut log = Log::new(author(CHEAT), Class::Money);
        let named =
            [0, 1, 2].map(|at| (at, zero_spend_entry(&world, &mut log, 9).0, Outcome::Settled));
        let checkpoint = world.bank.checkpoint(author(CHEAT), 1, Some((2, named[2].1)), &named);
        let courier = world.add(3, 0);
        let gateway = world.add_gateway();
        for at in [courier, gateway] {
            world.publish(at, world.records(CHEAT, 10_000));
            world.publish(at, vec![checkpoint.clone()]);
        }
        let ends = if gateway_opens { [gateway, courier] } else { [courier, gateway] };
        world.meet(ends[0], ends[1], 600);
        world.meet(payee, courier, 600);
        world.meet(ends[0], ends[1], 600);
        assert!(world.reported_to_bank(gateway).contains(&id), "gateway opens: {gateway_opens}");
    }
}

/// Makes `count` payments to `payee`, then publishes a bank checkpoint showing that the payer used
/// the same sequence numbers for other entries. Returns a gateway that lacks the payments, and the
/// payments' ids.
fn setup_disputed_payments(
    world: &mut World,
    payee: usize,
    seed: u8,
    count: usize,
) -> (usize, Vec<Hash>) {
    let payer = world.add(seed, 10_000);
    let ids: Vec<Hash> = (0..count).map(|_| world.pay_at_stall(payer, payee, 100)).collect();
    let last = Some((100, Hash([1; 32])));
    let checkpoint = world.bank.checkpoint_with(author(seed), 1, last, &[], |record| {
        record.salt = marked([7; 16], true);
    });
    let gateway = world.add_gateway();
    for at in [payee, gateway] {
        world.publish(at, world.records(seed, 10_000));
        world.publish(at, vec![checkpoint.clone()]);
    }
    (gateway, ids)
}

/// One short connection is enough for a payee to upload every payment that it received, even if the
/// payer is outside the range of author IDs that the payee replicates.
#[test]
fn payee_uploads_all_disputed_payments_in_one_connection() {
    for scope_bits in [0, 2] {
        let mut world = World::new();
        let payee = world.add_as(2, 0, Config { scope_bits, ..Config::default() });
        let replica = world.devices[payee].engine.replica();
        let is_outside = |seed: &u8| replica.is_outside(&author(*seed));
        let seed = (10..).find(|seed| scope_bits == 0 || is_outside(seed)).unwrap();
        let (gateway, ids) = setup_disputed_payments(&mut world, payee, seed, 5);
        world.meet(payee, gateway, 5);
        let reported = world.reported_to_bank(gateway);
        let brought = ids.iter().filter(|id| reported.contains(id)).count();
        assert_eq!(brought, ids.len(), "scope of {scope_bits} bits");
    }
}

/// A gateway starts a new sync session as soon as it sends a notification. Payments that the payee
/// pushed just before then arrive mid-session, and must not be dropped.
#[test]
fn payments_pushed_just_before_sync_session_are_accepted() {
    let mut world = World::new();
    let payee = world.add(2, 0);
    let (gateway, ids) = setup_disputed_payments(&mut world, payee, 10, 9);
    let link = world.connect(gateway, payee, Over::Link);
    let is_between_sessions = |world: &World| {
        let peers = world.devices[gateway].engine.peers();
        peers.iter().any(|peer| !peer.syncing && peer.in_sync.is_some())
    };
    while !is_between_sessions(&world) {
        assert!(world.deliver_one());
    }
    let items = vec![world.bank.certificate()];
    let answer = world.command(gateway, Command::Tell(ask::Tell { link, items }));
    assert!(matches!(answer, Answer::Tell(Some(_))));
    world.pass(5);
    let reported = world.reported_to_bank(gateway);
    assert_eq!(ids.iter().filter(|id| reported.contains(id)).count(), ids.len());
}

/// The relaying phone already holds a bank-signed timestamp (bulletin) from a week after the
/// payment.
#[test]
fn relaying_phone_delivers_week_old_payment() {
    let mut world = World::new();
    let payer = world.add(CHEAT, 10_000);
    let payee = world.add(2, 0);
    let id = world.pay_at_stall(payer, payee, 1_000);
    world.pass(7 * 24 * 3600);
    let courier = world.add(3, 0);
    world.publish(courier, world.records(CHEAT, 10_000));
    let now = world.now();
    world.publish(courier, vec![world.bank.bulletin(1, now)]);
    world.meet(payee, courier, 600);
    let gateway = world.add_gateway();
    world.meet(courier, gateway, 600);
    assert!(world.reported_to_bank(gateway).contains(&id));
}
