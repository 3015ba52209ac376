//! Creates orders from a payment link, for payers who have not logged in.
//!
//! The orders of a single-use link are numbered, and the next one is created only after the last
//! was cancelled or has expired, which is final. The journal accepts each number once, so at most
//! one order is ever paid, also across gateways and restores.

use crate::dto::payment_links::PaymentLinkStatus as Status;
use crate::orders::{create, reload};
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::{holds, order_log, versioned};
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::orders::{KEYS, Order, derive_id};
use hundi_gateway_storage::db::payment_links::{DEACTIVATED, Link};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::{OperationId, PaymentLinkId};
use hundi_gateway_types::dto::orders::{NewOrder, OrderStatus};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::Actor;
use hundi_ledger::money::Amount;
use hundi_service::money::parse_currency;

const ORDER_SECONDS: u64 = 30 * 60;

pub async fn status(app: &Service, link: &Link) -> Result<Status, Problem> {
    let (_, last) = last_order(app, link).await?;
    status_with(app, link, last.as_ref()).await
}

/// Returns an order for the payer. A reusable link has one order per idempotency `key`. Payers of a
/// single-use link share one order, which is replaced if somebody chooses another amount.
pub async fn start(
    app: &Service,
    link: &Link,
    key: &[u8],
    chosen: Option<u64>,
) -> Result<Order, Problem> {
    let amount = amount(link, chosen)?;
    let key = OperationId(derive_id(&[b"link order", &link.id.0, key]));
    versioned::update(|| async {
        if let Some(order) = create::find_by_key(app, key).await? {
            let is_same = order.state.amount_minor == amount;
            // Payers are anonymous and may choose the same key, so do not name the order.
            return is_same
                .then_some(Some(order))
                .ok_or_else(|| keyed::used("an order with a different `amount_minor`"));
        }
        let (count, last) = last_order(app, link).await?;
        require_active(status_with(app, link, last.as_ref()).await?)?;
        let open = last.filter(|it| it.state.status == OrderStatus::Open);
        // Check expiry by the system clock. After an outage the ledger's clock lags, so an overdue
        // order can still be open but cannot be paid.
        if let Some(order) = &open
            && order.state.amount_minor == amount
            && order.state.expires_at > app.clock.now()
        {
            return Ok(Some(order.clone()));
        }
        app.cache.check_link_order_rate(&link.id.to_string())?;
        if let Some(order) = open {
            return cancel_if_open(app, order).await.map(|_| None);
        }
        let key = if link.single_use { numbered_key(&link.id, count) } else { key };
        match create_order(app, link, key, amount).await {
            // Check again whether the link is active: a concurrent deactivation may have missed
            // this new order.
            Ok(order) if is_inactive(app, link).await? => {
                cancel_if_open(app, order).await.map(Some)
            }
            Ok(order) if order.state.amount_minor == amount => Ok(Some(order)),
            Err(problem) if !problem.has_code(ErrorCode::KeyUsed) => Err(problem),
            _ => Ok(None),
        }
    })
    .await
}

/// Cancels an order, unless a payment arrives first.
pub(super) async fn cancel_if_open(app: &Service, order: Order) -> Result<Order, Problem> {
    versioned::update(|| async {
        let order = reload(app, order.state.id).await?;
        if order.state.status != OrderStatus::Open {
            return Ok(Some(order));
        }
        order_log::void(app, &order.state, Actor::Account(CustomerId(order.state.account))).await?;
        Ok(None)
    })
    .await
}

fn amount(link: &Link, chosen: Option<u64>) -> Result<u64, Problem> {
    let min = link.amount_minor.or(link.amount_min_minor).unwrap_or(1);
    let max = link.amount_minor.or(link.amount_max_minor).unwrap_or(Amount::MAX.minor());
    chosen.or(link.amount_minor).filter(|it| (min..=max).contains(it)).ok_or_else(|| {
        let range = if min == max { min.to_string() } else { format!("from {min} to {max}") };
        Problem::input(format!("for this link, `amount_minor` must be {range}"))
            .with_code(ErrorCode::Amount)
    })
}

async fn create_order(
    app: &Service,
    link: &Link,
    key: OperationId,
    amount: u64,
) -> Result<Order, Problem> {
    let (details, deadline) =
        (link.details.clone(), holds::start_time(app).await?.saturating_add(ORDER_SECONDS));
    let body = NewOrder {
        amount_minor: Some(amount),
        reference: details.reference,
        description: details.description,
        items: details.items,
        discount: details.discount,
        questions: details.questions,
        metadata: details.metadata,
        expires_at: Some(link.expires_at.map_or(deadline, |it| it.min(deadline))),
        capture_method: Some(link.capture_method),
        payment_methods: Some(link.payment_methods.clone()),
        success_url: details.success_url,
        cancel_url: details.cancel_url,
        till: link.till.clone(),
        ..NewOrder::default()
    };
    let currency = parse_currency(&link.currency).map_err(Problem::internal)?;
    create::create(app, (CustomerId(link.account), currency), key, body, Some(link.id)).await
}

async fn status_with(app: &Service, link: &Link, last: Option<&Order>) -> Result<Status, Problem> {
    Ok(match last.map(|it| &it.state) {
        Some(state) if state.status == OrderStatus::Paid => Status::Completed,
        _ if is_inactive(app, link).await? => Status::Inactive,
        Some(state) if state.is_pending() => Status::Processing,
        _ if link.expires_at.unwrap_or(u64::MAX) <= holds::start_time(app).await? => {
            Status::Expired
        }
        _ => Status::Active,
    })
}

async fn is_inactive(app: &Service, link: &Link) -> Result<bool, Problem> {
    let id = link.id;
    Ok(projection::with_db(app, move |db| DEACTIVATED.get(db, &id.0)).await?.is_some()
        || find_open_account(app, CustomerId(link.account)).await?.is_none())
}

fn require_active(status: Status) -> Result<(), Problem> {
    let (code, detail) = match status {
        Status::Active => return Ok(()),
        Status::Processing => {
            (ErrorCode::LinkProcessing, "has a payment in progress: do not pay again")
        }
        Status::Completed => {
            (ErrorCode::LinkCompleted, "has had its one payment: ask the shop for a new link")
        }
        Status::Inactive => {
            (ErrorCode::LinkInactive, "was deactivated: ask the shop for a new one")
        }
        Status::Expired => (ErrorCode::LinkExpired, "has expired: ask the shop for a new one"),
    };
    Err(Problem::conflict(format!("this payment link {detail}")).with_code(code))
}

fn numbered_key(link: &PaymentLinkId, number: u64) -> OperationId {
    OperationId(derive_id(&[b"single-use link order", &link.0, &number.to_be_bytes()]))
}

/// Returns how many orders a single-use payment link has created, and the latest one.
async fn last_order(app: &Service, link: &Link) -> Result<(u64, Option<Order>), Problem> {
    if link.single_use {
        let id = link.id;
        // Search backwards for an order that still exists: if only the journal was restored from
        // backup, the database lists orders that were lost.
        for number in (0..projection::with_db(app, move |db| count_orders(db, &id)).await?).rev() {
            if let Some(order) = create::find_by_key(app, numbered_key(&id, number)).await? {
                return Ok((number + 1, Some(order)));
            }
        }
    }
    Ok((0, None))
}

/// Counts a payment link's consecutively numbered orders, by exponential search for the first
/// unused number.
fn count_orders(db: &dyn Database, link: &PaymentLinkId) -> Result<u64, StoreError> {
    let (mut count, mut step) = (0, 1);
    while step > 0 {
        let exists = KEYS.get(db, &numbered_key(link, count + step - 1).0)?.is_some();
        (count, step) = if exists { (count + step, step * 2) } else { (count, step / 2) };
    }
    Ok(count)
}
