//! Shop cover command: `cover` lists, shows and sets the bank's guarantees for offline sales,
//! and the advances on them.

use super::grants::parse_author;
use super::why::AuditReason;
use clap::Args;
use clap::builder::BoolishValueParser;
use hundi_gateway_payments::dto::covers::{DeviceCover, DeviceCovers};
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::grants::Device;
use hundi_ledger::id::AuthorId;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::money::{parse_amount, parse_currency, show};
use serde_json::json;

#[derive(Debug, Args)]
pub(crate) struct CoverArgs {
    /// Author ID of the shop's device. Omit it to list all covers, with the bank's worst case.
    author: Option<String>,
    /// Ceiling in major units. Use 0 to withdraw the cover, or `default` for `merchant_cover`.
    ceiling: Option<String>,
    /// The part of the ceiling that one payer may use [default: a quarter].
    #[arg(long, requires = "ceiling", value_name = "AMOUNT")]
    per_payer: Option<String>,
    /// Offer this advance on the device's guaranteed sales, at most the ceiling. Use 0 to withdraw it.
    #[arg(long, requires = "author", value_name = "AMOUNT")]
    advance: Option<String>,
    /// Mark the account as a village agent, whose offline payments count as cash, or remove the mark.
    #[arg(long, requires = "author", value_name = "yes|no", value_parser = BoolishValueParser::new(), hide_possible_values = true)]
    agent: Option<bool>,
    /// Write off the device's overdue advance, at the guarantee pool's cost.
    #[arg(long, requires = "author", conflicts_with_all = ["ceiling", "advance", "agent"])]
    write_off: bool,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn execute(client: &Client, args: &CoverArgs) -> Result<Report, Failure> {
    let Some(author) = &args.author else { return list(client) };
    let author = parse_author(author)?;
    let path = format!("/v1/covers/{author}");
    let cover: Response<DeviceCover> = if args.write_off {
        args.why.attach_to(client).post(&format!("{path}/write-off"), &json!({}))?
    } else if args.ceiling.is_some() || args.advance.is_some() || args.agent.is_some() {
        set(client, author, args)?
    } else {
        client.get(&path)?
    };
    Ok(Report::answered(format_cover(&cover), &cover))
}

fn set(
    client: &Client,
    author: AuthorId,
    args: &CoverArgs,
) -> Result<Response<DeviceCover>, Failure> {
    let device: Device = client.get(&format!("/v1/grants/{author}"))?;
    let currency = parse_currency(&device.currency).map_err(Failure::lacks)?;
    let minor = |typed: Option<&String>| {
        typed
            .map(|it| parse_amount(it, currency).map(|it| it.minor()))
            .transpose()
            .map_err(Failure::usage)
    };
    let ceiling = args.ceiling.as_ref().filter(|it| !it.trim().eq_ignore_ascii_case("default"));
    let (ceiling, per_payer) = (minor(ceiling)?, minor(args.per_payer.as_ref())?);
    if per_payer > ceiling {
        return Err(Failure::usage(anyhow::anyhow!(
            "--per-payer needs a ceiling that is at least as high"
        )));
    }
    let advance = minor(args.advance.as_ref())?;
    if args.ceiling.is_some() && ceiling.is_none() && (advance.is_some() || args.agent.is_some()) {
        return Err(Failure::usage(anyhow::anyhow!(
            "`default` cannot be combined with --advance or --agent: run two commands"
        )));
    }
    let body = json!({
        "author": author.to_string(), "ceiling_minor": ceiling, "per_payer_minor": per_payer,
        "advance_minor": advance, "agent": args.agent,
    });
    Ok(args.why.attach_to(client).post("/v1/covers", &body)?)
}

fn list(client: &Client) -> Result<Report, Failure> {
    let all: Response<DeviceCovers> = client.get_all("/v1/covers", "covers")?;
    let mut shown = String::from_iter(all.covers.iter().map(format_cover));
    if all.covers.is_empty() {
        shown += "no device has cover\n";
    }
    for (code, totals) in &all.totals {
        let [worst, pool] =
            [totals.worst_case_minor, totals.pool_minor].map(|it| money(it.unsigned_abs(), code));
        shown += &format!("worst case {worst}, guarantee pool {pool}\n");
        if totals.advance_exposure_minor > 0 {
            let [most, lent, spent] = [
                totals.advance_exposure_minor,
                totals.advance_lent_minor,
                totals.advance_spent_minor,
            ]
            .map(|it| money(it, code));
            shown += &format!("advances are {most} of it: {lent} lent, {spent} spent\n");
        }
        if totals.default_minor > 0 {
            shown += &format!(
                "verified merchants get {} by default\n",
                money(totals.default_minor, code)
            );
        }
        if totals.default_advance_minor > 0 {
            let advance = money(totals.default_advance_minor, code);
            shown +=
                &format!("verified merchants with cover are offered an advance of {advance}\n");
        }
    }
    Ok(Report::answered(shown, &all))
}

pub(super) fn money(minor: u64, code: &str) -> String {
    parse_currency(code).map_or(format!("{minor} minor units"), |it| show(minor, it))
}

fn format_cover(cover: &DeviceCover) -> String {
    let sum = |minor| money(minor, &cover.currency);
    let origin = |is_custom| if is_custom { "set by staff" } else { "the default" };
    let source = origin(cover.is_custom);
    let mut lines = Vec::from_iter(cover.name.clone());
    lines.extend(cover.is_agent.then(|| "a village agent".to_owned()));
    if cover.ceiling_minor == 0 {
        lines.push(format!("no cover for new sales ({source})"));
    } else if cover.status == "stopped" {
        lines.push(format!(
            "the device is stopped: the pool backs its earlier sales until {}",
            show_moment(cover.present_by)
        ));
    } else {
        lines.push(format!(
            "ceiling {}, {} per payer ({source})",
            sum(cover.ceiling_minor),
            sum(cover.per_payer_minor)
        ));
        lines.push(format!(
            "sales until {}, claims until {}",
            show_moment(cover.accept_until),
            show_moment(cover.present_by)
        ));
    }
    lines.push(format!(
        "claims have used {}, and can use {} more",
        sum(cover.used_minor),
        sum(cover.exposure_minor)
    ));
    if cover.exposure_minor > cover.ceiling_minor.saturating_sub(cover.used_minor) {
        lines.push("an earlier, higher ceiling holds until its claim deadline".to_owned());
    }
    if let Some(advance) = &cover.advance {
        let [offered, agreed, lent, spent] =
            [advance.offered_minor, advance.agreed_minor, advance.lent_minor, advance.spent_minor]
                .map(sum);
        lines.push(match advance.offered_minor {
            0 => "no advance is offered".to_owned(),
            _ => format!("advance {offered} ({}), agreed to {agreed}", origin(advance.is_custom)),
        });
        let overdue = if advance.is_overdue { ", and overdue" } else { "" };
        lines.push(format!("{lent} is lent, of which {spent} is spent{overdue}"));
    }
    format!("{}\n  {}\n", cover.id, lines.join("\n  "))
}
