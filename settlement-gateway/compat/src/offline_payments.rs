//! Offline payments from legacy apps, submitted later by payer or payee. Money moves only with the
//! payer's authorisation: their session or their phone's signature. A payee's report without it is
//! stored as a claim until the payer confirms it.

use crate::{
    AppAccount, CONFIRMATION_TIMEOUT, add_offline_spending, check_credited, check_not_halted,
    defer, derive_id, import, is_retryable, load_owner, lock_account, not_yours, pay, reference,
    uncapped_score,
};
use blake3::Hash;
use ed25519_dalek::{Signature, VerifyingKey};
use hundi_api::customer::{Payment, PaymentReviewState};
use hundi_gateway_payments::accounts::manage;
use hundi_gateway_payments::payments::kyc_limits;
use hundi_gateway_service::current_customer::{CurrentCustomer, Customer, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::review_holds::is_review;
use hundi_gateway_service::posting::transfer::insufficient_funds;
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::compat::{
    self, CLAIMS, Claim, ExpiringAmount, OFFLINE_PAYMENTS, OfflinePaymentRecord,
};
use hundi_gateway_storage::db::logins;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_journal::account::CustomerId;
use hundi_risk::life::YEAR;
use hundi_service::money::show;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum number of signing keys per customer. The oldest are dropped.
const KEYS_MAX: usize = 8;
/// Maximum number of payments stored per payee that the payer has not yet confirmed.
const CLAIMS_MAX: usize = 2_000;

/// An offline payment as reported by a legacy app.
#[derive(Debug)]
pub struct ReportedPayment {
    pub payer: CustomerId,
    pub payee: CustomerId,
    pub minor: u64,
    /// Idempotency key, scoped to the payer.
    pub key: String,
    /// Distinguishes payments with the same payer, payee and amount. Reports that also agree on
    /// this value are one payment, even under different idempotency keys.
    pub mark: String,
    /// The message that the payer's phone signed, and its signature.
    pub signed: Option<(String, Signature)>,
}

/// Derives the hash under which a phone's signing key is stored among the login sessions, so that
/// revoking all sessions, as for a lost phone, revokes the key too. The entry cannot be used to log
/// in.
fn key_session_hash(account: &CustomerId, key: &[u8; 32]) -> Hash {
    Hash::from_bytes(blake3::derive_key(
        "hundi 2026 key of an app",
        &[&account.0[..], key].concat(),
    ))
}

/// Registers a phone's Ed25519 public key for one year, and returns its expiry time.
pub async fn add_key(app: &Service, me: &Customer, key: [u8; 32]) -> Result<u64, Problem> {
    if VerifyingKey::from_bytes(&key).ok().is_none_or(|it| it.is_weak()) {
        return Err(Problem::input("invalid Ed25519 public key"));
    }
    app.cache.check_update_rate(&me.key)?;
    let (account, who, ends) = (me.account(None)?.0, me.key.clone(), app.clock.now() + YEAR);
    app.with_db_at(move |db, now| {
        logins::log_out(db, key_session_hash(&account, &key))?;
        logins::log_in(db, &who, key_session_hash(&account, &key), (now, ends))?;
        compat::update_profile(db, &account, |it| {
            it.keys.retain(|it| *it != key);
            it.keys.push(key);
            it.keys.drain(..it.keys.len().saturating_sub(KEYS_MAX));
        })
    })
    .await?;
    Ok(ends)
}

/// Verifies a signature against the payer's keys. Returns `None` if none matches, otherwise whether
/// the matching key is still valid.
async fn verify_signature(
    app: &Service,
    payer: CustomerId,
    (text, signature): (String, Signature),
) -> Result<Option<bool>, Problem> {
    app.with_db_at(move |db, now| {
        let signs = |key: &[u8; 32]| {
            VerifyingKey::from_bytes(key)
                .is_ok_and(|it| it.verify_strict(text.as_bytes(), &signature).is_ok())
        };
        let key = compat::profile(db, &payer)?.keys.into_iter().find(signs);
        key.map(|it| Ok(logins::find_session(db, key_session_hash(&payer, &it), now)?.is_some()))
            .transpose()
    })
    .await
}

/// The amount settled so far for each payer in one upload of offline payments. The payer's offline
/// spending limit applies to this total.
pub type Batch = BTreeMap<CustomerId, u64>;

/// Settles an offline payment. Returns `false` if it was already settled.
pub async fn settle(
    app: &Arc<Service>,
    me: &CurrentCustomer,
    payment: &ReportedPayment,
    batch: &mut Batch,
) -> Result<bool, Problem> {
    let ReportedPayment { payer: from, payee, minor, .. } = *payment;
    check_not_halted(app).await?;
    let is_own = me.owns(&from);
    let payer = if is_own { Some(Arc::clone(me)) } else { load_owner(app, from).await? };
    let payer = payer.ok_or_else(|| {
        Problem::not_found("the payer's account was not found").with_code(ErrorCode::NoPayer)
    })?;
    let is_authorised = match payment.signed.clone() {
        Some(signed) => {
            verify_signature(app, from, signed).await?.is_some_and(|counts| counts || is_own)
        }
        None => is_own,
    };
    if !is_authorised && !me.owns(&payee) {
        let unsigned = Problem::forbidden("this payment was not signed by any of your phones");
        return Err(if is_own { unsigned } else { not_yours() });
    }
    if let Some(used) = import::used_nonce(app, from, &payment.key).await? {
        let is_same = used.minor == minor && used.payee.map_or(is_own, |it| it == payee.0);
        return is_same.then_some(false).ok_or_else(nonce_used);
    }
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 promise of an app");
    hasher.update(&from.0).update(&payee.0).update(&minor.to_le_bytes());
    let id = *hasher.update(payment.mark.as_bytes()).finalize().as_bytes();
    let _guard = lock_account(app, from).await;
    let own = reference(&payer, &payment.key)?;
    // If one payment arrives under two idempotency keys, even at different gateways, the first one
    // stored wins.
    let stored = app.with_db_at(move |db, now| match OFFLINE_PAYMENTS.get(db, &id)? {
        None if is_authorised => OFFLINE_PAYMENTS
            .add(
                db,
                &id,
                Some(from.0),
                OfflinePaymentRecord {
                    reference: own,
                    refused: None,
                    paid_by: None,
                    submitted: Some(now),
                },
            )
            .map(Some),
        stored => Ok(stored),
    });
    let stored = stored.await?;
    let (reference, posted) =
        find_attempt(app, stored.as_ref().map_or(own, |it| it.reference)).await?;
    let done = match (posted, stored) {
        (Some(paid), stored) => {
            // A payment with this idempotency key (the app's nonce) is already posted. Succeed only
            // if it is the same payment, so that the payee cannot mistake an old one for new money.
            let is_same =
                paid.to == payee.to_string() && paid.amount_minor == minor && stored.is_some();
            if is_same { check_credited(&paid).map(|()| false) } else { Err(nonce_used()) }
        }
        // A payment that was rejected once stays rejected: the payee may since have collected the
        // money another way, and would be paid twice.
        (None, Some(OfflinePaymentRecord { refused: Some(why), .. }))
            if why == "funds" && is_own =>
        {
            Err(insufficient_funds())
        }
        (None, Some(OfflinePaymentRecord { refused: Some(_), .. })) => {
            Err(Problem::conflict("this payment was rejected when the payer submitted it"))
        }
        (None, Some(stored)) if is_authorised => {
            let total = batch.entry(from).or_default();
            let deadline = stored.submitted.map_or(u64::MAX, |at| at + CONFIRMATION_TIMEOUT);
            let is_repeat = reference != stored.reference;
            let paid = if is_repeat && app.clock.now() >= deadline {
                Err(Problem::conflict("the bank did not review this payment within 30 days")
                    .with_code(ErrorCode::Overdue))
            } else {
                pay_within_limit(app, &payer, payment, reference, total).await
            };
            match paid {
                Ok(paid) => {
                    let is_first = record_outcome(app, id, stored, None).await?;
                    if is_first && !is_repeat {
                        add_offline_spending(app, from, minor).await?;
                    }
                    check_credited(&paid).map(|()| is_first)
                }
                Err(refused) if refused.is_server_error() => Err(refused),
                Err(refused) if is_retryable(&refused) && app.clock.now() < deadline => {
                    Err(refused)
                }
                Err(refused) => {
                    let refused = if is_retryable(&refused) {
                        refused.with_code(ErrorCode::Overdue)
                    } else {
                        refused
                    };
                    record_outcome(app, id, stored, Some(refused.to_dto().code.unwrap_or_default()))
                        .await
                        .and(Err(refused))
                }
            }
        }
        (None, _) => return Err(record_claim(app, payee, id, minor).await?),
    };
    if !done.as_ref().is_err_and(|it| is_retryable(it) || it.has_code(ErrorCode::Held)) {
        app.with_db(move |db| CLAIMS.get(db, &id)?.map_or(Ok(()), |_| CLAIMS.forget(db, &id)))
            .await?;
    }
    done
}

fn nonce_used() -> Problem {
    Problem::conflict("this nonce was already used for another payment")
        .with_code(ErrorCode::KeyUsed)
}

/// Returns the idempotency reference to use for a payment, and the payment if it is already posted.
/// If an earlier attempt expired in fraud review and was refunded, derives a new reference so that
/// it can be made again.
async fn find_attempt(
    app: &Service,
    mut reference: [u8; 16],
) -> Result<([u8; 16], Option<Payment>), Problem> {
    while lookup::find_posted(app, reference).await?.is_some() {
        let paid = lookup::read(app, PaymentId(reference)).await?;
        if paid.review.as_ref().is_none_or(|it| it.state != PaymentReviewState::Expired) {
            return Ok((reference, Some(paid)));
        }
        reference = derive_id("hundi 2026 repeated payment of an app", &reference);
    }
    Ok((reference, None))
}

/// Returns the amount that may still reach the account: funds held for review, offline funds on a
/// phone with hundi's own wallet, and payments that their payers have not yet confirmed.
async fn funds_expected(app: &Service, account: CustomerId) -> Result<u64, Problem> {
    let Some(row) = find_open_account(app, account).await? else { return Ok(0) };
    let read = app.bank.ask(move |bank| {
        let held = bank.holds_of(account).filter(|it| is_review(it) && it.terms.owner == account);
        let held = held.filter_map(|it| it.terms.total()).map(|it| it.minor());
        held.sum::<u64>() + manage::render(bank, &account, &row).reserved_minor
    });
    let claimed = app.with_db_at(move |db, now| {
        let open = CLAIMS.about(db, &account.0)?.into_iter().filter(|it| now < it.sum.until);
        Ok(open.fold(0_u64, |sum, it| sum.saturating_add(it.sum.minor)))
    });
    Ok(read.await?.saturating_add(claimed.await?))
}

/// Records that an offline payment was settled or rejected. Returns whether this call was the first
/// to record an outcome.
async fn record_outcome(
    app: &Service,
    id: [u8; 32],
    stored: OfflinePaymentRecord,
    refused: Option<String>,
) -> Result<bool, Problem> {
    let new = OfflinePaymentRecord {
        paid_by: refused.is_none().then(random).transpose()?,
        refused,
        ..stored
    };
    app.with_db(move |db| Ok(OFFLINE_PAYMENTS.swap(db, &id, &stored, &new)? == Some(new))).await
}

async fn pay_within_limit(
    app: &Arc<Service>,
    payer: &CurrentCustomer,
    payment: &ReportedPayment,
    reference: [u8; 16],
    batch_total: &mut u64,
) -> Result<Payment, Problem> {
    let ReportedPayment { payer: from, payee, minor, .. } = *payment;
    kyc_limits::check_can_pay(app, payer, from).await?;
    let app_account = AppAccount::load_account(app, payer, from).await?;
    if minor > app_account.balance() {
        let may_arrive = minor - app_account.balance() <= funds_expected(app, from).await?;
        return Err(insufficient_funds().with_code(if may_arrive {
            ErrorCode::NotYet
        } else {
            ErrorCode::Funds
        }));
    }
    let advertised_limit = app_account.profile.advertised_limit(app.clock.now());
    if *batch_total + minor > advertised_limit {
        let limit = uncapped_score(app, payer).await?.allowed_minor.max(advertised_limit);
        let above = format!("more than the offline limit of {}", show(limit, app_account.currency));
        if minor > limit {
            return Err(
                Problem::forbidden(format!("the amount is {above}")).with_code(ErrorCode::Limit)
            );
        }
        if *batch_total + minor > limit {
            return Err(Problem::conflict(format!(
                "these payments total {above}: submit this one again"
            ))
            .with_code(ErrorCode::NotYet));
        }
    }
    // If the available balance is too low, take the rest from the funds reserved for the payer's
    // offline tokens: both ways of paying offline draw on the same spending limit.
    let lacking = minor.saturating_sub(app_account.cover.free);
    app_account
        .cover
        .release(
            app,
            hundi_gateway_service::random()?,
            (lacking, app_account.cover.reserved().saturating_sub(lacking)),
            None,
        )
        .await?;
    // Treat the phone as honest if the amount is within a limit that the bank advertised to it.
    let is_honest = minor <= advertised_limit.max(app_account.payment_max);
    let paid = pay(app, payer, reference, (from, payee), minor).await;
    let paid = paid.map_err(|refused| if is_honest { defer(refused) } else { refused })?;
    *batch_total += minor;
    Ok(paid)
}

/// Records a payment that only the payee has reported, pending the payer's confirmation. Returns
/// the error to send to the payee.
async fn record_claim(
    app: &Service,
    payee: CustomerId,
    id: [u8; 32],
    minor: u64,
) -> Result<Problem, Problem> {
    let new =
        Claim { id, sum: ExpiringAmount { minor, until: app.clock.now() + CONFIRMATION_TIMEOUT } };
    let until = app.with_db_at(move |db, now| match CLAIMS.get(db, &id)? {
        None if CLAIMS.ids(db, &payee.0)?.len() >= CLAIMS_MAX => {
            let over = CLAIMS.about(db, &payee.0)?.into_iter().filter(|it| it.sum.until <= now);
            db.change(&over.map(|it| CLAIMS.forgetting(&it.id)).collect::<Vec<_>>())
                .map(|_| u64::MAX)
        }
        None => Ok(CLAIMS.add(db, &id, Some(payee.0), new)?.sum.until),
        Some(stored) if stored.sum.until <= now => CLAIMS.forget(db, &id).map(|()| 0),
        Some(stored) => Ok(stored.sum.until),
    });
    Ok(if app.clock.now() < until.await? {
        Problem::conflict("waiting for the payer's phone to come online")
            .with_code(ErrorCode::NotYet)
    } else {
        Problem::conflict("the payer did not confirm this payment within 30 days: contact them")
    })
}
