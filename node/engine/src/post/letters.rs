//! Mailbox storage. A box holds addressed payments (letters) in memory and persists them to survive
//! a power cut.

use super::MailboxContext;
use crate::caps::Cap;
use crate::error::LoadError;
use crate::limits::{
    LETTERS_MAX, LETTERS_PER_PAYEE_MAX, LETTERS_PER_PAYER_MAX, LETTERS_TO_WHOMEVER_MAX,
};
use crate::step::{Step, take_rows};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::entry::SignedHeader;

const PREFIX: &[u8] = b"letter/";

/// Which payment a letter is about, and whom it is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(super) struct Address {
    pub(super) payer: AuthorId,
    pub(super) entry: Hash,
    /// None where it has come from a node that does not say.
    pub(super) payee: Option<AuthorId>,
}

/// What a payee is offered. The box has it even when the bank has decided, and no relay carries it any more.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub(super) struct Payment {
    /// An encoded item.
    pub(super) entry: Vec<u8>,
    pub(super) previous: Option<SignedHeader>,
}

#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Letter {
    /// When it was written, Unix seconds.
    pub(super) since: u32,
    /// Until the payee has it.
    pub(super) payment: Option<Payment>,
    /// The payee's verdict, an encoded item.
    pub(super) receipt: Option<Vec<u8>>,
    /// The entry's sequence number, if that verdict is a refusal.
    pub(super) refuses: Option<u32>,
}

/// Whose room a letter takes, so that nobody takes that of others.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Share {
    Payer(AuthorId),
    Payee(AuthorId),
    Whomever,
}

impl Share {
    fn of(address: &Address, letter: &Letter) -> Self {
        match address.payee {
            None => Self::Whomever,
            Some(_) if letter.payment.is_some() => Self::Payer(address.payer),
            Some(payee) => Self::Payee(payee),
        }
    }

    fn most(self) -> usize {
        match self {
            Self::Payer(_) => LETTERS_PER_PAYER_MAX,
            Self::Payee(_) => LETTERS_PER_PAYEE_MAX,
            Self::Whomever => LETTERS_TO_WHOMEVER_MAX,
        }
    }
}

pub(super) struct Letters(BTreeMap<Address, Letter>);

impl Letters {
    /// Takes them out of the stored state.
    pub(super) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        take_rows(state, PREFIX).map(Self)
    }

    pub(super) fn get(&self, address: &Address) -> Option<&Letter> {
        self.0.get(address)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Address, &Letter)> {
        self.0.iter()
    }

    /// Those about one payer's payments.
    pub(super) fn of(&self, payer: &AuthorId) -> impl Iterator<Item = (&Address, &Letter)> {
        let first = Address { payer: *payer, entry: Hash([0; 32]), payee: None };
        self.0.range(first..).take_while(move |(address, _)| address.payer == first.payer)
    }

    /// Whether a payment of this payer waits for this payee.
    pub(super) fn is_waiting(&self, payer: &AuthorId, payee: &AuthorId) -> bool {
        self.of(payer).any(|(it, letter)| it.payee == Some(*payee) && letter.payment.is_some())
    }

    /// Keeps a letter. Where its share is full, it takes the place of the oldest there that the bank has decided, or is not kept.
    pub(super) fn put(
        &mut self,
        round: &mut MailboxContext<'_, '_>,
        address: Address,
        letter: Letter,
    ) {
        let share = Share::of(&address, &letter);
        let beside = || self.iter().filter(|(address, held)| Share::of(address, held) == share);
        let is_full = beside().count() >= share.most() || self.0.len() >= LETTERS_MAX;
        if is_full && !self.0.contains_key(&address) {
            round.step.reached(Cap::BoxLetters);
            let decided = beside().filter(|(address, _)| !round.is_undecided(address));
            let oldest = decided.min_by_key(|(_, held)| held.since).map(|(address, _)| *address);
            let Some(oldest) = oldest else { return };
            self.remove(round.step, &oldest);
        }
        round.step.put_state(address.state_key(), &(address, &letter));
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
