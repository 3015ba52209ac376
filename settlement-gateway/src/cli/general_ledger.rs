//! The `general-ledger` commands: show, export and post the daily entries.

use anyhow::{Context, anyhow};
use clap::Subcommand;
use hundi_node::client::Client;
use hundi_node::command_line::{EXIT_OK, EXIT_REFUSED, Failure, Report, paragraph};
use hundi_node::money::{parse_currency, show};
use serde_json::{Value, json};
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum LedgerCommand {
    /// Show the entries of closed days, and whether they are posted.
    ///
    /// Exits with status 1 if the core has rejected one.
    Show {
        /// 2027-01-31, 2027-01, 2027 or 2027-01-01_2027-01-15. By default, the last closed day and any
        /// that wait to be posted.
        #[arg(default_value = "latest", hide_default_value = true)]
        period: String,
    },
    /// Write the entries of closed days to a CSV file.
    Export {
        /// 2027-01-31, 2027-01, 2027 or 2027-01-01_2027-01-15.
        period: String,
        /// Output file. An existing one is replaced only if it is an earlier export.
        file: PathBuf,
    },
    /// Post the entries that are due, and check the clearing account.
    ///
    /// The gateway does both by itself. Exits with status 1 if an entry stays unposted, or the clearing
    /// account has a remainder.
    Post,
}

pub(super) fn execute(client: &Client, command: LedgerCommand) -> Result<Report, Failure> {
    let client = client.patient();
    let path = |period: &str| format!("/v1/general-ledger/{}", path_segment(period));
    match command {
        LedgerCommand::Show { period } => {
            let all: Value = client.get(&path(&period))?;
            let shown = entries(&all, "no entries in this period\n") + &closed_until(&all);
            let is_fine = list(&all["entries"]).iter().all(|it| it["status"] != "rejected");
            Ok(report(shown, all, is_fine))
        }
        LedgerCommand::Export { period, file } => {
            let latest = client.get(&path("latest"))?;
            let csv = client.read(&(path(&period) + "/csv"))?;
            save(&file, &csv)?;
            let text = String::from_utf8_lossy(&csv);
            let days = Vec::from_iter(text.lines().skip(1).filter_map(|it| it.split(',').next()));
            let shown = match days.first().zip(days.last()) {
                Some((first, last)) => format!("{} lines, from {first} to {last},", days.len()),
                None => "no closed day of this period has an entry: only the header is".to_owned(),
            };
            let shown = paragraph("", &format!("{shown} in {}", file.display()));
            let json = json!({ "file": file, "lines": days.len() });
            Ok(Report::new(shown + &closed_until(&latest), json))
        }
        LedgerCommand::Post => {
            let run: Value = client.post("/v1/general-ledger/post", &json!({}))?;
            let mut shown = entries(&run, "no entry is due: `close-day` closes the next day\n");
            let checks = list(&run["clearing"]);
            shown.extend(checks.iter().map(clearing));
            let is_fine = list(&run["entries"]).iter().all(|it| it["status"] == "posted")
                && checks.iter().all(|it| it["remainder_minor"].as_i64().unwrap_or(0) == 0);
            Ok(report(shown, run, is_fine))
        }
    }
}

/// Escapes a period as it was typed, so that the gateway says what is wrong with it.
pub(super) fn path_segment(period: &str) -> String {
    let escaped = String::from_iter(period.trim().bytes().map(|it| format!("%{it:02x}")));
    if escaped.is_empty() { "%20".to_owned() } else { escaped }
}

/// Writes an export, but not over a file that starts with another header.
pub(super) fn save(file: &Path, csv: &[u8]) -> Result<(), Failure> {
    let header = csv.iter().take_while(|it| !b"\r\n".contains(it)).count();
    let mut start = Vec::new();
    let read = || File::open(file)?.take(header as u64).read_to_end(&mut start);
    if file.is_file().then(read).is_some_and(|it| it.is_ok()) && !csv.starts_with(&start) {
        let error = anyhow!("{} exists, and is not an export: choose another name", file.display());
        return Err(Failure::refused(error));
    }
    let written = std::fs::write(file, csv);
    written.with_context(|| format!("cannot write {}", file.display())).map_err(Failure::lacks)
}

fn report(shown: String, json: Value, is_fine: bool) -> Report {
    Report { exit: if is_fine { EXIT_OK } else { EXIT_REFUSED }, ..Report::new(shown, json) }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn amount(minor: &Value, currency: &Value) -> String {
    let minor = minor.as_i64().filter(|it| *it != 0).zip(parse_currency(text(currency)).ok());
    minor.map(|(minor, currency)| show(minor.unsigned_abs(), currency)).unwrap_or_default()
}

fn entries(all: &Value, if_none: &str) -> String {
    let mut shown = String::new();
    for entry in list(&all["entries"]) {
        let [day, reference, status] = ["day", "reference", "status"].map(|it| text(&entry[it]));
        shown += &format!("{day}  {reference}  {status}\n");
        if let Some(error) = entry["error"].as_str() {
            shown += &paragraph("  cause: ", error);
        }
        shown += &format!("  {:8} {:>18} {:>18}  accounts\n", "code", "debit", "credit");
        for line in list(&entry["lines"]) {
            let [debit, credit] =
                ["debit_minor", "credit_minor"].map(|it| amount(&line[it], &entry["currency"]));
            let names = Vec::from_iter(list(&line["accounts"]).iter().map(text)).join(", ");
            let code = text(&line["code"]);
            if code.chars().count() > 8 {
                shown += &format!("  {code}\n");
            }
            let code = if code.chars().count() > 8 { "" } else { code };
            shown += &paragraph(&format!("  {code:8} {debit:>18} {credit:>18}  "), &names);
        }
        shown += "\n";
    }
    if shown.is_empty() { if_none.to_owned() } else { shown }
}

fn closed_until(all: &Value) -> String {
    match all["closed_until"].as_str() {
        Some(day) => format!("days are closed until {day}\n"),
        None => "no day is closed yet: run `close-day`\n".to_owned(),
    }
}

fn clearing(check: &Value) -> String {
    let result = match check["remainder_minor"].as_i64() {
        None => format!("not checked: {}", text(&check["error"])),
        Some(0) => "no remainder".to_owned(),
        Some(minor) => format!(
            "an unexplained {} of {}: see `rail cases`",
            if minor < 0 { "debit" } else { "credit" },
            amount(&check["remainder_minor"], &check["currency"])
        ),
    };
    paragraph(&format!("clearing account in {}: ", text(&check["currency"])), &result)
}
