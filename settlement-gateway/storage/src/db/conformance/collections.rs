//! Conformance checks for document collections.

use super::customers::race_eight;
use super::must;
use crate::db::collections::Collection;
use crate::db::{Database, copy, holders};
use serde::{Deserialize, Serialize};

/// A record as an older release defines it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Old {
    by: String,
}

/// The record as a newer release defines it, with an extra field.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct New {
    by: String,
    #[serde(default)]
    until: u64,
}

const OLD: Collection<Old> = Collection::of("lease");
const NEW: Collection<New> = Collection::of("lease");
const OTHER: Collection<Old> = Collection::of("other");
const LISTS: Collection<Vec<usize>> = Collection::of("list");
const ASHA: [u8; 16] = [41; 16];

fn by(name: impl ToString) -> Old {
    Old { by: name.to_string() }
}

/// Writes one record that belongs to a customer and one without an owner.
pub fn write_collection_fixtures(db: &dyn Database) {
    must(NEW.add(db, b"a", Some(ASHA), New { by: "आशा'; --".to_owned(), until: 7 }));
    must(OTHER.add(db, b"a", None, by("nobody")));
}

/// Asserts that the database contains both collection fixtures.
pub fn assert_collection_fixtures(db: &dyn Database) {
    assert_eq!(must(OLD.about(db, &ASHA)), [by("आशा'; --")]);
    assert_eq!(must(NEW.get(db, b"a")).map(|it| it.until), Some(7));
    assert_eq!(must(OTHER.get(db, b"a")), Some(by("nobody")));
}

/// Checks that exactly one concurrent insert or swap wins, that updates apply once and preserve
/// unknown fields, and that erasure deletes a customer's records.
pub(super) fn check(open: &(dyn Fn() -> Box<dyn Database> + Sync), other: &dyn Database) {
    let db = &*open();
    write_collection_fixtures(db);
    must(copy(db, other, []));
    assert_collection_fixtures(other);

    let adds = |db: &dyn Database, n| must(OLD.add(db, b"b", None, by(n))) == by(n);
    assert_eq!(race_eight(open, adds), 1);
    let from = by("आशा'; --");
    let swaps = |db: &dyn Database, n| must(OLD.swap(db, b"a", &from, &by(n))) == Some(by(n));
    assert_eq!(race_eight(open, swaps), 1);
    assert_eq!(must(NEW.get(db, b"a")).map(|it| it.until), Some(7), "unknown fields survive");
    assert_eq!(must(OLD.swap(db, b"none", &from, &by(1))), None);
    race_eight(open, |db, n| {
        let append = |it| LISTS.update(db, (b"a", None), |all| [all, &[it][..]].concat());
        (10 * n..10 * (n + 1)).all(|it| must(append(it)).contains(&it))
    });
    let mut appended = must(LISTS.get(db, b"a")).unwrap_or_default();
    appended.sort_unstable();
    assert_eq!(appended, Vec::from_iter(0..80));

    must(LISTS.forget(db, b"a"));
    must(OLD.forget(db, b"b"));
    must(holders::delete(db, &ASHA));
    assert_eq!(must(OLD.about(db, &ASHA)).len(), 1, "the account outlives its login");
    must(crate::db::collections::erase(db, &ASHA));
    assert_eq!([b"a", b"b"].map(|id| must(OLD.get(db, id))), [None, None]);
    assert_eq!(must(OTHER.get(db, b"a")), Some(by("nobody")));
}
