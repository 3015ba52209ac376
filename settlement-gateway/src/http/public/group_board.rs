//! Synchronisation of expense-sharing groups: a wallet stores its encrypted group data (parcel) in
//! a mailbox at the bank (board), and downloads that of the other members.

use super::PublicState;
use super::account::authenticate_upload;
use axum::body::Bytes;
use axum::extract::{FromRequest, Request, State};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_storage::db::group_board::{self, AccountBoard, GROUPS_MAX};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_ledger::codec;
use hundi_node::engine::board::{Board, Question};
use std::time::Duration;

/// Interval between purges of the stored data of inactive expense-sharing groups.
const PURGE_INTERVAL: Duration = Duration::from_secs(6 * 3_600);

pub(super) async fn exchange_parcels(
    State(public): PublicState,
    request: Request,
) -> Result<Vec<u8>, Problem> {
    let account = authenticate_upload(&public, request.headers(), "groups").await?;
    let body = Bytes::from_request(request, &()).await?;
    let question = Question::decode(&body).map_err(Problem::input)?;
    let answer = public.app.with_db_at(move |db, now| {
        let mut board = AccountBoard { register: db, account };
        if question.parcel.is_some() && !board.has_room(&question.has)? {
            return Ok(None);
        }
        board.answer(&question, now).map(Some)
    });
    let full = || {
        let detail = format!(
            "you can store at most {GROUPS_MAX} groups at the bank: each expires after 90 days without activity"
        );
        Problem::conflict(detail).with_code(ErrorCode::Groups)
    };
    Ok(codec::encode(&answer.await?.ok_or_else(full)?))
}

/// Deletes the stored data of inactive expense-sharing groups.
pub(crate) fn purge_group_board() -> Job {
    Job::new("group_board", PURGE_INTERVAL, |app| {
        Box::pin(app.with_db_at(|db, now| group_board::delete_expired(db, now)))
    })
}
