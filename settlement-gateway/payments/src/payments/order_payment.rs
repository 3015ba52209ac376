//! Pays an order through the ordinary payment path, so that policies, KYC limits and risk rules
//! apply. The request is a [`NewPayment`], which an approval can store and run later.

use super::execute::transfer;
use super::new_payment::{NewPayment, OrderPayee};
use super::pay::{check_review_state, decode_entries, owns_account};
use crate::risk::held_payments::HOLD_SECONDS_MAX;
use axum::http::StatusCode;
use hundi_api::customer::Payment;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::order_log::{self, Funding, status_error};
use hundi_gateway_service::posting::transfer::{ScreeningOptions, Target, Transfer};
use hundi_gateway_service::posting::{holds, lookup, versioned};
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::holds::convert;
use hundi_gateway_storage::db::mandates;
use hundi_gateway_storage::db::orders::{self, Order, State};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::orders::{CaptureMethod, Failure, OrderStatus, PaymentMethod};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{EscrowId, HoldTerms};
use hundi_ledger::money::Amount;
use hundi_risk::DAY;
use serde_json::json;

/// The time that a merchant has to capture, including any risk review.
const AUTHORIZATION_SECONDS: u64 = 7 * DAY;
/// Declined payments are recorded in an order only until it has this many versions, so that
/// repeated attempts cannot fill the journal.
const REFUSALS_MAX: u32 = 20;

/// Pays an order, at most once per idempotency `key`.
pub(crate) async fn pay(
    app: &Service,
    me: &Customer,
    key: OperationId,
    to: OrderPayee,
    body: &NewPayment,
) -> Result<Payment, Problem> {
    versioned::update(|| async {
        let order = order_log::load(app, to.order).await?.ok_or_else(order_log::missing)?;
        if let Some(paid) = find_original(app, me, key, to, body).await? {
            return match order.state.status {
                status @ (OrderStatus::Cancelled | OrderStatus::Expired) => {
                    Err(status_error(status, "your money was returned"))
                }
                _ => check_review_state(paid, body).map(Some),
            };
        }
        // Return this customer's existing payment of the order, if any. Reopening the checkout page
        // generates a new idempotency key.
        if let Some((reference, payer)) =
            order.state.live_payment().and_then(|it| it.reference().zip(it.payer))
            && is_own_payment(app, me, reference, payer).await?
        {
            return lookup::read(app, PaymentId(reference)).await.map(Some);
        }
        let paid = draft(app, me, key, (&order, to.method), body).await?;
        let problem = match transfer(app, me, &paid).await {
            Err(problem) if problem.is_server_error() => return Err(problem),
            Err(problem) => problem,
            Ok(_) => return Ok(None),
        };
        // Report the rejection only if the order is unchanged. Otherwise a concurrent update may
        // have caused it, so try again.
        if order_log::load(app, to.order)
            .await?
            .is_none_or(|it| it.state.version != order.state.version)
        {
            return Ok(None);
        }
        record_refusal(app, me, &order.state, key, &problem).await?;
        Err(problem)
    })
    .await
}

/// Whether the caller made this payment. For a delegate paying from another customer's account,
/// only payments under the same delegation count.
async fn is_own_payment(
    app: &Service,
    me: &Customer,
    reference: [u8; 16],
    payer: [u8; 16],
) -> Result<bool, Problem> {
    let Some((delegation, _)) = &me.restrictions.delegate else {
        return Ok(owns_account(me, &CustomerId(payer).to_string()));
    };
    let used = app.with_db(move |db| mandates::delegation_of(db, &reference)).await?;
    Ok(used.is_some_and(|it| it.id == *delegation))
}

/// Finds the payment made by an earlier request with this idempotency key.
pub(crate) async fn find_original(
    app: &Service,
    me: &Customer,
    key: OperationId,
    to: OrderPayee,
    body: &NewPayment,
) -> Result<Option<Payment>, Problem> {
    if lookup::find_posted(app, key.0).await?.is_none() {
        return Ok(None);
    }
    let attempt = projection::with_db(app, move |db| {
        orders::attempt(db, &EscrowId::new(&key.0, 0).account().0)
    })
    .await?;
    let id = PaymentId(key.0);
    let Some(attempt) = attempt.filter(|it| it.order == to.order) else {
        return Err(keyed::used(&format!("payment {id}, which is not for this order")));
    };
    let paid = lookup::read(app, id).await?;
    let payer: CustomerId = parse(&paid.from, "account")?;
    let is_default = body.from.is_none() && me.account_in(&paid.currency) == Some(payer);
    let fields = [
        ("from", is_default || keyed::is_account(me, body.from.as_deref(), payer)),
        ("payment_method", attempt.payment.method == to.method),
    ];
    keyed::compare("payment", id, &fields)?;
    Ok(Some(paid))
}

async fn draft(
    app: &Service,
    me: &Customer,
    key: OperationId,
    (order, method): (&Order, PaymentMethod),
    body: &NewPayment,
) -> Result<Transfer, Problem> {
    let (state, now) = (&order.state, holds::start_time(app).await?);
    let status = match state.status {
        // Also check expiry by the system clock, because the ledger's clock lags after an outage.
        // That is safe even if the clock is wrong, since nothing is recorded.
        OrderStatus::Open if state.expires_at <= now => OrderStatus::Expired,
        OrderStatus::Authorized => OrderStatus::Paid,
        status => status,
    };
    if status != OrderStatus::Open {
        return Err(status_error(
            status,
            "this attempt took nothing from your account. Ask the shop",
        ));
    }
    if method == PaymentMethod::Offline || !state.payment_methods.contains(&method) {
        let detail = format!(
            "this order cannot be paid online as {}: open its checkout page, which offers {}",
            json!(method),
            json!(state.payment_methods)
        );
        return Err(Problem::conflict(detail).with_code(ErrorCode::PaymentMethod));
    }
    let default = me.account_in(&state.currency).map(|it| it.to_string());
    let (from, row) = me.account(body.from.as_deref().or(default.as_deref()))?;
    if row.currency.code() != state.currency {
        let detail =
            format!("this order is in {}: pay from an account in that currency", state.currency);
        return Err(Problem::conflict(detail).with_code(ErrorCode::OtherCurrency));
    }
    if from.0 == state.account {
        let detail = "an account cannot pay its own order: pay as another customer";
        return Err(Problem::input(detail).with_code(ErrorCode::SameAccount));
    }
    let wait = match state.capture_method {
        CaptureMethod::Automatic => HOLD_SECONDS_MAX,
        CaptureMethod::Manual => AUTHORIZATION_SECONDS,
    };
    let amount = Amount::new(state.amount_minor)?;
    let terms = HoldTerms {
        payee: Some(CustomerId(state.account)),
        deadline: Some(now.saturating_add(wait)),
        ..HoldTerms::new(key.0, convert::ORDER, *from, (amount, row.currency), now)
    };
    Ok(Transfer {
        key: None,
        id: PaymentId(key.0),
        from: *from,
        target: Target::Order(
            Funding { next: state.next(app.clock.micros()), terms: terms.into(), method }.into(),
        ),
        currency: row.currency,
        amount,
        memo: Some(order.memo()),
        recalled: decode_entries(&body.entries)?,
        terms: ScreeningOptions::from_location(body.place)?
            .allow_review_hold(body.may_wait.then_some(wait)),
    })
}

/// Records a declined payment in the order for the merchant to see, unless the payer can still
/// proceed through an approval or a review.
async fn record_refusal(
    app: &Service,
    me: &Customer,
    state: &State,
    key: OperationId,
    problem: &Problem,
) -> Result<(), Problem> {
    let awaits_approval = me.restrictions.requests_approval
        && problem.params.as_ref().is_some_and(|it| it["can_ask"] == true);
    let failure = match problem.status {
        _ if awaits_approval || problem.has_code(ErrorCode::NeedsReview) => return Ok(()),
        _ if problem.has_code(ErrorCode::Funds) => Failure::Funds,
        StatusCode::FORBIDDEN => Failure::Refused,
        _ => return Ok(()),
    };
    if state.version < REFUSALS_MAX && state.refused != Some(key) {
        let next =
            State { failure: Some(failure), refused: Some(key), ..state.next(app.clock.micros()) };
        order_log::append(app, next).await?;
    }
    Ok(())
}
