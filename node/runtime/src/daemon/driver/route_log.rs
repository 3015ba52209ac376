//! Debug log of the link on which each entry arrived, enabled by `RUST_LOG=hundi_route=debug`.
//! `hundi-testnet up` joins the logs of all its nodes into payments' routes.

use super::SCANNED_LINK;
use hundi_engine::{Engine, Event, LinkId};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use hundi_transports::link::LinkInfo;
use tracing::Level;

/// Logs a new link, with a session number that is the same at both of its ends.
pub(super) fn link_up(link: LinkId, peer: &str, info: &LinkInfo) {
    let [a, b, c, d, e, f, ..] = info.handshake_hash.0;
    let session = u64::from_le_bytes([a, b, c, d, e, f, 0, 0]);
    tracing::debug!(target: "hundi_route", link = link.0, session, peer, "link up");
}

/// Logs the arrival of a log entry on the link `source`. Ignores other events.
pub(super) fn entry(engine: &Engine, event: &Event, source: Option<LinkId>) {
    if !tracing::enabled!(target: "hundi_route", Level::DEBUG) {
        return;
    }
    let entry = match event {
        Event::ItemNew { key: Key::Entry(_, id) } => *id,
        Event::Intake { bytes } => match Item::decode(&engine.replica().network(), bytes) {
            Ok(Item::Entry(entry)) => entry.id(),
            _ => return,
        },
        _ => return,
    };
    match source {
        None => tracing::debug!(target: "hundi_route", %entry, "entry stored"),
        Some(SCANNED_LINK) => tracing::debug!(target: "hundi_route", %entry, "entry scanned"),
        Some(link) => {
            tracing::debug!(target: "hundi_route", %entry, link = link.0, "entry received");
        }
    }
}
