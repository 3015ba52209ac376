//! The simulated hosted checkout page, and the redirect that follows it.

use super::store::{Checkout, Store};
use super::wire::{Incoming, major_text};
use crate::Status;
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use form_urlencoded::Serializer;

pub(super) const PATH: &str = "/v3/hosted/pay";

const STYLE: &str = "body{font:1rem/1.5 system-ui,sans-serif;max-width:24rem;margin:auto;\
    padding:1rem;overflow-wrap:anywhere}strong{display:block;padding:.75rem;background:#fde68a}\
    button{font:inherit;width:100%;padding:.75rem;margin-top:.75rem}";

/// Returns the URL of a checkout's page.
pub(super) fn link(store: &Store, reference: &str) -> String {
    let query = Serializer::new(String::new()).append_pair("tx_ref", reference).finish();
    format!("{}{PATH}?{query}", store.url)
}

/// Serves the checkout page, or handles a click on its pay or cancel button.
pub(super) fn serve(store: &mut Store, request: &Incoming) -> Response {
    let reference = request.parameter("tx_ref").unwrap_or_default();
    let Some(checkout) = store.checkouts.iter().find(|it| it.reference == reference).cloned()
    else {
        return page(StatusCode::NOT_FOUND, "<h1>This payment link does not exist</h1>");
    };
    if store.now() >= checkout.expires_at {
        return page(StatusCode::GONE, "<h1>This payment link has expired</h1>");
    }
    match (request.method.as_str(), request.form_field("action").as_deref()) {
        ("POST", Some("pay")) => {
            // A second click must not pay twice.
            let earlier = store.find(&reference).cloned();
            let earlier =
                earlier.filter(|it| it.is_attempted && it.payment.status != Status::Failed);
            let Some(record) = earlier.or_else(|| store.pay_checkout(&reference, None)) else {
                return StatusCode::NOT_FOUND.into_response();
            };
            let status = super::flutterwave::charge_status(record.payment.status);
            redirect(&checkout, status, Some(record.id))
        }
        ("POST", Some("cancel")) => redirect(&checkout, "cancelled", None),
        _ => page(
            StatusCode::OK,
            &format!(
                "<h1>{} {}</h1><p>Paying as {}</p><form method=\"post\">\
                 <button name=\"action\" value=\"pay\">Pay</button>\
                 <button name=\"action\" value=\"cancel\">Cancel</button></form>",
                escape(&checkout.amount.currency),
                major_text(&checkout.amount),
                escape(&checkout.name),
            ),
        ),
    }
}

fn redirect(checkout: &Checkout, status: &str, id: Option<u64>) -> Response {
    let query = Serializer::new(String::new())
        .append_pair("status", status)
        .append_pair("tx_ref", &checkout.reference)
        .extend_pairs(id.map(|it| ("transaction_id", it.to_string())))
        .finish();
    let url = &checkout.return_url;
    let (base, fragment) = url.split_at(url.find('#').unwrap_or(url.len()));
    let separator = if base.contains('?') { '&' } else { '?' };
    let location = format!("{base}{separator}{query}{fragment}");
    (StatusCode::SEE_OTHER, [("location", location)]).into_response()
}

fn page(status: StatusCode, content: &str) -> Response {
    let html = format!(
        "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\">\
         <meta name=\"viewport\" content=\"width=device-width,initial-scale=1\">\
         <title>Simulated checkout</title><style>{STYLE}</style>\
         <main><strong>Simulation: no real money is moved.</strong>{content}</main></html>"
    );
    let policy = [("content-security-policy", "default-src 'none'; style-src 'unsafe-inline'")];
    (status, policy, Html(html)).into_response()
}

/// Escapes text for use inside an HTML element.
fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
