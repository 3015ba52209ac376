//! Sweep candidates: finds the rules that may be due without a full scan. Each pass reads changed
//! rules, rules on accounts whose balance has changed, and one page of the rest.

use hundi_gateway_runtime::bank::follower::read_between;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::sweep_rules::Rule;
use hundi_gateway_storage::db::{Database, sweep_rules};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::base::rescan::{RowId, ScanCursor};
use hundi_journal::account::{Account, CustomerId};
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;

#[derive(Default)]
pub(super) struct Candidates {
    sweep: ScanCursor,
    /// Maps each account named in a sweep rule to its owner, so that a balance change leads to the
    /// owner's rules. A stale mapping only costs one extra look-up.
    holders: BTreeMap<CustomerId, RowId>,
    /// The last journal event scanned for balance changes; `None` while there are no rules.
    seen: Option<u64>,
}

impl Candidates {
    /// Returns the sweep rules to evaluate now, each with its owner's ID. An error discards the
    /// scan state, so the next call returns all rules.
    pub(super) async fn read(&mut self, app: &Service) -> Result<Vec<(RowId, Rule)>, Problem> {
        // Ask the thread that writes the journal for its event count. It replies only once those
        // events are stored, so the scan below can read them all.
        let events = if self.holders.is_empty() && self.sweep.has_wrapped() {
            None
        } else {
            Some(app.bank.ask(|bank| bank.events()).await?)
        };
        let (mut state, dirty) = (mem::take(self), app.state.dirty_rules.take());
        let db = Arc::clone(&app.db);
        let turn =
            app.with_journal(move |journal| Ok((state.scan(journal, &*db, dirty, events)?, state)));
        let (rows, state) = turn.await?;
        *self = state;
        Ok(rows
            .into_iter()
            .flat_map(|(holder, rules)| rules.into_iter().map(move |rule| (holder, rule)))
            .collect())
    }

    fn scan(
        &mut self,
        journal: &dyn JournalStore,
        db: &dyn Database,
        mut dirty: BTreeSet<RowId>,
        events: Option<u64>,
    ) -> Result<BTreeMap<RowId, Vec<Rule>>, StoreError> {
        let (mut rows, is_from_start) = (BTreeMap::new(), self.sweep.after().is_empty());
        loop {
            let page = sweep_rules::page_after(db, self.sweep.after())?;
            self.sweep.advance(&page);
            rows.extend(page);
            if self.sweep.has_wrapped() {
                break;
            }
        }
        let has_all = is_from_start && rows.len() < DB_PAGE_ROWS;
        let unread = mem::replace(&mut self.seen, events).zip(events);
        if let Some(unread) = unread.filter(|_| !has_all) {
            read_between(journal, unread, &mut |event| {
                for posting in event.transactions.iter().flat_map(|it| it.postings()) {
                    if let Account::Customer(account) = &posting.account {
                        dirty.extend(self.holders.get(account));
                    }
                }
            })?;
        }
        dirty.retain(|holder| !rows.contains_key(holder));
        for holder in dirty {
            rows.insert(holder, sweep_rules::for_holder(db, &holder)?);
        }
        for (holder, rules) in &rows {
            let accounts = rules.iter().flat_map(|it| [&it.account, &it.other]);
            self.holders
                .extend(accounts.filter_map(|it| Some((it.parse::<CustomerId>().ok()?, *holder))));
        }
        Ok(rows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_storage::db::rows::Rows;
    use hundi_gateway_storage::db::sqlite::Sqlite;
    use hundi_gateway_storage::journal::Unit;
    use hundi_gateway_storage::journal::embedded::Embedded;
    use hundi_journal::event::{Change, Event};
    use hundi_journal::transaction::{Key, Transaction};
    use hundi_ledger::id::NetworkId;
    use hundi_ledger::money::{Amount, Currency};
    use serde_json::json;

    #[test]
    fn scan_reads_one_page_plus_rules_affected_by_changes() {
        let dir = tempfile::tempdir().unwrap();
        let db = Sqlite::open(&dir.path().join("register")).unwrap();
        let journal = Embedded::open(&dir.path().join("journal"), NetworkId([1; 32])).unwrap();
        let id = u128::to_be_bytes;
        let row = |number| {
            let [account, other] =
                [number, number + 10_000].map(|it| CustomerId(id(it)).to_string());
            let rule = json!([{ "account": account, "other": other, "when": "below", "currency": "INR", "limit_minor": 1 }]);
            (sweep_rules::TABLE.insert, vec![id(number).into(), rule.to_string().into()])
        };
        db.change(&(0..2_500).map(row).collect::<Vec<_>>()).unwrap();
        let mut candidates = Candidates::default();
        let mut turn = |dirty, events| candidates.scan(&journal, &db, dirty, Some(events)).unwrap();
        assert_eq!(turn(BTreeSet::new(), 0).len(), 2_500);

        let (inr, to) = (Currency::new("INR").unwrap(), Account::Customer(CustomerId(id(12_400))));
        let paid =
            Transaction::transfer(Key::Operation(id(1)), inr, Account::Nostro, to, Amount::MAX);
        let event =
            Event { number: 1, at: 0, transactions: vec![paid.unwrap()], change: Change::Operated };
        journal.append(&Unit { events: vec![event], ..Unit::default() }).unwrap();
        let beyond_the_page: Vec<_> =
            turn([id(2_000)].into(), 1).into_keys().skip(DB_PAGE_ROWS).collect();
        assert_eq!(beyond_the_page, [2_000, 2_400].map(id));
        assert_eq!(turn(BTreeSet::new(), 1).len(), DB_PAGE_ROWS);
    }
}
