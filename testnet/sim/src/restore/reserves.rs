//! Sales that a restore has lost, and the staff who pay out the reserves kept for them, as
//! `docs/operating/rebuild.md` describes. [`crate::cover`] checks that no sale is paid twice.

use super::super::bank::BankHost;
use super::super::recorder::entry_item;
use super::super::world::World;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::event::{Change, Event};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_ledger::id::{AuthorId, Hash, NetworkId};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Header;
use std::collections::BTreeMap;

/// An entry that a replaced journal had settled.
#[derive(Clone)]
pub(in super::super) struct LostSale {
    /// The entry's ID.
    pub(in super::super) id: Hash,
    pub(in super::super) header: Header,
    payee: AuthorId,
    /// The entry in wire format.
    item: Vec<u8>,
}

impl LostSale {
    /// Returns the entries that spend from a grant, and that `events` leave settled.
    pub(super) fn settled_in(events: &[Event], network: &NetworkId) -> BTreeMap<Hash, Self> {
        let (mut received, mut payees, mut settled) =
            (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for step in events.iter().flat_map(Event::steps) {
            match step {
                Change::EntryReceived { header, body, .. } if !header.header.amount.is_zero() => {
                    let item = entry_item(&header, &body);
                    received.insert(header.header.id(network), (header.header, item));
                }
                Change::EntryOpened { entry, opened } => _ = payees.insert(entry, opened.payee()),
                Change::Decided { entry, outcome, .. } => {
                    settled.insert(entry, outcome == Outcome::Settled);
                }
                _ => {}
            }
        }
        received.retain(|id, _| settled.get(id) == Some(&true));
        let sales = received.into_iter().filter_map(|(id, (header, item))| {
            Some((id, Self { id, header, payee: *payees.get(&id)?, item }))
        });
        sales.collect()
    }

    /// Returns the payee's account, if it has one at `bank`.
    pub(in super::super) fn account(&self, bank: &Bank) -> Option<CustomerId> {
        let payee = bank.authors().get(&self.payee.key);
        payee.filter(|_| self.payee.bank == bank.number()).map(|it| it.customer)
    }

    /// Returns what staff have paid out to the payee for this sale, in minor units.
    pub(in super::super) fn paid_out(&self, bank: &Bank) -> u64 {
        let to_payee = self.pay_out_in(bank).filter(|it| {
            matches!(it.kind, OperationKind::PayOut { to, .. } if Some(to) == self.account(bank))
        });
        to_payee.map_or(0, |it| it.amount.minor())
    }

    fn pay_out_in(&self, bank: &Bank) -> Option<Operation> {
        Operation::of(&bank.past().operation(&bank.network().id(), self.reference())?)
    }

    /// The reference of the sale's pay-out, which is the same in every copy of the journal.
    fn reference(&self) -> [u8; 16] {
        std::array::from_fn(|at| self.id.0[at])
    }

    /// Returns the pay-outs that staff try in turn, if the bank lacks the sale and keeps its amount.
    /// They leave it to the bank to refuse a payee that cover has paid, and then pay the payer.
    fn pay_outs(&self, bank: &Bank) -> Option<Vec<Operation>> {
        let Header { author, serial, amount, .. } = self.header;
        let grant = bank.grant(&author.key, serial)?;
        let currency = grant.grant.currency;
        let is_due = grant.ended
            && grant.missing >= amount
            && bank.books().held(Account::Reserve(author, serial), currency) >= amount
            && bank.entry(&self.id).is_none_or(|it| it.bytes.is_none())
            && self.pay_out_in(bank).is_none();
        let payee = self.account(bank).filter(|_| is_due)?;
        let payer = bank.first_payout(&self.id).map(|it| it.debtor);
        let operations = [payee].into_iter().chain(payer).map(|to| Operation {
            kind: OperationKind::PayOut { author: author.key, serial, to },
            currency,
            amount,
            reference: self.reference(),
        });
        Some(operations.collect())
    }
}

impl BankHost {
    /// Returns the running bank with each sale that a restore has lost.
    pub(in super::super) fn lost_sales(&self) -> impl Iterator<Item = (&Bank, &LostSale)> {
        self.bank.iter().flat_map(|bank| self.lost_sales.values().map(move |sale| (bank, sale)))
    }
}

impl World {
    /// Has staff pay out the reserves that are kept for lost sales: to every second payee as soon as
    /// claims have ended, or to all if `is_final`.
    pub(in super::super) fn pay_out_reserves(&mut self, bank: u32, is_final: bool) {
        let host = &self.hosts[bank as usize];
        let due = host.lost_sales().filter(|_| !host.is_stopped());
        let due = due.filter(|(_, sale)| is_final || sale.payee.key.0[0].is_multiple_of(2));
        for operations in Vec::from_iter(due.filter_map(|(books, sale)| sale.pay_outs(books))) {
            let is_paid =
                operations.into_iter().any(|it| self.send_to_bank(bank, Input::Operate(it)));
            self.counters.paid_out += u64::from(is_paid);
        }
    }

    /// Submits three in four of the sales that staff have paid out, as if their phones had turned up.
    pub(in super::super) fn return_paid_out_sales(&mut self, bank: u32) {
        let sales = self.hosts[bank as usize].lost_sales().filter(|(books, sale)| {
            sale.pay_out_in(books).is_some() && !sale.id.0[0].is_multiple_of(4)
        });
        let items = Vec::from_iter(sales.map(|(_, sale)| sale.item.clone()));
        if !items.is_empty() {
            self.send_to_bank(bank, Input::Submit { items });
        }
    }
}
