//! Refused sales that cannot be returned at once: the payee lacks the money, its key is blocked, or
//! the sale has been cleared to another bank.
//!
//! A refusal goes to the payer's bank. After a clearing, that bank passes it on as a [`Refusal`]. The
//! payee's bank collects the amount, and pays it back in a clearing of its own, under [`return_id`].

use super::{Cause, Debt, Decision, HoldReason};
use crate::bank::Bank;
use crate::fact;
use crate::past::EventHistory;
use crate::record::derive_id;
use crate::state::EntryState;
use crate::state::event::Change;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, NetworkId};
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::Header;

/// Evidence that a payee has refused a sale. It needs no bank's signature.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Refusal {
    /// The sale's header, which names its payer.
    pub header: Header,
    /// The payee's encoded receipt, without the leading type tag.
    pub receipt: Vec<u8>,
    /// The sale's content key, which opens the receipt.
    pub key: [u8; 32],
}

/// The state of a pending return. It ends when both amounts are zero. These facts follow from the
/// refusal, so a rebuild derives them again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct ReturnProgress {
    pub(crate) entry: Hash,
    pub(crate) owed: Amount,
    pub(crate) set_aside: Amount,
    pub(crate) held: Option<HoldReason>,
}

impl ReturnProgress {
    pub(crate) fn ended(entry: Hash) -> Self {
        Self { entry, owed: Amount::ZERO, set_aside: Amount::ZERO, held: None }
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.owed.is_zero() && self.set_aside.is_zero()
    }

    pub(crate) fn of(change: &Change) -> Option<Self> {
        let Change::Noted { fact } = change else { return None };
        fact.read(fact::RETURN_PROGRESS)
    }
}

/// The id under which a clearing pays back the refused sale `entry`.
pub fn return_id(entry: &Hash) -> Hash {
    Hash(blake3::derive_key("hundi 2027 returned sale", &entry.0))
}

/// The id of the fact that opens the debt for a cleared sale, given its [`return_id`].
pub(crate) fn refusal_id(returned: &Hash) -> [u8; 16] {
    derive_id("cleared refusal", &returned.0)
}

impl Decision {
    /// The id of the fact with the staff's decision on a refusal.
    pub(crate) fn refusal_id(entry: &Hash) -> [u8; 16] {
        derive_id("refusal decision", &entry.0)
    }
}

impl EventHistory {
    /// The debt, as it was opened, that a clearing of this bank pays back under the id `returned`.
    pub fn cleared_refusal(&self, network: &NetworkId, returned: &Hash) -> Option<Debt> {
        let Change::Noted { fact } = self.record(network, refusal_id(returned))?.change else {
            return None;
        };
        fact.read(fact::CLEARED_REFUSAL)
    }
}

impl Bank {
    /// The refused sales that another bank has yet to pay back.
    pub fn awaited_returns(&self) -> impl Iterator<Item = &EntryState> {
        let due = self.state.returns_due.iter().filter(|(payee, _)| payee.bank != self.number());
        due.flat_map(|(_, ids)| ids).filter_map(|id| self.state.entries.get(id))
    }

    /// The staff's decision on an entry's refusal, if any.
    pub fn refusal_decision(&self, entry: &Hash) -> Option<Decision> {
        let event = self.past.record(&self.network.id(), Decision::refusal_id(entry))?;
        let Change::Noted { fact } = event.change else { return None };
        fact.read::<(Hash, Decision)>(fact::REFUSAL_DECISION).map(|(_, decision)| decision)
    }

    pub(crate) fn refused_sale(&self, entry: &Hash) -> Option<Debt> {
        self.debt(Cause::RefusedSale(*entry)).copied()
    }
}
