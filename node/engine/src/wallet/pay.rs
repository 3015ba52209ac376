//! Outgoing payments: validates the request, drafts and signs the entry, and offers it until the
//! payee responds.

use super::parts::{Sale, sum, total};
use super::record::{Party, Record};
use super::sign::Draft;
use super::{Balance, PayError, Purpose, SignError, Wallet, WalletEffect};
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::body::{self, Part, Plaintext};
use hundi_ledger::codec::Text;
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::limits::{HALF_PAYMENTS_MAX, HALF_SECONDS, MEMO_BYTES_MAX};
use hundi_ledger::log::DraftError;
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::replica::Replica;
use hundi_ledger::request::PaymentRequest;
use hundi_ledger::verdict::payer::{self, SpendError};

impl Wallet {
    #[allow(clippy::too_many_arguments)] // The fields of one command.
    pub(crate) fn pay(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        request: &PaymentRequest,
        amount: Option<Amount>,
        memo: Option<Text<MEMO_BYTES_MAX>>,
        category: u8,
        again: bool,
    ) -> Result<Hash, PayError> {
        let me = self.keys.author;
        if request.network != self.network {
            return Err(PayError::Network);
        }
        if request.payee == me {
            return Err(PayError::Own);
        }
        if let Some(made) = self.payment_for(request).filter(|_| !again) {
            let made = self.related_parts(made);
            let asked = total(&made);
            if amount.is_some_and(|amount| amount != asked) {
                return Err(PayError::AmountDiffers { asked });
            }
            return self.offer_all(&made.iter().map(|it| it.id).collect::<Vec<_>>());
        }
        let amount = asked_amount(request.amount, amount)?;
        if step.now().max(replica.bank_time(me.bank)) > request.expires {
            return Err(PayError::Expired);
        }
        if self.log.is_stopped() {
            return Err(SignError::Stopped.into());
        }
        if self.own_and_takings(replica, step.now()).is_some_and(|most| amount > most) {
            let Balance { barred, grants, .. } = self.balance(replica, step, step.now());
            let left = sum(grants.iter().map(|it| it.left));
            return Err(if barred { PayError::Barred } else { PayError::Limit { left } });
        }
        let parts = match payer::grant_for(replica, step, &self.log, amount, step.now()) {
            Ok(grant) if request.takes_parts() => self.use_remainder(step, replica, grant, amount),
            Ok(grant) => alloc::vec![((***grant).clone(), amount)],
            Err(error) if error == SpendError::Barred || !request.takes_parts() => {
                return Err(error.into());
            }
            Err(error) => self.split_payment(step, replica, amount, error)?,
        };
        if parts.iter().any(|(grant, _)| self.payments_left(replica, step, grant) == 0) {
            return Err(SpendError::TooManyUnsettled { unsettled: HALF_PAYMENTS_MAX.into() }.into());
        }
        parts.iter().try_for_each(|(grant, _)| check_grant_terms(grant, request, category))?;
        let memo = memo.unwrap_or_else(|| request.memo.clone());
        let first = self.log.next_sequence().unwrap_or_default();
        let sale = Sale { payer: me, request: request.request, first, whole: amount };
        let sale = (parts.len() > 1).then_some(sale);
        let mut made = Vec::new();
        for (place, (grant, part)) in (0..).zip(&parts) {
            let plaintext = body::Payment {
                payee: request.payee,
                request: request.request,
                memo: memo.clone(),
                category,
                place: None,
                group: sale.and_then(|_| Part { place, whole: amount }.written()),
            };
            let draft = Draft {
                kind: Kind::PAYMENT,
                grant,
                amount: *part,
                sum: *part,
                party: Some(Party { author: request.payee, sealing: request.payee_sealing }),
                plaintext: Some(Plaintext::Payment(plaintext)),
                purpose: Purpose::Payment { request: request.request, category },
                memo: memo.clone(),
            };
            let id = self.sign(step, draft)?;
            sale.into_iter().for_each(|sale| self.add_part(step, id, sale));
            made.push(id);
        }
        self.offer_all(&made)
    }

    /// Returns the parts of a payment that `grant` could pay alone. That would forfeit the rest of
    /// an older half until the next renewal, so a phone with long halves or an advance spends that
    /// rest first.
    fn use_remainder(
        &self,
        step: &Step<'_>,
        replica: &Replica,
        grant: &Grant,
        whole: Amount,
    ) -> Vec<(Grant, Amount)> {
        let has_advance = self.advance_view().is_binding;
        if (has_advance || grant.ordinary_seconds() > HALF_SECONDS)
            && (Part { place: 0, whole }).written().is_some()
        {
            let parts = self.parts_for(replica, step, whole, step.now());
            // An advance's halves come on top of the two that the phone had.
            let are_halves =
                (has_advance || parts.len() == 2) && parts.iter().all(|(grant, _)| grant.is_half());
            if are_halves && sum(parts.iter().map(|(_, part)| *part)) == whole {
                return parts;
            }
        }
        alloc::vec![(grant.clone(), whole)]
    }

    /// Splits a payment into several entries, after paying it as one entry failed with `error`. If
    /// that fails too, the returned error gives the largest amount that can be paid in parts.
    fn split_payment(
        &self,
        step: &Step<'_>,
        replica: &Replica,
        whole: Amount,
        error: SpendError,
    ) -> Result<Vec<(Grant, Amount)>, SpendError> {
        let parts = self.parts_for(replica, step, whole, step.now());
        let most = sum(parts.iter().map(|(_, part)| *part));
        match error {
            _ if most == whole && (Part { place: 0, whole }).written().is_some() => Ok(parts),
            SpendError::Limit { left } => Err(SpendError::Limit { left: left.max(most) }),
            SpendError::Unsettled { unsettled, cap } => {
                Err(SpendError::Unsettled { unsettled, cap: cap.max(most) })
            }
            error => Err(error),
        }
    }

    /// Queues each part of a payment for sending to the payee. Returns the first part's id, which
    /// identifies the payment.
    fn offer_all(&mut self, entries: &[Hash]) -> Result<Hash, PayError> {
        self.effects.extend(entries.iter().copied().map(WalletEffect::Offer));
        entries.first().copied().ok_or(PayError::ZeroAmount)
    }

    pub(crate) fn close(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
    ) -> Result<Hash, SignError> {
        let me = self.keys.author;
        let bank_time = replica.bank_time(me.bank);
        let author = replica.author(&me, step).ok_or(SignError::NoGrant)?;
        let mut grant = None;
        for held in author.grants().rev().filter(|held| held.serial != Serial::ENROLMENT) {
            let serial = held.serial;
            let effect = author.grant_in_effect(replica.trust(), bank_time, serial);
            match self.log.draft(Kind::CLOSE, serial, Amount::ZERO, step.now()) {
                Ok(header) if header.sequence() >= held.first_sequence && effect.is_some() => {
                    grant = effect;
                }
                Ok(_) | Err(DraftError::Closed(_)) => continue,
                Err(error) => return Err(error.into()),
            }
            break;
        }
        let grant: Grant = (***grant.ok_or(SignError::NoGrant)?).clone();
        self.sign(step, Draft::unpaid(Kind::CLOSE, &grant, Purpose::Close, None))
    }

    pub(crate) fn request_grant(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        limit: Amount,
    ) -> Result<Hash, SignError> {
        let grant = self.zero_spend_grant(step, replica, false)?;
        self.sign_grant_request(step, replica, &grant, limit)
    }

    /// Returns the newest payment that this device made for a request.
    fn payment_for(&self, request: &PaymentRequest) -> Option<&Record> {
        let of_request = |record: &&Record| {
            let payment = matches!(
                record.purpose,
                Purpose::Payment { request: id, .. } if id == request.request
            );
            payment && record.party.is_some_and(|party| party.author == request.payee)
        };
        self.own_records().find(of_request)
    }
}

/// Checks that a grant's currency and policy allow paying a request.
fn check_grant_terms(
    grant: &Grant,
    request: &PaymentRequest,
    category: u8,
) -> Result<(), PayError> {
    if grant.currency != request.currency {
        return Err(PayError::Currency { asked: request.currency, granted: grant.currency });
    }
    let Some(policy) = &grant.policy else { return Ok(()) };
    let payee = policy.payees.is_empty() || policy.payees.contains(&request.payee);
    let kind = policy.categories.is_empty() || policy.categories.contains(&category);
    if payee && kind { Ok(()) } else { Err(PayError::Policy) }
}

fn asked_amount(asked: Option<Amount>, given: Option<Amount>) -> Result<Amount, PayError> {
    let amount = match (asked, given) {
        (None, None) => return Err(PayError::AmountMissing),
        (Some(asked), Some(given)) if asked != given => {
            return Err(PayError::AmountDiffers { asked });
        }
        (Some(amount), _) | (None, Some(amount)) => amount,
    };
    if amount.is_zero() { Err(PayError::ZeroAmount) } else { Ok(amount) }
}
