//! Event lookup by customer, device or payment (topic): the `Archive` implementation for
//! PostgreSQL.

use super::connection::{PgError, Session};
use super::{Address, Postgres, event_index};
use crate::journal::lowest_declined_limit;
use hundi_journal::event::Event;
use hundi_journal::past::{Archive, Topic};
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::Amount;
use std::sync::atomic::Ordering;

impl Postgres {
    /// Looks up past events. A failure returns an empty list, which the caller may act on, so it
    /// also blocks appends until the bank's in-memory state is reloaded.
    fn query_archive(
        &self,
        look: impl AsyncFn(&mut Session, &Address) -> Result<Vec<Event>, PgError>,
    ) -> Vec<Event> {
        let found = self.with_retry(async |session| look(session, &self.connector.address).await);
        found.unwrap_or_else(|error| {
            tracing::error!(%error, "cannot read archived events: discarding uncommitted changes");
            self.reads_ok.store(false, Ordering::Release);
            Vec::new()
        })
    }
}

impl Archive for Postgres {
    fn about(&self, topic: &Topic, before: u64, max: usize) -> Vec<Event> {
        self.query_archive(async |session, place| {
            event_index::about(session, &self.network, topic, before, max, place).await
        })
    }

    fn since(&self, topic: &Topic, after: u64, max: usize) -> Vec<Event> {
        self.query_archive(async |session, place| {
            event_index::since(session, &self.network, topic, after, max, place).await
        })
    }

    fn refused(&self, author: &PublicKey) -> Amount {
        lowest_declined_limit(self, author)
    }
}
