//! The `cover` command: shows what the bank guarantees and an agent's cash, and sets whether other
//! sales are refused and how large an advance the owner agrees to.

use super::account::{ask, parse_bank_origin};
use super::wallet::{currency_of, daemon_time, parse};
use clap::{Args, ValueEnum};
use hundi_api::Done;
use hundi_api::cover::{Cash, CoverRequest, CoverResponse, CoverStatus, CoveredHistory};
use hundi_api::payment::PaymentStatus;
use hundi_api::wallet::Balance;
use hundi_ledger::money::Currency;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::duration::in_words;
use hundi_node::home::Home;
use hundi_node::money::{parse_currency, show, show_number};
use hundi_service::cover::ROUTE;
use serde_json::{Value, json};

const DAY_S: u64 = 86_400;

#[derive(Debug, Args)]
pub(super) struct CoverArgs {
    /// Which offline sales to accept.
    #[arg(long, value_name = "SALES")]
    accept: Option<Accept>,
    /// Agree to borrow up to this much, to spend guaranteed sales offline; 0 ends that.
    ///
    /// Your sales repay the loan when they settle. If they do not, you owe it to your bank.
    #[arg(long, value_name = "AMOUNT")]
    advance: Option<String>,
    /// Your bank's public URL, to renew the cover and claim now, without mail.
    #[arg(long, env = "HUNDI_BANK_URL", value_name = "URL")]
    bank: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Accept {
    /// Also those beyond the cover, at your own risk.
    All,
    /// Only guaranteed ones.
    Guaranteed,
}

pub(super) fn execute(home: &Home, args: &CoverArgs) -> Result<Report, Failure> {
    let client = Client::find_started(home)?;
    if let Some(amount) = &args.advance {
        let minor = parse(amount, currency_of(&client.get::<Balance>("/v1/balance")?)?)?;
        let _: Done = client.post("/v1/cover", &json!({ "advance_minor": minor }))?;
    }
    if let Some(accept) = args.accept {
        let _: Done = client
            .post("/v1/cover", &json!({ "guaranteed_only": accept == Accept::Guaranteed }))?;
    }
    if let Some(bank) = &args.bank {
        exchange(home, &client, &parse_bank_origin(bank)?)?;
    } else if client.get::<Value>("/v1/phone").is_ok_and(|it| it["online"] == true) {
        // The stored cover is shown if the bank does not answer.
        drop(client.post::<Value>(ROUTE, &Done {}));
    }
    let status: Response<CoverStatus> = client.get("/v1/cover")?;
    let now = daemon_time(&client);
    let mut shown = render(&status, now);
    if let Some(currency) = status.currency.as_deref().and_then(|it| parse_currency(it).ok()) {
        shown += &render_advance(&status, currency);
        if status.agent {
            super::history::refresh(&client);
            shown += &render_cash(&client.get("/v1/wallet/payments?archive=0")?, currency, now);
        }
    }
    Ok(Report::answered(shown, &status))
}

fn row(name: &str, number: &str, currency: Currency) -> String {
    format!("{name:<25}{number:>16} {currency}\n")
}

fn render_advance(status: &CoverStatus, currency: Currency) -> String {
    let (offered, agreed) = (status.advance_offered_minor, status.advance_minor);
    let (most, current) = (show(offered, currency), show(offered.min(agreed), currency));
    let note = match (offered, agreed, status.advance_pending) {
        _ if status.advance_withdrawn => {
            "Your bank has withdrawn your advance, and lends no more. Your sales repay what it has \
             lent."
                .to_owned()
        }
        (0, ..) => return String::new(),
        (_, 0, true) => {
            "You have ended your advance. Your bank has yet to confirm that.".to_owned()
        }
        (_, 0, false) => format!(
            "Your bank offers an advance of up to {most}, so that you can spend guaranteed sales \
             offline. It is a loan that your sales repay. If they do not, you owe it. To agree, add \
             `--advance {}`.",
            show_number(offered, currency)
        ),
        (.., true) => {
            format!(
                "You have agreed to an advance of {current}. Your bank has yet to confirm that."
            )
        }
        _ if !status.active => format!(
            "Your advance of {current} needs a current cover. If what you have spent of it is not \
             repaid by your sales, you owe it."
        ),
        (.., false) => format!(
            "You have an advance of {current}, of {most} offered, so you can spend guaranteed sales \
             offline. `hundi balance` shows how much. End it with `--advance 0`."
        ),
    };
    format!("\n{}", paragraph("", &note))
}

/// Adds up the cash that an agent has given and taken in the last day.
fn render_cash(history: &CoveredHistory, currency: Currency, now: u64) -> String {
    let [given, taken] = [Cash::Out, Cash::In].map(|cash| {
        let rows = history.payments.iter().filter(|it| {
            it.cover.cash == Some(cash)
                && matches!(it.status, Some(PaymentStatus::Pending | PaymentStatus::Succeeded))
                && it.cover.signed_at.unwrap_or(it.payment.time) + DAY_S > now
        });
        rows.map(|it| it.payment.amount_minor.saturating_sub(it.payment.returned_minor))
            .sum::<u64>()
    });
    let sign = if given > taken { "-" } else { "" };
    let difference = format!("{sign}{}", show_number(given.abs_diff(taken), currency));
    "\nAs an agent, in the last 24 hours:\n".to_owned()
        + &row("cash given", &show_number(given, currency), currency)
        + &row("cash taken", &show_number(taken, currency), currency)
        + &row("difference", &difference, currency)
}

/// Carries the daemon's requests to the bank, for as long as each response changes the next one.
fn exchange(home: &Home, client: &Client, origin: &str) -> Result<(), Failure> {
    let mut request: CoverRequest = client.get("/v1/cover/request")?;
    loop {
        let (response, _): (CoverResponse, _) =
            ask(home, origin, ROUTE, Some(request.about.clone()))?;
        if response.cover.is_some() {
            let _: Done = client.post("/v1/cover", &json!({ "response": response }))?;
        }
        let sent = std::mem::replace(&mut request, client.get("/v1/cover/request")?);
        if !request.due || request == sent {
            return Ok(());
        }
    }
}

fn render(status: &CoverStatus, now: u64) -> String {
    let currency = status.currency.as_deref().and_then(|it| parse_currency(it).ok());
    let rows = [
        ("cover", status.ceiling_minor),
        ("held by unsettled sales", status.pending_minor),
        ("used by claims", status.used_minor),
        ("left", status.left_minor),
        ("left for a new customer", status.next_sale_minor),
    ];
    let rows = currency.into_iter().flat_map(|currency| {
        rows.map(|(name, minor)| row(name, &show_number(minor, currency), currency))
    });
    let left = |until: Option<u64>| in_words(until.unwrap_or(0).saturating_sub(now));
    let mut notes = vec![match currency {
        None => {
            "This device has no cover, so no offline sale is guaranteed: ask your bank.".to_owned()
        }
        Some(_) if status.ceiling_minor == 0 => {
            "Your bank has withdrawn the cover for new sales.".to_owned()
        }
        Some(_) if !status.active => {
            "New sales are not guaranteed: connect to your bank to renew the cover.".to_owned()
        }
        Some(_) => format!(
            "Sales are guaranteed for {} more, if this device reaches your bank within {}.",
            left(status.accept_until),
            left(status.present_by)
        ),
    }];
    if status.claims_due > 0 {
        notes.push(format!("Claims waiting for a connection or a courier: {}.", status.claims_due));
    }
    notes.push(match status.guaranteed_only {
        true if status.next_sale_minor == 0 => {
            "All offline sales are refused. Change that with `--accept all`.".to_owned()
        }
        true => "Other sales are refused. Change that with `--accept all`.".to_owned(),
        false => "Other sales are accepted at your own risk.".to_owned(),
    });
    String::from_iter(rows) + &paragraph("", &notes.join(" "))
}
