//! Records which default limits a bank has while its settings name none.
//!
//! Defaults are local amounts. Up to release 0.2.0 they were rupee figures in every currency, and a
//! bank that opened accounts under those keeps them, in those accounts' currencies, until its
//! settings choose otherwise. The record is in the customer database, so all gateways share it, and
//! the mirror and backups carry it.

use super::collections::Collection;
use super::rows::SqlStatement;
use super::{Database, currency_bounds, if_migrated};
use crate::journal::StoreError;
use hundi_ledger::money::Currency;
use std::collections::BTreeSet;

/// Marks that only exist or not, so that merging a backup into a database keeps those of both.
const MARKS: Collection<bool> = Collection::of("limit defaults");
/// Later accounts were not opened by an earlier release.
const EXAMINED: &[u8] = b"examined";
const RUPEE: &[u8] = b"rupee";
/// With a currency's code appended: an earlier release opened accounts in it.
const EARLIER: &str = "currency ";

/// Returns whether the defaults are local amounts, given the setting `chosen`, and records it. Call
/// it before adding accounts to a database that may be new.
pub fn are_local(db: &dyn Database, chosen: Option<bool>) -> Result<bool, StoreError> {
    let keeps_rupee = chosen != Some(true) && has_rupee_figures(db)?;
    let mut changes = mark_earlier_currencies(db)?;
    for (mark, is_wanted) in [(EXAMINED, true), (RUPEE, keeps_rupee)] {
        match (MARKS.get(db, mark)?, is_wanted) {
            (None, true) => changes.push(MARKS.adding(mark, None, &true)?),
            (Some(_), false) => changes.push(MARKS.forgetting(mark)),
            _ => {}
        }
    }
    if !changes.is_empty() {
        if_migrated(db.change(&changes))?;
    }
    Ok(chosen.unwrap_or(!keeps_rupee))
}

/// Returns the currencies in which an earlier release opened accounts.
pub fn earlier_currencies(db: &dyn Database) -> Result<BTreeSet<Currency>, StoreError> {
    let mut all = unexamined_currencies(db)?;
    let marks = MARKS.after(db, EARLIER.as_bytes())?;
    let codes = marks.iter().filter_map(|(id, _)| str::from_utf8(id).ok()?.strip_prefix(EARLIER));
    all.extend(codes.filter_map(|code| Currency::new(code).ok()));
    Ok(all)
}

/// Returns the currencies of all accounts, unless the database has been examined.
fn unexamined_currencies(db: &dyn Database) -> Result<BTreeSet<Currency>, StoreError> {
    if MARKS.get(db, EXAMINED)?.is_none() {
        let accounts = db.accounts()?;
        // Check again: another gateway may have marked a new bank and opened accounts meanwhile.
        if MARKS.get(db, EXAMINED)?.is_none() {
            return Ok(accounts.iter().map(|(_, row)| row.currency).collect());
        }
    }
    Ok(BTreeSet::new())
}

fn mark_earlier_currencies(db: &dyn Database) -> Result<Vec<SqlStatement>, StoreError> {
    let ids = unexamined_currencies(db)?.into_iter().map(|it| format!("{EARLIER}{}", it.code()));
    ids.map(|id| MARKS.adding(id.as_bytes(), None, &true)).collect()
}

/// Marks `to` if `from` has rupee figures, which an old backup shows by having no marks at all.
pub(super) fn carry(from: &dyn Database, to: &dyn Database) -> Result<(), StoreError> {
    if has_rupee_figures(from)? {
        let mut marks = mark_earlier_currencies(from)?;
        marks.push(MARKS.adding(RUPEE, None, &true)?);
        to.change(&marks)?;
    }
    Ok(())
}

fn has_rupee_figures(db: &dyn Database) -> Result<bool, StoreError> {
    // Read the accounts first: another gateway marks a new bank before it opens any.
    let is_earlier = !currency_bounds(db)?.is_empty() && MARKS.get(db, EXAMINED)?.is_none();
    Ok(is_earlier || MARKS.get(db, RUPEE)?.is_some())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::sqlite::Sqlite;
    use crate::db::{copy, copy_all};
    use crate::journal::AccountRow;
    use hundi_journal::account::CustomerId;

    fn open_account(db: &Sqlite) {
        let row = AccountRow { name: "Siti".to_owned(), currency: Currency::new("IDR").unwrap() };
        db.name(&[(CustomerId([1; 16]), row)]).unwrap();
    }

    #[test]
    fn restored_bank_keeps_the_defaults_of_its_age() {
        for (is_new, has_run_since) in [(true, true), (false, true), (false, false)] {
            let dir = tempfile::tempdir().unwrap();
            let [bank, backup, empty, started] = ["bank", "backup", "empty", "started"]
                .map(|it| Sqlite::open(&dir.path().join(it)).unwrap());
            assert!(are_local(&started, None).unwrap());
            if is_new {
                assert!(are_local(&bank, None).unwrap());
            }
            open_account(&bank);
            if has_run_since {
                assert_eq!(are_local(&bank, None).unwrap(), is_new);
            }
            copy_all(&bank, &backup).unwrap();
            for target in [&empty, &started] {
                copy(&backup, target, []).unwrap();
                assert_eq!(are_local(target, None).unwrap(), is_new);
                assert_eq!(earlier_currencies(target).unwrap().len(), usize::from(!is_new));
            }
        }
    }

    #[test]
    fn choice_of_local_defaults_outlasts_its_setting() {
        let dir = tempfile::tempdir().unwrap();
        let db = Sqlite::open(&dir.path().join("bank")).unwrap();
        open_account(&db);
        let settings = [None, None, Some(true), None, Some(false), None];
        let found = settings.map(|it| are_local(&db, it).unwrap());
        assert_eq!(found, [false, false, true, true, false, true]);
    }
}
