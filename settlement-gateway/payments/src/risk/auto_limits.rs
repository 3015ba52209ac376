//! Automatic offline spending limits for devices, derived from the account's risk score.
//!
//! A limit is recomputed before each top-up (renewal), when the account's risk report is read, when
//! a fraud review is decided, and every few hours.

use super::assess;
use crate::risk::RiskState;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_storage::db::risk::{self, SCORED_DEVICES, ScoredDevice};
use hundi_journal::account::CustomerId;
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::Amount;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Interval between refreshes of all score-based limits.
const REFRESH_INTERVAL: Duration = Duration::from_secs(6 * 3_600);
/// Throttle for the refresh job: after each account, it sleeps this many times as long as that
/// account took.
const THROTTLE_FACTOR: u32 = 4;

/// Marks a device's offline spending limit as following the account's risk score. Returns the
/// amount that the score allows, which the caller must then store as the device's limit.
pub(crate) async fn enable(app: &Service, device: PublicKey) -> Result<Amount, Problem> {
    let of =
        app.bank.ask(move |bank| bank.authors().get(&device).map(|it| (it.customer, it.currency)));
    let (account, currency) =
        of.await?.ok_or_else(|| Problem::internal("cannot set a limit for an unknown device"))?;
    let limit = assess(app, account, currency).await?.allowed;
    let scored = ScoredDevice { device: device.0, account: account.0, limits: vec![limit.minor()] };
    app.with_db(move |db| risk::save_scored_device(db, &scored)).await?;
    Ok(limit)
}

/// Turns off a device's score-based limit, because staff are setting one manually.
pub(crate) async fn disable(app: &Service, device: PublicKey) -> Result<(), Problem> {
    app.with_db(move |db| match SCORED_DEVICES.get(db, &device.0)? {
        Some(_) => SCORED_DEVICES.forget(db, &device.0),
        None => Ok(()),
    })
    .await
}

/// Returns the devices in `limits` whose limit is score-based, with one lookup per device.
pub async fn score_based(
    app: &Service,
    limits: &[(PublicKey, RenewalSettings)],
) -> Result<BTreeSet<PublicKey>, Problem> {
    let limits = limits.to_vec();
    app.with_db(move |db| {
        let mut found = BTreeSet::new();
        for (device, standing) in limits {
            let scored = SCORED_DEVICES.get(db, &device.0)?;
            found.extend(
                scored.filter(|it| it.limits.contains(&standing.limit.minor())).map(|_| device),
            );
        }
        Ok(found)
    })
    .await
}

/// Returns the devices in `limits` whose limit is score-based, with one bulk read. Suits bank-wide
/// listings.
pub(crate) async fn score_based_bulk(
    app: &Service,
    limits: &[(PublicKey, RenewalSettings)],
) -> Result<BTreeSet<PublicKey>, Problem> {
    let scored_devices = app.with_db(|db| SCORED_DEVICES.all(db)).await?.into_iter();
    let set: BTreeSet<_> = scored_devices
        .flat_map(|it| it.limits.into_iter().map(move |limit| (it.device, limit)))
        .collect();
    Ok(limits
        .iter()
        .filter(|(device, it)| set.contains(&(device.0, it.limit.minor())))
        .map(|it| it.0)
        .collect())
}

/// Applies `limit` to every device of the account that has a score-based limit.
pub(super) async fn apply_limit(
    app: &Service,
    account: CustomerId,
    limit: Amount,
) -> Result<(), Problem> {
    let (db, new) = (Arc::clone(&app.db), limit.minor());
    let changed = app.with_journal(move |journal| {
        let mut changed = Vec::new();
        for before in
            SCORED_DEVICES.about(&*db, &account.0)?.into_iter().filter(|it| it.limits != [new])
        {
            // The journal stores a device's limit, and the database lists the amounts set by risk
            // scoring; a limit not on that list counts as set by staff. They cannot be updated
            // atomically, so list both the old and new amounts first, in case of a crash.
            let (device, mut between) = (PublicKey(before.device), before.clone());
            let standing = journal.standings(Some(&[device]))?.pop();
            if standing.is_none_or(|(_, it)| !before.limits.contains(&it.limit.minor())) {
                continue;
            }
            between.limits.extend(Some(new).filter(|it| !before.limits.contains(it)));
            if SCORED_DEVICES.swap(&*db, &device.0, &before, &between)?.as_ref() != Some(&between) {
                continue;
            }
            let standing = journal.change_standing(&device, |settings| {
                if between.limits.contains(&settings.limit.minor()) {
                    settings.follow(limit);
                }
            })?;
            if standing.limit == limit {
                let mut wanted = ScoredDevice { limits: vec![new], ..before };
                // A concurrent refresh may have computed a different limit, and the journal may
                // hold either. Record both amounts as set by risk scoring until the next refresh,
                // so that neither is mistaken for a limit set by staff.
                while let Some(found) = SCORED_DEVICES
                    .swap(&*db, &device.0, &between, &wanted)?
                    .filter(|it| !it.limits.contains(&new))
                {
                    wanted.limits = [&found.limits[..], &[new]].concat();
                    between = found;
                }
                changed.push(device);
            }
        }
        Ok(changed)
    });
    changed.await?.into_iter().for_each(|device| app.monitor.renewals.schedule_check(device));
    Ok(())
}

/// Recomputes an account's score-based limits.
pub(super) async fn refresh(app: &Service, account: CustomerId) -> Result<(), Problem> {
    let lookup = app.with_db(move |db| {
        let follows = !SCORED_DEVICES.ids(db, &account.0)?.is_empty();
        if follows { db.account(&account) } else { Ok(None) }
    });
    let Some(row) = lookup.await? else { return Ok(()) };
    apply_limit(app, account, assess(app, account, row.currency).await?.allowed).await
}

/// Returns the settings for the next top-up of a device's offline spending limit, first recomputing
/// the limit if it follows the risk score.
pub async fn refresh_for_renewal(
    app: &Service,
    device: PublicKey,
    standing: RenewalSettings,
) -> Result<RenewalSettings, Problem> {
    let Some(scored) = app.with_db(move |db| SCORED_DEVICES.get(db, &device.0)).await? else {
        return Ok(standing);
    };
    refresh(app, CustomerId(scored.account)).await?;
    Ok(load_limits(app, Some(vec![device])).await?.pop().map_or(standing, |(_, now)| now))
}

/// Refreshes all score-based limits. Scores change with time even on idle accounts.
pub fn job() -> Job {
    Job::new("scored_limits", REFRESH_INTERVAL, |app| Box::pin(refresh_all(app)))
        .woken_by(|app| &app.domain::<RiskState>().model_changed)
        .long()
}

async fn refresh_all(app: &Service) -> Result<(), Problem> {
    let (all, mut result) = (app.with_db(|db| SCORED_DEVICES.all(db)).await?, Ok(()));
    for account in all.into_iter().map(|it| it.account).collect::<BTreeSet<_>>() {
        let begun = Instant::now();
        result = result.and(refresh(app, CustomerId(account)).await);
        tokio::time::sleep(begun.elapsed() * THROTTLE_FACTOR).await;
    }
    result
}

/// Reads the offline limit settings of the given devices, or of all devices if `None`.
pub async fn load_limits(
    app: &Service,
    of: Option<Vec<PublicKey>>,
) -> Result<Vec<(PublicKey, RenewalSettings)>, Problem> {
    app.with_journal(move |journal| journal.standings(of.as_deref())).await
}
