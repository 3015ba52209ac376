//! Opens the gateway's stores at startup, and detects a restored journal.

use super::BuildError;
use hundi_gateway_operations::migrate;
use hundi_gateway_runtime::bank::archiver::Loaded;
use hundi_gateway_runtime::bank::high_water::{HighWater, load_checked};
use hundi_gateway_runtime::bank::mark::Mark;
use hundi_gateway_runtime::bank::publisher::{Cursor, Start};
use hundi_gateway_runtime::config::limits::{LimitSettings, LimitTable};
use hundi_gateway_runtime::recovery::operations_file::{OperationsFileState, WriteError};
use hundi_gateway_runtime::recovery::rebuild::{has_books, placeholder_rows};
use hundi_gateway_runtime::recovery::{named_grants, new_books};
use hundi_gateway_storage::db::limit_defaults;
use hundi_gateway_storage::db::{Database, if_migrated, recoveries, server_time};
use hundi_gateway_storage::journal::{self, JournalLocation, JournalStore, restore_detection};
use hundi_gateway_storage::mirror::MirrorError;
use hundi_gateway_storage::paths::{db_file, journal_dir};
use hundi_gateway_types::base::bounds::MESH_INDEX_CACHE_BYTES;
use hundi_gateway_types::base::clock::Clock;
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::network::Network;
use hundi_node::daemon::{self, Daemon, Listener, Platform, StoreFailed};
use hundi_node::engine::Control;
use hundi_node::home::Home;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::task::JoinHandle;

/// Open storage handles and the bank state loaded from them.
pub(super) struct OpenedStorage {
    pub(super) journal: Arc<dyn JournalStore>,
    pub(super) db: Arc<dyn Database>,

    pub(super) bank: Loaded,
    pub(super) restore: RestoreState,
    pub(super) operations: Option<OperationsFileState>,
    pub(super) high_water: Option<Arc<HighWater>>,
}

/// Result of checking whether the journal was restored from backup. If so, signing must halt, or
/// the bank could contradict records that it signed after the backup.
pub(super) struct RestoreState {
    /// Unix time at which the restored journal ends; `None` if there is no restore to record.
    pub(super) since: Option<u64>,
    /// Journal directory to mark once the restore is recorded, so that it is not detected again.
    pub(super) dir: Option<PathBuf>,
}

/// Paths of the recovery files on a second disk: the mirror of the stores and the log of
/// operations.
pub(super) struct Copies {
    pub(super) mirror: Option<PathBuf>,
    pub(super) operations_file: Option<PathBuf>,
}

/// A running peer-to-peer (mesh) node: its handle, its event listener and its task.
pub(super) type Node = (Daemon, Listener, JoinHandle<Result<(), StoreFailed>>);

/// Starts the peer-to-peer (mesh) node while the journal is being opened. If both fail, returns the
/// journal's error.
pub(super) async fn open_with_node(
    opening: impl Future<Output = Result<OpenedStorage, BuildError>>,
    config: daemon::Config,
    controls: Vec<Control>,
) -> Result<(OpenedStorage, Node), BuildError> {
    let mut platform = Platform::default();
    platform.store.cache_bytes = MESH_INDEX_CACHE_BYTES;
    // Larger than a device's, because each is an open file.
    platform.store.segment_bytes = 16 << 20;
    // Poll the journal's future first, because starting the node blocks this task.
    match tokio::join!(biased; opening, Daemon::start_with(config, platform, controls)) {
        (Ok(opened), node) => Ok((opened, node?)),
        (Err(error), node) => {
            if let Ok((daemon, ..)) = node {
                daemon.stop().await;
            }
            Err(error)
        }
    }
}

/// Determines the journal position from which to publish the bank's signed records to the mesh
/// node, using the node's stored `cursor`. After a restore, or without a cursor for this journal,
/// reads all signed records.
pub(super) async fn find_start(
    opened: OpenedStorage,
    cursor: Option<Vec<u8>>,
) -> Result<(OpenedStorage, Start), BuildError> {
    let found = tokio::task::spawn_blocking(move || {
        let OpenedStorage { journal, db, bank: (bank, _), restore, .. } = &opened;
        let cursor = cursor.filter(|_| restore.since.is_none() && bank.fault().is_none());
        let start = match Cursor::check(cursor.as_deref(), &**journal)? {
            Some(cursor) => Start::After(cursor),
            None => Start::Full {
                last: Mark::read(&**journal, bank.events())?,
                records: named_grants::purge(&**journal, &**db, bank, journal.records()?)?,
            },
        };
        Ok((opened, start))
    });
    found.await?
}

/// Opens the journal and customer database and replays the journal. Uses a blocking thread because
/// replay can be slow.
pub(super) async fn open_journal(
    place: JournalLocation,
    home: &Home,
    network: &Network,
    number: BankNumber,
    Copies { mirror, operations_file: operations }: Copies,
    clock: Clock,
) -> Result<OpenedStorage, BuildError> {
    let (dir, people, network) = (journal_dir(home), db_file(home), network.clone());
    let (own, is_new) = (home.dir().to_owned(), new_books::are_expected(home)?);
    let opened = tokio::task::spawn_blocking(move || {
        let opened = journal::open_mirrored(
            &place,
            (&dir, &people),
            mirror.as_deref(),
            (network.id(), number),
        );
        let (journal, register) = opened.map_err(MirrorError::widen::<BuildError>)?;
        let high_water = journal
            .is_shared()
            .then(|| HighWater::open(&own, Arc::clone(&register), clock.clone()));
        let high_water = high_water.transpose()?.map(Arc::new);
        let loaded = load_checked(&journal, (&network, number), high_water.as_deref())?;
        let bank = &loaded.0;
        clock.check_against(bank, server_time(&*journal, &*register)?);
        if place != JournalLocation::Directory && bank.events() == 0 && has_books(&dir, &network)? {
            return Err(BuildError::Beside(dir));
        }
        if bank.events() == 0 && !is_new {
            return Err(BuildError::NoBooks);
        }
        if migrate::is_blocked(bank, &*journal)? {
            return Err(BuildError::OutdatedGateways);
        }
        // The customer database may lack accounts that the journal has, if only the journal was
        // restored from backup. Give those accounts placeholder names.
        register.name(&placeholder_rows(bank, &*register, &[])?)?;

        if_migrated(recoveries::delete_unwritten(&*register, bank.events()))?;
        let dir = (place == JournalLocation::Directory).then_some(dir);
        let is_copy = match &dir {
            Some(dir) if bank.events() > 0 => restore_detection::is_copy(dir)?,
            _ => false,
        };
        let is_old = is_copy || bank.fault().is_some();
        let operations = operations.map(|path| {
            let opened = OperationsFileState::open(&path, (&*journal, &*register, bank), is_old);
            opened.map_err(|error: WriteError| {
                let error = error.to_string();
                BuildError::OperationsFile { path, error }
            })
        });
        let operations = operations.transpose()?;
        let is_behind = matches!(operations, Some(OperationsFileState::AheadOfJournal(..)))
            && bank.fault().is_none();
        let since = (is_copy || is_behind).then(|| {
            // An empty journal has no last event, so fall back to the network's start time.
            bank.decided_at().max(u64::from(network.definition().start))
        });
        if let Some(dir) = dir.as_deref().filter(|_| !is_copy) {
            // A journal with events but no marker file counts as a restored copy. Write the marker
            // before the first event, so that a crash in between causes no false alarm.
            restore_detection::mark(dir)?;
        }
        let copied = RestoreState { since, dir: dir.filter(|_| is_copy) };
        Ok(OpenedStorage {
            journal,
            db: register,
            bank: loaded,
            restore: copied,
            operations,
            high_water,
        })
    });
    opened.await?
}

/// Computes the limits in force, whose defaults the database may have recorded.
pub(super) async fn resolve_limits(
    settings: LimitSettings,
    db: Arc<dyn Database>,
) -> Result<LimitTable, BuildError> {
    let chosen = settings.is_local;
    let recorded = tokio::task::spawn_blocking(move || {
        let is_local = limit_defaults::are_local(&*db, chosen)?;
        limit_defaults::earlier_currencies(&*db).map(|earlier| (is_local, earlier))
    });
    let (is_local, earlier) = recorded.await??;
    settings.resolve(is_local, &earlier).map_err(BuildError::Limits)
}
