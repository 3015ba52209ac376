//! Compatibility API for payapp, a legacy offline payment app (docs/reference/compat.md): routes,
//! handlers and format conversions. `payapp.json` is its OpenAPI document.
//!
//! The app pays offline with tokens (amounts signed in advance by the bank) or blobs (payment
//! records that it uploads later).

mod risk_report;

use super::errors::capitalise;
use super::fastapi::{self, ApiError};
use super::fields::{Fields, Type};
use super::json::{bytes, canonical, id, major, time, uuid};
use crate::http::compat;
use axum::extract::{DefaultBodyLimit, FromRequestParts, State};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::routing::{get, post};
use axum::{Json, Router};
use data_encoding::HEXLOWER;
use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use hundi_api::customer::PaymentReviewState;
use hundi_api::payment::{PaymentStatus, StatusReason};
use hundi_gateway_commerce::vouchers::token_terms;
use hundi_gateway_commerce::vouchers::token_terms::OFFLINE_LIFETIME;
use hundi_gateway_compat::auth::{self, JWT};
use hundi_gateway_compat::offline_payments::{self, Batch, ReportedPayment};
use hundi_gateway_compat::tokens::{self, SpendReport, TokenOutcome};
use hundi_gateway_compat::{AppAccount, import, legacy_sessions, profile, summary};
use hundi_gateway_payments::dto::payments::Payment;
use hundi_gateway_service::auth::customer_login::{self, authenticate_token};
use hundi_gateway_service::current_customer::CurrentCustomer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{QueryResult, query_params};
use hundi_gateway_service::{Service, secret};
use hundi_gateway_storage::db::compat::Token;
use hundi_gateway_storage::db::holders::Holder;
use hundi_gateway_types::base::decimal;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::risk::Risk;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_node::api::guard;
use hundi_node::money::{decimals, parse_currency};
use hundi_risk::card::Score;
use risk_report::{Feature, contribution, explanation, features, level, trust};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

/// The routes that count towards `payments_per_minute`.
pub(super) const PAYMENT_PATHS: &[&str] = &["/api/payments/online"];

pub(super) fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/", get(about))
        .route("/health", get(async || Json(json!({ "status": "healthy" }))))
        .route("/docs", get(async || super::api::docs_page(&DESCRIPTION)))
        .route("/openapi.json", get(async || Json(&*DESCRIPTION)))
        .route("/api/admin/seed", post(seed))
        .route("/api/public-key", get(public_key))
        .route("/api/auth/register", post(register))
        .route("/api/auth/login", post(login))
        .route("/api/auth/me", get(me))
        .route("/api/auth/profile", get(me).put(change_profile))
        .route("/api/auth/device-key", post(device_key))
        .route("/api/user/offline-limit", get(offline_limit))
        .route("/api/tokens/risk-profile", get(risk_profile))
        .route("/api/tokens/request", post(request_tokens))
        .route("/api/tokens/active", get(active_tokens))
        .route("/api/tokens/revoke", post(revoke_tokens))
        .route("/api/sync/transactions", post(sync_tokens).layer(BATCH))
        .route("/api/sync/status", get(sync_status))
        .route("/api/offline/sync", post(sync_blobs).layer(BATCH))
        .route("/api/payments/online", post(pay_online))
        .route("/api/payments/credits", get(credits))
        .route("/api/dashboard/user", get(user_dashboard))
        .route("/api/dashboard/merchant", get(merchant_dashboard))
}

static DESCRIPTION: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("payapp.json")).unwrap_or_default());

pub(crate) const CURRENCY: &str = "INR";
const PASSWORD_CHARS_MIN: usize = 6;
/// Maximum number of payments shown on a dashboard and in the list of incoming payments,
/// respectively.
const LISTED_MAX: (usize, usize) = (20, 500);
/// Maximum number of offline payments processed per sync request. The app resubmits the rest.
const ITEMS_MAX: usize = 2_000;
const BATCH: DefaultBodyLimit = DefaultBodyLimit::max(4 << 20);

type App = State<Arc<Service>>;
type Reply = Result<Json<Value>, ApiError>;

/// A customer who logged in through the payapp API. Other bearer tokens, such as scoped API keys,
/// are rejected because these routes would not enforce their narrower permissions.
struct User(CurrentCustomer);

impl FromRequestParts<Arc<Service>> for User {
    type Rejection = ApiError;

    async fn from_request_parts(head: &mut Parts, app: &Arc<Service>) -> Result<Self, ApiError> {
        let unknown = |detail| ApiError::new(StatusCode::UNAUTHORIZED, detail);
        let token = guard::bearer(&head.headers).ok_or_else(|| unknown("Not authenticated"))?;
        let session = Some(token).filter(|it| it.starts_with(JWT));
        let mut me = authenticate_token(app, session).await;
        if session.is_some() && me.as_ref().is_err_and(|it| !it.is_server_error()) {
            legacy_sessions::carry_over(app, token).await?;
            me = authenticate_token(app, session).await;
        }
        let me = match me {
            Err(problem) if problem.is_server_error() => return Err(problem.into()),
            // Add the advice to log in again only for online payments, the only place where the app
            // displays this error.
            Err(_) if session.is_some() && head.uri.path() == "/api/payments/online" => {
                return Err(unknown("Could not validate credentials. Log out, then log in again"));
            }
            Err(_) => return Err(unknown("Could not validate credentials")),
            Ok(me) => me,
        };
        // Ignore a failure to extend the session, so that a full disk does not block read requests.
        drop(legacy_sessions::extend(app, token).await);
        Ok(Self(me))
    }
}

async fn about() -> Json<Value> {
    let told = &DESCRIPTION["info"];
    Json(
        json!({ "name": told["title"], "version": told["version"], "description": told["description"], "docs": "/docs" }),
    )
}

async fn seed(State(app): App) -> Reply {
    if !app.state.config.is_sandbox {
        return Err(Problem::forbidden("only `hundi-gateway sandbox` has demo customers").into());
    }
    Ok(Json(json!({ "status": "already_seeded" })))
}

async fn public_key(State(app): App) -> Reply {
    Ok(Json(json!({ "public_key": public_hex(&tokens::key(&app).await?) })))
}

async fn register(State(app): App, body: Fields) -> Reply {
    body.check(&[
        ("email", Type::Email),
        ("password", Type::Text),
        ("full_name", Type::Text),
        ("phone", Type::Null(&Type::Text)),
        ("role", Type::Optional(&Type::Text)),
    ])?;
    let new = profile::AppSignUp {
        email: body.text("email").to_owned(),
        name: body.text("full_name").to_owned(),
        phone: body.text("phone").to_owned(),
        currency: parse_currency(CURRENCY).map_err(Problem::internal)?,
        is_shop: body.text("role") == "merchant",
        has_demo_balance: body.text("role") != "merchant",
        password: body.text("password").to_owned(),
        password_chars_min: PASSWORD_CHARS_MIN,
    };
    start_session(&app, profile::sign_up(&app, new).await?).await
}

async fn login(State(app): App, body: Fields) -> Reply {
    body.check(&[("email", Type::Email), ("password", Type::Text)])?;
    let [email, password] = ["email", "password"].map(|it| body.text(it).to_owned());
    start_session(&app, customer_login::authenticate_password(&app, email, password).await?).await
}

async fn start_session(app: &Service, holder: Holder) -> Reply {
    let (subject, lifetime) = (uuid(&holder.id), legacy_sessions::IDLE_LIFETIME);
    let (token, me) = auth::start_session(app, &holder, &subject, lifetime).await?;
    Ok(Json(
        json!({ "access_token": token, "token_type": "bearer", "user": UserView::load(app, &me).await?.user() }),
    ))
}

async fn me(State(app): App, User(me): User) -> Reply {
    Ok(Json(UserView::load(&app, &me).await?.user()))
}

async fn change_profile(State(app): App, User(me): User, body: Fields) -> Reply {
    body.check(&[("full_name", Type::Null(&Type::Text)), ("phone", Type::Null(&Type::Text))])?;
    let phone = body.0.get("phone").map(|_| body.text("phone"));
    profile::change(&app, &me, compat::json::text(&body.0["full_name"]), phone).await?;
    Ok(Json(UserView::load(&app, &me).await?.user()))
}

async fn device_key(State(app): App, User(me): User, body: Fields) -> Reply {
    body.check(&[("public_key", Type::Text)])?;
    let key = bytes(body.text("public_key"))
        .ok_or_else(|| Problem::input("a public key has 64 hexadecimal digits"))?;
    Ok(Json(json!({ "expires_at": time(offline_payments::add_key(&app, &me, key).await?) })))
}

async fn offline_limit(State(app): App, User(me): User) -> Reply {
    let (purse, risk) = hundi_gateway_compat::advertise(&app, &me).await?;
    Ok(Json(
        json!({ "limit": major(purse.limit(&risk), purse.currency), "expiry": time(app.clock.now() + OFFLINE_LIFETIME), "risk_score": risk.score }),
    ))
}

async fn risk_profile(State(app): App, User(me): User) -> Reply {
    let (risk, currency) =
        (hundi_gateway_compat::score(&app, &me).await?, hundi_gateway_compat::currency(&me)?);
    let all = features(&risk);
    let weight = all.iter().map(|it| it.2.unsigned_abs()).sum::<u32>().max(1);
    let feature = |(name, value, points): &Feature| {
        let importance =
            Score(u16::try_from(points.unsigned_abs() * 1_000 / weight).unwrap_or(1_000)).number();
        (
            *name,
            json!({ "value": value, "importance": importance, "direction": if *points > 0 { "bad" } else { "good" } }),
        )
    };
    let level = level(risk.score);
    Ok(Json(json!({
        "risk_score": risk.score, "risk_level": level,
        "offline_limit": major(risk.allowed_minor, currency),
        "model_type": if risk.model == 0 { "Heuristic" } else { "GradientBoostingClassifier" },
        "explanation": explanation(&risk, level, currency),
        "features": all.iter().map(feature).collect::<Value>(),
        "raw_feature_values": all.iter().map(|(name, value, _)| (*name, value.clone())).collect::<Value>(),
    })))
}

async fn request_tokens(State(app): App, User(me): User, body: Fields) -> Reply {
    body.check(&[("requested_amount", Type::Null(&Type::Number))])?;
    let (it, key) = (UserView::load(&app, &me).await?, tokens::key(&app).await?);
    if it.shown.is_shop {
        return Err(Problem::forbidden("Only users can request offline tokens").into());
    }
    let wanted = compat::json::number(&body.0["requested_amount"])
        .map(|sum| compat::json::minor(sum, it.purse.currency).ok_or_else(bad_amount));
    let wanted = wanted.transpose()?.filter(|it| *it > 0);
    let issued = tokens::issue(&app, &me, &it.risk, wanted, &key).await?;
    let limit = it.major(it.limit().min(wanted.unwrap_or(u64::MAX)));
    Ok(Json(json!({
        "tokens": issued.iter().map(|token| signed(token, it.purse.currency, &key)).collect::<Value>(),
        "offline_limit": limit, "offline_limit_remaining": limit,
        "public_key": public_hex(&key), "risk_score": it.risk.score,
        "risk_factors": features(&it.risk).map(|(name, _, points)| (name, contribution(points))).into_iter().collect::<Value>(),
    })))
}

async fn active_tokens(State(app): App, User(me): User) -> Reply {
    let (it, key) = (UserView::load(&app, &me).await?, tokens::key(&app).await?);
    let active =
        it.purse.active().into_iter().filter(|token| token.key == key.verifying_key().to_bytes());
    let active: Vec<Value> = active.map(|token| signed(token, it.purse.currency, &key)).collect();
    Ok(Json(json!({
        "count": active.len(), "tokens": active, "public_key": public_hex(&key),
        "offline_limit": it.major(it.limit()), "offline_limit_used": it.major(it.purse.used()),
    })))
}

async fn revoke_tokens(State(app): App, User(me): User) -> Reply {
    let count = tokens::revoke(&app, &me).await?;
    Ok(Json(json!({ "message": format!("Revoked {count} tokens"), "revoked_count": count })))
}

const TRANSACTION: [(&str, Type); 8] = [
    ("token_id", Type::Text),
    ("sender_id", Type::Text),
    ("receiver_id", Type::Null(&Type::Text)),
    ("receiver_name", Type::Null(&Type::Text)),
    ("amount", Type::Number),
    ("nonce", Type::Text),
    ("signature", Type::Text),
    ("device_timestamp", Type::Text),
];

async fn sync_tokens(State(app): App, User(me): User, body: Fields) -> Reply {
    body.check(&[("transactions", Type::List)])?;
    let (items, currency, mut results) =
        (body.list("transactions"), hundi_gateway_compat::currency(&me)?, Vec::new());
    let wrong = |(place, item): (usize, &Fields)| {
        item.errors(&["transactions".into(), place.into()], &TRANSACTION)
    };
    // Reject the whole request only if every transaction is malformed, so that one bad transaction
    // cannot block the others.
    if items.iter().enumerate().all(|it| !wrong(it).is_empty()) {
        fastapi::reject_invalid(items.first().map_or_else(Vec::new, |it| wrong((0, it))))?;
    }
    for item in items.iter().take(ITEMS_MAX) {
        let (status, message) = match redeem(&app, &me, item).await {
            Ok(TokenOutcome::Paid | TokenOutcome::Reported) => {
                ("settled", "Transaction settled".to_owned())
            }
            Ok(TokenOutcome::Collected) => {
                ("settled", "Transaction updated with merchant info".to_owned())
            }
            Ok(TokenOutcome::Duplicate) => {
                ("duplicate", "Transaction already processed".to_owned())
            }
            Ok(TokenOutcome::ExceedsValue(most)) => {
                let [sum, most] = [amount_of(item, currency)?, most].map(|it| major(it, currency));
                ("failed", format!("Amount {sum} exceeds token limit {most}"))
            }
            // Leave a temporarily failed transaction out of the response, so that the app retries
            // it. The app would treat any reported status as final.
            Err(problem) if hundi_gateway_compat::is_retryable(&problem) => continue,
            Err(problem)
                if problem.has_code(ErrorCode::Held) || problem.has_code(ErrorCode::Disputed) =>
            {
                ("fraud_flagged", format!("Transaction flagged: {}", problem.to_dto().detail))
            }
            Err(problem) => ("failed", map_error(&problem).1),
        };
        results.push(json!({ "token_id": item.text("token_id"), "nonce": item.text("nonce"), "status": status, "message": message }));
    }
    let count = |wanted: &[&str]| {
        results.iter().filter(|it| wanted.iter().any(|status| it["status"] == *status)).count()
    };
    Ok(Json(
        json!({ "settled_count": count(&["settled"]), "failed_count": count(&["failed", "fraud_flagged"]), "results": results }),
    ))
}

async fn redeem(
    app: &Arc<Service>,
    me: &CurrentCustomer,
    item: &Fields,
) -> Result<TokenOutcome, Problem> {
    let currency = hundi_gateway_compat::currency(me)?;
    let minor = amount_of(item, currency)?;
    let payee = Some(item.text("receiver_id"))
        .filter(|it| !it.is_empty())
        .map(|it| account(it, ErrorCode::NoPayee))
        .transpose()?;
    let spent = SpendReport {
        token: id(item.text("token_id")),
        nonce: id(item.text("nonce")),
        payer: id(item.text("sender_id")).map(CustomerId),
        payee,
        minor,
    };
    let signature = bytes(item.text("signature")).map(|it| Signature::from_bytes(&it));
    let is_signed = |token: &Token| {
        if token.key == import::signature_hash(item.text("signature")) {
            return true;
        }
        let (key, text) =
            (VerifyingKey::from_bytes(&token.key).ok(), canonical(&token_json(token, currency)));
        key.zip(signature)
            .is_some_and(|(key, signature)| key.verify_strict(text.as_bytes(), &signature).is_ok())
    };
    tokens::redeem(app, me, &spent, is_signed).await
}

async fn sync_blobs(State(app): App, User(me): User, body: Fields) -> Reply {
    body.check(&[("blobs", Type::Null(&Type::List))])?;
    let (mut results, mut batch) = (BTreeMap::new(), Batch::new());
    let blobs = body.list("blobs");
    let mut blobs = Vec::from_iter(blobs.iter().take(ITEMS_MAX).enumerate());
    // Settle incoming payments first, because the outgoing ones may depend on that money.
    blobs.sort_by_key(|(_, it)| {
        account(it.text("sender_id"), ErrorCode::NoPayer).is_ok_and(|it| me.owns(&it))
    });
    for (place, blob) in blobs {
        let (status, message) = match settle(&app, &me, blob, &mut batch).await {
            Ok(true) => ("accepted", "Settled".to_owned()),
            Ok(false) => ("duplicate", "Already processed".to_owned()),
            // Report `pending` to make the app resend this payment later: it retries any status
            // that it does not recognise.
            Err(problem)
                if hundi_gateway_compat::is_retryable(&problem)
                    || problem.has_code(ErrorCode::Held) =>
            {
                ("pending", map_error(&problem).1)
            }
            Err(problem) => ("rejected", map_error(&problem).1),
        };
        let id = blob.text("id");
        let result = json!({ "id": id, "status": status, "message": message, "reason": message });
        results.insert(place, result);
    }
    let results = Vec::from_iter(results.into_values());
    let (purse, risk) = hundi_gateway_compat::advertise(&app, &me).await?;
    let limit = major(purse.limit(&risk), purse.currency);
    Ok(Json(
        json!({ "results": results, "new_offline_limit": limit, "limit_expiry": time(app.clock.now() + OFFLINE_LIFETIME) }),
    ))
}

async fn settle(
    app: &Arc<Service>,
    me: &CurrentCustomer,
    blob: &Fields,
    batch: &mut Batch,
) -> Result<bool, Problem> {
    let currency = hundi_gateway_compat::currency(me)?;
    let minor = amount_of(blob, currency)?;
    let (payer, payee) = (
        account(blob.text("sender_id"), ErrorCode::NoPayer)?,
        account(blob.text("receiver_id"), ErrorCode::NoPayee)?,
    );
    let key = Some(blob.text("nonce"))
        .filter(|it| !it.is_empty())
        .ok_or_else(|| Problem::input("a payment needs a nonce"))?;
    let mark = json!([
        Some(blob.text("id")).filter(|it| !it.is_empty()).unwrap_or(key),
        blob.text("timestamp")
    ])
    .to_string();
    // The unmodified payapp client sends placeholder text instead of a signature. That fails to
    // decode, so the payment is treated as unsigned.
    let signed = bytes(blob.text("device_signature")).map(|signature| {
        let texts = ["id", "nonce", "receiver_id", "sender_id", "timestamp"]
            .map(|it| (it, blob.text(it).into()));
        (
            canonical(&[("amount", major(minor, currency))].into_iter().chain(texts).collect()),
            Signature::from_bytes(&signature),
        )
    });
    offline_payments::settle(
        app,
        me,
        &ReportedPayment { payer, payee, minor, key: key.to_owned(), mark, signed },
        batch,
    )
    .await
}

async fn pay_online(State(app): App, User(me): User, body: Fields) -> Reply {
    let written = compat::json::number(&body.0["amount"])
        .ok_or_else(|| Problem::input("Amount must be positive"))?;
    let minor = match compat::json::minor(written, hundi_gateway_compat::currency(&me)?) {
        None if !written.starts_with('-') => return Err(bad_amount().into()),
        None | Some(0) => return Err(Problem::input("Amount must be positive").into()),
        Some(minor) => minor,
    };
    body.check(&[("receiver_id", Type::Null(&Type::Text)), ("nonce", Type::Null(&Type::Text))])?;
    let key =
        Some(body.text("nonce").to_owned()).filter(|it| !it.is_empty()).map_or_else(secret, Ok)?;
    let paid = hundi_gateway_compat::pay_online(
        &app,
        &me,
        &key,
        account(body.text("receiver_id"), ErrorCode::NoPayee)?,
        minor,
    )
    .await?;
    hundi_gateway_compat::check_credited(&paid)?;
    Ok(Json(
        json!({ "status": "settled", "transaction_id": payment_id(&paid.id), "receiver_credited": true, "message": "Payment sent" }),
    ))
}

/// Pagination cursor: the ID of the newest incoming payment that the app has seen.
#[derive(Deserialize)]
struct Cursor {
    after: Option<String>,
}

async fn credits(State(app): App, User(me): User, known: QueryResult<Cursor>) -> Reply {
    let (after, purse) = (query_params(known)?.after, AppAccount::load(&app, &me).await?);
    let new = summary::recent_payments(&app, &purse, false, LISTED_MAX.1, |it| {
        Some(payment_id(&it.id)) == after
    })
    .await?;
    Ok(Json(
        json!({ "credits": list_json(&new, purse.currency), "balance": major(purse.balance(), purse.currency) }),
    ))
}

async fn sync_status(State(app): App, User(me): User) -> Reply {
    let it = UserView::load(&app, &me).await?;
    let sums = summary::summarise(&app, &it.purse).await?;
    Ok(Json(json!({
        "pending_transactions": sums.claimed.len() + sums.owed,
        "settled_transactions": sums.all_time.payments, "flagged_transactions": sums.reviews,
        "active_tokens": it.purse.active().len(), "balance": it.major(it.purse.balance()),
        "offline_limit": it.major(it.limit()), "offline_limit_used": it.major(it.purse.used()),
    })))
}

async fn user_dashboard(State(app): App, User(me): User) -> Reply {
    let it = UserView::load(&app, &me).await?;
    let (sums, last) = (
        summary::summarise(&app, &it.purse).await?,
        summary::recent_payments(&app, &it.purse, true, LISTED_MAX.0, |_| false).await?,
    );
    let waiting = it.purse.unredeemed().map(|(token, minor)| {
        item(uuid(&token.id), "synced", it.major(minor), None, token_terms::issued(token))
    });
    let last: Value =
        waiting.chain(list_json(&last, it.purse.currency)).take(LISTED_MAX.0).collect();
    Ok(Json(json!({
        "user": it.user(), "recent_transactions": last,
        "active_tokens_count": it.purse.active().len(),
        "offline_limit_remaining": it.major(it.limit().saturating_sub(it.purse.used())),
        "total_spent": it.major(sums.all_time.spent + it.purse.owed()), "total_offline_spent": it.major(sums.offline_minor),
    })))
}

async fn merchant_dashboard(State(app): App, User(me): User) -> Reply {
    let it = UserView::load(&app, &me).await?;
    if !it.shown.is_shop {
        return Err(Problem::forbidden("Merchant access only").into());
    }
    let (sums, last) = (
        summary::summarise(&app, &it.purse).await?,
        summary::recent_payments(&app, &it.purse, false, LISTED_MAX.0, |_| false).await?,
    );
    Ok(Json(json!({
        "user": it.user(), "recent_transactions": list_json(&last, it.purse.currency),
        "pending_settlement_count": sums.claimed.len(),
        "pending_settlement_amount": it.major(sums.claimed.iter().sum()),
        "total_received": it.major(sums.all_time.received), "today_received": it.major(sums.today.received),
    })))
}

/// The caller's balances, risk assessment and profile, which most responses include.
struct UserView {
    purse: AppAccount,
    risk: Risk,
    shown: profile::ProfileView,
}

impl UserView {
    async fn load(app: &Service, me: &CurrentCustomer) -> Result<Self, Problem> {
        let (purse, risk) = hundi_gateway_compat::advertise(app, me).await?;
        Ok(Self { risk, shown: profile::show(app, me, &purse).await?, purse })
    }

    fn major(&self, minor: u64) -> Value {
        major(minor, self.purse.currency)
    }

    fn limit(&self) -> u64 {
        self.purse.limit(&self.risk)
    }

    fn user(&self) -> Value {
        let Self { purse, risk, shown } = self;
        json!({
            "id": uuid(&purse.account.0), "email": shown.email, "full_name": shown.name,
            "phone": Some(&shown.phone).filter(|it| !it.is_empty()),
            "role": if shown.is_shop { "merchant" } else { "user" }, "kyc_tier": shown.tier,
            "balance": self.major(purse.balance()), "device_trust_score": trust(risk),
            "offline_limit": self.major(self.limit()), "offline_limit_used": self.major(purse.used()),
            "is_active": !shown.is_paused, "created_at": time(shown.since),
        })
    }
}

/// Maps service error codes to payapp's HTTP status and message. Other errors keep their message.
const ERROR_MAP: [(ErrorCode, u16, &str); 18] = [
    (
        ErrorCode::NeedsReview,
        403,
        "The bank has to review such a payment first. Nothing was paid: ask your bank",
    ),
    (ErrorCode::EmailTaken, 400, "Email already registered"),
    (ErrorCode::PhoneTaken, 400, "Phone number already registered"),
    (ErrorCode::NoLogin, 401, "Invalid email or password"),
    (ErrorCode::NoAccount, 403, "Account is deactivated"),
    (ErrorCode::NoLimit, 403, "Offline payments denied due to high risk score"),
    (ErrorCode::CannotWait, 403, "The bank's rules allow no tokens just now: ask your bank"),
    (ErrorCode::Paused, 403, "The account is paused: ask your bank"),
    (ErrorCode::Amount, 400, "Invalid amount"),
    (ErrorCode::Funds, 400, "Insufficient balance"),
    (ErrorCode::KeyUsed, 409, "Nonce already used for another payment"),
    (ErrorCode::NoPayer, 404, "Sender not found"),
    (ErrorCode::NoPayee, 404, "Receiver not found"),
    (ErrorCode::NoToken, 404, "Original token not found"),
    (ErrorCode::TokenForged, 400, "Token signature verification failed"),
    (ErrorCode::TokenUsed, 400, "Token already consumed"),
    (ErrorCode::TokenRevoked, 400, "Token has been revoked"),
    (ErrorCode::TokenLate, 400, "Token has expired"),
];

fn map_error(problem: &Problem) -> (u16, String) {
    let own = problem.to_dto();
    let known = ERROR_MAP.iter().find(|it| problem.has_code(it.0));
    known.map_or_else(
        || {
            (
                if matches!(own.status, 409 | 422) { 400 } else { own.status },
                capitalise(&own.detail),
            )
        },
        |it| (it.1, it.2.to_owned()),
    )
}

impl From<Problem> for ApiError {
    fn from(problem: Problem) -> Self {
        let (status, detail) = map_error(&problem);
        Self::from_problem(
            problem,
            StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_REQUEST),
            &detail,
        )
    }
}

fn bad_amount() -> Problem {
    Problem::input("this is no amount").with_code(ErrorCode::Amount)
}

/// Reads an offline payment's amount. Excess decimals are rounded rather than rejected, because the
/// app allows them and the goods have already been handed over.
fn amount_of(item: &Fields, currency: Currency) -> Result<u64, Problem> {
    compat::json::number(&item.0["amount"])
        .and_then(|it| decimal::rounded(it, decimals(currency)))
        .map(|it| it.minor)
        .filter(|it| *it > 0)
        .ok_or_else(bad_amount)
}

/// Parses a payapp user ID as an account ID. `or` is the error code if it is malformed.
fn account(text: &str, or: ErrorCode) -> Result<CustomerId, Problem> {
    id(text).map(CustomerId).ok_or_else(|| Problem::not_found("nobody has this id").with_code(or))
}

/// Formats a 16-byte payment ID as a UUID. Offline payments from the native wallet have longer IDs,
/// which are returned unchanged.
fn payment_id(text: &str) -> String {
    id(text).map_or_else(|| text.to_owned(), |it| uuid(&it))
}

/// Lists payments in payapp's form. One in parts is a single item, unless their statuses differ.
fn list_json(rows: &[Payment], currency: Currency) -> Vec<Value> {
    let told = |row: &Payment| {
        let whole = &row.whole;
        let is_merged = row.kind == "payment"
            && row.other.is_some()
            && whole.legs.iter().all(|it| it.status == row.status)
            && rows.iter().any(|it| it.id == whole.payment_id);
        if is_merged && row.id != whole.payment_id {
            return None;
        }
        // Held money that has returned to its payer was never a payment.
        let is_returned = row.review.is_some_and(|it| it != PaymentReviewState::Released);
        let status = match (row.status, whole.status_reason) {
            (PaymentStatus::Pending, Some(StatusReason::Review | StatusReason::DoubleSpend)) => {
                "fraud_flagged"
            }
            (PaymentStatus::Pending, _) => "synced",
            (PaymentStatus::Succeeded, _) if !is_returned => "settled",
            _ => "failed",
        };
        let amount = major(if is_merged { whole.total_minor } else { row.amount_minor }, currency);
        Some(item(payment_id(&row.id), status, amount, row.other_name.as_deref(), row.created_at))
    };
    rows.iter().filter_map(told).collect()
}

fn item(id: String, status: &str, amount: Value, other: Option<&str>, at: u64) -> Value {
    json!({
        "id": id, "token_id": id, "status": status, "amount": amount, "counterparty_name": other,
        "created_at": time(at), "settled_at": (status == "settled").then(|| time(at)),
    })
}

fn public_hex(key: &SigningKey) -> String {
    HEXLOWER.encode(key.verifying_key().as_bytes())
}

fn token_json(token: &Token, currency: Currency) -> Value {
    json!({
        "token_id": uuid(&token.id), "user_id": uuid(&token.account),
        "amount": major(token.minor, currency), "nonce": HEXLOWER.encode(&token.nonce),
        "issued_at": time(token_terms::issued(token)), "expires_at": time(token_terms::issued(token) + OFFLINE_LIFETIME),
    })
}

fn signed(token: &Token, currency: Currency, key: &SigningKey) -> Value {
    let mut told = token_json(token, currency);
    told["signature"] = HEXLOWER.encode(&key.sign(canonical(&told).as_bytes()).to_bytes()).into();
    told
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn risk_level_includes_its_lower_score_bound() {
        let levels = ["very_low", "low", "medium", "high", "very_high"];
        let of = |thousandths| level(Score(thousandths).number());
        assert_eq!([0, 200, 400, 600, 800].map(of), levels);
        assert_eq!([199, 399, 599, 799, 1_000].map(of), levels);
    }
}
