//! `import csv`: sends a spreadsheet's members to the gateway in batches, and reports on each row.

use super::papers::Papers;
use super::preview;
use super::sheet::{self, MemberList};
use crate::cli::sheet_file::EncodingArg;
use anyhow::{Context, anyhow};
use clap::{Args, ValueEnum, value_parser};
use hundi_gateway_operations::customers::import::{
    LINKED_ROWS_MAX, PATH, ROWS_MAX, VALID_DAYS_MAX,
};
use hundi_gateway_operations::dto::members::{
    MemberBatch, MemberBatchOutcome, MemberOutcome, MemberRow, MemberStatus, Reinvite,
};
use hundi_node::client::Client;
use hundi_node::command_line::{EXIT_LACKS, EXIT_REFUSED, Failure, Report, paragraph, tell};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const VALID_DAYS: u16 = 14;
const FOLDER: &str = "invitations";
const PROGRESS_EVERY: Duration = Duration::from_secs(2);

#[derive(Debug, Default, PartialEq, Eq, Args)]
#[command(next_help_heading = "Options for csv")]
pub(super) struct MemberArgs {
    /// Folder for the printable invitations [default: invitations].
    #[arg(long, value_name = "DIR")]
    paper: Option<PathBuf>,
    /// Offline limit for rows without one, in major units, or `score` [default: 0].
    #[arg(long, value_name = "AMOUNT")]
    limit: Option<String>,
    /// Days until the invitations expire, at most 90 [default: 14].
    #[arg(long, value_name = "DAYS")]
    #[arg(value_parser = value_parser!(u16).range(1..=i64::from(VALID_DAYS_MAX)))]
    valid_days: Option<u16>,
    /// Invite members again who have no phone yet.
    #[arg(long, value_name = "WHOM")]
    reinvite: Option<Whom>,
    /// Invite nobody. A later import without this flag invites them.
    #[arg(long, conflicts_with_all = ["paper", "limit", "valid_days", "reinvite"])]
    no_invitations: bool,
    #[command(flatten)]
    encoding: EncodingArg,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Whom {
    /// Those whose invitation has expired or was withdrawn.
    Expired,
    /// All of them. Their earlier invitations stop working.
    Unused,
}

pub(super) fn execute(
    client: &Client,
    file: &Path,
    args: &MemberArgs,
    dry_run: bool,
) -> Result<Report, Failure> {
    let read = args.encoding.read(file).and_then(|it| sheet::read(&it));
    let mut sheet = read.with_context(|| file.display().to_string()).map_err(Failure::usage)?;
    for row in sheet.rows.iter_mut().filter(|it| it.offline_limit.is_none()) {
        row.offline_limit.clone_from(&args.limit);
    }
    let _lock = lock(client)?;
    let invites =
        !args.no_invitations && sheet.rows.iter().any(|it| it.existing_account().is_none());
    let folder = args.paper.as_deref().unwrap_or(Path::new(FOLDER));
    let mut papers = (invites && !dry_run).then(|| Papers::open(client, folder)).transpose()?;
    let options = MemberBatch {
        dry_run,
        valid_days: invites.then_some(args.valid_days.unwrap_or(VALID_DAYS)),
        reinvite: args.reinvite.map(|it| match it {
            Whom::Expired => Reinvite::Expired,
            Whom::Unused => Reinvite::Unused,
        }),
        rows: Vec::new(),
    };
    let mut outcomes = Vec::new();
    let sent = send(client, &sheet.rows, &options, papers.as_mut(), &mut outcomes);
    let flushed = papers.as_mut().map_or(Ok(()), Papers::flush);
    if let Err(failure) = sent.and(flushed) {
        if outcomes.is_empty() && failure.exit != EXIT_LACKS {
            return Err(failure);
        }
        let error = anyhow!(
            "the import stopped after {} of {} rows: {:#}. The same command resumes it, and adds \
             nothing twice",
            outcomes.len(),
            sheet.rows.len(),
            failure.error
        );
        return Err(Failure { error, ..failure });
    }
    outcomes.append(&mut sheet.failed);
    outcomes.sort_by_key(|it| it.row);
    Ok(report(&sheet, &outcomes, &papers.map(|it| it.files).unwrap_or_default(), dry_run))
}

/// A second import would replace the invitations that the first has not yet written.
fn lock(client: &Client) -> Result<File, Failure> {
    let path = client.dir().join("import.lock");
    let file = File::create(&path).with_context(|| path.display().to_string());
    let file = file.map_err(Failure::lacks)?;
    file.try_lock().map_err(|error| {
        Failure::refused(anyhow!("another import may be running ({error}): wait until it ends"))
    })?;
    Ok(file)
}

fn send(
    client: &Client,
    rows: &[MemberRow],
    options: &MemberBatch,
    mut papers: Option<&mut Papers<'_>>,
    outcomes: &mut Vec<MemberOutcome>,
) -> Result<(), Failure> {
    let (mut first_rows, mut told) = (HashMap::new(), None::<Instant>);
    let links = rows.iter().any(|it| it.savings.is_some());
    for part in rows.chunks(if links { LINKED_ROWS_MAX } else { ROWS_MAX }) {
        let batch = MemberBatch { rows: part.to_vec(), ..options.clone() };
        let done: MemberBatchOutcome = client.post(PATH, &batch)?;
        for (row, mut outcome) in part.iter().zip(done.rows) {
            if let Some((papers, invitation)) = papers.as_mut().zip(outcome.invitation.take()) {
                let account = outcome.account.as_deref().unwrap_or_default();
                papers.add(account, invitation, &about(&done.bank, row, &outcome))?;
            }
            // Only the gateway knows that two spellings of a number are one member.
            let keys = std::mem::take(&mut outcome.keys).into_iter();
            let first = keys.map(|key| *first_rows.entry(key).or_insert(row.row)).min();
            outcomes.push(match first.filter(|it| *it != row.row) {
                Some(first) => MemberOutcome::repeated(row.row, first),
                None => outcome,
            });
        }
        if outcomes.len() < rows.len() && told.is_none_or(|it| it.elapsed() >= PROGRESS_EVERY) {
            tell(format!("{} of {} rows", outcomes.len(), rows.len()));
            told = Some(Instant::now());
        }
    }
    Ok(())
}

/// Returns the line below the name on an invitation.
fn about(bank: &str, row: &MemberRow, outcome: &MemberOutcome) -> String {
    let ending = |it: &String| {
        let skipped = it.chars().count().saturating_sub(4);
        format!("Savings …{}", String::from_iter(it.chars().skip(skipped)))
    };
    let parts = [
        Some(bank.to_owned()),
        outcome.account.as_ref().map(|it| format!("Account {it}")),
        row.savings.as_ref().map(ending),
        row.member.as_ref().map(|it| format!("Member {it}")),
        row.relative.as_ref().map(|it| format!("c/o {it}")),
        row.village.clone(),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join(" · ")
}

fn report(sheet: &MemberList, rows: &[MemberOutcome], files: &[PathBuf], dry_run: bool) -> Report {
    use MemberStatus::{Existing, Failed, Linked, New};
    let count = |status| rows.iter().filter(|it| it.status == status).count();
    let [new, linked, existing, failed] = [New, Linked, Existing, Failed].map(count);
    let invited = rows.iter().filter(|it| it.is_invited).count();
    let mut text = if dry_run { preview::render(sheet, rows) } else { String::new() };
    let remarks = rows.iter().flat_map(|it| {
        let all = it.detail.iter().chain(&it.notes);
        all.map(|remark| paragraph(&format!("Row {}: ", it.row), remark))
    });
    let remarks = String::from_iter(remarks);
    text += &remarks;
    text += if remarks.is_empty() { "" } else { "\n" };
    for (label, count) in [
        ("Rows", rows.len()),
        ("  New members", new),
        ("  Accounts only linked", linked),
        ("  Existing members", existing),
        ("  Failed", failed),
        ("Invitations", invited),
    ] {
        text += &format!("{label:<24}{count:>8}\n");
    }
    let mut notes = vec![format!("A rerun recognises members by {}.", sheet.identified_by)];
    if sheet.rows.iter().all(|it| it.savings.is_none()) {
        notes.push("No row has a \"savings account\", so none is linked.".to_owned());
    }
    if !sheet.ignored.is_empty() {
        notes.push(format!("Ignored columns: {}.", sheet.ignored.join(", ")));
    }
    notes.extend(preview::similar_villages(rows));
    if let Some((first, last)) = files.first().zip(files.last()) {
        let more = if first == last { String::new() } else { format!(" to {}", last.display()) };
        notes.push(format!("Print and then delete {}{more}.", first.display()));
    }
    if dry_run {
        notes.push("This was a dry run: nothing was changed.".to_owned());
    } else if failed > 0 {
        notes.push("Correct the failed rows, and import the whole file again.".to_owned());
    }
    text += "\n";
    text.extend(notes.iter().map(|it| paragraph("", it)));
    let row = |it: &MemberOutcome| {
        json!({
            "row": it.row, "status": it.status, "account": it.account, "detail": it.detail,
            "read": it.read, "notes": it.notes,
        })
    };
    let json = json!({
        "dry_run": dry_run, "new": new, "linked": linked, "existing": existing, "failed": failed,
        "invited": invited, "rows": Value::from_iter(rows.iter().map(row)),
        "columns": Value::from_iter(sheet.columns.clone()), "ignored": sheet.ignored,
        "files": Vec::from_iter(files.iter().map(|it| it.to_string_lossy())),
    });
    let report = Report::new(text, json);
    if failed == 0 { report } else { Report { exit: EXIT_REFUSED, ..report } }
}
