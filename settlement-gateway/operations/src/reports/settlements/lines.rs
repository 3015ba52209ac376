//! A settlement report's lines, in pages and as CSV.

use super::sales::{self, Row};
use super::{Account, bad_page, classify, find_account, one_day, page_size};
use crate::reports::statements::StatementFile;
use hundi_gateway_commerce::dto::settlements::{
    AccountQuery, SettlementLine, SettlementLines, Till,
};
use hundi_gateway_commerce::orders::tills;
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_service::current_customer::{Call, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_journal::movements::Period;
use hundi_statement::Format;
use hundi_statement::table::{Cell, Table};
use serde::Deserialize;
use utoipa::IntoParams;

const PAGE_DEFAULT: u16 = 100;
const PAGE_MAX: u16 = 1_000;

#[rustfmt::skip]
const COLUMNS: [&str; 16] = [
    "Date", "Type", "Currency", "Balance", "Amount", "Time", "Till", "Method", "Reference", "Counterparty",
    "Memo", "Order ID", "Payment ID", "Till ID", "ID", "Recovered",
];

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(super) struct LinesQuery {
    /// Defaults to your first account.
    account: Option<String>,
    /// Only the sales and refunds of this till, or the `unassigned` ones.
    till: Option<String>,
    /// Cursor: `next` from the previous page.
    after: Option<String>,
    /// Page size, at most 1,000. Defaults to 100.
    limit: Option<u16>,
}

pub(super) async fn list(
    Call { app, by: me, at: day, .. }: Call,
    query: LinesQuery,
) -> Result<SettlementLines, Problem> {
    let account = find_account(&me, query.account.as_deref())?;
    let limit = usize::from(page_size(query.limit.unwrap_or(PAGE_DEFAULT), PAGE_MAX)?);
    // The cursor is an index into the day's lines. It is stable, because lines are only ever
    // appended.
    let start: usize =
        query.after.map_or(Ok(0), |it| it.parse()).map_err(|_| bad_page(PAGE_MAX))?;
    let till = match query.till.as_deref() {
        None => None,
        Some("unassigned") => Some(None),
        Some(id) => Some(Some(id.parse::<PaymentId>().map_err(|_| tills::no_till())?.0)),
    };
    let (period, classes) =
        classify::read(&app, (account.0, &account.1), one_day(&app, &day).await?).await?;
    let needed = if till.is_some() { usize::MAX } else { limit + 1 };
    let movements = period.movements.into_iter().zip(classes).skip(start).take(needed).collect();
    let rows = sales::attribute(&app, account.0, movements).await?.into_iter().enumerate();
    let mut rows =
        rows.filter(|(_, row)| till.is_none() || row.sale.as_ref().map(|it| it.till) == till);
    let page = rows.by_ref().take(limit).map(|(_, row)| row).collect();
    let next = rows.next().map(|(index, _)| (start + index).to_string());
    Ok(SettlementLines { lines: describe(&app, account, page).await?, next })
}

/// Writes all of a day's lines, between rows for the opening and closing balance.
pub async fn export(
    app: &Service,
    me: &Customer,
    day: &str,
    query: AccountQuery,
) -> Result<StatementFile, Problem> {
    let (account, days) = (find_account(me, query.account.as_deref())?, one_day(app, day).await?);
    let (Period { opening, closing, movements }, classes) =
        classify::read(app, (account.0, &account.1), days).await?;
    let rows =
        sales::attribute(app, account.0, movements.into_iter().zip(classes).collect()).await?;
    let (lines, tills) = (describe(app, account, rows).await?, tills::load(app, account.0).await?);
    let (zone, currency) = (app.state.config.zone.clone(), account.1.currency.code());
    let csv = blocking(move || {
        let sum = |minor| Cell::Sum(minor, currency.clone());
        let start = |kind: &str, balance| {
            vec![
                Cell::Day(days.from.to_string()),
                kind.into(),
                currency.as_str().into(),
                sum(balance),
            ]
        };
        let mut rows = vec![start("opening", saturating_i64(opening))];
        for line in lines {
            let mut row = start(line.line_type, line.balance_minor);
            row.extend([sum(line.amount_minor), Cell::Time(zone.time(line.at))]);
            row.extend(labels(line, &tills));
            rows.push(row);
        }
        rows.push(start("closing", saturating_i64(closing)));
        rows.iter_mut().for_each(|row| row.resize(COLUMNS.len(), "".into()));
        Table { name: "Settlement", columns: COLUMNS.to_vec(), rows }.csv()
    });
    let csv = csv.await?.map_err(|it| Problem::conflict(it).with_code(ErrorCode::ExportFailed))?;
    let name = format!("settlement-{}-{}.csv", &account.0.to_string()[..8], days.from);
    Ok(StatementFile { name, format: Format::Csv, bytes: format!("\u{feff}{csv}").into_bytes() })
}

/// Returns a line's CSV cells, from the "Till" column onwards.
fn labels(line: SettlementLine, tills: &[Till]) -> [Cell; 10] {
    let till = tills.iter().find(|it| Some(&it.id) == line.till.as_ref());
    let id = |id: Option<String>| Cell::Code(id.unwrap_or_default());
    [
        till.and_then(|it| it.name.as_deref()).or(line.till.as_deref()).unwrap_or_default().into(),
        line.payment_method.unwrap_or_default().into(),
        line.reference.unwrap_or_default().into(),
        line.counterparty.into(),
        line.memo.into(),
        id(line.order),
        id(line.payment),
        id(line.till),
        Cell::Code(line.id),
        Cell::from(if line.recovered { "yes" } else { "" }),
    ]
}

async fn describe(
    app: &Service,
    account: &Account,
    rows: Vec<Row>,
) -> Result<Vec<SettlementLine>, Problem> {
    let period = Period {
        movements: rows.iter().map(|it| it.movement.clone()).collect(),
        ..Period::default()
    };
    let statement = classify::describe(app, (account.0, &account.1), &period).await?;
    let hex = |id| PaymentId(id).to_string();
    let lines = rows.iter().zip(statement.lines).map(|(row, line)| {
        let sale = row.sale.as_ref();
        SettlementLine {
            id: line.id,
            at: row.movement.at,
            line_type: sale
                .map_or("other", |_| if line.change_minor > 0 { "sale" } else { "refund" }),
            kind: line.kind,
            amount_minor: line.change_minor,
            balance_minor: line.balance_minor,
            counterparty: line.other,
            memo: line.memo,
            payment: sale.map(|it| it.payment.clone()),
            payment_id: sale.map(|it| it.payment_id.clone()),
            order: sale.and_then(|it| it.order).map(|it| it.to_string()),
            reference: sale.and_then(|it| it.reference.clone()),
            till: sale.and_then(|it| it.till).map(hex),
            payment_method: sale.map(|it| it.method),
            recovered: line.recovered,
        }
    });
    Ok(lines.collect())
}
