//! Copies of the bank's non-secret files. Each start stores them in the customer database, so the
//! mirror and every backup carry them.

use super::rebuild::{RebuildError, Run};
use super::restore::failed_at;
use super::secrets;
use super::target::Target;
use crate::config::settings::Settings;
use crate::keys::certificates::{CERTIFICATES_FILE, load_installed};
use crate::keys::{self, HSM_FILE, SETTINGS_FILE};
use data_encoding::BASE64;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::{Database, if_migrated};
use hundi_gateway_storage::journal::{JournalLocation, StoreError, restore_detection};
use hundi_gateway_storage::mirror::{self, BankId};
use hundi_gateway_storage::paths::{db_file, journal_dir};
use hundi_journal::input::Keys;
use hundi_ledger::id::SealingKey;
use hundi_node_runtime::home::{Home, HomeError};
use hundi_service::pasted;
use rusqlite::{Connection, OpenFlags};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

const STORED: Collection<BankFiles> = Collection::of("bank files");
const KEY: &[u8] = b"last start";
const SELECT: &str = "SELECT body FROM drawer WHERE kind = 'bank files'";

const GENESIS: &str = "genesis";
/// The files of the data directory. The genesis comes last, because it marks a finished directory.
const OWN: [&str; 4] = [CERTIFICATES_FILE, HSM_FILE, SETTINGS_FILE, GENESIS];

/// What a gateway ran with at its last start.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BankFiles {
    /// Base64 contents, by name in the data directory or by absolute path.
    files: BTreeMap<String, String>,
    /// The public sealing keys, newest first.
    pub(crate) sealing: Vec<String>,
    /// The current mirror, and former ones that could not be marked as retired yet.
    mirrors: BTreeSet<PathBuf>,
    /// The encoded certificates in Base64, if they have changed since the start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pending: Vec<String>,
}

impl BankFiles {
    /// Reads the data directory's files, and the settings files `others`.
    pub fn collect(home: &Home, others: &[PathBuf], keys: &Keys, mirror: Option<&Path>) -> Self {
        let others =
            others.iter().filter_map(|it| Some(std::path::absolute(it).ok()?.to_str()?.to_owned()));
        let names = OWN.map(str::to_owned).into_iter().chain(others);
        Self {
            files: names.filter_map(|name| read(home, &name).map(|it| (name, it))).collect(),
            sealing: keys.sealing.iter().map(|it| it.public().to_string()).collect(),
            mirrors: mirror.map(Path::to_owned).into_iter().collect(),
            pending: Vec::new(),
        }
    }

    /// Stores the certificates and the HSM's newest sealing key in `dir`, so that a rotation or
    /// retirement survives the loss of that directory before the next start.
    pub fn save_pending(dir: &Path, db: &dyn Database) -> Result<(), RebuildError> {
        let Some(mut stored) = if_migrated(Self::load(db))? else { return Ok(()) };
        let (pending, sealing) = Self::read_keys(dir)?;
        let sealing = sealing.filter(|it| !stored.sealing.contains(it));
        if stored.pending != pending || sealing.is_some() {
            stored.pending = pending;
            stored.sealing.splice(0..0, sealing);
            db.change(&[STORED.forgetting(KEY), STORED.adding(KEY, None, &stored)?])?;
        }
        Ok(())
    }

    /// Reads the certificates in `dir` as Base64, and the HSM's newest sealing key if there is one.
    pub fn read_keys(dir: &Path) -> Result<(Vec<String>, Option<String>), RebuildError> {
        let home = Home::open(dir)?;
        let installed = load_installed(&home)?;
        let certificates = installed.iter().map(|it| BASE64.encode(&it.encode())).collect();
        Ok((certificates, keys::newest_sealing_in_hsm(&home)?))
    }

    /// Like [`BankFiles::save_pending`], while no gateway runs. Leaves missing or copied books alone.
    pub fn save_pending_stopped(home: &Home, settings: &Settings) -> Result<(), RebuildError> {
        let is_local = settings.store() == JournalLocation::Directory;
        if is_local && restore_detection::is_copy(&journal_dir(home))? {
            return Ok(());
        }
        let target = Target::open(home, settings, keys::number(home)?, Run::Real)?;
        Self::save_pending(home.dir(), &*target.db)
    }

    /// Returns whether the gateway that started last has this sealing key, or it was added since.
    pub fn has_sealing_key(db: &dyn Database, key: SealingKey) -> Result<bool, StoreError> {
        Ok(Self::load(db)?.is_some_and(|it| it.sealing.contains(&key.to_string())))
    }

    pub(crate) fn pending(&self) -> Vec<Vec<u8>> {
        self.pending.iter().filter_map(|it| BASE64.decode(it.as_bytes()).ok()).collect()
    }

    pub(crate) fn load(db: &dyn Database) -> Result<Option<Self>, StoreError> {
        STORED.get(db, KEY)
    }

    /// Stores the copies, and retires any mirror that the bank no longer uses.
    pub fn save(mut self, home: &Home, bank: BankId, db: &dyn Database) -> Result<(), StoreError> {
        let (before, current) = (Self::load(db)?.unwrap_or_default(), self.mirrors.clone());
        for former in before.mirrors.difference(&current) {
            let (path, own) = (former.clone(), db_file(home));
            let retire = move || own.exists() && mirror::retire(&path, bank, &own).unwrap_or(false);
            if crate::telemetry::stalls::within_timeout(retire) != Some(true) {
                self.mirrors.insert(former.clone());
            }
        }
        if self != before {
            db.change(&[STORED.forgetting(KEY), STORED.adding(KEY, None, &self)?])?;
        }
        Ok(())
    }

    /// Finds the settings files that are missing or differ here, and returns a warning for each.
    /// With `writes`, puts their copies into the data directory.
    pub(crate) fn compare(&self, home: &Home, writes: bool) -> Result<Vec<String>, HomeError> {
        let mut warnings = Vec::new();
        for (name, stored) in &self.files {
            if !is_settings(name) || read(home, name).as_ref() == Some(stored) {
                continue;
            }
            let mut warning =
                format!("{name} is missing, or differs from the one that the bank last ran with");
            if writes {
                let copy =
                    format!("restored{}", Path::new("/").join(name).display()).replace('/', "-");
                home.replace(&copy, &BASE64.decode(stored.as_bytes()).unwrap_or_default())?;
                warning += &format!(": see {}", home.dir().join(copy).display());
            }
            warnings.push(warning);
        }
        Ok(warnings)
    }
}

/// Sets up a data directory without a genesis from a mirror or backup. Keeps the files that are there,
/// and does nothing if `source` carries none.
pub fn unpack(source: &Path, dir: &Path) -> Result<(), RebuildError> {
    source.metadata().map_err(failed_at(source))?;
    let Some(stored) = read_stored(source) else { return Ok(()) };
    let home = Home::create(dir)?;
    for name in OWN.into_iter().filter(|it| !dir.join(it).exists()) {
        if let Some(Ok(bytes)) = stored.files.get(name).map(|it| BASE64.decode(it.as_bytes())) {
            home.replace(name, &bytes)?;
        }
    }
    Ok(())
}

fn read_stored(source: &Path) -> Option<BankFiles> {
    // Otherwise SQLite would create the missing log, or fail on a read-only disk.
    let is_immutable = !mirror::with_suffix(source, "-wal").exists();
    let path = String::from_iter(
        source.as_os_str().as_encoded_bytes().iter().map(|it| format!("%{it:02x}")),
    );
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI;
    let db =
        Connection::open_with_flags(format!("file:{path}?immutable={is_immutable}"), flags).ok()?;
    serde_json::from_str(&db.query_row(SELECT, (), |row| row.get::<_, String>(0)).ok()?).ok()
}

fn is_settings(name: &str) -> bool {
    name == SETTINGS_FILE || !OWN.contains(&name)
}

fn read(home: &Home, name: &str) -> Option<String> {
    let mut bytes = fs::read(home.dir().join(name)).ok()?;
    if is_settings(name) {
        bytes = secrets::remove(&pasted::text_of(&bytes)?)?.into_bytes();
    }
    Some(BASE64.encode(&bytes))
}
