//! Payment requests issued by this device, and the matching of payments to them.

use super::parts::Sale;
use super::record::OpenRequest;
use super::{PendingPayment, RequestError, Wallet};
use crate::limits::{REQUEST_KEPT_S, REQUESTS_MAX};
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::body::Plaintext;
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{Hash, RequestId, TransferId};
use hundi_ledger::limits::MEMO_BYTES_MAX;
use hundi_ledger::mail::contents::Line;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::request::{HINT_BYTES_MAX, HINTS_MAX, PaymentRequest, REQUEST_VERSION};

/// The sentinel in `OpenRequest::answered` for a withdrawn request. No entry has this id.
const WITHDRAWN: Hash = Hash([0; 32]);

/// The sentinel for a request that an online payment has paid. It counts as withdrawn, except for
/// that payment's bank receipt.
fn paid_online(payment: TransferId) -> Hash {
    let mut sentinel = WITHDRAWN;
    sentinel.0[16..].copy_from_slice(&payment.0);
    sentinel
}

fn is_withdrawn(answered: &Hash) -> bool {
    answered.0[..16] == WITHDRAWN.0[..16]
}

impl Wallet {
    /// Returns whether any single-use request awaits payment at `now` (Unix seconds).
    pub(crate) fn awaits_sale(&self, now: u32) -> bool {
        self.requests.values().any(|it| !it.standing && self.awaits_payment(&it.id, now))
    }

    #[allow(clippy::too_many_arguments)] // The fields of one command.
    pub(crate) fn request(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        currency: Option<Currency>,
        amount: Option<Amount>,
        memo: Text<MEMO_BYTES_MAX>,
        expires_s: u32,
        standing: bool,
        hints: List<Text<HINT_BYTES_MAX>, HINTS_MAX>,
    ) -> Result<PaymentRequest, RequestError> {
        // Use bank time if the local clock is behind it.
        let now = step.now().max(replica.bank_time(self.keys.author.bank));
        let granted = self.currency(replica, step).ok_or(RequestError::NotEnrolled)?;
        if currency.is_some_and(|currency| currency != granted) {
            return Err(RequestError::Currency(granted));
        }
        if amount.is_some_and(Amount::is_zero) {
            return Err(RequestError::ZeroAmount);
        }
        let expires = now.saturating_add(expires_s);
        if expires == now {
            return Err(RequestError::Expires);
        }
        self.drop_old_requests(step);
        let random = step.random_bytes();
        if self.requests.len() >= REQUESTS_MAX {
            return Err(RequestError::TooMany);
        }
        let id = RequestId(core::array::from_fn(|at| random[at]));
        let id = if standing { id.standing() } else { id }.in_parts();
        let open = OpenRequest {
            id,
            currency: granted,
            amount,
            expires,
            standing,
            memo: memo.clone(),
            answered: None,
        };
        step.put_state(open.state_key(), &open);
        self.requests.insert(id, open);
        Ok(PaymentRequest {
            version: REQUEST_VERSION,
            network: self.network,
            payee: self.keys.author,
            payee_sealing: self.keys.sealing.public(),
            request: id,
            currency: granted,
            amount,
            expires,
            memo,
            hints,
        })
    }

    /// Withdraws an unpaid request, so that later payments of it are refused even if already
    /// settled. If the request is already paid, returns that payment's id instead.
    pub(crate) fn withdraw(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        request: &RequestId,
    ) -> Option<Hash> {
        self.close_request(step, replica, request, WITHDRAWN)
    }

    fn close_request(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        request: &RequestId,
        sentinel: Hash,
    ) -> Option<Hash> {
        let held = self.requests.get_mut(request).filter(|it| it.answered != Some(WITHDRAWN))?;
        if let Some(payment) = held.answered.filter(|it| !is_withdrawn(it)) {
            return Some(payment);
        }
        held.answered = Some(sentinel);
        step.put_state(held.state_key(), held);
        self.revalidate_waiting(step, replica, None);
        // Also refuse any multi-part payment of this request that has only partly arrived, so that
        // the bank returns the parts that it has settled.
        let begun = self.sales.keys().filter(|it| it.request == *request && self.lacks_part(it));
        for sale in begun.copied().collect::<Vec<_>>() {
            self.refuse_sale(step, replica, &sale, PayeeVerdict::RefusedRequest);
        }
        None
    }

    /// Withdraws a single-use request that an online payment has paid, so that nobody pays it again.
    pub(super) fn close_if_paid(&mut self, step: &mut Step<'_>, replica: &Replica, line: &Line) {
        let paid = line.request.filter(|_| !line.is_outgoing && line.refund_of.is_none());
        let request = paid.and_then(|id| self.requests.get(&id)).filter(|it| it.answered.is_none());
        // A payer can alter a request's amount.
        if let Some(request) = request.filter(|it| !it.standing && it.amount <= Some(line.amount)) {
            self.close_request(step, replica, &request.id.clone(), paid_online(line.id));
        }
    }

    /// Returns the amount of a request that the online `payment` may pay, or zero if the payer
    /// chooses it. Returns `None` if the request is unknown, withdrawn or paid by another payment.
    pub(crate) fn requested_of(&self, request: &RequestId, payment: TransferId) -> Option<Amount> {
        let request = self.requests.get(request)?;
        let is_open = request.answered.is_none_or(|it| it == paid_online(payment));
        is_open.then(|| request.amount.unwrap_or_default())
    }

    /// Returns whether `id` and `other` are the same entry or parts of the same payment. `sale` is
    /// the multi-part payment of `id`.
    pub(super) fn is_same_payment(&self, id: &Hash, sale: Option<Sale>, other: &Hash) -> bool {
        id == other || sale.is_some() && sale.as_ref() == self.parts.get(other)
    }

    /// Returns whether to refuse a payment that the bank has already settled, because its request
    /// was cancelled or another part of it was refused. A duplicate payment of a request is not
    /// refused, since its payer was told that it succeeded. The owner can refund it.
    pub(super) fn is_unwanted(&self, arrived: &PendingPayment) -> bool {
        let Plaintext::Payment(body) = &arrived.plaintext else { return false };
        let parts = self.sale_of(arrived).map(|sale| self.parts_of(&sale)).unwrap_or_default();
        parts.iter().any(|part| part.is_refused())
            || self
                .requests
                .get(&body.request)
                .and_then(|it| it.answered.as_ref())
                .is_some_and(is_withdrawn)
    }

    /// Returns the wallet's currency, or `None` until it holds a grant.
    pub(crate) fn currency(&self, replica: &Replica, shelf: &dyn Shelf) -> Option<Currency> {
        let author = replica.author(&self.keys.author, shelf)?;
        author.grants().next().map(|grant| grant.currency)
    }

    /// Deletes long-expired requests. If the table is still full, evicts a paid request, or else
    /// the one that expired first.
    fn drop_old_requests(&mut self, step: &mut Step<'_>) {
        let now = step.now();
        let old = |request: &&OpenRequest| request.expires.saturating_add(REQUEST_KEPT_S) < now;
        let mut gone: Vec<OpenRequest> = self.requests.values().filter(old).cloned().collect();
        if gone.is_empty() && self.requests.len() >= REQUESTS_MAX {
            let over = |it: &&OpenRequest| it.answered.is_some() || it.expires < now;
            let over = self.requests.values().filter(over);
            gone.extend(over.min_by_key(|it| (it.answered.is_none(), it.expires)).cloned());
        }
        for request in gone {
            self.requests.remove(&request.id);
            step.delete_state(request.state_key());
        }
    }
}
