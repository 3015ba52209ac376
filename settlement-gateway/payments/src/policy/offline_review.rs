//! Checks delegates' and minors' offline payments once they reach the bank: logs each one, and
//! reports those that break the spending policy. The payee is paid either way.

use super::{changes, enforce};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::mandate_log::{self, Change, Entry, Spend};
use hundi_gateway_storage::db::mandates::{self, Kind, Mandate};
use hundi_gateway_storage::db::{Database, mandate_spending};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::policy::{Area, Refusal};
use hundi_journal::account::CustomerId;
use hundi_journal::event::Change as JournalChange;
use hundi_journal::past::Topic;
use hundi_journal::state::{Author, EntryState};
use hundi_ledger::id::{BankNumber, Hash, PublicKey};
use hundi_ledger::record::checkpoint::Outcome;
use std::sync::Arc;

const PAGE_EVENTS: usize = 16;
/// Placeholder for a payee with no account at this bank. It has no merchant category or location,
/// and is on no allow or deny list.
const UNKNOWN_PAYEE: CustomerId = CustomerId([0; 16]);

/// Derives the 16-byte reference under which an offline payment is logged from the payment's hash.
pub fn reference(entry: &Hash) -> [u8; 16] {
    std::array::from_fn(|at| entry.0[at])
}

/// Checks a device's new offline payments against its spending policy, and logs them. Safe to
/// repeat, and to run on several gateways at once.
pub(super) async fn review(
    app: &Service,
    mandate: &Mandate,
    key: PublicKey,
    author: &Author,
) -> Result<(), Problem> {
    for (arrived, entry) in unreviewed(app, mandate, key).await?.into_iter().rev() {
        let header = &entry.header.header;
        let device = entry.opened.map(|it| it.payee()).filter(|it| it.bank == app.number);
        let payee =
            app.bank.ask(move |bank| Some(bank.authors().get(&device?.key)?.customer)).await?;
        if mandate.kind == Kind::Minor && payee == Some(author.customer) {
            continue;
        }
        let spend = Spend {
            reference: reference(&entry.claim.id),
            minor: header.amount.minor(),
            payee: payee.map(|it| it.0),
            approval: None,
        };
        // The payer's clock is untrusted, so clamp the signing time to between the spending grant's
        // issue and the payment's arrival.
        let granted =
            author.grants.get(&header.serial).map_or(arrived, |it| it.grant.not_before.into());
        let signed = u64::from(header.time).max(granted).min(arrived);
        // If the bank cannot decrypt the payee, pass `None`: it could be anybody, as with a
        // voucher.
        let payee = entry.opened.map(|_| payee.unwrap_or(UNKNOWN_PAYEE));
        if let Err(refusal) = judge(app, mandate, (spend, payee), [granted, signed]).await? {
            changes::record(app, mandate, Change::Violated(spend, refusal.code().to_string()))
                .await?;
        }
        // Log the payment last, because that marks it as checked.
        changes::record(app, mandate, Change::Paid(spend)).await?;
    }
    Ok(())
}

/// Returns the device's offline payments that are not yet checked against the policy, with their
/// arrival times, newest first.
async fn unreviewed(
    app: &Service,
    mandate: &Mandate,
    key: PublicKey,
) -> Result<Vec<(u64, EntryState)>, Problem> {
    let past = app.bank.ask(|bank| bank.past().clone()).await?;
    let (id, network, bank, journal) =
        (mandate.id, app.network, app.number, Arc::clone(&app.journal));
    let since =
        mandate.accepted_at_micros.filter(|_| mandate.kind == Kind::Minor).unwrap_or(0) / 1_000_000;
    app.with_db_at(move |db, now| {
        // If a wrong clock dated the guardianship's start in the future, still check the last day's
        // payments.
        let since = if since > now { now.saturating_sub(hundi_risk::DAY) } else { since };
        let page = |before| past.about(&network, &Topic::Author(key), before, PAGE_EVENTS);
        let pages = std::iter::successors(Some(page(u64::MAX)), |it| Some(page(it.last()?.number)));
        let mut found = Vec::new();
        for event in pages.flatten().take_while(|it| it.at >= since) {
            let (JournalChange::Paid { header, .. } | JournalChange::EntryReceived { header, .. }) =
                &event.change
            else {
                continue;
            };
            let entry = header.header.id(&network);
            if header.header.amount.is_zero() {
                continue;
            }
            if mandate_spending::contains(db, &id, &reference(&entry))? {
                break;
            }
            found.extend(
                past.entry(&network, &entry)
                    .filter(|it| is_spending(it, bank))
                    .map(|it| (event.at, it)),
            );
        }
        journal.sound().map(|()| found)
    })
    .await
}

/// Whether a device's signed record counts as spending. Rejected payments, refunds and returns of
/// unspent offline funds do not.
fn is_spending(entry: &EntryState, bank: BankNumber) -> bool {
    matches!(entry.standing.outcome(), None | Some(Outcome::Settled | Outcome::Contested))
        && !entry.is_recall()
        && entry.opened.is_none_or(|it| it.original(bank).is_none())
}

/// Checks an offline payment against the spending policy that was in force when it was signed.
async fn judge(
    app: &Service,
    mandate: &Mandate,
    (spend, payee): (Spend, Option<CustomerId>),
    [granted, signed]: [u64; 2],
) -> Result<Result<(), Refusal>, Problem> {
    let current = mandate.clone();
    let history = app.with_db(move |db| history_if_changed(db, &current, granted)).await?;
    // Use the current policy if it has not changed since the spending grant was issued. A change
    // dated in the future counts as already in force.
    if history.first().is_none_or(|it| it.at() > app.clock.now()) {
        // The daily total needs no check here: the spending grant was sized to fit the daily cap.
        let now = without_lost_area(mandate.clone(), payee);
        return enforce::judge(app, &now, payee, spend.minor, signed).await;
    }
    let mut then = Mandate { accepted_at_micros: None, ..mandate.clone() };
    history
        .iter()
        .rev()
        .filter(|it| it.at() <= signed)
        .for_each(|it| mandates::replay(&mut then, it));
    if then.accepted_at_micros.is_none() {
        return Ok(Ok(()));
    }
    let then = without_lost_area(then, payee);
    let verdict = enforce::judge(app, &then, payee, spend.minor, signed).await?;
    let (id, day) = (mandate.id, enforce::day_of(app, signed));
    let others = app
        .with_db(move |db| mandate_spending::posted_except(db, &id, &day, &spend.reference))
        .await?;
    Ok(verdict.and(then.policy.check_caps(spend.minor, others)))
}

/// Drops an area that a rebuild has lost, because the payee may have been inside it. A payment to
/// an unreadable payee breaks a policy with any area, so that keeps it.
fn without_lost_area(mut mandate: Mandate, payee: Option<CustomerId>) -> Mandate {
    mandate.policy.area.take_if(|it| *it == Area::WITHHELD && payee.is_some());
    mandate
}

/// Returns all changes to a delegation's or guardianship's state and policy, newest first. Returns
/// none if the last change was before `since`.
fn history_if_changed(
    db: &dyn Database,
    mandate: &Mandate,
    since: u64,
) -> Result<Vec<Entry>, StoreError> {
    let (mut history, mut before) = (Vec::new(), None);
    loop {
        let page = mandate_log::page(db, mandate, before)?;
        let Some(last) = page.last() else { return Ok(history) };
        before = Some(last.at_micros);
        for entry in page {
            if history.is_empty() && entry.at() < since {
                return Ok(history);
            }
            history.extend(Some(entry).filter(|it| it.change.spend().is_none()));
        }
    }
}
