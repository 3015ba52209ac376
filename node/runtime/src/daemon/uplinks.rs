//! Registry of the WebSocket links that this device opened, to its bank and to village hubs (local
//! relays).

use hundi_engine::LinkId;
use hundi_ledger::id::AuthorId;
use hundi_service::village_box::BoxName;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The intended peer of an outgoing WebSocket link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remote {
    /// The device's own bank.
    Bank,
    /// A village hub.
    Box(BoxName),
}

/// The open outgoing WebSocket links, shared by the dialling tasks and the event loop.
#[derive(Clone, Debug, Default)]
pub struct Uplinks(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    remotes: HashMap<LinkId, Remote>,
    verified: HashMap<LinkId, BoxName>,
    /// Village hubs (boxes) whose address last responded with an unexpected key.
    replaced: Vec<BoxName>,
}

impl Uplinks {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn insert(&self, link: LinkId, remote: Remote) {
        self.state().remotes.insert(link, remote);
    }

    pub(super) fn remote(&self, link: LinkId) -> Option<Remote> {
        self.state().remotes.get(&link).cloned()
    }

    pub(super) fn remove(&self, link: LinkId) {
        let mut state = self.state();
        state.remotes.remove(&link);
        state.verified.remove(&link);
    }

    /// Records the key that a peer authenticated with. Returns `false` if a village hub with a
    /// different key was expected.
    pub(super) fn verify(&self, link: LinkId, author: &AuthorId) -> bool {
        let Some(Remote::Box(name)) = self.remote(link) else { return true };
        let mut state = self.state();
        state.replaced.retain(|it| *it != name);
        let is_expected = name.has_key(author);
        if is_expected {
            state.verified.insert(link, name);
        } else {
            state.replaced.push(name);
        }
        is_expected
    }

    /// Whether a link to the bank is open.
    pub fn has_bank(&self) -> bool {
        self.state().remotes.values().any(|remote| *remote == Remote::Bank)
    }

    /// Returns the connected village hubs that have authenticated with the expected key.
    pub fn boxes(&self) -> Vec<BoxName> {
        self.state().verified.values().cloned().collect()
    }

    /// Returns the village hubs whose address last responded with an unexpected key.
    pub fn replaced(&self) -> Vec<BoxName> {
        self.state().replaced.clone()
    }
}
