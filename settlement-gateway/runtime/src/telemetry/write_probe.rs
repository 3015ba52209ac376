//! Write availability of each store, tracked even when idle so that operators learn of a full disk
//! before customers do.
//!
//! The embedded journal, the peer-to-peer node's store and the disaster recovery log (operations
//! file) are checked by free disk space, which takes about a microsecond. A test write would be
//! unsafe: a failed write leaves the disk state unknown and terminates the gateway. The customer
//! database and a PostgreSQL journal, whose disks may be remote, get a small periodic test write
//! instead.

use hundi_gateway_types::base::bounds::{FREE_BYTES_MIN, OPERATIONS_FREE_BYTES_MIN};
use hundi_node_runtime::disk;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

/// Store names, as reported in readiness checks and metric labels.
pub const JOURNAL: &str = "journal";
pub const CUSTOMER_DB: &str = "register";
pub(crate) const NODE: &str = "node";
pub(crate) const OPERATIONS_FILE: &str = "operations_file";
pub const MIRROR: &str = "mirror";
pub(crate) const STORES: [&str; 5] = [JOURNAL, CUSTOMER_DB, NODE, OPERATIONS_FILE, MIRROR];

/// How long a successful check of the journal's free space is cached.
const FREE_SPACE_CACHE_TIME: Duration = Duration::from_millis(10);

/// A store monitored by free disk space: the embedded journal, the peer-to-peer node's store or the
/// disaster recovery log.
#[derive(Debug)]
pub struct LocalStore {
    pub store: &'static str,
    pub path: PathBuf,
    /// Minimum free bytes for the store to accept writes.
    pub(crate) free_bytes_min: u64,
}

/// Lists the stores on local disks. `journal` is `None` for a PostgreSQL journal.
pub fn local_stores(
    journal: Option<PathBuf>,
    node: PathBuf,
    operations_file: Option<PathBuf>,
    mirror: Option<PathBuf>,
) -> Vec<LocalStore> {
    let all = [
        (JOURNAL, journal, FREE_BYTES_MIN),
        (NODE, Some(node), FREE_BYTES_MIN),
        (OPERATIONS_FILE, operations_file, OPERATIONS_FREE_BYTES_MIN),
        (MIRROR, mirror, FREE_BYTES_MIN),
    ];
    let local = |(store, path, needs): (_, Option<_>, _)| {
        Some(LocalStore { store, path: path?, free_bytes_min: needs })
    };
    all.into_iter().filter_map(local).collect()
}

/// Tracks which stores are writable.
#[derive(Debug, Default)]
pub struct WriteHealth {
    stores: OnceLock<Vec<LocalStore>>,
    had_space_at: Mutex<Option<Instant>>,
    /// The free and total bytes of the operations file's disk. It may be remote, and block a query.
    operations_disk: Mutex<Option<(u64, u64)>>,
    /// The error message of each store whose last test write failed.
    probe_errors: Mutex<BTreeMap<&'static str, String>>,
}

impl WriteHealth {
    /// Sets the local stores to monitor. Only the first call has an effect.
    pub fn watch(&self, stores: Vec<LocalStore>) {
        self.stores.get_or_init(|| stores);
    }

    /// Reads the space on the disk of the operations file at `path`. This may block.
    pub fn measure_operations_disk(&self, path: &Path) {
        let space = disk::free_bytes(path).zip(disk::size_bytes(path));
        *self.operations_disk.lock().unwrap_or_else(PoisonError::into_inner) = space;
    }

    fn space(&self, local: &LocalStore) -> Option<(u64, u64)> {
        match local.store {
            OPERATIONS_FILE => *self.operations_disk.lock().unwrap_or_else(PoisonError::into_inner),
            _ => disk::free_bytes(&local.path).zip(disk::size_bytes(&local.path)),
        }
    }

    /// Returns each local store with its disk's free bytes, skipping disks that cannot be queried.
    pub(crate) fn free_space(&self) -> impl Iterator<Item = (&LocalStore, u64)> {
        let stores = self.stores.get().into_iter().flatten();
        stores.filter_map(|local| Some((local, self.space(local)?.0)))
    }

    /// Returns each local store's total disk size in bytes, skipping disks that cannot be queried.
    pub(crate) fn sizes(&self) -> Vec<(&'static str, u64)> {
        let stores = self.stores.get().into_iter().flatten();
        stores.filter_map(|local| Some((local.store, self.space(local)?.1))).collect()
    }

    /// Returns the local stores with too little free disk space.
    fn full_stores(&self) -> impl Iterator<Item = (&LocalStore, u64)> {
        self.free_space().filter(|(local, free)| *free < local.free_bytes_min)
    }

    /// Returns whether the journal and its mirror have enough disk space and no failed test write.
    pub fn is_journal_writable(&self) -> bool {
        let is_needed = |store: &str| [JOURNAL, MIRROR].contains(&store);
        let mut had_space_at = self.had_space_at.lock().unwrap_or_else(PoisonError::into_inner);
        if had_space_at.is_none_or(|at| at.elapsed() >= FREE_SPACE_CACHE_TIME) {
            let mut stores =
                self.stores.get().into_iter().flatten().filter(|it| is_needed(it.store));
            let is_full = |it: &LocalStore| {
                disk::free_bytes(&it.path).is_some_and(|free| free < it.free_bytes_min)
            };
            *had_space_at = (!stores.any(is_full)).then(Instant::now);
        }
        had_space_at.is_some() && !self.probe_errors().keys().any(|store| is_needed(store))
    }

    /// Returns the unwritable stores, each with the reason.
    pub fn unwritable_stores(&self) -> BTreeMap<&'static str, String> {
        let why = |(local, free): (&LocalStore, u64)| {
            let (path, free, needs) =
                (local.path.display(), free >> 20, local.free_bytes_min >> 20);
            let why = format!("low disk space at {path}: {free} MiB free, {needs} MiB required");
            (local.store, why)
        };
        let mut unwritable = self.probe_errors().clone();
        unwritable.extend(self.full_stores().map(why));
        unwritable
    }

    pub fn probe_errors(&self) -> MutexGuard<'_, BTreeMap<&'static str, String>> {
        self.probe_errors.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bank::archiver::load;
    use crate::bank::handle::AskBankError;
    use crate::bank::task::start_monitored;
    use crate::telemetry::health::{Monitor, Phase};
    use hundi_gateway_storage::fixtures::{BANK, founding, keys, network};
    use hundi_gateway_storage::journal::JournalStore;
    use hundi_gateway_storage::journal::embedded::Embedded;
    use std::sync::Arc;

    #[tokio::test(flavor = "multi_thread")]
    async fn full_disk_rejects_writes_but_serves_queries() {
        let [dir, disk] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let journal = Embedded::open(dir.path(), network().id()).unwrap();
        let journal: Arc<dyn JournalStore> = Arc::new(journal);
        let monitor = Arc::new(Monitor::new(hundi_gateway_types::base::clock::Clock::system()));
        monitor.set_phase(Phase::Running);
        // Simulate a full disk by requiring more free space than any disk has. Deleting the
        // directory later makes its free space unknown, which allows writes again.
        let local =
            LocalStore { store: JOURNAL, path: disk.path().to_owned(), free_bytes_min: u64::MAX };
        monitor.writes.watch(vec![local]);
        monitor.set_operations_file_error(Some("no such disk".to_owned()));
        assert_eq!(monitor.snapshot().failing_checks, [JOURNAL, OPERATIONS_FILE]);
        let loaded = load(&journal, &network(), BANK).unwrap();
        let (bank, task) = start_monitored(
            loaded,
            Arc::new(keys()),
            journal,
            Arc::new(drop),
            Arc::clone(&monitor),
            None,
        );
        let unwritable = bank.handle(founding()).await;
        assert!(matches!(unwritable, Err(AskBankError::Away)), "{unwritable:?}");
        assert_eq!(bank.ask(|bank| bank.events()).await.unwrap(), 0);

        drop(disk);
        assert_eq!(monitor.snapshot().failing_checks, [OPERATIONS_FILE]);
        bank.handle(founding()).await.unwrap();
        bank.stop().await;
        task.await.unwrap().unwrap();
    }
}
