//! Event lookup in the embedded store, by the customer, device or payment that events concern
//! (their topic).

use super::chunks::events_of;
use super::{EVENTS, Embedded, read};
use crate::journal::{StoreError, lowest_declined_limit};
use hundi_journal::event::Event;
use hundi_journal::past::{Archive, Topic};
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::Amount;
use std::sync::atomic::Ordering;

/// Reads events by number and caches the last chunk, since successive reads tend to hit it.
struct Reader<'a> {
    journal: &'a Embedded,
    cached_chunk: Option<(u64, Vec<u8>)>,
}

impl Reader<'_> {
    fn read(&mut self, number: u64) -> Result<Event, StoreError> {
        let journal = self.journal;
        let chunks = read(&journal.chunks);
        let first = chunks.range(..=number).next_back().copied();
        let first = first.ok_or_else(|| journal.missing(number))?;
        let chunk = match self.cached_chunk.take() {
            Some((cached_first, chunk)) if cached_first == first => chunk,
            _ => journal.store.get(EVENTS, &first.to_be_bytes())?.unwrap_or_default(),
        };
        drop(chunks);
        let at = usize::try_from(number - first).unwrap_or(usize::MAX);
        let event = journal.decode(number, events_of(&chunk).nth(at))?;
        self.cached_chunk = Some((first, chunk));
        Ok(event)
    }
}

impl Embedded {
    /// Returns up to `max` events about one customer, device or other index key (`topic`), in the
    /// order in which `look` yields candidate event numbers. A read error blocks further appends,
    /// because the caller sees only an empty result and may act on it.
    fn find(
        &self,
        topic: &Topic,
        max: usize,
        look: impl FnOnce(&mut dyn FnMut(u64) -> Result<bool, StoreError>) -> Result<(), StoreError>,
    ) -> Vec<Event> {
        let (mut found, mut reader) = (Vec::new(), Reader { journal: self, cached_chunk: None });
        if max == 0 {
            return found;
        }
        let scan_result = look(&mut |number| {
            let event = reader.read(number)?;
            if event.is_about(&self.network, topic) {
                found.push(event);
            }
            Ok(found.len() < max)
        });
        scan_result.map(|()| found).unwrap_or_else(|error| {
            tracing::error!(%error, "cannot read the journal: processing stops");
            self.reads_ok.store(false, Ordering::Release);
            Vec::new()
        })
    }
}

impl Archive for Embedded {
    fn about(&self, topic: &Topic, before: u64, max: usize) -> Vec<Event> {
        self.find(topic, max, |visit| {
            read(&self.topics).scan_before(&self.store, topic.short(), before, visit)
        })
    }

    fn since(&self, topic: &Topic, after: u64, max: usize) -> Vec<Event> {
        self.find(topic, max, |visit| {
            read(&self.topics).scan_after(&self.store, topic.short(), after, visit)
        })
    }

    fn refused(&self, author: &PublicKey) -> Amount {
        lowest_declined_limit(self, author)
    }
}
