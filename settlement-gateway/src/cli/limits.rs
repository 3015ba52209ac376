//! Offline limit command: `limit` sets and lists devices' automatically renewed spending limits.

use super::why::AuditReason;
use super::{accounts, grants};
use clap::Args;
use hundi_gateway_payments::dto::limits::{Limits, SetLimit};
use hundi_gateway_types::dto::grants::Device;
use hundi_ledger::money::Currency;
use hundi_node::client::{Client, ClientError, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::money::{parse_amount, parse_currency, show};

#[derive(Debug, Args)]
pub(crate) struct LimitArgs {
    /// Author ID of the device, as printed by `hundi id`. Omit it to list all limits.
    author: Option<String>,
    /// Offline limit in major units. Use 0 to remove it, or `score` to derive it from the
    /// customer's risk score.
    limit: Option<String>,
    /// Account that the device pays from. Required for a new device.
    #[arg(long, requires = "limit")]
    account: Option<String>,
    /// Sealing (encryption) key, as printed by `hundi id`. Required for a new device.
    #[arg(long, requires = "account")]
    sealing: Option<String>,
    /// Show the account's name to payers and payees, for shops and customers who opt in.
    /// Devices that have received it can keep it.
    #[arg(long, requires = "limit", num_args = 0..=1, default_missing_value = "true", value_name = "true|false")]
    show_name: Option<bool>,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn execute(client: &Client, args: &LimitArgs) -> Result<Report, Failure> {
    let Some(author) = &args.author else { return list(client) };
    let author = grants::parse_author(author)?;
    let Some(limit) = &args.limit else { return grants::show_author(client, author) };
    let sealing = args.sealing.as_deref().map(grants::parse_sealing).transpose()?;
    let currency = match &args.account {
        Some(account) => accounts::currency_of(client, account)?,
        None => {
            let device: Result<Device, _> = client.get(&format!("/v1/grants/{author}"));
            let device = device.map_err(|error| match error {
                ClientError::Refused { status: 404, .. } => Failure::refused(anyhow::anyhow!(
                    "{author} is not enrolled: also pass its --account and its --sealing key"
                )),
                error => error.into(),
            })?;
            parse_currency(&device.currency).map_err(Failure::lacks)?
        }
    };
    let limit_minor = parse_limit(limit, currency)?;
    let body = SetLimit {
        keep_wish: false,
        author: author.to_string(),
        limit_minor,
        by_score: limit_minor.is_none(),
        account: args.account.clone(),
        sealing_key: sealing.map(|sealing| sealing.to_string()),
        show_name: args.show_name,
    };
    grants::render(client, &args.why.attach_to(client).post("/v1/limits", &body)?)
}

/// Parses a limit into minor units. Returns `None` for `score`, meaning a score-based limit.
pub(super) fn parse_limit(typed: &str, currency: Currency) -> Result<Option<u64>, Failure> {
    if typed.trim().eq_ignore_ascii_case("score") {
        return Ok(None);
    }
    Ok(Some(parse_amount(typed, currency).map_err(Failure::usage)?.minor()))
}

fn list(client: &Client) -> Result<Report, Failure> {
    let limits: Response<Limits> = client.get("/v1/limits")?;
    let mut shown = String::new();
    for row in &limits.limits {
        let currency = parse_currency(&row.currency).map_err(Failure::lacks)?;
        let name = row.name.as_deref().unwrap_or("-");
        let frozen = if row.frozen { ", frozen" } else { "" };
        let limit = show(row.limit.limit_minor, currency);
        shown += &format!("{name}{frozen}\n  {}\n  limit {limit}", row.author);
        if row.limit.by_score {
            shown += " by the score";
        }
        if let Some(allowance) = &row.limit.guardian {
            shown += &format!(", {}", grants::format_allowance(allowance, currency));
        }
        if let Some(requested) = row.limit.asked_minor {
            shown += &format!(", asks for {}", show(requested, currency));
        }
        shown += "\n";
    }
    if shown.is_empty() {
        "no device has a limit yet: `limit AUTHOR 1000` sets one\n".clone_into(&mut shown);
    }
    Ok(Report::answered(shown, &limits))
}
