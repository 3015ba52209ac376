//! Commands: declarative endpoint definitions for the admin API and the customer API.
//!
//! A command combines a path, an OpenAPI summary, an access policy and a handler. Direct HTTP
//! requests and approved change requests both execute through it.

use crate::access::{Access, RateClass};
use crate::current_customer::{CurrentCustomer, Customer};
use crate::error::Problem;
use crate::idempotency::IdempotencyScope;
use crate::input::{self, Body, QueryResult, RawBody};
use crate::paging::{Page, Paged, paged};
use crate::rbac::Principal;
use crate::{Service, reference};
use futures::future::BoxFuture;
use futures::{FutureExt, TryFutureExt};
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::dto::change_requests::ApprovalReason;
use hundi_gateway_types::dto::effects::Effect;
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_gateway_types::dto::staff::Role;
use hundi_node_runtime::api::openapi::{
    DescribeFn, DescribeRequest, File, Schemas, describe_operation,
};
use hundi_service::routes::named;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use utoipa::openapi::path::OperationBuilder;
use utoipa::{IntoParams, ToSchema};

/// An authenticated caller: a customer, or a user of the admin API ([`Principal`]).
pub trait Caller: Clone + Send + Sync + 'static {
    /// The type of role or access level that endpoints can require of this kind of caller.
    type Role: Copy + Send + Sync;
    /// The default role required for read-only commands.
    const READER: Self::Role;
    /// Default idempotency key namespace for write endpoints that declare none.
    const IDEMPOTENCY: Option<IdempotencyScope> = None;

    /// Checks that the caller is authorised to invoke `command` directly.
    fn authorise(&self, command: &Command<Self>) -> Result<(), Problem>;

    /// Returns the customer, if the caller is one.
    fn customer(&self) -> Option<&Customer> {
        None
    }

    /// Returns the ID of the API key that the caller has authenticated with, if any.
    fn api_key_id(&self) -> Option<&str>;

    /// Returns whether the caller is a staff member, acting directly or through a change request.
    fn acts_for_staff(&self) -> bool {
        false
    }
}

/// The request context passed to a command's handler.
#[derive(Debug)]
pub struct Call<By = Principal> {
    pub app: Arc<Service>,
    pub by: By,
    /// The value of the path parameter, such as `{id}`.
    pub at: String,
    /// The idempotency reference for ledger postings: the ID of the staff change request being
    /// executed, or an ID derived from the `Idempotency-Key` header.
    pub number: Option<OperationId>,
}

impl<By> Call<By> {
    /// Returns the ID that stops a retry from posting twice: `self.number` if set, else the
    /// client's reference `given`, else a random ID.
    pub fn reference_or(&self, given: Option<String>) -> Result<OperationId, Problem> {
        self.number.map_or_else(|| reference(given).map(OperationId), Ok)
    }
}

/// The kind of input that a command accepts besides its path parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputKind {
    Query,
    Json,
    /// An optional JSON body. An empty body is read as `{}`, regardless of its content type.
    OptionalJson,
    /// A file upload, with its maximum size in bytes.
    File(usize),
}

/// An API endpoint: its route, documentation, authorisation rules and handler.
pub struct Command<By: Caller = Principal> {
    pub path: &'static str,
    /// The OpenAPI summary.
    pub summary: &'static str,
    /// The OpenAPI tag.
    pub tag: &'static str,
    /// Adds the request and response schemas to the OpenAPI operation.
    pub describe: DescribeFn,
    pub input: InputKind,
    /// The largest JSON body in bytes, if it differs from the listener's default.
    pub body_bytes_max: Option<usize>,
    /// Whether the response is a file download instead of JSON.
    pub returns_file: bool,
    /// The role required to call a read endpoint, or to call a write endpoint without a second
    /// person's approval.
    pub role: By::Role,
    pub access: Access,
    /// Whether the operator's writes are audit-logged even without a reason.
    pub is_audited: bool,
    /// Whether the command modifies state. Staff normally submit these as change requests.
    pub is_change: bool,
    /// The idempotency key's namespace, if the command takes an `Idempotency-Key` header.
    pub idempotency: Option<IdempotencyScope>,
    /// Whether this is a customer's payment attempt. Declines are recorded for support staff.
    pub is_payment: bool,
    /// Whether the handler deduplicates by idempotency key itself, so that running it twice is
    /// safe.
    pub is_repeatable: bool,
    /// Whether staff call this write endpoint directly, outside the change request (audit and
    /// approval) workflow. Examples: approving a request, logging a complaint, previewing a file.
    pub is_direct: bool,
    /// Whether maker-checker approval is always required, regardless of the amount.
    pub requires_approval: bool,
    /// Whether the command is safe to retry when the outcome of an earlier attempt is unknown.
    pub is_retryable: bool,
    /// Returns whether a request with this body needs at least the reviewer role, even if `role` is
    /// lower.
    is_for_reviewers: fn(&Value) -> bool,
    /// Returns the account or customer for which the request issues credentials, if any.
    /// Credentials allow spending the balance online, so a large balance requires a second person's
    /// approval.
    pub grants_access: fn(&str, &Value) -> Option<String>,
    /// A custom approval policy, for decisions that depend on more than the request body.
    pub approval_policy: Option<ApprovalPolicy>,
    /// Says what the change would do to money, or refuses one that is bound to fail.
    preview: Option<Preview>,
    accepts_body: fn(&[u8]) -> bool,
    run: Handler<By>,
}

/// An approval policy. Given the principal, the path parameter and the body, it returns the reason
/// why approval is required, if any.
pub type ApprovalPolicy = for<'a> fn(
    &'a Service,
    &'a Principal,
    &'a str,
    &'a Value,
) -> BoxFuture<'a, Result<Option<ApprovalReason>, Problem>>;

/// A type-erased function from a request's context and JSON body to its effects.
type Preview = Box<dyn Fn(Call, &[u8]) -> EffectsFuture + Send + Sync>;
type EffectsFuture = BoxFuture<'static, Result<Vec<Effect>, Problem>>;

/// A type-erased handler that decodes the raw input and returns the response future.
type Handler<By> = Box<dyn Fn(Call<By>, Vec<u8>) -> Result<ResponseFuture, Problem> + Send + Sync>;
type ResponseFuture = BoxFuture<'static, Result<Reply, Problem>>;

/// A handler's serialised response.
pub struct Reply {
    pub body: Vec<u8>,
    /// Whether the outcome is still open, which is sent as 202 Accepted.
    pub is_pending: bool,
}

impl From<Vec<u8>> for Reply {
    fn from(body: Vec<u8>) -> Self {
        Self { body, is_pending: false }
    }
}

/// Defines a read-only command without query parameters.
pub fn read<By: Caller, A, F>(
    path: &'static str,
    summary: &'static str,
    work: impl Fn(Call<By>) -> F + Send + Sync + 'static,
) -> Command<By>
where
    A: Serialize + ToSchema + 'static,
    F: Future<Output = Result<A, Problem>> + Send + 'static,
{
    let run = move |call: Call<By>, _| Ok(json_response(work(call)));
    Command::new(path, summary, describe_operation::<(), Body<A>>, Box::new(run))
}

/// Defines a read-only command with query parameters.
pub fn find<By: Caller, Q, A, F>(
    path: &'static str,
    summary: &'static str,
    work: impl Fn(Call<By>, Q) -> F + Send + Sync + 'static,
) -> Command<By>
where
    Q: DeserializeOwned + IntoParams + 'static,
    A: Serialize + ToSchema + 'static,
    F: Future<Output = Result<A, Problem>> + Send + 'static,
{
    let run =
        move |call: Call<By>, query: Vec<u8>| Ok(json_response(work(call, input::query(&query)?)));
    Command::new(path, summary, describe_operation::<QueryResult<Q>, Body<A>>, Box::new(run))
}

/// Defines a list whose handler reads one page. `Q` has its parameters besides `limit` and `after`.
pub fn find_page<By: Caller, Q, A, F>(
    path: &'static str,
    summary: &'static str,
    work: impl Fn(Call<By>, Q, Page) -> F + Send + Sync + 'static,
) -> Command<By>
where
    Q: DeserializeOwned + IntoParams + 'static,
    A: Serialize + ToSchema + 'static,
    F: Future<Output = Result<A, Problem>> + Send + 'static,
{
    let run = move |call: Call<By>, query: Vec<u8>| {
        let (filter, page) = Page::split::<Q>(&query)?;
        Ok(json_response(work(call, filter, page)))
    };
    Command::new(path, summary, describe_page::<Q, A>, Box::new(run))
}

fn describe_page<Q: IntoParams, A: ToSchema>(
    operation: OperationBuilder,
    schemas: &mut Schemas,
) -> OperationBuilder {
    let operation = describe_operation::<QueryResult<Q>, Body<A>>(operation, schemas);
    <QueryResult<Page> as DescribeRequest>::describe(operation, schemas)
}

/// Defines a list that is short enough for its handler to read all of it for each page. `key`
/// identifies one of its `items`.
pub fn read_page<By: Caller, A, T, F>(
    path: &'static str,
    summary: &'static str,
    work: impl Fn(Call<By>) -> F + Send + Sync + 'static,
    items: fn(&mut A) -> &mut Vec<T>,
    key: fn(&T) -> String,
) -> Command<By>
where
    A: Serialize + ToSchema + 'static,
    T: 'static,
    F: Future<Output = Result<A, Problem>> + Send + 'static,
{
    find_page(path, summary, move |call: Call<By>, _: NoParams, page: Page| {
        work(call).map(move |list: Result<A, Problem>| -> Result<Paged<A>, Problem> {
            let mut list = list?;
            let next = page.cut(items(&mut list), key)?;
            Ok(paged(list, next))
        })
    })
}

/// An empty set of query parameters.
#[derive(Deserialize, IntoParams)]
pub struct NoParams {}

/// Defines a file download. Query parameters work as in [`find`].
pub fn file<Q, F>(
    path: &'static str,
    summary: &'static str,
    work: impl Fn(Call, Q) -> F + Send + Sync + 'static,
) -> Command
where
    Q: DeserializeOwned + IntoParams + 'static,
    F: Future<Output = Result<Vec<u8>, Problem>> + Send + 'static,
{
    let run = move |call: Call, query: Vec<u8>| {
        Ok(work(call, input::query(&query)?).map_ok(Reply::from).boxed())
    };
    let command =
        Command::new(path, summary, describe_operation::<QueryResult<Q>, File>, Box::new(run));
    Command { returns_file: true, ..command }
}

/// Defines a write command without a request body.
pub fn act<By: Caller, A, F>(
    role: By::Role,
    path: &'static str,
    summary: &'static str,
    work: impl Fn(Call<By>) -> F + Send + Sync + 'static,
) -> Command<By>
where
    A: Serialize + ToSchema + 'static,
    F: Future<Output = Result<A, Problem>> + Send + 'static,
{
    read(path, summary, work).changes(role)
}

/// Defines a write command with a JSON body.
pub fn change<By: Caller, B, A, F>(
    role: By::Role,
    path: &'static str,
    summary: &'static str,
    work: impl Fn(Call<By>, B) -> F + Send + Sync + 'static,
) -> Command<By>
where
    B: DeserializeOwned + ToSchema + 'static,
    A: Serialize + ToSchema + 'static,
    F: Future<Output = Result<A, Problem>> + Send + 'static,
{
    change_or_pend(role, path, summary, work, |_| false)
}

/// Like [`change`], but responds with 202 Accepted if the outcome `is_pending`.
pub fn change_or_pend<By: Caller, B, A, F>(
    role: By::Role,
    path: &'static str,
    summary: &'static str,
    work: impl Fn(Call<By>, B) -> F + Send + Sync + 'static,
    is_pending: fn(&A) -> bool,
) -> Command<By>
where
    B: DeserializeOwned + ToSchema + 'static,
    A: Serialize + ToSchema + 'static,
    F: Future<Output = Result<A, Problem>> + Send + 'static,
{
    let run = move |call: Call<By>, body: Vec<u8>| {
        Ok(json_reply(work(call, Body::read(&body)?), is_pending))
    };
    let command =
        Command::new(path, summary, describe_operation::<Body<B>, Body<A>>, Box::new(run))
            .changes(role);
    let reads = |body: &[u8]| Body::<B>::read(body).is_ok();
    Command { input: InputKind::Json, accepts_body: reads, ..command }
}

/// Defines a write command that accepts a file upload of up to `bytes_max` bytes.
pub fn file_upload<A, F>(
    role: Role,
    path: &'static str,
    summary: &'static str,
    bytes_max: usize,
    work: impl Fn(Call, Vec<u8>) -> F + Send + Sync + 'static,
) -> Command
where
    A: Serialize + ToSchema + 'static,
    F: Future<Output = Result<A, Problem>> + Send + 'static,
{
    let run = move |call: Call, file: Vec<u8>| Ok(json_response(work(call, file)));
    let command =
        Command::new(path, summary, describe_operation::<RawBody, Body<A>>, Box::new(run))
            .changes(role);
    Command { input: InputKind::File(bytes_max), ..command }
}

fn json_response<A: Serialize + 'static>(
    work: impl Future<Output = Result<A, Problem>> + Send + 'static,
) -> ResponseFuture {
    json_reply(work, |_| false)
}

fn json_reply<A: Serialize + 'static>(
    work: impl Future<Output = Result<A, Problem>> + Send + 'static,
    is_pending: fn(&A) -> bool,
) -> ResponseFuture {
    // An `async` block would store the future twice.
    work.map(move |answer| -> Result<Reply, Problem> {
        let answer = answer?;
        let body = serde_json::to_vec(&answer).map_err(Problem::internal)?;
        Ok(Reply { body, is_pending: is_pending(&answer) })
    })
    .boxed()
}

impl<By: Caller> Command<By> {
    fn new(
        path: &'static str,
        summary: &'static str,
        describe: DescribeFn,
        run: Handler<By>,
    ) -> Self {
        Self {
            path,
            summary,
            tag: "",
            describe,
            input: InputKind::Query,
            body_bytes_max: None,
            returns_file: false,
            role: By::READER,
            access: Access::default(),
            is_audited: false,
            is_change: false,
            idempotency: None,
            is_payment: false,
            is_repeatable: false,
            approval_policy: None,
            preview: None,
            is_direct: false,
            requires_approval: false,
            is_retryable: true,
            is_for_reviewers: |_| false,
            grants_access: |_, _| None,
            accepts_body: |_| true,
            run,
        }
    }

    /// Sets the OpenAPI tag.
    pub fn tagged(self, tag: &'static str) -> Self {
        Self { tag, ..self }
    }

    /// Sets the required role.
    pub fn requires_role(self, role: By::Role) -> Self {
        Self { role, ..self }
    }

    /// Admits API keys that have all of `scopes`. Without this, the command refuses API keys.
    pub fn scopes(self, scopes: &'static [ApiScope]) -> Self {
        Self { access: Access { scopes: Some(scopes), ..self.access }, ..self }
    }

    /// Sets the customer API's rate limit for the command.
    pub fn rate(self, rate: RateClass) -> Self {
        Self { access: Access { rate, ..self.access }, ..self }
    }

    /// Audit-logs the operator's writes even without a reason. Use it where no other record shows
    /// who acted, for example who stopped payments or issued a key.
    pub fn audited(self) -> Self {
        Self { is_audited: true, ..self }
    }

    /// Marks the command as a write and sets the role required to run it without approval.
    pub fn changes(self, role: By::Role) -> Self {
        Self { role, is_change: true, ..self }
    }

    /// Deduplicates a customer's requests by `Idempotency-Key`. The admin API does so for all writes.
    pub fn idempotent(self, kind: IdempotencyScope) -> Self {
        Self { idempotency: Some(kind), ..self }
    }

    /// Raises the size limit of the JSON body.
    pub fn body_limit(self, bytes_max: usize) -> Self {
        Self { body_bytes_max: Some(bytes_max), ..self }
    }

    /// Makes the JSON body optional and replaces the OpenAPI description to match.
    pub fn optional_body(self, describe: DescribeFn) -> Self {
        Self { input: InputKind::OptionalJson, describe, ..self }
    }

    /// Runs the endpoint's handler. The caller's permissions must already have been checked.
    pub async fn reply(&self, call: Call<By>, mut input: Vec<u8>) -> Result<Reply, Problem> {
        if self.input == InputKind::OptionalJson && input.trim_ascii().is_empty() {
            input = b"{}".to_vec();
        }
        (self.run)(call, input)?.await
    }

    /// Like [`Self::reply`], but returns only the body.
    pub async fn execute(&self, call: Call<By>, input: Vec<u8>) -> Result<Vec<u8>, Problem> {
        Ok(self.reply(call, input).await?.body)
    }
}

impl Command<CurrentCustomer> {
    /// Marks the handler as safe to run twice, because it deduplicates by idempotency key itself.
    pub fn repeatable(self) -> Self {
        Self { is_repeatable: true, ..self }
    }

    /// Marks the command as a payment attempt, so that declines are recorded for support staff.
    pub fn payment_attempt(self) -> Self {
        Self { is_payment: true, ..self }
    }

    /// Replaces the OpenAPI description that was derived from the handler's types.
    pub fn described_by(self, describe: DescribeFn) -> Self {
        Self { describe, ..self }
    }
}

impl Command {
    /// Always requires maker-checker approval. Declare no `scopes`: an API key has no checker.
    pub fn requires_approval(self) -> Self {
        Self { requires_approval: true, ..self }
    }

    /// Forbids retrying an interrupted request, because the endpoint is not idempotent or returns a
    /// secret URL, such as a password reset link.
    pub fn not_retryable(self) -> Self {
        Self { is_retryable: false, ..self }
    }

    /// Lets staff call this endpoint directly, outside the change request (audit and approval)
    /// workflow. They still need its role.
    pub fn without_change_request(self) -> Self {
        Self { is_direct: true, ..self }
    }

    /// Requires at least the reviewer role when the predicate matches the request body.
    pub fn for_reviewers_if(self, is_for_reviewers: fn(&Value) -> bool) -> Self {
        Self { is_for_reviewers, ..self }
    }

    /// Marks the endpoint as issuing credentials for the account or customer that the callback
    /// returns. It then needs approval if the balance is large.
    pub fn grants_access(self, opens: fn(&str, &Value) -> Option<String>) -> Self {
        Self { grants_access: opens, ..self }
    }

    /// Adds a custom policy that decides when maker-checker approval is required.
    pub fn with_approval_policy(self, policy: ApprovalPolicy) -> Self {
        Self { approval_policy: Some(policy), ..self }
    }

    /// States the change's effects on money, for its form and its checker. `preview` changes
    /// nothing, and may refuse a change that is bound to fail. The handler must validate it again.
    pub fn with_preview<B, F>(self, preview: impl Fn(Call, B) -> F + Send + Sync + 'static) -> Self
    where
        B: DeserializeOwned,
        F: Future<Output = Result<Vec<Effect>, Problem>> + Send + 'static,
    {
        // The handler explains a malformed body.
        let preview = move |call, body: &[u8]| match serde_json::from_slice(body) {
            Ok(body) => preview(call, body).boxed(),
            Err(_) => futures::future::ok(Vec::new()).boxed(),
        };
        Self { preview: Some(Box::new(preview)), ..self }
    }

    /// Returns the effects that the change would have now.
    pub async fn preview(&self, call: Call, body: &[u8]) -> Result<Vec<Effect>, Problem> {
        match &self.preview {
            Some(preview) => preview(call, body).await,
            None => Ok(Vec::new()),
        }
    }

    /// Returns whether `body` deserialises as the command's request type.
    pub fn accepts_body(&self, body: &[u8]) -> bool {
        (self.accepts_body)(body)
    }

    /// Returns the role required to run the command with `body`.
    pub fn role_for(&self, body: &Value) -> Role {
        if (self.is_for_reviewers)(body) { Role::Reviewer.max(self.role) } else { self.role }
    }

    /// Returns the path with its parameter replaced by `at`.
    pub fn path_to(&self, at: &str) -> String {
        let Some((before, name)) = self.path.split_once('{') else { return self.path.to_owned() };
        let after = name.split_once('}').map_or("", |(_, after)| after);
        format!("{before}{at}{after}")
    }
}

impl Service {
    /// Resolves a change request's path to its write command and path parameter.
    pub fn find_change(&self, path: &str) -> Option<(&'static Command, String)> {
        let changes = self.wiring.admin.iter().filter(|it| it.is_change && !it.is_direct);
        let mut found = changes.filter_map(|it| Some((it, named(it.path, path)?.to_owned())));
        // A literal route takes precedence over a parameterised one.
        let first = found.next()?;
        Some(found.find(|(it, _)| it.path == path).unwrap_or(first))
    }
}
