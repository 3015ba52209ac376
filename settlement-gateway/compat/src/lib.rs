//! Compatibility API services: balances, offline limits and online payments for legacy apps
//! (docs/reference/compat.md).
//!
//! These apps do not use hundi's offline protocol. They log in, pay from the account, and upload
//! their offline payments later. Some pay with tokens: bank-signed vouchers backed by escrowed
//! funds (the cover).

#![allow(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod auth;
pub mod client;
pub mod dto;
pub mod import;
pub mod legacy_sessions;
pub mod native;
pub mod offline_payments;
pub mod profile;
pub mod summary;
pub mod switch;
pub mod tokens;
pub mod vendor;

use hundi_api::customer::{Payment, PaymentReviewState};
use hundi_gateway_commerce::vouchers::cover::Cover;
use hundi_gateway_commerce::vouchers::token_terms::{
    CONFIRMATION_TIMEOUT, GRACE, OFFLINE_LIFETIME, unredeemed_tokens,
};
use hundi_gateway_payments::payments::kyc_limits;
use hundi_gateway_payments::risk;
use hundi_gateway_service::auth::customer_login::load_customer;
use hundi_gateway_service::current_customer::{CurrentCustomer, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::{IdempotencyScope, keyed};
use hundi_gateway_service::posting::transfer::insufficient_funds;
use hundi_gateway_service::posting::{kill_switches, lookup};
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::compat::{self, ExpiringAmount, Profile, TOKENS, Token};
use hundi_gateway_storage::db::holders;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::kill_switches::PaymentFeature;
use hundi_gateway_types::dto::risk::Risk;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_risk::DAY;
use serde_json::json;
use std::sync::Arc;
use tokio::sync::MutexGuard;

/// A snapshot of a legacy app user's balance, tokens and limits. Apps use the customer's first
/// account.
#[derive(Debug)]
pub struct AppAccount {
    /// Time of the snapshot, in Unix seconds.
    now: u64,
    pub account: CustomerId,
    pub currency: Currency,
    profile: Profile,
    cover: Cover,
    tokens: Vec<Token>,
    /// Cap on the offline limit regardless of risk score: the largest single payment the customer
    /// may make, in minor units.
    payment_max: u64,
}

impl AppAccount {
    pub async fn load(app: &Service, me: &Customer) -> Result<Self, Problem> {
        Self::load_account(app, me, me.account(None)?.0).await
    }

    async fn load_account(
        app: &Service,
        me: &Customer,
        account: CustomerId,
    ) -> Result<Self, Problem> {
        let currency = me.account(Some(&account.to_string()))?.1.currency;
        let most = match check_offline_eligible(app, me, account).await {
            Err(error) if error.is_server_error() => return Err(error),
            Err(_) => 0,
            // A minor gets no offline limit: legacy apps cannot enforce the guardian's spending
            // policy offline.
            Ok(()) if me.restrictions.guardianship.is_some() => 0,
            Ok(()) => me
                .payment_max_minor(app, currency)
                .into_iter()
                .chain(kyc_limits::guardian_payment_max(me, currency))
                .fold(u64::MAX, u64::min),
        };
        let read = app
            .with_db(move |db| Ok((compat::profile(db, &account)?, TOKENS.about(db, &account.0)?)));
        let (profile, tokens) = read.await?;
        Ok(Self {
            account,
            currency,
            profile,
            tokens,
            payment_max: most,
            now: app.clock.now(),
            cover: Cover::load(app, account, currency).await?,
        })
    }

    /// Returns the offline tokens that the payer has reported as spent but no payee has redeemed,
    /// each with the reported amount in minor units.
    pub fn unredeemed(&self) -> impl Iterator<Item = (&Token, u64)> {
        unredeemed_tokens(&self.tokens, self.cover.now)
    }

    /// Returns the total owed to payees for tokens reported as spent but not yet redeemed.
    pub fn owed(&self) -> u64 {
        self.unredeemed().map(|(_, minor)| minor).sum()
    }

    /// Returns the amount reserved for tokens that is not yet owed to a payee.
    pub(crate) fn spare(&self) -> u64 {
        self.cover.reserved().saturating_sub(self.owed())
    }

    /// Returns the customer's own funds in minor units: the available balance plus the reserve for
    /// offline tokens, less what is owed to payees for spent tokens.
    pub fn balance(&self) -> u64 {
        (self.cover.free + self.cover.reserved()).saturating_sub(self.owed())
    }

    /// Returns the amount paid offline since tokens were last issued. The total resets after a day.
    pub fn used(&self) -> u64 {
        self.profile.used.at(self.now)
    }

    /// Returns the offline limit: the amount the risk score allows, capped by the per-payment
    /// maximum and the balance.
    pub fn limit(&self, risk: &Risk) -> u64 {
        risk.allowed_minor.min(self.payment_max).min(self.balance())
    }
}

/// Fails if the customer is currently not eligible for an offline limit.
async fn check_offline_eligible(
    app: &Service,
    me: &Customer,
    account: CustomerId,
) -> Result<(), Problem> {
    kyc_limits::check_can_pay(app, me, account).await?;
    kill_switches::check(app, account, PaymentFeature::Offline).await
}

/// Returns the currency of the customer's first account, which legacy apps use for all amounts.
pub fn currency(me: &Customer) -> Result<Currency, Problem> {
    Ok(me.account(None)?.1.currency)
}

/// Returns the customer's risk score and its reasons. The amount that it allows is within both
/// offline maximums, because a legacy app can spend its whole limit in one payment.
pub async fn score(app: &Service, me: &Customer) -> Result<Risk, Problem> {
    let (mut risk, currency) = (uncapped_score(app, me).await?, currency(me)?);
    let most = app.state.limits.of(currency).instrument_max(currency);
    risk.allowed_minor = risk.allowed_minor.min(most.minor());
    Ok(risk)
}

/// Like [`score`], without the offline maximums. They limit what the bank issues, never what it
/// pays: a payee may have accepted a payment before they were lowered.
async fn uncapped_score(app: &Service, me: &Customer) -> Result<Risk, Problem> {
    let (account, row) = me.account(None)?;
    risk::render(app, *account, row.clone()).await
}

/// Loads the account and its risk score for a response that states the offline limit. The limit is
/// stored, so that payments within it are honoured even if the score drops later.
pub async fn advertise(app: &Service, me: &Customer) -> Result<(AppAccount, Risk), Problem> {
    let (app_account, risk) = (AppAccount::load(app, me).await?, score(app, me).await?);
    let (account, now) = (app_account.account, app_account.now);
    let limit = ExpiringAmount {
        minor: risk.allowed_minor.min(app_account.payment_max),
        until: now + OFFLINE_LIFETIME + GRACE,
    };
    if !app_account.profile.covers(limit) {
        // Apps poll this often, so store the limit with an extra day of validity. An unchanged
        // limit then needs only one database write a day.
        let limit = ExpiringAmount { until: limit.until + DAY, ..limit };
        app.with_db(move |db| compat::update_profile(db, &account, |it| it.advertise(limit, now)))
            .await?;
    }
    Ok((app_account, risk))
}

/// Makes an online payment, at most once per idempotency key. The app shows one balance, so the
/// payment may use the part of the token reserve that is not owed to a payee.
pub async fn pay_online(
    app: &Arc<Service>,
    me: &CurrentCustomer,
    key: &str,
    to: CustomerId,
    minor: u64,
) -> Result<Payment, Problem> {
    let (account, reference) = (me.account(None)?.0, reference(me, key)?);
    if import::used_nonce(app, account, key).await?.is_some() {
        return Err(keyed::used("a payment at the old server"));
    }
    let _guard = lock_account(app, account).await;
    let app_account = AppAccount::load(app, me).await?;
    let (balance, cover) = (app_account.balance(), &app_account.cover);
    // Part of the account balance may be owed to merchants for spent tokens, and must not be spent
    // again.
    if (balance + 1..=cover.free).contains(&minor)
        && lookup::find_posted(app, reference).await?.is_none()
    {
        return Err(insufficient_funds());
    }
    // Forbid holding this payment for risk review: the legacy app shows a receipt for any
    // successful response, even if the payee has not been paid.
    let pay = || pay_with(app, me, reference, (account, to), minor, false);
    match pay().await {
        Err(refused) if minor > balance && refused.has_code(ErrorCode::Tier) => {
            Err(insufficient_funds())
        }
        // Use the funds reserved for offline tokens only if insufficient balance is the sole reason
        // for the rejection.
        Err(refused) if minor <= balance && refused.has_code(ErrorCode::Funds) => {
            let lacking = minor.saturating_sub(cover.free);
            cover.release(app, random()?, (lacking, app_account.owed()), None).await?;
            pay().await
        }
        paid => paid,
    }
}

fn derive_id(context: &str, material: &[u8]) -> [u8; 16] {
    let hash = blake3::derive_key(context, material);
    std::array::from_fn(|at| hash[at])
}

/// Fails with a temporary error while the ledger is halted, as after restoring an old backup, when
/// a valid token or account may be missing.
async fn check_not_halted(app: &Service) -> Result<(), Problem> {
    if app.bank.ask(|bank| bank.fault().is_some()).await? {
        let detail = "payments are temporarily unavailable: try again later";
        return Err(Problem::conflict(detail).with_code(ErrorCode::Stopped));
    }
    Ok(())
}

/// Derives a payment's ledger ID from an idempotency key. Online and offline payments use the same
/// derivation, so a payment submitted both ways is posted once.
fn reference(payer: &Customer, key: &str) -> Result<[u8; 16], Problem> {
    IdempotencyScope::Payment
        .derive_id(Some(blake3::hash(key.as_bytes()).to_hex().as_bytes()), payer)
        .map(|it| it.0)
}

/// Pays through the customer API's payment command, with all its checks. A risk rule may hold the
/// payment for review.
async fn pay(
    app: &Arc<Service>,
    payer: &CurrentCustomer,
    reference: [u8; 16],
    (from, to): (CustomerId, CustomerId),
    minor: u64,
) -> Result<Payment, Problem> {
    pay_with(app, payer, reference, (from, to), minor, true).await
}

async fn pay_with(
    app: &Arc<Service>,
    payer: &CurrentCustomer,
    reference: [u8; 16],
    (from, to): (CustomerId, CustomerId),
    minor: u64,
    may_wait: bool,
) -> Result<Payment, Problem> {
    let body = json!({ "from": from.to_string(), "to": to.to_string(), "amount_minor": minor, "may_wait": may_wait });
    native::post(native::call(app, payer, Some(reference)), "/v1/payments", body).await
}

/// Fails if the payment is still held for review, or was returned to the payer instead of being
/// released.
pub fn check_credited(paid: &Payment) -> Result<(), Problem> {
    match &paid.review {
        Some(review) if review.state == PaymentReviewState::Held => Err(Problem::conflict(
            format!("this payment is held for review ({})", review.reasons.join("; ")),
        )
        .with_code(ErrorCode::Held)),
        Some(review) if review.state != PaymentReviewState::Released => {
            Err(Problem::conflict("this payment was not approved, and the money was returned")
                .with_code(ErrorCode::Declined))
        }
        _ => Ok(()),
    }
}

/// Whether a rejection is temporary, so that the app should retry the same request.
pub fn is_retryable(refused: &Problem) -> bool {
    let of_bank = [
        ErrorCode::NotYet,
        ErrorCode::Stopped,
        ErrorCode::BankStopped,
        ErrorCode::SwitchedOff,
        ErrorCode::TooMany,
    ];
    let of_payer = [
        ErrorCode::Paused,
        ErrorCode::CoolingOff,
        ErrorCode::NewCustomer,
        ErrorCode::GuardianDay,
        ErrorCode::GuardianStopped,
        ErrorCode::PolicyDayCap,
        ErrorCode::PolicyHours,
        ErrorCode::PolicySuspended,
    ];
    refused.is_server_error() || refused.has_any_code(&of_bank) || refused.has_any_code(&of_payer)
}

/// Converts the rejection of an uploaded offline payment to a retryable error, unless its cause is
/// permanent. The checks run at upload time, not payment time, and the legacy app never resends a
/// rejected payment.
fn defer(refused: Problem) -> Problem {
    let lasting = [
        ErrorCode::Funds,
        ErrorCode::NoPayee,
        ErrorCode::Closed,
        ErrorCode::SameAccount,
        ErrorCode::OtherCurrency,
        ErrorCode::KeyUsed,
    ];
    if is_retryable(&refused) || refused.has_any_code(&lasting) {
        return refused;
    }
    refused.with_code(ErrorCode::NotYet)
}

/// Returns a retryable error for another user's payment. The legacy app has one upload queue for
/// all users of a phone, so the payment must stay queued until its payer or payee logs in.
fn not_yours() -> Problem {
    Problem::forbidden("waiting for the payer or payee to log in").with_code(ErrorCode::NotYet)
}

/// Loads the owner of an open account, to settle a signed payment or token on their behalf.
async fn load_owner(
    app: &Service,
    account: CustomerId,
) -> Result<Option<CurrentCustomer>, Problem> {
    app.with_db_at(move |db, now| {
        let holder = holders::holder_of(db, &account)?;
        // Load the owner even if their login is revoked: merchants may still submit earlier
        // payments.
        let owner = load_customer(
            db,
            holder.map_or_else(|| format!("account:{account}"), |it| it.key()),
            now,
        )?;
        Ok(owner.filter(|it| it.owns(&account)).map(Arc::new))
    })
    .await
}

async fn lock_account(app: &Service, account: CustomerId) -> MutexGuard<'_, ()> {
    app.cache.account_locks[usize::from(account.0[15]) % app.cache.account_locks.len()].lock().await
}

/// Adds a payment to the account's daily and lifetime totals of offline spending.
async fn add_offline_spending(
    app: &Service,
    account: CustomerId,
    minor: u64,
) -> Result<(), Problem> {
    let now = app.clock.now();
    let add = move |it: &mut Profile| {
        let until =
            Some(it.used.until).filter(|until| now < *until).unwrap_or(now + OFFLINE_LIFETIME);
        it.used = ExpiringAmount { minor: it.used.at(now).saturating_add(minor), until };
        it.offline_minor = it.offline_minor.saturating_add(minor);
    };
    app.with_db(move |db| compat::update_profile(db, &account, add)).await
}
