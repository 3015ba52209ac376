//! Stores payouts and their rows. A row holds account IDs and amounts, but nothing that a file says
//! about a person, so erasing a payee needs nothing here. Erasing the payer deletes her payouts.

use crate::dto::payouts::{Payout, PayoutRowStatus, PayoutStatus, PayoutTally};
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::id::PayoutId;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_service::money::plain_digit;
use hundi_service::pasted::is_invisible;
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization;

/// The rows in one record, which are paid between two updates of the progress.
pub(super) const CHUNK_ROWS: usize = 500;
/// Similar lists within this time are pointed out. Weekly wages are not.
const ALIKE_SECONDS: u64 = 6 * 86_400;

pub(super) const DRAFTS: Collection<Batch> = Collection::of_work("payout draft");
/// An ID starts with its time, so these sort oldest first.
pub(super) const APPROVED: Collection<Batch> = Collection::of("payout");
/// The approved payouts that are not done.
pub(super) const PAYING: Collection<PayoutId> = Collection::of_work("payout under way");
pub(super) const CHUNKS: Collection<Vec<Line>> = Collection::of("payout rows");
/// The last approved payout of each name, by [`name_hash`].
pub(super) const LATEST: Collection<PayoutId> = Collection::of("latest payout of a name");
/// The last approved payout of each hash in a [`Batch::sample`].
const ALIKE: Collection<PayoutId> = Collection::of("latest payout of a row");

/// A payout without its rows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Batch {
    pub(super) id: PayoutId,
    pub(super) status: PayoutStatus,
    pub(super) is_dry_run: bool,
    pub(super) created_at: u64,
    pub(super) expires_at: u64,
    /// When it was approved, or last made progress.
    pub(super) touched_at: u64,
    pub(super) name: String,
    pub(super) account: [u8; 16],
    pub(super) currency: String,
    /// The last approved payout of this name when the file was checked.
    pub(super) follows: Option<PayoutId>,
    /// The lowest hashes of a payee with her amount. Similar lists share most of them (MinHash).
    pub(super) sample: Vec<[u8; 16]>,
    /// Not stored, because erasing the other payout's payer would miss it.
    #[serde(skip)]
    pub(super) same_as: Option<String>,
    pub(super) file_total_minor: u64,
    /// The total that was due when the file was checked.
    pub(super) planned_minor: u64,
    pub(super) tallies: Tallies,
    pub(super) chunks: u32,
    pub(super) chunks_done: u32,
    pub(super) columns: Vec<String>,
    pub(super) ignored: Vec<String>,
}

/// A row of a payout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Line {
    pub(super) row: u64,
    pub(super) status: PayoutRowStatus,
    /// Whether it was due when the file was checked.
    pub(super) is_planned: bool,
    pub(super) account: Option<[u8; 16]>,
    pub(super) minor: u64,
    pub(super) detail: Option<String>,
}

/// The number and sum of the rows in each status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Tallies([(u64, u64); 5]);

impl Tallies {
    pub(super) fn add(&mut self, status: PayoutRowStatus, minor: u64) {
        let (rows, sum) = &mut self.0[status as usize];
        (*rows, *sum) = (*rows + 1, sum.saturating_add(minor));
    }

    pub(super) fn remove(&mut self, status: PayoutRowStatus, minor: u64) {
        let (rows, sum) = &mut self.0[status as usize];
        (*rows, *sum) = (rows.saturating_sub(1), sum.saturating_sub(minor));
    }

    pub(super) fn of(&self, status: PayoutRowStatus) -> PayoutTally {
        let (rows, amount_minor) = self.0[status as usize];
        PayoutTally { rows, amount_minor }
    }
}

/// Returns what counts of a payout's name: not its case, spaces, punctuation or script of digits.
/// References derive from this, so it must never change.
pub fn name_key(name: &str) -> String {
    let is_between =
        |it: char| it.is_whitespace() || it.is_ascii_punctuation() || "–—’".contains(it);
    let letters = name.nfkc().flat_map(char::to_lowercase).map(plain_digit);
    let (mut key, mut has_gap) = (String::new(), false);
    for letter in letters.filter(|it| !is_invisible(*it)) {
        if is_between(letter) {
            has_gap = true;
            continue;
        }
        // 1/11 is not 11/1.
        if has_gap && letter.is_ascii_digit() && key.ends_with(|it: char| it.is_ascii_digit()) {
            key.push(' ');
        }
        key.push(letter);
        has_gap = false;
    }
    key
}

pub(super) fn name_hash(name: &str) -> [u8; 32] {
    blake3::derive_key("hundi 2027 payout name", name_key(name).as_bytes())
}

/// Derives the reference of the one payment that `payee` can get under a name. The payer is left out,
/// so that a rerun from another account pays nobody twice either.
pub(super) fn reference(name_hash: &[u8; 32], payee: &[u8; 16]) -> [u8; 16] {
    let hash = blake3::keyed_hash(name_hash, payee);
    std::array::from_fn(|at| hash.as_bytes()[at])
}

impl Batch {
    pub(super) fn payer(&self) -> CustomerId {
        CustomerId(self.account)
    }

    pub(super) fn currency(&self) -> Result<Currency, Problem> {
        Currency::new(&self.currency).map_err(Problem::internal)
    }

    pub(super) fn chunk_key(&self, chunk: u32) -> Vec<u8> {
        [&self.id.0[..], &chunk.to_be_bytes()].concat()
    }

    pub(super) fn lines(&self, db: &dyn Database, chunk: u32) -> Result<Vec<Line>, StoreError> {
        CHUNKS
            .get(db, &self.chunk_key(chunk))?
            .ok_or_else(|| StoreError::invalid_row("payout rows"))
    }

    pub(super) fn render(&self) -> Payout {
        Payout {
            id: self.id.to_string(),
            status: self.status,
            created_at: self.created_at,
            expires_at: (self.status == PayoutStatus::Draft).then_some(self.expires_at),
            name: self.name.clone(),
            account: self.payer().to_string(),
            currency: self.currency.clone(),
            file_total_minor: self.file_total_minor,
            due: self.tallies.of(PayoutRowStatus::Due),
            paid: self.tallies.of(PayoutRowStatus::Paid),
            paid_before: self.tallies.of(PayoutRowStatus::PaidBefore),
            skipped: self.tallies.of(PayoutRowStatus::Skipped),
            failed: self.tallies.of(PayoutRowStatus::Failed),
            columns: self.columns.clone(),
            ignored: self.ignored.clone(),
            same_as: self.same_as.clone(),
        }
    }
}

pub(super) fn find(db: &dyn Database, id: PayoutId, now: u64) -> Result<Option<Batch>, StoreError> {
    // In this order, an approval between the two reads hides nothing.
    let draft = DRAFTS.get(db, &id.0)?;
    match APPROVED.get(db, &id.0)? {
        Some(batch) => Ok(Some(batch)),
        None => draft.map(|it| with_same_as(db, it, now)).transpose(),
    }
}

/// Names another payout that has most of a draft's rows. It may have started while the draft waited.
pub(super) fn with_same_as(db: &dyn Database, draft: Batch, now: u64) -> Result<Batch, StoreError> {
    let mut names = Vec::new();
    for id in ALIKE.get_any(db, &draft.sample)? {
        let recent = APPROVED.get(db, &id.0)?.filter(|it| now < it.touched_at + ALIKE_SECONDS);
        names.extend(recent.map(|it| it.name).filter(|it| name_key(it) != name_key(&draft.name)));
    }
    let is_most = 2 * names.len() > draft.sample.len();
    let same_as = names.into_iter().min().filter(|_| is_most);
    Ok(Batch { same_as, ..draft })
}

pub(super) fn add_draft(
    db: &dyn Database,
    batch: &Batch,
    lines: &[Line],
) -> Result<(), StoreError> {
    let mut all = vec![DRAFTS.adding(&batch.id.0, Some(batch.account), batch)?];
    for (at, chunk) in (0..).zip(lines.chunks(CHUNK_ROWS)) {
        all.push(CHUNKS.adding(&batch.chunk_key(at), Some(batch.account), &chunk.to_vec())?);
    }
    db.change(&all).map(drop)
}

/// Starts a draft. Returns `None` if another payout of its name has started since it was checked,
/// because its total would then be wrong.
pub(super) fn approve(
    db: &dyn Database,
    draft: Batch,
    now: u64,
) -> Result<Option<Batch>, StoreError> {
    let (id, name) = (draft.id, name_hash(&draft.name));
    let latest = match &draft.follows {
        Some(earlier) => LATEST.swap(db, &name, earlier, &id)?,
        None => Some(LATEST.add(db, &name, None, id)?),
    };
    if latest != Some(id) {
        return Ok(None);
    }
    let batch = Batch { status: PayoutStatus::Paying, touched_at: now, same_as: None, ..draft };
    let mut all = vec![
        DRAFTS.forgetting(&id.0),
        APPROVED.adding(&id.0, Some(batch.account), &batch)?,
        PAYING.adding(&id.0, None, &id)?,
    ];
    for hash in &batch.sample {
        all.extend([ALIKE.forgetting(hash), ALIKE.adding(hash, Some(batch.account), &id)?]);
    }
    db.change(&all)?;
    Ok(Some(batch))
}

/// Deletes the drafts that expired before `time`.
pub(super) fn delete_drafts(db: &dyn Database, time: u64) -> Result<(), StoreError> {
    for draft in DRAFTS.all(db)?.into_iter().filter(|it| it.expires_at < time) {
        let chunks = (0..draft.chunks).map(|at| CHUNKS.forgetting(&draft.chunk_key(at)));
        db.change(&Vec::from_iter(chunks.chain([DRAFTS.forgetting(&draft.id.0)])))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_ignores_how_it_is_typed() {
        for name in ["Wages, January 2027", " wages january २०२७.", "WAGES–January2027"] {
            assert_eq!(name_key(name), "wagesjanuary2027");
        }
        assert_ne!(name_key("Wages 1/11"), name_key("Wages 11/1"));
        assert_ne!(name_key("मजदूरी मई"), name_key("मजदूरी जून"));
    }

    #[test]
    fn reference_never_changes() {
        let found = reference(&name_hash("Wages, January 2027"), &[7; 16]);
        assert_eq!(PayoutId(found).to_string(), "0c1692b1faaf096854e239c7c22332c5");
    }
}
