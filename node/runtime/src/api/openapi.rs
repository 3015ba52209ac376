//! OpenAPI 3.1 generation. Each route is registered with a summary, and its request and response
//! schemas are derived from the handler's types, so the document lists exactly the routes served.

use axum::body::Bytes;
use axum::extract::rejection::{BytesRejection, QueryRejection};
use axum::extract::{Path, Query, Request, State};
use axum::handler::Handler;
use axum::http::{HeaderMap, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use std::collections::BTreeMap;
use std::future::{Future, ready};
use std::pin::Pin;
use std::sync::{Arc, LazyLock, OnceLock};
use utoipa::openapi::content::ContentBuilder;
use utoipa::openapi::path::{
    HttpMethod, Operation, OperationBuilder, Parameter, ParameterBuilder, ParameterIn, Paths,
};
use utoipa::openapi::request_body::RequestBodyBuilder;
use utoipa::openapi::schema::{ComponentsBuilder, ObjectBuilder, Schema, Type};
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{Info, InfoBuilder, OpenApiBuilder, Ref, RefOr, Required, ResponseBuilder};
use utoipa::{IntoParams, ToSchema};

/// Path of the OpenAPI document.
const PATH: &str = "/v1/openapi.json";

const JSON: &str = "application/json";
const BYTES: &str = "application/octet-stream";
const TOKEN: &str = "token";

/// The document's component schemas, by name.
#[derive(Default)]
pub struct Schemas(BTreeMap<String, RefOr<Schema>>);

impl Schemas {
    /// Registers the schemas of `T` and its nested types, and returns a `$ref` to `T`.
    fn refer<T: ToSchema>(&mut self) -> RefOr<Schema> {
        let mut found = vec![(T::name().into_owned(), T::schema())];
        T::schemas(&mut found);
        for (name, schema) in found {
            self.register(name, schema);
        }
        Ref::from_schema_name(T::name()).into()
    }

    /// Registers a schema. Some routes may add optional properties to a type, such as a list's
    /// cursor, and the schema that has them is kept.
    fn register(&mut self, name: String, schema: RefOr<Schema>) {
        let before = self.0.get(&name);
        if !before.is_some_and(|it| extends(it, &schema)) {
            debug_assert!(
                before.is_none_or(|it| extends(&schema, it)),
                "two types are called {name}"
            );
            self.0.insert(name, schema);
        }
    }
}

/// Returns whether `schema` equals `base`, apart from further optional properties.
fn extends(schema: &RefOr<Schema>, base: &RefOr<Schema>) -> bool {
    match (schema, base) {
        _ if schema == base => true,
        (RefOr::T(Schema::Object(object)), RefOr::T(Schema::Object(base))) => {
            let mut common = object.clone();
            common.properties.retain(|name, _| base.properties.contains_key(name));
            common == *base
        }
        _ => false,
    }
}

/// An extractor that can describe its part of a request in OpenAPI.
pub trait DescribeRequest {
    /// Adds this extractor's parameters or body to `operation`. The default adds nothing.
    fn describe(operation: OperationBuilder, _: &mut Schemas) -> OperationBuilder {
        operation
    }
}

impl DescribeRequest for () {}
impl<S> DescribeRequest for State<S> {}
impl<T> DescribeRequest for Extension<T> {}
impl DescribeRequest for HeaderMap {}
impl DescribeRequest for Uri {}
/// Path parameters are derived from the route's path template instead.
impl<T> DescribeRequest for Path<T> {}

impl<T: ToSchema> DescribeRequest for Json<T> {
    fn describe(operation: OperationBuilder, schemas: &mut Schemas) -> OperationBuilder {
        with_request_body(operation, JSON, schemas.refer::<T>(), Required::True)
    }
}

impl<T: IntoParams> DescribeRequest for Result<Query<T>, QueryRejection> {
    fn describe(operation: OperationBuilder, _: &mut Schemas) -> OperationBuilder {
        let parameters = T::into_params(|| Some(ParameterIn::Query));
        if parameters.is_empty() { operation } else { operation.parameters(Some(parameters)) }
    }
}

impl DescribeRequest for Bytes {
    fn describe(operation: OperationBuilder, _: &mut Schemas) -> OperationBuilder {
        with_request_body(operation, BYTES, string_schema(), Required::True)
    }
}

impl DescribeRequest for Result<Bytes, BytesRejection> {
    fn describe(operation: OperationBuilder, schemas: &mut Schemas) -> OperationBuilder {
        Bytes::describe(operation, schemas)
    }
}

/// Adds an optional JSON request body to `operation`.
pub fn optional_json_body<T: ToSchema>(
    operation: OperationBuilder,
    schemas: &mut Schemas,
) -> OperationBuilder {
    with_request_body(operation, JSON, schemas.refer::<T>(), Required::False)
}

fn with_request_body(
    operation: OperationBuilder,
    kind: &str,
    schema: RefOr<Schema>,
    required: Required,
) -> OperationBuilder {
    let content = ContentBuilder::new().schema(Some(schema)).build();
    let body = RequestBodyBuilder::new().content(kind, content).required(Some(required));
    operation.request_body(Some(body.build()))
}

fn string_schema() -> RefOr<Schema> {
    ObjectBuilder::new().schema_type(Type::String).into()
}

/// A handler return type that can describe its success response in OpenAPI.
pub trait DescribeResponse {
    /// Returns the response's content type and schema.
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>);
}

impl<T: ToSchema> DescribeResponse for Json<T> {
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        (JSON, schemas.refer::<T>())
    }
}

impl<T: DescribeResponse, E> DescribeResponse for Result<T, E> {
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        T::content(schemas)
    }
}

/// A binary response (`application/octet-stream`).
#[derive(Debug)]
pub struct File(pub Vec<u8>);

impl IntoResponse for File {
    fn into_response(self) -> Response {
        ([(header::CONTENT_TYPE, BYTES)], self.0).into_response()
    }
}

impl DescribeResponse for File {
    fn content(_: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        (BYTES, string_schema())
    }
}

/// The OpenAPI document, serialised as JSON.
struct Description(String);

impl IntoResponse for Description {
    fn into_response(self) -> Response {
        ([(header::CONTENT_TYPE, JSON)], self.0).into_response()
    }
}

impl DescribeResponse for Description {
    fn content(_: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        (JSON, ObjectBuilder::new().schema_type(Type::Object).into())
    }
}

/// A function that adds request and response schemas to an operation.
pub type DescribeFn = fn(OperationBuilder, &mut Schemas) -> OperationBuilder;

/// Describes an operation with request type `T` and response type `A`.
pub fn describe_operation<T: DescribeRequest, A: DescribeResponse>(
    operation: OperationBuilder,
    schemas: &mut Schemas,
) -> OperationBuilder {
    let operation = T::describe(operation, schemas);
    with_success_response(operation, A::content(schemas))
}

/// A handler whose signature determines its OpenAPI operation. `T` is axum's marker for the
/// handler's extractors.
pub trait DescribeHandler<T> {
    /// Adds the handler's request and response schemas to `operation`.
    fn describe(operation: OperationBuilder, schemas: &mut Schemas) -> OperationBuilder;
}

macro_rules! described {
    ($kind:ty, $($mark:ident)?, $($taken:ident)*) => {
        impl<F, A, $($mark,)? $($taken),*> DescribeHandler<$kind> for F
        where
            F: FnOnce($($taken),*) -> A,
            A: Future<Output: DescribeResponse>,
            $($taken: DescribeRequest,)*
        {
            fn describe(operation: OperationBuilder, schemas: &mut Schemas) -> OperationBuilder {
                $(let operation = $taken::describe(operation, schemas);)*
                with_success_response(operation, A::Output::content(schemas))
            }
        }
    };
}

fn with_success_response(
    operation: OperationBuilder,
    (kind, schema): (&str, RefOr<Schema>),
) -> OperationBuilder {
    let content = ContentBuilder::new().schema(Some(schema)).build();
    let done = ResponseBuilder::new().description("Success.").content(kind, content);
    operation.response("200", done)
}

described!(((),), , );
described!((M, B), M, B);
described!((M, B, C), M, B C);
described!((M, B, C, D), M, B C D);
described!((M, B, C, D, E), M, B C D E);
described!((M, B, C, D, E, G), M, B C D E G);

/// A type-erased handler. axum's routing code is instantiated once for this type; instantiating it
/// per handler would make up a third of the compiled code.
type ErasedHandler<S> = Arc<dyn Fn(Request, S) -> ResponseFuture + Send + Sync>;

type BoxedDescribe =
    Box<dyn FnOnce(OperationBuilder, &mut Schemas) -> OperationBuilder + Send + Sync>;

type ResponseFuture = Pin<Box<dyn Future<Output = Response> + Send>>;

/// The paths and schemas of an OpenAPI document.
#[derive(Default)]
struct Document {
    paths: Paths,
    schemas: Schemas,
}

/// A deferred change to the document. The document is built on its first request, because building
/// it would otherwise be a large part of a program's start-up.
type DocumentEdit = Box<dyn FnOnce(&mut Document) + Send + Sync>;

impl Document {
    fn build(edits: Vec<DocumentEdit>) -> Self {
        let mut document = Self::default();
        for edit in edits {
            edit(&mut document);
        }
        document
    }

    fn merge(&mut self, other: Self) {
        self.paths.merge(other.paths);
        for (name, schema) in other.schemas.0 {
            self.schemas.register(name, schema);
        }
    }

    /// Serialises the document, with `P` as the body of every operation's error response.
    fn into_json<P: ToSchema>(self, info: Info) -> String {
        let Self { mut paths, mut schemas } = self;
        let error = ContentBuilder::new().schema(Some(schemas.refer::<P>())).build();
        let error = ResponseBuilder::new()
            .description("Error. `detail` gives the cause and the next step.")
            .content("application/problem+json", error)
            .build();
        for item in paths.paths.values_mut() {
            for operation in [&mut item.get, &mut item.post].into_iter().flatten() {
                operation.responses.responses.insert("default".to_owned(), error.clone().into());
            }
        }
        let token = SecurityScheme::Http(Http::new(HttpAuthScheme::Bearer));
        let components =
            ComponentsBuilder::new().schemas_from_iter(schemas.0).security_scheme(TOKEN, token);
        let document = OpenApiBuilder::new()
            .info(info)
            .paths(paths)
            .components(Some(components.build()))
            .security(Some([SecurityRequirement::new(TOKEN, [""; 0])]))
            .build();
        // Serialising plain data cannot fail.
        document.to_json().unwrap_or_default()
    }
}

/// An axum router together with the OpenAPI description of its routes.
pub struct Routes<S> {
    router: Router<S>,
    edits: Vec<DocumentEdit>,
    is_open: bool,
    tag: Option<&'static str>,
}

impl<S: Clone + Send + Sync + 'static> Routes<S> {
    /// Creates an empty set of routes that are documented as requiring a bearer token.
    pub fn guarded() -> Self {
        Self { router: Router::new(), edits: Vec::new(), is_open: false, tag: None }
    }

    /// Creates an empty set of routes that are documented as unauthenticated.
    pub fn open() -> Self {
        Self { is_open: true, ..Self::guarded() }
    }

    /// Sets the OpenAPI tag of the routes that are added after this call.
    #[must_use]
    pub fn tag(self, tag: &'static str) -> Self {
        Self { tag: Some(tag), ..self }
    }

    /// Adds a `GET` route with the summary `what`.
    #[must_use]
    pub fn get<H, T>(self, path: &str, what: &str, handler: H) -> Self
    where
        H: Handler<T, S> + DescribeHandler<T>,
        T: 'static,
    {
        self.add(HttpMethod::Get, path, what, handler)
    }

    /// Adds a `POST` route with the summary `what`.
    #[must_use]
    pub fn post<H, T>(self, path: &str, what: &str, handler: H) -> Self
    where
        H: Handler<T, S> + DescribeHandler<T>,
        T: 'static,
    {
        self.add(HttpMethod::Post, path, what, handler)
    }

    /// Adds a route whose handler takes the raw request: `POST` if `is_change`, otherwise `GET`.
    /// `describe` supplies the request and response schemas.
    #[must_use]
    pub fn raw<A: Future<Output = Response> + Send + 'static>(
        self,
        is_change: bool,
        path: &str,
        what: &str,
        describe: impl FnOnce(OperationBuilder, &mut Schemas) -> OperationBuilder
        + Send
        + Sync
        + 'static,
        handler: impl Fn(Request, S) -> A + Send + Sync + 'static,
    ) -> Self {
        let method = if is_change { HttpMethod::Post } else { HttpMethod::Get };
        let call = move |request, state| -> ResponseFuture { Box::pin(handler(request, state)) };
        self.route(method, path, what, Box::new(describe), Arc::new(call))
    }

    /// Like [`Self::raw`], but calls `describe` at once, so that it may borrow.
    #[must_use]
    pub fn told<A: Future<Output = Response> + Send + 'static>(
        mut self,
        is_change: bool,
        path: &str,
        what: &str,
        describe: impl FnOnce(OperationBuilder, &mut Schemas) -> OperationBuilder,
        handler: impl Fn(Request, S) -> A + Send + Sync + 'static,
    ) -> Self {
        let method = if is_change { HttpMethod::Post } else { HttpMethod::Get };
        let mut document = Document::build(std::mem::take(&mut self.edits));
        let operation = describe(self.operation(&method, path, what), &mut document.schemas);
        self.edit(move |it| it.merge(document)).raw(
            is_change,
            path,
            what,
            |_, _| operation,
            handler,
        )
    }

    fn add<H, T>(self, method: HttpMethod, path: &str, what: &str, handler: H) -> Self
    where
        H: Handler<T, S> + DescribeHandler<T>,
    {
        let describe: DescribeFn = H::describe;
        let call = move |request, state| -> ResponseFuture {
            Box::pin(handler.clone().call(request, state))
        };
        self.route(method, path, what, Box::new(describe), Arc::new(call))
    }

    fn edit(mut self, edit: impl FnOnce(&mut Document) + Send + Sync + 'static) -> Self {
        self.edits.push(Box::new(edit));
        self
    }

    /// Starts an operation with its ID, summary, path parameters and security requirement.
    fn operation(&self, method: &HttpMethod, path: &str, what: &str) -> OperationBuilder {
        let verb = if *method == HttpMethod::Get { "get" } else { "post" };
        let id = path.replace("/v1", "").replace(['/', '.'], "_").replace(['{', '}'], "");
        let mut operation =
            OperationBuilder::new().operation_id(Some(format!("{verb}{id}"))).summary(Some(what));
        for name in path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}')) {
            operation = operation.parameter(path_parameter(name));
        }
        if let Some(tag) = self.tag {
            operation = operation.tag(tag);
        }
        if self.is_open {
            operation = operation.securities(Some([]));
        }
        operation
    }

    fn route(
        mut self,
        method: HttpMethod,
        path: &str,
        what: &str,
        describe: BoxedDescribe,
        handler: ErasedHandler<S>,
    ) -> Self {
        let handler = move |State(state): State<S>, request: Request| handler(request, state);
        let handler = if method == HttpMethod::Get { get(handler) } else { post(handler) };
        self.router = self.router.route(path, handler);
        let (operation, path) = (self.operation(&method, path, what), path.to_owned());
        self.edit(move |document| {
            let operation = describe(operation, &mut document.schemas);
            document.paths.add_path_operation(path, vec![method], operation.build());
        })
    }

    /// Returns a clone of the router without the OpenAPI description.
    pub fn router(&self) -> Router<S> {
        self.router.clone()
    }

    /// Wraps the routes in middleware. `layers` must not add routes, which would be undocumented.
    #[must_use]
    pub fn behind(self, layers: impl FnOnce(Router<S>) -> Router<S>) -> Self {
        Self { router: layers(self.router), ..self }
    }

    /// Adds the routes and schemas of `others`.
    #[must_use]
    pub fn merge(mut self, others: Self) -> Self {
        let Self { router, edits, .. } = others;
        self.router = self.router.merge(router);
        self.edit(move |document| document.merge(Document::build(edits)))
    }

    /// Lets `amend` change each operation that requires a token. It receives whether the method is
    /// `POST`, and the path. Call it after the last merge.
    #[must_use]
    pub fn amend_guarded(self, amend: fn(bool, &str, &mut Operation)) -> Self {
        self.edit(move |document| {
            for (path, item) in &mut document.paths.paths {
                for (is_change, operation) in [(false, &mut item.get), (true, &mut item.post)] {
                    if let Some(operation) = operation.as_mut().filter(|it| it.security.is_none()) {
                        amend(is_change, path, operation);
                    }
                }
            }
        })
    }

    /// Builds the router, adding an unauthenticated route that serves the OpenAPI document. `P` is
    /// the body of error responses.
    pub fn finish<P: ToSchema>(self, title: &str, about: &str) -> Router<S> {
        // The document lists its own route, so the route exists before the document's edits do.
        let document =
            Arc::new(OnceLock::<LazyLock<String, Box<dyn FnOnce() -> String + Send>>>::new());
        let served = Arc::clone(&document);
        let serve = move || {
            ready(Description(served.get().map(|it| String::clone(it)).unwrap_or_default()))
        };
        let own = Self::open().tag("System").get(PATH, "Get this OpenAPI document", serve);
        let Self { router, edits, .. } = self.merge(own);
        let info = InfoBuilder::new().title(title).version("1").description(Some(about)).build();
        let into_json: fn(Document, Info) -> String = Document::into_json::<P>;
        document.get_or_init(|| {
            LazyLock::new(Box::new(move || into_json(Document::build(edits), info)))
        });
        router
    }
}

fn path_parameter(name: &str) -> Parameter {
    let parameter = ParameterBuilder::new().name(name).parameter_in(ParameterIn::Path);
    parameter.required(Required::True).schema(Some(string_schema())).build()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn told_describes_at_once_and_keeps_earlier_routes() {
        let description = String::from("borrowed");
        let respond = |_, ()| ready(Response::default());
        let routes = Routes::<()>::open().raw(false, "/first", "First", |it, _| it, respond);
        let routes = routes.told(
            true,
            "/second",
            "Second",
            |it, _| it.description(Some(&description)),
            respond,
        );
        let json = Document::build(routes.edits).into_json::<hundi_api::Problem>(Info::default());
        let paths = &serde_json::from_str::<serde_json::Value>(&json).unwrap()["paths"];
        assert_eq!(paths["/first"]["get"]["summary"], "First");
        assert_eq!(paths["/second"]["post"]["description"], "borrowed");
    }
}
