//! The endpoint for member banks (docs/protocol/interbank.md).

use super::PublicState;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::header;
use axum::response::IntoResponse;
use hundi_gateway_external::external::members::incoming;
use hundi_gateway_external::interbank::Interbank;
use hundi_gateway_external::interbank::link::Request;
use hundi_gateway_external::interbank::{Peer, consolidation, exchange};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::durability;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::bank::HandleError;
use serde_json::{Value, json};
use std::sync::Arc;

pub(super) async fn receive(
    State(public): PublicState,
    body: Bytes,
) -> Result<impl IntoResponse, Problem> {
    let (app, link) = (&public.app, Arc::clone(&public.app.domain::<Interbank>().link));
    let (sender, request) = link
        .receive(&body)
        .map_err(|why| Problem::unauthorised(why).with_code(ErrorCode::BadSignature))?;
    let peer = app.domain::<Interbank>().peer(sender.bank)?;
    let is_binding = !matches!(request, Request::Payee(_) | Request::Books { .. });
    let reply = Box::pin(answer(app, peer, request)).await?;
    // A halted bank's journal may be stale, and the member acts on what it is told.
    let events = app.bank.ask(|bank| bank.fault().is_none().then(|| bank.events())).await?;
    let events = events.ok_or(HandleError::Stopped)?;
    if is_binding {
        durability::flush(app, events).await?;
    }
    let signed = blocking(move || link.reply(&sender, &reply)).await??;
    Ok(([(header::CONTENT_TYPE, "application/json")], signed))
}

async fn answer(app: &Service, peer: &Peer, request: Request) -> Result<Value, Problem> {
    Ok(match request {
        Request::Exchange { numbers, has_refusals } => {
            json!(exchange::answer(app, peer, numbers, has_refusals).await?)
        }
        Request::Books { at } => json!(consolidation::answer(app, peer, at).await?),
        Request::Payee(credit) => json!(incoming::look_up(app, peer, &credit).await?),
        Request::Pay { payment, credit, memo } => {
            json!(incoming::pay(app, peer, &payment, (&credit, memo)).await?)
        }
        Request::Status { payment } => json!(incoming::status(app, peer, &payment).await?),
        Request::Cancel { payment, credit } => {
            json!(incoming::cancel(app, peer, &payment, credit.as_ref()).await?)
        }
        Request::Payments { from, until, after } => {
            json!(incoming::list(app, peer, [from, until], after).await?)
        }
    })
}
