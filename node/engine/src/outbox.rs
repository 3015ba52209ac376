//! A gateway's durable handover between its mesh node and its bank, so that start-up need not
//! compare their whole stores.
//!
//! The *outbox* lists the stored items that the bank has yet to process. It omits log entries,
//! whose pending state the replica already tracks. The *cursor* records how far the bank's records
//! have been published. Without a cursor, the gateway compares everything.

use crate::error::LoadError;
use crate::input::Source;
use crate::limit_counters::Cap;
use crate::limits::OUTBOX_ITEMS_MAX;
use crate::step::{Step, take_rows};
use alloc::vec::Vec;
use hundi_ledger::codec;
use hundi_ledger::replica::Key;
use hundi_ledger::sorted::SortedMap;

const PREFIX: &[u8] = b"author/~outbox/";
const CURSOR_KEY: &[u8] = b"author/~bank_cursor";

#[derive(Debug, Default)]
pub(crate) struct Outbox {
    pub(crate) is_enabled: bool,
    keys: SortedMap<Key, ()>,
    cursor: Option<Vec<u8>>,
    /// Whether the outbox was full and dropped an item. If so, no cursor is stored from then on,
    /// which makes the next start-up compare the node's and the bank's stores in full.
    has_overflowed: bool,
}

impl Outbox {
    /// Removes the outbox's rows from `state` and decodes them.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        let cursor = state.extract_if(.., |(key, _)| key == CURSOR_KEY).next().map(|row| row.1);
        Ok(Self { keys: take_rows(state, PREFIX)?, cursor, ..Self::default() })
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = Key> {
        self.keys.keys().copied()
    }

    pub(crate) fn cursor(&self) -> Option<&[u8]> {
        self.cursor.as_deref()
    }

    pub(crate) fn set_cursor(&mut self, step: &mut Step<'_>, cursor: Option<Vec<u8>>) {
        let cursor = cursor.filter(|_| !self.has_overflowed);
        if cursor != self.cursor {
            step.write_row(CURSOR_KEY.to_vec(), cursor.clone());
            self.cursor = cursor;
        }
    }

    /// Queues a newly stored item for submission to the bank, unless it came from the bank.
    pub(crate) fn note_new(&mut self, step: &mut Step<'_>, key: Key, source: Source) {
        if source != Source::Local || matches!(key, Key::Receipt(..) | Key::Proof(_)) {
            self.add(step, key);
        }
    }

    pub(crate) fn add(&mut self, step: &mut Step<'_>, key: Key) {
        if !self.is_enabled || matches!(key, Key::Entry(..)) || self.keys.contains_key(&key) {
            return;
        }
        if self.keys.len() < OUTBOX_ITEMS_MAX {
            self.keys.insert(key, ());
            step.write_row(row_key(&key), Some(codec::encode(&key)));
        } else {
            step.limit_reached(Cap::DeferredItems);
            self.has_overflowed = true;
            self.set_cursor(step, None);
        }
    }

    pub(crate) fn remove(&mut self, step: &mut Step<'_>, key: &Key) {
        if self.keys.remove(key).is_some() {
            step.write_row(row_key(key), None);
        }
    }
}

/// Whether a state row is the cursor or belongs to the outbox.
pub fn is_outbox_key(key: &[u8]) -> bool {
    key == CURSOR_KEY || key.starts_with(PREFIX)
}

fn row_key(key: &Key) -> Vec<u8> {
    [PREFIX, blake3::hash(&codec::encode(key)).as_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::StoreOverlay;
    use hundi_ledger::id::{BankNumber, NetworkId};

    #[test]
    fn outbox_overflow_discards_saved_resume_position() {
        let key =
            |number: usize| Key::Certificate(BankNumber((number >> 16) as u16), number as u16);
        let keys = (1..OUTBOX_ITEMS_MAX).map(|number| (key(number), ())).collect();
        let mut outbox = Outbox { is_enabled: true, keys, ..Outbox::default() };
        let shelf = SortedMap::new();
        let mut step =
            Step::new(0, [0; 32], NetworkId([0; 32]), &shelf, StoreOverlay::default(), 0);
        outbox.set_cursor(&mut step, Some(b"first".into()));
        outbox.add(&mut step, key(0));
        assert_eq!((outbox.cursor(), step.caps.len()), (Some(&b"first"[..]), 0));

        outbox.add(&mut step, key(OUTBOX_ITEMS_MAX));
        assert_eq!((outbox.cursor(), &step.caps[..]), (None, &[Cap::DeferredItems][..]));
        outbox.remove(&mut step, &key(0));
        outbox.set_cursor(&mut step, Some(b"second".into()));
        assert_eq!(outbox.cursor(), None);
    }
}
