//! Disaster recovery: rebuilds a bank's journal while no gateway is using it. The source is a
//! backup, another copy of the journal, or signed payments and bank records collected from peers
//! ([`hundi_journal::rebuild`]). An accounts export and the recovery log (operations file) supply
//! the online activity that peers never see. The target is the journal being written.

pub mod accounts;
pub mod gaps;
mod limits;
mod refunds;
mod terminals;

use super::backup::{self, Backup, BackupError};
use super::files::BankFiles;
use super::operations_file::records;
use super::restore::{STAGING, remove_folder};
use super::stale_journal::{self, known_until};
use super::target::{Target, random, read_node_store};
use super::tasks::{self, Method, TASKS, Task};
use crate::bank::archiver::{LoadError, load};
use crate::config::settings::Settings;
use crate::keys::{self, KeysError, certificates};
use accounts::{AccountsError, AccountsFile};
use hundi_gateway_storage::db::recoveries::Recovery;
use hundi_gateway_storage::db::sqlite::Sqlite;
use hundi_gateway_storage::db::{self, Database, holds, notes, projection};
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::journal::{
    self, AccountRow, JournalLocation, JournalStore, StoreError, Unit, restore_detection,
};
use hundi_gateway_storage::mirror;
use hundi_gateway_storage::paths::{DB_FILE_NAME, db_file, journal_dir};
use hundi_gateway_storage::stale_marker::{self, StaleJournal};
use hundi_gateway_types::base::bounds::UNIT_EVENTS_MAX;
use hundi_gateway_types::base::clock::Clock;
use hundi_gateway_types::base::house::is_house;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::event::Change;
use hundi_journal::hold::{EscrowId, Hold};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_journal::rebuild::{Missing, Rebuilt};
use hundi_journal::state::Customer;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::money::Currency;
use hundi_ledger::record::Signed;
use hundi_ledger::record::certificate::Certificate;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_node_runtime::home::{Home, HomeError};
use hundi_service::money::in_major_units;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io, mem};
use thiserror::Error;

/// Error rebuilding the books. Nothing has changed, unless the target journal itself failed.
#[derive(Debug, Error)]
pub enum RebuildError {
    /// The gateway's directory cannot be used.
    #[error(transparent)]
    Home(#[from] HomeError),
    /// The bank's keys cannot be used.
    #[error(transparent)]
    Keys(#[from] KeysError),
    /// The journal cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The journal exists, but the bank cannot be loaded from it.
    #[error("{0}: move the journal aside and rebuild from scratch")]
    Load(#[from] LoadError),
    /// A recovery log (operations file) cannot be imported.
    #[error("cannot import {path}: {1}", path = .0.display())]
    Operations(PathBuf, AccountsError),
    /// The accounts file cannot be imported.
    #[error("the accounts file cannot be used")]
    Accounts(#[from] AccountsError),
    /// A backup cannot be used.
    #[error("cannot use {path}: {1}", path = .0.display())]
    Backup(PathBuf, BackupError),
    /// A certificate in the gateway's directory does not belong to this bank.
    #[error("the certificates file does not belong to this bank: {0}")]
    Certificate(HandleError),
    /// The target journal must be empty, but already holds this many events.
    #[error(
        "the target journal already has {0} events: move the `journal` folder aside, or choose another location"
    )]
    Occupied(u64),
    /// A running gateway is using the target journal.
    #[error("the journal is in use: stop every gateway, and rebuild again")]
    InUse,
    /// The source path contains no journal.
    #[error("{0} has no journal: specify a gateway's directory or its journal folder")]
    NoJournal(PathBuf),
    /// The operating system's random number generator failed.
    #[error("the system's random number generator failed: {0}")]
    Random(String),
}

/// Temporary subdirectory into which a backup is unpacked. A leftover one indicates an interrupted
/// restore.
pub const UNPACKED: &str = "unpacked";

/// Selects a real rebuild or a dry run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Run {
    /// Writes the rebuilt journal.
    Real,
    /// Reports the result without changing anything.
    Dry,
}

/// Summary of a rebuild.
#[derive(Clone, Debug)]
pub struct RebuildReport {
    /// Number of the last event.
    pub events: u64,
    /// The journal's hash after the last event.
    pub head: Hash,
    /// Data that the rebuild needed but found in none of its sources.
    pub missing: BTreeSet<Missing>,
    /// Human-readable description of each element of `missing`.
    pub missing_in_words: Vec<String>,
    /// Recovery logs (operations files) that were imported.
    pub operations: Vec<PathBuf>,
    /// Money movements and other changes still missing from the journal. Payment processing stays
    /// halted until they are imported or an operator declares them lost.
    pub newer: Option<StaleJournal>,
    /// Reserved funds (holds) that are frozen because their release conditions were lost: escrow
    /// account, currency and amount in minor units.
    pub frozen_holds: Vec<(CustomerId, Currency, u64)>,
}

/// Describes missing data for an operator, with amounts in major units.
fn describe_missing(
    missing: &Missing,
    bank: &Bank,
    operations: &BTreeMap<[u8; 16], &Operation>,
) -> String {
    if let Missing::Operation(reference) = missing
        && let Some(Operation {
            kind: OperationKind::Transfer { from, to }, currency, amount, ..
        }) = operations.get(reference)
    {
        return format!(
            "{missing}: {} from {from} to {to}",
            hundi_service::money::show(amount.minor(), *currency)
        );
    }
    let currency = match missing {
        Missing::PaidIn(_, currency, _) => Some(*currency),
        Missing::Settled(author, ..) => bank.authors().get(&author.key).map(|it| it.currency),
        _ => None,
    };
    let description = missing.to_string();
    currency.map_or(description.clone(), |currency| in_major_units(&description, currency))
}

/// Returns the path of a local journal that still needs migrating: it has events, while the
/// configured database has none.
///
/// # Errors
/// See [`RebuildError`].
pub fn unmigrated_journal(
    home: &Home,
    settings: &Settings,
) -> Result<Option<PathBuf>, RebuildError> {
    let (network, dir) = (home.network()?, journal_dir(home));
    if settings.store() == JournalLocation::Directory || !dir.is_dir() {
        return Ok(None);
    }
    let there = journal::open(&settings.store(), &dir, network.id())?;
    // Assume that a journal has events if it cannot be opened, as when a gateway has locked it.
    let is_full = !matches!(has_books(&dir, &network), Ok(false));
    Ok((!has_events(&*there)? && is_full).then_some(dir))
}

/// Returns whether `dir` holds a journal with at least one event.
pub fn has_books(dir: &Path, network: &Network) -> Result<bool, StoreError> {
    if dir.is_dir() { has_events(&Embedded::open(dir, network.id())?) } else { Ok(false) }
}

fn has_events(journal: &dyn JournalStore) -> Result<bool, StoreError> {
    let mut has_any = false;
    journal.read(1, &mut |_| {
        has_any = true;
        false
    })?;
    Ok(has_any)
}

/// Returns the grants for which the bank has halted. The journal may have their only copy, because
/// nodes drop a grant when its claims end, and never see one that was uploaded. Earlier halts count
/// only while a task asks for their grants, because staff may have dismissed those as forged.
fn grants_of_halts(target: &Target, bank: &Bank) -> Result<Vec<Vec<u8>>, StoreError> {
    let (network, mut grants) = (target.network.id(), Vec::new());
    let is_asked = TASKS.get(&*target.db, &tasks::unfunded_grants().id())?.is_some();
    target.journal.read(1, &mut |event| {
        if let Change::FaultFound { item, id } = event.change
            && (is_asked || bank.fault().is_some_and(|it| it.records.contains_key(&id)))
            && matches!(Item::decode(&network, &item), Ok(Item::Grant(_)))
        {
            grants.push(item);
        }
        true
    })?;
    Ok(grants)
}

/// Drops the grants of keys that `certificates` retire. A halted bank installs a retirement only
/// when it resumes, so it would still fund a thief's grants.
fn drop_retired_grants(items: &mut Vec<Vec<u8>>, network: &Network, certificates: &[Vec<u8>]) {
    let network = network.id();
    let all = certificates.iter().filter_map(|it| Signed::<Certificate>::decode(&network, it).ok());
    let retired: Vec<_> = all.filter(|it| it.is_retired()).map(|it| (it.bank, it.number)).collect();
    items.retain(|item| match Item::decode(&network, item) {
        Ok(Item::Grant(it)) => !retired.contains(&(it.author.bank, it.certificate)),
        _ => true,
    });
}

/// Rebuilds the ledger on top of any existing journal. The sources are signed messages collected
/// from peers (`items`), those stored by the gateway's own peer-to-peer node or recorded by a halt,
/// and the `accounts` export.
///
/// # Errors
/// See [`RebuildError`].
pub fn from_records(
    home: &Home,
    settings: &Settings,
    mut items: Vec<Vec<u8>>,
    accounts: &AccountsFile,
    run: Run,
) -> Result<RebuildReport, RebuildError> {
    let loaded = keys::load_with(home, &settings.access)?;
    let target = Target::open(home, settings, loaded.number, run)?;
    items.append(&mut read_node_store(home, |_| true)?);
    let mut bank = target.load()?;
    items.append(&mut grants_of_halts(&target, &bank)?);
    drop_retired_grants(&mut items, &target.network, &loaded.certificates);
    let mut accounts = accounts.clone();
    // If a gateway ran since the restore, it may have saved the paths of recovery logs (operations
    // files) that hold changes missing from the journal. Import those too.
    let saved_marker = stale_marker::load_active(&*target.db)?;
    let mut files = saved_marker.clone().map(|stale| stale.files).unwrap_or_default();
    files.extend(settings.operations_file().cloned());
    let files = import_operations_files(&mut accounts, files, &bank)?;
    let collected = items.len();
    for file in &files {
        items.append(&mut records::read(file).map_err(read_failed(file))?);
    }
    let has_records = items.len() > collected;
    let (days, mut replayed) = (accounts.closed_days(), accounts.records());
    let operations = accounts.files().to_vec();
    let (mut accounts, mut rows) = accounts.accounts(loaded.number)?;
    let withheld = refunds::withhold(&bank, &mut replayed, &mut accounts.operations);
    let (known, since) = (bank.events(), bank.decided_at());
    let is_copy =
        known > 0 && target.dir.as_deref().map_or(Ok(false), restore_detection::is_copy)?;
    let is_old = bank.fault().is_some() || is_copy || known == 0;
    let known_until = match bank.fault() {
        _ if known == 0 => Some(u64::from(target.network.definition().start)),
        Some(fault) => known_until(&*target.journal, fault, known)?,
        None => is_copy.then_some(since),
    };
    let mut unit = Unit::default();
    if bank.fault().is_none() {
        for record in loaded.certificates.iter().cloned() {
            let input = Input::InstallCertificate { record };
            let installed = bank.decide(Clock::system().now(), random()?, input, &loaded.keys);
            let mut installed = installed.map_err(RebuildError::Certificate)?;
            unit.events.append(&mut installed.events);
            unit.records.append(&mut installed.records);
        }
    }
    // `known_until` relies on the halts and the rebuild between them using one clock reading.
    let now = Clock::system().now();
    if is_copy {
        unit.events.push(bank.stop_as_restored(now, since));
    }
    let lost = terminals::without_grant(&target, &items, &replayed, &rows)?;
    for (owner, terminal) in lost {
        unit.events.extend(bank.admit_payee(now, owner, terminal, &loaded.keys));
    }
    let rebuilt = bank.rebuild_with(now, random()?, &items, (&accounts, &replayed), &loaded.keys);
    let Rebuilt { mut outputs, mut missing } = rebuilt;
    missing.extend(withheld.iter().map(|it| Missing::Operation(it.reference)));
    // The records may have brought certificates that are newer than the directory's.
    if !certificates::includes(&target.network.id(), &loaded.certificates, bank.certificates()) {
        keys::restored::load(home, &settings.access, (&bank, &[], &[]), run == Run::Real)?;
    }
    unit.events.append(&mut outputs.events);
    unit.records.append(&mut outputs.records);
    let failed = accounts
        .operations
        .iter()
        .chain(&withheld)
        .filter(|it| missing.contains(&Missing::Operation(it.reference)))
        .map(|it| (it.reference, it))
        .collect();
    let missing_in_words: Vec<_> =
        missing.iter().map(|it| describe_missing(it, &bank, &failed)).collect();
    let mut open_tasks = Vec::new();
    for (missing, description) in missing.iter().zip(&missing_in_words) {
        let operation = if let Missing::Operation(it) = missing { failed.get(it) } else { None };
        open_tasks.extend(Task::of_missing(&bank, (missing, description), operation.copied()));
    }
    let mut deferred = tasks::deferred(&*target.db)?;
    deferred.extend(open_tasks.iter().filter_map(Task::deferred_reference));
    let mut stale = None;
    for file in &files {
        let found =
            stale_journal::find(file, (&bank, &deferred), is_old).map_err(read_failed(file))?;
        stale = stale.or(found);
    }
    // If the journal lost events that a gateway saw committed, the online payments among them
    // survive only in a recovery log. If no log was imported, keep the journal marked as stale.
    // A rebuild cannot confirm the books against the off-site copy either.
    let stays =
        |it: &StaleJournal| it.is_unconfirmed() || it.is_lost_journal() && operations.is_empty();
    let stale = stale.or(saved_marker.filter(stays));
    if stale.is_some() {
        unit.events.push(bank.stop_as_restored(now, since));
    }
    target.journal.sound()?;
    if run == Run::Real {
        let unnamed = placeholder_rows(&bank, &*target.db, &rows)?;
        let names = unnamed.iter().filter(|(account, _)| !is_house(account)).count();
        rows.extend(unnamed);
        let recovery = unit.events.first().map(|begun| {
            // The recovered operations really happened between `since`, where the old journal
            // ended, and the time of this rebuild.
            let (went_on, first, last) = (begun.at, known + 1, bank.events());
            Recovery { first, last, since: known_until.unwrap_or(went_on), resumed_at: went_on }
        });
        // Save the follow-up tasks before committing the events: after the commit, a repeated
        // rebuild can no longer tell that the journal was out of date.
        if let Some(since) = known_until {
            tasks::cancel_pending(&*target.db, Clock::system().now())?;
            let has_operations_file = !operations.is_empty();
            let lost = tasks::Lost { since, has_operations_file, has_records, names };
            open_tasks.extend(tasks::checklist(&bank, settings, lost));
        }
        tasks::save(&*target.db, &open_tasks)?;
        target.append(known, &unit, recovery.as_ref())?;
        TASKS.forget(&*target.db, &tasks::unfunded_grants().id())?;
        notes::close_days(&*target.db, &days)?;
        db::limit_defaults::are_local(&*target.db, None)?;
        target.db.name(&rows)?;
        // An old accounts file may name customers who have since been erased, so reapply the
        // erasures from the journal.
        projection::reset(&*target.db)?;
        limits::restore(&bank, &*target.journal, &*target.db)?;
        stale_marker::save(&*target.db, stale.as_ref())?;
        let open = TASKS.all(&*target.db)?.len() + bank.rebuild_debts().count();
        let remaining = stale.iter().map(|stale| format!("The bank is stopped: {stale}"));
        let remaining =
            remaining.chain((open > 0).then(|| format!("Tasks at that time: {open}. See Today")));
        let (made, until) =
            ((Method::Rebuild, Clock::system().micros()), known_until.unwrap_or(since));
        tasks::log(&*target.db, made, until, &Vec::from_iter(remaining))?;
        target.dir.as_deref().map_or(Ok(()), restore_detection::mark)?;
    }
    let (events, head) = (bank.events(), bank.journal_head());
    let frozen_holds = frozen_holds(&bank, &*target.db)?;
    Ok(RebuildReport {
        events,
        head,
        missing,
        missing_in_words,
        operations,
        newer: stale,
        frozen_holds,
    })
}

fn frozen_holds(
    bank: &Bank,
    db: &dyn Database,
) -> Result<Vec<(CustomerId, Currency, u64)>, StoreError> {
    let with_amount = |escrow: EscrowId| {
        let (currency, minor) =
            bank.books().balances(Account::Customer(escrow.account())).next()?;
        Some((escrow.account(), currency, u64::try_from(minor).ok()?))
    };
    Ok(holds::frozen(db, (bank.past(), &bank.network().id()), bank.unconverted_holds().collect())?
        .into_iter()
        .filter_map(with_amount)
        .collect())
}

/// Imports the recovery logs (operations files) at the given paths, plus rotated copies of those
/// and of logs already in `accounts`, if they belong to this journal. Returns the paths searched,
/// which may no longer exist.
fn import_operations_files(
    accounts: &mut AccountsFile,
    known: Vec<PathBuf>,
    bank: &Bank,
) -> Result<BTreeSet<PathBuf>, RebuildError> {
    for file in accounts.files() {
        if !stale_journal::belongs_to_bank(file, bank).map_err(read_failed(file))? {
            return Err(RebuildError::Operations(file.clone(), AccountsError::OtherBank));
        }
    }
    let given = accounts.files().iter().chain(accounts.renamed()).cloned();
    let files: BTreeSet<PathBuf> =
        given.chain(known).map(|file| file.canonicalize().unwrap_or(file)).collect();
    for file in &files {
        for candidate in stale_journal::with_rotated_copies(file).map_err(read_failed(file))? {
            if !accounts.files().contains(&candidate)
                && stale_journal::belongs_to_bank(&candidate, bank)
                    .map_err(read_failed(&candidate))?
            {
                let added = accounts.add_operations_file(&candidate);
                added.map_err(|error| RebuildError::Operations(candidate.clone(), error))?;
            }
        }
    }
    Ok(files)
}

fn read_failed(file: &Path) -> impl Fn(io::Error) -> RebuildError {
    let file = file.to_path_buf();
    move |error| RebuildError::Operations(file.clone(), error.into())
}

/// Marks the journal as restored, which halts signing so that the bank cannot contradict records
/// signed after the backup. Needed after restores that the gateway cannot detect, such as from a
/// disk image or database snapshot.
///
/// # Errors
/// See [`RebuildError`].
pub fn mark_restored(home: &Home, settings: &Settings) -> Result<(), RebuildError> {
    let target = Target::open(home, settings, keys::number(home)?, Run::Real)?;
    let mut bank = target.load()?;
    let (known, since) = (bank.events(), bank.decided_at());
    let events = vec![bank.stop_as_restored(Clock::system().now(), since)];
    target.append(known, &Unit { events, ..Unit::default() }, None)
}

/// Writes an unencrypted backup in `dir` while no gateway is using the journal. Opens and unlinks it,
/// so that only the file handle remains.
///
/// # Errors
/// See [`RebuildError`].
pub fn backup(home: &Home, settings: &Settings, dir: &Path) -> Result<fs::File, RebuildError> {
    let target = Target::open(home, settings, keys::number(home)?, Run::Dry)?;
    let (journal, of) = (&*target.journal, (target.network.id(), target.number));
    let paths = backup::temp_paths(dir);
    // The files usually do not exist.
    let clear = || paths.iter().for_each(|it| drop(fs::remove_file(it)));
    let write = || {
        Backup::begin(&paths[0], journal)?.catch_up(journal)?.finish(of, journal, &*target.db)?;
        Ok(fs::File::open(&paths[0])
            .map_err(|error| HomeError::Io { path: paths[0].clone(), error })?)
    };
    clear();
    let written = write();
    clear();
    written
}

/// Lists the open holds while no gateway is using the journal. A directory without books has none.
///
/// # Errors
/// See [`RebuildError`].
pub fn open_holds(home: &Home, settings: &Settings) -> Result<Vec<Hold>, RebuildError> {
    if settings.store() == JournalLocation::Directory && !journal_dir(home).is_dir() {
        return Ok(Vec::new());
    }
    let bank = Target::open(home, settings, keys::number(home)?, Run::Dry)?.load()?;
    Ok(bank.open_holds().values().cloned().collect())
}

/// Restores a backup into a directory that has keys but no journal, and leaves payment processing
/// halted. Also returns the timestamp of the backup's last event (0 in a dry run).
///
/// # Errors
/// See [`RebuildError`].
pub fn from_backup(
    home: &Home,
    settings: &Settings,
    file: &Path,
    run: Run,
) -> Result<(RebuildReport, u64), RebuildError> {
    let of = (home.network()?.id(), keys::number(home)?);
    let folder = home.dir().join(UNPACKED);
    let made = |error| HomeError::Io { path: folder.clone(), error };
    // A leftover folder for unpacking the backup means that a restore was interrupted. Any existing
    // journal is then only partly restored and can be replaced.
    let was_interrupted = folder.exists();
    let clear = || remove_folder(&folder);
    clear().and_then(|()| fs::create_dir(&folder)).map_err(made)?;
    let take = || {
        let unpacked = backup::unpack(file, &folder, of);
        unpacked.map_err(|error| RebuildError::Backup(file.to_path_buf(), error))?;
        if run == Run::Dry {
            return Ok((from_journal(home, settings, &folder, run)?, 0));
        }
        move_journal_aside(home, settings, was_interrupted)?;
        remove_folder(&home.dir().join(STAGING)).map_err(made)?;
        let books = from_journal(home, settings, &folder, run)?;
        let target = Target::open(home, settings, of.1, run)?;
        let mut bank = target.load()?;
        let (known, since) = (bank.events(), bank.decided_at());
        let events = vec![bank.stop_as_restored(Clock::system().now(), since)];
        tasks::save(&*target.db, tasks::clearing_files(&bank).as_slice())?;
        target.append(known, &Unit { events, ..Unit::default() }, None)?;
        target.dir.as_deref().map_or(Ok(()), restore_detection::mark)?;
        Ok((books, since))
    };
    let (journal, db) = (journal_dir(home), db_file(home));
    let has_only_mirror =
        !journal.exists() && !db.exists() && settings.mirror().is_some_and(Path::exists);
    let taken = take();
    // The comparison with a newer mirror has created empty stores.
    if taken.is_err()
        && has_only_mirror
        && matches!(has_books(&journal, &home.network()?), Ok(false))
    {
        drop(remove_folder(&journal));
        for suffix in ["", "-wal", "-shm"] {
            drop(fs::remove_file(mirror::with_suffix(&db, suffix)));
        }
    }
    if taken.is_ok() || !was_interrupted {
        clear().map_err(made)?;
    }
    taken
}

/// Restores only the customer database from a backup, leaving the journal unchanged.
///
/// # Errors
/// See [`RebuildError`].
pub fn restore_database(home: &Home, settings: &Settings, file: &Path) -> Result<(), RebuildError> {
    let target = Target::open(home, settings, keys::number(home)?, Run::Real)?;
    let bank = target.load()?;
    let of = (target.network.id(), target.number);
    let from = backup::open_database(file, home.dir(), of);
    let from = from.map_err(|error| RebuildError::Backup(file.to_path_buf(), error))?;
    let copied = db::complaints::forget_outlines(&*target.db)
        .and_then(|()| db::risk::forget_outlines(&*target.db))
        .and_then(|()| db::offline_consents::forget_outlines(&*target.db))
        .and_then(|()| db::copy(&from, &*target.db, bank.authors().keys().copied()));
    // The backup may contain credentials revoked since. Have the journal's revocations reapplied,
    // even if the copy failed partway.
    projection::reset(&*target.db)?;
    tasks::cancel_pending(&*target.db, Clock::system().now())?;
    Ok(copied?)
}

/// Moves the local journal aside if it is partly restored (`is_part`) or has no customers, as when
/// a gateway was started before the restore.
fn move_journal_aside(home: &Home, settings: &Settings, is_part: bool) -> Result<(), RebuildError> {
    let dir = journal_dir(home);
    if settings.store() != JournalLocation::Directory || !dir.is_dir() {
        return Ok(());
    }
    let held = Target::open(home, settings, keys::number(home)?, Run::Real)?.load()?;
    if !is_part && !held.customers().is_empty() {
        return Err(RebuildError::Occupied(held.events()));
    }
    let aside = home.dir().join("journal.before");
    let moved = remove_folder(&aside);
    // Delete the mirror too: it has just been verified to contain the same data as this journal.
    let moved = moved.and_then(|()| settings.mirror().map_or(Ok(()), mirror::delete));
    let moved = moved.and_then(|()| fs::rename(&dir, &aside));
    moved.map_err(|error| HomeError::Io { path: aside, error }.into())
}

/// Builds customer database rows for accounts whose names were lost, with a device id or the
/// account id as the name. Deposits and withdrawals fail for an account without a row.
pub fn placeholder_rows(
    bank: &Bank,
    db: &dyn Database,
    named: &[(CustomerId, AccountRow)],
) -> Result<Vec<(CustomerId, AccountRow)>, StoreError> {
    let known: BTreeSet<CustomerId> =
        named.iter().chain(&db.accounts()?).map(|(customer, _)| *customer).collect();
    let unnamed = bank
        .customers()
        .iter()
        .filter(|(customer, _)| !known.contains(customer) && EscrowId::of(customer).is_none());
    let row = |(customer, held): (&CustomerId, &Customer)| {
        let device = held.authors.iter().find_map(|key| Some((*key, bank.authors().get(key)?)));
        let (name, currency) = match device {
            Some((key, author)) => {
                (AuthorId { bank: bank.number(), key }.to_string(), author.currency)
            }
            // Skip an account with no postings and no holds: it has no funds to recover.
            None => {
                let posted = bank.books().balances(Account::Customer(*customer)).map(|it| it.0);
                let awaited = bank.holds_of(*customer).map(|it| it.terms.currency);
                (customer.to_string(), posted.chain(awaited).next()?)
            }
        };
        Some((*customer, AccountRow { name, currency }))
    };
    Ok(unnamed.filter_map(row).collect())
}

/// Copies the bank's journal from another directory event by event, preserving the journal hash.
///
/// If the source is itself a restored copy, or copying is interrupted, the result may lack recent
/// events, so a gateway starts on it with payment processing halted.
///
/// # Errors
/// See [`RebuildError`].
pub fn from_journal(
    home: &Home,
    settings: &Settings,
    from: &Path,
    run: Run,
) -> Result<RebuildReport, RebuildError> {
    let number = keys::number(home)?;
    let below = from.join("journal");
    let from = if below.is_dir() { below } else { from.to_path_buf() };
    if !from.is_dir() {
        return Err(RebuildError::NoJournal(from));
    }
    let target = Target::open(home, settings, number, run)?;
    let held = target.load()?.events();
    if held > 0 {
        return Err(RebuildError::Occupied(held));
    }
    let is_copy = restore_detection::is_copy(&from)?;
    let source: Arc<dyn JournalStore> = Arc::new(Embedded::open(&from, target.network.id())?);
    let (bank, _) = load(&source, &target.network, number)?;
    let source_db = Some(from.with_file_name(DB_FILE_NAME)).filter(|it| it.is_file());
    let source_db = source_db.map(|it| Sqlite::open(&it)).transpose()?;
    let files = source_db.as_ref().map_or(Ok(None), |it| BankFiles::load(it))?.unwrap_or_default();
    let needed = (&bank, &files.sealing[..], &files.pending()[..]);
    keys::restored::load(home, &settings.access, needed, run == Run::Real)?;
    files.compare(home, run == Run::Real)?;
    let (events, head) = (bank.events(), bank.journal_head());
    let books = RebuildReport {
        frozen_holds: Vec::new(),
        events,
        head,
        missing: BTreeSet::new(),
        missing_in_words: Vec::new(),
        operations: Vec::new(),
        newer: None,
    };
    if run == Run::Dry {
        return Ok(books);
    }
    // Remove the target's marker file, which says that it is not a restored copy. If copying is
    // interrupted, a gateway then halts instead of trusting the partial journal.
    target.dir.as_deref().map_or(Ok(()), restore_detection::unmark)?;
    let (mut unit, mut known, mut failed) = (Unit::default(), 0, None);
    source.read(1, &mut |event| {
        let number = event.number;
        unit.events.push(event);
        if unit.events.len() >= UNIT_EVENTS_MAX {
            failed = target.append(known, &mem::take(&mut unit), None).err();
            known = number;
        }
        failed.is_none()
    })?;
    failed.map_or(Ok(()), Err)?;
    target.append(known, &unit, None)?;
    // One transaction with all of a large bank's records would exceed a database's time limit.
    for page in source.records()?.chunks(UNIT_EVENTS_MAX) {
        target.append(events, &Unit { records: page.to_vec(), ..Unit::default() }, None)?;
    }
    target.journal.restore_standings(&source.standings(None)?)?;
    target.db.name(&source.accounts()?)?;
    if let Some(held) = source_db {
        db::copy(&held, &*target.db, bank.authors().keys().copied())?;
    }
    // A backup copies one table at a time, so its cursor of applied journal events may be newer
    // than some rows. Reset the cursor so that all events are applied to the database again.
    projection::reset(&*target.db)?;
    // Flag the source journal as an outdated copy, so that a gateway started on it by mistake
    // halts.
    restore_detection::unmark(&from)?;
    if let Some(dir) = target.dir.as_deref().filter(|_| !is_copy) {
        restore_detection::mark(dir)?;
    }
    Ok(books)
}
