//! Writes by the bank's own API keys, on whichever listener they arrive.
//!
//! A key has no checker. It may move money up to its daily limit, but it cannot make a change that
//! needs a second person whatever the amount.

use super::day_limits::{Actor, Share};
use super::maker_checker::needs_second_person;
use hundi_gateway_service::command::{Call, Caller, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup::find_posted;
use hundi_gateway_service::{Service, account_ref, audit_log, reference};
use hundi_gateway_types::base::error_code::ErrorCode;
use serde_json::Value;
use std::sync::Arc;

/// Runs an admin command outside a change request. With a `reason`, it is audit-logged.
pub async fn execute(
    command: &Command,
    call: Call,
    input: Vec<u8>,
    reason: Option<String>,
) -> Result<Vec<u8>, Problem> {
    let app = Arc::clone(&call.app);
    let share = match call.by.api_key_id().filter(|_| command.is_change) {
        Some(key) => {
            let body: Value = serde_json::from_slice(&input).unwrap_or_default();
            check_alone(command, &call, body.clone()).await?;
            reserve(&app, key, &command.path_to(&call.at), &body).await?
        }
        None => None,
    };
    let done = match reason {
        Some(reason) => audit_log::execute_logged(command, call, input, reason).await,
        None => command.execute(call, input).await,
    };
    if let Some(share) = share.filter(|_| done.as_ref().is_err_and(|it| !it.is_server_error())) {
        share.release(&app).await?;
    }
    done
}

async fn check_alone(command: &Command, call: &Call, mut body: Value) -> Result<(), Problem> {
    let Call { app, by, at, .. } = call;
    let mut path = command.path_to(at);
    account_ref::normalise(app, &mut path, &mut body).await?;
    let at = hundi_service::routes::named(command.path, &path).unwrap_or(at);
    if !needs_second_person(app, by, command, (at, &body)).await? {
        return Ok(());
    }
    let detail = "this needs a second person's approval, which an API key cannot give: have staff request it in the back office";
    Err(Problem::forbidden(detail).with_code(ErrorCode::NotAllowed))
}

/// Counts a request towards its key's daily limit, or refuses it. A retry of a posted operation is free.
async fn reserve(
    app: &Service,
    key: &str,
    path: &str,
    body: &Value,
) -> Result<Option<Share>, Problem> {
    let Some(share) = Share::of(app, Actor::ApiKey(key), path, body).await? else {
        return Ok(None);
    };
    if let Some(given) = body["reference"].as_str()
        && (path == "/v1/operations" || path.ends_with("/fund"))
        && find_posted(app, reference(Some(given.to_owned()))?).await?.is_some()
    {
        return Ok(None);
    }
    if share.reserve(app).await? { Ok(Some(share)) } else { Err(share.refusal()) }
}
