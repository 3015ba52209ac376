//! The simulated connector, as `docs/reference/connector.md` specifies it.

use super::store::{BANKS, Record, Store, account_name};
use super::wire::{Dialect, Incoming, json_webhook, respond};
use super::{Behaviour, CallKind, Simulator, Webhook};
use crate::{Direction, Money, Status};
use axum::response::Response;
use serde_json::{Value, json};

/// Payments per page of a listing. Kept small so that tests cross page boundaries.
const PAGE_SIZE: usize = 10;

pub(super) struct Connector;

impl Dialect for Connector {
    fn refuse(&self, request: &Incoming) -> Option<Response> {
        let key = request.header("authorization").strip_prefix("Bearer ");
        (key != Some(Simulator::API_KEY)).then(|| respond(401, json!({ "error": "unauthorized" })))
    }

    fn describe(&self, request: &Incoming) -> (CallKind, Option<String>, Option<Money>) {
        let reference = request.path.strip_prefix("/payments/").map(str::to_owned);
        match request.route() {
            ("PUT", _) if reference.is_some() => (CallKind::Submit, reference, amount(request)),
            ("GET", _) if reference.is_some() => (CallKind::Query, reference, None),
            ("GET", "/payments") => (CallKind::List, None, None),
            _ => (CallKind::Other, None, None),
        }
    }

    fn serve(&self, store: &mut Store, request: &Incoming, behaviour: Behaviour) -> Response {
        match (request.route(), request.path.strip_prefix("/payments/")) {
            (("PUT", _), Some(reference)) => pay(store, reference, request, behaviour),
            (("GET", _), Some(reference)) => match store.find(reference) {
                Some(record) => respond(200, render(record, behaviour)),
                None => respond(404, json!({ "error": "unknown_payment", "reference": reference })),
            },
            (("POST", "/incoming"), _) => match request.field("/payee").zip(amount(request)) {
                Some((payee, amount)) => {
                    respond(201, json!({ "reference": store.receive(&payee, amount) }))
                }
                None => respond(400, json!({ "error": "send payee, amount_minor and currency" })),
            },
            (("GET", "/payments"), _) => list(store, request, behaviour),
            (("GET", "/banks"), _) => {
                let banks = BANKS.map(|(code, name)| json!({ "code": code, "name": name }));
                respond(200, json!({ "banks": banks }))
            }
            (("GET", "/accounts"), _) => {
                let account = request.parameter("bank").and(request.parameter("account"));
                match account.as_deref().and_then(account_name) {
                    Some(name) => respond(200, json!({ "name": name })),
                    None => respond(404, json!({ "error": "unknown_account" })),
                }
            }
            _ => respond(404, json!({ "error": "unknown_path" })),
        }
    }

    fn webhook(&self, record: &Record, secret: &str) -> Webhook {
        let data = render(record, Behaviour::Normal);
        let id = format!("msg_{}_{}", record.id, data["status"].as_str().unwrap_or_default());
        let mut webhook = json_webhook(&json!({ "type": "payment.updated", "data": data }));
        // Use the system clock, because the webhook's receiver compares the timestamp with real
        // time.
        #[expect(clippy::disallowed_methods, reason = "the provider's own clock")]
        let now = jiff::Timestamp::now().as_second();
        let signer = standardwebhooks::Webhook::new(secret);
        let signature = signer.and_then(|it| it.sign(&id, now, &webhook.body)).unwrap_or_default();
        webhook.headers.extend([
            ("webhook-id".to_owned(), id),
            ("webhook-timestamp".to_owned(), now.to_string()),
            ("webhook-signature".to_owned(), signature),
        ]);
        webhook
    }
}

fn amount(request: &Incoming) -> Option<Money> {
    let minor = request.json()["amount_minor"].as_u64().filter(|it| *it > 0)?;
    Some(Money { currency: request.field("/currency")?, minor })
}

fn destination(request: &Incoming) -> Option<String> {
    let field = |name: &str| request.field(&format!("/destination/{name}"));
    match field("type")?.as_str() {
        "merchant" => field("scheme").and(field("id")),
        "bank_account" => {
            field("bank").and(field("account")).filter(|it| account_name(it).is_some())
        }
        _ => None,
    }
}

fn pay(store: &mut Store, reference: &str, request: &Incoming, behaviour: Behaviour) -> Response {
    let order = amount(request).zip(destination(request));
    let rejected = |message: &str| {
        respond(422, json!({ "error": "rejected", "reference": reference, "message": message }))
    };
    match (store.find(reference), order) {
        (Some(it), Some((amount, to)))
            if it.payment.amount == amount && it.payment.destination == to =>
        {
            respond(200, render(it, behaviour))
        }
        (Some(_), _) => respond(409, json!({ "error": "conflict", "reference": reference })),
        (None, None) => rejected("The amount or the destination is invalid"),
        (None, _) if behaviour == Behaviour::Reject => rejected("Refused by the simulated scheme"),
        (None, Some((amount, to))) => {
            let draft = store.draft(reference, amount, &to);
            respond(201, render(&store.pay_out(draft, behaviour), behaviour))
        }
    }
}

fn list(store: &Store, request: &Incoming, behaviour: Behaviour) -> Response {
    let number = |name| request.parameter(name).and_then(|it| it.parse::<u64>().ok());
    let (Some(from), Some(until)) = (number("from"), number("until")) else {
        return respond(400, json!({ "error": "invalid_period" }));
    };
    let first = number("cursor").unwrap_or(0);
    let is_wanted = |it: &&Record| it.id >= first && (from..until).contains(&it.payment.created_at);
    let mut records = store.records.iter().filter(is_wanted);
    let page: Value = records.by_ref().take(PAGE_SIZE).map(|it| render(it, behaviour)).collect();
    respond(200, json!({ "payments": page, "next": records.next().map(|it| it.id.to_string()) }))
}

fn render(record: &Record, behaviour: Behaviour) -> Value {
    let amount = record.reported(behaviour);
    let (status, message) = match record.payment.status {
        Status::Pending => ("pending", ""),
        Status::Succeeded => ("succeeded", ""),
        Status::Failed => ("failed", "Declined by the simulated scheme"),
    };
    let is_incoming = record.payment.direction == Direction::In;
    json!({
        "direction": if is_incoming { "in" } else { "out" },
        "payee": record.payment.destination,
        "reference": record.payment.reference,
        "id": format!("SIM{}", record.id),
        "status": status,
        "amount_minor": amount.minor,
        "currency": amount.currency,
        "message": message,
    })
}
