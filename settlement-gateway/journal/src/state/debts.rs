//! Open debts and their indexes, which journal format 8 adds.

use crate::books::account::CustomerId;
use crate::debt::{Debt, HoldReason};
use crate::fact::{self, Fact};
use crate::state::apply::ApplyError;
use crate::state::archived::ArchivedGrants;
use crate::state::event::DEBTS_FORMAT;
use crate::state::{EntryState, EntryStatus, State};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{AuthorId, Hash, PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::replica::Key;

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct OpenDebts {
    by_entry: BTreeMap<Hash, Debt>,
    by_debtor: BTreeMap<(CustomerId, u64), Hash>,
    by_payee: BTreeMap<(AuthorId, u64), Hash>,
}

impl OpenDebts {
    pub(crate) fn all(&self) -> impl Iterator<Item = &Debt> {
        self.by_entry.values()
    }

    pub(crate) fn get(&self, entry: &Hash) -> Option<&Debt> {
        self.by_entry.get(entry)
    }

    pub(crate) fn of(&self, debtor: CustomerId) -> impl Iterator<Item = &Debt> {
        self.by_debtor.range((debtor, 0)..=(debtor, u64::MAX)).filter_map(|(_, id)| self.get(id))
    }

    pub(crate) fn to(&self, payee: AuthorId) -> impl Iterator<Item = &Debt> {
        self.by_payee.range((payee, 0)..=(payee, u64::MAX)).filter_map(|(_, id)| self.get(id))
    }

    /// Whether a log's frontier may pass this entry. A debt can stay open for years, and must not
    /// stop its payer's device. One under review waits, like any other payment there.
    pub(crate) fn is_passable(&self, entry: &EntryState) -> bool {
        match entry.standing {
            EntryStatus::Decided(_) => true,
            EntryStatus::Contested => !self.is_reviewed(&entry.claim.id),
            _ => false,
        }
    }

    /// Whether a contested entry is subject to the loss rule.
    pub(crate) fn is_reviewed(&self, entry: &Hash) -> bool {
        self.get(entry).is_none_or(|debt| debt.held == Some(HoldReason::Review))
    }

    fn insert(&mut self, debt: Debt) {
        self.by_debtor.insert((debt.debtor, debt.number), debt.entry);
        self.by_payee.insert((debt.payee, debt.number), debt.entry);
        self.by_entry.insert(debt.entry, debt);
    }

    pub(super) fn remove(&mut self, entry: &Hash) {
        if let Some(debt) = self.by_entry.remove(entry) {
            self.by_debtor.remove(&(debt.debtor, debt.number));
            self.by_payee.remove(&(debt.payee, debt.number));
        }
    }
}

impl State {
    pub(super) fn has_debts_format(&self) -> bool {
        self.holds.format >= DEBTS_FORMAT
    }

    /// The open debts for one device's entries, oldest first.
    pub(crate) fn debts_signed_by(&self, key: &PublicKey) -> Vec<Debt> {
        let debts = self.authors.get(key).into_iter().flat_map(|it| self.debts.of(it.customer));
        let signer =
            |debt: &Debt| self.entries.get(&debt.entry).map(|it| it.header.header.author.key);
        debts.filter(|debt| signer(debt) == Some(*key)).copied().collect()
    }

    /// Applies a fact that the rules recorded themselves.
    pub(super) fn apply_derived(&mut self, fact: &Fact, at: u64) -> Result<(), ApplyError> {
        if let Some(archived) = fact.read::<ArchivedGrants>(fact::GRANTS_ARCHIVED) {
            let grants = &mut self.author_mut(&archived.author)?.grants;
            return archived
                .serials()
                .try_for_each(|it| grants.remove(&it).map(drop).ok_or(ApplyError::Unknown));
        }
        if let Some((key, id)) = fact.read(fact::REPUBLISHED) {
            match key {
                Key::Freeze(author) => {
                    self.author_mut(&author.key)?.freeze.as_mut().ok_or(ApplyError::Unknown)?.id =
                        id
                }
                Key::Checkpoint(author) => self.invalidate_checkpoint(author.key, true, at),
                _ => {}
            }
            return Ok(());
        }
        if let Some(deadline) = fact.read(fact::COVER_EXPIRED) {
            return self.covers.expire(deadline);
        }
        if let Some((entry, amount)) = fact.read::<(Hash, Amount)>(fact::PAYOUT_PARKED) {
            self.covers.parked.remove(&entry);
            self.covers.parked.extend((!amount.is_zero()).then_some((entry, amount)));
            return Ok(());
        }
        let Some(debt) = fact.read::<Debt>(fact::DEBT) else {
            return self.skip_gap(&fact.read(fact::GAP_SKIPPED).ok_or(ApplyError::Unknown)?, at);
        };
        self.debts.insert(debt);
        if !self.has_cover_format() {
            return Ok(());
        }
        let key =
            self.entries.get(&debt.entry).ok_or(ApplyError::Unknown)?.header.header.author.key;
        match self.cases.get_mut(&key) {
            // A review that was closed before the claim deadline has another payment to decide.
            Some(case) if debt.held == Some(HoldReason::Review) => case.closed = None,
            _ => {}
        }
        Ok(())
    }

    /// The grant until whose end checkpoints list an entry's outcome. A payer takes an unlisted
    /// entry below the frontier as settled. So an open debt is always listed, and a late outcome
    /// until the payer's next grant ends.
    pub(super) fn listed_under(&self, entry: &EntryState) -> Serial {
        let (key, own) = (&entry.header.header.author.key, entry.claim.serial);
        let is_late = self.has_debts_format() && self.grant(key, own).is_some_and(|it| it.ended);
        match self.authors.get(key).filter(|author| is_late && author.freeze.is_none()) {
            _ if self.debts.get(&entry.claim.id).is_some() => Serial::ENROLMENT,
            Some(author) => Serial(author.last_serial().saturating_add(1)),
            None => own,
        }
    }
}
