//! Tests of the radio state machine against hostile centrals and unlucky orders of input.

use hundi_transports::ble::advertisement::{Advertisement, Beacon, decode};
use hundi_transports::ble::contacts::Address;
use hundi_transports::ble::hint::Session;
use hundi_transports::ble::radio::{Config, ConnectionId, Input, Output, Radio, Role};
use hundi_transports::channel::LinkKey;
use hundi_transports::link::{CloseReason, LinkEvent, LinkId};
use proptest::prelude::*;

use crate::ble_simulator::{BleSimulator, RadioConditions};

fn radio() -> Radio {
    let mut radio = Radio::new(0, Config::new(b"net"), [1; 32]);
    let _ = radio.handle(0, Input::Powered(true));
    radio
}

fn connected(number: u64, role: Role) -> Input {
    let connection = ConnectionId(number);
    Input::Connected { connection, address: Address([7; 16]), role, bytes_max: 182, beacon: None }
}

/// Returns the input for a central's first fragment, which holds only the stream preamble with this
/// link identifier (`tag`).
fn hello(number: u64, tag: [u8; 2]) -> Input {
    let bytes = vec![0, 0x90, 0x10, tag[0], tag[1]];
    Input::Received { connection: ConnectionId(number), bytes }
}

fn is_dropped(outputs: &[Output], number: u64) -> bool {
    outputs.contains(&Output::Disconnect { connection: ConnectionId(number) })
}

/// Notifications reach every central, so a second link with the same identifier (tag) would break
/// the first.
#[test]
fn link_with_duplicate_identifier_is_dropped_silently() {
    let mut radio = radio();
    for number in [1, 2, 3] {
        let _ = radio.handle(0, connected(number, Role::Peripheral));
    }
    assert!(!is_dropped(&radio.handle(1, hello(1, [8, 9])), 1));
    assert!(!is_dropped(&radio.handle(2, hello(2, [8, 10])), 2));
    let outputs = radio.handle(3, hello(3, [8, 9]));
    assert!(is_dropped(&outputs, 3), "{outputs:?}");
    let mut later = outputs;
    later.extend(radio.handle(4, hello(3, [8, 9])));
    later.extend(radio.handle(100, Input::Time));
    let said = |output: &&Output| matches!(output, Output::Notify { connection, .. } if *connection == ConnectionId(3));
    assert_eq!(later.iter().filter(said).count(), 0, "{later:?}");
}

/// A central cannot hold a connection slot longer by restarting its link.
#[test]
fn link_restart_does_not_extend_handshake_timeout() {
    let mut radio = radio();
    let _ = radio.handle(0, connected(1, Role::Peripheral));
    for (at, tag) in [(1_000, 1), (4_000, 2), (9_000, 3)] {
        assert!(!is_dropped(&radio.handle(at, hello(1, [tag, 0])), 1));
    }
    assert!(!is_dropped(&radio.handle(9_999, Input::Time), 1));
    assert!(is_dropped(&radio.handle(10_000, Input::Time), 1));
}

/// The payee may connect as a mesh peer while the payer is connecting to it.
#[test]
fn inbound_connection_is_not_mistaken_for_pending_outbound_one() {
    let mut radio = radio();
    let uuid = [5; 16];
    let session = Session { uuid, key: LinkKey::from_bytes([77; 32]).public(), psm: None };
    let _ = radio.handle(0, Input::Pay { session, first: vec![3; 200], until_ms: 60_000 });
    let sighting = decode(&Advertisement::Payee(uuid).encode());
    let asked = radio.handle(1, Input::Sighted { address: Address([7; 16]), sighting });
    assert!(asked.iter().any(|output| matches!(output, Output::Connect { .. })), "{asked:?}");
    let _ = radio.handle(2, connected(1, Role::Peripheral));
    let outputs = radio.handle(3, connected(2, Role::Central));
    let first = outputs.iter().find_map(|output| match output {
        Output::Write { connection: ConnectionId(2), bytes } => Some(bytes),
        _ => None,
    });
    assert_eq!(first.map(|bytes| bytes[2]), Some(0x11), "it pays: {outputs:?}");
}

/// A payment session must be advertised from a new address, even if the mesh advertisement had
/// already stopped.
#[test]
fn payee_advertises_payment_request_from_new_bluetooth_address() {
    let mut radio = radio();
    let key = LinkKey::from_bytes([77; 32]);
    let session = Session { uuid: [5; 16], key: key.public(), psm: None };
    let pay = Input::Pay { session, first: vec![3; 200], until_ms: 60_000 };
    assert!(radio.handle(1, pay).contains(&Output::StopAdvertising));
    let shown = radio.handle(2, Input::Invite(Some((session, key))));
    let bytes = Advertisement::Payee([5; 16]).encode();
    let advertise = Output::Advertise { bytes, new_address: true, fast: true };
    assert!(shown.contains(&advertise), "{shown:?}");
}

/// A node with a new payment session briefly makes no connections, because its payer may be
/// connecting.
#[test]
fn payee_briefly_stops_dialling_mesh_peers_after_requesting_payment() {
    let mut radio = radio();
    let key = LinkKey::from_bytes([77; 32]);
    let session = Session { uuid: [5; 16], key: key.public(), psm: None };
    let beacon = Beacon { fingerprint: [1; 6], id: [0; 4] };
    let sighting = decode(&Advertisement::Mesh(beacon).encode());
    let connects = |radio: &mut Radio, now_ms| {
        let seen = Input::Sighted { address: Address([9; 16]), sighting: sighting.clone() };
        let inputs = [(0_u64, seen), (10, Input::Time), (9_000, Input::Time)];
        let outputs =
            inputs.into_iter().flat_map(|(after_ms, input)| radio.handle(now_ms + after_ms, input));
        outputs.filter(|output| matches!(output, Output::Connect { .. })).count() > 0
    };
    let _ = radio.handle(100, Input::Invite(Some((session, key.clone()))));
    assert!(!connects(&mut radio, 200), "while its payer is expected");
    assert_eq!(radio.deadline(), Some(30_100));
    assert!(connects(&mut radio, 30_100), "a stall that always shows one hears news");
    let mut other = self::radio();
    let _ = other.handle(100, Input::Invite(Some((session, key))));
    let _ = other.handle(101, Input::Invite(None));
    assert!(connects(&mut other, 200), "and whose session is answered goes on at once");
}

/// A payment times out even if the adapter never appears or is lost during the search.
#[test]
fn payment_times_out_while_bluetooth_is_off() {
    let mut radio = Radio::new(0, Config::new(b"net"), [1; 32]);
    let session = Session { uuid: [5; 16], key: LinkKey::from_bytes([77; 32]).public(), psm: None };
    let pay = |until_ms| Input::Pay { session, first: vec![3; 200], until_ms };
    assert_eq!(radio.handle(0, pay(20_000)), []);
    assert_eq!(radio.deadline(), Some(20_000));
    assert_eq!(radio.handle(20_000, Input::Time), [Output::NoAnswer]);
    assert_eq!(radio.deadline(), None);
    let _ = radio.handle(20_001, Input::Powered(true));
    let _ = radio.handle(20_002, pay(30_000));
    let _ = radio.handle(20_003, Input::Powered(false));
    assert_eq!(radio.deadline(), Some(30_000));
    assert_eq!(radio.handle(30_000, Input::Time), [Output::NoAnswer]);
}

/// Both ends emit `Session` before a payment link's `Up`, and the payer closes the link after the
/// response.
#[test]
fn payment_connection_is_announced_and_closes_after_payee_responds() {
    let mut simulator = BleSimulator::new(5, RadioConditions::default());
    for at in 0..2 {
        simulator.add(Config::new(b"net"));
        simulator.handle(at, Input::Powered(true));
    }
    let key = LinkKey::from_bytes([77; 32]);
    let session = Session { uuid: [5; 16], key: key.public(), psm: None };
    simulator.handle(0, Input::Invite(Some((session, key))));
    simulator.handle(1, Input::Pay { session, first: vec![3; 200], until_ms: 60_000 });
    let mut named = [None; 2];
    let mut downs = Vec::new();
    for now_ms in (0..9_000).step_by(10) {
        simulator.advance(now_ms);
        for (at, named) in named.iter_mut().enumerate() {
            while let Some(event) = simulator.next_event(at) {
                match event {
                    Output::Session { link } => *named = Some(link),
                    Output::Link(LinkEvent::Up(info)) => assert_eq!(*named, Some(info.link)),
                    Output::First { link, .. } => simulator.send(at, link, &[9]).unwrap(),
                    Output::Link(LinkEvent::Down { reason, .. }) => downs.push((at, reason)),
                    _ => {}
                }
            }
        }
    }
    downs.sort_unstable_by_key(|(at, _)| *at);
    let (here, there) = (CloseReason::ClosedHere, CloseReason::ClosedThere);
    assert_eq!(downs, [(0, there), (1, here)], "{named:?}");
}

/// The central normally closes an idle link. If it does not, the peripheral reclaims the slot.
#[test]
fn peripheral_closes_idle_link() {
    let mut simulator = BleSimulator::new(5, RadioConditions::default());
    simulator.add(Config::new(b"net"));
    simulator.add(Config { idle_ms: 1_000_000, ..Config::new(b"net") });
    simulator.connect(1, 0);
    let mut downs = Vec::new();
    for now_ms in (0..35_000).step_by(100) {
        simulator.advance(now_ms);
        while let Some(event) = simulator.next_event(0) {
            if let Output::Link(LinkEvent::Down { reason, .. }) = event {
                downs.push((now_ms, reason));
            }
        }
    }
    assert!(
        matches!(downs[..], [(30_000..31_000, CloseReason::ClosedHere)]),
        "{downs:?}, {} connections",
        simulator.connections()
    );
}

/// A link that is paused while closing still ends on time, without a busy loop.
#[test]
fn link_paused_while_closing_still_ends_without_busy_loop() {
    let mut simulator = BleSimulator::new(5, RadioConditions::default());
    simulator.add(Config::new(b"net"));
    simulator.add(Config::new(b"net"));
    simulator.connect(1, 0);
    simulator.advance(2_000);
    let link = loop {
        if let Some(Output::Link(LinkEvent::Up(info))) = simulator.next_event(1) {
            break info.link;
        }
    };
    // Drop all further traffic, so that the close message is never acknowledged.
    simulator.air.lost_per_mille = 1_000;
    simulator.handle(1, Input::Close(link));
    simulator.handle(1, Input::Pause(link));
    simulator.advance(20_000);
    simulator.handle(1, Input::Resume(link));
    let downs = core::iter::from_fn(|| simulator.next_event(1));
    let of_link = |event: &Output| matches!(event, Output::Link(LinkEvent::Down { link: of, .. }) if *of == link);
    assert_eq!(downs.filter(of_link).count(), 1);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]
    /// For any sequence of inputs, no radio busy-loops (the simulator asserts this) and every link
    /// that came up goes down.
    #[test]
    #[ignore = "long: many random inputs"]
    fn radios_eventually_go_idle_after_any_random_inputs(
        seed in any::<u64>(),
        lost_per_mille in 0_u64..400,
        actions in proptest::collection::vec((0_u8..11, 0_usize..3, prop_oneof![Just(0), 0_u64..300, 0_u64..4_000]), 1..100),
    ) {
        let mut simulator = BleSimulator::new(seed, RadioConditions { lost_per_mille, jitter_ms: 10, ..RadioConditions::default() });
        let mut open: [Vec<LinkId>; 3] = Default::default();
        for at in 0..3 {
            simulator.add(Config::new(b"net"));
            simulator.handle(at, Input::Hold([at as u8; 32]));
            simulator.handle(at, Input::Powered(true));
        }
        let key = LinkKey::from_bytes([77; 32]);
        let session = Session { uuid: [5; 16], key: key.public(), psm: None };
        let take = |simulator: &mut BleSimulator, open: &mut [Vec<LinkId>; 3]| {
            for (at, open) in open.iter_mut().enumerate() {
                while let Some(event) = simulator.next_event(at) {
                    match event {
                        Output::Link(LinkEvent::Up(info)) => open.push(info.link),
                        Output::Link(LinkEvent::Down { link, .. }) => {
                            let known = open.iter().position(|known| *known == link);
                            open.remove(known.expect("each link ends once"));
                        }
                        _ => {}
                    }
                }
            }
        };
        for (action, at, wait_ms) in actions {
            let link = open[at].last().copied().unwrap_or(LinkId(0));
            match action {
                0 => simulator.handle(at, Input::Pause(link)),
                1 => simulator.handle(at, Input::Resume(link)),
                2 => simulator.handle(at, Input::Close(link)),
                3 => simulator.handle(at, Input::Powered(wait_ms % 2 == 0)),
                4 => simulator.handle(at, Input::Invite(Some((session, key.clone())))),
                5 => simulator.handle(at, Input::Invite(None)),
                6 => {
                    let until_ms = simulator.now_ms + 3 * wait_ms;
                    simulator.handle(at, Input::Pay { session, first: vec![3; 900], until_ms });
                }
                7 => simulator.set_place(at, (wait_ms % 2) as u32),
                8 => drop(simulator.send(at, link, &vec![4; 20_000])),
                9 => drop(simulator.connect(at, (at + 1) % 3)),
                _ => simulator.handle(at, Input::ScanLost),
            }
            let until_ms = simulator.now_ms + wait_ms;
            simulator.advance(until_ms);
            take(&mut simulator, &mut open);
        }
        for (at, open) in open.iter().enumerate() {
            for link in open {
                simulator.handle(at, Input::Resume(*link));
            }
            simulator.handle(at, Input::Powered(false));
        }
        let until_ms = simulator.now_ms + 60_000;
        simulator.advance(until_ms);
        take(&mut simulator, &mut open);
        prop_assert!(open.iter().all(Vec::is_empty), "{open:?}");
        prop_assert_eq!(simulator.due(), None, "nothing is left to do");
    }
}
