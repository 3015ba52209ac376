//! Maker-checker policy: decides whether a change by one staff member (maker) needs the approval of
//! another (checker), and why.
//!
//! Amounts above a threshold, set per role, need approval. The threshold also applies to the total
//! that the maker has moved on an account that day without approval, so splitting a large amount
//! does not avoid it.

use crate::customers::access::is_high_value;
use crate::customers::invitations::default_currency;
use hundi_gateway_payments::accounts::receipts;
use hundi_gateway_service::Service;
use hundi_gateway_service::audit_log::subject;
use hundi_gateway_service::command::Command;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::rbac::{Principal, approval_threshold, approval_threshold_minor};
use hundi_gateway_storage::db::change_requests::{self, ChangeRequest, ChangeRequestFilter};
use hundi_gateway_types::dto::change_requests::{ApprovalReason, State};
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_service::money::parse_currency;
use hundi_service::pasted;
use serde_json::Value;
use std::collections::BTreeMap;

/// Tells the approver why a request needs approval. Returns an empty string if that is evident from
/// the request itself.
pub(crate) fn explain_approval(reason: ApprovalReason) -> String {
    match reason {
        ApprovalReason::Access => problem_json(HIGH_VALUE_ACCESS),
        ApprovalReason::Parts => problem_json(DAILY_TOTAL_EXCEEDED),
        ApprovalReason::Role | ApprovalReason::Always | ApprovalReason::Sum => String::new(),
    }
}

/// Returns why a request needs a second person's approval, if it does. The submitter's daily total
/// is checked separately, after the request is stored, so that concurrent requests are included in
/// each other's totals.
pub(crate) async fn approval_reason(
    app: &Service,
    principal: &Principal,
    (path, body): (&str, &Value),
) -> Result<Option<ApprovalReason>, Problem> {
    let (command, at) = app.find_change(path).ok_or_else(|| {
        Problem::input(format!("{path:?} is not a valid path for a change request"))
    })?;
    // Only staff need approval. The system operator's token can call any endpoint directly anyway.
    if !principal.is_staff() {
        return Ok(None);
    }
    Ok(if grants_high_value_access(app, (command.grants_access)(&at, body)).await? {
        Some(ApprovalReason::Access)
    } else if principal.role() < command.role_for(body) {
        Some(ApprovalReason::Role)
    } else if command.requires_approval {
        Some(ApprovalReason::Always)
    } else if exceeds_threshold(app, principal, path, body).await? {
        Some(ApprovalReason::Sum)
    } else if let Some(judge) = command.approval_policy {
        judge(app, principal, &at, body).await?
    } else {
        None
    })
}

/// Returns whether a change needs a second person for what it does, whatever its amount and its
/// maker's role.
pub(super) async fn needs_second_person(
    app: &Service,
    principal: &Principal,
    command: &Command,
    (at, body): (&str, &Value),
) -> Result<bool, Problem> {
    if command.requires_approval
        || grants_high_value_access(app, (command.grants_access)(at, body)).await?
    {
        return Ok(true);
    }
    let Some(judge) = command.approval_policy else { return Ok(false) };
    let reason = judge(app, principal, at, body).await?;
    Ok(matches!(reason, Some(ApprovalReason::Access | ApprovalReason::Always)))
}

/// Returns the largest amount in a request body, in minor units.
pub(crate) fn largest_amount(body: &Value) -> u64 {
    let sums = [
        "amount_minor",
        "corrected_minor",
        "limit_minor",
        "fund_minor",
        "guarantee_minor",
        "ceiling_minor",
        "advance_minor",
    ];
    sums.iter()
        .filter_map(|name| body.get(name)?.as_u64())
        .max()
        .unwrap_or(0)
        .max(sheet_value(body))
}

/// Returns the total value of the voucher batch (sheet) that a request issues, in minor units.
fn sheet_value(body: &Value) -> u64 {
    body["each_minor"].as_u64().unwrap_or(0).saturating_mul(body["count"].as_u64().unwrap_or(0))
}

/// Returns how much a request adds to the total that its submitter has moved today without a second
/// person's approval, in minor units.
///
/// An offline spending limit normally just reserves the customer's own funds, so it counts only if
/// it is on credit or transferable (bearer). The bank's guarantee to compensate payees for double
/// spending counts too, as do a shop's cover and advance.
pub(super) fn counted_amount(body: &Value) -> u64 {
    let sum = |name: &str| body.get(name).and_then(Value::as_u64).unwrap_or(0);
    let is = |name: &str| body.get(name).and_then(Value::as_bool) == Some(true);
    let given = if is("credit") || is("bearer") { sum("limit_minor") } else { 0 };
    let covered = sum("ceiling_minor").saturating_add(sum("advance_minor"));
    let granted = given.saturating_add(sum("guarantee_minor")).max(covered);
    sum("amount_minor").max(sum("fund_minor")).max(granted).max(sheet_value(body))
}

/// Operations on interbank balances or the bank's own funds. A staff member's daily total of these
/// is compared with the approval threshold per operation kind, even if the request names an
/// account.
const BANK_OPERATIONS: [&str; 4] = ["settle_window", "receive_window", "provision", "take_back"];

/// Returns the keys under which a request counts towards its submitter's daily approval threshold:
/// the account (or the operation kind if there is none), and the recipient of a transfer.
fn grouping_keys(account: &str, body: &Value) -> [Option<String>; 2] {
    let field = |name: &str| body.get(name).and_then(Value::as_str).map(str::to_owned);
    let (kind, account) = (field("kind"), Some(account).filter(|account| !account.is_empty()));
    let is_of_bank = kind.as_deref().is_some_and(|kind| BANK_OPERATIONS.contains(&kind));
    let account = account.filter(|_| !is_of_bank).map(str::to_owned);
    [account.or(kind), field("to")]
}

/// Maximum change requests read to total the amounts that a staff member moved today without
/// approval. Far above normal use for one account.
const SCAN_MAX: u64 = 500;

/// Returns whether this request alone exceeds the amount that its submitter may move without
/// approval.
async fn exceeds_threshold(
    app: &Service,
    principal: &Principal,
    path: &str,
    body: &Value,
) -> Result<bool, Problem> {
    let (sum, by_score) = (largest_amount(body), body["by_score"] == true);
    if sum == 0 && !by_score {
        return Ok(false);
    }
    // Without a currency there is no threshold to compare with. Skipping approval is safe, because
    // execution rejects such a request.
    let Some(currency) = currency(app, path, body).await? else { return Ok(false) };
    // An offline spending limit that follows the customer's risk score can rise later without
    // approval, so compare the highest possible limit with the threshold.
    let limits = app.state.limits.of(currency);
    let may_become = limits.tiers.all().first().filter(|_| by_score).map_or(0, |(_, limit)| *limit);
    Ok(sum > approval_threshold_minor(app, principal.role(), currency)
        || u64::from(may_become) > approval_threshold(limits, principal.role()))
}

/// Returns the currency of the request's account, else the one in its body, else the bank's
/// default.
pub(super) async fn currency(
    app: &Service,
    path: &str,
    body: &Value,
) -> Result<Option<Currency>, Problem> {
    let accounts = subject::accounts(app, [(path, body)]).await?;
    if let Some((_, row)) = accounts.into_iter().next().flatten() {
        return Ok(Some(row.currency));
    }
    Ok(match body.get("currency").and_then(Value::as_str) {
        Some(code) => parse_currency(code).ok(),
        None => default_currency(app).await.ok(),
    })
}

/// Returns whether the request takes the amount that its submitter has moved today without approval
/// over their approval threshold. Store the request first, so that concurrent requests are included
/// in each other's totals.
pub(crate) async fn exceeds_daily_total(
    app: &Service,
    principal: &Principal,
    request: &ChangeRequest,
) -> Result<bool, Problem> {
    let body: Value = serde_json::from_str(&request.body).map_err(Problem::conflict)?;
    let mut own = CountedAmount::from_request(request);
    if let Some(of) = own.corrects {
        own.was = receipts::find(app, of).await?.map_or(own.minor, |cash| cash.amount_minor);
    }
    if own.minor == own.was {
        return Ok(false);
    }
    let Some(currency) = currency(app, &request.path, &body).await? else { return Ok(false) };
    let zone = &app.state.config.zone;
    let since = zone.start_of_day(zone.day(app.clock.now())) * 1_000_000;
    let (ends, who) = (grouping_keys(&request.account, &body), request.who.clone());
    let total = app.with_db(move |db| {
        let mut most = 0;
        for about in ends.into_iter().flatten() {
            let (who, before) = (who.clone(), i64::MAX as u64);
            let filter = ChangeRequestFilter {
                before,
                since,
                maker: who,
                mentions: about,
                limit: SCAN_MAX,
                ..ChangeRequestFilter::default()
            };
            let found = change_requests::list(db, &filter)?;
            if found.len() as u64 >= SCAN_MAX {
                // The query hit its row limit, so the daily total is unknown. Fail safe by
                // requiring approval.
                return Ok(u64::MAX);
            }
            let before =
                found.iter().rev().filter(|it| it.id != own.request_id && ran_without_approval(it));
            most = most.max(add_up(before.map(CountedAmount::from_request).chain([own])));
        }
        Ok(most)
    });
    Ok(total.await? > approval_threshold_minor(app, principal.role(), currency))
}

/// The amount that a change request counts towards the daily approval threshold, in minor units.
/// For a cash correction, `minor` is the new amount and `was` the old.
#[derive(Clone, Copy)]
struct CountedAmount {
    request_id: [u8; 16],
    corrects: Option<[u8; 16]>,
    minor: u64,
    was: u64,
}

impl CountedAmount {
    fn from_request(request: &ChangeRequest) -> Self {
        let [body, answer] = [&request.body, &request.answer]
            .map(|it| serde_json::from_str::<Value>(it).unwrap_or_default());
        let corrects =
            body["of"].as_str().and_then(|of| pasted::parse::<CustomerId>(of).ok()).map(|of| of.0);
        let was =
            answer["corrections"].as_array().and_then(|all| all.last()?["was_minor"].as_u64());
        let minor = body["corrected_minor"].as_u64().unwrap_or_else(|| counted_amount(&body));
        Self { request_id: request.id, corrects, minor, was: was.unwrap_or(0) }
    }
}

/// Totals the amounts of change requests, given oldest first. A correction replaces the original
/// amount if that is in the list, and otherwise adds only the difference.
fn add_up(requests: impl Iterator<Item = CountedAmount>) -> u64 {
    let mut sums = BTreeMap::new();
    for CountedAmount { request_id: request, corrects, minor, was } in requests {
        match corrects.filter(|of| sums.contains_key(of)) {
            Some(of) => sums.insert(of, minor),
            None => sums.insert(request, minor.abs_diff(was)),
        };
    }
    sums.into_values().fold(0, u64::saturating_add)
}

/// Serialises the reason for approval as problem+json, to store as the pending request's response.
fn problem_json(detail: &str) -> String {
    serde_json::to_string(&Problem::conflict(detail).to_response()).unwrap_or_default()
}

const DAILY_TOTAL_EXCEEDED: &str = "together with this staff member's earlier changes to the account today, this exceeds the approval threshold";
/// Tells the approver that the maker has reached the limit over all accounts.
pub(super) fn explain_day_limit() -> String {
    problem_json(
        "together with this staff member's changes to all accounts today, this exceeds their daily limit",
    )
}

const HIGH_VALUE_ACCESS: &str = "this grants online payment access to an account whose balance exceeds the approval threshold, or that is linked to savings";

/// Returns whether a request grants access to an account with a balance above the approval
/// threshold.
async fn grants_high_value_access(app: &Service, opened: Option<String>) -> Result<bool, Problem> {
    // A malformed account ID needs no approval, because execution rejects the request.
    let Some(Ok(opened)) = opened.map(|it| pasted::parse::<CustomerId>(&it)) else {
        return Ok(false);
    };
    is_high_value(app, opened).await
}

/// Returns whether a change request was, or may have been, executed without a checker's approval.
fn ran_without_approval(request: &ChangeRequest) -> bool {
    matches!(request.state, State::Done | State::Unclear) && request.colleague.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn daily_total_does_not_count_corrected_amounts_twice() {
        let moved = |request, of: Option<u8>, was, minor| CountedAmount {
            request_id: [request; 16],
            corrects: of.map(|it| [it; 16]),
            minor,
            was,
        };
        let own = [moved(1, None, 0, 5_000), moved(2, Some(1), 5_000, 500), moved(3, None, 0, 20)];
        assert_eq!(add_up(own.into_iter()), 520);
        let earlier = [moved(4, Some(8), 9_000, 0), moved(5, Some(9), 9_000, 0)];
        assert_eq!(add_up(earlier.into_iter()), 18_000);
    }
}
