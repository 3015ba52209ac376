//! Background job that copies new journal events to the recovery log (operations file) on a second
//! disk.

use hundi_gateway_runtime::bank::follower::Follower;
use hundi_gateway_runtime::config::deployment::folder_of;
use hundi_gateway_runtime::recovery::operations_file::{
    OperationsFileState, OperationsWriter, WriteError, records,
};
use hundi_gateway_runtime::recovery::{stale_journal, tasks};
use hundi_gateway_runtime::telemetry::stalls::{self, STALL_TIMEOUT};
use hundi_gateway_service::Service;
use hundi_gateway_storage::stale_marker::{self, StaleJournal};
use hundi_journal::bank::Bank;
use hundi_journal::input::Input;
use std::convert::Infallible;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::Notify;

const JOB: &str = "operations_file";
/// Interval between polls for new journal events.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Keeps the recovery log (operations file) up to date, with a final write at shutdown.
pub(crate) async fn run(app: Arc<Service>, mut state: OperationsFileState, stopped: Arc<Notify>) {
    loop {
        let next = match state {
            OperationsFileState::Active(written) => tail_journal(&app, written, &stopped).await,
            OperationsFileState::AheadOfJournal(path, stale) => {
                wait_for_operator(&app, &path, stale, &stopped)
                    .await
                    .map(OperationsFileState::Active)
            }
        };
        let Some(next) = next else { return };
        state = next;
    }
}

/// Sleeps for one poll interval. Returns `true` early if the gateway stops.
async fn pause(stopped: &Notify) -> bool {
    tokio::time::timeout(POLL_INTERVAL, stopped.notified()).await.is_ok()
}

/// Appends new journal events to the recovery log until shutdown (returns `None`), or until the log
/// turns out to hold changes that the journal lacks.
pub(crate) async fn tail_journal(
    app: &Service,
    written: OperationsWriter,
    stopped: &Notify,
) -> Option<OperationsFileState> {
    let (path, mut follower) = (written.path.clone(), Follower::at(written.cursor));
    let (mut open_writer, mut is_last, mut records) =
        (Some(written), false, records::SidecarWriter::default());
    loop {
        let position = follower.resume(&app.monitor);
        let reached = *position;
        if reached.is_none() {
            // Reopening the recovery log compares it with the journal.
            open_writer = None;
            app.flush.set_written(0);
        }
        let (place, number, written) = (path.clone(), app.number, open_writer.take());
        let (snapshot, journal) = (app.monitor.snapshot(), Arc::clone(&app.journal));
        let version = (snapshot.events, app.flush.record_deletions.load(Ordering::SeqCst));
        let mut sidecar = std::mem::take(&mut records);
        let (monitor, network) = (Arc::clone(&app.monitor), app.network);
        let work = move || {
            monitor.writes.measure_operations_disk(&place);
            // If the file was removed or its disk replaced, recreate it with the full history.
            let mut written = match written.filter(OperationsWriter::is_in_place) {
                Some(written) => written,
                None => OperationsWriter::reopen(&place, &*journal, number, reached)?,
            };
            let is_more = written.cursor.next <= snapshot.events
                && written.append_chunk(&*journal, number)?;
            // Do not copy the bank's signed records from the journal to the recovery disk while
            // processing is halted: a stale journal would overwrite newer copies that recovery
            // needs.
            if !snapshot.stopped && !is_more {
                sidecar.write_if_due(&place, (&network, &*journal), version, is_last)?;
            }
            Ok((written, sidecar, is_more))
        };
        let done = tokio::select! {
            done = blocking(work) => done,
            never = report_stalls(app, &path) => match never {},
        };
        match done {
            Ok((written, sidecar, is_more)) => {
                (*position, records) = (Some(written.cursor), sidecar);
                app.monitor.jobs.record(JOB, None);
                app.monitor.set_operations_file_error(None);
                app.flush.set_written(written.cursor.next - 1);
                open_writer = Some(written);
                if is_more {
                    continue;
                }
            }
            Err(WriteError::JournalMismatch) => {
                let place = path.clone();
                let deferred = app.with_db(tasks::deferred).await.unwrap_or_default();
                let find = move |bank: &Bank| stale_journal::find(&place, (bank, &deferred), false);
                if let Ok(Ok(Some(stale))) = app.bank.ask(find).await {
                    return Some(OperationsFileState::AheadOfJournal(path, stale));
                }
                let (place, journal) = (path.clone(), Arc::clone(&app.journal));
                let begin = move || OperationsWriter::open_or_rotate(&place, &*journal, number);
                open_writer = blocking(begin).await.ok();
            }
            Err(error) => {
                report_write_error(app, &path, &error);
                app.flush.set_written(reached.map_or(0, |it| it.next - 1));
            }
        }
        if is_last {
            return None;
        }
        is_last = tokio::select! {
            is_stopped = pause(stopped) => is_stopped,
            () = app.flush.requested.notified() => false,
        };
    }
}

/// Handles a journal that lacks changes found in the recovery log: keeps payments halted and the
/// log untouched until an operator accepts the loss, then reopens the log for writing.
async fn wait_for_operator(
    app: &Service,
    path: &Path,
    stale: StaleJournal,
    stopped: &Notify,
) -> Option<OperationsWriter> {
    loop {
        if !app.monitor.snapshot().stopped {
            let (place, found, number) = (path.to_path_buf(), stale.clone(), app.number);
            let (journal, db) = (Arc::clone(&app.journal), Arc::clone(&app.db));
            let begin = move || {
                if !found.is_loss_accepted(&*db)? {
                    stale_marker::save(&*db, Some(&found))?;
                    return Ok(None);
                }
                found.mark_files_lost()?;
                OperationsWriter::open_or_rotate(&place, &*journal, number).map(Some)
            };
            match blocking(begin).await {
                Ok(Some(written)) => return Some(written),
                Ok(None) => {
                    tracing::error!("{stale}: the bank is stopped");
                    // Halt payment processing. A failure during shutdown can be ignored, because
                    // the next start detects the stale journal again.
                    drop(
                        app.bank
                            .handle_with_retry(Input::Restored { since: app.clock.now() })
                            .await,
                    );
                }
                Err(error) => report_write_error(app, path, &error),
            }
        }
        if pause(stopped).await {
            return None;
        }
    }
}

/// Runs beside a write, and reports an error while its disk does not answer. The write's duration
/// alone would not tell, because a large bank's can take minutes.
async fn report_stalls(app: &Service, path: &Path) -> Infallible {
    loop {
        tokio::time::sleep(STALL_TIMEOUT).await;
        let folder = folder_of(path).to_owned();
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || stalls::probe(&folder)).await
            && error.kind() == io::ErrorKind::TimedOut
        {
            report_write_error(app, path, &error.into());
        }
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, WriteError> + Send + 'static,
) -> Result<T, WriteError> {
    let done = tokio::task::spawn_blocking(work).await;
    done.unwrap_or_else(|broken| Err(io::Error::other(broken).into()))
}

fn report_write_error(app: &Service, path: &Path, error: &WriteError) {
    app.monitor.jobs.record(JOB, Some(error.to_string()));
    if app.monitor.set_operations_file_error(Some(error.to_string())) {
        tracing::error!(%error, file = %path.display(), "cannot write the operations file");
    }
}
