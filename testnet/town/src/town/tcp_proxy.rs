//! A TCP proxy between one client and a local server. Closing it takes that client offline
//! without affecting others. It also counts the bytes that pass.

use anyhow::Result;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::thread;

/// Sockets that close once the threads that copy between them have ended.
type Streams = Vec<Weak<TcpStream>>;

/// A TCP proxy that can be closed and reopened. Its threads run until the process exits.
#[derive(Clone, Debug)]
pub struct Road {
    /// Address of the server.
    pub to: SocketAddr,
    /// Address on which the proxy listens.
    pub from: SocketAddr,
    /// The proxied sockets, or `None` while the proxy is closed.
    streams: Arc<Mutex<Option<Streams>>>,
    /// Byte counts: to the server, and from the server.
    counts: [Arc<AtomicU64>; 2],
}

impl Road {
    /// Starts a proxy to `to` on a free loopback port.
    ///
    /// # Errors
    /// Fails if no port can be bound.
    pub fn new(to: SocketAddr) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let streams = Arc::new(Mutex::new(Some(vec![])));
        let road = Self { to, from: listener.local_addr()?, streams, counts: Default::default() };
        let served = road.clone();
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                // Ignore errors: the client sees them as a closed connection.
                let _told = served.forward(stream);
            }
        });
        Ok(road)
    }

    /// Returns the number of bytes that have passed in both directions.
    pub fn bytes(&self) -> u64 {
        self.counts.iter().map(|count| count.load(Ordering::Relaxed)).sum()
    }

    /// Returns the number of bytes that the server has sent.
    pub fn bytes_down(&self) -> u64 {
        self.counts[1].load(Ordering::Relaxed)
    }

    fn lock_streams(&self) -> MutexGuard<'_, Option<Streams>> {
        self.streams.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn forward(&self, near: TcpStream) -> io::Result<()> {
        if let Some(on) = &mut *self.lock_streams() {
            let [near, far] = [near, TcpStream::connect(self.to)?].map(Arc::new);
            on.retain(|it| it.strong_count() > 0);
            for ((from, to), count) in [(&near, &far), (&far, &near)].into_iter().zip(&self.counts)
            {
                to.set_nodelay(true)?;
                let (from, to, count) = (Arc::clone(from), Arc::clone(to), Arc::clone(count));
                on.push(Arc::downgrade(&from));
                thread::spawn(move || {
                    let (mut from, mut to, mut buffer) = (&*from, &*to, [0; 16_384]);
                    while let Ok(length @ 1..) = from.read(&mut buffer) {
                        count.fetch_add(length as u64, Ordering::Relaxed);
                        if to.write_all(&buffer[..length]).is_err() {
                            break;
                        }
                    }
                    let _gone = to.shutdown(Shutdown::Write);
                });
            }
        }
        Ok(())
    }

    /// Drops all proxied connections, and rejects new ones.
    pub fn close(&self) {
        for stream in self.lock_streams().take().iter().flatten().filter_map(Weak::upgrade) {
            // Ignore errors: the connection may already be closed.
            let _gone = stream.shutdown(Shutdown::Both);
        }
    }

    /// Accepts connections again.
    pub fn reopen(&self) {
        self.lock_streams().get_or_insert_default();
    }
}
