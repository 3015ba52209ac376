//! A fingerprint of one journal event, used to check that the journal has not been replaced or
//! rolled back since the gateway last read it.

use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_journal::event::Event;
use serde::{Deserialize, Serialize};

/// An event's number, timestamp and hash. The hash is needed because a journal that lost events
/// reuses their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    pub event: u64,
    pub at: u64,
    hash: [u8; 32],
}

impl Mark {
    pub(crate) fn from_event(event: &Event) -> Self {
        Self { event: event.number, at: event.at, hash: blake3::hash(&event.encode()).into() }
    }

    /// Reads the fingerprint of journal event `number`, or returns `None` if the event does not
    /// exist.
    pub fn read(journal: &dyn JournalStore, number: u64) -> Result<Option<Self>, StoreError> {
        let event = journal.event(number)?.filter(|event| event.number == number);
        Ok(event.as_ref().map(Self::from_event))
    }

    /// Returns whether the journal still contains this event, with the same timestamp and hash.
    pub(crate) fn is_in(&self, journal: &dyn JournalStore) -> Result<bool, StoreError> {
        Ok(Self::read(journal, self.event)? == Some(*self))
    }
}
