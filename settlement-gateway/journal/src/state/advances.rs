//! Advances, and their part of the bank's worst case.

use crate::advance::Advance;
use crate::debt::Cause;
use crate::state::State;
use crate::state::apply::ApplyError;
use crate::state::debts::to_bank;
use crate::state::event::Event;
use alloc::collections::BTreeMap;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::PublicKey;
use hundi_ledger::mail::Consent;
use hundi_ledger::money::{Amount, Currency};

/// The data of a [`fact::ADVANCE_TERMS`](crate::fact::ADVANCE_TERMS).
#[derive(Clone, Copy, Debug, BorshSerialize, BorshDeserialize)]
pub(crate) struct Terms {
    pub(crate) device: PublicKey,
    pub(crate) currency: Currency,
    pub(crate) offered: Amount,
    pub(crate) is_custom: bool,
    pub(crate) consent: Consent,
    /// The loan at that time, which may exceed the new terms. It bounds the one that a rebuild derives.
    pub(crate) lent: Amount,
}

/// The data of a [`fact::ADVANCE_LOAN`](crate::fact::ADVANCE_LOAN): the loan after the event.
#[derive(Clone, Copy, Debug, BorshSerialize, BorshDeserialize)]
pub(crate) struct Loan {
    pub(crate) device: PublicKey,
    pub(crate) lent: Amount,
    pub(crate) covered_at: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Advances {
    pub(crate) by_device: BTreeMap<PublicKey, Advance>,
    /// The total of [`Advance::exposure`], in minor units.
    exposures: BTreeMap<Currency, i128>,
}

impl Advances {
    pub(crate) fn exposure(&self, currency: Currency) -> i128 {
        self.exposures.get(&currency).copied().unwrap_or(0)
    }

    fn store(&mut self, device: PublicKey, advance: Advance) {
        let before =
            self.by_device.insert(device, advance).map_or(Amount::ZERO, |it| it.exposure());
        *self.exposures.entry(advance.currency).or_default() +=
            i128::from(advance.exposure().minor()) - i128::from(before.minor());
    }

    pub(super) fn set_terms(&mut self, terms: Terms) {
        let Terms { device, currency, offered, is_custom, consent, .. } = terms;
        let held = self.by_device.get(&device);
        let (lent, covered_at) = held.map_or_else(Default::default, |it| (it.lent, it.covered_at));
        let highest = terms.lent.max(offered.min(consent.up_to));
        self.store(
            device,
            Advance { currency, offered, is_custom, consent, lent, covered_at, highest },
        );
    }
}

impl State {
    pub(super) fn note_loan(&mut self, event: &Event, loan: Loan) -> Result<(), ApplyError> {
        let Loan { device, lent, covered_at } = loan;
        let advance = *self.advances.by_device.get(&device).ok_or(ApplyError::Unknown)?;
        let debtor = self.authors.get(&device).ok_or(ApplyError::Unknown)?.customer;
        self.advances.store(device, Advance { lent, covered_at, ..advance });
        self.debts.store(to_bank(event, Cause::Advance(device), (debtor, advance.currency), lent));
        Ok(())
    }
}
