//! Compatibility API for Vendor-Payment-System (docs/reference/compat.md): a Spring service that
//! responds in plain text.

use super::api::{Api, Input::Get, Input::Json as Post, Input::Query};
use super::errors::Error;
use super::fields::Type::{Decimal, Integer, Text};
use super::fields::{Fields, Input, Spec};
use super::json::{id, major, time, uuid};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use hundi_api::customer::{Payment, PaymentReviewState, Place};
use hundi_gateway_compat::auth::{self, SANDBOX_TOKEN};
use hundi_gateway_compat::check_credited;
use hundi_gateway_compat::client::Client;
use hundi_gateway_compat::vendor::{self, Flagged, Purchase, currency};
use hundi_gateway_service::Service;
use hundi_gateway_service::auth::{api_keys, customer_login};
use hundi_gateway_service::error::Problem;
use hundi_journal::account::CustomerId;
use serde_json::{Value, json};
use std::sync::Arc;

const AMOUNT: Spec = &[("amount", Decimal)];
#[rustfmt::skip]
const OFFLINE_PAYMENT: Spec = &[
    ("code", Text), ("userId", Text), ("vendorId", Integer), ("amount", Decimal),
    ("latitude", Decimal), ("longitude", Decimal),
];
const PAYMENT: Spec = OFFLINE_PAYMENT.split_at(1).1;
const VENDOR: Spec =
    &[("vendorId", Integer), ("name", Text), ("latitude", Decimal), ("longitude", Decimal)];
const SESSION_SECONDS: u64 = 5 * 3_600;
/// E-mail address and password of the legacy system's built-in admin, accepted only in the sandbox.
const DEMO_ADMIN: [&str; 2] = ["admin@example.com", "admin123"];

/// The routes that count towards `payments_per_minute`.
pub(super) const PAYMENT_PATHS: &[&str] = &["/make-payment-online", "/make-payment-offline"];

#[rustfmt::skip]
pub(super) fn routes() -> Router<Arc<Service>> {
    Api::default()
        .add((Post, &["/auth/login"]), "Log in", &[("email", Text), ("password", Text)], login)
        .add((Post, &["/home/register"]), "Register a user", &[("userName", Text), ("userEmail", Text)], register)
        .add((Query, &["/home/approve/{userId}"]), "Approve a user", &[], approve)
        .add((Get, &["/home/checkWaitingPeriod"]), "Check a user's waiting period", &[("userId", Text)], waiting_period)
        .add((Get, &["/home/users"]), "List users", &[], users)
        .add((Query, &["/api/wallets/add-money/{userId}"]), "Book a deposit", AMOUNT, add_money)
        .add((Get, &["/api/wallets/check-balance/{userId}"]), "Get both balances", &[], check_balance)
        .add((Query, &["/api/wallets/transfer-to-offline/{userId}"]), "Fund the offline balance", AMOUNT, to_offline)
        .add((Get, &["/api/wallets/get-codes/{userId}"]), "Get single-use offline codes", &[], codes)
        .add((Post, &["/api/vendors/register"]), "Register a vendor", VENDOR, register_vendor)
        .add((Query, &["/api/vendors/approve/{adminId}/{vendorId}"]), "Approve a vendor", &[], approve_vendor)
        .add((Query, &["/api/vendors/transfer-to-personal/{vendorId}"]), "Move a store's takings", AMOUNT, to_personal)
        .add((Post, &["/api/transactions/make-payment-online"]), "Pay from the online balance", PAYMENT, pay_online)
        .add((Post, &["/api/transactions/make-payment-offline"]), "Pay with an offline code", OFFLINE_PAYMENT, pay_offline)
        .add((Get, &["/api/transactions/flagged-transactions"]), "List held payments", &[], flagged)
        .add((Query, &["/api/transactions/review-transaction/{adminId}/{transactionId}/{approval}"]), "Release or return a held payment", &[], review)
        .finish("Vendor payment API", "Send the bank's API key, or a user's token from /auth/login, as Authorization: Bearer TOKEN.")
}

pub(super) fn render_error(Error { status, code, detail, params }: Error) -> Response {
    let available = params["available_minor"].as_u64().and_then(|it| amount(it).ok());
    match (status.as_u16(), available) {
        (_, Some(available)) => (
            StatusCode::BAD_REQUEST,
            format!("Invalid input: Insufficient balance. Available: {available}"),
        ),
        _ if code == "approved" => (StatusCode::BAD_REQUEST, detail),
        (401, _) => (status, format!("Access Denied !! {detail}")),
        (403, _) if code == "no-right" => (status, format!("Access Denied !! {detail}")),
        (400 | 409 | 422, _) => (StatusCode::BAD_REQUEST, format!("Invalid input: {detail}")),
        _ => (status, format!("An error occurred: {detail}")),
    }
    .into_response()
}

type Reply = Result<String, Problem>;

fn amount(minor: u64) -> Result<Value, Problem> {
    Ok(major(minor, currency()?))
}

fn user_id(text: &str) -> Result<CustomerId, Problem> {
    id(text).map(CustomerId).ok_or_else(|| Problem::input("Invalid user ID."))
}

fn vendor_id(text: Option<&str>) -> Result<u32, Problem> {
    let id = text.and_then(|it| it.parse().ok()).filter(|it| *it > 0);
    id.ok_or_else(|| Problem::input("Invalid vendor ID."))
}

fn place(body: &Fields) -> Result<Place, Problem> {
    let degrees = |name, most: f64| body.parse(name).filter(|it: &f64| it.abs() <= most);
    let both = degrees("latitude", 90.0).zip(degrees("longitude", 180.0));
    let (latitude, longitude) = both.ok_or_else(|| Problem::input("Invalid coordinates."))?;
    Ok(Place { latitude, longitude })
}

/// Handles a login. An API key is accepted as the password, so that an existing client needs only
/// new credentials.
async fn login(
    State(app): State<Arc<Service>>,
    Input(body): Input,
) -> Result<Json<Value>, Problem> {
    let [email, password] = ["email", "password"].map(|it| body.text(it));
    let token = if app.state.config.is_sandbox && [email, password] == DEMO_ADMIN {
        SANDBOX_TOKEN.to_owned()
    } else if password.starts_with(api_keys::PREFIX) {
        auth::identify(&app, Some(password)).await.map(|_| password.to_owned())?
    } else {
        let holder = customer_login::authenticate_password(&app, email.into(), password.into());
        auth::start_session(&app, &holder.await?, email, SESSION_SECONDS).await?.0
    };
    Ok(Json(json!({ "jwtToken": token, "username": email })))
}

async fn register(client: Client, Input(body): Input) -> Result<(StatusCode, String), Problem> {
    if body.text("userName").trim().chars().count() < 2 {
        return Err(Problem::input("Invalid user name. Name must be at least 2 characters long."));
    }
    let id = vendor::register(&client, body.text("userName"), body.text("userEmail")).await?;
    Ok((StatusCode::CREATED, format!("User registered successfully. User ID: {}", uuid(&id.0))))
}

async fn approve(client: Client, Path(user): Path<String>) -> Reply {
    vendor::approve(&client, user_id(&user)?).await?;
    Ok("User approved successfully".to_owned())
}

async fn waiting_period(client: Client, Input(query): Input) -> Reply {
    let user = vendor::find_user(&client, user_id(query.text("userId"))?).await?;
    Ok(match user.is_approved && !user.is_waiting {
        true => "Waiting period is over. User can use functionalities now.".to_owned(),
        false => "User still in the waiting period.".to_owned(),
    })
}

async fn users(client: Client) -> Result<Json<Value>, Problem> {
    let render = |it: vendor::User| {
        json!({
            "userId": uuid(&it.id.0), "userName": it.name, "userEmail": it.email,
            "approved": it.is_approved,
        })
    };
    Ok(Json(vendor::users(&client).await?.into_iter().map(render).collect()))
}

async fn add_money(client: Client, Path(user): Path<String>, Input(query): Input) -> Reply {
    let (reference, minor) =
        (client.reference(&query.0).await?, query.amount("amount", currency()?)?);
    let balance = vendor::deposit(&client, reference, user_id(&user)?, minor).await?;
    Ok(format!("Money added to wallet successfully. New balance: {}", amount(balance)?))
}

async fn check_balance(client: Client, Path(user): Path<String>) -> Result<Json<Value>, Problem> {
    let [online, offline] = vendor::user_balances(&client, user_id(&user)?).await?;
    Ok(Json(json!({ "onlineBalance": amount(online)?, "offlineBalance": amount(offline)? })))
}

async fn to_offline(client: Client, Path(user): Path<String>, Input(query): Input) -> Reply {
    let (reference, minor) =
        (client.reference(&query.0).await?, query.amount("amount", currency()?)?);
    let balance = vendor::transfer_to_offline(&client, reference, user_id(&user)?, minor).await?;
    Ok(format!("Money transferred successfully. Offline balance: {}", amount(balance)?))
}

async fn codes(client: Client, Path(user): Path<String>) -> Result<Json<Value>, Problem> {
    Ok(Json(vendor::codes(&client, user_id(&user)?).await?.into()))
}

async fn register_vendor(client: Client, Input(body): Input) -> Reply {
    let vendor = vendor_id(body.optional("vendorId"))?;
    vendor::register_vendor(&client, vendor, body.text("name"), place(&body)?).await?;
    Ok("Vendor registration request submitted. Waiting for approval.".to_owned())
}

/// Approves a vendor. The `adminId` in the path is unauthenticated, so it is ignored here and in
/// the review endpoints.
async fn approve_vendor(client: Client, Path((_, vendor)): Path<(String, String)>) -> Reply {
    vendor::approve_vendor(&client, vendor_id(Some(&vendor))?).await?;
    Ok("Vendor approved successfully.".to_owned())
}

async fn to_personal(client: Client, Path(vendor): Path<String>, Input(query): Input) -> Reply {
    let (reference, minor) =
        (client.reference(&query.0).await?, query.amount("amount", currency()?)?);
    let moved = vendor::transfer_to_personal(&client, reference, vendor_id(Some(&vendor))?, minor);
    let [store, personal] = moved.await?.map(amount);
    Ok(format!(
        "Money transferred from store wallet to personal wallet. Store balance: {}, Personal balance: {}",
        store?, personal?
    ))
}

fn purchase(body: &Fields) -> Result<Purchase, Problem> {
    Ok(Purchase {
        user: user_id(body.text("userId"))?,
        vendor: vendor_id(body.optional("vendorId"))?,
        minor: body.amount("amount", currency()?)?,
        place: place(body)?,
    })
}

/// Returns the response text for a payment: `held` if any fraud rule holds it for review, and
/// `paid` if it has reached the payee. Legacy clients recognise only one text for held payments.
fn outcome(payment: &Payment, [paid, held]: [&str; 2]) -> Reply {
    if payment.review.as_ref().is_some_and(|it| it.state == PaymentReviewState::Held) {
        return Ok(held.to_owned());
    }
    check_credited(payment).map(|()| paid.to_owned())
}

async fn pay_online(client: Client, Input(body): Input) -> Reply {
    let paid =
        vendor::pay_online(&client, client.reference(&body.0).await?, purchase(&body)?).await?;
    outcome(&paid, ["Payment successful.", "Payment flagged. Payment made from > 20 km"])
}

async fn pay_offline(client: Client, Input(body): Input) -> Reply {
    let request = client.fingerprint(&body.0)?;
    let paid = vendor::pay_offline(&client, request, body.text("code"), purchase(&body)?).await?;
    outcome(&paid, ["Offline payment successful.", "payment flagged. distance > 20km"])
}

/// Shortens a review's ID to 48 bits, which Java and JavaScript both read exactly.
fn transaction_id(it: &Flagged) -> Option<u64> {
    u64::from_str_radix(it.review.id.get(..12)?, 16).ok()
}

async fn flagged(client: Client) -> Result<Json<Value>, Problem> {
    let render = |it: &Flagged| {
        Ok(json!({
            "transactionId": transaction_id(it), "userId": uuid(&it.user.0), "vendorId": it.vendor,
            "amount": amount(it.minor)?, "status": "FLAGGED", "version": 0,
            "paymentMode": if it.is_offline { "OFFLINE" } else { "ONLINE" },
            "transactionDate": time(it.review.created_at),
            "reasons": it.review.rules.iter().map(|rule| &*rule.text).collect::<Value>(),
        }))
    };
    vendor::flagged(&client).await?.iter().map(render).collect::<Result<_, _>>().map(Json)
}

async fn review(client: Client, Path((_, id, approval)): Path<(String, String, String)>) -> Reply {
    let path = match &*approval.to_ascii_lowercase() {
        "true" => "/v1/reviews/{id}/clear",
        "false" => "/v1/reviews/{id}/confirm",
        _ => return Err(Problem::input("The approval must be true or false.")),
    };
    let mut all = vendor::flagged(&client).await?;
    all.retain(|it| transaction_id(it) == id.parse().ok());
    let [found] = &all[..] else {
        return Err(Problem::not_found("Transaction not found, or no longer flagged"));
    };
    client.post(path, &found.review.id, json!({})).await?;
    Ok("Transaction reviewed successfully.".to_owned())
}
