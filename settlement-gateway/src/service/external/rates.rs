//! Exchange rates: loads them from a file or URL, and keeps the last good table.

use super::driver;
use crate::base::error_code::ErrorCode;
use crate::base::house::House;
use crate::config::rails::{Exchange, RateSource};
use crate::dto::integrations::ApiScope::Read;
use crate::dto::rails::{ExchangeAccount, ExchangeRate, ExchangeRates};
use crate::dto::staff::Role::Admin;
use crate::service::access::MANAGE_FUNDS;
use crate::service::accounts::trial_balance::available_balance;
use crate::service::command::{Call, Caller, Command, act, read_page};
use crate::service::error::Problem;
use crate::service::posting::toggles;
use crate::service::safety::recovery_records::Feature;
use crate::service::{Service, run_on_thread};
use crate::storage::db::collections::Collection;
use crate::storage::db::rails::Component;
use hundi_exchange::{FILE_BYTES_MAX, Rate, Rates};
use hundi_journal::account::Account;
use hundi_ledger::money::Currency;
use std::collections::BTreeMap;
use std::io::Read as _;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

pub(super) fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/rates",
            "List exchange rates and the bank's exchange accounts",
            list,
            |list| &mut list.rates,
            |it| format!("{} {}", it.from, it.to),
        )
        .scopes(&[Read]),
        act(Admin, "/v1/rates/refresh", "Load the exchange rates now", refresh)
            .scopes(MANAGE_FUNDS)
            .audited(),
    ]
}

const ACCEPTED: Collection<Levels> = Collection::of("accepted rates");
const RETRY_SECONDS: u64 = 60;
/// Sample amount that is converted to compare two exchange rates. Large enough that rounding hides
/// no difference.
const PROBE_MINOR: u64 = 1_000_000_000;

#[derive(Debug, Default)]
pub(super) struct RateCache(Mutex<Loaded>);

#[derive(Clone, Debug, Default)]
struct Loaded {
    rates: Option<Arc<Rates>>,
    error: Option<String>,
    tried_at: Option<u64>,
}

fn loaded(app: &Service) -> Loaded {
    app.external.rates.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

fn download(config: &Exchange) -> Result<Rates, String> {
    let (name, bytes) = match &config.source {
        RateSource::File(path) => {
            let mut bytes = Vec::new();
            let read = std::fs::File::open(path)
                .and_then(|it| it.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
            (path.display().to_string(), read.map(|_| bytes).map_err(|error| error.to_string()))
        }
        RateSource::Url(client) => {
            let reply = client.get(FILE_BYTES_MAX as u64).map_err(|error| error.to_string());
            let body = reply.and_then(|(status, body)| match status {
                200 => Ok(body),
                _ => Err(format!("the server returned HTTP {status}")),
            });
            ("the rates URL".to_owned(), body)
        }
    };
    let rates = bytes.and_then(|it| Rates::parse(&it).map_err(|error| error.to_string()));
    let codes = Vec::from_iter(config.currencies.iter().map(|it| it.code()));
    let rates = rates.and_then(|it| it.restricted_to(&codes).map_err(|error| error.to_string()));
    rates.map_err(|cause| format!("{name}: {cause}"))
}

/// For each currency pair: the result of converting [`PROBE_MINOR`], and the rate as text.
type Levels = BTreeMap<String, (u64, String)>;

fn levels(rates: &Rates) -> Levels {
    let codes = rates.currencies();
    let pairs = codes.iter().flat_map(|from| codes.iter().map(move |to| (from, to)));
    let level = |(from, to): (&String, &String)| {
        let rate = rates.rate(from, to).ok()?;
        Some((
            format!("{from} to {to}"),
            (rate.sell(PROBE_MINOR).unwrap_or(u64::MAX), rate.to_string()),
        ))
    };
    pairs.filter_map(level).collect()
}

/// Accepts a new exchange rate table, unless a rate has moved by more than 25 %, as after a typing
/// error. Staff can override that check. The accepted rates are stored in the database, so it works
/// across restarts.
async fn accept(
    app: &Service,
    rates: Rates,
    is_by_staff: bool,
) -> Result<Result<Rates, String>, Problem> {
    let new = levels(&rates);
    app.with_db(move |db| {
        let old = ACCEPTED.get(db, &[0])?.unwrap_or_default();
        for (pair, (after_minor, after)) in new.iter().filter(|_| !is_by_staff) {
            if let Some((before_minor, before)) = old.get(pair)
                && after_minor / 5 > before_minor / 4
            {
                let advice = "if that is right, run `rates refresh`";
                return Ok(Err(format!("{pair} has moved from {before} to {after}: {advice}")));
            }
        }
        if new != old {
            db.change(&[ACCEPTED.forgetting(&[0]), ACCEPTED.adding(&[0], None, &new)?])?;
        }
        Ok(Ok(rates))
    })
    .await
}

async fn load(app: &Service, config: &Exchange, is_by_staff: bool) -> Result<Loaded, Problem> {
    let (config, now) = (config.clone(), app.clock.now());
    let downloaded = run_on_thread(move |_| {
        let rates = download(&config)?;
        rates.check_fresh(now, config.max_age_seconds).map_err(|error| error.to_string())?;
        Ok(rates)
    });
    let new = match downloaded.await? {
        Ok(rates) => accept(app, rates, is_by_staff).await?,
        refused => refused,
    };
    let mut stored = app.external.rates.0.lock().unwrap_or_else(PoisonError::into_inner);
    if let Err(error) = &new
        && stored.error.as_ref() != Some(error)
    {
        tracing::error!(error, "cannot load the exchange rates");
    }
    let (error, tried_at) = (new.as_ref().err().cloned(), Some(app.clock.now()));
    *stored = Loaded { rates: new.ok().map(Arc::new).or(stored.rates.take()), error, tried_at };
    Ok(stored.clone())
}

async fn current(app: &Service, config: &Exchange) -> Result<Loaded, Problem> {
    match loaded(app) {
        Loaded { tried_at: None, .. } => load(app, config, false).await,
        loaded => Ok(loaded),
    }
}

/// Reloads the exchange rates periodically until shutdown.
pub(crate) async fn run(app: Arc<Service>) {
    let Some(config) = &app.rails.exchange else { return };
    loop {
        let Loaded { error, tried_at, .. } = loaded(&app);
        let interval = error.map_or(config.refresh_seconds, |_| RETRY_SECONDS);
        if tried_at.is_none_or(|at| app.clock.now().abs_diff(at) >= interval)
            && let Err(problem) = load(&app, config, false).await
        {
            tracing::debug!(?problem, "failed to load the exchange rates; will retry");
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

pub(super) fn switched_off() -> Problem {
    Problem::forbidden("the bank has switched off currency exchange for now: try again later")
        .with_code(ErrorCode::ExchangeOff)
}

async fn is_off(app: &Service) -> Result<bool, Problem> {
    Ok(toggles::disabled(app).await?.contains(&Component::Plugin("exchange".to_owned())))
}

/// Returns the mid-market exchange rate and the rate offered to customers.
pub(super) async fn quote(
    app: &Service,
    from: Currency,
    to: Currency,
) -> Result<[Rate; 2], Problem> {
    let unsupported = || {
        Problem::conflict(format!(
            "the bank does not exchange {from} for {to}: use an account in {to}"
        ))
        .with_code(ErrorCode::NoExchange)
    };
    let config = app.rails.exchange.as_ref();
    let config = config.filter(|it| [from, to].iter().all(|each| it.currencies.contains(each)));
    let config = config.ok_or_else(unsupported)?;
    if is_off(app).await? {
        return Err(switched_off());
    }
    let rates = current(app, config).await?.rates;
    let rates = rates.filter(|it| it.check_fresh(app.clock.now(), config.max_age_seconds).is_ok());
    let rates = rates.ok_or_else(|| {
        Problem::unavailable("the bank has no current exchange rates: try again later")
            .with_code(ErrorCode::StaleRates)
            .with_retry_after(Duration::from_secs(RETRY_SECONDS))
    })?;
    pair(&rates, config, from, to).ok_or_else(unsupported)
}

fn pair(rates: &Rates, config: &Exchange, from: Currency, to: Currency) -> Option<[Rate; 2]> {
    let mid = rates.rate(&from.code(), &to.code()).ok()?;
    let marked_up = mid.marked_up(config.markup_basis_points).ok()?;
    Some([mid, marked_up])
}

/// Returns how much of a currency the bank can sell.
pub(super) async fn liquidity(app: &Service, currency: Currency) -> Result<u64, Problem> {
    let account = Account::Customer(House::Exchange.account(currency));
    Ok(app.bank.ask(move |bank| available_balance(bank, account, currency)).await?)
}

async fn refresh(call: Call) -> Result<ExchangeRates, Problem> {
    let detail = "exchange is not configured: add [exchange] to the rails file";
    let missing = || Problem::conflict(detail).with_code(ErrorCode::NoExchange);
    let config = call.app.rails.exchange.as_ref().ok_or_else(missing)?;
    if let Some(error) = load(&call.app, config, true).await?.error {
        return Err(Problem::conflict(error).with_code(ErrorCode::BadRates));
    }
    list(call).await
}

pub(super) async fn list<By: Caller>(
    Call { app, by, .. }: Call<By>,
) -> Result<ExchangeRates, Problem> {
    describe(&app, by.customer().is_none()).await
}

pub(crate) async fn describe(app: &Service, is_staff: bool) -> Result<ExchangeRates, Problem> {
    let mut shown = ExchangeRates::default();
    let Some(config) = &app.rails.exchange else { return Ok(shown) };
    let Loaded { rates, mut error, .. } = current(app, config).await?;
    if let Some(rates) = rates {
        let stale = rates.check_fresh(app.clock.now(), config.max_age_seconds).err();
        shown.is_available = stale.is_none() && !is_off(app).await?;
        shown.published = Some(rates.published_at());
        shown.stale_at = Some(rates.stale_at(config.max_age_seconds));
        for &from in &config.currencies {
            for &to in config.currencies.iter().filter(|it| **it != from) {
                shown.rates.extend(pair(&rates, config, from, to).map(|[mid, rate]| {
                    ExchangeRate {
                        from: from.code(),
                        to: to.code(),
                        mid: mid.to_string(),
                        rate: rate.to_string(),
                    }
                }));
            }
        }
        error = error.or(stale.map(|it| it.to_string()));
    }
    shown.markup_basis_points = config.markup_basis_points;
    if is_staff {
        shown.error = error;
        for &currency in &config.currencies {
            shown.accounts.push(ExchangeAccount {
                currency: currency.code(),
                account: House::Exchange.account(currency).to_string(),
                balance_minor: liquidity(app, currency).await?,
            });
        }
    }
    Ok(shown)
}

/// Opens the bank's own currency exchange accounts, so that staff can fund them before the first
/// quote.
pub(crate) async fn open_accounts(app: &Service) -> Result<(), Problem> {
    let format = Feature::ExternalPayments.min_format();
    if app.bank.ask(move |bank| bank.format() >= format && bank.fault().is_none()).await? {
        for currency in app.rails.exchange.iter().flat_map(|it| &it.currencies) {
            driver::open_house(app, House::Exchange, *currency).await?;
        }
    }
    Ok(())
}
