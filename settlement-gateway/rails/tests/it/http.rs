//! The HTTP client's limits, and how it classifies failures as "not sent" or "outcome unknown".

use crate::fixtures::{canned, endpoint, start};
use hundi_rails::simulator::{Provider, Simulator};
use hundi_rails::{CallError, Endpoint, HttpClient};
use std::io::{Read, Write};
use std::net::TcpListener;
use std::time::Duration;

/// Makes a failing request to a URL that contains an API key, asserts that the key is not leaked,
/// and returns the error.
fn failure(url: &str, timeout_ms: u64) -> CallError {
    let timeout = Duration::from_millis(timeout_ms);
    let client = HttpClient::new(Endpoint { timeout, ..endpoint(&format!("{url}/?key=hidden")) });
    let error = client.post_json(&[], b"{}", 100).unwrap_err();
    assert!(!format!("{client:?} {error:?}").contains("hidden"));
    error
}

#[test]
fn only_connection_failures_are_classified_as_not_sent() {
    // A socket that is bound but does not listen refuses connections.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let refused = failure(&format!("http://{}", closed.local_addr().unwrap()), 60_000);
    assert_eq!(refused, CallError::NotSent("the connection was refused".into()));
    assert!(matches!(failure("not a URL", 60_000), CallError::NotSent(_)));

    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap();
    assert!(matches!(failure(&format!("https://{address}"), 200), CallError::NotSent(_)));
    assert!(matches!(failure(&format!("http://{address}"), 2000), CallError::Unknown(_)));
    assert!(matches!(failure(&canned(&[(0, "")]).0, 60_000), CallError::Unknown(_)));
}

#[test]
fn failed_tls_handshake_is_classified_as_not_sent() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let mut stream = listener.accept().unwrap().0;
        stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").unwrap();
        drop(stream.read_to_end(&mut Vec::new()));
    });
    assert!(matches!(failure(&url, 60_000), CallError::NotSent(it) if it.contains("TLS")));
}

#[test]
fn bodies_are_bounded_and_redirects_are_not_followed() {
    let (url, _) = canned(&[(200, "12345"), (200, "123456"), (302, "")]);
    let client = HttpClient::new(endpoint(&url));
    assert_eq!(client.get(5), Ok((200, b"12345".to_vec())));
    assert_eq!(client.get(5), Err(CallError::Unknown("the reply is too large".into())));
    assert_eq!(client.get(5), Ok((302, Vec::new())));
}

#[test]
fn dropped_simulator_frees_its_port() {
    let (simulator, adapter) = start(Provider::Connector);
    adapter.banks("NGN").unwrap();
    let port = simulator.url().rsplit(':').next().unwrap().parse().unwrap();
    drop(simulator);
    Simulator::start_on(Provider::Connector, port).unwrap();
}
