//! The nightly sweep: after midnight, an account's balance above a chosen amount goes to its savings.
//!
//! A sweep's ID derives from its account and day, so restarts and other gateways cannot repeat it.

use super::{
    Savings, Transfer, check_holder, describe_links, links, not_linked, record, send, tariff,
};
use futures::{StreamExt, stream};
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_payments::payments::kyc_limits;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::{Call, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{CLOCK_POLL, Job, LastAttempt, Next};
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_storage::db::core_links::{SWEEPS, Sweep};
use hundi_gateway_types::base::house::savings_reference;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::dto::external::Kind;
use hundi_journal::account::{Account, CustomerId};
use hundi_ledger::money::Amount;
use jiff::civil::Date;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::ToSchema;

const CONCURRENCY: usize = 8;
const RETRY_SECONDS: u64 = 60;

/// The nightly sweep of an account.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SavingsSweep {
    /// Defaults to the primary account.
    account: Option<String>,
    /// The balance to leave in the account, besides offline money. Null ends the sweep.
    keep_minor: Option<u64>,
}

pub(super) async fn set(call: Call, body: SavingsSweep) -> Result<Savings, Problem> {
    let Call { app, by: me, .. } = &call;
    let account = me.account(body.account.as_deref())?.0;
    check_holder(me)?;
    let mut statements = vec![SWEEPS.forgetting(&account.0)];
    if let Some(minor) = body.keep_minor {
        kyc_limits::check_can_pay(app, me, account).await?;
        links::find(app, account).await?.ok_or_else(not_linked)?;
        let keep_minor = Amount::new(minor)?.minor();
        let sweep = Sweep { account: account.0, keep_minor, at: app.clock.now() };
        statements.push(SWEEPS.adding(&account.0, Some(account.0), &sweep)?);
    }
    app.with_db(move |db| db.change(&statements)).await?;
    describe_links(app, me).await
}

/// Starts a day's sweep of one account, if it has money to spare.
async fn start(app: &Arc<Service>, sweep: &Sweep, day: Date) -> Result<(), Problem> {
    let (account, (rail, _)) = (CustomerId(sweep.account), links::core(app)?);
    let Some(row) = find_open_account(app, account).await? else { return Ok(()) };
    let currency = row.currency;
    let balance =
        app.bank.ask(move |it| available_balance(it, Account::Customer(account), currency));
    let spare = balance.await?.saturating_sub(sweep.keep_minor);
    let Some(tariff) = tariff(rail, currency, spare).filter(|it| spare >= it.min_minor) else {
        return Ok(());
    };
    let id = ExternalPaymentId(savings_reference(format!("sweep {account} {day}").as_bytes()));
    let linked = links::find(app, account).await?.ok_or_else(not_linked)?;
    let most = spare.min(tariff.max_minor.unwrap_or(spare));
    let minor = most - most % links::step_minor(app, &linked).await;
    let transfer = Transfer { id, account, currency, kind: Kind::Withdrawal, minor };
    if let Some(state) = Box::pin(record(app, transfer, Vec::new())).await? {
        send(Arc::clone(app), state).await;
    }
    Ok(())
}

/// Dates the sweep by its run's start `at`. One that ended after midnight would skip the next night.
async fn run_one(app: Arc<Service>, sweep: Sweep, at: u64) -> Result<(), Problem> {
    match start(&app, &sweep, app.state.config.zone.day(at)).await {
        Err(problem) if problem.is_server_error() => return Err(problem),
        // A paused or indebted account, for example. Its money waits for the next night.
        Err(problem) => tracing::info!(?problem, "skipped a sweep to savings"),
        Ok(()) => {}
    }
    let done = Sweep { at, ..sweep.clone() };
    app.with_db(move |db| SWEEPS.replace(db, &sweep.account, &sweep, &done).map(drop)).await
}

/// A sweep of tomorrow comes from a gateway whose clock is ahead of this one. A later date was wrong.
fn is_due(last: Date, today: Date) -> bool {
    last != today && today.tomorrow().ok() != Some(last)
}

/// Runs the sweeps that have not run on the day of `now`. Returns whether all have then.
async fn run_all(app: &Arc<Service>, now: u64) -> Result<bool, Problem> {
    let day = app.state.config.zone.day(now);
    let (mut after, mut is_done) = (Vec::new(), writable_time(app).await?.is_some());
    loop {
        let page = app.with_db(move |db| SWEEPS.after(db, &after)).await?;
        let Some((last, _)) = page.last() else { return Ok(is_done) };
        after = last.clone();
        let due = page.into_iter().filter(|(_, it)| is_due(app.state.config.zone.day(it.at), day));
        let runs = Vec::from_iter(due.map(|(_, sweep)| run_one(Arc::clone(app), sweep, now)));
        let results: Vec<_> = stream::iter(runs).buffer_unordered(CONCURRENCY).collect().await;
        if let Some(problem) = results.into_iter().find_map(Result::err) {
            tracing::warn!(?problem, "a sweep to savings failed; will retry");
            is_done = false;
        }
    }
}

/// Runs each day's sweeps. Its state has the last day that is finished.
pub(in crate::external) fn job() -> Job {
    let start = |_: &_| (LastAttempt::default(), None);
    Job::with_state("savings_sweeps", CLOCK_POLL, start, |app, (last, finished)| {
        Box::pin(async move {
            let now = app.clock.now();
            let day = Some(app.state.config.zone.day(now));
            if *finished == day || !last.is_due(app, RETRY_SECONDS) {
                return Ok(Next::Idle);
            }
            if !run_all(app, now).await? {
                return Err(Problem::unavailable("some sweeps are not done: see the log"));
            }
            *finished = day;
            Ok(Next::Wait)
        })
    })
    .long()
    .only_if(|app| app.rails.core().is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gateway_with_slow_clock_does_not_repeat_a_sweep() {
        let day = |it| jiff::civil::date(2027, 1, it);
        assert_eq!([9, 10, 11, 20].map(|it| is_due(day(it), day(10))), [true, false, false, true]);
    }
}
