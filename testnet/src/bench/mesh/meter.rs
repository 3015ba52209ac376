//! A TCP proxy that counts bytes.

use anyhow::Result;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

/// A byte-counting TCP proxy. Its threads run until the process exits.
#[derive(Clone)]
pub(super) struct Meter {
    pub(super) address: SocketAddr,
    /// Byte counts: to the server, and from the server.
    counts: [Arc<AtomicU64>; 2],
}

impl Meter {
    pub(super) fn start(server: SocketAddr) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let meter = Self { address: listener.local_addr()?, counts: Default::default() };
        let proxy = meter.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                // Ignore errors: the client sees them as a closed connection.
                let _result = proxy.forward(&client, server);
            }
        });
        Ok(meter)
    }

    pub(super) fn bytes(&self) -> u64 {
        self.counts.iter().map(|count| count.load(Ordering::Relaxed)).sum()
    }

    pub(super) fn bytes_down(&self) -> u64 {
        self.counts[1].load(Ordering::Relaxed)
    }

    fn forward(&self, client: &TcpStream, server: SocketAddr) -> io::Result<()> {
        let server = TcpStream::connect(server)?;
        for ((from, to), count) in [(client, &server), (&server, client)].iter().zip(&self.counts) {
            to.set_nodelay(true)?;
            let (mut from, mut to, count) = (from.try_clone()?, to.try_clone()?, Arc::clone(count));
            thread::spawn(move || {
                let mut buffer = [0; 16_384];
                while let Ok(length @ 1..) = from.read(&mut buffer) {
                    count.fetch_add(length as u64, Ordering::Relaxed);
                    if to.write_all(&buffer[..length]).is_err() {
                        break;
                    }
                }
                let _result = to.shutdown(Shutdown::Write);
            });
        }
        Ok(())
    }
}
