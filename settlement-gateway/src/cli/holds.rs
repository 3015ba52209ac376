//! `hold`: lists held money, and returns what is frozen.

use super::why::Why;
use clap::Subcommand;
use hundi_gateway::wire::holds::{Holding, Holdings};
use hundi_gateway::words::show_moment;
use hundi_journal::account::CustomerId;
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report};
use hundi_node::money::{parse_currency, show};
use hundi_node::pasted;
use serde_json::{Value, json};

pub(super) const FROZEN_ADVICE: &str = "Restore the terms from a newer backup with `rebuild --register`, or return the money \
    with `hold void`";

#[derive(Debug, Subcommand)]
pub(crate) enum HoldCommand {
    /// List the money that is held for vouchers, tokens, bills and reviews.
    List,
    /// Return a frozen hold to its payers. Its vouchers and tokens are worthless afterwards.
    Void {
        /// The hold's account, as `hold list` prints it.
        #[arg(value_parser = pasted::parse::<CustomerId>)]
        account: CustomerId,
        #[command(flatten)]
        why: Why,
    },
}

pub(super) fn execute(client: &Client, command: HoldCommand) -> Result<Report, Failure> {
    match command {
        HoldCommand::List => {
            let all: Holdings = client.get("/v1/holds")?;
            let lines: String = all.holds.iter().map(line).collect::<Result<_, _>>()?;
            Ok(Report::answered(
                if lines.is_empty() { "No money is held.\n".to_owned() } else { lines },
                &all,
            ))
        }
        HoldCommand::Void { account, why } => {
            let done: Value =
                why.says(client).post(&format!("/v1/holds/{account}/void"), &json!({}))?;
            Ok(Report::new("Nothing is left in this hold: its payers have the money.\n", done))
        }
    }
}

fn line(Holding { account, currency, held_minor, hold }: &Holding) -> Result<String, Failure> {
    let sum = show(*held_minor, parse_currency(currency).map_err(Failure::lacks)?);
    let state = hold
        .as_ref()
        .map_or("FROZEN".to_owned(), |it| format!("until {}", show_moment(it.expires)));
    Ok(format!("{account} {sum:>16}  {state}\n"))
}
