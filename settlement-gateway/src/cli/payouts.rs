//! The `payouts` command: has the gateway check a file of wages or subsidies, approves its total, and
//! follows its progress.

use super::sheet_file::{EncodingArg, read_bytes, table};
use super::why::AuditReason;
use super::{account_arg, with_retry_advice};
use anyhow::{Context, anyhow};
use clap::{Args, Subcommand};
use data_encoding::BASE64;
use hundi_gateway_operations::dto::payouts::{
    NewPayout, PayPayout, Payout, PayoutRow, PayoutRowStatus, PayoutRows, PayoutStatus, Payouts,
};
use hundi_gateway_operations::payouts::{FILE_BYTES_MAX, name_key};
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::base::id::PayoutId;
use hundi_gateway_types::dto::accounts::Account;
use hundi_node::client::{Client, ClientError, Response};
use hundi_node::command_line::{EXIT_REFUSED, Failure, Report, paragraph, tell};
use hundi_node::home::replace_private;
use hundi_node::money::{parse_amount, parse_currency, show, show_number};
use hundi_node::pasted::{self, quoted};
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const PATH: &str = "/v1/payouts";
const ROWS_SHOWN: usize = 10;
const POLL: Duration = Duration::from_millis(100);
const PROGRESS_EVERY: Duration = Duration::from_secs(2);
/// Longer than another gateway takes to continue a payout.
const STALL_MAX: Duration = Duration::from_secs(120);
const RERUN: &str = "run the same command again, which pays nobody twice";

#[derive(Debug, Subcommand)]
pub(crate) enum PayoutCommand {
    /// Check a CSV file, and pay its rows.
    ///
    /// The file has the column `amount`, and `member number`, `account` or `phone`. Nobody is paid
    /// twice under one --name, so correct the rows that fail and run the whole file again. Exits with
    /// status 1 if a row fails.
    #[command(after_help = r#"Examples:
  hundi-gateway payouts pay wages.csv --from ACCOUNT --name "Wages, January 2027" --dry-run
  hundi-gateway payouts pay wages.csv --from ACCOUNT --name "Wages, January 2027" --total 84500"#)]
    Pay(PayArgs),
    /// List the payouts, newest first.
    List,
    /// Show a payout's progress and results.
    Show {
        /// The ID that `payouts list` prints.
        #[arg(value_parser = pasted::parse::<PayoutId>)]
        id: PayoutId,
        /// Write each row's result to this CSV file.
        #[arg(long, value_name = "FILE")]
        results: Option<PathBuf>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct PayArgs {
    /// The CSV file. It is only read.
    file: PathBuf,
    /// The account that pays.
    #[arg(long, value_name = "ACCOUNT", value_parser = account_arg::parse)]
    from: String,
    /// The text on the payees' statements. Include the payer or purpose, and the period.
    #[arg(long, value_name = "TEXT")]
    name: String,
    /// Check every row and print the totals, but pay nothing.
    #[arg(long)]
    dry_run: bool,
    /// Approve the sum of the file's amounts, in major units. Nothing is paid if it differs.
    #[arg(long, value_name = "AMOUNT", required_unless_present = "dry_run")]
    total: Option<String>,
    /// Pay even if most rows were paid under another name in the last six days.
    #[arg(long)]
    again: bool,
    /// Write each row's result to this CSV file.
    #[arg(long, value_name = "FILE")]
    results: Option<PathBuf>,
    #[command(flatten)]
    encoding: EncodingArg,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn execute(client: &Client, command: PayoutCommand) -> Result<Report, Failure> {
    let client = &client.patient();
    match command {
        PayoutCommand::Pay(args) => pay(client, &args),
        PayoutCommand::List => list(client),
        PayoutCommand::Show { id, results } => {
            report(client, &client.get(&format!("{PATH}/{id}"))?, results.as_deref(), Vec::new())
        }
    }
}

fn pay(client: &Client, args: &PayArgs) -> Result<Report, Failure> {
    let name = args.file.display();
    let bytes = read_bytes(&args.file, FILE_BYTES_MAX).with_context(|| name.to_string());
    let file = BASE64.encode(&bytes.map_err(Failure::usage)?);
    let real = |it: &PathBuf| fs::canonicalize(it).ok();
    if args.results.as_ref().and_then(real).is_some_and(|it| Some(it) == real(&args.file)) {
        return Err(Failure::usage(anyhow!("--results would replace {name}: name another file")));
    }
    // The gateway is still paying the file of a command that was interrupted.
    for earlier in client.get::<Payouts>(PATH)?.payouts {
        if name_key(&earlier.name) == name_key(&args.name) {
            follow(client, earlier)?;
        }
    }
    let new = NewPayout {
        account: args.from.clone(),
        name: args.name.clone(),
        file,
        encoding: args.encoding.name().map(str::to_owned),
        dry_run: args.dry_run,
    };
    let draft: Payout = client.post(PATH, &new).map_err(|error| match error {
        ClientError::Refused { status: 400 | 413, detail } => Failure::usage(anyhow!(detail)),
        error => error.into(),
    })?;
    let obstacles = obstacles(client, &draft, args)?;
    if args.dry_run || draft.due.rows == 0 {
        return report(client, &draft, args.results.as_deref(), obstacles);
    }
    if !obstacles.is_empty() {
        return Err(Failure::refused(anyhow!("nothing was paid. {}", obstacles.join(" "))));
    }
    let body = PayPayout { account: draft.account.clone(), amount_minor: draft.due.amount_minor };
    let started = args.why.attach_to(client).post(&format!("{PATH}/{}/pay", draft.id), &body);
    let done = follow(client, started.map_err(|it| with_retry_advice(it.into(), RERUN))?)?;
    report(client, &done, args.results.as_deref(), Vec::new())
}

/// Lists the reasons not to pay a draft.
fn obstacles(client: &Client, draft: &Payout, args: &PayArgs) -> Result<Vec<String>, Failure> {
    let currency = parse_currency(&draft.currency).map_err(Failure::lacks)?;
    let (money, mut all) = (|minor| show(minor, currency), Vec::new());
    if let Some(total) = &args.total {
        let total =
            parse_amount(total, currency).context("--total").map_err(Failure::usage)?.minor();
        if total != draft.file_total_minor {
            let [found, total] = [draft.file_total_minor, total].map(money);
            all.push(format!("The file's amounts add up to {found}, not {total}."));
        }
    }
    let payer: Account = client.get(&format!("/v1/accounts/{}", draft.account))?;
    if payer.balance_minor < draft.due.amount_minor {
        let [has, lacks] =
            [payer.balance_minor, draft.due.amount_minor - payer.balance_minor].map(money);
        all.push(format!("The account of {} has {has}: deposit {lacks} first.", payer.name));
    }
    if let Some(other) = draft.same_as.as_ref().filter(|_| !args.again && draft.due.rows > 0) {
        let other = quoted(other);
        all.push(format!("Most rows were just paid as {other}: use that name, or add --again."));
    }
    Ok(all)
}

/// Waits until a payout is done, and prints its progress.
fn follow(client: &Client, mut payout: Payout) -> Result<Payout, Failure> {
    let (mut told, mut moved) = (Instant::now(), Instant::now());
    while payout.status == PayoutStatus::Paying {
        std::thread::sleep(POLL);
        let due = payout.due.rows;
        payout = client.get(&format!("{PATH}/{}", payout.id)).map_err(|it| {
            Failure::lacks(anyhow!("{it}. The gateway goes on paying when it is back: {RERUN}"))
        })?;
        if payout.due.rows < due {
            moved = Instant::now();
        } else if moved.elapsed() >= STALL_MAX {
            let error = anyhow!("{due} rows are still waiting: see `status`, and then {RERUN}");
            return Err(Failure::lacks(error));
        }
        if told.elapsed() >= PROGRESS_EVERY {
            tell(format!("{} rows paid, {} to go", payout.paid.rows, payout.due.rows));
            told = Instant::now();
        }
    }
    Ok(payout)
}

fn report(
    client: &Client,
    payout: &Payout,
    results: Option<&Path>,
    mut notes: Vec<String>,
) -> Result<Report, Failure> {
    let currency = parse_currency(&payout.currency).map_err(Failure::lacks)?;
    let (path, is_good) =
        (format!("{PATH}/{}", payout.id), payout.failed.rows == 0 && notes.is_empty());
    let PayoutRows { rows } = client.get_all(&format!("{path}/rows"), "rows")?;
    let is_unpaid = payout.status == PayoutStatus::Draft && payout.due.rows > 0;
    let mut text = paragraph("Payout:  ", &payout.name);
    if is_unpaid {
        text += &(paragraph("Columns: ", &payout.columns.join(", ")) + "\n");
        let line = |it: &PayoutRow| {
            let [account, name] = [&it.account, &it.name].map(|it| it.clone().unwrap_or_default());
            [it.row.to_string(), account, name, show(it.amount_minor, currency)]
        };
        let due = rows.iter().filter(|it| it.status == PayoutRowStatus::Due).take(ROWS_SHOWN);
        text += &table(["Row", "Account", "Name", "Amount"], &Vec::from_iter(due.map(line)));
        if let more @ 1.. = payout.due.rows.saturating_sub(ROWS_SHOWN as u64) {
            text += &format!("and {more} more, which --results lists\n");
        }
    }
    text += "\n";
    for it in rows.iter().filter(|it| it.status == PayoutRowStatus::Failed) {
        let whose = it.name.as_ref().map(|name| format!(" ({name})")).unwrap_or_default();
        let detail = it.detail.as_deref().unwrap_or_default();
        text += &paragraph("", &format!("Row {}{whose}: {detail}", it.row));
    }
    text += if payout.failed.rows > 0 { "\n" } else { "" };
    let line = |label, rows, minor| format!("{label:<16}{rows:>8}{:>22}\n", show(minor, currency));
    text += &line("In the file", rows.len() as u64, payout.file_total_minor);
    for (label, tally) in [
        ("  To pay", payout.due),
        ("  Paid", payout.paid),
        ("  Paid before", payout.paid_before),
        ("  Skipped", payout.skipped),
        ("  Failed", payout.failed),
    ] {
        text.extend((tally.rows > 0).then(|| line(label, tally.rows, tally.amount_minor)));
    }
    if !payout.ignored.is_empty() {
        notes.push(format!("Ignored columns: {}.", payout.ignored.join(", ")));
    }
    if is_unpaid {
        let total = show_number(payout.file_total_minor, currency);
        notes.push(format!("Nothing was paid. To pay, replace --dry-run with --total {total}"));
    } else if payout.failed.rows > 0 {
        notes.push(
            "Correct the failed rows, and run the whole file again under this name.".to_owned(),
        );
    }
    if let Some(file) = results {
        let saved = replace_private(file, &client.read(&format!("{path}/results"))?);
        let id = &payout.id;
        let advice =
            || format!("the results are not saved: run `payouts show {id} --results FILE`");
        saved.with_context(advice).map_err(Failure::lacks)?;
        notes.push(format!("Each row's result is in {}.", file.display()));
    }
    text.extend((!notes.is_empty()).then_some("\n"));
    text.extend(notes.iter().map(|it| paragraph("", it)));
    let mut json = json!(payout);
    (json["rows"], json["notes"]) = (json!(rows), json!(notes));
    let report = Report::new(text, json);
    Ok(if is_good { report } else { Report { exit: EXIT_REFUSED, ..report } })
}

fn list(client: &Client) -> Result<Report, Failure> {
    let all: Response<Payouts> = client.get_all(PATH, "payouts")?;
    let mut text = String::new();
    for it in &all.payouts {
        let sum = show(it.paid.amount_minor, parse_currency(&it.currency).map_err(Failure::lacks)?);
        let (paid, due, failed) = (it.paid.rows, it.due.rows, it.failed.rows);
        text += &format!("{}\n  {}  {}\n", it.name, it.id, show_moment(it.created_at));
        text += &format!("  rows: {paid} paid with {sum}, {due} to go, {failed} failed\n");
    }
    if text.is_empty() {
        text += "no payouts: see `payouts pay --help`\n";
    }
    Ok(Report::answered(text, &all))
}
