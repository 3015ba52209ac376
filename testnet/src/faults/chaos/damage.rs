//! Store corruption tests: flips a bit in, zeroes, truncates or deletes a file in a copy of a
//! stopped process's store. The process must then either refuse to start and name the damaged
//! store, or start with all acknowledged data. It must never panic or silently lose data.

use super::cluster::{Cluster, DEVICES};
use super::report::Results;
use crate::town::process::{Process, Starting, check_interrupted};
use crate::town::progress::Progress;
use crate::town::responses::{Audit, History};
use crate::town::world::{copy_dir, run_args};
use anyhow::{Context, Result, ensure};
use hundi_node::store::{Store, StoreOptions};
use hundi_people::Made;
use hundi_seeded::SeededRng;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Number of bytes zeroed to simulate a bad sector.
const SECTOR_BYTES: u64 = 512;
/// Number of payments looked up individually after a corrupted bank starts. The audit counts all of
/// them.
const ENTRIES_CHECKED: usize = 64;

/// Error texts of a clean refusal to start: exit status 1 (failed check) or 3 (missing
/// prerequisite).
const REFUSAL_STATUSES: [&str; 2] = ["ended with exit status: 1:", "ended with exit status: 3:"];

/// A way of corrupting a file.
#[derive(Clone, Copy, Debug)]
enum Damage {
    Flip,
    Zero,
    Truncate,
    Empty,
    Remove,
}

const DAMAGES: [Damage; 5] =
    [Damage::Flip, Damage::Zero, Damage::Truncate, Damage::Empty, Damage::Remove];

/// Outcome of starting a process on a corrupted store.
#[derive(Clone, Debug)]
enum Verdict {
    /// The process refused to start, and named the damaged store.
    Refused { said: String, salvaged: bool },
    /// The process started with all acknowledged data.
    Recovered,
    /// The process started, but acknowledged data is missing.
    Lost(String),
    /// The process panicked, or exited without a clean refusal.
    EndedBadly(String),
}

impl Verdict {
    fn count(self, what: &str, facts: &mut Results) {
        match self {
            Self::Refused { salvaged, .. } => {
                facts.refused += 1;
                facts.salvaged += u64::from(salvaged);
            }
            Self::Recovered => facts.recovered += 1,
            Self::Lost(_) => facts.expect_kept(false, &format!("after {what}: {self}")),
            Self::EndedBadly(_) => {
                facts.ended_badly += 1;
                facts.fail(format!("after {what}: {self}"));
            }
        }
    }
}

impl std::fmt::Display for Verdict {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Refused { said, salvaged: true } => {
                write!(out, "refused, can be salvaged: {said}")
            }
            Self::Refused { said, salvaged: false } => {
                write!(out, "refused, nothing to salvage: {said}")
            }
            Self::Recovered => write!(out, "recovered"),
            Self::Lost(said) => write!(out, "LOST: {said}"),
            Self::EndedBadly(said) => write!(out, "ENDED BADLY: {said}"),
        }
    }
}

/// The data directories to copy and corrupt, with their expected contents.
#[derive(Debug)]
pub(super) struct DataDirectories {
    /// Each directory with the payment IDs that its history must contain. The gateway's set is
    /// empty.
    homes: Vec<(PathBuf, BTreeSet<String>)>,
    programs: (PathBuf, PathBuf),
    entries: Vec<Made>,
    settled: u64,
}

impl DataDirectories {
    /// Records the expected contents of a still running cluster. `entries` are the payments that
    /// the gateway acknowledged.
    pub(super) fn new(town: &Cluster, entries: &[Made]) -> Result<Self> {
        let mut homes = Vec::new();
        for device in &town.world.devices {
            let rows = device.history()?.payments.into_iter();
            homes.push((device.dir.clone(), rows.map(|row| row.id).collect()));
        }
        homes.push((town.world.gateway.dir.clone(), BTreeSet::new()));
        let settled = town.world.gateway.intake()?.settled;
        let entries = entries.iter().rev().take(ENTRIES_CHECKED).cloned().collect();
        Ok(Self { homes, programs: town.world.programs(), entries, settled })
    }

    /// Corrupts and tests `count` copies in `dir`, one at a time.
    pub(super) fn damage(
        &self,
        count: u64,
        dir: &Path,
        rng: &mut SeededRng,
        facts: &mut Results,
        progress: &Progress,
    ) -> Result<()> {
        for number in 0..count {
            check_interrupted()?;
            // Corrupt the gateway in half of the tests, because it has two stores.
            let at = if number % 2 == 0 { DEVICES } else { rng.index(DEVICES) };
            let copy = dir.join(format!("damaged-{number}"));
            copy_dir(&self.homes[at].0, &copy)?;
            let (store, what) = damage_one(&copy, rng)?;
            facts.corruptions += 1;
            let verdict = self.start_and_classify(at, &copy, &store, facts)?;
            progress.say(&format!("{what}: {verdict}"));
            verdict.count(&what, facts);
            fs::remove_dir_all(&copy)
                .with_context(|| format!("cannot remove {}", copy.display()))?;
        }
        Ok(())
    }

    /// Starts the process on a corrupted copy, and classifies the outcome.
    fn start_and_classify(
        &self,
        at: usize,
        copy: &Path,
        store: &Path,
        facts: &mut Results,
    ) -> Result<Verdict> {
        let is_gateway = at == DEVICES;
        let program = if is_gateway { &self.programs.1 } else { &self.programs.0 };
        let log = copy.join("log");
        let started = Starting::begin(program, copy, &log, &run_args(None))?.finish();
        let whole = match &started {
            Ok(process) if is_gateway => self.check_bank_intact(process),
            Ok(process) => check_device_intact(process, &self.homes[at].1),
            Err(_) => Ok(()),
        };
        let said = fs::read_to_string(&log).unwrap_or_default();
        let panicked = said.contains("panicked at");
        Ok(match (started, whole) {
            (Ok(_), Ok(())) => {
                facts.panics_caught += u64::from(panicked);
                Verdict::Recovered
            }
            (Ok(_), Err(error)) => Verdict::Lost(format!("{error:#}")),
            (Err(error), _) => {
                let error = format!("{error:#}");
                let last = said.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
                // A process that refuses to start cleanly exits with an expected status, and names
                // the damaged store in its last log line.
                let in_order = REFUSAL_STATUSES.iter().any(|status| error.contains(status));
                let named = last.contains(&store.display().to_string());
                facts.panics += u64::from(panicked);
                if in_order && named && !panicked {
                    Verdict::Refused { said: last.to_owned(), salvaged: is_salvaged(store) }
                } else {
                    Verdict::EndedBadly(error)
                }
            }
        })
    }

    /// Checks that the bank passes its audit and still has every settled payment.
    fn check_bank_intact(&self, process: &Process) -> Result<()> {
        let audit: Audit = process.client().get("/v1/audit")?;
        ensure!(audit.ok, "the audit finds {:?}", audit.findings);
        ensure!(audit.settled == self.settled, "{} settled of {}", audit.settled, self.settled);
        for entry in &self.entries {
            let path = format!("/v1/entries/{}", entry.id);
            let found: serde_json::Value = process.client().get(&path)?;
            ensure!(found["outcome"] == "settled", "{} is {found}", entry.id);
        }
        Ok(())
    }
}

/// Checks that the device's history still contains every expected payment.
fn check_device_intact(process: &Process, expected: &BTreeSet<String>) -> Result<()> {
    let history: History = process.client().get("/v1/history")?;
    let found: BTreeSet<String> = history.payments.into_iter().map(|row| row.id).collect();
    let missing = expected.difference(&found).count();
    ensure!(missing == 0, "{missing} of {} payments are missing", expected.len());
    Ok(())
}

/// Returns whether the corrupted store can still be opened with the `salvage` recovery option.
fn is_salvaged(store: &Path) -> bool {
    Store::open(store, StoreOptions { salvage: true, ..StoreOptions::default() }).is_ok()
}

/// Corrupts one random file in one of the stores under `home`. Returns the store's path and a
/// description of the damage.
fn damage_one(home: &Path, rng: &mut SeededRng) -> Result<(PathBuf, String)> {
    let stores: Vec<PathBuf> = ["store", "journal"]
        .map(|name| home.join(name))
        .into_iter()
        .filter(|it| it.is_dir())
        .collect();
    let store = &stores[rng.index(stores.len())];
    let part = if rng.below(2) == 0 { "segments" } else { "index" };
    let files = files(&store.join(part))?;
    let file = &files[rng.index(files.len())];
    let damage = DAMAGES[rng.index(DAMAGES.len())];
    let bytes = file.metadata().with_context(|| format!("{}", file.display()))?.len();
    let at = rng.below(bytes.max(1));
    apply(damage, file, at, bytes).with_context(|| format!("cannot damage {}", file.display()))?;
    let name = file.strip_prefix(home).unwrap_or(file).display();
    Ok((store.clone(), format!("{damage:?} of {name} at {at} of {bytes}")))
}

fn apply(damage: Damage, path: &Path, at: u64, bytes: u64) -> std::io::Result<()> {
    let file = OpenOptions::new().read(true).write(true).open(path)?;
    match damage {
        Damage::Flip if bytes > 0 => {
            let mut byte = [0];
            file.read_exact_at(&mut byte, at)?;
            file.write_all_at(&[byte[0] ^ 1 << (at % 8)], at)
        }
        Damage::Zero => {
            let end = (at + SECTOR_BYTES).min(bytes);
            file.write_all_at(&vec![0; (end - at.min(end)) as usize], at)
        }
        Damage::Truncate => file.set_len(at),
        Damage::Flip | Damage::Empty => file.set_len(0),
        Damage::Remove => fs::remove_file(path),
    }
}

/// Lists the files under a directory recursively, in sorted order.
fn files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut found = BTreeMap::new();
    let mut dirs = vec![dir.to_owned()];
    while let Some(dir) = dirs.pop() {
        let entries =
            fs::read_dir(&dir).with_context(|| format!("cannot read {}", dir.display()))?;
        for entry in entries {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                dirs.push(entry.path());
            } else {
                found.insert(entry.path(), ());
            }
        }
    }
    Ok(found.into_keys().collect())
}
