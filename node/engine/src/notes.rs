//! Durable state that the wallet API keeps in the device's store: named texts, which are opaque to
//! the engine, and a log of the payments that have changed.
//!
//! Both are written in the same batch as the entries that they refer to. An idempotency key
//! therefore exists exactly if its payment does, and no change is missed after a crash.

use crate::error::LoadError;
use crate::limits::{CHANGES_MAX, NOTE_BYTES_MAX};
use crate::step::{Step, take_rows};
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Bound;
use hundi_ledger::codec;
use hundi_ledger::sorted::SortedMap;

/// After a downgrade, earlier releases delete the rows with this prefix as damaged author
/// summaries. Any other unknown key would stop their wallets from opening.
pub(crate) const PREFIX: &[u8] = b"author/notes/";
const TEXT_PREFIX: &[u8] = b"author/notes/text/";
const CHANGE_PREFIX: &[u8] = b"author/notes/change/";
/// More changes in a row make a wallet open faster, but each rewrites its row.
const CHANGES_PER_ROW: u64 = 16;

/// The notes and the change log, from [`crate::Engine::notes`].
#[derive(Debug, Default)]
pub struct Notes {
    texts: SortedMap<String, String>,
    /// The IDs of the changed payments, one per line, by the first line's cursor. Cursors are
    /// consecutive.
    changes: SortedMap<u64, String>,
}

impl Notes {
    /// Returns the text of a note.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.texts.get(name).map(String::as_str)
    }

    /// Returns the texts of the notes whose names begin with `prefix`, in order of name.
    pub fn below<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a str> {
        let from = self.texts.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        from.take_while(move |(name, _)| name.starts_with(prefix)).map(|(_, text)| text.as_str())
    }

    /// Returns the cursor of the latest change, or 0 if there was none.
    pub fn cursor(&self) -> u64 {
        self.changes.last_key_value().map_or(0, |(first, ids)| last_cursor(*first, ids))
    }

    /// Returns the changes after `cursor`, oldest first, each with its cursor and payment ID.
    /// Returns `None` if the log no longer has all of them, or never issued that cursor.
    pub fn changes_after(&self, cursor: u64) -> Option<impl Iterator<Item = (u64, &str)>> {
        let before = self.changes.first_key_value().map_or(0, |(first, _)| first - 1);
        let is_complete = match cursor {
            0 => self.cursor() - before < CHANGES_MAX as u64,
            _ => (before..=self.cursor()).contains(&cursor),
        };
        let rows = self.changes.range(cursor.saturating_sub(CHANGES_PER_ROW)..);
        let changes = rows.flat_map(|(first, ids)| (*first..).zip(ids.split('\n')));
        is_complete.then(|| changes.filter(move |(at, _)| *at > cursor))
    }

    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        let texts = take_rows(state, TEXT_PREFIX)?;
        Ok(Self { texts, changes: take_rows(state, CHANGE_PREFIX)? })
    }

    /// Stores or deletes a note. One that the store could not hold is ignored.
    pub(crate) fn write(&mut self, step: &mut Step<'_>, name: String, text: Option<String>) {
        let size = name.len() + text.as_ref().map_or(0, String::len);
        if size > NOTE_BYTES_MAX || self.texts.get(&name) == text.as_ref() {
            return;
        }
        let key = [TEXT_PREFIX, blake3::hash(name.as_bytes()).as_bytes()].concat();
        step.write_row(key, text.as_ref().map(|text| codec::encode(&(&name, text))));
        match text {
            Some(text) => self.texts.insert(name, text),
            None => self.texts.remove(&name),
        };
    }

    pub(crate) fn log_change(&mut self, step: &mut Step<'_>, id: String) {
        let key = |cursor: u64| [CHANGE_PREFIX, &cursor.to_be_bytes()].concat();
        // Starting at the time keeps a cursor of another log, such as one that a downgrade has
        // deleted, from being valid in this one.
        let cursor = if self.changes.is_empty() { step.now_ms } else { self.cursor() } + 1;
        let (first, ids) = match self.changes.last_key_value() {
            Some((first, ids)) if cursor - first < CHANGES_PER_ROW => {
                (*first, ids.clone() + "\n" + &id)
            }
            _ => (cursor, id),
        };
        step.write_row(key(first), Some(codec::encode(&(first, &ids))));
        self.changes.insert(first, ids);
        if let Some((&oldest, ids)) = self.changes.first_key_value()
            && cursor - last_cursor(oldest, ids) >= CHANGES_MAX as u64
        {
            self.changes.pop_first();
            step.delete_state(key(oldest));
        }
    }
}

fn last_cursor(first: u64, ids: &str) -> u64 {
    first + ids.bytes().filter(|it| *it == b'\n').count() as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::{Output, Write};
    use crate::step::StoreOverlay;
    use alloc::string::ToString;
    use hundi_ledger::id::NetworkId;

    /// Changes empty notes at the time 1,000, and loads them again from their writes.
    fn reloaded(change: impl FnOnce(&mut Notes, &mut Step<'_>)) -> Notes {
        let (shelf, mut rows) = (SortedMap::new(), SortedMap::new());
        let mut step =
            Step::new(1_000, [0; 32], NetworkId([0; 32]), &shelf, StoreOverlay::default(), 0);
        change(&mut Notes::default(), &mut step);
        for output in step.finish().0 {
            let Output::Persist { writes, .. } = output else { continue };
            for write in writes {
                match write {
                    Write::State { key, bytes } => rows.insert(key, bytes),
                    Write::DeleteState { key } => rows.remove(&key),
                    _ => None,
                };
            }
        }
        assert!(!rows.keys().any(|key| crate::relay::is_summary(key) || key.len() > 64));
        Notes::take(&mut Vec::from_iter(rows)).unwrap()
    }

    #[test]
    fn notes_survive_restart_unless_deleted_or_too_long() {
        let long = "x".repeat(NOTE_BYTES_MAX);
        let writes = [("a/2", Some("two")), ("a/1", Some("one")), ("b", Some("")), ("b", None)];
        let notes = reloaded(|notes, step| {
            for (name, text) in writes.into_iter().chain([("a/3", Some(&*long))]) {
                notes.write(step, name.into(), text.map(String::from));
            }
        });
        assert_eq!(
            (Vec::from_iter(notes.below("a/")), notes.get("b")),
            (["one", "two"].into(), None)
        );
    }

    #[test]
    fn cursor_is_refused_once_later_changes_are_dropped() {
        let log = |count: usize| {
            reloaded(|it, step| (0..count).for_each(|id| it.log_change(step, id.to_string())))
        };
        let count = |notes: &Notes, cursor| notes.changes_after(cursor).map(Iterator::count);
        let (short, full) = (log(2), log(CHANGES_MAX + 16));
        let counts = [0, 7, 1_001, 1_002, 1_003].map(|cursor| count(&short, cursor));
        assert_eq!(counts, [Some(2), None, Some(1), Some(0), None]);
        assert_eq!([0, 1_015, 1_016].map(|it| count(&full, it)), [None, None, Some(CHANGES_MAX)]);
    }
}
