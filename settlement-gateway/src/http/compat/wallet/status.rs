//! Transaction status page and WebSocket of the emulated PayFlow API.
//!
//! Browsers open both without a login, so a transaction reference alone reveals only the status,
//! and changes nothing.

use super::{App, provider_reference};
use crate::http::compat::api::page;
use crate::http::compat::fields::Input;
use crate::http::compat::json::major;
use axum::extract::ws::{CloseFrame, Message, WebSocket, WebSocketUpgrade, close_code};
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{Html, Response};
use hundi_gateway_compat::auth;
use hundi_gateway_compat::client::Identity;
use hundi_gateway_external::external;
use hundi_gateway_payments::payments::pay::owns_account;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::dto::external::{ExternalPayment, Kind, Status};
use hundi_node::api::guard;
use hundi_node::money::parse_currency;
use hundi_node::websocket::{self, Limits};
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

/// Interval at which each open WebSocket re-reads its payment, if the journal has new events.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const FIRST_MESSAGE_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum lifetime of a status WebSocket: twice the validity of a checkout.
const SOCKET_LIFETIME: Duration = Duration::from_secs(3_600);
const MESSAGE_BYTES_MAX: usize = 4_096;
static SOCKETS: Semaphore = Semaphore::const_new(500);

pub(super) fn word(payment: &ExternalPayment) -> &'static str {
    match payment.status {
        Status::Pending | Status::NeedsReview => "pending",
        Status::Succeeded => "success",
        Status::Failed | Status::Expired => "failed",
    }
}

fn message(payment: &ExternalPayment) -> &'static str {
    match (word(payment), payment.terms.kind) {
        ("pending", _) => "The provider has not confirmed it yet.",
        ("success", Kind::Deposit) => "Wallet funded successfully.",
        ("success", Kind::Airtime) => "Airtime purchased successfully.",
        ("success", _) => "Transfer successful.",
        _ if !payment.steps.is_empty() => "Transaction reversed.",
        (_, Kind::Deposit | Kind::Airtime) => "Payment failed or cancelled.",
        _ => "Transfer failed or cancelled.",
    }
}

async fn find(app: &Service, reference: &str) -> Result<Option<ExternalPayment>, Problem> {
    let Some(id) = hundi_rails::payment_id(reference.trim()) else { return Ok(None) };
    external::find(app, ExternalPaymentId(id)).await
}

type Page = Result<(StatusCode, Html<String>), Problem>;

async fn status_page(app: &Service, reference: &str, what: &str) -> Page {
    let Some(payment) = find(app, reference).await? else {
        let body = "<p>This link names no transaction. Check your wallet's balance.";
        return Ok((StatusCode::NOT_FOUND, page(&format!("{what} not found"), "", body)));
    };
    let (status, state, head) = match word(&payment) {
        "pending" => (StatusCode::OK, "in progress", "<meta http-equiv=refresh content=3>"),
        "success" => (StatusCode::OK, "successful", ""),
        _ => (StatusCode::BAD_REQUEST, "failed", ""),
    };
    let body = format!("<p>{}<p>Reference: <code>{}</code>", message(&payment), payment.id);
    Ok((status, page(&format!("{what} {state}"), head, &body)))
}

/// Serves a deposit's status page. Ignores the `status` query parameter, which anyone could forge.
pub(super) async fn deposit_page(State(app): App, Input(query): Input) -> Page {
    status_page(&app, query.text("tx_ref"), "Payment").await
}

pub(super) async fn withdrawal_page(State(app): App, Path(reference): Path<String>) -> Page {
    status_page(&app, &reference, "Withdrawal").await
}

#[derive(Deserialize)]
struct Subscription {
    tx_ref: String,
    /// An access token, for browsers, which cannot send it as a header.
    token: Option<String>,
}

pub(super) async fn socket(
    State(app): App,
    headers: HeaderMap,
    upgrade: WebSocketUpgrade,
) -> Result<Response, Problem> {
    let busy = |_| Problem::unavailable("too many sockets are open: try again later");
    let permit = SOCKETS.try_acquire().map_err(busy)?;
    let token = guard::bearer(&headers).map(str::to_owned);
    let limits =
        Limits { incoming_bytes_max: MESSAGE_BYTES_MAX, outgoing_bytes_max: MESSAGE_BYTES_MAX };
    Ok(websocket::accept(upgrade, limits, |socket| {
        Box::pin(async move {
            let (code, reason) = match timeout(SOCKET_LIFETIME, report(app, socket, token)).await {
                Ok(Ok(close)) => close,
                _ => (close_code::AGAIN, "Connect again"),
            };
            let close = Message::Close(Some(CloseFrame { code, reason: reason.into() }));
            drop(timeout(websocket::CLOSE_TIMEOUT, socket.send(close)).await);
            drop(permit);
        })
    }))
}

/// Sends the outcome of the transaction that the first message names, even if it is already known.
/// Returns the code and reason with which to close.
async fn report(
    app: Arc<Service>,
    socket: &mut WebSocket,
    token: Option<String>,
) -> Result<(u16, &'static str), Problem> {
    let first = timeout(FIRST_MESSAGE_TIMEOUT, socket.recv()).await.ok().flatten();
    let first = first.and_then(|it| serde_json::from_slice(&it.ok()?.into_data()).ok());
    let Some(wanted) = first.filter(|it: &Subscription| !it.tx_ref.is_empty()) else {
        return Ok((close_code::UNSUPPORTED, "Missing tx_ref"));
    };
    let identity = auth::identify(&app, wanted.token.or(token).as_deref()).await.ok();
    let payment = loop {
        let events = app.monitor.events();
        match find(&app, &wanted.tx_ref).await? {
            None => return Ok((close_code::POLICY, "Unknown tx_ref")),
            Some(payment) if !payment.status.is_open() => break payment,
            Some(_) => {}
        }
        // Wait for a new journal event before re-reading the payment, because every change to it
        // adds one.
        loop {
            tokio::select! {
                () = sleep(POLL_INTERVAL) => if app.monitor.events() != events { break },
                message = socket.recv() => if !matches!(message, Some(Ok(_))) {
                    return Ok((close_code::NORMAL, ""));
                },
            }
        }
    };
    let terms = &payment.terms;
    let mut outcome = json!({
        "status": word(&payment), "message": message(&payment), "tx_ref": provider_reference(&payment),
        "user_id": null, "amount": null, "currency": null,
    });
    if matches!(identity, Some(Identity::Customer(me)) if owns_account(&me, &terms.account)) {
        let currency = parse_currency(&terms.currency).map_err(Problem::internal)?;
        outcome["user_id"] = Value::from(&*terms.account);
        outcome["amount"] = major(terms.amount_minor, currency);
        outcome["currency"] = Value::from(&*terms.currency);
    }
    drop(socket.send(Message::text(outcome.to_string())).await);
    Ok((close_code::NORMAL, ""))
}
