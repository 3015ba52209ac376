//! Web apps embedded in the binary: the back office, the customer portal and the checkout.

use super::passkeys::ListenerState;
use axum::extract::{Path, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use hundi_api::Done;
use hundi_gateway_operations::dto::crashes::{AndroidReport, Report};
use hundi_gateway_operations::system::crashes::PendingCrashes;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::Body;
use hundi_node::pages::{Page, kind};
use include_dir::include_dir;
use std::sync::Arc;

pub(crate) static BACK_OFFICE: Page = Page(include_dir!("$CARGO_MANIFEST_DIR/desk"));
pub(crate) static CHECKOUT: Page = Page(include_dir!("$CARGO_MANIFEST_DIR/checkout"));
pub(crate) static CUSTOMER_PORTAL: Page = Page(include_dir!("$CARGO_MANIFEST_DIR/counter"));
/// Files shared by the back office and the customer portal, for login, API requests and preserving
/// form input.
static LOGIN: Page = Page(include_dir!("$CARGO_MANIFEST_DIR/login"));

/// Serves a web app under the path `at`, and the shared login files under `/login`. These routes
/// are not in the OpenAPI document.
pub(crate) fn routes<S: Clone + Send + Sync + 'static>(at: &str, page: &'static Page) -> Router<S> {
    let index = Router::new().route(at, get(async move || serve_file(page, "index.html")));
    index.merge(files(at, page)).merge(files("/login", &LOGIN))
}

/// Serves a web app's static files under the path `at`, without an index route.
pub(crate) fn files<S: Clone + Send + Sync + 'static>(at: &str, page: &'static Page) -> Router<S> {
    let file = async move |Path(name): Path<String>| serve_file(page, &name);
    Router::new().route(&format!("{at}/{{*name}}"), get(file))
}

/// Counts a page load or crash that a web app reports from the browser.
pub(crate) async fn report<D: ListenerState>(
    State(listener): State<Arc<D>>,
    Body(report): Body<Report>,
) -> Json<Done> {
    listener.app().domain::<PendingCrashes>().record(report);
    Json(Done {})
}

/// Counts the launches and crashes that the Android app reports.
pub(crate) async fn report_android<D: ListenerState>(
    State(listener): State<Arc<D>>,
    Body(report): Body<AndroidReport>,
) -> Json<Done> {
    listener.app().domain::<PendingCrashes>().record_android(report);
    Json(Done {})
}

pub(crate) fn serve_file(page: &'static Page, name: &str) -> Result<Response, Problem> {
    let bytes = page.file(name).ok_or_else(|| Problem::not_found("the page has no such file"))?;
    let headers = [(header::CONTENT_TYPE, kind(name)), (header::CACHE_CONTROL, "no-cache")];
    Ok((headers, bytes).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_node::pages::WALLET;
    use hundi_statement::Language;

    #[test]
    fn every_language_is_fully_translated_in_apps_and_statements() {
        let list = String::from_utf8_lossy(WALLET.file("languages.js").unwrap());
        let listed = list.lines().filter_map(|line| Some(line.split_once(": { name:")?.0.trim()));
        let mut listed: Vec<&str> = listed.collect();
        listed[1..].sort_unstable();
        for page in [&WALLET, &CUSTOMER_PORTAL, &CHECKOUT] {
            let languages = page.languages();
            assert_eq!(languages.iter().map(|(tag, _)| *tag).collect::<Vec<_>>(), listed);
            for (tag, words) in &languages[1..] {
                let english = languages[0].1.keys();
                let missing: Vec<_> = english.filter(|name| !words.contains_key(*name)).collect();
                assert!(missing.is_empty(), "{tag}: {missing:?}");
                assert_ne!(Language::of(tag), Language::En, "statements lack {tag}");
            }
        }
    }

    #[test]
    fn web_apps_do_not_rely_on_locales_for_iso_dates() {
        for (name, bytes) in
            [&WALLET, &BACK_OFFICE, &CUSTOMER_PORTAL, &LOGIN].into_iter().flat_map(Page::files)
        {
            let text = String::from_utf8_lossy(bytes);
            assert!(!text.contains("\"en-CA\"") && !text.contains("\"sv-SE\""), "{name}");
        }
    }
}
