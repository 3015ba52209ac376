//! Replicated key-value document (CRDT) built on Automerge. Concurrent writes to one key are all
//! retained.
//!
//! Automerge never discards history, and long histories are slow. A new history therefore starts
//! from a snapshot, packed into one value, after [`CHANGES_MAX`] changes and after every erasure.
//! Automerge merges within one history. To merge across histories, each value records the edit that
//! wrote it and each replica the edits it has seen: a value survives unless the other replica has
//! seen and removed it.

use crate::group::Refusal;
use automerge::transaction::{CommitOptions, Transactable};
use automerge::{ActorId, Automerge, ROOT, ReadDoc};
use borsh::{BorshDeserialize, BorshSerialize};
use flate2::Compression;
use flate2::bufread::DeflateDecoder;
use flate2::write::DeflateEncoder;
use hundi_engine::board::{MemberId, PARCEL_BYTES_MAX, VersionVector, covers};
use hundi_ledger::codec;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Write};

/// Maximum number of Automerge changes before the history is compacted into a snapshot.
const CHANGES_MAX: u64 = 32;
/// Automerge key of the compressed snapshot from which the history starts.
const SNAPSHOT_KEY: &str = "";
/// Maximum size of a decompressed snapshot, in bytes.
const UNPACKED_BYTES_MAX: usize = 4 << 20;
/// Key prefix of the version vector, which records each member's latest edit.
const SEEN: &str = "seen/";

/// A value with the timestamp and author of its edit. Among concurrent values, the greatest wins.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) struct VersionedText {
    /// Lamport timestamp: one more than that of any edit that the writer had seen.
    pub(crate) stamp: u32,
    pub(crate) by: MemberId,
    pub(crate) text: String,
}

type Texts = BTreeMap<String, BTreeSet<VersionedText>>;

/// A serialised document, as it is stored and encrypted.
#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct SavedDocument {
    /// Identifies the Automerge history: a hash of its initial snapshot.
    history: [u8; 16],
    bytes: Vec<u8>,
}

/// A replicated map from string keys to their concurrent text values.
#[derive(Clone, Debug)]
pub(crate) struct Document {
    automerge: Automerge,
    saved: SavedDocument,
    texts: Texts,
}

impl Document {
    /// Loads a serialised document. Empty bytes give an empty document.
    pub(crate) fn load(saved: SavedDocument) -> Result<Self, Refusal> {
        let automerge = Automerge::load(&saved.bytes)?;
        let mut texts = match automerge.get(ROOT, SNAPSHOT_KEY)? {
            Some((base, _)) => unpack(base.as_bytes().unwrap_or_default())?,
            None => Texts::new(),
        };
        apply_changes(&automerge, &mut texts)?;
        Ok(Self { automerge, saved, texts })
    }

    /// Starts a new history from a snapshot. Equal contents always yield the same history.
    fn from_snapshot(texts: Texts) -> Result<Self, Refusal> {
        let base = pack(&texts)?;
        let hash = blake3::derive_key("hundi 2026 history of a group", &base);
        let history: [u8; 16] = std::array::from_fn(|at| hash[at]);
        let mut automerge = Automerge::new().with_actor(ActorId::from(history));
        put(&mut automerge, [(SNAPSHOT_KEY, base)])?;
        Ok(Self {
            saved: SavedDocument { history, bytes: automerge.save_nocompress() },
            automerge,
            texts,
        })
    }

    /// Returns whether the document exceeds half of its compressed or uncompressed size limit. The
    /// remaining half is headroom for concurrent edits.
    pub(crate) fn is_full(&self) -> bool {
        self.saved.bytes.len() > PARCEL_BYTES_MAX / 2
            || borsh::object_length(&self.texts).is_ok_and(|it| it > UNPACKED_BYTES_MAX / 2)
    }

    pub(crate) fn saved(&self) -> &SavedDocument {
        &self.saved
    }

    /// Returns the winning value of a key, or an empty string if there is none.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.texts.get(name).and_then(BTreeSet::last).map_or("", |it| &it.text)
    }

    /// Returns the concurrent values of a key. The last one wins.
    pub(crate) fn versions<'a>(
        &'a self,
        name: &str,
    ) -> impl Iterator<Item = &'a VersionedText> + use<'a> {
        self.texts.get(name).into_iter().flatten()
    }

    /// Returns the values of all keys that start with `prefix`, with the prefix removed from each
    /// key.
    pub(crate) fn scan_prefix<'a>(
        &'a self,
        prefix: &str,
    ) -> impl Iterator<Item = (&'a str, &'a BTreeSet<VersionedText>)> {
        let from = self.texts.range(prefix.to_owned()..);
        from.map_while(move |(name, written)| Some((name.strip_prefix(prefix)?, written)))
    }

    pub(crate) fn seen(&self) -> VersionVector {
        self.scan_prefix(SEEN).filter_map(|(_, it)| it.last()).map(|it| (it.by, it.stamp)).collect()
    }

    /// Returns the Lamport timestamp of the next edit.
    pub(crate) fn stamp(&self) -> u32 {
        self.seen().into_values().max().unwrap_or(0).saturating_add(1)
    }

    /// Applies one edit. Keys that start with a prefix in `erased` are also purged from the
    /// history.
    pub(crate) fn write(
        &mut self,
        by: MemberId,
        written: Vec<(String, String)>,
        erased: &[String],
    ) -> Result<(), Refusal> {
        let stamp = self.stamp();
        let own = (format!("{SEEN}{}", crate::people::hex(&by)), String::new());
        let stamped = |(name, text)| (name, BTreeSet::from([VersionedText { stamp, by, text }]));
        let written: Texts = written.into_iter().chain([own]).map(stamped).collect();
        let changes = self.automerge.stats().num_changes;
        if erased.is_empty() && (1..CHANGES_MAX).contains(&changes) {
            let values = written.iter().map(|(name, it)| (name.as_str(), codec::encode(it)));
            put(self.automerge.set_actor(ActorId::from(by)), values)?;
            self.saved.bytes = self.automerge.save_nocompress();
            self.texts.extend(written);
            return Ok(());
        }
        let mut texts = self.texts.clone();
        texts.retain(|name, _| !erased.iter().any(|it| name.starts_with(it)));
        texts.extend(written);
        *self = Self::from_snapshot(texts)?;
        Ok(())
    }

    /// Merges another member's copy of the document into this one.
    pub(crate) fn merge(&mut self, mut other: Self) -> Result<(), Refusal> {
        let (ours, theirs) = (self.seen(), other.seen());
        if covers(&ours, &theirs) {
            return Ok(());
        }
        if covers(&theirs, &ours) {
            *self = other;
        } else if self.saved.history == other.saved.history
            && other.automerge.merge(&mut self.automerge).is_ok()
        {
            apply_changes(&other.automerge, &mut other.texts)?;
            other.saved.bytes = other.automerge.save_nocompress();
            *self = other;
        } else {
            let mut texts = other.texts;
            let unseen =
                |it: &VersionedText, seen: &VersionVector| seen.get(&it.by) < Some(&it.stamp);
            texts.retain(|name, written| {
                let own =
                    |it: &VersionedText| self.texts.get(name).is_some_and(|all| all.contains(it));
                written.retain(|it| unseen(it, &ours) || own(it));
                !written.is_empty()
            });
            for (name, written) in &self.texts {
                for new in written.iter().filter(|it| unseen(it, &theirs)) {
                    texts.entry(name.clone()).or_default().insert(new.clone());
                }
            }
            *self = Self::from_snapshot(texts)?;
        }
        Ok(())
    }
}

fn put<'a>(
    automerge: &mut Automerge,
    values: impl IntoIterator<Item = (&'a str, Vec<u8>)>,
) -> Result<(), Refusal> {
    let mut change = automerge.transaction();
    for (name, value) in values {
        change.put(ROOT, name, value)?;
    }
    change.commit_with(CommitOptions::default().with_time(0));
    Ok(())
}

/// Overlays `texts` with the values written since the history's snapshot.
fn apply_changes(automerge: &Automerge, texts: &mut Texts) -> Result<(), Refusal> {
    for name in automerge.keys(ROOT).filter(|name| name != SNAPSHOT_KEY) {
        let at_once = automerge.get_all(ROOT, &name)?;
        let at_once = at_once
            .iter()
            .filter_map(|(it, _)| borsh::from_slice::<Vec<VersionedText>>(it.as_bytes()?).ok());
        texts.insert(name, at_once.flatten().collect());
    }
    Ok(())
}

fn pack(texts: &Texts) -> Result<Vec<u8>, Refusal> {
    let mut packer = DeflateEncoder::new(Vec::new(), Compression::new(2));
    packer
        .write_all(&codec::encode(texts))
        .and_then(|()| packer.finish())
        .map_err(|_| Refusal::Unreadable)
}

fn unpack(packed: &[u8]) -> Result<Texts, Refusal> {
    let mut bytes = Vec::new();
    let read = DeflateDecoder::new(packed).take(UNPACKED_BYTES_MAX as u64).read_to_end(&mut bytes);
    read.ok().and_then(|_| borsh::from_slice(&bytes).ok()).ok_or(Refusal::Unreadable)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    fn write(document: &mut Document, by: u8, name: &str, text: &str) {
        document.write([by; 6], vec![(name.to_owned(), text.to_owned())], &[]).unwrap();
    }

    #[test]
    fn edit_history_is_bounded_and_omits_erased_values() {
        let mut document = Document::load(SavedDocument::default()).unwrap();
        for edit in 0..100 {
            write(&mut document, 1, "sum", &edit.to_string());
            assert!(document.automerge.stats().num_changes <= CHANGES_MAX);
        }
        write(&mut document, 1, "name", "Lakshmi");
        let mut away = document.clone();
        write(&mut away, 2, "note", "rice");
        let has_name = |it: &Document| {
            let (base, _) = it.automerge.get(ROOT, SNAPSHOT_KEY).unwrap().unwrap();
            let base = codec::encode(&unpack(base.as_bytes().unwrap()).unwrap());
            [&base, &it.saved.bytes].iter().any(|it| it.windows(7).any(|it| it == b"Lakshmi"))
        };
        document.write([1; 6], Vec::new(), &["name".to_owned()]).unwrap();
        assert!(has_name(&away) && !has_name(&document));
        away.merge(document).unwrap();
        assert!(!has_name(&away));
        assert_eq!([away.text("name"), away.text("note"), away.text("sum")], ["", "rice", "99"]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(43), failure_persistence: None, ..ProptestConfig::default() })]

        /// Compares with a reference model that records every edit and the edits that it had seen.
        #[test]
        fn merging_documents_keeps_only_values_not_overwritten_or_erased(
            steps in prop::collection::vec((0..3_usize, 0..3_usize, 0..8_u8), 1..70),
        ) {
            let mut first = Document::load(SavedDocument::default()).unwrap();
            write(&mut first, 0, "begin", "");
            let mut documents = [first.clone(), first.clone(), first];
            let mut known: [BTreeSet<usize>; 3] = Default::default();
            let mut edits: BTreeMap<usize, (String, bool, BTreeSet<usize>)> = BTreeMap::new();
            for (number, (who, other, what)) in steps.into_iter().enumerate() {
                let (name, by) = (format!("name{other}"), u8::try_from(who).unwrap());
                if what < 3 {
                    let sent = Document::load(documents[other].saved().clone()).unwrap();
                    documents[who].merge(sent).unwrap();
                    known[who] = &known[who] | &known[other];
                } else {
                    match what {
                        3 => documents[who].write([by; 6], Vec::new(), std::slice::from_ref(&name)).unwrap(),
                        _ => write(&mut documents[who], by, &name, &number.to_string()),
                    }
                    edits.insert(number, (name, what > 3, known[who].clone()));
                    known[who].insert(number);
                }
                let is_replaced = |it: &usize| {
                    known[who].iter().any(|by| edits[by].0 == edits[it].0 && edits[by].2.contains(it))
                };
                let expected = known[who].iter().filter(|it| edits[*it].1 && !is_replaced(it));
                let found = documents[who].scan_prefix("name").flat_map(|(_, all)| all);
                let found: BTreeSet<usize> = found.map(|it| it.text.parse().unwrap()).collect();
                prop_assert_eq!(found, expected.copied().collect::<BTreeSet<_>>());
            }
        }
    }
}
