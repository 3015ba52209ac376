//! Model-based and fault-injection tests that compare the store with a map: random batches,
//! reopening, lost indexes, compaction, torn tails and flipped bits.

use std::fs;
use std::path::{Path, PathBuf};

use hundi_node::store::{IndexState, OpenError, ReadError, Store, Write};
use proptest::prelude::*;

use crate::store::{Contents, contents, options, put};

/// Size of the batch that `Action::Tear` cuts: frame header, two records and checksum, 24 + (15 +
/// 4 + 100) + (15 + 1) + 16.
const TORN_BATCH_BYTES: u64 = 175;

#[derive(Clone, Debug)]
enum Action {
    Commit(Vec<Write>),
    Compact(u64),
    /// Checks the whole store, which also flushes its memtable.
    Check,
    Reopen,
    LoseIndex,
    /// Truncates the last batch to this many 256ths of its size, simulating power loss during the
    /// write.
    Tear(u8),
}

fn write_strategy() -> impl Strategy<Value = Write> {
    let subject =
        prop_oneof![Just(vec![]), prop::collection::vec(0u8..3, 1..3), Just(vec![255; 64])];
    let key = prop_oneof![prop::collection::vec(0u8..4, 0..3), Just(vec![255; 64])];
    let length = prop_oneof![8 => 0usize..400, 1 => 8_000usize..20_000];
    let value = (any::<u8>(), length).prop_map(|(byte, length)| vec![byte; length]);
    (subject, key, prop::option::weighted(0.7, value)).prop_map(|(subject, key, value)| match value
    {
        Some(value) => Write::Put { subject, key, value },
        None => Write::Delete { subject, key },
    })
}

fn action_strategy() -> impl Strategy<Value = Action> {
    prop_oneof![
        10 => prop::collection::vec(write_strategy(), 0..8).prop_map(Action::Commit),
        3 => (0u64..100_000).prop_map(Action::Compact),
        2 => Just(Action::Check),
        2 => Just(Action::Reopen),
        1 => Just(Action::LoseIndex),
        1 => any::<u8>().prop_map(Action::Tear),
    ]
}

fn apply(contents: &mut Contents, batch: Vec<Write>) {
    for write in batch {
        match write {
            Write::Put { subject, key, value } => drop(contents.insert((subject, key), value)),
            Write::Delete { subject, key } => drop(contents.remove(&(subject, key))),
        }
    }
}

fn head(dir: &Path) -> (PathBuf, u64) {
    let files = fs::read_dir(dir.join("segments")).unwrap().map(|entry| entry.unwrap().path());
    let head = files.max().unwrap();
    let length = fs::metadata(&head).unwrap().len();
    (head, length)
}

fn cut(path: &Path, length: u64) {
    fs::File::options().write(true).open(path).unwrap().set_len(length).unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    #[test]
    fn store_behaves_like_in_memory_map_under_random_operations(
        actions in prop::collection::vec(action_strategy(), 1..50),
        defers_index in any::<bool>(),
    ) {
        let dir = tempfile::tempdir().unwrap();
        let mut store = Store::open(dir.path(), options()).unwrap().0;
        let mut model = Contents::new();
        for action in actions {
            if defers_index {
                store.defer_index_syncs();
            }
            let is_checked = !defers_index || matches!(action, Action::Check);
            match action {
                Action::Check => {}
                Action::Commit(batch) => {
                    store.commit(&batch).unwrap();
                    apply(&mut model, batch);
                }
                Action::Compact(budget) => drop(store.compact(budget).unwrap()),
                Action::Reopen => {
                    drop(store);
                    let (reopened, report) = Store::open(dir.path(), options()).unwrap();
                    prop_assert_eq!((report.index, report.torn_bytes), (IndexState::Fresh, 0));
                    store = reopened;
                }
                Action::LoseIndex => {
                    drop(store);
                    fs::remove_dir_all(dir.path().join("index")).unwrap();
                    store = Store::open(dir.path(), options()).unwrap().0;
                }
                Action::Tear(share) => {
                    store.commit(&[put(b"", b"", b"0")]).unwrap();
                    apply(&mut model, vec![put(b"", b"", b"0")]);
                    let before = head(dir.path());
                    store.commit(&[put(b"torn", b"", &[1; 100]), put(b"", b"", b"1")]).unwrap();
                    let after = head(dir.path());
                    drop(store);
                    fs::remove_dir_all(dir.path().join("index")).unwrap();
                    // If the batch did not fit, it is the first one in a new segment.
                    let kept = if after.0 == before.0 { before.1 } else { after.1 - TORN_BATCH_BYTES };
                    let length = kept + (after.1 - kept) * u64::from(share) / 256;
                    cut(&after.0, length);
                    let (reopened, report) = Store::open(dir.path(), options()).unwrap();
                    prop_assert_eq!(report.torn_bytes, length - kept);
                    store = reopened;
                }
            }
            prop_assert_eq!(&contents(&store), &model);
            if is_checked {
                let report = store.check().unwrap();
                prop_assert_eq!((report.findings, report.items), (vec![], model.len() as u64));
            }
        }
        for ((subject, key), value) in &model {
            prop_assert_eq!(store.get(subject, key).unwrap(), Some(value.clone()));
        }
        let subjects: Vec<_> = store.subjects().map(Result::unwrap).collect();
        let mut expected: Vec<_> = model.keys().map(|(subject, _)| subject.clone()).collect();
        expected.dedup();
        expected.sort_by_key(|subject| (subject.len(), subject.clone()));
        prop_assert_eq!(&subjects, &expected);
        for subject in subjects {
            let keys: Vec<_> =
                model.keys().filter(|(s, _)| *s == subject).map(|(_, key)| key.clone()).collect();
            prop_assert_eq!(store.keys(&subject).unwrap(), keys);
            let of = model.iter().filter(|((s, _), _)| *s == subject);
            let values: Vec<_> = of.map(|((_, key), value)| (key.clone(), value.clone())).collect();
            prop_assert_eq!(&store.values(&subject).unwrap(), &values);
            let mut visited = Vec::new();
            let visit = |key: &[u8], value: &[u8]| visited.push((key.to_vec(), value.to_vec()));
            store.for_each_of(&subject, visit).unwrap();
            visited.sort();
            prop_assert_eq!(visited, values);
        }
        prop_assert_eq!(store.check().unwrap().findings, []);
    }
}

/// Creates a store with three batches. Returns its contents before the last batch, the segment's
/// path and the last batch's offset.
fn three_batches(dir: &Path) -> (Contents, PathBuf, u64) {
    let (store, _) = Store::open(dir, options()).unwrap();
    store.commit(&[put(b"a", b"1", b"one"), put(b"b", b"2", b"two")]).unwrap();
    store.commit(&[put(b"a", b"3", b"three")]).unwrap();
    let kept = contents(&store);
    let (path, start) = head(dir);
    store.commit(&[put(b"a", b"1", b"ONE"), put(b"c", b"4", b"four")]).unwrap();
    (kept, path, start)
}

#[test]
fn partly_written_last_batch_is_discarded_on_open() {
    let dir = tempfile::tempdir().unwrap();
    let (kept, path, start) = three_batches(dir.path());
    let whole = fs::read(&path).unwrap();
    for length in start..whole.len() as u64 {
        // Test both a short file and a zero-filled tail, as a file system may leave either.
        for zeros in [false, true] {
            fs::remove_dir_all(dir.path().join("index")).unwrap();
            let mut torn = whole[..length as usize].to_vec();
            if zeros {
                torn.resize(whole.len() + 100, 0);
            }
            let torn_bytes = torn.len() as u64 - start;
            fs::write(&path, torn).unwrap();
            let (store, report) = Store::open(dir.path(), options()).unwrap();
            assert_eq!(
                (report.torn_bytes, contents(&store)),
                (torn_bytes, kept.clone()),
                "{length}"
            );
            drop(store);
            assert_eq!(fs::metadata(&path).unwrap().len(), start);
        }
    }
}

#[test]
fn truncation_of_acknowledged_batch_is_reported_as_corruption() {
    let dir = tempfile::tempdir().unwrap();
    let (_, path, start) = three_batches(dir.path());
    let whole = fs::read(&path).unwrap();
    // The index shows that the last batch was acknowledged.
    for length in (start..whole.len() as u64).step_by(7) {
        fs::write(&path, &whole[..length as usize]).unwrap();
        match Store::open(dir.path(), options()) {
            Err(OpenError::Corrupt { path: named, offset, .. }) => {
                assert_eq!((named, offset), (path.clone(), start), "{length}");
            }
            other => panic!("{length}: {other:?}"),
        }
    }
    fs::write(&path, &whole).unwrap();
    Store::open(dir.path(), options()).unwrap();
}

#[test]
fn flipped_bits_are_detected_on_open() {
    let dir = tempfile::tempdir().unwrap();
    let (_, path, start) = three_batches(dir.path());
    let (store, _) = Store::open(dir.path(), options()).unwrap();
    let all = contents(&store);
    drop(store);
    let whole = fs::read(&path).unwrap();
    for at in 0..whole.len() {
        let mut damaged = whole.clone();
        damaged[at] ^= 1 << (at % 8);
        fs::write(&path, &damaged).unwrap();
        // With the index present, opening scans the whole newest segment and detects any flipped
        // bit.
        match Store::open(dir.path(), options()) {
            Err(OpenError::Corrupt { path: named, offset, .. }) => {
                assert!(named == path && offset <= at as u64, "{at} {offset}");
            }
            Err(OpenError::Format { .. }) => assert!((8..10).contains(&at), "{at}"),
            other => panic!("{at}: {other:?}"),
        }
        // Salvage returns only values that were really written.
        let salvage = hundi_node::store::StoreOptions { salvage: true, ..options() };
        if let Ok((store, report)) = Store::open(dir.path(), salvage) {
            assert_eq!(report.damage.len(), 1, "{at}");
            for ((subject, key), value) in contents(&store) {
                let older = (&subject[..], &key[..], &value[..]) == (b"a", b"1", b"one");
                assert!(older || all[&(subject, key)] == value, "{at}");
            }
        }
    }
    // Without the index, damage in the last batch looks like a torn tail: it is truncated and
    // reported.
    for at in [start as usize, start as usize + 40, whole.len() - 1] {
        fs::remove_dir_all(dir.path().join("index")).unwrap();
        let mut damaged = whole.clone();
        damaged[at] ^= 1;
        fs::write(&path, &damaged).unwrap();
        let (_, report) = Store::open(dir.path(), options()).unwrap();
        assert_eq!(report.torn_bytes, whole.len() as u64 - start);
    }
}

#[test]
fn reading_damaged_older_segment_never_returns_wrong_value() {
    let dir = tempfile::tempdir().unwrap();
    let (store, _) = Store::open(dir.path(), options()).unwrap();
    for n in 0..20u8 {
        store.commit(&[put(b"s", &[n], &[n; 1500])]).unwrap();
    }
    drop(store);
    let path = dir.path().join("segments").join("0000000000000001.segment");
    let whole = fs::read(&path).unwrap();
    for at in (80..whole.len()).step_by(211) {
        let mut damaged = whole.clone();
        damaged[at] ^= 0x80;
        fs::write(&path, &damaged).unwrap();
        let (store, _) = Store::open(dir.path(), options()).unwrap();
        let mut unreadable = 0;
        for n in 0..20u8 {
            match store.get(b"s", &[n]) {
                Ok(Some(value)) => assert_eq!(value, vec![n; 1500]),
                Err(ReadError::Corrupt { .. }) => unreadable += 1,
                other => panic!("{at} {n}: {other:?}"),
            }
        }
        let findings = store.check().unwrap().findings_total;
        assert!(unreadable <= 1 && findings > 0, "{at}: {unreadable} {findings}");
    }
}
