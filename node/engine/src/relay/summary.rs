//! Persistence of per-author summaries for fast start-up. Each is written atomically with the items
//! that it describes, and a marker records when all are present.

use super::Relay;
use crate::limits::SUMMARIES_PER_CALL_MAX;
use crate::links::NEIGHBOUR_PREFIX;
use crate::step::Step;
use hundi_ledger::codec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::item::Subject;
use hundi_ledger::replica::Replica;
use hundi_ledger::replica::key::{subject_bytes, subject_from_bytes};

const PREFIX: &[u8] = b"author/";
/// Key prefix of state rows that an earlier release should discard after a downgrade. It looks like
/// a summary key, so such a release deletes the rows as damaged. An unknown prefix would stop its
/// wallet from opening.
const DISPOSABLE_PREFIX: &[u8] = b"author/~";
/// Key of the marker row that is present only while every author has a valid stored summary.
pub const MARKER_KEY: &[u8] = b"authors";
/// Version of the summary format. A store with another version is loaded in full.
const FORMAT_VERSION: u8 = 2;

impl Relay {
    /// Writes the start-up summaries of authors whose records changed, in the same batch as those
    /// records. If all summaries are being rebuilt, the work is spread over several calls, and the
    /// last one marks the set as complete.
    pub(crate) fn write_summaries(&mut self, step: &mut Step<'_>) {
        let count = if self.summarised { usize::MAX } else { SUMMARIES_PER_CALL_MAX };
        for (author, summary) in self.replica.take_summaries(count) {
            let key = [PREFIX, &subject_bytes(&Subject::Author(author))].concat();
            step.write_row(key, summary);
        }
        if !self.summarised && !self.replica.has_summaries() && step.has_writes() {
            step.put_state(MARKER_KEY.to_vec(), &marker_value(&self.replica));
            self.summarised = true;
        }
    }

    /// Returns whether the per-author summaries are being rebuilt, and some remain to be written.
    pub(crate) fn has_summary_backlog(&self) -> bool {
        !self.summarised && self.replica.has_summaries()
    }
}

/// Returns the value of the row that marks the summaries as complete: their format version, and the
/// range of author ids that the replica covers.
fn marker_value(replica: &Replica) -> (u8, u8, u64) {
    (FORMAT_VERSION, replica.scope().bits(), replica.scope().first())
}

pub(crate) fn is_marker_key(key: &[u8]) -> bool {
    key == MARKER_KEY
}

/// Returns whether the stored marker row (`bytes`) was written for the current summary format and
/// for the range of author ids that `replica` covers.
pub(crate) fn marker_matches(replica: &Replica, bytes: &[u8]) -> bool {
    bytes == codec::encode(&marker_value(replica))
}

/// Whether a state row is an author's summary, which a full load writes anew.
pub fn is_summary(key: &[u8]) -> bool {
    // A summary's key also matches `DISPOSABLE_PREFIX` if its bank number starts with the byte `~`.
    // The length tells them apart: only a summary's key parses as an author id.
    let is_other = key.starts_with(DISPOSABLE_PREFIX)
        || key.starts_with(NEIGHBOUR_PREFIX)
        || key.starts_with(crate::notes::PREFIX)
        || crate::wallet::is_wallet_key(key);
    key.starts_with(PREFIX) && (!is_other || author_of(key).is_some())
}

/// Parses the author from the key of a summary row.
pub(crate) fn author_of(key: &[u8]) -> Option<AuthorId> {
    match subject_from_bytes(key.strip_prefix(PREFIX)?)? {
        Subject::Author(author) => Some(author),
        Subject::Bank(_) => None,
    }
}
