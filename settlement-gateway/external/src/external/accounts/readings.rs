//! Reads each provider's balances, compares them with the books, and reports a lasting difference as
//! a case.
//!
//! A reading is stored by compare-and-swap, so that two gateways that read at once count as one.

use super::history::History;
use super::{currencies, is_low, latest, opening_due};
use crate::external::books::movements;
use crate::external::rails;
use crate::external::reconciliation::cases;
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_runtime::config::rails::Rail;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{CLOCK_POLL, Job, LastAttempt, Next};
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::external::readings::{
    AccountState, LATEST_READINGS, Readings, keep_daily,
};
use hundi_gateway_storage::db::external::{PAYMENTS, State, queue};
use hundi_gateway_types::base::redact::redact;
use hundi_gateway_types::dto::rail_accounts::{RailComparison, RailReading};
use hundi_rails::Balance;
use hundi_service::money::parse_currency;
use std::collections::BTreeMap;

const DAY: u64 = 86_400;
const INTERVAL_SECONDS: u64 = 900;
/// The time between checks for due readings. The first waits as long, so that the payments that ended
/// while the gateway was down are booked before it.
const CHECK_SECONDS: u64 = 60;
/// The most days of movements to import after downtime.
const IMPORT_DAYS_MAX: u64 = 31;
/// The number of days before today whose outflow sets the default `low_balance`.
const OUTFLOW_DAYS: u64 = 7;

/// The open payments on one account, in minor units.
#[derive(Clone, Copy, Default)]
struct InFlight {
    outgoing: u64,
    incoming: u64,
    /// An estimate of the provider's charges for the outgoing ones.
    charges: u64,
}

impl InFlight {
    fn count(&mut self, state: &State) {
        let (terms, minor) = (&state.terms, state.rail_amount().minor);
        if terms.kind.is_inbound() {
            self.incoming = self.incoming.saturating_add(minor);
            return;
        }
        // The charge is known only at the end. Allow the customer's fee, and at least 1 %.
        let fee =
            if terms.is_converted() { 0 } else { state.route().total_minor - terms.amount_minor };
        self.outgoing = self.outgoing.saturating_add(minor);
        self.charges = self.charges.saturating_add(fee.max(minor.div_ceil(100)));
    }

    /// Returns the part of a provider's balance that lies outside what these payments allow, given the
    /// book balances before and after it was read.
    fn unexplained(self, provider: i128, [before, after]: [i128; 2]) -> i128 {
        let least = before.min(after) - i128::from(self.outgoing) - i128::from(self.charges);
        provider - provider.clamp(least, before.max(after) + i128::from(self.incoming))
    }
}

/// Compares a reading again, given the sum of the lines that the books lacked at the time.
pub fn compare_again(reading: &RailReading, booked_since: i128) -> Option<RailComparison> {
    let difference = i128::from(reading.difference_minor?) - booked_since;
    let open = InFlight {
        outgoing: reading.outgoing_minor,
        incoming: reading.incoming_minor,
        charges: reading.outgoing_charges_minor,
    };
    // Only the reading itself knows what was booked while the provider was being asked.
    let original = reading.unexplained_minor.filter(|_| booked_since == 0);
    Some(RailComparison {
        booked_since_minor: saturating_i64(booked_since),
        difference_minor: saturating_i64(difference),
        unexplained_minor: original
            .unwrap_or_else(|| saturating_i64(open.unexplained(difference, [0, 0]))),
    })
}

/// Sums a rail's open payments by currency.
async fn in_flight(app: &Service, rail: &str) -> Result<BTreeMap<String, InFlight>, Problem> {
    let queued = projection::with_db(app, |db| PAYMENTS.about_any(db, &queue::payments(db)?));
    let mut sums: BTreeMap<String, InFlight> = BTreeMap::new();
    for state in queued.await? {
        if state.status.is_open() && state.route().rail == rail {
            sums.entry(state.terms.receive_currency.clone()).or_default().count(&state);
        }
    }
    Ok(sums)
}

/// Adds the payments since the previous reading to the accounts' daily outflows, and drops old days.
async fn add_outflows(
    app: &Service,
    history: History,
    mut readings: Readings,
) -> Result<Readings, Problem> {
    let zone = app.state.config.zone.clone();
    let since = zone.start_of_day(zone.day(readings.tried_at.saturating_sub(OUTFLOW_DAYS * DAY)));
    app.with_journal(move |journal| {
        let after = readings.event.max(journal.first_since(since, history.last_event())? - 1);
        let lines = history.pages(after).flatten().flat_map(|it| history.lines(&it));
        for line in lines.filter(|it| it.minor < 0 && it.payment().is_some()) {
            let Some(state) = readings.accounts.get_mut(&line.currency) else { continue };
            let sum = state.outflows.entry(zone.day(line.at).to_string()).or_default();
            *sum = sum.saturating_add(saturating_i64(line.minor).unsigned_abs());
        }
        let days = zone.day(since).to_string()..=zone.day(readings.tried_at).to_string();
        for state in readings.accounts.values_mut() {
            state.outflows.retain(|day, _| days.contains(day));
        }
        readings.event = history.last_event();
        journal.sound().map(|()| readings)
    })
    .await
}

/// Returns `readings` with the provider's `balances`, which were requested after the snapshot `before`.
async fn compare(
    app: &Service,
    rail: &Rail,
    (before, balances): (History, Vec<Balance>),
    mut readings: Readings,
) -> Result<Readings, Problem> {
    let is_comparable = writable_time(app).await?.is_some();
    let open = in_flight(app, &rail.name).await?;
    let after = History::load(app, &rail.name).await?;
    let reported = BTreeMap::from_iter(
        balances.into_iter().filter_map(|it| Some((parse_currency(&it.currency).ok()?.code(), it))),
    );
    let mut all = currencies(Some(rail), &after, &readings);
    all.extend(reported.iter().filter(|(_, it)| it.total_minor != 0).map(|(code, _)| code.clone()));
    for currency in all {
        let (balance, book) = (reported.get(&currency), after.balance(&currency));
        let open = open.get(&currency).copied().unwrap_or_default();
        let total = balance.filter(|_| is_comparable).map(|it| i128::from(it.total_minor));
        let unexplained = total.map(|it| open.unexplained(it, [before.balance(&currency), book]));
        let reading = RailReading {
            read_at: readings.tried_at,
            book_minor: saturating_i64(book),
            book_event: after.last_event(),
            provider_minor: balance.map(|it| it.total_minor),
            available_minor: balance.map(|it| it.available_minor),
            difference_minor: total.map(|it| saturating_i64(it - book)),
            outgoing_minor: open.outgoing,
            outgoing_charges_minor: open.charges,
            incoming_minor: open.incoming,
            unexplained_minor: unexplained.map(saturating_i64),
        };
        let old = readings.accounts.remove(&currency);
        let has_matched = total == Some(book) || old.as_ref().is_some_and(|it| it.has_matched);
        let outflows = old.map(|it| it.outflows).unwrap_or_default();
        readings.accounts.insert(currency, AccountState { reading, has_matched, outflows });
    }
    add_outflows(app, after, readings).await
}

/// Imports a rail's movements, then reads and stores its balances. Returns false if another reading
/// was stored meanwhile.
pub(in crate::external) async fn read(app: &Service, rail: &Rail) -> Result<bool, Problem> {
    let (old, now) = (latest(app, &rail.name).await?, app.clock.now());
    // Overlap the previous import, because providers list some movements late.
    let earliest = now.saturating_sub(IMPORT_DAYS_MAX * DAY);
    let from = old.imported_at.unwrap_or(now).clamp(earliest, now).saturating_sub(DAY);
    let imported = movements::import(app, &rail.name, from, now + 1).await?;
    let before = History::load(app, &rail.name).await?;
    let balances = rails::look_up(app, &rail.name, |it| it.balances()).await;
    let error = balances.as_ref().err().or(imported.as_ref().err());
    let mut new = Readings {
        tried_at: now,
        imported_at: if imported.is_ok() { Some(now) } else { old.imported_at },
        error: error.map(|it| redact(&it.to_string(), "")),
        ..old.clone()
    };
    let is_read = balances.is_ok();
    if let Ok(balances) = balances {
        new = compare(app, rail, (before, balances), new).await?;
    }
    let is_stored = store(app, &rail.name, [old.clone(), new.clone()], is_read).await?;
    if is_stored && is_read {
        report(app, rail, &old, &new).await?;
    }
    Ok(is_stored)
}

async fn store(
    app: &Service,
    rail: &str,
    [old, new]: [Readings; 2],
    is_read: bool,
) -> Result<bool, Problem> {
    let (rail, day) = (rail.to_owned(), app.state.config.zone.day(new.tried_at));
    app.with_db(move |db| {
        LATEST_READINGS.add(db, rail.as_bytes(), None, Readings::default())?;
        let is_stored = LATEST_READINGS.replace(db, rail.as_bytes(), &old, &new)?;
        if is_stored && is_read {
            for (currency, state) in &new.accounts {
                keep_daily(db, (rail.as_str(), currency.as_str()), day, &state.reading)?;
            }
        }
        Ok(is_stored)
    })
    .await
}

/// Logs the accounts that have become low, and reports a difference that two readings in a row show.
/// Only equal balances clear it, because a later payment in flight may merely hide it.
async fn report(app: &Service, rail: &Rail, old: &Readings, new: &Readings) -> Result<(), Problem> {
    for (currency, state) in &new.accounts {
        let earlier = old.accounts.get(currency);
        if is_low(rail, currency, Some(state)) && !is_low(rail, currency, earlier) {
            tracing::warn!(rail = rail.name, %currency, "the balance at a provider is low: top it up");
        }
        let minor = state.reading.unexplained_minor.unwrap_or(0);
        let earlier_minor = earlier.and_then(|it| it.reading.unexplained_minor).unwrap_or(0);
        let is_lasting = minor != 0
            && minor.signum() == earlier_minor.signum()
            && new.error.is_none()
            && opening_due(app, &rail.name, currency, state).await?.is_none();
        if is_lasting || state.reading.difference_minor == Some(0) {
            cases::report_balance(app, &rail.name, currency, minor).await?;
        }
    }
    Ok(())
}

async fn read_if_due(app: &Service, rail: &Rail) -> Result<(), Problem> {
    let tried_at = latest(app, &rail.name).await?.tried_at;
    if app.clock.now().abs_diff(tried_at) >= INTERVAL_SECONDS && writable_time(app).await?.is_some()
    {
        Box::pin(read(app, rail)).await?;
    }
    Ok(())
}

/// Reads the providers' balances.
pub(in crate::external) fn job() -> Job {
    Job::with_state("rail_balances", CLOCK_POLL, LastAttempt::now, |app, last| {
        Box::pin(async {
            if !last.is_due(app, CHECK_SECONDS) {
                return Ok(Next::Idle);
            }
            let mut result = Ok(());
            for rail in app.rails.providers() {
                result = result.and(read_if_due(app, rail).await);
            }
            result.map(Next::from)
        })
    })
    .only_if(|app| !app.rails.providers().is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn payments_in_flight_explain_only_their_own_range() {
        let open = InFlight { outgoing: 100, incoming: 50, charges: 5 };
        let found = [894, 895, 1_000, 1_070, 1_073].map(|it| open.unexplained(it, [1_020, 1_000]));
        assert_eq!(found, [-1, 0, 0, 0, 3]);
    }
}
