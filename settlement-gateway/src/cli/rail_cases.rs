//! Commands for differences with the rails: `rail cases`, `rail close-case`, and `close-day`, which
//! names the open ones.

use super::rails::{each, moment, note, parse_name, report, text, words};
use super::why::{self, AuditReason};
use clap::Subcommand;
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report};
use jiff::civil::Date;
use serde_json::{Value, json};

#[derive(Debug, Subcommand)]
pub(crate) enum RailCaseCommand {
    /// List the open differences, and what to do.
    Cases {
        /// List the newest closed ones instead.
        #[arg(long)]
        closed: bool,
        /// Only this rail's cases.
        #[arg(long, value_parser = parse_name)]
        rail: Option<String>,
    },
    /// Close a difference that needs no booking.
    ///
    /// This moves no money. The case reopens if the difference changes.
    CloseCase {
        /// Case ID, as `cases` prints it.
        #[arg(value_parser = parse_id)]
        id: String,
        /// Reason to record in the case and the audit log.
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

fn parse_id(typed: &str) -> Result<String, &'static str> {
    let id = typed.trim().to_ascii_lowercase();
    let is_id = id.len() == 32 && id.bytes().all(|it| it.is_ascii_hexdigit());
    is_id.then_some(id).ok_or("expected an ID that `rail cases` prints")
}

fn describe(case: &Value) -> String {
    let mut lines =
        format!("{} {} {}\n", text(&case["id"]), text(&case["rail"]), words(&case["type"]));
    // A balance has one case, which reopens for each new difference.
    let found = if case["type"] == "balance" { "updated_at" } else { "created_at" };
    lines += &format!("  found      {}\n", moment(&case[found]));
    for (label, field) in [
        ("what", "description"),
        ("reference", "reference"),
        ("payment", "payment"),
        ("payee", "payee"),
        ("provider", "provider_message"),
        ("to do", "next_step"),
        ("closed by", "closed_by"),
        ("closed", "reason"),
    ] {
        lines += &note(&format!("  {label:<11}"), &case[field]);
    }
    lines
}

pub(super) fn execute(client: &Client, command: RailCaseCommand) -> Result<Report, Failure> {
    match command {
        RailCaseCommand::Cases { closed, rail } => {
            let status = if closed { "closed" } else { "open" };
            let rail = rail.map(|it| format!("&rail={it}")).unwrap_or_default();
            let all: Value = client.get(&format!("/v1/rail-cases?status={status}{rail}"))?;
            let mut lines: String = each(&all["cases"]).map(describe).collect();
            if !all["next"].is_null() {
                lines += "Older cases are not shown: see Rails in the back office.\n";
            }
            Ok(report(lines, &format!("No case is {status}."), all))
        }
        RailCaseCommand::CloseCase { id, reason } => {
            let client = why::with_reason(client, Some(reason.as_str()));
            let case: Value =
                client.post(&format!("/v1/rail-cases/{id}/close"), &json!({ "reason": reason }))?;
            Ok(Report::new(describe(&case), case))
        }
    }
}

/// Accepts a date or `yesterday`, which the gateway resolves in its own time zone.
pub(super) fn parse_ended_day(text: &str) -> Result<String, &'static str> {
    let date = text.trim().parse::<Date>().ok().map(|it| it.to_string());
    let word = text.trim().eq_ignore_ascii_case("yesterday").then(|| "yesterday".to_owned());
    date.or(word).ok_or("expected a day that has ended, such as 2026-12-27 or yesterday")
}

pub(super) fn close_day(client: &Client, day: &str, why: &AuditReason) -> Result<Report, Failure> {
    let client = why.attach_to(&client.patient());
    let closed: Value = client.post(&format!("/v1/days/{day}/close"), &json!({}))?;
    let mut lines = format!("All days until {day} are closed.\n");
    let open = &closed["open_rail_cases"];
    if let Some(count) = open["count"].as_u64() {
        lines += &format!("WARNING: open differences with the rails: {count}. See `rail cases`.\n");
        for it in each(&open["cases"]) {
            lines +=
                &format!("  {} {} {}\n", text(&it["id"]), text(&it["rail"]), words(&it["type"]));
        }
    }
    Ok(Report::new(lines, closed))
}
