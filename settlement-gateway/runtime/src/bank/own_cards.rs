//! Sends each connected device the bank-signed record of its own name (its card): once per
//! connection, and again when the card changes. Delivery is neither acknowledged nor persisted,
//! because the next connection repeats it.

use super::cards::{CardError, CardIssuer};
use super::handle::AskBankError;
use hundi_engine::{LinkId, ask};
use hundi_gateway_types::base::bounds::PAYEE_NOTICE_INTERVAL;
use hundi_journal::news::Payee;
use hundi_ledger::id::Hash;
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_node_runtime::daemon::Daemon;
use std::collections::{BTreeMap, BTreeSet};
use tokio::time::Instant;

/// Number of devices whose name cards are looked up in one batch.
const BATCH_SIZE: usize = 32;
/// How far each read of the change log overlaps the previous one, in seconds. It covers slow
/// commits and the difference between gateways' clocks.
const OVERLAP_SECONDS: u64 = 300;

/// Delivery state of the name cards of all connected devices.
#[derive(Debug, Default)]
pub(super) struct OwnCards {
    links: BTreeMap<LinkId, Delivery>,
    /// Unix time in seconds at which the log of name card changes was last read.
    read_at: u64,
    /// IDs of the changes in the last read of the change log, used to skip duplicates.
    seen: BTreeSet<Vec<u8>>,
}

#[derive(Debug)]
struct Delivery {
    device: Payee,
    /// Whether the device's name card must be looked up again.
    is_stale: bool,
    /// A name card to send once the connection has finished syncing.
    unsent: Option<Signed<Grant>>,
    /// The id of the last name card sent on this connection.
    sent: Option<Hash>,
}

impl OwnCards {
    /// Starts tracking a device's connection, after its first sync session has finished.
    pub(super) fn add(&mut self, link: LinkId, device: Payee) {
        self.links.insert(link, Delivery { device, is_stale: true, unsent: None, sent: None });
    }

    pub(super) fn remove(&mut self, link: &LinkId) {
        self.links.remove(link);
    }

    /// Sends new or changed name cards to connected devices. Returns whether it ran out of time and
    /// should run again.
    pub(super) async fn deliver(
        &mut self,
        issuer: &CardIssuer,
        daemon: &Daemon,
        now: u64,
    ) -> Result<bool, CardError> {
        if self.links.is_empty() || !issuer.can_sign().await? {
            return Ok(false);
        }
        self.read_changes(issuer, now).await?;
        let since = Instant::now();
        let mut stale: Vec<_> = self.links.values_mut().filter(|it| it.is_stale).collect();
        let mut batches = stale.chunks_mut(BATCH_SIZE);
        for batch in batches.by_ref() {
            let keys = batch.iter().map(|it| it.device.author.key).collect();
            let cards = issuer.current(keys).await?;
            for delivery in batch {
                let card = cards.get(&delivery.device.author.key);
                delivery.unsent = card.filter(|card| delivery.sent != Some(card.id())).cloned();
                delivery.is_stale = false;
            }
            if since.elapsed() > PAYEE_NOTICE_INTERVAL {
                break;
            }
        }
        let has_more = batches.next().is_some();
        for (&link, delivery) in self.links.iter_mut().filter(|(_, it)| !it.is_stale) {
            let Some(card) = &delivery.unsent else { continue };
            let items = vec![Item::Grant(card.clone()).encode()];
            let told = daemon.command(ask::Tell { link, items }).await;
            if told.map_err(|_| AskBankError::Stopping)?.is_some() {
                delivery.sent = delivery.unsent.take().map(|card| card.id());
            }
        }
        Ok(has_more)
    }

    /// Reads the name card changes logged by all gateways, and marks the affected accounts'
    /// connections for a new lookup.
    async fn read_changes(&mut self, issuer: &CardIssuer, now: u64) -> Result<(), CardError> {
        let since = self.read_at.min(now).saturating_sub(OVERLAP_SECONDS);
        let changes = issuer.changes_since(since).await?;
        let new = changes.iter().filter(|(id, _)| !self.seen.contains(id));
        let accounts: BTreeSet<[u8; 16]> = new.map(|(_, account)| *account).collect();
        for delivery in self.links.values_mut() {
            delivery.is_stale |= accounts.contains(&delivery.device.customer.0);
        }
        (self.read_at, self.seen) = (now, changes.into_iter().map(|(id, _)| id).collect());
        Ok(())
    }
}
