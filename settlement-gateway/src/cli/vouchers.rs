//! Voucher commands: issue, print, list, cancel and redeem paper vouchers. A sheet is a batch of
//! vouchers issued together.

use super::account_arg;
use super::why::AuditReason;
use super::{accounts, with_retry_advice};
use anyhow::{Context, anyhow};
use clap::Subcommand;
use data_encoding::BASE64;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_gateway_types::dto::staff::CurrentStaff;
use hundi_gateway_types::dto::vouchers::{
    IssueSheet, PrintSheet, RedeemVoucher, RedeemedVoucher, RedemptionAttempt, Sheet, Sheets, State,
};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::home::replace_private;
use hundi_node::money::{parse_amount, parse_currency, plain_digit, show};
use serde_json::json;
use std::fs::File;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum VoucherCommand {
    /// Issue a batch (sheet) of vouchers from an account.
    ///
    /// Vouchers are bearer instruments: any holder can redeem them.
    Issue {
        /// Account that funds the vouchers and is refunded for unredeemed ones.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// Number of vouchers.
        #[arg(long, default_value_t = 1, value_name = "N")]
        count: u16,
        /// Value of each voucher, in major units.
        #[arg(long, value_name = "AMOUNT", allow_negative_numbers = true)]
        each: String,
        /// Last day for redemption, such as 2026-12-31 [default: in 30 days].
        #[arg(long, value_name = "DAY")]
        last_day: Option<String>,
        #[command(flatten)]
        paper: PrintArgs,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Print a batch (sheet) of vouchers.
    ///
    /// Reprinting is allowed for 15 minutes after the first print.
    Print {
        /// Eight-digit sheet number.
        #[arg(value_parser = parse_sheet)]
        sheet: u32,
        #[command(flatten)]
        paper: PrintArgs,
    },
    /// List voucher sheets that still hold funds.
    List {
        /// List this account's voucher batches (sheets), including those with no funds left.
        #[arg(value_parser = account_arg::parse)]
        account: Option<String>,
    },
    /// Show who redeemed each voucher on a sheet.
    Show {
        /// Number of the voucher batch (sheet) or of one of its vouchers.
        #[arg(value_parser = parse_sheet)]
        sheet: u32,
    },
    /// Cancel a sheet.
    ///
    /// Shops that accept its vouchers offline are still paid. The rest is refunded a week after
    /// the last day.
    Cancel {
        /// Eight-digit number of the voucher batch (sheet).
        #[arg(value_parser = parse_whole_sheet)]
        sheet: u32,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Stop a stolen or unused sheet and refund it at once.
    ///
    /// Shops that accepted its vouchers offline are not paid.
    Stop {
        /// Eight-digit sheet number.
        #[arg(value_parser = parse_whole_sheet)]
        sheet: u32,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Redeem a voucher into an account.
    Take {
        /// Account to credit.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// The voucher's short code, or the text of its QR code.
        #[arg(required = true)]
        code: Vec<String>,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct PrintArgs {
    /// Write the vouchers to this new PDF file [default: list their codes].
    #[arg(long, value_name = "FILE")]
    print: Option<PathBuf>,
    /// Language of the PDF.
    #[arg(long, default_value = "en", value_parser = ["en", "hi"])]
    language: String,
}

fn parse_sheet(text: &str) -> Result<u32, &'static str> {
    let digits: String =
        text.chars().map(plain_digit).filter(char::is_ascii_digit).take(8).collect();
    digits.parse().ok().filter(|_| digits.len() == 8).ok_or("a sheet's number has eight digits")
}

/// Parses the number of a voucher batch (sheet). Rejects a single voucher's number, so that a user
/// who means to cancel one voucher does not cancel its whole batch.
fn parse_whole_sheet(text: &str) -> Result<u32, &'static str> {
    if text.chars().map(plain_digit).filter(char::is_ascii_digit).count() > 8 {
        return Err(
            "only a whole sheet can be stopped: give its eight-digit number to cancel all its vouchers",
        );
    }
    parse_sheet(text)
}

pub(super) fn execute(client: &Client, command: VoucherCommand) -> Result<Report, Failure> {
    let zone = Zone::named(&client.get::<CurrentStaff>("/v1/me")?.time_zone).unwrap_or_default();
    let one = |sheet: Sheet| Ok(Report::answered(render(&sheet, &zone)?, &sheet));
    match command {
        VoucherCommand::Issue { account, count, each, last_day, paper, why } => {
            let each_minor = parse_amount(&each, accounts::currency_of(client, &account)?)
                .map_err(Failure::usage)?
                .minor();
            let body = IssueSheet { account, count, each_minor, last_day, reference: None };
            one(print(client, &paper, || {
                let issued = why.attach_to(client).post::<Sheet>("/v1/vouchers", &body);
                issued
                    .map(|it| it.sheet)
                    .map_err(|error| with_retry_advice(error.into(), "check `voucher list`"))
            })?)
        }
        VoucherCommand::Print { sheet, paper } => one(print(client, &paper, || Ok(sheet))?),
        VoucherCommand::List { account } => {
            let query = account.map(|it| format!("?account={it}")).unwrap_or_default();
            let answer: Response<Sheets> = client.get(&format!("/v1/vouchers{query}"))?;
            let shown = answer
                .sheets
                .iter()
                .map(|it| render(it, &zone))
                .collect::<Result<Vec<_>, _>>()?
                .join("\n");
            Ok(Report::answered(if shown.is_empty() { "no sheets\n" } else { &shown }, &answer))
        }
        VoucherCommand::Show { sheet } => one(client.get(&format!("/v1/vouchers/{sheet}"))?),
        VoucherCommand::Cancel { sheet, why } => {
            one(why.attach_to(client).post(&format!("/v1/vouchers/{sheet}/cancel"), &json!({}))?)
        }
        VoucherCommand::Stop { sheet, why } => {
            one(why.attach_to(client).post(&format!("/v1/vouchers/{sheet}/stop"), &json!({}))?)
        }
        VoucherCommand::Take { account, code } => {
            let redemption: Response<RedeemedVoucher> = client.post(
                "/v1/vouchers/take",
                &RedeemVoucher { code: code.join(" "), account: Some(account) },
            )?;
            let sum = show(
                redemption.amount_minor,
                parse_currency(&redemption.currency).map_err(Failure::lacks)?,
            );
            Ok(Report::answered(
                format!("voucher {}: {sum} credited to the account\n", redemption.number),
                &redemption,
            ))
        }
    }
}

/// Fetches a voucher batch's codes, or writes them to a PDF and omits them from the result. The
/// `sheet` callback may issue the batch and debit the account, so the output file is created first:
/// an unwritable path then fails before money moves.
fn print(
    client: &Client,
    paper: &PrintArgs,
    sheet: impl FnOnce() -> Result<u32, Failure>,
) -> Result<Sheet, Failure> {
    let new = |file: &Path| {
        File::create_new(file)
            .with_context(|| format!("{}: name a new file in an existing folder", file.display()))
    };
    paper.print.as_deref().map(new).transpose().map_err(Failure::usage)?;
    let printed = sheet().and_then(|number| {
        let write = || -> Result<Sheet, Failure> {
            let body = PrintSheet { pdf: paper.print.as_ref().map(|_| paper.language.clone()) };
            let sheet: Sheet =
                client.patient().post(&format!("/v1/vouchers/{number}/print"), &body)?;
            let Some((file, pdf)) = paper.print.as_ref().zip(sheet.pdf.as_ref()) else {
                return Ok(sheet);
            };
            replace_private(file, &BASE64.decode(pdf.as_bytes()).map_err(Failure::lacks)?)
                .map_err(Failure::lacks)?;
            hundi_node::command_line::tell(format_args!(
                "{}: print it, then delete it. Anyone with this file can redeem the vouchers.",
                file.display()
            ));
            Ok(Sheet { vouchers: Vec::new(), pdf: None, ..sheet })
        };
        write().map_err(|it| Failure {
            error: anyhow!(
                "sheet {number} was not printed: {:#}. See `voucher print` and `voucher stop`",
                it.error
            ),
            ..it
        })
    });
    // On failure, remove the empty file created above.
    printed.inspect_err(|_| paper.print.iter().for_each(|file| drop(std::fs::remove_file(file))))
}

fn render(sheet: &Sheet, zone: &Zone) -> Result<String, Failure> {
    let currency = parse_currency(&sheet.currency).map_err(Failure::lacks)?;
    let (until, back) = (zone.moment(sheet.until - 1), show(sheet.returned_minor, currency));
    let state = match sheet.state {
        State::Open => format!("valid until {until}"),
        State::Redeemed => "nothing is left".to_owned(),
        State::Ended if sheet.returned_minor == 0 => {
            format!("expired {until}; the rest is refunded a week later")
        }
        State::Ended => format!("expired {until}; {back} refunded"),
        State::Stopped if sheet.returned_minor == 0 => format!(
            "cancelled; shops that accept its vouchers offline are still paid\n  the rest is refunded a week after {until}\n  if it was stolen, use `voucher stop`"
        ),
        State::Stopped => format!("stopped; {back} refunded"),
    };
    let what =
        format!("{} of {} from {}", sheet.count, show(sheet.each_minor, currency), sheet.name);
    let mut shown = paragraph(&format!("sheet {}: ", sheet.sheet), &what)
        + &format!("  {} redeemed, {state}\n", sheet.redeemed);
    let by = |it: &RedemptionAttempt| format!("{}, {}", it.name, zone.moment(it.at));
    for voucher in &sheet.vouchers {
        let label = format!("  {:14}", voucher.number);
        shown += &match (&voucher.short_code, &voucher.redeemed) {
            (Some(short), _) => format!("{label}{short}\n"),
            (None, redeemed) => {
                paragraph(&label, &redeemed.as_ref().map_or("not redeemed".to_owned(), by))
            }
        };
        let unpaid = if voucher.redeemed.is_some() { "duplicate" } else { "claimed" };
        shown.extend(
            voucher
                .again
                .iter()
                .map(|it| paragraph(&" ".repeat(16), &format!("{unpaid}, not paid: {}", by(it)))),
        );
    }
    Ok(shown)
}
