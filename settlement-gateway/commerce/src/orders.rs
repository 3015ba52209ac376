//! Orders: the merchant's endpoints (docs/reference/orders.md). Their state machine is
//! [`order_log`].

pub mod checkout;
pub(crate) mod create;
pub mod expiry;
pub mod links;
pub(crate) mod list;
pub mod offline;
pub mod pay;
mod payers;
mod questions;
pub mod refunds;
pub mod tills;

use hundi_gateway_service::Service;
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::{self, act, change, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{Body, OptionalBody};
use hundi_gateway_service::posting::order_log::{self, missing, status_error};
use hundi_gateway_service::posting::{holds, versioned};
use hundi_gateway_storage::db::orders::{Order, Source};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OrderId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope::{Read, TakePayments};
use hundi_gateway_types::dto::orders::{
    CaptureMethod, CaptureOrder, Failure, OrderResponse, OrderStatus, PaymentError,
};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::Actor;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_node_runtime::api::openapi::describe_operation;

pub fn commands() -> Vec<Command> {
    let mut all = vec![
        create::command(),
        list::command(),
        read("/v1/orders/{id}", "Get an order", show).scopes(&[Read]).rate(RateClass::Merchant),
        change(Authenticated, "/v1/orders/{id}/capture", "Capture an order", capture)
            .scopes(&[TakePayments])
            .rate(RateClass::Merchant)
            .optional_body(describe_operation::<OptionalBody<CaptureOrder>, Body<OrderResponse>>),
        act(Authenticated, "/v1/orders/{id}/cancel", "Cancel an order", cancel_own)
            .scopes(&[TakePayments])
            .rate(RateClass::Merchant),
        pay::command(),
    ];
    all.extend(refunds::commands());
    all.extend(tills::commands());
    all.extend(offline::commands());
    all
}

pub fn admin_commands() -> Vec<command::Command> {
    vec![read("/v1/orders/{id}", "Get an order", show_to_staff).scopes(&[Read])]
}

/// Loads any merchant's order.
pub async fn find(app: &Service, id: &str) -> Result<Order, Problem> {
    reload(app, id.parse().map_err(|_| missing())?).await
}

pub(crate) async fn find_own(app: &Service, me: &Customer, id: &str) -> Result<Order, Problem> {
    let order = find(app, id).await?;
    me.all_accounts()
        .contains(&CustomerId(order.state.account))
        .then_some(order)
        .ok_or_else(missing)
}

async fn reload(app: &Service, id: OrderId) -> Result<Order, Problem> {
    order_log::load(app, id).await?.ok_or_else(missing)
}

async fn show(Call { app, by: me, at: id, .. }: Call) -> Result<OrderResponse, Problem> {
    render(&app, &find_own(&app, &me, &id).await?).await
}

async fn show_to_staff(call: command::Call) -> Result<OrderResponse, Problem> {
    render(&call.app, &find(&call.app, &call.at).await?).await
}

/// Captures an order's authorised payment, at most once. Repeating the request with the same amount
/// returns the order.
async fn capture(
    Call { app, by: me, at: id, .. }: Call,
    body: CaptureOrder,
) -> Result<OrderResponse, Problem> {
    versioned::update(|| async {
        let order = find_own(&app, &me, &id).await?;
        let (state, total) = (&order.state, order.state.amount_minor);
        let minor = body.amount_minor.unwrap_or(total);
        if !(1..=total).contains(&minor) {
            let detail = format!(
                "`amount_minor` must be from 1 to {total}. To take nothing, cancel the order"
            );
            return Err(Problem::input(detail).with_code(ErrorCode::Amount));
        }
        let pot = match (state.status, state.escrow()) {
            (OrderStatus::Authorized, Some(pot)) => pot,
            (OrderStatus::Paid, _)
                if state.capture_method == CaptureMethod::Manual
                    && state.captured_minor == minor =>
            {
                return render(&app, &order).await.map(Some);
            }
            (status, _) => {
                return Err(status_error(
                    status,
                    "capture an order once, while it is `authorized`",
                ));
            }
        };
        let hold = holds::find(&app, pot).await?.ok_or_else(missing)?;
        let actor = Actor::Account(CustomerId(state.account));
        match order_log::capture(&app, state, &hold, Amount::new(minor)?, actor).await {
            Err(problem) if problem.has_code(ErrorCode::Paused) => Err(problem.redacted(
                "the payer's account cannot pay just now: capture later, or cancel the order",
            )),
            captured => captured.map(|_| None),
        }
    })
    .await
}

async fn cancel_own(Call { app, by: me, at: id, .. }: Call) -> Result<OrderResponse, Problem> {
    render(&app, &cancel(&app, find_own(&app, &me, &id).await?).await?).await
}

/// Cancels an order that has not been captured, and returns any held money. Idempotent.
pub(crate) async fn cancel(app: &Service, order: Order) -> Result<Order, Problem> {
    offline::watch::refresh(app, &order).await?;
    versioned::update(|| async {
        let order = reload(app, order.state.id).await?;
        let state = &order.state;
        let advice = match state.status {
            OrderStatus::Cancelled => return Ok(Some(order)),
            OrderStatus::Paid => "refund it instead",
            OrderStatus::Expired => "there is nothing to cancel",
            OrderStatus::Processing if state.escrow().is_none() => "refund it once it is paid",
            _ => {
                order_log::void(app, state, Actor::Account(CustomerId(state.account))).await?;
                return Ok(None);
            }
        };
        Err(status_error(state.status, advice))
    })
    .await
}

/// Builds the merchant's view of an order.
pub async fn render(app: &Service, order: &Order) -> Result<OrderResponse, Problem> {
    payers::render_all(app, std::slice::from_ref(order)).await?.pop().ok_or_else(missing)
}

/// Builds an order's response, without its payer and their answers.
fn outline(app: &Service, order: &Order) -> OrderResponse {
    let (state, details, hex) =
        (&order.state, order.details.clone(), |id| PaymentId(id).to_string());
    let payment = match state.live_payment().map(|it| it.source) {
        Some(Source::Offline { entry }) => Some(Hash(entry).to_string()),
        _ => state.escrow().filter(|_| state.status == OrderStatus::Paid).map(|it| hex(it.sum())),
    };
    let origin = app.public_url.as_deref().unwrap_or_default().trim_end_matches('/');
    OrderResponse {
        id: state.id.to_string(),
        status: order.status(),
        account: CustomerId(state.account).to_string(),
        currency: state.currency.clone(),
        amount_minor: state.amount_minor,
        captured_minor: state.captured_minor,
        refunded_minor: order.refunded_minor(),
        reference: details.reference,
        description: details.description,
        items: details.items,
        discount: details.discount,
        questions: details.questions,
        answers: None,
        payer: None,
        metadata: details.metadata,
        capture_method: state.capture_method,
        payment_methods: state.payment_methods.clone(),
        payment_method: state.live_payment().map(|it| it.method),
        payment,
        payment_id: state.live_payment().filter(|it| !it.needs_review).map(|it| it.id()),
        offline_payments: offline::render(order),
        surplus_minor: order.surplus_minor(),
        last_payment_error: state.failure.map(|code| PaymentError { code, message: explain(code) }),
        payment_link: state.payment_link.map(|it| it.to_string()),
        till: state.till.map(hex),
        checkout_url: format!("{origin}/checkout/{}", state.id),
        success_url: details.success_url,
        cancel_url: details.cancel_url,
        created_at: state.created_micros / 1_000_000,
        expires_at: state.expires_at,
        paid_at: state.paid_at,
        capture_before: state.due_at().filter(|_| state.status == OrderStatus::Authorized),
        approval: None,
    }
}

fn explain(failure: Failure) -> &'static str {
    match failure {
        Failure::Funds => "The payer did not have enough money.",
        Failure::Refused => "The bank refused the payment.",
        Failure::Declined => "The bank declined the payment after a review.",
        Failure::Withdrawn => "The payer withdrew the payment during its review.",
        Failure::ReviewExpired => "The bank did not finish its review in time.",
        Failure::OfflineRejected => "The bank rejected the offline payment.",
    }
}
