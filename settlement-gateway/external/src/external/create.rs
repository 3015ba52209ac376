//! Creates an external payment from a price quote: runs the plugins, records the payment, moves its
//! funds into escrow and submits it to the provider.

use super::outages::Availability;
use super::{bills, books, driver, members, quotes, rails, rates, render};
use hundi_gateway_commerce::vouchers::redeem;
use hundi_gateway_payments::accounts::cash_slips;
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_payments::payments::execute;
use hundi_gateway_payments::payments::pay::decode_entries;
use hundi_gateway_payments::plugins::{self, Pipeline, StepResult, skipped, switched_off};
use hundi_gateway_payments::risk::fraud_screening::{ScreenedPayment, screen};
use hundi_gateway_runtime::config::rails::{Plugin, Step};
use hundi_gateway_service::current_customer::{Call, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::posting::transfer::{
    Routed, RoutedPosting, ScreeningOptions, Target, Transfer, insufficient_funds,
};
use hundi_gateway_service::safety::durability;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::external::{DETAILS, Details, QUOTES, Quote, State};
use hundi_gateway_storage::db::holds::convert;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::House;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::external::{ExternalPayment, NewExternalPayment, Status};
use hundi_gateway_types::dto::rails::PluginResult::Allowed;
use hundi_gateway_types::dto::vouchers::RedeemVoucher;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::fact::Fact as StoredFact;
use hundi_journal::hold::{Actor, HoldTerms};
use hundi_journal::input::{Operation, OperationKind};
use hundi_ledger::money::Amount;
use hundi_rails::Destination;
use hundi_service::money::show;
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;

/// How long a request waits for the payment provider before responding with `pending`.
pub(super) const RESPONSE_WAIT: Duration = Duration::from_secs(8);
/// The tolerated difference between two gateways' clocks.
const SKEW_SECONDS: u64 = 300;

pub(super) async fn create(
    call: Call,
    body: NewExternalPayment,
) -> Result<ExternalPayment, Problem> {
    let (id, Call { app, by: me, .. }) = (ExternalPaymentId(call.reference_or(None)?.0), call);
    let quote = parse::<PaymentId>(&body.quote, "quote")?.0;
    let (memo, allow_fallback) = (cash_slips::parse_memo(body.memo.clone())?, body.allow_fallback);
    // Spawn a task, so that a client disconnect cannot cancel the call to the provider. The
    // provider's reply may be the only proof that nothing was paid.
    let (recorded, is_recorded) = tokio::sync::oneshot::channel();
    let (task, caller) = (Arc::clone(&app), Arc::clone(&me));
    let mut sending = tokio::spawn(async move {
        let done = Box::pin(record(&task, &me, id, quote, &body)).await;
        let new = done.as_ref().ok().cloned().flatten();
        drop(recorded.send(done.map(|it| it.is_some())));
        if let Some(state) = new
            && let Err(problem) = driver::send(&task, state).await
        {
            tracing::warn!(?problem, "an external payment was not sent; will retry");
        }
    });
    let outcome = is_recorded.await.map_err(Problem::internal)?;
    let is_sent_now = matches!(outcome, Ok(true));
    drop(tokio::time::timeout(RESPONSE_WAIT, &mut sending).await);
    let failure =
        outcome.err().unwrap_or_else(|| Problem::internal("a recorded payment is missing"));
    let state = keyed::original_or(failure, || driver::load(&app, id)).await?;
    keyed::check_reach(&caller, CustomerId(state.terms.account))?;
    let details = driver::details(&app, &state).await?;
    // A restore may have lost the details. They may also be those of an interrupted attempt, which
    // must not turn this request into an error once it has moved money.
    let original = details.allow_fallback.filter(|_| !is_sent_now);
    let fields = [
        ("quote", state.quote == quote),
        ("memo", original.is_none() || details.memo == memo),
        ("allow_fallback", original.is_none_or(|it| it == allow_fallback)),
    ];
    keyed::compare("external payment", id, &fields)?;
    let bookings = if is_sent_now { Vec::new() } else { books::load(&app, &[id]).await? };
    Ok(render(state, details, &bookings, false))
}

/// Records an external payment unless it already exists. Returns it if the caller must submit it to
/// the provider.
async fn record(
    app: &Service,
    me: &Customer,
    id: ExternalPaymentId,
    quote_id: [u8; 16],
    body: &NewExternalPayment,
) -> Result<Option<State>, Problem> {
    if let Some(state) = driver::load(app, id).await? {
        // After a crash, a deposit may have no checkout URL yet. Resubmit it to get one, which
        // moves no money.
        let is_checkout = state.expires_at.is_some() && state.status == Status::Pending;
        let lacks_link = is_checkout && driver::details(app, &state).await?.checkout_url.is_none();
        return Ok(lacks_link.then_some(state));
    }
    durability::check_writable(app)?;
    let quote = set_user(app, me, quote_id, id, Some(id)).await?;
    let posted = post(app, me, (id, quote_id), quote, body).await;
    if posted
        .as_ref()
        .is_err_and(|it| !it.is_server_error() || it.has_code(ErrorCode::RailUnavailable))
    {
        match driver::load(app, id).await? {
            // The payment exists despite the error: the ledger refused to escrow its funds, or a
            // concurrent request with this idempotency key created it. Bring its state up to date.
            Some(state) => drop(driver::requery(app, state).await?),
            None => drop(set_user(app, me, quote_id, id, None).await),
        }
    }
    posted
}

/// Marks a price quote as used by `payment`, or as unused if `used_by` is `None`. Fails if another
/// payment has used it.
async fn set_user(
    app: &Service,
    me: &Customer,
    quote_id: [u8; 16],
    payment: ExternalPaymentId,
    used_by: Option<ExternalPaymentId>,
) -> Result<Quote, Problem> {
    let accounts = Vec::from_iter(me.accounts.iter().map(|(account, _)| account.0));
    let found = app.with_db_at(move |db, now| {
        let found = QUOTES.get(db, &quote_id)?.filter(|it| accounts.contains(&it.terms.account));
        let is_valid =
            |it: &Quote| (it.created_at.saturating_sub(SKEW_SECONDS)..it.expires_at).contains(&now);
        let is_taken = |it: &Quote| it.used_by.is_some_and(|it| it != payment);
        match found.filter(|it| is_valid(it) || is_taken(it)) {
            Some(quote) if !is_taken(&quote) => {
                QUOTES.swap(db, &quote_id, &quote, &Quote { used_by, ..quote.clone() })
            }
            other => Ok(other),
        }
    });
    match found.await? {
        Some(quote) if quote.used_by == used_by => Ok(quote),
        Some(_) => Err(Problem::conflict(
            "this quote has been used: check your payments, or get a new one",
        )
        .with_code(ErrorCode::QuoteUsed)),
        None => Err(Problem::conflict(
            "this quote has expired: check that you have not paid it, then get a new one",
        )
        .with_code(ErrorCode::QuoteExpired)),
    }
}

async fn post(
    app: &Service,
    me: &Customer,
    (id, quote_id): (ExternalPaymentId, [u8; 16]),
    quote: Quote,
    body: &NewExternalPayment,
) -> Result<Option<State>, Problem> {
    let Quote { terms, mut routes, details, bill, bill_number, .. } = quote;
    let now_micros = app.clock.micros();
    routes.truncate(if body.allow_fallback { routes.len() } else { 1 });
    let availability = Availability::load(app).await?;
    let is_usable = routes.iter().any(|it| {
        availability.allows(app, &it.rail, terms.kind.is_inbound(), &terms.receive_currency)
    });
    if !is_usable || writable_time(app).await?.is_none() {
        return Err(rails::unavailable());
    }
    for route in &mut routes {
        let reference = rails::find(app, &route.rail)
            .map(|it| it.adapter.reference(&id.0, now_micros / 1_000_000));
        route.reference = match reference {
            None if terms.payee.is_none() => return Err(rails::unavailable()),
            reference => reference.unwrap_or_else(|| id.to_string()),
        };
    }
    routes[0].sends = 1;
    let details = Details {
        memo: cash_slips::parse_memo(body.memo.clone())?,
        allow_fallback: Some(body.allow_fallback),
        ..details
    };
    let expires_at = match details.destinations.first() {
        Some(Destination::Checkout { valid_minutes, .. }) => {
            Some(now_micros / 1_000_000 + 60 * u64::from(*valid_minutes))
        }
        _ => None,
    };
    let state = State {
        id,
        version: 0,
        quote: quote_id,
        created_micros: now_micros,
        changed_micros: now_micros,
        status: Status::Pending,
        reason: None,
        terms,
        routes,
        current: 0,
        expires_at,
    };
    quotes::check_debts(app, &state.terms, state.held_minor()).await?;
    let is_new = if state.terms.kind.is_inbound() {
        save_details(app, &state, details).await?;
        driver::commit(app, &state, Actor::Bank).await?
    } else {
        Box::pin(members::check_code_unpaid(app, &state, &details)).await?;
        let claim = match bill {
            Some(bill) => Some(Box::pin(bills::claim(app, me, bill, &state)).await?),
            None => None,
        };
        let mut paid = transfer(&state, &details, body, claim)?;
        paid.memo = paid.memo.or(bill_number);
        let screening = run_plugins(app, me, &paid, (&state, details), body.token.as_deref());
        let posted = execute::check_and_post(app, me, &paid, screening).await;
        if let Some(bill) = bill
            && posted.as_ref().is_err_and(|it| it.has_code(ErrorCode::ReferenceUsed))
        {
            return Err(Box::pin(bills::lost_race(app, me, bill)).await);
        }
        posted?.is_some()
    };
    Ok(is_new.then_some(state))
}

/// Stores an external payment's details in the database. Call it before recording the payment
/// itself.
pub(super) async fn save_details(
    app: &Service,
    state: &State,
    details: Details,
) -> Result<(), Problem> {
    let insert = DETAILS.adding(&state.details_key(), Some(state.terms.account), &details)?;
    app.with_db(move |db| db.change(&[insert]).map(drop)).await
}

fn transfer(
    state: &State,
    details: &Details,
    body: &NewExternalPayment,
    claim: Option<Box<StoredFact>>,
) -> Result<Transfer, Problem> {
    let (reference, from) = (state.id.0, CustomerId(state.terms.account));
    let (currency, amount) =
        (driver::currency(&state.terms.currency)?, Amount::new(state.held_minor())?);
    let payee = state.terms.payee.map(CustomerId);
    let posting = match payee {
        Some(_) if state.terms.is_converted() => {
            RoutedPosting::Exchange(driver::exchange_legs(state)?.into())
        }
        Some(to) => RoutedPosting::Transfer(Operation {
            kind: OperationKind::Transfer { from, to },
            currency,
            amount,
            reference,
        }),
        None => {
            let now = state.created_micros / 1_000_000;
            let terms = HoldTerms {
                payee: Some(House::Transit.account(currency)),
                ..HoldTerms::new(reference, convert::EXTERNAL, from, (amount, currency), now)
            };
            RoutedPosting::Hold(terms.into())
        }
    };
    Ok(Transfer {
        key: None,
        id: PaymentId(reference),
        from,
        target: Target::Routed(
            Routed {
                posting,
                intent: driver::note(state),
                record: state.record_id(),
                claim,
                payee,
            }
            .into(),
        ),
        currency,
        amount,
        memo: details.memo.clone(),
        recalled: decode_entries(&body.entries)?,
        terms: ScreeningOptions::from_location(body.place)?,
    })
}

async fn run_plugins<'a>(
    app: &'a Service,
    me: &Customer,
    paid: &Transfer,
    (state, details): (&State, Details),
    token: Option<&str>,
) -> Result<ScreenedPayment<'a>, Problem> {
    let mut pipeline = Pipeline::new(app, paid.id).await?;
    let mut screened = ScreenedPayment::default();
    let mut request = plugins::describe(paid, "");
    request["type"] = json!(state.terms.kind);
    request["rail"] = json!(state.route().rail);
    request["destination"] = json!(details.destinations.first());
    request["to_name"] = json!(details.to_name);
    for plugin @ Plugin { step, .. } in &app.rails.plugins {
        let is_on = pipeline.is_on(plugin);
        let work = async {
            match step {
                Step::Exchange => exchange_step(app, state, is_on).await,
                Step::Token => token_step(app, me, paid, token, is_on).await,
                _ if !is_on => switched_off(),
                Step::Risk => {
                    screened = screen(app, me, paid).await?;
                    Ok((Allowed, String::new()))
                }
                Step::Http(http) => plugins::ask(http, &request).await,
            }
        };
        pipeline.run(plugin, work).await?;
    }
    pipeline.save().await?;
    // Check the balance early. The ledger checks it too, but only after the payment is recorded,
    // which would leave a failed payment on record.
    let (account, currency) = (Account::Customer(paid.from), paid.currency);
    let balance = app.bank.ask(move |bank| available_balance(bank, account, currency)).await?;
    if paid.recalled.is_empty() && balance < paid.amount.minor() {
        return Err(insufficient_funds().short_of(account));
    }
    save_details(app, state, details).await?;
    Ok(screened)
}

async fn exchange_step(app: &Service, state: &State, is_on: bool) -> StepResult {
    let terms = &state.terms;
    let Some(rate) = &terms.rate else { return skipped("no conversion") };
    if !is_on {
        return Err(rates::switched_off());
    }
    rates::check_not_held(app)?;
    let (sold, bought) =
        (driver::currency(&terms.currency)?, driver::currency(&terms.receive_currency)?);
    if terms.payee.is_some() {
        quotes::check_liquidity(app, bought, terms.receive_minor).await?;
    }
    let (sold, bought) = (show(terms.amount_minor, sold), show(terms.receive_minor, bought));
    let (from, to) = (&terms.currency, &terms.receive_currency);
    Ok((Allowed, format!("{sold} to {bought} at 1 {from} = {rate} {to}")))
}

async fn token_step(
    app: &Service,
    me: &Customer,
    paid: &Transfer,
    token: Option<&str>,
    is_on: bool,
) -> StepResult {
    let Some(code) = token else { return skipped("no token") };
    if !is_on {
        let detail = "the bank has switched off paying with a voucher: redeem it first, then pay";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::TokenOff));
    }
    let request = RedeemVoucher { code: code.to_owned(), account: Some(paid.from.to_string()) };
    let voucher = redeem::for_customer(app, me, request).await?;
    Ok((Allowed, format!("redeemed {}", show(voucher.amount_minor, paid.currency))))
}
