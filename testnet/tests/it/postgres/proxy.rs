//! A proxy between a gateway and its database that can break a connection between any two
//! PostgreSQL protocol messages, in either direction.

use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use tempfile::TempDir;

const SOCKET: &str = ".s.PGSQL.5432";
/// Sentinel for the remaining message count: at or below this value, all traffic is blocked.
const BLOCKED: i64 = i64::MIN / 2;

/// A fault-injecting Unix socket proxy, which runs until the test process exits.
pub(super) struct Proxy {
    dir: TempDir,
    /// Number of messages to forward before breaking a connection. Negative once one has been
    /// broken.
    left: Arc<AtomicI64>,
    /// Size of the largest client message so far, in bytes.
    largest: Arc<AtomicUsize>,
}

impl Proxy {
    /// Starts a proxy to the database server whose socket is in the directory `server`.
    pub(super) fn start(server: &Path) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let listener = UnixListener::bind(dir.path().join(SOCKET)).unwrap();
        let left = Arc::new(AtomicI64::new(i64::MAX));
        let largest = Arc::new(AtomicUsize::new(0));
        let (server, passing, sent) = (server.join(SOCKET), left.clone(), largest.clone());
        std::thread::spawn(move || {
            for client in listener.incoming() {
                serve(client.unwrap(), &server, &passing, &sent);
            }
        });
        Self { dir, left, largest }
    }

    /// Returns the directory that contains the proxy's socket.
    pub(super) fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Forwards `messages` more messages, counted over all connections, then breaks the connection
    /// that carries the next one.
    pub(super) fn cut_after(&self, messages: i64) {
        self.left.store(messages, Ordering::SeqCst);
    }

    /// Blocks all traffic until the next call to [`Proxy::cut_after`].
    pub(super) fn block_all(&self) {
        self.left.store(BLOCKED, Ordering::SeqCst);
    }

    /// Returns the size of the largest client message so far, in bytes.
    pub(super) fn largest(&self) -> usize {
        self.largest.load(Ordering::SeqCst)
    }

    /// Returns whether a connection has been cut since the last call to [`Proxy::cut_after`].
    pub(super) fn has_cut(&self) -> bool {
        self.left.load(Ordering::SeqCst) < 0
    }
}

fn serve(client: UnixStream, server: &PathBuf, left: &Arc<AtomicI64>, largest: &Arc<AtomicUsize>) {
    if left.load(Ordering::SeqCst) <= BLOCKED {
        return;
    }
    // If the database server is down, for example after a kill, drop the client's connection too.
    let Ok(server) = UnixStream::connect(server) else { return };
    let sent = Some(Arc::clone(largest));
    let ways = [(client.try_clone(), server.try_clone(), sent), (Ok(server), Ok(client), None)];
    for (from, to, largest) in ways {
        let (from, to, left) = (from.unwrap(), to.unwrap(), Arc::clone(left));
        std::thread::spawn(move || {
            // When either direction ends, close both sockets.
            drop(forward(&from, &to, largest.as_deref(), &left));
            drop((from.shutdown(Shutdown::Both), to.shutdown(Shutdown::Both)));
        });
    }
}

/// Forwards whole protocol messages in one direction. `largest` is set only for the client's
/// direction, whose first message has no type byte.
fn forward(
    mut from: &UnixStream,
    mut to: &UnixStream,
    largest: Option<&AtomicUsize>,
    left: &AtomicI64,
) -> std::io::Result<()> {
    let mut kind = if largest.is_some() { 0 } else { 1 };
    loop {
        let mut message = vec![0; kind + 4];
        from.read_exact(&mut message)?;
        let length = u32::from_be_bytes(*message.last_chunk().unwrap()) as usize;
        message.resize(kind + length, 0);
        from.read_exact(&mut message[kind + 4..])?;
        if let Some(largest) = largest {
            largest.fetch_max(message.len(), Ordering::SeqCst);
        }
        // Break the connection only when the counter is exactly zero, so that later reconnections
        // work.
        let left = left.fetch_sub(1, Ordering::SeqCst);
        if left == 0 || left <= BLOCKED {
            return Ok(());
        }
        to.write_all(&message)?;
        kind = 1;
    }
}
