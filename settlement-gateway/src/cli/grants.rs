//! Commands that issue and show a device's offline spending allowances (`grant`), or block it from
//! paying (`freeze`). A device ID is called an author.

use super::why::AuditReason;
use super::{accounts, with_retry_advice};
use clap::{Args, Subcommand};
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::grants::{
    Device, DeviceLimit, Freeze, FreezeReason, FrozenDevice, IssueGrant, IssuedGrant,
};
use hundi_gateway_types::dto::guardians::Allowance;
use hundi_ledger::id::{AuthorId, SealingKey};
use hundi_ledger::money::Currency;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::money::{decimals, parse_amount, parse_currency, show};
use hundi_node::pasted;
use std::num::NonZeroU8;
use std::time::Duration;

#[derive(Debug, Subcommand)]
pub(crate) enum GrantCommand {
    /// Authorise a device to spend offline from an account.
    ///
    /// Enrols the device if it is new. The grant is not renewed; use `limit` for automatic renewal.
    Issue(Box<IssueArgs>),
    /// Show a device's grants.
    Show {
        /// Author ID of the device, as printed by `hundi id`.
        author: String,
    },
}

/// Arguments of `grant issue`.
#[derive(Debug, Args)]
pub(crate) struct IssueArgs {
    /// The account's ID or 12-digit number.
    account: String,
    /// Author ID of the device, as printed by `hundi id`.
    #[arg(long)]
    author: String,
    /// Sealing (encryption) key, as printed by `hundi id`. Required for a new device.
    #[arg(long)]
    sealing: Option<String>,
    /// Total that the device may spend, in major units. 0 enrols it to receive payments only.
    #[arg(long)]
    limit: String,
    /// Maximum amount per payment, in major units [default: the limit].
    #[arg(long)]
    cap: Option<String>,
    /// Amount beyond the limit, in major units, that the bank covers for payees if the device
    /// double-spends.
    #[arg(long)]
    guarantee: Option<String>,
    /// Back the limit with bank credit instead of the account's balance.
    #[arg(long)]
    credit: bool,
    /// Period during which payees accept payments under the grant.
    #[arg(long, default_value = "24h", value_parser = humantime::parse_duration)]
    expires: Duration,
    /// Period after expiry during which the bank still settles submitted payments.
    #[arg(long, default_value = "7d", value_parser = humantime::parse_duration)]
    claim: Duration,
    /// Maximum number of payments awaiting settlement. A single payment may be at most the limit,
    /// less 10% of the limit for each unsettled payment, down to 30% of the limit.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u8).range(1..))]
    unsettled: u8,
    /// Issue an allowance that anyone with a copy of the device's private key can spend. If their
    /// payments conflict, only the first to reach the bank is paid.
    #[arg(long)]
    bearer: bool,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn execute(client: &Client, command: GrantCommand) -> Result<Report, Failure> {
    match command {
        GrantCommand::Issue(args) => issue(client, &args),
        GrantCommand::Show { author } => show_author(client, parse_author(&author)?),
    }
}

fn issue(client: &Client, args: &IssueArgs) -> Result<Report, Failure> {
    let author = parse_author(&args.author)?;
    let sealing = args.sealing.as_deref().map(parse_sealing).transpose()?;
    let currency = accounts::currency_of(client, &args.account)?;
    let amount = |text: &str| parse_amount(text, currency).map_err(Failure::usage);
    let body = IssueGrant {
        account: args.account.clone(),
        author: author.to_string(),
        sealing_key: sealing.map(|sealing| sealing.to_string()),
        limit_minor: amount(&args.limit)?.minor(),
        cap_minor: args.cap.as_deref().map(amount).transpose()?.map(|cap| cap.minor()),
        guarantee_minor: args.guarantee.as_deref().map(amount).transpose()?.map(|sum| sum.minor()),
        credit: args.credit,
        expires_s: Some(seconds(args.expires)?),
        claim_s: Some(seconds(args.claim)?),
        unsettled_max: NonZeroU8::new(args.unsettled),
        bearer: args.bearer,
    };
    let issued = args.why.attach_to(client).post("/v1/grants", &body);
    let issued: Response<IssuedGrant> = issued.map_err(|error| {
        let advice = format!("check `grant show {author}` before you issue it again");
        with_retry_advice(error.into(), &advice)
    })?;
    let shown = format!("{} grant {}\n", issued.author, issued.serial.unwrap_or(0));
    Ok(Report::answered(shown, &issued))
}

fn seconds(duration: Duration) -> Result<u32, Failure> {
    u32::try_from(duration.as_secs()).map_err(|_| {
        Failure::usage(anyhow::anyhow!("{duration:?} is longer than a grant can last"))
    })
}

pub(super) fn show_author(client: &Client, author: AuthorId) -> Result<Report, Failure> {
    render(client, &client.get(&format!("/v1/grants/{author}"))?)
}

/// The number of ended grants that are shown before the first open one.
const ENDED_SHOWN: usize = 10;

/// Formats a device's status, its offline limit and the spending allowances (grants) issued to it.
pub(super) fn render(client: &Client, device: &Response<Device>) -> Result<Report, Failure> {
    let currency = parse_currency(&device.currency).map_err(Failure::lacks)?;
    let mut shown = format!(
        "author  {}\naccount {}\nfrozen  {}\nproven  {}\n",
        device.id,
        device.account,
        device.frozen.as_deref().unwrap_or("no"),
        if device.proven { "yes: it double-spent" } else { "no" },
    );
    if let Some(until) = device.crowded_until {
        shown += &format!(
            "throttled until {}: too many payments, so no new grant is issued before then\n",
            show_moment(until)
        );
    }
    let now = super::clock::now(client)?;
    // Skip serial number 0: that grant only enrols the device and is not a spending allowance.
    let grants = || device.grants.iter().filter(|grant| grant.serial > 0);
    let open = || grants().filter(|grant| !grant.closed && !grant.ended && now <= grant.expiry);
    if let Some(DeviceLimit { limit, ended }) = &device.standing {
        let in_force = limit.in_force_minor;
        let by = if limit.by_score { ", by the score" } else { "" };
        shown += &format!("limit   {} at any time{by}\n", show(in_force, currency));
        if let Some(allowance) = limit.guardian.as_ref().filter(|_| device.frozen.is_none()) {
            let set = show(limit.limit_minor, currency);
            shown +=
                &format!("        {}, and {set} was set\n", format_allowance(allowance, currency));
        }
        let outstanding: u64 = open().map(|grant| grant.limit_minor - grant.settled_minor).sum();
        let until = open().map(|grant| grant.expiry).max().unwrap_or(now);
        shown += &match () {
            () if device.frozen.is_some() => {
                "        the device is frozen: payees reject its payments\n".to_owned()
            }
            () if *ended => {
                "        cancelled by the customer: `limit AUTHOR 1000` sets it again\n".to_owned()
            }
            () if outstanding > in_force => format!(
                "        existing grants stay valid: it can still spend {} until {}. \
                 `freeze` stops it immediately\n",
                show(outstanding, currency),
                show_moment(until),
            ),
            () if open().next().is_none() && in_force > 0 => {
                "        it cannot pay now: the balance is too low or fully reserved,\n        \
                 or it is paused, or new limits are switched off\n"
                    .to_owned()
            }
            () => String::new(),
        };
        if let Some(requested) = limit.asked_minor {
            shown += &format!("asks for {}: answer with `limit`\n", show(requested, currency));
        }
    }
    let hidden = grants().take_while(|it| it.ended).count().saturating_sub(ENDED_SHOWN);
    if hidden > 0 {
        shown += "earlier grants have ended: `grant show --json` lists them all\n";
    }
    for grant in grants().skip(hidden) {
        let until = match () {
            () if grant.ended => "ended".to_owned(),
            () if grant.closed => "closed: the device makes no more payments under it".to_owned(),
            () if now <= grant.expiry => {
                format!("payees accept until {}", show_moment(grant.expiry))
            }
            () => format!(
                "the bank honours earlier payments until {}",
                show_moment(grant.claim_until)
            ),
        };
        shown += &format!(
            "grant {}: limit {}, settled {}, reserved {}\n  {until}\n",
            grant.serial,
            show(grant.limit_minor, currency),
            show(grant.settled_minor, currency),
            show(grant.reserved_minor, currency),
        );
    }
    Ok(Report::answered(shown, device))
}

/// Describes the spending limits set by a customer's guardian.
pub(super) fn format_allowance(allowance: &Allowance, currency: Currency) -> String {
    let Allowance { payment_max, day_max, is_stopped } = *allowance;
    if is_stopped {
        return "the guardian has stopped payments".to_owned();
    }
    let sum = |major: u32| show(u64::from(major) * 10_u64.pow(decimals(currency)), currency);
    let once = payment_max.map(|most| format!("{} per payment", sum(most)));
    let day = day_max.map(|most| format!("{} a day", sum(most)));
    let bounds: Vec<String> = once.into_iter().chain(day).collect();
    format!("the guardian allows {}", bounds.join(" and "))
}

pub(super) fn freeze(
    client: &Client,
    author: &str,
    reason: FreezeReason,
) -> Result<Report, Failure> {
    let author = parse_author(author)?;
    let frozen: Response<FrozenDevice> =
        client.post("/v1/freezes", &Freeze { author: author.to_string(), reason })?;
    let shown = format!("{author} is frozen: payees reject it once they receive the freeze\n");
    Ok(Report::answered(shown, &frozen))
}

/// Parses a device ID (author), tolerating copy-and-paste artefacts.
pub(super) fn parse_author(text: &str) -> Result<AuthorId, Failure> {
    pasted::parse(text).map_err(|_| {
        Failure::usage(anyhow::anyhow!(
            "{text:?} is not an author: give BANK-KEY with 64 hexadecimal digits, as `hundi id` \
             prints it"
        ))
    })
}

pub(super) fn parse_sealing(text: &str) -> Result<SealingKey, Failure> {
    pasted::parse(text).map_err(|_| {
        Failure::usage(anyhow::anyhow!(
            "{text:?} is not a sealing key: give the 64 hexadecimal digits that `hundi id` prints"
        ))
    })
}
