//! Forwarding of entries to their author's bank. They need no acknowledgement: the replica holds
//! each until a checkpoint decides it, and the sweep resends it until then.

use crate::control::LinkRole;
use crate::input::{LinkId, Source};
use crate::limit_counters::Cap;
use crate::limits::{AWAITING_GRANT_MAX, SUBSCRIPTION_MIN_S};
use crate::links::Links;
use crate::output::Payload;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Serial};
use hundi_ledger::record::entry::{Class, Entry};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Replica, Shelf, Status};
use hundi_ledger::sync::TAG_ITEM;

/// An unverified entry whose grant has been requested from its bank.
pub(super) struct AwaitingGrant {
    from: LinkId,
    since: u32,
    entry: Entry,
}

impl Links {
    /// Forwards a verified entry of another bank's author, and subscribes to its outcome. An entry
    /// that the replica did not store goes too, because its records of the author may be outdated.
    pub(crate) fn route_entry(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        entry: &Entry,
        (status, source): (Status, Source),
    ) {
        let (author, serial) = (entry.header().author, entry.header().serial);
        if !self.is_remote(replica, author.bank) {
            return;
        }
        let hop = self.next_hop(author.bank);
        let onward = hop.filter(|id| source.link() != Some(*id));
        if !status.is_new() && (onward != hop || !self.admit_request(step, source)) {
            return;
        }
        if let Some(id) = onward {
            let role = self.links.get(&id).and_then(|link| link.role);
            // A gateway in between needs the author's records to store the entry.
            if role != Some(LinkRole::Gateway(author.bank)) {
                let grant = replica.author(&author, step).and_then(|it| it.grant(serial));
                let serial = grant.map_or(Serial::ENROLMENT, |it| it.serial);
                step.send(id, Payload::Item(Key::Grant(author, serial)));
                step.send(id, Payload::Item(Key::Checkpoint(author)));
            }
            let item = Item::Entry(entry.clone()).encode();
            step.send(id, Payload::Message([&[TAG_ITEM], &item[..]].concat()));
        }
        self.fetch(step, replica, author);
    }

    /// Sends all of an author's entries and any double-spend proof, after the records that they
    /// depend on.
    pub(super) fn send_author(
        &self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        author: AuthorId,
    ) {
        let Some(known) = replica.author(&author, step) else { return };
        let grants = known.grants().map(|grant| Key::Grant(author, grant.serial));
        let entries = known.entries().chain(known.cached()).map(|it| Key::Entry(author, it.id));
        let keys = grants.chain(known.checkpoint().map(|_| Key::Checkpoint(author)));
        let keys = keys.chain(known.proof().map(|_| Key::Proof(author))).chain(entries);
        keys.for_each(|key| step.send(id, Payload::Item(key)));
    }

    /// Holds an entry of another bank's author while its grant is fetched, if that is missing.
    /// Devices push entries without grants, and would supply those only in their next session.
    pub(crate) fn await_grant(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        entry: &Entry,
        source: Source,
    ) {
        let (header, Some(from)) = (entry.header(), source.link()) else { return };
        if self.next_hop(header.author.bank).is_none()
            || replica
                .author(&header.author, step)
                .is_some_and(|it| it.grant(header.serial).is_some())
            || !self.admit_request(step, source)
        {
            return;
        }
        let (now, awaiting) = (step.now(), &mut self.interbank.awaiting_grant);
        awaiting.retain(|it| it.since.abs_diff(now) <= SUBSCRIPTION_MIN_S);
        if awaiting.len() >= AWAITING_GRANT_MAX {
            awaiting.remove(0);
            step.limit_reached(Cap::InterbankRequests);
        }
        awaiting.push(AwaitingGrant { from, since: now, entry: entry.clone() });
        self.fetch(step, replica, header.author);
    }

    /// Removes and returns the entries that waited for the record `key`, each with its link.
    pub(crate) fn take_awaiting(&mut self, key: &Key) -> Vec<(LinkId, Entry)> {
        let grant = |entry: &Entry| Key::Grant(entry.header().author, entry.header().serial);
        let ready = self.interbank.awaiting_grant.extract_if(.., |it| grant(&it.entry) == *key);
        ready.map(|it| (it.from, it.entry)).collect()
    }
}

/// Returns whether the replica holds an entry of `author` that its bank has yet to decide.
/// Documents do not count, because no bank decides them.
pub(crate) fn has_open_entries(replica: &Replica, shelf: &dyn Shelf, author: &AuthorId) -> bool {
    replica.author(author, shelf).is_some_and(|known| {
        known.entries().chain(known.cached()).any(|claim| claim.kind.class() == Class::Money)
    })
}
