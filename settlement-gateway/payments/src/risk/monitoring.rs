//! Transaction monitoring: a background job that checks offline payments against the fraud rules,
//! and closes the reviews of held payments that expired without a decision.
//!
//! A rule never reverses a payment that the payee's phone has accepted. A match opens a review,
//! which counts as a fraud flag until a reviewer clears it.

use super::history::{self, JournalSnapshot};
use super::{Policy, held_payments, reviews};
use hundi_gateway_runtime::bank::follower::{Follower, read_between};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_storage::db::risk::Review;
use hundi_gateway_storage::db::risk::{self, StoredRule};
use hundi_gateway_types::dto::risk::{ReviewCause, ReviewedPayment, State};
use hundi_journal::account::CustomerId;
use hundi_journal::event::Change;
use hundi_ledger::id::Hash;
use hundi_risk::life::{MONTH, PaymentSource};
use hundi_risk::rules::{Attempt, HORIZON, judge};
use std::collections::BTreeMap;
use std::time::Duration;

/// Pause between fraud scans of the journal: the minimum pause, and the factor by which the last
/// scan's duration is multiplied to get the pause.
const PAUSE: (Duration, u32) = (Duration::from_secs(2), 4);
/// Maximum number of journal events per scan.
const EVENTS_MAX: u64 = 50_000;

/// Maps an offline payment's ID to the number of the journal event in which the bank decrypted it.
/// Only fraud rules enabled before that event apply to the payment.
type Entries = BTreeMap<[u8; 32], u64>;

pub fn job() -> Job {
    Job::with_state(
        "fraud_monitoring",
        PAUSE.0,
        |_| Follower::default(),
        |app, follower| {
            Box::pin(async {
                let scanned = scan_offline_payments(app, follower.resume(&app.monitor)).await;
                scanned.and(close_expired_reviews(app).await)
            })
        },
    )
    .resting(PAUSE.1, PAUSE.0..=PAUSE.0 * 30)
}

async fn close_expired_reviews(app: &Service) -> Result<(), Problem> {
    let over = app.with_db_at(|db, now| {
        let over =
            risk::OPEN.all(db)?.into_iter().filter(|it| it.until.is_some_and(|it| it <= now));
        over.filter_map(|it| risk::review(db, &it.id).transpose()).collect::<Result<Vec<_>, _>>()
    });
    for review in over.await? {
        held_payments::sync_review(app, review).await?;
    }
    Ok(())
}

/// Checks new offline payments against the fraud rules.
///
/// `seen` is the last journal event scanned. It is persisted for restarts only when a scan finds
/// payments.
async fn scan_offline_payments(app: &Service, seen: &mut Option<u64>) -> Result<(), Problem> {
    let policy = Policy::current(app).await?;
    let on: Vec<StoredRule> =
        policy.enabled_rules().filter(|it| it.rule.rule.is_for_phones()).copied().collect();
    let Some(first) = on.iter().map(|it| it.after).min() else { return Ok(()) };
    let books = JournalSnapshot::capture(app).await?;
    let after = match *seen {
        Some(seen) => seen,
        None => app.with_db(risk::screening_cursor).await?,
    };
    // After a restore from backup, the cursor may be past the end of the journal.
    let after = after.max(first).min(books.past.last());
    let last = books.past.last().min(after + EVENTS_MAX);
    let read = app.with_journal(move |journal| {
        let mut paid: BTreeMap<CustomerId, Entries> = BTreeMap::new();
        read_between(journal, (after, last), &mut |event| {
            let found = match &event.change {
                Change::Paid { entry, header, .. } => Some((*entry, header.header.author)),
                Change::EntryOpened { entry, .. } => books
                    .past
                    .entry(&books.network, entry)
                    .map(|it| (*entry, it.header.header.author)),
                _ => None,
            };
            if let Some((entry, payer)) =
                found.and_then(|(entry, by)| Some((entry, books.owners.device_owner(&by.key)?)))
            {
                paid.entry(payer).or_default().insert(entry.0, event.number);
            }
        })?;
        Ok(paid)
    });
    let paid = read.await?;
    for (account, entries) in &paid {
        screen_account(app, &policy, &on, *account, entries).await?;
    }
    if !paid.is_empty() {
        app.with_db(move |db| risk::set_screening_cursor(db, last)).await?;
    }
    *seen = Some(last);
    Ok(())
}

/// Opens a review if one of the account's new offline payments matches a rule. An account has at
/// most one such review open, since the reviewer sees all its payments.
async fn screen_account(
    app: &Service,
    policy: &Policy,
    on: &[StoredRule],
    account: CustomerId,
    entries: &Entries,
) -> Result<(), Problem> {
    let lookup = app
        .with_db(move |db| Ok((db.account(&account)?, risk::score_reviews(db, Some(&account))?)));
    let (Some(row), marks) = lookup.await? else { return Ok(()) };
    let marks: Vec<Review> =
        marks.into_iter().filter(|it| it.matter == ReviewCause::Phone).collect();
    if marks.iter().any(|it| it.state == State::Open) {
        return Ok(());
    }
    let account_history = history::load(app, account, row.currency, HORIZON + MONTH).await?;
    let limits = app.state.limits.of(row.currency);
    let found = account_history.before_each().find_map(|(before, payment)| {
        let PaymentSource::Phone(entry) = payment.by else { return None };
        let event = entries.get(&entry)?;
        let rules: Vec<_> =
            on.iter().filter(|it| it.after < *event).map(|it| limits.stored_rule(*it)).collect();
        let attempt = Attempt {
            before,
            payment,
            hour: app.state.config.zone.hour(payment.at),
            kilometres: None,
            card: policy.card(limits),
        };
        Some((entry, payment.minor, judge(&rules, &attempt).1)).filter(|(.., met)| !met.is_empty())
    });
    let Some((entry, amount_minor, rules)) = found else { return Ok(()) };
    // Derive the review's ID from the payment's, so that gateways scanning the same journal do not
    // create duplicate reviews.
    let id = CustomerId(std::array::from_fn(|at| entry[at])).to_string();
    if marks.iter().all(|it| it.id != id) {
        let payment = ReviewedPayment {
            id: Hash(entry).to_string(),
            currency: row.currency.code(),
            amount_minor,
            to: None,
            to_name: None,
        };
        let review = Review {
            payment: Some(payment),
            rules,
            ..Review::new(id, ReviewCause::Phone, account, app.clock.now())
        };
        app.with_db(move |db| risk::save_review(db, &review, None)).await?;
    }
    reviews::refresh_limits(app, account).await
}
