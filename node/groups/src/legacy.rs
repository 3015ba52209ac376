//! Compatibility with older wallets, which predate group balances.
//!
//! Those wallets compute shares from the same keys, so new kinds of bill are encoded in their
//! terms. They neither pin a bill's participants nor log their edits; the first current wallet that
//! merges such an edit does both for them.

use crate::document::Document;
use crate::group::{Group, Refusal};
use crate::history::{Event, Kind};
use crate::people::{hex, member_key};
use crate::view::{Bill, Person, people, position};
use hundi_engine::board::MemberId;
use std::collections::{BTreeMap, BTreeSet};

/// Value of a bill's `asked` key that pins its participants without implying that the bank is
/// collecting it. Any value of that key excludes members who join later.
pub(crate) const FIXED: &str = "fixed";
/// ID prefix of the line items that encode exact shares, one item per member.
pub(crate) const EXACT: &str = "x";
/// Several payers are encoded as a fake shop whose device id has this prefix. The bank knows no
/// such payee, so an older wallet cannot collect the whole bill for one payer.
const PAYERS: &str = "payers:";

pub(crate) fn version_row(member: &MemberId) -> (String, String) {
    (member_key(member, "version"), "2".to_owned())
}

/// Returns the amount, or weight, that each person paid up front.
pub(crate) fn payers(bill: &Bill, people: &[Person]) -> Vec<u64> {
    let listed = bill.to.device.strip_prefix(PAYERS).unwrap_or_default().split(',');
    let mut weights = vec![0; people.len()];
    for (id, minor) in listed.filter_map(|it| it.split_once('=')).chain([(&*bill.to.id, "1")]) {
        if let Some(person) = position(people, id) {
            weights[person] = minor.parse().unwrap_or(0);
        }
    }
    weights
}

impl Document {
    pub(crate) fn signs_edits(&self, member: &str) -> bool {
        !self.text(&format!("m/{member}/version")).is_empty()
    }

    /// Returns whether an older wallet asked the bank to collect a bill. Such wallets never
    /// recorded the outcome.
    pub(crate) fn has_legacy_collection(&self, bill: &str) -> bool {
        self.versions(&format!("b/{bill}/asked")).any(|asked| {
            asked.text != FIXED
                && self.versions(&member_key(&asked.by, "version")).all(|it| it.stamp > asked.stamp)
        })
    }

    /// Encodes payers as the value of a bill's `to` key.
    pub(crate) fn encode_payers(&self, amounts: &BTreeMap<String, u64>) -> String {
        let ids: Vec<_> = amounts.keys().filter(|it| amounts[*it] > 0).collect();
        if let [only] = ids[..] {
            return only.clone();
        }
        let listed: Vec<_> = ids.iter().map(|id| format!("{id}={}", amounts[*id])).collect();
        let names: Vec<_> = ids.iter().map(|id| self.name_of(id)).collect();
        format!("{PAYERS}{} {}", listed.join(","), names.join(" + "))
    }

    pub(crate) fn present(&self) -> BTreeSet<String> {
        people(self).into_iter().filter(|it| !it.member.is_gone).map(|it| it.member.id).collect()
    }

    /// Lists the bills whose participants still change with the group's membership.
    pub(crate) fn unfixed_bills(&self) -> impl Iterator<Item = &str> {
        self.bill_ids().filter(|id| self.text(&format!("b/{id}/asked")).is_empty())
    }

    /// Returns the key-value pairs that pin a bill's default participants to the members in
    /// `among`.
    pub(crate) fn fix_shares(&self, bill: &str, among: &BTreeSet<String>) -> Vec<(String, String)> {
        let weights = format!("b/{bill}/w/");
        people(self)
            .iter()
            .filter(|it| {
                it.ids.iter().any(|id| among.contains(id)) && it.value_at(self, &weights).is_empty()
            })
            .map(|it| (format!("{weights}{}", it.member.id), "1".to_owned()))
            .chain([(format!("b/{bill}/asked"), FIXED.to_owned())])
            .collect()
    }
}

impl Group {
    /// Completes a merge by pinning participants, logging older wallets' edits and preserving
    /// departed members' names. `before` is this phone's previous document, and `theirs` the
    /// current members in the sender's.
    pub(crate) fn repair(
        &mut self,
        before: &Document,
        theirs: &BTreeSet<String>,
        sender: &MemberId,
    ) -> Result<(), Refusal> {
        let (document, ours, present) = (&self.document, before.present(), self.document.present());
        let mut written = Vec::new();
        for bill in document.unfixed_bills() {
            let among = if before.has_bill(bill) { &ours } else { theirs };
            if *among != present {
                written.extend(document.fix_shares(bill, among));
            }
        }
        if !ours.is_empty() && !document.signs_edits(&hex(sender)) {
            written.extend(self.log_unsigned_edits(before));
        }
        if !written.is_empty() {
            self.write((written, Vec::new()))?;
        }
        let nameless = ours.difference(&present).filter(|id| self.document.name_of(id).is_empty());
        let names: Vec<_> =
            nameless.filter_map(|id| self.retain_name(id, before.name_of(id))).collect();
        if names.is_empty() { Ok(()) } else { self.write((names, Vec::new())) }
    }

    /// Returns change log events for the bill edits that an older wallet made without logging them.
    fn log_unsigned_edits(&self, before: &Document) -> Vec<(String, String)> {
        let (document, seen) = (&self.document, before.seen());
        let mut authors = document.seen();
        authors.retain(|id, stamp| seen.get(id) < Some(&*stamp) && !document.signs_edits(&hex(id)));
        let arrived: Vec<_> = document
            .scan_prefix("h/")
            .filter(|(id, _)| before.text(&format!("h/{id}")).is_empty())
            .filter_map(|(_, versions)| Event::parse(&versions.last()?.text))
            .collect();
        let is_cleared = arrived.iter().any(|it| it.kind == Kind::Clear);
        let witness = |bill: &str| {
            let kind = match (before.has_bill(bill), document.has_bill(bill)) {
                (false, _) => Kind::Add,
                (_, false) if is_cleared => return None,
                (_, false) => Kind::Delete,
                _ => Kind::Edit,
            };
            let mut event =
                self.event(kind, bill).with_diff(&before.fields(bill), &document.fields(bill));
            let version = |field: &str| document.versions(&format!("b/{bill}/{field}")).last();
            event.changes.retain(|field, [_, new]| {
                let mut logged = arrived.iter().filter(|it| it.subject == bill);
                !logged.any(|it| it.changes.get(field).is_some_and(|it| it[1] == *new))
                    && version(field).is_none_or(|it| authors.contains_key(&it.by))
            });
            if kind == Kind::Edit && event.changes.contains_key("asked") {
                event.kind = Kind::Collect;
            }
            // A deletion leaves no timestamp, so any member with new edits may have made it.
            let mut stamps: BTreeSet<_> = event
                .changes
                .keys()
                .filter_map(|it| version(it))
                .map(|it| (it.stamp, it.by))
                .collect();
            if stamps.is_empty() {
                stamps.extend(authors.iter().map(|(id, stamp)| (*stamp, *id)));
            }
            let (stamp, by) = stamps.last().filter(|_| !event.changes.is_empty())?;
            let is_sole = stamps.iter().all(|it| it.1 == *by);
            event.unsigned_by = Some(if is_sole { hex(by) } else { String::new() });
            // Every wallet that logs this edit derives the same key, which avoids duplicates.
            Some(self.sign(&format!("{stamp:08x}-{bill}"), &event))
        };
        let bills: BTreeSet<_> = before.bill_ids().chain(document.bill_ids()).collect();
        bills.into_iter().filter_map(witness).collect()
    }
}
