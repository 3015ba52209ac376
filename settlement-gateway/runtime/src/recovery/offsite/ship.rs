//! Uploads increments and bases, tests each base, and deletes expired ones. Every method blocks.

use super::fetch::{Anchor, Failure, Source};
use super::object::{self, Link, Manifest, Stamp};
use super::{
    MANIFEST, SCRATCH, Store, bank_folder, increment_name, leading_number, list_bases,
    list_increments, list_numbered, part_name,
};
use crate::config::deployment::{Backups, Deployment};
use crate::config::offsite::Address;
use crate::keys::certificates::load_installed;
use crate::recovery::encrypted::{Identities, Readers};
use crate::recovery::restore::remove_folder;
use crate::recovery::target::random;
use borsh::BorshSerialize;
use data_encoding::HEXLOWER;
use flate2::Compression;
use flate2::read::GzEncoder;
use hundi_gateway_storage::mirror::outbox::{Base, Outbox, Series};
use hundi_gateway_storage::mirror::{self, BankId};
use hundi_gateway_storage::paths::DB_FILE_NAME;
use hundi_journal::input::Keys;
use hundi_ledger::codec;
use hundi_node_runtime::home::Home;
use std::fs::{self, File};
use std::io::{self, Error, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The size of a base's parts before compression. A failed upload repeats one part.
const PART_BYTES: u64 = 8 << 20;
const PART_ATTEMPTS: usize = 3;
/// Room for the `age` header of hundreds of recipients.
const HEADER_BYTES_MAX: u64 = 64 << 10;
/// How many bases stay whatever their age, in case the clock is wrong.
const KEPT_MIN: usize = 3;
/// From this number on, a series counts only if the bank has signed it, so that no stray name can use
/// up the six digits by which series are sorted.
const SIGNED_FROM: u64 = 900_000;

/// What [`Shipper::ship`] has achieved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shipment {
    /// The copy has a tested base, and every change up to this Unix time.
    Until(u64),
    /// The series has no tested base yet.
    NeedsBase,
    /// The bank has signed changes in the copy that the books lack: they have gone back in time, or
    /// another gateway has taken over.
    Ahead,
}

/// An increment that is ready. After a failure, the same bytes are sent again, because the first
/// upload may still arrive.
struct Pending {
    name: String,
    sealed: Vec<u8>,
    digest: [u8; 32],
    end: u64,
    at: u64,
}

#[derive(Default)]
struct Progress {
    pending: Option<Pending>,
    is_compared: bool,
}

pub struct Shipper {
    store: Store,
    outbox: Outbox,
    keys: Arc<Keys>,
    bank: BankId,
    folder: String,
    anchor: Anchor,
    genesis: Vec<u8>,
    certificate: Vec<u8>,
    schedule: Backups,
    scratch: PathBuf,
    /// The recipients, and `test_key`.
    readers: Readers,
    test_key: Identities,
    context: [u8; 32],
    progress: Mutex<Progress>,
    /// Not part of `progress`, which stays locked during an upload.
    unsigned: Mutex<Vec<String>>,
}

impl Shipper {
    pub fn new(
        (bank, address): (&Deployment, &Address),
        outbox: Outbox,
        keys: Arc<Keys>,
    ) -> io::Result<Self> {
        let home = Home::open(&bank.dir).map_err(Error::other)?;
        let network = home.network().map_err(Error::other)?;
        let installed = load_installed(&home).map_err(Error::other)?;
        let certificate = installed.iter().find(|it| it.key == keys.settle.public()).cloned();
        let certificate = certificate.ok_or_else(|| Error::other("restart after `key retire`"))?;
        let (readers, test_key) = Readers::with_test_key(&bank.backups.recipients)?;
        let context = (address.to_string(), &bank.backups.recipients, certificate.key);
        let folder = bank_folder(network.id(), certificate.bank);
        Ok(Self {
            store: Store::open(address, &bank.dir)?.within(&folder),
            outbox,
            keys,
            bank: (network.id(), certificate.bank),
            folder,
            anchor: Anchor::of_bank(network.id(), installed),
            genesis: network.encode(),
            certificate: certificate.encode(),
            schedule: bank.backups.clone(),
            scratch: bank.dir.join(SCRATCH),
            readers,
            test_key,
            context: blake3::hash(&codec::encode(&context)).into(),
            progress: Mutex::default(),
            unsigned: Mutex::default(),
        })
    }

    /// Returns the series, unless it has ended or is for another address or other keys.
    pub fn series(&self) -> io::Result<Option<Series>> {
        Ok(self.outbox.series().map_err(Error::other)?.filter(|it| it.context == self.context))
    }

    /// Returns the names that come after the bank's last upload, but that it has not signed.
    pub fn unsigned(&self) -> Vec<String> {
        lock(&self.unsigned)
            .iter()
            .map(|it| format!("{}/{}", self.folder, it.escape_debug()))
            .collect()
    }

    /// Uploads the commits in the outbox as one increment. Begins a series if there is none.
    pub fn ship(&self, now: u64) -> io::Result<Shipment> {
        let mut progress = lock(&self.progress);
        let series = self.series()?.map_or_else(|| self.begin_series(), Ok)?;
        if self.is_overtaken(&series, &mut progress.is_compared)? {
            return Ok(Shipment::Ahead);
        }
        let name = increment_name(&series.name, series.increments + 1);
        let pending = match progress.pending.take().filter(|it| it.name == name) {
            Some(pending) => pending,
            None => match self.outbox.increment(&series).map_err(Error::other)? {
                Some(increment) => {
                    let (end, link) =
                        (increment.end, Link { previous: series.previous, at: now, increment });
                    let (sealed, digest) = self.seal(&name, &link)?;
                    Pending { name, sealed, digest, end, at: now }
                }
                None => return Ok(Shipment::NeedsBase),
            },
        };
        let pending = progress.pending.insert(pending);
        self.store.put(&pending.name, &pending.sealed)?;
        let shipped = self.outbox.update(&series.name, |it| {
            it.increments += 1;
            it.bytes += pending.sealed.len() as u64;
            (it.previous, it.shipped) = (pending.digest, pending.end);
        });
        shipped.map_err(Error::other)?;
        Ok(series.base.map_or(Shipment::NeedsBase, |_| Shipment::Until(pending.at)))
    }

    /// Whether the bank has signed anything after `series`. Records the unsigned later objects.
    fn is_overtaken(&self, series: &Series, is_compared: &mut bool) -> io::Result<bool> {
        // A bank that was restored elsewhere begins a later series.
        let mut later = list_numbered(&self.store, "")?;
        later.retain(|it| *it > series.name);
        let mut increments = Vec::new();
        if !*is_compared {
            // A crash leaves at most one increment that the mirror does not know of.
            increments = self.outer_increments(&series.name, series.increments + 1)?;
            *is_compared = increments.is_empty();
        }
        let unsigned = [&later[..], &increments].concat();
        for name in &later {
            increments.extend(self.outer_increments(name, 0)?);
        }
        let is_overtaken = self.has_signed_any(&increments)?;
        *lock(&self.unsigned) = if is_overtaken { Vec::new() } else { unsigned };
        Ok(is_overtaken)
    }

    /// Names the first and the last increment of `series` after number `after`.
    fn outer_increments(&self, series: &str, after: u64) -> io::Result<Vec<String>> {
        let mut all = list_increments(&self.store, series, after)?.into_iter();
        let ends = [all.next(), all.next_back()].into_iter().flatten();
        Ok(ends.map(|(number, _)| increment_name(series, number)).collect())
    }

    fn has_signed_any(&self, names: &[String]) -> io::Result<bool> {
        for name in names {
            if let Some(stamp) = self.header(name)?.and_then(|it| Stamp::read(&it))
                && let Some(key) =
                    self.anchor.signer((&self.genesis, &stamp.certificate), &self.folder)
                && stamp.is_for(name, &key)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads the start of an object that anybody may have put there.
    fn header(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.store.get_start(name, HEADER_BYTES_MAX).or_else(|error| match error.kind() {
            ErrorKind::PermissionDenied => Ok(None),
            _ => Err(error),
        })
    }

    fn seal(&self, name: &str, content: &impl BorshSerialize) -> io::Result<(Vec<u8>, [u8; 32])> {
        object::seal((name, content), (&*self.keys.settle, &self.certificate), &self.readers)
    }

    /// Numbers the series after all others, because a clock can be wrong.
    fn begin_series(&self) -> io::Result<Series> {
        self.outbox.end_series().map_err(Error::other)?;
        let mut last = 0;
        for series in list_numbered(&self.store, "")? {
            let number = leading_number(&series).unwrap_or(0);
            if number < SIGNED_FROM || self.has_signed_any(&self.outer_increments(&series, 0)?)? {
                last = number.max(last);
            }
        }
        let suffix = HEXLOWER.encode(&random().map_err(Error::other)?[..4]);
        let name = format!("{:06}-{suffix}", last.saturating_add(1));
        self.outbox.begin_series(name, self.context).map_err(Error::other)
    }

    /// Whether `series` needs a base: it has none, or that is old, or something of it is lost.
    pub fn is_base_due(&self, series: &Series, now: u64) -> io::Result<bool> {
        let Some(base) = &series.base else { return Ok(true) };
        let parts: u64 = self.store.list(&format!("{}/", base.name), "")?.values().sum();
        let log = list_increments(&self.store, &series.name, base.after.0)?;
        if log.iter().any(|it| it.0 > series.increments + 1) {
            lock(&self.progress).is_compared = false;
        }
        let log: u64 = log.iter().filter(|it| it.0 <= series.increments).map(|it| it.1).sum();
        let is_whole = (parts, log) == (base.bytes, series.bytes - base.after.1);
        if !is_whole {
            tracing::error!(
                "objects of the off-site copy are missing or cut: uploading a new base"
            );
            self.outbox.update(&series.name, |it| it.base = None).map_err(Error::other)?;
        }
        Ok(!is_whole || now.abs_diff(base.at) >= self.schedule.every_seconds)
    }

    /// Uploads a base and restores it again. Only then does it count, and may older ones go.
    pub fn renew_base(
        &self,
        series: &Series,
        now: u64,
        is_wanted: &dyn Fn() -> bool,
    ) -> io::Result<()> {
        // Expired bases go first, or a full bucket would keep them for ever.
        let oldest = now.saturating_sub(self.schedule.keep_seconds);
        series.base.iter().try_for_each(|tested| self.prune(&tested.name, oldest))?;
        let mut unfinished = list_bases(&self.store, &series.name)?.into_iter();
        unfinished.try_for_each(|base| self.retain_base(&base, true).map(drop))?;

        remove_folder(&self.scratch).and_then(|()| fs::create_dir(&self.scratch))?;
        let file = self.scratch.join("mirror.sqlite");
        let tested = self.upload_base(&file, now, is_wanted).and_then(|(series, base)| {
            let tested = self.test(&base, &file);
            tested.inspect_err(|_| drop(self.retain_base(&base.name, false)))?;
            Ok((series, base))
        });
        let (series, base) = remove_folder(&self.scratch).and(tested)?;
        self.outbox.update(&series, |it| it.base = Some(base.clone())).map_err(Error::other)?;
        self.prune(&base.name, oldest)
    }

    fn upload_base(
        &self,
        file: &Path,
        now: u64,
        is_wanted: &dyn Fn() -> bool,
    ) -> io::Result<(String, Base)> {
        let ended = || Error::other("the series ended while its base was made");
        let series = self.outbox.snapshot(file).map_err(Error::other)?;
        let series = series.filter(|it| it.context == self.context).ok_or_else(ended)?;
        let name = format!("{}/bases/{:010}-{now}", series.name, series.increments);
        let (snapshot, mut parts, mut bytes) = (File::open(file)?, Vec::new(), 0);
        let mut upload = |name: &str, sealed: &[u8]| {
            bytes += sealed.len() as u64;
            let retry = |done: io::Result<()>, _| done.or_else(|_| self.store.put(name, sealed));
            (1..PART_ATTEMPTS).fold(self.store.put(name, sealed), retry)
        };
        for _ in 0..snapshot.metadata()?.len().div_ceil(PART_BYTES) {
            if !is_wanted() || self.series()?.is_none_or(|it| it.name != series.name) {
                return Err(ended());
            }
            let (plain, mut sealed) = ((&snapshot).take(PART_BYTES), Vec::new());
            self.readers.encrypt(GzEncoder::new(plain, Compression::fast()), &mut sealed)?;
            upload(&part_name(&name, parts.len()), &sealed)?;
            parts.push(blake3::hash(&sealed).into());
        }
        let (genesis, certificate) = (self.genesis.clone(), self.certificate.clone());
        let manifest = format!("{name}/{MANIFEST}");
        upload(
            &manifest,
            &self.seal(&manifest, &Manifest { genesis, certificate, at: now, parts })?.0,
        )?;
        Ok((series.name, Base { name, at: now, bytes, after: (series.increments, series.bytes) }))
    }

    /// Downloads the base with its increments so far, and extracts both stores, as `restore` does.
    fn test(&self, base: &Base, file: &Path) -> io::Result<()> {
        let source = Source {
            store: &self.store,
            folder: &self.folder,
            identities: &self.test_key,
            anchor: &self.anchor,
        };
        let last = self.series()?.map_or(0, |it| it.increments);
        let damage = match source.download(&base.name, last, file) {
            Ok(mut fetched) => fetched.damage.pop(),
            Err(Failure::Damage(why)) => Some(why),
            Err(Failure::Io(error)) => return Err(error),
        };
        damage
            .map_or(Ok(()), |why| Err(Error::other(format!("its test restore failed: {why}"))))?;
        let (journal, db) = (self.scratch.join("journal"), self.scratch.join(DB_FILE_NAME));
        mirror::extract(file, self.bank, (&journal, &db)).map(drop).map_err(Error::other)
    }

    /// Deletes the bases before `newest` that are unfinished or older than the time `oldest`, and
    /// the increments that no remaining base needs.
    fn prune(&self, newest: &str, oldest: u64) -> io::Result<()> {
        let mut kept = 0;
        for series in list_numbered(&self.store, "")?.iter().rev().filter(|it| ***it < *newest) {
            let mut needed_after = u64::MAX;
            for base in list_bases(&self.store, series)?.iter().rev() {
                let at = base.rsplit('-').next().and_then(|it| it.parse().ok());
                let is_needed = kept < KEPT_MIN || at >= Some(oldest) || **base >= *newest;
                if self.retain_base(base, is_needed)? {
                    (kept, needed_after) = (kept + 1, leading_number(base).unwrap_or(0));
                }
            }
            let log = list_increments(&self.store, series, 0)?.into_iter();
            let mut expired = log.filter(|(number, _)| *number <= needed_after);
            expired
                .try_for_each(|(number, _)| self.store.delete(&increment_name(series, number)))?;
        }
        Ok(())
    }

    /// Deletes a base unless it is finished and needed. Returns whether it stays.
    fn retain_base(&self, base: &str, is_needed: bool) -> io::Result<bool> {
        let objects = self.store.list(&format!("{base}/"), "")?;
        if is_needed && objects.contains_key(&format!("{base}/{MANIFEST}")) {
            return Ok(true);
        }
        // The manifest sorts last, and must go first.
        objects.keys().rev().try_for_each(|it| self.store.delete(it)).map(|()| false)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
