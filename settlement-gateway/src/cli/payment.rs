//! Payment lookup commands: `payment` and `account payments`.

use super::wallet_text::wallet_refusal_text;
use hundi_api::customer::{Payment, PaymentReviewState};
use hundi_api::payment::{self as model, PaymentStatus, StatusReason};
use hundi_gateway_payments::dto::payments::Payments;
use hundi_gateway_payments::payments::short_ids::{PaymentIds, parse_start};
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::accounts::Account;
use hundi_gateway_types::dto::entries::Entry;
use hundi_gateway_types::dto::grants::Device;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Currency;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::money::{parse_currency, show as show_money};
use hundi_node::pasted;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Returns the whole ID of the newest payment whose ID starts so.
fn complete(client: &Client, start: [u8; 4]) -> Result<String, Failure> {
    let (start, mut query) = (format!("{:08x}", u32::from_be_bytes(start)), String::new());
    loop {
        let PaymentIds { ids, next } = client.get(&format!("/v1/payment-ids/{start}{query}"))?;
        let error = match (&ids[..], next) {
            ([id], _) => return Ok(id.clone()),
            ([], Some(next)) => {
                query = format!("?after={next}");
                continue;
            }
            ([], None) => format!("no payment whose ID starts with {start} has reached the bank"),
            _ => format!("several IDs start with {start}: give one of {}", ids.join(", ")),
        };
        return Err(Failure::refused(anyhow::anyhow!(error)));
    }
}

pub(super) fn show(client: &Client, id: &str) -> Result<Report, Failure> {
    if let Some(start) = parse_start(id) {
        return show(client, &complete(client, start)?);
    }
    if let Ok(id) = pasted::parse::<PaymentId>(id) {
        return booked_report(client, &client.get(&format!("/v1/operations/{id}"))?);
    }
    let id: Hash = pasted::parse(id).map_err(|error| {
        Failure::usage(anyhow::anyhow!(
            "{id:?} is not a valid payment ID (see `hundi history`): {error}"
        ))
    })?;
    // A limit request is only an entry, and a payment from another bank is none.
    let booked = client.get::<Response<Booked>>(&format!("/v1/payments/{id}"));
    let entry: Response<Entry> = match (client.get(&format!("/v1/entries/{id}")), &booked) {
        (Err(_), Ok(cleared)) => return booked_report(client, cleared),
        (entry, _) => entry?,
    };
    let payer: Device = client.get(&format!("/v1/grants/{}", entry.author))?;
    let currency = parse_currency(&payer.currency).map_err(Failure::lacks)?;
    let mut shown = format!(
        "{}  {}\nsigned   {}\nfrom     {}\n",
        show_money(booked.as_ref().map_or(entry.sum_minor, |it| it.whole.total_minor), currency),
        match &booked {
            Ok(it)
                if !it.whole.legs.is_empty()
                    || it.whole.status_reason == Some(StatusReason::Declined) =>
            {
                it.whole.status_reason.map_or_else(|| "settled".to_owned(), describe_reason)
            }
            _ => entry.standing.replace('_', " "),
        },
        show_moment(entry.created_at),
        describe_device(client, &entry.author),
    );
    if let Some(payee) = &entry.payee {
        shown += &format!("to       {}\n", describe_device(client, payee));
    }
    if let Some(original) = &entry.original {
        shown += &format!("returns  {original}\n");
    }
    if let Ok(booked) = &booked {
        shown += &describe_whole(booked, currency);
    }
    if let Ok(debt) = client.get(&format!("/v1/debts/{id}")) {
        shown += &format!("debt\n  {}\n", super::debts::format_status(&debt));
    }
    if entry.refused {
        shown += "the payee's phone has refused it\n";
        if let Some(message) = entry.verdict.as_deref().and_then(wallet_refusal_text) {
            shown += &format!("phones show: {message}\n");
        }
    }
    Ok(Report::answered(shown, &entry))
}

/// The response to `GET /v1/payments/ID`.
#[derive(Deserialize)]
struct Booked {
    #[serde(flatten)]
    line: Payment,
    #[serde(flatten)]
    whole: model::Payment,
    total_returned_minor: Option<u64>,
    refund_of: Option<String>,
}

/// Says what has become of a whole payment, unless its one line says it all.
fn describe_whole(booked: &Booked, currency: Currency) -> String {
    let (mut shown, sum) = (String::new(), |minor| show_money(minor, currency));
    let returned = booked.total_returned_minor.unwrap_or(booked.line.returned_minor);
    if returned > 0 {
        shown += &format!("returned {}\n", sum(returned));
    }
    let whole = &booked.whole;
    if let Some(minor) = whole.covered_minor {
        shown += &format!("covered  {} by the shop's cover\n", sum(minor));
    }
    for leg in &whole.legs {
        let why = leg.status_reason.map_or_else(|| "paid".to_owned(), describe_reason);
        shown += &format!("  {:>14}  {why}  {:.12}\n", sum(leg.amount_minor), leg.id);
    }
    shown
}

/// Formats a reason with its status, such as "pending: double spend".
fn describe_reason(reason: StatusReason) -> String {
    let [status, why] = [word(reason.status()), word(reason)];
    if status == why { status } else { format!("{status}: {why}") }
}

fn word(value: impl Serialize) -> String {
    json!(value).as_str().unwrap_or_default().replace('_', " ")
}

/// Formats an online payment, or an offline one from another bank.
fn booked_report(client: &Client, booked: &Response<Booked>) -> Result<Report, Failure> {
    let paid = &booked.line;
    let currency = parse_currency(&paid.currency).map_err(Failure::lacks)?;
    let whole = &booked.whole;
    let unpaid = whole.status_reason.filter(|_| whole.paid_minor == 0 || whole.pending_minor > 0);
    let state = unpaid.map_or_else(|| "settled".to_owned(), describe_reason);
    let (way, payer) = match paid.id.parse::<Hash>() {
        Ok(_) => ("offline", paid.from.clone()),
        Err(_) => {
            let payer: Account = client.get(&format!("/v1/accounts/{}", paid.from))?;
            ("online", format!("{}, {}", payer.name, paid.from))
        }
    };
    let mut shown = format!(
        "{}  {state}, {way}\npaid     {}\nfrom     {payer}\nto       {}, {}\n",
        show_money(if way == "offline" { whole.total_minor } else { paid.amount_minor }, currency),
        show_moment(paid.at),
        paid.to_name,
        paid.to,
    );
    if let Some(original) = &booked.refund_of {
        shown += &format!("returns  {original}\n");
    }
    if let Some(memo) = &paid.memo {
        shown += &format!("for      {memo}\n");
    }
    Ok(Report::answered(shown + &describe_whole(booked, currency), booked))
}

/// Formats an account's sent and received payments.
pub(super) fn list(page: &Response<Payments>, currency: Currency) -> Result<Report, Failure> {
    let mut shown = String::new();
    for line in &page.payments {
        let at = show_moment(line.created_at);
        let direction = if line.direction == "out" { "to" } else { "from" };
        let other = line.other_name.as_ref().or(line.other.as_ref());
        let other = other.map_or(String::new(), |other| format!("  {direction} {other}"));
        let amount = show_money(line.amount_minor, currency);
        let is_release = line.direction == "in"
            && line.review.is_some_and(|it| it != PaymentReviewState::Released);
        let (kind, other) =
            if is_release { ("returned by the bank", "") } else { (&*line.kind, &*other) };
        let state = match line.status {
            PaymentStatus::Succeeded => "settled".to_owned(),
            // An entry's standing says more.
            _ if line.standing != "settled" && line.whole.method != model::Method::Rail => {
                line.standing.replace('_', " ")
            }
            other => word(other),
        };
        shown += &format!("{at}  {amount:>14}  {state}  {kind}{other}\n  {}\n", line.id);
    }
    if page.payments.is_empty() {
        shown += "no such payment\n";
    }
    if let Some(next) = page.next {
        shown += &format!("there may be more: add --before {next}\n");
    }
    Ok(Report::answered(shown, page))
}

/// Returns the account holder's name and the device ID. Returns only the ID if the lookup fails, as
/// it does for another bank's customers.
fn describe_device(client: &Client, author: &str) -> String {
    let account = client
        .get::<Device>(&format!("/v1/grants/{author}"))
        .and_then(|device| client.get::<Account>(&format!("/v1/accounts/{}", device.account)));
    account.map_or(author.to_owned(), |account| format!("{}, {author}", account.name))
}
