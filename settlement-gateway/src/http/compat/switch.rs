//! Compatibility API for SatuPay (docs/reference/compat.md), a Flask payment switch: routes,
//! payments, tokens and health.

mod codes;
mod dashboard;

use super::api::{Api, Input::Get, Input::Json as Post, Input::Query};
use super::errors::Error;
use super::fields::Type::{self, Boolean, Choice, Decimal, Integer, Null, Object, Text};
use super::fields::{Fields, Input, Spec};
use super::json::{id, major, plain, time, uuid};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use hundi_gateway_compat::client::Client;
use hundi_gateway_compat::switch::tokens::{self, Token};
use hundi_gateway_compat::switch::transactions::{
    self, Kind, Labels, Merchant, NewPayment, Status, Transaction, reviews,
};
use hundi_gateway_compat::switch::{self, CURRENCY};
use hundi_gateway_service::Service;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_ledger::money::Currency;
use hundi_qr::Scheme;
use serde_json::{Value, json};
use std::sync::Arc;

const OPTIONAL: Type = Null(&Text);
const MONEY: Type = Choice(&["MYR", "USD", "SGD", "EUR", "GBP", "THB", "IDR"]);
#[rustfmt::skip]
const PAYMENT: Spec = &[
    ("amount", Decimal), ("currency", MONEY), ("payment_method", Text), ("merchant_id", Text),
    ("user_id", OPTIONAL), ("payment_rail", Null(&Choice(&["duitnow", "paynow", "tng", "boost"]))),
    ("merchant_name", OPTIONAL), ("metadata", Null(&Object)), ("may_wait", Null(&Boolean)),
];
#[rustfmt::skip]
const TOKEN: Spec = &[
    ("token_operation", Null(&Choice(&["create", "redeem", "validate", "cancel"]))),
    ("user_id", OPTIONAL), ("amount", Null(&Decimal)), ("currency", Null(&MONEY)),
    ("expiry_hours", Null(&Integer)), ("token_id", OPTIONAL), ("merchant_id", OPTIONAL),
];
const REFUND: Spec = &[("txn_id", Text), ("refund_amount", Null(&Decimal)), ("reason", OPTIONAL)];
const REVIEW: Spec = &[("txn_id", Text), ("action", Choice(&["approve", "reject"]))];
const ACCOUNT: Spec = &[("id", Text), ("name", Text), ("currency", Null(&MONEY))];
/// The sandbox's default payer, and below it the default payee, for requests that omit them.
const DEMO_USER: &str = "demo_user";
const DEMO_MERCHANT: &str = "DEMO_MERCHANT_001";

#[rustfmt::skip]
pub(super) fn routes() -> Router<Arc<Service>> {
    Api::default()
        .add((Get, &["/health", "/", "/status"]), "Check readiness", &[], health)
        .add((Get, &["/health/detailed", "/detailed"]), "Get a health report", &[], detailed_health)
        .add((Post, &["/api/accounts"]), "Open the account for a user or merchant ID", ACCOUNT, open_account)
        .add((Post, &["/api/pay"]), "Pay a merchant", PAYMENT, pay)
        .add((Post, &["/api/payoffline"]), "Create, redeem, validate or cancel an offline token", TOKEN, pay_offline)
        .add((Get, &["/api/status/{txn_id}"]), "Get a transaction", &[], status)
        .add((Post, &["/api/refund"]), "Refund a payment", REFUND, refund)
        .add((Post, &["/api/review"]), "Approve or reject a held payment", REVIEW, review)
        .add((Post, &["/api/qr/generate", "/api/qr/generate-simple"]), "Create a QR code", codes::NEW, codes::generate)
        .add((Post, &["/api/qr/scan"]), "Scan a QR code", codes::SCAN, codes::scan)
        .add((Post, &["/api/qr/route", "/api/qr/route-payment"]), "Pay a QR code from a wallet", codes::ROUTE, codes::route)
        .add((Post, &["/api/qr/demo/tng-boost", "/api/qr/demo/tng-to-boost"]), "Pay a TNG code from Boost (sandbox only)", codes::DEMO, codes::demo)
        .add((Get, &["/api/dashboard/overview", "/api/overview"]), "Get totals and recent activity", &[], dashboard::overview)
        .add((Get, &["/api/dashboard/transactions", "/api/transactions"]), "List transactions", dashboard::TRANSACTIONS, dashboard::transactions)
        .add((Get, &["/api/dashboard/transactions/stats", "/api/transactions/stats"]), "Get totals by day, rail and amount", &[("days", Null(&Integer))], dashboard::statistics)
        .add((Get, &["/api/dashboard/logs", "/api/logs"]), "List plugin runs", dashboard::LOGS, dashboard::logs)
        .add((Get, &["/api/dashboard/plugins", "/api/plugins"]), "List plugins", &[], dashboard::plugins)
        .add((Post, &["/api/dashboard/plugins/{name}/toggle", "/api/plugins/{name}/toggle"]), "Switch a plugin", &[("enable", Null(&Boolean))], dashboard::toggle)
        .add((Get, &["/api/dashboard/tokens", "/api/tokens"]), "List tokens", dashboard::TOKENS, dashboard::tokens)
        .add((Query, &["/api/dashboard/tokens/cleanup", "/api/tokens/cleanup"]), "Do nothing: tokens expire automatically", &[], dashboard::cleanup)
        .add((Get, &["/api/dashboard/users", "/api/users"]), "List recent payers", dashboard::PAGE, dashboard::users)
        .finish("SatuPay Payment Switch", "Outside the sandbox, send the bank's API key as X-API-Key.")
}

pub(super) fn render_error(Error { status, code, detail, params }: Error) -> Response {
    let invalid =
        |reason| json!({ "error": "Token is not valid for redemption", "reason": reason });
    let mut body = match (&*code, status.as_u16()) {
        ("voucher-taken" | "voucher-had", _) => invalid("already_used"),
        ("voucher-late", _) => invalid("expired"),
        ("voucher-stopped", _) => invalid("cancelled"),
        ("no-voucher", _) => json!({ "error": "Token not found" }),
        ("" | "not-found", 404) if detail == "Not Found" => {
            json!({ "error": "Endpoint not found" })
        }
        (_, 429) => json!({ "error": "Rate limit exceeded" }),
        _ => json!({ "error": detail }),
    };
    let status = match status.as_u16() {
        _ if code == "no-voucher" => StatusCode::NOT_FOUND,
        409 | 422 => StatusCode::BAD_REQUEST,
        _ => status,
    };
    let now = hundi_gateway_types::base::clock::Clock::system().now();
    merge(&mut body, json!({ "success": false, "message": detail, "timestamp": time(now) }));
    merge(&mut body, params);
    (status, Json(body)).into_response()
}

fn merge(object: &mut Value, more: Value) {
    if let (Some(all), Value::Object(more)) = (object.as_object_mut(), more) {
        all.extend(more);
    }
}

type Reply = Result<(StatusCode, Json<Value>), Problem>;

fn respond(app: &Service, status: StatusCode, mut body: Value) -> Reply {
    merge(&mut body, json!({ "success": true, "timestamp": time(app.clock.now()) }));
    Ok((status, Json(body)))
}

/// Formats an ID in the legacy SatuPay style, but with all the digits that the bank needs to look
/// it up.
fn public_id(prefix: &str, created: u64, id: [u8; 16]) -> String {
    let at: String = time(created).chars().filter(char::is_ascii_digit).collect();
    format!("{prefix}_{at}_{}", PaymentId(id).to_string().to_uppercase())
}

fn parse_public_id(text: &str) -> Option<[u8; 16]> {
    id(text.rsplit('_').next()?)
}

fn txn_id(it: &Transaction) -> String {
    let prefix = match it.labels.kind {
        Kind::Payment => "TXN",
        Kind::Code => "ROUTE",
        Kind::Token => "OFFLINE",
        Kind::Refund => "REFUND",
    };
    public_id(prefix, it.created, it.id)
}

fn amount(currency: &str, minor: u64) -> Value {
    switch::currency(currency).map_or(Value::Null, |it| major(minor, it))
}

/// Reads a request's currency and amount.
fn money(body: &Fields) -> Result<(Currency, u64), Problem> {
    let currency = switch::currency(&body.optional("currency").unwrap_or(CURRENCY).to_uppercase())?;
    Ok((currency, body.amount("amount", currency)?))
}

fn required<'a>(body: &'a Fields, name: &str) -> Result<&'a str, Problem> {
    body.optional(name).ok_or_else(|| Problem::input(format!("Missing required field: {name}")))
}

/// Reads a request's payer or payee. The legacy API let clients omit them, but a real payment needs
/// both.
fn party<'a>(
    client: &Client,
    body: &'a Fields,
    name: &str,
    demo: &'static str,
) -> Result<&'a str, Problem> {
    required(body, name).or_else(|missing| client.is_sandbox().then_some(demo).ok_or(missing))
}

fn render_transaction(it: &Transaction) -> Value {
    let (Labels { user_id, merchant, method, rail, code, metadata, .. }, at) =
        (&it.labels, time(it.updated));
    let (payer_currency, _) = it.converted_from.as_ref().unwrap_or(&it.amount);
    json!({
        "id": uuid(&it.id), "txn_id": txn_id(it), "user_id": user_id, "status": it.status,
        "amount": amount(&it.amount.0, it.amount.1), "currency": it.amount.0,
        "original_amount": it.converted_from.as_ref().map(|(code, minor)| amount(code, *minor)),
        "original_currency": it.converted_from.as_ref().map(|(code, _)| code),
        "fee": amount(payer_currency, it.fee_minor),
        "merchant_id": merchant.id, "merchant_name": merchant.name,
        "payment_method": method, "payment_rail": rail,
        "qr_code_id": code.as_deref().and_then(id).map(|it| uuid(&it)),
        "transaction_metadata": if metadata.is_null() { json!({}) } else { metadata.clone() },
        "created_at": time(it.created), "processed_at": time(it.created),
        "completed_at": it.is_paid().then_some(&at), "updated_at": at,
    })
}

/// Returns an error for a failed payment, because legacy clients treat any 2xx response as success.
fn check_not_failed(it: &Transaction) -> Result<(), Problem> {
    if it.status != Status::Failed {
        return Ok(());
    }
    let detail =
        "the payment rail or a reviewer refused this, or the rail is unavailable. Nothing was paid";
    Err(Problem::new(StatusCode::PAYMENT_REQUIRED, detail)
        .with_params(json!({ "txn_id": txn_id(it), "status": it.status })))
}

async fn pay(client: Client, Input(body): Input) -> Reply {
    let ((currency, minor), text) = (money(&body)?, |name| body.optional(name).map(str::to_owned));
    let rail = body.optional("payment_rail").unwrap_or("duitnow").to_lowercase();
    let new = NewPayment {
        user: party(&client, &body, "user_id", DEMO_USER)?.to_owned(),
        merchant: required(&body, "merchant_id")?.to_owned(),
        scheme: Scheme::from_id(&rail).filter(|it| *it != Scheme::DuitNow),
        wallet: body.0["metadata"]["scanner_wallet"].as_str().map(str::to_lowercase),
        currency,
        minor,
        may_wait: body.0["may_wait"] == true,
        labels: Labels {
            merchant: Merchant { id: None, name: text("merchant_name") },
            method: text("payment_method"),
            rail: Some(rail),
            metadata: plain(body.0["metadata"].clone()),
            ..Labels::default()
        },
    };
    // Legacy scanner apps pay QR codes through this route. They invent IDs for codes that the bank
    // did not issue, so an unknown ID is not an error.
    let code = match body.0["metadata"]["qr_code_id"].as_str().and_then(parse_public_id) {
        Some(id) => switch::codes::find(&client.app, id).await?,
        None => None,
    };
    let paid = match code {
        Some(code) => switch::codes::pay(&client, code, new).await?.1,
        None => transactions::pay(&client, client.reference(&body.0).await?, new).await?,
    };
    check_not_failed(&paid)?;
    let (message, estimate) = match paid.status {
        Status::Pending => ("Payment initiated successfully", "30-60 seconds"),
        Status::PendingReview => {
            ("Payment is under review: the merchant has not been paid", "after the review")
        }
        _ => ("Payment completed", "0 seconds"),
    };
    let response = json!({
        "txn_id": txn_id(&paid), "status": paid.status, "transaction": render_transaction(&paid),
        "message": message, "estimated_completion": estimate,
    });
    respond(&client.app, StatusCode::ACCEPTED, response)
}

async fn find_transaction(
    client: &Client,
    txn_id: &str,
    what: &str,
) -> Result<Transaction, Problem> {
    let found = match parse_public_id(txn_id) {
        Some(id) => transactions::find(&client.app, id).await?,
        None => None,
    };
    let missing = Problem::not_found(format!("{what} not found"));
    found.ok_or_else(|| missing.with_params(json!({ "txn_id": txn_id })))
}

async fn status(client: Client, Path(txn_id): Path<String>) -> Reply {
    client.require(&[ApiScope::Read])?;
    let found = find_transaction(&client, &txn_id, "Transaction").await?;
    let logs = dashboard::plugin_runs(&client, &format!("payment={}", PaymentId(found.id))).await?;
    let mut response = json!({ "transaction": render_transaction(&found), "plugin_logs": logs });
    if !found.is_open() {
        response["processing_time_seconds"] = found.updated.saturating_sub(found.created).into();
    }
    respond(&client.app, StatusCode::OK, response)
}

async fn refund(client: Client, Input(body): Input) -> Reply {
    client.require(&[ApiScope::Refund])?;
    let original = find_transaction(&client, body.text("txn_id"), "Original transaction").await?;
    let currency = switch::currency(&original.amount.0)?;
    let minor = body.optional("refund_amount").map(|_| body.amount("refund_amount", currency));
    let (key, reason) = (client.reference(&body.0).await?, body.optional("reason"));
    let reason = reason.unwrap_or("Customer request");
    let done = transactions::refund(&client, key, &original, minor.transpose()?, reason).await;
    let done = done.map_err(|it| it.with_params(json!({ "current_status": original.status })))?;
    let response = json!({
        "refund_txn_id": txn_id(&done), "original_txn_id": txn_id(&original), "status": done.status,
        "refund_amount": major(done.amount.1, currency), "currency": done.amount.0,
        "message": "Refund processed successfully",
    });
    respond(&client.app, StatusCode::OK, response)
}

async fn review(client: Client, Input(body): Input) -> Reply {
    client.require(MANAGE_FUNDS)?;
    let held = find_transaction(&client, body.text("txn_id"), "Transaction").await?;
    let is_approved = body.text("action").eq_ignore_ascii_case("approve");
    let done = reviews::decide(&client, &held, is_approved).await?;
    let response = json!({
        "txn_id": txn_id(&done), "status": done.status, "transaction": render_transaction(&done),
        "message": if is_approved { "Payment approved" } else { "Payment rejected" },
    });
    respond(&client.app, StatusCode::OK, response)
}

/// Renders a payment token as JSON. Its `token_id` can be redeemed only if it includes the
/// `secret`.
fn render_token(it: &Token, secret: &str, status: &str, now: u64) -> Value {
    json!({
        "id": uuid(&it.reference), "token_id": format!("TOKEN_{}_{secret}", it.sheet),
        "user_id": it.user, "amount": amount(&it.currency, it.minor), "currency": it.currency,
        "status": status, "redeemed_at": it.redeemed.map(time), "created_at": time(it.created),
        "expires_at": time(it.expires), "is_expired": now >= it.expires,
        "time_remaining": it.expires.saturating_sub(now),
    })
}

async fn pay_offline(client: Client, Input(body): Input) -> Reply {
    if !body.text("token_operation").eq_ignore_ascii_case("create") {
        return use_token(&client, &body).await;
    }
    let (user, _) = (required(&body, "user_id")?, required(&body, "amount")?);
    let lifetime = body.parse("expiry_hours").map(|hours: u64| hours * 3_600);
    let (reference, app) = (client.reference(&body.0).await?, &client.app);
    let (token, secret) = tokens::create(&client, reference, user, money(&body)?, lifetime).await?;
    let token = render_token(&token, &secret, "active", app.clock.now());
    let response = json!({ "token": token, "message": "Offline token created successfully" });
    respond(app, StatusCode::CREATED, response)
}

async fn use_token(client: &Client, body: &Fields) -> Reply {
    let text = body.optional("token_id");
    let text = text.ok_or_else(|| Problem::input("Token ID required for redemption"))?;
    let parts = text.split_once("TOKEN_").and_then(|(_, rest)| rest.split_once('_'));
    let token = parts.and_then(|(sheet, secret)| Some((sheet.parse().ok()?, secret)));
    if body.text("token_operation").eq_ignore_ascii_case("validate") {
        return validate_token(client, token).await;
    }
    let token = token.ok_or_else(|| Problem::not_found("Token not found"))?;
    if body.text("token_operation").eq_ignore_ascii_case("cancel") {
        tokens::cancel(client, token.0, required(body, "user_id")?).await?;
        let response = json!({ "token_cancelled": true, "message": "Offline token cancelled" });
        return respond(&client.app, StatusCode::OK, response);
    }
    let paid = tokens::redeem(client, token, party(client, body, "merchant_id", DEMO_MERCHANT)?);
    let paid = paid.await?;
    let response = json!({
        "txn_id": txn_id(&paid), "token_redeemed": true, "currency": paid.amount.0,
        "amount": amount(&paid.amount.0, paid.amount.1),
        "message": "Offline token redeemed successfully",
    });
    respond(&client.app, StatusCode::OK, response)
}

/// Reports whether a token can be redeemed. As in the legacy API, an invalid one is not an error.
async fn validate_token(client: &Client, token: Option<(u32, &str)>) -> Reply {
    const REASONS: [(ErrorCode, &str); 5] = [
        (ErrorCode::NoVoucher, "not_found"),
        (ErrorCode::VoucherTaken, "already_used"),
        (ErrorCode::VoucherLate, "expired"),
        (ErrorCode::VoucherStopped, "cancelled"),
        (ErrorCode::VoucherLocked, "locked"),
    ];
    client.require(&[ApiScope::TakePayments])?;
    let data = match token {
        None => json!({ "valid": false, "reason": "not_found" }),
        Some(token) => match tokens::validate(client, token).await {
            Ok(sheet) => json!({
                "valid": true, "reason": "Token is valid and active", "currency": sheet.currency,
                "amount": amount(&sheet.currency, sheet.each_minor), "expires_at": time(sheet.until),
                "expires_in_hours": sheet.until.saturating_sub(client.app.clock.now()) / 3_600,
            }),
            Err(problem) => {
                let known = REASONS.into_iter().find(|(code, _)| problem.has_code(*code));
                let (_, reason) = known.ok_or(problem)?;
                json!({ "valid": false, "reason": reason })
            }
        },
    };
    let response = json!({
        "token_operation": "validate", "token_valid": data["valid"], "validation_data": data,
    });
    respond(&client.app, StatusCode::OK, response)
}

async fn open_account(client: Client, Input(body): Input) -> Reply {
    let currency = switch::currency(&body.optional("currency").unwrap_or(CURRENCY).to_uppercase())?;
    let account = switch::open(&client, body.text("id"), body.text("name"), currency).await?;
    let number = AccountNumber::from_account(&account).digits();
    let response = json!({ "account": account.to_string(), "account_number": number });
    respond(&client.app, StatusCode::OK, response)
}

fn health_report(app: &Service) -> (StatusCode, Value) {
    let is_ready = super::check_ready(app).is_ok();
    let report = json!({
        "status": if is_ready { "healthy" } else { "unhealthy" },
        "database": if is_ready { "connected" } else { "error" },
        "service": "SatuPay Payment Switch", "version": "1.0.0", "timestamp": time(app.clock.now()),
    });
    (if is_ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }, report)
}

async fn health(State(app): State<Arc<Service>>) -> (StatusCode, Json<Value>) {
    let (status, report) = health_report(&app);
    (status, Json(report))
}

async fn detailed_health(client: Client) -> Reply {
    client.require(&[ApiScope::Read])?;
    let ((status, mut report), monitor) = (health_report(&client.app), &client.app.monitor);
    let details = json!({
        "uptime_seconds": monitor.uptime().as_secs(), "warnings": monitor.snapshot().failing_checks,
        "checks": { "database": { "status": report["status"] } },
    });
    merge(&mut report, details);
    Ok((status, Json(report)))
}
