//! Commands for unpaid offline sales: `debts`, and `debts pay|charge|deny|write-off`.

use super::why::AuditReason;
use clap::{Args, Subcommand};
use hundi_gateway_payments::dto::debts::{DECIDED_MAX, PaymentDebt, PaymentDebts};
use hundi_gateway_types::base::format::show_moment;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::money::{parse_currency, show};
use serde_json::json;

#[derive(Debug, Args)]
pub(crate) struct DebtsCommand {
    /// List the payments that were rejected as late before journal format 8. They are not charged.
    #[arg(long)]
    rejected: bool,
    #[command(subcommand)]
    decision: Option<Decision>,
}

#[derive(Debug, Subcommand)]
enum Decision {
    /// Collect held payments from their payers, as money arrives.
    Charge {
        /// Payment IDs, from `debts`.
        #[arg(required_unless_present = "overdue")]
        payments: Vec<String>,
        /// Charge every payment that is held only because it is very late.
        #[arg(long, conflicts_with = "payments")]
        overdue: bool,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Pay the payees now, from the guarantee pool. The payers then owe the bank.
    Pay(Payments),
    /// Pay any payee who is still unpaid, and give up what the payers owe, at the pool's cost.
    WriteOff(Payments),
    /// Reject held payments for good. Their payees get nothing.
    Deny(Payments),
}

#[derive(Debug, Args)]
struct Payments {
    /// Payment IDs, from `debts`.
    #[arg(required = true)]
    payments: Vec<String>,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn execute(client: &Client, command: DebtsCommand) -> Result<Report, Failure> {
    let ([verb, done], payments, why) = match command.decision {
        None => {
            let all = list(client, if command.rejected { "?status=rejected" } else { "" })?;
            let mut shown: String = all.debts.iter().map(format_debt).collect();
            if all.debts.is_empty() {
                shown += if command.rejected {
                    "no payment was rejected as late\n"
                } else {
                    "no unpaid sales\n"
                };
            }
            return Ok(Report::answered(shown, &all));
        }
        Some(Decision::Charge { overdue: true, why, .. }) => {
            let held = list(client, "?status=held")?;
            let overdue =
                held.debts.iter().filter(|it| it.hold_reason.as_deref() == Some("overdue"));
            (["charge", "charged"], overdue.map(|it| it.id.clone()).collect(), why)
        }
        Some(Decision::Charge { payments, why, .. }) => (["charge", "charged"], payments, why),
        Some(Decision::Deny(it)) => (["deny", "denied"], it.payments, it.why),
        Some(Decision::Pay(it)) => (["pay", "paid"], it.payments, it.why),
        Some(Decision::WriteOff(it)) => (["write-off", "written off"], it.payments, it.why),
    };
    let (path, mut open) = (format!("/v1/debts/{verb}"), PaymentDebts::default());
    for entries in payments.chunks(DECIDED_MAX) {
        let left: PaymentDebts =
            why.attach_to(client).post(&path, &json!({ "entries": entries }))?;
        open.debts.extend(left.debts);
    }
    let left: String = open.debts.iter().map(format_debt).collect();
    let mut shown: String = payments.iter().flat_map(|id| [done, " ", id.trim(), "\n"]).collect();
    if payments.is_empty() {
        shown += "no payment is overdue\n";
    } else {
        shown += "This includes the other parts and the refunds of each purchase.\n";
    }
    Ok(Report::answered(shown + &left, &open))
}

fn list(client: &Client, query: &str) -> Result<Response<PaymentDebts>, Failure> {
    Ok(client.get_all(&format!("/v1/debts{query}"), "debts")?)
}

/// Says how much is owed, and what happens next.
pub(super) fn format_status(debt: &PaymentDebt) -> String {
    let currency = parse_currency(&debt.currency).ok();
    let money = |minor| currency.map_or(format!("{minor} minor units"), |it| show(minor, it));
    let is_refused = debt.cause == "refused_sale";
    let state = match &debt.hold_reason {
        None if is_refused && debt.name.is_none() => "awaited from its bank".to_owned(),
        Some(reason) => format!("held for staff: {}", reason.replace('_', " ")),
        None if debt.status == "rejected" => "rejected as late".to_owned(),
        None => "collected as money arrives".to_owned(),
    };
    let (unpaid, whole) = (money(debt.owed_minor + debt.set_aside_minor), money(debt.amount_minor));
    let mut shown = match debt.paid_by {
        Some(_) => format!("{unpaid} of {whole} owed to the bank, {state}"),
        None if is_refused => format!("{unpaid} of {whole} refused, {state}"),
        None => format!("{unpaid} of {whole} unpaid, {state}"),
    };
    if debt.set_aside_minor > 0 {
        shown += &format!("\n  {} is set aside", money(debt.set_aside_minor));
    }
    match debt.paid_by.as_deref() {
        Some("cover") => shown + "\n  the payee was paid under its cover",
        Some(_) => shown + "\n  the payee was paid by staff, from the pool",
        None => shown,
    }
}

fn format_debt(debt: &PaymentDebt) -> String {
    let case = debt.case.as_ref().map(|id| format!("  case {id}\n")).unwrap_or_default();
    let refund = debt.refund_of.as_ref().map(|id| format!("  refunds {id}\n")).unwrap_or_default();
    let verb = if debt.cause == "refused_sale" { ", owed" } else { "" };
    let decisions = match debt.hold_reason {
        Some(_) => format!("  decide with `debts {}`\n", debt.actions.join("|")),
        None => String::new(),
    };
    format!(
        "{}\n  {}\n  signed {}{verb} by {}\n  to {}, waiting since {}\n{refund}{case}{decisions}",
        debt.id,
        format_status(debt),
        show_moment(debt.signed_at),
        debt.name.as_ref().unwrap_or(&debt.account),
        debt.payee_name.as_deref().or(debt.payee.as_deref()).unwrap_or("an unknown payee"),
        show_moment(debt.created_at),
    )
}
