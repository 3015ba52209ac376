//! Background job that emits `*.expired` feed events for payment requests, split bills, vouchers,
//! approvals and invitations to supervise spending. The objects themselves expire without this job.
//! It also erases the names in invitations to enrol that have ended unused.

use hundi_gateway_payments::mandates::approvals;
use hundi_gateway_payments::payments::requests;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::replay;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_service::posting::{holds, lookup};
use hundi_gateway_service::safety::erasure;
use hundi_gateway_storage::db::deadlines::{self, Deadline, Subject};
use hundi_gateway_storage::db::feed::Notice;
use hundi_gateway_storage::db::mandates::{self, Kind};
use hundi_gateway_storage::db::payments;
use hundi_gateway_types::base::id::MandateId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Ending, EscrowId};
use std::collections::BTreeSet;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const ERASE_EVERY_SECONDS: u64 = 3_600;

pub(super) fn job() -> Job {
    Job::with_state(
        "expiry_events",
        POLL_INTERVAL,
        |_| (false, 0_u64),
        |app, (is_backfilled, erased_at)| {
            Box::pin(async move {
                *is_backfilled = *is_backfilled || backfill(app).await.is_ok();
                // Cap the time at the ledger's deadline clock, which ignores forward jumps of the
                // system clock: neither an expiry event nor an erasure can be retracted.
                let now = holds::bank_time(app).await?.min(app.clock.now());
                let polled = poll(app, now).await;
                if now.abs_diff(*erased_at) >= ERASE_EVERY_SECONDS {
                    erasure::erase_invitees(app, now).await?;
                    *erased_at = now;
                }
                polled
            })
        },
    )
}

/// Queues expiry deadlines for the open holds and payment requests that an earlier release created
/// without them.
async fn backfill(app: &Service) -> Result<(), Problem> {
    let open = app.bank.ask(|bank| {
        bank.open_holds().values().filter_map(|it| Deadline::of_hold(&it.terms)).collect::<Vec<_>>()
    });
    let open = open.await?;
    app.with_db_at(move |db, now| {
        deadlines::add(db, &open)?;
        deadlines::add_open_requests(db, now)
    })
    .await
}

async fn poll(app: &Service, now: u64) -> Result<(), Problem> {
    let mut after = None;
    // One object's failure must not hold back the others.
    let mut result = Ok(());
    loop {
        let page = app.with_db(move |db| deadlines::due(db, after, now)).await?;
        let Some(last) = page.last() else { return result };
        after = Some(*last);
        for deadline in page {
            let expired = expire(app, deadline).await;
            if let Ok(Some(notices)) = expired.map_err(|problem| result = Err(problem)) {
                app.with_db(move |db| deadline.finish(db, &notices)).await?;
                app.monitor.new_events.notify_one();
            }
        }
    }
}

/// Returns the feed events to emit for a passed deadline, or `None` if the object's outcome is
/// still undecided.
async fn expire(
    app: &Service,
    Deadline { at, subject, id }: Deadline,
) -> Result<Option<Vec<Notice>>, Problem> {
    let mut notices = Vec::new();
    let mut announce = |object: &str, id, accounts: &[CustomerId]| {
        let accounts = Vec::from_iter(accounts.iter().copied().collect::<BTreeSet<_>>());
        let notice = requests::notice(app, id, &accounts, "expired");
        notices.push(Notice { kind: format!("{object}.expired"), ..notice });
    };
    match subject {
        Subject::Request => {
            if let Some(request) = app.with_db(move |db| payments::request(db, &id)).await?
                && request.state == "open"
                && request.expires == at
                && lookup::find_posted(app, id).await?.is_none()
            {
                announce("request", id, &[request.payer, request.payee]);
            }
        }
        Subject::Hold => {
            if let Some(pot) = EscrowId::of(&CustomerId(id))
                && let Some(hold) = holds::find(app, pot).await?
            {
                let Some(ending) = hold.ending() else { return Ok(None) };
                let terms = hold.terms;
                let object = if terms.number().is_some() { "voucher" } else { "request" };
                for (index, payer) in (0..).zip(&terms.payers).filter(|_| ending == Ending::Expired)
                {
                    announce(object, terms.funding(index), &[payer.account, terms.owner]);
                }
            }
        }
        Subject::Mandate => {
            if let Some(mandate) = app.with_db(move |db| mandates::find(db, &MandateId(id))).await?
                && mandate.state(at) == "expired"
            {
                let object = if mandate.kind == Kind::Minor { "minor" } else { "delegation" };
                announce(object, id, &[mandate.supervisor, mandate.spender].map(CustomerId));
            }
        }
        // Reading an approval marks it as expired and emits the event as a side effect.
        Subject::Approval => match approvals::for_staff(app, &PaymentId(id).to_string()).await {
            Err(error) if !error.is_not_found() => return Ok(None),
            _ => {}
        },
        Subject::Response => app.with_db(move |db| replay::purge(db, &id, at)).await?,
    }
    Ok(Some(notices))
}
