//! Offline limit renewal: builds the command that tops up the amount a device can spend offline, by
//! issuing new bank-signed spending allowances (grants).

use super::{integrity, liability};
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_storage::db::villages::Village;
use hundi_gateway_storage::db::{
    Database, guardians, holders, if_migrated, kill_switches, recovery_codes, villages,
};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::guardians::Allowance;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::renewal::{OfflineAllowance, RenewRequest, RenewalSettings};
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::{Amount, Currency};
use hundi_service::money::decimals;
use std::sync::Arc;

/// Builds the command that tops up a device's offline spending limit.
///
/// The KYC tier, the bank's maximums and any guardian's spending limits cap the amount. An account pause,
/// a kill switch or a failed device integrity check reduces it to zero. During a cooling-off period,
/// all of a device's grants together stay within its limit. An advance is within all these caps.
pub async fn build_renewal(
    app: &Service,
    author: PublicKey,
    mut standing: RenewalSettings,
    is_here: bool,
) -> Result<RenewRequest, AskBankError> {
    let of = move |bank: &Bank| {
        let known = bank.authors().get(&author)?;
        let granted = known.grants.values().map(|it| it.grant.limit.minor());
        Some((known.customer, known.currency, granted.fold(0, u64::saturating_add)))
    };
    let (mut payment_max, mut extends_idle) = (Amount::MAX, false);
    if let Some((customer, currency, granted)) = app.bank.ask(of).await? {
        let (db, now) = (Arc::clone(&app.db), app.clock.now());
        let read = blocking(move || {
            let guardian = match kill_switches::stops_limits(&*db, &customer) {
                Ok(false) => if_migrated(guardians::allowance_for(&*db, &customer)),
                stops => {
                    stops.map(|is_stopped| Some(Allowance { is_stopped, ..Allowance::default() }))
                }
            };
            let cooling_off = recovery_codes::cooling_off_of(&*db, &author, now);
            let village = villages::for_account(&*db, &customer);
            (guardian, village, kyc_tier(&*db, &customer), cooling_off)
        });
        let (guardian, village, tier, cooling_off) =
            read.await.map_err(|_| AskBankError::Stopping)?;
        if let Ok(Village { payments, days, .. }) = village {
            standing.stretch = OfflineAllowance { payments, days };
        }
        let most = match guardian {
            Ok(allowance) => allowance.and_then(|it| guardian_cap(&it, currency)),
            // Fail closed: add no offline funds if the guardian's limits or the kill switches
            // cannot be read.
            Err(_) => Some(Amount::ZERO),
        };
        extends_idle = app.extends_idle && most.is_none();
        standing.limit = most.map_or(standing.limit, |most| standing.limit.min(most));
        let limits = app.state.limits.of(currency);
        standing.limit = standing.limit.min(limits.offline_limit_max(currency));
        let by_tier =
            tier.as_ref().map_or(Amount::ZERO, |it| limits.offline_total_max(*it, currency));
        standing.total_max = Some(most.map_or(by_tier, |most| by_tier.min(most)));
        if !matches!(cooling_off, Ok(None)) {
            standing.total_max = Some(Amount::ZERO);
            let rest = standing.limit.minor().saturating_sub(granted);
            standing.limit = Amount::new(rest).unwrap_or_default();
        }
        payment_max = tier.map_or(Amount::ZERO, |tier| limits.offline_payment_max(tier, currency));
        if payment_max.is_zero() {
            standing.limit = Amount::ZERO;
        }
        if !standing.limit.is_zero() {
            liability::join_accounts(app, customer).await;
        }
    }
    // Give no offline funds to a device that failed its integrity check, or whose integrity report
    // cannot be read.
    if !matches!(integrity::restriction(app, author).await, Ok(None)) {
        standing.limit = Amount::ZERO;
    }
    let mut request = RenewRequest::new(author, standing, is_here);
    (request.payment_max, request.extends_idle) = (payment_max, extends_idle);
    Ok(request)
}

pub(super) fn kyc_tier(db: &dyn Database, account: &CustomerId) -> Result<u8, StoreError> {
    Ok(if_migrated(holders::holder_of(db, account))?
        .map_or(kill_switches::DEVICE_TIER, |it| it.tier))
}

/// Returns the highest offline limit that a guardian's allowance permits, or `None` if it sets no
/// cap.
///
/// The cap is the lower of the guardian's daily maximum and twice their per-payment maximum. One
/// offline payment can use at most half of the limit, so this enforces the per-payment maximum.
pub(crate) fn guardian_cap(allowance: &Allowance, currency: Currency) -> Option<Amount> {
    let Allowance { payment_max, day_max, is_stopped } = *allowance;
    if is_stopped {
        return Some(Amount::ZERO);
    }
    let most =
        payment_max.map(|once| 2 * u64::from(once)).into_iter().chain(day_max.map(u64::from));
    let minor = most.min().map(|major| major * 10_u64.pow(decimals(currency)));
    minor.map(|minor| Amount::new(minor).unwrap_or(Amount::MAX))
}
