//! Audit log: records direct writes by the operator and API clients, with their reason and outcome,
//! alongside the change requests of staff. The HTTP dispatcher decides which writes are logged.

pub mod subject;

use crate::command::{Call, Command};
use crate::error::Problem;
use crate::{Service, account_ref, reference};
use hundi_gateway_storage::db::change_requests::{ChangeRequest, add, find, record_outcome};
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::dto::change_requests::State;
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// The login shown in audit log entries for actions by a customer's device. No staff member can
/// have it.
pub const DEVICE_ACTOR: &str = "(device)";

/// Writes an audit log entry, executes the command and records the outcome.
pub async fn execute_logged(
    command: &Command,
    call: Call,
    input: Vec<u8>,
    reason: String,
) -> Result<Vec<u8>, Problem> {
    check_reason_length(&reason)?;
    // Non-JSON input, such as a clearing file, is logged as an empty object.
    let mut fields: Value = serde_json::from_slice(&input).unwrap_or_else(|_| json!({}));
    if !fields.is_object() {
        return command.execute(call, input).await;
    }
    let given = fields.get("reference").and_then(Value::as_str).map(str::to_owned);
    // The log entry's ID is also the idempotency key for ledger postings, so a retry with the same
    // `reference` cannot move money twice.
    let number = reference(given)?;
    let (app, mut path) = (Arc::clone(&call.app), command.path_to(&call.at));
    account_ref::normalise(&app, &mut path, &mut fields).await?;
    let should_record = insert_entry(&app, (number, String::new()), path, &fields, reason).await?;
    let done = command.execute(Call { number: Some(OperationId(number)), ..call }, input).await;
    if should_record {
        let (state, stored, _) = outcome(&done);
        let write = app.with_db_at(move |db, now| {
            record_outcome(db, &number, state, &stored.to_string(), now)
        });
        write.await?;
    }
    done
}

/// Logs a completed action whose original request contains a secret and so cannot be stored.
pub async fn record_completed(
    app: &Service,
    (id, login): ([u8; 16], String),
    path: &str,
    fields: &Value,
    reason: String,
) -> Result<(), Problem> {
    insert_entry(app, (id, login), path.to_owned(), fields, reason).await?;
    app.with_db_at(move |db, now| record_outcome(db, &id, State::Done, "{}", now).map(drop)).await
}

/// Inserts an audit log entry unless its ID exists. Returns false if the existing entry is complete
/// or describes a different request, in which case the caller must not overwrite its outcome.
async fn insert_entry(
    app: &Service,
    (id, who): ([u8; 16], String),
    path: String,
    fields: &Value,
    reason: String,
) -> Result<bool, Problem> {
    let account = subject::accounts(app, [(&*path, fields)]).await?.into_iter().next().flatten();
    let request = ChangeRequest {
        id,
        asked: app.clock.micros(),
        who,
        path,
        body: fields.to_string(),
        reason,
        state: State::Unclear,
        answer: String::new(),
        colleague: String::new(),
        colleague_reason: String::new(),
        decided: 0,
        account: account.map_or_else(String::new, |(customer, _)| customer.to_string()),
    };
    let stored = app.with_db(move |db| {
        let existing = find(db, &request.id)?;
        let is_same = |existing: &ChangeRequest| {
            (&existing.who, &existing.path, &existing.body)
                == (&request.who, &request.path, &request.body)
        };
        let is_open = existing.as_ref().is_none_or(|it| is_same(it) && it.state != State::Done);
        if existing.is_none() {
            add(db, &request)?;
        }
        Ok(is_open)
    });
    stored.await
}

/// Maximum length of the justification for a change that is stored in the audit log.
const REASON_CHARS_MAX: usize = 500;

/// Rejects a reason that exceeds the maximum length.
pub fn check_reason_length(reason: &str) -> Result<(), Problem> {
    if reason.chars().count() > REASON_CHARS_MAX {
        return Err(Problem::input(format!(
            "the reason must be at most {REASON_CHARS_MAX} characters"
        )));
    }
    Ok(())
}

/// Splits an endpoint's result into its status, the redacted response to log, and the fields of an
/// invitation or password reset link. Those are credentials, so they are left out of the audit log.
pub fn outcome(done: &Result<Vec<u8>, Problem>) -> (State, Value, Map<String, Value>) {
    match done {
        Ok(answer) => {
            let mut answer: Value = serde_json::from_slice(answer).unwrap_or_default();
            // Redact `secret` always, and `url` unless the response describes a webhook (it has a
            // `types` field). A webhook's URL is just a destination; other URLs grant access.
            let is_link = answer.get("types").is_none();
            let mut link = Map::new();
            if let Some(fields) = answer.as_object_mut() {
                fields.remove("secret");
                let names = ["url", "link_code"].into_iter().filter(|_| is_link);
                link.extend(names.filter_map(|name| fields.remove_entry(name)));
            }
            (State::Done, answer, link)
        }
        Err(problem) => {
            // After a server error, the change may or may not have been applied.
            let state = if problem.is_server_error() { State::Unclear } else { State::Refused };
            (state, serde_json::to_value(problem.to_response()).unwrap_or_default(), Map::new())
        }
    }
}
