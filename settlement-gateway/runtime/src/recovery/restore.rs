//! Exact restore from the mirror (a synchronous copy on another disk), its off-site copy, or a
//! recovered PostgreSQL database. The restored stores are crash-consistent. They are audited, and
//! the bank resumes if an independent record shows no later changes. Missing data is not
//! reconstructed: that is left to [`super::rebuild`].

use super::files::BankFiles;
use super::operations_file::records;
use super::rebuild::{RebuildError, Run, UNPACKED};
use super::target::{Target, random, read_node_store};
use super::tasks::{self, Method};
use super::{stale_journal, verify};
use crate::bank::high_water::HighWater;
use crate::config::settings::Settings;
use crate::keys::{self, SETTINGS_FILE};
use hundi_gateway_storage::db::server_time;
use hundi_gateway_storage::journal::{JournalLocation, Unit, open_with_db, restore_detection};
use hundi_gateway_storage::mirror::{self, MirrorError, Positions};
use hundi_gateway_storage::paths::{DB_FILE_NAME, db_file, journal_dir};
use hundi_gateway_storage::stale_marker::{self, StaleJournal};
use hundi_gateway_types::base::clock::Clock;
use hundi_gateway_types::base::format::show_moment;
use hundi_journal::bank::Bank;
use hundi_journal::input::{Input, Keys};
use hundi_journal::limits::ITEMS_PER_SUBMISSION_MAX;
use hundi_ledger::id::{BankNumber, Hash, NetworkId};
use hundi_ledger::record::item::Item;
use hundi_node_runtime::home::{Home, HomeError};
use hundi_node_runtime::store::{Store, StoreOptions};
use rusqlite::{Connection, OpenFlags};
use rustix::fs::{Access, access};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

/// Folder in which the stores are copied, audited and resumed. No gateway starts while it exists.
pub const STAGING: &str = "restoring";
/// Staging folder of a dry run. The gateway deletes it at startup, because erasure of customer data
/// does not cover it.
pub const DRY_STAGING: &str = "restore-dry-run";
const JOURNAL: &str = "journal";

/// The outcome of a restore.
#[derive(Clone, Debug)]
pub struct RestoreReport {
    /// The mirror that was restored; `None` for PostgreSQL.
    pub mirror: Option<PathBuf>,
    /// Number of the last restored event.
    pub events: u64,
    /// The journal's hash after the last restored event.
    pub head: Hash,
    /// Time of the last restored event, in Unix seconds.
    pub last_event_at: u64,
    /// Violations found by the audit of the restored journal.
    pub findings: Vec<String>,
    /// Why the bank remains halted, and what the operator should do. `None` if the restore is
    /// complete.
    pub stopped: Option<String>,
    /// The folder to which the data directory's previous stores were moved, if any.
    pub set_aside: Option<PathBuf>,
    /// Whether the system clock is before the last event, or days after it.
    pub is_clock_doubted: bool,
    /// Settings files that differ from those that the bank last ran with, and lost key rotations.
    pub warnings: Vec<String>,
    /// Whether an independent record shows that the copy lacks nothing.
    pub is_confirmed: bool,
    /// The number with which `resume --lost` accepts what the copy may lack.
    pub loss_code: Option<u32>,
    /// What the restore could not verify.
    pub unchecked: Vec<String>,
}

/// Where a mirror file comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A disk. With `accepts_outdated`, even a mirror that is known to lack changes is restored,
    /// and the bank stays stopped.
    Disk { accepts_outdated: bool },
    /// The off-site copy, which has every change up to the Unix time `until`.
    Offsite { until: u64, is_cut_short: bool },
}

/// What is known about the changes after a copy's last event.
#[derive(Clone, Copy, Default)]
struct Evidence {
    /// Why the mirror is known to lack some.
    outdated: Option<&'static str>,
    /// Whether the copy is damaged at its end.
    is_cut_short: bool,
    /// Whether the data directory's own stores have none.
    is_current: bool,
}

/// Restores the bank from `file`, from its configured mirror, or in its recovered PostgreSQL
/// database. A dry run audits the same state, and changes nothing.
///
/// # Errors
/// See [`RebuildError`]. An interrupted restore can be repeated.
pub fn restore(
    home: &Home,
    settings: &Settings,
    file: Option<&Path>,
    (run, clock): (Run, &Clock),
) -> Result<RestoreReport, RebuildError> {
    restore_copy(home, settings, (file, Origin::Disk { accepts_outdated: false }), (run, clock))
}

/// Like [`restore`], for a file of any [`Origin`].
pub fn restore_copy(
    home: &Home,
    settings: &Settings,
    (file, origin): (Option<&Path>, Origin),
    (run, clock): (Run, &Clock),
) -> Result<RestoreReport, RebuildError> {
    let number = keys::number(home)?;
    let network = home.network()?.id();
    let is_signed_by_bank = |bytes: &Vec<u8>| {
        use Item::{Bulletin, Checkpoint, Freeze, Grant};
        let item = Item::decode(&network, bytes);
        matches!(item, Ok(Grant(_) | Checkpoint(_) | Freeze(_) | Bulletin(_)))
    };
    let node_store = read_node_store(home, is_signed_by_bank);
    let is_live = run == Run::Dry && node_store.is_err();
    // Opening the mesh node's store fails while a gateway holds its lock, which prevents a real
    // restore under a running gateway.
    let mut signed = if is_live { Vec::new() } else { node_store? };
    if let Some(path) = settings.operations_file() {
        let kept = records::read(path).map_err(failed_at(path))?;
        signed.extend(kept.into_iter().filter(is_signed_by_bank));
    }
    let restore = Restore { home, settings, run, clock: clock.guarded(), origin, signed, is_live };
    if settings.store() != JournalLocation::Directory {
        if let Some(file) = file {
            return Err(refusal(
                file,
                "`store` is PostgreSQL: recover it with pgBackRest, then run `restore` without a file",
            ));
        }
        let target = Target::open(home, settings, number, run)?;
        return restore.resume(&target, Evidence::default());
    }
    let no_mirror = "no `mirror` is set: name its file, as in `restore FILE`. Without a mirror, use \
                     `rebuild --from-backup FILE`";
    let source = file.or(settings.mirror());
    let source = source.ok_or_else(|| refusal(&home.dir().join(SETTINGS_FILE), no_mirror))?;
    let own = settings.mirror().filter(|own| own.exists() && run == Run::Real);
    let is_other =
        |own: &&Path| source.canonicalize().is_ok_and(|it| own.canonicalize().ok() != Some(it));
    if let Some(own) = own.filter(is_other) {
        return Err(refusal(
            own,
            "the settings name this other mirror: restore from it, or move it aside if it is older. `restore --dry-run` shows the last event of each",
        ));
    }
    let staging = home.dir().join(if run == Run::Dry { DRY_STAGING } else { STAGING });
    remove_folder(&staging).and_then(|()| fs::create_dir(&staging)).map_err(failed_at(&staging))?;
    let restored = restore.copy_and_resume((source, own), &staging, number);
    let set_aside = match (&restored, run) {
        (Ok(_), Run::Real) => install(home, &staging, network).map_err(failed_at(home.dir()))?,
        _ => None,
    };
    remove_folder(&staging).map_err(failed_at(&staging))?;
    Ok(RestoreReport { mirror: Some(source.to_owned()), set_aside, ..restored? })
}

struct Restore<'a> {
    home: &'a Home,
    settings: &'a Settings,
    run: Run,
    clock: Clock,
    origin: Origin,
    /// Copies of the bank's signed records from outside the journal.
    signed: Vec<Vec<u8>>,
    /// Whether this is a dry run while a gateway is running, whose files may be newer than any
    /// snapshot of them.
    is_live: bool,
}

impl Restore<'_> {
    /// Extracts the mirror `source` into `staging`, then audits the stores and resumes the bank.
    /// `own` is set to `source` if that file remains the bank's mirror.
    fn copy_and_resume(
        &self,
        (source, own): (&Path, Option<&Path>),
        staging: &Path,
        number: BankNumber,
    ) -> Result<RestoreReport, RebuildError> {
        let (home, network) = (self.home, self.home.network()?);
        let (journal, db) = (staging.join(JOURNAL), staging.join(DB_FILE_NAME));
        let readable = writable_copy(source, staging).map_err(failed_at(source))?;
        let extracted = mirror::extract(&readable, (network.id(), number), (&journal, &db));
        let extracted = extracted.map_err(MirrorError::widen::<RebuildError>)?;
        let is_in_use = self.is_live && Some(source) == self.settings.mirror();
        let outdated = extracted.outdated.filter(|_| !is_in_use);
        let accepts_outdated = self.origin == Origin::Disk { accepts_outdated: true };
        if let Some(cause) = outdated.filter(|_| !accepts_outdated) {
            let why = format!(
                "{cause}. Use a current and whole copy. If there is none, add --accept-outdated"
            );
            return Err(refusal(source, &why));
        }
        let current = (!self.is_live).then(|| current_positions(home)).flatten();
        if current.is_some_and(|it| it.is_ahead_of(&extracted.positions())) {
            let why = "the data directory is newer than this mirror. To go back to the mirror, move \
                       the `journal` folder aside";
            return Err(refusal(source, why));
        }
        if own.is_some() && (outdated.is_some() || readable != source) {
            let why = "an outdated or read-only file cannot stay the bank's mirror: move it aside with its `-wal` file, and name it, as in `restore FILE`";
            return Err(refusal(source, why));
        }
        let evidence = match self.origin {
            Origin::Offsite { is_cut_short, .. } => {
                Evidence { is_cut_short, ..Evidence::default() }
            }
            Origin::Disk { .. } => Evidence {
                outdated,
                is_cut_short: extracted.has_torn_log,
                is_current: is_in_use || current == Some(extracted.positions()),
            },
        };
        if self.run == Run::Real {
            match own {
                Some(_) => extracted.fence(&journal, &db)?,
                None => extracted.branch(&journal, &db).map(drop)?,
            }
        }
        let location = &JournalLocation::Directory;
        let report = self.resume(
            &Target::open_at(location, (&journal, &db), own, (network, number))?,
            evidence,
        )?;
        restore_detection::mark(&journal)?;
        Ok(report)
    }

    /// Audits the restored stores, skips ahead in the numbering of signed records, and resumes the
    /// bank if nothing is missing.
    fn resume(&self, target: &Target, evidence: Evidence) -> Result<RestoreReport, RebuildError> {
        let (journal, db) = (&*target.journal, &*target.db);
        let mut bank = target.load()?;
        let (events, head, last_event_at) = (bank.events(), bank.journal_head(), bank.decided_at());
        if events == 0 {
            let why = "the restored journal is empty: check the settings `store` and `mirror`";
            return Err(refusal(self.home.dir(), why));
        }
        let (stored, writes) = (BankFiles::load(db)?, self.run == Run::Real);
        let unchecked = stored.is_none().then(|| {
            "the sealing keys and the settings, because an earlier release wrote this copy"
                .to_owned()
        });
        let files = stored.unwrap_or_default();
        let keys = keys::restored::load(
            self.home,
            &self.settings.access,
            (&bank, &files.sealing, &files.pending()),
            writes,
        )?;
        self.clock.check_against(&bank, server_time(journal, db)?);
        let audit =
            verify::audit(journal, target.network.id(), target.number, Some((events, head)));
        let (findings, was_stopped) = (audit?.findings, bank.fault().is_some());
        let (mut stale, is_compared) = self.find_later_changes(target, &bank)?;
        bank.date_by(Some(self.clock.now().max(last_event_at)));
        // No copy can prove that it is the newest, so record a restore: the bank then avoids
        // sequence numbers that later signed records may have used.
        let stop = bank.stop_as_restored(self.clock.raw().now(), last_event_at);
        let mut unit = Unit { events: vec![stop], ..Unit::default() };
        let unknown = self.compare_records(&mut bank, &keys, &mut unit)?;
        let rebuild = "Run `hundi-gateway rebuild`";
        let outdated = evidence.outdated;
        let mut stopped = match &stale {
            _ if !findings.is_empty() => Some(
                "the audit failed. Restore an earlier copy, or `resume` if the findings are known"
                    .to_owned(),
            ),
            Some(stale) if stale.is_unconfirmed() => {
                Some(format!("{stale}. Start the gateway, and see `status`"))
            }
            Some(stale) => Some(format!("{stale}. {rebuild}")),
            None if outdated.is_some() => outdated.map(|cause| format!("{cause}. {rebuild}")),
            None if unknown > 0 => Some(format!(
                "the journal lacks records that this bank signed ({unknown}). {rebuild}"
            )),
            None => was_stopped
                .then(|| "the bank was stopped before. Start it, and see `status`".to_owned()),
        };
        let (until, method) = match self.origin {
            Origin::Offsite { until, .. } => (until.max(last_event_at), Method::Offsite),
            Origin::Disk { .. } if journal.is_shared() => (last_event_at, Method::Database),
            Origin::Disk { .. } => (last_event_at, Method::Mirror),
        };
        let is_offsite = method == Method::Offsite;
        let is_confirmed = !is_offsite && (is_compared || evidence.is_current);
        let mut loss_code = None;
        let must_ask = !self.settings.access.demo || evidence.is_cut_short;
        if stopped.is_none() && !is_confirmed && must_ask && writes {
            let doubt = format!("the restored books may lack changes after {}", show_moment(until));
            let marker = stale.insert(StaleJournal::unconfirmed(doubt));
            loss_code = stale_journal::confirmation_code(bank.fault(), Some(marker));
            stopped = loss_code.map(|code| {
                format!("{marker}. To accept that, start the gateway, and run `hundi-gateway resume --lost {code}`")
            });
        }
        if stopped.is_none() {
            self.decide(&mut bank, &keys, Input::Resume, &mut unit)?;
        }
        if self.run == Run::Real {
            journal.require_format(bank.format())?;
            stale.iter().try_for_each(|stale| stale_marker::save(db, Some(stale)))?;
            target.append(events, &unit, None)?;
            let mut remaining = Vec::from_iter(stopped.clone());
            if is_offsite || loss_code.is_some() {
                tasks::after_unconfirmed_restore(db, self.settings, until)?;
                remaining.push("See the tasks under Today".to_owned());
            }
            // Use a clock that may be days ahead of the journal, because it may be right after a
            // long outage.
            tasks::log(db, (method, self.clock.for_devices().micros()), last_event_at, &remaining)?;
        }
        let mut warnings = files.compare(self.home, writes)?;
        warnings.extend(keys::restored::lost_rotation(self.home, &keys));
        Ok(RestoreReport {
            mirror: None,
            events,
            head,
            last_event_at,
            findings,
            stopped,
            set_aside: None,
            is_clock_doubted: self.clock.is_doubted(),
            warnings,
            is_confirmed,
            loss_code,
            unchecked: Vec::from_iter(unchecked),
        })
    }

    /// Looks for later changes in the high-water mark and the operations file. Also returns whether
    /// there was either to compare with.
    fn find_later_changes(
        &self,
        Target { journal, db, .. }: &Target,
        bank: &Bank,
    ) -> Result<(Option<StaleJournal>, bool), RebuildError> {
        let mut stale = stale_marker::load_active(&**db)?;
        if self.is_live {
            return Ok((stale, journal.is_shared()));
        }
        let mut is_compared = false;
        if journal.is_shared() {
            let high_water = HighWater::open(self.home.dir(), Arc::clone(db), self.clock.clone())?;
            is_compared = high_water.is_set();
            stale = high_water.find_loss(&**journal, bank)?.or(stale);
        }
        if let Some(path) = self.settings.operations_file() {
            let found = stale_journal::find(path, (bank, &tasks::deferred(&**db)?), true);
            let found = found.map_err(failed_at(path))?;
            // A finding without operations means that the file is missing, empty or another bank's.
            is_compared |= path.exists() && found.as_ref().is_none_or(|it| it.operations > 0);
            // An operator has already dealt with findings in the older, rotated files.
            stale = found.filter(|it| it.operations > 0 && it.files.contains(path)).or(stale);
        }
        Ok((stale, is_compared))
    }

    /// Submits outside copies of the bank's signed records to the halted bank. Returns how many its
    /// journal lacks.
    fn compare_records(
        &self,
        bank: &mut Bank,
        keys: &Keys,
        unit: &mut Unit,
    ) -> Result<usize, RebuildError> {
        for items in self.signed.chunks(ITEMS_PER_SUBMISSION_MAX) {
            self.decide(bank, keys, Input::Submit { items: items.to_vec() }, unit)?;
        }
        Ok(bank.fault().map_or(0, |fault| fault.records.len()))
    }

    fn decide(
        &self,
        bank: &mut Bank,
        keys: &Keys,
        input: Input,
        unit: &mut Unit,
    ) -> Result<(), RebuildError> {
        // Errors are not expected: a halted bank accepts both commands that a restore sends.
        let mut outputs = bank.decide(self.clock.now(), random()?, input, keys).unwrap_or_default();
        unit.events.append(&mut outputs.events);
        unit.records.append(&mut outputs.records);
        Ok(())
    }
}

/// Returns `source`, or a copy in `staging` if it is read-only: SQLite writes beside a file to read
/// its log.
fn writable_copy(source: &Path, staging: &Path) -> io::Result<PathBuf> {
    let is_writable = |path: &Path| access(path, Access::WRITE_OK).is_ok();
    if !source.is_file() || is_writable(source) && is_writable(&source.with_file_name(".")) {
        return Ok(source.to_owned());
    }
    let copy = staging.join("mirror.sqlite");
    for [from, to] in
        ["", "-wal"].map(|suffix| [source, &copy].map(|it| mirror::with_suffix(it, suffix)))
    {
        if from.exists() {
            io::copy(&mut fs::File::open(from)?, &mut fs::File::create(to)?)?;
        }
    }
    Ok(copy)
}

/// Reads the write positions of the data directory's journal and database. Returns `None` if they
/// are missing or damaged.
fn current_positions(home: &Home) -> Option<Positions> {
    let (dir, path) = (Some(journal_dir(home)).filter(|it| it.is_dir())?, db_file(home));
    let (journal, _) = Store::open(&dir, StoreOptions::default()).ok()?;
    let db = Connection::open_with_flags(&path, OpenFlags::SQLITE_OPEN_READ_WRITE).ok()?;
    Positions::of_stores(&journal, (&path, &db)).ok()?
}

/// Moves the staged stores into the data directory. Returns the folder to which any previous stores
/// were moved.
fn install(home: &Home, staging: &Path, network: NetworkId) -> io::Result<Option<PathBuf>> {
    let (dir, was_mirrored) = (home.dir(), current_positions(home).is_some());
    let logs = ["-wal", "-shm"].map(|suffix| format!("{DB_FILE_NAME}{suffix}"));
    let names = [JOURNAL, DB_FILE_NAME, &logs[0], &logs[1]];
    let move_stores = |from: &Path, to: &Path| {
        let mut present = names.iter().filter(|name| from.join(name).exists());
        present.try_for_each(|name| fs::rename(from.join(name), to.join(name)))
    };
    let mut folders = (1..).map(|number| dir.join(format!("before-restore-{number}")));
    let has_stores = names.iter().any(|name| dir.join(name).exists());
    let mut aside = folders.find(|it| !it.exists()).filter(|_| has_stores);
    if let Some(aside) = &aside {
        fs::create_dir(aside).and_then(|()| move_stores(dir, aside))?;
    }
    move_stores(staging, dir)?;
    if let Some(blank) = aside.take_if(|folder| !was_mirrored && is_blank(folder, network)) {
        remove_folder(&blank)?;
    }
    remove_folder(&dir.join(UNPACKED))?;
    fs::File::open(dir)?.sync_all().map(|()| aside)
}

/// Returns whether a folder contains only the empty stores left by a failed gateway start.
fn is_blank(folder: &Path, network: NetworkId) -> bool {
    let (dir, file) = (folder.join(JOURNAL), folder.join(DB_FILE_NAME));
    open_with_db(&JournalLocation::Directory, &dir, &file, network).is_ok_and(|(journal, db)| {
        matches!(journal.event(1), Ok(None)) && db.accounts().is_ok_and(|it| it.is_empty())
    })
}

pub fn remove_folder(folder: &Path) -> io::Result<()> {
    if folder.exists() { fs::remove_dir_all(folder) } else { Ok(()) }
}

pub(super) fn failed_at(path: &Path) -> impl Fn(io::Error) -> RebuildError {
    move |error| HomeError::Io { path: path.to_owned(), error }.into()
}

fn refusal(path: &Path, why: &str) -> RebuildError {
    MirrorError::conflict(path, why).widen()
}
