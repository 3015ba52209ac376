//! End-to-end scenarios in which simulated radios advertise, scan, connect and pay, in virtual
//! time.

use hundi_transports::ble::advertisement;
use hundi_transports::ble::hint::{self, Session};
use hundi_transports::ble::radio::{Config, ConnectionId, Input, Output};
use hundi_transports::channel::LinkKey;
use hundi_transports::link::{CloseReason, LinkEvent, LinkId};
use proptest::prelude::*;

use crate::ble_simulator::{BleSimulator, RadioConditions};

/// Creates one powered device per element of `held`, which determines its data digest.
fn village(held: &[u8], air: RadioConditions) -> BleSimulator {
    let mut simulator = BleSimulator::new(7, air);
    for held in held {
        let at = simulator.add(Config::new(b"village"));
        simulator.handle(at, Input::Hold([*held; 32]));
        simulator.handle(at, Input::Powered(true));
    }
    simulator
}

/// Runs the simulation until `until_ms` and returns the events of device `at`.
fn history(simulator: &mut BleSimulator, at: usize, until_ms: u64) -> Vec<Output> {
    let mut seen = Vec::new();
    loop {
        while let Some(event) = simulator.next_event(at) {
            seen.push(event);
        }
        match simulator.due().filter(|due| *due <= until_ms) {
            Some(due) => simulator.advance(due),
            None => {
                simulator.advance(until_ms);
                return seen;
            }
        }
    }
}

fn ups(seen: &[Output]) -> Vec<LinkId> {
    let up = |event: &Output| match event {
        Output::Link(LinkEvent::Up(info)) => Some(info.link),
        _ => None,
    };
    seen.iter().filter_map(up).collect()
}

fn downs(seen: &[Output]) -> Vec<CloseReason> {
    let down = |event: &Output| match event {
        Output::Link(LinkEvent::Down { reason, .. }) => Some(*reason),
        _ => None,
    };
    seen.iter().filter_map(down).collect()
}

fn invite() -> (Session, LinkKey) {
    let key = LinkKey::from_bytes([77; 32]);
    (Session { uuid: [5; 16], key: key.public(), psm: None }, key)
}

#[test]
fn out_of_sync_nodes_connect_periodically() {
    let mut simulator = village(&[1, 2], RadioConditions::default());
    let seen = history(&mut simulator, 0, 30_000);
    assert_eq!((ups(&seen).len(), simulator.connections_made), (1, 1));
    // The link closed gracefully after ten idle seconds, and is not reopened immediately.
    assert!(matches!(downs(&seen)[..], [CloseReason::ClosedHere | CloseReason::ClosedThere]));
    history(&mut simulator, 0, 55_000);
    assert_eq!(simulator.connections_made, 1);
    let seen = history(&mut simulator, 0, 150_000);
    assert!(!ups(&seen).is_empty(), "they differ still, and meet again");
}

#[test]
fn nodes_in_sync_never_connect() {
    let mut simulator = village(&[9, 9, 9], RadioConditions::default());
    simulator.advance(1_000_000);
    assert_eq!(simulator.connections_made, 0);
}

#[test]
fn payer_awaiting_receipt_contacts_already_synced_neighbours() {
    let mut simulator = village(&[9, 9, 9], RadioConditions::default());
    simulator.handle(0, Input::Await(Some(1)));
    let seen = history(&mut simulator, 0, 300_000);
    assert_eq!((ups(&seen).len(), simulator.connections_made), (2, 2));
    simulator.handle(0, Input::Await(None));
    simulator.advance(3_000_000);
    assert_eq!(simulator.connections_made, 2);
}

#[test]
fn each_new_payment_asks_peer_for_receipt_once() {
    let mut simulator = village(&[8, 9], RadioConditions::default());
    history(&mut simulator, 0, 60_000);
    let made = simulator.connections_made;
    assert!(made > 0, "they differed");
    simulator.handle(1, Input::Hold([8; 32]));
    simulator.advance(200_000);
    assert_eq!(simulator.connections_made, made, "in sync");
    for (newest, until_ms) in [(1, 300_000), (2, 400_000)] {
        simulator.handle(0, Input::Await(Some(newest)));
        simulator.advance(until_ms);
    }
    assert_eq!(simulator.connections_made, made + 2, "for each payment once");
    simulator.handle(0, Input::Await(Some(1)));
    simulator.advance(500_000);
    assert_eq!(simulator.connections_made, made + 2, "asked for that one already");
}

#[test]
fn payer_reconnects_to_mesh_peer_afterwards_to_fetch_receipt() {
    let mut simulator = village(&[8, 9], RadioConditions::default());
    let seen = history(&mut simulator, 0, 5_000);
    assert_eq!((ups(&seen).len(), downs(&seen).len()), (1, 0), "they are at it");
    simulator.handle(0, Input::Await(Some(1)));
    let (session, _) = invite();
    simulator.handle(0, Input::Pay { session, first: vec![1; 900], until_ms: 20_000 });
    simulator.handle(1, Input::Hold([8; 32]));
    simulator.advance(20_000);
    let made = simulator.connections_made;
    let seen = history(&mut simulator, 0, 120_000);
    assert_eq!(
        (ups(&seen).len(), simulator.connections_made),
        (1, made + 1),
        "asked when it has time"
    );
}

#[test]
fn nodes_found_in_sync_after_connecting_skip_handshake() {
    let mut simulator = BleSimulator::new(7, RadioConditions::default());
    for _ in 0..2 {
        let at = simulator.add(Config { service_data: false, ..Config::new(b"village") });
        simulator.handle(at, Input::Powered(true));
        simulator.handle(at, Input::Hold([9; 32]));
    }
    let seen = history(&mut simulator, 0, 100_000);
    assert_eq!(seen, []);
    assert!((1..=4).contains(&simulator.connections_made), "{}", simulator.connections_made);
}

#[test]
fn payer_finds_payee_by_uuid_in_payment_request() {
    let mut simulator = village(&[1, 1], RadioConditions::default());
    let (session, key) = invite();
    simulator.handle(0, Input::Invite(Some((session, key))));
    let offer = vec![16; 1_496];
    let session = hint::decode(&session.encode()).unwrap();
    simulator.handle(1, Input::Pay { session, first: offer.clone(), until_ms: 30_000 });
    assert!(simulator.is_scanning(1));
    let seen = history(&mut simulator, 0, 350);
    let [Output::Session { .. }, Output::Link(LinkEvent::Up(info)), Output::First { link, bytes }] =
        &seen[..]
    else {
        panic!("{seen:?}");
    };
    assert_eq!((*link, bytes), (info.link, &offer));
    simulator.send(0, info.link, &[17; 243]).unwrap();
    let seen = history(&mut simulator, 1, 450);
    let [Output::Session { .. }, Output::Link(LinkEvent::Up(_)), answer, end] = &seen[..] else {
        panic!("{seen:?}");
    };
    assert!(
        matches!(answer, Output::Link(LinkEvent::Message { bytes, .. }) if *bytes == [17; 243])
    );
    assert!(matches!(end, Output::Link(LinkEvent::Down { reason: CloseReason::ClosedHere, .. })));
    let seen = history(&mut simulator, 1, 60_000);
    assert!(downs(&seen).is_empty());
    assert!(!seen.contains(&Output::NoAnswer));
}

/// A platform may hide a connected device's advertisements, and any mesh peer may be the payee.
#[test]
fn payer_finds_payee_despite_existing_mesh_link() {
    for (payee, payer) in [(0, 1), (1, 0)] {
        let mut simulator = village(&[1, 2], RadioConditions::default());
        assert_eq!(ups(&history(&mut simulator, payer, 2_000)).len(), 1, "they differ");
        let (session, key) = invite();
        simulator.handle(payee, Input::Invite(Some((session, key))));
        simulator.handle(payer, Input::Pay { session, first: vec![16; 900], until_ms: 7_000 });
        assert_eq!(simulator.advertised(payer), None, "nobody comes between");
        let seen = history(&mut simulator, payee, 7_000);
        let found = |event: &Output| matches!(event, Output::First { .. });
        assert_eq!(seen.iter().filter(|event| found(event)).count(), 1, "{seen:?}");
        simulator.handle(payer, Input::Time);
        assert!(simulator.advertised(payer).is_some(), "it takes part again");
    }
}

#[test]
fn payment_to_absent_payee_times_out() {
    let mut simulator = village(&[1, 1], RadioConditions::default());
    let (session, _) = invite();
    simulator.handle(1, Input::Pay { session, first: vec![16; 300], until_ms: 20_000 });
    assert_eq!(history(&mut simulator, 1, 19_000), []);
    assert_eq!(history(&mut simulator, 1, 21_000), [Output::NoAnswer]);
    assert_eq!(simulator.connections_made, 0);
}

/// An impostor can copy the session UUID from the QR code, but lacks the payee's private key.
#[test]
fn impostor_without_payee_key_cannot_read_payment() {
    let mut simulator = village(&[1, 1], RadioConditions::default());
    let (session, _) = invite();
    let other = LinkKey::from_bytes([78; 32]);
    simulator.handle(0, Input::Invite(Some((Session { key: other.public(), ..session }, other))));
    simulator.handle(1, Input::Pay { session, first: vec![16; 300], until_ms: 5_000 });
    let thief = history(&mut simulator, 0, 6_000);
    assert!(!thief.iter().any(|event| matches!(event, Output::First { .. })), "{thief:?}");
    assert!(ups(&thief).is_empty());
    assert!(history(&mut simulator, 1, 6_000).contains(&Output::NoAnswer));
}

#[test]
fn several_centrals_share_one_peripheral() {
    let air = RadioConditions { lost_per_mille: 20, jitter_ms: 10, ..RadioConditions::default() };
    let mut simulator = BleSimulator::new(3, air);
    for _ in 0..4 {
        simulator.add(Config::new(b"village"));
    }
    for central in 1..4 {
        simulator.connect(central, 0);
    }
    let at_hub = ups(&history(&mut simulator, 0, 8_000));
    assert_eq!(at_hub.len(), 3);
    let links: Vec<LinkId> =
        (1..4).map(|central| ups(&history(&mut simulator, central, 8_000))[0]).collect();
    for (central, link) in (1..4).zip(&links) {
        simulator.send(central, *link, &vec![central as u8; 3_000]).unwrap();
    }
    let seen = history(&mut simulator, 0, 9_900);
    let mut answers = 0;
    for event in seen {
        if let Output::Link(LinkEvent::Message { link, bytes }) = event {
            // Every central receives the fragments of all the responses.
            simulator.send(0, link, &bytes).unwrap();
            answers += 1;
        }
    }
    assert_eq!(answers, 3);
    for central in 1..4 {
        let seen = history(&mut simulator, central, 12_000);
        let messages: Vec<&Vec<u8>> = seen
            .iter()
            .filter_map(|event| match event {
                Output::Link(LinkEvent::Message { bytes, .. }) => Some(bytes),
                _ => None,
            })
            .collect();
        assert_eq!(messages, [&vec![central as u8; 3_000]]);
    }
}

#[test]
fn bluetooth_address_rotates_periodically_and_for_each_payment_request() {
    let mut simulator = village(&[1], RadioConditions::default());
    let mut known = Vec::new();
    for now_ms in (3_000..6_000_000).step_by(10_000) {
        simulator.advance(now_ms);
        let beacon = advertisement::decode(simulator.advertised(0).unwrap()).beacon.unwrap();
        let pair = (beacon, simulator.address(0));
        if known.last() != Some(&pair) {
            assert!(known.iter().all(|(old, address)| old.id != beacon.id && *address != pair.1));
            assert!(known.iter().all(|(old, _)| old.fingerprint != beacon.fingerprint));
            known.push(pair);
        }
    }
    assert!((5..=10).contains(&known.len()), "{}", known.len());
    let before = simulator.address(0);
    simulator.handle(0, Input::Invite(Some(invite())));
    assert_eq!(advertisement::decode(simulator.advertised(0).unwrap()).services, [invite().0.uuid]);
    let during = simulator.address(0);
    assert_eq!(simulator.radio(0).beacon(), None, "whoever reads INFO learns no id");
    simulator.handle(0, Input::Invite(None));
    assert!(advertisement::decode(simulator.advertised(0).unwrap()).is_mesh());
    assert!(before != during && during != simulator.address(0));
}

/// A peer that keeps its link busy neither sees the next identity nor prevents it.
#[test]
fn connection_never_outlasts_address_rotation() {
    let mut simulator = village(&[9], RadioConditions::default());
    let peer = simulator.add(Config { rotate_ms: 90_000_000, ..Config::new(b"village") });
    let identity = |it: &BleSimulator| (it.address(0), it.radio(0).beacon().unwrap().id);
    let old = identity(&simulator);
    simulator.connect(peer, 0);
    let link = ups(&history(&mut simulator, peer, 2_000))[0];
    while simulator.connections() > 0 {
        assert_eq!(identity(&simulator), old);
        assert!(simulator.now_ms <= 21 * 60_000, "the peer prevents the rotation");
        simulator.send(peer, link, &[1]).unwrap();
        let until_ms = simulator.now_ms + 5_000;
        history(&mut simulator, 0, until_ms);
    }
    assert!(simulator.now_ms >= 11 * 60_000, "cut early, at {}", simulator.now_ms);
    let new = identity(&simulator);
    assert!(new.0 != old.0 && new.1 != old.1);
}

#[test]
fn radio_reconnects_after_power_cycle() {
    let mut simulator = village(&[1, 2], RadioConditions::default());
    while simulator.connections() == 0 {
        let due = simulator.due().unwrap();
        simulator.advance(due);
    }
    simulator.advance(simulator.now_ms + 500);
    simulator.handle(0, Input::Powered(false));
    let now_ms = simulator.now_ms;
    let seen = history(&mut simulator, 0, now_ms);
    assert_eq!(downs(&seen), [CloseReason::Cut]);
    simulator.disconnect(ConnectionId(0));
    simulator.advance(now_ms + 300_000);
    assert_eq!(simulator.connections_made, 1);
    simulator.handle(0, Input::Powered(true));
    let seen = history(&mut simulator, 0, now_ms + 400_000);
    assert!(!ups(&seen).is_empty());
}

#[test]
fn connections_that_stall_handshake_are_limited_and_timed_out() {
    let mut simulator = BleSimulator::new(3, RadioConditions::default());
    for _ in 0..101 {
        simulator.add(Config::new(b"village"));
    }
    for central in 1..101 {
        let connection = simulator.connect(central, 0);
        // Each central sends an incomplete stream preamble.
        simulator.inject(0, connection, &[0x00, 0x90, 0x10]);
    }
    simulator.advance(100);
    assert!(simulator.connections() <= 3, "{}", simulator.connections());
    simulator.advance(60_000);
    assert_eq!(simulator.connections(), 0, "and loses them");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]
    /// Wherever a payment is interrupted, it completes once the devices are back in range, and
    /// every retry carries the same payment message.
    #[test]
    fn interrupted_payment_resumes(
        seed in any::<u64>(),
        cut_ms in 0_u64..600,
        apart_ms in 0_u64..8_000,
        lost_per_mille in 0_u64..150,
        bytes_max in prop_oneof![Just(182_usize), Just(244), Just(512), Just(2_048)],
    ) {
        let air = RadioConditions { bytes_max, lost_per_mille, jitter_ms: 10, ..RadioConditions::default() };
        let mut simulator = BleSimulator::new(seed, air);
        for _ in 0..2 {
            let at = simulator.add(Config::new(b"village"));
            simulator.handle(at, Input::Powered(true));
        }
        let (session, key) = invite();
        simulator.handle(0, Input::Invite(Some((session, key))));
        let offer: Vec<u8> = (0..1_496).map(|at| (at % 253) as u8).collect();
        simulator.handle(1, Input::Pay { session, first: offer.clone(), until_ms: 120_000 });
        let (mut answered, mut offers) = (false, 0);
        for now_ms in (0..120_000).step_by(5) {
            if now_ms >= cut_ms && now_ms < cut_ms + 5 {
                simulator.set_place(0, 1);
            }
            if now_ms >= cut_ms + apart_ms && now_ms < cut_ms + apart_ms + 5 {
                simulator.set_place(0, 0);
            }
            simulator.advance(now_ms);
            while let Some(event) = simulator.next_event(0) {
                if let Output::First { link, bytes } = event {
                    prop_assert_eq!(&bytes, &offer);
                    offers += 1;
                    // The link may have closed already.
                    let _ = simulator.send(0, link, &[17; 243]);
                }
            }
            while let Some(event) = simulator.next_event(1) {
                prop_assert!(event != Output::NoAnswer);
                if let Output::Link(LinkEvent::Message { bytes, .. }) = event {
                    prop_assert_eq!(bytes, vec![17; 243]);
                    answered = true;
                }
            }
            if answered {
                break;
            }
        }
        prop_assert!(answered && offers >= 1);
    }
}
