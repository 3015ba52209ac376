//! Daily settlement reports for merchants: an account's statement for one day, totalled by till
//! (point of sale) and payment method.
//!
//! Amounts and balances come from the statement's own lines, so the two always agree. The database
//! only labels them.

pub mod lines;
mod sales;

use super::statements::classify;
use hundi_gateway_commerce::dto::settlements::{
    AccountQuery, MethodTakings, Settlement, SettlementStatus, Settlements, Takings, Till,
    TillStatus, TillTakings,
};
use hundi_gateway_commerce::orders::tills;
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::find;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::DateRange;
use hundi_gateway_service::{Service, account_ref};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::time_zone;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::CustomerId;
use hundi_journal::past::Topic;
use jiff::ToSpan;
use jiff::civil::Date;
use sales::Row;
use serde::Deserialize;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use utoipa::IntoParams;

const DAYS_DEFAULT: u16 = 7;
const DAYS_MAX: u16 = 31;

type Account = (CustomerId, AccountRow);

pub fn commands() -> Vec<Command> {
    vec![
        find("/v1/settlements", "List daily settlement reports", list)
            .scopes(&[Read])
            .rate(RateClass::Merchant),
        find("/v1/settlements/{day}", "Get the settlement report of a date, or of `today`", show)
            .scopes(&[Read])
            .rate(RateClass::Merchant),
        find("/v1/settlements/{day}/lines", "List a settlement report's lines", lines::list)
            .scopes(&[Read])
            .rate(RateClass::Merchant),
    ]
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct DaysQuery {
    /// Defaults to your first account.
    account: Option<String>,
    /// Cursor: `next` from the previous page, or any date. The page starts on the day before it.
    after: Option<String>,
    /// The number of days, at most 31. Defaults to 7.
    limit: Option<u16>,
}

async fn list(Call { app, by: me, .. }: Call, query: DaysQuery) -> Result<Settlements, Problem> {
    let account = find_account(&me, query.account.as_deref())?;
    let limit = page_size(query.limit.unwrap_or(DAYS_DEFAULT), DAYS_MAX)?;
    let to = match query.after {
        Some(after) => parse_day(&app, &after)?.saturating_sub(1.day()),
        None => today(&app),
    };
    let first = first_day(&app, account.0).await?;
    if to < first {
        return Ok(Settlements { settlements: Vec::new(), next: None });
    }
    let from = to.saturating_sub(i32::from(limit - 1).days()).max(first);
    let recovered = RecoveryHistory::load(&app).await?;
    let days = build(&app, account, DateRange { from, to }).await?.into_iter().rev();
    let intact = days.filter(|(day, _)| recovered.gap_end(last_second(&app, *day)).is_none());
    Ok(Settlements {
        settlements: intact.map(|(_, it)| it).collect(),
        next: (from > first).then(|| from.to_string()),
    })
}

async fn show(
    Call { app, by: me, at: day, .. }: Call,
    query: AccountQuery,
) -> Result<Settlement, Problem> {
    let account = find_account(&me, query.account.as_deref())?;
    let report = build(&app, account, one_day(&app, &day).await?).await?.pop();
    report.map(|(_, it)| it).ok_or_else(|| Problem::internal("a report has no day"))
}

/// Builds the report of each day, oldest first.
async fn build(
    app: &Service,
    account: &Account,
    days: DateRange,
) -> Result<Vec<(Date, Settlement)>, Problem> {
    let (period, classes) = classify::read(app, (account.0, &account.1), days).await?;
    let mut by_day: BTreeMap<Date, Vec<Row>> =
        time_zone::days(days.from, days.to).map(|it| (it, Vec::new())).collect();
    for row in sales::attribute(app, account.0, period.movements.into_iter().zip(classes).collect())
        .await?
    {
        by_day.entry(app.state.config.zone.day(row.movement.at)).or_default().push(row);
    }
    let (tills, mut balance) = (tills::load(app, account.0).await?, saturating_i64(period.opening));
    let reports = by_day.into_iter().map(|(day, rows)| {
        let report = summarise(app, account, &tills, (day, balance), &rows);
        balance = report.closing_minor;
        (day, report)
    });
    Ok(reports.collect())
}

fn summarise(
    app: &Service,
    account: &Account,
    tills: &[Till],
    (day, opening_minor): (Date, i64),
    rows: &[Row],
) -> Settlement {
    let is_today = day == today(app);
    let in_use = tills.iter().filter(|it| is_today && it.status == TillStatus::Active);
    let mut by_till: BTreeMap<_, _> =
        in_use.map(|it| (Some(it.id.clone()), Takings::default())).collect();
    let (mut takings, mut by_method, mut other_minor) =
        (Takings::default(), BTreeMap::new(), 0_i64);
    for Row { movement, sale } in rows {
        let minor = saturating_i64(movement.change);
        if let Some(sale) = sale {
            count(&mut takings, minor);
            count(by_till.entry(sale.till.map(|it| PaymentId(it).to_string())).or_default(), minor);
            count(by_method.entry(sale.method).or_default(), minor);
        } else {
            other_minor = other_minor.saturating_add(minor);
        }
    }
    let name =
        |id: &Option<String>| tills.iter().find(|it| Some(&it.id) == id.as_ref())?.name.clone();
    let mut tills: Vec<_> = by_till
        .into_iter()
        .map(|(till, takings)| TillTakings { name: name(&till), till, takings })
        .collect();
    tills.sort_by_key(|it| (it.till.is_none(), Reverse(it.takings.net_minor)));
    Settlement {
        date: day.to_string(),
        time_zone: app.state.config.zone.name().to_owned(),
        status: if is_today { SettlementStatus::Open } else { SettlementStatus::Closed },
        account: account.0.to_string(),
        currency: account.1.currency.code(),
        opening_minor,
        takings,
        other_minor,
        closing_minor: opening_minor.saturating_add(takings.net_minor).saturating_add(other_minor),
        tills,
        methods: by_method
            .into_iter()
            .map(|(payment_method, takings)| MethodTakings { payment_method, takings })
            .collect(),
    }
}

fn count(takings: &mut Takings, minor: i64) {
    let (lines, sum) = if minor > 0 {
        (&mut takings.sales_count, &mut takings.gross_minor)
    } else {
        (&mut takings.refunds_count, &mut takings.refunds_minor)
    };
    *lines += 1;
    *sum = sum.saturating_add(minor.saturating_abs());
    takings.net_minor = takings.net_minor.saturating_add(minor);
}

/// Resolves one of the customer's accounts, including closed ones, whose reports stay available.
fn find_account<'c>(me: &'c Customer, id: Option<&str>) -> Result<&'c Account, Problem> {
    me.closed
        .iter()
        .find(|it| id.is_some_and(|id| account_ref::names(id, it.0)))
        .map_or_else(|| me.account(id), Ok)
}

/// Returns the day of the account's first posting, or today if it has none.
async fn first_day(app: &Service, account: CustomerId) -> Result<Date, Problem> {
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    let at = app.with_journal(move |journal| {
        let first = past.since(&network, &Topic::Customer(account), 0, 1).pop();
        journal.sound().map(|()| first.map_or(u64::MAX, |it| it.at))
    });
    Ok(app.state.config.zone.day(at.await?.min(app.clock.now())))
}

/// Parses a day for which the bank can issue a statement.
async fn one_day(app: &Service, text: &str) -> Result<DateRange, Problem> {
    let (day, recovered) = (parse_day(app, text)?, RecoveryHistory::load(app).await?);
    recovered
        .check_no_gap(last_second(app, day), &app.state.config.zone)
        .map_err(|it| it.with_code(ErrorCode::DayLost))?;
    Ok(DateRange { from: day, to: day })
}

fn parse_day(app: &Service, text: &str) -> Result<Date, Problem> {
    let today = today(app);
    let day = if text == "today" { Some(today) } else { text.parse().ok() };
    day.filter(|it| it.year() > 1970 && *it <= today).ok_or_else(|| {
        Problem::input(format!(
            "there is no report for this day: choose {today} or an earlier date"
        ))
        .with_code(ErrorCode::BadDay)
    })
}

fn today(app: &Service) -> Date {
    app.state.config.zone.day(app.clock.now())
}

fn last_second(app: &Service, day: Date) -> u64 {
    app.state.config.zone.start_of_day(time_zone::day_after(day)).saturating_sub(1)
}

fn page_size(limit: u16, max: u16) -> Result<u16, Problem> {
    Some(limit).filter(|it| (1..=max).contains(it)).ok_or_else(|| bad_page(max))
}

fn bad_page(max: u16) -> Problem {
    Problem::input(format!(
        "use a `limit` of 1 to {max}, and the previous page's `next` as `after`"
    ))
    .with_code(ErrorCode::BadPage)
}
