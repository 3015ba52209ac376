//! Customer API: routes and authentication for the commands in [`hundi_gateway_service::current_customer`].
//!
//! The customer's identity always comes from the bearer token, never from the request body.

pub(crate) mod logins;
mod sandbox;

use super::{PublicListener, PublicState};
use crate::http::dispatch::AccessTable;
use crate::http::passkeys::{self, ListenerState};
use crate::http::{dispatch, pages};
use crate::routes::CUSTOMER_COMMANDS;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderValue, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use hundi_gateway_commerce::dto::settlements::AccountQuery;
use hundi_gateway_operations::customers::{accounts, guardians};
use hundi_gateway_operations::reports::settlements;
use hundi_gateway_operations::reports::statements::{self, StatementFile, StatementOptions};
use hundi_gateway_service::access::{Access, RateClass};
use hundi_gateway_service::auth::customer_login;
use hundi_gateway_service::auth::passkeys::Passkeys;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{QueryResult, query_params};
use hundi_gateway_service::{Service, current_customer};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_node::api::guard;
use hundi_node::api::openapi::Routes;
use std::sync::{Arc, LazyLock};

/// Introduction to the OpenAPI document.
const API_DESCRIPTION: &str = "The API for a bank's customers and merchants. Send an API key, or the token from a login, with every \
    request as `Authorization: Bearer TOKEN`. Amounts are integers in minor currency units; times are Unix seconds. Requests that move \
    money take an `Idempotency-Key` header: repeating a request with the same key moves the money only once. Errors have a \
    `request_id` and a stable `code`, which the manual lists in `docs/reference/errors.md`.";

static ACCESS: LazyLock<AccessTable> = LazyLock::new(|| {
    let read = Access::scoped(&[Read]);
    let others = [
        ("/v1/me", read),
        ("/v1/accounts/{id}/statements/{file}", read),
        ("/v1/settlements/{day}/export", Access { rate: RateClass::Merchant, ..read }),
    ];
    AccessTable::new(&CUSTOMER_COMMANDS, &others)
});

/// Builds the routes of the customer API and the customer portal.
pub(super) fn router(public: &Arc<PublicListener>) -> Router<Arc<PublicListener>> {
    let open = Routes::open()
        .merge(super::checkout::api())
        .tag("Customers")
        .post("/v1/customers", "Apply for an account", logins::apply)
        .tag("Authentication")
        .post("/v1/logins", "Log in with a password", logins::by_phone)
        .post("/v1/logins/device", "Log in with a device key", logins::by_device)
        .post("/v1/logins/code", "Create a login QR code", logins::create_code)
        .get("/v1/logins/passkey", "Get the passkey origin", passkeys::get_origin::<PublicListener>)
        .post("/v1/logins/passkey", "Log in with a passkey", logins::by_passkey)
        .post(
            "/v1/logins/passkey/challenge",
            "Start a passkey login",
            passkeys::start_login::<PublicListener>,
        )
        .post("/v1/passwords", "Set a password with a one-time link", logins::set_password)
        .tag("System")
        .post("/v1/crashes/reports", "Report a page load or crash", pages::report::<PublicListener>)
        .post(
            "/v1/crashes/android/reports",
            "Report failures of the Android app",
            pages::report_android::<PublicListener>,
        );
    let guarded = dispatch::customer_routes(&public.app)
        .tag("Authentication")
        .get("/v1/me", "Get the current customer", logins::current_customer)
        .get("/v1/passkeys", "List your passkeys", passkeys::list::<PublicListener>)
        .post("/v1/passkeys", "Add a passkey", passkeys::add::<PublicListener>)
        .post(
            "/v1/passkeys/challenge",
            "Start passkey registration",
            passkeys::start_registration::<PublicListener>,
        )
        .post("/v1/passkeys/{id}/remove", "Remove a passkey", passkeys::remove::<PublicListener>)
        .post("/v1/logins/end", "Log out of all sessions, or of this one", logins::log_out)
        .tag("Reports")
        .get("/v1/accounts/{id}/statements/{file}", "Download a statement", own_statement)
        .get("/v1/settlements/{day}/export", "Download a settlement report as CSV", settlement)
        .get("/v1/wards/{id}/statements/{file}", "Download a ward's statement", ward_statement)
        .behind(|all| {
            all.route_layer(middleware::from_fn_with_state(Arc::clone(public), authorise))
        });
    let open =
        if public.app.state.config.is_sandbox { open.merge(sandbox::routes()) } else { open };
    let stall_guard = middleware::from_fn_with_state(
        Arc::clone(&public.app.monitor),
        crate::http::middleware::reject_if_store_stalled,
    );
    let all = open.behind(|all| all.route_layer(stall_guard)).merge(guarded);
    all.amend_guarded(|is_change, path, operation| ACCESS.describe(is_change, path, operation))
        .finish::<hundi_gateway_types::dto::Problem>("hundi customer API", API_DESCRIPTION)
        .merge(crate::http::explorer::routes())
        .merge(pages::routes("/counter", &pages::CUSTOMER_PORTAL))
}

/// Authenticates a customer session or API key, checks the key's scopes and applies rate limits.
async fn authorise(
    State(public): PublicState,
    mut request: Request,
    next: Next,
) -> Result<Response, Problem> {
    crate::http::middleware::check_store(&public.app.monitor)?;
    let customer =
        customer_login::authenticate_token(&public.app, guard::bearer(request.headers())).await?;
    let access = ACCESS.of(&request);
    customer.check_access(access)?;
    let caller = match &customer.api_key {
        Some((key, _)) => Some(&key.id),
        None => public.app.state.config.programs.limit_logins.then_some(&customer.key),
    };
    let (left, rate_check) =
        caller.map_or((None, Ok(())), |caller| public.rate_limits.check(caller, access.rate));
    request.extensions_mut().insert(customer.passkey_user());
    request.extensions_mut().insert(customer);
    let mut response = match rate_check {
        Ok(()) => next.run(request).await,
        Err(too_many) => too_many.into_response(),
    };
    // Disable caching, so that a statement shared by another customer is not readable after they
    // withdraw consent.
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(left.into_iter().fold(response, |response, left| left.add_headers(response)))
}

/// Extractor for the authenticated customer.
type Authenticated = Extension<current_customer::CurrentCustomer>;

async fn own_statement(
    State(public): PublicState,
    Extension(me): Authenticated,
    Path((account, file)): Path<(String, String)>,
    reader: QueryResult<StatementOptions>,
) -> Result<StatementFile, Problem> {
    statements::write(
        &public.app,
        accounts::statement_accounts(&me, &account)?,
        &file,
        query_params(reader)?,
    )
    .await
}

async fn settlement(
    State(public): PublicState,
    Extension(me): Authenticated,
    Path(day): Path<String>,
    query: QueryResult<AccountQuery>,
) -> Result<StatementFile, Problem> {
    settlements::lines::export(&public.app, &me, &day, query_params(query)?).await
}

async fn ward_statement(
    State(public): PublicState,
    Extension(me): Authenticated,
    Path((ward, file)): Path<(String, String)>,
    reader: QueryResult<StatementOptions>,
) -> Result<StatementFile, Problem> {
    let accounts = guardians::statement_accounts(&public.app, &me, &ward).await?;
    statements::write(&public.app, accounts, &file, query_params(reader)?).await
}

impl ListenerState for PublicListener {
    fn app(&self) -> &Service {
        &self.app
    }

    fn passkeys(&self) -> &Passkeys {
        &self.passkeys
    }
}
