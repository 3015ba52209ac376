//! Lets commands find the user's running networks. Each `up` holds a lock on a file in a temporary
//! directory, which the kernel releases when it dies.

use super::invalid;
use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};
use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use tempfile::TempDir;

const PREFIX: &str = "hundi-testnet-";
const FILE: &str = "control.json";

/// How to reach a running network.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) dir: PathBuf,
    pub(super) url: String,
    pub(super) token: String,
    /// The locked file from which the entry was read.
    #[serde(skip)]
    file: Option<File>,
}

impl Entry {
    pub(super) fn new(dir: PathBuf, url: String, token: String) -> Self {
        Self { dir, url, token, file: None }
    }

    /// Blocks until the network has stopped and released its files.
    pub(super) fn wait_for_exit(&self) -> std::io::Result<()> {
        self.file.as_ref().map_or(Ok(()), File::lock_shared)
    }
}

/// Creates the temporary directory of one run of `up`, and removes those of killed runs.
pub(super) fn create_dir() -> Result<TempDir> {
    for (dir, _) in registrations().filter(|(_, file)| file.try_lock_shared().is_ok()) {
        // Another `up` may be removing it too.
        drop(fs::remove_dir_all(dir));
    }
    let private = Permissions::from_mode(0o700);
    let dir = tempfile::Builder::new().prefix(PREFIX).permissions(private).tempdir();
    dir.context("cannot create a temporary directory: check TMPDIR")
}

/// Registers a network for as long as the returned file is open.
pub(super) fn register(dir: &TempDir, entry: &Entry) -> Result<File> {
    let file = tempfile::NamedTempFile::new_in(dir)?;
    file.as_file().lock()?;
    serde_json::to_writer(&file, entry)?;
    Ok(file.persist(dir.path().join(FILE))?)
}

/// Returns the directories and opened files of the user's registrations.
fn registrations() -> impl Iterator<Item = (PathBuf, File)> {
    let dirs = fs::read_dir(std::env::temp_dir()).into_iter().flatten().flatten();
    let dirs = dirs.filter(|it| it.file_name().as_encoded_bytes().starts_with(PREFIX.as_bytes()));
    dirs.filter_map(|dir| {
        let is_own = dir.metadata().ok()?.uid() == rustix::process::geteuid().as_raw();
        Some((dir.path(), is_own.then(|| File::open(dir.path().join(FILE)))?.ok()?))
    })
}

fn running() -> Vec<Entry> {
    let locked = registrations().filter(|(_, file)| file.try_lock_shared().is_err());
    let read = |(_, file)| {
        let entry = serde_json::from_reader(&file).ok()?;
        Some(Entry { file: Some(file), ..entry })
    };
    locked.filter_map(read).collect()
}

/// Returns the network that runs in `dir`, or without a directory, the only one that runs.
pub(super) fn find(dir: Option<&Path>) -> Result<Entry> {
    let mut found = running();
    if let Some(dir) = dir {
        let canonical = dir.canonicalize().unwrap_or_default();
        found.retain(|entry| entry.dir == canonical);
    }
    if found.len() > 1 {
        let dirs = String::from_iter(found.iter().map(|it| format!("\n  {}", it.dir.display())));
        return Err(invalid(format!("several networks are running: choose one with --dir{dirs}")));
    }
    let place = dir.map(|dir| format!(" in {}", dir.display())).unwrap_or_default();
    let Some(entry) = found.pop() else {
        bail!("no network is running{place}: start one with `hundi-testnet up`")
    };
    Ok(entry)
}
