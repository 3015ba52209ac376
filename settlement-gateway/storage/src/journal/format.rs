//! Journal format versioning. Each store has a version marker that every release checks before it
//! reads an event: the segment header of the embedded store, the `serves` column in PostgreSQL, and
//! the version of a backup.

use super::StoreError;
use hundi_journal::event::{Change, Event, FORMAT};

/// The latest journal format that this release supports.
pub const SUPPORTED: u16 = FORMAT;

/// Rejects a journal format newer than this release supports. Stamping the store with it would stop
/// this release from opening the store again.
pub(super) fn check(format: u16) -> Result<(), StoreError> {
    if format <= SUPPORTED {
        return Ok(());
    }
    let error = format!("format {format} is unknown: this release supports up to {SUPPORTED}");
    Err(StoreError::Refused { place: "the journal".to_owned(), error })
}

/// Returns the new journal format version if the event is a format upgrade. Writers must update the
/// store's version marker before committing it, so that older releases never read events that they
/// cannot decode.
pub fn raised_by(event: &Event) -> Option<u16> {
    if let Change::FormatRaised { version } = event.change {
        Some(version.min(SUPPORTED))
    } else {
        None
    }
}
