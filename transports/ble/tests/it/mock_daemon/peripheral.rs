//! Tests of the driver as a peripheral: concurrent centrals on one GATT service, and advertisement
//! registration.

use std::time::{Duration, Instant};

use hundi_transport_ble::{Config, Event, Events, start};
use hundi_transports::ble::advertisement::{INFO, NOTIFY, WRITE, fingerprint};
use hundi_transports::ble::hint::Session;
use hundi_transports::ble::info;
use hundi_transports::ble::link::{Callee, Event as Said, Link, Setting};
use hundi_transports::channel::LinkKey;
use hundi_transports::conformance::PATIENCE;
use hundi_transports::link::{CloseReason, LinkEvent, LinkId};
use tokio::sync::mpsc;

use crate::kit::{next, run_on_private_bus, until, wait_for};
use crate::mock_daemon::bluez::{Bluez, Characteristic};

/// A simulated central: a sans-IO link whose fragments pass through the mock daemon.
struct Central {
    number: u8,
    link: Link,
}

/// The simulated centrals and the notification stream that they share.
struct Centrals {
    started: Instant,
    write: Characteristic,
    notified: mpsc::Receiver<Vec<u8>>,
    centrals: Vec<Central>,
}

impl Centrals {
    fn add(&mut self, number: u8, callee: Callee) {
        let setting = Setting { network: b"net", greeting: [number; 4], entropy: [number; 32] };
        let link = Link::initiate(self.now_ms(), &setting, callee);
        self.centrals.push(Central { number, link });
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap()
    }

    /// Exchanges fragments until a central's link emits an event. Returns that central's number and
    /// the event.
    async fn next_link_event(&mut self) -> (u8, Said) {
        loop {
            let now_ms = self.now_ms();
            for central in &mut self.centrals {
                central.link.on_time(now_ms);
                while let Some(bytes) = central.link.transmit(now_ms, 182) {
                    self.write.write(central.number, bytes).await;
                }
                if let Some(said) = central.link.next_event(now_ms) {
                    return (central.number, said);
                }
            }
            let wait = tokio::time::sleep(Duration::from_millis(20));
            tokio::select! {
                Some(value) = self.notified.recv() => for central in &mut self.centrals {
                    central.link.receive(now_ms, &value);
                },
                () = wait => {}
            }
            assert!(self.started.elapsed() < PATIENCE, "nothing happens any more");
        }
    }
}

async fn up(events: &mut Events) -> LinkId {
    wait_for(events, |event| match event {
        Event::Link(LinkEvent::Up(info)) => Some(info.link),
        _ => None,
    })
    .await
}

#[test]
#[ignore = "quick: needs dbus"]
fn mesh_peers_and_payer_share_gatt_service() {
    run_on_private_bus("mock_daemon::peripheral::mesh_peers_and_payer_share_gatt_service", async {
        let bluez = Bluez::start().await;
        bluez.state.lock().unwrap().powered = true;
        bluez.plug_in();
        let config = Config { channels: false, ..Config::new(b"net") };
        let (handle, mut events) = start(config).unwrap();
        assert!(matches!(next(&mut events).await, Some(Event::On { .. })));
        handle.hold([9; 32]).await.unwrap();
        for number in [1, 2, 3] {
            bluez.add_device(number, [0x77; 16], true);
        }
        let notify = bluez.characteristic(NOTIFY).await;
        let (_matching, notified) = bluez.notifications(&notify).await;
        notify.subscribe().await;
        let write = bluez.characteristic(WRITE).await;
        let mut centrals = Centrals { started: Instant::now(), write, notified, centrals: vec![] };

        // The INFO characteristic contains the advertised beacon, with the node's current id.
        let value = bluez.characteristic(INFO).await.read(1).await;
        let beacon = info::decode(&value).unwrap().beacon.unwrap();
        assert_eq!(beacon.fingerprint, fingerprint(&[9; 32], beacon.id));

        // Two mesh peers connect concurrently.
        centrals.add(1, Callee::Stranger);
        centrals.add(2, Callee::Stranger);
        let mut greetings = Vec::new();
        while greetings.len() < 2 {
            let (_, Said::Up { greeting, .. }) = centrals.next_link_event().await else { panic!() };
            greetings.push(greeting);
        }
        assert_eq!(greetings, [Some(beacon.id); 2]);
        for central in &mut centrals.centrals {
            central.link.send(&vec![central.number; 3_000]).unwrap();
        }
        let talk = async {
            let mut links = Vec::new();
            while links.len() < 2 {
                let (link, bytes) = wait_for(&mut events, |event| match event {
                    Event::Link(LinkEvent::Message { link, bytes }) => Some((link, bytes)),
                    _ => None,
                })
                .await;
                assert_eq!(bytes, vec![bytes[0]; 3_000]);
                handle.send(link, vec![bytes[0] + 100; 2_000]).await.unwrap();
                links.push((bytes[0], link));
            }
            links
        };
        let hear = async {
            for _ in 0..2 {
                let (number, said) = centrals.next_link_event().await;
                assert_eq!(said, Said::Message(vec![number + 100; 2_000]));
            }
        };
        let (links, ()) = tokio::join!(talk, hear);

        // Central 1 closes its link, and central 2 moves out of range.
        let now_ms = centrals.now_ms();
        let at = centrals.centrals.iter().position(|central| central.number == 1).unwrap();
        centrals.centrals[at].link.close(now_ms);
        let (number, said) = centrals.next_link_event().await;
        assert_eq!((number, said), (1, Said::Down(CloseReason::ClosedHere)));
        bluez.disconnect_device(2);
        centrals.centrals.clear();
        let mut downs = Vec::new();
        while downs.len() < 2 {
            downs.push(
                wait_for(&mut events, |event| match event {
                    Event::Link(LinkEvent::Down { link, reason }) => Some((link, reason)),
                    _ => None,
                })
                .await,
            );
        }
        let link_of = |number| links.iter().find(|(of, _)| *of == number).unwrap().1;
        assert!(downs.contains(&(link_of(1), CloseReason::ClosedThere)), "{downs:?}");
        assert!(downs.contains(&(link_of(2), CloseReason::Cut)), "{downs:?}");

        // A payer sends its payment in the first message and gets the receipt in response.
        let key = LinkKey::from_bytes([77; 32]);
        let session = Session { uuid: [5; 16], key: key.public(), psm: None };
        handle.invite(Some((session, key))).await.unwrap();
        centrals.add(3, Callee::Payee { session, first: vec![16; 1_496] });
        let pay = async {
            let link = up(&mut events).await;
            let first = next(&mut events).await;
            assert_eq!(first, Some(Event::First { link, bytes: vec![16; 1_496] }));
            handle.send(link, vec![17; 243]).await.unwrap();
        };
        let answer = async {
            assert!(matches!(centrals.next_link_event().await, (3, Said::Up { .. })));
            assert_eq!(centrals.next_link_event().await, (3, Said::Message(vec![17; 243])));
        };
        tokio::join!(pay, answer);
        let value = bluez.characteristic(INFO).await.read(3).await;
        assert_eq!(info::decode(&value).unwrap().beacon, None, "nothing says whose session it is");
        handle.stop().await;
        while next(&mut events).await.is_some() {}
    });
}

/// BlueZ numbers advertisements, so the previous one must be unregistered for the next to reuse its
/// number.
#[test]
#[ignore = "quick: needs dbus"]
fn old_advertisement_is_unregistered_before_next() {
    let name = "mock_daemon::peripheral::old_advertisement_is_unregistered_before_next";
    run_on_private_bus(name, async {
        let bluez = Bluez::start().await;
        bluez.state.lock().unwrap().powered = true;
        bluez.plug_in();
        let config = Config { channels: false, ..Config::new(b"net") };
        let (handle, mut events) = start(config).unwrap();
        assert!(matches!(next(&mut events).await, Some(Event::On { .. })));
        let mut shown = String::new();
        for number in 0..11 {
            let key = LinkKey::from_bytes([number + 1; 32]);
            let session = Session { uuid: [number; 16], key: key.public(), psm: None };
            // The eleventh advertisement comes from the periodic renewal, without a command.
            if number < 10 {
                handle.invite(Some((session, key))).await.unwrap();
            }
            let before = core::mem::take(&mut shown);
            while shown.is_empty() || shown == before {
                tokio::time::sleep(Duration::from_millis(1)).await;
                let asked = bluez.state.lock().unwrap();
                shown = asked.advertisements.first().map(|of| of.1.clone()).unwrap_or_default();
            }
        }
        handle.stop().await;
        assert_eq!(next(&mut events).await, None);
        assert_eq!(bluez.state.lock().unwrap().advertisements_max, 1);
    });
}

/// BlueZ leaks one of its five slots if an advertisement's owner exits during registration.
#[test]
#[ignore = "quick: needs dbus"]
fn stop_during_registration_unregisters_advertisement() {
    let name = "mock_daemon::peripheral::stop_during_registration_unregisters_advertisement";
    run_on_private_bus(name, async {
        let bluez = Bluez::start().await;
        bluez.state.lock().unwrap().powered = true;
        bluez.state.lock().unwrap().registering = Duration::from_millis(300);
        bluez.plug_in();
        let config = Config { channels: false, ..Config::new(b"net") };
        let (handle, mut events) = start(config).unwrap();
        assert!(matches!(next(&mut events).await, Some(Event::On { .. })));
        handle.stop().await;
        assert_eq!(next(&mut events).await, None);
        until("it was put on the air and taken back", || {
            let asked = bluez.state.lock().unwrap();
            asked.advertisements_max == 1 && asked.advertisements.is_empty()
        })
        .await;
    });
}
