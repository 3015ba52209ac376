//! Gateways without direct routes or fixed addresses: the outbound proxy, and peers' host names.

use crate::command_line::{init, spawn_with};
use hundi_kit::wait::wait_for;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;

fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, port)
}

fn first_line(listener: &TcpListener) -> String {
    let (stream, _) = wait_for("a connection", || listener.accept().ok());
    stream.set_nonblocking(false).unwrap();
    BufReader::new(stream).lines().next().unwrap().unwrap()
}

#[test]
fn peer_is_dialled_by_host_name() {
    let (parent, (peer, port)) = (tempfile::tempdir().unwrap(), listen());
    let dir = parent.path().join("bank");
    init(&dir);
    let _process = spawn_with(&dir, &["--peers", &format!("localhost:{port}")], &[]);
    assert!(first_line(&peer).contains("/multistream/"));
}

#[test]
fn provider_is_reached_through_outbound_proxy() {
    let (parent, (proxy, port)) = (tempfile::tempdir().unwrap(), listen());
    let [dir, rails] = ["bank", "rails.toml"].map(|it| parent.path().join(it));
    init(&dir);
    // This form of the loopback address is not exempt from the proxy.
    let provider = format!("[::ffff:127.0.0.1]:{port}");
    std::fs::write(&rails, format!("exchange.rates = 'https://{provider}/rates'")).unwrap();
    let variables = [
        ("HUNDI_GATEWAY_OUTBOUND_PROXY", &*format!("http://127.0.0.1:{port}")),
        ("HUNDI_GATEWAY_RAILS_FILE", rails.to_str().unwrap()),
    ];
    let _process = spawn_with(&dir, &[], &variables);
    assert_eq!(first_line(&proxy), format!("CONNECT {provider} HTTP/1.1"));
}
