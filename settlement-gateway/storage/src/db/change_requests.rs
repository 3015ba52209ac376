//! Change requests, which form the audit log: every change requested by staff, with its reason and
//! outcome.

use super::Database;
use super::rows::{Columns, Value, select_all, select_one};
use super::sql::RowTable;
use crate::journal::StoreError;
use hundi_gateway_types::dto::change_requests::State;

pub(crate) const TABLE: RowTable = RowTable {
    name: "deed",
    create: "CREATE TABLE IF NOT EXISTS deed (id BYTEA PRIMARY KEY, asked BIGINT NOT NULL, who TEXT NOT NULL, \
           path TEXT NOT NULL, body TEXT NOT NULL, reason TEXT NOT NULL, state TEXT NOT NULL, \
           answer TEXT NOT NULL, colleague TEXT NOT NULL, colleague_reason TEXT NOT NULL, decided BIGINT NOT NULL, \
           account TEXT NOT NULL)",
    select_all: "SELECT id, asked, who, path, body, reason, state, answer, colleague, colleague_reason, decided, account FROM deed",
    insert: ADD,
};

const ADD: &str = "INSERT INTO deed (id, asked, who, path, body, reason, state, answer, colleague, colleague_reason, decided, account) \
     VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12) ON CONFLICT (id) DO NOTHING";
/// Inserts a change request, unless a duplicate was submitted between the times `$15` and `$16`.
/// Ids depend on the minute of submission: `$13` and `$14` are this request's ids in the adjacent
/// minutes.
const ADD_ONCE: &str = "INSERT INTO deed (id, asked, who, path, body, reason, state, answer, colleague, colleague_reason, decided, account) \
     SELECT $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12 \
     WHERE NOT EXISTS (SELECT id FROM deed WHERE (id = $13 OR id = $14) AND asked > $15 AND asked < $16) \
     ON CONFLICT (id) DO NOTHING";
/// No-op update that locks the requester's row, to serialise their requests across gateways.
const LOCK_MAKER: &str = "UPDATE staff SET ended = ended WHERE login = $1";
const ONE: &str = "SELECT id, asked, who, path, body, reason, state, answer, colleague, colleague_reason, decided, account \
     FROM deed WHERE id = $1";
const LIST: &str = "SELECT id, asked, who, path, body, reason, state, answer, colleague, colleague_reason, decided, account \
     FROM deed WHERE asked < $1 AND ($2 = '' OR state = $2) AND ($3 = '' OR who = $3 OR ($3 = '-' AND who = '')) \
     AND ($4 = '' OR account = $4 OR path LIKE '%' || $4 || '%' OR body LIKE '%' || $4 || '%') AND asked >= $5 \
     AND ($6 = '' OR who = $6 OR colleague = $6 OR ($6 = '-' AND who = '')) \
     ORDER BY asked DESC LIMIT $7";
/// [`LIST`] for one state. An index cannot serve an optional condition.
pub(super) const LIST_IN_STATE: &str = "SELECT id, asked, who, path, body, reason, state, answer, colleague, colleague_reason, decided, account \
     FROM deed WHERE asked < $1 AND state = $2 AND ($3 = '' OR who = $3 OR ($3 = '-' AND who = '')) \
     AND ($4 = '' OR account = $4 OR path LIKE '%' || $4 || '%' OR body LIKE '%' || $4 || '%') AND asked >= $5 \
     AND ($6 = '' OR who = $6 OR colleague = $6 OR ($6 = '-' AND who = '')) \
     ORDER BY asked DESC LIMIT $7";
const IN_PERIOD: &str = "SELECT id, asked, who, path, body, reason, state, answer, colleague, colleague_reason, decided, account \
     FROM deed WHERE (decided = 0 OR decided >= $1) AND asked < $2 ORDER BY asked";
const ANSWERED_WITH: &str = "SELECT id, asked, who, path, body, reason, state, answer, colleague, colleague_reason, decided, account \
     FROM deed WHERE answer LIKE $1";
const REWRITE: &str =
    "UPDATE deed SET body = $1, answer = $2, reason = $3, colleague_reason = $4 WHERE id = $5";
/// Records the checker's decision only while the request is pending, so one of two concurrent
/// decisions wins.
const DECIDE: &str = "UPDATE deed SET state = $1, colleague = $2, colleague_reason = $3 WHERE id = $4 AND state = 'waits'";
const END: &str = "UPDATE deed SET state = $1, answer = $2, decided = $3 WHERE id = $4";

/// A change requested by staff, with its approval and outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeRequest {
    /// The request's id, a hash of its content including the reason. It is also the idempotency
    /// reference of any resulting transfer.
    pub id: [u8; 16],
    /// Submission time, in Unix microseconds.
    pub asked: u64,
    /// Login of the requester (the maker).
    pub who: String,
    /// Path of the API endpoint to call.
    pub path: String,
    /// JSON body of the API request.
    pub body: String,
    /// The requester's justification.
    pub reason: String,
    /// Approval and execution status.
    pub state: State,
    /// Body of the API response.
    pub answer: String,
    /// Login of the checker who approved or declined the request.
    pub colleague: String,
    /// The checker's reason for the decision.
    pub colleague_reason: String,
    /// Time of execution or rejection, in Unix seconds.
    pub decided: u64,
    /// The affected account; empty if there is none.
    pub account: String,
}

fn read(mut row: Columns) -> Option<ChangeRequest> {
    Some(ChangeRequest {
        id: row.bytes()?,
        asked: row.number()?,
        who: row.text()?,
        path: row.text()?,
        body: row.text()?,
        reason: row.text()?,
        state: row.text()?.parse().ok()?,
        answer: row.text()?,
        colleague: row.text()?,
        colleague_reason: row.text()?,
        decided: row.number()?,
        account: row.text()?,
    })
}

fn row(request: &ChangeRequest) -> Vec<Value> {
    vec![
        request.id.into(),
        request.asked.into(),
        request.who.as_str().into(),
        request.path.as_str().into(),
        request.body.as_str().into(),
        request.reason.as_str().into(),
        request.state.name().into(),
        request.answer.as_str().into(),
        request.colleague.as_str().into(),
        request.colleague_reason.as_str().into(),
        request.decided.into(),
        request.account.as_str().into(),
    ]
}

/// Inserts a change request, unless its id already exists.
pub fn add(db: &dyn Database, request: &ChangeRequest) -> Result<(), StoreError> {
    db.change(&[(ADD, row(request))]).map(drop)
}

/// Inserts and returns a change request, or returns the existing one if the same user submitted the
/// same change within `moment` microseconds. Ids depend on the minute of submission, so `beside`
/// holds the ids that a duplicate would have in the previous and the next minute.
pub fn add_once(
    db: &dyn Database,
    request: &ChangeRequest,
    beside: [[u8; 16]; 2],
    moment: u64,
) -> Result<ChangeRequest, StoreError> {
    let (from, to) = (request.asked.saturating_sub(moment), request.asked + moment);
    let [before, after] = beside;
    let mut once = row(request);
    once.extend([before.into(), after.into(), from.into(), to.into()]);
    db.change(&[(LOCK_MAKER, vec![request.who.as_str().into()]), (ADD_ONCE, once)])?;
    if let Some(existing) = find(db, &request.id)? {
        return Ok(existing);
    }
    for id in beside {
        if let Some(existing) = find(db, &id)?.filter(|it| from < it.asked && it.asked < to) {
            return Ok(existing);
        }
    }
    Ok(request.clone())
}

/// Finds a change request by id.
pub fn find(db: &dyn Database, id: &[u8; 16]) -> Result<Option<ChangeRequest>, StoreError> {
    select_one(db, &(ONE, vec![(*id).into()]), read)
}

/// Whether staff made the transfer with this reference. Such a transfer uses the id of its change
/// request as its reference.
pub fn exists(db: &dyn Database, reference: &[u8; 16]) -> Result<bool, StoreError> {
    Ok(super::if_migrated(find(db, reference))?.is_some())
}

/// Filter for listing change requests. Empty strings match everything.
#[derive(Clone, Debug, Default)]
pub struct ChangeRequestFilter {
    /// Exclusive upper bound on the submission time, in Unix microseconds.
    pub before: u64,
    /// Inclusive lower bound on the submission time, in Unix microseconds.
    pub since: u64,
    /// Only requests in this state.
    pub state: String,
    /// Only requests made by this staff login. `-` selects the server's operator, who has no login.
    pub maker: String,
    /// Only requests made or decided by this login.
    pub participant: String,
    /// Only requests whose account, path or body mentions this text. It must contain no `LIKE`
    /// wildcards.
    pub mentions: String,
    /// Maximum number of results.
    pub limit: u64,
}

/// Lists the change requests that match a filter, newest first.
pub fn list(
    db: &dyn Database,
    filter: &ChangeRequestFilter,
) -> Result<Vec<ChangeRequest>, StoreError> {
    let ChangeRequestFilter {
        before,
        since,
        state,
        maker: who,
        participant: with,
        mentions: about,
        limit,
    } = filter;
    let of = vec![
        (*before).into(),
        state.as_str().into(),
        who.as_str().into(),
        about.as_str().into(),
        (*since).into(),
        with.as_str().into(),
        (*limit).into(),
    ];
    select_all(db, &(if state.is_empty() { LIST } else { LIST_IN_STATE }, of), read)
}

/// Records a checker's decision. Returns false if the request is no longer pending.
pub fn record_decision(
    db: &dyn Database,
    id: &[u8; 16],
    state: State,
    colleague: &str,
    reason: &str,
) -> Result<bool, StoreError> {
    let row = vec![state.name().into(), colleague.into(), reason.into(), (*id).into()];
    Ok(db.change(&[(DECIDE, row)])? == [1])
}

/// Declines the pending requests of `maker`, or everybody's if that is empty.
pub fn decline_pending(
    db: &dyn Database,
    maker: &str,
    reason: &str,
    now: u64,
) -> Result<(), StoreError> {
    let (most, state, maker) = (i64::MAX as u64, State::Waits.name().to_owned(), maker.to_owned());
    let filter =
        ChangeRequestFilter { before: most, state, maker, limit: most, ..Default::default() };
    for ChangeRequest { id, .. } in list(db, &filter)? {
        if record_decision(db, &id, State::Declined, "", reason)? {
            record_outcome(db, &id, State::Declined, "", now)?;
        }
    }
    Ok(())
}

/// Records the outcome of a change request.
pub fn record_outcome(
    db: &dyn Database,
    id: &[u8; 16],
    state: State,
    answer: &str,
    at: u64,
) -> Result<(), StoreError> {
    let row = vec![state.name().into(), answer.into(), at.into(), (*id).into()];
    db.change(&[(END, row)]).map(drop)
}

/// Lists the change requests submitted before `until` and not finished before `since`, oldest
/// first. Both are Unix seconds.
pub fn in_period(
    db: &dyn Database,
    since: u64,
    until: u64,
) -> Result<Vec<ChangeRequest>, StoreError> {
    let until = until.saturating_mul(1_000_000).min(i64::MAX as u64);
    select_all(db, &(IN_PERIOD, vec![since.into(), until.into()]), read)
}

/// Lists the change requests whose response mentions an account.
pub(super) fn with_account_in_response(
    db: &dyn Database,
    account: &str,
) -> Result<Vec<ChangeRequest>, StoreError> {
    select_all(db, &(ANSWERED_WITH, vec![format!("%{account}%").into()]), read)
}

/// Saves a change request's body, response and reasons after personal data was redacted from them.
pub(super) fn rewrite(db: &dyn Database, request: ChangeRequest) -> Result<(), StoreError> {
    let ChangeRequest { body, answer, reason, colleague_reason, id, .. } = request;
    let row = vec![body.into(), answer.into(), reason.into(), colleague_reason.into(), id.into()];
    db.change(&[(REWRITE, row)]).map(drop)
}
