//! Offline spending limits for delegates' devices and minors' phones. A spending grant cannot be
//! revoked once issued, so each is sized to stay within the spending policy's caps however it is
//! spent.

use super::online_floor::OnlineFloor;
use super::renewal::build_renewal;
use super::{cards, integrity};
use crate::policy::enforce;
use crate::policy::offline_funds::{OfflineFunds, own_devices, unspent};
use crate::risk::auto_limits::load_limits;
use hundi_gateway_runtime::config::limits::to_minor_units;
use hundi_gateway_service::auth::customer_login::load_customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, amount, random};
use hundi_gateway_storage::db::delegate_keys::KEYS;
use hundi_gateway_storage::db::mandate_spending::{self, Debit};
use hundi_gateway_storage::db::mandates::{self, Kind, Mandate, OFFLINE_STOPS};
use hundi_gateway_storage::db::{Database, holders};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::MandateId;
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;
use hundi_journal::renewal::RenewRequest;
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::Amount;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_service::money::parse_currency;
use std::cell::Cell;

/// A spending grant this close to expiry may have expired by the time a top-up is applied.
pub(super) const EXPIRY_MARGIN_SECONDS: u64 = 60;

/// Returns the offline limit that a delegate's or minor's spending policy allows now, before
/// deducting today's spending.
pub(crate) async fn limit(
    app: &Service,
    mandate: &Mandate,
    funds: &OfflineFunds,
) -> Result<u64, Problem> {
    let (id, bound) = (mandate.id, mandate.policy.offline_bound());
    if bound == 0
        || !mandate.is_active()
        || app.with_db(move |db| OFFLINE_STOPS.get(db, &id.0)).await?.is_some()
    {
        return Ok(0);
    }
    Ok(match mandate.kind {
        Kind::Minor => bound,
        Kind::Delegation if funds.devices.iter().any(|(_, it)| it.proof.is_some()) => 0,
        Kind::Delegation => bound.min(bank_ceiling(app, mandate).await?),
    })
}

/// Returns the bank's cap on a delegate's offline limit: the highest limit it has approved for a
/// phone of the account owner or the delegate. Delegating must not give anyone a higher limit than
/// that.
async fn bank_ceiling(app: &Service, mandate: &Mandate) -> Result<u64, Problem> {
    let parties = [mandate.supervisor, mandate.spender].map(CustomerId);
    let currency = parse_currency(&mandate.currency).map_err(Problem::internal)?;
    let phones = app.bank.ask(move |bank| {
        parties.map(|party| {
            let mut keys = own_devices(bank, &[party]);
            keys.retain(|key| {
                bank.authors()
                    .get(key)
                    .is_some_and(|it| it.freeze.is_none() && it.currency == currency)
            });
            keys
        })
    });
    let phones = phones.await?;
    for phone in &phones[1] {
        if integrity::restriction(app, *phone).await?.is_some() {
            return Ok(0);
        }
    }
    let approved = load_limits(app, Some(phones.concat()))
        .await?
        .into_iter()
        .map(|(_, it)| it.limit.minor())
        .max();
    // `None` sorts before every tier, so one barred party bars both.
    let tier = app
        .with_db_at(move |db, now| {
            Ok(usable_tier(db, parties[0], now)?.min(usable_tier(db, parties[1], now)?))
        })
        .await?;
    let major =
        tier.map_or(0, |it| app.state.limits.of(currency).payment_max(it).unwrap_or(u64::MAX));
    Ok(approved.unwrap_or(0).min(to_minor_units(major, currency)))
}

/// Returns a customer's KYC tier, or `None` if they are paused, in the new-customer waiting period
/// or have a guardian.
fn usable_tier(db: &dyn Database, account: CustomerId, now: u64) -> Result<Option<u8>, StoreError> {
    let key = holders::holder_of(db, &account)?
        .map_or_else(|| format!("account:{account}"), |it| it.key());
    let Some(customer) = load_customer(db, key, now)? else { return Ok(None) };
    let rules = &customer.restrictions;
    let is_barred = customer.is_paused
        || rules.cooling_off_until.is_some()
        || rules.guardian.is_some()
        || rules.guardianship.is_some()
        || rules.pays_from.is_some_and(|from| from > now)
        || holders::is_login_revoked(db, &account)?;
    Ok((!is_barred).then(|| customer.tier()))
}

/// Tops up a device's offline limit within `floor` and any delegate's or minor's spending policy.
/// If neither applies, returns the command for the caller to apply.
pub async fn intercept(
    app: &Service,
    renewal: RenewRequest,
    floor: OnlineFloor,
) -> Result<Option<RenewRequest>, Problem> {
    let (key, standing) = (renewal.author, renewal.standing);
    let device = app
        .bank
        .ask(move |bank| Some((bank.authors().get(&key)?.customer, bank.is_delegate(&key))));
    let Some((account, is_marked)) = device.await?.filter(|_| !standing.limit.is_zero()) else {
        return Ok(Some(renewal));
    };
    let mandate = app.with_db(move |db| match KEYS.get(db, &key.0)? {
        Some(it) => Ok((true, mandates::find(db, &it.mandate)?)),
        None if is_marked => Ok((true, None)),
        None => Ok((false, mandates::guardianship(db, &account)?)),
    });
    match mandate.await? {
        (_, Some(mandate)) => renew(app, &mandate, key, renewal, floor).await.map(|()| None),
        // Never top up a delegate's device if the record of its delegation was lost.
        (true, None) => Ok(None),
        (false, None) => floor.enforce(app, renewal).await,
    }
}

async fn renew(
    app: &Service,
    mandate: &Mandate,
    key: PublicKey,
    mut renewal: RenewRequest,
    floor: OnlineFloor,
) -> Result<(), Problem> {
    // Stricter rules must take effect within the ordinary three days.
    renewal.extends_idle = false;
    // An advance would exceed the policy's caps.
    renewal.standing.total_max = Some(Amount::ZERO);
    if !mandate.is_active() || mandate.policy.offline_bound() == 0 {
        return Ok(());
    }
    let funds = OfflineFunds::load_reviewed(app, mandate).await?;
    let Some((_, author)) = funds.devices.iter().find(|(it, _)| *it == key) else { return Ok(()) };
    let (now, spent) = (app.clock.now(), enforce::spent_today(app, mandate).await?);
    let left_today = mandate.policy.day_max_minor.map_or(u64::MAX, |cap| cap.saturating_sub(spent));
    let top_up = limit(app, mandate, &funds).await?.min(left_today).saturating_sub(funds.unspent());
    // Asked after the snapshot, which may already lack the funds that a payment has returned.
    let id = mandate.id;
    if top_up == 0 || app.with_db(move |db| mandate_spending::is_recalling(db, &id, now)).await? {
        return Ok(());
    }
    let total =
        amount(unspent(author, now.saturating_add(EXPIRY_MARGIN_SECONDS)).saturating_add(top_up))?;
    // Reserve the top-up against the daily spending cap, so that concurrent online payments cannot
    // use the same allowance.
    let attempt = random()?;
    let debit = Debit { reference: attempt, minor: top_up, at: now };
    if enforce::reserve_debit(app, mandate, &funds, (attempt, debit)).await?.is_err() {
        return Ok(());
    }
    let issued = app.bank.renew_computed(move |bank| {
        // Issue nothing if the device's offline funds have changed since the snapshot: after a
        // settled payment, the same limit would add more than `top_up`.
        let limit =
            if funds.is_current(bank) { renewal.standing.limit.min(total) } else { Amount::ZERO };
        renewal.standing.limit = floor.cap(bank, &key, limit, now);
        renewal
    });
    let issued = issued.await;
    app.with_db(move |db| mandate_spending::release(db, &id, attempt)).await?;
    Ok(issued?)
}

/// Updates devices to match their delegation or guardianship: freezes delegates' keys that may no
/// longer pay, checks new offline payments against the policy, and tops up offline limits. With
/// `is_requested`, tops up even a device that is not in contact.
pub async fn reconcile(app: &Service, id: MandateId, is_requested: bool) -> Result<(), Problem> {
    projection::catch_up(app).await?;
    let Some(mandate) = app.with_db(move |db| mandates::find(db, &id)).await? else {
        return Ok(());
    };
    let mut active = OfflineFunds::load_reviewed(app, &mandate).await?.active();
    if mandate.kind == Kind::Delegation {
        let bound = Amount::new(mandate.policy.offline_bound()).unwrap_or(Amount::MAX);
        let newest = active.pop_if(|_| mandate.is_active() && !bound.is_zero());
        for author in std::mem::replace(&mut active, Vec::from_iter(newest)) {
            app.bank
                .handle(vec![
                    Input::Freeze { author, reason: FreezeReason::Decision },
                    Input::Bulletin,
                ])
                .await?;
        }
        if let Some(key) = newest {
            // Mark the smallest amount as already declined, which blocks all of the device's
            // requests for a different limit.
            let refused = amount(1)?;
            let was_named = app.with_journal(move |journal| {
                let was_named = Cell::new(false);
                journal.change_standing(&key, |it| {
                    was_named.set(it.is_named);
                    (it.limit, it.refused, it.asks, it.is_named) = (bound, refused, true, true)
                })?;
                Ok(was_named.get())
            });
            if !was_named.await? {
                cards::announce_change(app, CustomerId(mandate.supervisor)).await;
            }
        }
    }
    if active.is_empty() {
        return Ok(());
    }
    for (key, standing) in load_limits(app, Some(active)).await? {
        if is_requested {
            let renewal = build_renewal(app, key, standing, true).await?;
            renew(app, &mandate, key, renewal, OnlineFloor::load(app, key).await?).await?;
        }
        app.monitor.renewals.schedule_check(key);
    }
    Ok(())
}

/// Fails if the account is a minor's, because a one-off offline spending grant would bypass the
/// guardian's policy.
pub(super) async fn check_no_guardian(app: &Service, account: CustomerId) -> Result<(), Problem> {
    if app.with_db(move |db| mandates::guardianship(db, &account)).await?.is_none() {
        return Ok(());
    }
    let detail =
        "a guardian's policy bounds this customer's offline payments: set a standing limit instead";
    Err(Problem::conflict(detail).with_code(ErrorCode::HasGuardian))
}

/// Fails if the key belongs to a delegate rather than to one of the account owner's own devices.
pub async fn check_not_delegate_key(app: &Service, key: PublicKey) -> Result<(), Problem> {
    if app.bank.ask(move |bank| bank.is_delegate(&key)).await?
        || app.with_db(move |db| KEYS.get(db, &key.0)).await?.is_some()
    {
        let detail = "a delegate's key can only pay offline, within the limit of its delegation: use another device";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::DelegateKey));
    }
    Ok(())
}
