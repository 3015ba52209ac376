//! Binding of the public, compatibility and monitoring listeners at start-up.

use super::BuildError;
use crate::http::admin::health;
use crate::http::public::Page;
use hundi_gateway_runtime::config;
use hundi_gateway_runtime::config::compat::CompatApi;
use hundi_gateway_runtime::telemetry::health::Monitor;
use hundi_node::serve::serve;
use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// Binds the public listener. Returns it with its external URL and the web wallet's files.
pub(super) async fn bind_public(
    people: config::PublicListener,
) -> Result<(TcpListener, String, Page), BuildError> {
    let config::PublicListener { address, url, page } = people;
    let page = Page::read(&page)?;
    let failed = |error| BuildError::People { address, error };
    let listener = TcpListener::bind(address).await.map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    Ok((listener, url.unwrap_or_else(|| format!("http://{address}")), page))
}

pub(super) async fn bind_compat(
    all: Vec<(CompatApi, SocketAddr)>,
) -> Result<Vec<(CompatApi, SocketAddr, TcpListener)>, BuildError> {
    let mut open = Vec::new();
    for (system, address) in all {
        let failed = |error| BuildError::Earlier { system, address, error };
        let listener = TcpListener::bind(address).await.map_err(failed)?;
        open.push((system, listener.local_addr().map_err(failed)?, listener));
    }
    Ok(open)
}

/// Starts the monitoring listener, which also responds during startup and shutdown.
pub(super) async fn serve_monitoring(
    address: Option<SocketAddr>,
    monitor: &Arc<Monitor>,
) -> Result<JoinSet<std::io::Result<()>>, BuildError> {
    let mut servers = JoinSet::new();
    if let Some(address) = address {
        let listener = TcpListener::bind(address).await;
        let listener = listener.map_err(|error| BuildError::Monitoring { address, error })?;
        let routes = health::monitoring_router(Arc::clone(monitor));
        servers.spawn(serve(listener, routes, pending()));
    }
    Ok(servers)
}
