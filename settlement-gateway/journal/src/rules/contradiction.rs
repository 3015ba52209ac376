//! Double-spend detection: checks each new entry header against its author's known log.

use crate::output::{Notification, RetryReason, Verdict};
use crate::state::event::Change;
use crate::state::{Author, State};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::Verified;
use hundi_ledger::record::entry::{Class, Header};
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::proof::{Claim, Proof};

impl State {
    /// Whether a new entry is consistent with its neighbours in the log. False within the fully
    /// settled prefix of the log, where another entry already has its sequence number.
    fn fits(&self, author: &Author, claim: &Claim) -> bool {
        let (class, sequence) = (claim.kind.class(), claim.sequence());
        if author.is_behind(class, sequence) {
            return false;
        }
        let tip = author.tips.get(&class);
        let (first, at) = (tip.map_or(0, |tip| tip.sequence() + 1), (class, sequence));
        let before = author.index.range((class, first)..at).next_back().map(|(_, ids)| ids);
        let same = author.index.get(&at);
        let after = author.index.range(at..=(class, u32::MAX)).find(|(place, _)| **place != at);
        let mut near = [before, same, after.map(|(_, ids)| ids)].into_iter().flatten().flatten();
        let tip = tip.filter(|_| before.is_none());
        !tip.is_some_and(|tip| tip.contradicts(claim))
            && !near.any(|id| self.entries.get(id).is_some_and(|it| it.claim.contradicts(claim)))
    }

    /// Finds the entries that conflict with `claim`. All the author's entries must be in memory.
    ///
    /// While the log is consistent, checking the nearest neighbours suffices, because grant serial
    /// numbers and spending totals only increase.
    fn contradicting(&self, author: &Author, claim: &Claim) -> Vec<Hash> {
        let class = claim.kind.class();
        let sequence = claim.sequence();
        let (first, last) = ((class, 0), (class, u32::MAX));
        let at = (class, sequence);
        let contradicts =
            |id: &&Hash| self.entries.get(*id).is_some_and(|held| held.claim.contradicts(claim));
        if author.proof.is_some() {
            let all = author.index.range(first..=last).flat_map(|(_, ids)| ids);
            return all.filter(contradicts).copied().collect();
        }
        let before = author.index.range(first..at).next_back();
        let after = author.index.range(at..=last).find(|(place, _)| **place != at);
        let same = author.index.get_key_value(&at);
        let near = [before, same, after].into_iter().flatten().flat_map(|(_, ids)| ids);
        near.filter(contradicts).copied().collect()
    }
}

impl Work<'_> {
    /// Checks a newly recorded header for a double spend. The first conflict freezes the author,
    /// publishes the proof and opens a review. Each conflict can lower the spending total up to
    /// which payments are undisputed.
    pub(crate) fn look_for_contradiction(&mut self, key: PublicKey, claim: &Claim) {
        let whole = |author: &Author| author.whole || !self.state().fits(author, claim);
        if !self.state().authors.get(&key).is_some_and(|author| whole(author)) {
            return;
        }
        let before = self.bank.load_author(&key);
        let state = self.state();
        let Some(author) = state.authors.get(&key) else { return };
        let found = state.contradicting(author, claim);
        if found.is_empty() {
            // After a restore from backup, an entry in the log's settled prefix can be new without
            // conflicting.
            self.bank.state.unpin_author(&key, before);
            return;
        }
        let new = author.proof.is_none();
        let proof = found.first().filter(|_| new).and_then(|other| self.prove(&claim.id, other));
        let mut lowest: Vec<(Serial, Amount)> = Vec::new();
        if claim.kind.class() == Class::Money {
            let claims = found.iter().filter_map(|id| Some(state.entries.get(id)?.claim));
            // Ignore conflicts after the claim deadline: they must not harm timely claims.
            let live = |claim: &Claim| {
                let grant = self.bank.find_grant(&key, claim.serial);
                grant.is_none_or(|it| {
                    !it.claims_ended && self.bank_time < u64::from(it.grant.claim_until)
                })
            };
            for claim in claims.chain([*claim]).filter(live) {
                let held = state.cases.get(&key).and_then(|it| it.lowest.get(&claim.serial));
                let planned = lowest.iter_mut().find(|(serial, _)| *serial == claim.serial);
                match planned {
                    Some((_, start)) => *start = claim.start.min(*start),
                    None if held.is_none_or(|held| claim.start < *held) => {
                        lowest.push((claim.serial, claim.start));
                    }
                    None => {}
                }
            }
        }
        if !new && lowest.is_empty() {
            return;
        }
        let bearer = author.grants.get(&claim.serial).is_some_and(|it| it.grant.is_bearer());
        let customer = author.customer;
        let bytes = proof.as_ref().map(|proof| proof.encode());
        self.record(Change::Contradicted { author: key, proof: bytes, lowest }, Vec::new());
        if let Some(proof) = proof {
            self.publish(&Item::Proof(proof.into_inner()));
            // A bearer grant's key has no accountable owner, so it is frozen without this
            // notification.
            if !bearer {
                self.notify(Notification::CaseOpened { author: key, customer });
            }
        }
        self.freeze(key, FreezeReason::Contradiction);
    }

    /// Builds a double-spend proof from two recorded headers.
    fn prove(&self, a: &Hash, b: &Hash) -> Option<Verified<Proof>> {
        let network = self.bank.network.id();
        let header = |id| {
            let held = self.entry(id)?;
            // Verified at intake; verified again because state holds plain data.
            held.header.clone().verify(&network).ok()
        };
        Proof::new(&network, &header(a)?, &header(b)?)
    }

    /// Imports a double-spend proof by recording and checking both of its headers.
    pub(crate) fn take_proof(&mut self, proof: &Verified<Proof>) -> Verdict {
        let author = proof.author();
        if author.bank != self.state().bank {
            return Verdict::Later(RetryReason::OtherBank);
        }
        let Some(known) = self.state().authors.get(&author.key) else {
            return Verdict::Later(RetryReason::AuthorUnknown);
        };
        // Ignore a second double-spend proof: its entries are checked anyway when they are
        // submitted.
        let duplicate = known.proof.is_some();
        if !duplicate {
            self.upgrade();
            for (header, claim) in proof.headers().into_iter().zip(proof.claims()) {
                if self.entry(&claim.id).is_none() {
                    self.record(Change::HeaderReceived { header }, Vec::new());
                    self.look_for_contradiction(author.key, claim);
                }
            }
        }
        Verdict::Taken { id: proof.id(), duplicate }
    }

    /// Whether an entry may be an honest payment made before the double spend: it is within the
    /// grant's limit, precedes every conflict, and has an unused sequence number.
    pub(crate) fn is_undisputed(&self, header: &Header) -> bool {
        let (key, serial, total) = (&header.author.key, header.serial, header.spent_total);
        let place = (header.kind.class(), header.sequence());
        let author = self.state().authors.get(key);
        let is_free = author.is_some_and(|author| !author.index.contains_key(&place));
        let is_covered =
            self.bank.find_grant(key, serial).is_some_and(|it| total <= it.grant.limit);
        !header.amount.is_zero()
            && is_covered
            && is_free
            && self.precedes_conflict(key, serial, total)
    }
}
