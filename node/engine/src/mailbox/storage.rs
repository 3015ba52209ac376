//! Mailbox storage. A village hub holds addressed payments (letters) in memory and persists them to
//! survive a power cut.

use super::MailboxContext;
use crate::error::LoadError;
use crate::limit_counters::Cap;
use crate::limits::{
    LETTERS_MAX, LETTERS_PER_PAYEE_MAX, LETTERS_PER_PAYER_MAX, LETTERS_TO_WHOMEVER_MAX,
};
use crate::step::{Step, take_rows};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::entry::SignedHeader;
use hundi_ledger::sorted::SortedMap;

const PREFIX: &[u8] = b"letter/";

/// The key of a mailbox slot: a payment and its payee.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(super) struct Address {
    pub(super) payer: AuthorId,
    pub(super) entry: Hash,
    /// The payee, or `None` if the payment came from a node that does not name one.
    pub(super) payee: Option<AuthorId>,
}

/// A payment to offer to its payee. The hub keeps its own copy, because relays drop an entry once
/// the bank has processed it.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub(super) struct Payment {
    /// The entry, as an encoded item.
    pub(super) entry: Vec<u8>,
    pub(super) previous: Option<SignedHeader>,
}

/// A mailbox slot, which holds a payment until its payee acknowledges it, and then the receipt.
#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Letter {
    /// When the mailbox slot was filled, in Unix seconds.
    pub(super) since: u32,
    /// The payment, until the payee acknowledges it.
    pub(super) payment: Option<Payment>,
    /// The payee's receipt, as an encoded item.
    pub(super) receipt: Option<Vec<u8>>,
    /// The entry's sequence number, if the receipt is a refusal.
    pub(super) refuses: Option<u32>,
}

/// The quota that a mailbox slot counts against, so that no user can fill the mailbox for others.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Quota {
    Payer(AuthorId),
    Payee(AuthorId),
    Unaddressed,
}

impl Quota {
    fn of(address: &Address, letter: &Letter) -> Self {
        match address.payee {
            None => Self::Unaddressed,
            Some(_) if letter.payment.is_some() => Self::Payer(address.payer),
            Some(payee) => Self::Payee(payee),
        }
    }

    fn letters_max(self) -> usize {
        match self {
            Self::Payer(_) => LETTERS_PER_PAYER_MAX,
            Self::Payee(_) => LETTERS_PER_PAYEE_MAX,
            Self::Unaddressed => LETTERS_TO_WHOMEVER_MAX,
        }
    }
}

pub(super) struct Letters(SortedMap<Address, Letter>);

impl Letters {
    /// Removes the mailbox slots' rows from `state` and decodes them.
    pub(super) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        take_rows(state, PREFIX).map(Self)
    }

    pub(super) fn get(&self, address: &Address) -> Option<&Letter> {
        self.0.get(address)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Address, &Letter)> {
        self.0.iter()
    }

    /// Returns the mailbox slots for one payer's payments.
    pub(super) fn of_payer(&self, payer: &AuthorId) -> impl Iterator<Item = (&Address, &Letter)> {
        let first = Address { payer: *payer, entry: Hash([0; 32]), payee: None };
        self.0.range(first..).take_while(move |(address, _)| address.payer == first.payer)
    }

    /// Returns whether a payment from `payer` is waiting for `payee`.
    pub(super) fn is_waiting(&self, payer: &AuthorId, payee: &AuthorId) -> bool {
        self.of_payer(payer)
            .any(|(it, letter)| it.payee == Some(*payee) && letter.payment.is_some())
    }

    /// Stores a payment or receipt in the mailbox. If its quota is full, it replaces the oldest
    /// payment in that quota that the bank has processed, or is dropped if there is none.
    pub(super) fn put(
        &mut self,
        context: &mut MailboxContext<'_, '_>,
        address: Address,
        letter: Letter,
    ) {
        let quota = Quota::of(&address, &letter);
        let in_quota = || self.iter().filter(|(address, held)| Quota::of(address, held) == quota);
        let is_full = in_quota().count() >= quota.letters_max() || self.0.len() >= LETTERS_MAX;
        if is_full && !self.0.contains_key(&address) {
            context.step.limit_reached(Cap::BoxLetters);
            let decided = in_quota().filter(|(address, _)| !context.is_undecided(address));
            let oldest = decided.min_by_key(|(_, held)| held.since).map(|(address, _)| *address);
            let Some(oldest) = oldest else { return };
            self.remove(context.step, &oldest);
        }
        context.step.put_state(address.state_key(), &(address, &letter));
        self.0.insert(address, letter);
    }

    pub(super) fn remove(&mut self, step: &mut Step<'_>, address: &Address) {
        if self.0.remove(address).is_some() {
            step.delete_state(address.state_key());
        }
    }
}

impl Address {
    fn state_key(&self) -> Vec<u8> {
        [PREFIX, blake3::hash(&codec::encode(self)).as_bytes()].concat()
    }
}
