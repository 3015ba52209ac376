//! Escrow commands: `hold list` shows funds in escrow, and `hold void` refunds a hold that is
//! frozen because its terms (payee, payers and deadline) were lost from the database.

use super::why;
use clap::Subcommand;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::holds::{EscrowBalance, EscrowBalances, VoidedHold};
use hundi_journal::account::CustomerId;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::money::{parse_currency, show};
use hundi_node::pasted;
use serde_json::json;

pub(super) const FROZEN_ADVICE: &str = "Restore the terms from a newer backup with `rebuild --register`, or return the money \
    with `hold void`";

#[derive(Debug, Subcommand)]
pub(crate) enum HoldCommand {
    /// List the funds held in escrow.
    ///
    /// They back vouchers, tokens, shared bills and open payments.
    List,
    /// Return a frozen escrow's funds to its payers.
    ///
    /// An escrow (hold) is frozen if its terms were lost from the database. Once it is voided, the
    /// vouchers and tokens that it backed cannot be redeemed.
    Void {
        /// The hold's account, as `hold list` prints it.
        #[arg(value_parser = pasted::parse::<CustomerId>)]
        account: CustomerId,
        /// Reason to record in the audit log.
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

pub(super) fn execute(client: &Client, command: HoldCommand) -> Result<Report, Failure> {
    match command {
        HoldCommand::List => {
            let all: Response<EscrowBalances> = client.get("/v1/holds")?;
            let lines: String = all.holds.iter().map(line).collect::<Result<_, _>>()?;
            Ok(Report::answered(
                if lines.is_empty() { "No money is held.\n".to_owned() } else { lines },
                &all,
            ))
        }
        HoldCommand::Void { account, reason } => {
            let path = format!("/v1/holds/{account}/void");
            let voided: Response<VoidedHold> =
                why::with_reason(client, Some(&reason)).post(&path, &json!({}))?;
            let lines =
                voided.returned.iter().map(|it| format!("Returned to account {}\n", it.account));
            let lines = lines.reduce(|all, line| all + &line);
            Ok(Report::answered(
                lines.unwrap_or_else(|| "This hold was already empty.\n".to_owned()),
                &voided,
            ))
        }
    }
}

fn line(
    EscrowBalance { id: account, currency, held_minor, hold, deposits, .. }: &EscrowBalance,
) -> Result<String, Failure> {
    let currency = parse_currency(currency).map_err(Failure::lacks)?;
    let state = hold.as_ref().map_or("FROZEN".to_owned(), |it| match u32::try_from(it.expires) {
        Ok(u32::MAX) => "until its rail answers".to_owned(),
        _ => format!("until {}", show_moment(it.expires)),
    });
    let mut text = format!("{account} {:>16}  {state}\n", show(*held_minor, currency));
    if let Some(hold) = hold {
        text += &format!("  for {}\n", hold.to_name);
        text.extend(hold.shares.iter().map(|it| format!("  from {}\n", it.from)));
    }
    for deposit in deposits {
        text += &format!(
            "  {} paid in by account {}\n",
            show(deposit.held_minor, currency),
            deposit.account
        );
    }
    Ok(text)
}
