//! Mesh endpoints: node status, peers, export and import.

use super::openapi::File;
use super::{ApiError, ApiState, App, Body};
use crate::daemon::Adapter;
use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use hundi_api::Done;
use hundi_api::mesh::{Bluetooth, BoxStatus, Dial, Imported, Peer, Peers, Reach, Status};
use hundi_engine::ask;
use hundi_engine::output::Published;
use hundi_ledger::id::AuthorId;
use hundi_transports::container;
use std::net::SocketAddr;
use std::time::UNIX_EPOCH;

/// Maximum number of imported items passed to the engine in one command.
const IMPORT_CHUNK: usize = hundi_engine::limits::PUBLISH_ITEMS_MAX;

pub(super) async fn status(State(app): App) -> Result<Json<Status>, ApiError> {
    let listen = app.daemon.listening().await?;
    let query = app.daemon.ask(|engine, _| (engine.status(), frozen(engine), engine.is_copy()));
    let (status, frozen, copied) = query.await?;
    let near = box_status(&app, &listen).await?;
    Ok(Json(Status {
        near,
        network: app.network.to_string(),
        author: Some(app.identity.author.to_string()),
        sealing_key: app.identity.sealing.to_string(),
        digest: status.digest.to_string(),
        listen,
        authors: status.authors as u64,
        entries: status.entries as u64,
        cached: status.cached as u64,
        proofs: author_strings(&status.proven),
        frozen: author_strings(&frozen),
        bank_faults: status.faults as u64,
        links: status.links as u64,
        stopped: status.stopped,
        copied,
        bluetooth: app.daemon.bluetooth().map(bluetooth),
        mesh: app.daemon.mesh_health().await?,
    }))
}

async fn box_status(app: &ApiState, listens: &[SocketAddr]) -> Result<Option<BoxStatus>, ApiError> {
    if app.identity.near.is_none() {
        return Ok(None);
    }
    let peers = app.daemon.peers().await?;
    Ok(Some(BoxStatus {
        names: app.identity.box_names(listens).iter().map(ToString::to_string).collect(),
        phones: peers.iter().filter(|it| it.address == crate::daemon::Peer::PAGE).count() as u64,
        letters: app.daemon.ask(|engine, _| engine.letters_waiting()).await? as u64,
    }))
}

fn bluetooth(adapter: Adapter) -> Bluetooth {
    match adapter {
        Adapter::Starting => Bluetooth::Starting,
        Adapter::On { name, psm } => Bluetooth::On { adapter: name, psm },
        Adapter::Off(error) => Bluetooth::Off { reason: error.to_string() },
    }
}

fn frozen(engine: &hundi_engine::Engine) -> Vec<AuthorId> {
    engine.replica().frozen().copied().collect()
}

fn author_strings(authors: &[AuthorId]) -> Vec<String> {
    authors.iter().map(AuthorId::to_string).collect()
}

pub(super) async fn peers(State(app): App) -> Result<Json<Peers>, ApiError> {
    let peers = app.daemon.peers().await?;
    let row = |peer: crate::daemon::Peer| Peer {
        link: peer.link,
        address: peer.address,
        in_sync: peer.in_sync,
        since: peer.since.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs(),
    };
    let other_networks = app.daemon.strangers().await?;
    Ok(Json(Peers { peers: peers.into_iter().map(row).collect(), other_networks }))
}

pub(super) async fn reach(
    State(app): App,
    Body(body): Body<Reach>,
) -> Result<Json<Done>, ApiError> {
    let list = body.reach.map(|list| list.into_iter().collect());
    app.daemon.transport().set_reach(list).await.map_err(ApiError::conflict)?;
    // The network has changed, so the bank may be in reach before the backoff ends.
    if let Some(bank) = app.bank.as_ref().filter(|it| !it.is_online()) {
        bank.reconnect();
    }
    Ok(Json(Done {}))
}

pub(super) async fn dial(State(app): App, Body(body): Body<Dial>) -> Result<Json<Done>, ApiError> {
    app.daemon.transport().dial(body.address).await.map_err(ApiError::conflict)?;
    Ok(Json(Done {}))
}

pub(super) async fn export(State(app): App) -> Result<File, ApiError> {
    let items = app.daemon.items().await?;
    let file = container::encode(items.iter().map(Vec::as_slice)).map_err(ApiError::conflict)?;
    Ok(File(file))
}

/// Exports all items as a series of files, each prefixed with its length as a little-endian `u64`.
pub(super) async fn export_volumes(State(app): App) -> Result<File, ApiError> {
    let volumes = container::encode_volumes(&app.daemon.items().await?);
    let mut all = Vec::new();
    for volume in volumes.map_err(ApiError::conflict)? {
        all.extend((volume.len() as u64).to_le_bytes());
        all.extend(volume);
    }
    Ok(File(all))
}

pub(super) async fn import(State(app): App, body: Bytes) -> Result<Json<Imported>, ApiError> {
    let contents = container::decode(&body).map_err(ApiError::input)?;
    let (mut new, mut known, mut refused) = (0, 0, 0);
    for items in contents.items.chunks(IMPORT_CHUNK) {
        let outcomes = app.daemon.command(ask::Publish { items: items.to_vec() }).await?;
        for outcome in outcomes {
            match outcome {
                Published::Taken => new += 1,
                Published::Known | Published::NotCarried => known += 1,
                Published::Uncertified | Published::Invalid | Published::Failed => refused += 1,
            }
        }
    }
    let whole = contents.ending == container::Ending::Complete;
    Ok(Json(Imported { new, known, refused, whole }))
}
