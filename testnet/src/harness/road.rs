//! The way of one browser to a server on this machine, which can be closed while others go on.

use anyhow::Result;
use std::io;
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

/// A road; it ends with the program.
#[derive(Clone, Debug)]
pub struct Road {
    /// Where the server really is.
    pub to: SocketAddr,
    /// Where whoever takes the road connects.
    pub from: SocketAddr,
    /// What goes on it; nothing while it is closed.
    on: Arc<Mutex<Option<Vec<TcpStream>>>>,
}

impl Road {
    /// Opens one.
    ///
    /// # Errors
    /// When there is no port for it.
    pub fn new(to: SocketAddr) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let road =
            Self { to, from: listener.local_addr()?, on: Arc::new(Mutex::new(Some(vec![]))) };
        let served = road.clone();
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                // Whoever finds no way is told so by the closed connection.
                let _told = served.carry(&stream);
            }
        });
        Ok(road)
    }

    fn held(&self) -> MutexGuard<'_, Option<Vec<TcpStream>>> {
        self.on.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn carry(&self, near: &TcpStream) -> io::Result<()> {
        if let Some(on) = &mut *self.held() {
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

    /// Closes it: whatever is on it is cut off.
    pub fn close(&self) {
        for stream in self.held().take().into_iter().flatten() {
            // It may have ended by itself.
            let _gone = stream.shutdown(Shutdown::Both);
        }
    }

    /// Opens it again.
    pub fn reopen(&self) {
        self.held().get_or_insert_default();
    }
}
