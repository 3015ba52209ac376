//! Records facts with their general ledger postings.

use crate::books::account::{Account, CustomerId};
use crate::books::general;
use crate::books::transaction::Transaction;
use crate::debt::Decision;
use crate::fact::{DATA_BYTES_MAX, Fact};
use crate::input::{Operation, OperationKind};
use crate::limits::TRANSACTIONS_PER_EVENT_MAX;
use crate::refusal::{HandleError, OperateError};
use crate::state::event::Change;
use crate::work::Work;
use crate::work::transfer::leg;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

impl Work<'_> {
    pub(crate) fn note_fact(&mut self, fact: Fact) -> Result<(), HandleError> {
        let parts = fact
            .split()
            .filter(|(fact, _)| fact.data.len() <= DATA_BYTES_MAX && !fact.is_reserved());
        let (fact, transfers) = parts.ok_or(HandleError::Unsupported)?;
        if let Some((entry, decision)) = Decision::of(&fact) {
            if self.bank.fault().is_some() {
                return Err(HandleError::Stopped);
            }
            if self.held_debt(&entry).is_some() {
                self.record(Change::Noted { fact }, Vec::new());
                self.decide_debt(entry, decision);
            }
        } else if !self.has_record(fact.id) {
            let transactions = transfers.map(|it| self.check_transfers(&it)).transpose()?;
            self.record(Change::Noted { fact }, transactions.unwrap_or_default());
        }
        Ok(())
    }

    /// Builds the transactions of a fact, and checks that they can be posted in order.
    fn check_transfers(&self, transfers: &[Operation]) -> Result<Vec<Transaction>, HandleError> {
        if self.bank.fault().is_some() {
            return Err(HandleError::Stopped);
        }
        if transfers.len() > TRANSACTIONS_PER_EVENT_MAX {
            return Err(HandleError::Unsupported);
        }
        let account = |id: CustomerId| match general::resolve(id) {
            Some(account) => Ok(account),
            None => self.require_non_escrow(&id).map(|()| Account::Customer(id)),
        };
        let (mut transactions, mut changes) = (Vec::<Transaction>::new(), BTreeMap::new());
        for &Operation { kind, currency, amount, reference } in transfers {
            let ends = match kind {
                OperationKind::Fund(to) => [Account::Nostro, account(to)?],
                OperationKind::Withdraw(from) => [account(from)?, Account::Nostro],
                OperationKind::Transfer { from, to } => [account(from)?, account(to)?],
                _ => return Err(HandleError::Unsupported),
            };
            let transaction = leg(reference, ends, amount, currency)?;
            if self.operation(reference).is_some()
                || transactions.iter().any(|it| it.key() == transaction.key())
            {
                return Err(OperateError::Reference.into());
            }
            for posting in transaction.postings() {
                let change: &mut i128 = changes.entry((posting.account, currency)).or_default();
                *change += posting.signed();
                let balance = self.state().books.balance(posting.account, currency) + *change;
                if balance < 0 && posting.account.holds_money() {
                    return Err(OperateError::Funds(posting.account).into());
                }
            }
            transactions.push(transaction);
        }
        Ok(transactions)
    }
}
