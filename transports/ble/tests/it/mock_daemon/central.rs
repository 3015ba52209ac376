//! Tests of the driver as a central, with peers that are missing, unresponsive or incompatible.

use std::time::{Duration, Instant};

use hundi_transport_ble::{Config, Event, start};
use hundi_transports::ble::advertisement::SERVICE;
use hundi_transports::ble::hint::Session;
use hundi_transports::conformance::PATIENCE;

use crate::kit::{next, run_on_private_bus, until};
use crate::mock_daemon::bluez::{Bluez, device_path};

/// Minimum interval between two connection attempts to one payee.
const RETRY_INTERVAL_MIN: Duration = Duration::from_millis(500);

#[test]
#[ignore = "quick: needs dbus"]
fn incompatible_payee_is_retried_until_timeout() {
    let name = "mock_daemon::central::incompatible_payee_is_retried_until_timeout";
    run_on_private_bus(name, async {
        let bluez = Bluez::start().await;
        {
            let mut asked = bluez.state.lock().unwrap();
            (asked.powered, asked.info) = (true, vec![2; 15]);
        }
        bluez.plug_in();
        let session = Session { uuid: [5; 16], key: [6; 32], psm: None };
        bluez.add_device(1, session.uuid, false);
        bluez.add_device(2, [9; 16], false);
        let config = Config { channels: false, ..Config::new(b"net") };
        let (handle, mut events) = start(config).unwrap();
        assert!(matches!(next(&mut events).await, Some(Event::On { .. })));
        let started = Instant::now();
        let mut given_up = 0;
        // Retry the payment if five seconds were too short for even one connection attempt.
        while given_up == 0 || bluez.state.lock().unwrap().connects.is_empty() {
            assert!(started.elapsed() < PATIENCE, "no attempt");
            handle.pay(session, vec![16; 1_496], 5_000).await.unwrap();
            assert_eq!(next(&mut events).await, Some(Event::NoAnswer));
            given_up += 1;
            let least = Duration::from_millis(4_900) * given_up;
            assert!(started.elapsed() >= least, "not given up early");
        }
        handle.stop().await;
        assert_eq!(next(&mut events).await, None);
        let asked = bluez.state.lock().unwrap();
        let attempts = asked.connects.len();
        let most = started.elapsed().as_millis() / RETRY_INTERVAL_MIN.as_millis() + 1;
        assert!(attempts as u128 <= most, "{attempts} attempts, {most} allowed");
        // The last connection attempt may have been cancelled before it read the INFO
        // characteristic.
        assert!(asked.reads <= attempts && asked.reads + 1 >= attempts);
        assert!(asked.disconnects + 1 >= attempts, "it lets go each time");
        assert!(asked.removed + 1 >= attempts, "BlueZ forgets it each time");
    });
}

#[test]
#[ignore = "quick: needs dbus"]
fn payee_scan_restarts_periodically() {
    let name = "mock_daemon::central::payee_scan_restarts_periodically";
    run_on_private_bus(name, async {
        let bluez = Bluez::start().await;
        bluez.state.lock().unwrap().powered = true;
        bluez.plug_in();
        let config = Config { channels: false, ..Config::new(b"net") };
        let (handle, mut events) = start(config).unwrap();
        assert!(matches!(next(&mut events).await, Some(Event::On { .. })));
        let session = Session { uuid: [5; 16], key: [6; 32], psm: None };
        let started = Instant::now();
        handle.pay(session, vec![16; 300], PATIENCE.as_millis() as u64).await.unwrap();
        until("it looks for the fifth time", || bluez.state.lock().unwrap().starts >= 5).await;
        // One scan starts every 1.5 s, possibly after an initial mesh scan.
        let asked = bluez.state.lock().unwrap();
        let most = started.elapsed().as_millis() / 1_500 + 2;
        assert!(asked.starts as u128 <= most, "{} starts, {most} allowed", asked.starts);
        assert!(asked.discoveries.len() <= 1, "each was stopped");
    });
}

#[test]
#[ignore = "quick: needs dbus"]
fn only_connectable_advertisers_are_dialled() {
    let name = "mock_daemon::central::only_connectable_advertisers_are_dialled";
    run_on_private_bus(name, async {
        let bluez = Bluez::start().await;
        {
            let mut asked = bluez.state.lock().unwrap();
            (asked.powered, asked.info) = (true, vec![2; 15]);
        }
        bluez.plug_in();
        // Device 9 is connected, so BlueZ reports its cached services. Device 8 has the
        // non-connectable address of a recently disconnected peripheral. Only device 1, a node
        // without a beacon, is eligible.
        bluez.add_device_with_cached_services(9);
        bluez.add_non_connectable_device(8, SERVICE);
        bluez.add_device(1, SERVICE, false);
        let config = Config { channels: false, ..Config::new(b"net") };
        let (handle, mut events) = start(config).unwrap();
        assert!(matches!(next(&mut events).await, Some(Event::On { .. })));
        let connects = || bluez.state.lock().unwrap().connects.clone();
        // Device 1 has an unsupported INFO version, so it fails and is retried after any other
        // candidates.
        while connects().iter().filter(|path| **path == device_path(1)).count() < 2 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        handle.stop().await;
        assert_eq!(next(&mut events).await, None);
        assert_eq!(connects(), [device_path(1), device_path(1)]);
    });
}

#[test]
#[ignore = "quick: needs dbus"]
fn payment_aborts_pending_mesh_connect() {
    run_on_private_bus("mock_daemon::central::payment_aborts_pending_mesh_connect", async {
        let bluez = Bluez::start().await;
        let asked = || bluez.state.lock().unwrap();
        asked().powered = true;
        asked().connect_hangs = true;
        bluez.plug_in();
        let session = Session { uuid: [5; 16], key: [6; 32], psm: None };
        bluez.add_device(1, SERVICE, false);
        bluez.add_device(2, session.uuid, false);
        let (handle, _events) = start(Config { channels: false, ..Config::new(b"net") }).unwrap();
        until("the mesh attempt", || !asked().connects.is_empty()).await;
        handle.pay(session, vec![16; 300], PATIENCE.as_millis() as u64).await.unwrap();
        until("the abort", || asked().disconnects > 0).await;
        until("the payee's attempt", || asked().connects.contains(&device_path(2))).await;
    });
}
