//! The `rail` commands for the bank's accounts at providers: balances, statements, bookings and
//! receivables.

use super::{each, moment, note, parse_name, report, text, words};
use crate::cli::why;
use clap::{Args, Subcommand};
use hundi_gateway_types::base::clock::Clock;
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::money::{parse_amount, parse_currency, show};
use serde_json::{Value, json};

/// The width of a movement's line, which leaves room to indent it on a terminal of 80 columns.
const COLUMNS: usize = 76;

const BOOKING_TYPES: [&str; 8] = [
    "top_up",
    "settlement",
    "charge",
    "commission",
    "loss",
    "unidentified",
    "opening_balance",
    "earlier_fees",
];
/// How long after a booking an equal one is reported as a possible duplicate.
const DUPLICATE_SECONDS: u64 = 7 * 86_400;

#[derive(Debug, Subcommand)]
pub(crate) enum BooksCommand {
    /// Show each provider's balance beside its balance in the books.
    Accounts {
        /// Ask the providers first.
        #[arg(long)]
        refresh: bool,
    },
    /// Show each provider account's opening balance, totals and closing balance.
    Statement {
        /// Period, such as 2026-12 or 2026-12-01_2026-12-15 [default: this month].
        #[arg(value_parser = parse_period)]
        period: Option<String>,
        /// Only this rail's accounts.
        #[arg(long, value_parser = parse_name)]
        rail: Option<String>,
        /// List the lines instead.
        #[arg(long)]
        lines: bool,
    },
    /// Book a top-up, a settlement or another movement that belongs to no payment.
    ///
    /// No money is sent. Repeating the command books nothing more.
    Book(Box<Booking>),
    /// List those bookings, newest first.
    Bookings {
        /// Only this rail's bookings.
        #[arg(long, value_parser = parse_name)]
        rail: Option<String>,
    },
    /// List what customers owe after reversals and chargebacks.
    Receivables,
}

#[derive(Debug, Args)]
pub(crate) struct Booking {
    /// The rail's name, as `list` prints it.
    #[arg(value_parser = parse_name)]
    rail: String,
    /// The type of movement.
    #[arg(value_name = "TYPE", value_parser = BOOKING_TYPES)]
    kind: String,
    /// Amount in major units. A negative one corrects an earlier booking.
    #[arg(allow_hyphen_values = true)]
    amount: String,
    /// Currency, such as NGN.
    currency: String,
    /// The reference on the provider's statement.
    #[arg(long, value_name = "TEXT")]
    reference: String,
    /// What the provider charged under the same reference, in major units.
    #[arg(long, value_name = "AMOUNT", allow_hyphen_values = true)]
    charge: Option<String>,
    /// For `unidentified`, the customer's account to credit, or to debit if the amount is negative.
    #[arg(long)]
    account: Option<String>,
    /// The date on the provider's statement, such as 2026-12-21 [default: today].
    #[arg(long, value_name = "DATE")]
    value_date: Option<String>,
    /// Reason to record in the audit log.
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

fn parse_period(text: &str) -> Result<String, &'static str> {
    let is_period =
        !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit() || b"-_".contains(&it));
    is_period.then(|| text.to_owned()).ok_or("expected a period such as 2026-12")
}

/// Formats an amount that may be negative. Returns an empty string if it is absent.
pub(in crate::cli) fn signed(minor: &Value, currency: &Value) -> String {
    let both = minor.as_i64().zip(parse_currency(text(currency)).ok());
    both.map_or_else(String::new, |(minor, currency)| {
        format!("{}{}", if minor < 0 { "-" } else { "" }, show(minor.unsigned_abs(), currency))
    })
}

/// Formats a labelled amount as a line, unless the amount is absent.
pub(in crate::cli) fn row(label: &str, minor: &Value, currency: &Value) -> String {
    let amount = signed(minor, currency);
    if amount.is_empty() { amount } else { format!("  {label:<32} {amount:>24}\n") }
}

/// Fetches every page of the list under `key`. `path` ends in `?` or `&`.
pub(in crate::cli) fn fetch_all(client: &Client, path: &str, key: &str) -> Result<Value, Failure> {
    let (mut items, mut after) = (Vec::new(), String::new());
    loop {
        let mut page: Value = client.patient().get(&format!("{path}limit=100{after}"))?;
        items.extend(each(&page[key]).cloned());
        let Some(next) = page["next"].as_str() else {
            page[key] = items.into();
            return Ok(page);
        };
        after = format!("&after={next}");
    }
}

pub(super) fn run(client: &Client, command: BooksCommand) -> Result<Report, Failure> {
    let list = |path: &str, key: &str, format: fn(&Value) -> String| -> Result<Report, Failure> {
        let all = fetch_all(client, path, key)?;
        let lines = each(&all[key]).map(format).collect();
        Ok(report(lines, "There are none.", all))
    };
    match command {
        BooksCommand::Accounts { refresh } => accounts(client, refresh),
        BooksCommand::Statement { period, rail, lines } => {
            let filters =
                [period.map(|it| format!("days={it}&")), rail.map(|it| format!("rail={it}&"))];
            let query: String = filters.into_iter().flatten().collect();
            if lines {
                list(&format!("/v1/rail-statement-lines?{query}"), "lines", line)
            } else {
                list(&format!("/v1/rail-statements?{query}"), "statements", statement)
            }
        }
        BooksCommand::Book(new) => book(client, &new),
        BooksCommand::Bookings { rail } => {
            let rail = rail.map(|it| format!("rail={it}&")).unwrap_or_default();
            list(&format!("/v1/rail-bookings?{rail}"), "bookings", booking)
        }
        BooksCommand::Receivables => list("/v1/receivables?", "receivables", receivable),
    }
}

fn accounts(client: &Client, refresh: bool) -> Result<Report, Failure> {
    let all: Value = if refresh {
        client.patient().post("/v1/rail-accounts/refresh", &json!({}))?
    } else {
        fetch_all(client, "/v1/rail-accounts?", "accounts")?
    };
    let mut lines = String::new();
    for it in each(&all["accounts"]) {
        let currency = &it["currency"];
        let low = if it["is_low"] == true { "  LOW: top it up" } else { "" };
        lines += &format!("{} {}{low}\n", text(&it["rail"]), text(currency));
        lines += &row("books now", &it["balance_minor"], currency);
        lines += &reading(&it["reading"], &it["reading"], currency);
        lines += &row("TO BOOK as opening_balance", &it["opening_due_minor"], currency);
        lines += &note("  error  ", &it["error"]);
    }
    for (currency, minor) in all["earlier_fees_minor"].as_object().into_iter().flatten() {
        lines += &format!("TO BOOK as earlier_fees: {}\n", signed(minor, &json!(currency)));
    }
    Ok(report(lines, "No rail is configured: set rails_file.", all))
}

/// Formats a reading, with the differences in `comparison`.
fn reading(it: &Value, comparison: &Value, currency: &Value) -> String {
    if it.is_null() {
        return "  The provider's balance has not been read.\n".to_owned();
    }
    let mut rows = row("  books", &it["book_minor"], currency);
    if comparison["booked_since_minor"] != 0 {
        rows +=
            &row("  booked since, dated up to then", &comparison["booked_since_minor"], currency);
    }
    rows += &row("  provider", &it["provider_minor"], currency);
    if comparison["difference_minor"] == 0 {
        rows += "    Agrees with the provider.\n";
    } else {
        rows += &row("  difference", &comparison["difference_minor"], currency);
        rows += &row("  not due to open payments", &comparison["unexplained_minor"], currency);
    }
    if it["provider_minor"].is_null() {
        rows += "    The provider reported no balance in this currency: see its dashboard.\n";
    }
    format!("  at {}\n{rows}", moment(&it["read_at"]))
}

fn statement(it: &Value) -> String {
    let [rail, code, from, to] = ["rail", "currency", "from", "to"].map(|key| text(&it[key]));
    let currency = &it["currency"];
    let mut lines = format!("{rail} {code}, {from} to {to}\n");
    lines += &row("start of period", &it["opening_minor"], currency);
    for total in each(&it["totals"]) {
        let label = format!("{} ({})", words(&total["type"]), total["count"]);
        lines += &row(&label, &total["amount_minor"], currency);
    }
    lines += &row("end of period", &it["closing_minor"], currency);
    let later: String = each(&it["booked_later"]).map(|it| format!("    {}", line(it))).collect();
    if !later.is_empty() {
        lines += &format!("  booked later, dated in this period or before\n{later}");
        lines += &row("total booked later", &it["booked_later_minor"], currency);
    }
    lines += &row("adjusted closing balance", &it["adjusted_closing_minor"], currency);
    lines += &reading(&it["reading"], &it["comparison"], currency);
    lines
}

fn line(it: &Value) -> String {
    let dated = it["value_date"].as_str().map(|date| format!("  value date {date}"));
    let head = format!(
        "{} {:<12} {:<15} {:>20}",
        moment(&it["booked_at"]),
        text(&it["rail"]),
        words(&it["type"]),
        signed(&it["amount_minor"], &it["currency"]),
    );
    let tail = format!("{}{}", text(&it["provider_reference"]), dated.unwrap_or_default());
    let fits = head.len() + 2 + tail.chars().count() <= COLUMNS;
    let gap = if fits { "  " } else { "\n      " };
    format!("{head}{gap}{}", tail.trim_start()).trim_end().to_owned() + "\n"
}

fn booking(it: &Value) -> String {
    let amount = |key: &str| signed(&it[key], &it["currency"]);
    let details = [
        Some(text(&it["provider_reference"]).to_owned()),
        it["value_date"].as_str().map(|date| format!("value date {date}")),
        it["account"].as_str().map(|account| format!("account {account}")),
        (it["charge_minor"] != 0).then(|| format!("charge {}", amount("charge_minor"))),
        Some(format!("balance change {}", amount("balance_change_minor"))),
    ];
    format!(
        "{} {:<12} {:<15} {:>20}\n{}",
        moment(&it["created_at"]),
        text(&it["rail"]),
        words(&it["type"]),
        amount("amount_minor"),
        paragraph("  ", &Vec::from_iter(details.into_iter().flatten()).join(", "))
    )
}

fn receivable(it: &Value) -> String {
    let owed = signed(&it["owed_minor"], &it["currency"]);
    let changed = &it["created_at"];
    let days = Clock::system().now().saturating_sub(changed.as_u64().unwrap_or_default()) / 86_400;
    format!(
        "{} {owed:>20}  {}\n  account {}, last changed {} ({days} d ago)\n",
        text(&it["id"]),
        text(&it["name"]),
        text(&it["account_number"]),
        moment(changed)
    )
}

fn book(client: &Client, new: &Booking) -> Result<Report, Failure> {
    let currency = parse_currency(&new.currency).map_err(Failure::usage)?;
    let minor = |typed: &str| -> Result<i64, Failure> {
        let (sign, digits) = typed.strip_prefix('-').map_or((1, typed), |it| (-1, it));
        let minor = parse_amount(digits, currency).map_err(Failure::usage)?.minor();
        Ok(sign * i64::try_from(minor).map_err(Failure::usage)?)
    };
    let body = json!({
        "rail": new.rail, "type": new.kind, "currency": currency.code(),
        "amount_minor": minor(&new.amount)?, "provider_reference": new.reference,
        "charge_minor": new.charge.as_deref().map(minor).transpose()?,
        "account": new.account, "value_date": new.value_date,
    });
    let earlier = fetch_all(client, &format!("/v1/rail-bookings?rail={}&", new.rail), "bookings")?;
    let client = why::with_reason(&client.patient(), Some(new.reason.as_str()));
    let booked: Value = client.post("/v1/rail-bookings", &body)?;
    Ok(Report::new(booking(&booked) + &remark(&booked, &earlier["bookings"]), booked))
}

/// Says if a booking is one of the `earlier` ones, or may duplicate one under another reference.
fn remark(booked: &Value, earlier: &Value) -> String {
    if each(earlier).any(|it| it["id"] == booked["id"]) {
        return "This was already booked: nothing has changed.\n".to_owned();
    }
    let at = |it: &Value| it["created_at"].as_u64().unwrap_or_default();
    let twin = each(earlier).find(|it| {
        ["type", "currency", "amount_minor"].into_iter().all(|key| it[key] == booked[key])
            && at(it).abs_diff(at(booked)) <= DUPLICATE_SECONDS
    });
    twin.map_or_else(String::new, |it| {
        let warning = format!(
            "the same type and amount was booked in the last 7 days, as {}. If this is the same movement, undo it: book the opposite amount under a new reference.",
            text(&it["provider_reference"])
        );
        paragraph("WARNING: ", &warning)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn book_reports_repeats_and_twins() {
        let top_up = |id: &str, at: u64| {
            json!({
                "id": id, "provider_reference": id, "created_at": at, "type": "top_up",
                "currency": "NGN", "amount_minor": 900,
            })
        };
        let earlier = json!([top_up("T1", 0)]);
        assert!(remark(&top_up("T1", 0), &earlier).contains("already booked"));
        assert!(remark(&top_up("T2", DUPLICATE_SECONDS), &earlier).contains("T1"));
        assert_eq!(remark(&top_up("T2", DUPLICATE_SECONDS + 1), &earlier), "");
    }
}
