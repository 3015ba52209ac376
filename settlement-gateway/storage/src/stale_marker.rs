//! The stale-journal marker: a persistent record that the journal lacks operations that were once
//! committed, for example after an old backup was restored.
//!
//! The usual evidence is an operations file: a recovery log of committed operations, such as
//! deposits and transfers, kept outside the journal.

use crate::db::{Database, if_migrated, payments};
use crate::journal::StoreError;
use hundi_gateway_types::base::format::show_moment;
use hundi_service::money::{parse_currency, show};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

/// Key of the stale-journal marker in the database's `memo` table, which all of a bank's gateways
/// share.
const MARKER_KEY: [u8; 16] = *b"newer operations";

/// File name suffix for a recovery log (operations file) whose operations the operator has chosen
/// not to restore to the journal. Such a file is never read again.
pub const LOST_SUFFIX: &str = ".lost";

/// Evidence that the journal is stale: committed operations that it lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StaleJournal {
    /// The recovery logs (operations files) that contain the operations missing from the journal.
    /// If `operations` is 0, the problem is instead that the listed log is missing or empty.
    pub files: Vec<PathBuf>,
    /// Number of operations missing from the journal, plus device-to-account links that are found
    /// only in the recovery logs.
    pub operations: u64,
    /// Total amount of the missing operations by currency, in minor units.
    pub moved: BTreeMap<String, u64>,
    /// Fingerprint of the set of missing operations.
    pub digest: String,
    /// Whether the operator has chosen to continue without restoring the missing operations.
    #[serde(default)]
    is_lost: bool,
    /// Number and time of an event that a gateway saw committed but the journal no longer has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    high_water: Option<(u64, u64)>,
    /// Why changes may be lost although no operations file shows any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    doubt: Option<String>,
}

impl fmt::Display for StaleJournal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(doubt) = &self.doubt {
            return f.write_str(doubt);
        }
        if let Some((event, at)) = self.high_water {
            let cause = "a lagging standby has taken over, or an older copy was restored";
            return write!(
                f,
                "the database has lost events up to number {event}, of {}: {cause}",
                show_moment(at)
            );
        }
        let files: Vec<String> = self.files.iter().map(|it| it.display().to_string()).collect();
        let files = files.join(" and ");
        if self.operations == 0 {
            let how =
                "is missing or has no records of this journal: mount its disk, unless it is lost";
            return write!(f, "the operations file {files} {how}");
        }
        let sums = self
            .moved
            .iter()
            .filter_map(|(currency, minor)| Some(show(*minor, parse_currency(currency).ok()?)));
        let sums: Vec<String> = sums.collect();
        let moved = if sums.is_empty() { String::new() } else { format!(" ({})", sums.join(", ")) };
        let (what, are) =
            if self.operations == 1 { ("operation", "is") } else { ("operations", "are") };
        write!(f, "{} {what}{moved} {are} in {files} and not in the books", self.operations)
    }
}

/// Returns any gateway's finding that the journal lacks committed operations, unless the operator
/// has accepted the loss.
pub fn load_active(db: &dyn Database) -> Result<Option<StaleJournal>, StoreError> {
    Ok(read(db)?.filter(|it| !it.is_lost))
}

fn read(db: &dyn Database) -> Result<Option<StaleJournal>, StoreError> {
    let stored = if_migrated(payments::memo(db, &MARKER_KEY))?;
    stored
        .map(|text| serde_json::from_str(&text).map_err(|_| StoreError::invalid_row("memo")))
        .transpose()
}

/// Stores the finding that the journal lacks committed operations, for all gateways to see. `None`
/// clears it.
pub fn save(db: &dyn Database, marker: Option<&StaleJournal>) -> Result<(), StoreError> {
    let Some(marker) = marker else { return if_migrated(payments::delete_memo(db, &MARKER_KEY)) };
    // Serialising plain data cannot fail.
    let text = serde_json::to_string(marker).unwrap_or_default();
    if_migrated(payments::replace_memo(db, &MARKER_KEY, &text))
}

/// Records that the operator chooses to continue without the operations currently reported missing
/// from the journal.
pub fn accept_loss(db: &dyn Database) -> Result<(), StoreError> {
    match read(db)? {
        Some(marker) => save(db, Some(&StaleJournal { is_lost: true, ..marker })),
        None => Ok(()),
    }
}

impl StaleJournal {
    /// Creates a marker for an event that a gateway saw committed but the journal lacks.
    pub fn from_high_water(event: u64, at: u64) -> Self {
        Self {
            digest: format!("event {event} at {at}"),
            high_water: Some((event, at)),
            ..Self::default()
        }
    }

    /// Creates a marker for a possible loss, which `doubt` describes.
    pub fn unconfirmed(doubt: String) -> Self {
        Self { digest: doubt.clone(), doubt: Some(doubt), ..Self::default() }
    }

    /// Whether this marker is from [`StaleJournal::unconfirmed`].
    pub fn is_unconfirmed(&self) -> bool {
        self.doubt.is_some()
    }

    /// Whether the journal was found stale because it lacks the last event that a gateway saw
    /// committed, rather than by comparison with a recovery log (operations file).
    pub fn is_lost_journal(&self) -> bool {
        self.high_water.is_some()
    }

    /// Whether the operator has already accepted the loss of exactly these operations.
    pub fn is_loss_accepted(&self, db: &dyn Database) -> Result<bool, StoreError> {
        Ok(read(db)?.is_some_and(|stored| stored.is_lost && stored.digest == self.digest))
    }

    /// Whether any recovery log that holds the missing operations is in the same directory as
    /// `file`.
    pub fn is_in_same_dir(&self, file: &Path) -> bool {
        self.files.iter().any(|found| found.parent() == file.parent())
    }

    /// Renames the recovery logs (operations files) to `NAME.lost-N` once the operator has chosen
    /// not to restore their operations, so that they are not read again.
    pub fn mark_files_lost(&self) -> io::Result<()> {
        for file in self.files.iter().filter(|it| it.exists()) {
            let lost = |n: u32| PathBuf::from(format!("{}{LOST_SUFFIX}-{n}", file.display()));
            if let Some(free) = (1..).map(lost).find(|it| !it.exists()) {
                fs::rename(file, free)?;
            }
        }
        Ok(())
    }
}
