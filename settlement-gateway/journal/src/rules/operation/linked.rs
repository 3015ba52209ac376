//! Operations with linked legs, which post together or not at all: refunds and currency exchange.

use crate::books::account::Account;
use crate::hold::{EscrowId, HoldError};
use crate::input::{Operation, OperationKind, Refund, part_of};
use crate::refusal::{HandleError, OperateError};
use crate::state::event::Change;
use crate::work::Work;
use crate::work::transfer::leg;
use alloc::vec;

impl Work<'_> {
    pub(crate) fn refund_transfer(&mut self, refund: Refund) -> Result<(), HandleError> {
        let Refund { key, transfer, funding, part, currency, amount, .. } = refund;
        if let Some(before) = self.bank.past.record(&self.bank.network.id(), key) {
            let is_same = |it: Refund| {
                it == refund || it.is_remainder && it == Refund { amount: it.amount, ..refund }
            };
            return match before.change {
                Change::RefundPosted { refund } if is_same(refund) => Ok(()),
                _ => Err(OperateError::Reference.into()),
            };
        }
        let reverse = |transfer: [u8; 16]| -> Result<_, HandleError> {
            let (kind, reference) =
                (OperationKind::GiveBack { transfer, part }, part_of(&transfer, part));
            let (payer, payee) = self.check_refundable(
                &transfer,
                part,
                &Operation { kind, currency, amount, reference },
            )?;
            Ok((
                leg(reference, [payee, payer].map(Account::Customer), amount, currency)?,
                [payee, payer].map(|it| EscrowId::of(&it)),
            ))
        };
        let (first, pots) = reverse(transfer)?;
        let transactions = match (pots, funding.map(reverse).transpose()?) {
            ([None, None], None) => vec![first],
            ([None, Some(pot)], Some((onward, pots)))
                if pots == [Some(pot), None] && transfer == pot.sum() =>
            {
                vec![first, onward]
            }
            _ => return Err(HoldError::Escrow.into()),
        };
        for transaction in &transactions {
            if self.is_duplicate(transaction)? {
                return Err(OperateError::Reference.into());
            }
        }
        self.check_funds(&transactions[0])?;
        self.record(Change::RefundPosted { refund }, transactions);
        Ok(())
    }

    pub(crate) fn exchange(&mut self, [sold, bought]: &[Operation; 2]) -> Result<(), HandleError> {
        let transaction = |it: &Operation| -> Result<_, HandleError> {
            let OperationKind::Transfer { from, to } = it.kind else {
                return Err(HandleError::Unsupported);
            };
            [from, to].iter().try_for_each(|it| self.require_non_escrow(it))?;
            Ok(leg(it.reference, [from, to].map(Account::Customer), it.amount, it.currency)?)
        };
        if sold.currency == bought.currency || sold.reference == bought.reference {
            return Err(HandleError::Unsupported);
        }
        let legs = [transaction(sold)?, transaction(bought)?];
        match [self.is_duplicate(&legs[0])?, self.is_duplicate(&legs[1])?] {
            [true, true] => return Ok(()),
            [false, false] => legs.iter().try_for_each(|it| self.check_funds(it))?,
            _ => return Err(OperateError::Reference.into()),
        }
        self.record(Change::Operated, legs.into());
        Ok(())
    }
}
