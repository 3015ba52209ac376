//! Reads archived grants back from the event history.

use super::{EventHistory, Topic};
use crate::bank::Bank;
use crate::books::account::Account;
use crate::record::derive_id;
use crate::state::GrantState;
use crate::state::archived::ArchivedGrants;
use crate::state::event::{Change, Event};
use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use hundi_ledger::codec;
use hundi_ledger::id::{NetworkId, PublicKey, Serial};

/// The number of consecutive serial numbers that share one row of the index.
const SERIALS_PER_TOPIC: u16 = 64;

pub(super) fn topic(author: &PublicKey, serial: Serial) -> Topic {
    Topic::Record(derive_id("grants", &codec::encode(&(author, serial.0 / SERIALS_PER_TOPIC))))
}

impl EventHistory {
    /// A grant as it was last [archived](crate::archive). Its state in memory, if any, is newer.
    pub fn archived_grant(
        &self,
        network: &NetworkId,
        author: &PublicKey,
        serial: Serial,
    ) -> Option<GrantState> {
        self.archived_near(network, author, serial).find(|it| it.grant.serial == serial)
    }

    /// Like [`EventHistory::archived_grant`], for all serial numbers up to at least `last`.
    pub fn archived_grants(
        &self,
        network: &NetworkId,
        author: &PublicKey,
        last: Serial,
    ) -> BTreeMap<Serial, GrantState> {
        let mut grants = BTreeMap::new();
        for first in (0..=last.0).step_by(SERIALS_PER_TOPIC.into()) {
            for state in self.archived_near(network, author, Serial(first)) {
                grants.entry(state.grant.serial).or_insert(state);
            }
        }
        grants
    }

    /// The archived grants that share the topic of `serial`, newest state first.
    fn archived_near(
        &self,
        network: &NetworkId,
        author: &PublicKey,
        serial: Serial,
    ) -> impl Iterator<Item = GrantState> {
        let events = self.about(network, &topic(author, serial), u64::MAX, usize::MAX);
        let batches = events.into_iter().filter_map(|it| ArchivedGrants::of(&it.change));
        let grants = batches.flat_map(|it| it.grants(network));
        grants
            .filter(move |it| it.grant.serial.0 / SERIALS_PER_TOPIC == serial.0 / SERIALS_PER_TOPIC)
    }
}

impl Bank {
    /// Like [`Bank::grant`], but also finds [archived](crate::archive) grants.
    pub fn find_grant(&self, key: &PublicKey, serial: Serial) -> Option<Cow<'_, GrantState>> {
        let author = self.state.authors.get(key)?;
        match author.grants.get(&serial) {
            Some(grant) => Some(Cow::Borrowed(grant)),
            None if serial.0 > author.last_serial() => None,
            None => self.past.archived_grant(&self.network.id(), key, serial).map(Cow::Owned),
        }
    }

    /// Moves the archived grants that an event concerns back into the state, until they are archived
    /// again. Its entries must be loaded.
    pub(crate) fn load_grants_for(&mut self, event: &Event) {
        let received = match &event.change {
            Change::HeaderReceived { header } | Change::EntryReceived { header, .. } => {
                Some(header)
            }
            _ => None,
        };
        let entries = event.change.entries().into_iter().flatten();
        let headers = entries.filter_map(|id| Some(&self.state.entries.get(&id)?.header));
        let named = headers.chain(received).map(|it| (it.header.author, it.header.serial));
        let postings = event.transactions.iter().flat_map(|it| it.postings());
        let reserves = postings.filter_map(|it| match it.account {
            Account::Reserve(author, serial) => Some((author, serial)),
            _ => None,
        });
        let archived = named.chain(reserves).filter_map(|(author, serial)| {
            match self.find_grant(&author.key, serial)? {
                Cow::Owned(state) => Some(state),
                Cow::Borrowed(_) => None,
            }
        });
        for state in Vec::from_iter(archived) {
            let key = state.grant.author.key;
            if let Some(author) = self.state.authors.get_mut(&key).map(Arc::make_mut) {
                author.grants.insert(state.grant.serial, Box::new(state));
                self.schedule_archiving(key);
            }
        }
    }

    pub(crate) fn schedule_archiving(&mut self, key: PublicKey) {
        self.to_archive.extend(self.state.archive_due(&key).map(|due| (due, key)));
    }
}
