//! Incremental cleanup, one batch per call. Deletes expired grants, old receipts and inactive
//! authors, and evicts authors when a node holds too many.

use super::Engine;
use crate::limit_counters::Cap;
use crate::limits::VILLAGE_AUTHORS_MAX;
use crate::mailbox::Mailbox;
use crate::retention::{Policy, take_page};
use crate::step::Step;
use crate::wallet::Wallet;
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::Key;
use hundi_ledger::sort::OrderBy;
use hundi_ledger::sorted::SortedSet;

impl Engine {
    /// Selects the retention policy for this node's role: gateway, member of a village (a named
    /// group of nearby nodes) or neither.
    pub(super) fn update_retention(&mut self) {
        let village = self.links.has_village().then_some(Policy::Village);
        let policy = self.links.gateway_bank().map(|_| Policy::Gateway).or(village);
        let bank = self.links.gateway_bank().or(self.own_author().map(|own| own.bank));
        self.retention.set_policy(policy, bank);
    }

    pub(super) fn has_cleanup(&self) -> bool {
        self.replica().is_lapsing() || self.retention.has_work()
    }

    /// Deletes the next batch of expired grants or, if none is pending, of records past their
    /// retention period.
    pub(super) fn clean_up(&mut self, step: &mut Step<'_>) {
        if self.replica().is_lapsing() {
            let changes = self.relay.replica_mut().lapse_page(step);
            self.store(step, changes);
            return;
        }
        let (mut receipts, mut guests) = (Vec::new(), Vec::new());
        for (author, expired) in self.retention.sweep(step, self.relay.replica()) {
            for id in expired.receipts {
                if !self.wallet_keeps(&Key::Receipt(author, id)) {
                    self.relay.forget_receipt(&author, &id);
                    step.delete_item(Key::Receipt(author, id));
                    receipts.push(id);
                }
            }
            guests.extend(expired.is_guest.then_some(author));
        }
        self.retention.add_tombstones(step, self.relay.replica_mut(), &receipts);
        self.delete_authors(step, guests);
    }

    /// Selects the authors to evict, if this node belongs to a village (a local replication group)
    /// and holds more than `threshold` authors.
    pub(super) fn plan_evictions(&mut self, step: &mut Step<'_>, threshold: usize) {
        let replica = self.relay.replica();
        let held = replica.authors().len() - replica.alerts_len();
        if !self.links.has_village() || held <= threshold || !self.retention.evicting.is_empty() {
            return;
        }
        step.limit_reached(Cap::VillageAuthors);
        let pinned = self.pinned();
        let authors = replica.authors().filter(|it| !pinned.contains(it) && !self.has_alert(it));
        let mut ranked: Vec<_> = authors.map(|it| (replica.eviction_rank(it, step), *it)).collect();
        ranked.order_by(|ranked| *ranked);
        let excess = ranked.into_iter().take(held - VILLAGE_AUTHORS_MAX);
        self.retention.evicting = excess.map(|(_, author)| author).collect();
    }

    /// Deletes the records of the next batch of authors selected for eviction. While syncing, the
    /// node may hold up to twice its limit of authors, so that which ones are evicted does not
    /// depend on arrival order.
    pub(super) fn evict(&mut self, step: &mut Step<'_>) {
        self.plan_evictions(step, 2 * VILLAGE_AUTHORS_MAX);
        let page = take_page(&mut self.retention.evicting);
        self.delete_authors(step, page);
    }

    pub(super) fn delete_authors(&mut self, step: &mut Step<'_>, authors: Vec<AuthorId>) {
        if authors.is_empty() {
            return;
        }
        let pinned = self.pinned();
        for author in authors {
            if !pinned.contains(&author) && !self.has_alert(&author) {
                let changes = self.relay.replica_mut().forget(author, step);
                self.store(step, changes);
            }
        }
    }

    /// Returns the authors that must not be evicted: this device, its payers, its peers and the
    /// mailbox's users.
    fn pinned(&self) -> SortedSet<AuthorId> {
        let of_wallet = self.wallet.iter().flat_map(Wallet::authors);
        let of_box = self.mailbox.iter().flat_map(Mailbox::authors);
        let of_links = self.links.proven_keys().chain(self.links.announced_payers());
        of_wallet.chain(of_box).chain(of_links).collect()
    }

    fn has_alert(&self, author: &AuthorId) -> bool {
        self.replica().alert(author).next().is_some()
    }
}
