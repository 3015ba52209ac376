//! Refunds of offline sales that no device has signed: transfers from the payee's account, for a lost
//! device or after a dispute.
//!
//! Each counts among the [refunds](crate::refunds) of the sale's entries. A signed refund or a refusal
//! that arrives later therefore returns only what is left.

use crate::bank::Bank;
use crate::books::account::{CustomerId, Party};
use crate::fact::{self, Fact};
use crate::past::{EventHistory, Topic};
use crate::record::derive_id;
use crate::state::event::Change;
use crate::state::{EntryContent, EntryState, EntryStatus};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, NetworkId, PublicKey};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;

/// Prefix of the ids under which entries list these refunds. Other ids are hashes.
const LISTED: [u8; 16] = *b"from the account";
/// The id under which a signed refund lists what it has paid beyond its sale, once the shop has it back.
pub(crate) const EXCESS: Hash = Hash(*b"from the account: excess refund.");

/// A request to refund an offline sale from its payee's account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Request {
    /// The caller's idempotency key. The journal only copies it.
    pub key: [u8; 16],
    /// The reference of the transfer, which is also the id of its record.
    pub reference: [u8; 16],
    /// Any part of the sale.
    pub entry: Hash,
    /// The amount, or `None` for all that is left.
    pub amount: Option<Amount>,
}

/// A refund that has been paid.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct AccountRefund {
    /// The request that this refund answers.
    pub request: Request,
    /// The id of the sale.
    pub sale: Hash,
    /// The account that was credited.
    pub payer: CustomerId,
    /// The device that paid the sale. Signed refunds are addressed to it.
    pub paying_device: PublicKey,
    /// The amount that counts against each entry.
    pub shares: Vec<Share>,
}

/// The part of a refund that counts against one entry of its sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Share {
    /// The entry.
    pub entry: Hash,
    /// The entry's own amount. It bounds the refunds even while a restored bank lacks the entry.
    pub paid: Amount,
    /// The amount refunded.
    pub amount: Amount,
}

/// A sale between two customers of this bank, with what is left to refund.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refundable {
    /// The id of the sale.
    pub sale: Hash,
    /// The device that was paid.
    pub device: PublicKey,
    /// That device's account.
    pub payee: CustomerId,
    /// The paying device's account.
    pub payer: CustomerId,
    /// The currency of both accounts.
    pub currency: Currency,
    /// The unrefunded amount of each part that the payee has been paid and may keep.
    pub parts: Vec<(Hash, Amount)>,
}

impl AccountRefund {
    /// Decodes a fact, if it is such a refund.
    pub fn from_fact(fact: &Fact) -> Option<Self> {
        fact.read(fact::ACCOUNT_REFUND)
    }

    pub(crate) fn of(change: &Change) -> Option<Self> {
        let Change::Noted { fact } = change else { return None };
        Self::from_fact(fact)
    }

    /// The amount of the transfer.
    pub fn amount(&self) -> Amount {
        total(self.shares.iter().map(|it| it.amount))
    }

    /// The amount that counts against an entry.
    pub fn share(&self, entry: &Hash) -> Amount {
        total(self.shares.iter().filter(|it| it.entry == *entry).map(|it| it.amount))
    }

    /// The id under which an entry lists this among its refunds.
    pub(crate) fn listed_id(&self) -> Hash {
        let halves = [LISTED, self.request.reference];
        Hash(core::array::from_fn(|at| halves[at / 16][at % 16]))
    }
}

impl Refundable {
    /// The unrefunded amount of the whole sale.
    pub fn left(&self) -> Amount {
        total(self.parts.iter().map(|it| it.1))
    }

    /// Spreads an amount over the parts, from the last, or returns `None` if it is more than is left.
    pub(crate) fn shares(&self, mut amount: Amount) -> Option<Vec<(Hash, Amount)>> {
        let mut shares = Vec::new();
        for &(entry, left) in self.parts.iter().rev() {
            let share = left.min(amount);
            amount = amount.sub(share).ok()?;
            shares.extend((!share.is_zero()).then_some((entry, share)));
        }
        amount.is_zero().then_some(shares)
    }
}

/// Whether an id among an entry's refunds is that of an entry.
pub fn is_signed(id: &Hash) -> bool {
    !id.0.starts_with(&LISTED)
}

/// The topic of the events that refund an entry from the account.
pub(crate) fn topic(entry: &Hash) -> Topic {
    Topic::Record(derive_id("account refund", &entry.0))
}

pub(crate) fn total(amounts: impl Iterator<Item = Amount>) -> Amount {
    amounts.fold(Amount::ZERO, |sum, it| sum.add(it).unwrap_or(Amount::MAX))
}

impl EventHistory {
    /// An entry's refunds from the account, oldest first.
    pub fn account_refunds(&self, network: &NetworkId, entry: &Hash) -> Vec<AccountRefund> {
        let events = self.about(network, &topic(entry), u64::MAX, usize::MAX);
        events.iter().rev().filter_map(|it| AccountRefund::of(&it.change)).collect()
    }
}

impl Bank {
    /// Finds the sale that an entry is a part of, if both of its parties are customers of this bank.
    pub fn refundable(&self, entry: &Hash) -> Option<Refundable> {
        let sale = self.sale(entry)?;
        let EntryContent::Payment { payee: device, .. } = sale.first().opened? else { return None };
        let Party::Customer(payee) = self.party(&device) else { return None };
        let payer = self.authors().get(&sale.first().header.header.author.key)?;
        if self.authors().get(&device.key)?.currency != payer.currency {
            return None;
        }
        // The bank has already made good a thief's payment.
        let is_kept = |it: &&EntryState| {
            it.standing == EntryStatus::Decided(Outcome::Settled)
                && !it.refused
                && !it.return_due
                && !self.was_reimbursed(it)
        };
        let parts = sale.parts().iter().filter(is_kept);
        Some(Refundable {
            sale: sale.id(),
            device: device.key,
            payee,
            payer: payer.customer,
            currency: payer.currency,
            parts: parts.map(|it| (it.claim.id, self.unrefunded(it))).collect(),
        })
    }

    /// The total of an entry's refunds from the account.
    pub(crate) fn refunded_from_account(&self, entry: &Hash) -> Amount {
        let refunds = self.past.account_refunds(&self.network.id(), entry);
        total(refunds.iter().map(|it| it.share(entry)))
    }

    /// An entry's amount less all its refunds, even those that it does not list yet.
    fn unrefunded(&self, entry: &EntryState) -> Amount {
        let unlisted = self.unlisted_refunds(entry).into_iter().map(|it| it.1);
        let refunded = total(unlisted.chain([entry.refunds.total()]));
        entry.sum().sub(refunded).unwrap_or_default()
    }

    /// The refunds that an entry does not list, because a restored bank had them before the entry.
    pub(crate) fn unlisted_refunds(&self, entry: &EntryState) -> Vec<(Hash, Amount)> {
        let (network, id) = (self.network.id(), entry.claim.id);
        let from_account = self.past.account_refunds(&network, &id).into_iter();
        let mut all = Vec::from_iter(from_account.map(|it| (it.listed_id(), it.share(&id))));
        // Only a recovered checkpoint can settle a signed refund first, and the query is costly.
        if !self.state.acknowledged.is_empty() {
            all.extend(self.signed_refunds(&id, entry.header.header.author.key));
        }
        all.retain(|(refund, _)| entry.refunds.standing().all(|(id, _)| id != *refund));
        all
    }

    /// The paid refunds that devices have signed for an entry of `payer`, newest first. The bank need
    /// not have the entry.
    pub(crate) fn signed_refunds(&self, entry: &Hash, payer: PublicKey) -> Vec<(Hash, Amount)> {
        let (network, topic) = (self.network.id(), Topic::Payee(payer));
        let mut all = Vec::<(Hash, Amount)>::new();
        for event in self.past.about(&network, &topic, u64::MAX, usize::MAX) {
            if let Change::EntryOpened { entry: refund, opened } = event.change
                && opened.original(self.state.bank) == Some(*entry)
                && let Some(paid) = self.entry(&refund).filter(EntryState::is_paid)
                && all.iter().all(|it| it.0 != refund)
            {
                all.push((refund, paid.sum()));
            }
        }
        all
    }
}
