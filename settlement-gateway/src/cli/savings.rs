//! The `savings` commands: links between accounts and the core banking system's savings accounts.

use super::account_arg;
use super::why::AuditReason;
use anyhow::anyhow;
use clap::Subcommand;
use hundi_gateway_types::base::format::show_moment;
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report, paragraph};
use serde_json::{Value, json};

#[derive(Debug, Subcommand)]
pub(crate) enum SavingsCommand {
    /// Look up a savings account in the core.
    Find {
        /// The number on the passbook.
        number: String,
    },
    /// Show an account's link.
    Show {
        /// Account ID or number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
    },
    /// Link a savings account, in place of any other.
    ///
    /// The account's phones can then take money from it. Like all commands on the gateway's machine, this
    /// needs no second person: staff use the back office.
    Link {
        /// Account ID or number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// The number on the passbook.
        number: String,
        /// The holder's name, as `savings find` shows it.
        #[arg(long)]
        name: Option<String>,
        #[command(flatten)]
        why: AuditReason,
    },
    /// End an account's link, and its nightly sweep.
    Unlink {
        /// Account ID or number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        #[command(flatten)]
        why: AuditReason,
    },
}

pub(super) fn execute(client: &Client, command: SavingsCommand) -> Result<Report, Failure> {
    let link: Value = match command {
        SavingsCommand::Find { number } => return Ok(describe_found(find(client, &number)?)),
        SavingsCommand::Show { account } => {
            client.get(&format!("/v1/accounts/{account}/savings"))?
        }
        SavingsCommand::Link { account, number, name: None, .. } => {
            let name = &find(client, &number)?["name"];
            let own = &client.get::<Value>(&format!("/v1/accounts/{account}"))?["name"];
            return Err(Failure::usage(anyhow!(
                "the savings account belongs to {name}, and the hundi account to {own}. If they are the same person, add --name {name}"
            )));
        }
        SavingsCommand::Link { account, number, name, why } => {
            let body = json!({ "core_number": number, "core_name": name });
            why.attach_to(client).post(&format!("/v1/accounts/{account}/link-savings"), &body)?
        }
        SavingsCommand::Unlink { account, why } => why
            .attach_to(client)
            .post(&format!("/v1/accounts/{account}/unlink-savings"), &json!({}))?,
    };
    let shown = match link["linked_at"].as_u64() {
        Some(at) => {
            line("savings", &link["core_number"])
                + &line("holder", &link["core_name"])
                + &line("linked", &json!(show_moment(at)))
        }
        None => "no savings account is linked\n".to_owned(),
    };
    Ok(Report::new(shown, link))
}

fn find(client: &Client, number: &str) -> Result<Value, Failure> {
    let number = String::from_iter(number.bytes().map(|it| format!("%{it:02x}")));
    Ok(client.get(&format!("/v1/core-accounts?number={number}"))?)
}

fn describe_found(found: Value) -> Report {
    let status = json!(if found["is_active"] == true { "active" } else { "NOT ACTIVE" });
    let lines = [
        line("savings", &found["number"]),
        line("holder", &found["name"]),
        line("currency", &found["currency"]),
        line("status", &status),
        line("linked to", &found["linked_to"]),
    ];
    Report::new(lines.concat(), found)
}

fn line(label: &str, value: &Value) -> String {
    paragraph(&format!("{label:11}"), value.as_str().filter(|it| !it.is_empty()).unwrap_or("none"))
}
