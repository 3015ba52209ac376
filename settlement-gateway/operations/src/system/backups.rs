//! Backups of a running bank, and the job that encrypts, test-restores and prunes them on a schedule.

use hundi_gateway_runtime::config::deployment::Deployment;
use hundi_gateway_runtime::keys;
use hundi_gateway_runtime::recovery::backup::{Backup, temp_paths};
use hundi_gateway_runtime::recovery::encrypted;
use hundi_gateway_runtime::recovery::restore::remove_folder;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{CLOCK_POLL, Job, LastAttempt, Next};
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
use std::time::SystemTime;
use std::{fs, io};
use tokio::fs::{File, remove_file};

/// The record of the latest attempt, in the data directory.
const RECORD: &str = "last-backup.json";
/// The folder of a test restore, in the data directory. It is not encrypted, so it never stays.
const SCRATCH: &str = "backup-test";
const RETRY_SECONDS: u64 = 3_600;
/// How often the newest backup is compared with what was written.
const VERIFY_SECONDS: u64 = 60;
/// How many backups stay whatever their age, in case the clock is wrong.
const KEPT_MIN: usize = 3;

/// The latest backup that this gateway attempted.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct LastBackup {
    pub at: u64,
    /// The scheduled backup's file. A backup by hand has none, because it may be moved.
    pub file: Option<PathBuf>,
    pub error: Option<String>,
    /// The first finding of its audit.
    pub finding: Option<String>,
    /// The numbers of the certificates in use, the public sealing key, and the recipients.
    #[serde(default)]
    keys: String,
    written: Option<Written>,
}

/// A backup's file as it passed its test.
#[derive(Debug, Serialize, Deserialize)]
struct Written {
    bytes: u64,
    modified: SystemTime,
    hash: [u8; 32],
}

impl Written {
    fn of(file: &Path) -> io::Result<Self> {
        let (metadata, mut hasher) = (file.metadata()?, blake3::Hasher::new());
        let (mut content, mut buffer) = (fs::File::open(file)?, vec![0; 1 << 16]);
        while let read @ 1.. = io::Read::read(&mut content, &mut buffer)? {
            hasher.update(&buffer[..read]);
        }
        let hash = hasher.finalize().into();
        Ok(Self { bytes: metadata.len(), modified: metadata.modified()?, hash })
    }

    /// Reads the file only if it has been touched.
    fn matches(&self, file: &Path) -> io::Result<bool> {
        let now = file.metadata()?;
        Ok(now.len() == self.bytes
            && (now.modified()? == self.modified || Self::of(file)?.hash == self.hash))
    }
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

    /// Whether the scheduled backup is still the file that passed its test.
    pub(super) fn is_intact(&self) -> bool {
        self.file.as_deref().is_some_and(|file| match &self.written {
            Some(written) => written.matches(file).unwrap_or(false),
            None => encrypted::is_encrypted(file),
        })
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

/// Makes the scheduled backups, and replaces one that is lost.
pub fn job() -> Job {
    Job::with_state(
        "backups",
        CLOCK_POLL,
        |_| Schedule::default(),
        |app, it| Box::pin(it.poll(app)),
    )
    .long()
    .only_if(|app| app.deployment.backups.dir.is_some())
}

#[derive(Default)]
struct Schedule {
    /// The time of the last attempt, and the pause after it.
    last: (u64, u64),
    has_failed: bool,
    verified: LastAttempt,
}

impl Schedule {
    async fn poll(&mut self, app: &Service) -> Result<Next, Problem> {
        let (deployment, now) = (Arc::clone(&app.deployment), app.clock.now());
        let (schedule, mut next) = (&app.deployment.backups, Next::Idle);
        if !self.has_failed && self.verified.is_due(app, VERIFY_SECONDS) {
            let keys = keys_in_use(app);
            let good = run_on_thread(move |_| last_good(&deployment, now, &keys)).await?;
            let good =
                good.inspect_err(|_| (self.last, self.has_failed) = ((now, RETRY_SECONDS), true))?;
            self.last = good.map_or((0, 0), |at| (at, schedule.every_seconds));
            next = Next::Wait;
        }
        // A stopped bank's books may be incomplete, and must not displace good backups.
        let is_due = now.abs_diff(self.last.0) >= self.last.1 && !app.monitor.snapshot().stopped;
        let Some(folder) = schedule.dir.as_ref().filter(|_| is_due) else { return Ok(next) };
        let file =
            folder.join(format!("{}{}.age", prefix(app), show_moment(now).replace(['-', ':'], "")));
        let mut last = LastBackup {
            at: now,
            file: Some(file.clone()),
            keys: keys_in_use(app),
            ..LastBackup::default()
        };
        let done = back_up(app, file, now).await;
        let done =
            done.map(|(written, finding)| (last.written, last.finding) = (Some(written), finding));
        last.error = done.as_ref().err().map(|it| it.to_dto().detail);
        self.has_failed = done.is_err();
        self.last = (now, if self.has_failed { RETRY_SECONDS } else { schedule.every_seconds });
        let dir = app.deployment.dir.clone();
        blocking(move || last.save(&dir)).await?;
        super::doctor::refresh(app);
        done.map(Next::from)
    }
}

/// Returns the time of the last backup, or `None` if it failed, is lost, or predates a change of
/// keys. Fails if the gateway ended during a test restore.
fn last_good(deployment: &Deployment, now: u64, keys: &str) -> Result<Option<u64>, Problem> {
    let (dir, schedule) = (&deployment.dir, &deployment.backups);
    // A test restore that exhausts the memory would otherwise end the gateway after every start.
    if fs::remove_dir_all(dir.join(SCRATCH)).is_ok() {
        let error = "the gateway ended during its test restore, which needs as much memory again";
        LastBackup { at: now, error: Some(error.to_owned()), ..LastBackup::default() }.save(dir);
        return Err(Problem::conflict(error));
    }
    let is_good = |it: &LastBackup| {
        let folder = it.file.as_deref().and_then(Path::parent);
        it.error.is_none() && it.keys == keys && folder == schedule.dir.as_deref() && it.is_intact()
    };
    Ok(LastBackup::read(dir).filter(is_good).map(|it| it.at))
}

fn keys_in_use(app: &Service) -> String {
    let (keys, recipients) = (&app.keys, app.deployment.backups.recipients.join(","));
    format!("{} {} {} {recipients}", keys.issue_certificate, keys.settle_certificate, app.sealing)
}

fn prefix(app: &Service) -> String {
    prefix_of(app.network, app.number)
}

fn prefix_of(network: impl Display, number: impl Display) -> String {
    format!("hundi-{:.8}-{number}-", network.to_string())
}

/// Also returns the first finding of the backup's audit.
async fn back_up(
    app: &Service,
    file: PathBuf,
    now: u64,
) -> Result<(Written, Option<String>), Problem> {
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
        let finding = remove_folder(&scratch).and(tested)?;
        fs::rename(untested, &file)?;
        fs::File::open(&folder)?.sync_all()?;
        prune(&folder, &prefix, oldest)?;
        Written::of(&file).map(|written| (written, finding))
    });
    done.await?.map_err(Problem::conflict)
}

/// Fails unless `bytes` more leave room for payments, which stop when the books' or the mirror's
/// disk is full.
pub(super) fn check_room(folder: &Path, bytes: u64) -> io::Result<()> {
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
