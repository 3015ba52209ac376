//! Durability barrier for sled, used by the device store and the gateway's journal. On Linux,
//! sled's `flush()` does not protect against power loss (it calls `sync_file_range`, upstream issue
//! 1452). This module therefore fsyncs the `db` file after each flush, fsyncs directories once
//! after creation and disables background flushing. Never acknowledge a write before
//! [`DurableSled::wait`] has returned.

use std::fs::{self, File, Permissions};
use std::io;
use std::num::NonZeroU64;
use std::os::unix::fs::PermissionsExt;
use std::panic::{self, AssertUnwindSafe};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use rustix::thread::set_current_timer_slack;
use thiserror::Error;

/// Number of attempts to open a locked database, which take two seconds in total.
const LOCK_ATTEMPTS: u32 = 100;
const LOCK_PAUSE: Duration = Duration::from_millis(20);
/// Timer slack for sled's threads, in nanoseconds, which delays their idle polling: one hour, or
/// about the 32-bit maximum.
const SLACK_NS: u64 = if usize::BITS > 32 { 3_600_000_000_000 } else { 4_000_000_000 };

/// Whether writes are fsynced before they are acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Barrier {
    /// Acknowledge only what is durable. The only setting for real data.
    #[default]
    Full,
    /// Never syncs, and so **loses acknowledged data on power loss**. For tests, including the
    /// check that the power-loss harness detects such loss.
    Off,
}

/// Failure of the durability barrier. Treat earlier writes as not durable: stop writing and reopen
/// the database.
#[derive(Debug, Error)]
pub enum BarrierError {
    /// A file system operation failed.
    #[error("cannot {doing} {}", path.display())]
    Access {
        /// The failed operation, as a verb.
        doing: &'static str,
        /// The affected file or directory.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// sled failed, or found its files damaged.
    #[error("sled failed in {}", path.display())]
    Sled {
        /// sled's directory.
        path: PathBuf,
        /// The error from sled.
        source: sled::Error,
    },
}

/// A sled database, with the file handle needed to fsync it.
#[derive(Debug)]
pub struct DurableSled {
    db: sled::Db,
    file: File,
    dir: PathBuf,
    barrier: Barrier,
}

impl DurableSled {
    /// Opens or creates the database in `dir`, and makes its files durable and owner-only.
    /// Overrides the path and background flush settings of `config`. A sled panic on damaged files
    /// is returned as an error.
    pub fn open(
        config: sled::Config,
        dir: &Path,
        barrier: Barrier,
    ) -> Result<DurableSled, BarrierError> {
        let sled_failed = |source| BarrierError::Sled { path: dir.to_path_buf(), source };
        let access = |doing, path: &Path| {
            let path = path.to_path_buf();
            move |source| BarrierError::Access { doing, path, source }
        };
        let config = config.path(dir).flush_every_ms(None);
        let mut attempts = 0;
        let db = loop {
            // Each sled thread polls for work once a second, although new work wakes it anyway.
            // Threads inherit the timer slack, so a large value lets them sleep and saves battery.
            // A new database spawns its threads on the first write, hence the flush.
            let _slack_raised = set_current_timer_slack(NonZeroU64::new(SLACK_NS));
            let open = || config.open().and_then(|db| db.flush().map(|_| db));
            let opened = panic::catch_unwind(AssertUnwindSafe(open))
                .unwrap_or(Err(sled::Error::ReportableBug("sled panicked while opening".into())));
            let _slack_reset = set_current_timer_slack(None);
            match opened {
                Ok(db) => break db,
                // The file may still be locked by a previous handle's last thread, or briefly by a
                // child process that is being spawned.
                Err(error) if is_locked(&error) && attempts < LOCK_ATTEMPTS => {
                    attempts += 1;
                    thread::sleep(LOCK_PAUSE);
                }
                Err(error) if is_locked(&error) => {
                    return Err(access("lock", dir)(io::ErrorKind::WouldBlock.into()));
                }
                Err(error) => return Err(sled_failed(error)),
            }
        };
        let path = dir.join("db");
        let file = File::open(&path).map_err(access("open", &path))?;
        for (name, mode) in [("db", 0o600), ("conf", 0o600), ("blobs", 0o700), ("", 0o700)] {
            let path = dir.join(name);
            fs::set_permissions(&path, Permissions::from_mode(mode))
                .map_err(access("set permissions of", &path))?;
        }
        let opened = DurableSled { db, file, dir: dir.to_path_buf(), barrier };
        opened.wait()?;
        if barrier == Barrier::Full {
            sync_directory(dir)?;
            if let Some(parent) = dir.parent() {
                sync_directory(parent)?;
            }
        }
        Ok(opened)
    }

    /// Returns the database. Writes to it are durable only after [`DurableSled::wait`].
    pub fn db(&self) -> &sled::Db {
        &self.db
    }

    /// Returns sled's directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The durability barrier: returns once all earlier writes would survive power loss. After an
    /// error, the caller must reopen the database before writing again, because the kernel may
    /// discard the pages of a failed fsync and report success the next time.
    pub fn wait(&self) -> Result<(), BarrierError> {
        if self.barrier == Barrier::Off {
            return Ok(());
        }
        self.db.flush().map_err(|source| BarrierError::Sled { path: self.dir.clone(), source })?;
        self.file.sync_all().map_err(|source| BarrierError::Access {
            doing: "sync",
            path: self.dir.join("db"),
            source,
        })
    }
}

/// Returns whether another handle holds the database's lock, which sled reports only in the error
/// text.
fn is_locked(error: &sled::Error) -> bool {
    matches!(error, sled::Error::Io(error) if error.to_string().contains("could not acquire lock"))
}

/// Fsyncs a directory, so that file creations, renames and removals in it are durable.
pub fn sync_directory(dir: &Path) -> Result<(), BarrierError> {
    // An empty path is the parent of a relative name: the current directory.
    let dir = if dir.as_os_str().is_empty() { Path::new(".") } else { dir };
    File::open(dir).and_then(|file| file.sync_all()).map_err(|source| BarrierError::Access {
        doing: "sync",
        path: dir.to_path_buf(),
        source,
    })
}
