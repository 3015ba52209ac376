//! The simulated core behind a connector, as `docs/reference/connector.md` specifies it.

use super::CoreSimulator;
use super::books::{Books, Command, Outcome, Transfer, Work};
use crate::simulator::connector::{Connector, list, status};
use crate::simulator::wire::{Dialect, Incoming, respond};
use crate::simulator::{Behaviour, Call, CallKind};
use crate::{Direction, LedgerEntry};
use axum::response::Response;
use serde_json::{Value, json};

const PAYMENT: &str = "payment";
const ENTRY: &str = "entry";

pub(super) fn refuse(request: &Incoming) -> Option<Response> {
    Connector.refuse(request)
}

pub(super) fn describe(request: &Incoming) -> Call {
    let (kind, reference, amount) = match request.path.strip_prefix("/ledger-entries/") {
        Some(reference) => (CallKind::Submit, Some(reference.to_owned()), None),
        None => Connector.describe(request),
    };
    Call { kind, reference, amount_minor: amount.map(|it| it.minor) }
}

pub(super) fn serve(books: &mut Books, request: &Incoming, behaviour: Behaviour) -> Response {
    let path = Vec::from_iter(request.path.split('/').skip(1));
    match (request.method.as_str(), path.as_slice()) {
        ("PUT", _) if books.is_closing => later("The core is closing its day."),
        ("PUT", ["payments", reference]) => pay(books, reference, request, behaviour),
        ("PUT", ["ledger-entries", reference]) => post(books, reference, request, behaviour),
        ("GET", ["payments", reference]) => match books.find_transfer(reference) {
            Some(command) => respond(200, render(books, command)),
            None => respond(404, json!({ "error": "unknown_payment", "reference": reference })),
        },
        ("GET", ["payments"]) => {
            let all = books.commands.iter().filter(|it| matches!(it.work, Work::Transfer(_)));
            list(request, "payments", all.map(|it| (it.made_at, it)), |it| render(books, it))
        }
        ("GET", ["core-accounts"]) => {
            match request.parameter("number").and_then(|it| books.account_id(&it)) {
                Some(id) => respond(200, render_account(books, id)),
                None => respond(404, json!({ "error": "unknown_account" })),
            }
        }
        ("GET", ["clearing-balance"]) => {
            let currency = request.parameter("currency").unwrap_or_default();
            let balance = books.ledger_balance(CoreSimulator::CLEARING_ACCOUNT, &currency);
            respond(200, json!({ "currency": currency, "balance_minor": balance }))
        }
        _ => respond(404, json!({ "error": "unknown_path" })),
    }
}

fn later(message: &str) -> Response {
    respond(503, json!({ "error": "unavailable", "message": message }))
}

fn rejected(reference: &str, message: &str) -> Response {
    respond(422, json!({ "error": "rejected", "reference": reference, "message": message }))
}

fn read_transfer(books: &Books, reference: &str, request: &Incoming) -> Option<Transfer> {
    request.field("/customer")?;
    request.field("/destination/type").filter(|it| it == "linked_account")?;
    Some(Transfer {
        reference: reference.to_owned(),
        // No account has the ID 0.
        account: request.field("/destination/id")?.parse().unwrap_or(0),
        direction: match request.field("/direction")?.as_str() {
            "in" => Direction::In,
            "out" => Direction::Out,
            _ => return None,
        },
        amount: request.money()?,
        date: books.business_date(),
        payment_type: CoreSimulator::PAYMENT_TYPE,
    })
}

fn pay(books: &mut Books, reference: &str, request: &Incoming, behaviour: Behaviour) -> Response {
    let transfer = read_transfer(books, reference, request);
    if let Some(command) = books.find_transfer(reference) {
        return match (&command.work, transfer) {
            (Work::Transfer(old), Some(new))
                if *old == (Transfer { date: old.date, ..new.clone() }) =>
            {
                respond(200, render(books, command))
            }
            _ => respond(409, json!({ "error": "conflict", "reference": reference })),
        };
    }
    let Some(transfer) = transfer else {
        return rejected(
            reference,
            "Send an amount, a direction, a customer and a linked account.",
        );
    };
    let id = books.submit((PAYMENT, reference), Work::Transfer(transfer), request, behaviour);
    match &books.command(id).outcome {
        Outcome::Failed(refusal) => rejected(reference, refusal.message()),
        _ => respond(201, render(books, books.command(id))),
    }
}

fn read_entry(reference: &str, request: &Incoming) -> Option<LedgerEntry> {
    let line = |it: &Value| {
        let [debit, credit] =
            ["debit_minor", "credit_minor"].map(|key| it[key].as_i64().filter(|it| *it >= 0));
        Some((it["account"].as_str()?.to_owned(), debit? - credit?))
    };
    let lines = request.json()["lines"].as_array()?.iter().map(line).collect::<Option<_>>()?;
    let date = request.field("/date")?.parse().ok()?;
    Some(LedgerEntry::new(reference.to_owned(), date, request.field("/currency")?, lines))
}

fn post(books: &mut Books, reference: &str, request: &Incoming, behaviour: Behaviour) -> Response {
    let key = (ENTRY, reference.to_owned());
    let (code, id) = match (books.keys.get(&key).copied(), read_entry(reference, request)) {
        (Some(id), _) => (200, id),
        (None, None) => return rejected(reference, "Send a date, a currency and lines."),
        (None, Some(entry)) if entry.date > books.business_date() => {
            return later("The core has not reached that day.");
        }
        (None, Some(entry)) => {
            (201, books.submit((ENTRY, reference), Work::Entry(entry), request, behaviour))
        }
    };
    let status = match books.command(id).outcome.clone() {
        Outcome::Waiting => "pending",
        Outcome::Done => "posted",
        // A rejection is reported once, so that a corrected entry can follow.
        outcome => {
            books.keys.remove(&key);
            return rejected(reference, message(&outcome));
        }
    };
    respond(code, json!({ "reference": reference, "id": format!("J{id}"), "status": status }))
}

fn message(outcome: &Outcome) -> &str {
    match outcome {
        Outcome::Waiting => "Awaits approval.",
        Outcome::Done => "",
        Outcome::Undone => "Undone by a teller.",
        Outcome::Rejected => "Rejected by the checker.",
        Outcome::Failed(refusal) => refusal.message(),
    }
}

/// Writes a transfer, or null for another command.
pub(super) fn render(books: &Books, command: &Command) -> Value {
    let Some(payment) = books.payment(command) else { return Value::Null };
    json!({
        "reference": payment.reference,
        "id": format!("S{}", command.id),
        "direction": if payment.direction == Direction::In { "in" } else { "out" },
        "status": status(payment.status),
        "amount_minor": payment.amount.minor,
        "currency": payment.amount.currency,
        "message": message(&command.outcome),
    })
}

pub(super) fn render_account(books: &Books, id: usize) -> Value {
    let account = &books.accounts[id - 1];
    json!({
        "id": id.to_string(),
        "number": account.number,
        "name": account.name,
        "currency": account.balance.currency,
        "is_active": !account.is_blocked,
        "step_minor": account.step_minor(),
    })
}
