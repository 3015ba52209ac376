//! Payments that an app has promised offline, and that payer or payee brings later. Only the payer's word moves money: its login,
//! or the signature of its phone.

use super::{Purse, WAIT, arrived, count, may_pass, owner, pay, reference, score, turn};
use crate::clock::now;
use crate::problem::Problem;
use crate::register::apps::{self, CLAIMS, Claim, Dated, PROMISES, Promised};
use crate::register::logins;
use crate::service::customer::{Customer, Me};
use crate::service::money::no_funds;
use crate::service::{Service, transfers};
use blake3::Hash;
use ed25519_dalek::{Signature, VerifyingKey};
use hundi_journal::account::CustomerId;
use hundi_node::money::show;
use hundi_risk::life::YEAR;
use std::sync::Arc;

/// The newest keys of a customer count.
const KEYS_MAX: usize = 8;
/// Claims that are kept of one payee.
const CLAIMS_MAX: usize = 2_000;

/// What a phone says was paid.
#[derive(Debug)]
pub(crate) struct Promise {
    pub(crate) payer: CustomerId,
    pub(crate) payee: CustomerId,
    pub(crate) minor: u64,
    /// The payer pays once by it.
    pub(crate) key: String,
    /// What else tells it from other payments of the same sum: under another key it is still the same one.
    pub(crate) mark: String,
    /// What the payer's phone has signed, and how.
    pub(crate) signed: Option<(String, Signature)>,
}

/// A key is kept as a login that no token leads to: whatever ends all logins, as for a lost phone, ends it.
fn as_login(account: &CustomerId, key: &[u8; 32]) -> Hash {
    Hash::from_bytes(blake3::derive_key(
        "hundi 2026 key of an app",
        &[&account.0[..], key].concat(),
    ))
}

/// Has the signatures of a phone count, for a year.
pub(crate) async fn add_key(app: &Service, me: &Customer, key: [u8; 32]) -> Result<u64, Problem> {
    if VerifyingKey::from_bytes(&key).ok().is_none_or(|it| it.is_weak()) {
        return Err(Problem::input("this is no public key of Ed25519"));
    }
    app.counter.labels(&me.key)?;
    let (account, who, ends) = (me.account(None)?.0, me.key.clone(), now() + YEAR);
    app.registered(move |register| {
        logins::log_out(register, as_login(&account, &key))?;
        logins::log_in(register, &who, as_login(&account, &key), (now(), ends))?;
        apps::change(register, &account, |it| {
            it.keys.retain(|it| *it != key);
            it.keys.push(key);
            it.keys.drain(..it.keys.len().saturating_sub(KEYS_MAX));
        })
    })
    .await?;
    Ok(ends)
}

async fn is_signed(
    app: &Service,
    payer: CustomerId,
    (text, signature): (String, Signature),
) -> Result<bool, Problem> {
    app.registered(move |register| {
        let signs = |key: &[u8; 32]| {
            VerifyingKey::from_bytes(key)
                .is_ok_and(|it| it.verify_strict(text.as_bytes(), &signature).is_ok())
        };
        let Some(key) = apps::profile(register, &payer)?.keys.into_iter().find(signs) else {
            return Ok(false);
        };
        Ok(logins::logged_in(register, as_login(&payer, &key), now())?.is_some())
    })
    .await
}

/// Pays a promise. Returns whether that is new.
pub(crate) async fn settle(
    app: &Arc<Service>,
    me: &Me,
    promise: &Promise,
) -> Result<bool, Problem> {
    let Promise { payer: from, payee, minor, .. } = *promise;
    let payer = if me.has(&from) { Some(Arc::clone(me)) } else { owner(app, from).await? };
    let payer = payer.ok_or_else(|| {
        Problem::not_found("nobody here has the payer's account").because("no-payer")
    })?;
    let is_agreed = match promise.signed.clone() {
        Some(signed) => is_signed(app, from, signed).await?,
        None => me.has(&from),
    };
    if !is_agreed && !me.has(&payee) {
        let detail = if me.has(&from) {
            "no phone of yours has signed this"
        } else {
            "only its payer or its payee hands a payment in"
        };
        return Err(Problem::forbidden(detail).because("not-yours"));
    }
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 promise of an app");
    let id = *hasher
        .update(&from.0)
        .update(&payee.0)
        .update(&minor.to_le_bytes())
        .update(promise.mark.as_bytes())
        .finalize()
        .as_bytes();
    let _turn = turn(app, from).await;
    let kept = app.registered(move |register| PROMISES.get(register, &id)).await?;
    let own = reference(&payer, &promise.key)?;
    let reference = kept.as_ref().filter(|it| it.refused.is_none()).map_or(own, |it| it.reference);
    let done = if transfers::made(app, reference).await?.is_some() {
        let paid = transfers::read(app, reference).await?;
        let other = || {
            Problem::conflict("another payment was made under the same nonce").because("key-used")
        };
        (paid.to == payee.to_string() && paid.amount_minor == minor)
            .then_some(&paid)
            .ok_or_else(other)
            .and_then(arrived)
            .map(|()| false)
    } else if is_agreed {
        pay_now(app, &payer, promise, (id, reference), kept).await.map(|()| true)
    } else if let Some(refused) = kept.and_then(|it| it.refused) {
        Err(Problem::conflict(refused))
    } else {
        return Err(claim(app, payee, id, minor).await?);
    };
    if !done.as_ref().is_err_and(|it| may_pass(it) || it.is_because("held")) {
        app.registered(move |register| {
            CLAIMS.get(register, &id)?.map_or(Ok(()), |_| CLAIMS.forget(register, &id))
        })
        .await?;
    }
    done
}

/// Pays, and keeps for its payee what has become of that.
async fn pay_now(
    app: &Arc<Service>,
    payer: &Me,
    promise: &Promise,
    (id, reference): ([u8; 32], [u8; 16]),
    kept: Option<Promised>,
) -> Result<(), Problem> {
    let Promise { payer: from, payee, minor, .. } = *promise;
    let keep = async |refused: Option<String>| {
        let new = Promised { reference, refused };
        app.registered(move |register| {
            register
                .change(&[PROMISES.forgetting(&id), PROMISES.adding(&id, Some(from.0), &new)?])
                .map(drop)
        })
        .await
    };
    let paid = async {
        let purse =
            Purse::at(app, from, payer.account(Some(&from.to_string()))?.1.currency).await?;
        if minor > purse.balance() {
            return Err(no_funds());
        }
        if minor > purse.profile.told.at(now()) {
            let limit = score(app, payer).await?.allowed_minor;
            if minor > limit {
                let detail = format!(
                    "this is more than the offline limit of {}",
                    show(limit, purse.currency)
                );
                return Err(Problem::forbidden(detail).because("limit"));
            }
        }
        if kept.as_ref().is_none_or(|it| it.refused.is_some()) {
            keep(None).await?;
        }
        // Tokens and promises have one limit, and the money that is set aside is for both.
        purse.cover.release(app, minor.saturating_sub(purse.cover.free)).await?;
        pay(app, payer, reference, (from, payee), minor).await
    };
    match paid.await {
        Ok(paid) => count(app, from, minor).await.and(arrived(&paid)),
        Err(refused) if may_pass(&refused) => Err(refused),
        Err(refused) => keep(Some("the bank has refused this payment to its payer".to_owned()))
            .await
            .and(Err(refused)),
    }
}

/// Notes that a payee waits for the payer's word. Returns what the payee is told.
async fn claim(
    app: &Service,
    payee: CustomerId,
    id: [u8; 32],
    minor: u64,
) -> Result<Problem, Problem> {
    let new = Claim { id, sum: Dated { minor, until: now() + WAIT } };
    let until = app.registered(move |register| match CLAIMS.get(register, &id)? {
        None if CLAIMS.ids(register, &payee.0)?.len() >= CLAIMS_MAX => Ok(u64::MAX),
        None => Ok(CLAIMS.add(register, &id, Some(payee.0), new)?.sum.until),
        Some(kept) if kept.sum.until <= now() => CLAIMS.forget(register, &id).map(|()| 0),
        Some(kept) => Ok(kept.sum.until),
    });
    Ok(if now() < until.await? {
        Problem::conflict("this is paid when the payer's phone comes online").because("not-yet")
    } else {
        Problem::conflict("the payer's phone has not confirmed this in 30 days: ask the payer")
    })
}
