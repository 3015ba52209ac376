//! A TCP proxy between one client and a local server. Closing it takes that client offline
//! without affecting others.

use anyhow::Result;
use std::io;
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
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
}

impl Road {
    /// Starts a proxy to `to` on a free loopback port.
    ///
    /// # Errors
    /// Fails if no port can be bound.
    pub fn new(to: SocketAddr) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let road =
            Self { to, from: listener.local_addr()?, streams: Arc::new(Mutex::new(Some(vec![]))) };
        let served = road.clone();
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                // Ignore errors: the client sees them as a closed connection.
                let _told = served.forward(stream);
            }
        });
        Ok(road)
    }

    fn lock_streams(&self) -> MutexGuard<'_, Option<Streams>> {
        self.streams.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn forward(&self, near: TcpStream) -> io::Result<()> {
        if let Some(on) = &mut *self.lock_streams() {
            let [near, far] = [near, TcpStream::connect(self.to)?].map(Arc::new);
            on.retain(|it| it.strong_count() > 0);
            for (from, to) in [(&near, &far), (&far, &near)] {
                to.set_nodelay(true)?;
                let (from, to) = (Arc::clone(from), Arc::clone(to));
                on.push(Arc::downgrade(&from));
                thread::spawn(move || {
                    let _ended = io::copy(&mut &*from, &mut &*to);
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
