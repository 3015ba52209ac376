//! Tests of the mirror's commit order, crash recovery and rejection of mismatched files.

use super::*;
use crate::db::collections::Collection;
use crate::journal::embedded::{HEAD, HEAD_KEY};
use crate::journal::{JournalAndDb, JournalLocation, Unit, open_mirrored};
use hundi_journal::event::{Change, Event};
use hundi_node_runtime::store::{StoreOptions, Write};
use std::fs;
use std::process::Command;
use tempfile::TempDir;

const BANK: BankId = (NetworkId([1; 32]), BankNumber(1));
const NOTES: Collection<u64> = Collection::of("note");

/// A temporary directory with the data directory `bank` and the mirror's directory `disk`.
struct Machine(TempDir);

impl Machine {
    /// Creates a fixture whose stores contain one journal event and one database row.
    fn new() -> Self {
        let machine = Self(tempfile::tempdir().unwrap());
        machine.shell("mkdir bank disk");
        let stores = machine.open().unwrap();
        append(&stores).and(insert(&stores)).unwrap();
        machine
    }

    fn shell(&self, line: &str) {
        let status = Command::new("sh").args(["-ec", line]).current_dir(&self.0).status();
        assert!(status.unwrap().success(), "{line}");
    }

    fn mirror(&self) -> PathBuf {
        self.0.path().join("disk/mirror")
    }

    fn paths(&self, folder: &str) -> [PathBuf; 2] {
        ["journal", "db"].map(|name| self.0.path().join(folder).join(name))
    }

    fn open_in(&self, folder: &str, mirror: Option<&Path>) -> Result<JournalAndDb, MirrorError> {
        let [journal, db] = self.paths(folder);
        open_mirrored(&JournalLocation::Directory, (&journal, &db), mirror, BANK)
    }

    fn open(&self) -> Result<JournalAndDb, MirrorError> {
        self.open_in("bank", Some(&self.mirror()))
    }

    fn extract(&self) -> copy::Extracted {
        self.shell("rm -rf copy; mkdir copy");
        let [journal, db] = self.paths("copy");
        extract(&self.mirror(), BANK, (&journal, &db)).unwrap()
    }

    /// Counts the journal events and database rows that a restore from the mirror would recover.
    fn mirrored(&self) -> (usize, usize) {
        self.extract();
        count(&self.open_in("copy", None).unwrap())
    }

    fn refusal(&self) -> String {
        self.open().map(drop).unwrap_err().to_string()
    }
}

fn count((journal, db): &JournalAndDb) -> (usize, usize) {
    (journal.events().unwrap().len(), NOTES.all(&**db).unwrap().len())
}

fn append(stores: &JournalAndDb) -> Result<(), StoreError> {
    let number = count(stores).0 as u64 + 1;
    let event = Event { number, at: 0, transactions: Vec::new(), change: Change::Resumed };
    stores.0.append(&Unit { events: vec![event], ..Unit::default() })
}

fn insert(stores: &JournalAndDb) -> Result<(), StoreError> {
    let number = count(stores).1 as u64;
    NOTES.add(&*stores.1, &number.to_be_bytes(), None, number).map(drop)
}

/// Restoring an earlier copy of the stores simulates a crash between the mirror's commit and the
/// primary's.
#[test]
fn commit_found_only_in_mirror_is_applied_on_open() {
    for (events, rows) in [(1, 0), (0, 1), (1, 1)] {
        let machine = Machine::new();
        machine.shell("cp -a bank before");
        let stores = machine.open().unwrap();
        (0..events).for_each(|_| append(&stores).unwrap());
        (0..rows).for_each(|_| insert(&stores).unwrap());
        drop(stores);
        machine.shell("rm -r bank; mv before bank");
        let stores = machine.open().unwrap();
        assert_eq!(count(&stores), (1 + events, 1 + rows));
        append(&stores).and(insert(&stores)).unwrap();
        assert_eq!(machine.mirrored(), count(&stores));
    }
}

#[test]
fn mirror_is_never_overwritten_by_older_or_missing_stores() {
    let machine = Machine::new();
    machine.shell("cp -a bank old");
    let stores = machine.open().unwrap();
    (0..2).for_each(|_| append(&stores).and(insert(&stores)).unwrap());
    drop(stores);
    machine.shell("cp -a bank new");
    for damage in [
        "rm -r bank/*",
        "rm bank/db*",
        "rm -r bank/journal",
        "cp old/db bank/db",
        "rm -r bank/journal; cp -a old/journal bank",
    ] {
        machine.shell(&format!("rm -r bank; cp -a new bank; {damage}"));
        assert!(machine.refusal().contains("hundi-gateway restore"), "{damage}");
        assert_eq!(machine.mirrored(), (3, 3), "{damage}");
    }
}

#[test]
fn mirror_catches_up_with_writes_that_bypassed_it() {
    let machine = Machine::new();
    for (write, expected) in [(insert as fn(&_) -> _, (1, 2)), (append, (2, 2))] {
        write(&machine.open_in("bank", None).unwrap()).unwrap();
        drop(machine.open().unwrap());
        assert_eq!(machine.mirrored(), expected);
    }
    // Simulate an earlier release, which changes the last event number without updating the commit
    // counter.
    let (store, _) = Store::open(&machine.paths("bank")[0], StoreOptions::default()).unwrap();
    let (subject, key, value) = (HEAD.to_vec(), HEAD_KEY.to_vec(), 1_u64.to_be_bytes().to_vec());
    store.commit(&[Write::Put { subject, key, value }]).unwrap();
    drop(store);
    drop(machine.open().unwrap());
    assert_eq!(machine.mirrored(), (1, 2));
}

#[test]
fn writes_fail_without_mirror_disk_and_resume_after_replacement() {
    for replacement in ["mv removed disk", "mkdir disk", "cp -a outdated disk"] {
        let machine = Machine::new();
        machine.shell("cp -a disk outdated");
        let stores = machine.open().unwrap();
        append(&stores).unwrap();
        machine.shell("mv disk removed");
        for refused in [append(&stores), insert(&stores), stores.0.try_out()] {
            assert!(refused.unwrap_err().is_passing());
        }
        assert_eq!(count(&stores), (2, 1));
        machine.shell(replacement);
        stores.0.try_out().unwrap();
        assert_eq!(machine.mirrored(), (2, 1), "{replacement}");
        append(&stores).and(insert(&stores)).unwrap();
        assert_eq!(machine.mirrored(), (3, 2), "{replacement}");
    }
}

#[test]
fn old_stores_cannot_write_to_mirror_after_restore() {
    let machine = Machine::new();
    let old = machine.open().unwrap();
    let [journal, db] = machine.paths("copy");
    let outdated = machine.extract();
    insert(&old).unwrap();
    outdated.fence(&journal, &db).unwrap_err();
    machine.extract().fence(&journal, &db).unwrap();
    assert!(append(&old).is_err() && old.0.try_out().is_err() && insert(&old).is_err());
    drop(old);
    assert!(machine.refusal().contains("hundi-gateway restore"));
    assert_eq!(count(&machine.open_in("copy", Some(&machine.mirror())).unwrap()), (1, 2));
}

#[test]
fn stores_restored_from_older_copy_never_overwrite_mirror() {
    let machine = Machine::new();
    let [journal, db] = machine.paths("copy");
    machine.extract().branch(&journal, &db).unwrap();
    insert(&machine.open().unwrap()).unwrap();
    let restored = machine.open_in("copy", Some(&machine.0.path().join("other"))).unwrap();
    (0..5).try_for_each(|_| append(&restored).and(insert(&restored))).unwrap();
    drop(restored);
    let refusal = machine.open_in("copy", Some(&machine.mirror())).map(drop).unwrap_err();
    assert!(refusal.to_string().contains("move it aside, and keep it"), "{refusal}");
    assert_eq!(machine.mirrored(), (1, 2));
}

#[test]
fn mirror_with_corrupt_page_is_recopied() {
    let machine = Machine::new();
    let page = "SELECT rootpage - 1 FROM sqlite_master WHERE name = 'drawer'";
    let mirror = Connection::open(machine.mirror()).unwrap();
    let page: i64 = mirror.query_row(page, (), |row| row.get(0)).unwrap();
    drop(mirror);
    machine.shell(&format!(
        "dd if=/dev/zero of=disk/mirror bs=4096 seek={page} count=1 conv=notrunc status=none"
    ));
    let stores = machine.open().unwrap();
    insert(&stores).unwrap_err();
    stores.0.try_out().and_then(|()| insert(&stores)).unwrap();
    assert_eq!(machine.mirrored(), (1, 2));
}

#[test]
fn mirror_with_diverged_rows_is_recopied() {
    let machine = Machine::new();
    let stores = machine.open().unwrap();
    Connection::open(machine.mirror()).unwrap().execute("DELETE FROM drawer", ()).unwrap();
    NOTES.forget(&*stores.1, &0_u64.to_be_bytes()).unwrap_err();
    stores.0.try_out().unwrap();
    assert_eq!(machine.mirrored(), (1, 1));
}

#[test]
fn unrelated_file_at_mirror_path_is_rejected_and_unchanged() {
    let machine = Machine::new();
    let [journal, db] = machine.paths("bank");
    let (paths, other) = ((&*journal, &*db), (BANK.0, BankNumber(2)));
    let opened = open_mirrored(&JournalLocation::Directory, paths, Some(&machine.mirror()), other);
    assert!(opened.map(drop).unwrap_err().to_string().contains("another bank"));
    for (setup, says) in [
        ("cp bank/db disk/mirror", "not a mirror"),
        ("yes | head -c 9999 > disk/mirror", "not a mirror"),
        ("mkdir disk/mirror", "is a folder"),
        ("rmdir disk", "is mounted"),
    ] {
        machine.shell(&format!("rm -rf disk/*; {setup}"));
        let before = fs::read(machine.mirror()).ok();
        assert!(machine.refusal().contains(says), "{setup}: {}", machine.refusal());
        assert_eq!(fs::read(machine.mirror()).ok(), before);
    }
}

#[test]
fn select_rejects_statements_that_write() {
    let stores = Machine::new().open().unwrap();
    stores.1.select(&("DELETE FROM drawer RETURNING body", Vec::new())).unwrap_err();
}
