//! Compatibility API for PayFlow (docs/reference/compat.md): a FastAPI wallet service with deposits,
//! withdrawals and airtime. Its transactions are external payments.

mod status;

use super::api::{Api, Input::Form, Input::Get, Input::Query};
use super::errors::Error;
use super::fields::Type::{Decimal, Email, Null, Text};
use super::fields::{Fields, Input, Spec};
use super::json::{major, time};
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use axum::{Json, Router};
use hundi_api::customer::Accounts;
use hundi_gateway_compat::auth;
use hundi_gateway_compat::client::Client;
use hundi_gateway_compat::{self as compat, native, profile};
use hundi_gateway_external::external::{catalogue, worker};
use hundi_gateway_service::Service;
use hundi_gateway_service::auth::customer_login::{self, load_customer};
use hundi_gateway_service::current_customer::CurrentCustomer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::customer_details::Person;
use hundi_gateway_types::dto::external::{ExternalPayment, Status};
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_ledger::money::{Amount, Currency};
use hundi_node::money::parse_currency;
use serde_json::{Value, json};
use std::net::IpAddr;
use std::sync::Arc;

/// The legacy PayFlow API serves every route both with and without this prefix.
const PREFIX: &str = "/api/v1";
const CURRENCY: &str = "NGN";
const PASSWORD_CHARS_MIN: usize = 8;
const SESSION_SECONDS: u64 = 30 * 60;

const CREDENTIALS: Spec = &[("email", Email), ("password", Text)];
const BANK_ACCOUNT: Spec = &[("bank_code", Text), ("account_number", Text)];
const DEPOSIT: Spec = &[("amount", Decimal), ("currency", Null(&Text))];
const WITHDRAWAL: Spec = &[
    ("bank_code", Text),
    ("account_number", Text),
    ("amount", Decimal),
    ("currency", Null(&Text)),
];
const AIRTIME: Spec = &[("phone_number", Text), ("amount", Decimal), ("service_id", Text)];

/// The routes that count towards `payments_per_minute`.
pub(super) const PAYMENT_PATHS: &[&str] =
    &["/wallet/fund", "/wallet/withdraw", "/airtime/purchase"];

#[rustfmt::skip]
pub(super) fn routes() -> Router<Arc<Service>> {
    let routes = Api::default()
        .add((Get, &["/"]), "Get the API's name and version", &[], about)
        .add((Get, &["/health", "/ping-rabbitmq"]), "Check readiness", &[], health)
        .add((Form, &["/auth/register"]), "Register", CREDENTIALS, register)
        .add((Form, &["/auth/login"]), "Log in for 30 minutes", CREDENTIALS, login)
        .add((Get, &["/auth/me"]), "Get the current user", &[], me)
        .add((Get, &["/wallet/", "/wallet"]), "Get the wallet", &[], wallet)
        .add((Query, &["/wallet/toggle-activity"]), "Pause or resume payments", &[], toggle)
        .add((Form, &["/wallet/fund"]), "Get a checkout link for a deposit", DEPOSIT, fund)
        .add((Get, &["/wallet/flutterwave/callback"]), "Show a deposit's status", &[("tx_ref", Null(&Text))], status::deposit_page)
        .add((Query, &["/wallet/flutterwave/webhook"]), "Receive Flutterwave's webhook", &[], webhook)
        .add((Get, &["/wallet/flutterwave/get-banks"]), "List banks", &[], banks)
        .add((Get, &["/wallet/flutterwave/verify-bank"]), "Get a bank account's name", BANK_ACCOUNT, verify_bank)
        .add((Form, &["/wallet/withdraw"]), "Withdraw to a bank account", WITHDRAWAL, withdraw)
        .add((Get, &["/wallet/withdraw/success/{tx_ref}"]), "Show a withdrawal's status", &[], status::withdrawal_page)
        .add((Get, &["/airtime/services", "/airtime/airtime/services"]), "List airtime services", &[], services)
        .add((Form, &["/airtime/purchase", "/airtime/airtime/purchase"]), "Buy airtime", AIRTIME, buy_airtime)
        .finish("Airtime Backend", "Log in, and send the token as Authorization: Bearer TOKEN. The WebSocket /ws/wallet reports a transaction's outcome.")
        .route("/ws/wallet", get(status::socket));
    routes.clone().nest(PREFIX, routes)
}

pub(super) fn render_error(Error { status, code, detail, params }: Error) -> Response {
    let (status, kind) = match (&*code, status.as_u16()) {
        ("validation", _) => {
            let body = Json(json!({ "detail": params }));
            return (StatusCode::UNPROCESSABLE_ENTITY, body).into_response();
        }
        ("email-taken", _) => (StatusCode::CONFLICT, "ObjectAlreadyExistsError: "),
        ("no-bank" | "no-bank-account", _) => (StatusCode::BAD_REQUEST, "BankVerificationError: "),
        ("payment-failed", _) => (StatusCode::PAYMENT_REQUIRED, "PaymentFailedError: "),
        ("transfer-failed", _) => (StatusCode::EXPECTATION_FAILED, "TransactionError: "),
        (_, 400) => (StatusCode::UNPROCESSABLE_ENTITY, ""),
        (_, 401) => (status, "CredentialError: "),
        (_, 403 | 409) => (StatusCode::FORBIDDEN, "WalletError: "),
        _ => (status, ""),
    };
    let detail = match &*code {
        "paused" => "The wallet is paused: activate it, or ask your bank".to_owned(),
        _ => detail,
    };
    // FastAPI clients expect `detail` to be a list in a 422 response.
    let detail = match status {
        StatusCode::UNPROCESSABLE_ENTITY => {
            json!([{ "type": "value_error", "loc": ["body"], "msg": detail }])
        }
        _ => format!("{kind}{detail}").into(),
    };
    (status, Json(json!({ "detail": detail }))).into_response()
}

type App = State<Arc<Service>>;
type Reply = Result<Json<Value>, Problem>;

fn default_currency() -> Result<Currency, Problem> {
    parse_currency(CURRENCY).map_err(Problem::internal)
}

async fn about() -> Json<Value> {
    Json(json!({
        "message": "Welcome to the Airtime Backend API", "version": "1.0.0",
        "documentations": { "swagger": "/docs", "redoc": "/docs" },
    }))
}

async fn health(State(app): App) -> Reply {
    super::check_ready(&app)?;
    Ok(Json(json!({ "status": "ok", "message": "Airtime Backend API is running." })))
}

async fn register(State(app): App, Input(body): Input) -> Reply {
    let email = body.text("email").trim();
    let new = profile::AppSignUp {
        email: email.to_owned(),
        name: email.split('@').next().unwrap_or(email).to_owned(),
        phone: String::new(),
        currency: default_currency()?,
        is_shop: false,
        has_demo_balance: false,
        password: body.text("password").to_owned(),
        password_chars_min: PASSWORD_CHARS_MIN,
    };
    let key = profile::sign_up(&app, new).await?.key();
    let me = app.with_db_at(move |db, now| load_customer(db, key, now)).await?;
    let me = Arc::new(me.ok_or_else(|| Problem::conflict("the bank has revoked this login"))?);
    let (mut user, wallet) = render_user(&app, &me).await?;
    user["wallet"] = wallet;
    Ok(Json(user))
}

async fn login(State(app): App, Input(body): Input) -> Reply {
    let [email, password] = ["email", "password"].map(|it| body.text(it).to_owned());
    let holder = customer_login::authenticate_password(&app, email, password).await?;
    let subject = hundi_journal::account::CustomerId(holder.id).to_string();
    let (token, _) = auth::start_session(&app, &holder, &subject, SESSION_SECONDS).await?;
    Ok(Json(json!({ "access_token": token, "token_type": "bearer" })))
}

/// Returns the user and their wallet, which is their first account.
async fn render_user(app: &Arc<Service>, me: &CurrentCustomer) -> Result<(Value, Value), Problem> {
    let person: Person = native::get(native::call(app, me, None), "/v1/me/details").await?;
    let Accounts { accounts } = native::get(native::call(app, me, None), "/v1/accounts").await?;
    let account = accounts.first().ok_or_else(|| Problem::not_found("you have no open wallet"))?;
    let user = json!({
        "_id": account.account, "email": person.details.email, "is_active": true, "is_admin": false,
        // The legacy schema requires this field. Leave it empty, so as not to disclose the password
        // hash.
        "hashed_password": "",
    });
    let wallet = json!({
        "_id": account.account, "user_id": account.account, "currency": account.currency,
        "balance": major(account.balance_minor, compat::currency(me)?),
        "is_locked": false, "is_active": person.paused.is_none(),
    });
    Ok((user, wallet))
}

async fn me(client: Client) -> Reply {
    Ok(Json(render_user(&client.app, client.customer()?).await?.0))
}

async fn wallet(client: Client) -> Reply {
    Ok(Json(render_user(&client.app, client.customer()?).await?.1))
}

async fn toggle(client: Client) -> Reply {
    let (app, me) = (&client.app, client.customer()?);
    let is_active = render_user(app, me).await?.1["is_active"] == true;
    let path = if is_active { "/v1/me/pause" } else { "/v1/me/resume" };
    native::post::<Value>(native::call(app, me, None), path, json!({})).await?;
    wallet(client).await
}

/// Makes the external payment that `quote` describes, for the request's amount.
async fn pay(client: &Client, body: &Fields, mut quote: Value) -> Result<ExternalPayment, Problem> {
    let (app, me) = (&client.app, client.customer()?);
    let currency = compat::currency(me)?;
    if !body.optional("currency").unwrap_or(CURRENCY).eq_ignore_ascii_case(&currency.code()) {
        return Err(Problem::input(format!(
            "the wallet is in {currency}: send that as `currency`"
        )));
    }
    quote["amount_minor"] = body.amount("amount", currency)?.into();
    let quote = native::post(native::call(app, me, None), "/v1/quotes", quote);
    native::pay_quote(app, me, client.reference(&body.0).await?, Box::pin(quote)).await
}

/// Returns the reference by which the provider knows a payment.
fn provider_reference(payment: &ExternalPayment) -> &str {
    payment.attempts.first().map_or(&payment.id, |it| &it.reference)
}

fn check_not_failed(payment: &ExternalPayment, code: ErrorCode) -> Result<(), Problem> {
    if payment.status != Status::Failed {
        return Ok(());
    }
    let detail = if payment.steps.is_empty() {
        "the provider refused this or is unavailable. Nothing was paid: try again later"
    } else {
        "this payment was made and later reversed: check your balance before you pay again"
    };
    Err(Problem::conflict(detail).with_code(code))
}

/// Returns the base URL that the client used, from the `Host` header. HTTPS is assumed except on
/// loopback.
fn origin(headers: &HeaderMap) -> Option<String> {
    let host = headers.get(header::HOST)?.to_str().ok()?;
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name).trim_matches(['[', ']']);
    let is_local = name == "localhost" || name.parse().is_ok_and(|it: IpAddr| it.is_loopback());
    Some(format!("{}://{host}", if is_local { "http" } else { "https" }))
}

async fn fund(client: Client, headers: HeaderMap, Input(body): Input) -> Reply {
    let (user, _) = render_user(&client.app, client.customer()?).await?;
    let quote = json!({
        "type": "deposit", "email": Some(&user["email"]).filter(|it| *it != ""),
        "return_url": origin(&headers).map(|it| format!("{it}{PREFIX}/wallet/flutterwave/callback")),
    });
    let deposit = pay(&client, &body, quote).await?;
    check_not_failed(&deposit, ErrorCode::PaymentFailed)?;
    let link = deposit.checkout_url.as_ref().ok_or_else(|| {
        if deposit.status == Status::Pending {
            return Problem::unavailable("the checkout is being opened: retry with the same key");
        }
        let detail = "this deposit has no open checkout: check the balance, then use a new key";
        Problem::conflict(detail).with_code(ErrorCode::PaymentFailed)
    })?;
    let message = "Pay at the link to fund the wallet.";
    Ok(Json(json!({ "message": message, "link": link, "tx_ref": provider_reference(&deposit) })))
}

async fn withdraw(client: Client, Input(body): Input) -> Result<Redirect, Problem> {
    let quote = json!({
        "type": "withdrawal", "bank": body.text("bank_code"),
        "account_number": body.text("account_number"),
    });
    let payout = pay(&client, &body, quote).await?;
    check_not_failed(&payout, ErrorCode::TransferFailed)?;
    Ok(Redirect::to(&format!("{PREFIX}/wallet/withdraw/success/{}", provider_reference(&payout))))
}

async fn buy_airtime(client: Client, Input(body): Input) -> Reply {
    let quote = json!({
        "type": "airtime", "service": body.text("service_id"), "phone": body.text("phone_number"),
    });
    let paid = pay(&client, &body, quote).await?;
    check_not_failed(&paid, ErrorCode::PaymentFailed)?;
    let terms = &paid.terms;
    Ok(Json(json!({
        "_id": paid.id, "user_id": terms.account, "wallet_id": terms.account,
        "amount": major(terms.amount_minor, compat::currency(client.customer()?)?),
        "currency": terms.currency, "type": "airtime_purchase", "status": status::word(&paid),
        "reference": provider_reference(&paid), "timestamp": time(paid.created),
    })))
}

/// Handles a Flutterwave webhook. Like the legacy service, it acknowledges forged or malformed
/// ones. It fails only if a webhook cannot be stored, so that Flutterwave retries.
async fn webhook(State(app): App, headers: HeaderMap, body: Bytes) -> Result<(), Problem> {
    let find = |name: &str| Some(headers.get(name)?.to_str().ok()?.to_owned());
    for rail in app.rails.rails.iter().filter(|it| it.provider == "flutterwave") {
        match worker::receive_webhook(&app, &rail.name, &find, &body).await {
            Ok(_) => return Ok(()),
            Err(problem) if problem.is_server_error() => return Err(problem),
            Err(_) => {}
        }
    }
    tracing::warn!("ignored a Flutterwave webhook with a wrong signature or body");
    Ok(())
}

/// Authorises a catalogue look-up, which needed no login in the legacy API. Returns the wallet's
/// currency.
fn catalogue_currency(client: &Client) -> Result<Currency, Problem> {
    match client.customer() {
        Ok(me) => compat::currency(me),
        Err(_) => client.require(&[ApiScope::Read]).and_then(|()| default_currency()),
    }
}

async fn banks(client: Client) -> Reply {
    let all = catalogue::payout_banks(&client.app, catalogue_currency(&client)?).await?.banks;
    let all = all.iter().map(|it| json!({ "id": it.code, "name": it.name, "code": it.code }));
    Ok(Json(json!({ "banks": all.collect::<Value>() })))
}

async fn verify_bank(client: Client, Input(body): Input) -> Reply {
    let (app, currency) = (&client.app, catalogue_currency(&client)?);
    if let Ok(me) = client.customer() {
        app.cache.check_lookup_rate(&me.key)?;
    }
    let [bank, number] = ["bank_code", "account_number"].map(|it| body.text(it).trim());
    let name = catalogue::account_name(app, currency, bank, number).await?;
    Ok(Json(json!({ "account_number": number, "bank_code": bank, "account_name": name })))
}

async fn services(client: Client) -> Reply {
    let currency = catalogue_currency(&client)?;
    let all = catalogue::airtime_services(&client.app, currency).await?.services;
    // Omit data plan services, because the legacy purchase request has no field for choosing a
    // plan.
    let all = all.iter().filter(|it| it.products.is_empty()).map(|it| {
        json!({
            "serviceID": it.id, "name": it.name, "image": null,
            "minimum_amount": major(it.min_minor.unwrap_or(1), currency),
            "maximum_amount": major(it.max_minor.unwrap_or(Amount::MAX.minor()), currency),
        })
    });
    Ok(Json(json!({ "content": all.collect::<Value>() })))
}
