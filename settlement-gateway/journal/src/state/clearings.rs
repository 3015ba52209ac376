//! Interbank clearing state: unreported payments and unpaid clearings.

use crate::books::account::Account;
use crate::books::transaction::{Key, Transaction};
use crate::debt::{Debt, return_id};
use crate::state::State;
use crate::state::event::{Change, Event};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{BankNumber, Hash, NetworkId};
use hundi_ledger::money::Currency;
use hundi_ledger::record::Signed;
use hundi_ledger::record::clearing::{ClearedPayment, Clearing};

/// The clearings (batches of interbank payments) exchanged with one bank, in one direction.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Clearings {
    /// The number of the latest clearing.
    pub last: u32,
    /// The clearings that await settlement, by number.
    pub unpaid: BTreeMap<u32, UnpaidClearing>,
}

/// A clearing (batch of interbank payments) that the debtor bank has not paid yet.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct UnpaidClearing {
    /// The currency of the payments.
    pub currency: Currency,
    /// The total owed, in minor units.
    pub total: i128,
    /// The encoded clearing, without the leading type tag.
    pub record: Vec<u8>,
}

/// The clearing position with one other bank.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Correspondent {
    /// Outgoing payments not yet included in a clearing, by currency and entry.
    pub untold: BTreeMap<(Currency, Hash), ClearedPayment>,
    /// Entries that appear in an outgoing clearing but are missing from the rebuilt journal.
    pub lacking: BTreeSet<Hash>,
    /// The clearings sent to the other bank.
    pub given: Clearings,
    /// The clearings received from the other bank.
    pub taken: Clearings,
}

impl Correspondent {
    /// The payments in unpaid outgoing clearings that are missing from the journal.
    pub(crate) fn lacking_in(
        &self,
        network: &NetworkId,
        currency: Currency,
    ) -> Vec<ClearedPayment> {
        if self.lacking.is_empty() {
            return Vec::new();
        }
        let unpaid = self.given.unpaid.values().filter(|it| it.currency == currency);
        // Cannot fail: the records were decoded before they were stored.
        let unpaid = unpaid.filter_map(|it| Signed::<Clearing>::decode(network, &it.record).ok());
        let payments = unpaid.flat_map(|it| it.payments.to_vec());
        payments.filter(|it| self.lacking.contains(&it.entry)).collect()
    }
}

impl Clearings {
    /// The numbers of the clearings that are fully paid, oldest first, if `owed` remains
    /// outstanding.
    pub(crate) fn paid(&self, currency: Currency, owed: i128) -> Vec<u32> {
        let unpaid = self.unpaid.iter().filter(|(_, it)| it.currency == currency);
        let mut come = unpaid.clone().map(|(_, it)| it.total).sum::<i128>() - owed;
        let is_paid = |it: &(&u32, &UnpaidClearing)| {
            come -= it.1.total;
            come >= 0
        };
        unpaid.take_while(is_paid).map(|(number, _)| *number).collect()
    }
}

impl State {
    /// The total owed to another bank, and the part of it not yet included in a clearing.
    pub(crate) fn owed_to(&self, bank: BankNumber, currency: Currency) -> (i128, i128) {
        let untold = self.correspondents.get(&bank).into_iter().flat_map(|it| &it.untold);
        let untold = untold.filter(|((in_, _), _)| *in_ == currency);
        let untold = untold.map(|(_, it)| i128::from(it.amount.minor())).sum();
        (self.books.balance(Account::DueTo(bank), currency), untold)
    }

    /// Queues payments to other banks for the next clearing batch, and dequeues those returned to
    /// their payers before then.
    pub(crate) fn note_owed(&mut self, event: &Event) {
        for transaction in &event.transactions {
            for posting in transaction.postings() {
                let Account::DueTo(bank) = posting.account else { continue };
                let currency = transaction.currency();
                match transaction.key() {
                    Key::Settle(entry) | Key::Review(entry) => {
                        let opened = match &event.change {
                            Change::Paid { opened, .. } => Some(*opened),
                            _ => self.entries.get(&entry).and_then(|entry| entry.opened),
                        };
                        let Some(payee) = opened.map(|opened| opened.payee().key) else { continue };
                        let cleared = ClearedPayment { entry, payee, amount: posting.amount };
                        self.queue_for_clearing(bank, currency, cleared);
                    }
                    Key::Return(entry) => {
                        let correspondent = self.correspondents.entry(bank).or_default();
                        correspondent.untold.remove(&(currency, entry));
                    }
                    _ => {}
                }
            }
        }
    }

    /// Queues the return of a refused sale for the next clearing, if the event pays it.
    pub(super) fn note_returned(&mut self, event: &Event, debt: &Debt) {
        let (Some(sale), Some(payer)) = (debt.cause.entry(), debt.creditor) else { return };
        let mut postings = event.transactions.iter().flat_map(Transaction::postings);
        if let Some(paid) = postings.find(|it| it.account == Account::DueTo(payer.bank)) {
            let cleared =
                ClearedPayment { entry: return_id(&sale), payee: payer.key, amount: paid.amount };
            self.queue_for_clearing(payer.bank, debt.currency, cleared);
        }
    }

    fn queue_for_clearing(
        &mut self,
        bank: BankNumber,
        currency: Currency,
        payment: ClearedPayment,
    ) {
        let correspondent = self.correspondents.entry(bank).or_default();
        if !correspondent.lacking.remove(&payment.entry) {
            correspondent.untold.insert((currency, payment.entry), payment);
        }
    }

    /// Stores an outgoing or incoming clearing as unpaid.
    pub(crate) fn note_clearing(&mut self, network: &NetworkId, record: &[u8]) {
        // Cannot fail: the record was validated before the event was created.
        let Ok(clearing) = Signed::<Clearing>::decode(network, record) else { return };
        let clearings = if clearing.bank == self.bank {
            let correspondent = self.correspondents.entry(clearing.to).or_default();
            for cleared in clearing.payments.iter() {
                if correspondent.untold.remove(&(clearing.currency, cleared.entry)).is_none() {
                    correspondent.lacking.insert(cleared.entry);
                }
            }
            &mut correspondent.given
        } else {
            &mut self.correspondents.entry(clearing.bank).or_default().taken
        };
        clearings.last = clearing.number;
        let (currency, total) = (clearing.currency, clearing.total());
        clearings
            .unpaid
            .insert(clearing.number, UnpaidClearing { currency, total, record: record.to_vec() });
    }

    /// Removes a clearing that has been paid.
    pub(crate) fn note_cleared(&mut self, bank: BankNumber, to: BankNumber, number: u32) {
        let other = if bank == self.bank { to } else { bank };
        let correspondent = self.correspondents.entry(other).or_default();
        let clearings =
            if bank == self.bank { &mut correspondent.given } else { &mut correspondent.taken };
        clearings.unpaid.remove(&number);
    }
}
