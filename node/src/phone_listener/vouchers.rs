//! Voucher relay on a village hub ([`hundi_ledger::voucher`]). Shops upload claims; travelling
//! phones (couriers) carry them to the bank and bring back its responses. Each is a file in a
//! directory beside the store. Losing it is harmless, because a shop resubmits a claim until it has
//! a response.
//!
//! The hub ranks the claims for each voucher by arrival. A shop sees the earlier claims at the
//! point of sale, and phones submit claims in that order, so the bank pays the first shop.

use crate::home::replace_private;
use hundi_ledger::id::{AuthorId, NetworkId};
use hundi_ledger::replica::Replica;
use hundi_ledger::trust::Trust;
use hundi_ledger::voucher::{Code, KEPT_SECONDS, Number, Outcome};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

/// Maximum number of stored claims: in total, and per voucher (its holder can sign it over to any
/// number of shops).
const RECORDS_MAX: (usize, usize) = (10_000, 8);
/// Maximum number of codes uploaded, and returned, in one request.
const CODES_PER_REQUEST_MAX: usize = 500;

/// A wallet's request to upload and fetch voucher codes.
#[derive(Debug, Deserialize)]
pub(super) struct VoucherSyncRequest {
    /// Voucher claims and bank responses to upload.
    codes: Vec<String>,
    /// The shop for which the wallet wants the bank's responses.
    payee: Option<String>,
    /// Whether the wallet acts as a courier, taking pending claims to the bank.
    carries: bool,
    /// Whether the wallet supports claim ranks (order of arrival). Older wallets do not.
    #[serde(default)]
    ranked: bool,
}

/// A voucher claim or a bank's response to one, as returned by the hub.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum RelayedCode {
    Plain(String),
    Ranked { code: String, rank: usize },
}

/// The trusted bank keys, and each bank's latest signed time.
#[derive(Debug)]
pub(super) struct Banks(Trust, BTreeMap<u16, u32>);

impl Banks {
    pub(super) fn of(replica: &Replica) -> Self {
        let banks = replica.trust().network().definition().banks.iter();
        Self(
            replica.trust().clone(),
            banks.map(|it| (it.number.0, replica.bank_time(it.number))).collect(),
        )
    }
}

type ClaimKey = (Number, AuthorId);

#[derive(Debug)]
struct VoucherRecord {
    text: String,
    until: u32,
    outcome: Option<Outcome>,
    /// The number of shops that presented this voucher earlier.
    rank: usize,
}

/// File-backed store of voucher claims and the bank's responses.
#[derive(Debug)]
pub(super) struct VoucherStore {
    dir: PathBuf,
    held: Option<BTreeMap<ClaimKey, VoucherRecord>>,
}

fn read(network: &NetworkId, text: &str) -> Option<(Code, ClaimKey, VoucherRecord)> {
    let code = Code::read(network, text).ok()?;
    let (number, until, payee, outcome) = code.about()?;
    let text = code.text();
    Some((code, (number, payee), VoucherRecord { text, until, outcome, rank: 0 }))
}

/// Parses a stored file: the rank, a space and the code. Earlier releases stored only the code.
fn read_stored(network: &NetworkId, text: &str) -> Option<(ClaimKey, VoucherRecord)> {
    let (_, key, record) = read(network, text)?;
    let rank = text.split_once(' ').and_then(|(rank, _)| rank.parse().ok()).unwrap_or(0);
    Some((key, VoucherRecord { rank, ..record }))
}

impl VoucherStore {
    /// Creates the store. The directory is read lazily, on the first request.
    pub(super) fn new(dir: PathBuf) -> Self {
        Self { dir, held: None }
    }

    /// Stores the codes that a wallet uploads, and returns the codes that it should receive.
    pub(super) fn sync_codes(
        &mut self,
        Banks(trust, times): &Banks,
        request: &VoucherSyncRequest,
    ) -> Vec<RelayedCode> {
        let (dir, network) = (&self.dir, trust.network().id());
        let path = |(number, payee): &ClaimKey| dir.join(format!("{number}-{payee}"));
        let held = self.held.get_or_insert_with(|| {
            let texts = fs::read_dir(dir)
                .into_iter()
                .flatten()
                .flatten()
                .filter_map(|it| fs::read_to_string(it.path()).ok());
            texts.filter_map(|text| read_stored(&network, &text)).collect()
        });
        // Expire by bank-signed time, because a hub's clock may be wrong after a power cut.
        let is_old = |place: &ClaimKey, it: &VoucherRecord| {
            times.get(&place.1.bank.0) > Some(&it.until.saturating_add(KEPT_SECONDS))
        };
        held.extract_if(.., |place, it| is_old(place, it))
            .for_each(|(place, _)| drop(fs::remove_file(path(&place))));
        let mut presented = BTreeSet::new();
        for (code, place, mut new) in
            request.codes.iter().take(CODES_PER_REQUEST_MAX).filter_map(|text| read(&network, text))
        {
            if new.outcome.is_none() {
                presented.insert(place.0);
            }
            let progress =
                |it: &VoucherRecord| (it.outcome.is_some(), it.outcome == Some(Outcome::Again));
            let old = held.get(&place);
            new.rank =
                old.map_or_else(|| held.keys().filter(|it| it.0 == place.0).count(), |it| it.rank);
            let has_room = held.len() < RECORDS_MAX.0 && new.rank < RECORDS_MAX.1;
            let is_news = old.map_or(has_room, |old| progress(&new) > progress(old));
            if !is_news || is_old(&place, &new) || code.verify(trust, place.1.bank).is_err() {
                continue;
            }
            // If this fails, the write below reports the error.
            drop(fs::create_dir_all(dir));
            let stored = format!("{} {}", new.rank, new.text);
            if let Err(error) = replace_private(&path(&place), stored.as_bytes()) {
                tracing::warn!(%error, "failed to persist a voucher: it is held in memory only");
            }
            held.insert(place, new);
        }
        let payee: Option<AuthorId> = request.payee.as_ref().and_then(|it| it.parse().ok());
        let mut first_open = BTreeMap::new();
        for ((number, _), it) in held.iter().filter(|(_, it)| it.outcome.is_none()) {
            let first = first_open.entry(*number).or_insert(it.rank);
            *first = it.rank.min(*first);
        }
        let is_presented = |number: &Number| request.ranked && presented.contains(number);
        let is_wanted = |(number, whose): &ClaimKey, it: &VoucherRecord| match it.outcome {
            _ if is_presented(number) => true,
            Some(_) => Some(*whose) == payee,
            // An older wallet would reorder competing claims on its way to the bank, so it gets
            // them one at a time.
            None => request.carries && (request.ranked || first_open.get(number) == Some(&it.rank)),
        };
        let mut wanted: Vec<_> = held.iter().filter(|(place, it)| is_wanted(place, it)).collect();
        // Vouchers presented in this request come first, then unexpired claims by deadline.
        wanted.sort_by_key(|((number, shop), it)| {
            let is_expired = times.get(&shop.bank.0) >= Some(&it.until);
            (!is_presented(number), is_expired, it.until, it.rank)
        });
        let relay = |it: &VoucherRecord| {
            if request.ranked {
                RelayedCode::Ranked { code: it.text.clone(), rank: it.rank }
            } else {
                RelayedCode::Plain(it.text.clone())
            }
        };
        wanted.into_iter().take(CODES_PER_REQUEST_MAX).map(|(_, it)| relay(it)).collect()
    }
}
