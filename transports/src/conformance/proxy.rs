//! Fault-injecting TCP proxy on loopback. It can cut a connection after a given number of bytes or
//! inject garbage.
#![allow(clippy::unwrap_used)] // Test support code, which panics on failure.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

/// A TCP proxy that injects faults into the traffic towards its target.
#[derive(Clone)]
pub struct Proxy {
    /// The address to connect to instead of the target's.
    pub address: SocketAddr,
    shared: Arc<Shared>,
}

struct Shared {
    /// Bytes that may still be forwarded to the target before the cut.
    left: AtomicI64,
    garble: Notify,
}

impl Proxy {
    /// Starts a proxy to `target` on a free loopback port.
    pub async fn new(target: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let shared = Arc::new(Shared { left: AtomicI64::new(i64::MAX), garble: Notify::new() });
        let proxy = Proxy { address, shared: shared.clone() };
        tokio::spawn(async move {
            while let Ok((from, _)) = listener.accept().await {
                tokio::spawn(forward_connection(from, target, shared.clone()));
            }
        });
        proxy
    }

    /// Cuts the connection after forwarding `after_bytes` more bytes to the target.
    pub fn cut(&self, after_bytes: usize) {
        self.shared.left.store(i64::try_from(after_bytes).unwrap(), Ordering::SeqCst);
    }

    /// Injects 64 bytes of garbage into the stream towards the target.
    pub fn garble(&self) {
        self.shared.garble.notify_one();
    }
}

async fn forward_connection(from: TcpStream, target: SocketAddr, shared: Arc<Shared>) {
    let to = TcpStream::connect(target).await.unwrap();
    let (mut from_read, mut from_write) = from.into_split();
    let (mut to_read, mut to_write) = to.into_split();
    let back = tokio::spawn(async move {
        let _ = tokio::io::copy(&mut to_read, &mut from_write).await;
    });
    let mut buffer = vec![0; 4_096];
    loop {
        tokio::select! {
            () = shared.garble.notified() => {
                if to_write.write_all(&[0x5a; 64]).await.is_err() {
                    break;
                }
            }
            length = from_read.read(&mut buffer) => {
                let Ok(length @ 1..) = length else { break };
                let length = i64::try_from(length).unwrap();
                let left = shared.left.fetch_sub(length, Ordering::SeqCst);
                let passing = usize::try_from(length.min(left).max(0)).unwrap();
                if to_write.write_all(&buffer[..passing]).await.is_err() || left < length {
                    break;
                }
            }
        }
    }
    // Stop the reverse direction too, which drops both sockets.
    back.abort();
}
