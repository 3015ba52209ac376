//! Tests of recovery from a missing, powered-off or unplugged adapter, and from a daemon that
//! crashes, restarts or hangs.

use hundi_transport_ble::{AdapterError, Config, Event, start};
use hundi_transports::ble::advertisement::WRITE;

use crate::kit::{next, run_on_private_bus, until};
use crate::mock_daemon::bluez::Bluez;

fn config() -> Config {
    let channels = false;
    Config { adapter: Some("hci0".to_owned()), channels, ..Config::new(b"net") }
}

fn on() -> Option<Event> {
    Some(Event::On { adapter: "hci0".to_owned(), psm: None })
}

/// Waits until the driver has registered its service and is advertising and scanning.
async fn wait_until_running(bluez: &Bluez) {
    until("everything is registered", || {
        let asked = bluez.state.lock().unwrap();
        let registered = [&asked.applications, &asked.advertisements].map(Vec::len);
        registered == [1, 1] && asked.discoveries.len() == 1
    })
    .await;
}

#[test]
#[ignore = "quick: needs dbus"]
fn driver_recovers_from_adapter_and_daemon_loss() {
    run_on_private_bus(
        "mock_daemon::recovery::driver_recovers_from_adapter_and_daemon_loss",
        async {
            let name = "hci0".to_owned();
            let (handle, mut events) = start(config()).unwrap();
            assert_eq!(next(&mut events).await, Some(Event::Off(AdapterError::NoDaemon)));
            let bluez = Bluez::start().await;
            let (wanted, there) = (Some(name.clone()), Vec::new());
            let missing = AdapterError::NoAdapter { wanted, there };
            assert_eq!(next(&mut events).await, Some(Event::Off(missing)));
            bluez.plug_in();
            let off = AdapterError::PoweredOff { name: name.clone() };
            assert_eq!(next(&mut events).await, Some(Event::Off(off.clone())));
            bluez.set_powered(true);
            assert_eq!(next(&mut events).await, on());
            wait_until_running(&bluez).await;
            bluez.set_powered(false);
            assert_eq!(next(&mut events).await, Some(Event::Off(off)));
            bluez.set_powered(true);
            assert_eq!(next(&mut events).await, on());
            wait_until_running(&bluez).await;
            bluez.unplug();
            let gone = next(&mut events).await;
            assert!(matches!(gone, Some(Event::Off(AdapterError::Removed { .. }))), "{gone:?}");
            let gone = next(&mut events).await;
            assert!(matches!(gone, Some(Event::Off(AdapterError::NoAdapter { .. }))), "{gone:?}");
            bluez.plug_in();
            assert_eq!(next(&mut events).await, on());
            // Restart the daemon quickly. No signal is sent, but all registrations are lost.
            bluez.kill().await;
            let bluez = Bluez::start_with_adapter().await;
            let restarted = next(&mut events).await;
            let Some(Event::Off(AdapterError::DaemonRestarted | AdapterError::NoDaemon)) =
                restarted
            else {
                panic!("{restarted:?}");
            };
            assert_eq!(next(&mut events).await, on());
            wait_until_running(&bluez).await;
            // Keep the daemon down until the driver notices.
            bluez.kill().await;
            let dead = next(&mut events).await;
            assert_eq!(dead, Some(Event::Off(AdapterError::NoDaemon)));
            let bluez = Bluez::start_with_adapter().await;
            assert_eq!(next(&mut events).await, on());
            bluez.hang();
            assert_eq!(next(&mut events).await, Some(Event::Off(AdapterError::NoAnswer)));
            handle.stop().await;
            assert_eq!(next(&mut events).await, None);
        },
    );
}

/// If BlueZ was only unresponsive, it still holds the connection, and would report the device's
/// cached services instead of its advertisements.
#[test]
#[ignore = "quick: needs dbus"]
fn stale_connection_is_released_after_adapter_returns() {
    let name = "mock_daemon::recovery::stale_connection_is_released_after_adapter_returns";
    run_on_private_bus(name, async {
        let bluez = Bluez::start().await;
        bluez.state.lock().unwrap().powered = true;
        bluez.plug_in();
        let (handle, mut events) = start(config()).unwrap();
        assert_eq!(next(&mut events).await, on());
        wait_until_running(&bluez).await;
        bluez.add_device_with_cached_services(1);
        // An empty acknowledgement opens a link, which then waits for the central's first handshake
        // bytes.
        bluez.characteristic(WRITE).await.write(1, vec![0x00, 0x20, 0, 0, 32]).await;
        bluez.set_powered(false);
        assert!(matches!(next(&mut events).await, Some(Event::Off(_))));
        assert_eq!(bluez.state.lock().unwrap().removed, 0);
        bluez.set_powered(true);
        assert_eq!(next(&mut events).await, on());
        until("it is let go of", || {
            let asked = bluez.state.lock().unwrap();
            // A scan also removes the device once it is disconnected.
            asked.disconnects == 1 && asked.removed >= 1
        })
        .await;
        handle.stop().await;
    });
}
