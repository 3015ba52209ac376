//! Finds what an idempotency key has booked under a reference other than its own.
//!
//! A single-use code or alias gives its payment its reference. Before journal format 14, references
//! also depended on the request's body, or on the accounts of its API key.

use super::{holds, lookup, versioned};
use crate::Service;
use crate::current_customer::Customer;
use crate::error::Problem;
use crate::idempotency::IdempotencyScope;
use crate::idempotency::replay::KeyedRequest;
use crate::safety::projection;
use crate::safety::recovery_records::Fact;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_storage::db::aliases::PAYMENT_KEYS;
use hundi_gateway_storage::db::{change_requests, external, orders, payments};
use hundi_gateway_types::base::house::savings_reference;
use hundi_gateway_types::base::id::OperationId;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::event::Change;
use hundi_journal::hold::EscrowId;
use hundi_journal::input::Input;

/// The ID of the journal record by which a single-use code or alias uses up a payment's key.
pub(crate) fn claim_id(key: [u8; 16]) -> [u8; 16] {
    let hash = blake3::derive_key("hundi 2027 used payment key", &key);
    std::array::from_fn(|at| hash[at])
}

/// Uses up a payment's `key`, unless it is paid or claimed already. No gateway can pay it afterwards.
pub async fn claim(app: &Service, key: OperationId, by: [u8; 16]) -> Result<(), AskBankError> {
    let is_unpaid = move |bank: &Bank| bank.past().operation(&bank.network().id(), key.0).is_none();
    let id = claim_id(key.0);
    let note = Input::Note(Fact::Claimed { by }.encode(id, app.clock.micros()));
    versioned::is_committed(app.bank.handle_if(id, is_unpaid, vec![note]).await).map(drop)
}

/// Returns what has used up `key`: the reference of a single-use code's or alias's payment, or the
/// mark of a [`claim`].
pub async fn claimed_by(app: &Service, key: OperationId) -> Result<Option<[u8; 16]>, Problem> {
    let found = app.bank.ask(move |bank| bank.past().record(&bank.network().id(), claim_id(key.0)));
    let Some(Change::Noted { fact }) = found.await?.map(|it| it.change) else {
        // Before journal format 14, only the database knew.
        return app.with_db(move |db| PAYMENT_KEYS.get(db, &key.0)).await;
    };
    Ok(if let Some(Fact::Claimed { by }) = Fact::decode(&fact) { Some(by) } else { None })
}

/// Returns the first of the `earlier` references under which something is booked, or else `current`.
pub async fn earlier_or(
    app: &Service,
    current: [u8; 16],
    earlier: impl IntoIterator<Item = [u8; 16], IntoIter: Send>,
) -> Result<[u8; 16], Problem> {
    for old in earlier {
        let is_stored = projection::with_db(app, move |db| {
            Ok(change_requests::exists(db, &old)?
                || db.account(&CustomerId(old))?.is_some()
                || payments::is_refund_key(db, &old)?
                || orders::KEYS.get(db, &old)?.is_some()
                || external::PAYMENTS.get(db, &old)?.is_some()
                || external::PAYMENTS.get(db, &savings_reference(&old))?.is_some())
        });
        if is_stored.await?
            || lookup::find_posted(app, old).await?.is_some()
            || !holds::history(app, EscrowId::new(&old, 0)).await?.is_empty()
        {
            return Ok(old);
        }
    }
    Ok(current)
}

/// The reference that a request had, if its API key is limited to accounts.
pub fn of_limited_key(
    kind: IdempotencyScope,
    key: Option<&[u8]>,
    who: &Customer,
) -> Option<[u8; 16]> {
    kind.hash(who.reach.earlier_scope.as_deref()?, key).ok()
}

/// Like [`of_limited_key`], for a request that creates an object.
pub fn of_creation(path: &str, key: &[u8], who: &Customer) -> Option<[u8; 16]> {
    Some(KeyedRequest::new(who.reach.earlier_scope.as_deref()?, path, key, &[]).ok()?.id)
}
