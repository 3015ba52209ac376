//! Releases escrowed funds that back an app's offline tokens, and optionally pays a token from them
//! atomically.

use crate::books::account::Account;
use crate::books::transaction::Transaction;
use crate::hold::{Actor, CoverRelease, EscrowId, Hold, Movement, Purpose};
use crate::record::derive_id;
use crate::refusal::{HandleError, OperateError};
use crate::state::event::Change;
use crate::work::Work;
use crate::work::transfer::leg;
use alloc::vec;
use alloc::vec::Vec;
use hundi_ledger::money::Amount;

impl Work<'_> {
    pub(super) fn release_cover(&mut self, release: CoverRelease) -> Result<(), HandleError> {
        let CoverRelease { reference, account, currency, amount, payee, .. } = release;
        [account].iter().chain(&payee).try_for_each(|it| self.require_non_escrow(it))?;
        let from = Account::Customer(account);
        let payment = payee
            .map(|to| leg(reference, [from, Account::Customer(to)], amount, currency))
            .transpose()?;
        let is_paid = payment
            .as_ref()
            .map_or_else(|| Ok(self.operation(reference).is_some()), |it| self.is_duplicate(it))?;
        if is_paid {
            return Ok(());
        }
        let (released, legs) = self.plan_release(&release)?;
        if payment.is_some()
            && self.state().books.balance(from, currency) + i128::from(released)
                < i128::from(amount.minor())
        {
            return Err(OperateError::Funds(from).into());
        }
        let (payer, actor) = (Some(account), Actor::Account(payee.unwrap_or(account)));
        for (pot, transaction) in legs {
            self.record(
                Change::HoldMoved { pot, movement: Movement::Release, payer, payee, actor },
                vec![transaction],
            );
            self.conclude(pot, actor);
        }
        if let Some(payment) = payment {
            self.record(Change::Operated, vec![payment]);
        }
        Ok(())
    }

    /// Returns the total to release in minor units, and one transaction per escrow account. Empty
    /// if this reference was already released.
    fn plan_release(
        &self,
        release: &CoverRelease,
    ) -> Result<(u64, Vec<(EscrowId, Transaction)>), OperateError> {
        let CoverRelease { account, currency, amount, keep, .. } = *release;
        let mut reference = derive_id("cover release", &release.reference);
        // With a payee, the payment's idempotency check prevents a second release.
        if release.payee.is_none() && self.operation(reference).is_some() {
            return Ok((0, Vec::new()));
        }
        let is_cover = |it: &&Hold| {
            matches!(it.terms.purpose, Purpose::Cover { .. })
                && it.terms.currency == currency
                && it.end.is_none()
        };
        let mut covers: Vec<&Hold> = self.bank.holds_of(account).filter(is_cover).collect();
        covers.sort_by_key(|it| it.terms.deadline.unwrap_or(u64::MAX));
        let covered =
            covers.iter().map(|it| it.progress.balance.minor()).fold(0, u64::saturating_add);
        let total = covered.saturating_sub(keep.minor()).min(amount.minor());
        let (mut left, mut legs) = (total, Vec::new());
        for Hold { terms, progress, .. } in covers {
            let part = Amount::new(left).unwrap_or_default().min(progress.balance);
            if !part.is_zero() {
                let pot = terms.pot();
                legs.push((
                    pot,
                    leg(
                        self.unused(reference),
                        [pot.escrow(), Account::Customer(account)],
                        part,
                        currency,
                    )?,
                ));
                (left, reference) = (left - part.minor(), derive_id("cover release", &reference));
            }
        }
        Ok((total, legs))
    }
}
