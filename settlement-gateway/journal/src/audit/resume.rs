//! Audits by periods. At the end of one, the auditor forgets its entries, operation references and
//! archived grants, and can be stored. It reads them back from the journal's index if a later event
//! names them, so it trusts that index and the events that it has audited before.

use super::Auditor;
use super::seen::{AuditedEntry, AuditedGrant};
use crate::account_refund::AccountRefund;
use crate::books::account::Account;
use crate::books::transaction::Key;
use crate::past::{EventHistory, Topic};
use crate::state::GrantState;
use crate::state::archived::ArchivedGrants;
use crate::state::event::{Change, Event};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use core::mem;
use hundi_ledger::id::{AuthorId, Hash, PublicKey, Serial};

#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Period {
    /// The last event of the previous period.
    closed: u64,
    /// Each device's highest sequence number and serial number so far. Higher ones need no lookup.
    highest: BTreeMap<PublicKey, (Option<u32>, Option<Serial>)>,
    /// The grants that the bank has archived in this period, as it states them.
    archived: BTreeMap<(AuthorId, Serial), AuditedGrant>,
}

fn as_stated(state: &GrantState) -> AuditedGrant {
    let mut grant = AuditedGrant::default();
    grant.issue(&state.grant);
    grant.settled = state.settled.minor().into();
    grant
}

impl Auditor {
    /// The number of the last event audited.
    pub fn events(&self) -> u64 {
        self.events
    }

    /// Ends a period. Only then is the auditor's Borsh encoding complete, apart from its findings.
    /// [`Auditor::recall`] must precede every event, from the first.
    pub fn close_period(&mut self) {
        self.verify();
        self.period.closed = self.events;
        self.entries.clear();
        self.keys.retain(|it| !matches!(it, Key::Operation(_) | Key::Grant(..) | Key::Release(..)));
        let archived = mem::take(&mut self.period.archived);
        self.grants.retain(|place, grant| archived.get(place) != Some(grant));
    }

    /// Reads back what the next event needs of closed periods.
    pub fn recall(&mut self, event: &Event, past: &EventHistory) {
        let mut entries = Vec::from_iter(event.change.entries().into_iter().flatten());
        let (mut grants, mut new) = (Vec::new(), None);
        match &event.change {
            Change::EntryReceived { header, .. } | Change::Paid { header, .. } => {
                let (header, id) = (&header.header, header.header.id(&self.network));
                let (highest, _) = self.period.highest.entry(header.author.key).or_default();
                if *highest < Some(header.sequence()) {
                    (*highest, new) = (Some(header.sequence()), Some(id));
                }
                entries.push(id);
                grants.push((header.author, header.serial));
            }
            Change::GrantIssued { grant, .. } => {
                let (_, highest) = self.period.highest.entry(grant.author.key).or_default();
                if *highest < Some(grant.serial) {
                    *highest = Some(grant.serial);
                    self.grants.entry((grant.author, grant.serial)).or_default();
                }
            }
            change => {
                let archived =
                    ArchivedGrants::of(change).into_iter().flat_map(|it| it.grants(&self.network));
                self.period.archived.extend(
                    archived.map(|it| ((it.grant.author, it.grant.serial), as_stated(&it))),
                );
            }
        }
        if self.period.closed == 0 {
            return;
        }
        let past = past.clone().until(self.period.closed);
        if let Some(refund) = AccountRefund::of(&event.change) {
            entries.extend(refund.shares.iter().map(|it| it.entry));
        }
        for transaction in &event.transactions {
            match transaction.key() {
                Key::Settle(id)
                | Key::Provisional(id)
                | Key::Reverse(id)
                | Key::Return(id)
                | Key::Refund(id) => {
                    entries.push(id);
                    entries.extend(self.refunds.get(&id).map(|it| it.original));
                }
                Key::Operation(reference) => {
                    self.keys.extend(past.operation(&self.network, reference).map(|it| it.key()))
                }
                _ => {}
            }
            for posting in transaction.postings() {
                if let Account::Reserve(author, serial) = posting.account {
                    grants.push((author, serial));
                }
            }
        }
        grants.into_iter().for_each(|place| self.recall_grant(place, &past));
        entries
            .into_iter()
            .filter(|id| Some(*id) != new)
            .for_each(|id| self.recall_entry(id, &past));
    }

    fn recall_grant(&mut self, place: (AuthorId, Serial), past: &EventHistory) {
        if !self.grants.contains_key(&place)
            && let Some(state) = past.archived_grant(&self.network, &place.0.key, place.1)
        {
            self.grants.insert(place, as_stated(&state));
            self.period.archived.insert(place, as_stated(&state));
        }
    }

    fn recall_entry(&mut self, id: Hash, past: &EventHistory) {
        if self.entries.contains_key(&id) {
            return;
        }
        let events = past.about(&self.network, &Topic::Entry(id), u64::MAX, usize::MAX);
        let header = events.iter().find_map(|event| match &event.change {
            Change::EntryReceived { header, .. } | Change::Paid { header, .. } => {
                Some(&header.header)
            }
            _ => None,
        });
        let Some(header) = header else { return };
        self.recall_grant((header.author, header.serial), past);
        let mut seen =
            AuditedEntry::new(header.amount, (header.author, header.serial), &mut self.grants);
        for transaction in events.iter().rev().flat_map(|it| &it.transactions) {
            match transaction.key() {
                Key::Settle(of) if of == id => (seen.posted, seen.paid) = (true, true),
                Key::Provisional(of) if of == id => seen.paid = true,
                Key::Reverse(of) if of == id => seen.paid = false,
                _ => {}
            }
        }
        self.entries.insert(id, seen);
    }
}
