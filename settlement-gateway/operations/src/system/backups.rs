//! Backups of a running bank, and the job that encrypts, test-restores and prunes them on a schedule.

use hundi_gateway_runtime::config::deployment::Deployment;
use hundi_gateway_runtime::keys;
use hundi_gateway_runtime::recovery::backup::{Backup, temp_paths};
use hundi_gateway_runtime::recovery::encrypted;
use hundi_gateway_runtime::recovery::restore::remove_folder;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, blocking, run_on_thread};
use hundi_gateway_types::base::bounds::FREE_BYTES_MIN;
use hundi_gateway_types::base::format::show_moment;
use hundi_node_runtime::disk;
use hundi_node_runtime::home::{Home, replace_private};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};
use tokio::fs::{File, remove_file};

/// The record of the latest attempt, in the data directory.
const RECORD: &str = "last-backup.json";
/// The folder of a test restore, in the data directory. It is not encrypted, so it never stays.
const SCRATCH: &str = "backup-test";
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_SECONDS: u64 = 3_600;
/// How many backups stay whatever their age, in case the clock is wrong.
const KEPT_MIN: usize = 3;

/// The latest backup that this gateway attempted.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct LastBackup {
    pub at: u64,
    /// The scheduled backup's file. A backup by hand has none, because it may be moved.
    pub file: Option<PathBuf>,
    pub error: Option<String>,
    /// The numbers of the certificates in use, and the public sealing key.
    #[serde(default)]
    keys: String,
}

impl LastBackup {
    pub(super) fn read(dir: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(dir.join(RECORD)).ok()?).ok()
    }

    /// Finds the bank's newest scheduled backup, for a restored directory that has no record.
    pub(super) fn find(bank: &Deployment) -> Option<Self> {
        let (folder, home) = (bank.backups.dir.as_deref()?, Home::open(&bank.dir).ok()?);
        let prefix = prefix_of(home.network().ok()?.id(), keys::number(&home).ok()?);
        let (at, file) = list(folder, &prefix).ok()?.pop()?;
        Some(Self { at, file: Some(file), ..Self::default() })
    }

    /// Records a backup by hand, unless that would hide a scheduled one.
    pub fn record_manual(dir: &Path, at: u64) {
        if Self::read(dir).is_none_or(|it| it.file.is_none() && it.error.is_none()) {
            Self { at, ..Self::default() }.save(dir);
        }
    }

    fn save(&self, dir: &Path) {
        if let Err(error) =
            replace_private(&dir.join(RECORD), &serde_json::to_vec(self).unwrap_or_default())
        {
            tracing::warn!(%error, "cannot record the backup");
        }
    }
}

/// Writes a backup in `dir`, opens it and unlinks it, so that only the file handle remains.
pub async fn write(app: &Service, dir: &Path) -> Result<File, Problem> {
    let files = temp_paths(dir);
    let clear = || async {
        for file in &files {
            // A failed removal is ignored, because the temporary file usually does not exist.
            drop(remove_file(file).await);
        }
    };
    let write = async {
        let path = files[0].clone();
        let begun = app.with_journal(move |journal| Backup::begin(&path, journal)).await?;
        let (journal, of) = (Arc::clone(&app.journal), (app.network, app.number));
        let begun = app.bank.ask(move |_| begun.catch_up(&*journal)).await??;
        let db = Arc::clone(&app.db);
        app.with_journal(move |journal| begun.finish(of, journal, &*db)).await?;
        File::open(&files[0]).await.map_err(Problem::conflict)
    };
    clear().await;
    let written = write.await;
    // The open handle stays readable after the file is unlinked.
    clear().await;
    written
}

/// Makes the scheduled backups until shutdown.
pub async fn run(app: Arc<Service>) {
    let (deployment, schedule) = (Arc::clone(&app.deployment), &app.deployment.backups);
    let (now, keys) = (app.clock.now(), keys_in_use(&app));
    let resumed = run_on_thread(move |_| resume(&deployment, now, &keys)).await;
    let (mut at, mut pause) = resumed.ok().flatten().unwrap_or_default();
    while let Some(folder) = &schedule.dir {
        // A stopped bank's books may be incomplete, and must not displace good backups.
        if app.clock.now().abs_diff(at) >= pause && !app.monitor.snapshot().stopped {
            at = app.clock.now();
            let file = folder.join(format!(
                "{}{}.age",
                prefix(&app),
                show_moment(at).replace(['-', ':'], "")
            ));
            let error = back_up(&app, file.clone(), at).await.err().map(|it| it.to_dto().detail);
            pause = if error.is_some() { RETRY_SECONDS } else { schedule.every_seconds };
            error.iter().for_each(|error| tracing::error!(error, "the scheduled backup failed"));
            let (last, dir) = (
                LastBackup { at, file: Some(file), error, keys: keys_in_use(&app) },
                app.deployment.dir.clone(),
            );
            drop(blocking(move || last.save(&dir)).await);
            super::doctor::refresh(&app);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the time of the last attempt and the pause after it, or `None` if a start must repeat a
/// backup that failed, is missing, or predates a key's rotation.
fn resume(deployment: &Deployment, now: u64, keys: &str) -> Option<(u64, u64)> {
    let (dir, schedule) = (&deployment.dir, &deployment.backups);
    // A test restore that exhausts the memory would otherwise end the gateway after every start.
    if fs::remove_dir_all(dir.join(SCRATCH)).is_ok() {
        let error = "the gateway ended during its test restore, which needs as much memory again";
        LastBackup { at: now, error: Some(error.to_owned()), ..LastBackup::default() }.save(dir);
        return Some((now, RETRY_SECONDS));
    }
    let is_there = |it: &PathBuf| it.parent() == schedule.dir.as_deref() && it.exists();
    let last = LastBackup::read(dir)?;
    (last.error.is_none() && last.keys == keys && last.file.as_ref().is_some_and(is_there))
        .then_some((last.at, schedule.every_seconds))
}

fn keys_in_use(app: &Service) -> String {
    format!("{} {} {}", app.keys.issue_certificate, app.keys.settle_certificate, app.sealing)
}

fn prefix(app: &Service) -> String {
    prefix_of(app.network, app.number)
}

fn prefix_of(network: impl Display, number: impl Display) -> String {
    format!("hundi-{:.8}-{number}-", network.to_string())
}

async fn back_up(app: &Service, file: PathBuf, now: u64) -> Result<(), Problem> {
    let (folder, prefix) = (file.with_file_name("."), prefix(app));
    let oldest = now.saturating_sub(app.deployment.backups.keep_seconds);
    let plain = {
        let _turn = app.backups.lock().await;
        write(app, &app.deployment.dir).await?.into_std().await
    };
    let (deployment, network, number) =
        (Arc::clone(&app.deployment), app.genesis.clone(), app.number);
    let done = run_on_thread(move |is_wanted| {
        // A backup that fails its test stays under this name until the next attempt.
        let untested = file.with_file_name(format!("{prefix}untested"));
        let (scratch, bytes) = (deployment.dir.join(SCRATCH), plain.metadata()?.len());
        // Expired backups go first, or a full disk would keep them for ever.
        prune(&folder, &prefix, oldest)?;
        check_room(&folder, bytes)?;
        check_room(&deployment.dir, bytes.saturating_mul(2))?;
        let key = encrypted::encrypt(plain, &deployment.backups.recipients, &untested);
        let key = key.inspect_err(|_| drop(fs::remove_file(&untested)))?;
        fs::create_dir(&scratch)?;
        let tested =
            encrypted::test_restore((&untested, key), &scratch, (&network, number), is_wanted);
        remove_folder(&scratch).and(tested)?;
        fs::rename(untested, file)?;
        fs::File::open(&folder)?.sync_all()?;
        prune(&folder, &prefix, oldest)
    });
    done.await?.map_err(Problem::conflict)
}

/// Fails unless `bytes` more leave room for payments, which stop when the books' or the mirror's
/// disk is full.
fn check_room(folder: &Path, bytes: u64) -> io::Result<()> {
    let needed = bytes.saturating_add(2 * FREE_BYTES_MIN);
    match disk::free_bytes(folder).filter(|free| *free < needed) {
        None => Ok(()),
        Some(free) => Err(io::Error::other(format!(
            "{} has {} MiB free, and needs {}: enlarge its disk, or lower `backup_keep_days`",
            folder.display(),
            free >> 20,
            needed >> 20
        ))),
    }
}

/// Lists this bank's backups with their times, oldest first.
fn list(folder: &Path, prefix: &str) -> io::Result<Vec<(u64, PathBuf)>> {
    let dated = |entry: fs::DirEntry| {
        let at: Timestamp =
            entry.file_name().to_str()?.strip_prefix(prefix)?.strip_suffix(".age")?.parse().ok()?;
        Some((at.as_second().cast_unsigned(), entry.path()))
    };
    let mut all = Vec::from_iter(fs::read_dir(folder)?.flatten().filter_map(dated));
    all.sort();
    Ok(all)
}

/// Deletes this bank's backups from before the time `oldest`.
fn prune(folder: &Path, prefix: &str, oldest: u64) -> io::Result<()> {
    let all = list(folder, prefix)?;
    let mut expired = all.iter().rev().skip(KEPT_MIN).filter(|(at, _)| *at < oldest);
    expired.try_for_each(|(_, file)| fs::remove_file(file))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backup_that_would_fill_the_disk_is_refused() {
        let folder = std::env::temp_dir();
        let free = disk::free_bytes(&folder).unwrap_or(0);
        assert!(check_room(&folder, 1).is_ok());
        let refused = check_room(&folder, free.saturating_mul(2));
        assert!(refused.is_err_and(|it| it.to_string().contains("backup_keep_days")));
    }
}
