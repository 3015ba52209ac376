//! Submission of offline payments (entries) for settlement: `POST /v1/entries`. It needs no bearer
//! token, because each entry carries the signature of the payer's device.

use super::{App, permit_count};
use axum::body::Bytes;
use axum::extract::State;
use axum::extract::rejection::BytesRejection;
use axum::{Extension, Json};
use hundi_gateway_payments::offline::settlement_status::render_verdicts;
use hundi_gateway_runtime::bank::handle::SubmissionPermits;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::bounds::SUBMIT_ITEMS_MAX;
use hundi_gateway_types::dto::entries::SubmitResponse;
use hundi_journal::prepare::Submission;
use hundi_ledger::id::Hash;
use hundi_node::container::{self, Ending};
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;

pub(super) async fn submit(
    State(app): App,
    Extension(bytes): Extension<Arc<OwnedSemaphorePermit>>,
    body: Result<Bytes, BytesRejection>,
) -> Result<Json<SubmitResponse>, Problem> {
    let body = body?;
    let contents = container::decode(&body)
        .map_err(|error| Problem::input(format!("{error}: send a container of items")))?;
    if contents.ending != Ending::Complete {
        return Err(Problem::input("the container is truncated or corrupt: resend it in full"));
    }
    if contents.items.len() > SUBMIT_ITEMS_MAX {
        let detail = format!("more than {SUBMIT_ITEMS_MAX} items: send them in smaller batches");
        return Err(Problem::too_large(detail));
    }
    // Wait for one semaphore permit per uploaded record, to bound the memory used by decoded
    // records. This cannot deadlock: a request takes all these permits at once, and needs no
    // further permits to finish.
    let decodes = Arc::clone(&app.admission.decode_permits);
    let room = decodes.acquire_many_owned(permit_count(contents.items.len())).await;
    let items = room.map_err(|_| Problem::unavailable("the gateway is stopping"))?;
    let room = SubmissionPermits { _bytes: bytes, _items: items };
    let submission = Submission::decode(&app.network, &contents.items);
    let ids: Vec<Option<Hash>> = submission.ids().collect();
    let verdicts = app.bank.submit_with_permits(submission, Some(room)).await?.verdicts;
    let items = render_verdicts(&app, &contents.items, ids, verdicts).await?;
    Ok(Json(SubmitResponse { items }))
}
