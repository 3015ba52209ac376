//! Tests of the Bluetooth driver for embedding (host) applications. All times are simulated.

use hundi_transports::ble::advertisement::{Advertisement, Beacon};
use hundi_transports::ble::hint::Session;
use hundi_transports::ble::radio::Input;
use hundi_transports::channel::LinkKey;
use hundi_transports::link::{LinkEvent, LinkId};
use proptest::prelude::*;

use crate::hosted::frame::encode;
use crate::hosted::host::REPORTS_MAX;
use crate::hosted::rig::{Pair, commands};
use crate::hosted::{Host, start};
use crate::{AdapterError, Config, Event};

fn up(event: &Event) -> Option<LinkId> {
    match event {
        Event::Link(LinkEvent::Up(info)) => Some(info.link),
        _ => None,
    }
}

fn message(event: &Event) -> Option<u8> {
    match event {
        Event::Link(LinkEvent::Message { bytes, .. }) => Some(bytes[0]),
        _ => None,
    }
}

/// Makes phone 0 pay phone 1, and returns the milliseconds until the response.
fn pay(pair: &mut Pair, number: u8) -> u64 {
    let session = invite(pair, number);
    deliver(pair, session, number)
}

fn invite(pair: &mut Pair, number: u8) -> Session {
    let key = LinkKey::from_bytes([number; 32]);
    let session = Session { uuid: [number; 16], key: key.public(), psm: Some(129) };
    pair.input(1, Input::Invite(Some((session, key))));
    session
}

fn deliver(pair: &mut Pair, session: Session, number: u8) -> u64 {
    let (started_ms, offer) = (pair.now_ms, vec![number; 1_496]);
    pair.input(0, Input::Pay { session, first: offer.clone(), until_ms: started_ms + 30_000 });
    let link = pair.until(1, |event| match event {
        Event::First { link, bytes } if *bytes == offer => Some(*link),
        _ => None,
    });
    pair.phones[1].handle.try_send(link, vec![number]).unwrap();
    pair.input(1, Input::Invite(None));
    pair.until(0, |event| message(event).filter(|answer| *answer == number));
    pair.now_ms - started_ms
}

/// Returns two phones with a mesh link, and the link's id on phone 0.
fn linked(seed: u8) -> (Pair, LinkId) {
    let mut pair = Pair::seeded(seed);
    pair.input(0, Input::Hold([1; 32]));
    pair.until(1, up);
    let link = pair.until(0, up);
    (pair, link)
}

/// Returns two phones, with phone 0 connecting to address 9, which never responds.
fn with_hanging_attempt() -> Pair {
    let mut pair = Pair::new();
    pair.phones[0].host.report(&encode(b's', 0, 9, 0, &Advertisement::Bare.encode()));
    pair.tick();
    assert_eq!(pair.phones[0].times(b'C'), [20]);
    pair
}

#[test]
#[ignore = "long: many simulated payments"]
fn repeated_payments_stay_fast_without_exceeding_scan_rate_limit() {
    for pause_ms in [0, 1_100, 5_000, 23_000] {
        let (mut pair, _) = linked(0);
        for number in 1..=50 {
            let took_ms = pay(&mut pair, number);
            assert!(took_ms <= 300, "payment {number}, pause {pause_ms}: {took_ms} ms");
            pair.run(pause_ms);
        }
        let starts = pair.phones[0].times(b'S');
        assert!(starts.windows(6).all(|six| six[5] - six[0] > 30_000), "{starts:?}");
        pair.input(0, Input::Hold([0; 32]));
        pair.run(40_000);
        assert!(pair.phones[0].times(b'E').len() >= starts.len(), "the shared scan ends");
    }
}

fn approach(pair: &mut Pair, session: Session) {
    pair.phones[0].driver.pump.radio.approach(pair.now_ms, session, pair.now_ms + 30_000);
    pair.input(0, Input::Time);
}

#[test]
fn approached_payee_is_connected_but_gets_nothing_before_payment() {
    let cold_ms = pay(&mut Pair::new(), 1);
    // The payee closes a silent connection after ten seconds.
    for reading_ms in [3_000, 14_000] {
        let mut pair = Pair::new();
        let session = invite(&mut pair, 1);
        approach(&mut pair, session);
        pair.run(reading_ms);
        assert_eq!(pair.phones[1].events.iter().filter_map(up).count(), 0);
        let connects = pair.phones[0].times(b'C').len();
        assert!(deliver(&mut pair, session, 1) < cold_ms);
        assert_eq!(pair.phones[0].times(b'C').len(), connects);
    }
}

#[test]
fn abandoned_approach_ends_quietly_and_yields_to_payment() {
    let mut pair = Pair::new();
    let session = invite(&mut pair, 1);
    approach(&mut pair, session);
    pair.run(31_000);
    assert_eq!(pair.phones[0].driver.pump.radio.searched_session(), None);
    assert!(!pair.phones[0].events.iter().any(|it| matches!(it, Event::NoAnswer)));
    approach(&mut pair, session);
    pair.run(3_000);
    assert!(pay(&mut pair, 2) <= 1_000);

    let session = invite(&mut pair, 3);
    approach(&mut pair, session);
    pair.run(3_000);
    let closed = pair.phones[0].times(b'D').len();
    pair.phones[0].driver.pump.radio.approach(pair.now_ms, session, 0);
    pair.input(0, Input::Time);
    pair.tick();
    assert_eq!(pair.phones[0].times(b'D').len(), closed + 1);
}

#[test]
fn starting_payment_cancels_pending_connection_to_mesh_peer() {
    let mut pair = with_hanging_attempt();
    assert!(pay(&mut pair, 1) <= 300);
    assert_eq!(pair.phones[0].times(b'X'), [40]);
}

#[test]
fn connection_that_completes_after_connect_timeout_is_closed() {
    let mut pair = with_hanging_attempt();
    pair.run(11_000);
    assert_eq!(pair.phones[0].times(b'X'), [10_020]);
    pair.phones[0].host.report(&encode(b'c', 7, 9, 20, &[]));
    pair.tick();
    assert_eq!(pair.phones[0].times(b'D').len(), 1);
    assert!(!pair.phones[0].host.is_busy());
}

#[test]
fn unresponsive_l2cap_channel_causes_temporary_fallback_to_gatt() {
    let mut pair = Pair::new();
    pair.channels_are_silent = true;
    assert!((2_000..3_200).contains(&pay(&mut pair, 1)));
    assert!(pay(&mut pair, 2) <= 400);
    pair.run(600_000);
    assert!(pay(&mut pair, 3) >= 2_000);
}

#[test]
fn unread_events_apply_back_pressure_without_loss() {
    for (mut pair, link) in (0..8).map(linked) {
        pair.phones[1].reads_events = false;
        let mut sent = 0;
        for _ in 0..650 {
            sent += u8::from(pair.phones[0].handle.try_send(link, vec![sent; 4_000]).is_ok());
            pair.tick();
        }
        assert!(sent < 80, "{sent} messages were accepted");
        pair.phones[1].reads_events = true;
        pair.until(1, |event| message(event).filter(|number| *number == sent - 1));
        assert!(pair.phones[1].events.iter().filter_map(message).eq(0..sent));
    }
}

#[test]
fn bluetooth_power_cycle_drops_links_but_later_payment_works() {
    let (mut pair, _) = linked(0);
    pair.run(5_000);
    pair.phones[0].host.report(&encode(b'0', 0, 0, 1, &[]));
    pair.tick();
    let events = &pair.phones[0].events[..];
    let [.., Event::Off(error), Event::Link(LinkEvent::Down { .. })] = events else {
        panic!("{events:?}")
    };
    assert!(matches!(error, AdapterError::NotPermitted { .. }));
    assert!(!pair.phones[0].host.is_busy());
    pair.phones[0].host.report(&encode(b'1', 0, 0, 0, &[]));
    assert!(pay(&mut pair, 1) <= 300);
}

#[test]
fn background_scans_leave_enough_scan_quota_for_payment() {
    let mut pair = Pair::new();
    pair.tick();
    for _ in 0..5 {
        pair.now_ms += 4_980;
        pair.phones[0].host.wake();
        assert!(pair.phones[0].host.is_busy());
        pair.tick();
    }
    assert_eq!(pair.phones[0].times(b'S'), [20], "a running scan is reused");
    pair.run(10_000);
    for _ in 0..5 {
        assert!(!pair.phones[0].host.is_busy());
        pair.phones[0].host.wake();
        pair.run(5_000);
    }
    assert_eq!(pair.phones[0].times(b'S')[1..], [35_040, 40_040, 45_040, 50_040]);
    assert!(pay(&mut pair, 1) <= 300);
}

#[test]
fn failed_and_long_running_scans_are_restarted() {
    let [mut phone, _] = Pair::new().phones;
    let session = Session { uuid: [5; 16], key: [6; 32], psm: None };
    phone.driver.pump.input(Input::Pay { session, first: vec![1], until_ms: u64::MAX });
    let mut scans = |now_ms| {
        phone.driver.turn(now_ms);
        commands(&phone.host).contains(&encode(b'S', 0, 0, 1, &session.uuid))
    };
    assert!(scans(0));
    phone.host.report(&encode(b'l', 0, 0, 0, &[]));
    assert_eq!([0, 1_000, 300_999, 301_000].map(scans), [false, true, false, true]);
}

#[test]
fn nearby_device_is_counted_once_despite_changing_address() {
    let (mut pair, _) = linked(0);
    pay(&mut pair, 1);
    pair.run(30_000);
    let count = |pair: &Pair, ms| {
        pair.phones.each_ref().map(|phone| phone.host.state().nearby.count(pair.now_ms + ms))
    };
    assert_eq!(count(&pair, 0), [1, 1]);
    let third = Advertisement::Mesh(Beacon { fingerprint: [1; 6], id: [1; 4] });
    for (address, shown) in [(7, third), (8, third), (9, Advertisement::Payee([9; 16]))] {
        pair.phones[0].host.report(&encode(b's', 0, address, 0, &shown.encode()));
    }
    pair.tick();
    assert_eq!((count(&pair, 0), count(&pair, 180_000)), ([2, 1], [0, 0]));
    assert!(pair.phones[0].host.sightings() > 2);
}

#[test]
fn flood_of_platform_events_is_bounded_without_losing_disconnects() {
    for kind in *b"srt" {
        let (mut pair, _) = linked(0);
        let host = pair.phones[0].host.clone();
        (0..2 * REPORTS_MAX).for_each(|_| host.report(&encode(kind, 99, 0, 0, &[1])));
        assert!(host.state().reports.len() <= REPORTS_MAX);
        host.report(&encode(b'd', 0, 0, 0, &[]));
        pair.run(2_000);
        assert!(
            pair.phones[0]
                .events
                .iter()
                .any(|event| matches!(event, Event::Link(LinkEvent::Down { .. })))
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn stop_releases_radio_and_allows_restart() {
    let host = Host::default();
    host.report(&encode(b'1', 0, 0, 129, &[]));
    host.report(&encode(b'p', 1, 1, 20, &[]));
    assert_eq!(host.next_command(), encode(b'D', 1, 0, 0, &[]), "no driver runs yet");
    for connection in [2, 3] {
        let (handle, mut events) = start(Config::new(b"net"), &host).unwrap();
        assert!(matches!(events.next().await, Some(Event::On { psm: Some(129), .. })));
        assert_eq!([(); 3].map(|()| host.next_command()[0]), *b"IAS");
        host.report(&encode(b'p', connection, 1, 20, &[]));
        handle.stop().await;
        assert_eq!(events.next().await, None);
        let commands = commands(&host);
        for (kind, connection) in [(b'D', connection), (b'E', 0), (b'Q', 0)] {
            assert!(commands.contains(&encode(kind, connection, 0, 0, &[])), "{commands:?}");
        }
        assert!(!host.is_busy());
    }
}

proptest! {
    #[test]
    fn arbitrary_platform_bluetooth_events_do_not_panic(
        reports in prop::collection::vec((0..12_usize, 0..3_u64, any::<u32>(), 0..60_usize), 0..80),
    ) {
        let [mut phone, _] = Pair::new().phones;
        for (second, (kind, id, number, length)) in (0..).zip(reports) {
            let bytes = Advertisement::Bare.encode();
            let mut frame = encode(b"10scpfmrtdl?"[kind], id, id, number, &bytes);
            frame.truncate(length);
            phone.host.report(&frame);
            phone.driver.turn(second * 1_000);
        }
        phone.host.report(&encode(b'0', 0, 0, 0, &[]));
        phone.driver.turn(100_000);
        prop_assert!(!phone.host.is_busy());
    }
}

#[test]
fn on_demand_scan_connects_to_peer_that_only_advertises() {
    for seed in 0..8 {
        let mut pair = Pair::seeded(seed);
        pair.phones.iter().for_each(|phone| phone.host.set_scans_on_demand(true));
        pair.input(0, Input::Hold([1; 32]));
        // The wake-up falls in the last second of a scan that the radio state machine had
        // scheduled.
        pair.run(51_000);
        assert!(pair.phones.iter().all(|it| it.times(b'S').is_empty() && !it.host.is_busy()));
        pair.phones[0].host.wake();
        pair.run(120_000);
        assert_eq!(
            (pair.phones[0].times(b'S'), pair.phones[0].times(b'E')),
            (vec![51_020], vec![55_020])
        );
        assert!(pair.phones[1].times(b'S').is_empty());
        assert!(pair.phones.iter().all(|it| it.events.iter().any(|event| up(event).is_some())));
        assert!(pair.phones.iter().all(|it| !it.host.is_busy()));
    }
}

#[test]
fn repeated_scan_and_advertising_failures_are_flagged_until_recovery() {
    let mut pair = Pair::new();
    pair.run(100);
    let host = pair.phones[0].host.clone();
    let broken = || (host.is_advertising_broken(), host.is_scanning_broken());
    for _ in 0..3 {
        assert_eq!(broken(), (false, false));
        host.report(&encode(b'a', 0, 0, 0, &[]));
        pair.lose_scan(0);
        pair.run(1_100);
    }
    assert_eq!(broken(), (true, true));
    host.report(&encode(b'a', 0, 0, 1, &[]));
    pair.run(60_000);
    assert_eq!(broken(), (false, false));
}
