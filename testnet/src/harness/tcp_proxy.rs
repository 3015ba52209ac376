//! A TCP proxy between one browser and a local server. Closing it takes that browser offline
//! without affecting others.

use anyhow::Result;
use std::io;
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

/// A TCP proxy that can be closed and reopened. Its threads run until the process exits.
#[derive(Clone, Debug)]
pub struct Road {
    /// Address of the server.
    pub to: SocketAddr,
    /// Address on which the proxy listens.
    pub from: SocketAddr,
    /// The proxied sockets, or `None` while the proxy is closed.
    streams: Arc<Mutex<Option<Vec<TcpStream>>>>,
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
                let _told = served.forward(&stream);
            }
        });
        Ok(road)
    }

    fn lock_streams(&self) -> MutexGuard<'_, Option<Vec<TcpStream>>> {
        self.streams.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn forward(&self, near: &TcpStream) -> io::Result<()> {
        if let Some(on) = &mut *self.lock_streams() {
            let far = TcpStream::connect(self.to)?;
            for (from, to) in [(near, &far), (&far, near)] {
                let (mut from, mut to) = (from.try_clone()?, to.try_clone()?);
                on.push(from.try_clone()?);
                thread::spawn(move || {
                    let _ended = io::copy(&mut from, &mut to);
                    let _gone = to.shutdown(Shutdown::Write);
                });
            }
        }
        Ok(())
    }

    /// Drops all proxied connections, and rejects new ones.
    pub fn close(&self) {
        for stream in self.lock_streams().take().into_iter().flatten() {
            // Ignore errors: the connection may already be closed.
            let _gone = stream.shutdown(Shutdown::Both);
        }
    }

    /// Accepts connections again.
    pub fn reopen(&self) {
        self.lock_streams().get_or_insert_default();
    }
}
