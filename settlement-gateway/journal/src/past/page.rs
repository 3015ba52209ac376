//! In-memory pages of consecutive events, with a topic index.

use crate::state::event::Event;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem;

/// Size of the index's unsorted buffer. Scanning it costs about as much as searching the sorted
/// runs.
const UNSORTED_MAX: usize = 1_024;

/// The number of events in one chunk of a page.
const CHUNK_EVENTS: usize = 128;

/// Consecutive events and their topic index. Pages are copy-on-write so that concurrent readers see
/// a snapshot; a copy shares all but the newest chunk and the unsorted index buffer.
#[derive(Clone, Debug, Default)]
pub struct Page {
    /// Number of the first event.
    pub(super) first: u64,
    full: Vec<Arc<EventChunk>>,
    newest: EventChunk,
    pub(super) mentions: TopicIndex,
}

#[derive(Clone, Debug, Default)]
struct EventChunk {
    /// Concatenated events. They stay encoded because they are rarely read.
    bytes: Vec<u8>,
    /// The end offset of each event.
    ends: Vec<usize>,
}

/// A write-optimised index of (topic digest, event number) pairs.
#[derive(Clone, Debug, Default)]
pub(super) struct TopicIndex {
    /// Sorted runs, each over twice as long as the next, which keeps lookups and merges
    /// logarithmic.
    runs: Vec<Arc<Vec<(u64, u64)>>>,
    fresh: Vec<(u64, u64)>,
}

impl TopicIndex {
    pub(super) fn insert(&mut self, short: u64, number: u64) {
        self.fresh.push((short, number));
        if self.fresh.len() >= UNSORTED_MAX {
            let mut run = mem::replace(&mut self.fresh, Vec::with_capacity(UNSORTED_MAX));
            run.sort_unstable();
            while let Some(longer) = self.runs.pop_if(|before| before.len() <= 2 * run.len()) {
                let mut longer = Arc::unwrap_or_clone(longer);
                longer.append(&mut run);
                // The stable sort detects the two sorted runs and merges them.
                longer.sort();
                run = longer;
            }
            self.runs.push(Arc::new(run));
        }
    }

    /// The topic's event numbers below `before`, descending.
    pub(super) fn of(&self, short: u64, before: u64) -> Vec<u64> {
        let sorted = self.runs.iter().flat_map(|run| {
            let from = run.partition_point(|it| *it < (short, 0));
            run[from..].iter().take_while(|it| **it < (short, before))
        });
        let fresh = self.fresh.iter().filter(|(of, number)| *of == short && *number < before);
        let mut numbers: Vec<u64> = sorted.chain(fresh).map(|(_, number)| *number).collect();
        numbers.sort_unstable_by(|a, b| b.cmp(a));
        numbers.dedup();
        numbers
    }

    /// Returns all distinct (topic digest, event number) pairs, ascending.
    fn all(&self) -> Vec<(u64, u64)> {
        let mut all: Vec<_> =
            self.runs.iter().flat_map(|run| run.iter()).chain(&self.fresh).copied().collect();
        all.sort();
        all.dedup();
        all
    }
}

impl Page {
    /// Returns the number of the page's first event, or 0 if it is empty.
    pub fn first(&self) -> u64 {
        self.first
    }

    /// The events, oldest first.
    pub fn events(&self) -> impl Iterator<Item = Event> {
        self.events_from(self.first)
    }

    /// The events numbered `from` or higher, oldest first. Earlier events are not decoded.
    pub fn events_from(&self, from: u64) -> impl Iterator<Item = Event> {
        // Decoding cannot fail: this page encoded the events itself.
        (from.max(self.first)..=self.last()).filter_map(|number| self.event(number))
    }

    /// The index as (topic digest, event number) pairs, ascending.
    pub fn mentions(&self) -> Vec<(u64, u64)> {
        self.mentions.all()
    }

    /// Returns the number of the page's last event, or 0 if it is empty.
    pub fn last(&self) -> u64 {
        if self.is_empty() { 0 } else { self.first + self.len() as u64 - 1 }
    }

    pub(super) fn len(&self) -> usize {
        self.full.len() * CHUNK_EVENTS + self.newest.ends.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Adds the next event, and returns its encoding.
    pub(super) fn add(&mut self, event: &Event) -> &[u8] {
        if self.is_empty() {
            self.first = event.number;
        }
        if self.newest.ends.len() == CHUNK_EVENTS {
            // Clone and clear, to reuse the buffers' capacity.
            self.full.push(Arc::new(self.newest.clone()));
            self.newest.bytes.clear();
            self.newest.ends.clear();
        }
        let EventChunk { bytes, ends } = &mut self.newest;
        let from = bytes.len();
        event.encode_to(bytes);
        ends.push(bytes.len());
        &bytes[from..]
    }

    pub(super) fn event(&self, number: u64) -> Option<Event> {
        let at =
            usize::try_from(number.checked_sub(self.first)?).ok().filter(|at| *at < self.len())?;
        let EventChunk { bytes, ends } =
            self.full.get(at / CHUNK_EVENTS).map_or(&self.newest, |it| it);
        let at = at % CHUNK_EVENTS;
        let from = at.checked_sub(1).and_then(|before| ends.get(before)).copied();
        Event::decode(bytes.get(from.unwrap_or(0)..*ends.get(at)?)?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::event::Change;
    use alloc::collections::BTreeSet;

    #[test]
    fn cloned_page_shares_full_chunks_and_ignores_later_events() {
        let event = |number| Event {
            number,
            at: number,
            change: Change::Operated,
            transactions: Vec::new(),
        };
        let mut page = Page::default();
        (7..1_007).for_each(|number| _ = page.add(&event(number)));
        let copy = page.clone();
        (1_007..1_300).for_each(|number| _ = page.add(&event(number)));
        assert!(copy.events().eq((7..1_007).map(event)) && page.events().eq((7..1_300).map(event)));
        assert_eq!((copy.event(1_007), copy.event(1_200), copy.last()), (None, None, 1_006));
        assert_eq!(
            copy.full.iter().zip(&page.full).filter(|(one, other)| Arc::ptr_eq(one, other)).count(),
            7
        );
    }

    #[test]
    fn events_from_accepts_start_before_within_or_after_page() {
        let mut page = Page::default();
        assert_eq!(page.events_from(0).count(), 0);
        for number in 7..300 {
            page.add(&Event { number, at: 0, change: Change::Operated, transactions: Vec::new() });
        }
        for (from, first) in [(0, 7), (7, 7), (135, 135), (299, 299), (300, 300), (u64::MAX, 300)] {
            assert!(page.events_from(from).map(|event| event.number).eq(first..300), "{from}");
        }
    }

    #[test]
    fn topic_index_finds_events_across_sorted_runs_and_buffer() {
        let (mut mentions, mut all) = (TopicIndex::default(), BTreeSet::new());
        for number in 0..9_000 {
            // A few unordered topics, with duplicates.
            for short in [number * 7 % 31, number * 7 % 31, 100 + number % 2] {
                mentions.insert(short, number);
                all.insert((short, number));
            }
        }
        assert!(mentions.runs.len() > 1 && !mentions.fresh.is_empty());
        assert!(mentions.all().into_iter().eq(all.iter().copied()));
        for (short, before) in [(0, 9_000), (30, 4_321), (101, 8_999), (5, 0), (77, 9_000)] {
            let there = all.range((short, 0)..(short, before)).rev().map(|(_, number)| *number);
            assert!(mentions.of(short, before).into_iter().eq(there), "{short} below {before}");
        }
    }
}
