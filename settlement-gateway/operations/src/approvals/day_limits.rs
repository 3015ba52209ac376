//! Limits on the total that one employee or API key moves in a day without a second person, over all
//! accounts. A request is counted before it runs, so concurrent ones see each other.

use super::maker_checker::{counted_amount, currency};
use hundi_gateway_runtime::config::limits::{Limits, to_minor_units};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, account_ref};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_ledger::money::Currency;
use hundi_service::money::show;
use serde_json::Value;

/// Totals in minor units, keyed by day, currency and actor.
const TOTALS: Collection<u64> = Collection::of("daily total");

/// The caller whose daily limit a request counts against.
#[derive(Clone, Copy, Debug)]
pub(super) enum Actor<'a> {
    Staff(&'a str),
    ApiKey(&'a str),
}

/// A request's share of a daily total.
#[derive(Clone, Debug)]
pub(super) struct Share {
    key: String,
    minor: u64,
    max_minor: u64,
    currency: Currency,
}

impl Share {
    /// Returns `None` if the request moves no money, or the actor has no limit.
    pub(super) async fn of(
        app: &Service,
        actor: Actor<'_>,
        path: &str,
        body: &Value,
    ) -> Result<Option<Self>, Problem> {
        // A correction counts in full, and a booking with either sign.
        let others = ["corrected_minor", "amount_minor"]
            .map(|it| body[it].as_i64().map_or(0, i64::unsigned_abs));
        let minor = others.into_iter().fold(counted_amount(body), u64::max);
        let max = |limits: &Limits| match actor {
            Actor::Staff(_) => limits.staff_day_max,
            Actor::ApiKey(_) => limits.api_key_day_max,
        };
        if minor == 0 || max(&app.state.limits.shared).is_none() {
            return Ok(None);
        }
        let (mut path, mut body) = (path.to_owned(), body.clone());
        account_ref::normalise(app, &mut path, &mut body).await?;
        // Execution rejects a request without a currency.
        let Some(currency) = currency(app, &path, &body).await? else { return Ok(None) };
        let day = app.state.config.zone.day(app.clock.now());
        let key = match actor {
            Actor::Staff(login) => format!("{day} {currency} staff:{login}"),
            Actor::ApiKey(id) => format!("{day} {currency} key:{id}"),
        };
        let max_minor = max(app.state.limits.of(currency)).map(|it| to_minor_units(it, currency));
        Ok(max_minor.map(|max_minor| Self { key, minor, max_minor, currency }))
    }

    fn added_to(&self, total: u64) -> Option<u64> {
        total.checked_add(self.minor).filter(|it| *it <= self.max_minor)
    }

    /// Whether the share is within the limit now.
    pub(super) async fn fits(self, app: &Service) -> Result<bool, Problem> {
        app.with_db(move |db| {
            Ok(self.added_to(TOTALS.get(db, self.key.as_bytes())?.unwrap_or(0)).is_some())
        })
        .await
    }

    /// Adds the share to its total. Returns false instead if that would exceed the limit.
    pub(super) async fn reserve(&self, app: &Service) -> Result<bool, Problem> {
        let (share, old) =
            (self.clone(), app.state.config.zone.day(app.clock.now().saturating_sub(7 * 86_400)));
        app.with_db(move |db| {
            db.change(&[TOTALS.forgetting_before(old.to_string().as_bytes())])?;
            share.update(db, |total| share.added_to(total))
        })
        .await
    }

    /// Takes back the share of a request that was refused.
    pub(super) async fn release(self, app: &Service) -> Result<(), Problem> {
        app.with_db(move |db| self.update(db, |total| total.checked_sub(self.minor)).map(drop))
            .await
    }

    fn update(
        &self,
        db: &dyn Database,
        change: impl Fn(u64) -> Option<u64>,
    ) -> Result<bool, StoreError> {
        loop {
            let total = TOTALS.add(db, self.key.as_bytes(), None, 0)?;
            let Some(new) = change(total) else { return Ok(false) };
            if TOTALS.replace(db, self.key.as_bytes(), &total, &new)? {
                return Ok(true);
            }
        }
    }

    /// Returns the error for an API key that is over its limit.
    pub(super) fn refusal(&self) -> Problem {
        let max = show(self.max_minor, self.currency);
        let detail = format!(
            "this API key may move {max} a day, and this would exceed it. This attempt posted nothing, but an earlier one may have: repeat it unchanged tomorrow, or have the operator raise `api_key_day_max`"
        );
        Problem::forbidden(detail).with_code(ErrorCode::NotAllowed)
    }
}
