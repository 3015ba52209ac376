//! Phone enrolment commands: `invite`, `invitations` and `confirm`. A phone scans an invitation's
//! QR code, then staff confirm its six-digit code.

use super::why::AuditReason;
use super::{accounts, clock, limits, with_retry_advice};
use anyhow::{Context, anyhow};
use clap::Args;
use hundi_gateway_payments::dto::covers::LimitBlock;
use hundi_gateway_types::dto::accounts::{Account, Accounts};
use hundi_gateway_types::dto::invitations::{
    Confirm, Invitation, InvitationLink, InvitationStatus, Invitations, Invite, WithdrawInvitation,
};
use hundi_ledger::money::Currency;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::home::replace_private;
use hundi_node::money::{parse_amount, parse_currency, show};
use hundi_node::printable::{escape, fill, in_all_languages};
use hundi_node::qr;
use std::fs::File;
use std::path::PathBuf;

const INVITATION_TEMPLATE: &str = include_str!("paper.html");

/// Arguments of `invite`.
#[derive(Debug, Args)]
pub(crate) struct InviteArgs {
    /// Name of the new customer.
    #[arg(required_unless_present = "account")]
    name: Option<String>,
    /// Add a phone to this existing account instead, for example to replace a lost one.
    #[arg(long, conflicts_with_all = ["name", "currency"])]
    account: Option<String>,
    /// Offline limit in major units. Use 0 to receive payments only, or `score` to derive the limit
    /// from the customer's risk score.
    #[arg(long, default_value = "0", allow_negative_numbers = true)]
    limit: String,
    /// Opening deposit in major units, credited when the phone is confirmed.
    #[arg(long, default_value = "0", allow_negative_numbers = true)]
    fund: String,
    /// The new account's currency [default: that of the first account in `account list`, or INR].
    #[arg(long)]
    currency: Option<String>,
    /// Hide the customer's name from payers and payees.
    #[arg(long)]
    hide_name: bool,
    /// Write a printable invitation to this new HTML file.
    #[arg(long, value_name = "FILE")]
    paper: Option<PathBuf>,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn invite(client: &Client, args: &InviteArgs) -> Result<Report, Failure> {
    let currency = match (&args.account, &args.currency) {
        (Some(account), _) => accounts::currency_of(client, account)?,
        (None, Some(code)) => parse_currency(code).map_err(Failure::usage)?,
        (None, None) => {
            let accounts: Accounts = client.get("/v1/accounts?limit=1")?;
            let first = accounts.accounts.first();
            let code = first.map_or("INR", |account| &account.currency);
            parse_currency(code).map_err(Failure::lacks)?
        }
    };
    let minor = |typed: &str| parse_amount(typed, currency).map_err(Failure::usage);
    let limit_minor = limits::parse_limit(&args.limit, currency)?;
    let body = Invite {
        name: args.name.clone(),
        account: args.account.clone(),
        currency: args.currency.as_ref().map(|_| currency.code()),
        limit_minor,
        by_score: limit_minor.is_none(),
        fund_minor: minor(&args.fund)?.minor(),
        show_name: !args.hide_name,
    };
    // Create the output file before the invitation. Its link is returned only once, so it would be
    // lost if the path proved unwritable afterwards.
    if let Some(file) = &args.paper {
        File::create_new(file)
            .with_context(|| format!("{}: name a new file for each invitation", file.display()))
            .map_err(Failure::usage)?;
    }
    let invited: Response<InvitationLink> =
        args.why.attach_to(client).post("/v1/invitations", &body).inspect_err(|_| {
            // Remove the empty file created above.
            args.paper.iter().for_each(|file| drop(std::fs::remove_file(file)));
        })?;
    let InvitationLink { invitation, bank, url } = &*invited;
    let until = clock::local_time(client)(invitation.expires_at);
    let no_code = |error| Failure::lacks(anyhow!("cannot make a code for {url}: {error}"));
    let mut shown = format!("{}\n", qr::for_reader(url, client.dir()).map_err(no_code)?);
    shown += &format!(
        "For {}, valid until {until}:\n{url}\n\n\
         1. The customer scans the code with their phone's camera and taps Join.\n\
         2. The phone shows six digits. Ask the customer for them and run:\n   \
            hundi-gateway confirm 123456\n\
         The phone then gets its name, money and limit. Until then it can only receive.\n",
        invitation.name,
    );
    if let Some(file) = &args.paper {
        let page = [
            ("{name}", escape(&invitation.name)),
            ("{bank}", escape(bank.as_deref().unwrap_or("-"))),
            ("{steps}", in_all_languages("ol", "li", &["paper-1", "paper-2", "paper-3"])),
            (
                "{until}",
                format!("{}<br>{until}", in_all_languages("span", "span", &["paper-days"])),
            ),
            ("{keep}", in_all_languages("div", "p", &["paper-keep"])),
            ("{url}", escape(url)),
            ("{code}", qr::for_paper(url).map_err(no_code)?),
        ];
        replace_private(file, fill(INVITATION_TEMPLATE, &page).as_bytes())
            .map_err(Failure::lacks)?;
        shown += &format!("{}: print it, and hand it over\n", file.display());
    }
    Ok(Report::answered(shown, &invited))
}

fn format_limit(of: &Invitation, currency: Currency) -> String {
    if of.by_score { "by the score".to_owned() } else { show(of.limit_minor, currency) }
}

pub(super) fn list(client: &Client, withdraw: Option<&str>) -> Result<Report, Failure> {
    let answer: Response<Invitations> = match withdraw {
        Some(name) => client.post(
            "/v1/invitations/withdraw",
            &WithdrawInvitation { name: name.to_owned(), id: None },
        )?,
        None => client.get("/v1/invitations")?,
    };
    let moment = clock::local_time(client);
    let is_waiting = |row: &Invitation| row.joined.is_some() && row.confirmed.is_none();
    // Phones that await confirmation come last, where a long list leaves them on the screen.
    let mut rows = Vec::from_iter(&answer.invitations);
    rows.sort_by_cached_key(|row| (is_waiting(row), row.name.to_lowercase()));
    let mut shown = String::new();
    for row in rows {
        let (state, at) = match (row.joined, row.confirmed) {
            (Some(at), _) if row.frozen => ("frozen, joined", at),
            (_, Some(at)) => ("confirmed", at),
            (Some(at), None) => ("joined", at),
            _ if row.status == InvitationStatus::Expired => ("expired", row.expires_at),
            _ => ("unused until", row.expires_at),
        };
        let id = row.id.get(..8).unwrap_or_default();
        shown += &paragraph(&format!("{id}  {state:<14} {}  ", moment(at)), &row.name);
        if is_waiting(row) {
            let currency = parse_currency(&row.currency).map_err(Failure::lacks)?;
            let (limit, fund) = (format_limit(row, currency), show(row.fund_minor, currency));
            if !row.frozen {
                shown += "  `confirm` its six digits\n";
            }
            shown += &format!("  limit {limit}, opening deposit {fund}\n");
            shown.extend(row.account.iter().map(|it| format!("  account {it}\n")));
            shown.extend(row.author.iter().map(|it| format!("  {it}\n")));
        }
    }
    if shown.is_empty() {
        "no invitations: create one with `invite \"Tea stall\" --limit 500`\n"
            .clone_into(&mut shown);
    }
    Ok(Report::answered(shown, &answer))
}

pub(super) fn confirm(
    client: &Client,
    digits: &[String],
    name: Option<String>,
) -> Result<Report, Failure> {
    let body = Confirm { digits: digits.concat(), name };
    let confirmed = client.post("/v1/invitations/confirm", &body);
    let invitation: Response<Invitation> = confirmed.map_err(|error| {
        with_retry_advice(error.into(), "repeat the command, which never deposits twice")
    })?;
    let currency = parse_currency(&invitation.currency).map_err(Failure::lacks)?;
    let account = invitation.account.as_deref().unwrap_or("-");
    // Base the empty-account warning on the balance, not the opening deposit: an invitation for an
    // extra phone has no deposit, but its account may already be funded.
    let balances: Account = client.get(&format!("/v1/accounts/{account}"))?;
    let is_empty = balances.balance_minor + balances.reserved_minor == 0;
    let block: LimitBlock = client.get(&format!("/v1/accounts/{account}/limit-block"))?;
    let blocked = block.case.map(|case| {
        format!("This customer has spent money twice. The limit starts after `case unblock` of\n{case}\n")
    });
    let shown = format!(
        "{} has joined: limit {}, opening deposit {}\naccount {account}\n{}",
        invitation.name,
        format_limit(&invitation, currency),
        show(invitation.fund_minor, currency),
        if is_empty && (invitation.by_score || invitation.limit_minor > 0) {
            "The account is empty. Once it is funded, the limit applies and payers see the name.\n"
        } else {
            ""
        },
    );
    Ok(Report::answered(shown + &blocked.unwrap_or_default(), &invitation))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invitation_template_contains_all_placeholders() {
        for mark in ["{name}", "{bank}", "{until}", "{url}", "{code}"] {
            assert!(INVITATION_TEMPLATE.contains(mark), "{mark}");
        }
    }
}
