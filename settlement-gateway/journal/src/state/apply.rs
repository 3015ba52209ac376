//! Event application: the only way in which the state changes. It makes no decisions, and rejects
//! only events that do not fit the state, which indicates a corrupt store.

use crate::books::Overdrawn;
use crate::books::account::CustomerId;
use crate::books::transaction::Key;
use crate::debt::Cause;
use crate::limits::REMEMBERED_VERSIONS;
use crate::state::event::{Change, Event};
use crate::state::{
    Author, Case, EntryIndex, EntryState, EntryStatus, FreezeState, GrantState, GuaranteeUsage,
    ListedOutcome, State, WaitingReceipt,
};
use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use hundi_ledger::id::{Hash, NetworkId, PublicKey, Serial};
use hundi_ledger::limits::CARRY_WINDOW;
use hundi_ledger::money::{AmountError, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Header, Position};
use hundi_ledger::record::proof::Claim;

/// The reason why an event cannot be applied. Usually the store is corrupt or another bank's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ApplyError {
    /// The event number is out of sequence.
    #[error("event {given} does not follow event {held}")]
    Number {
        /// The number of the last event applied.
        held: u64,
        /// The number of the rejected event.
        given: u64,
    },
    /// A transaction cannot be posted.
    #[error("transaction of event {0}: {1}")]
    Post(u64, Overdrawn),
    /// The event references an unknown author, customer, grant or entry.
    #[error("event references an unknown customer, device, grant, entry or hold")]
    Unknown,
    /// An amount overflowed or became negative.
    #[error(transparent)]
    Amount(#[from] AmountError),
    /// A later release has activated this unsupported journal format. The store is not corrupt.
    #[error("the journal has format {0}, which this release does not support: run a newer release")]
    Format(u16),
}

impl State {
    /// Applies the next event, encoded as `bytes`. The entries that it references must be in
    /// memory.
    pub(crate) fn apply(
        &mut self,
        network: &NetworkId,
        event: &Event,
        bytes: &[u8],
    ) -> Result<(), ApplyError> {
        if event.number != self.number + 1 {
            return Err(ApplyError::Number { held: self.number, given: event.number });
        }
        for transaction in &event.transactions {
            let posted = self.books.post(transaction);
            posted.map_err(|error| ApplyError::Post(event.number, error))?;
        }
        self.change(network, event)?;
        self.note_debts(event)?;
        self.note_lost_sale(event);
        self.note_change(event);
        self.note_owed(event);
        self.note_suspended(event);
        (self.number, self.at) = (event.number, event.at);
        self.head = event.chain_encoded(bytes, &self.head);
        Ok(())
    }

    fn change(&mut self, network: &NetworkId, event: &Event) -> Result<(), ApplyError> {
        match &event.change {
            Change::CertificateInstalled { record } => self.certificates.push(record.clone()),
            Change::CustomerOpened { customer } => {
                self.customers.entry(*customer).or_default();
            }
            Change::Linked { a, b } => {
                self.customer_mut(a)?.links.insert(*b);
                self.customer_mut(b)?.links.insert(*a);
            }
            Change::Enrolled { author, customer, sealing, currency } => {
                self.customer_mut(customer)?.authors.insert(*author);
                let new = Author::new(*customer, *sealing, *currency);
                self.authors.insert(*author, Arc::new(new));
                self.lost.remove(author);
            }
            Change::GrantIssued { grant, id, source } => {
                let (key, serial) = (grant.author.key, grant.serial);
                let until = u64::from(grant.claim_until);
                let state = GrantState::new((**grant).clone(), *id, *source);
                let author = self.author_mut(&key)?;
                author.carry_to = author.carry_to.max(grant.carry_to);
                author.grants.insert(serial, Box::new(state));
                self.deadlines.insert((until, key, serial));
            }
            Change::Operated => {
                for transaction in &event.transactions {
                    if let Key::Release(author, serial, _) = transaction.key() {
                        self.grant_mut(&author.key, serial)?.releases += 1;
                    }
                }
                self.forget_emptied(event);
            }
            Change::FormatRaised { version } => self.raise_format(*version, event.number)?,
            Change::Noted { fact } if fact.is_derived() && self.has_debts_format() => {
                self.apply_derived(event, fact)?
            }
            Change::HoldOpened { .. }
            | Change::HoldMoved { .. }
            | Change::HoldEnded { .. }
            | Change::RefundPosted { .. }
            | Change::Noted { .. } => self.apply_record(event)?,
            Change::WrittenOff { customer, currency, amount } => {
                let guaranteed = self.guaranteed_mut(customer, *currency)?;
                guaranteed.open = guaranteed.open.sub(*amount)?;
            }
            Change::Recovered { customer, currency, amount } => {
                let guaranteed = self.guaranteed_mut(customer, *currency)?;
                guaranteed.open = guaranteed.open.sub(*amount)?;
                guaranteed.used = guaranteed.used.sub(*amount)?;
            }
            Change::HeaderReceived { header } | Change::EntryReceived { header, .. } => {
                let id = header.header.id(network);
                let entry = EntryState::after(None, network, &id, event);
                self.receive(id, entry.ok_or(ApplyError::Unknown)?)?;
            }
            Change::Paid { entry, header, .. } => self.pay_next(entry, &header.header)?,
            Change::ReceiptWaiting { entry, record, id, signer } => {
                let waiting = WaitingReceipt { id: *id, signer: *signer, record: record.clone() };
                self.waiting_receipts.entry(*entry).or_default().push(waiting);
                *self.waiting_per_signer.entry(*signer).or_default() += 1;
            }
            Change::ReceiptTaken { entry, .. }
            | Change::ReturnDue { entry }
            | Change::RefundWaiting { entry, .. } => self.update_entry(entry, &event.change)?,
            Change::Refunded { original, .. } => self.update_entry(original, &event.change)?,
            Change::EntryOpened { entry, .. } | Change::Decided { entry, .. } => {
                self.forget_waiting_receipts(entry);
                self.update_entry(entry, &event.change)?;
            }
            Change::Contradicted { author, proof, lowest } => {
                if let Some(proof) = proof {
                    let author = self.author_mut(author)?;
                    author.proof.get_or_insert_with(|| proof.clone());
                    // Fix the double spender's final `carry_to` (the highest sequence number that
                    // relays forward) now, so that it does not depend on checkpoint timing.
                    let window = author.undecided_from().saturating_add(CARRY_WINDOW - 1);
                    author.carry_to = author.carry_to.max(window);
                }
                let grants = &self.authors.get(author).ok_or(ApplyError::Unknown)?.grants;
                let opened = self.time.at(event.at);
                let case = self.cases.entry(*author).or_insert_with(|| Case::new(opened));
                for (serial, start) in lowest {
                    let held = case.lowest.entry(*serial).or_insert(*start);
                    *held = (*held).min(*start);
                    // Reopen a closed double-spend review if payments can still be submitted under
                    // the grant.
                    if grants.get(serial).is_some_and(|grant| !grant.ended) {
                        case.closed = None;
                    }
                }
            }
            Change::Frozen { author, epoch, reason, id } => {
                let freeze = FreezeState { epoch: *epoch, reason: *reason, id: *id };
                let held = self.author_mut(author)?.freeze.get_or_insert(freeze);
                if held.id == *id {
                    held.reason = *reason;
                }
            }
            Change::Closed { author, serial, .. } => {
                let grant = self.grant_mut(author, *serial)?;
                grant.closed = true;
                grant.releases += 1;
            }
            Change::ClaimsEnded { author, serial, ended, .. } => {
                self.claims_ended(author, *serial, *ended)?;
            }
            Change::Drawn { author, serial, seed } => {
                self.case_mut(author)?.drawn.insert(*serial, *seed);
            }
            Change::PaidProvisionally { entry, party, from_guarantee, .. } => {
                self.update_entry(entry, &event.change)?;
                let (_, customer, currency) = self.payer(entry)?;
                let shares = &mut self.customer_mut(&customer)?.guaranteed_to;
                let share = shares.entry((currency, *party)).or_default();
                *share = share.add(*from_guarantee)?;
                let guaranteed = self.guaranteed_mut(&customer, currency)?;
                guaranteed.used = guaranteed.used.add(*from_guarantee)?;
                guaranteed.open = guaranteed.open.add(*from_guarantee)?;
                guaranteed.under_review = guaranteed.under_review.add(*from_guarantee)?;
            }
            Change::TakenBack { entry, original } => {
                self.apply_reversal(entry, &event.change)?;
                if let Some(original) = original.filter(|id| self.entries.contains_key(id)) {
                    self.update_entry(&original, &event.change)?;
                }
            }
            Change::CaseClosed { author } => self.case_mut(author)?.closed = Some(event.at),
            Change::CheckpointSigned { author: key, number, carry_to, id } => {
                let author = self.author_mut(key)?;
                author.checkpoint = *number;
                author.carry_to = *carry_to;
                remember(&mut author.checkpoints, *number, *id);
                if let Some(since) = author.due.take() {
                    self.due.remove(&(since, *key));
                }
            }
            Change::BulletinSigned { epoch, id } => {
                self.epoch = epoch.saturating_add(1);
                self.time = self.time.after_bulletin(event.at);
                remember(&mut self.bulletins, *epoch, *id);
            }
            Change::FaultFound { item, id } => {
                self.fault_mut(event.at).records.insert(*id, item.clone());
            }
            Change::Restored { unseen } => self.stop_as_restored(*unseen, event.at),
            Change::Resumed => self.resume(network, event.at),
            Change::TakenOver { item } => self.adopt_record(network, item, event.at),
            Change::ClearingGiven { record } | Change::ClearingTaken { record } => {
                self.note_clearing(network, record);
            }
            Change::ClearingPaid { bank, to, number } => self.note_cleared(*bank, *to, *number),
        }
        Ok(())
    }

    /// Applies a payment that settled in a single event. It extends the log's settled prefix
    /// directly, so the entry is never stored in memory.
    fn pay_next(&mut self, id: &Hash, header: &Header) -> Result<(), ApplyError> {
        let author = self.author_mut(&header.author.key)?;
        let grant = author.grants.get_mut(&header.serial).ok_or(ApplyError::Unknown)?;
        grant.settled = grant.settled.add(header.amount)?;
        grant.frontier_total = header.spent_total;
        let named =
            ListedOutcome { outcome: Outcome::Settled, serial: header.serial, spends: true };
        author.name(header.sequence(), *id, Some(named));
        let claim = Claim::of(header, *id);
        author.advance_tip(claim);
        self.reduce_missing(&header.author.key, &claim, header.amount);
        self.prune_recovered(&header.author.key);
        Ok(())
    }

    fn receive(&mut self, id: Hash, entry: EntryState) -> Result<(), ApplyError> {
        let header = &entry.header.header;
        let place = (header.kind.class(), header.sequence());
        let whole = entry.bytes.is_some();
        let author = self.author_mut(&header.author.key)?;
        if author.proof.is_some() && whole {
            author.after_proof = author.after_proof.saturating_add(1);
        }
        let branches = author.index.entry(place).or_default();
        if !branches.contains(&id) {
            branches.push(id);
        }
        self.entries.insert(id, entry);
        if whole { self.reindex_status(&id, EntryStatus::HeaderOnly) } else { Ok(()) }
    }

    /// Unpins the entries that [`State::pin_author`] loaded, unless the author has double-spent.
    /// No event records the pinning, so the index must become what it was `before`.
    pub(crate) fn unpin_author(&mut self, key: &PublicKey, before: Option<EntryIndex>) {
        if let Some(author) =
            self.authors.get_mut(key).map(Arc::make_mut).filter(|it| it.proof.is_none())
        {
            author.whole = false;
            self.evictable.extend(author.index.values().flatten());
            if let Some(before) = before {
                author.index = before;
            }
        }
    }

    /// Inserts all of an author's entries and pins them in memory.
    pub(crate) fn pin_author(&mut self, key: &PublicKey, entries: BTreeMap<Hash, EntryState>) {
        let Some(author) = self.authors.get_mut(key).map(Arc::make_mut) else { return };
        author.whole = true;
        for (id, entry) in entries {
            let place = (entry.claim.kind.class(), entry.claim.sequence());
            let branches = author.index.entry(place).or_default();
            if !branches.contains(&id) {
                branches.push(id);
            }
            self.entries.entry(id).or_insert(entry);
            let durable = |id: &Hash| self.entries.get(id).map(|entry| entry.durable);
            branches.sort_by_key(durable);
        }
    }

    /// Evicts the finished entries among those touched since the last eviction.
    pub(crate) fn evict_finished(&mut self) {
        while let Some(id) = self.evictable.pop() {
            let Some(entry) = self.entries.get(&id) else { continue };
            let (class, sequence) = (entry.claim.kind.class(), entry.claim.sequence());
            let open = !matches!(entry.standing, EntryStatus::Decided(_)) || entry.return_due;
            let author = self.authors.get_mut(&entry.header.header.author.key).map(Arc::make_mut);
            let Some(author) = author.filter(|it| !it.whole && it.is_behind(class, sequence))
            else {
                continue;
            };
            if !open {
                author.index.remove(&(class, sequence));
                self.entries.remove(&id);
            }
        }
    }

    /// Applies a change to an entry and updates the derived totals.
    pub(super) fn update_entry(&mut self, id: &Hash, change: &Change) -> Result<(), ApplyError> {
        let entry = self.entries.get_mut(id).ok_or(ApplyError::Unknown)?;
        let (standing, paid, return_due) = (entry.standing, entry.paid, entry.return_due);
        entry.apply_change(id, change)?;
        let (now_paid, now_due) = (entry.paid, entry.return_due);
        let (moved, payee) = (entry.standing != standing, entry.opened.map(|it| it.payee()));
        let (key, serial) = (entry.header.header.author.key, entry.header.header.serial);
        let claim = entry.claim;
        self.evictable.push(*id);
        if now_paid != paid {
            let grant = self.grant_mut(&key, serial)?;
            grant.settled = grant.settled.sub(paid)?.add(now_paid)?;
            let more = now_paid.sub(paid).unwrap_or_default();
            self.reduce_missing(&key, &claim, more);
        }
        if now_due != return_due {
            let payee = payee.ok_or(ApplyError::Unknown)?;
            if now_due {
                self.returns_due.entry(payee).or_default().insert(*id);
                // A replay evicts after every event, so it has dropped the entry from the index
                // even if this same call settled it.
                let (class, sequence) = (claim.kind.class(), claim.sequence());
                let author = self.author_mut(&key)?;
                if !author.whole && author.is_behind(class, sequence) {
                    author.index.remove(&(class, sequence));
                }
            } else {
                forget(&mut self.returns_due, &payee, id);
                self.debts.remove(Cause::RefusedSale(*id));
            }
        }
        if let EntryStatus::Provisional { from_guarantee, .. } = standing
            && moved
        {
            // The provisional payment was confirmed or reversed, so it leaves the review total.
            let (_, customer, currency) = self.payer(id)?;
            let guaranteed = self.guaranteed_mut(&customer, currency)?;
            guaranteed.under_review = guaranteed.under_review.sub(from_guarantee)?;
        }
        if moved { self.reindex_status(id, standing) } else { Ok(()) }
    }

    /// Updates counters and indexes after an entry's status has changed from `before`.
    fn reindex_status(&mut self, id: &Hash, before: EntryStatus) -> Result<(), ApplyError> {
        let entry = self.entries.get(id).ok_or(ApplyError::Unknown)?;
        let (standing, header) = (entry.standing, &entry.header.header);
        let (key, serial, amount) = (header.author.key, header.serial, header.amount);
        let (class, sequence) = (header.kind.class(), header.sequence());
        let original = entry.opened.and_then(|opened| opened.original(self.bank));
        if matches!(standing, EntryStatus::Decided(_) | EntryStatus::Provisional { .. }) {
            self.debts.remove_entry(id);
        }
        let listed_under = self.listed_under(entry);
        let author = self.authors.get_mut(&key).map(Arc::make_mut).ok_or(ApplyError::Unknown)?;
        if let (EntryStatus::Waiting { until }, Some(original)) = (before, original) {
            self.refund_deadlines.remove(&(until, *id));
            author.waiting.remove(id);
            forget(&mut self.refunds_waiting, &original, id);
        }
        if let (EntryStatus::Waiting { until }, Some(original)) = (standing, original) {
            self.refund_deadlines.insert((until, *id));
            author.waiting.insert(*id);
            self.refunds_waiting.entry(original).or_default().insert(*id);
        }
        let waits =
            |standing| matches!(standing, EntryStatus::Unopened | EntryStatus::Waiting { .. });
        if let Some(grant) = author.grants.get_mut(&serial) {
            if waits(before) {
                grant.undecided -= 1;
                grant.undecided_amount -= u128::from(amount.minor());
            }
            if waits(standing) {
                grant.undecided += 1;
                grant.undecided_amount += u128::from(amount.minor());
            }
        }
        author.unopened -= u32::from(before == EntryStatus::Unopened);
        author.unopened += u32::from(standing == EntryStatus::Unopened);
        if class == Class::Money {
            let (serial, spends) = (listed_under, !amount.is_zero());
            let named = standing.outcome().map(|outcome| ListedOutcome { outcome, serial, spends });
            author.name(sequence, *id, named);
            if named.is_some() {
                self.fill_gap(&key, sequence);
                self.prune_recovered(&key);
            }
        }
        self.advance(&key, class);
        Ok(())
    }

    /// Extends the prefix of the log in which every entry has an outcome, as far as possible. Among
    /// conflicting entries, follows the one recorded first.
    pub(crate) fn advance(&mut self, key: &PublicKey, class: Class) {
        let Some(author) = self.authors.get_mut(key).map(Arc::make_mut) else { return };
        loop {
            let (sequence, previous) = match author.tips.get(&class) {
                None => (0, None),
                Some(tip) if tip.sequence() == u32::MAX => return,
                Some(tip) => (tip.sequence() + 1, Some(tip.id)),
            };
            let Some(branches) = author.index.get(&(class, sequence)) else { return };
            let linked = branches.iter().filter_map(|id| self.entries.get(id));
            let linked = linked.filter(|entry| {
                let position = entry.header.header.position;
                entry.bytes.is_some()
                    && match previous {
                        None => position == Position::First,
                        Some(hash) => position.previous() == Some(hash),
                    }
            });
            let Some(entry) = linked.min_by_key(|entry| entry.durable) else { return };
            if !self.debts.is_passable(entry) {
                return;
            }
            author.pass(entry.claim);
            self.evictable.push(entry.claim.id);
        }
    }

    fn apply_reversal(&mut self, id: &Hash, change: &Change) -> Result<(), ApplyError> {
        let standing = self.entries.get(id).map(|entry| entry.standing);
        let Some(EntryStatus::Provisional { party, from_guarantee, .. }) = standing else {
            return Err(ApplyError::Unknown);
        };
        self.update_entry(id, change)?;
        let (_, customer, currency) = self.payer(id)?;
        let shares = &mut self.customer_mut(&customer)?.guaranteed_to;
        let share = shares.entry((currency, party)).or_default();
        *share = share.sub(from_guarantee)?;
        let guaranteed = self.guaranteed_mut(&customer, currency)?;
        guaranteed.used = guaranteed.used.sub(from_guarantee)?;
        guaranteed.open = guaranteed.open.sub(from_guarantee)?;
        Ok(())
    }

    fn claims_ended(
        &mut self,
        key: &PublicKey,
        serial: Serial,
        ended: bool,
    ) -> Result<(), ApplyError> {
        let grant = self.grant_mut(key, serial)?;
        grant.claims_ended = true;
        grant.ended = ended;
        grant.releases += 1;
        let until = u64::from(grant.grant.claim_until);
        let again = until.saturating_add(crate::limits::DISCLOSURE_SECONDS);
        if ended {
            self.author_mut(key)?.lapse(serial);
        }
        self.deadlines.remove(&(until, *key, serial));
        self.deadlines.remove(&(again, *key, serial));
        if !ended {
            self.deadlines.insert((again, *key, serial));
        }
        Ok(())
    }

    fn forget_waiting_receipts(&mut self, entry: &Hash) {
        for waiting in self.waiting_receipts.remove(entry).unwrap_or_default() {
            if let Some(count) = self.waiting_per_signer.get_mut(&waiting.signer) {
                *count = count.saturating_sub(1);
                if *count == 0 {
                    self.waiting_per_signer.remove(&waiting.signer);
                }
            }
        }
    }

    /// Author key, customer and currency of an entry's payer.
    pub(crate) fn payer(&self, id: &Hash) -> Result<(PublicKey, CustomerId, Currency), ApplyError> {
        let entry = self.entries.get(id).ok_or(ApplyError::Unknown)?;
        let key = entry.header.header.author.key;
        let author = self.authors.get(&key).ok_or(ApplyError::Unknown)?;
        Ok((key, author.customer, author.currency))
    }

    fn guaranteed_mut(
        &mut self,
        customer: &CustomerId,
        currency: Currency,
    ) -> Result<&mut GuaranteeUsage, ApplyError> {
        Ok(self.customer_mut(customer)?.guaranteed.entry(currency).or_default())
    }

    fn customer_mut(
        &mut self,
        customer: &CustomerId,
    ) -> Result<&mut crate::state::Customer, ApplyError> {
        self.customers.get_mut(customer).ok_or(ApplyError::Unknown)
    }

    pub(super) fn author_mut(&mut self, key: &PublicKey) -> Result<&mut Author, ApplyError> {
        self.authors.get_mut(key).map(Arc::make_mut).ok_or(ApplyError::Unknown)
    }

    pub(crate) fn grant_mut(
        &mut self,
        key: &PublicKey,
        serial: Serial,
    ) -> Result<&mut GrantState, ApplyError> {
        let grant = self.author_mut(key)?.grants.get_mut(&serial);
        grant.map(Box::as_mut).ok_or(ApplyError::Unknown)
    }

    fn case_mut(&mut self, key: &PublicKey) -> Result<&mut Case, ApplyError> {
        self.cases.get_mut(key).ok_or(ApplyError::Unknown)
    }
}

/// Removes `id` from the set under `key`, and drops the set if it becomes empty.
fn forget<K: Ord>(sets: &mut BTreeMap<K, BTreeSet<Hash>>, key: &K, id: &Hash) {
    if let Some(set) = sets.get_mut(key) {
        set.remove(id);
        if set.is_empty() {
            sets.remove(key);
        }
    }
}

pub(crate) fn remember(versions: &mut BTreeMap<u32, Hash>, number: u32, id: Hash) {
    versions.insert(number, id);
    while versions.len() > REMEMBERED_VERSIONS {
        versions.pop_first();
    }
}
