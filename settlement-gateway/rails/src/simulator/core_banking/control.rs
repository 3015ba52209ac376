//! The routes by which a sandbox user acts as the core's staff.

use super::books::{Books, MINOR_MAX};
use super::connector::{render, render_account};
use crate::Money;
use crate::simulator::Simulator;
use crate::simulator::wire::{Incoming, respond};
use axum::response::Response;
use serde_json::{Map, Value, json};

pub(super) fn serve(books: &mut Books, request: &Incoming) -> Response {
    if request.header("authorization").strip_prefix("Bearer ") != Some(Simulator::API_KEY) {
        return error(401, &format!("send Authorization: Bearer {}", Simulator::API_KEY));
    }
    let path = Vec::from_iter(request.path.trim_end_matches('/').splitn(4, '/').skip(2));
    let (response, fields) = match (request.method.as_str(), path.as_slice()) {
        ("GET", ["accounts", number]) => return show(books, &decode(number)),
        ("GET", ["ledger"]) => return ledger(books),
        ("POST", ["accounts"]) => (open(books, request), "number, name, amount_minor and currency"),
        ("POST", ["state"]) => (set(books, request), "down, closing or approvals (true or false)"),
        ("POST", ["decide"]) => (decide(books, request), "approve (true or false)"),
        ("POST", ["undo"]) => (undo(books, request), "reference"),
        _ => {
            let routes = "GET accounts/NUMBER or ledger, or POST accounts, state, decide or undo";
            return error(404, &format!("under /control, {routes}"));
        }
    };
    response.unwrap_or_else(|| error(400, &format!("send application/json with {fields}")))
}

fn error(status: u16, text: &str) -> Response {
    respond(status, json!({ "error": text }))
}

/// Decodes one segment of a URL path.
fn decode(segment: &str) -> String {
    let form = format!("={}", segment.replace('+', "%2B").replace('&', "%26"));
    form_urlencoded::parse(form.as_bytes()).map(|(_, it)| it).collect()
}

fn show(books: &Books, number: &str) -> Response {
    let Some(id) = books.account_id(number) else {
        return error(
            404,
            "no savings account has this number: open one with POST /control/accounts",
        );
    };
    let (account, mut body) = (&books.accounts[id - 1], render_account(books, id));
    body["balance_minor"] = json!(account.balance.minor);
    body["transactions"] =
        account.commands.iter().map(|it| render(books, books.command(*it))).collect();
    respond(200, body)
}

/// Shows each ledger account's credit balance by currency.
fn ledger(books: &Books) -> Response {
    let mut balances = Map::from_iter(books.codes.iter().map(|it| (it.clone(), json!({}))));
    for ((code, currency), minor) in books.ledger_balances() {
        balances[code][currency] = json!(minor);
    }
    respond(200, json!({ "credit_balances_minor": balances }))
}

fn open(books: &mut Books, request: &Incoming) -> Option<Response> {
    let body = request.json();
    let number = request.field("/number").or_else(|| Some(body["number"].as_u64()?.to_string()))?;
    let minor = body["amount_minor"].as_u64().filter(|it| *it <= MINOR_MAX)?;
    let (name, currency) = (request.field("/name")?, request.field("/currency")?.to_uppercase());
    crate::decimal::exponent(&currency)?;
    if books.account_id(&number).is_some() {
        return Some(error(409, "a savings account has this number: choose another"));
    }
    books.open_account(&number, &name, Money { currency, minor });
    Some(show(books, &number))
}

/// Changes the switches that the body names, and shows all of them.
fn set(books: &mut Books, request: &Incoming) -> Option<Response> {
    let (mut down, mut closing, mut approvals) =
        (books.is_down, books.is_closing, books.needs_approval);
    for (name, value) in request.json().as_object()? {
        let switch = match name.as_str() {
            "down" => &mut down,
            "closing" => &mut closing,
            "approvals" => &mut approvals,
            _ => return None,
        };
        *switch = value.as_bool()?;
    }
    (books.is_down, books.is_closing, books.needs_approval) = (down, closing, approvals);
    Some(respond(200, json!({ "down": down, "closing": closing, "approvals": approvals })))
}

fn decide(books: &mut Books, request: &Incoming) -> Option<Response> {
    let count = books.decide_all(request.json()["approve"].as_bool()?);
    Some(respond(200, json!({ "decided": count })))
}

fn undo(books: &mut Books, request: &Incoming) -> Option<Response> {
    Some(if books.undo(&request.field("/reference")?) {
        respond(200, Value::Object(Map::new()))
    } else {
        error(409, "no transfer with this reference has succeeded, or the money has left savings")
    })
}
