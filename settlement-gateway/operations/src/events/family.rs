//! Long-poll endpoint for a wallet's family features: delegations (permission to pay from another
//! customer's account), guardianships of minors, and payment approval requests.

pub mod digest;
pub mod notices;

use super::feed::cursor::StartPosition;
use super::feed::live::Subscriber;
use super::feed::{self, EventFilter, RESTORED, matches_type};
use crate::events::feed::Feed;
use hundi_gateway_payments::mandates;
use hundi_gateway_payments::mandates::approvals;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::Page;
use hundi_gateway_service::reach::Reach;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::consents;
use hundi_gateway_storage::db::feed::Event;
use hundi_gateway_storage::db::mandates::{of_accounts, person_accounts};
use hundi_gateway_types::dto::mandates::{ApprovalResponse, MandateResponse, Role};
use hundi_journal::account::CustomerId;
use notices::FamilyNotice;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Long-poll timeout. Shorter than the 20 seconds after which a wallet abandons a request.
const WAIT_MAX: Duration = Duration::from_secs(15);
/// Delay before responding if the long poll cannot subscribe to the event feed, as at the
/// connection limit. It stops wallets from polling in a tight loop.
const FALLBACK_WAIT: Duration = Duration::from_secs(2);
/// How long a payment approval request stays in the response, in seconds.
const APPROVAL_SECONDS: u64 = 86_400;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FamilyQuery {
    /// Wait for a change after this cursor.
    pub after: Option<String>,
}

#[derive(Default, Serialize)]
pub struct FamilyView {
    /// Cursor to pass as `after` in the next long poll. Absent if the customer has no open
    /// delegation or guardianship, in which case the wallet should not long-poll.
    #[serde(skip_serializing_if = "Option::is_none")]
    cursor: Option<String>,
    /// Whether the customer is a minor.
    lock_required: bool,
    mandates: Vec<MandateResponse>,
    approvals: Vec<ApprovalResponse>,
    notices: Vec<FamilyNotice>,
    /// The name of another customer whose request to read this customer's statements is pending.
    #[serde(skip_serializing_if = "Option::is_none")]
    consent_requester: Option<String>,
}

pub fn is_family_event(event: &Event) -> bool {
    ["delegation", "minor", "approval", digest::EVENT]
        .iter()
        .any(|it| matches_type(&event.kind, it))
}

/// Long-polls: returns once the customer's family data may have changed since the cursor `after`,
/// after `WAIT_MAX`, or at shutdown.
pub async fn wait(app: &Arc<Service>, account: CustomerId, after: StartPosition) {
    let changed = timeout(WAIT_MAX, next_change(app, account, after));
    if let Some(Ok(Err(_))) =
        app.domain::<Feed>().subscribers.stopped.run_until_cancelled(changed).await
    {
        sleep(FALLBACK_WAIT).await;
    }
}

async fn next_change(
    app: &Arc<Service>,
    account: CustomerId,
    after: StartPosition,
) -> Result<(), Problem> {
    let accounts = app.with_db(move |db| person_accounts(db, &account)).await?;
    let mut events =
        Subscriber::new(Arc::clone(app), EventFilter::for_scope(Some(accounts)), after).await?;
    while !events.next().await?.iter().any(|it| is_family_event(it) || it.kind == RESTORED) {}
    Ok(())
}

/// Builds the summary of delegations, guardianships and approval requests for the owner of
/// `account`.
pub async fn view(app: &Service, account: CustomerId) -> Result<FamilyView, Problem> {
    let found = app.with_db_at(move |db, now| {
        let accounts = person_accounts(db, &account)?;
        Ok((of_accounts(db, &accounts)?, consents::requester_name(db, &accounts, now)?, accounts))
    });
    let ((all, consent_requester, accounts), now) = (found.await?, app.clock.now());
    if all.is_empty() {
        return Ok(FamilyView { consent_requester, ..FamilyView::default() });
    }
    // Read the feed cursor first, so that the next long poll reports any change made during the
    // reads below.
    let cursor = feed::head(app).await?;
    projection::catch_up(app).await?;
    let reach = Reach::default();
    let (mandates, _) =
        mandates::list(app, accounts.clone(), None, &reach, Page::default()).await?;
    let since = now.saturating_sub(APPROVAL_SECONDS);
    Ok(FamilyView {
        cursor: all.iter().any(|it| it.is_open(now)).then(|| cursor.to_string()),
        lock_required: mandates.iter().any(|it| it.lock_required && it.role == Role::Spender),
        mandates,
        consent_requester,
        approvals: approvals::list(app, accounts.clone(), since, &reach, Page::default()).await?.0,
        notices: notices::list(app, accounts).await?,
    })
}
