//! Generates docs/reference/routes.md from the OpenAPI descriptions of running programs.

use crate::released::surface::Running;
use hundi_kit::http::Http;
use serde_json::Value;
use std::collections::BTreeMap;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/routes.md");
const OPENAPI: &str = "/v1/openapi.json";
const INTRODUCTION: &str = "# HTTP routes

Each API describes its parameters and schemas at `/v1/openapi.json`. This page is generated from there with
`REGENERATE=1 cargo test --workspace routes::`. It omits the routes that only wallets and the sandbox use, such as
`/v1/join`.

An [API key](integrations.md#api-keys) needs all of a route's scopes. *No keys* marks a route that refuses API keys, and
*open* one that needs no token.
";

/// Renders the cell that says which API keys may call an operation.
fn scopes(operation: &Value) -> String {
    match operation["x-scopes"].as_array() {
        Some(all) => {
            let names = all.iter().map(|it| format!("`{}`", it.as_str().unwrap()));
            names.collect::<Vec<_>>().join(", ")
        }
        None if operation["security"].is_array() => "open".to_owned(),
        None => "no keys".to_owned(),
    }
}

/// Renders a program's routes as Markdown, with one table for each OpenAPI tag.
fn section(title: &str, description: &Value, has_scopes: bool) -> String {
    let mut rows = BTreeMap::<&str, String>::new();
    for (path, operations) in description["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            let tag = operation["tags"][0].as_str().unwrap_or_else(|| panic!("{path} has no tag"));
            let (method, summary) = (method.to_uppercase(), operation["summary"].as_str().unwrap());
            let scopes = if has_scopes { scopes(operation) + "|" } else { String::new() };
            *rows.entry(tag).or_default() += &format!("|`{method} {path}`|{summary}|{scopes}\n");
        }
    }
    let head = if has_scopes {
        "|Route|Summary|Scopes|\n|---|---|---|"
    } else {
        "|Route|Summary|\n|---|---|"
    };
    rows.iter().fold(format!("\n## {title}\n"), |text, (tag, rows)| {
        format!("{text}\n### {tag}\n\n{head}\n{rows}")
    })
}

#[test]
fn route_reference_matches_openapi() {
    let dir = tempfile::tempdir().unwrap();
    let running = Running::start(dir.path());
    let public = Http::new(format!("http://{}", running.public)).call(OPENAPI, None).unwrap();
    let page = [
        INTRODUCTION.to_owned(),
        section("Admin API", &running.gateway.client().get(OPENAPI).unwrap(), true),
        section("Customer API", &public, true),
        section("Device API", &running.device.client().get(OPENAPI).unwrap(), false),
    ]
    .concat();
    if std::env::var_os("REGENERATE").is_some() {
        std::fs::write(PAGE, &page).unwrap();
    }
    assert!(std::fs::read_to_string(PAGE).unwrap() == page, "run this test with REGENERATE=1");
}
