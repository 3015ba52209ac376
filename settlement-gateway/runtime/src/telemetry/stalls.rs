//! Detects disks that block instead of failing, as a hard NFS mount does.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// How long a disk may take to answer.
pub const STALL_TIMEOUT: Duration = Duration::from_secs(15);

/// The start of each folder's unfinished probe. A stalled disk gets no further thread.
static PROBES: Mutex<BTreeMap<PathBuf, Instant>> = Mutex::new(BTreeMap::new());

/// Runs `work` on a thread of its own, and abandons it after [`STALL_TIMEOUT`].
pub fn within_timeout<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    let shared = Arc::new((Mutex::new(None), Condvar::new()));
    let worker = Arc::clone(&shared);
    let run = move || {
        let done = work();
        *worker.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(done);
        worker.1.notify_one();
    };
    std::thread::Builder::new().spawn(run).ok()?;
    let waited =
        shared.1.wait_timeout_while(shared.0.lock().ok()?, STALL_TIMEOUT, |it| it.is_none());
    waited.ok()?.0.take()
}

/// Writes and syncs a nameless file in `folder`. A stall is [`ErrorKind::TimedOut`].
pub fn probe(folder: &Path) -> io::Result<()> {
    let probes = || PROBES.lock().unwrap_or_else(PoisonError::into_inner);
    let folder = folder.to_owned();
    let since = *probes().entry(folder.clone()).or_insert_with(Instant::now);
    let write = move || {
        let file = tempfile::tempfile_in(&folder);
        let done = file.and_then(|mut it| it.write_all(b"probe").and_then(|()| it.sync_all()));
        probes().remove(&folder);
        // The library's message would name the temporary file.
        done.map_err(|error| error.kind().into())
    };
    let done = (since.elapsed() < STALL_TIMEOUT).then(|| within_timeout(write)).flatten();
    done.unwrap_or_else(|| Err(io::Error::new(ErrorKind::TimedOut, "its disk does not answer")))
}
