//! Warns before an API key expires: once by the event `key.expiring`, and for the bank's own keys
//! also by the status and a metric.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_storage::db::feed::Notice;
use hundi_gateway_storage::db::integrations::Key;
use hundi_gateway_storage::db::integrations::{KEY_WARNINGS, KEYS, StoredApiKey};
use hundi_gateway_types::dto::status::ExpiringKey;
use hundi_journal::account::CustomerId;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_secs(600);
const WARNING_SECONDS: u64 = 30 * 86_400;

/// The IDs of the bank's keys that were expiring at the last check.
#[derive(Debug, Default)]
struct Expiring(Mutex<Vec<CustomerId>>);

/// A key that is meant to be short-lived is not announced from its first day.
fn is_expiring(key: &Key, now: u64) -> bool {
    let warning = WARNING_SECONDS.min(key.ends.saturating_sub(key.made) / 4);
    (key.ends - warning..key.ends).contains(&now)
}

pub fn job() -> Job {
    Job::new("expiring_keys", CHECK_INTERVAL, |app| Box::pin(check(app)))
}

pub(super) async fn check(app: &Service) -> Result<(), Problem> {
    let (made, after) = (app.clock.micros(), app.monitor.events());
    let own = app.with_db_at(move |db, now| {
        let mut own = Vec::new();
        for StoredApiKey { key, who, .. } in
            KEYS.matching_after(db, &[], usize::MAX, &|it| is_expiring(&it.key, now))?
        {
            own.extend(key.id.parse::<CustomerId>().ok().filter(|_| who.is_empty()));
            let id = format!("{}#{}", key.id, key.ends);
            if KEY_WARNINGS.get(db, id.as_bytes())?.is_none() {
                let warned = KEY_WARNINGS.adding(id.as_bytes(), None, &now)?;
                let (kind, accounts) = ("key.expiring".to_owned(), Vec::from_iter(key.account));
                db.change(&[warned, Notice { kind, id, accounts, made, after }.insert_stmt()?])?;
            }
        }
        Ok(own)
    });
    let own = own.await?;
    app.monitor.new_events.notify_one();
    app.monitor.metrics.set_expiring_keys(own.len());
    *app.domain::<Expiring>().0.lock().unwrap_or_else(PoisonError::into_inner) = own;
    Ok(())
}

/// Lists the bank's expiring keys, except those rotated or revoked since the last check.
pub(super) async fn of_bank(app: &Service) -> Result<Vec<ExpiringKey>, Problem> {
    let ids = app.domain::<Expiring>().0.lock().unwrap_or_else(PoisonError::into_inner).clone();
    let mut keys = Vec::new();
    for id in ids {
        let stored = app.with_db(move |db| KEYS.get(db, &id.0)).await?;
        if let Some(key) = stored.map(|it| it.key).filter(|it| is_expiring(it, app.clock.now())) {
            let mut shown = ExpiringKey::default();
            (shown.id, shown.name, shown.expires_at) = (key.id, key.name, key.ends);
            keys.push(shown);
        }
    }
    Ok(keys)
}
