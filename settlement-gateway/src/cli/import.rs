//! The `import` command: sends the users and balances of payapp, another payment system, to the
//! running gateway, and reconciles the totals. `members` imports a spreadsheet instead.

mod members;
mod papers;
mod payapp;
mod preview;
mod sheet;

use anyhow::anyhow;
use clap::{Args, ValueEnum};
use hundi_gateway_compat::dto::imports::{ImportBatch, ImportOutcome, ImportStatus};
use hundi_ledger::money::Currency;
use hundi_node::client::Client;
use hundi_node::command_line::{EXIT_REFUSED, Failure, Report, paragraph};
use hundi_node::money::{parse_currency, show};
use members::MemberArgs;
use payapp::{Note, Source};
use serde::Serialize;
use serde_json::json;
use std::path::Path;

const PATH: &str = "/v1/imports/payapp";
/// Maximum size of one batch of rows, in bytes. It is below the admin API's limit on request
/// bodies.
const BATCH_BYTES_MAX: usize = 48 * 1024;
const SECRET_VARIABLE: &str = "PAYAPP_SECRET_KEY";

#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    /// What to import.
    system: System,
    /// The CSV file, or payapp's SQLite file or postgres:// URL. It is only read.
    database: String,
    /// Check every row and print the totals, but change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Import the good rows even if some are bad, as `csv` always does.
    #[arg(long)]
    skip_bad_rows: bool,
    #[command(flatten)]
    members: MemberArgs,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum System {
    /// Members from a spreadsheet, with `name`, and `member number` or `savings account`.
    Csv,
    /// Users and balances from payapp's database.
    Payapp,
}

/// Sends rows to the gateway in batches, and sums the results.
fn send<T: Serialize + Clone>(
    client: &Client,
    rows: &[T],
    batch: impl Fn(Vec<T>) -> ImportBatch,
) -> Result<ImportOutcome, Failure> {
    let (mut total, mut rows) = (ImportOutcome::default(), rows.iter().peekable());
    while rows.peek().is_some() {
        let (mut part, mut bytes) = (Vec::new(), 0);
        while let Some(row) = rows.next_if(|row| {
            bytes += json!(row).to_string().len() + 1;
            bytes <= BATCH_BYTES_MAX || part.is_empty()
        }) {
            part.push(row.clone());
        }
        let done: ImportOutcome = client.post(PATH, &batch(part)).map_err(|error| {
            super::with_retry_advice(error.into(), "run the same command again to resume")
        })?;
        total.users.extend(done.users);
        (total.tokens, total.nonces) = (total.tokens + done.tokens, total.nonces + done.nonces);
    }
    Ok(total)
}

pub(super) fn execute(client: &Client, args: &ImportArgs) -> Result<Report, Failure> {
    match args.system {
        System::Csv => {
            let file = Path::new(&args.database);
            members::execute(&client.patient(), file, &args.members, args.dry_run)
        }
        System::Payapp if args.members != MemberArgs::default() => Err(Failure::usage(anyhow!(
            "payapp's users need no invitations: remove the options for csv"
        ))),
        System::Payapp => import_payapp(client, args),
    }
}

fn import_payapp(client: &Client, args: &ImportArgs) -> Result<Report, Failure> {
    let (client, mut source) = (&client.patient(), payapp::read(&args.database)?);
    let base = |dry_run| ImportBatch { dry_run, ..ImportBatch::default() };
    let secret_key = std::env::var(SECRET_VARIABLE).ok().filter(|it| !it.is_empty());
    let send_secret = |dry_run| {
        let batch = ImportBatch { secret_key: secret_key.clone(), ..base(dry_run) };
        client.post::<ImportOutcome>(PATH, &batch)
    };
    send_secret(true)?;
    let checked = send(client, &source.users, |users| ImportBatch { users, ..base(true) })?;
    source.apply(&checked, true);
    let dry_run = args.dry_run || !source.bad.is_empty() && !args.skip_bad_rows;
    send_secret(dry_run)?;
    // Import the nonces of past payments before enabling logins, so that no phone can replay an old
    // payment in between.
    let nonces = send(client, &source.nonces, |nonces| ImportBatch { nonces, ..base(dry_run) })?;
    let mut outcome = checked;
    if !dry_run {
        outcome = send(client, &source.users, |users| ImportBatch { users, ..base(false) })?;
        source.apply(&outcome, false);
    }
    let tokens = send(client, &source.tokens, |tokens| ImportBatch { tokens, ..base(dry_run) })?;
    if source.skipped_users.0 > source.changed_users.len() {
        let detail = "until they are imported, payments from or to them are rejected for good";
        source.warnings.push(Note::new("users in bad rows", detail));
    }
    (outcome.nonces, outcome.tokens) = (nonces.nonces, tokens.tokens);
    if secret_key.is_none() {
        source.warnings.push(Note::new(
            "logins",
            format!(
                "{SECRET_VARIABLE} is not set, so every user must log out of the app and in again"
            ),
        ));
    }
    report(&source, &outcome, args, dry_run)
}

fn report(
    source: &Source,
    outcome: &ImportOutcome,
    args: &ImportArgs,
    dry_run: bool,
) -> Result<Report, Failure> {
    let rupees: Currency = parse_currency("INR").map_err(Failure::usage)?;
    let total = |status| {
        let own = || outcome.users.iter().filter(move |it| it.status == status);
        (own().count(), own().map(|it| it.booked_minor).fold(0, u64::saturating_add))
    };
    let [new, existing] = [ImportStatus::New, ImportStatus::Existing].map(total);
    let (all, skipped) = (source.all_users, source.skipped_users);
    let is_reconciled = [new, existing, skipped].into_iter().fold((0, 0), payapp::add) == all;
    let mut text = String::new();
    for (label, notes) in [("Bad row  ", &source.bad), ("Warning  ", &source.warnings)] {
        text.extend(notes.iter().map(|it| paragraph(label, &format!("{}: {}", it.row, it.detail))));
    }
    text += &format!(
        "{}{:<20}{:>9}{:>24}\n",
        if text.is_empty() { "" } else { "\n" },
        "",
        "Users",
        "Balances"
    );
    let verb = if dry_run { "To import" } else { "Imported" };
    for (label, (count, minor)) in [
        ("In the database", all),
        (verb, new),
        ("Imported before", existing),
        ("Bad rows", skipped),
    ] {
        text += &format!("{label:<20}{count:>9}{:>24}\n", show(minor, rupees));
    }
    let (nonces, tokens) = (outcome.nonces, outcome.tokens);
    text += &format!("\nNew used nonces: {nonces}. New tokens: {tokens}.\n");
    let owed = source.tokens.iter().filter_map(|it| it.reported_minor).fold(0, u64::saturating_add);
    if owed > 0 {
        text += &format!("On top, owed to shops for spent tokens: {}.\n", show(owed, rupees));
    }
    text += match (is_reconciled, dry_run, args.dry_run) {
        (false, ..) => "The totals differ: run the command again, and compare the accounts.\n",
        (_, true, true) => "The totals agree. This was a dry run: nothing was changed.\n",
        (_, true, false) => "No user was imported: correct the bad rows, or add --skip-bad-rows.\n",
        (_, false, _) => "The totals agree with the bank's journal.\n",
    };
    let sums = |(users, minor): (usize, u64)| json!({ "users": users, "balance_minor": minor });
    let json = json!({
        "dry_run": dry_run, "reconciled": is_reconciled, "source": sums(all), "new": sums(new),
        "existing": sums(existing), "skipped": sums(skipped), "nonces": nonces, "tokens": tokens,
        "uncollected_minor": owed, "bad_rows": source.bad, "warnings": source.warnings,
    });
    let is_good = is_reconciled && (source.bad.is_empty() || args.skip_bad_rows);
    let report = Report::new(text, json);
    Ok(if is_good { report } else { Report { exit: EXIT_REFUSED, ..report } })
}
