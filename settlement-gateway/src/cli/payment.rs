//! Payment lookup commands: `payment` and `account payments`.

use hundi_api::customer::{Payment, PaymentReviewState};
use hundi_gateway::base::format::{show_moment, wallet_refusal_text};
use hundi_gateway::base::payment_id::PaymentId;
use hundi_gateway::dto::accounts::Account;
use hundi_gateway::dto::entries::Entry;
use hundi_gateway::dto::grants::Device;
use hundi_gateway::dto::payments::Payments;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Currency;
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report};
use hundi_node::money::{parse_currency, show as show_money};
use hundi_node::pasted;

pub(super) fn show(client: &Client, id: &str) -> Result<Report, Failure> {
    if let Ok(id) = pasted::parse::<PaymentId>(id) {
        return online_report(client, &client.get(&format!("/v1/operations/{id}"))?);
    }
    let id: Hash = pasted::parse(id).map_err(|error| {
        Failure::usage(anyhow::anyhow!(
            "{id:?} is not a valid payment ID (see `hundi history`): {error}"
        ))
    })?;
    let entry: Entry = client.get(&format!("/v1/entries/{id}"))?;
    let payer: Device = client.get(&format!("/v1/grants/{}", entry.author))?;
    let currency = parse_currency(&payer.currency).map_err(Failure::lacks)?;
    let mut shown = format!(
        "{}  {}\nsigned   {}\nfrom     {}\n",
        show_money(entry.sum_minor, currency),
        entry.standing.replace('_', " "),
        show_moment(entry.time),
        describe_device(client, &entry.author),
    );
    if let Some(payee) = &entry.payee {
        shown += &format!("to       {}\n", describe_device(client, payee));
    }
    if let Some(original) = &entry.original {
        shown += &format!("returns  {original}\n");
    }
    if let Some(refunded) = entry.refunded_minor.filter(|minor| *minor > 0) {
        shown += &format!("returned {}\n", show_money(refunded, currency));
    }
    if entry.standing == "contested"
        && let Ok(debt) = client.get(&format!("/v1/debts/{id}"))
    {
        shown += &format!("late     {}\n", super::debts::format_status(&debt));
    }
    if entry.refused {
        shown += "the payee's phone has refused it\n";
        if let Some(message) = entry.verdict.as_deref().and_then(wallet_refusal_text) {
            shown += &format!("phones show: {message}\n");
        }
    }
    Ok(Report::answered(shown, &entry))
}

/// Describes the state of a payment held for fraud review. Returns `None` if it was never held or
/// has been released.
fn hold_status(state: Option<PaymentReviewState>) -> Option<&'static str> {
    match state? {
        PaymentReviewState::Released => None,
        PaymentReviewState::Held => Some("held"),
        PaymentReviewState::Declined
        | PaymentReviewState::Withdrawn
        | PaymentReviewState::Expired => Some("held and returned"),
    }
}

/// Formats an online payment, which settles immediately unless it is held for review.
fn online_report(client: &Client, paid: &Payment) -> Result<Report, Failure> {
    let currency = parse_currency(&paid.currency).map_err(Failure::lacks)?;
    let payer: Account = client.get(&format!("/v1/accounts/{}", paid.from))?;
    let mut shown = format!(
        "{}  {}, online\npaid     {}\nfrom     {}, {}\nto       {}, {}\n",
        show_money(paid.amount_minor, currency),
        hold_status(paid.review.as_ref().map(|it| it.state)).unwrap_or("settled"),
        show_moment(paid.at),
        payer.name,
        paid.from,
        paid.to_name,
        paid.to,
    );
    if let Some(memo) = &paid.memo {
        shown += &format!("for      {memo}\n");
    }
    if paid.returned_minor > 0 {
        shown += &format!("returned {}\n", show_money(paid.returned_minor, currency));
    }
    Ok(Report::answered(shown, paid))
}

/// Formats an account's sent and received payments.
pub(super) fn list(payments: &Payments, currency: Currency) -> Result<Report, Failure> {
    let mut shown = String::new();
    for payment in &payments.payments {
        let at = show_moment(payment.at);
        let direction = if payment.direction == "out" { "to" } else { "from" };
        let other = payment.other_name.as_ref().or(payment.other.as_ref());
        let other = other.map_or(String::new(), |other| format!("  {direction} {other}"));
        let amount = show_money(payment.amount_minor, currency);
        let (standing, kind, other) = match hold_status(
            payment.review.or(payment.held_until.map(|_| PaymentReviewState::Held)),
        ) {
            Some(_) if direction == "from" => {
                ("settled".to_owned(), "returned by the bank", String::new())
            }
            held => (held.unwrap_or(&payment.standing).replace('_', " "), &*payment.kind, other),
        };
        shown += &format!("{at}  {amount:>14}  {standing}  {kind}{other}\n  {}\n", payment.id);
    }
    if payments.payments.is_empty() {
        shown += "no such payment\n";
    }
    if let Some(next) = payments.next {
        shown += &format!("there may be more: add --before {next}\n");
    }
    Ok(Report::answered(shown, payments))
}

/// Returns the account holder's name and the device ID. Returns only the ID if the lookup fails, as
/// it does for another bank's customers.
fn describe_device(client: &Client, author: &str) -> String {
    let account = client
        .get::<Device>(&format!("/v1/grants/{author}"))
        .and_then(|device| client.get::<Account>(&format!("/v1/accounts/{}", device.account)));
    account.map_or(author.to_owned(), |account| format!("{}, {author}", account.name))
}
