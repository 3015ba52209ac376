//! The bank's books and register as a file to keep, made while the gateway goes on.

use super::App;
use crate::backup::{Backup, Rest};
use crate::problem::Problem;
use crate::service::asker::Asker;
use axum::Extension;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::stream::unfold;
use hundi_node::api::described::{Answered, File as Whole, Schemas};
use std::io;
use std::path::PathBuf;
use tokio::fs::{File, remove_file};
use tokio::io::AsyncReadExt;
use utoipa::openapi::{RefOr, Schema};

/// Bytes that are read at once.
const PART_BYTES: usize = 1 << 18;

/// A file that is sent as it is read: it may be larger than the memory.
pub(super) struct Download(File);

impl IntoResponse for Download {
    fn into_response(self) -> Response {
        let parts = unfold(Some(self.0), |file| async move {
            let mut file = file?;
            let mut part = vec![0; PART_BYTES];
            match file.read(&mut part).await {
                Ok(0) => None,
                Ok(length) => {
                    part.truncate(length);
                    Some((Ok(Bytes::from(part)), Some(file)))
                }
                Err(error) => Some((Err::<_, io::Error>(error), None)),
            }
        });
        let kind = Whole(Vec::new()).into_response().headers()[header::CONTENT_TYPE].clone();
        ([(header::CONTENT_TYPE, kind)], Body::from_stream(parts)).into_response()
    }
}

impl Answered for Download {
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        Whole::content(schemas)
    }
}

/// Where it is made; whatever a gateway has left there that was killed goes.
fn place(dir: &std::path::Path) -> [PathBuf; 3] {
    ["", "-wal", "-shm"].map(|end| dir.join(format!("backup.part{end}")))
}

pub(super) async fn backup(
    State(app): App,
    Extension(asker): Extension<Asker>,
) -> Result<Download, Problem> {
    if asker.is_staff() {
        let detail =
            "a backup has everybody's names and logins in it: make it on the gateway's machine";
        return Err(Problem::forbidden(detail).because("not-allowed"));
    }
    let Ok(_turn) = app.backups.try_lock() else {
        let detail = "another backup is being made: ask again when it is there";
        return Err(Problem::unavailable(detail));
    };
    let files = place(&app.dir);
    let clear = || async {
        for file in &files {
            // Most of the time there is none.
            drop(remove_file(file).await);
        }
    };
    clear().await;
    let path = files[0].clone();
    let begun = app.stored(move |journal| Backup::begin(&path, journal)).await?;
    let (journal, last) = (std::sync::Arc::clone(&app.journal), begun.last());
    let rest = app.bank.ask(move |bank| Rest::read(last, &*journal, bank)).await??;
    let register = std::sync::Arc::clone(&app.register);
    app.stored(move |journal| begun.finish(rest, journal, &*register)).await?;
    let file = File::open(&files[0]).await.map_err(Problem::conflict)?;
    // Whoever has opened it reads it to the end.
    clear().await;
    Ok(Download(file))
}
