//! Reserve coverage: which payments have a claim on a grant's reserve.

use crate::books::account::{CustomerId, Party};
use crate::state::told::RecoveredStatus;
use crate::state::{EntryStatus, GrantState};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash, PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Header};

impl Work<'_> {
    pub(crate) fn recovered_status(&self, id: &Hash, header: &Header) -> RecoveredStatus {
        let state = self.state();
        if state.recovered.is_empty() || header.kind.class() != Class::Money {
            return RecoveredStatus::Nothing;
        }
        state.recovered_status(&header.author.key, header.sequence(), id)
    }

    /// The entry's rejection in a lost part of the journal. It is final, unless another bank has
    /// been told of the payment.
    pub(crate) fn lost_rejection(&self, id: &Hash, header: &Header) -> Option<Outcome> {
        self.recovered_status(id, header).rejection().filter(|_| !self.is_cleared(id))
    }

    /// Whether the entry was reported to another bank in a clearing batch but is missing from the
    /// journal.
    pub(crate) fn is_cleared(&self, id: &Hash) -> bool {
        self.state().correspondents.values().any(|other| other.lacking.contains(id))
    }

    /// Whether the entry was settled in a lost part of the journal. If so, the submission deadline
    /// does not apply, and a payee's refusal takes effect only after the entry is settled again.
    pub(crate) fn was_settled(&self, id: &Hash, header: &Header) -> bool {
        self.recovered_status(id, header).is_settled() || self.is_cleared(id)
    }

    /// The reserve available to this entry, including funds earmarked for it after a restore.
    fn left_for(&self, id: &Hash, header: &Header, grant: &GrantState) -> Amount {
        let free = self.free(&header.author.key, grant);
        if !self.recovered_status(id, header).is_settled() {
            return free;
        }
        let left = free.add(grant.missing.min(header.amount)).unwrap_or(free);
        left.min(self.reserve(&header.author.key, grant))
    }

    /// Whether a double spend is known under this grant.
    fn is_contested(&self, key: &PublicKey, serial: Serial) -> bool {
        self.state().cases.get(key).is_some_and(|case| case.lowest.contains_key(&serial))
    }

    /// Whether a payment with cumulative spending `total` precedes every conflict under its grant.
    pub(crate) fn precedes_conflict(&self, key: &PublicKey, serial: Serial, total: Amount) -> bool {
        let case = self.state().cases.get(key);
        let lowest = case.and_then(|case| case.lowest.get(&serial));
        lowest.is_none_or(|lowest| total <= *lowest)
    }

    /// Whether the claim periods of all the author's pooled grants have ended.
    pub(crate) fn claims_are_over(&self, key: &PublicKey) -> bool {
        let author = self.state().authors.get(key);
        author.is_some_and(|it| it.grants.values().all(|grant| grant.ended || !grant.is_shared()))
    }

    /// Whether the grant's reserve is pooled for the victims of a double spend. Closing the review
    /// early does not release it, because others may still come.
    pub(crate) fn is_under_review(&self, key: &PublicKey, serial: Serial) -> bool {
        let state = self.state();
        state.cases.get(key).is_some_and(|case| case.closed.is_none() || !self.claims_are_over(key))
            && self.bank.find_grant(key, serial).is_some_and(|it| it.is_shared())
    }

    /// Whether a double-spend review retains the grant's reserve past the claim deadline: the grant
    /// was still claimable when the case opened, or has a conflict itself.
    pub(crate) fn is_kept_for_review(&self, key: &PublicKey, serial: Serial) -> bool {
        let state = self.state();
        let until = state.grant(key, serial).map(|grant| u64::from(grant.grant.claim_until));
        let opened = state.cases.get(key).map(|case| case.opened);
        self.is_under_review(key, serial) && (until > opened || self.is_contested(key, serial))
    }

    /// Whether a payment that the reserve cannot cover should wait as contested instead of being
    /// rejected.
    pub(crate) fn may_be_covered_later(&self, key: &PublicKey, serial: Serial) -> bool {
        let Some(grant) = self.state().grant(key, serial) else { return false };
        let waits = grant.grant.is_bearer() && !grant.ended && self.is_contested(key, serial);
        waits || self.is_under_review(key, serial)
    }

    /// Whether the payee is the double spender or a related party, and so is paid after all others.
    pub(crate) fn comes_last(&self, header: &Header, payee: &AuthorId) -> bool {
        let (state, key) = (self.state(), &header.author.key);
        let payer = state.authors.get(key).map(|author| author.customer);
        self.is_under_review(key, header.serial)
            && payer.is_some_and(|payer| self.is_linked(&payer, &state.party(payee)))
    }

    pub(crate) fn is_linked(&self, payer: &CustomerId, party: &Party) -> bool {
        let Party::Customer(payee) = party else { return false };
        let links = self.state().customers.get(payer).map(|customer| &customer.links);
        payer == payee || links.is_some_and(|links| links.contains(payee))
    }

    /// The reserve that remains after setting aside funds for payments that precede the conflict
    /// (step 1 of the loss rule).
    fn unallocated_reserve(&self, key: &PublicKey, serial: Serial) -> Amount {
        let state = self.state();
        let Some(grant) = state.grant(key, serial) else { return Amount::ZERO };
        let reserve = self.free(key, grant);
        let lowest = state.cases.get(key).and_then(|case| case.lowest.get(&serial));
        // Bearer grants (whose key several people may hold) set nothing aside: the first payment
        // recorded wins.
        let Some(lowest) = lowest.filter(|_| !grant.grant.is_bearer()) else { return reserve };
        let below = self.entries_under(key, serial).into_iter().filter_map(|id| {
            let entry = state.entries.get(&id)?;
            let done = match entry.standing {
                // The payee refused or forfeited the payment, so it needs no funds.
                EntryStatus::Decided(
                    Outcome::Returned | Outcome::RejectedRefused | Outcome::RejectedFrozen,
                ) => entry.header.header.amount,
                _ => entry.paid,
            };
            (entry.claim.spent_total <= *lowest).then_some(done.minor())
        });
        let settled: u64 = below.sum();
        let set_aside = lowest.minor().saturating_sub(settled);
        Amount::new(reserve.minor().saturating_sub(set_aside)).unwrap_or_default()
    }

    /// The grant's entries that are in memory, in log order.
    pub(crate) fn entries_under(&self, key: &PublicKey, serial: Serial) -> Vec<Hash> {
        let state = self.state();
        let Some(author) = state.authors.get(key) else { return Vec::new() };
        let all = author.index.values().flatten();
        let under = all.filter(|id| {
            state.entries.get(*id).is_some_and(|it| it.header.header.serial == serial)
        });
        under.copied().collect()
    }

    /// Whether the reserve available to this entry covers its amount.
    pub(crate) fn is_covered(&self, id: &Hash, header: &Header, payee: &AuthorId) -> bool {
        let (key, serial, amount) = (&header.author.key, header.serial, header.amount);
        let Some(grant) = self.state().grant(key, serial) else { return false };
        if self.was_settled(id, header) {
            return amount <= self.left_for(id, header, grant);
        }
        let below = self.precedes_conflict(key, serial, header.spent_total);
        let left = if below {
            self.left_for(id, header, grant)
        } else {
            self.unallocated_reserve(key, serial)
        };
        amount <= left && !self.comes_last(header, payee)
    }
}
