//! Replays exported events (recovery records) with their original outcomes. Deadlines do not apply,
//! and a record that conflicts with the state is reported as missing.

use super::{Missing, Rebuild};
use crate::account_refund::AccountRefund;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Side, Transaction};
use crate::debt::Receivable;
use crate::hold::{Actor, Ending, EscrowId, Hold, HoldTerms, Movement, Purpose, escrow_change};
use crate::input::{Operation, OperationKind, Refund, is_part, part_of};
use crate::payout::Payout;
use crate::record::{Record, opening_id};
use crate::refusal::{HandleError, OperateError};
use crate::state::EntryStatus;
use crate::state::event::Change;
use crate::state::lost_sales::LostSale;
use crate::work::transfer::leg;
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;

impl Rebuild<'_, '_> {
    pub(super) fn replay(&mut self, record: &Record) {
        if self.try_replay(record).is_none() {
            let reference = match record.transactions.first().map(Transaction::key) {
                Some(Key::Operation(reference)) => reference,
                _ => record.id(),
            };
            self.missing.insert(Missing::Operation(reference));
        }
    }

    fn try_replay(&mut self, record: &Record) -> Option<()> {
        let Record { change, transactions, .. } = record;
        if self.is_derived_again(record) {
            return Some(());
        }
        let posted = transactions
            .iter()
            .map(|it| self.work.is_duplicate(it).ok())
            .collect::<Option<Vec<bool>>>()?;
        if self.work.has_record(record.id()) {
            return (!posted.contains(&false)).then_some(());
        }
        if posted.contains(&true) || self.exceeds_its_payment(change) {
            return None;
        }
        let state = self.work.state();
        if let Some(pot) = change.pot().filter(|_| !state.voids_frozen(change)) {
            let hold = Hold::after(state.holds.open.get(&pot).cloned(), change, transactions)?;
            let balance = state.books.balance(pot.escrow(), hold.terms.currency)
                + escrow_change(pot, transactions);
            if balance != i128::from(hold.progress.balance.minor()) {
                return None;
            }
        }
        if let Some(payout) = Payout::of(change) {
            let before =
                self.work.bank.payout(&payout.entry).map_or(0, |it| it.outstanding().minor());
            let receivable = Account::DoubleSpendReceivable(payout.debtor);
            let postings = transactions.iter().flat_map(Transaction::postings);
            let repaid: i128 =
                postings.filter(|it| it.account == receivable).map(|it| it.signed()).sum();
            if i128::from(before) - repaid != i128::from(payout.outstanding().minor()) {
                return None;
            }
        }
        record.accounts().for_each(|account| self.work.open_customer(account));
        self.post(change.clone(), transactions.clone())?;
        if let Some(refund) = AccountRefund::of(change) {
            self.work.mark_account_refund(&refund);
        }
        Some(())
    }

    /// Whether the change is a refund that no longer fits, because others were made after its loss.
    fn exceeds_its_payment(&self, change: &Change) -> bool {
        if let Some(refund) = AccountRefund::of(change) {
            return refund.shares.iter().any(|share| {
                let standing = self.work.entry(&share.entry).map(|it| it.standing);
                // Signed refunds do not count, because they give up their excess.
                let refunded = self.work.bank.refunded_from_account(&share.entry);
                matches!(standing, Some(EntryStatus::Decided(it)) if it != Outcome::Settled)
                    || share.amount > share.paid.sub(refunded).unwrap_or_default()
            });
        }
        let Change::RefundPosted { refund } = change else { return false };
        let Refund { transfer, part, currency, amount, .. } = *refund;
        let (kind, reference) =
            (OperationKind::GiveBack { transfer, part }, part_of(&transfer, part));
        let back = Operation { kind, currency, amount, reference };
        let checked = self.work.check_refundable(&transfer, part, &back);
        matches!(checked, Err(HandleError::Operate(OperateError::Returned(_))))
    }

    /// Whether the journal has taken another course, which does the record's work.
    fn is_derived_again(&mut self, record: &Record) -> bool {
        if let Some(instalment) = record.fact().and_then(Receivable::instalment) {
            // Without it, the money is still in the debtor's account, and is collected from there.
            let before = self.work.state().debts.receivables.get(&instalment.cause);
            return before.is_none_or(|it| !instalment.follows(it))
                || self.work.has_record(record.id());
        }
        let sale = LostSale::of(&record.change).filter(|_| !self.work.has_record(record.id()));
        let outcome =
            |it: &LostSale| self.work.entry(&it.entry).and_then(|it| it.standing.outcome());
        let is_settled =
            |it: &LostSale| matches!(outcome(it), Some(Outcome::Settled | Outcome::Returned));
        let Some(sale) = sale.filter(|it| !it.paid_out.is_zero()).filter(is_settled) else {
            return false;
        };
        let total = self.settled_instead.entry(sale.parties).or_default();
        *total = total.add(sale.paid_out).unwrap_or(Amount::MAX);
        true
    }

    /// Replays a pay-out, less what it paid for sales that have now settled without it.
    pub(super) fn pay_out(&mut self, operation: &Operation) {
        let OperationKind::PayOut { author, serial, to } = operation.kind else { return };
        let settled = self.settled_instead.entry((author, serial, to)).or_default();
        let amount = operation.amount.sub(*settled).unwrap_or_default();
        *settled = settled.sub(operation.amount).unwrap_or_default();
        if !amount.is_zero() {
            self.operate(&Operation { amount, ..operation.clone() });
        }
    }

    /// Replays a transfer to or from the escrow account of a legacy hold (journal format 1).
    pub(super) fn replay_format_1(
        &mut self,
        pot: EscrowId,
        ends: [CustomerId; 2],
        operation: &Operation,
    ) -> Option<()> {
        let transaction = leg(
            operation.reference,
            ends.map(Account::Customer),
            operation.amount,
            operation.currency,
        )
        .ok()?;
        if self.work.is_duplicate(&transaction).ok()? {
            return Some(());
        }
        if let Some(hold) = self.work.bank.open_holds().get(&pot).cloned() {
            return self.replay_converted(hold, ends[1], operation.reference, transaction);
        }
        // Only a refund passes through a hold that has ended.
        if self.work.has_record(opening_id(pot)) && !is_part(&operation.reference) {
            return None;
        }
        ends.into_iter().for_each(|account| self.work.open_customer(account));
        self.post(Change::Operated, vec![transaction])
    }

    /// Replays a legacy (format 1) transfer as a hold event. Needed if the hold was converted from
    /// a backup before the exported operations file was found.
    fn replay_converted(
        &mut self,
        mut hold: Hold,
        to: CustomerId,
        reference: [u8; 16],
        transaction: Transaction,
    ) -> Option<()> {
        let (pot, actor, movement) =
            (hold.terms.pot(), Actor::Bank, movement_of(&hold.terms, reference)?);
        if matches!(movement, Movement::Return(_)) && hold.end.is_none() {
            hold.end = Some((Ending::Voided, actor));
            self.work.record(Change::HoldEnded { pot, ending: Ending::Voided, actor }, Vec::new());
        }
        let payee = if let Movement::Redeem(_) = movement { Some(to) } else { hold.terms.payee };
        let (change, transactions) = (
            Change::HoldMoved { pot, movement, payer: hold.terms.sole_payer(), payee, actor },
            vec![transaction],
        );
        let after = Hold::after(Some(hold), &change, &transactions)?;
        payee.into_iter().for_each(|account| self.work.open_customer(account));
        self.post(change, transactions)?;
        if after.end.is_none() && after.is_spent() {
            self.work
                .record(Change::HoldEnded { pot, ending: Ending::Captured, actor }, Vec::new());
        }
        Some(())
    }

    /// Records an event, unless it would overdraw an account even after a temporary advance.
    fn post(&mut self, change: Change, transactions: Vec<Transaction>) -> Option<()> {
        let mut pending = BTreeMap::new();
        for transaction in &transactions {
            let currency = transaction.currency();
            for posting in transaction.postings() {
                if posting.side == Side::Debit {
                    self.advance(posting.account, currency, posting.amount);
                }
                let pending: &mut i128 = pending.entry((posting.account, currency)).or_default();
                *pending += posting.signed();
                if posting.account.holds_money()
                    && self.work.state().books.balance(posting.account, currency) + *pending < 0
                {
                    return None;
                }
            }
        }
        self.work.record(change, transactions);
        Some(())
    }
}

/// Classifies a posting of a legacy hold (journal format 1) by its reference.
fn movement_of(terms: &HoldTerms, reference: [u8; 16]) -> Option<Movement> {
    let of_payer = (0..).zip(&terms.payers).find_map(|(index, _)| match terms.funding(index) {
        funding if funding == reference => Some(Movement::Fund(index)),
        funding => (part_of(&funding, 0) == reference).then_some(Movement::Return(index)),
    });
    let pot = terms.pot();
    of_payer.or_else(|| match terms.purpose {
        Purpose::Sheet(sheet) => {
            (1..=sheet.count).find(|it| pot.voucher(*it) == reference).map(Movement::Redeem)
        }
        Purpose::Cover { .. } => Some(Movement::Release),
        Purpose::Payment { .. } | Purpose::Shares { .. } => {
            (reference == pot.sum()).then_some(Movement::Capture)
        }
    })
}
