//! Tests of link authentication, sync session restarts, protocol violations, rate limits, and
//! direct links that carry only a payment and its receipt.

use crate::bank::author;
use crate::device::Leaves;
use crate::world::{Over, World, pair};
use hundi_engine::ask;
use hundi_engine::limits::{
    CERTIFIED_SCANS_PER_MINUTE, LINKS_MAX, MISBEHAVIOUR_MAX, SCAN_AUTHORS_MIN, STRANGER_ITEM_MS,
    STRANGER_ITEMS_MAX, STRANGER_SCANS_PER_MINUTE,
};
use hundi_engine::{Command, Config, Event, Input, LinkId, LinkKind};

/// Returns the engine input that reports a new incoming link. The test itself acts as the remote
/// peer.
fn link_up(link: LinkId) -> Input {
    Input::LinkUp { link, handshake_hash: [1; 32], initiator: false, kind: LinkKind::Mesh }
}

#[test]
fn wallets_authenticate_but_relays_stay_anonymous() {
    let mut world = World::new();
    let a = world.add(1, 0);
    let b = world.add(2, 0);
    let relay = world.add_relay();
    let silent = Config { prove_links: false, ..Config::default() };
    let shy = world.add_with(Some(3), silent, Default::default());
    let links = [b, relay, shy].map(|to| world.connect(a, to, Over::Link));
    world.run();
    let peers = world.devices[a].engine.peers();
    let authors: Vec<_> = peers.iter().map(|peer| (peer.link, peer.author)).collect();
    assert_eq!(authors, [(links[0], Some(author(2))), (links[1], None), (links[2], None)]);
    assert!(peers.iter().all(|peer| peer.in_sync.is_some() && !peer.syncing));
    let proved = Event::LinkProved { link: links[1], author: author(1) };
    assert!(world.devices[relay].events.contains(&proved));
}

#[test]
fn sync_converges_after_cut_at_any_frame() {
    for frames in 0..60 {
        let mut world = World::new();
        let a = world.add(1, 10_000);
        let b = world.add(2, 10_000);
        for (seed, device) in [(11, a), (12, b)] {
            world.publish(device, vec![world.grant(seed, 0, 0)]);
        }
        let link = world.connect(a, b, Over::Link);
        (0..frames).for_each(|_| {
            world.deliver_one();
        });
        world.cut(link);
        world.connect(b, a, Over::Link);
        world.run();
        world.pass(40);
        world.assert_converged();
        assert_eq!(world.devices[a].engine.status().authors, 4);
    }
}

#[test]
fn lost_gossip_is_repaired_by_later_sync() {
    let mut world = World::new();
    let a = world.add(1, 10_000);
    let b = world.add(2, 10_000);
    world.connect(a, b, Over::Gossip);
    world.run();
    world.assert_converged();
    // Simulate lost gossip: give the item to one side and discard its outputs.
    let bytes = world.grant(11, 0, 0);
    world.devices[b].handle(world.now_ms, Input::Gossip { handle: 77, bytes });
    world.devices[b].leaves.clear();
    assert_ne!(world.devices[a].engine.digest(), world.devices[b].engine.digest());
    world.pass(200);
    world.assert_converged();
}

#[test]
fn too_many_recent_protocol_violations_close_link() {
    let mut world = World::new();
    let device = world.add(1, 0);
    let link = LinkId(1_000);
    world.input(device, link_up(link));
    let malformed = [vec![], vec![99], vec![5, 7, 1], vec![16, 0], vec![18; 99], vec![1, 1]];
    for n in 1..MISBEHAVIOUR_MAX {
        let bytes = malformed[n as usize % malformed.len()].clone();
        world.input(device, Input::Message { link, bytes });
    }
    assert_eq!(world.devices[device].engine.peers().len(), 1);
    world.now_ms += 3_600_000;
    for n in 1..MISBEHAVIOUR_MAX {
        let bytes = malformed[n as usize % malformed.len()].clone();
        world.input(device, Input::Message { link, bytes });
    }
    assert_eq!(world.devices[device].engine.peers().len(), 1, "forgiven");
    world.input(device, Input::Message { link, bytes: vec![99] });
    assert!(world.devices[device].engine.peers().is_empty());
    let bytes = world.bank.certificate();
    world.input(device, Input::Message { link, bytes });
}

#[test]
fn link_count_is_capped() {
    let mut world = World::new();
    let device = world.add(1, 0);
    for n in 0..LINKS_MAX as u64 + 5 {
        world.input(device, link_up(LinkId(10_000 + n)));
    }
    assert_eq!(world.devices[device].engine.peers().len(), LINKS_MAX);
}

/// Opens an unauthenticated link to `device` for each of `numbers`. Each link sends only the bank's
/// certificate, which the device already holds.
fn connect_strangers(world: &mut World, device: usize, numbers: core::ops::Range<u64>) {
    for number in numbers {
        let link = LinkId(number);
        world.input(device, link_up(link));
        let item = [vec![hundi_ledger::sync::TAG_ITEM], world.bank.certificate()].concat();
        world.input(device, Input::Message { link, bytes: item });
    }
}

/// Unauthenticated peers fill every link slot and keep connecting. A payee still gets a slot,
/// authenticates and keeps it.
#[test]
fn connection_flood_does_not_lock_out_payee() {
    let mut world = World::new();
    let payer = world.add(1, 10_000);
    let payee = world.add(2, 0);
    let gateway = world.add_gateway();
    connect_strangers(&mut world, gateway, 1_000_000..1_000_000 + LINKS_MAX as u64);
    let link = world.connect(payee, gateway, Over::Link);
    // More unauthenticated peers connect before the payee has finished authenticating.
    connect_strangers(&mut world, gateway, 2_000_000..2_000_100);
    world.run();
    connect_strangers(&mut world, gateway, 3_000_000..3_000_000 + 2 * LINKS_MAX as u64);
    let id = world.pay_at_stall(payer, payee, 100);
    world.pass(60);
    assert!(world.reported_to_bank(gateway).contains(&id));
    let peers = world.devices[gateway].engine.peers();
    assert_eq!(peers.len(), LINKS_MAX);
    assert!(peers.iter().any(|peer| peer.link == link && peer.author == Some(author(2))));
}

#[test]
#[ignore = "long: exhausts a rate limit"]
fn entries_sent_to_unauthenticated_peer_are_rate_limited() {
    let mut world = World::new();
    let device = world.add(1, 0);
    let prover = world.add(2, 0);
    let stranger = world.add_relay();
    let mut items = Vec::new();
    let authors = STRANGER_ITEMS_MAX as usize / 40 + 20;
    for seed in 0..authors as u8 {
        let seed = seed + 50;
        items.extend([world.grant(seed, 0, 0), world.grant(seed, 1, 1_000)]);
        items.extend(crate::evidence::chain(&world, seed, 40, 1));
    }
    for part in items.chunks(500) {
        world.publish(device, part.to_vec());
    }
    let held = world.devices[device].engine.status().entries;
    assert!(held > STRANGER_ITEMS_MAX as usize);
    world.connect(device, stranger, Over::Link);
    world.connect(device, prover, Over::Link);
    world.run();
    let got = |world: &World, device: usize| world.devices[device].engine.status().entries;
    assert_eq!(got(&world, stranger), STRANGER_ITEMS_MAX as usize);
    // By now the device holds the bank's grant for the authenticated peer, so it sends that peer
    // the remaining entries without a rate limit.
    world.pass(40);
    assert_eq!(got(&world, prover), held);
    let earned = 40_000 / STRANGER_ITEM_MS as usize;
    assert!(got(&world, stranger) <= STRANGER_ITEMS_MAX as usize + earned);
    world.pass(600);
    assert_eq!(got(&world, stranger), held, "the rest in time");
}

/// Sends `openings` requests to start a sync session, each with a fingerprint that differs from the
/// device's. Returns how many of them start a session.
fn count_answered_openings(world: &mut World, device: usize, link: LinkId, openings: u64) -> u64 {
    let open = [&[1][..], &[9; 8]].concat();
    let answered = (0..openings).filter(|_| {
        world.input(device, Input::Message { link, bytes: open.clone() });
        world.devices[device].leaves.clear();
        world.devices[device].engine.peers()[0].syncing
    });
    answered.count() as u64
}

/// A peer's request to sync makes the device scan its stored records, which is costly, so such
/// requests must be rate-limited.
#[test]
#[ignore = "long: exhausts a rate limit"]
fn sync_requests_are_rate_limited_per_peer() {
    let mut world = World::new();
    let device = world.add(1, 0);
    world.publish(device, (50..250).map(|seed| world.grant(seed, 0, 0)).collect());
    let core = world.devices[device].engine.replica().core_len() as u64;
    // Compute how many sync requests the rate limit allows. Each response costs one unit per
    // author, per bank record and per set-reconciliation symbol (28 for authors, 8 for bank
    // records).
    let banks = world.devices[device].engine.replica().head_elements().count() as u64;
    let share = |scans| scans * SCAN_AUTHORS_MIN / (core + 28 + banks + 8);
    let about = |share: u64, count: u64| (share - 2..=share + 2).contains(&count);

    let link = LinkId(1_000);
    world.input(device, link_up(link));
    let strangers = share(STRANGER_SCANS_PER_MINUTE);
    let first = count_answered_openings(&mut world, device, link, 2_000);
    assert!(about(strangers, first), "{first} of about {strangers}");
    assert!(count_answered_openings(&mut world, device, link, 100) <= 2, "nothing is left");
    world.now_ms += 30_000;
    let later = count_answered_openings(&mut world, device, link, 2_000);
    assert!(about(strangers / 2, later), "{later} half a minute later");
    assert_eq!(world.devices[device].engine.peers().len(), 1, "it is nobody's fault");

    // A peer that authenticates with a bank-certified key gets a higher rate limit, but is still
    // limited.
    let prover = world.add(2, 0);
    let records: Vec<Vec<u8>> = world.devices[prover].store.items.values().cloned().collect();
    world.command(device, Command::Publish(ask::Publish { items: records }));
    let up = Input::LinkUp { link, handshake_hash: [1; 32], initiator: true, kind: LinkKind::Mesh };
    world.devices[prover].handle(world.now_ms, up);
    let leaves = std::mem::take(&mut world.devices[prover].leaves);
    let Some(Leaves::Frame { bytes, .. }) = leaves.into_iter().next() else { panic!("no proof") };
    world.input(device, Input::Message { link, bytes });
    assert_eq!(world.devices[device].engine.peers()[0].author, Some(author(2)));
    world.now_ms += 120_000;
    let core = world.devices[device].engine.replica().core_len() as u64;
    let certified = CERTIFIED_SCANS_PER_MINUTE * SCAN_AUTHORS_MIN / (core + 28 + banks + 8);
    let count = count_answered_openings(&mut world, device, link, certified + 1_000);
    assert!(about(certified, count), "{count} of about {certified}");
}

/// Creates a payer that has signed one payment, and a payee that is not connected to it. Also
/// returns the payment's id and the encoded message (offer) that would deliver it.
fn unsent_payment() -> (World, [usize; 2], hundi_ledger::id::Hash, Vec<u8>) {
    let mut world = World::new();
    let payer = world.add(1, 10_000);
    let payee = world.add(2, 0);
    let request = world.request(payee, 1_000);
    let id = world.pay(payer, &request);
    let device = &world.devices[payer];
    let offer = device.engine.offer_of(&id, &device.store).unwrap();
    (world, [payer, payee], id, offer)
}

#[test]
fn direct_payment_link_carries_only_payment_and_receipt() {
    let (mut world, [payer, payee], id, offer) = unsent_payment();
    let link = world.connect(payer, payee, Over::Payment);
    assert_eq!(world.frames_in_flight(), 0, "nobody says anything by itself");
    world.input(payee, Input::Message { link, bytes: offer.clone() });
    world.acknowledge(payee);
    assert_eq!(world.frames_in_flight(), 1, "the receipt, once it is durable");
    world.run();
    for device in [payer, payee] {
        assert_eq!(world.word(device, &id), "received");
    }
    let device = &world.devices[payer];
    assert_eq!(device.engine.offer_of(&id, &device.store), None, "it is answered");
    // If the payer sends the payment again, as it would after losing the reply, the payee resends
    // the receipt.
    let link = world.connect(payer, payee, Over::Payment);
    world.input(payee, Input::Message { link, bytes: offer });
    assert_eq!(world.frames_in_flight(), 1);
    // Neither new records nor timers cause traffic on a link that was opened only for a payment.
    world.run();
    world.publish(payer, vec![world.grant(11, 0, 0)]);
    world.pass(200);
    let engine = &world.devices[payee].engine;
    assert_eq!(engine.replica().authors().len(), 2, "nothing but the payment has come");
}

#[test]
fn unexpected_messages_close_payment_link() {
    let (mut world, [payer, payee], ..) = unsent_payment();
    let link = world.connect(payer, payee, Over::Payment);
    let certificate = [vec![hundi_ledger::sync::TAG_ITEM], world.bank.certificate()].concat();
    let prove = [vec![18], vec![0; 200]].concat();
    for bytes in
        [certificate, prove, vec![1, 1]].into_iter().cycle().take(MISBEHAVIOUR_MAX as usize)
    {
        assert_eq!(world.devices[payee].engine.peers().len(), 1);
        world.input(payee, Input::Message { link, bytes });
    }
    assert!(world.devices[payee].engine.peers().is_empty());
}

/// The code that embeds the engine calls `awaits_payment` to decide how long a payee keeps
/// advertising itself to the payer.
#[test]
fn request_awaits_payment_until_paid_or_expired() {
    let (mut world, payer, payee) = pair(Over::Link);
    let request = world.request(payee, 1_000);
    let awaits = |world: &World, of: usize, now| {
        world.devices[of].engine.awaits_payment(&request.request, now)
    };
    assert!(awaits(&world, payee, request.expires));
    assert!(!awaits(&world, payee, request.expires + 1), "expired");
    assert!(!awaits(&world, payer, request.expires), "somebody else's");
    world.pay(payer, &request);
    world.run();
    assert!(!awaits(&world, payee, request.expires), "accepted");
}

/// Two peers can have equal sync digests while one lacks a receipt, because the digest omits
/// receipts. `awaits_answer` signals that the payer should connect anyway.
#[test]
fn payer_fetches_lost_receipt_even_if_sync_digests_match() {
    let (mut world, payer, payee) = pair(Over::Link);
    let awaits = |world: &World, of: usize| world.devices[of].engine.awaits_answer().is_some();
    assert!(!awaits(&world, payer));
    let request = world.request(payee, 1_000);
    let id = world.pay(payer, &request);
    assert!(awaits(&world, payer));
    // Deliver the payment, then cut the link before the receipt arrives.
    while world.devices[payee].engine.payment(&id, &world.devices[payee].store).is_none() {
        assert!(world.deliver_one());
    }
    world.cut_all();
    world.run();
    let [one, other] = [payer, payee].map(|of| world.devices[of].engine.digest());
    assert_eq!(one, other, "both hold the same");
    assert!(awaits(&world, payer) && !awaits(&world, payee));
    world.connect(payer, payee, Over::Link);
    world.run();
    assert!(!awaits(&world, payer));
    assert_eq!(world.word(payer, &id), "received");
}
