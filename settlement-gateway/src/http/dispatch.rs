//! Command dispatch: one generic HTTP handler serves all the endpoints that the service layer
//! declares (commands), for both the admin API and the customer API.

use super::extract::read_json_body;
use crate::routes::{ADMIN_COMMANDS, CUSTOMER_COMMANDS};
use axum::RequestExt;
use axum::extract::{DefaultBodyLimit, FromRequest, MatchedPath, Path, Request};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use hundi_gateway_operations::approvals;
use hundi_gateway_payments::accounts::reserves;
use hundi_gateway_payments::payments::complaints;
use hundi_gateway_service::access::Access;
use hundi_gateway_service::command::{Call, Caller, Command, InputKind, Reply};
use hundi_gateway_service::current_customer::CurrentCustomer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::IdempotencyScope::Creation;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::idempotency::replay::{self, KeyedRequest};
use hundi_gateway_service::input::RawBody;
use hundi_gateway_service::posting::references;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_service::{Service, account_ref, idempotency};
use hundi_gateway_storage::db::integrations::Key;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::dto::change_requests::REASON_HEADER;
use hundi_node::api::openapi::{File, Routes, Schemas};
use serde_json::Value;
use std::collections::HashMap;
use std::sync::Arc;
use utoipa::openapi::path::Operation;

/// The owner of the idempotency keys of the admin API.
const BANK_KEYS: &str = "keys";

/// Builds the routes of the admin API's endpoints. Authentication middleware must run first and add
/// the caller (`Principal`) to the request extensions.
pub(crate) fn admin_routes<S: Clone + Send + Sync + 'static>(app: &Arc<Service>) -> Routes<S> {
    routes(&ADMIN_COMMANDS, app, run_admin_command)
}

/// Builds the routes of the customer API's endpoints. Authentication middleware must run first and
/// add the `CurrentCustomer` to the request extensions.
pub(crate) fn customer_routes<S: Clone + Send + Sync + 'static>(app: &Arc<Service>) -> Routes<S> {
    routes(&CUSTOMER_COMMANDS, app, run_explaining_funds)
}

/// The access policies of one API's routes, for its authentication middleware.
pub(crate) struct AccessTable {
    reads: HashMap<&'static str, Access>,
    writes: HashMap<&'static str, Access>,
}

impl AccessTable {
    /// Collects the policies of `commands`, and of `others`: GET routes that are not commands.
    pub(crate) fn new<By: Caller>(
        commands: &[Command<By>],
        others: &[(&'static str, Access)],
    ) -> Self {
        let of = |is_change| {
            let matching = commands.iter().filter(move |it| it.is_change == is_change);
            matching.map(|it| (it.path, it.access))
        };
        Self {
            reads: of(false).chain(others.iter().copied()).collect(),
            writes: of(true).collect(),
        }
    }

    /// Returns the policy of the route that the request matched. An unlisted route refuses API keys.
    pub(crate) fn of(&self, request: &Request) -> Access {
        let routes = if request.method().is_safe() { &self.reads } else { &self.writes };
        let path = request.extensions().get::<MatchedPath>();
        path.and_then(|it| routes.get(it.as_str())).copied().unwrap_or_default()
    }

    /// States in an operation's description which scopes an API key needs, and lists them in
    /// `x-scopes`. An operation that refuses API keys has no such list.
    pub(crate) fn describe(&self, is_change: bool, path: &str, operation: &mut Operation) {
        let routes = if is_change { &self.writes } else { &self.reads };
        let rule = match routes.get(path).and_then(|it| it.scopes) {
            Some(scopes) => {
                let scopes = serde_json::json!(scopes);
                let names = scopes.as_array().into_iter().flatten().filter_map(|it| it.as_str());
                let names: Vec<_> = names.map(|name| format!("`{name}`")).collect();
                operation.extensions.get_or_insert_default().insert("x-scopes".to_owned(), scopes);
                format!("An API key needs {}.", names.join(" and "))
            }
            None => "API keys are refused.".to_owned(),
        };
        let before = operation.description.take().map(|it| it + "\n\n");
        operation.description = Some(before.unwrap_or_default() + &rule);
    }
}

async fn run_admin_command(
    command: &'static Command,
    call: Call<Principal>,
    request: Request,
) -> Result<Reply, Problem> {
    // The operator and API clients may justify a write in a request header, for the audit log.
    // Staff do not use the header: their writes go through change requests, which include a reason.
    let is_auditable = command.is_change && !command.is_direct && !call.by.is_staff();
    let reason = request.headers().get(REASON_HEADER).filter(|_| is_auditable);
    let reason = reason.map(|text| String::from_utf8_lossy(text.as_bytes()).trim().to_owned());
    // Writes by API keys are always audit-logged: no other record shows which client acted.
    let reason = match request.extensions().get::<Key>().filter(|_| is_auditable) {
        Some(key) => Some(
            reason
                .into_iter()
                .fold(format!("Key {}", key.name), |key, text| format!("{key}: {text}")),
        ),
        None => reason.or((is_auditable && command.is_audited).then(String::new)),
    };
    let caller = match request.extensions().get::<Key>() {
        Some(key) => format!("key:{}", key.id),
        None => format!("staff:{}", call.by.login()),
    };
    let (path, key) = (request.uri().path().to_owned(), idempotency_key(command, &request));
    let (app, input) = (Arc::clone(&call.app), read_input(command.input, request).await?);
    let Some(key) = key.filter(|_| !idempotency::has_reference(&input)) else {
        return approvals::api_keys::execute(command, call, input, reason).await.map(Reply::from);
    };
    // Each credential has its own cached responses, but all share the bank's references.
    let own = KeyedRequest::new(&caller, &path, &key, &input)?;
    let before = KeyedRequest::new(BANK_KEYS, &path, &key, &input)?.fingerprint;
    let mut canonical = path;
    account_ref::normalise(&app, &mut canonical, &mut Value::Null).await?;
    let shared = KeyedRequest::new(BANK_KEYS, &canonical, &key, &input)?;
    let input = match idempotency::with_reference(command, &input, shared.id) {
        Some(_) => {
            let reference =
                references::earlier_or(&app, shared.id, [own.fingerprint, before]).await?;
            idempotency::with_reference(command, &input, reference).unwrap_or(input)
        }
        None => input,
    };
    let mut work: replay::Work =
        Box::pin(approvals::api_keys::execute(command, call, input, reason));
    // A grant has no ledger reference, so a retry under another key needs the first response.
    if command.path == "/v1/grants" {
        work = Box::pin(replay::once(Arc::clone(&app), shared, work));
    }
    match replay::once(app, own, work).await {
        Err(problem) if problem.has_code(ErrorCode::ReferenceUsed) => Err(keyed::bare()),
        done => done.map(Reply::from),
    }
}

fn idempotency_key<By: Caller>(command: &Command<By>, request: &Request) -> Option<Vec<u8>> {
    let key = request.headers().get(idempotency::HEADER).filter(|_| command.is_change);
    key.map(|it| it.as_bytes().to_vec())
}

/// Runs a customer API request that creates an object. The idempotency key is optional for such
/// requests.
async fn run_creation(
    command: &'static Command<CurrentCustomer>,
    call: Call<CurrentCustomer>,
    request: Request,
) -> Result<Vec<u8>, Problem> {
    let (path, key) = (request.uri().path().to_owned(), idempotency_key(command, &request));
    let input = read_input(command.input, request).await?;
    let Some(key) = key else { return command.execute(call, input).await };
    let keyed = KeyedRequest::new(idempotency::customer_scope(&call.by), &path, &key, &input)?;
    let id =
        references::earlier_or(&call.app, keyed.id, references::of_creation(&path, &key, &call.by))
            .await?;
    let (app, account) = (Arc::clone(&call.app), call.by.accounts.first().map(|(it, _)| it.0));
    let credential = idempotency::credential(&call.by);
    let work = command.execute(Call { number: Some(OperationId(id)), ..call }, input);
    replay::once(
        app,
        KeyedRequest { account, credential, is_repeatable: command.is_repeatable, ..keyed },
        Box::pin(work),
    )
    .await
}

/// Runs a customer's request. If an account has too little money, the error says where the rest is.
async fn run_explaining_funds(
    command: &'static Command<CurrentCustomer>,
    call: Call<CurrentCustomer>,
    request: Request,
) -> Result<Reply, Problem> {
    let (app, me) = (Arc::clone(&call.app), Arc::clone(&call.by));
    match run_customer_command(command, call, request).await {
        Err(problem) if problem.short_account.is_some() => {
            Err(Box::pin(reserves::explain_to_customer(&app, &me, problem)).await)
        }
        // The original may be of an account that this key must not see.
        Err(problem) if me.reach.is_limited() && problem.has_code(ErrorCode::KeyUsed) => {
            Err(keyed::bare())
        }
        done => done,
    }
}

async fn run_customer_command(
    command: &'static Command<CurrentCustomer>,
    call: Call<CurrentCustomer>,
    request: Request,
) -> Result<Reply, Problem> {
    if command.idempotency == Some(Creation) {
        return Box::pin(run_creation(command, call, request)).await.map(Reply::from);
    }
    let (key, mut number) = (idempotency_key(command, &request), None);
    if let Some(kind) = command.idempotency {
        let OperationId(id) = kind.derive_id(key.as_deref(), &call.by)?;
        let before = references::of_limited_key(kind, key.as_deref(), &call.by);
        number = Some(OperationId(Box::pin(references::earlier_or(&call.app, id, before)).await?));
    }
    let (call, input) = (Call { number, ..call }, read_input(command.input, request).await?);
    if command.is_payment {
        complaints::run_recording_rejection(command, call, input).await
    } else {
        command.reply(call, input).await
    }
}

fn routes<S, By, F>(
    commands: &'static [Command<By>],
    app: &Arc<Service>,
    answer: fn(&'static Command<By>, Call<By>, Request) -> F,
) -> Routes<S>
where
    S: Clone + Send + Sync + 'static,
    By: Caller,
    F: Future<Output = Result<Reply, Problem>> + Send + 'static,
{
    commands.iter().fold(Routes::guarded(), |all, command| {
        let describe = move |operation, schemas: &mut Schemas| {
            let operation = (command.describe)(operation, schemas);
            match command.idempotency.or(By::IDEMPOTENCY).filter(|_| command.is_change) {
                Some(scope) => idempotency::describe(operation, scope != Creation),
                None => operation,
            }
        };
        let app = Arc::clone(app);
        all.tag(command.tag).raw(
            command.is_change,
            command.path,
            command.summary,
            describe,
            move |mut request, _| {
                let app = Arc::clone(&app);
                async move {
                    match authorise_call(command, app, &mut request).await {
                        Ok(call) => respond(command, answer(command, call, request).await),
                        Err(error) => error,
                    }
                }
            },
        )
    })
}

/// Checks that the caller may use this endpoint, and builds the handler's context from the caller
/// and the path parameter.
async fn authorise_call<By: Caller>(
    command: &Command<By>,
    app: Arc<Service>,
    request: &mut Request,
) -> Result<Call<By>, Response> {
    let by = request.extensions().get::<By>().cloned();
    let by = by.ok_or_else(|| Problem::internal("the request has no principal").into_response())?;
    by.authorise(command).map_err(IntoResponse::into_response)?;
    if let Some(bytes_max) = command.body_bytes_max {
        DefaultBodyLimit::max(bytes_max).apply(request);
    }
    let ids = request.extract_parts::<Path<Vec<(String, String)>>>().await;
    let Path(ids) = ids.map_err(IntoResponse::into_response)?;
    let at = ids.into_iter().next().map(|(_, id)| id).unwrap_or_default();
    Ok(Call { app, by, at, number: None })
}

fn respond<By: Caller>(command: &Command<By>, answer: Result<Reply, Problem>) -> Response {
    match answer {
        Ok(file) if command.returns_file => File(file.body).into_response(),
        Ok(Reply { body: json, is_pending }) => {
            let status = if is_pending { StatusCode::ACCEPTED } else { StatusCode::OK };
            (status, [(header::CONTENT_TYPE, "application/json")], json).into_response()
        }
        Err(error) => error.into_response(),
    }
}

/// Reads an endpoint's unparsed input from the query string or the request body.
async fn read_input(input_kind: InputKind, mut request: Request) -> Result<Vec<u8>, Problem> {
    let whole = match input_kind {
        InputKind::Query => return Ok(request.uri().query().unwrap_or_default().into()),
        InputKind::Json => read_json_body(request).await?,
        InputKind::OptionalJson => RawBody::from_request(request, &()).await?,
        InputKind::File(bytes_max) => {
            DefaultBodyLimit::max(bytes_max).apply(&mut request);
            RawBody::from_request(request, &()).await?
        }
    };
    Ok(whole.into())
}
