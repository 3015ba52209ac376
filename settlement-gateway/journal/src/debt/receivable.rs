//! Receivables: debts that the gateway states, after a cash correction or a chargeback.
//!
//! Their instalments continue the numbered postings of the cash transaction or external payment, so
//! a caller that has missed one is refused. Each change is exported with its postings.

use super::Cause;
use crate::books::account::CustomerId;
use crate::fact::{self, Fact};
use crate::state::event::Change;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::money::{Amount, Currency};

/// Prefix of the references that correct a deposit or withdrawal. Other references are random or
/// hashes.
const CORRECTION: [u8; 8] = *b"corrects";

/// What an account owes the bank for one cash transaction or external payment.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Receivable {
    /// A cash correction or a chargeback.
    pub cause: Cause,
    /// The account that owes.
    pub debtor: CustomerId,
    /// The currency of both amounts.
    pub currency: Currency,
    /// What is still to be collected. Zero ends the debt.
    pub owed: Amount,
    /// The instalment that this change has collected. Zero when the gateway states the debt.
    pub collected: Amount,
    /// The number of the next posting: see [`correction_reference`] and [`step_reference`].
    pub next: u32,
    /// The general ledger account that instalments credit, or `None` for `nostro`.
    pub credit: Option<CustomerId>,
    /// What the gateway needs to describe an instalment. The journal only copies it.
    pub context: Vec<u8>,
}

impl Receivable {
    /// The reference of the next instalment, which is also the id of its fact.
    pub(crate) fn next_reference(&self) -> Option<[u8; 16]> {
        match self.cause {
            Cause::CashCorrection(of) => Some(correction_reference(&of, self.next)),
            Cause::Chargeback(of) => Some(step_reference(&of, self.next)),
            _ => None,
        }
    }

    /// The receivable as an instalment leaves it, if the fact is one.
    pub fn instalment(fact: &Fact) -> Option<Self> {
        fact.read::<Self>(fact::RECEIVABLE).filter(|it| !it.collected.is_zero())
    }

    pub(crate) fn of(change: &Change) -> Option<Self> {
        let Change::Noted { fact } = change else { return None };
        fact.read(fact::RECEIVABLE)
    }

    /// Whether this is the instalment that follows `before`.
    pub(crate) fn follows(&self, before: &Self) -> bool {
        before.next.checked_add(1) == Some(self.next)
            && before.owed.sub(self.collected) == Ok(self.owed)
    }
}

/// Derives the reference of posting `number`, from 0, that corrects the cash transaction `of`.
pub fn correction_reference(of: &[u8; 16], number: u32) -> [u8; 16] {
    let [series @ .., last] = number.to_be_bytes();
    let series = if series == [0; 3] { &[][..] } else { &series };
    let hash = blake3::derive_key("hundi 2026 corrected cash", &[of, series].concat());
    let mut reference = [last; 16];
    reference[..8].copy_from_slice(&CORRECTION);
    reference[8..15].copy_from_slice(&hash[..7]);
    reference
}

/// If a reference corrects a cash transaction, returns the first of its series of 256.
pub fn first_correction(reference: &[u8; 16]) -> Option<[u8; 16]> {
    let mut first = *reference;
    first[15] = 0;
    reference.starts_with(&CORRECTION).then_some(first)
}

/// Derives the id of step `number`, from 0, of an external payment.
pub fn step_reference(payment: &[u8; 16], number: u32) -> [u8; 16] {
    let key = [&payment[..], &number.to_be_bytes()].concat();
    let hash = blake3::derive_key("hundi 2026 external payment step", &key);
    core::array::from_fn(|at| hash[at])
}
