//! Account data for a rebuild that no signed record contains: device ownership and online
//! operations. It comes from the core banking system or an export of the journal.

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Side, Transaction};
use crate::debt::INSTALMENT;
use crate::input::{Operation, OperationKind};
use crate::payout::is_payout;
use crate::state::Source;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, PublicKey, Serial};

/// The customers, device owners and online operations that rebuilding a journal needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Accounts {
    /// Every customer.
    pub customers: BTreeSet<CustomerId>,
    /// Pairs of customers that are related parties.
    pub links: BTreeSet<(CustomerId, CustomerId)>,
    /// The owner of each device.
    pub authors: BTreeMap<PublicKey, CustomerId>,
    /// Grants funded by credit.
    pub lent: BTreeSet<(PublicKey, Serial)>,
    /// Double-spending devices whose review case is closed.
    pub reviewed: BTreeSet<PublicKey>,
    /// Operations requested by operators or customers, in order.
    pub operations: Vec<Operation>,
}

impl Accounts {
    /// Exports everything except the operations, which [`Operation::of`] extracts from events.
    pub fn of(bank: &Bank) -> Self {
        let mut accounts = Self::default();
        for (customer, held) in bank.customers() {
            accounts.customers.insert(*customer);
            let links = held.links.iter().filter(|other| customer < other);
            accounts.links.extend(links.map(|other| (*customer, *other)));
        }
        for (key, author) in bank.authors() {
            accounts.authors.insert(*key, author.customer);
            let lent = author.grants.iter().filter(|(_, grant)| grant.source == Source::Credit);
            accounts.lent.extend(lent.map(|(serial, _)| (*key, *serial)));
        }
        let closed = bank.cases().iter().filter(|(_, case)| case.closed.is_some());
        accounts.reviewed.extend(closed.map(|(key, _)| *key));
        accounts
    }
}

impl Operation {
    /// Recovers the operation that produced a transaction. Returns `None` for other transactions.
    pub fn of(transaction: &Transaction) -> Option<Self> {
        let Key::Operation(reference) = transaction.key() else { return None };
        if reference.starts_with(&INSTALMENT) || is_payout(&reference) {
            return None;
        }
        let on = |side| transaction.postings().iter().find(|posting| posting.side == side);
        let (debit, credit) = (on(Side::Debit)?, on(Side::Credit)?);
        let kind = match (debit.account, credit.account) {
            (Account::Nostro, Account::Customer(customer)) => OperationKind::Fund(customer),
            (Account::Customer(customer), Account::Nostro) => OperationKind::Withdraw(customer),
            (Account::LossExpense, Account::GuaranteePool) => OperationKind::Provision,
            (Account::GuaranteePool, Account::LossExpense) => OperationKind::TakeBack,
            (Account::GuaranteePool, Account::DoubleSpendReceivable(customer)) => {
                OperationKind::WriteOff(customer)
            }
            (Account::Customer(_), Account::DoubleSpendReceivable(customer)) => {
                OperationKind::Recover(customer)
            }
            (Account::Customer(from), Account::Customer(to)) => {
                OperationKind::Transfer { from, to }
            }
            (Account::DueTo(bank), Account::Nostro) => OperationKind::SettleWindow(bank),
            (Account::Nostro, Account::DueFrom(bank)) => OperationKind::ReceiveWindow(bank),
            (Account::Reserve(AuthorId { key: author, .. }, serial), Account::Customer(to)) => {
                OperationKind::PayOut { author, serial, to }
            }
            _ => return None,
        };
        Some(Self { kind, currency: transaction.currency(), amount: debit.amount, reference })
    }
}
