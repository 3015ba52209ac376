//! Full and partial refunds, up to the amount received.
//!
//! If the refunder has an offline limit, a refund spends it like a payment. Otherwise the amount is
//! stated only in the entry's encrypted body, and the bank funds it from the original payment. That
//! works only if both parties use the same bank.

use super::parts::{self, total};
use super::record::{Party, Record};
use super::sign::Draft;
use super::{PaymentState, Purpose, RefundError, SignError, Wallet, WalletEffect};
use crate::step::Step;
use alloc::vec::Vec;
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
        self.unarchive(step, &payment);
        let original = self.records.get(&payment).ok_or(RefundError::Unknown)?;
        let paid = !original.outgoing && matches!(original.purpose, Purpose::Payment { .. });
        let party = original.party.filter(|_| paid).ok_or(RefundError::Unknown)?;
        let mut parts = self.related_parts(original);
        parts.retain(|it| matches!(it.state, PaymentState::Received | PaymentState::Settled));
        if parts.is_empty() {
            return Err(RefundError::NotReceived);
        }
        let before = parts::sum(parts.iter().map(|part| part.returned));
        let left = total(&parts).sub(before).unwrap_or_default();
        let newest = parts.iter().rev().find_map(|part| part.refund);
        if let Some(refund) = newest.filter(|_| before != returned || left.is_zero()) {
            return Err(RefundError::Already { refund, returned: before });
        }
        let mut rest = sum.unwrap_or(left);
        let (is_sum, mut shares) = (!rest.is_zero() && rest <= left, Vec::new());
        for part in parts {
            let share = rest.min(part.sum.sub(part.returned).unwrap_or_default());
            rest = rest.sub(share).unwrap_or_default();
            shares.extend((!share.is_zero()).then(|| (part.clone(), share)));
        }
        if shares.iter().any(|(it, _)| self.refunds_of(&it.id).count() >= REFUNDS_PER_PAYMENT_MAX) {
            return Err(RefundError::Parts);
        }
        if !is_sum {
            return Err(RefundError::Sum { left });
        }
        // With an advance, a refund from the limit could spend credit that no sale repays.
        let most = self.own_and_takings(replica, step.now());
        if let Some(left) = most.filter(|it| sum.unwrap_or(left) > *it) {
            return Err(RefundError::Funds { left });
        }
        if party.author.bank != self.keys.author.bank && shares.len() > 1 {
            let shares = shares.iter().map(|(_, share)| *share);
            self.check_spendable(step, replica, shares).map_err(RefundError::OtherBank)?;
        }
        let mut made = Vec::new();
        for (part, share) in shares {
            made.push(self.sign_refund(step, replica, &part, party, share, &memo)?);
        }
        made.first().copied().ok_or(RefundError::Sum { left })
    }

    /// Signs and offers a refund of `sum` for one entry.
    fn sign_refund(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        original: &Record,
        party: Party,
        sum: Amount,
        memo: &Text<MEMO_BYTES_MAX>,
    ) -> Result<Hash, RefundError> {
        let (grant, amount) = self.grant_for_refund(step, replica, original, sum)?;
        let plaintext =
            body::Refund { payee: party.author, original: original.id, sum, memo: memo.clone() };
        let draft = Draft {
            kind: Kind::REFUND,
            grant: &grant,
            amount,
            sum,
            party: Some(party),
            plaintext: Some(Plaintext::Refund(plaintext)),
            purpose: Purpose::Refund { original: original.id },
            memo: memo.clone(),
        };
        let id = self.sign(step, draft)?;
        self.refund_changed(step, &original.id);
        self.effects.push(WalletEffect::Offer(id));
        Ok(id)
    }

    /// Returns the grant to sign a refund under, and how much of that grant's offline limit the
    /// refund uses.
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
            // The payer uses another bank, so the refund must come from the offline limit. This
            // device's bank has no record of the original payment to fund it from.
            spent if original.author().bank != self.keys.author.bank => {
                Err(RefundError::OtherBank(spent.err().unwrap_or(SpendError::NoGrant)))
            }
            _ => match self.zero_spend_grant(step, replica, true) {
                Err(SignError::NoGrant) if self.ended_by_owner().is_some() => {
                    Err(RefundError::Ended)
                }
                grant => Ok((grant?, Amount::ZERO)),
            },
        }
    }
}
