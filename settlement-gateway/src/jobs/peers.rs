//! Background job that keeps the addresses of mesh peers with host names current.

use hundi_node::daemon::Daemon;
use std::net::SocketAddr;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(60);

/// Lists the `fixed` peers, and those that `names` resolve to. A failed look-up keeps the last result.
pub(crate) async fn run(daemon: Daemon, (fixed, names): (Vec<SocketAddr>, Vec<String>)) {
    let mut resolved = vec![Vec::new(); names.len()];
    while !names.is_empty() {
        for (name, addresses) in names.iter().zip(&mut resolved) {
            match tokio::net::lookup_host(name).await {
                Ok(found) => *addresses = found.collect(),
                Err(error) => {
                    tracing::warn!(name, %error, "cannot resolve a mesh peer; will retry")
                }
            }
        }
        let all = fixed.iter().chain(resolved.iter().flatten()).copied().collect();
        if let Err(error) = daemon.transport().set_peers(all).await {
            tracing::error!(%error, "cannot set the configured mesh peers");
        }
        tokio::time::sleep(INTERVAL).await;
    }
}
