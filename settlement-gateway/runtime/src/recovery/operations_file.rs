//! Operations file: an append-only JSON Lines log for recovery after the journal is lost. It holds
//! the data that cannot be collected from peers: online money movements (operations), device
//! ownership, and events such as holds, refunds and key revocations (recovery records).
//!
//! The log is copied from the journal, so it also covers other gateways that share that journal. It
//! contains no customer names, because they could not be erased from an append-only file.

pub mod flush;
pub mod records;
pub(crate) mod replayed;

use super::rebuild::accounts::{DeviceEnrolment, ExportedOperation};
use super::{stale_journal, tasks};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_storage::stale_marker::{self, StaleJournal};
use hundi_journal::bank::Bank;
use hundi_journal::event::{Change, Event};
use hundi_journal::input::Operation;
use hundi_journal::record::Record;
use hundi_ledger::id::BankNumber;
use replayed::EncodedRecord;
use serde::{Deserialize, Serialize};
use std::fs::{File, Metadata, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use thiserror::Error;

/// Limits on one append to the recovery log, in bytes written and journal events read. They bound
/// memory use and shutdown delay on a long journal.
const CHUNK_BYTES: usize = 1 << 16;
const CHUNK_EVENTS: u64 = 100_000;
/// Maximum line length. The longest real line, a bill split 64 ways, is about 5,300 bytes.
const LINE_BYTES_MAX: u64 = 16_384;

/// One JSON line of the recovery log (operations file).
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Line {
    /// Number of the event in the journal.
    event: u64,
    #[serde(flatten)]
    pub(crate) said: LineContent,
}

/// The change that one line of the recovery log describes.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum LineContent {
    /// An operation that moved money.
    Moved(ExportedOperation),
    /// The enrolment of a device in an account.
    Joined(DeviceEnrolment),
    /// An event to replay unchanged, such as a hold, refund or key revocation. Any money that it
    /// moved follows as separate `Moved` lines, for external tools that cannot decode it.
    Recorded { record: EncodedRecord },
}

/// Returns the contents of the lines to write for a journal event.
fn line_contents(event: &Event, number: BankNumber) -> impl Iterator<Item = LineContent> {
    let joined = match &event.change {
        Change::Enrolled { author, customer, .. } => {
            Some(DeviceEnrolment::new(*author, *customer, number))
        }
        _ => None,
    };
    let moved = event.transactions.iter().filter_map(Operation::of);
    let moved = moved.map(move |operation| {
        LineContent::Moved(ExportedOperation::from_operation(&operation, number))
    });
    let record = Record::of(event).map(|it| LineContent::Recorded { record: it.into() });
    joined.map(LineContent::Joined).into_iter().chain(record).chain(moved)
}

/// Error opening or writing the recovery log (operations file).
#[derive(Debug, Error)]
pub enum WriteError {
    #[error("{0}")]
    File(#[from] io::Error),
    #[error("{0}")]
    Store(#[from] StoreError),
    #[error("the file's last line does not match this journal")]
    JournalMismatch,
}

/// Position up to which the journal has been copied to the recovery log (operations file).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileCursor {
    /// Event number of the file's last line; 0 if the file is empty.
    last: u64,
    /// Number of the next journal event to read.
    pub next: u64,
}

/// A recovery log (operations file) that is open for appending.
#[derive(Debug)]
pub struct OperationsWriter {
    pub path: PathBuf,
    file: File,
    pub cursor: FileCursor,
}

impl OperationsWriter {
    /// Opens or creates the file for appending. Fails if its last line does not match the journal.
    pub(crate) fn open(
        path: &Path,
        journal: &dyn JournalStore,
        number: BankNumber,
    ) -> Result<Self, WriteError> {
        let file = OpenOptions::new().read(true).append(true).create(true).mode(0o600).open(path);
        let mut file = file?;
        let (whole, last) = last_line(&mut file)?;
        // Discard an incomplete last line.
        file.set_len(whole)?;
        let (mut last_event, mut matches_journal) = (0, true);
        if let Some(last) = last.transpose().map_err(io::Error::from)? {
            (last_event, matches_journal) = (last.event, false);
            journal.read(last.event, &mut |event| {
                matches_journal = line_contents(&event, number).any(|content| content == last.said);
                false
            })?;
        }
        let reached = FileCursor { last: last_event, next: last_event + 1 };
        let opened = Self { path: path.to_path_buf(), file, cursor: reached };
        if matches_journal { Ok(opened) } else { Err(WriteError::JournalMismatch) }
    }

    /// Like `OperationsWriter::open`, but renames a file that does not match the journal and
    /// starts a new one. The caller must have checked that the old file holds nothing that this
    /// bank's journal lacks.
    pub fn open_or_rotate(
        path: &Path,
        journal: &dyn JournalStore,
        number: BankNumber,
    ) -> Result<Self, WriteError> {
        match Self::open(path, journal, number) {
            Err(WriteError::JournalMismatch) => {
                let numbered = |n: u32| PathBuf::from(format!("{}.{n}", path.display()));
                if let Some(free) = (1..).map(numbered).find(|it| !it.exists()) {
                    tracing::info!(file = %free.display(), "rotating the operations file and writing a new one");
                    std::fs::rename(path, free)?;
                }
                Self::open(path, journal, number)
            }
            opened => opened,
        }
    }

    /// Returns whether the path still refers to the open file (same device and inode).
    pub fn is_in_place(&self) -> bool {
        let of = |it: Metadata| (it.dev(), it.ino());
        let named = std::fs::metadata(&self.path).map(of);
        named.is_ok_and(|named| self.file.metadata().map(of).is_ok_and(|open_id| open_id == named))
    }

    /// Reopens the recovery log after an error. If its last line is unchanged, resumes at the
    /// previous writer's journal position, `before`, to avoid rereading events that produced no
    /// lines.
    pub fn reopen(
        path: &Path,
        journal: &dyn JournalStore,
        number: BankNumber,
        before: Option<FileCursor>,
    ) -> Result<Self, WriteError> {
        let opened = Self::open(path, journal, number)?;
        let reached = before.filter(|it| it.last == opened.cursor.last).unwrap_or(opened.cursor);
        Ok(Self { cursor: reached, ..opened })
    }

    /// Appends the next chunk of committed events. Returns whether more may remain.
    pub fn append_chunk(
        &mut self,
        journal: &dyn JournalStore,
        number: BankNumber,
    ) -> Result<bool, WriteError> {
        let (mut lines, mut reached, mut is_part) = (Vec::new(), self.cursor, false);
        let end = reached.next + CHUNK_EVENTS;
        journal.read(reached.next, &mut |event| {
            for content in line_contents(&event, number) {
                let line = Line { event: event.number, said: content };
                // Serialising this plain data cannot fail.
                lines.extend(serde_json::to_vec(&line).unwrap_or_default());
                lines.push(b'\n');
                reached.last = event.number;
            }
            reached.next = event.number + 1;
            is_part = lines.len() >= CHUNK_BYTES || reached.next >= end;
            !is_part
        })?;
        if !lines.is_empty() {
            self.write(&lines)?;
        }
        self.cursor = reached;
        Ok(is_part)
    }

    /// Appends and syncs the lines, rolling back on failure: a partly written event would later be
    /// mistaken for a complete one.
    fn write(&mut self, lines: &[u8]) -> io::Result<()> {
        let length = self.file.metadata()?.len();
        let written = self.file.write_all(lines).and_then(|()| self.file.sync_data());
        written.inspect_err(|_| drop(self.file.set_len(length)))
    }
}

/// Returns the byte length of the file's complete lines, and the result of parsing the last one.
pub(crate) fn last_line(file: &mut File) -> io::Result<(u64, Option<serde_json::Result<Line>>)> {
    let length = file.metadata()?.len();
    let from = length.saturating_sub(2 * LINE_BYTES_MAX);
    let mut end = Vec::new();
    file.seek(SeekFrom::Start(from))?;
    file.read_to_end(&mut end)?;
    let whole = end.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
    let last = end[..whole].trim_ascii_end().rsplit(|byte| *byte == b'\n').next();
    let last = last.filter(|line| !line.is_empty());
    Ok((from + whole as u64, last.map(serde_json::from_slice)))
}

/// State of the recovery log (operations file) relative to the journal.
#[derive(Debug)]
pub enum OperationsFileState {
    /// The file matches the journal and is being appended to.
    Active(OperationsWriter),
    /// The file holds changes that the journal lacks. It must be preserved for recovery, and
    /// payment processing must halt.
    AheadOfJournal(PathBuf, StaleJournal),
}

impl OperationsFileState {
    /// Opens the recovery log for appending, unless it shows that the journal has lost changes.
    /// `is_old` means that the journal was restored from a backup.
    pub fn open(
        path: &Path,
        (journal, db, bank): (&dyn JournalStore, &dyn Database, &Bank),
        is_old: bool,
    ) -> Result<Self, WriteError> {
        let mut stale = stale_journal::find(path, (bank, &tasks::deferred(db)?), is_old)?;
        // The operator is already asked to accept the loss of whatever a missing file held.
        if let Some(missing) = stale.as_mut().filter(|it| it.operations == 0)
            && let Some(asked) = stale_marker::load_active(db)?.filter(|it| it.is_unconfirmed())
        {
            *missing = asked;
        }
        // Every missing file has the same digest, so an acceptance may be that of an earlier loss.
        if let Some(lost) = stale.as_ref().filter(|it| it.operations > 0)
            && lost.is_loss_accepted(db)?
        {
            lost.mark_files_lost()?;
            stale = None;
        }
        if stale.is_some()
            || stale_marker::load_active(db)?.is_some_and(|it| it.is_in_same_dir(path))
        {
            stale_marker::save(db, stale.as_ref())?;
        }
        let Some(stale) = stale else {
            let begun = OperationsWriter::open_or_rotate(path, journal, bank.number());
            return begun.map(Self::Active);
        };
        if !is_old && path.exists() {
            match OperationsWriter::open(path, journal, bank.number()) {
                // The current log matches the journal, so the changes that the journal lacks are
                // only in rotated logs. Earlier releases let an operator resume payments without
                // importing those, so do not halt payments again.
                Ok(written) if written.cursor.last > 0 => return Ok(Self::Active(written)),
                Ok(_) | Err(WriteError::JournalMismatch) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Self::AheadOfJournal(path.to_path_buf(), stale))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_storage::journal::Unit;
    use hundi_gateway_storage::journal::embedded::Embedded;
    use hundi_journal::account::{Account, CustomerId};
    use hundi_journal::event::{Change, Event};
    use hundi_journal::transaction::{Key, Transaction};
    use hundi_ledger::id::NetworkId;
    use hundi_ledger::money::{Amount, Currency};

    fn paid_in(number: u64) -> Event {
        let (currency, amount) = (Currency::new("INR").unwrap(), Amount::new(number).unwrap());
        let (key, to) =
            (Key::Operation([number as u8; 16]), Account::Customer(CustomerId([1; 16])));
        let moved = Transaction::transfer(key, currency, Account::Nostro, to, amount).unwrap();
        Event { number, at: 9, transactions: vec![moved], change: Change::Operated }
    }

    #[test]
    fn long_journal_is_copied_in_chunks_and_resumed_after_reopen() {
        let dir = tempfile::tempdir().unwrap();
        let journal = Embedded::open(&dir.path().join("journal"), NetworkId([0; 32])).unwrap();
        let events: Vec<Event> = (1..=2_000).map(paid_in).collect();
        journal.append(&Unit { events, ..Unit::default() }).unwrap();
        let (path, bank) = (dir.path().join("operations"), BankNumber(1));
        let mut written = OperationsWriter::open(&path, &journal, bank).unwrap();
        assert!(written.append_chunk(&journal, bank).unwrap(), "more chunks remain");
        let begun = written.cursor;
        assert!(begun.next < 2_000);
        // A new writer resumes at the end of the file.
        let mut written = OperationsWriter::open(&path, &journal, bank).unwrap();
        assert_eq!(written.cursor, begun);
        while written.append_chunk(&journal, bank).unwrap() {}
        let end = FileCursor { last: 2_000, next: 2_001 };
        assert_eq!(written.cursor, end);
        let lines = std::fs::read_to_string(&path).unwrap();
        let lines = lines.lines().map(|line| serde_json::from_str::<Line>(line).unwrap().event);
        assert!(lines.eq(1..=2_000), "each once, in order");

        // Reopening keeps the cursor if the events read since the last line produced no output.
        let looked_at = FileCursor { next: 9_000, ..end };
        let again =
            |before| OperationsWriter::reopen(&path, &journal, bank, Some(before)).unwrap().cursor;
        assert_eq!(again(looked_at), looked_at);
        assert_eq!(again(begun), end);
    }
}
