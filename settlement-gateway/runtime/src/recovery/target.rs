//! The stores that a recovery command writes, while no gateway is using them.

use super::rebuild::{RebuildError, Run};
use crate::bank::archiver::load;
use crate::config::settings::Settings;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::recoveries::{self, Recovery};
use hundi_gateway_storage::journal::{self, JournalLocation, JournalStore, StoreError, Unit};
use hundi_gateway_storage::mirror::MirrorError;
use hundi_gateway_storage::paths::{db_file, journal_dir};
use hundi_journal::bank::Bank;
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::network::Network;
use hundi_node_runtime::home::Home;
use hundi_node_runtime::store::{Store, StoreOptions};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A journal and its database, and the identity of their bank.
pub(super) struct Target {
    pub(super) network: Network,
    pub(super) number: BankNumber,
    pub(super) journal: Arc<dyn JournalStore>,
    pub(super) db: Arc<dyn Database>,
    /// Directory of the embedded journal; `None` for PostgreSQL.
    pub(super) dir: Option<PathBuf>,
}

impl Target {
    /// Opens the bank's journal and database. A dry run only reads them, and does not attach the
    /// mirror.
    pub(super) fn open(
        home: &Home,
        settings: &Settings,
        number: BankNumber,
        run: Run,
    ) -> Result<Self, RebuildError> {
        let mirror = settings.mirror().filter(|_| run == Run::Real);
        let paths = (&*journal_dir(home), &*db_file(home));
        Self::open_at(&settings.store(), paths, mirror, (home.network()?, number))
    }

    pub(super) fn open_at(
        place: &JournalLocation,
        paths: (&Path, &Path),
        mirror: Option<&Path>,
        (network, number): (Network, BankNumber),
    ) -> Result<Self, RebuildError> {
        let opened = journal::open_mirrored(place, paths, mirror, (network.id(), number));
        let (journal, db) = opened.map_err(MirrorError::widen::<RebuildError>)?;
        let dir = (*place == JournalLocation::Directory).then(|| paths.0.to_owned());
        Ok(Self { network, number, journal, db, dir })
    }

    pub(super) fn load(&self) -> Result<Bank, RebuildError> {
        Ok(load(&self.journal, &self.network, self.number)?.0)
    }

    /// Commits the transaction `unit` after event number `known`, and adds `recovery`, if given, to
    /// the history of restores. Fails if another gateway has appended meanwhile.
    pub(super) fn append(
        &self,
        known: u64,
        unit: &Unit,
        recovery: Option<&Recovery>,
    ) -> Result<(), RebuildError> {
        if !self.journal.begin(known)?.is_empty() {
            self.journal.append(&Unit::default())?;
            return Err(RebuildError::InUse);
        }
        // Save the restore-history row before committing the events. In the opposite order, a crash
        // in between would leave rebuilt events with nothing to show that they came from a restore.
        recovery.map_or(Ok(()), |recovery| recoveries::save(&*self.db, recovery))?;
        Ok(self.journal.append(unit)?)
    }
}

/// Reads the wanted values stored by the gateway's peer-to-peer node. They include copies of the bank's
/// signed records, which can outlive a lost journal.
pub(super) fn read_node_store(
    home: &Home,
    is_wanted: impl Fn(&Vec<u8>) -> bool,
) -> Result<Vec<Vec<u8>>, StoreError> {
    let mut items = Vec::new();
    if home.store().is_dir() {
        let (store, _) = Store::open(&home.store(), StoreOptions::default())?;
        for subject in store.subjects() {
            let values = store.values(&subject?)?.into_iter().map(|(_, value)| value);
            items.extend(values.filter(&is_wanted));
        }
    }
    Ok(items)
}

pub(super) fn random() -> Result<[u8; 32], RebuildError> {
    let mut bytes = [0; 32];
    let filled = getrandom::fill(&mut bytes);
    filled.map(|()| bytes).map_err(|error| RebuildError::Random(error.to_string()))
}
