//! Encrypted downloads from a running gateway: a backup of the journal and customer database, and
//! the accounts file.

use super::App;
use axum::Extension;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::stream::unfold;
use hundi_gateway_operations::system::backups;
use hundi_gateway_payments::accounts::balance_history::accounts_file;
use hundi_gateway_runtime::recovery::encrypted::Readers;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::staff::Role;
use hundi_node::api::openapi::{DescribeResponse, File as FileResponse, Schemas};
use hundi_node::home::Home;
use std::fs::Permissions;
use std::io::{self, BufWriter, Cursor, Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;
use tokio::fs::File;
use tokio::sync::mpsc;
use utoipa::openapi::{RefOr, Schema};

/// Size of each streamed chunk, in bytes.
const CHUNK_BYTES: usize = 1 << 18;

/// A response that encrypts and streams a file, which may be too large to fit in memory.
pub(super) struct Download(Readers, Box<dyn Read + Send>);

/// Hands chunks to the response, and fails once the client has gone.
struct Chunks(mpsc::Sender<io::Result<Bytes>>);

impl Write for Chunks {
    fn write(&mut self, chunk: &[u8]) -> io::Result<usize> {
        let sent = self.0.blocking_send(Ok(Bytes::copy_from_slice(chunk)));
        sent.map(|()| chunk.len()).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl IntoResponse for Download {
    fn into_response(self) -> Response {
        // One chunk is encrypted while the one before it is sent.
        let (Self(readers, plain), (sender, receiver)) = (self, mpsc::channel(1));
        tokio::task::spawn_blocking(move || {
            let chunks = BufWriter::with_capacity(CHUNK_BYTES, Chunks(sender.clone()));
            if let Err(error) = readers.encrypt(plain, chunks) {
                // This aborts the response, unless the client has gone.
                drop(sender.blocking_send(Err(error)));
            }
        });
        let parts = unfold(receiver, |mut it| async move { Some((it.recv().await?, it)) });
        let kind = FileResponse(Vec::new()).into_response().headers()[header::CONTENT_TYPE].clone();
        ([(header::CONTENT_TYPE, kind)], Body::from_stream(parts)).into_response()
    }
}

impl DescribeResponse for Download {
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        FileResponse::content(schemas)
    }
}

pub(super) async fn backup(
    State(app): App,
    Extension(principal): Extension<Principal>,
) -> Result<Download, Problem> {
    if principal.is_staff() {
        let detail =
            "a backup contains all customer names and credentials: create it on the gateway host";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::NotAllowed));
    }
    Ok(Download(readers(&app).await?, Box::new(write(&app).await?.into_std().await)))
}

pub(super) async fn accounts(
    State(app): App,
    Extension(principal): Extension<Principal>,
) -> Result<Download, Problem> {
    if principal.role() != Role::Admin {
        let detail = "the accounts file contains all customer names: ask an admin";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::NotAllowed));
    }
    let file = accounts_file(&app).await?;
    let json = blocking(move || serde_json::to_vec(&file)).await?.map_err(Problem::internal)?;
    Ok(Download(readers(&app).await?, Box::new(Cursor::new(json))))
}

async fn readers(app: &Service) -> Result<Readers, Problem> {
    let (bank, sealing) = (Arc::clone(&app.deployment), app.sealing);
    if bank.backups.recipients.is_empty() {
        tracing::warn!(
            "only the bank's keys open this download: keep a copy of them elsewhere, or set `backup_recipients`"
        );
    }
    let readers = blocking(move || {
        let home = Home::open(&bank.dir).map_err(io::Error::other)?;
        Readers::by_hand((&home, &bank.access), Some(sealing), &bank.backups.recipients)
    });
    readers.await?.map_err(Problem::conflict)
}

async fn write(app: &Service) -> Result<File, Problem> {
    let Ok(_turn) = app.backups.try_lock() else {
        let detail = "another backup is in progress: retry when it has finished";
        return Err(Problem::unavailable(detail));
    };
    let own = match backups::write(app, &app.deployment.dir).await {
        Err(own) if own.is_server_error() => own,
        made => return made,
    };
    // Fall back to TMPDIR: the gateway's disk may be full, which is when a backup matters most.
    let elsewhere = tempfile::Builder::new().permissions(Permissions::from_mode(0o700)).tempdir();
    let Ok(elsewhere) = elsewhere else { return Err(own) };
    backups::write(app, elsewhere.path()).await.map_err(|_| {
        Problem::unavailable(
            "cannot write a backup to the gateway's directory or TMPDIR: see the gateway's log",
        )
    })
}
