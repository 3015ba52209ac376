//! Lists a merchant's orders from the narrowest index that the filters allow.

use super::{expiry, payers};
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::find;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::order_log;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, account_ref, parse};
use hundi_gateway_storage::db::orders::{self, Order, index};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::{OrderId, PaymentLinkId};
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::text::one_line;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::orders::{OrderFilter, Orders};
use hundi_journal::account::CustomerId;

pub(super) fn command() -> Command {
    find("/v1/orders", "List orders", list).scopes(&[Read]).rate(RateClass::Merchant)
}

const PAGE_ORDERS: usize = 20;
const PAGE_ORDERS_MAX: usize = 100;
/// The number of orders examined for one page, if no index covers all filters.
const SCANNED_MAX: usize = 500;

async fn list(Call { app, by: me, .. }: Call, filter: OrderFilter) -> Result<Orders, Problem> {
    let (orders, next) = page(&app, me.all_accounts(), filter).await?;
    Ok(Orders { orders: payers::render_all(&app, &orders).await?, next })
}

/// Returns a page of the orders of `accounts`, newest first, and the cursor of the next page.
pub(crate) async fn page(
    app: &Service,
    mut accounts: Vec<CustomerId>,
    filter: OrderFilter,
) -> Result<(Vec<Order>, Option<String>), Problem> {
    let limit = filter.limit.unwrap_or(PAGE_ORDERS);
    if !(1..=PAGE_ORDERS_MAX).contains(&limit) {
        let detail = format!(
            "`limit` must be from 1 to {PAGE_ORDERS_MAX}: use `after` to fetch further pages"
        );
        return Err(Problem::input(detail).with_code(ErrorCode::Limit));
    }
    if let Some(account) = &filter.account {
        let account = account_ref::resolve_among(accounts.clone(), account)?;
        accounts.retain(|it| *it == account);
        if accounts.is_empty() {
            return Err(
                Problem::not_found("you have no such account").with_code(ErrorCode::NoAccount)
            );
        }
    }
    let till = filter.till.as_deref().map(|it| parse::<PaymentId>(it, "till")).transpose()?;
    let link = filter.payment_link.as_deref().map(|it| parse(it, "payment link")).transpose()?;
    let (till, status) = (till.map(|it| it.0), filter.status);
    projection::catch_up(app).await?;
    expiry::expire_batch(app).await?;
    let micros = |seconds: u64| seconds.saturating_mul(1_000_000);
    let mut after =
        (!micros(filter.to.unwrap_or(u64::MAX)).saturating_add(999_999), OrderId([0; 16]));
    if let Some(cursor) = &filter.after {
        after = after.max(resolve_cursor(app, cursor).await?);
    }
    let bounds = (after, !micros(filter.from.unwrap_or(0)));
    let read = app.with_db(move |db| {
        let mut positions = Vec::new();
        for CustomerId(account) in &accounts {
            let list = match &filter.reference {
                Some(reference) => index::by_reference(account, one_line(reference).trim()),
                None => {
                    index::by_status(account, link.map(|PaymentLinkId(it)| it).or(till), status)
                }
            };
            positions.extend(index::range(db, list, bounds, SCANNED_MAX + 1)?);
        }
        positions.sort_unstable();
        let (mut found, mut last) = (Vec::new(), None);
        for (scanned, (_, id)) in positions.into_iter().enumerate() {
            if found.len() == limit || scanned == SCANNED_MAX {
                return Ok((found, last));
            }
            found.extend(orders::find(db, &id)?.filter(|it| {
                status.is_none_or(|status| it.status() == status)
                    && (till.is_none() || it.state.till == till)
                    && (link.is_none() || it.state.payment_link == link)
            }));
            last = Some(id);
        }
        Ok((found, None))
    });
    let (found, next) = read.await?;
    Ok((order_log::retain_journalled(app, found).await?, next.map(|it| it.to_string())))
}

async fn resolve_cursor(app: &Service, cursor: &str) -> Result<index::Position, Problem> {
    let unknown = || {
        Problem::input("unknown cursor: pass the previous page's `next` as `after`")
            .with_code(ErrorCode::Cursor)
    };
    let id = cursor.parse().map_err(|_| unknown())?;
    let order = app.with_db(move |db| orders::find(db, &id)).await?.ok_or_else(unknown)?;
    Ok(index::position(&order.state))
}
