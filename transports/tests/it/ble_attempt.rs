//! Tests that a payment preempts a pending Bluetooth connection attempt.

use hundi_transports::ble::advertisement::{Advertisement, decode};
use hundi_transports::ble::contacts::{Address, Choice};
use hundi_transports::ble::hint::Session;
use hundi_transports::ble::radio::{Config, ConnectionId, Input, Output, Radio, Role};
use hundi_transports::channel::LinkKey;

const FIRST: Address = Address([1; 16]);
const SECOND: Address = Address([2; 16]);

fn session(number: u8) -> Session {
    Session { uuid: [number; 16], key: LinkKey::from_bytes([7; 32]).public(), psm: None }
}

fn pay(number: u8) -> Input {
    Input::Pay { session: session(number), first: vec![3; 200], until_ms: 30_000 }
}

fn sighted(address: Address, advertisement: Advertisement) -> Input {
    Input::Sighted { address, sighting: decode(&advertisement.encode()) }
}

/// Returns a radio that is connecting to `FIRST`, which is payee 1 if `pays` and otherwise a mesh
/// peer.
fn connecting(pays: bool) -> Radio {
    let mut radio = Radio::new(0, Config::new(b"net"), [1; 32]);
    let _ = radio.handle(0, Input::Powered(true));
    let _ = radio.handle(0, if pays { pay(1) } else { Input::Time });
    let shown = if pays { Advertisement::Payee([1; 16]) } else { Advertisement::Bare };
    let outputs = radio.handle(0, sighted(FIRST, shown));
    assert!(outputs.contains(&Output::Connect { address: FIRST, psm: None }));
    let _ = radio.handle(0, Input::Time);
    assert_eq!(radio.obsolete_attempt(), None);
    radio
}

#[test]
fn payment_preempts_pending_connection_attempt() {
    for pays in [false, true] {
        let mut radio = connecting(pays);
        assert!(radio.handle(1, pay(2)).contains(&Output::Scan { fast: true }));
        assert_eq!(radio.obsolete_attempt(), Some(FIRST));
        let _ = radio.handle(1, sighted(SECOND, Advertisement::Payee([2; 16])));
        let outputs = radio.handle(1, Input::ConnectFailed { address: FIRST });
        assert!(outputs.contains(&Output::Connect { address: SECOND, psm: None }));
        assert_eq!(radio.obsolete_attempt(), None);
    }
}

#[test]
fn new_payment_is_never_sent_to_previous_payee() {
    let mut radio = connecting(true);
    let _ = radio.handle(1, pay(2));
    let (connection, role) = (ConnectionId(1), Role::Central);
    let input = Input::Connected { connection, address: FIRST, role, bytes_max: 182, beacon: None };
    assert_eq!(radio.handle(2, input), [Output::Disconnect { connection }]);
}

#[test]
fn timed_out_payment_cancels_pending_connection_attempt() {
    let mut radio = connecting(true);
    let _ = radio.handle(1, pay(1));
    assert_eq!(radio.obsolete_attempt(), None);
    let outputs = radio.handle(30_000, Input::Time);
    assert!(outputs.contains(&Output::NoAnswer));
    assert_eq!((radio.searched_session(), radio.obsolete_attempt()), (None, Some(FIRST)));
}

#[test]
fn requesting_payment_cancels_pending_mesh_connection_without_backoff() {
    let mut radio = connecting(false);
    let _ = radio.handle(1, Input::Invite(Some((session(1), LinkKey::from_bytes([7; 32])))));
    assert_eq!(radio.obsolete_attempt(), Some(FIRST));
    let _ = radio.handle(2, Input::ConnectFailed { address: FIRST });
    assert_eq!(radio.judge(2, FIRST), Choice::Connect);
}
