//! The simulated connector, as `docs/reference/connector.md` specifies it.

use super::account::{Moved, Returned};
use super::store::{BANKS, Record, Store, account_name};
use super::wire::{Dialect, Incoming, json_webhook, respond};
use super::{AccountRefusal, Behaviour, CallKind, Provider, Simulator, Webhook};
use crate::{Direction, Money, MovementKind, ReturnKind, Status};
use axum::response::Response;
use serde_json::{Value, json};

/// Rows per page of a listing. Kept small so that tests cross page boundaries.
const PAGE_SIZE: usize = 10;

const ACCOUNT_UNAVAILABLE: &str = "account_unavailable";

pub(super) struct Connector;

impl Dialect for Connector {
    fn refuse(&self, request: &Incoming) -> Option<Response> {
        let key = request.header("authorization").strip_prefix("Bearer ");
        (key != Some(Simulator::API_KEY)).then(|| respond(401, json!({ "error": "unauthorized" })))
    }

    fn describe(&self, request: &Incoming) -> (CallKind, Option<String>, Option<Money>) {
        let reference = request.path.strip_prefix("/payments/").map(str::to_owned);
        match request.route() {
            ("PUT", _) if reference.is_some() => (CallKind::Submit, reference, request.money()),
            ("GET", _) if reference.is_some() => (CallKind::Query, reference, None),
            ("GET", "/payments" | "/returns" | "/movements") => (CallKind::List, None, None),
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
            (("POST", "/incoming"), _) => match request.field("/payee").zip(request.money()) {
                Some((payee, amount)) => {
                    respond(201, json!({ "reference": store.receive(&payee, amount) }))
                }
                None => respond(400, json!({ "error": "send payee, amount_minor and currency" })),
            },
            (("GET", "/payments"), _) => {
                let rows = store.records.iter().map(|it| (it.payment.created_at, it));
                list(request, "payments", rows, |it| render(it, behaviour))
            }
            (("GET", "/returns"), _) => {
                let rows = store.records.iter().flat_map(|record| {
                    record.returns.iter().map(move |it| (it.created_at, (record, it)))
                });
                list(request, "returns", rows, |(record, it)| render_return(record, it))
            }
            (("GET", "/movements"), _) => {
                let rows = store.movements.iter().map(|it| (it.at, it));
                list(request, "movements", rows, render_movement)
            }
            (("GET", "/balances"), _) => {
                let rows = store.balances().into_iter();
                let rows =
                    rows.map(|(currency, it)| json!({ "currency": currency, "total_minor": it }));
                respond(200, json!({ "balances": Value::from_iter(rows) }))
            }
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
        let returns = record.returns.iter().map(|it| status(it.status));
        let statuses = Vec::from_iter([status(record.payment.status)].into_iter().chain(returns));
        let id = format!("msg_{}_{}", record.id, statuses.join("_"));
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

fn destination(request: &Incoming) -> Option<String> {
    let field = |name: &str| request.field(&format!("/destination/{name}"));
    match field("type")?.as_str() {
        "merchant" => field("scheme").and(field("id")),
        "refund" => field("payment"),
        "bank_account" => {
            field("bank").and(field("account")).filter(|it| account_name(it).is_some())
        }
        _ => None,
    }
}

fn pay(store: &mut Store, reference: &str, request: &Incoming, behaviour: Behaviour) -> Response {
    let order = request.money().zip(destination(request));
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
            let mut draft = store.draft(reference, amount, &to);
            if request.field("/destination/type").as_deref() == Some("refund") {
                if !is_refundable(store, &to, &draft.payment.amount) {
                    return rejected("The original payment is unknown, or less of it is left");
                }
                draft.refund_of = Some(to);
            }
            let unavailable = |status, message: &str| {
                let body = json!({ "error": ACCOUNT_UNAVAILABLE, "reference": reference, "message": message });
                respond(status, body)
            };
            draft.refusal = store.refusal;
            let behaviour = match store.refusal {
                None => behaviour,
                Some(AccountRefusal::ApprovalRequired) => Behaviour::StayPending,
                Some(AccountRefusal::EmptyWallet) => {
                    return unavailable(422, "Insufficient funds in the settlement account");
                }
                Some(_) => return unavailable(503, "This IP address is not allowed"),
            };
            respond(201, render(&store.pay_out(draft, behaviour), behaviour))
        }
    }
}

fn is_refundable(store: &Store, original: &str, amount: &Money) -> bool {
    store.returnable(original).is_some_and(|index| {
        let payment = &store.records[index].payment;
        payment.direction == Direction::In
            && payment.amount.currency == amount.currency
            && store.can_refund(index, amount.minor)
    })
}

/// Serves one page of `rows`, each of which comes with its time.
pub(super) fn list<T>(
    request: &Incoming,
    name: &str,
    rows: impl Iterator<Item = (u64, T)>,
    render: impl Fn(T) -> Value,
) -> Response {
    let number = |name| request.parameter(name).and_then(|it| it.parse::<u64>().ok());
    let (Some(from), Some(until)) = (number("from"), number("until")) else {
        return respond(400, json!({ "error": "invalid_period" }));
    };
    let first = number("cursor").unwrap_or(0);
    let mut rows = (0_u64..)
        .zip(rows)
        .filter(|(index, (at, _))| *index >= first && (from..until).contains(at));
    let page: Value = rows.by_ref().take(PAGE_SIZE).map(|(_, (_, it))| render(it)).collect();
    respond(200, json!({ name: page, "next": rows.next().map(|it| it.0.to_string()) }))
}

pub(super) fn status(status: Status) -> &'static str {
    match status {
        Status::Pending => "pending",
        Status::Succeeded => "succeeded",
        Status::Failed => "failed",
    }
}

fn render(record: &Record, behaviour: Behaviour) -> Value {
    let amount = record.reported(behaviour);
    let message = match record.payment.status {
        Status::Failed => "Declined by the simulated scheme",
        _ if record.refusal.is_some() => "The payment awaits approval",
        _ => "",
    };
    let is_incoming = record.payment.direction == Direction::In;
    json!({
        "direction": if is_incoming { "in" } else { "out" },
        "payee": record.payment.destination,
        "reference": record.payment.reference,
        "id": format!("SIM{}", record.id),
        "status": status(record.payment.status),
        "changed_at": record.changed_at,
        "amount_minor": amount.minor,
        "currency": amount.currency,
        "charge_minor": record.charge(Provider::Connector),
        "message": message,
        "code": record.refusal.map(|_| ACCOUNT_UNAVAILABLE),
        "returns": Value::from_iter(record.returns.iter().map(|it| render_return(record, it))),
    })
}

fn render_return(record: &Record, returned: &Returned) -> Value {
    json!({
        "reference": record.payment.reference,
        "id": format!("SIM{}", returned.id),
        "type": if returned.kind == ReturnKind::Refund { "refund" } else { "chargeback" },
        "status": status(returned.status),
        "changed_at": returned.changed_at,
        "amount_minor": returned.amount.minor,
    })
}

fn render_movement(moved: &Moved) -> Value {
    json!({
        "reference": moved.reference,
        "type": if moved.kind == MovementKind::TopUp { "top_up" } else { "settlement" },
        "amount_minor": moved.amount.minor,
        "currency": moved.amount.currency,
        "at": moved.at,
    })
}
