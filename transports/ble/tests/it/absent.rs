//! Tests that without D-Bus the driver reports the error once, keeps handling commands and stops
//! cleanly.

use std::time::{Duration, Instant};

use hundi_transport_ble::{AdapterError, Config, Event, start};
use hundi_transports::ble::hint::Session;

use crate::kit::{next, run_at};

#[test]
fn missing_dbus_is_reported_and_not_fatal() {
    let nowhere = "unix:path=/nonexistent/hundi-test-bus";
    run_at(nowhere, "absent::missing_dbus_is_reported_and_not_fatal", async {
        let started = Instant::now();
        let (handle, mut events) = start(Config::new(b"net")).unwrap();
        let first = next(&mut events).await.unwrap();
        let Event::Off(error @ AdapterError::NoBus { .. }) = first else { panic!("{first:?}") };
        assert!(error.to_string().ends_with("start dbus-daemon"), "{error}");
        // The payment times out, and the missing bus is not reported a second time.
        let session = Session { uuid: [1; 16], key: [2; 32], psm: None };
        handle.pay(session, vec![3; 200], 1_500).await.unwrap();
        assert_eq!(next(&mut events).await, Some(Event::NoAnswer));
        assert!(started.elapsed() >= Duration::from_millis(1_400), "it was not given up early");
        handle.stop().await;
        assert_eq!(next(&mut events).await, None);
        assert!(handle.hold([4; 32]).await.is_err());
    });
}
