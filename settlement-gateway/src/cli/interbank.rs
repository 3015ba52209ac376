//! The `clearing` commands for members: the banks and shards that clear automatically.

mod members;
mod settlements;

use super::rails::books::fetch_all;
use super::rails::{each, report, text};
use super::why::AuditReason;
use clap::Subcommand;
use hundi_node::client::Client;
use hundi_node::command_line::{EXIT_LACKS, EXIT_OK, EXIT_REFUSED, Failure, Report, paragraph};
use hundi_node::money::{parse_amount, parse_currency};
use serde_json::{Value, json};

const SETTLEMENTS: &str = "/v1/interbank-settlements";

#[derive(Debug, Subcommand)]
pub(crate) enum MemberCommand {
    /// List the members with their links, positions and caps.
    ///
    /// Members are the banks and shards in the rails file. `rail off bank-N` suspends one.
    Members,
    /// Exchange clearings with a member now.
    ///
    /// The gateway does this by itself. Exits with status 1 if the banks' records conflict, and 3
    /// if the link is down.
    Exchange {
        /// The member's bank number.
        #[arg(long, value_name = "N")]
        bank: u16,
    },
    /// List the open settlements with members, newest first.
    Settlements {
        /// Include those that are settled.
        #[arg(long)]
        all: bool,
        /// Only those with this member.
        #[arg(long, value_name = "N")]
        bank: Option<u16>,
    },
    /// Write off the debt of a bank that is suspended and no longer a member.
    ///
    /// Any part above what was advanced to payees pays the waiting payees, at this bank's expense.
    WriteOff {
        /// The amount, in major units.
        amount: String,
        /// The currency, such as INR.
        #[arg(long, value_parser = parse_currency)]
        currency: hundi_ledger::money::Currency,
        /// The other bank's number.
        #[arg(long, value_name = "N")]
        bank: u16,
        /// Restore the debt instead, to book a recovery with `operate receive-window`.
        #[arg(long)]
        reverse: bool,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Confirm a settlement's transfer from your own statement.
    ///
    /// At the paying bank, this only notifies the other. At the receiving bank, it reduces the debt
    /// and cannot be undone: never confirm receipt on the other bank's word.
    Confirm {
        /// The transfer's reference, such as HUNDI-1-2-7-INR.
        #[arg(value_parser = parse_id)]
        id: String,
        /// The amount on the statement, in major units.
        amount: String,
        /// The line's ID on your statement. Confirming the same line again changes nothing.
        #[arg(long, value_name = "TEXT")]
        statement_line: String,
        #[command(flatten)]
        why: AuditReason,
    },
}

fn parse_id(text: &str) -> Result<String, &'static str> {
    let id = super::rails::parse_name(text.trim());
    id.map(|it| it.to_ascii_uppercase()).map_err(|_| "expected a reference such as HUNDI-1-2-7-INR")
}

pub(super) fn execute(client: &Client, command: MemberCommand) -> Result<Report, Failure> {
    match command {
        MemberCommand::Members => {
            let all = fetch_all(client, "/v1/members?", "members")?;
            let lines = Vec::from_iter(each(&all["members"]).map(members::describe)).join("\n");
            Ok(report(lines, "No member is configured: add [[members]] to the rails file.", all))
        }
        MemberCommand::Exchange { bank } => {
            let path = format!("/v1/members/{bank}/exchange");
            let member: Value = client.patient().post(&path, &json!({}))?;
            let exit = match text(&member["link"]) {
                "up" => EXIT_OK,
                "conflict" => EXIT_REFUSED,
                _ => EXIT_LACKS,
            };
            Ok(Report { exit, ..Report::new(members::describe(&member), member) })
        }
        MemberCommand::Settlements { all, bank } => {
            let (open, if_empty) = if all {
                ("", "There are no settlements.")
            } else {
                ("open=true&", "No settlement is open.")
            };
            let bank = bank.map_or_else(String::new, |bank| format!("bank={bank}&"));
            let list = fetch_all(client, &format!("{SETTLEMENTS}?{open}{bank}"), "settlements")?;
            let lines = Vec::from_iter(each(&list["settlements"]).map(settlements::describe));
            Ok(report(lines.join("\n"), if_empty, list))
        }
        MemberCommand::WriteOff { amount, currency, bank, reverse, why } => {
            let minor = parse_amount(&amount, currency).map_err(Failure::usage)?.minor();
            let body =
                json!({ "amount_minor": minor, "currency": currency.code(), "reverse": reverse });
            let member: Value = why
                .attach_to(client)
                .post(&format!("/v1/members/{bank}/write-off"), &body)
                .map_err(|it| super::with_retry_advice(it.into(), "check `clearing members`"))?;
            Ok(Report::new(members::describe(&member), member))
        }
        MemberCommand::Confirm { id, amount, statement_line, why } => {
            confirm(&why.attach_to(client), &id, &amount, statement_line.trim())
        }
    }
}

fn confirm(client: &Client, id: &str, amount: &str, line: &str) -> Result<Report, Failure> {
    let settlement: Value = client.get(&format!("{SETTLEMENTS}/{id}"))?;
    let currency = parse_currency(text(&settlement["currency"])).map_err(Failure::lacks)?;
    let minor = parse_amount(amount, currency).map_err(Failure::usage)?.minor();
    let body =
        json!({ "amount_minor": minor, "currency": currency.code(), "statement_line": line });
    let confirmed: Value = client
        .post(&format!("{SETTLEMENTS}/{id}/confirm"), &body)
        .map_err(|it| super::with_retry_advice(it.into(), "repeat it with the same line"))?;
    Ok(Report::new(settlements::describe(&confirmed), confirmed))
}

/// Returns the lines of `status` about members and open settlements, and the same as JSON.
pub(super) fn status(client: &Client) -> (String, Value) {
    // `status` must still answer if a list fails.
    let fetch = |path: &str| client.get::<Value>(path).unwrap_or_default();
    let list = fetch("/v1/members?limit=100");
    let all = Vec::from_iter(each(&list["members"]));
    if all.is_empty() {
        return (String::new(), Value::Null);
    }
    let open = fetch(&format!("{SETTLEMENTS}?open=true&limit=100"));
    let count = |key: &str, value: &str| all.iter().filter(|it| it[key] == value).count();
    let (connected, suspended) = (count("link", "up"), count("status", "suspended"));
    let mut shown =
        format!("members   {connected} of {} connected, {suspended} suspended\n", all.len());
    let tasks = all.into_iter().flat_map(members::tasks).chain(settlements::tasks(&open));
    shown.extend(tasks.map(|it| paragraph("TO DO     ", &it)));
    (shown, json!({ "members": list["members"], "open_settlements": open["settlements"] }))
}

/// Names the other bank of a member or settlement.
fn bank_name(of: &Value) -> String {
    let kind = if of["is_shard"] == true { "shard" } else { "bank" };
    format!("{} ({kind} {})", text(&of["name"]), of["bank"])
}
