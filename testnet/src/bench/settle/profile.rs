//! Breaks the time per payment down by stage. One thread drives the bank and its store as the bank
//! thread would. The bank's internal steps are timed by repeating them separately on the same
//! payments.

use super::world::{World, now, secrets};
use crate::bench::measure::thread_ns;
use crate::town::process::check_interrupted;
use anyhow::{Context, Result, bail};
use hundi_gateway_storage::journal::{JournalStore, Unit};
use hundi_journal::bank::Bank;
use hundi_journal::input::Input;
use hundi_journal::limits::SHARED_SECRETS_MAX;
use hundi_journal::output::Outputs;
use hundi_ledger::id::PublicKey;
use hundi_ledger::record::entry::Entry;
use hundi_ledger::record::item::Item;
use hundi_ledger::seal::shared::SharedSecrets;
use hundi_ledger::seal::{Shared, content_key, open};
use hundi_ledger::sign::Verifier;
use std::collections::{BTreeMap, btree_map};
use std::path::Path;
use std::time::Instant;

/// Time spent in each stage of settlement, in nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stages {
    /// Time spent decoding and hashing the submitted payments, in nanoseconds.
    pub decode: u64,
    /// Time spent on batch signature verification on one core, in nanoseconds.
    pub verify: u64,
    /// Time spent on key agreement with payers whose shared secret is not cached, in nanoseconds.
    pub agree: u64,
    /// Time spent decrypting the payment bodies, in nanoseconds.
    pub open: u64,
    /// Time spent creating, signing and recording one checkpoint (statement of outcomes) per payer
    /// after all batches, in nanoseconds.
    pub sign: u64,
    /// Time spent in the remaining settlement logic (rules, postings and the journal's hash chain),
    /// in nanoseconds.
    pub decide: u64,
    /// Time spent encoding journal events to determine their size, and copying them, in
    /// nanoseconds.
    pub encode: u64,
    /// CPU time spent writing to the journal's store, in nanoseconds.
    pub store: u64,
    /// Time spent waiting for disk writes to complete, in nanoseconds.
    pub wait: u64,
}

impl Stages {
    /// Returns each stage's name and time.
    pub fn named(&self) -> [(&'static str, u64); 9] {
        [
            ("decode", self.decode),
            ("verify", self.verify),
            ("agree", self.agree),
            ("open", self.open),
            ("sign", self.sign),
            ("decide", self.decide),
            ("encode", self.encode),
            ("store", self.store),
            ("wait", self.wait),
        ]
    }

    /// Returns the total time of all stages.
    pub fn total(&self) -> u64 {
        self.named().iter().map(|(_, ns)| ns).sum()
    }
}

/// Time breakdown for one batch size.
#[derive(Clone, Copy, Debug)]
pub struct Profile {
    /// Number of payments per batch.
    pub batch: usize,
    /// Total number of payments.
    pub payments: u64,
    /// Number of checkpoints (statements of outcomes) that the bank signed for the payments.
    pub checkpoints: u64,
    /// Time spent in each stage of settlement, summed over all batches.
    pub stages: Stages,
}

/// Profiles `batches` batches of `batch` payments each.
///
/// # Errors
/// Fails if the store or the bank returns an error.
pub(super) fn profile(world: &World, dir: &Path, batch: usize, batches: usize) -> Result<Profile> {
    let dir = tempfile::tempdir_in(dir).context("cannot make a directory for the store")?;
    let ((mut bank, _), journal) = world.start(&dir.path().join("journal"))?;
    let mut profile = Profile { batch, payments: 0, checkpoints: 0, stages: Stages::default() };
    let (mut shared, keys) = (SharedSecrets::new(SHARED_SECRETS_MAX), secrets().keys());
    // Warm up with one payment per payer, to match a bank that has been running.
    let (known, items) = world.items.split_at(world.authors.len());
    for items in known.chunks(batch) {
        check_interrupted()?;
        time_steps(world, &bank, &mut shared, items)?;
        let input = Input::Submit { items: items.to_vec() };
        append(&*journal, bank.handle(now(), [5; 32], input, &keys)?, &mut Stages::default())?;
    }
    for items in items.chunks_exact(batch).take(batches) {
        check_interrupted()?;
        let parts = time_steps(world, &bank, &mut shared, items)?;
        let input = Input::Submit { items: items.to_vec() };
        let (decide, outputs) = timed(|| bank.decide(now(), [5; 32], input, &keys));
        let stages = &mut profile.stages;
        append(&*journal, outputs?, stages)?;
        let known = parts.decode + parts.verify + parts.agree + parts.open;
        stages.decode += parts.decode;
        stages.verify += parts.verify;
        stages.agree += parts.agree;
        stages.open += parts.open;
        stages.decide += decide.saturating_sub(known);
        profile.payments += batch as u64;
    }
    let (sign, outputs) = timed(|| bank.sign_checkpoints(now(), [5; 32], &keys));
    profile.stages.sign = sign;
    profile.checkpoints = outputs.records.len() as u64;
    append(&*journal, outputs, &mut profile.stages)?;
    Ok(profile)
}

/// Times of the bank's internal steps that can be measured separately, in nanoseconds.
struct StepTimes {
    decode: u64,
    verify: u64,
    agree: u64,
    open: u64,
}

/// Times decoding, verification, key agreement and decryption of `items`. `known` mirrors the
/// bank's cache of shared secrets, so that both perform the same key agreements.
fn time_steps(
    world: &World,
    bank: &Bank,
    known: &mut SharedSecrets,
    items: &[Vec<u8>],
) -> Result<StepTimes> {
    let network = world.network().id();
    let (decode, entries) = timed(|| {
        let decode = |bytes: &Vec<u8>| match Item::decode(&network, bytes) {
            Ok(Item::Entry(entry)) => {
                std::hint::black_box(blake3::hash(bytes));
                Ok(entry)
            }
            _ => bail!("a payment is an entry"),
        };
        items.iter().map(decode).collect::<Result<Vec<Entry>>>()
    });
    let mut entries = entries?;
    let (verify, verified) = timed(|| {
        entries.sort_by_key(|entry| entry.header().author);
        Entry::verify_all(entries, [9; 32], &mut Verifier::default())
    });
    let Ok(verified) = verified else { bail!("a signature of the bench does not hold") };
    let own = secrets().sealing();
    let (agree, shared) = timed(|| -> Result<BTreeMap<PublicKey, Shared>> {
        let mut shared = BTreeMap::new();
        for entry in &verified {
            let key = entry.header().author.key;
            if let btree_map::Entry::Vacant(place) = shared.entry(key) {
                let author = bank.authors().get(&key).context("an author that is enrolled")?;
                place.insert(known.agree(&own, &author.sealing)?);
            }
        }
        Ok(shared)
    });
    let shared = shared?;
    let (open, opened) = timed(|| {
        let opens = |entry: &Entry| {
            let header = entry.header();
            let Some(shared) = shared.get(&header.author.key) else { return false };
            let key = content_key(&network, shared, &header.head());
            open(&network, header, entry.body(), &key).is_ok()
        };
        verified.iter().all(|entry| opens(entry))
    });
    if !opened {
        bail!("a payment does not open");
    }
    Ok(StepTimes { decode, verify, agree, open })
}

/// Persists the bank's outputs as the bank thread does, and adds the time taken to `stages`.
fn append(journal: &dyn JournalStore, outputs: Outputs, stages: &mut Stages) -> Result<()> {
    let (encode, unit) = timed(|| {
        let bytes: usize = outputs.events.iter().map(|event| event.encode().len()).sum();
        std::hint::black_box(bytes);
        Unit { events: outputs.events.clone(), records: outputs.records, accounts: Vec::new() }
    });
    let from = Instant::now();
    let (store, appended) = timed(|| journal.append(&unit));
    appended?;
    let wall = u64::try_from(from.elapsed().as_nanos())?;
    stages.encode += encode;
    stages.store += store;
    stages.wait += wall.saturating_sub(store);
    Ok(())
}

/// Runs `work`. Returns its thread CPU time in nanoseconds, and its result.
fn timed<T>(work: impl FnOnce() -> T) -> (u64, T) {
    let from = thread_ns();
    let done = work();
    (thread_ns().saturating_sub(from), done)
}
