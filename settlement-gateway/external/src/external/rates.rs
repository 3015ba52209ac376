//! Exchange rates: loads them from a file or URL, and keeps the last readable table.
//!
//! A table that is implausible or has moved far is held until staff accept it. Nothing is converted
//! meanwhile: if the move is real, the old rates would give the bank's money away.

mod baseline;

use super::driver;
use crate::external::rails::ExternalState;
use baseline::Baseline;
use hundi_exchange::{FILE_BYTES_MAX, Rate, Rates};
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_runtime::config::rails::{Exchange, RateSource};
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Caller, Command, act, change, read_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{CLOCK_POLL, Job, Next};
use hundi_gateway_service::posting::toggles;
use hundi_gateway_service::safety::projection::catch_up;
use hundi_gateway_service::{Service, run_on_thread};
use hundi_gateway_storage::db::rails::Component;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::House;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::rails::{
    AcceptRates, ExchangeAccount, ExchangeRate, ExchangeRates, HeldRates,
};
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::account::Account;
use hundi_ledger::money::Currency;
use std::io::Read as _;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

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
        change(Admin, "/v1/rates/accept", "Accept held exchange rates", accept)
            .audited()
            .requires_approval(),
    ]
}

const RETRY_SECONDS: u64 = 60;
/// The number of warnings that fit into an error message.
const WARNINGS_SHOWN_MAX: usize = 3;

#[derive(Debug, Default)]
pub(super) struct RateCache {
    loaded: Mutex<Loaded>,
    /// Locked during a load, so that a slow one cannot overwrite a later one.
    loading: tokio::sync::Mutex<()>,
}

#[derive(Clone, Debug, Default)]
struct Loaded {
    rates: Option<Arc<Rates>>,
    /// The reasons why `rates` are held, judged against `baseline`.
    warnings: Vec<String>,
    baseline: Arc<Baseline>,
    /// The reason why the latest load failed.
    error: Option<String>,
    tried_at: Option<u64>,
}

impl Loaded {
    fn usable(&self) -> Option<&Rates> {
        self.rates.as_deref().filter(|_| self.warnings.is_empty())
    }

    /// Tells staff what is wrong, if anything.
    fn problem(&self) -> Option<String> {
        if self.warnings.is_empty() {
            return self.error.clone();
        }
        let warnings = self.warnings[..self.warnings.len().min(WARNINGS_SHOWN_MAX)].join("; ");
        let next = self.error.as_deref().unwrap_or(
            "Correct the source, or check the rates with `rates list` and run `rates accept`",
        );
        Some(format!("conversions are stopped: {warnings}. {next}"))
    }

    fn held(&self) -> Option<HeldRates> {
        let is_held = !self.warnings.is_empty() && self.error.is_none();
        let rates = self.baseline.statements(self.rates.as_deref().filter(|_| is_held)?);
        let checksum = blake3::hash(rates.join(";").as_bytes()).to_hex()[..12].to_owned();
        Some(HeldRates { rates, checksum, warnings: self.warnings.clone() })
    }
}

fn loaded(app: &Service) -> Loaded {
    app.domain::<ExternalState>()
        .rates
        .loaded
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .clone()
}

/// Reads the source, and fails unless its rates are fresh.
fn download(config: &Exchange, now: u64) -> Result<Rates, String> {
    let (name, bytes, saved_at) = match &config.source {
        RateSource::File(path) => {
            let mut bytes = Vec::new();
            let read = std::fs::File::open(path)
                .and_then(|it| it.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
            let bytes = read.map(|_| bytes).map_err(|error| error.to_string());
            let saved = std::fs::metadata(path).and_then(|it| it.modified()).ok();
            let saved = saved.and_then(|it| it.duration_since(UNIX_EPOCH).ok());
            (path.display().to_string(), bytes, saved.map_or(now, |it| it.as_secs().min(now)))
        }
        RateSource::Url { client, media_type } => {
            let reply = client.get_accepting(media_type, FILE_BYTES_MAX as u64);
            let reply = reply.map_err(|error| error.to_string());
            let body = reply.and_then(|(status, body)| match status {
                200 => Ok(body),
                _ => Err(format!("the server returned HTTP {status}")),
            });
            ("the rates URL".to_owned(), body, now)
        }
    };
    let rates = bytes.and_then(|bytes| {
        // Read dates as of the day of saving, or a forgotten sheet of 05/01 would be fresh on 1 May.
        let parse = |at| Rates::parse_at(&bytes, at, config.max_age_seconds);
        parse(saved_at).or_else(|_| parse(now)).map_err(|error| error.to_string())
    });
    let codes = Vec::from_iter(config.currencies.iter().map(|it| it.code()));
    let rates = rates.and_then(|it| it.restricted_to(&codes).map_err(|error| error.to_string()));
    let rates = rates.map_err(|cause| format!("{name}: {cause}"))?;
    rates.check_fresh(now, config.max_age_seconds).map_err(|error| error.to_string())?;
    Ok(rates)
}

/// Loads and judges the rates. The caller has locked [`RateCache::loading`].
async fn load_locked(app: &Service, config: &Exchange) -> Result<Loaded, Problem> {
    let (source, now, before) = (config.clone(), app.clock.now(), loaded(app));
    let (rates, error) = match run_on_thread(move |_| download(&source, now)).await? {
        Ok(rates) => (Some(Arc::new(rates)), None),
        Err(error) => (before.rates.clone(), Some(error)),
    };
    catch_up(app).await?;
    let mut baseline = Baseline::read(app, config).await?;
    let mut warnings = Vec::new();
    if let Some(table) = &rates {
        warnings = baseline.warnings(table, now);
        if warnings.is_empty() && error.is_none() {
            baseline.follow(app, table, rates != before.rates).await?;
        }
    }
    let (baseline, tried_at) = (Arc::new(baseline), Some(app.clock.now()));
    let new = Loaded { rates, warnings, baseline, error, tried_at };
    if let Some(error) = new.problem().filter(|it| before.problem().as_ref() != Some(it)) {
        tracing::error!(error, "cannot load the exchange rates");
    }
    *app.domain::<ExternalState>().rates.loaded.lock().unwrap_or_else(PoisonError::into_inner) =
        new.clone();
    Ok(new)
}

async fn load(app: &Service, config: &Exchange) -> Result<Loaded, Problem> {
    let _turn = app.domain::<ExternalState>().rates.loading.lock().await;
    Box::pin(load_locked(app, config)).await
}

/// Returns the loaded rates, unless the accepted ones have changed since they were judged.
async fn cached(app: &Service, config: &Exchange) -> Result<Option<Loaded>, Problem> {
    let baseline = Baseline::read(app, config).await?;
    Ok(Some(loaded(app)).filter(|it| *it.baseline == baseline))
}

/// Returns the rates, loading them first if any gateway has accepted others.
async fn current(app: &Service, config: &Exchange) -> Result<Loaded, Problem> {
    if let Some(loaded) = cached(app, config).await? {
        return Ok(loaded);
    }
    let _turn = app.domain::<ExternalState>().rates.loading.lock().await;
    if let Some(loaded) = cached(app, config).await? {
        return Ok(loaded);
    }
    Box::pin(load_locked(app, config)).await
}

pub(super) fn job() -> Job {
    Job::new("exchange_rates", CLOCK_POLL, |app| Box::pin(load_if_due(app)))
        .only_if(|app| app.rails.exchange.is_some())
}

async fn load_if_due(app: &Arc<Service>) -> Result<Next, Problem> {
    let Some(config) = &app.rails.exchange else { return Ok(Next::Done) };
    let last = loaded(app);
    let interval = last.problem().map_or(config.refresh_seconds, |_| RETRY_SECONDS);
    if last.tried_at.is_some_and(|at| app.clock.now().abs_diff(at) < interval) {
        return Ok(Next::Idle);
    }
    load(app, config).await.map(|_| Next::Wait)
}

fn no_rates() -> Problem {
    Problem::unavailable("the bank has no current exchange rates: try again later")
        .with_code(ErrorCode::StaleRates)
        .with_retry_after(Duration::from_secs(RETRY_SECONDS))
}

/// Fails while rates are held, so that a quote from before a devaluation cannot be used.
pub(super) fn check_not_held(app: &Service) -> Result<(), Problem> {
    if loaded(app).warnings.is_empty() { Ok(()) } else { Err(no_rates()) }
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
    let loaded = current(app, config).await?;
    let is_fresh = |it: &&Rates| it.check_fresh(app.clock.now(), config.max_age_seconds).is_ok();
    let rates = loaded.usable().filter(is_fresh).ok_or_else(no_rates)?;
    pair(rates, config, from, to).ok_or_else(unsupported)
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

fn configured(app: &Service) -> Result<&Exchange, Problem> {
    let detail = "exchange is not configured: add [exchange] to the rails file";
    let missing = || Problem::conflict(detail).with_code(ErrorCode::NoExchange);
    app.rails.exchange.as_ref().ok_or_else(missing)
}

fn bad_rates(detail: impl ToString) -> Problem {
    Problem::conflict(detail).with_code(ErrorCode::BadRates)
}

async fn refresh(call: Call) -> Result<ExchangeRates, Problem> {
    let config = configured(&call.app)?;
    if let Some(problem) = load(&call.app, config).await?.problem() {
        return Err(bad_rates(problem));
    }
    list(call).await
}

/// Accepts the source's rates, if they are still those that the request lists.
async fn accept(call: Call, body: AcceptRates) -> Result<ExchangeRates, Problem> {
    let app = Arc::clone(&call.app);
    let config = configured(&app)?;
    let turn = app.domain::<ExternalState>().rates.loading.lock().await;
    let Loaded { rates, warnings, baseline, error, .. } =
        Box::pin(load_locked(&app, config)).await?;
    if let Some(error) = error {
        return Err(bad_rates(error));
    }
    let Some(rates) = rates.filter(|it| baseline.statements(it) == body.rates) else {
        return Err(bad_rates("the source no longer has these rates: check the current ones"));
    };
    if !warnings.is_empty() {
        Box::pin(Arc::unwrap_or_clone(baseline).replace(&app, &rates)).await?;
    }
    drop(turn);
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
    let loaded = current(app, config).await?;
    let mut error = loaded.problem();
    if let Some(rates) = loaded.usable() {
        let stale = rates.check_fresh(app.clock.now(), config.max_age_seconds).err();
        shown.is_available = stale.is_none() && !is_off(app).await?;
        shown.published = Some(rates.published_at());
        shown.stale_at = Some(rates.stale_at(config.max_age_seconds));
        for &from in &config.currencies {
            for &to in config.currencies.iter().filter(|it| **it != from) {
                shown.rates.extend(pair(rates, config, from, to).map(|[mid, rate]| ExchangeRate {
                    from: from.code(),
                    to: to.code(),
                    mid: mid.to_string(),
                    rate: rate.to_string(),
                    mid_text: mid.statement(),
                    rate_text: rate.statement(),
                }));
            }
        }
        error = error.or(stale.map(|it| it.to_string()));
    }
    shown.markup_basis_points = config.markup_basis_points;
    if is_staff {
        (shown.error, shown.held) = (error, loaded.held());
        for code in loaded.rates.iter().flat_map(|it| it.wide_spreads()) {
            shown.warnings.push(format!(
                "the buying and selling rates of {code} are over 10 % apart: check the source for a typo"
            ));
        }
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
pub async fn open_accounts(app: &Service) -> Result<(), Problem> {
    if app.bank.ask(|bank| bank.fault().is_none()).await? {
        for currency in app.rails.exchange.iter().flat_map(|it| &it.currencies) {
            driver::open_house(app, House::Exchange, *currency).await?;
        }
    }
    Ok(())
}
