//! Records changes to delegations and guardianships (mandates), and publishes them to both parties'
//! event feeds.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_storage::db::consents;
use hundi_gateway_storage::db::feed::Notice;
use hundi_gateway_storage::db::mandate_log::{Change, Entry, Spend};
use hundi_gateway_storage::db::mandates::{self, Kind, Mandate, derive_id};
use hundi_gateway_storage::db::payment_approvals::Decision;
use hundi_gateway_types::dto::mandates::Suspension;
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;

/// Applies a change to a delegation or guardianship, logs it and notifies both parties.
pub(crate) async fn record(
    app: &Service,
    mandate: &Mandate,
    change: Change,
) -> Result<(), Problem> {
    let entry =
        Entry { mandate: mandate.id, at_micros: app.clock.micros(), change: change.clone() };
    match &change {
        // Store declined payments and approval requests only in the database. They change no state,
        // and a delegate or minor must not be able to grow the permanent journal at will.
        Change::Refused(..) | Change::Requested(..) => {
            let insert = entry.insert_stmt(mandate)?;
            app.with_db(move |db| db.change(&[insert])).await?;
        }
        Change::Paid(spend) | Change::Violated(spend, _) | Change::Decided(spend, _) => {
            let outputs = app.bank.handle(vec![note_once(entry, spend)]).await?;
            projection::catch_up(app).await?;
            if outputs.iter().all(|it| it.events.is_empty()) {
                return Ok(());
            }
        }
        _ => {
            let spender = mandate.spender;
            let entry = app.with_db(move |db| mandates::withhold_area(db, spender, entry)).await?;
            recovery_records::record(app, Fact::Mandate(entry)).await?;
            app.monitor.renewals.mandates.schedule([mandate.id]);
        }
    }
    announce(app, mandate, &change).await
}

/// Builds the journal record for a payment or approval decision. Its ID is derived from the
/// payment's reference, so the journal keeps only the first, which resolves a race between
/// approving and cancelling.
pub(super) fn note_once(entry: Entry, spend: &Spend) -> Input {
    let purpose = match entry.change {
        Change::Paid(_) => "paid",
        Change::Violated(..) => "violated",
        _ => "decided",
    };
    let (id, at_micros) =
        (derive_id(&[purpose.as_bytes(), &entry.mandate.0, &spend.reference]), entry.at_micros);
    Input::Note(Fact::Mandate(entry).encode(id, at_micros))
}

pub(super) async fn announce(
    app: &Service,
    mandate: &Mandate,
    change: &Change,
) -> Result<(), Problem> {
    let (subject, id) = match (change, mandate.kind) {
        // Send no event for an approval: the event for the resulting payment covers it.
        (Change::Decided(_, Decision::Approved), _) => return Ok(()),
        (Change::Requested(spend, _) | Change::Decided(spend, _), _) => {
            ("approval", spend.reference)
        }
        (_, Kind::Delegation) => ("delegation", mandate.id.0),
        (_, Kind::Minor) => ("minor", mandate.id.0),
    };
    if let Change::Paid(Spend { approval: Some(approval), .. }) = change {
        publish(app, mandate, "approval.approved", approval.0).await?;
    }
    publish(app, mandate, &format!("{subject}.{}", change.name()), id).await
}

/// Adds an event to the feeds of both parties to a delegation or guardianship.
pub(crate) async fn publish(
    app: &Service,
    mandate: &Mandate,
    kind: &str,
    id: [u8; 16],
) -> Result<(), Problem> {
    let notice = Notice {
        kind: kind.to_owned(),
        id: CustomerId(id).to_string(),
        accounts: [mandate.supervisor, mandate.spender].map(|it| CustomerId(it).to_string()).into(),
        made: app.clock.micros(),
        after: app.monitor.events(),
    };
    app.with_db(move |db| db.change(&[notice.insert_stmt()?])).await?;
    app.monitor.new_events.notify_one();
    Ok(())
}

/// Suspends the delegations of a customer whose phone or login is compromised, and withdraws their
/// consents to share statements. A thief could otherwise appoint an accomplice, who would keep
/// paying or reading after the phone is blocked.
pub async fn stop_shared_access(app: &Service, account: CustomerId) -> Result<(), Problem> {
    let shared = app.with_db(move |db| {
        let own = mandates::person_accounts(db, &account)?;
        let mut given = consents::involving(db, &own)?;
        given.retain(|it| it.granted_at.is_some() && own.contains(&CustomerId(it.owner)));
        Ok((mandates::of_accounts(db, &own)?, given))
    });
    let (mandates, given) = shared.await?;
    for mandate in mandates {
        suspend_compromised(app, &mandate).await?;
    }
    let ended = given.iter().map(|it| Fact::ConsentEnded { id: it.id }).collect();
    recovery_records::record_all(app, ended).await
}

/// Suspends one delegation after a device or login is compromised, until the account owner resumes
/// it. Does nothing for a guardianship.
pub(crate) async fn suspend_compromised(app: &Service, mandate: &Mandate) -> Result<(), Problem> {
    if mandate.kind == Kind::Delegation && !mandate.has_ended() && mandate.suspension.is_none() {
        record(app, mandate, Change::Suspended(Suspension::LostDevice)).await?;
    }
    Ok(())
}
