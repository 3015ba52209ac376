//! Double-spending case commands: `case list|show|close|robbed|unblock`.

use super::grants::parse_author;
use super::why::AuditReason;
use clap::{Args, Subcommand};
use hundi_gateway_payments::dto::covers::CaseLiability;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::cases::{Case, CaseDetails, Cases, CloseCase};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::money::{parse_currency, show};

#[derive(Debug, Subcommand)]
pub(crate) enum CaseCommand {
    /// List double-spending cases.
    List,
    /// Show a case's payees and the amount each received.
    Show {
        /// Case ID: the author ID of the device that double-spent.
        case: String,
    },
    /// Close a double-spending case, and charge its unpaid sales to the payer.
    ///
    /// Either the payer's money must cover them, or the deadline for payees to submit the device's
    /// offline payments must have passed.
    Close {
        /// Case ID: the author ID of the device that double-spent.
        case: String,
        /// ID of a double-spent payment to leave unpaid; its share goes to the other payees
        /// (repeatable).
        #[arg(long, value_name = "ENTRY")]
        deny: Vec<String>,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Find that the customer was robbed, which limits their loss to the device's offline limit.
    ///
    /// The account gets back all that the double spend took from it. Unpaid sales stay in `debts`,
    /// for the bank to write off or deny.
    Robbed(Finding),
    /// Allow the customer offline limits again, although the case or its debts are open.
    Unblock(Finding),
}

#[derive(Debug, Args)]
pub(crate) struct Finding {
    /// Case ID: the author ID of the device that double-spent.
    case: String,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn execute(client: &Client, command: CaseCommand) -> Result<Report, Failure> {
    match command {
        CaseCommand::List => {
            let cases: Response<Cases> = client.get("/v1/cases")?;
            let mut shown: String = cases.cases.iter().map(format_summary).collect();
            if shown.is_empty() {
                shown.push_str("no cases\n");
            }
            Ok(Report::answered(shown, &cases))
        }
        CaseCommand::Show { case } => {
            let case = parse_author(&case)?;
            report(client, &client.get(&format!("/v1/cases/{case}"))?)
        }
        CaseCommand::Robbed(finding) => record(client, "robbed", &finding),
        CaseCommand::Unblock(finding) => record(client, "unblock", &finding),
        CaseCommand::Close { case, deny, why } => {
            let case = parse_author(&case)?;
            let path = format!("/v1/cases/{case}/close");
            report(client, &why.attach_to(client).post(&path, &CloseCase { denied: deny })?)
        }
    }
}

fn record(client: &Client, verb: &str, Finding { case, why }: &Finding) -> Result<Report, Failure> {
    let path = format!("/v1/cases/{}", parse_author(case)?);
    let _: CaseLiability =
        why.attach_to(client).post(&format!("{path}/{verb}"), &serde_json::json!({}))?;
    report(client, &client.get(&path)?)
}

fn report(client: &Client, details: &Response<CaseDetails>) -> Result<Report, Failure> {
    let (case, mut shown) = (&details.case, format_case(details));
    let it: CaseLiability = client.get(&format!("/v1/cases/{}/liability", case.id))?;
    let [set_aside, owed] = [it.set_aside_minor, it.owed_minor].map(|it| money(case, it));
    let notes = [
        (
            it.robbed,
            "The customer was robbed, and loses no more than the device's limit.".to_owned(),
        ),
        (
            it.set_aside_minor + it.owed_minor > 0,
            format!(
                "{set_aside} of the payer's money is set aside, and {owed} more is owed.\n`debts` lists these sales, including those that the bank has paid."
            ),
        ),
        (it.is_covered, "No payee lacks money, so `case close` can close the case now.".to_owned()),
        (
            it.blocks_limits,
            "The customer gets no new offline limit without `case unblock`.".to_owned(),
        ),
    ];
    shown.extend(notes.into_iter().filter(|(applies, _)| *applies).map(|(_, note)| note + "\n"));
    Ok(Report::answered(shown, details))
}

fn money(case: &Case, minor: u64) -> String {
    let currency = case.currency.as_deref().and_then(|code| parse_currency(code).ok());
    currency.map_or(format!("{minor} minor units"), |it| show(minor, it))
}

fn format_summary(case: &Case) -> String {
    let state = match (case.closed, case.claim_until) {
        (Some(at), _) => format!("closed at {}", show_moment(at)),
        (None, Some(until)) => format!("open; claims until {}", show_moment(until)),
        (None, None) => "open".to_owned(),
    };
    format!("{}  {state}\n", case.id)
}

fn format_case(CaseDetails { case, payees, .. }: &CaseDetails) -> String {
    let mut shown = format_summary(case);
    let money = |minor| money(case, minor);
    for row in payees {
        shown += &format!(
            "  {}  sequence {} to {}: {} of {}, {}{}\n",
            row.entry,
            row.sequence,
            row.payee.as_deref().unwrap_or("-"),
            money(row.got_minor),
            money(row.amount_minor),
            row.outcome.as_deref().unwrap_or("-"),
            if row.provisional { ", provisional" } else { "" },
        );
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn double_spend_case_output_shows_ids_needed_to_close_it() {
        let payee = json!({
            "entry": "cd", "sequence": 3, "serial": 1, "payee": "1-ef", "got_minor": 5, "amount_minor": 7,
            "provisional": true, "outcome": "contested",
        });
        let case = json!({
            "id": "1-ab", "status": "open", "author": "1-ab", "currency": "INR", "created_at": 0, "claim_until": 1_797_552_000,
            "serials": [1], "payees": [payee],
        });
        assert_eq!(
            format_case(&from_value(case).expect("a case")),
            "1-ab  open; claims until 2026-12-18T00:00:00Z\n  \
             cd  sequence 3 to 1-ef: 0.05 INR of 0.07 INR, contested, provisional\n"
        );
    }
}
