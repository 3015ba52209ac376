//! A payout's rows with their results: page by page, or as a file.

use super::store::{self, Batch, CHUNK_ROWS};
use crate::dto::payouts::{PayoutRow, PayoutRowStatus, PayoutRows};
use hundi_gateway_service::command::{Call, NoParams};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, bad_cursor, paged};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_journal::account::CustomerId;
use hundi_statement::table::{Cell, Table};
use serde::Deserialize;
use utoipa::IntoParams;

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(super) struct RowFilter {
    /// Only the rows with this status.
    status: Option<PayoutRowStatus>,
}

pub(super) async fn list(
    Call { app, at, .. }: Call,
    RowFilter { status }: RowFilter,
    page: Page,
) -> Result<Paged<PayoutRows>, Problem> {
    let (batch, page) = (super::find(&app, &at).await?, page.at_most(DB_PAGE_ROWS)?);
    let start = page.after.as_deref().map_or(Ok(0), str::parse).map_err(|_| bad_cursor())?;
    let size = page.size()?;
    let (rows, next) = app.with_db_view(move |db| read(db, &batch, status, start, size)).await?;
    Ok(paged(PayoutRows { rows }, next.map(|it| it.to_string())))
}

/// Reads up to `size` rows from the place `start` on, and returns the place of the next one.
fn read(
    db: &dyn Database,
    batch: &Batch,
    status: Option<PayoutRowStatus>,
    start: usize,
    size: usize,
) -> Result<(Vec<PayoutRow>, Option<usize>), StoreError> {
    let (mut rows, hash) = (Vec::new(), store::name_hash(&batch.name));
    let has_any = status.is_none_or(|it| batch.tallies.of(it).rows > 0);
    for chunk in (0..batch.chunks).skip(start / CHUNK_ROWS).take_while(|_| has_any) {
        for (at, line) in (chunk as usize * CHUNK_ROWS..).zip(batch.lines(db, chunk)?) {
            if at < start || status.is_some_and(|it| it != line.status) {
                continue;
            }
            if rows.len() == size {
                return Ok((rows, Some(at)));
            }
            let account = line.account.map(CustomerId);
            let is_paid =
                matches!(line.status, PayoutRowStatus::Paid | PayoutRowStatus::PaidBefore);
            let paid = line.account.filter(|_| is_paid);
            rows.push(PayoutRow {
                row: line.row,
                status: line.status,
                account: account.map(|it| AccountNumber::from_account(&it).to_string()),
                name: account.map(|it| db.account(&it)).transpose()?.flatten().map(|it| it.name),
                amount_minor: line.minor,
                payment_id: paid.map(|it| PaymentId(store::reference(&hash, &it)).to_string()),
                detail: line.detail,
            });
        }
    }
    Ok((rows, None))
}

pub(super) async fn export(Call { app, at, .. }: Call, _: NoParams) -> Result<Vec<u8>, Problem> {
    let batch = super::find(&app, &at).await?;
    let csv = app.with_db_view(move |db| {
        let cells = |it: PayoutRow| {
            vec![
                Cell::Code(it.row.to_string()),
                it.status.label().into(),
                Cell::Code(it.account.unwrap_or_default()),
                it.name.unwrap_or_default().into(),
                Cell::Sum(it.amount_minor.cast_signed(), batch.currency.clone()),
                Cell::Code(it.payment_id.unwrap_or_default()),
                it.detail.unwrap_or_default().into(),
            ]
        };
        let rows = read(db, &batch, None, 0, usize::MAX)?.0.into_iter().map(cells).collect();
        let columns = vec!["Row", "Result", "Account", "Name", "Amount", "Payment", "Reason"];
        Ok(Table { name: "Payout", columns, rows }.csv())
    });
    Ok(format!("\u{feff}{}", csv.await?.map_err(Problem::internal)?).into_bytes())
}
