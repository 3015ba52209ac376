//! Downloads the off-site copy into a mirror file, and trusts nothing in it that the bank did not
//! sign.

use super::object::{self, Link, Manifest, Opened};
use super::{
    MANIFEST, Store, bank_folder, increment_name, leading_number, list_bases, list_increments,
    list_numbered, part_name,
};
use crate::keys::certificates::{Certified, load_installed};
use crate::keys::{self, KeysError};
use crate::recovery::encrypted::Identities;
use flate2::write::GzDecoder;
use hundi_gateway_storage::mirror::outbox::Replay;
use hundi_ledger::id::{NetworkId, PublicKey};
use hundi_ledger::record::Signed;
use hundi_ledger::record::network::Network;
use hundi_ledger::sign::Verifier;
use hundi_ledger::trust::Trust;
use hundi_node_runtime::home::Home;
use std::fs::File;
use std::io::{self, Error, Write};
use std::path::Path;
use std::thread;

/// Objects that are downloaded at once. A day has 8,640 increments, each a round trip.
const CONCURRENCY: usize = 16;

/// What a machine knows of its bank before the download. Anybody who can write to the address can
/// encrypt a whole other bank to the same recipients.
#[derive(Debug, Default)]
pub struct Anchor {
    network: Option<NetworkId>,
    /// The signing keys in the directory's key file.
    keys: Vec<PublicKey>,
    certificates: Vec<Certified>,
}

impl Anchor {
    /// Takes what the directory holds. `network` counts only if that has no genesis. Returns `None`
    /// if nothing identifies the bank.
    pub fn find(home: &Home, network: Option<NetworkId>) -> Result<Option<Self>, KeysError> {
        let network = home.network().ok().map(|it| it.id()).or(network);
        let (keys, certificates) = (keys::held_in_file(home)?, load_installed(home));
        let anchor = Self { network, keys, certificates: certificates.unwrap_or_default() };
        Ok((network.is_some() || !anchor.keys.is_empty()).then_some(anchor))
    }

    pub(super) fn of_bank(network: NetworkId, certificates: Vec<Certified>) -> Self {
        Self { network: Some(network), keys: Vec::new(), certificates }
    }

    /// Returns the key of `certificate` if it may sign for the bank of `folder`, which must be this one.
    pub(super) fn signer(
        &self,
        (genesis, certificate): (&[u8], &[u8]),
        folder: &str,
    ) -> Option<PublicKey> {
        let network = Network::decode(genesis).ok()?;
        let (id, trust) = (network.id(), Trust::new(network));
        let certificate = Signed::decode(&id, certificate).ok()?;
        let it = trust.verify_certificate(certificate, &mut Verifier::default()).ok()?;
        let is_retired = |own: &Certified| own.number == it.number && own.key != it.key;
        let is_trusted = bank_folder(id, it.bank) == folder
            && self.network.map_or_else(|| self.keys.contains(&it.key), |own| own == id)
            && self.certificates.iter().all(|own| own.bank == it.bank && !is_retired(own));
        is_trusted.then_some(it.key)
    }

    /// Whether the bank's folder may have this name.
    fn may_own(&self, folder: &str) -> bool {
        match (self.network, self.certificates.first()) {
            (Some(network), Some(own)) => folder == bank_folder(network, own.bank),
            (Some(network), None) => {
                folder.starts_with(&format!("hundi-{:.8}-", network.to_string()))
            }
            (None, _) => folder.starts_with("hundi-"),
        }
    }
}

/// The result of a download.
#[derive(Debug, Default)]
pub struct Fetched {
    /// The name of the series in the file.
    pub series: String,
    /// The bank's other series, newest first, each with the time at which it ends.
    pub other_series: Vec<(String, u64)>,
    /// The time up to which the file has every change, in Unix seconds.
    pub until: u64,
    /// The number of increments that were applied to the base.
    pub increments: u64,
    /// Each unusable object, and what is wrong with it.
    pub damage: Vec<String>,
    /// Whether that has cost changes. An older base can stand in for a damaged one.
    pub is_cut_short: bool,
}

pub(super) enum Failure {
    /// The address or the local disk fails, so another attempt may get further.
    Io(Error),
    Damage(String),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Io(error)
    }
}

/// Writes the newest state that the copy at `store` reaches to the mirror file `to`. `bank` chooses
/// among several banks at one address, and `series` another series than the newest.
pub fn fetch(
    store: &Store,
    (identities, anchor): (&Identities, &Anchor),
    (bank, series): (Option<u16>, Option<&str>),
    to: &Path,
) -> io::Result<Fetched> {
    let is_chosen = |it: &String| bank.is_none_or(|bank| it.ends_with(&format!("-{bank}")));
    let folders = store.list("", "")?.into_keys().filter(|it| anchor.may_own(it) && is_chosen(it));
    let folder = match &*Vec::from_iter(folders) {
        [] => {
            return Err(Error::other(
                "there is no copy of this bank: check the address, and that the key file and `keys` are this bank's",
            ));
        }
        [folder] => folder.clone(),
        all => {
            let why =
                format!("there are several banks ({}): add --network and --bank", all.join(", "));
            return Err(Error::other(why));
        }
    };
    let source = Source { store: &store.within(&folder), folder: &folder, identities, anchor };
    let (mut damage, all) = (Vec::new(), list_numbered(source.store, "")?);
    if let Some(name) = series.filter(|name| all.iter().all(|it| it != name)) {
        return Err(Error::other(format!("there is no series {name}, only: {}", all.join(", "))));
    }
    let by_age = all.iter().rev().enumerate();
    for (age, series) in by_age.filter(|(_, it)| series.is_none_or(|name| name == *it)) {
        let bases = list_bases(source.store, series)?;
        damage.extend(bases.is_empty().then(|| format!("{folder}/{series}: it has no base")));
        for base in bases.iter().rev() {
            match source.download(base, u64::MAX, to) {
                Ok(fetched) => {
                    let is_cut_short = fetched.is_cut_short || age > 0;
                    let damage = [damage, fetched.damage].concat();
                    let others = all.iter().rev().filter(|it| *it != series);
                    let other_series =
                        others.filter_map(|it| Some((it.clone(), source.end_of(it)?))).collect();
                    let series = series.clone();
                    return Ok(Fetched { series, other_series, damage, is_cut_short, ..fetched });
                }
                Err(Failure::Damage(why)) => damage.push(why),
                Err(Failure::Io(error)) => return Err(error),
            }
        }
    }
    let first = damage.first().map_or("it has no series", |it| it);
    Err(Error::other(format!(
        "no base can be used. {first}. Check that --identity is a key of `backup_recipients`"
    )))
}

/// One bank's folder, and the means to read it.
pub(super) struct Source<'a> {
    pub(super) store: &'a Store,
    pub(super) folder: &'a str,
    pub(super) identities: &'a Identities,
    pub(super) anchor: &'a Anchor,
}

impl Source<'_> {
    /// Writes `base` to the file `to`, and applies its increments up to number `last` or the first
    /// unusable one.
    pub(super) fn download(&self, base: &str, last: u64, to: &Path) -> Result<Fetched, Failure> {
        let Opened { content: Manifest { at, parts, .. }, signer, .. } = self.manifest(base)?;
        let (mut file, parts) = (File::create(to)?, Vec::from_iter(parts.iter().enumerate()));
        for some in parts.chunks(CONCURRENCY) {
            for part in in_parallel(some, |(index, hash)| self.part(&part_name(base, *index), hash))
            {
                file.write_all(&part?)?;
            }
        }
        drop(file);
        let (mut replay, mut series) = Replay::open(to).map_err(|why| self.damage(base, why))?;
        let listed = list_increments(self.store, &series.name, series.increments)?;
        let last = listed.iter().map(|(number, _)| *number).max().unwrap_or(0).min(last);
        let mut fetched = Fetched { until: at, ..Fetched::default() };
        for first in (series.increments + 1..=last).step_by(CONCURRENCY) {
            let numbers = (first..=last).take(CONCURRENCY);
            let names = Vec::from_iter(numbers.map(|it| increment_name(&series.name, it)));
            for (name, link) in names.iter().zip(in_parallel(&names, |it| self.link(it, signer))) {
                let applied = link.and_then(|Opened { content, digest, .. }| {
                    if content.previous != series.previous {
                        return Err(self.damage(name, "it does not follow the increment before it"));
                    }
                    replay.apply(content.increment).map_err(|it| Error::other(it.to_string()))?;
                    (series.previous, fetched.until) = (digest, content.at.max(fetched.until));
                    Ok(())
                });
                match applied {
                    Ok(()) => fetched.increments += 1,
                    Err(Failure::Damage(why)) => {
                        let damage = vec![format!("{why}. Nothing from there on was applied")];
                        return Ok(Fetched { damage, is_cut_short: true, ..fetched });
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(fetched)
    }

    /// Returns the time of the last object of `series`, or `None` if it has no usable base.
    fn end_of(&self, series: &str) -> Option<u64> {
        let mut bases = list_bases(self.store, series).ok()?.into_iter().rev();
        let (after, base) =
            bases.find_map(|it| leading_number(&it).zip(self.manifest(&it).ok()))?;
        let last = list_increments(self.store, series, after).ok()?.pop();
        let link = last.and_then(|it| self.link(&increment_name(series, it.0), base.signer).ok());
        Some(link.map_or(0, |it| it.content.at).max(base.content.at))
    }

    fn manifest(&self, base: &str) -> Result<Opened<Manifest>, Failure> {
        let name = format!("{base}/{MANIFEST}");
        let manifest = object::open((&name, &self.get(&name)?), self.identities, None);
        let manifest: Opened<Manifest> = manifest.map_err(|why| self.damage(&name, why))?;
        let Manifest { genesis, certificate, .. } = &manifest.content;
        if self.anchor.signer((genesis, certificate), self.folder) != Some(manifest.signer) {
            return Err(self.damage(&name, "it is forged, or belongs to another bank"));
        }
        Ok(manifest)
    }

    fn part(&self, name: &str, hash: &[u8; 32]) -> Result<Vec<u8>, Failure> {
        let (sealed, mut plain) = (self.get(name)?, GzDecoder::new(Vec::new()));
        if blake3::hash(&sealed) != *hash {
            return Err(self.damage(name, "it is truncated, damaged or forged"));
        }
        self.identities.decrypt(&sealed, &mut plain).map_err(|why| self.damage(name, why))?;
        Ok(plain.finish()?)
    }

    fn link(&self, name: &str, signer: PublicKey) -> Result<Opened<Link>, Failure> {
        let link = object::open((name, &self.get(name)?), self.identities, Some(signer));
        link.map_err(|why| self.damage(name, why))
    }

    fn get(&self, name: &str) -> Result<Vec<u8>, Failure> {
        self.store.get(name)?.ok_or_else(|| self.damage(name, "it is missing"))
    }

    fn damage(&self, name: &str, why: impl std::fmt::Display) -> Failure {
        Failure::Damage(format!("{}/{name}: {why}", self.folder))
    }
}

fn in_parallel<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    thread::scope(|scope| {
        let threads = Vec::from_iter(items.iter().map(|item| scope.spawn(|| work(item))));
        let join = |it: thread::ScopedJoinHandle<'_, R>| it.join();
        threads
            .into_iter()
            .map(|it| join(it).unwrap_or_else(|it| std::panic::resume_unwind(it)))
            .collect()
    })
}
