//! Top-level device state machine. It dispatches inputs, numbers write batches and halts if a write
//! fails.
//!
//! State is split between `relay` (replicated items), [`crate::wallet`] (this device's payments)
//! and `links` (peers). Each component can read the replica but mutates only itself. The engine
//! routes messages between them.

mod box_messages;
mod cleanup;
mod control;
mod inbound;
mod ingest;
mod interbank;
mod mail;
mod query;
mod wallet_effects;

pub use query::Status;

use crate::ask;
use crate::config::Config;
use crate::error::LoadError;
use crate::input::{Command, Input, Source};
use crate::limit_counters::CapCounters;
use crate::limits::PUBLISH_ITEMS_MAX;
use crate::links::{self, Interbank, Links, Neighbours};
use crate::mail_store::MailStore;
use crate::mailbox::Mailbox;
use crate::mesh_state::MeshState;
use crate::message::TAG_OFFER;
use crate::notes::Notes;
use crate::outbox::Outbox;
use crate::output::{Acceptance, Answer, Output, Outputs, Published};
use crate::relay::Relay;
use crate::retention::Retention;
use crate::step::{Step, StoreOverlay};
use crate::wallet::{Wallet, WalletUnavailable};
use alloc::borrow::Cow;
use alloc::string::ToString;
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, PublicKey, Signature};
use hundi_ledger::offer::Offer;
use hundi_ledger::replica::Shelf;
use hundi_ledger::sign::Verifier;
use hundi_ledger::sync::TAG_ITEM;

/// The state machine of one device in the mesh.
///
/// Create it with [`crate::EngineLoader`] or [`Engine::load`], and drive it with
/// [`Engine::handle`]. It performs no I/O of its own: writes are returned as outputs, and stored
/// items are read through the `shelf` argument, the driver's item store.
pub struct Engine {
    config: Config,
    relay: Relay,
    wallet: Option<Wallet>,
    links: Links,
    mailbox: Option<Mailbox>,
    mail: MailStore,
    retention: Retention,
    outbox: Outbox,
    notes: Notes,
    /// In-memory copy of the mesh status that is persisted, such as today's mobile data usage.
    mesh_state: MeshState,
    caps: CapCounters,
    stored: StoreOverlay,
    /// The number of the last write batch issued.
    last: u64,
    /// The number of the last write batch that the driver has acknowledged.
    durable: u64,
    failed: bool,
}

/// The stored state of the components other than the relay and the wallet.
pub(crate) struct StoredComponents {
    mailbox: Mailbox,
    mail: MailStore,
    mesh_state: MeshState,
    retention: Retention,
    outbox: Outbox,
    notes: Notes,
    interbank: Interbank,
    neighbours: Neighbours,
    is_archive: bool,
}

impl StoredComponents {
    /// Removes the components' rows from `state` and decodes them.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        Ok(Self {
            mailbox: Mailbox::take(state)?,
            mail: MailStore::take(state)?,
            mesh_state: MeshState::take(state)?,
            retention: Retention::take(state)?,
            outbox: Outbox::take(state)?,
            notes: Notes::take(state)?,
            interbank: Interbank::take(state)?,
            neighbours: Neighbours::take(state)?,
            is_archive: links::take_archive_row(state),
        })
    }
}

impl Engine {
    pub(crate) fn assemble(
        config: Config,
        mut relay: Relay,
        wallet: Option<Wallet>,
        components: StoredComponents,
        stored: StoreOverlay,
    ) -> Self {
        let StoredComponents {
            mailbox: post,
            mail,
            mesh_state,
            mut retention,
            outbox,
            notes,
            interbank,
            neighbours,
            is_archive,
        } = components;
        retention.restore_tombstones(relay.replica_mut());
        relay.replica_mut().lapse_in_pages();
        let own = wallet.as_ref().map(Wallet::author);
        let mut links = Links::new(relay.replica().network(), own, &config, interbank);
        links.carrier.usage = mesh_state.usage;
        links.neighbours = neighbours;
        links.is_archive = is_archive;
        let post = config.is_box.then_some(post);
        Self {
            config,
            relay,
            wallet,
            links,
            mailbox: post,
            mail,
            retention,
            outbox,
            notes,
            mesh_state,
            caps: CapCounters::default(),
            stored,
            last: 0,
            durable: 0,
            failed: false,
        }
    }

    /// Returns the verifier that checks all incoming signatures. Engines in one process can share a
    /// caching verifier by swapping it in around each call.
    pub fn verifier(&mut self) -> &mut Verifier {
        self.relay.verifier()
    }

    /// Prefetches the authors of queued `items` and batch-verifies their signatures, to speed up
    /// the inputs that carry them.
    ///
    /// This is an optional optimisation and never changes results. `items` are encoded, as returned
    /// by [`Engine::item_of`]. `entropy` and `shelf` are as for [`Engine::handle`].
    pub fn foresee<'a>(
        &mut self,
        entropy: [u8; 32],
        items: impl IntoIterator<Item = &'a [u8]>,
        shelf: &dyn Shelf,
    ) {
        let signatures = self.upcoming_signatures(items, shelf);
        if signatures.len() > 1 {
            self.verifier().verify_ahead(&signatures, entropy);
        }
    }

    /// Extracts the encoded item from a link message, or the log entry from a payment offer.
    /// Returns `None` for other messages.
    pub fn item_of(message: &[u8]) -> Option<Cow<'_, [u8]>> {
        match message {
            [TAG_ITEM, item @ ..] => Some(Cow::Borrowed(item)),
            [TAG_OFFER, offer @ ..] => Some(Cow::Owned(Offer::decode(offer).ok()?.entry.to_vec())),
            _ => None,
        }
    }

    /// Returns the signatures that must be verified to process the encoded `items`. Instead of
    /// calling [`Engine::foresee`], a driver can verify them on several threads and pass the
    /// results to [`Verifier::accept_ahead`].
    pub fn upcoming_signatures<'a>(
        &self,
        items: impl IntoIterator<Item = &'a [u8]>,
        shelf: &dyn Shelf,
    ) -> Vec<(PublicKey, Hash, Signature)> {
        self.relay.upcoming_signatures(items, &self.view(shelf))
    }

    /// Processes one input, and returns the outputs to execute as described in [`crate::output`].
    ///
    /// - `now_ms` is the driver's clock, in Unix milliseconds.
    /// - `entropy` must be fresh, secret random bytes on every call.
    /// - `shelf` is the driver's item store. It must include every durable write, and may include
    ///   writes that are not durable yet.
    ///
    /// After [`Input::PersistFailed`], commands fail, gossip is ignored and other inputs have no
    /// effect.
    pub fn handle(
        &mut self,
        now_ms: u64,
        entropy: [u8; 32],
        input: Input,
        shelf: &dyn Shelf,
    ) -> Outputs {
        match &input {
            Input::Persisted { number } => {
                self.durable = self.durable.max((*number).min(self.last));
                self.stored.mark_durable(self.durable);
                return Outputs::default();
            }
            Input::PersistFailed => {
                self.failed = true;
                self.links.end_sessions();
            }
            _ => {}
        }
        if self.failed {
            return reject_input(input);
        }
        self.run_step(now_ms, entropy, shelf, |engine, step| engine.dispatch(step, input))
    }

    fn run_step(
        &mut self,
        now_ms: u64,
        entropy: [u8; 32],
        shelf: &dyn Shelf,
        act: impl FnOnce(&mut Self, &mut Step<'_>),
    ) -> Outputs {
        let stored = core::mem::take(&mut self.stored);
        let mut step = Step::new(now_ms, entropy, self.network(), shelf, stored, self.last);
        self.relay.flush_deletions(&mut step);
        if self.wallet.as_ref().is_some_and(Wallet::needs_repair) {
            self.with_wallet(&mut step, Wallet::repair);
        }
        act(self, &mut step);
        self.post_new_requests(&mut step);
        self.evict(&mut step);
        for id in step.changed_payments() {
            self.notes.log_change(&mut step, id.to_string());
        }
        let usage = self.links.carrier.usage;
        self.mesh_state.update(&mut step, MeshState { usage, ..self.mesh_state });
        self.caps.add(step.caps.drain(..));
        self.relay.write_summaries(&mut step);
        self.schedule_tick(&mut step);
        let (outputs, last, stored) = step.finish();
        self.last = last;
        self.stored = stored;
        // Evicting authors from the in-memory cache loses nothing here, because `self.stored`
        // already holds every change that is not on disk yet.
        self.relay.evict(self.config.resident_authors);
        Outputs(outputs)
    }

    fn dispatch(&mut self, step: &mut Step<'_>, input: Input) {
        match input {
            Input::LinkUp { link, handshake_hash, initiator, kind } => {
                self.link_up(step, link, handshake_hash, initiator, kind);
            }
            Input::LinkDown { link } => self.links.remove_link(link),
            Input::Message { link, bytes } => self.handle_message(step, link, &bytes),
            Input::Gossip { handle, bytes } => {
                let verdict = match self.ingest(step, &bytes, Source::Gossip) {
                    Published::Taken if self.links.gossips() => Acceptance::Accept,
                    Published::Invalid => Acceptance::Reject,
                    _ => Acceptance::Ignore,
                };
                step.emit(Output::GossipVerdict { after: 0, handle, verdict });
            }
            Input::Tick => self.tick(step),
            Input::Command { id, command } => {
                let answer = self.command(step, command);
                step.answer(id, answer);
            }
            Input::Persisted { .. } | Input::PersistFailed => {}
        }
    }

    fn tick(&mut self, step: &mut Step<'_>) {
        for link in self.links.take_due(step.now_ms) {
            self.start_session(step, link);
        }
        self.with_wallet(step, Wallet::tick);
        self.clean_up(step);
        let idle = self.links.interbank_tick(step, self.relay.replica());
        self.delete_authors(step, idle);
        // Last, because the new pages cannot be read during this call.
        if let Some(wallet) = self.wallet.as_mut().filter(|it| it.is_archiving_due(step)) {
            wallet.archive_sales(step);
        }
    }

    /// Emits the time of the next tick, if one is needed.
    fn schedule_tick(&self, step: &mut Step<'_>) {
        let judges = self.wallet.as_ref().and_then(Wallet::due_ms);
        let archives = self.wallet.as_ref().is_some_and(|it| it.is_archiving_due(step));
        let owes = (self.relay.has_summary_backlog() || archives || self.has_cleanup())
            .then_some(step.now_ms);
        let interbank = self.links.interbank_due_ms(step.now_ms, self.replica());
        if let Some(ms) = [self.links.due_ms(), judges, owes, interbank].into_iter().flatten().min()
        {
            step.emit(Output::WakeAt { ms });
        }
    }

    fn command(&mut self, step: &mut Step<'_>, command: Command) -> Answer {
        match command {
            Command::Request(ask::Request {
                currency,
                amount,
                memo,
                expires_s,
                standing,
                hints,
            }) => Answer::Request(self.try_with_wallet(step, |wallet, step, replica| {
                wallet.request(step, replica, currency, amount, memo, expires_s, standing, hints)
            })),
            Command::Pay(ask::Pay { request, amount, memo, category, again }) => {
                Answer::Pay(self.try_with_wallet(step, |wallet, step, replica| {
                    wallet.pay(step, replica, &request, amount, memo, category, again)
                }))
            }
            Command::Refund(ask::Refund { payment, sum, returned, memo }) => {
                Answer::Refund(self.try_with_wallet(step, |wallet, step, replica| {
                    wallet.refund(step, replica, payment, sum, returned, memo)
                }))
            }
            Command::Close(ask::Close) => Answer::Close(self.try_with_wallet(step, Wallet::close)),
            Command::RequestGrant(ask::RequestGrant { limit }) => {
                Answer::RequestGrant(self.try_with_wallet(step, |wallet, step, replica| {
                    wallet.request_grant(step, replica, limit)
                }))
            }
            Command::Publish(ask::Publish { items }) => {
                let items = items.iter().take(PUBLISH_ITEMS_MAX);
                Answer::Publish(items.map(|item| self.ingest(step, item, Source::Local)).collect())
            }
            Command::Withdraw(ask::Withdraw { request }) => {
                let answered = self.with_wallet(step, |wallet, step, replica| {
                    wallet.withdraw(step, replica, &request)
                });
                Answer::Withdraw(answered.flatten())
            }
            Command::Recall(ask::Recall { amount }) => {
                Answer::Recall(self.try_with_wallet(step, |wallet, step, replica| {
                    wallet.recall(step, replica, amount)
                }))
            }
            Command::Tell(ask::Tell { link, items }) => {
                Answer::Tell(self.send_notification(step, link, items))
            }
        }
    }
}

/// Handles an input after the store has failed: commands fail, and everything else is ignored.
fn reject_input(input: Input) -> Outputs {
    let unable = WalletUnavailable::StoreFailed;
    let output = match input {
        Input::Gossip { handle, .. } => {
            Output::GossipVerdict { after: 0, handle, verdict: Acceptance::Ignore }
        }
        Input::Command { id, command } => {
            let answer = match command {
                Command::Request(ask::Request { .. }) => Answer::Request(Err(unable.into())),
                Command::Pay(ask::Pay { .. }) => Answer::Pay(Err(unable.into())),
                Command::Refund(ask::Refund { .. }) => Answer::Refund(Err(unable.into())),
                Command::Close(ask::Close) => Answer::Close(Err(unable.into())),
                Command::RequestGrant(ask::RequestGrant { .. }) => {
                    Answer::RequestGrant(Err(unable.into()))
                }
                Command::Publish(ask::Publish { items }) => {
                    let count = items.len().min(PUBLISH_ITEMS_MAX);
                    Answer::Publish(alloc::vec![Published::Failed; count])
                }
                Command::Withdraw(ask::Withdraw { .. }) => Answer::Withdraw(None),
                Command::Recall(ask::Recall { .. }) => Answer::Recall(Err(unable.into())),
                Command::Tell(ask::Tell { .. }) => Answer::Tell(None),
            };
            Output::Answer { after: 0, id, answer }
        }
        _ => return Outputs::default(),
    };
    Outputs(alloc::vec![output])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn engine_is_send_and_static() {
        fn sendable<T: Send + 'static>() {}
        sendable::<Engine>();
    }
}
