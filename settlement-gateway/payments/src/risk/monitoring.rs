//! Transaction monitoring: a background job that checks offline payments against the fraud rules
//! and the bank's maximum, and closes the reviews of held payments that expired without a decision.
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
use hundi_journal::sale::Split;
use hundi_journal::state::EntryContent;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::money::Currency;
use hundi_risk::life::{MONTH, PaymentSource};
use hundi_risk::rules::{Attempt, HORIZON, Kind, RuleMatch, judge};
use hundi_service::money::show;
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

/// An offline payment whose sale may exceed the bank's maximum.
struct LargeSale {
    entry: Hash,
    payer: CustomerId,
    device: PublicKey,
    grant: Serial,
    /// The sequence number of the sale's first part.
    first: u32,
    total_minor: u64,
    arrived_at: u64,
}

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

/// Checks new offline payments against the fraud rules and the bank's maximum.
///
/// `seen` is the last journal event scanned. It is persisted for restarts only when a scan finds
/// payments.
async fn scan_offline_payments(app: &Service, seen: &mut Option<u64>) -> Result<(), Problem> {
    let policy = Policy::current(app).await?;
    let on: Vec<StoredRule> =
        policy.enabled_rules().filter(|it| it.rule.rule.is_for_phones()).copied().collect();
    let maximums = app.state.limits.offline_payment_maximums();
    let (rules_after, lowest) =
        (on.iter().map(|it| it.after).min(), maximums.values().min().copied());
    let Some(first) = lowest.map(|_| 0).or(rules_after) else { return Ok(()) };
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
        let mut large = Vec::new();
        read_between(journal, (after, last), &mut |event| {
            let found = match &event.change {
                Change::Paid { entry, header, opened, .. } => {
                    Some((*entry, header.header.clone(), *opened))
                }
                Change::EntryOpened { entry, opened } => books
                    .past
                    .entry(&books.network, entry)
                    .map(|it| (*entry, it.header.header, *opened)),
                _ => None,
            };
            let Some((entry, header, opened)) = found else { return };
            let Some(payer) = books.owners.device_owner(&header.author.key) else { return };
            paid.entry(payer).or_default().insert(entry.0, event.number);
            let (index, total) = match opened {
                EntryContent::Payment { split: Split::Part(part), .. } => (part.index, part.total),
                EntryContent::Payment { .. } => (0, header.amount),
                EntryContent::Refund { .. } => return,
            };
            if lowest.is_some_and(|it| total.minor() > it) {
                large.push(LargeSale {
                    entry,
                    payer,
                    device: header.author.key,
                    grant: header.serial,
                    first: header.sequence().saturating_sub(index.into()),
                    total_minor: total.minor(),
                    arrived_at: event.at,
                });
            }
        })?;
        Ok((paid, large))
    });
    let (paid, large) = read.await?;
    for sale in large {
        check_maximum(app, &maximums, sale).await?;
    }
    for (account, entries) in &paid {
        if rules_after.is_some_and(|after| entries.values().any(|event| *event > after)) {
            screen_account(app, &policy, &on, *account, entries).await?;
        }
    }
    if !paid.is_empty() {
        app.with_db(move |db| risk::set_screening_cursor(db, last)).await?;
    }
    *seen = Some(last);
    Ok(())
}

/// Records a sale above the bank's maximum, and opens a review. A grant from before the maximum was
/// lowered still allows such a sale.
async fn check_maximum(
    app: &Service,
    maximums: &BTreeMap<Currency, u64>,
    sale: LargeSale,
) -> Result<(), Problem> {
    let LargeSale { entry, payer, device, grant, first, total_minor, arrived_at } = sale;
    let terms = app.bank.ask(move |bank| {
        let author = bank.authors().get(&device)?;
        Some((author.currency, author.grants.get(&grant)?.grant.cap.minor()))
    });
    let Some((currency, cap)) = terms.await? else { return Ok(()) };
    let Some(most) = maximums.get(&currency).copied().filter(|it| (cap..total_minor).contains(it))
    else {
        return Ok(());
    };
    let key = [&device.0[..], &first.to_be_bytes()].concat();
    let known = key.clone();
    if app.with_db(move |db| risk::OVER_MAXIMUM.get(db, &known)).await?.is_some() {
        return Ok(());
    }
    if let Some(earlier) = closed_reviews(app, payer).await? {
        let text = format!("above the bank's maximum of {}", show(most, currency));
        let rules = vec![RuleMatch { rule: Kind::Amount, text }];
        open_review(app, payer, &earlier, (entry.0, currency, total_minor), rules).await?;
    }
    app.with_db(move |db| risk::OVER_MAXIMUM.add(db, &key, None, arrived_at).map(drop)).await
}

/// Lists the reviews of an account's offline payments, unless one is open. An account has at most one
/// open, since the reviewer sees all its payments.
async fn closed_reviews(
    app: &Service,
    account: CustomerId,
) -> Result<Option<Vec<Review>>, Problem> {
    let mut all = app.with_db(move |db| risk::score_reviews(db, Some(&account))).await?;
    all.retain(|it| it.matter == ReviewCause::Phone);
    Ok(all.iter().all(|it| it.state != State::Open).then_some(all))
}

/// Opens a review if one of the account's new offline payments matches a rule.
async fn screen_account(
    app: &Service,
    policy: &Policy,
    on: &[StoredRule],
    account: CustomerId,
    entries: &Entries,
) -> Result<(), Problem> {
    let Some(row) = app.with_db(move |db| db.account(&account)).await? else { return Ok(()) };
    let Some(earlier) = closed_reviews(app, account).await? else { return Ok(()) };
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
    open_review(app, account, &earlier, (entry, row.currency, amount_minor), rules).await
}

/// Opens a review of an offline payment, unless one of the `earlier` reviews was about it.
async fn open_review(
    app: &Service,
    account: CustomerId,
    earlier: &[Review],
    (entry, currency, amount_minor): ([u8; 32], Currency, u64),
    rules: Vec<RuleMatch>,
) -> Result<(), Problem> {
    // Derive the review's ID from the payment's, so that gateways scanning the same journal do not
    // create duplicate reviews.
    let id = CustomerId(std::array::from_fn(|at| entry[at])).to_string();
    if earlier.iter().all(|it| it.id != id) {
        let payment = ReviewedPayment {
            id: Hash(entry).to_string(),
            currency: currency.code(),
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
