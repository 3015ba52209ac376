//! Online backup: serves the journal and customer database as one file while the gateway runs.

use super::App;
use axum::Extension;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::stream::unfold;
use hundi_gateway_operations::system::backups;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_node::api::openapi::{DescribeResponse, File as FileResponse, Schemas};
use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use tokio::fs::File;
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
    let own = match backups::write(&app, &app.deployment.dir).await.map(Download) {
        Err(own) if own.is_server_error() => own,
        made => return made,
    };
    // Fall back to TMPDIR: the gateway's disk may be full, which is when a backup matters most.
    let elsewhere = tempfile::Builder::new().permissions(Permissions::from_mode(0o700)).tempdir();
    let Ok(elsewhere) = elsewhere else { return Err(own) };
    backups::write(&app, elsewhere.path()).await.map(Download).map_err(|_| {
        Problem::unavailable(
            "cannot write a backup to the gateway's directory or TMPDIR: see the gateway's log",
        )
    })
}
