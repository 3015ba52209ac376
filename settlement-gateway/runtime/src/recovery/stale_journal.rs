//! Stale journal detection: finds changes that are in the recovery log (operations file) but
//! missing from a journal restored from backup. Payment processing stays halted until `rebuild`
//! replays them or an operator declares them lost. The halt applies to every gateway, even if the
//! log is renamed.

use super::operations_file::{Line, LineContent, last_line};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_storage::stale_marker::{LOST_SUFFIX, StaleJournal};
use hundi_journal::bank::Bank;
use hundi_journal::event::{Change, Event};
use hundi_journal::fault::{Fault, SkippedNumbers};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Seek};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

/// Range of the six-digit codes that an operator types to confirm resuming despite lost data.
const CONFIRMATION_CODES: std::ops::Range<u32> = 100_000..1_000_000;

/// Lists a recovery log (operations file) and its rotated copies: files in the same directory whose
/// names add a suffix such as `.1`.
pub(crate) fn with_rotated_copies(file: &Path) -> io::Result<Vec<PathBuf>> {
    let folder = file.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut found = Vec::new();
    for entry in entries {
        let other = entry?.file_name().to_string_lossy().into_owned();
        let is_one = |rest: &str| {
            let is_other = [LOST_SUFFIX, ".records"].iter().any(|it| rest.contains(it));
            !rest.starts_with(char::is_alphanumeric) && !is_other
        };
        if other.strip_prefix(&*name).is_some_and(is_one) {
            found.push(file.with_file_name(&other));
        }
    }
    found.retain(|it| it.is_file() && !is_database(it));
    found.sort();
    Ok(found)
}

/// Returns whether a file belongs to a SQLite database, such as a mirror named `operations.mirror`.
/// A database in use is recognised by file name, because opening and closing it would release this
/// process's locks on it.
fn is_database(file: &Path) -> bool {
    let (name, mut header) = (file.to_string_lossy(), [0; 6]);
    ["-wal", "-shm", ".part"].iter().any(|suffix| name.ends_with(suffix))
        || Path::new(&format!("{name}-wal")).exists()
        || File::open(file).and_then(|mut it| it.read_exact(&mut header)).is_ok()
            && header == *b"SQLite"
}

/// The bank's state, and the references of the operations that a rebuild deferred to follow-up
/// tasks.
pub type Known<'a> = (&'a Bank, &'a BTreeSet<[u8; 16]>);

/// Result of comparing one recovery log (operations file) with the journal.
#[derive(Debug, Default)]
struct Comparison {
    /// Whether the journal contains at least one of the file's lines.
    overlaps: bool,
    /// Lines missing from the journal, with the currency and amount of those that moved money.
    missing: BTreeMap<String, Option<(String, u64)>>,
}

/// Returns whether the journal contains the change that a line of the recovery log describes.
fn journal_contains((bank, deferred): Known<'_>, content: &LineContent) -> bool {
    match content {
        LineContent::Moved(moved) => moved.reference().is_some_and(|it| {
            deferred.contains(&it) || bank.past().operation(&bank.network().id(), it).is_some()
        }),
        LineContent::Recorded { record } => {
            bank.past().record(&bank.network().id(), record.0.id()).is_some()
        }
        LineContent::Joined(joined) => {
            joined.key(bank.number()).is_some_and(|key| bank.authors().get(&key).is_some())
        }
    }
}

/// Compares a recovery log with the journal. Returns `None` if the file is not a log of this bank.
///
/// If the journal contains the change on the log's last line, earlier lines are not checked: they
/// were either applied or already reported as missing by `rebuild`.
fn compare(file: &Path, known @ (bank, _): Known<'_>) -> io::Result<Option<Comparison>> {
    let mut compared = Comparison::default();
    let mut opened = File::open(file)?;
    if let Some(Ok(last)) = last_line(&mut opened)?.1
        && journal_contains(known, &last.said)
    {
        return Ok(Some(Comparison { overlaps: true, ..compared }));
    }
    opened.rewind()?;
    for line in BufReader::new(opened).split(b'\n') {
        // Skip unparsable lines: a concurrent writer may not have finished the last one.
        let Ok(Line { said: content, .. }) = serde_json::from_slice(&line?) else { continue };
        if journal_contains(known, &content) {
            compared.overlaps = true;
            continue;
        }
        let moved = match &content {
            LineContent::Moved(moved) => Some(moved.amount()),
            // The money moved by a hold or refund is also logged as separate `Moved` lines. Skip
            // this line to avoid counting the same change twice.
            LineContent::Recorded { record } if !record.0.transactions().is_empty() => continue,
            LineContent::Joined(_) | LineContent::Recorded { .. } => None,
        };
        compared.missing.insert(serde_json::to_string(&content)?, moved);
    }
    let is_ours = if bank.customers().is_empty() {
        // An empty journal offers nothing to compare, so use the modification time: a file last
        // written before this payment network was founded is left over from another installation.
        let written = fs::metadata(file)?.modified()?.duration_since(UNIX_EPOCH);
        written.unwrap_or_default().as_secs() >= u64::from(bank.network().definition().start)
    } else {
        compared.overlaps || fs::metadata(file)?.len() == 0
    };
    Ok(is_ours.then_some(compared))
}

/// Returns whether a recovery log (operations file) was written from this journal or a later state
/// of it.
pub(crate) fn belongs_to_bank(file: &Path, bank: &Bank) -> io::Result<bool> {
    Ok(compare(file, (bank, &BTreeSet::new()))?.is_some())
}

/// Finds changes that are in a recovery log or its rotated copies but not in the journal.
///
/// `is_old` means that the journal was restored. It is then also reported as stale if the log is
/// missing or empty, since the lost log may have held newer changes.
pub fn find(
    file: &Path,
    known @ (bank, _): Known<'_>,
    is_old: bool,
) -> io::Result<Option<StaleJournal>> {
    let (mut stale, mut missing) = (StaleJournal::default(), BTreeMap::new());
    let mut is_there = false;
    for path in with_rotated_copies(file)? {
        let Some(compared) = compare(&path, known)? else { continue };
        is_there |= compared.overlaps;
        if !compared.missing.is_empty() {
            stale.files.push(path);
            missing.extend(compared.missing);
        }
    }
    if missing.is_empty() && (!is_old || is_there || bank.customers().is_empty()) {
        return Ok(None);
    }
    if missing.is_empty() {
        stale.files.push(file.to_path_buf());
    }
    let mut digest = blake3::Hasher::new();
    for (key, moved) in missing {
        digest.update(key.as_bytes());
        stale.operations += 1;
        if let Some((currency, minor)) = moved {
            let sum = stale.moved.entry(currency).or_default();
            *sum = sum.saturating_add(minor);
        }
    }
    stale.digest = digest.finalize().to_hex().to_string();
    Ok(Some(stale))
}

/// Derives the code that an operator must enter to resume payment processing although the journal
/// has lost changes. Returns `None` if there is no evidence of a loss. The code is stable during
/// one halt of processing and changes with the next.
pub fn confirmation_code(fault: Option<&Fault>, stale: Option<&StaleJournal>) -> Option<u32> {
    let conflict = fault.filter(|fault| !fault.records.is_empty());
    if conflict.is_none() && stale.is_none() {
        return None;
    }
    let since = fault.map_or(0, |fault| fault.at);
    let about = stale.map_or("", |stale| stale.digest.as_str());
    let hash = blake3::hash(format!("{since} {about}").as_bytes());
    let drawn = hash.as_bytes()[..4].iter().fold(0, |drawn, byte| drawn << 8 | u32::from(*byte));
    Some(CONFIRMATION_CODES.start + drawn % (CONFIRMATION_CODES.end - CONFIRMATION_CODES.start))
}

/// Returns the time (Unix seconds) up to which a restored journal is complete, or `None` if the
/// halt (`fault`) was not caused by a restore.
pub fn known_until(
    journal: &dyn JournalStore,
    fault: &Fault,
    events: u64,
) -> Result<Option<u64>, StoreError> {
    if fault.unseen == SkippedNumbers::default() {
        return Ok(None);
    }
    let mut stopped = journal.first_since(fault.at, events)?;
    // A rebuild that still lacks data ends the halt and begins another. The first halt counts.
    // The events between two halts have the time of the later one or, if the rebuild backdated
    // them to a recovered bulletin, of the earlier one.
    let is_halt = |event: &Event| matches!(event.change, Change::Restored { .. });
    while stopped > 1
        && let Some(previous) = journal.event(stopped - 1)?
    {
        let first = journal.first_since(previous.at, stopped - 2)?;
        if !is_halt(&previous) && !journal.event(first)?.as_ref().is_some_and(is_halt) {
            break;
        }
        stopped = first;
    }
    journal.decided_at(stopped.saturating_sub(1).max(1))
}
