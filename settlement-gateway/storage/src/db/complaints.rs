//! Customer support records: complaints, their answers, and declined payment attempts. All are
//! deleted when the customer is erased, except a complaint's dates.

use super::collections::Collection;
use super::rows::SqlStatement;
use super::{Database, customer_details, erase, if_migrated};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::dto::complaints::{self as dto, CallStatus, Refusal, StaffNote};
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};

/// Retention period of declined payment attempts, in seconds.
pub const RETENTION_SECONDS: u64 = 90 * 86_400;

/// The placeholder for a text of which only a recovery record is left.
pub const LOST_TEXT: &str = "This text was lost in a restore: ask the customer.";

/// The author of an answer that is a dispute's decision.
const DECIDED_BY: &str = "Decided by a reviewer";

/// Declined payment attempts, keyed by time and attempt id.
const REFUSALS: Collection<Refusal> = Collection::of("refusal");
/// Open complaints. They are stored separately because every back-office page polls them every few
/// seconds.
const WAITING: Collection<Call> = Collection::of("call");
const ANSWERED: Collection<Call> = Collection::of("answered call");
/// The complaints of erased customers, for the monthly report. They have only an ID and dates.
pub const OF_ERASED: Collection<Call> = Collection::of("erased complaint");

/// A support call or complaint, as stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// The ID of the logged support call or complaint.
    pub id: String,
    /// The customer's account.
    pub account: String,
    /// The customer's name.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// True for a complaint, false for an ordinary support call.
    pub is_complaint: bool,
    /// The customer's question or complaint, as recorded by staff.
    pub said: StaffNote,
    /// The due date for a reply, if one is needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer_by: Option<String>,
    /// The reply given to the customer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer: Option<StaffNote>,
    /// The ID of the payment that the complaint is about, as the customer gave it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment: Option<String>,
}

impl Call {
    pub fn is_waiting(&self) -> bool {
        self.answer_by.is_some() && self.answer.is_none()
    }
}

/// The recovery record of a complaint or call that needs an answer. It has no texts or logins,
/// because the journal cannot be erased.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Outline {
    id: String,
    account: CustomerId,
    is_complaint: bool,
    created_at: u64,
    answer_by: String,
    answered_at: Option<u64>,
}

impl Outline {
    /// Returns `None` for a call that needs no answer.
    pub fn of(call: &Call) -> Option<Self> {
        Some(Self {
            id: call.id.clone(),
            account: call.account.parse().ok()?,
            is_complaint: call.is_complaint,
            created_at: call.said.at,
            answer_by: call.answer_by.clone()?,
            answered_at: call.answer.as_ref().map(|it| it.at),
        })
    }

    /// Builds the statements that add the complaint or its answer, if a restore has lost them.
    pub fn restore_stmts(&self, db: &dyn Database) -> Result<Vec<SqlStatement>, StoreError> {
        let lost = |at| StaffNote { at, by: "Unknown".to_owned(), text: LOST_TEXT.to_owned() };
        let answer = self.answered_at.map(lost);
        let restored = match find(db, &self.id)? {
            // Even if it has its answer, because a backup may have added it as waiting too.
            Some(call) if answer.is_some() => Call { answer: call.answer.or(answer), ..call },
            None if !erase::is_erased(db, &self.account)? => Call {
                id: self.id.clone(),
                account: self.account.to_string(),
                name: String::new(),
                is_complaint: self.is_complaint,
                said: lost(self.created_at),
                answer_by: Some(self.answer_by.clone()),
                answer,
                payment: None,
            },
            None => return self.answered_at.map_or(Ok(Vec::new()), |at| self.count_stmts(at)),
            Some(_) => return Ok(Vec::new()),
        };
        save_stmts(&self.account, &restored)
    }

    /// Builds the statements that keep an erased customer's complaint in the monthly report.
    fn count_stmts(&self, answered_at: u64) -> Result<Vec<SqlStatement>, StoreError> {
        if !self.is_complaint {
            return Ok(Vec::new());
        }
        let blank = |at| StaffNote { at, by: String::new(), text: String::new() };
        let dates = Call {
            id: self.id.clone(),
            account: String::new(),
            name: String::new(),
            is_complaint: true,
            said: blank(self.created_at),
            answer_by: Some(self.answer_by.clone()),
            answer: Some(blank(answered_at)),
            payment: None,
        };
        Ok(vec![OF_ERASED.adding(self.id.as_bytes(), None, &dates)?])
    }
}

impl From<Call> for dto::Call {
    fn from(it: Call) -> Self {
        let status = match (&it.answer, &it.answer_by) {
            (Some(_), _) => CallStatus::Answered,
            (None, Some(_)) => CallStatus::Open,
            (None, None) => CallStatus::Closed,
        };
        Self {
            id: it.id,
            status,
            created_at: it.said.at,
            account: it.account,
            name: it.name,
            is_complaint: it.is_complaint,
            said: it.said,
            answer_by: it.answer_by,
            answer: it.answer,
            payment: it.payment,
            dispute: None,
        }
    }
}

fn key(at: u64, attempt: &[u8; 16]) -> Vec<u8> {
    [&at.to_be_bytes()[..], attempt].concat()
}

/// Records a declined payment attempt.
pub fn record_refusal(
    db: &dyn Database,
    account: &CustomerId,
    attempt: &[u8; 16],
    refusal: &Refusal,
) -> Result<(), StoreError> {
    let insert = REFUSALS.adding(&key(refusal.at, attempt), Some(account.0), refusal)?;
    if_migrated(db.change(&[insert])).map(drop)
}

/// Deletes the record of a declined attempt after a retry has succeeded.
pub fn delete_refusal(db: &dyn Database, at: u64, attempt: &[u8; 16]) -> Result<(), StoreError> {
    REFUSALS.forget(db, &key(at, attempt))
}

/// Deletes declined attempts that are past the retention period.
pub fn prune_refusals(db: &dyn Database, now: u64) -> Result<(), StoreError> {
    let old = REFUSALS.forgetting_before(&now.saturating_sub(RETENTION_SECONDS).to_be_bytes());
    if_migrated(db.change(&[old])).map(drop)
}

/// Returns up to `limit` of an account's declined attempts with their keys, newest first, starting
/// before the key `before`.
pub fn refusals(
    db: &dyn Database,
    account: &CustomerId,
    before: &[u8],
    limit: usize,
) -> Result<Vec<(Vec<u8>, Refusal)>, StoreError> {
    REFUSALS.before(db, Some(account.0), before, limit)
}

/// Lists the declined attempts of all accounts from `since` on.
pub fn refusals_since(db: &dyn Database, since: u64) -> Result<Vec<Refusal>, StoreError> {
    Ok(REFUSALS.rest(db, &since.to_be_bytes())?.into_iter().map(|(_, it)| it).collect())
}

/// Saves a complaint in the open or the answered collection, according to its state.
pub fn save(db: &dyn Database, account: &CustomerId, complaint: &Call) -> Result<(), StoreError> {
    db.change(&save_stmts(account, complaint)?).map(drop)
}

fn save_stmts(account: &CustomerId, complaint: &Call) -> Result<Vec<SqlStatement>, StoreError> {
    let id = complaint.id.as_bytes();
    let collection = if complaint.is_waiting() { WAITING } else { ANSWERED };
    Ok(vec![WAITING.forgetting(id), collection.adding(id, Some(account.0), complaint)?])
}

/// Builds the statements that answer the complaint `id`, if there is one, with its dispute's decision. A
/// revised decision replaces the answer.
pub(super) fn decide_stmts(
    db: &dyn Database,
    id: &str,
    (is_confirmed, at): (bool, u64),
) -> Result<Vec<SqlStatement>, StoreError> {
    let Some(call) = find(db, id)? else { return Ok(Vec::new()) };
    let account = call.account.parse().map_err(|_| StoreError::invalid_row("complaint"))?;
    let text = format!("The dispute was {}.", if is_confirmed { "upheld" } else { "dismissed" });
    let answer = Some(StaffNote { at, by: DECIDED_BY.to_owned(), text });
    let save = save_stmts(&account, &Call { answer, ..call })?;
    Ok([vec![ANSWERED.forgetting(id.as_bytes())], save].concat())
}

pub fn find(db: &dyn Database, id: &str) -> Result<Option<Call>, StoreError> {
    // In this order, a call that is being answered is not missed.
    let waiting = WAITING.get(db, id.as_bytes())?;
    Ok(ANSWERED.get(db, id.as_bytes())?.or(waiting))
}

/// Deletes the calls that have only lost texts, so that a backup's rows can take their place. The
/// journal brings back the others.
pub fn forget_outlines(db: &dyn Database) -> Result<(), StoreError> {
    for collection in [WAITING, ANSWERED] {
        for call in collection.all(db)? {
            let written = call.answer.iter().filter(|it| it.by != DECIDED_BY);
            if written.chain([&call.said]).all(|it| it.text == LOST_TEXT) {
                collection.forget(db, call.id.as_bytes())?;
            }
        }
    }
    Ok(())
}

pub fn waiting(db: &dyn Database) -> Result<Vec<Call>, StoreError> {
    WAITING.all(db)
}

/// Lists the calls of an account's owner that await an answer.
pub fn waiting_for_owner(db: &dyn Database, account: &CustomerId) -> Result<Vec<Call>, StoreError> {
    let accounts = customer_details::accounts(db, account)?;
    WAITING.about_any(db, &Vec::from_iter(accounts.iter().map(|it| it.0)))
}

pub fn answered(db: &dyn Database) -> Result<Vec<Call>, StoreError> {
    ANSWERED.all(db)
}

/// Returns the first `limit` answered calls after the id `after`.
pub fn answered_after(
    db: &dyn Database,
    after: &str,
    limit: usize,
) -> Result<Vec<Call>, StoreError> {
    ANSWERED.matching_after(db, after.as_bytes(), limit, &|_| true)
}

pub fn for_account(db: &dyn Database, account: &CustomerId) -> Result<Vec<Call>, StoreError> {
    Ok([WAITING.about(db, &account.0)?, ANSWERED.about(db, &account.0)?].concat())
}

/// Keeps the dates of the complaints of an account that is being erased. An open one ends `now`.
pub(super) fn keep_dates(
    db: &dyn Database,
    account: &CustomerId,
    now: u64,
) -> Result<(), StoreError> {
    for call in for_account(db, account)? {
        if let Some(outline) = Outline::of(&call).filter(|it| it.is_complaint) {
            db.change(&outline.count_stmts(outline.answered_at.unwrap_or(now))?)?;
        }
    }
    Ok(())
}

/// Applies `change` to every declined payment.
pub(super) fn edit_refusals(
    db: &dyn Database,
    change: impl Fn(&mut Refusal),
) -> Result<(), StoreError> {
    for (id, old) in REFUSALS.rest(db, &[])? {
        let mut new = old.clone();
        change(&mut new);
        if new != old {
            REFUSALS.replace(db, &id, &old, &new)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::sqlite::Sqlite;

    #[test]
    fn declined_payment_is_retained_for_ninety_days() {
        let dir = tempfile::tempdir().unwrap();
        let (db, asha) = (Sqlite::open(&dir.path().join("register")).unwrap(), CustomerId([1; 16]));
        for at in [1_000, 1_001] {
            let [code, detail, currency, to] = ["funds", "", "INR", ""].map(str::to_owned);
            let refusal = Refusal { at, code, detail, amount_minor: None, currency, to };
            record_refusal(&db, &asha, &[2; 16], &refusal).unwrap();
        }
        let left = |now| {
            prune_refusals(&db, now).unwrap();
            refusals(&db, &asha, &[u8::MAX], 10).unwrap().len()
        };
        assert_eq!([1_000, 1_001, 1_002].map(|at| left(at + 90 * 86_400)), [2, 1, 0]);
    }
}
