//! Disaster recovery commands: `rebuild` and `restored`.

use super::holds::FROZEN_ADVICE;
use super::run::SettingsArgs;
use anyhow::{Context, anyhow};
use clap::Args;
use hundi_gateway_runtime::config::settings::Settings;
use hundi_gateway_runtime::recovery::rebuild::accounts::{AccountsError, AccountsFile};
use hundi_gateway_runtime::recovery::rebuild::{
    RebuildError, RebuildReport, Run, from_backup, from_journal, from_records, gaps,
};
use hundi_gateway_types::base::format::show_moment;
use hundi_journal::account::CustomerId;
use hundi_journal::rebuild::Missing;
use hundi_ledger::money::Currency;
use hundi_node::command_line::{
    EXIT_LACKS, EXIT_OK, EXIT_REFUSED, EXIT_USAGE, Failure, Report, paragraph,
};
use hundi_node::container;
use hundi_node::home::Home;
use hundi_node::money::show;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Arguments of `rebuild`.
#[derive(Debug, Args)]
pub(crate) struct RebuildArgs {
    /// Files from `hundi export` or `hundi-gateway records`; pass all you have. The messages that
    /// the gateway stores for peer-to-peer sync are also read.
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// File from `account export`, with device owners, deposits and withdrawals.
    #[arg(long, value_name = "FILE")]
    accounts: Option<PathBuf>,
    /// Recovery log of deposits, withdrawals and other operations to replay (repeatable). Rotated
    /// files such as FILE.1 and the configured `operations_file` are also read.
    #[arg(long, value_name = "FILE")]
    operations: Vec<PathBuf>,
    /// Copy this bank's journal from another directory instead, event by event.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["files", "accounts", "operations"])]
    from_journal: Option<PathBuf>,
    /// Restore a `backup` file into a directory that has keys but no journal. The bank signs
    /// nothing until activity since the backup is recovered or accepted as lost.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["files", "accounts", "operations", "from_journal"])]
    from_backup: Option<PathBuf>,
    /// Restore only the customer database (names, logins and so on) from a `backup` file, leaving
    /// the journal unchanged.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["files", "accounts", "operations", "from_journal", "from_backup", "dry_run"])]
    register: Option<PathBuf>,
    /// A secret key of `backup_recipients`, such as backup-key.txt from `setup`. A scheduled backup
    /// needs it; the bank's keys open any other.
    #[arg(long, value_name = "FILE")]
    identity: Option<PathBuf>,
    /// Restore the backup although the bank has an off-site copy, which is usually newer.
    #[arg(long, requires = "from_backup")]
    accept_outdated: bool,
    /// Report the result and any missing data without changing anything.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    sources: SettingsArgs,
}

pub(super) fn rebuild(dir: &Path, mut args: RebuildArgs) -> Result<Report, Failure> {
    let source = args.from_backup.as_mut().or(args.register.as_mut()).or(args.accounts.as_mut());
    let _plain = super::backup::decrypt(source, args.identity.as_deref(), dir, &args.sources)?;
    let home = &super::restore::open_or_unpack(dir, args.from_backup.as_deref(), args.dry_run)?;
    let (settings, _) = args.sources.load_settings(home, Vec::new())?;
    let run = if args.dry_run { Run::Dry } else { Run::Real };
    if let Some(from) = &args.from_journal {
        return from_journal(home, &settings, from, run)
            .map(|books| report(&books, None, run))
            .map_err(failure);
    }
    if let Some(from) = &args.register {
        hundi_gateway_runtime::recovery::rebuild::restore_database(home, &settings, from)
            .map_err(failure)?;
        let shown = "restored the customer database from the backup\n";
        let mut report = Report::new(shown, json!({ "register": from }));
        let gaps = gaps::find(home, &settings).map_err(failure)?;
        add_frozen(&mut report, &gaps.frozen_holds);
        add_unrecovered(&mut report, &gaps.unnamed);
        return Ok(report);
    }
    if let Some(from) = &args.from_backup {
        if run == Run::Real && !args.accept_outdated {
            check_no_offsite_copy(home, &settings)?;
        }
        let (books, until) = from_backup(home, &settings, from, run).map_err(failure)?;
        let mut report = report(&books, None, run);
        if run == Run::Real {
            report.text += &paragraph(
                "",
                &format!(
                    "Activity after {} is missing: run `hundi-gateway rebuild` next, with `--operations FILE` if you \
                     have an operations file. The bank stays stopped until then",
                    show_moment(until)
                ),
            );
            report.json["until"] = json!(until);
            report.json["stopped"] = json!(true);
        }
        return Ok(report);
    }
    let (mut items, mut truncated) = (Vec::new(), Vec::new());
    for file in &args.files {
        let contents = container::read_file(file)
            .with_context(|| format!("cannot read {}", file.display()))
            .map_err(Failure::usage)?;
        items.extend(contents.items);
        if contents.ending != container::Ending::Complete {
            truncated.push(file.as_path());
        }
    }
    let mut accounts = match &args.accounts {
        None => AccountsFile::default(),
        Some(file) => parse_file(file, AccountsFile::read)?,
    };
    for file in &args.operations {
        let added = accounts.add_operations_file(file);
        added.with_context(|| format!("cannot read {}", file.display())).map_err(Failure::usage)?;
    }
    let books = from_records(home, &settings, items, &accounts, run).map_err(failure)?;
    truncated.extend(
        books
            .operations
            .iter()
            .map(PathBuf::as_path)
            .filter(|it| gaps::is_truncated(it).unwrap_or(true)),
    );
    let mut report = report(&books, Some(&truncated), run);
    let canonical_path = |file: &PathBuf| file.canonicalize().unwrap_or_else(|_| file.clone());
    for file in books.operations.iter().map(canonical_path).collect::<BTreeSet<_>>() {
        let was = if run == Run::Dry { "would be" } else { "was" };
        report.text += &format!("OPERATIONS   {} {was} imported\n", file.display());
    }
    if run == Run::Dry && books.operations.is_empty() {
        let advice = "Without an operations file, cash, online payments and transfers made after \
                      the backup or account export cannot be recovered";
        report.text += &paragraph("", advice);
    }
    if run == Run::Real {
        let gaps = gaps::find(home, &settings).map_err(failure)?;
        add_unrecovered(&mut report, &gaps.unnamed);
        // Omit the follow-up tasks about missing data, which the report already lists.
        let checks = gaps.tasks.iter().filter(|task| !task.starts_with("Missing"));
        report.text.extend(checks.map(|task| paragraph("TO DO        ", task)));
        report.json["tasks"] = json!(gaps.tasks);
    }
    if let Some(stale) = &books.newer {
        let needs = match stale.operations {
            _ if stale.is_lost_journal() => ". Pass an operations file with `--operations`",
            _ if stale.is_unconfirmed() => "",
            0 => ", and run this command again",
            _ => {
                ", and could not be imported: supply the data listed under MISSING, such as an account export"
            }
        };
        report.text += &paragraph(
            "STOPPED      ",
            &format!(
                "{stale}{needs}. The bank stays stopped until then. To accept the loss instead, start the gateway and \
                 follow the instructions in `status`"
            ),
        );
        report.exit = EXIT_REFUSED;
    }
    report.json["operations"] = json!(books.operations);
    report.json["stopped"] = json!(books.newer.is_some());
    report.json["complete"] = json!(report.exit == EXIT_OK && books.missing.is_empty());
    Ok(report)
}

/// Books from a backup would become the copy's newest series, and so displace later changes.
fn check_no_offsite_copy(home: &Home, settings: &Settings) -> Result<(), Failure> {
    super::doctor::deployment(home, settings).backups.offsite.map_or(Ok(()), |address| {
        Err(Failure::usage(anyhow!(
            "the off-site copy is usually newer than a backup: run `hundi-gateway restore {address} \
             --identity FILE` instead. If that copy is lost, add --accept-outdated"
        )))
    })
}

fn parse_file<T>(
    file: &Path,
    read: impl FnOnce(&[u8]) -> Result<T, AccountsError>,
) -> Result<T, Failure> {
    std::fs::read(file)
        .map_err(anyhow::Error::from)
        .and_then(|bytes| Ok(read(&bytes)?))
        .with_context(|| format!("cannot read {}", file.display()))
        .map_err(Failure::usage)
}

pub(super) fn restored(home: &Home, args: SettingsArgs) -> Result<Report, Failure> {
    let (settings, _) = args.load_settings(home, Vec::new())?;
    hundi_gateway_runtime::recovery::rebuild::mark_restored(home, &settings).map_err(failure)?;
    let shown = "signing is stopped. Bring the books up to date with `rebuild`, or confirm \
                 that they are current with `resume`\n";
    Ok(Report::new(shown, json!({ "stopped": true })))
}

/// Formats a rebuild result. `records` lists truncated input files, and is `None` if a whole
/// journal was copied.
fn report(books: &RebuildReport, records: Option<&[&Path]>, run: Run) -> Report {
    let truncated = records.unwrap_or_default();
    let mut shown = format!("events       {}\njournal hash {}\n", books.events, books.head);
    if run == Run::Dry {
        shown += "DRY RUN      nothing was changed\n";
    }
    for missing in &books.missing_in_words {
        shown += &paragraph("MISSING      ", missing);
    }
    if books.missing.iter().any(|it| !matches!(it, Missing::Operation(_))) {
        shown += "Start the gateway: phones resubmit missing payments automatically\n";
    }
    for file in truncated {
        let file = file.display();
        shown += &format!(
            "CUT          {file} is truncated or damaged: only the data before the damage was imported\n"
        );
    }
    let json = json!({
        "events": books.events,
        "head": books.head.to_string(),
        "missing": books.missing.iter().map(render).collect::<Vec<_>>(),
        "cut": truncated,
        "dry_run": run == Run::Dry,
    });
    let mut report = Report::new(shown, json);
    add_frozen(&mut report, &books.frozen_holds);
    // Missing payments alone do not fail the command, because phones resubmit them automatically.
    let returns = |it: &Missing| matches!(it, Missing::Entries(..) | Missing::Settled(..));
    if !books.missing.iter().all(returns) || !truncated.is_empty() {
        report.exit = EXIT_REFUSED;
    }
    report
}

fn add_frozen(report: &mut Report, frozen: &[(CustomerId, Currency, u64)]) {
    let mut listed = Vec::new();
    for (account, currency, minor) in frozen {
        report.text += &format!("FROZEN       {} in hold {account}\n", show(*minor, *currency));
        listed.push(json!({ "account": account.to_string(), "currency": currency.code(), "held_minor": minor }));
    }
    if !frozen.is_empty() {
        report.text += &paragraph(
            "",
            &format!("The customer database lacks the terms of these holds. {FROZEN_ADVICE}"),
        );
        report.exit = EXIT_REFUSED;
    }
    report.json["frozen_holds"] = listed.into();
}

/// Kinds of data stored only in the customer database, which `rebuild` cannot recover from the
/// journal.
const DATABASE_ONLY: [&str; 9] = [
    "names, details and who lives in which village",
    "new logins, passwords and passkeys",
    "new API keys and webhooks",
    "memos and slip numbers",
    "requests for money",
    "invitations",
    "standing rules",
    "unused scoring models, and the texts of complaints, disputes and flags",
    "the audit log and pending approvals",
];
/// Maximum number of accounts to print whose customer name could not be recovered. `--json` lists
/// all.
const UNNAMED_SHOWN_MAX: usize = 20;

fn add_unrecovered(report: &mut Report, unnamed: &[CustomerId]) {
    for account in unnamed.iter().take(UNNAMED_SHOWN_MAX) {
        report.text += &format!("UNNAMED      account {account}\n");
    }
    if unnamed.len() > UNNAMED_SHOWN_MAX {
        report.text += &format!(
            "             and {} more: `--json` lists all\n",
            unnamed.len() - UNNAMED_SHOWN_MAX
        );
    }
    let kinds = DATABASE_ONLY.join("; ");
    report.text += &paragraph(
        "NOT REBUILT  ",
        &format!(
            "These are only as recent as the customer database or its backup: {kinds}. See docs/operating/rebuild.md"
        ),
    );
    report.json["unnamed_accounts"] = unnamed.iter().map(CustomerId::to_string).collect();
    report.json["not_rebuilt"] = json!(DATABASE_ONLY);
}

fn render(missing: &Missing) -> Value {
    match missing {
        Missing::Entries(author, first, last) => {
            json!({ "what": "entries", "author": author.to_string(), "first": first, "last": last })
        }
        Missing::Settled(author, serial, amount) => json!({
            "what": "settled",
            "author": author.to_string(),
            "serial": serial.0,
            "amount_minor": amount.minor(),
        }),
        Missing::Grant(author, serial) => {
            json!({ "what": "grant", "author": author.to_string(), "serial": serial.0 })
        }
        Missing::Receipt(author, entry) => {
            json!({ "what": "receipt", "author": author.to_string(), "entry": entry.to_string() })
        }
        Missing::PaidIn(customer, currency, amount) => json!({
            "what": "paid_in",
            "account": customer.to_string(),
            "currency": currency.code(),
            "amount_minor": amount.minor(),
        }),
        Missing::Operation(reference) => json!({
            "what": "operation",
            "reference": CustomerId(*reference).to_string(),
        }),
    }
}

pub(super) fn failure(error: RebuildError) -> Failure {
    let exit = match &error {
        RebuildError::Home(_)
        | RebuildError::Keys(_)
        | RebuildError::Accounts(_)
        | RebuildError::Occupied(_)
        | RebuildError::InUse
        | RebuildError::Backup(..)
        | RebuildError::Operations(..)
        | RebuildError::NoJournal(_) => EXIT_USAGE,
        RebuildError::Certificate(_) => EXIT_REFUSED,
        RebuildError::Store(_) | RebuildError::Load(_) | RebuildError::Random(_) => EXIT_LACKS,
    };
    Failure { error: error.into(), exit }
}
