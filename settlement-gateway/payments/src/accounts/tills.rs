//! Teller tills. An open till tracks all cash that its teller handles, from the opening float to
//! the closing count.
//!
//! The books track customer balances, not banknotes. Tills and their cash differences are therefore
//! stored in the customer database, and merged into the journal report and the trial balance.
//!
//! Counts are blind: a teller learns a till's totals only once they have recorded what they counted.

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
use hundi_gateway_storage::db::tills::Till;
use hundi_gateway_storage::db::{staff, tills};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::cash::{
    BlindCount, Cash, CloseTill, Count, NewBlindCount, OpenTill, Till as TillResponse, TillSheet,
    Tills,
};
use hundi_gateway_types::dto::change_requests::{ApprovalReason, State};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::{self, Reviewer, Support, Teller};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::input::{Operation, OperationKind};
use hundi_service::money::parse_currency;
use serde::Deserialize;
use serde_json::Value;
use std::cmp::Reverse;
use utoipa::IntoParams;

const CLOSE_PATH: &str = "/v1/tills/{id}/close";

pub fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/tills", "List open and closed tills", list).scopes(&[Read]),
        change(Teller, "/v1/tills", "Open your till with a float", open).scopes(MANAGE_FUNDS),
        read("/v1/tills/{id}", "Get a till and its cash transactions", show_one).scopes(&[Read]),
        change(Teller, "/v1/tills/{id}/count", "Record a blind count of a till", count_blind)
            .scopes(MANAGE_FUNDS)
            .without_change_request(),
        change(Teller, CLOSE_PATH, "Close a till and record any difference", close)
            .scopes(MANAGE_FUNDS)
            .with_approval_policy(|app, principal, at, body| {
                approval_policy(app, principal, at, body).boxed()
            }),
    ]
}

fn parse_till_id(till: &Till) -> Result<[u8; 16], Problem> {
    Ok(parse::<CustomerId>(&till.till, "till")?.0)
}

/// A till with its cash transactions and blind counts.
struct Sheet {
    till: Till,
    cash: Vec<Cash>,
    blind_counts: Vec<BlindCount>,
}

impl Sheet {
    fn difference_minor(&self, counted_minor: u64) -> i64 {
        saturating_i64(i128::from(counted_minor) - i128::from(self.till.expected_minor))
    }

    /// Whether `viewer` must not know the expected cash, because the teller has not counted since the
    /// last transaction. Reviewers and auditors may know that of a colleague's till.
    fn is_blind_for(&self, viewer: &Principal) -> bool {
        let Till { teller, count, .. } = &self.till;
        let is_current =
            |it: &BlindCount| it.by == *teller && it.transactions == self.cash.len() as u64;
        (teller == viewer.login() || matches!(viewer.role(), Support | Teller))
            && count.is_none()
            && !self.blind_counts.iter().any(is_current)
    }

    /// Returns what `viewer` may see. A colleague's count would give away the expected cash too.
    fn shown_to(self, viewer: &Principal) -> TillSheet {
        let is_blind = self.is_blind_for(viewer);
        let (mut till, mut blind_counts) = (TillResponse::from(self.till), self.blind_counts);
        if is_blind {
            till = TillResponse { in_minor: None, out_minor: None, expected_minor: None, ..till };
            blind_counts.retain(|it| it.by == till.teller);
        }
        TillSheet { till, cash: self.cash, blind_counts }
    }

    /// Whether closing with this count needs approval if the maker has `role`.
    fn differs_too_much(
        &self,
        app: &Service,
        role: Role,
        counted_minor: u64,
    ) -> Result<bool, Problem> {
        let currency = parse_currency(&self.till.currency).map_err(Problem::conflict)?;
        let threshold = rbac::approval_threshold_minor(app, role, currency);
        Ok(self.difference_minor(counted_minor).unsigned_abs() > threshold)
    }

    async fn record_count(
        &self,
        app: &Service,
        by: &Principal,
        counted_minor: u64,
    ) -> Result<BlindCount, Problem> {
        let id = parse_till_id(&self.till)?;
        let count = BlindCount {
            at: app.clock.now(),
            by: by.login().to_owned(),
            transactions: self.cash.len() as u64,
            counted_minor,
            difference_minor: self.difference_minor(counted_minor),
        };
        app.with_db(move |db| tills::add_blind_count(db, id, count)).await
    }
}

/// Loads a till's cash transactions. An open till's totals are recomputed; a closed till keeps the
/// totals from its closing count.
async fn load_sheet(app: &Service, mut till: Till) -> Result<Sheet, Problem> {
    let of = parse_till_id(&till)?;
    let stored = app
        .with_db(move |db| Ok((tills::cash_references(db, &of)?, tills::blind_counts(db, &of)?)));
    let (references, blind_counts) = stored.await?;
    let mut cash = receipts::find_all(app, references).await?;
    cash.sort_by_key(|it| it.created_at);
    if till.count.is_none() {
        let [cash_in, cash_out]: [u64; 2] = [true, false].map(|is_in| {
            cash.iter().filter(|it| it.is_in == is_in).map(|it| it.amount_minor).sum()
        });
        let expected = i128::from(till.float_minor + cash_in) - i128::from(cash_out);
        (till.in_minor, till.out_minor) = (cash_in, cash_out);
        till.expected_minor = saturating_i64(expected);
    }
    Ok(Sheet { till, cash, blind_counts })
}

/// Removes the figures from a colleague's request to close a till that `viewer` has to count blind.
pub async fn conceal_in_request(
    app: &Service,
    viewer: &Principal,
    path: &str,
    body: &mut Value,
) -> Result<(), Problem> {
    let Some(id) = hundi_service::routes::named(CLOSE_PATH, path) else { return Ok(()) };
    let till = match find_till(app, id).await {
        Err(problem) if problem.is_server_error() => return Err(problem),
        Ok(till) if till.count.is_none() => till,
        _ => return Ok(()),
    };
    if load_sheet(app, till).await?.is_blind_for(viewer) {
        *body = Value::Object(serde_json::Map::new());
    }
    Ok(())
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
    Call { app, by: viewer, .. }: Call,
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
        tills.push(match till.count {
            Some(_) => till.into(),
            None => load_sheet(&app, till).await?.shown_to(&viewer).till,
        });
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

async fn show_one(Call { app, by, at: id, .. }: Call) -> Result<TillSheet, Problem> {
    Ok(load_sheet(&app, find_till(&app, &id).await?).await?.shown_to(&by))
}

/// Records a teller's blind cash count (made without seeing the expected total) and returns the
/// difference. A recount is ignored until the till has handled more cash.
async fn count_blind(
    Call { app, by, at: id, .. }: Call,
    body: NewBlindCount,
) -> Result<BlindCount, Problem> {
    let sheet = load_sheet(&app, find_till(&app, &id).await?).await?;
    let till = &sheet.till;
    if till.teller != by.login() && by.role() < Reviewer {
        return Err(Problem::forbidden("this is a colleague's till: ask a reviewer to count it")
            .with_code(ErrorCode::Role));
    }
    if till.count.is_some() {
        return Err(Problem::conflict("this till is already closed"));
    }
    check_no_pending_cash(&app, till).await?;
    sheet.record_count(&app, &by, amount(body.counted_minor)?.minor()).await
}

async fn open(call: Call, body: OpenTill) -> Result<TillResponse, Problem> {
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
    let till = record(&app, (opened.till == id).then_some(opened).ok_or_else(other)?).await?;
    Ok(load_sheet(&app, till).await?.shown_to(&by).till)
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
/// role's approval threshold. Before the blind count, the answer must not depend on the expected
/// cash: [`close`] then records the count, and refuses a large difference.
async fn approval_policy(
    app: &Service,
    principal: &Principal,
    id: &str,
    body: &Value,
) -> Result<Option<ApprovalReason>, Problem> {
    let sheet = load_sheet(app, find_till(app, id).await?).await?;
    if sheet.till.teller != principal.login() && principal.role() < Reviewer {
        return Ok(Some(ApprovalReason::Role));
    }
    let counted = body["counted_minor"].as_u64().filter(|_| !sheet.is_blind_for(principal));
    let Some(counted) = counted else { return Ok(None) };
    Ok(sheet.differs_too_much(app, principal.role(), counted)?.then_some(ApprovalReason::Sum))
}

/// Returns the role of a member of staff who acts without a checker.
async fn role_if_alone(app: &Service, by: &Principal) -> Result<Option<Role>, Problem> {
    if !by.acts_alone() {
        return Ok(None);
    }
    let maker = by.login().to_owned();
    Ok(app.with_db(move |db| staff::find(db, &maker)).await?.map(|it| it.role))
}

async fn close(call: Call, body: CloseTill) -> Result<TillResponse, Problem> {
    let (request, Call { app, by, at: id, .. }) = (call.reference_or(None)?.to_string(), call);
    let sheet = load_sheet(&app, find_till(&app, &id).await?).await?;
    if sheet.till.count.is_none() {
        check_no_pending_cash(&app, &sheet.till).await?;
        let counted_minor = amount(body.counted_minor)?.minor();
        // The checks below tell the teller something about the expected cash.
        if sheet.is_blind_for(&by) {
            sheet.record_count(&app, &by, counted_minor).await?;
        }
        if body.expected_minor.is_some_and(|expected| expected != sheet.till.expected_minor) {
            return Err(Problem::conflict(
                "the till's expected balance has changed since the count: count it again",
            ));
        }
        if let Some(role) = role_if_alone(&app, &by).await?
            && sheet.differs_too_much(&app, role, counted_minor)?
        {
            return Err(Problem::conflict("this difference needs approval: submit it again"));
        }
        let difference_minor = sheet.difference_minor(counted_minor);
        let count = Count {
            at: app.clock.now(),
            by: by.login().to_owned(),
            deed: request.clone(),
            counted_minor,
            difference_minor,
            explained: Vec::new(),
        };
        let closed = Till { count: Some(count), ..sheet.till };
        app.with_db(move |db| tills::close(db, &closed)).await?;
    }
    let closed = record(&app, find_till(&app, &id).await?).await?;
    let is_own = closed.count.as_ref().is_some_and(|count| count.deed == request);
    is_own.then(|| closed.into()).ok_or_else(|| Problem::conflict("this till is already closed"))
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
    if let OperationKind::Withdraw(account) = cash.kind {
        // A withdrawal that the account cannot cover fails anyway. Comparing it with the till would
        // let a teller try amounts until the answer changes.
        let account = Account::Customer(account);
        let balance = app.bank.ask(move |bank| bank.books().balance(account, currency)).await?;
        if balance >= i128::from(cash.amount.minor()) {
            check_sufficient_cash(app, till.clone(), cash.amount.minor()).await?;
        }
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
