//! Background job that expires overdue orders and payment authorisations. Reading an order also
//! expires it, but its events must be sent even if nobody reads it.

use futures::future::join_all;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{Job, Next};
use hundi_gateway_service::posting::order_log;
use hundi_gateway_storage::db::orders::index::{self, Position};
use std::time::Duration;

const CHECK_EVERY: Duration = Duration::from_secs(1);
/// Number of orders expired concurrently, so that their writes share journal commits.
const BATCH_ORDERS_MAX: usize = 32;

pub fn job() -> Job {
    Job::new("order_expiry", CHECK_EVERY, |app| {
        Box::pin(async {
            Ok(if expire_batch(app).await? == BATCH_ORDERS_MAX { Next::Again } else { Next::Wait })
        })
    })
}

/// Expires the most overdue orders, and returns their number.
pub(super) async fn expire_batch(app: &Service) -> Result<usize, Problem> {
    let Some(now) = order_log::writable_time(app).await? else { return Ok(0) };
    let due = app.with_db(move |db| index::due(db, now, BATCH_ORDERS_MAX)).await?;
    let done = join_all(due.into_iter().map(|it| expire(app, it))).await;
    done.into_iter().map(|it| it.map(usize::from)).sum()
}

async fn expire(app: &Service, position @ (due, id): Position) -> Result<bool, Problem> {
    if order_log::load(app, id).await?.is_some_and(|it| it.state.due_at() == Some(due)) {
        return Ok(false);
    }
    // Remove the order from the expiry index. This is normally done already, unless a restore from
    // backup lost the order.
    app.with_db(move |db| index::remove_due(db, position)).await.map(|()| true)
}
