//! Open debts and their indexes, which journal format 8 adds.

use crate::books::account::CustomerId;
use crate::debt::{DEBTS_FORMAT, Debt};
use crate::fact::{self, Fact};
use crate::state::apply::ApplyError;
use crate::state::{EntryState, EntryStatus, State};
use alloc::collections::BTreeMap;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{AuthorId, Hash, Serial};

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
    /// stop its payer's device.
    pub(crate) fn is_passable(&self, entry: &EntryState) -> bool {
        match entry.standing {
            EntryStatus::Decided(_) => true,
            EntryStatus::Contested => self.get(&entry.claim.id).is_some(),
            _ => false,
        }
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
    pub(crate) fn has_debts_format(&self) -> bool {
        self.holds.format >= DEBTS_FORMAT
    }

    /// Applies a fact that the rules recorded themselves.
    pub(super) fn apply_derived(&mut self, fact: &Fact, at: u64) -> Result<(), ApplyError> {
        match fact.read(fact::DEBT) {
            Some(debt) => self.debts.insert(debt),
            None => self.skip_gap(&fact.read(fact::GAP_SKIPPED).ok_or(ApplyError::Unknown)?, at)?,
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
