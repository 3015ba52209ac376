//! Runs the link conformance suite on real WebSockets over TCP.
#![allow(clippy::unwrap_used, missing_docs)]

use futures::{Sink, SinkExt, Stream, StreamExt};
use hundi_transport_websocket::{Events, Handle, start};
use hundi_transports::conformance::Rig;
use hundi_transports::conformance::proxy::Proxy;
use hundi_transports::conformance_tests;
use hundi_transports::link::{Endpoint, LinkEvent, LinkId, SendError};
use std::collections::HashMap;
use std::future::ready;
use std::net::SocketAddr;
use tokio::net::{TcpListener, TcpStream};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, accept_async, client_async};

/// Adapter from a transport's handle and event receiver to `Endpoint`.
struct End(Handle, Events);

impl Endpoint for End {
    async fn send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        self.0.send(link, bytes).await
    }

    fn try_send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        self.0.try_send(link, bytes)
    }

    async fn close(&self, link: LinkId) {
        self.0.close(link);
    }

    async fn next(&mut self) -> Option<LinkEvent> {
        self.1.next().await
    }
}

struct SocketRig {
    ends: Vec<(Handle, SocketAddr)>,
    proxies: HashMap<(usize, usize), Proxy>,
}

/// Adapts a WebSocket to a stream and sink of its binary messages.
fn frames(
    socket: WebSocketStream<TcpStream>,
) -> impl Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Unpin + Send {
    let frames = socket.take_while(|message| ready(message.is_ok()));
    let frames = frames.filter_map(|message| {
        ready(match message {
            Ok(Message::Binary(bytes)) => Some(bytes.to_vec()),
            _ => None,
        })
    });
    Box::pin(frames.with(|bytes: Vec<u8>| {
        ready(Ok::<_, tokio_tungstenite::tungstenite::Error>(Message::binary(bytes)))
    }))
}

impl Rig for SocketRig {
    type End = End;

    async fn new(count: usize) -> (Self, Vec<End>) {
        let (mut ends, mut all) = (Vec::new(), Vec::new());
        for _ in 0..count {
            let (handle, events) = start(b"conformance");
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            ends.push((handle.clone(), listener.local_addr().unwrap()));
            let serving = handle.clone();
            tokio::spawn(async move {
                while let Ok((stream, _)) = listener.accept().await {
                    let handle = serving.clone();
                    tokio::spawn(async move {
                        let socket = accept_async(stream).await.unwrap();
                        handle.carry(frames(socket), false).await;
                    });
                }
            });
            all.push(End(handle, events));
        }
        (Self { ends, proxies: HashMap::new() }, all)
    }

    async fn connect(&mut self, from: usize, to: usize) {
        let proxy = Proxy::new(self.ends[to].1).await;
        let stream = TcpStream::connect(proxy.address).await.unwrap();
        let (socket, _) = client_async("ws://127.0.0.1/", stream).await.unwrap();
        let handle = self.ends[from].0.clone();
        tokio::spawn(async move { handle.carry(frames(socket), true).await });
        self.proxies.insert((from, to), proxy);
    }

    async fn cut(&mut self, from: usize, to: usize, after_bytes: usize) {
        self.proxies[&(from, to)].cut(after_bytes);
    }

    async fn garble(&mut self, from: usize, to: usize) {
        self.proxies[&(from, to)].garble();
    }

    /// Covers the send queue, the socket buffers on both sides of the proxy, and the event queue.
    fn backlog_bytes_max() -> usize {
        // The last number in the sysctl is the maximum buffer size.
        let most = |buffer: &str| -> usize {
            let sizes =
                std::fs::read_to_string(format!("/proc/sys/net/ipv4/tcp_{buffer}")).unwrap();
            sizes.split_whitespace().last().unwrap().parse().unwrap()
        };
        2 * (most("rmem") + most("wmem")) + 12 * 1024 * 1024
    }
}

conformance_tests!(SocketRig);

#[tokio::test]
async fn sleeper_gets_only_newest_deferred_message_and_only_with_another() {
    let ((bank, mut at_bank), (phone, mut at_phone)) = (start(b"sleep"), start(b"sleep"));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let serving = bank.clone();
    tokio::spawn(async move {
        let socket = frames(accept_async(listener.accept().await.unwrap().0).await.unwrap());
        let topic = |message: &[u8]| message.get(1).map(|it| u16::from(*it));
        serving.respond_to_sleeper(socket, futures::stream::empty().boxed(), topic).await;
    });
    let (socket, _) = client_async("ws://127.0.0.1/", stream).await.unwrap();
    tokio::spawn(async move { phone.carry(frames(socket), true).await });
    let Some(LinkEvent::Up(info)) = at_bank.next().await else { panic!("no link") };
    for message in [vec![1, 7], vec![2, 8], vec![3, 7], vec![4]] {
        bank.send(info.link, message).await.unwrap();
    }
    let mut received = Vec::new();
    while received.last() != Some(&4) {
        if let LinkEvent::Message { bytes, .. } = at_phone.next().await.unwrap() {
            received.push(bytes[0]);
        }
    }
    assert_eq!(received, [3, 2, 4]);
}
