//! Customer sign-up, login and logout endpoints.

use super::Authenticated;
use crate::http::passkeys;
use crate::http::public::account::authenticate_device;
use crate::http::public::{PublicListener, PublicState};
use axum::extract::State;
use axum::http::StatusCode;
use axum::{Extension, Json};
use hundi_api::Done;
use hundi_api::customer::{
    Applied, Apply, DeviceLogin, Holder as HolderResponse, Login, LoginCode, NewPassword,
    PhoneLogin,
};
use hundi_api::phone_wallet::SignedQuery;
use hundi_gateway_payments::policy::changes::stop_shared_access;
use hundi_gateway_service::auth::customer_login::{self, authenticate_password, lockout_key};
use hundi_gateway_service::auth::passwords;
use hundi_gateway_service::auth::staff_login::{
    accounts_being_reset, reset_password, revoke_sessions,
};
use hundi_gateway_service::current_customer::{OWNER_PREFIX, QR_LOGIN_PREFIX, qr_session_hash};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{Body, OptionalBody};
use hundi_gateway_service::safety::recovery_records;
use hundi_gateway_service::{secret, validate};
use hundi_gateway_storage::db::holders::{self, Holder, Phone, State as HolderState};
use hundi_gateway_storage::db::{customer_details, logins, revocations};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::passkeys::PasskeyLogin;
use hundi_journal::account::CustomerId;
use hundi_node::money::parse_currency;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// Lifetime of a session on the customer's own device, in seconds: 30 days.
const SESSION_SECONDS: u64 = 30 * 24 * 3_600;
/// Lifetime of a QR code login, in seconds: one working day, because the computer may be shared.
const QR_SESSION_SECONDS: u64 = 12 * 3_600;
/// Maximum number of pending account applications. More are rejected until staff catch up.
const PENDING_APPLICATIONS_MAX: u64 = 1_000;

/// The payload that a device signs to log in, so that signatures for other requests cannot be
/// reused as logins.
const LOGIN_SUBJECT: &str = "login";
/// Prefix of a login QR code. It is deliberately not a URL, so it cannot be sent as a phishing
/// link.
const QR_CODE_PREFIX: &str = "HUNDI-LOGIN:";

pub(super) async fn apply(
    State(public): PublicState,
    Body(body): Body<Apply>,
) -> Result<Json<Applied>, Problem> {
    let (name, currency) = (validate::name(&body.name)?, parse_currency(&body.currency));
    let country = public.app.state.config.phone_country;
    let phone = Phone::parse_in_country(&body.phone, country).ok_or_else(|| {
        let detail = format!("enter the full phone number, such as {}", Phone::example(country));
        Problem::input(detail).with_code(ErrorCode::Phone)
    })?;
    let id = secret()?;
    let id = blake3::hash(id.as_bytes());
    let holder = Holder {
        id: std::array::from_fn(|at| id.as_bytes()[at]),
        phone,
        name,
        currency: currency.map_err(Problem::input)?.code(),
        tier: 0,
        since: public.app.clock.now(),
        state: HolderState::Applied,
    };
    let taken = public.app.with_db(move |db| {
        if holders::in_state(db, HolderState::Applied, PENDING_APPLICATIONS_MAX)?.len() as u64
            >= PENDING_APPLICATIONS_MAX
        {
            return Ok(false);
        }
        holders::add_applicant(db, &holder).map(|()| true)
    });
    if !taken.await? {
        let detail = "too many applications are pending: try again tomorrow, or visit the bank";
        return Err(Problem::unavailable(detail));
    }
    // Respond identically if the phone number is already registered, to prevent account
    // enumeration.
    let next = "The bank will review your application and give you a link to set your password. Bring proof of \
        identity. If you already have an account here, ask the bank for a link instead.";
    Ok(Json(Applied { next: next.to_owned() }))
}

pub(super) async fn by_phone(
    State(public): PublicState,
    Body(body): Body<PhoneLogin>,
) -> Result<Json<Login>, Problem> {
    let holder = authenticate_password(&public.app, body.phone, body.password).await?;
    start_session(&public, holder.key(), OWNER_PREFIX).await
}

pub(super) async fn by_device(
    State(public): PublicState,
    Body(body): Body<DeviceLogin>,
) -> Result<Json<Login>, Problem> {
    let DeviceLogin { author, at, signature } = body;
    let signed_query = SignedQuery { author, at, about: Some(LOGIN_SUBJECT.to_owned()), signature };
    let login = start_session(&public, device_owner_key(&public, &signed_query).await?, "").await?;
    // Authenticate the device again. Reporting a phone lost revokes sessions, but a report made
    // during this login may have missed the new session, so its token must be withheld.
    authenticate_device(&public, &signed_query).await?;
    Ok(login)
}

/// Authenticates a device and returns the user ID under which its owner's sessions are stored.
async fn device_owner_key(
    public: &PublicListener,
    signed_query: &SignedQuery,
) -> Result<String, Problem> {
    let (_, customer) = authenticate_device(public, signed_query).await?;
    let stored = public.app.with_db(move |db| {
        Ok((holders::holder_of(db, &customer)?, holders::is_login_revoked(db, &customer)?))
    });
    let (holder, is_revoked) = stored.await?;
    if is_revoked {
        let detail = "your bank has disabled your login: visit the bank";
        return Err(Problem::new(StatusCode::FORBIDDEN, detail).with_code(ErrorCode::NoLogin));
    }
    let holder = holder.filter(|holder| holder.state == HolderState::Active);
    Ok(holder.map_or_else(|| format!("account:{customer}"), |it| it.key()))
}

/// Generates a session token and its login QR code. Nothing is stored until a wallet scans it.
pub(super) async fn create_code() -> Result<Json<LoginCode>, Problem> {
    let token = format!("{QR_LOGIN_PREFIX}{}", secret()?);
    let code = format!("{QR_CODE_PREFIX}{}", blake3::hash(token.as_bytes()));
    Ok(Json(LoginCode { token, code }))
}

/// Completes a QR code login when the customer's wallet submits the code that it scanned. The
/// browser that displays the code gets the same permissions as if the wallet itself had logged in.
pub(crate) async fn by_code(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<Done>, Problem> {
    let key = device_owner_key(&public, &signed_query).await?;
    let code = signed_query.about.as_deref().and_then(|about| about.strip_prefix(QR_CODE_PREFIX));
    let code = code.and_then(|code| code.parse().ok());
    let hash =
        qr_session_hash(&code.ok_or_else(|| Problem::input("scan the code on the bank's page"))?);
    let is_own = public.app.with_db_at(move |db, now| {
        logins::log_in(db, &key, hash, (now, now + QR_SESSION_SECONDS))?;
        Ok(logins::find_session(db, hash, now)?.is_some_and(|(who, _)| who == key))
    });
    if !is_own.await? {
        let detail = "this code was already used: reload the page and scan the new one";
        return Err(Problem::conflict(detail).with_code(ErrorCode::CodeUsed));
    }
    // Authenticate the device again. Reporting a phone lost revokes sessions, but a report made
    // during this login may have missed the new session, so it must be deleted here.
    if let Err(stopped) = authenticate_device(&public, &signed_query).await {
        public.app.with_db(move |db| logins::log_out(db, hash)).await?;
        public.app.state.invalidate_caches();
        return Err(stopped);
    }
    Ok(Json(Done {}))
}

pub(super) async fn by_passkey(
    State(public): PublicState,
    Body(body): Body<PasskeyLogin>,
) -> Result<Json<Login>, Problem> {
    let key = passkeys::log_in(&*public, body, "holder:").await?;
    start_session(&public, key, OWNER_PREFIX).await
}

pub(super) async fn set_password(
    State(public): PublicState,
    Body(body): Body<NewPassword>,
) -> Result<Json<Login>, Problem> {
    let NewPassword { secret, password } = body;
    // Stop delegations and consents before the password reset, so that an interrupted reset cannot
    // skip it. Stop them again afterwards, in case an old session added one meanwhile.
    let accounts = accounts_being_reset(&public.app, &secret).await?;
    for account in &accounts {
        stop_shared_access(&public.app, *account).await?;
    }
    let holder = reset_password(&public.app, &secret, password, "holder:").await?;
    for account in &accounts {
        stop_shared_access(&public.app, *account).await?;
    }
    let login = start_session(&public, format!("holder:{holder}"), OWNER_PREFIX).await?;
    let first: CustomerId = holder.parse().map_err(Problem::internal)?;
    let stored = public.app.with_db(move |db| customer_details::for_account(db, &first)).await?;
    for name in login.holder.phone.iter().chain([&stored.email]).filter(|it| !it.is_empty()) {
        passwords::reset_attempts(&public.app, &lockout_key(name)).await?;
    }
    Ok(login)
}

async fn start_session(
    public: &PublicListener,
    key: String,
    kind: &str,
) -> Result<Json<Login>, Problem> {
    let token = format!("{kind}{}", secret()?);
    let ends = public.app.clock.now() + SESSION_SECONDS;
    let customer = customer_login::start_session(&public.app, key, &token, ends).await?;
    Ok(Json(Login { token, expires_at: ends, ends, holder: customer.to_response(&public.app) }))
}

/// The logged-in customer and the bank's time zone.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct LoggedIn {
    #[serde(flatten)]
    holder: HolderResponse,
    /// Stable customer ID. It does not change with the name or phone number.
    customer: String,
    /// The IANA time zone that defines the bank's day, such as `Asia/Kolkata`.
    time_zone: String,
    /// The bank's limits in the currency of each of the customer's accounts, by currency code.
    limits: BTreeMap<String, CustomerLimits>,
}

/// The bank's limits for a customer in one currency.
#[derive(Debug, Serialize, ToSchema)]
struct CustomerLimits {
    /// The per-payment limit of the customer's KYC tier; null if unlimited.
    payment_max_minor: Option<u64>,
    /// The smallest voucher that the customer can create.
    voucher_min_minor: u64,
    /// The largest voucher that the customer can create.
    voucher_max_minor: u64,
}

pub(super) async fn current_customer(
    State(public): PublicState,
    Extension(me): Authenticated,
) -> Json<LoggedIn> {
    let time_zone = public.app.state.config.zone.name().to_owned();
    let customer = me.key.rsplit(':').next().unwrap_or_default().to_owned();
    let mut limits = BTreeMap::new();
    for currency in me.accounts.iter().map(|(_, row)| row.currency) {
        let payment_max_minor = me.payment_max_minor(&public.app, currency);
        let [voucher_min_minor, voucher_max_minor] =
            public.app.state.limits.of(currency).voucher_range(currency);
        let own = CustomerLimits { payment_max_minor, voucher_min_minor, voucher_max_minor };
        limits.insert(currency.code(), own);
    }
    Json(LoggedIn { holder: me.to_response(&public.app), customer, time_zone, limits })
}

/// A request to log out.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct EndSessions {
    /// Whether to revoke all the customer's sessions, which is the default, or only this one.
    everywhere: Option<bool>,
}

pub(super) async fn log_out(
    State(public): PublicState,
    Extension(me): Authenticated,
    OptionalBody(body): OptionalBody<EndSessions>,
) -> Result<Json<Done>, Problem> {
    if body.everywhere.unwrap_or(true) {
        revoke_sessions(&public.app, me.key.clone(), None).await?;
    } else {
        let token = blake3::Hash::from_bytes(me.login);
        recovery_records::revoke(&public.app, move |db, _| revocations::session(db, token)).await?;
    }
    Ok(Json(Done {}))
}
