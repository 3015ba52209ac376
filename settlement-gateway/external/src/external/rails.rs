//! Run-time state of payment providers (rails): calls through a circuit breaker, health status, and
//! enabling or disabling by staff.

use super::accounts::totals::DayCache;
use super::catalogue::Catalogue;
use super::outages::{self, Availability};
use super::rates::RateCache;
use super::remedies;
use crate::interbank::Interbank;
use hundi_gateway_runtime::config::rails::{BOOKS, CLEARING, Rail, Rails};
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Caller, Command, act, read_page};
use hundi_gateway_service::domain_state::DomainState;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::toggles;
use hundi_gateway_service::{Service, run_on_thread};
use hundi_gateway_storage::db::currency_bounds;
use hundi_gateway_storage::db::rails::Component;
use hundi_gateway_types::base::breaker::Breaker;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::interbank;
use hundi_gateway_types::base::redact::redact;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::rails::{
    Rail as RailResponse, RailStatus, Rails as RailList, Tariff,
};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_rails::{Adapter, CallError, Request, Submitted};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

pub(super) fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/rails",
            "List rails with their limits, fees and health",
            list,
            |list| &mut list.rails,
            |it| it.name.clone(),
        )
        .scopes(&[Read]),
        act(Reviewer, "/v1/rails/{name}/on", "Switch a rail on", |call| toggle(call, true))
            .scopes(MANAGE_FUNDS)
            .audited(),
        act(Reviewer, "/v1/rails/{name}/off", "Stop new payments on a rail", |call| {
            toggle(call, false)
        })
        .scopes(MANAGE_FUNDS)
        .audited(),
    ]
}

/// Maximum concurrent calls per payment provider. Each uses a thread.
const CALLS_MAX: usize = 64;
const QUEUE_TIMEOUT: Duration = Duration::from_secs(10);

/// The in-memory state of external payments on this gateway.
#[derive(Debug)]
pub struct ExternalState {
    rails: BTreeMap<String, (Mutex<Breaker>, Arc<Semaphore>)>,
    pub(super) catalogue: Catalogue,
    pub(super) rates: RateCache,
    pub(super) day_totals: Arc<DayCache>,
    /// Wakes the background worker when a provider's webhook has queued a task.
    pub(super) queued: Notify,
    sms_error: Mutex<Option<String>>,
}

impl DomainState for ExternalState {
    fn new(app: &Service) -> Self {
        let rail =
            |it: &Rail| (it.name.clone(), (Mutex::default(), Semaphore::new(CALLS_MAX).into()));
        Self {
            rails: app.rails.rails.iter().map(rail).collect(),
            catalogue: Catalogue::default(),
            rates: RateCache::default(),
            day_totals: Arc::default(),
            queued: Notify::new(),
            sms_error: Mutex::default(),
        }
    }
}

/// Logs the problems in the rails file that do not prevent a start.
pub fn log_warnings(config: &Rails) {
    for rail in &config.rails {
        for error in &rail.ignored_tariffs {
            tracing::error!(rail = rail.name, %error, "a tariff is ignored: remove it");
        }
        for warning in &rail.warnings {
            tracing::warn!(rail = rail.name, %warning, "check the rails file");
        }
    }
}

impl ExternalState {
    /// The reason why the last text message was not sent.
    pub fn sms_error(&self) -> MutexGuard<'_, Option<String>> {
        self.sms_error.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn breaker(&self, name: &str) -> Option<MutexGuard<'_, Breaker>> {
        Some(self.rails.get(name)?.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

pub(super) fn find<'a>(app: &'a Service, name: &str) -> Option<&'a Rail> {
    app.rails.rails.iter().find(|it| it.name == name)
}

/// Whether a payment provider's circuit breaker is open, so that calls are refused.
pub(super) fn is_open(app: &Service, name: &str) -> bool {
    app.domain::<ExternalState>().breaker(name).is_some_and(|it| it.is_open(app.clock.now()))
}

/// Queries a payment provider about a payment. The outcome counts towards its circuit breaker.
pub(super) async fn call<T: Send + 'static>(
    app: &Service,
    name: &str,
    work: impl FnOnce(&dyn Adapter) -> Result<T, CallError> + Send + 'static,
) -> Result<T, CallError> {
    admit(app, name)?;
    let done = run(app, name, work).await;
    record(app, name, done.as_ref().err().map(|it| log(name, it)));
    done
}

/// Submits a payment. An error in the reply may concern only payments like this one, so `outages`
/// counts it instead of the circuit breaker.
pub(super) async fn submit(
    app: &Service,
    name: &str,
    request: Request,
) -> Result<Submitted, CallError> {
    admit(app, name)?;
    let done = run(app, name, move |it| it.submit(&request)).await;
    if !matches!(done, Err(CallError::Unknown(_))) {
        record(app, name, done.as_ref().err().map(|it| redact(&it.to_string(), "")));
    }
    done
}

/// Calls a payment provider for a look-up. Staff see its error, but it bypasses the circuit breaker,
/// so that a customer's bad input cannot trip it.
pub(super) async fn look_up<T: Send + 'static>(
    app: &Service,
    name: &str,
    work: impl FnOnce(&dyn Adapter) -> Result<T, CallError> + Send + 'static,
) -> Result<T, CallError> {
    let done = run(app, name, work).await;
    let error = done.as_ref().err().map(|it| log(name, it));
    if let Some(mut breaker) = app.domain::<ExternalState>().breaker(name) {
        breaker.note(error);
    }
    done
}

/// Logs a call's error without personal data, and returns that text.
fn log(name: &str, error: &CallError) -> String {
    let error = redact(&error.to_string(), "");
    tracing::warn!(rail = name, error, "a call to a rail failed");
    error
}

fn admit(app: &Service, name: &str) -> Result<(), CallError> {
    if app.domain::<ExternalState>().breaker(name).is_some_and(|mut it| !it.admit(app.clock.now()))
    {
        return Err(CallError::NotSent("the circuit breaker is open".to_owned()));
    }
    Ok(())
}

fn record(app: &Service, name: &str, error: Option<String>) {
    let Some(mut breaker) = app.domain::<ExternalState>().breaker(name) else { return };
    let was_tripped = breaker.is_tripped();
    breaker.record(app.clock.now(), error);
    match (was_tripped, breaker.is_tripped()) {
        (false, true) => tracing::error!(rail = name, error = breaker.last_error, "a rail is down"),
        (true, false) => tracing::info!(rail = name, "a rail is up again"),
        _ => {}
    }
}

/// Waits until a rail can take one more concurrent call.
pub(super) async fn permit<'a>(
    app: &'a Service,
    name: &str,
) -> Result<(&'a Rail, OwnedSemaphorePermit), CallError> {
    let not_sent = |why: &str| CallError::NotSent(why.to_owned());
    let found = find(app, name).zip(app.domain::<ExternalState>().rails.get(name));
    let (rail, (_, permits)) = found.ok_or_else(|| not_sent("this gateway lacks the rail"))?;
    match tokio::time::timeout(QUEUE_TIMEOUT, Arc::clone(permits).acquire_owned()).await {
        Ok(Ok(permit)) => Ok((rail, permit)),
        _ => Err(not_sent("too many calls are in progress")),
    }
}

async fn run<T: Send + 'static>(
    app: &Service,
    name: &str,
    work: impl FnOnce(&dyn Adapter) -> Result<T, CallError> + Send + 'static,
) -> Result<T, CallError> {
    let (rail, permit) = permit(app, name).await?;
    let adapter = Arc::clone(&rail.adapter);
    let done = run_on_thread(move |_| {
        let _permit = permit;
        work(&*adapter)
    });
    done.await.map_err(|why| CallError::Unknown(why.to_dto().detail))?
}

pub(super) fn unavailable() -> Problem {
    Problem::unavailable("this service is unavailable just now. Nothing was paid: try again later")
        .with_code(ErrorCode::RailUnavailable)
        .with_retry_after(Duration::from_secs(30))
}

pub(super) async fn list<By: Caller>(Call { app, by, .. }: Call<By>) -> Result<RailList, Problem> {
    describe(&app, by.customer().is_none()).await
}

pub(crate) async fn describe(app: &Service, is_staff: bool) -> Result<RailList, Problem> {
    let availability = Availability::load(app).await?;
    let read =
        app.bank.ask(|bank| (bank.fault().is_some(), bank.network().definition().banks.len()));
    let (is_stopped, banks) = read.await?;
    let exchange = app.rails.exchange.iter().flat_map(|it| &it.currencies);
    let exchange_currencies = Vec::from_iter(exchange.map(|it| it.code()));
    let currencies = app.with_db(currency_bounds).await?.into_iter().map(|it| it.code());
    let currencies: BTreeSet<String> = currencies.chain(exchange_currencies.clone()).collect();
    let transfers = Vec::from_iter(currencies.into_iter().map(|it| Tariff::free("transfer", it)));
    let render = |name: &str, title: &str, provider: &str, tariffs: &[Tariff]| {
        let breaker =
            app.domain::<ExternalState>().breaker(name).map(|it| it.clone()).unwrap_or_default();
        let offer = |it: &Tariff| Tariff {
            is_available: !is_stopped
                && availability.allows(app, name, it.service == "deposit", &it.currency),
            ..it.clone()
        };
        let tariffs = Vec::from_iter(tariffs.iter().map(offer));
        let failing = Vec::from_iter(availability.outages.iter().filter(|it| it.flow.rail == name));
        // Wallets avoid a rail that is down, so customers see that only if all its services are.
        let is_down = failing.iter().any(|it| outages::is_down(it))
            && (is_staff || !tariffs.iter().any(|it| it.is_available));
        let mut errors = Vec::from_iter(failing.into_iter().map(outages::describe));
        let member = app.domain::<Interbank>().peers.iter().find(|it| it.rail() == name);
        // A member's link is checked every minute, but its rail's last call may be days old.
        let call_error =
            breaker.last_error.clone().filter(|_| member.is_none() || breaker.is_tripped());
        errors.extend(member.and_then(|it| it.link_error()).or(call_error));
        let status = if availability.is_off(name) {
            RailStatus::Off
        } else if is_stopped || is_down || breaker.is_open(app.clock.now()) {
            RailStatus::Down
        } else if errors.is_empty() {
            RailStatus::Up
        } else {
            RailStatus::Degraded
        };
        let config = find(app, name).filter(|_| is_staff);
        let needs_remedy = is_staff && status == RailStatus::Down && !errors.is_empty();
        RailResponse {
            name: name.to_owned(),
            title: title.to_owned(),
            provider: provider.to_owned(),
            status,
            tariffs,
            issues_codes: find(app, name).is_some_and(|it| it.merchant_id.is_some()),
            last_error: (is_staff && !errors.is_empty()).then(|| errors.join("; ")),
            ignored_tariffs: config.map(|it| it.ignored_tariffs.clone()).unwrap_or_default(),
            warnings: config.map(|it| it.warnings.clone()).unwrap_or_default(),
            next_step: needs_remedy.then(|| remedies::next_step(provider, &errors)),
        }
    };
    let mut rails = vec![render(BOOKS, &app.state.bank_name, BOOKS, &transfers)];
    rails.extend((banks > 1).then(|| render(CLEARING, "Clearing", CLEARING, &transfers)));
    rails.extend(
        app.rails.rails.iter().map(|it| render(&it.name, &it.title, it.provider, &it.tariffs)),
    );
    let sms_error = app.domain::<ExternalState>().sms_error().clone().filter(|_| is_staff);
    Ok(RailList {
        rails,
        exchange_currencies,
        can_verify_phone: app.rails.sms.is_some(),
        sms_error,
    })
}

pub(super) fn missing() -> Problem {
    Problem::not_found("there is no such rail: check its name").with_code(ErrorCode::NoRail)
}

async fn toggle(Call { app, at: name, .. }: Call, is_on: bool) -> Result<RailList, Problem> {
    let is_bank = toggles::other_banks(&app).into_iter().any(|it| interbank::rail(it) == name);
    if find(&app, &name).is_none() && !is_bank && ![BOOKS, CLEARING].contains(&&*name) {
        return Err(missing());
    }
    toggles::set(&app, Component::Rail(name.clone()), is_on).await?;
    if is_on {
        record(&app, &name, None);
        outages::clear(&app, name).await?;
    }
    describe(&app, true).await
}
