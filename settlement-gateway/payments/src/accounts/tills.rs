//! Teller tills. An open till tracks all cash that its teller handles, from the opening float to
//! the closing count.
//!
//! The books track customer balances, not banknotes. Tills and their cash differences are therefore
//! stored in the customer database, and merged into the journal report and the trial balance.

use super::receipts;
use super::trial_balance::saturating_i64;
use futures::FutureExt;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::period::DateRange;
use hundi_gateway_service::rbac::{self, Principal};
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, amount, parse};
use hundi_gateway_storage::db::change_requests::{self, ChangeRequestFilter};
use hundi_gateway_storage::db::{staff, tills};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::cash::{
    BlindCount, CloseTill, Count, NewBlindCount, OpenTill, Till, TillReport, TillSheet, Tills,
};
use hundi_gateway_types::dto::change_requests::{ApprovalReason, State};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::{Reviewer, Teller};
use hundi_journal::account::CustomerId;
use hundi_journal::input::{Operation, OperationKind};
use hundi_service::money::parse_currency;
use serde::Deserialize;
use serde_json::Value;
use std::cmp::Reverse;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/tills", "List open and closed tills", list).scopes(&[Read]),
        change(Teller, "/v1/tills", "Open your till with a float", open).scopes(MANAGE_FUNDS),
        read("/v1/tills/{id}", "Get a till and its cash transactions", show_one).scopes(&[Read]),
        change(Teller, "/v1/tills/{id}/count", "Record a blind count of a till", count_blind)
            .scopes(MANAGE_FUNDS)
            .without_change_request(),
        change(Teller, "/v1/tills/{id}/close", "Close a till and record any difference", close)
            .scopes(MANAGE_FUNDS)
            .with_approval_policy(|app, principal, at, body| {
                approval_policy(app, principal, at, body).boxed()
            }),
    ]
}

fn parse_till_id(till: &Till) -> Result<[u8; 16], Problem> {
    Ok(parse::<CustomerId>(&till.till, "till")?.0)
}

/// Loads a till's cash transactions. An open till's totals are recomputed; a closed till keeps the
/// totals from its closing count.
async fn load_sheet(app: &Service, mut till: Till) -> Result<TillSheet, Problem> {
    let of = parse_till_id(&till)?;
    let references = app.with_db(move |db| tills::cash_references(db, &of)).await?;
    let mut cash = receipts::find_all(app, references).await?;
    cash.sort_by_key(|it| it.at);
    if till.count.is_none() {
        let sum =
            |is_in| cash.iter().filter(|it| it.is_in == is_in).map(|it| it.amount_minor).sum();
        (till.in_minor, till.out_minor) = (sum(true), sum(false));
        till.expected_minor = saturating_i64(
            i128::from(till.float_minor + till.in_minor) - i128::from(till.out_minor),
        );
    }
    Ok(TillSheet { till, cash })
}

async fn find_till(app: &Service, id: &str) -> Result<Till, Problem> {
    let id = parse::<CustomerId>(id, "till")?.to_string();
    let found = app.with_db(move |db| tills::find(db, &id)).await?;
    found.ok_or_else(|| Problem::not_found("there is no such till"))
}

/// Filter for the list of tills.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct TillFilter {
    /// Also include tills closed in this period: `2026-12`, `2026-12-21` or
    /// `2026-12-01_2026-12-15`. With `limit` or `after`, they come in the order of their IDs.
    days: Option<String>,
    /// Filter by the teller's login.
    by: Option<String>,
}

async fn list(
    Call { app, .. }: Call,
    TillFilter { days, by }: TillFilter,
    page: Page,
) -> Result<Paged<Tills>, Problem> {
    let is_wanted = move |till: &Till| by.as_ref().is_none_or(|by| *by == till.teller);
    let key = |till: &Till| till.till.clone();
    let mut found = app.with_db(tills::all_open).await?;
    found.retain(&is_wanted);
    let next = match days.as_deref().map(DateRange::parse).transpose()? {
        None => page.cut(&mut found, key)?,
        Some(days) if page.is_default() => {
            let closed = closed_in_period(&app, days).await?;
            found.extend(closed.into_iter().filter(is_wanted));
            None
        }
        Some(days) => {
            let time = days.to_timestamps(&app.state.config.zone);
            let keep = move |till: &Till| {
                is_wanted(till) && till.count.as_ref().is_some_and(|it| time.contains(&it.at))
            };
            let cut = page.cut_with_stored(&app, &mut found, key, move |db, after, limit| {
                tills::closed_after(db, after, limit, &keep)
            });
            cut.await?
        }
    };
    let mut tills = Vec::new();
    for till in found {
        tills.push(if till.count.is_some() { till } else { load_sheet(&app, till).await?.till });
    }
    Ok(paged(Tills { tills }, next))
}

/// Returns the tills closed in a period, newest first.
pub async fn closed_in_period(app: &Service, days: DateRange) -> Result<Vec<Till>, Problem> {
    let time = days.to_timestamps(&app.state.config.zone);
    let mut tills = app.with_db(tills::all_closed).await?;
    tills.retain(|till| till.count.as_ref().is_some_and(|count| time.contains(&count.at)));
    tills.sort_by_key(|till| Reverse(till.count.as_ref().map(|count| count.at)));
    Ok(tills)
}

/// Lists a till's cash surplus or shortage and the later corrections that explain it: the time, the
/// change request's ID, and the cash gained in minor units.
pub fn differences(till: &Till) -> Vec<(u64, &str, i64)> {
    let Some(count) = till.count.as_ref().filter(|it| it.difference_minor != 0) else {
        return Vec::new();
    };
    let explained = count.explained.iter().map(|it| (it.at, it.deed.as_str(), it.change_minor));
    [(count.at, count.deed.as_str(), count.difference_minor)].into_iter().chain(explained).collect()
}

async fn show_one(Call { app, at: id, .. }: Call) -> Result<TillReport, Problem> {
    let sheet = load_sheet(&app, find_till(&app, &id).await?).await?;
    let id = parse_till_id(&sheet.till)?;
    Ok(TillReport {
        till: sheet.till,
        cash: sheet.cash,
        blind_counts: app.with_db(move |db| tills::blind_counts(db, &id)).await?,
    })
}

/// Records a teller's blind cash count (made without seeing the expected total) and returns the
/// difference. A recount is ignored until the till has handled more cash.
async fn count_blind(
    Call { app, by, at: id, .. }: Call,
    body: NewBlindCount,
) -> Result<BlindCount, Problem> {
    let TillSheet { till, cash } = load_sheet(&app, find_till(&app, &id).await?).await?;
    if till.teller != by.login() && by.role() < Reviewer {
        return Err(Problem::forbidden("this is a colleague's till: ask a reviewer to count it")
            .with_code(ErrorCode::Role));
    }
    if till.count.is_some() {
        return Err(Problem::conflict("this till is already closed"));
    }
    check_no_pending_cash(&app, &till).await?;
    let (id, counted_minor) = (parse_till_id(&till)?, amount(body.counted_minor)?.minor());
    let count = BlindCount {
        at: app.clock.now(),
        by: by.login().to_owned(),
        transactions: cash.len() as u64,
        counted_minor,
        difference_minor: saturating_i64(
            i128::from(counted_minor) - i128::from(till.expected_minor),
        ),
    };
    app.with_db(move |db| tills::add_blind_count(db, id, count)).await
}

async fn open(call: Call, body: OpenTill) -> Result<Till, Problem> {
    let (id, Call { app, by, .. }) = (call.reference_or(body.reference)?.to_string(), call);
    if by.login().is_empty() {
        return Err(Problem::conflict("a till needs a staff login: open it in the back office"));
    }
    let float_minor = amount(body.float_minor)?.minor();
    let new = Till {
        till: id.clone(),
        teller: by.login().to_owned(),
        currency: parse_currency(&body.currency).map_err(Problem::input)?.code(),
        opened: app.clock.now(),
        float_minor,
        in_minor: 0,
        out_minor: 0,
        expected_minor: saturating_i64(float_minor.into()),
        count: None,
    };
    let opened = app.with_db(move |db| match tills::find(db, &new.till)? {
        Some(before) => Ok(before),
        None => tills::open(db, new),
    });
    let opened = opened.await?;
    let other = || Problem::conflict("your till is already open: count and close it first");
    record(&app, (opened.till == id).then_some(opened).ok_or_else(other)?).await
}

/// Copies a till's opening or closing to the journal, so that it survives a database restore. Call
/// this after the database write, which picks the winner among concurrent requests.
async fn record(app: &Service, till: Till) -> Result<Till, Problem> {
    recovery_records::record_all(app, recovery_records::tills::till_facts(app, &till).await?)
        .await?;
    Ok(till)
}

/// Returns why closing a till needs a second person's approval, if it does: the caller ranks below
/// reviewer and the till is someone else's, or counted and expected cash differ by more than their
/// role's approval threshold.
async fn approval_policy(
    app: &Service,
    principal: &Principal,
    id: &str,
    body: &Value,
) -> Result<Option<ApprovalReason>, Problem> {
    let till = load_sheet(app, find_till(app, id).await?).await?.till;
    if till.teller != principal.login() && principal.role() < Reviewer {
        return Ok(Some(ApprovalReason::Role));
    }
    let difference =
        body["counted_minor"].as_i64().map_or(0, |counted| counted.abs_diff(till.expected_minor));
    let currency = parse_currency(&till.currency).map_err(Problem::conflict)?;
    Ok((difference > rbac::approval_threshold_minor(app, principal.role(), currency))
        .then_some(ApprovalReason::Sum))
}

async fn close(call: Call, body: CloseTill) -> Result<Till, Problem> {
    let (request, Call { app, by, at: id, .. }) = (call.reference_or(None)?.to_string(), call);
    let till = load_sheet(&app, find_till(&app, &id).await?).await?.till;
    if till.count.is_none() {
        check_no_pending_cash(&app, &till).await?;
        if body.expected_minor.is_some_and(|expected| expected != till.expected_minor) {
            return Err(Problem::conflict(
                "the till's expected balance has changed since the count: count it again",
            ));
        }
        let counted_minor = amount(body.counted_minor)?.minor();
        let difference_minor =
            saturating_i64(i128::from(counted_minor) - i128::from(till.expected_minor));
        let count = Count {
            at: app.clock.now(),
            by: by.login().to_owned(),
            deed: request.clone(),
            counted_minor,
            difference_minor,
            explained: Vec::new(),
        };
        let closed = Till { count: Some(count), ..till };
        app.with_db(move |db| tills::close(db, &closed)).await?;
    }
    let closed = record(&app, find_till(&app, &id).await?).await?;
    let is_own = closed.count.as_ref().is_some_and(|count| count.deed == request);
    is_own.then_some(closed).ok_or_else(|| Problem::conflict("this till is already closed"))
}

/// Fails if the teller has cash transactions awaiting approval: that cash may be in the till
/// without being posted.
async fn check_no_pending_cash(app: &Service, till: &Till) -> Result<(), Problem> {
    let (most, who) = (i64::MAX as u64, till.teller.clone());
    let state = State::Waits.name().to_owned();
    let wanted = ChangeRequestFilter {
        before: most,
        since: till.opened * 1_000_000,
        state,
        maker: who,
        limit: most,
        ..ChangeRequestFilter::default()
    };
    let waiting = app.with_db(move |db| change_requests::list(db, &wanted)).await?;
    let is_cash = |request: &change_requests::ChangeRequest| {
        let body: Value = serde_json::from_str(&request.body).unwrap_or_default();
        request.path.ends_with("/fund")
            || request.path.ends_with("/correct")
            || body["kind"] == "withdraw"
    };
    if waiting.iter().any(is_cash) {
        let detail = "a cash transaction of this till is awaiting approval: have it reviewed, or withdraw it, under Approvals";
        return Err(Problem::conflict(detail).with_code(ErrorCode::CashWaits));
    }
    Ok(())
}

/// Assigns a cash operation to the caller's open till before it is posted. Tellers must have an
/// open till; for other roles it is optional.
pub async fn assign_to_till(
    app: &Service,
    by: &Principal,
    cash: &Operation,
) -> Result<(), Problem> {
    let (login, currency, reference) = (by.login().to_owned(), cash.currency, cash.reference);
    if login.is_empty() {
        return Ok(());
    }
    let lookup = app.with_db(move |db| {
        Ok((tills::find_open(db, &login, &currency.code())?, staff::find(db, &login)?))
    });
    let till = match lookup.await? {
        (Some(till), _) => till,
        (None, Some(member)) if member.role == Teller => {
            let detail = format!(
                "{} has no open till for {currency}: open it first, under Tills",
                member.name
            );
            return Err(Problem::conflict(detail).with_code(ErrorCode::NoTill));
        }
        (None, _) => return Ok(()),
    };
    if matches!(cash.kind, OperationKind::Withdraw(_)) {
        check_sufficient_cash(app, till.clone(), cash.amount.minor()).await?;
    }
    recovery_records::record(
        app,
        Fact::TillCash { till: CustomerId(parse_till_id(&till)?), reference },
    )
    .await
}

/// Fails if the till has too little cash for the withdrawal.
pub(crate) async fn check_sufficient_cash(
    app: &Service,
    till: Till,
    minor: u64,
) -> Result<(), Problem> {
    let cash_minor = u64::try_from(load_sheet(app, till).await?.till.expected_minor).unwrap_or(0);
    if minor <= cash_minor {
        return Ok(());
    }
    // Do not reveal the till's balance: the teller must count the cash without knowing it.
    let detail = "the till holds too little cash: pay out less, or close it and reopen it with a larger float";
    Err(Problem::conflict(detail).with_code(ErrorCode::TillEmpty))
}
