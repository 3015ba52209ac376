//! KYC limits on online payments: the maximum for the customer's tier, the waiting period for new
//! customers, and spending limits that a guardian (such as a parent) sets for a customer in their
//! care (the ward).

use super::online_history;
use hundi_gateway_runtime::config::limits::to_minor_units;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::kill_switches;
use hundi_gateway_service::posting::lookup::find_posted;
use hundi_gateway_service::posting::transfer::{Transfer, insufficient_funds};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::guardians::{self, Payment};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::policy::{Policy, Refusal};
use hundi_gateway_types::dto::guardians::{Allowance, Guardian};
use hundi_gateway_types::dto::kill_switches::PaymentFeature;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_ledger::money::Currency;
use hundi_service::money::show;
use jiff::civil::Date;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeSet;
use utoipa::ToSchema;

/// The remainder of today's online spending limit, as set by the customer's guardian.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = LeftToday)]
pub struct RemainingDailyLimit {
    /// Currency code, such as `INR`.
    currency: String,
    /// Remaining amount in minor units.
    amount_minor: u64,
}

/// Reads the customer's online payments of today from the journal, including those made before the
/// daily limit was set.
async fn posted_today(
    app: &Service,
    me: &Customer,
    ward: [u8; 16],
    (today, currency): (Date, Currency),
) -> Result<Vec<Payment>, Problem> {
    let own = me.person_accounts();
    let since = app.state.config.zone.start_of_day(today);
    let paid = online_history::paid_since(app, own, currency, since).await?;
    Ok(paid.into_iter().map(|paid| payment(ward, paid, (today, currency))).collect())
}

fn payment(
    ward: [u8; 16],
    (reference, amount): ([u8; 16], u64),
    (day, currency): (Date, Currency),
) -> Payment {
    Payment { ward, reference, day: day.to_string(), currency: currency.code(), amount }
}

/// Returns the remainder of the guardian's daily limit in each of the customer's currencies. Empty
/// if there is no daily limit.
pub async fn remaining_today(
    app: &Service,
    me: &Customer,
) -> Result<Vec<RemainingDailyLimit>, Problem> {
    let limit = me.restrictions.guardian.as_ref().and_then(|guardian| guardian.allowance.day_max);
    let Some((ward, limit)) = me.holder.as_ref().map(|holder| holder.id).zip(limit) else {
        return Ok(Vec::new());
    };
    let today = app.state.config.zone.day(app.clock.now());
    let currencies: BTreeSet<Currency> = me.accounts.iter().map(|(_, row)| row.currency).collect();
    let mut left = Vec::with_capacity(currencies.len());
    for currency in currencies {
        let earlier = posted_today(app, me, ward, (today, currency)).await?;
        let (day, code) = (today.to_string(), currency.code());
        let paid =
            app.with_db(move |db| guardians::spent_on_day(db, &ward, (&day, &code), &earlier));
        let amount_minor = to_minor_units(limit, currency).saturating_sub(paid.await?);
        left.push(RemainingDailyLimit { currency: currency.code(), amount_minor });
    }
    Ok(left)
}

fn limit_error(code: ErrorCode, detail: impl ToString) -> Problem {
    Problem::forbidden(detail).with_code(code)
}

/// Enforces the KYC tier limit, the new-customer waiting period and guardian limits. Transfers
/// between a customer's own accounts are exempt.
pub(crate) async fn check(app: &Service, me: &Customer, paid: &Transfer) -> Result<(), Problem> {
    if !me.owns(&paid.to()) {
        check_tier(app, me, paid)?;
        check_waiting_period(app, me)?;
        // Guardian limits come last: passing them adds the payment to the daily total, which a
        // later rejection has to undo.
        apply_guardian_limits(app, me, paid).await?;
    }
    let Some((_, delegate)) = &me.restrictions.delegate else { return Ok(()) };
    let Err(refused) = apply_guardian_limits(app, delegate, paid).await else { return Ok(()) };
    release_daily_limit(app, me, paid).await?;
    let is_own_limit = refused.has_code(ErrorCode::GuardianDay);
    Err(if is_own_limit { refused.with_params(json!({ "of": "delegate" })) } else { refused })
}

/// Fails if the customer cannot pay any amount now: the account is paused or too new, or a kill
/// switch or guardian blocks payments.
pub async fn check_can_pay(app: &Service, me: &Customer, from: CustomerId) -> Result<(), Problem> {
    me.check_unpaused(app)?;
    kill_switches::check(app, from, PaymentFeature::Online).await?;
    check_waiting_period(app, me)?;
    me.restrictions.guardian.as_ref().map_or(Ok(()), check_guardian_allows)
}

/// Returns the largest single payment that the guardian allows, in minor units; `None` if
/// unlimited.
pub fn guardian_payment_max(me: &Customer, currency: Currency) -> Option<u64> {
    let allowance = &me.restrictions.guardian.as_ref()?.allowance;
    allowance
        .payment_max
        .into_iter()
        .chain(allowance.day_max)
        .min()
        .map(|it| to_minor_units(it, currency))
}

fn allowance_policy(allowance: &Allowance, currency: Currency) -> Policy {
    let [payment_max_minor, day_max_minor] = [allowance.payment_max, allowance.day_max]
        .map(|it| it.map(|major| to_minor_units(major, currency)));
    Policy { payment_max_minor, day_max_minor, ..Policy::default() }
}

/// Checks one payment against the guardian's allowance, as if it were the first of the day.
pub(crate) fn check_allowance(
    me: &Customer,
    minor: u64,
    currency: Currency,
) -> Result<(), Problem> {
    let Some(guardian @ Guardian { name, allowance }) = &me.restrictions.guardian else {
        return Ok(());
    };
    check_guardian_allows(guardian)?;
    let policy = allowance_policy(allowance, currency);
    policy.check_caps(minor, 0).map_err(|refusal| match refusal {
        Refusal::PaymentCap { limit_minor } => {
            let limit = show(limit_minor, currency);
            let detail = format!("your limit is {limit} per payment: ask your guardian, {name}");
            limit_error(ErrorCode::GuardianPayment, detail)
        }
        _ => daily_limit_error(name, policy.day_max_minor.unwrap_or_default(), currency),
    })
}

fn check_guardian_allows(Guardian { name, allowance }: &Guardian) -> Result<(), Problem> {
    if allowance.is_stopped {
        let detail = format!("your guardian {name} has stopped your payments: contact them");
        return Err(limit_error(ErrorCode::GuardianStopped, detail));
    }
    Ok(())
}

fn check_tier(app: &Service, me: &Customer, paid: &Transfer) -> Result<(), Problem> {
    let limit = me.payment_max_minor(app, paid.currency);
    let Some(limit) = limit.filter(|limit| paid.amount.minor() > *limit) else { return Ok(()) };
    let limit = show(limit, paid.currency);
    Err(limit_error(
        ErrorCode::Tier,
        format!("your limit is {limit} per payment: verify your identity to raise it"),
    ))
}

fn check_waiting_period(app: &Service, me: &Customer) -> Result<(), Problem> {
    let Some(from) = me.restrictions.pays_from.filter(|from| *from > app.clock.now()) else {
        return Ok(());
    };
    let zone = &app.state.config.zone;
    let (day, time) = (zone.day(from), zone.time(from));
    let detail = format!(
        "your account is new: you can receive money now, and pay online from {day}, {time}. Ask your bank if you need to pay sooner"
    );
    Err(limit_error(ErrorCode::NewCustomer, detail))
}

async fn apply_guardian_limits(
    app: &Service,
    me: &Customer,
    paid: &Transfer,
) -> Result<(), Problem> {
    let (Some(holder), Some(Guardian { name, allowance })) =
        (&me.holder, &me.restrictions.guardian)
    else {
        return Ok(());
    };
    let Transfer { id: PaymentId(reference), from, currency, amount, .. } = *paid;
    if find_posted(app, reference).await?.is_some() {
        // This is a retry of a posted payment. It was counted when first made, and must not use up
        // today's spending limit again.
        return Ok(());
    }
    check_allowance(me, amount.minor(), currency)?;
    let read_balance = move |bank: &Bank| bank.books().balance(Account::Customer(from), currency);
    if paid.recalled.is_empty() && i128::from(amount.minor()) > app.bank.ask(read_balance).await? {
        // Reject early, so that an unfunded payment does not use up the daily limit.
        return Err(insufficient_funds().short_of(Account::Customer(from)));
    }
    let (limit, today) = (
        allowance_policy(allowance, currency).day_max_minor,
        app.state.config.zone.day(app.clock.now()),
    );
    // The database may not have counted payments made today before the daily limit was set, so read
    // them from the journal.
    let earlier = match limit {
        Some(_) => posted_today(app, me, holder.id, (today, currency)).await?,
        None => Vec::new(),
    };
    let payment = payment(holder.id, (reference, amount.minor()), (today, currency));
    let counted = move |db: &dyn Database| {
        guardians::backfill_payments(db, &earlier)?;
        let released = guardians::released(db, &earlier)?;
        guardians::reserve_spending(
            db,
            &payment,
            limit.unwrap_or(u64::MAX).saturating_add(released),
        )
    };
    if app.with_db(counted).await? {
        return Ok(());
    }
    Err(daily_limit_error(name, limit.unwrap_or_default(), currency))
}

fn daily_limit_error(name: &str, limit: u64, currency: Currency) -> Problem {
    let limit = show(limit, currency);
    let detail =
        format!("this payment would exceed your daily limit of {limit}: ask your guardian, {name}");
    limit_error(ErrorCode::GuardianDay, detail)
}

/// Removes a rejected payment from the daily spending totals that guardians limit, for both the
/// account owner and any delegate who made it.
pub(crate) async fn release_daily_limit(
    app: &Service,
    me: &Customer,
    paid: &Transfer,
) -> Result<(), Problem> {
    let (reference, amount) = (paid.id.0, paid.amount.minor());
    for payer in [Some(me), me.restrictions.delegate.as_ref().map(|(_, it)| &**it)] {
        let guarded = payer.filter(|it| it.restrictions.guardian.is_some());
        if let Some(ward) = guarded.and_then(|it| it.holder.as_ref()).map(|it| it.id) {
            app.with_db(move |db| guardians::release_spending(db, &ward, reference, amount))
                .await?;
        }
    }
    Ok(())
}
