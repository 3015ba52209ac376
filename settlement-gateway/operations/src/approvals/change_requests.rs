//! Change requests: writes submitted by staff together with a reason.
//!
//! Each request is stored before execution and updated with its outcome, forming the audit log.
//! Some first wait for maker-checker approval.
//!
//! Ledger postings use the request's ID as their reference. This links each posting to its request
//! and makes retries idempotent. The ID is a hash of the request, including its reason.

use super::day_limits::{Actor, Share};
use super::maker_checker::explain_day_limit;
use super::maker_checker::{approval_reason, exceeds_daily_total, explain_approval};
use super::outcomes;
use crate::customers::invitations::default_currency;
use hundi_gateway_payments::accounts::{cash_slips, tills};
use hundi_gateway_service::audit_log::{check_reason_length, outcome, subject};
use hundi_gateway_service::auth::issuers::Issuer;
use hundi_gateway_service::command::{Call, Command, InputKind, act, change, find as search, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::numeric_cursor;
use hundi_gateway_service::period::parse_day;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_service::{Service, account_ref, effects, parse};
use hundi_gateway_storage::db::change_requests::{self, ChangeRequestFilter};
use hundi_gateway_storage::db::{Database, staff};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::dto;
use hundi_gateway_types::dto::change_requests::{
    ApprovalCheck, ApprovalCheckResponse, ApprovalDecision, ApprovalReason,
    ChangeRequest as ChangeRequestResponse, ChangeRequests, NewChangeRequest,
    State as RequestState,
};
use hundi_gateway_types::dto::effects::Effect;
use hundi_gateway_types::dto::staff::Role::{Reviewer, Support, Teller};
use hundi_journal::account::CustomerId;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        search("/v1/change-requests", "List change requests", list),
        change(Support, "/v1/change-requests", "Submit a change request", submit)
            .without_change_request(),
        read("/v1/change-requests/{id}", "Get a change request", show),
        change(
            Support,
            "/v1/change-requests/{id}/second",
            "Approve or decline a change request",
            decide,
        )
        .without_change_request(),
        change(
            Support,
            "/v1/change-requests/check",
            "Check whether a change needs approval",
            check,
        )
        .without_change_request(),
        act(
            Support,
            "/v1/change-requests/{id}/again",
            "Retry an interrupted change request",
            retry,
        )
        .without_change_request(),
        act(
            Support,
            "/v1/change-requests/{id}/seen",
            "Mark an approval decision as seen",
            mark_seen,
        )
        .without_change_request(),
    ]
}

/// The window in which identical requests from one user are treated as duplicates (a double click).
const DEDUP_WINDOW_SECONDS: u64 = 60;
/// Maximum change requests per page.
const PAGE_SIZE_MAX: u64 = 200;

/// Derives a change request's ID. Identical requests from one user in one minute get the same ID.
fn derive_id(who: &str, submission: &NewChangeRequest, minute: u64) -> [u8; 16] {
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 deed");
    let body = submission.body.to_string();
    for part in [who, &submission.path, &body, &submission.reason] {
        hasher.update(&(part.len() as u64).to_le_bytes()).update(part.as_bytes());
    }
    hasher.update(&minute.to_le_bytes());
    let hash = hasher.finalize();
    std::array::from_fn(|at| hash.as_bytes()[at])
}

/// Validates and builds a change request without storing it. Also returns the minute that was
/// hashed into its ID for deduplication, and why it needs a second person's approval, if it does.
/// The caller checks the submitter's daily total separately.
async fn draft(
    app: &Service,
    principal: &Principal,
    submission: &mut NewChangeRequest,
) -> Result<(change_requests::ChangeRequest, u64, Option<ApprovalReason>), Problem> {
    if !submission.body.is_object() {
        return Err(Problem::input(
            "the request body must be an object: use {} if it has no fields",
        ));
    }
    // Daily totals for approval are found by matching account IDs as text. Reject URL escapes and
    // normalise the IDs, so that another spelling cannot evade the limit.
    if submission.path.contains(['%', '?', '#']) {
        return Err(Problem::input("the path must not contain %, ? or #"));
    }
    account_ref::normalise(app, &mut submission.path, &mut submission.body).await?;
    let waits = approval_reason(app, principal, (&submission.path, &submission.body)).await?;
    let (at, who) = (app.clock.micros(), principal.login().to_owned());
    // If the client supplies an idempotency `reference`, leave the time out of the request's ID, so
    // that a resend is recognised however late it arrives.
    let is_numbered = submission.body.get("reference").is_some_and(Value::is_string);
    let about = subject::accounts(app, [(&*submission.path, &submission.body)])
        .await?
        .into_iter()
        .next()
        .flatten();
    let minute = if is_numbered { 0 } else { at / 1_000_000 / DEDUP_WINDOW_SECONDS };
    let request = change_requests::ChangeRequest {
        id: derive_id(&who, submission, minute),
        asked: at,
        path: submission.path.clone(),
        body: submission.body.to_string(),
        reason: submission.reason.clone(),
        state: if waits.is_some() { RequestState::Waits } else { RequestState::Unclear },
        answer: waits.map_or_else(String::new, explain_approval),
        colleague: String::new(),
        colleague_reason: String::new(),
        decided: 0,
        account: about.map_or_else(String::new, |(customer, _)| customer.to_string()),
        who,
    };
    Ok((request, minute, waits))
}

/// Checks whether a change would need approval, so the back office can warn before submission.
async fn check(
    Call { app, by: principal, .. }: Call,
    ApprovalCheck { path, body }: ApprovalCheck,
) -> Result<ApprovalCheckResponse, Problem> {
    let mut submission = NewChangeRequest { path, body, reason: String::new() };
    let (request, _, waits) = draft(&app, &principal, &mut submission).await?;
    let waits = match waits {
        None if principal.is_staff() && exceeds_daily_total(&app, &principal, &request).await? => {
            Some(ApprovalReason::Parts)
        }
        waits => waits,
    };
    let is_over = match day_share(&app, &principal, &submission, waits).await? {
        Some(share) => !share.fits(&app).await?,
        None => false,
    };
    let (effects, problem) = match preview(&app, &principal, &request).await {
        Ok(found) => (app.with_db(|db| effects::with_names(db, found)).await?, None),
        Err(problem) if problem.is_server_error() => return Err(problem),
        Err(problem) => (Vec::new(), Some(problem.to_dto())),
    };
    let waits = waits.or(is_over.then_some(ApprovalReason::Parts));
    Ok(ApprovalCheckResponse { waits, effects, problem })
}

/// Returns the effects that a change request would have now.
async fn preview(
    app: &Arc<Service>,
    principal: &Principal,
    request: &change_requests::ChangeRequest,
) -> Result<Vec<Effect>, Problem> {
    let Some((command, at)) = app.find_change(&request.path) else { return Ok(Vec::new()) };
    let number = Some(OperationId(request.id));
    let call = Call { app: Arc::clone(app), by: principal.clone(), at, number };
    command.preview(call, request.body.as_bytes()).await
}

/// Fails unless a request would do now what its checker was shown.
async fn check_unchanged(
    app: &Arc<Service>,
    principal: &Principal,
    request: &change_requests::ChangeRequest,
) -> Result<(), Problem> {
    let shown = effects::shown(app, request.id).await?.unwrap_or_default();
    match preview(app, principal, request).await {
        Ok(now) if now != shown => Err(effects::changed()),
        // The handler may find that the same has been done meanwhile.
        Err(problem) if problem.is_server_error() || !shown.is_empty() => Err(problem),
        _ => Ok(()),
    }
}

/// Returns what a request that needs no approval otherwise adds to its maker's total of the day.
async fn day_share(
    app: &Service,
    principal: &Principal,
    NewChangeRequest { path, body, .. }: &NewChangeRequest,
    waits: Option<ApprovalReason>,
) -> Result<Option<Share>, Problem> {
    if waits.is_some() || !principal.is_staff() {
        return Ok(None);
    }
    Share::of(app, Actor::Staff(principal.login()), path, body).await
}

async fn submit(
    Call { app, by: principal, .. }: Call,
    mut submission: NewChangeRequest,
) -> Result<ChangeRequestResponse, Problem> {
    submission.reason = submission.reason.trim().to_owned();
    if submission.reason.is_empty() {
        return Err(
            Problem::input("give a short reason for the audit log").with_code(ErrorCode::NoReason)
        );
    }
    check_reason_length(&submission.reason)?;
    let (request, minute, waits) = draft(&app, &principal, &mut submission).await?;
    let is_known = app.with_db(move |db| change_requests::exists(db, &request.id)).await?;
    if waits.is_some() && !is_known {
        preview(&app, &principal, &request).await?;
    }
    let is_numbered = minute == 0;
    // The request's ID includes the current minute, so a double click across a minute boundary
    // produces two IDs. Look for a duplicate under the previous and next minutes' IDs too.
    let adjacent_ids = match is_numbered {
        true => [request.id; 2],
        false => [minute.saturating_sub(1), minute + 1]
            .map(|minute| derive_id(&request.who, &submission, minute)),
    };
    let (new, body) = (request.clone(), request.body.as_bytes());
    let is_valid_body =
        app.find_change(&request.path).is_some_and(|(command, _)| command.accepts_body(body));
    let stored = app.with_db(move |db| {
        let (mut new, mut beside) = (new, adjacent_ids);
        loop {
            let stored =
                change_requests::add_once(db, &new, beside, DEDUP_WINDOW_SECONDS * 1_000_000)?;
            if stored.state != RequestState::Refused || stored.colleague.is_empty() {
                return Ok((stored == new, stored));
            }
            // An approval that failed stays in the audit log, and does not carry over.
            let hash = blake3::derive_key("hundi 2027 repeated change request", &stored.id);
            new.id = std::array::from_fn(|at| hash[at]);
            beside = [new.id; 2];
        }
    });
    let (is_new, stored) = stored.await?;
    // A rejected request had no effect, so it can be resubmitted once the cause is fixed.
    if !is_new && stored.state != RequestState::Refused {
        return render_one(&app, &principal, stored).await;
    }
    let waits = match waits {
        // Skip approval for a body that does not parse: execution rejects it at once, without
        // wasting an approver's time.
        Some(ApprovalReason::Sum) | None if !is_valid_body => None,
        None if principal.is_staff() && exceeds_daily_total(&app, &principal, &stored).await? => {
            Some(ApprovalReason::Parts)
        }
        waits => waits,
    };
    let share = day_share(&app, &principal, &submission, waits).await?.filter(|_| is_valid_body);
    let why = match (waits, share) {
        (Some(waits), _) => explain_approval(waits),
        (None, Some(share)) if !share.reserve(&app).await? => explain_day_limit(),
        (None, share) => {
            let done = execute(&app, &principal, stored.clone(), Ok(())).await?;
            if done.status != RequestState::Refused || !is_valid_body {
                return Ok(done);
            }
            if let Some(share) = share {
                share.release(&app).await?;
            }
            // The attempt may have shown that it needs approval, as a till's first count does.
            match approval_reason(&app, &principal, (&submission.path, &submission.body)).await? {
                Some(waits) => explain_approval(waits),
                None => return Ok(done),
            }
        }
    };
    let (id, shown) = match preview(&app, &principal, &stored).await {
        Ok(shown) => (stored.id, shown),
        Err(problem) if problem.is_server_error() => return Err(problem),
        Err(problem) => return execute(&app, &principal, stored, Err(problem)).await,
    };
    app.with_db(move |db| effects::store(db, &id, &shown)).await?;
    if stored.state != RequestState::Waits {
        // Mark the request as pending, and store why it needs approval for the approver to read.
        let number = stored.id;
        let waits = change_requests::ChangeRequest {
            state: RequestState::Waits,
            answer: why.clone(),
            ..stored
        };
        let wait = move |db: &dyn Database| {
            change_requests::record_outcome(db, &number, RequestState::Waits, &why, 0)
        };
        app.with_db(wait).await?;
        return render_one(&app, &principal, waits).await;
    }
    render_one(&app, &principal, stored).await
}

/// Executes a change request, if it has passed its `checks`, and records its outcome.
async fn execute(
    app: &Arc<Service>,
    principal: &Principal,
    mut request: change_requests::ChangeRequest,
    checks: Result<(), Problem>,
) -> Result<ChangeRequestResponse, Problem> {
    let done = match checks.map(|()| app.find_change(&request.path)) {
        Err(problem) => Err(problem),
        Ok(Some((command, at))) => {
            // Whoever retries a colleague's interrupted request vouches for it.
            let checker = Some(request.colleague.as_str())
                .filter(|it| !it.is_empty())
                .or(Some(principal.login()).filter(|it| *it != request.who))
                .map(str::to_owned);
            let by = Principal::ChangeRequest { maker: request.who.clone(), checker };
            let call = Call { app: Arc::clone(app), by, at, number: Some(OperationId(request.id)) };
            // An endpoint that takes no body would parse the stored JSON as a query string, so pass
            // it empty input instead.
            let is_body = command.input != InputKind::Query;
            let input = if is_body { request.body.clone().into_bytes() } else { Vec::new() };
            command.execute(call, input).await
        }
        Ok(None) => Err(Problem::not_found("this gateway does not support the requested change")),
    };
    let (state, answer, link) = outcome(&done);
    (request.state, request.answer) = (state, answer.to_string());
    request.decided = app.clock.now();
    let (id, state, answer, at) =
        (request.id, request.state, request.answer.clone(), request.decided);
    app.with_db(move |db| change_requests::record_outcome(db, &id, state, &answer, at)).await?;
    let mut rendered = render_one(app, principal, request).await?;
    if let Some(Value::Object(fields)) = &mut rendered.answer {
        fields.extend(link);
    }
    Ok(rendered)
}

async fn find(app: &Service, id: &str) -> Result<change_requests::ChangeRequest, Problem> {
    let number: CustomerId = parse(id, "change request ID")?;
    let found = app.with_db(move |db| change_requests::find(db, &number.0)).await?;
    found.ok_or_else(|| Problem::not_found(format!("there is no change request {id}")))
}

/// Fails unless the principal's role allows deciding or retrying the change request.
fn check_role(
    app: &Service,
    principal: &Principal,
    request: &change_requests::ChangeRequest,
) -> Result<(), Problem> {
    let body = serde_json::from_str(&request.body).ok();
    let need = app.find_change(&request.path).zip(body).map(|((command, _), body)| {
        // Tellers must not approve each other's work. Acting on a colleague's request needs at
        // least the reviewer role if it is a teller operation or has a custom approval policy.
        let is_above = request.who != principal.login()
            && (command.role == Teller || command.approval_policy.is_some());
        command.role_for(&body).max(if is_above { Reviewer } else { Support })
    });
    if need.is_some_and(|need| principal.role() >= need) {
        return Ok(());
    }
    let detail = "your role does not allow this: ask a colleague with a higher role";
    Err(Problem::forbidden(detail).with_code(ErrorCode::Role))
}

async fn decide(
    Call { app, by: principal, at: id, .. }: Call,
    body: ApprovalDecision,
) -> Result<ChangeRequestResponse, Problem> {
    let request = find(&app, &id).await?;
    let forbidden = |detail: &str, code| Problem::forbidden(detail).with_code(code);
    let is_own = request.who == principal.login();
    if is_own && body.agree {
        return Err(forbidden("you cannot approve your own change request", ErrorCode::OwnDeed));
    }
    if !is_own {
        check_role(&app, &principal, &request)?;
    }
    if body.agree && request.state == RequestState::Waits {
        Issuer::Staff(request.who.clone()).check_not_revoked(&app).await?;
    }
    let reason = body.reason.trim().to_owned();
    if !body.agree && reason.is_empty() {
        return Err(Problem::input("give a reason for declining").with_code(ErrorCode::NoReason));
    }
    let (state, login) = match body.agree {
        true => (RequestState::Unclear, principal.login().to_owned()),
        false => (RequestState::Declined, principal.login().to_owned()),
    };
    let number = request.id;
    let decision = app.with_db_at(move |db, now| {
        if !change_requests::record_decision(db, &number, state, &login, &reason)? {
            return Ok(None);
        }
        if state == RequestState::Declined {
            change_requests::record_outcome(db, &number, state, "", now)?;
        }
        change_requests::find(db, &number)
    });
    let mut rendered = match decision.await? {
        Some(request) if body.agree => {
            let checks = check_unchanged(&app, &principal, &request).await;
            execute(&app, &principal, request, checks).await?
        }
        Some(request) => render_one(&app, &principal, request).await?,
        None => {
            return Err(Problem::conflict(
                "this change request has already been decided: reload it",
            ));
        }
    };
    if !is_own {
        outcomes::record(&app, number, &mut rendered).await?;
    }
    Ok(rendered)
}

async fn mark_seen(
    Call { app, by: principal, at: id, .. }: Call,
) -> Result<ChangeRequestResponse, Problem> {
    let request = find(&app, &id).await?;
    if request.who == principal.login() {
        outcomes::mark_seen(&app, request.id).await?;
    }
    render_one(&app, &principal, request).await
}

/// Retries a change request whose outcome is unknown, if its command is safe to repeat.
async fn retry(
    Call { app, by: principal, at: id, .. }: Call,
) -> Result<ChangeRequestResponse, Problem> {
    let request = find(&app, &id).await?;
    if request.state != RequestState::Unclear {
        return render_one(&app, &principal, request).await;
    }
    check_role(&app, &principal, &request)?;
    if !app.find_change(&request.path).is_some_and(|(command, _)| command.is_retryable) {
        let detail =
            "this may have been done already: check, and submit a new change request if it was not";
        return Err(Problem::conflict(detail));
    }
    // The first attempt may not have reached the checks of its maker's totals.
    if principal.is_staff() && request.who == principal.login() && request.colleague.is_empty() {
        let body = serde_json::from_str(&request.body).map_err(Problem::conflict)?;
        let is_over =
            match Share::of(&app, Actor::Staff(&request.who), &request.path, &body).await? {
                Some(share) => !share.reserve(&app).await?,
                None => false,
            };
        if is_over || exceeds_daily_total(&app, &principal, &request).await? {
            return Err(Problem::forbidden(
                "this exceeds your total for today: ask a reviewer to retry it",
            )
            .with_code(ErrorCode::Role));
        }
    }
    // The first attempt may have done some or all of it, but nothing new may be added.
    if let Some(shown) = effects::shown(&app, request.id).await?
        && let Ok(now) = preview(&app, &principal, &request).await
        && !now.iter().all(|it| shown.contains(it))
    {
        let detail = "this may have been done already, and would now move other amounts: check, and submit a new change request if it was not";
        return Err(Problem::conflict(detail).with_code(ErrorCode::ChangedMeanwhile));
    }
    execute(&app, &principal, request, Ok(())).await
}

/// Filters and pagination for listing change requests.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(crate) struct ChangeRequestQuery {
    /// Only change requests in this state.
    state: Option<RequestState>,
    /// Only change requests that mention this account, device or device-signed record, such as an
    /// offline payment.
    about: Option<String>,
    /// Only change requests with this cash slip number, on any account. Overrides `about`.
    slip: Option<String>,
    /// Only change requests submitted by this login. Use `-` for the operator's commands.
    by: Option<String>,
    /// Only change requests submitted or decided by this login.
    with: Option<String>,
    /// Earliest submission date, in the bank's time zone, such as `2026-12-01`.
    from: Option<String>,
    /// Latest submission date, inclusive.
    to: Option<String>,
    /// Only the caller's requests that an approver has decided and that the caller has not yet
    /// marked as seen. Ignores the other filters and pagination.
    #[serde(default)]
    unseen: bool,
    /// Pagination cursor: the `next` value of the previous page.
    #[serde(default, deserialize_with = "numeric_cursor")]
    after: Option<u64>,
    /// Maximum number of results, from 1 to 200 (the default).
    limit: Option<u64>,
}

async fn list(
    Call { app, by: principal, .. }: Call,
    query: ChangeRequestQuery,
) -> Result<ChangeRequests, Problem> {
    let ChangeRequestQuery { state, about, slip, by, with, from, to, unseen, after, limit } = query;
    if unseen {
        let found = outcomes::list_unseen(&app, &principal).await?;
        let requests = render_all(&app, &principal, found).await?.into_iter();
        return Ok(ChangeRequests {
            deeds: requests.map(|it| ChangeRequestResponse { unseen, ..it }).collect(),
            next: None,
        });
    }
    let begins = |day| app.state.config.zone.start_of_day(day).saturating_mul(1_000_000);
    let since = from.as_deref().map(parse_day).transpose()?.map_or(0, begins);
    let until =
        to.as_deref().map(parse_day).transpose()?.and_then(|to| to.tomorrow().ok()).map(begins);
    let limit = limit.unwrap_or(PAGE_SIZE_MAX);
    if !(1..=PAGE_SIZE_MAX).contains(&limit) {
        return Err(Problem::input(format!("limit must be between 1 and {PAGE_SIZE_MAX}")));
    }
    let about = account_ref::canonical(&app, &about.unwrap_or_default()).await?;
    if !about.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') {
        return Err(Problem::input("`about` must be an account, device or entry ID"));
    }
    // Cash slip numbers have no column of their own, so search the stored JSON body for the text.
    let slip =
        slip.map(|slip| cash_slips::parse_slip(&slip).map(|slip| format!("\"slip\":\"{slip}\"")));
    let about = slip.transpose()?.unwrap_or(about);
    let filter = ChangeRequestFilter {
        before: after.into_iter().chain(until).fold(i64::MAX as u64, u64::min),
        since,
        state: state.map_or(String::new(), |state| state.name().to_owned()),
        maker: by.unwrap_or_default(),
        participant: with.unwrap_or_default(),
        mentions: about,
        limit,
    };
    let found = app.with_db(move |db| change_requests::list(db, &filter)).await?;
    let next = found.last().filter(|_| found.len() as u64 == limit).map(|last| last.asked);
    Ok(ChangeRequests { deeds: render_all(&app, &principal, found).await?, next })
}

async fn show(
    Call { app, by: principal, at: id, .. }: Call,
) -> Result<ChangeRequestResponse, Problem> {
    let request = find(&app, &id).await?;
    let number = request.id;
    outcomes::with_unseen_outcome(
        &app,
        &principal,
        number,
        render_one(&app, &principal, request).await?,
    )
    .await
}

async fn render_one(
    app: &Service,
    principal: &Principal,
    request: change_requests::ChangeRequest,
) -> Result<ChangeRequestResponse, Problem> {
    let shown = render_all(app, principal, vec![request]).await?.pop();
    shown.ok_or_else(|| Problem::not_found("there is no such change request"))
}

pub(crate) async fn render_all(
    app: &Service,
    principal: &Principal,
    requests: Vec<change_requests::ChangeRequest>,
) -> Result<Vec<ChangeRequestResponse>, Problem> {
    let names = staff_names(app).await?;
    let requests = app.with_db(|db| {
        let with_effects = |it: change_requests::ChangeRequest| {
            let has_waited = it.state == RequestState::Waits || !it.colleague.is_empty();
            let shown = has_waited.then(|| effects::shown_with_names(db, &it.id));
            Ok((shown.transpose()?.unwrap_or_default(), it))
        };
        requests.into_iter().map(with_effects).collect::<Result<Vec<_>, _>>()
    });
    let rendered = requests.await?.into_iter().map(|(effects, request)| ChangeRequestResponse {
        effects,
        ..render(app, request, principal, &names)
    });
    let mut rendered = Vec::from_iter(rendered);
    for request in rendered.iter_mut().filter(|it| it.by != principal.login()) {
        tills::conceal_in_request(app, principal, &request.path, &mut request.body).await?;
    }
    let accounts = subject::accounts(app, rendered.iter().map(|it| (&*it.path, &it.body))).await?;
    // Amounts are normally shown in the account's currency. A request that names neither an account
    // nor a currency, such as inviting a new customer, uses the bank's default currency.
    let has_sum = |body: &Value| {
        body.as_object().is_some_and(|it| it.keys().any(|name| name.ends_with("_minor")))
    };
    let is_open = |request: &ChangeRequestResponse| {
        has_sum(&request.body) && request.body["currency"].is_null()
    };
    let usual = match rendered.iter().zip(&accounts).any(|(it, of)| of.is_none() && is_open(it)) {
        true => default_currency(app).await.ok(),
        false => None,
    };
    for (request, account) in rendered.iter_mut().zip(accounts) {
        let Some((customer, row)) = account else {
            let answered =
                request.answer.as_ref().and_then(|it| it["currency"].as_str()).map(str::to_owned);
            request.currency = answered.or(usual.map(|it| it.code())).filter(|_| is_open(request));
            continue;
        };
        request.account = Some(customer.to_string());
        request.currency = Some(row.currency.code());
        request.name = Some(row.name);
    }
    Ok(rendered)
}

/// Returns staff display names by login.
async fn staff_names(app: &Service) -> Result<BTreeMap<String, String>, Problem> {
    let all = app.with_db(|db| staff::all(db)).await?;
    Ok(all.into_iter().map(|member| (member.login, member.name)).collect())
}

fn render(
    app: &Service,
    request: change_requests::ChangeRequest,
    principal: &Principal,
    names: &BTreeMap<String, String>,
) -> ChangeRequestResponse {
    let name = |login: &str| match login {
        "" => "the gateway's machine".to_owned(),
        hundi_gateway_service::audit_log::DEVICE_ACTOR => "the customer's device".to_owned(),
        login => names.get(login).cloned().unwrap_or_else(|| login.to_owned()),
    };
    let yours = request.state == RequestState::Waits
        && request.who != principal.login()
        && check_role(app, principal, &request).is_ok();
    let is_decided = request.state == RequestState::Declined || !request.colleague.is_empty();
    let second = is_decided.then_some(request.colleague);
    let answer = serde_json::from_str::<Value>(&request.answer).ok();
    let problem = (request.state != RequestState::Done).then(|| answer.clone()).flatten();
    ChangeRequestResponse {
        yours,
        unseen: false,
        id: CustomerId(request.id).to_string(),
        created_at: request.asked / 1_000_000,
        by_name: name(&request.who),
        by: request.who,
        account: None,
        name: None,
        currency: None,
        path: request.path,
        body: serde_json::from_str(&request.body).unwrap_or_default(),
        effects: Vec::new(),
        reason: request.reason,
        status: request.state,
        second_name: second.as_deref().map(name),
        second_reason: Some(request.colleague_reason).filter(|reason| !reason.is_empty()),
        second,
        decided: Some(request.decided).filter(|at| *at > 0),
        answer: answer.filter(|_| request.state == RequestState::Done),
        problem: problem.and_then(|it| serde_json::from_value::<dto::Problem>(it).ok()),
    }
}
