//! Recognises retries of keyed writes, whose object has an ID derived from the idempotency key.
//!
//! A feature says how to read and write its object, and which fields identify the request. This
//! module decides when to look for the original, and builds the `key-used` error.

use crate::account_ref;
use crate::current_customer::Customer;
use crate::error::Problem;
use futures::FutureExt;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::account::CustomerId;
use std::fmt::Display;

/// Returns the object that `read` finds, or else the one that `write` creates. Either may be the
/// work of another request, so [`compare`] it with this one.
pub async fn run<T, R, W>(read: impl Fn() -> R, write: impl FnOnce() -> W) -> Result<T, Problem>
where
    R: Future<Output = Result<Option<T>, Problem>> + Send,
    W: Future<Output = Result<T, Problem>> + Send,
{
    if let Some(original) = read().boxed().await? {
        return Ok(original);
    }
    let failure = match write().boxed().await {
        Ok(new) => return Ok(new),
        Err(failure) => failure,
    };
    original_or(failure, read).await
}

/// Returns the object that `read` finds after a write has failed, or else the `failure`. A retry
/// thus succeeds whatever has changed since, and so does a write whose outcome was unknown.
///
/// Payments call this without [`run`], so that an ordinary payment costs no look-up.
pub async fn original_or<T, R>(failure: Problem, read: impl FnOnce() -> R) -> Result<T, Problem>
where
    R: Future<Output = Result<Option<T>, Problem>> + Send,
{
    read().boxed().await?.ok_or(failure)
}

/// Fails for the first of the request's `fields` that is not the same as in the original object.
pub fn compare(kind: &str, id: impl Display, fields: &[(&str, bool)]) -> Result<(), Problem> {
    let other = fields.iter().find(|(_, is_same)| !is_same);
    other.map_or(Ok(()), |(field, _)| Err(differs(kind, id, field)))
}

/// Whether a request's account field, which defaults to the primary account, means the caller's
/// account `original`. That may have been closed since, and was then perhaps the primary one.
pub fn is_account(me: &Customer, named: Option<&str>, original: CustomerId) -> bool {
    match named {
        Some(text) => me.all_accounts().contains(&original) && account_ref::names(text, original),
        None => me.accounts.iter().take(1).chain(&me.closed).any(|(own, _)| *own == original),
    }
}

/// Fails if the original is of an account that the caller's API key may not use.
pub fn check_reach(me: &Customer, original: CustomerId) -> Result<(), Problem> {
    if me.reach.is_limited() && !me.all_accounts().contains(&original) {
        Err(bare())
    } else {
        Ok(())
    }
}

/// Returns the error for a reused key, without a word about the original.
pub fn bare() -> Problem {
    used("another request")
}

/// Returns the error for a request that differs from the original in `field`.
pub fn differs(kind: &str, id: impl Display, field: &str) -> Problem {
    used(&format!("{kind} {id}, with a different `{field}`"))
}

/// Returns the error for a key that is reused for another request. `before` describes its first use.
pub fn used(before: &str) -> Problem {
    let detail = format!("this Idempotency-Key was already used for {before}: use a new key");
    Problem::unprocessable(detail).with_code(ErrorCode::KeyUsed)
}

/// Returns the error for a client-chosen `reference` that already identifies `another` object.
pub fn reference_used(another: &str) -> Problem {
    Problem::conflict(format!("this reference belongs to {another}: choose a random one"))
        .with_code(ErrorCode::ReferenceUsed)
}
