//! Audits sales that were paid without their entries: a pay-out, a claim and a settlement together
//! pay a sale at most once.

use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Side};
use crate::payout::Payout;
use crate::state::event::{Change, Event, SALES_FORMAT};
use crate::state::lost_sales::{LostSale, Parties};
use alloc::collections::BTreeMap;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, Serial};

#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct LostSales {
    is_active: bool,
    /// The pay-outs, less what settlements have counted against them, in minor units.
    paid_out: BTreeMap<Parties, i128>,
    sales: BTreeMap<Hash, LostSale>,
}

impl LostSales {
    /// Follows an event, and describes the rule that it breaks.
    pub(super) fn check(&mut self, event: &Event) -> Option<&'static str> {
        match &event.change {
            Change::FormatRaised { version } => self.is_active |= *version >= SALES_FORMAT,
            Change::Operated => self.follow_pay_out(event),
            change => self.sales.extend(LostSale::of(change).map(|it| (it.entry, it))),
        }
        let is_twice = self.is_active && self.direct_excess(event)? > 0;
        is_twice.then_some("a pay-out and a claim have paid more than their sale (I5)")
    }

    fn follow_pay_out(&mut self, event: &Event) {
        for transaction in
            event.transactions.iter().filter(|it| matches!(it.key(), Key::Operation(_)))
        {
            if let [from, to, ..] = transaction.postings()
                && let (Account::Reserve(author, serial), Account::Customer(to)) =
                    (from.account, to.account)
            {
                *self.paid_out.entry((author.key, serial, to)).or_default() -= from.signed();
            }
        }
    }

    /// How much a direct payout to a payee exceeds what is left of its sale.
    fn direct_excess(&self, event: &Event) -> Option<i128> {
        let payout = Payout::of(&event.change).filter(|it| it.is_direct)?;
        let [from, to] = event.transactions.first()?.postings() else { return None };
        let (Account::DoubleSpendReceivable(_), Side::Debit, Account::Customer(payee)) =
            (from.account, from.side, to.account)
        else {
            return None;
        };
        Some(match self.sales.get(&payout.entry) {
            Some(sale) => {
                to.signed() + i128::from(sale.paid_out.minor()) - i128::from(sale.amount.minor())
            }
            // The claim was not counted against any pay-out.
            None => self.paid_to(&payout, payee),
        })
    }

    fn paid_to(&self, payout: &Payout, payee: CustomerId) -> i128 {
        let [first, last] = [(0, [0; 16]), (u16::MAX, [u8::MAX; 16])]
            .map(|(serial, account)| (payout.payer, Serial(serial), CustomerId(account)));
        self.paid_out
            .range(first..=last)
            .filter(|(it, _)| it.2 == payee)
            .map(|(_, minor)| minor)
            .sum()
    }

    /// Returns the part of a settled entry that was paid out before, as far as pay-outs back it.
    pub(super) fn settle(&mut self, entry: &Hash, debited: impl Fn(Account) -> i128) -> i128 {
        let Some(sale) = self.sales.get(entry) else { return 0 };
        let left = self.paid_out.entry(sale.parties).or_default();
        let counted =
            debited(Account::Customer(sale.parties.2)).min(sale.paid_out.minor().into()).min(*left);
        *left -= counted;
        counted
    }
}
