//! The `cover` command: shows what the bank guarantees, and sets whether other sales are refused.

use super::account::{ask, parse_bank_origin};
use super::wallet::daemon_time;
use clap::{Args, ValueEnum};
use hundi_api::Done;
use hundi_api::cover::{CoverRequest, CoverResponse, CoverStatus};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::duration::in_words;
use hundi_node::home::Home;
use hundi_node::money::{parse_currency, show_number};
use hundi_service::cover::ROUTE;
use serde_json::{Value, json};

#[derive(Debug, Args)]
pub(super) struct CoverArgs {
    /// Which offline sales to accept.
    #[arg(long, value_name = "SALES")]
    accept: Option<Accept>,
    /// Your bank's public URL, to renew the cover and claim now, without mail.
    #[arg(long, env = "HUNDI_BANK_URL", value_name = "URL")]
    bank: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Accept {
    /// Also those beyond the cover, at your own risk.
    All,
    /// Only guaranteed ones.
    Guaranteed,
}

pub(super) fn execute(home: &Home, args: &CoverArgs) -> Result<Report, Failure> {
    let client = Client::find_started(home)?;
    if let Some(accept) = args.accept {
        let _: Done = client
            .post("/v1/cover", &json!({ "guaranteed_only": accept == Accept::Guaranteed }))?;
    }
    if let Some(bank) = &args.bank {
        exchange(home, &client, &parse_bank_origin(bank)?)?;
    } else if client.get::<Value>("/v1/phone").is_ok_and(|it| it["online"] == true) {
        // The stored cover is shown if the bank does not answer.
        drop(client.post::<Value>(ROUTE, &Done {}));
    }
    let status: Response<CoverStatus> = client.get("/v1/cover")?;
    Ok(Report::answered(render(&status, daemon_time(&client)), &status))
}

/// Carries the daemon's requests to the bank, for as long as each response changes the next one.
fn exchange(home: &Home, client: &Client, origin: &str) -> Result<(), Failure> {
    let mut request: CoverRequest = client.get("/v1/cover/request")?;
    loop {
        let (response, _): (CoverResponse, _) =
            ask(home, origin, ROUTE, Some(request.about.clone()))?;
        if response.cover.is_some() {
            let _: Done = client.post("/v1/cover", &json!({ "response": response }))?;
        }
        let sent = std::mem::replace(&mut request, client.get("/v1/cover/request")?);
        if !request.due || request == sent {
            return Ok(());
        }
    }
}

fn render(status: &CoverStatus, now: u64) -> String {
    let currency = status.currency.as_deref().and_then(|it| parse_currency(it).ok());
    let rows = [
        ("cover", status.ceiling_minor),
        ("held by unsettled sales", status.pending_minor),
        ("used by claims", status.used_minor),
        ("left", status.left_minor),
        ("left for a new customer", status.next_sale_minor),
    ];
    let rows = currency.into_iter().flat_map(|currency| {
        rows.map(|(name, minor)| {
            format!("{name:<25}{:>16} {currency}\n", show_number(minor, currency))
        })
    });
    let left = |until: Option<u64>| in_words(until.unwrap_or(0).saturating_sub(now));
    let mut notes = vec![match currency {
        None => {
            "This device has no cover, so no offline sale is guaranteed: ask your bank.".to_owned()
        }
        Some(_) if status.ceiling_minor == 0 => {
            "Your bank has withdrawn the cover for new sales.".to_owned()
        }
        Some(_) if !status.active => {
            "New sales are not guaranteed: connect to your bank to renew the cover.".to_owned()
        }
        Some(_) => format!(
            "Sales are guaranteed for {} more, if this device reaches your bank within {}.",
            left(status.accept_until),
            left(status.present_by)
        ),
    }];
    if status.claims_due > 0 {
        notes.push(format!("Claims waiting for a connection or a courier: {}.", status.claims_due));
    }
    notes.push(match status.guaranteed_only {
        true if status.next_sale_minor == 0 => {
            "All offline sales are refused. Change that with `--accept all`.".to_owned()
        }
        true => "Other sales are refused. Change that with `--accept all`.".to_owned(),
        false => "Other sales are accepted at your own risk.".to_owned(),
    });
    String::from_iter(rows) + &paragraph("", &notes.join(" "))
}
