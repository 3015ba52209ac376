//! Returning a received payment to its payer: in parts or at once, never above it. With a grant that has a limit
//! the refund spends it like a payment; without one the sum stands in the body and moves money out
//! of the original alone, if that was paid by a customer of the same bank.

use super::record::Record;
use super::sign::Draft;
use super::{Errand, PaymentState, Purpose, RefundError, SignError, Wallet};
use crate::step::Step;
use hundi_ledger::body::{self, Plaintext};
use hundi_ledger::codec::Text;
use hundi_ledger::id::Hash;
use hundi_ledger::limits::{MEMO_BYTES_MAX, REFUNDS_PER_PAYMENT_MAX};
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::replica::Replica;
use hundi_ledger::verdict::payer::{self, SpendError};

impl Wallet {
    pub(crate) fn refund(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        payment: Hash,
        sum: Option<Amount>,
        returned: Amount,
        memo: Text<MEMO_BYTES_MAX>,
    ) -> Result<Hash, RefundError> {
        let original = self.records.get(&payment).ok_or(RefundError::Unknown)?;
        let paid = !original.outgoing && matches!(original.purpose, Purpose::Payment { .. });
        let party = original.party.filter(|_| paid).ok_or(RefundError::Unknown)?;
        if !matches!(original.state, PaymentState::Received | PaymentState::Settled) {
            return Err(RefundError::NotReceived);
        }
        let left = original.sum.sub(original.returned).unwrap_or_default();
        if let Some(refund) =
            original.refund.filter(|_| original.returned != returned || left.is_zero())
        {
            return Err(RefundError::Already { refund, returned: original.returned });
        }
        if self.refunds_of(&payment).count() >= REFUNDS_PER_PAYMENT_MAX {
            return Err(RefundError::Parts);
        }
        let sum = sum.unwrap_or(left);
        if sum.is_zero() || sum > left {
            return Err(RefundError::Sum { left });
        }
        let (grant, amount) = self.grant_for_refund(step, replica, original, sum)?;
        let plaintext =
            body::Refund { payee: party.author, original: payment, sum, memo: memo.clone() };
        let draft = Draft {
            kind: Kind::REFUND,
            grant: &grant,
            amount,
            sum,
            party: Some(party),
            plaintext: Some(Plaintext::Refund(plaintext)),
            purpose: Purpose::Refund { original: payment },
            memo,
        };
        let id = self.sign(step, draft)?;
        self.refund_changed(step, &payment);
        self.errands.push(Errand::Offer(id));
        Ok(id)
    }

    /// The grant to refund under, and how much of it the refund spends.
    fn grant_for_refund(
        &self,
        step: &Step<'_>,
        replica: &Replica,
        original: &Record,
        sum: Amount,
    ) -> Result<(Grant, Amount), RefundError> {
        if self.log.is_stopped() {
            return Err(SignError::Stopped.into());
        }
        match payer::grant_for(replica, step, &self.log, sum, step.now()) {
            Ok(grant) if grant.currency == original.currency && !grant.is_bearer() => {
                Ok(((***grant).clone(), sum))
            }
            Err(SpendError::Barred) => Err(RefundError::Barred),
            // This author's bank does not hold the original: it would reject what does not spend.
            spent if original.author().bank != self.keys.author.bank => {
                Err(RefundError::OtherBank(spent.err().unwrap_or(SpendError::NoGrant)))
            }
            _ => match self.grant_for_nothing(step, replica, true) {
                Err(SignError::NoGrant) if self.ended_by_owner().is_some() => {
                    Err(RefundError::Ended)
                }
                grant => Ok((grant?, Amount::ZERO)),
            },
        }
    }
}
