//! Persistence of per-author summaries for fast start-up. Each is written atomically with the items
//! that it describes, and a marker records when all are present.

use super::Relay;
use crate::limits::SUMMARIES_PER_CALL_MAX;
use crate::step::Step;
use hundi_ledger::codec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::item::Subject;
use hundi_ledger::replica::Replica;
use hundi_ledger::replica::key::{subject_bytes, subject_from_bytes};

const PREFIX: &[u8] = b"author/";
/// Other rows that a rollback must discard. Earlier releases take them for damaged summaries, which
/// they delete, whereas an unknown prefix would stop a wallet from opening.
const DISPOSABLE_PREFIX: &[u8] = b"author/~";
/// Stored while every author has a summary that holds.
const MARK_KEY: &[u8] = b"authors";
/// What summaries say and how they are spelled; another number is loaded in full.
const MARK: u8 = 2;

impl Relay {
    /// Stores the summaries of the authors that changed, with what changed them. After a load in
    /// full there are many: a part of them with each call, and the mark with the last.
    pub(crate) fn write_summaries(&mut self, step: &mut Step<'_>) {
        let count = if self.summarised { usize::MAX } else { SUMMARIES_PER_CALL_MAX };
        for (author, summary) in self.replica.take_summaries(count) {
            let key = [PREFIX, &subject_bytes(&Subject::Author(author))].concat();
            step.write_row(key, summary);
        }
        if !self.summarised && !self.replica.has_summaries() && step.has_writes() {
            step.put_state(MARK_KEY.to_vec(), &mark(&self.replica));
            self.summarised = true;
        }
    }

    /// Whether summaries wait for the next call.
    pub(crate) fn owes_summaries(&self) -> bool {
        !self.summarised && self.replica.has_summaries()
    }
}

/// What the mark says: how summaries are spelled, and of which scope they are.
fn mark(replica: &Replica) -> (u8, u8, u64) {
    (MARK, replica.scope().bits(), replica.scope().first())
}

pub(crate) fn is_mark(key: &[u8]) -> bool {
    key == MARK_KEY
}

/// Whether a mark speaks of summaries that `replica` can take.
pub(crate) fn marks(replica: &Replica, bytes: &[u8]) -> bool {
    bytes == codec::encode(&mark(replica))
}

pub(crate) fn is_summary(key: &[u8]) -> bool {
    // A bank's number may begin with that byte too, but no such row has the length of an author.
    key.starts_with(PREFIX) && (!key.starts_with(DISPOSABLE_PREFIX) || author_of(key).is_some())
}

/// Whose summary a part of the state is.
pub(crate) fn author_of(key: &[u8]) -> Option<AuthorId> {
    match subject_from_bytes(key.strip_prefix(PREFIX)?)? {
        Subject::Author(author) => Some(author),
        Subject::Bank(_) => None,
    }
}
