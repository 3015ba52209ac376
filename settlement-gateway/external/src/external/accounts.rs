//! The bank's accounts at providers: shows each book balance beside the provider's, whether it is
//! running low, and what an upgraded bank has yet to book.
//!
//! `readings` asks the providers, `history` reads an account's postings, and `totals` sums them.

pub mod history;
pub mod readings;
pub mod totals;

use super::rails;
use history::History;
use hundi_gateway_payments::accounts::trial_balance::{available_balance, saturating_i64};
use hundi_gateway_runtime::config::rails::Rail;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, act, read_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::external::bookings::{ACCOUNT_BOOKINGS, RAIL_NAMES};
use hundi_gateway_storage::db::external::readings::{AccountState, LATEST_READINGS, Readings};
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::base::house::{House, is_settlement};
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::rail_accounts::{RailAccount, RailAccounts};
use hundi_gateway_types::dto::staff::Role::Support;
use hundi_journal::account::Account;
use hundi_journal::event::{Change, Event};
use hundi_journal::past::Topic;
use hundi_journal::transaction::Key;
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/rail-accounts",
            "List providers' balances beside the book balances",
            list,
            |list| &mut list.accounts,
            |it| format!("{} {}", it.rail, it.currency),
        )
        .scopes(&[Read]),
        act(Support, "/v1/rail-accounts/refresh", "Read the providers' balances now", refresh)
            .scopes(MANAGE_FUNDS)
            .without_change_request(),
    ]
}

/// How often a request repeats a reading that another has overtaken.
const ATTEMPTS_MAX: usize = 3;
/// The number of a transit account's oldest events among which its first payment is sought.
const OLDEST_EVENTS: usize = 16;

/// One rail's accounts.
pub struct Provider {
    pub rail: String,
    pub currencies: BTreeSet<String>,
    pub history: History,
    readings: Readings,
}

async fn latest(app: &Service, rail: &str) -> Result<Readings, Problem> {
    let rail = rail.to_owned();
    Ok(app.with_db(move |db| LATEST_READINGS.get(db, rail.as_bytes())).await?.unwrap_or_default())
}

/// Lists the currencies in which a rail is offered, has postings, or has been read.
fn currencies(rail: Option<&Rail>, history: &History, readings: &Readings) -> BTreeSet<String> {
    let offered = rail.into_iter().flat_map(|it| &it.tariffs).map(|it| &it.currency);
    let watched = rail.into_iter().flat_map(|it| it.low_balances.keys());
    offered
        .chain(watched)
        .chain(history.balances.keys())
        .chain(readings.accounts.keys())
        .cloned()
        .collect()
}

/// Loads the configured rails' accounts, and then those of rails that have been removed.
pub async fn providers(app: &Service) -> Result<Vec<Provider>, Problem> {
    let mut booked = projection::with_db(app, |db| RAIL_NAMES.all(db)).await?;
    booked.retain(|it| rails::find(app, it).is_none());
    let names =
        Vec::from_iter(app.rails.providers().iter().map(|it| it.name.clone()).chain(booked));
    let mut all = Vec::new();
    for rail in names {
        let history = History::load(app, &rail).await?;
        let readings = latest(app, &rail).await?;
        let currencies = currencies(rails::find(app, &rail), &history, &readings);
        all.push(Provider { rail, currencies, history, readings });
    }
    Ok(all)
}

async fn list(Call { app, .. }: Call) -> Result<RailAccounts, Problem> {
    let mut accounts = Vec::new();
    for Provider { rail, currencies, history, mut readings } in providers(&app).await? {
        let config = rails::find(&app, &rail);
        for currency in currencies {
            let state = readings.accounts.remove(&currency);
            let opening_due_minor = match &state {
                Some(state) => opening_due(&app, &rail, &currency, state).await?,
                None => None,
            };
            accounts.push(RailAccount {
                rail: rail.clone(),
                balance_minor: saturating_i64(history.balance(&currency)),
                error: readings.error.clone(),
                low_balance_minor: config.and_then(|it| threshold(it, &currency, state.as_ref())),
                is_low: config.is_some_and(|it| is_low(it, &currency, state.as_ref())),
                opening_due_minor,
                reading: state.map(|it| it.reading),
                currency,
            });
        }
    }
    Ok(RailAccounts { accounts, earlier_fees_minor: earlier_fees(&app).await? })
}

async fn refresh(call: Call) -> Result<RailAccounts, Problem> {
    for rail in call.app.rails.providers() {
        for _ in 0..ATTEMPTS_MAX {
            if Box::pin(readings::read(&call.app, rail)).await? {
                break;
            }
        }
    }
    list(call).await
}

/// Returns the funds below which an account is low, in minor units. A provider that reports no
/// balance may settle in arrears, so it has no default.
fn threshold(rail: &Rail, currency: &str, state: Option<&AccountState>) -> Option<u64> {
    let reported = state.filter(|it| it.reading.available_minor.is_some());
    let usual = reported.and_then(|it| it.outflows.values().copied().max());
    rail.low_balances.get(currency).copied().or(usual).filter(|minor| *minor > 0)
}

fn is_low(rail: &Rail, currency: &str, state: Option<&AccountState>) -> bool {
    let funds = state.map(|it| it.reading.available_minor.unwrap_or(it.reading.book_minor));
    let both = funds.zip(threshold(rail, currency, state));
    both.is_some_and(|(funds, least)| i128::from(funds) < i128::from(least))
}

/// Lists the rail and currency of each account that has been read, and whether it is low.
pub(super) async fn low_balances(app: &Service) -> Result<Vec<(String, String, bool)>, Problem> {
    let mut all = Vec::new();
    for rail in app.rails.providers() {
        for (currency, state) in latest(app, &rail.name).await?.accounts {
            let is_low = is_low(rail, &currency, Some(&state));
            all.push((rail.name.clone(), currency, is_low));
        }
    }
    Ok(all)
}

/// Whether the bank made external payments before journal format 7, which settled through `nostro`.
async fn is_upgraded(app: &Service) -> Result<bool, Problem> {
    let read =
        app.bank.ask(|bank| (Vec::from_iter(bank.books().currencies()), bank.past().clone()));
    let ((currencies, past), network) = (read.await?, app.network);
    app.with_journal(move |journal| {
        let is_earlier = |event: &Event| {
            let mut keys = event.transactions.iter().map(|it| it.key());
            matches!(event.change, Change::Operated)
                && keys.any(|it| matches!(it, Key::Operation(id) if is_settlement(&id)))
        };
        let is_found = currencies.into_iter().any(|currency| {
            let transit = Topic::Customer(House::Transit.account(currency));
            past.since(&network, &transit, 0, OLDEST_EVENTS).iter().any(is_earlier)
        });
        journal.sound().map(|()| is_found)
    })
    .await
}

/// Returns the difference, if an upgraded bank has yet to book it as the account's opening balance.
async fn opening_due(
    app: &Service,
    rail: &str,
    currency: &str,
    state: &AccountState,
) -> Result<Option<i64>, Problem> {
    let due = state.reading.difference_minor.filter(|_| !state.has_matched);
    if due.is_none() || !is_upgraded(app).await? {
        return Ok(None);
    }
    let provider = GeneralLedger::Provider.account(rail).0;
    let booked = projection::with_db(app, move |db| ACCOUNT_BOOKINGS.about(db, &provider)).await?;
    let is_opened =
        booked.iter().any(|it| it.kind == BookingKind::OpeningBalance && it.currency == currency);
    Ok(due.filter(|_| !is_opened))
}

/// Returns the fees that the transit accounts still hold from before journal format 7.
async fn earlier_fees(app: &Service) -> Result<BTreeMap<String, u64>, Problem> {
    let held = app.bank.ask(|bank| {
        let all = bank.books().currencies().map(|currency| {
            let transit = Account::Customer(House::Transit.account(currency));
            (currency.code(), available_balance(bank, transit, currency))
        });
        BTreeMap::from_iter(all.filter(|(_, minor)| *minor > 0))
    });
    let held = held.await?;
    Ok(if held.is_empty() || is_upgraded(app).await? { held } else { BTreeMap::new() })
}
