//! Returning unspent offline funds to the account (a *recall*), through a payment from the device
//! to itself.
//!
//! The bank releases the amount from escrow immediately, even if earlier entries are missing. The
//! account can then pay an amount too large for one offline payment.

use super::record::{Party, Record};
use super::sign::Draft;
use super::{PayError, Purpose, SignError, Wallet};
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::body::{self, Plaintext};
use hundi_ledger::codec::Text;
use hundi_ledger::id::{Hash, RequestId};
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::Replica;
use hundi_ledger::sort::OrderBy;
use hundi_ledger::verdict::payer::{self, SpendError};

/// Placeholder request id for an entry that returns offline funds to the account, and so pays no
/// request.
const NO_REQUEST: RequestId = RequestId([0; 8]);

impl Wallet {
    /// Moves `amount` of offline funds back to the bank account, and returns the ids of the entries
    /// that do so, oldest first. Earlier entries that the bank has not processed count towards
    /// `amount`, so a retry is idempotent. Signs nothing unless the whole amount is available.
    pub(crate) fn recall(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        amount: Amount,
    ) -> Result<Vec<Hash>, PayError> {
        let mut on_way: Vec<&Record> =
            self.open_records().filter(|it| it.is_pending_recall()).collect();
        on_way.order_by(|record| record.sequence());
        let lacks = on_way.iter().fold(amount, |rest, it| rest.sub(it.sum).unwrap_or_default());
        let mut entries: Vec<Hash> = on_way.iter().map(|record| record.id).collect();
        for (grant, part) in self.parts_to_recall(step, replica, lacks)? {
            entries.push(self.pay_own_author(step, replica, &grant, part)?);
        }
        Ok(entries)
    }

    /// Decides how much of `amount` to move back to the account from each spending grant. Older
    /// grants are used first, because signing under a newer grant ends them.
    fn parts_to_recall(
        &self,
        step: &Step<'_>,
        replica: &Replica,
        amount: Amount,
    ) -> Result<Vec<(Grant, Amount)>, PayError> {
        let me = self.keys.author;
        if self.log.is_stopped() {
            return Err(SignError::Stopped.into());
        }
        if replica.is_proven(&me) || replica.is_frozen(&me) {
            return Err(PayError::Barred);
        }
        let (mut rest, mut parts) = (amount, Vec::new());
        for grant in payer::grants_in_use(replica, step, &self.log, step.now()) {
            let part = rest.min(payer::left(&self.log, grant));
            // Funds under a bearer grant (a voucher), or a grant restricted by a policy, cannot be
            // returned to the account.
            if part.is_zero() || grant.is_bearer() || grant.policy.is_some() {
                continue;
            }
            // Ignore every error except `Barred` (a frozen or cloned key). The others are limits
            // that payees enforce, and this payment goes only to the bank.
            if payer::may_promise(replica, step, &self.log, grant, part) == Err(SpendError::Barred)
            {
                return Err(PayError::Barred);
            }
            rest = rest.sub(part).unwrap_or_default();
            parts.push(((***grant).clone(), part));
        }
        let left = amount.sub(rest).unwrap_or_default();
        if rest.is_zero() { Ok(parts) } else { Err(PayError::Limit { left }) }
    }

    fn pay_own_author(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        grant: &Grant,
        amount: Amount,
    ) -> Result<Hash, SignError> {
        let (payee, request, category) = (self.keys.author, NO_REQUEST, 0);
        let memo = Text::default();
        let body = body::Payment { payee, request, memo, category, place: None, group: None };
        let draft = Draft {
            kind: Kind::PAYMENT,
            grant,
            amount,
            sum: amount,
            party: Some(Party { author: payee, sealing: self.keys.sealing.public() }),
            plaintext: Some(Plaintext::Payment(body)),
            purpose: Purpose::Payment { request, category },
            memo: Text::default(),
        };
        let id = self.sign(step, draft)?;
        // A payment from the device to itself needs no receipt, so mark it as accepted instead of
        // offering it to a payee.
        if let Some(record) = self.records.get(&id).cloned() {
            let verdict = Some(PayeeVerdict::Accepted);
            self.record_changed(step, replica, Record { verdict, ..record });
        }
        Ok(id)
    }
}
