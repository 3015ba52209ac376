//! The queue of text alerts, and the claims that let each debit be texted at most once.
//!
//! Any gateway may queue a debit any number of times. Only inserting its [claim] permits a message,
//! and no claim is ever given up. A claimed debit is [`Sending`] until the attempt's outcome is stored.

use super::collections::Collection;
use super::rows::SqlStatement;
use super::{BATCH_SIZE, Database};
use crate::journal::StoreError;
use serde::{Deserialize, Serialize};

/// The last journal event whose debits are queued. Absent while alerts are off.
const CURSOR: Collection<u64> = Collection::of("text alert cursor");
const CURSOR_ID: &[u8] = &[0];
/// Keyed by [`Alert::key`].
const QUEUE: Collection<Alert> = Collection::of_work("text alert");
/// Keyed by [`Debit::id`]. Kept until erasure, because a sale's last part can arrive years late.
const CLAIMS: Collection<bool> = Collection::of("text alert claim");
/// Keyed by [`Debit::id`].
const SENDING: Collection<Sending> = Collection::of_work("text alert sending");

/// Sorts after every key with the same prefix.
const END: [u8; 49] = [u8::MAX; 49];
const ALL_ROWS: usize = i32::MAX as usize;

/// Money that has left an account. It holds no name, so erasing the other party need not find it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Debit {
    /// The same whenever this debit is found, and for all parts of a sale.
    pub id: [u8; 16],
    pub account: [u8; 16],
    /// The number of the journal event that posted it.
    pub event: u64,
    /// When it was made, in Unix seconds: for an offline payment, when it was signed.
    pub at: u64,
    pub currency: String,
    pub minor: u64,
    pub kind: DebitKind,
    pub other: Option<OtherParty>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DebitKind {
    Offline,
    Online,
    Cash,
    Refund,
    /// A sale that its payee refused goes back.
    Return,
    /// A correction, a collected debt, or anything else that the bank books.
    Other,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OtherParty {
    /// An author ID.
    Device(String),
    Account([u8; 16]),
}

/// A debit that waits to be texted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alert {
    pub message: Message,
    pub debit: Debit,
}

/// A claimed alert whose outcome is not stored yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sending {
    /// When it was claimed, in Unix seconds.
    pub since: u64,
    pub alert: Alert,
}

/// The text message that an alert is part of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The earliest time to send it, in Unix seconds.
    pub due: u64,
    /// Orders the messages that are due at the same time.
    pub place: u64,
    pub id: [u8; 16],
    /// For a digest, the date that it covers.
    pub day: Option<String>,
    /// How often the provider has refused it.
    pub refusals: usize,
}

impl Message {
    /// Holds the debits of an account's unconfirmed messages. It is never due: the account's next
    /// message states their total.
    pub fn unconfirmed(account: [u8; 16]) -> Self {
        Self { due: u64::MAX, place: 0, id: account, day: None, refusals: 0 }
    }

    fn key(&self) -> Vec<u8> {
        [&self.due.to_be_bytes()[..], &self.place.to_be_bytes(), &self.id].concat()
    }
}

impl Alert {
    fn key(&self) -> Vec<u8> {
        [&self.message.key()[..], &self.debit.id].concat()
    }

    fn queueing(&self) -> Result<SqlStatement, StoreError> {
        QUEUE.adding(&self.key(), Some(self.debit.account), self)
    }
}

pub fn cursor(db: &dyn Database) -> Result<Option<u64>, StoreError> {
    CURSOR.get(db, CURSOR_ID)
}

/// Stores the cursor unless there is one, and returns the stored one.
pub fn start_at(db: &dyn Database, event: u64) -> Result<u64, StoreError> {
    cursor(db)?.map_or_else(|| CURSOR.add(db, CURSOR_ID, None, event), Ok)
}

pub fn set_cursor(db: &dyn Database, event: u64) -> Result<(), StoreError> {
    db.change(&[CURSOR.forgetting(CURSOR_ID), CURSOR.adding(CURSOR_ID, None, &event)?]).map(drop)
}

/// Deletes the cursor and the queue, so that a later start texts nothing old.
pub fn stop(db: &dyn Database) -> Result<(), StoreError> {
    if cursor(db)?.is_some() {
        let (queue, sending) = (QUEUE.forgetting_before(&END), SENDING.forgetting_before(&END));
        db.change(&[queue, sending, CURSOR.forgetting(CURSOR_ID)])?;
    }
    Ok(())
}

pub fn enqueue(db: &dyn Database, alerts: &[Alert]) -> Result<(), StoreError> {
    alerts.chunks(BATCH_SIZE).try_for_each(|part| {
        db.change(&part.iter().map(Alert::queueing).collect::<Result<Vec<_>, _>>()?).map(drop)
    })
}

/// Lists the first `limit` alerts that are due at `now`.
pub fn due(db: &dyn Database, now: u64, limit: usize) -> Result<Vec<Alert>, StoreError> {
    let rows = QUEUE.between(db, &[], &now.saturating_add(1).to_be_bytes(), limit)?;
    Ok(rows.into_iter().map(|(_, alert)| alert).collect())
}

/// Lists the queued alerts of one message, in the order of the journal.
pub fn of_message(db: &dyn Database, message: &Message) -> Result<Vec<Alert>, StoreError> {
    let from = message.key();
    let rows = QUEUE.between(db, &from, &[&from[..], &END].concat(), ALL_ROWS)?;
    let mut alerts = Vec::from_iter(rows.into_iter().map(|(_, alert)| alert));
    alerts.sort_by_key(|it| it.debit.event);
    Ok(alerts)
}

/// Takes alerts off the queue, and returns the debits that nobody had claimed before. With
/// `sending_since`, those are [`Sending`] until [`finish`].
pub fn claim(
    db: &dyn Database,
    alerts: &[Alert],
    sending_since: Option<u64>,
) -> Result<Vec<Debit>, StoreError> {
    let mut claimed = Vec::new();
    for part in alerts.chunks(BATCH_SIZE) {
        let claims =
            part.iter().map(|it| CLAIMS.adding(&it.debit.id, Some(it.debit.account), &true));
        let mut all = claims.collect::<Result<Vec<_>, _>>()?;
        if let Some(since) = sending_since {
            for alert in part {
                let sending = Sending { since, alert: alert.clone() };
                all.push(SENDING.adding(&alert.debit.id, Some(alert.debit.account), &sending)?);
            }
        }
        all.extend(part.iter().map(|it| QUEUE.forgetting(&it.key())));
        let (rows, mut needless) = (db.change(&all)?, Vec::new());
        for (at, alert) in part.iter().enumerate() {
            if rows[at] == 1 {
                claimed.push(alert.debit.clone());
            } else if sending_since.is_some() && rows[part.len() + at] == 1 {
                // Its attempt ended earlier. One that is still under way keeps its own row.
                needless.push(alert.debit.id);
            }
        }
        finish(db, &needless)?;
    }
    Ok(claimed)
}

pub fn sending(db: &dyn Database) -> Result<Vec<Sending>, StoreError> {
    SENDING.all(db)
}

/// Records that these debits are no longer [`Sending`].
pub fn finish(db: &dyn Database, ids: &[[u8; 16]]) -> Result<(), StoreError> {
    ids.chunks(BATCH_SIZE).try_for_each(|part| {
        db.change(&Vec::from_iter(part.iter().map(|it| SENDING.forgetting(it)))).map(drop)
    })
}

/// Claims, for no message, the debits before journal event `event` that were due at `at`.
pub fn drop_due_before(db: &dyn Database, event: u64, at: u64) -> Result<Vec<Debit>, StoreError> {
    let mut alerts = due(db, at, ALL_ROWS)?;
    alerts.retain(|it| it.debit.event < event);
    claim(db, &alerts, None)
}
