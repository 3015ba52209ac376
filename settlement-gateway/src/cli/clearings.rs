//! Interbank clearing commands: `clearing give` exports a file and `clearing take` imports one.
//! Each clearing in a file is a signed batch of payments that one bank owes another.
//! The commands for members are in [`interbank`].

use super::books::show_signed;
use super::interbank::{self, MemberCommand};
use super::why::AuditReason;
use anyhow::{Context, anyhow};
use clap::Subcommand;
use hundi_api::Done;
use hundi_gateway_payments::dto::clearings::{Clearing, Clearings};
use hundi_ledger::record::clearing::CLEARING_TAG;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::container::{self, Ending};
use hundi_node::money::parse_currency;
use serde_json::json;
use std::path::{Path, PathBuf};

/// Clearing batches sent per import request. The number is small because each batch costs the
/// gateway up to 200 payment lookups in the journal.
const IMPORT_BATCH_SIZE: usize = 20;

#[derive(Debug, Subcommand)]
pub(crate) enum ClearingCommand {
    #[command(flatten)]
    Member(MemberCommand),
    /// Export a clearing file for another bank.
    ///
    /// It lists your customers' payments to that bank's customers that the two banks have not yet
    /// settled.
    Give {
        /// The other bank's number.
        #[arg(long, value_name = "N")]
        bank: u16,
        /// Re-export all payment batches from this batch number on, including settled ones, to
        /// replace a lost file.
        #[arg(long, value_name = "NUMBER")]
        from: Option<u32>,
        /// Output file.
        file: PathBuf,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Import another bank's clearing file.
    ///
    /// Payees see the amount as pending until you record that bank's transfer with `operate
    /// receive-window`.
    Take {
        /// File written by the other bank's `clearing give`.
        file: PathBuf,
        #[command(flatten)]
        why: AuditReason,
    },
}

pub(super) fn execute(client: &Client, command: ClearingCommand) -> Result<Report, Failure> {
    match command {
        ClearingCommand::Member(command) => interbank::execute(client, command),
        ClearingCommand::Give { bank, from, file, why } => {
            // Use a long timeout: re-exporting clearing batches that are already settled scans the
            // whole journal.
            export_file(&why.attach_to(&client.patient()), bank, from, &file)
        }
        ClearingCommand::Take { file, why } => import_file(&why.attach_to(client), &file),
    }
}

fn export_file(
    client: &Client,
    bank: u16,
    from: Option<u32>,
    file: &Path,
) -> Result<Report, Failure> {
    let from = from.map_or(String::new(), |from| format!("?from={from}"));
    let path = format!("/v1/clearings/{bank}{from}");
    let exported: Response<Clearings> = client.post(&path, &Done {})?;
    if exported.clearings.is_empty() && exported.refusals == 0 {
        return Ok(Report::answered(format!("there is nothing new for bank {bank}\n"), &exported));
    }
    let contents = container::decode(&client.read(&path)?);
    let contents = contents.context("the clearings").map_err(Failure::lacks)?;
    container::write_file(file, contents.items.iter().map(Vec::as_slice))
        .with_context(|| format!("cannot write {}", file.display()))
        .map_err(Failure::lacks)?;
    let mut shown = lines(&exported)?;
    shown += &format!(
        "wrote {}: send it to bank {bank} to import with `clearing take`\n",
        file.display()
    );
    Ok(Report::new(shown, json!({ "file": file, "clearings": exported.clearings })))
}

fn import_file(client: &Client, file: &Path) -> Result<Report, Failure> {
    let contents = container::read_file(file)
        .with_context(|| format!("cannot read {}", file.display()))
        .map_err(Failure::usage)?;
    if contents.ending != Ending::Complete {
        let cut = anyhow!("{} is truncated or damaged: ask for it again", file.display());
        return Err(Failure::usage(cut));
    }
    let is_clearing = |item: &Vec<u8>| item.first() == Some(&CLEARING_TAG);
    let (clearings, certificates): (Vec<_>, Vec<_>) =
        contents.items.into_iter().partition(is_clearing);
    let mut imported = Clearings { clearings: Vec::new(), refusals: 0 };
    // Send one request even if the file has no clearing batches, so that the gateway reports why
    // the file is invalid.
    let parts = clearings.chunks(IMPORT_BATCH_SIZE).chain(clearings.is_empty().then_some(&[][..]));
    for part in parts {
        let items = certificates.iter().chain(part).map(Vec::as_slice);
        let part = container::encode(items).context("the file").map_err(Failure::usage)?;
        let answer: Clearings = client.write("/v1/clearings", &part)?;
        imported.clearings.extend(answer.clearings);
        imported.refusals = answer.refusals;
    }
    Ok(Report::answered(lines(&imported)?, &imported))
}

fn lines(Clearings { clearings, refusals }: &Clearings) -> Result<String, Failure> {
    let line = |clearing: &Clearing| {
        let Clearing { from, to, number, payments, currency, amount_minor, known } = clearing;
        let amount = show_signed(*amount_minor, parse_currency(currency).map_err(Failure::lacks)?);
        let known = if *known { ", already imported" } else { "" };
        Ok(format!(
            "clearing {number} of bank {from} to bank {to}: {amount} for {payments} payments{known}\n"
        ))
    };
    let refused =
        (*refusals > 0).then(|| Ok(format!("refused sales to be paid back: {refusals}\n")));
    clearings.iter().map(line).chain(refused).collect()
}
