//! Payouts: [debts](crate::debt) that the bank has taken over.
//!
//! The bank advances the unpaid part to the payer's account, from which the entry settles in the
//! same call. The payer then owes the bank. Unlike debts, payouts do not follow from the entries,
//! so each change is exported with its postings, and a rebuild replays it.

use crate::bank::Bank;
use crate::books::account::CustomerId;
use crate::debt::{HoldReason, UnpaidEntry};
use crate::fact;
use crate::past::EventHistory;
use crate::record::derive_id;
use crate::state::event::Change;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{AuthorId, Hash, NetworkId, PublicKey};
use hundi_ledger::money::{Amount, Currency};

/// Prefix of the references of payouts and reimbursements. Other references are random or hashes.
pub(crate) const PAYOUT: [u8; 8] = *b"payout. ";

/// The bank's payment for one entry, in place of its payer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Payout {
    /// The payment.
    pub entry: Hash,
    /// The payer's account.
    pub debtor: CustomerId,
    /// The paying device.
    pub payer: PublicKey,
    /// The device that was paid.
    pub payee: AuthorId,
    /// The currency of all amounts.
    pub currency: Currency,
    /// The amount that the bank took over.
    pub amount: Amount,
    /// The part that was collected from the payer.
    pub recovered: Amount,
    /// The part that the bank has given up.
    pub written_off: Amount,
    /// Whether the payee claimed it under its cover. Otherwise staff paid it.
    pub is_claim: bool,
    /// Whether the payee was credited directly, because the entry could not settle.
    pub is_direct: bool,
    /// The number of the event that opened the payout. Lower numbers are collected first.
    pub number: u64,
    /// When the sale became unpaid, Unix seconds.
    pub opened_at: u64,
    /// Why staff have yet to decide whether the payer is liable.
    pub held: Option<HoldReason>,
}

/// The staff's decision on an unpaid sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resolution {
    /// Pay the payee from the guarantee pool, and take over the debt.
    Pay,
    /// Collect a held debt.
    Charge,
    /// Reject a held payment, or disregard a refusal.
    Deny,
    /// Pay the payee if necessary, give back what is set aside, and give up the rest.
    WriteOff,
}

impl Payout {
    /// The payout that takes over a debt. A held debt's set-aside money is not the payee's yet, so
    /// it counts as paid by the bank and recovered.
    pub(crate) fn draft(debt: &UnpaidEntry, payer: PublicKey, is_claim: bool) -> Option<Self> {
        let recovered = if debt.held.is_some() { debt.set_aside } else { Amount::ZERO };
        Some(Self {
            entry: debt.entry,
            debtor: debt.debtor,
            payer,
            payee: debt.payee,
            currency: debt.currency,
            amount: debt.outstanding().add(recovered).ok()?,
            recovered,
            written_off: Amount::ZERO,
            is_claim,
            is_direct: false,
            number: 0,
            opened_at: debt.opened_at,
            held: debt.held,
        })
    }

    /// An empty payout for the same entry, to record a change after the first has been closed.
    pub(crate) fn closed(self) -> Self {
        Self { amount: Amount::ZERO, recovered: Amount::ZERO, held: None, ..self }
    }

    /// The part that the payer still owes.
    pub fn outstanding(&self) -> Amount {
        let left = self.amount.sub(self.recovered).and_then(|it| it.sub(self.written_off));
        left.unwrap_or_default()
    }

    /// The amount still at risk. Money collected from a payer who may have been robbed counts,
    /// or a thief could use the victim's account to refill a cover without end.
    pub fn at_risk(&self) -> Amount {
        match self.held {
            Some(_) => self.amount.sub(self.written_off).unwrap_or_default(),
            None => self.outstanding(),
        }
    }

    /// The payout as a change leaves it, if the change opens, updates or closes one.
    pub fn of(change: &Change) -> Option<Self> {
        let Change::Noted { fact } = change else { return None };
        fact.read(fact::PAYOUT)
    }
}

/// Whether an operation's reference belongs to a payout, its recovery or a reimbursement.
pub fn is_payout(reference: &[u8; 16]) -> bool {
    reference.starts_with(&PAYOUT)
}

/// The id of the fact that first opened an entry's payout.
pub(crate) fn opening_id(entry: &Hash) -> [u8; 16] {
    derive_id("payout", &entry.0)
}

impl Bank {
    /// All open payouts, by entry.
    pub fn payouts(&self) -> impl Iterator<Item = &Payout> {
        self.state.covers.payouts.values()
    }

    /// The open payout for a payment.
    pub fn payout(&self, entry: &Hash) -> Option<&Payout> {
        self.state.covers.payouts.get(entry)
    }

    /// The open payouts that an account answers for, oldest first.
    pub fn payouts_of(&self, debtor: CustomerId) -> impl Iterator<Item = &Payout> {
        self.state.payouts_of(debtor)
    }

    /// A payment's payout as it was opened, even if it has been closed since.
    pub fn first_payout(&self, entry: &Hash) -> Option<Payout> {
        self.past.first_payout(&self.network.id(), entry)
    }
}

impl EventHistory {
    /// See [`Bank::first_payout`].
    pub fn first_payout(&self, network: &NetworkId, entry: &Hash) -> Option<Payout> {
        Payout::of(&self.record(network, opening_id(entry))?.change)
    }
}
