//! Loopback ports for nodes that start later, or restart.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{self, UnixListener};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};

/// Returns a free loopback address that a node can reuse after a restart. The port is below the
/// ephemeral range, so the OS does not assign it to another socket in the meantime.
pub fn own_address() -> SocketAddr {
    const PORTS: u32 = 12_000;
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let begin = std::process::id().wrapping_mul(97);
    let mut addresses = (0..PORTS).map(|_| {
        let next = begin.wrapping_add(NEXT.fetch_add(1, Ordering::Relaxed));
        let port = 20_000 + u16::try_from(next % PORTS).unwrap_or_default();
        SocketAddr::from(([127, 0, 0, 1], port))
    });
    let free =
        addresses.find(|address| claim_ports(address.port()) && TcpListener::bind(address).is_ok());
    free.unwrap_or(SocketAddr::from(([127, 0, 0, 1], 0)))
}

/// Claims the block of 32 ports around `port` until this program exits, so that parallel networks do
/// not pick a port that is free only while its node starts. Returns `false` if another has it.
fn claim_ports(port: u16) -> bool {
    static CLAIMS: Mutex<BTreeMap<u16, UnixListener>> = Mutex::new(BTreeMap::new());
    let (block, mut claims) = (port / 32, CLAIMS.lock().unwrap_or_else(PoisonError::into_inner));
    let name = net::SocketAddr::from_abstract_name(format!("hundi-testnet-ports-{block}"));
    claims.extend(name.and_then(|it| UnixListener::bind_addr(&it)).map(|claim| (block, claim)));
    claims.contains_key(&block)
}
