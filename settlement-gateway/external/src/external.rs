//! External payments: money that enters or leaves through a payment provider (rail), and currency
//! exchange (docs/decisions/0037-run-external-payments-on-one-state-machine.md).
//!
//! `quotes` prices a payment and `create` posts it. `machine` decides each later step, `driver`
//! executes it, and `worker` repeats that until the outcome is known. `books` keeps the providers'
//! accounts, `members` makes other banks rails, and `savings` the bank's core. This file reads payments.

pub mod accounts;
mod bills;
pub(crate) mod books;
pub mod catalogue;
mod codes;
pub mod core_ledger;
mod create;
mod driver;
mod machine;
pub mod members;
mod monitoring;
mod outages;
pub mod quotes;
pub mod rails;
pub mod rates;
pub mod reconciliation;
pub mod refunds;
mod remedies;
pub mod savings;
pub mod worker;

use crate::interbank::Interbank;
pub use books::receivables::unstated_debts;
use data_encoding::HEXLOWER;
use hundi_gateway_service::access::{MANAGE_FUNDS, RateClass};
use hundi_gateway_service::command::{
    Call, Caller, Command, act, change, change_or_pend, find as search, read, read_page,
};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::CurrentCustomer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;

use hundi_gateway_service::idempotency::IdempotencyScope;
use hundi_gateway_service::paging::key_before;
use hundi_gateway_service::posting::versioned;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, account_ref, parse};
use hundi_gateway_storage::db::external::bookings::{Booked, Booking};
use hundi_gateway_storage::db::external::{
    self, DETAILS, Details, INDEX, PAYMENTS, REVIEWS, State,
};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::bookings::{BookingKind, ExternalPaymentStep};
use hundi_gateway_types::dto::effects::{BANK, Effect, EffectKind, PROVIDER};
use hundi_gateway_types::dto::external::{
    Attempt, ExternalPayment, ExternalPaymentFilter, ExternalPayments, Reason, Resolution, Status,
    Terms,
};
use hundi_gateway_types::dto::integrations::ApiScope::{PayOut, Read};
use hundi_gateway_types::dto::staff::Role::{Admin, Support};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::Actor;

pub fn commands() -> Vec<Command<CurrentCustomer>> {
    let mut all = vec![
        change(Authenticated, "/v1/quotes", "Get the price of an external payment", quotes::create)
            .scopes(&[PayOut]),
        change_or_pend(
            Authenticated,
            "/v1/external-payments",
            "Execute a quote",
            create::create,
            is_open,
        )
        .scopes(&[PayOut])
        .rate(RateClass::Payment)
        .idempotent(IdempotencyScope::External)
        .payment_attempt(),
        act(Authenticated, REFRESH, "Ask the rail for a payment's status", refresh).scopes(&[Read]),
        read_page(
            "/v1/rails",
            "List rails with their limits, fees and health",
            rails::list,
            |list| &mut list.rails,
            |it| it.name.clone(),
        )
        .scopes(&[Read]),
        read_page(
            "/v1/rates",
            "List exchange rates",
            rates::list,
            |list| &mut list.rates,
            |it| format!("{} {}", it.from, it.to),
        )
        .scopes(&[Read]),
    ];
    all.extend(readers().into_iter().chain(catalogue::commands()).chain(codes::commands()));
    all.extend(savings::commands());
    all
}

pub fn admin_commands() -> Vec<Command> {
    let mut all = vec![
        act(Support, REFRESH, "Ask the rail for a payment's status", refresh)
            .scopes(MANAGE_FUNDS)
            .without_change_request(),
        change(Admin, "/v1/external-payments/{id}/resolve", "Decide an unknown outcome", resolve)
            .audited()
            .requires_approval()
            .with_preview(preview_resolution),
    ];
    all.extend(readers().into_iter().chain(rails::commands()).chain(rates::commands()));
    all.extend(accounts::commands().into_iter().chain(savings::links::commands()));
    all.extend(reconciliation::commands().into_iter().chain(books::commands()));
    all
}

/// Returns the background jobs for external payments.
pub fn jobs() -> [Job; 6] {
    [
        worker::job(),
        accounts::readings::job(),
        rates::job(),
        reconciliation::job(),
        savings::sweeps::job(),
        monitoring::job(),
    ]
}

fn readers<By: Caller>() -> Vec<Command<By>> {
    vec![
        search("/v1/external-payments", "List external payments", list).scopes(&[Read]),
        read("/v1/external-payments/{id}", "Get an external payment", show).scopes(&[Read]),
    ]
}

const REFRESH: &str = "/v1/external-payments/{id}/refresh";
const PAGE: usize = 20;
const PAGE_MAX: usize = 100;

fn is_open(payment: &ExternalPayment) -> bool {
    matches!(payment.status, Status::Pending | Status::NeedsReview)
}

/// Loads an external payment in its customer-facing form.
pub async fn find(
    app: &Service,
    id: ExternalPaymentId,
) -> Result<Option<ExternalPayment>, Problem> {
    let Some(state) = driver::load(app, id).await? else { return Ok(None) };
    describe(app, state, false).await.map(Some)
}

async fn describe(app: &Service, state: State, is_staff: bool) -> Result<ExternalPayment, Problem> {
    let (details, bookings) =
        (driver::details(app, &state).await?, books::load(app, &[state.id]).await?);
    Ok(render(state, details, &bookings, is_staff))
}

/// Returns the ID of the price quote from which an external payment was created.
pub async fn executed_quote(
    app: &Service,
    id: ExternalPaymentId,
) -> Result<Option<String>, Problem> {
    Ok(driver::load(app, id).await?.map(|it| PaymentId(it.quote).to_string()))
}

async fn find_for<By: Caller>(app: &Service, by: &By, id: &str) -> Result<State, Problem> {
    let found = driver::load(app, parse(id, "payment")?).await?;
    let may_read = |it: &State| {
        by.customer().is_none_or(|me| me.all_accounts().contains(&CustomerId(it.terms.account)))
    };
    found.filter(may_read).ok_or_else(|| {
        Problem::not_found("there is no such external payment: check its ID")
            .with_code(ErrorCode::NoPayment)
    })
}

async fn show<By: Caller>(Call { app, by, at, .. }: Call<By>) -> Result<ExternalPayment, Problem> {
    let state = find_for(&app, &by, &at).await?;
    describe(&app, state, by.customer().is_none()).await
}

async fn refresh<By: Caller>(call: Call<By>) -> Result<ExternalPayment, Problem> {
    let state = find_for(&call.app, &call.by, &call.at).await?;
    if let Some(me) = call.by.customer() {
        call.app.cache.check_update_rate(&me.key)?;
    }
    if machine::awaits_rail(&state) {
        driver::requery(&call.app, state.clone()).await?;
        if call.by.customer().is_none() {
            reconciliation::recheck_cases(&call.app, &state).await?;
        }
    } else if call.by.customer().is_none() && state.terms.payee.is_none() && !state.is_from_member()
    {
        driver::inspect(&call.app, &state).await?;
        for route in &state.routes[..=usize::from(state.current)] {
            reconciliation::recheck(&call.app, &route.rail, &route.reference).await?;
        }
    }
    show(call).await
}

async fn preview_resolution(call: Call, body: Resolution) -> Result<Vec<Effect>, Problem> {
    let state = find_for(&call.app, &call.by, &call.at).await?;
    let (account, currency) =
        (CustomerId(state.terms.account), driver::currency(&state.terms.currency)?);
    let (credited, debited) = (state.terms.amount_minor, state.route().total_minor);
    Ok(vec![match (state.terms.kind.is_inbound(), body.outcome == Status::Succeeded) {
        (true, true) => EffectKind::Pay.of(PROVIDER, account, currency, credited),
        (true, false) => EffectKind::Cancel.of(PROVIDER, account, currency, credited),
        (false, true) => EffectKind::Pay.of(account, PROVIDER, currency, debited),
        (false, false) => EffectKind::Release.of(BANK, account, currency, debited),
    }])
}

async fn resolve(call: Call, body: Resolution) -> Result<ExternalPayment, Problem> {
    let is_paid = match body.outcome {
        Status::Succeeded => true,
        Status::Failed => false,
        _ => return Err(Problem::input("`outcome` must be `succeeded` or `failed`")),
    };
    // Query the payment provider first: its result takes precedence over a manual decision.
    driver::requery(&call.app, find_for(&call.app, &call.by, &call.at).await?).await?;
    let state = find_for(&call.app, &call.by, &call.at).await?;
    if state.status == Status::NeedsReview {
        let is_to_member =
            state.member().is_some_and(|it| call.app.domain::<Interbank>().peer(it).is_ok());
        if is_to_member && state.reason == Some(Reason::Unconfirmed) {
            return Err(Problem::conflict(
                "the member may have credited this payment, which ends by itself once it answers. If it never will, remove it from the rails file first",
            ));
        }
        driver::resolve(&call.app, &state, is_paid, Actor::Staff(call.number.map(|it| it.0)))
            .await?;
    }
    reconciliation::recheck_cases(&call.app, &state).await?;
    let payment = show(call).await?;
    let detail = match payment.status {
        status if status == body.outcome => return Ok(payment),
        Status::Succeeded => "this payment has succeeded, so it cannot be failed",
        Status::Failed | Status::Expired => "this payment has ended unpaid, so it cannot succeed",
        _ => "this payment is still in progress: it can be resolved once it is under review",
    };
    Err(Problem::conflict(detail).with_code(ErrorCode::NotUnderReview))
}

async fn list<By: Caller>(
    Call { app, by, .. }: Call<By>,
    filter: ExternalPaymentFilter,
) -> Result<ExternalPayments, Problem> {
    let limit = filter.limit.unwrap_or(PAGE);
    if !(1..=PAGE_MAX).contains(&limit) {
        let detail = format!("`limit` must be from 1 to {PAGE_MAX}: use `after` for further pages");
        return Err(Problem::input(detail).with_code(ErrorCode::Limit));
    }
    let own = by.customer().map(|me| me.all_accounts());
    let (is_staff, before, status) =
        (own.is_none(), key_before(filter.after.as_deref())?, filter.status);
    let accounts = match (own, &filter.account) {
        (None, None) => vec![None],
        (None, Some(text)) => vec![Some(account_ref::resolve(&app, text).await?.0)],
        (Some(own), text) => {
            let is_named =
                |it: &&CustomerId| text.as_ref().is_none_or(|text| account_ref::names(text, **it));
            own.iter().filter(is_named).map(|it| Some(it.0)).collect()
        }
    };
    let index =
        if accounts == [None] && status == Some(Status::NeedsReview) { REVIEWS } else { INDEX };
    let read = projection::with_db(&app, move |db| {
        let mut rows = Vec::new();
        for account in accounts {
            rows.extend(index.before(db, account, &before, limit + 1)?);
        }
        rows.sort_unstable_by(|one, other| other.cmp(one));
        let next = rows.get(limit).map(|_| HEXLOWER.encode(&rows[limit - 1].0));
        let ids = Vec::from_iter(rows.into_iter().take(limit).map(|(_, id)| id.0));
        let mut states = PAYMENTS.about_any(db, &ids)?;

        states.sort_by_key(|it| std::cmp::Reverse(it.position()));
        Ok((states, next))
    });
    let (states, next) = read.await?;
    let states = versioned::retain_journalled(&app, states, State::record_id).await?;
    let mut bookings = books::load(&app, &Vec::from_iter(states.iter().map(|it| it.id))).await?;
    app.with_db(move |db| {
        let mut payments = Vec::new();
        for state in states {
            let details = DETAILS.get(db, &state.details_key())?.unwrap_or_default();
            let is_own = |it: &mut Booking| it.step.is_some_and(|it| it.payment == state.id);
            let own = Vec::from_iter(bookings.extract_if(.., is_own));
            payments.push(render(state, details, &own, is_staff));
        }
        payments.retain(|it| status.is_none_or(|status| status == it.status));
        Ok(ExternalPayments { payments, next })
    })
    .await
}

fn render_terms(terms: &external::Terms, total_minor: u64, details: &Details) -> Terms {
    Terms {
        kind: terms.kind,
        account: CustomerId(terms.account).to_string(),
        currency: terms.currency.clone(),
        amount_minor: terms.amount_minor,
        fee_minor: total_minor - terms.amount_minor,
        total_minor,
        receive_currency: terms.receive_currency.clone(),
        receive_minor: terms.receive_minor,
        rate: terms.rate.clone(),
        to_name: details.to_name.clone(),
        to_detail: details.to_detail.clone(),
    }
}

fn render(state: State, details: Details, bookings: &[Booking], is_staff: bool) -> ExternalPayment {
    let provider_message = details.provider_words().filter(|_| is_staff);
    let booked = Booked::of(&state, bookings);
    let status = booked.status(&state);
    // If a step has changed the status, `steps` is the reason.
    let reason = state.reason.filter(|_| status == state.status);
    let steps =
        bookings.iter().filter(|it| !matches!(it.kind, BookingKind::Payment | BookingKind::Charge));
    let steps = Vec::from_iter(steps.map(|it| ExternalPaymentStep {
        id: it.id.to_string(),
        kind: it.kind,
        created_at: it.at_micros / 1_000_000,
        amount_minor: it.amount_minor,
    }));
    let has_costs =
        is_staff && !booked.is_legacy && state.terms.payee.is_none() && state.member().is_none();
    let attempts = state.routes.iter().filter(|it| it.sends > 0).map(|it| Attempt {
        rail: it.rail.clone(),
        reference: it.reference.clone(),
        failure: it.failure,
    });
    ExternalPayment {
        id: state.id.to_string(),
        quote: (state.quote != state.id.0 && state.refund_of().is_none() && !state.is_savings())
            .then(|| PaymentId(state.quote).to_string()),
        refund_of: state.refund_of().map(|it| it.to_string()),
        savings: state.is_savings(),
        status,
        reason,
        created_at: state.created_micros / 1_000_000,
        created: state.created_micros / 1_000_000,
        updated: steps.last().map_or(state.changed_micros / 1_000_000, |it| it.created_at),
        terms: render_terms(&state.terms, state.route().total_minor, &details),
        memo: details.memo,
        planned_rail: state.routes[0].rail.clone(),
        actual_rail: state.route().rail.clone(),
        attempts: attempts.collect(),
        checkout_url: details.checkout_url.filter(|_| !is_staff && state.status == Status::Pending),
        expires_at: state.expires_at,
        expires: state.expires_at,
        provider_message,
        steps,
        owed_minor: booked.owed_minor,
        charge_minor: has_costs.then_some(booked.charge_minor),
        commission_minor: has_costs.then_some(booked.commission_minor),
    }
}
