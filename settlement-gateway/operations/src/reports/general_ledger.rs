//! General ledger entries: one for each closed day and currency, under the bank's own account codes
//! (docs/operating/general-ledger.md).
//!
//! `days` computes the entries, `log` keeps those that were sent, and `posting` sends them to the
//! core. This file serves them.

mod days;
mod log;
pub mod posting;

use days::{Day, Entry};
use hundi_gateway_service::Service;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, NoParams, act, file, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::{DateRange, parse_day};
use hundi_gateway_storage::db::notes;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_statement::table::{Cell, Table};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub fn commands() -> Vec<Command> {
    let show = |Call { app, at, .. }: Call| async move { load(&app, &at).await };
    let show =
        read("/v1/general-ledger/{period}", "Get the general ledger entries of a period", show);
    let export = file("/v1/general-ledger/{period}/csv", "Export those entries", export);
    let summary = "Post the entries that are due, and check the clearing account";
    let post = |call: Call| async move { Box::pin(posting::post_now(&call.app)).await };
    let post = act(Reviewer, "/v1/general-ledger/post", summary, post);
    vec![
        show.scopes(&[Read]),
        export.scopes(&[Read]),
        post.scopes(MANAGE_FUNDS).without_change_request(),
    ]
}

/// The general ledger entries of a period's closed days.
#[derive(Debug, Serialize, ToSchema)]
struct GeneralLedgerEntries {
    /// Oldest first. A day on which nothing changed has none.
    entries: Vec<GeneralLedgerEntry>,
    /// The last closed day. Later days have no entries yet.
    closed_until: Option<String>,
}

/// Whether the core has an entry.
// Stored in the journal by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum GeneralLedgerStatus {
    /// It has not been sent.
    Unposted,
    /// It awaits the core's answer or approval.
    Pending,
    Posted,
    /// The core has refused it. It is sent again every hour.
    Rejected,
}

/// One day's net change in one currency.
#[derive(Debug, Serialize, ToSchema)]
struct GeneralLedgerEntry {
    /// The business day.
    day: String,
    currency: String,
    /// Identifies the entry in the core.
    reference: String,
    /// Whether this entry holds the balances from before the first day.
    is_opening: bool,
    status: GeneralLedgerStatus,
    /// Why a rejected or pending entry is not posted.
    error: Option<String>,
    /// One for each code. Debits equal credits.
    lines: Vec<GeneralLedgerLine>,
}

/// The net change of one of the bank's general ledger accounts.
#[derive(Debug, Serialize, ToSchema)]
struct GeneralLedgerLine {
    /// The bank's account code.
    code: String,
    /// The names of hundi's accounts that add up to this line.
    accounts: Vec<String>,
    debit_minor: i64,
    credit_minor: i64,
}

/// Renders an entry, unless its accounts cancel out under their codes.
async fn render(
    app: &Service,
    day: &str,
    entry: &Entry,
) -> Result<Option<GeneralLedgerEntry>, Problem> {
    let line = |(code, (accounts, minor)): (String, (Vec<String>, i64))| GeneralLedgerLine {
        code,
        accounts,
        debit_minor: minor.max(0),
        credit_minor: -minor.min(0),
    };
    let lines = Vec::from_iter(entry.by_code()?.into_iter().map(line));
    let error = posting::last_error(app, entry).await?;
    Ok((!lines.is_empty()).then(|| GeneralLedgerEntry {
        day: day.to_owned(),
        currency: entry.currency.clone(),
        reference: entry.reference.clone(),
        is_opening: entry.is_opening,
        status: entry.status,
        error,
        lines,
    }))
}

/// Returns a period's entries: as they were sent, or else as they would be now. `latest` runs from the
/// last day that was sent, if any, to the last closed day.
async fn load(app: &Service, period: &str) -> Result<GeneralLedgerEntries, Problem> {
    let closed_until = app.with_db(notes::last_closed_day).await?.map(|it| it.day);
    let head = log::head(app).await?.map(|it| it.day);
    let period = match period {
        "latest" => {
            let ends = closed_until.iter().chain(head.as_ref().map(|it| &it.date));
            let Some((from, to)) = ends.clone().min().zip(ends.max()) else {
                return Ok(GeneralLedgerEntries { entries: Vec::new(), closed_until: None });
            };
            DateRange { from: parse_day(from)?, to: parse_day(to)? }
        }
        other => DateRange::parse(other)?,
    };
    let mut all = log::in_period(app, period, head.as_ref()).await?;
    let is_posting = head.is_some();
    for mut day in days::compute(app, head, period, is_posting).await? {
        day.assign_codes(&app.rails.general_ledger)?;
        all.push(day);
    }
    let mut entries = Vec::new();
    for Day { date, entries: of_day, .. } in &all {
        for entry in of_day {
            entries.extend(render(app, date, entry).await?);
        }
    }
    Ok(GeneralLedgerEntries { entries, closed_until })
}

async fn export(Call { app, at, .. }: Call, _: NoParams) -> Result<Vec<u8>, Problem> {
    csv(&load(&app, &at).await?.entries)
}

fn csv(entries: &[GeneralLedgerEntry]) -> Result<Vec<u8>, Problem> {
    let mut rows = Vec::new();
    for entry in entries {
        let what = if entry.is_opening { "Opening balance" } else { "Daily change" };
        let sum = |minor| match minor {
            0 => Cell::Text(String::new()),
            _ => Cell::Sum(minor, entry.currency.clone()),
        };
        rows.extend(entry.lines.iter().map(|line| {
            vec![
                Cell::Day(entry.day.clone()),
                Cell::Code(entry.reference.clone()),
                Cell::Code(entry.currency.clone()),
                Cell::Code(line.code.clone()),
                sum(line.debit_minor),
                sum(line.credit_minor),
                Cell::Text(format!("{what} of {}", line.accounts.join(" + "))),
            ]
        }));
    }
    let columns = vec!["date", "reference", "currency", "code", "debit", "credit", "description"];
    let table = Table { name: "General ledger", columns, rows };
    table.csv().map(String::into_bytes).map_err(Problem::conflict)
}
