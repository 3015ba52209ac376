//! Online payments: each is stored before it is sent, and sent again unchanged until the bank has
//! said what became of it.

use super::{Batch, decode, funds, history, lines, text, update};
use crate::Refusal;
use crate::flow::Host;
use hundi_api::Done;
use hundi_api::app::{
    DiscardSubmission, Submission, SubmissionResult, SubmissionStatus, Submissions, WalletError,
};
use hundi_engine::Engine;
use hundi_engine::limits::NOTE_BYTES_MAX;
use hundi_ledger::sort::OrderBy;
use serde_json::{Value, json};

const PREFIX: &str = "submission/";
/// The most unanswered submissions. Each needs a login, so only a failing connection adds one.
const UNANSWERED_MAX: usize = 200;
/// The largest submission, in bytes. Its payment's line must fit in a note too.
const BYTES_MAX: usize = NOTE_BYTES_MAX / 2;
/// How often the bank is asked again after it has found too little on the account.
const RECALL_TRIES: usize = 4;
/// The longest that the bank holds a payment, in seconds. Its list brings the exact time.
pub(super) const HOLD_S: u64 = 3 * 86_400;
/// The routes that answer with an external payment.
const EXTERNAL_PATHS: [&str; 2] = ["/v1/external-payments", "/v1/savings/transfers"];

/// Lists the unanswered submissions, oldest first (`GET /v1/wallet/submissions`).
pub(super) fn list(engine: &Engine) -> Submissions {
    let mut submissions: Vec<Submission> =
        engine.notes().below(PREFIX).filter_map(decode).collect();
    submissions.order_by(|it| it.time);
    Submissions { submissions }
}

pub(super) fn get(engine: &Engine, key: &str) -> Option<Submission> {
    engine.notes().get(&name(key)).and_then(decode)
}

fn name(key: &str) -> String {
    format!("{PREFIX}{key}")
}

fn check(submission: &Submission) -> Result<(), Refusal> {
    if submission.key.is_empty() || !submission.order.is_object() {
        return Err(Refusal::input("send a key, and an order that is an object"));
    }
    Ok(())
}

pub(super) fn store(batch: &mut Batch, submission: &Submission) -> Result<(), Refusal> {
    check(submission)?;
    let (name, text) = (name(&submission.key), json!(submission).to_string());
    if name.len() + text.len() > BYTES_MAX {
        return Err(Refusal::input(format!("shorten this submission to {BYTES_MAX} bytes")));
    }
    batch.put(name, text);
    Ok(())
}

/// Forgets a submission (`POST /v1/wallet/submissions/discard`).
pub(super) async fn discard(host: Host, which: DiscardSubmission) -> Result<Done, WalletError> {
    forget(&host, which.key).await.map(|()| Done {})
}

async fn forget(host: &Host, key: String) -> Result<(), WalletError> {
    let forgotten = update(host, move |_, batch| {
        batch.delete(name(&key));
        Ok(())
    });
    Ok(forgotten.await?)
}

/// Ends the submission that a line of the bank's list answers. The bank knows a sale by its request
/// and an accepted money request by its ID, but not a purchase at a standing code.
pub(super) fn answer_by_line(batch: &mut Batch, unanswered: &[Submission], line: &mut Value) {
    let is_answer = |it: &&Submission| line["id"] == it.key || line["request"] == it.key;
    if let Some(submission) =
        unanswered.iter().find(is_answer).filter(|_| line["direction"] == "out")
    {
        batch.delete(name(&submission.key));
        lines::keep_own_fields(line, &own_fields(submission));
    }
}

fn own_fields(submission: &Submission) -> Value {
    let Submission { key, context, request, counterparty, .. } = submission;
    json!({ "key": key, "context": context, "request": request, "other": counterparty })
}

/// Sends a submission, for the first time or again (`POST /v1/wallet/submissions`).
pub(super) async fn submit(host: Host, fresh: Submission) -> Result<SubmissionResult, WalletError> {
    check(&fresh)?;
    let _sale =
        host.lock(format!("request/{}", fresh.request.as_ref().unwrap_or(&fresh.key))).await;
    send(&host, fresh, false).await
}

/// Like [`submit`], for a caller that holds the request's lock. `was_sent` says that its key may
/// have reached the bank, even if no submission is stored.
pub(super) async fn send(
    host: &Host,
    fresh: Submission,
    was_sent: bool,
) -> Result<SubmissionResult, WalletError> {
    let key = fresh.key.clone();
    let (stored, now) = host.read(move |it| Ok((get(it.engine, &key), it.now.into()))).await?;
    let (is_stored, is_retry) = (stored.is_some(), stored.is_some() || was_sent);
    let mut submission = stored.unwrap_or_else(|| fresh.clone());
    submission.time.get_or_insert(now);
    // A recall's entries belong to one attempt, and the bank's idempotency check ignores them.
    let mut order = submission.order.clone();
    submission.order.as_object_mut().map(|it| it.remove("entries"));
    order["entries"] = fresh.order["entries"].clone();

    let mut result = SubmissionResult::default();
    let token = match host.bank("/v1/logins/device", json!({}), None).await {
        Ok(login) => login["token"].clone(),
        Err(problem) => {
            let status =
                if is_retry { SubmissionStatus::Unknown } else { SubmissionStatus::Refused };
            (result.status, result.problem) = (status, Some(problem));
            return Ok(result);
        }
    };
    if !is_stored && !submission.transient {
        let submission = submission.clone();
        update(host, move |device, batch| {
            if device.engine.notes().below(PREFIX).count() >= UNANSWERED_MAX {
                let detail = "too many payments have no answer: send those again first";
                return Err(Refusal::conflict(detail).because(Some("many-unanswered")));
            }
            store(batch, &submission)
        })
        .await?;
    }
    match post(host, &submission, order, token).await {
        Ok(response) => {
            let line = to_line(&submission, &response, now);
            submission.approval = Some(response["approval"].clone()).filter(|it| !it.is_null());
            if let Some(id) = record(host, submission, line).await? {
                let row = host.read(move |it| history::find(it.engine, it.shelf, it.now, &id));
                result.payment = Some(row.await?);
            }
            (result.status, result.response) = (SubmissionStatus::Answered, Some(response));
        }
        Err(problem) => {
            if is_conclusive(&problem, is_retry.then_some(&submission), now) {
                forget(host, submission.key).await?;
                result.status = SubmissionStatus::Refused;
            }
            result.problem = Some(problem);
        }
    }
    Ok(result)
}

/// Posts an order. If the account lacks money, recalls it from the offline limit, and has the bank
/// take both together.
async fn post(
    host: &Host,
    submission: &Submission,
    mut order: Value,
    token: Value,
) -> Result<Value, WalletError> {
    let Submission { key, path, amount_minor: minor, .. } = submission;
    let mut tries = 0;
    loop {
        let has_entries = order["entries"].as_array().is_some_and(|it| !it.is_empty());
        if let Some(fields) = order.as_object_mut().filter(|_| !has_entries) {
            fields.remove("entries");
        }
        let call = json!({ "path": path, "token": token, "key": key, "order": order });
        let problem = match host.bank("/v1/counter", call, None).await {
            Err(problem) => problem,
            response => return response,
        };
        let lacks_funds = problem.code.as_deref() == Some("funds");
        // A delegate pays with the owner's money.
        if !lacks_funds || tries == RECALL_TRIES || !order["delegation"].is_null() {
            return Err(problem);
        }
        // A new half of the limit may have taken the money, and be on its way here.
        if tries > 0 {
            host.pause(funds::PAUSE_MS).await;
        }
        tries += 1;
        order["entries"] = funds::recall(host, *minor).await?.into();
    }
}

/// Whether an error proves that nothing was paid. `earlier` is the submission, if it was sent
/// before.
fn is_conclusive(problem: &WalletError, earlier: Option<&Submission>, now: u64) -> bool {
    let is_client_error = (400..500).contains(&problem.status);
    let Some(earlier) = earlier else {
        let is_unsent = problem.code.as_deref() == Some("rail-unavailable");
        return is_client_error || is_unsent;
    };
    match problem.status {
        // "Log in" and "try later" say nothing about the earlier attempt.
        401 | 429 => false,
        // Nor does a missing share, quote or route, which may have gone since the earlier attempt.
        404 => !EXTERNAL_PATHS.contains(&&*earlier.path) && earlier.held_until <= Some(now),
        _ => is_client_error,
    }
}

/// Returns the history's line for the bank's response, until the bank lists the payment itself.
fn to_line(submission: &Submission, response: &Value, now: u64) -> Option<Value> {
    let is_external = EXTERNAL_PATHS.contains(&&*submission.path);
    let status = response["status"].as_str();
    // The app keeps external payments itself. A line only keeps their sale from being paid again.
    let is_listed = !is_external
        || submission.request.is_some() && !matches!(status, Some("failed" | "expired"));
    if !is_listed || !response["approval"].is_null() {
        return None;
    }
    let is_order = submission.path.starts_with("/v1/orders/");
    let is_refund = response["refund"].is_string();
    let is_in_review =
        response["review"]["state"] == "held" || is_order && status == Some("processing");
    let is_held = is_in_review
        || is_order && response["paid_at"].is_null()
        || is_external && status != Some("succeeded");
    let until = [&response["review"]["until"], &response["capture_before"]];
    let until = until.into_iter().find_map(Value::as_u64).unwrap_or(now + HOLD_S);
    let mut line = own_fields(submission);
    let id = if is_refund {
        "refund"
    } else if is_order {
        "payment"
    } else {
        "id"
    };
    line["id"] = text(&response[id])?.into();
    line["at"] = response["at"].as_u64().filter(|_| !is_refund).unwrap_or(now).into();
    line["other_name"] =
        text(&response["to_name"]).filter(|_| !is_refund).or(submission.name.clone()).into();
    line["refund_of"] = text(&response["id"]).filter(|_| is_refund).into();
    line["kind"] = if is_refund { "refund" } else { "payment" }.into();
    // A retry can return a payment whose review has ended since.
    let review = response["review"]["state"].as_str().filter(|_| !is_refund);
    let is_back = matches!(review, Some("declined" | "withdrawn" | "expired"));
    line["standing"] = if is_back { "returned" } else { "settled" }.into();
    line["direction"] = "out".into();
    (line["amount_minor"], line["memo"]) =
        (submission.amount_minor.into(), submission.memo.clone().into());
    line["held_until"] = submission.held_until.or(is_held.then_some(until)).into();
    line["review"] = is_in_review.then_some("held").into();
    line["via"] = response["via"].clone();
    Some(line)
}

/// Replaces an answered submission with its line, and returns the line's ID. A submission that waits
/// for an approval stays.
async fn record(
    host: &Host,
    submission: Submission,
    line: Option<Value>,
) -> Result<Option<String>, Refusal> {
    if submission.transient {
        return Ok(None);
    }
    update(host, move |device, batch| {
        if submission.approval.is_some() {
            return store(batch, &submission).map(|()| None);
        }
        batch.delete(name(&submission.key));
        Ok(line.map(|own| {
            let mut line = lines::get(device.engine, lines::id(&own)).unwrap_or(own.clone());
            lines::keep_own_fields(&mut line, &own);
            lines::store(batch, &line);
            lines::id(&line).to_owned()
        }))
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_about_every_attempt_end_a_submission() {
        let submission = |path: &str, held_until| {
            let mut it = Submission::default();
            (it.path, it.held_until) = (path.to_owned(), held_until);
            it
        };
        let (plain, external) =
            (submission("/v1/payments", None), submission(EXTERNAL_PATHS[0], None));
        let [share, expired] =
            [101, 100].map(|until| submission("/v1/requests/7/accept", Some(until)));
        let attempts = [None, Some(&plain), Some(&share), Some(&expired), Some(&external)];
        for (status, code, expected) in [
            (0, None, [false; 5]),
            (500, None, [false; 5]),
            (409, Some("funds"), [true; 5]),
            (401, None, [true, false, false, false, false]),
            (429, None, [true, false, false, false, false]),
            (404, None, [true, true, false, true, false]),
            (503, Some("rail-unavailable"), [true, false, false, false, false]),
        ] {
            let mut problem = WalletError::default();
            (problem.status, problem.code) = (status, code.map(str::to_owned));
            assert_eq!(attempts.map(|it| is_conclusive(&problem, it, 100)), expected, "{status}");
        }
    }
}
