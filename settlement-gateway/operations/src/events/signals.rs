//! Tells when an account has something that its sleeping phone announces.

use super::family::is_family_event;
use super::feed::EventFilter;
use super::feed::cursor::Cursor;
use super::feed::live::Subscriber;
use hundi_gateway_payments::payments::list;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::feed::Event;
use hundi_gateway_storage::db::mandates::person_accounts;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::Hash;
use std::sync::Arc;
use std::time::Duration;

/// Pause after the feed or the database has failed.
const RETRY_DELAY: Duration = Duration::from_secs(30);

/// A subscription to the news of one account.
#[derive(Debug)]
pub struct Signals {
    app: Arc<Service>,
    account: CustomerId,
    events: Option<Subscriber>,
}

impl Signals {
    /// Subscribes, or leaves that to [`Signals::next`] if it fails.
    pub async fn new(app: Arc<Service>, account: CustomerId) -> Self {
        Self { events: subscribe(&app, account).await.ok(), app, account }
    }

    /// Waits for news. Also returns on recovering from a failure, in which news may have been
    /// missed.
    pub async fn next(&mut self) {
        if let Some(events) = &mut self.events {
            match wait(&self.app, self.account, events).await {
                Ok(()) => return,
                Err(error) => tracing::debug!(?error, "a phone's signals are interrupted"),
            }
        }
        self.events = None;
        while self.events.is_none() {
            tokio::time::sleep(RETRY_DELAY).await;
            self.events = subscribe(&self.app, self.account).await.ok();
        }
    }
}

async fn subscribe(app: &Arc<Service>, account: CustomerId) -> Result<Subscriber, Problem> {
    let accounts = app.with_db(move |db| person_accounts(db, &account)).await?;
    Subscriber::on_link(Arc::clone(app), EventFilter::for_scope(Some(accounts))).await
}

async fn wait(app: &Service, account: CustomerId, events: &mut Subscriber) -> Result<(), Problem> {
    loop {
        for event in events.next().await? {
            if is_announced(app, account, &event).await? {
                return Ok(());
            }
        }
    }
}

async fn is_announced(app: &Service, account: CustomerId, event: &Event) -> Result<bool, Problem> {
    match event.kind.as_str() {
        "cash.in" | "request.created" => Ok(true),
        // An offline payment, whose ID is a hash, reaches the phone over its link anyway.
        "payment.settled" | "refund.settled" if event.id.parse::<Hash>().is_err() => {
            let Some(row) = find_open_account(app, account).await? else { return Ok(false) };
            let number = Cursor::from_event(event).journal_number();
            let payment =
                list::find_recent(app, (account, row.currency), number, &event.id).await?;
            Ok(payment.is_none_or(|it| it.direction == "in"))
        }
        _ => Ok(is_family_event(event)),
    }
}
