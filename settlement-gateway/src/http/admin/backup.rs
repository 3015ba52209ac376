//! Online backup: serves the journal and customer database as one file while the gateway runs.

use super::App;
use axum::Extension;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::stream::unfold;
use hundi_gateway_runtime::recovery::backup::Backup;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_node::api::openapi::{DescribeResponse, File as FileResponse, Schemas};
use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::fs::{File, remove_file};
use tokio::io::AsyncReadExt;
use utoipa::openapi::{RefOr, Schema};

/// Size of each streamed chunk, in bytes.
const CHUNK_BYTES: usize = 1 << 18;

/// A response that streams a file, which may be too large to fit in memory.
pub(super) struct Download(File);

impl IntoResponse for Download {
    fn into_response(self) -> Response {
        let parts = unfold(Some(self.0), |file| async move {
            let mut file = file?;
            let mut part = vec![0; CHUNK_BYTES];
            match file.read(&mut part).await {
                Ok(0) => None,
                Ok(length) => {
                    part.truncate(length);
                    Some((Ok(Bytes::from(part)), Some(file)))
                }
                Err(error) => Some((Err::<_, io::Error>(error), None)),
            }
        });
        let kind = FileResponse(Vec::new()).into_response().headers()[header::CONTENT_TYPE].clone();
        ([(header::CONTENT_TYPE, kind)], Body::from_stream(parts)).into_response()
    }
}

impl DescribeResponse for Download {
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        FileResponse::content(schemas)
    }
}

/// Returns the paths of the temporary SQLite files. The names are fixed, so that the next backup
/// removes any files left by a crash.
fn temp_paths(dir: &Path) -> [PathBuf; 3] {
    ["", "-wal", "-shm"].map(|end| dir.join(format!("backup.part{end}")))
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
    let Ok(_turn) = app.backups.try_lock() else {
        let detail = "another backup is in progress: retry when it has finished";
        return Err(Problem::unavailable(detail));
    };
    let own = match write_backup(&app, &app.dir).await {
        Err(own) if own.is_server_error() => own,
        made => return made,
    };
    // Fall back to TMPDIR: the gateway's disk may be full, which is when a backup matters most.
    let elsewhere = tempfile::Builder::new().permissions(Permissions::from_mode(0o700)).tempdir();
    let Ok(elsewhere) = elsewhere else { return Err(own) };
    write_backup(&app, elsewhere.path()).await.map_err(|_| {
        Problem::unavailable(
            "cannot write a backup to the gateway's directory or TMPDIR: see the gateway's log",
        )
    })
}

/// Writes a backup in `dir`, opens it and unlinks it, so that only the file handle remains.
async fn write_backup(app: &Service, dir: &Path) -> Result<Download, Problem> {
    let files = temp_paths(dir);
    let clear = || async {
        for file in &files {
            // A failed removal is ignored, because the temporary file usually does not exist.
            drop(remove_file(file).await);
        }
    };
    let write = async {
        let path = files[0].clone();
        let begun = app.with_journal(move |journal| Backup::begin(&path, journal)).await?;
        let (journal, of) = (Arc::clone(&app.journal), (app.network, app.number));
        let begun = app.bank.ask(move |_| begun.catch_up(&*journal)).await??;
        let db = Arc::clone(&app.db);
        app.with_journal(move |journal| begun.finish(of, journal, &*db)).await?;
        File::open(&files[0]).await.map(Download).map_err(Problem::conflict)
    };
    clear().await;
    let written = write.await;
    // The open handle stays readable after the file is unlinked.
    clear().await;
    written
}
