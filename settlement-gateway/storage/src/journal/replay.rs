//! Applies stored events to the bank's state, and tells a damaged journal from a failed read.

use super::{JournalStore, StoreError};
use hundi_journal::apply::ApplyError;
use hundi_journal::bank::Bank;
use hundi_journal::event::Event;
use hundi_ledger::id::BankNumber;
use thiserror::Error;

/// Error loading the bank's in-memory state from its journal.
#[derive(Debug, Error)]
pub enum LoadError {
    /// The journal cannot be read.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// An event cannot be applied to the state built from the preceding events.
    #[error(
        "cannot replay event {number} ({error}): the journal is damaged or belongs to another bank"
    )]
    Replay {
        /// Number of the event that failed.
        number: u64,
        /// Reason that the event could not be applied.
        error: ApplyError,
    },
    /// The bank is not part of the network, or the snapshot belongs to another bank.
    #[error(
        "the journal does not belong to bank {0} of this network: check that the journal, keys and network file match"
    )]
    NotABank(BankNumber),
}

/// Applies the next journal event to the in-memory ledger.
///
/// # Errors
/// Fails if the event is inconsistent with the state, or depends on history that could not be read.
pub fn apply_event(
    journal: &dyn JournalStore,
    bank: &mut Bank,
    event: &Event,
) -> Result<(), LoadError> {
    bank.apply(event).map_err(|error| match journal.sound() {
        Ok(()) => LoadError::Replay { number: event.number, error },
        Err(unread) => unread.into(),
    })
}
