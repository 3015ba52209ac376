//! Receivables: what customers owe after a reversal or chargeback that their balance did not cover.
//! The debt is debited as money arrives, until it is paid or staff write it off.

use super::steps::History;
use crate::external::driver;
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_service::command::{Call, Command, find_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, account_ref};
use hundi_gateway_storage::db::external::INDEX;
use hundi_gateway_storage::db::external::bookings::{Booked, Booking, RECEIVABLES, debtor_key};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::dto::bookings::{BookingKind, Receivable, ReceivableFilter, Receivables};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::{Account, CustomerId};
use std::sync::Arc;
use std::time::{Duration, Instant};

pub(super) fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/receivables", "List what customers owe after reversals", list)
            .scopes(&[Read]),
    ]
}

/// Minimum pause between runs of the collection job.
const PAUSE: Duration = Duration::from_secs(1);
/// The job pauses for this multiple of its last run's duration, up to 30 seconds.
const PAUSE_FACTOR: u32 = 20;

async fn list(
    Call { app, .. }: Call,
    filter: ReceivableFilter,
    page: Page,
) -> Result<Paged<Receivables>, Problem> {
    let (size, before) = (page.size()?, page.newest_first()?);
    let debtor = match filter.account {
        Some(it) => Some(debtor_key(&account_ref::resolve(&app, &it).await?.0)),
        None => None,
    };
    let rows =
        projection::with_db(&app, move |db| RECEIVABLES.before(db, debtor, &before, size + 1));
    let (bookings, next) = page.of_rows(rows.await?)?;
    let receivables = app.with_db(move |db| {
        let mut all = Vec::new();
        for Booking { at_micros, rail, currency, step, .. } in bookings {
            let Some(step) = step else { continue };
            all.push(Receivable {
                id: step.payment.to_string(),
                status: "open",
                created_at: at_micros / 1_000_000,
                account: CustomerId(step.account).to_string(),
                account_number: AccountNumber::from_account(&CustomerId(step.account)).digits(),
                name: db.account(&CustomerId(step.account))?.map(|it| it.name),
                rail,
                currency,
                owed_minor: step.after.owed_minor,
            });
        }
        Ok(all)
    });
    Ok(paged(Receivables { receivables: receivables.await? }, next))
}

async fn collect_all(app: &Service) -> Result<(), Problem> {
    let mut debts = Vec::new();
    for booking in app.with_db(|db| RECEIVABLES.all(db)).await? {
        let currency = driver::currency(&booking.currency)?;
        debts.extend(booking.step.map(|it| (it.payment, CustomerId(it.account), currency)));
    }
    if debts.is_empty() || writable_time(app).await?.is_none() {
        return Ok(());
    }
    let funded = app.bank.ask(move |bank| {
        debts.retain(|&(_, id, currency)| {
            available_balance(bank, Account::Customer(id), currency) > 0
        });
        debts
    });
    for (payment, ..) in funded.await? {
        let Some(state) = driver::load(app, payment).await? else { continue };
        let mut history = History::load(app, &state).await?;
        let booked = history.booked;
        let owed_minor = booked.owed_minor.saturating_sub(history.balance(app).await?);
        if owed_minor < booked.owed_minor {
            history
                .append(app, BookingKind::Recovery, Booked { owed_minor, ..booked }, None, None)
                .await?;
        }
    }
    Ok(())
}

/// Collects receivables until shutdown. Debts outlast their rail, so only a bank without rails and
/// without external payments has nothing to do.
pub(in crate::external) async fn run(app: Arc<Service>) {
    if !app.rails.is_configured() {
        let newest = projection::with_db(&app, |db| INDEX.before(db, None, &[u8::MAX], 1)).await;
        if newest.is_ok_and(|it| it.is_empty()) {
            return;
        }
    }
    loop {
        let begun = Instant::now();
        if let Err(problem) = collect_all(&app).await {
            tracing::debug!(?problem, "failed to collect receivables; will retry");
        }
        tokio::time::sleep((begun.elapsed() * PAUSE_FACTOR).clamp(PAUSE, PAUSE * 30)).await;
    }
}
