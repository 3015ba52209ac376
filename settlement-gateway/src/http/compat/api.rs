//! Route tables of the compatibility APIs. One declaration gives a route its handler, its input
//! validation and its entry in `/openapi.json` and `/docs`.

use super::fields::Spec;
use axum::handler::Handler;
use axum::response::Html;
use axum::routing::{MethodFilter, get, on};
use axum::{Extension, Json, Router};
use hundi_gateway_service::Service;
use serde_json::{Value, json};
use std::sync::Arc;

/// A route's HTTP method, and where its input fields are read from.
#[derive(Clone, Copy, Debug)]
pub(super) enum Input {
    Get,
    Json,
    Form,
    /// A POST request with a query string.
    Query,
}

#[derive(Default)]
pub(super) struct Api {
    routes: Router<Arc<Service>>,
    paths: Value,
}

impl Api {
    /// Adds a route. Paths after the first are aliases, which are omitted from the OpenAPI
    /// document.
    pub(super) fn add<H: Handler<T, Arc<Service>>, T: 'static>(
        mut self,
        (input, paths): (Input, &[&str]),
        summary: &str,
        spec: Spec,
        handler: H,
    ) -> Self {
        let (name, method) = match input {
            Input::Get => ("get", MethodFilter::GET),
            _ => ("post", MethodFilter::POST),
        };
        let route = on(method, handler).route_layer(Extension(spec));
        self.routes = paths.iter().fold(self.routes, |all, path| all.route(path, route.clone()));
        self.paths[paths[0]][name] = operation(input, paths[0], summary, spec);
        self
    }

    /// Builds the router, including the OpenAPI document and its docs page. `about` describes how
    /// to authenticate.
    pub(super) fn finish(self, title: &str, about: &str) -> Router<Arc<Service>> {
        let description = json!({
            "openapi": "3.1.0",
            "info": { "title": title, "version": "1.0.0", "description": about },
            "paths": self.paths,
            "security": [{ "bearer": [] }, {}],
            "components": { "securitySchemes": { "bearer": { "type": "http", "scheme": "bearer" } } },
        });
        let page = docs_page(&description);
        self.routes
            .route("/docs", get(async move || page))
            .route("/openapi.json", get(async move || Json(description)))
    }
}

fn operation(input: Input, path: &str, summary: &str, spec: Spec) -> Value {
    let parameter = |name: &str, place: &str, is_required: bool, schema: Value| json!({ "name": name, "in": place, "required": is_required, "schema": schema });
    let segments = path.split('/').filter_map(|it| it.strip_prefix('{')?.strip_suffix('}'));
    let mut parameters: Vec<Value> =
        segments.map(|name| parameter(name, "path", true, json!({ "type": "string" }))).collect();
    let mut operation = json!({
        "summary": summary,
        "responses": { "default": { "description": "As the original system responds." } },
    });
    let media_type = match input {
        Input::Json => "application/json",
        Input::Form => "application/x-www-form-urlencoded",
        Input::Get | Input::Query => {
            let query = spec
                .iter()
                .map(|(name, is)| parameter(name, "query", is.is_required(), is.schema()));
            parameters.extend(query);
            ""
        }
    };
    if !media_type.is_empty() {
        let required = spec.iter().filter(|(_, is)| is.is_required()).map(|(name, _)| *name);
        let properties: Value = spec.iter().map(|(name, is)| (*name, is.schema())).collect();
        let schema = json!({
            "type": "object", "required": required.collect::<Value>(), "properties": properties,
        });
        operation["requestBody"] = json!({ "content": { media_type: { "schema": schema } } });
    }
    operation["parameters"] = parameters.into();
    operation
}

/// Wraps trusted, unescaped HTML in a complete HTML document.
pub(super) fn page(title: &str, head: &str, body: &str) -> Html<String> {
    Html(format!(
        "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport content='width=device-width'>{head}<title>{title}</title>\
         <style>html{{color-scheme:light dark;font:1rem/1.5 system-ui}}main{{max-width:40rem;margin:auto;padding:0 1rem;overflow-wrap:anywhere}}\
         dt{{font-weight:600}}dd{{margin:0 0 1rem}}</style><main><h1>{title}</h1>{body}</main>"
    ))
}

/// Renders a trusted OpenAPI document as an HTML list of routes.
pub(super) fn docs_page(description: &Value) -> Html<String> {
    let text = |value: &Value| {
        value.as_str().unwrap_or_default().replace('&', "&amp;").replace('<', "&lt;")
    };
    let mut routes = String::new();
    for (path, methods) in description["paths"].as_object().into_iter().flatten() {
        for (method, operation) in methods.as_object().into_iter().flatten() {
            let (method, summary) = (method.to_uppercase(), text(&operation["summary"]));
            routes += &format!("<dt><code>{method} {path}</code><dd>{summary}");
        }
    }
    let about = text(&description["info"]["description"]);
    let body = format!(
        "<p>{about} The fields are in <a href=/openapi.json>openapi.json</a>.<dl>{routes}</dl>"
    );
    page(&text(&description["info"]["title"]), "", &body)
}
