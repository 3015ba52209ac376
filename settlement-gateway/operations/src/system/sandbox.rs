//! Sandbox test helpers for merchants. They act as a test payer or a fraud reviewer through the
//! ordinary handlers and check no credentials, so they must be reachable only in sandbox mode.

pub mod offline;

use crate::dto::sandbox::TestOutcome;
use hundi_gateway_commerce::orders;
use hundi_gateway_payments::risk::reviews;
use hundi_gateway_service::auth::{api_keys, customer_login};
use hundi_gateway_service::command::Call;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::customer_details;
use hundi_gateway_storage::db::orders::Source;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::orders::{OrderAnswers, OrderResponse, OrderStatus, PayOrder};
use hundi_gateway_types::dto::risk::State;
use std::sync::{Arc, OnceLock};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

const MERCHANT: &str = "shopkeeper@demo.com";

/// The sandbox's in-memory state.
#[derive(Debug)]
pub struct SandboxState {
    /// Set if the sandbox starts closed, and cancelled once its demo data exists.
    pub opening: OnceLock<CancellationToken>,
    /// Signalled after each advance of the clock.
    pub clock_advances: watch::Sender<()>,
    offline: offline::Payments,
}

impl Default for SandboxState {
    fn default() -> Self {
        Self {
            opening: OnceLock::new(),
            clock_advances: watch::channel(()).0,
            offline: offline::Payments::default(),
        }
    }
}

/// Fails with 503 while a sandbox creates its demo data.
pub fn check_open(app: &Service) -> Result<(), Problem> {
    let is_seeding =
        app.domain::<SandboxState>().opening.get().is_some_and(|it| !it.is_cancelled());
    if is_seeding && app.state.config.is_sandbox {
        let detail = "the sandbox is creating its demo data: retry, or wait for /ready";
        return Err(Problem::unavailable(detail));
    }
    Ok(())
}

/// Returns the demo merchant's API key, creating it on first use.
pub async fn merchant_key(app: &Service) -> Result<String, Problem> {
    api_keys::add_sandbox_key(app, &demo_customer(app, MERCHANT).await?).await
}

/// Pays an order as a test payer, and returns the merchant's view of it.
pub async fn pay(
    app: &Arc<Service>,
    id: &str,
    outcome: TestOutcome,
    answers: Option<OrderAnswers>,
) -> Result<OrderResponse, Problem> {
    if TestOutcome::OFFLINE.contains(&outcome) {
        if answers.is_some() {
            let detail = "an offline payment carries no answers: omit `answers`";
            return Err(Problem::input(detail).with_code(ErrorCode::Answers));
        }
        return offline::pay(app, id, outcome).await;
    }
    let by = Arc::new(demo_customer(app, outcome.payer().login).await?);
    // An order is paid at most once, so a retry is safe under a new idempotency key.
    let number = Some(OperationId(random()?));
    let call = Call { app: Arc::clone(app), by, at: id.to_owned(), number };
    let answers = answers.unwrap_or_else(|| OrderAnswers {
        name: Some("Test payer".to_owned()),
        note: Some("Test note".to_owned()),
    });
    orders::pay::pay(call, PayOrder { answers: Some(answers), ..PayOrder::default() }).await?;
    orders::render(app, &orders::find(app, id).await?).await
}

/// Approves or declines an order's payment that is held for fraud review. Also declines a test
/// payer's double spend.
pub async fn close_review(
    app: &Arc<Service>,
    id: &str,
    decision: State,
) -> Result<OrderResponse, Problem> {
    let state = orders::find(app, id).await?.state;
    let (OrderStatus::Processing, Some(Source::Hold { reference, .. })) =
        (state.status, state.live_payment().map(|it| it.source))
    else {
        if matches!(decision, State::Confirmed)
            && let Some(order) = offline::decline(app, id).await?
        {
            return Ok(order);
        }
        let detail = "this order is not under review: first pay it as the test payer `review`";
        return Err(Problem::conflict(detail).with_code(ErrorCode::NoReview));
    };
    let at = PaymentId(reference).to_string();
    reviews::close(
        Call { app: Arc::clone(app), by: Principal::Operator, at, number: None },
        decision,
    )
    .await?;
    orders::render(app, &orders::find(app, id).await?).await
}

async fn demo_customer(app: &Service, email: &'static str) -> Result<Customer, Problem> {
    let found = app.with_db_at(move |db, now| match customer_details::by_email(db, email)? {
        Some(holder) => customer_login::load_customer(db, holder.key(), now),
        None => Ok(None),
    });
    found.await?.ok_or_else(|| {
        let detail =
            format!("{email} does not exist: wait until the sandbox is open, or restart it");
        Problem::conflict(detail).with_code(ErrorCode::NoTestUser)
    })
}
