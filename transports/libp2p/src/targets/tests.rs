//! Tests of dial scheduling, in virtual time.

use super::*;

fn address(port: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], port))
}

fn list(ports: &[u16]) -> Option<BTreeSet<SocketAddr>> {
    Some(ports.iter().copied().map(address).collect())
}

#[test]
fn redial_backoff_grows_to_maximum() {
    let mut targets = Targets::default();
    let mut now = Duration::ZERO;
    targets.set_list(now, list(&[1]));
    let mut waits = Vec::new();
    for _ in 0..10 {
        assert_eq!(targets.take_due(now), [address(1)]);
        assert_eq!(targets.take_due(now), [], "not twice");
        assert_eq!(targets.next_due(), None);
        targets.failed(now, address(1), 0);
        let due = targets.next_due().unwrap();
        waits.push(due - now);
        now = due;
    }
    assert_eq!(waits[0], REDIAL_FIRST / 2);
    assert_eq!(*waits.last().unwrap(), REDIAL_MAX / 2);
    assert!(waits.is_sorted());
    assert_eq!(jittered(REDIAL_MAX, u16::MAX), REDIAL_MAX);
}

#[test]
fn connected_peer_is_not_redialled_until_link_drops() {
    let mut targets = Targets::default();
    targets.set_list(Duration::ZERO, list(&[1]));
    assert_eq!(targets.take_due(Duration::ZERO), [address(1)]);
    targets.linked(Duration::ZERO, address(1));
    targets.failed(Duration::ZERO, address(1), 0);
    assert_eq!(targets.next_due(), None, "a late failure of a second dial changes nothing");
    targets.lost(Duration::from_secs(9), address(1), u16::MAX);
    assert_eq!(targets.next_due(), Some(Duration::from_secs(9) + REDIAL_FIRST));
}

#[test]
fn short_lived_links_increase_backoff() {
    let (mut targets, mut now) = (Targets::default(), Duration::ZERO);
    targets.set_list(now, list(&[1]));
    let mut waits = Vec::new();
    for _ in 0..8 {
        assert_eq!(targets.take_due(now), [address(1)]);
        targets.linked(now, address(1));
        targets.lost(now, address(1), u16::MAX);
        let due = targets.next_due().unwrap();
        waits.push(due - now);
        now = due;
    }
    assert!(waits.is_sorted());
    assert_eq!((waits[0], waits[7]), (REDIAL_FIRST, REDIAL_MAX));
}

#[test]
fn address_is_kept_until_all_its_mdns_announcements_expire() {
    let (mut targets, now) = (Targets::default(), Duration::ZERO);
    let [before, after] = [PeerId::random(), PeerId::random()];
    // The node restarts at the same address with a new peer id.
    targets.discovered(now, address(7), before, 0);
    targets.discovered(now, address(7), after, 0);
    targets.expired(now, address(7), &before);
    assert_eq!(targets.take_due(now), [address(7)]);
    targets.expired(now, address(7), &after);
    targets.failed(now, address(7), 0);
    assert_eq!(targets.next_due(), None);
}

#[test]
fn allowlist_prevents_dialling_mdns_addresses() {
    let mut targets = Targets::default();
    let peer = PeerId::random();
    targets.discovered(Duration::ZERO, address(7), peer, 0);
    assert!(targets.is_reachable([].iter()));
    targets.set_list(Duration::ZERO, list(&[1, 2]));
    assert_eq!(targets.take_due(Duration::ZERO), [address(1), address(2)]);
    assert!(targets.is_reachable([address(9), address(2)].iter()));
    assert!(!targets.is_reachable([address(7)].iter()));
    assert!(!targets.is_reachable([].iter()));
    targets.set_list(Duration::ZERO, None);
    assert_eq!(targets.take_due(Duration::ZERO), [address(7)]);
    targets.expired(Duration::ZERO, address(7), &peer);
    assert_eq!(targets.next_due(), None);
}

#[test]
fn configuring_peers_to_dial_does_not_block_other_peers() {
    let mut targets = Targets::default();
    targets.set_peers(Duration::ZERO, list(&[3]).unwrap());
    assert!(targets.is_reachable([address(9)].iter()));
    assert_eq!(targets.take_due(Duration::ZERO), [address(3)]);
    targets.set_list(Duration::ZERO, list(&[1]));
    assert!(targets.is_reachable([address(3)].iter()));
    assert!(!targets.is_reachable([address(9)].iter()));
}

const START: Duration = Duration::ZERO;
const SECOND: Duration = Duration::from_secs(1);

/// Returns a scheduler that has discovered peers by mDNS on ports 1 to `count`.
fn with_neighbours(count: usize) -> Targets {
    let mut targets = Targets::default();
    for port in 1..=u16::try_from(count).unwrap() {
        targets.discovered(START, address(port), PeerId::random(), 0);
    }
    targets
}

/// Completes every due dial successfully and returns the addresses.
fn connect_due(targets: &mut Targets, now: Duration) -> Vec<SocketAddr> {
    let due = targets.take_due(now);
    due.iter().for_each(|address| targets.dial_succeeded(now, *address));
    due
}

fn evict(targets: &mut Targets, now: Duration, address: SocketAddr, peer: PeerId) {
    targets.lost(now, address, 0);
    targets.evicted(now, address, peer, u16::MAX / 2);
}

/// Returns a scheduler whose link was just closed deliberately by `peer`, a configured peer on port
/// 1.
fn evicted_by_listed(peer: PeerId) -> Targets {
    let mut targets = Targets::default();
    targets.set_peers(START, list(&[1]).unwrap());
    connect_due(&mut targets, START);
    evict(&mut targets, START, address(1), peer);
    targets
}

#[test]
fn at_most_twelve_mdns_peers_are_dialled_at_once() {
    let mut targets = with_neighbours(72);
    let first = targets.take_due(START);
    assert_eq!(first.len(), 12);
    assert_eq!(targets.next_due(), None, "nothing to wake for while all slots are dialling");
    targets.failed(START, first[0], 0);
    let next = targets.take_due(REDIAL_MAX);
    assert_eq!(next.len(), 1);
    assert!(!first.contains(&next[0]), "a dead address goes to the back of the queue");
}

#[test]
fn mdns_dial_limit_excludes_configured_and_inbound_connections() {
    let mut targets = with_neighbours(72);
    (1..=20).for_each(|port| targets.linked(START, address(port)));
    assert_eq!(connect_due(&mut targets, START).len(), NEIGHBOURS_DIALLED_MAX);
    targets.set_peers(START, (60..=90).map(address).collect());
    assert_eq!(connect_due(&mut targets, START).len(), 31);
    targets.set_list(START, Some((100..130).map(address).collect()));
    assert_eq!(connect_due(&mut targets, START).len(), 30);
    assert_eq!(targets.next_due(), None);
}

#[test]
fn rotating_links_eventually_connects_every_mdns_peer() {
    let (mut targets, mut now) = (with_neighbours(72), START);
    let mut met: BTreeSet<_> = connect_due(&mut targets, now).into_iter().collect();
    for turn in 1..=60 {
        assert_eq!(targets.take_rotation(now), None);
        now = targets.next_due().unwrap();
        assert_eq!(now, turn * ROTATION_INTERVAL);
        let oldest = targets.take_rotation(now).unwrap();
        assert_eq!(targets.take_rotation(now), None);
        evict(&mut targets, now, oldest, PeerId::random());
        met.extend(connect_due(&mut targets, now));
        assert_eq!(targets.free_slots(), 0);
    }
    assert_eq!(met.len(), 72);
}

#[test]
fn links_are_not_rotated_when_all_peers_are_connected() {
    let mut targets = with_neighbours(NEIGHBOURS_DIALLED_MAX);
    connect_due(&mut targets, START);
    assert_eq!(targets.next_due(), None);
    assert_eq!(targets.take_rotation(100 * ROTATION_INTERVAL), None);
}

#[test]
fn peer_rotation_never_drops_explicitly_dialled_link() {
    let mut targets = with_neighbours(72);
    let oldest = connect_due(&mut targets, START)[0];
    targets.pin(oldest);
    assert_eq!(connect_due(&mut targets, SECOND).len(), 1);
    assert_ne!(targets.take_rotation(ROTATION_INTERVAL).unwrap(), oldest);
}

#[test]
fn jitter_determines_which_mdns_peers_are_dialled() {
    let mut targets = Targets::default();
    for port in 1..=72 {
        targets.discovered(START, address(port), PeerId::random(), u16::MAX - port);
    }
    assert!(targets.take_due(SECOND).iter().all(|address| address.port() > 60));
}

#[test]
fn restarted_mdns_peer_is_redialled_without_waiting() {
    let (mut targets, peer) = (Targets::default(), PeerId::random());
    targets.discovered(START, address(1), peer, 0);
    connect_due(&mut targets, START);
    evict(&mut targets, START, address(1), peer);
    assert!(targets.next_due().unwrap().abs_diff(EVICTION_WAIT) < SECOND);
    targets.discovered(SECOND, address(1), peer, 0);
    assert_eq!(targets.take_due(SECOND), []);
    let restarted = PeerId::random();
    targets.discovered(SECOND, address(1), restarted, 0);
    assert_eq!(targets.take_due(SECOND), [address(1)]);
    assert!(!targets.defer(SECOND, address(1), restarted));
}

#[test]
fn reconnecting_is_delayed_after_configured_peer_deliberately_disconnects() {
    let peer = PeerId::random();
    let mut targets = evicted_by_listed(peer);
    let mut probes_s = Vec::new();
    let linked_at = loop {
        let now = targets.next_due().unwrap();
        assert_eq!(targets.take_due(now), [address(1)]);
        if !targets.defer(now, address(1), peer) {
            break now;
        }
        probes_s.push(now.as_secs());
    };
    assert_eq!(probes_s, [0, 3, 23, 43]);
    assert!(linked_at.abs_diff(EVICTION_WAIT) < SECOND);
}

#[test]
fn configured_peer_that_shut_down_is_redialled_promptly() {
    let (mut targets, mut now) = (evicted_by_listed(PeerId::random()), START);
    for _ in 0..5 {
        let due = targets.next_due().unwrap();
        assert!(due - now <= REDIAL_MAX);
        now = due;
        assert_eq!(targets.take_due(now), [address(1)]);
        targets.failed(now, address(1), u16::MAX);
    }
    assert!(!targets.defer(now, address(1), PeerId::random()));
}

#[test]
fn full_mdns_table_accepts_new_addresses_without_evicting_connected_peers() {
    let mut targets = with_neighbours(DISCOVERED_MAX);
    let linked = connect_due(&mut targets, START);
    for port in 1_000..2_000 {
        assert!(targets.discovered(START, address(port), PeerId::random(), 0));
        assert!(targets.targets.contains_key(&address(port)));
    }
    assert_eq!((targets.discovered.len(), targets.targets.len()), (DISCOVERED_MAX, DISCOVERED_MAX));
    assert!(linked.iter().all(|address| targets.targets[address].state.takes_slot()));
}

#[test]
fn mdns_address_is_kept_across_many_peer_restarts() {
    let mut targets = Targets::default();
    let peers: Vec<_> = (0..2 * PEERS_PER_ADDRESS_MAX).map(|_| PeerId::random()).collect();
    for peer in &peers {
        targets.discovered(START, address(1), *peer, 0);
    }
    peers[..peers.len() - 1].iter().for_each(|peer| targets.expired(START, address(1), peer));
    assert_eq!(targets.take_due(START), [address(1)]);
}
