//! Background job that finds offline payments for orders, however they reached the bank.
//!
//! It reads the journal's index only for merchants who accept offline payment, so other customers'
//! payments cost nothing. Recording is idempotent, so cursors only save work.

use super::{record, terminal};
use hundi_gateway_runtime::bank::follower::Follower;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::orders::offline::{PENDING, TERMINALS};
use hundi_gateway_storage::db::orders::{Order, derive_id};
use hundi_gateway_storage::db::{if_migrated, recoveries};
use hundi_gateway_types::base::terminal_key;
use hundi_journal::account::CustomerId;
use hundi_journal::event::{Change, Event};
use hundi_journal::past::Topic;
use hundi_ledger::id::Hash;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// The job pauses after each scan for this multiple of the scan's duration.
const PAUSE_FACTOR: u32 = 20;
const PAGE_EVENTS: usize = 1_000;

/// Scan positions in the journal, keyed by merchant account or virtual terminal.
const CURSORS: Collection<Cursor> = Collection::of("offline order cursor");

/// The last journal event scanned. If a restore from backup changes that event's fingerprint, the
/// scan restarts from the beginning.
#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
struct Cursor {
    event: u64,
    fingerprint: [u8; 16],
}

pub fn job() -> Job {
    let start = |_: &_| Follower::default();
    Job::with_state("offline_orders", PAUSE_MIN, start, |app, it| Box::pin(run_pass(app, it)))
        .resting(PAUSE_FACTOR, PAUSE_MIN..=PAUSE_MAX)
}

/// Records new offline payments in their orders, if the journal has new events.
async fn run_pass(app: &Service, follower: &mut Follower) -> Result<(), Problem> {
    let checked = follower.resume(&app.monitor);
    let events = Some(app.bank.ask(|bank| bank.events()).await?);
    if events == *checked {
        return Ok(());
    }
    let (terminals, pending) = app.with_db(|db| Ok((TERMINALS.all(db)?, PENDING.all(db)?))).await?;
    let merchants: BTreeSet<[u8; 16]> = terminals.iter().map(|it| it.account).collect();
    // One merchant's failure must not delay the others.
    let mut result = terminal::recover(app, terminals).await;
    for account in merchants {
        result = result.and(follow(app, account, usize::MAX).await);
    }
    for entry in pending {
        result = result.and(record(app, Hash(entry)).await.map(drop));
    }
    result.map(|()| *checked = events)
}

/// Records the merchant's offline payments that arrived since the last background scan. Call it
/// before an order is paid online or cancelled.
pub(crate) async fn refresh(app: &Service, order: &Order) -> Result<(), Problem> {
    if order.state.accepts_offline() { follow(app, order.state.account, 1).await } else { Ok(()) }
}

async fn follow(app: &Service, account: [u8; 16], pages_max: usize) -> Result<(), Problem> {
    let snapshot = app.bank.ask(move |bank| {
        (terminal_key::of_account(bank, &CustomerId(account)), bank.past().clone())
    });
    let (terminals, past) = snapshot.await?;
    // Scan both indexes: offline payments that settle immediately are indexed under the merchant's
    // account, and all others under the receiving terminal's key.
    let by_payee = terminals.iter().map(|key| (key.0.to_vec(), Topic::Payee(*key)));
    let topics: Vec<_> =
        by_payee.chain([(account.to_vec(), Topic::Customer(CustomerId(account)))]).collect();
    for _ in 0..pages_max {
        let (topics, past, network, journal) =
            (topics.clone(), past.clone(), app.network, Arc::clone(&app.journal));
        let page = app.with_db(move |db| {
            let restores = (if_migrated(recoveries::all(db))?.len() as u64).to_be_bytes();
            let cursor_at = |it: &Event| Cursor {
                event: it.number,
                fingerprint: derive_id(&[b"cursor", &restores, &it.encode()]),
            };
            let (mut events, mut moves) = (Vec::new(), Vec::new());
            for (key, topic) in topics {
                let since = |after, max| past.since(&network, &topic, after, max);
                let is_valid = |it: &Cursor| {
                    since(it.event.saturating_sub(1), 1).first().map(cursor_at) == Some(*it)
                };
                let cursor = CURSORS.get(db, &key)?.filter(is_valid).unwrap_or_default();
                let page = since(cursor.event, PAGE_EVENTS);
                if let Some(last) = page.last() {
                    moves.extend([
                        CURSORS.forgetting(&key),
                        CURSORS.adding(&key, Some(account), &cursor_at(last))?,
                    ]);
                }
                events.extend(page);
            }
            events.sort_by_key(|it| it.number);
            journal.sound().map(|()| (events, moves))
        });
        let (events, moves) = page.await?;
        for event in &events {
            if let Change::Paid { entry, opened, .. } | Change::EntryOpened { entry, opened, .. } =
                &event.change
                && terminals.contains(&opened.payee().key)
            {
                record(app, *entry).await?;
            }
        }
        if !moves.is_empty() {
            app.with_db(move |db| db.change(&moves)).await?;
        }
        if events.len() < PAGE_EVENTS {
            break;
        }
    }
    Ok(())
}
