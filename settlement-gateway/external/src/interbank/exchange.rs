//! Copies the shared logs between two banks. No cursor is stored: each request states what its sender
//! holds, and thereby acknowledges it.
//!
//! Records travel only in replies, which quote their request. A delayed message therefore cannot
//! deliver a record whose number a restored bank has used again.

use super::link::{self, Bytes, Request};
use super::logs::{self, History, Log, with_history};
use super::{Interbank, LinkState, Peer, lock};
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_payments::offline::clearing::stale_records;
use hundi_gateway_payments::offline::refusals;
use hundi_gateway_payments::offline::remittances::{self, Received};
use hundi_gateway_runtime::config::rails::Member;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_journal::clearing::Position;
use hundi_journal::rotation::StaleRecords;
use hundi_ledger::id::{BankNumber, Hash};
use hundi_ledger::money::Currency;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;

/// Records per log in one reply. A clearing has up to 16 KiB.
const PAGE: u32 = 32;
/// Requests per round, so that a long backlog does not keep its first payees waiting.
const PAGES_MAX: usize = 16;

/// How a bank settles with a member. Both must choose the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
pub(super) enum Mode {
    #[strum(to_string = "by hand")]
    Manual,
    #[strum(to_string = "in windows")]
    Windows,
    #[strum(to_string = "as a shard")]
    Shard,
}

impl Mode {
    pub(super) fn of(member: &Member) -> Self {
        match (member.is_shard, member.windows.is_empty()) {
            (true, _) => Self::Shard,
            (false, true) => Self::Manual,
            (false, false) => Self::Windows,
        }
    }
}

/// A bank's debt and claim in minor units, by currency, without those where both are zero.
pub(super) type Dues = BTreeMap<String, [i64; 2]>;

pub(super) fn dues(positions: &BTreeMap<Currency, Position>) -> Dues {
    let all =
        positions.iter().map(|(of, it)| (of.code(), [it.due_to, it.due_from].map(saturating_i64)));
    all.filter(|(_, due)| *due != [0, 0]).collect()
}

pub(super) async fn positions(
    app: &Service,
    peer: &Peer,
) -> Result<BTreeMap<Currency, Position>, Problem> {
    let member = peer.member.bank;
    Ok(app.bank.ask(move |bank| bank.positions(member)).await?)
}

#[derive(Serialize, Deserialize)]
pub struct Reply {
    logs: [Tail; 4],
    mode: Mode,
    dues: Dues,
    /// The remittance advice for the replier's clearings in `logs`. Earlier releases send none.
    #[serde(default)]
    remittances: Vec<Bytes>,
    /// The refusals of sales that the requester is to pay back. Earlier releases send none.
    #[serde(default)]
    refusals: Vec<Bytes>,
}

/// The part of a log that the requester lacks.
#[derive(Default, Serialize, Deserialize)]
struct Tail {
    last: u32,
    #[serde(flatten)]
    common: Fingerprint,
    records: Vec<Bytes>,
}

/// Identifies the latest record that both banks hold.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Fingerprint {
    /// The hash of its bytes, unless the other bank may hold a copy that was signed again.
    hash: Option<Bytes>,
    /// Its ID without its certificate. Release 0.2.0 sends none.
    terms: Option<Bytes>,
}

impl Fingerprint {
    fn of(
        history: &History,
        (log, number): (Log, u32),
        (own, stale): (BankNumber, Option<&StaleRecords>),
    ) -> Self {
        let Some(record) = history.find(log, number) else { return Self::default() };
        let (certificate, id) = log.identify(&history.network, &record).unzip();
        let is_void = stale.zip(certificate).is_some_and(|(stale, it)| stale.is_void_under(it));
        let is_unique = log.from != own || !is_void;
        Self {
            hash: is_unique.then(|| Bytes(blake3::hash(&record).as_bytes().to_vec())),
            terms: id.map(|it| Bytes(it.0.to_vec())),
        }
    }

    fn contradicts(self, other: Self) -> bool {
        let pair = self.terms.zip(other.terms).or(self.hash.zip(other.hash));
        pair.is_some_and(|(own, theirs)| own != theirs)
    }
}

/// The member's state at a complete exchange.
#[derive(Clone, Debug)]
pub(super) struct Summary {
    pub(super) at: u64,
    pub(super) numbers: [u32; 4],
    pub(super) mode: Mode,
    pub(super) dues: Dues,
    /// The refused sales that the member had yet to pay back.
    awaited: BTreeSet<Hash>,
}

impl Summary {
    /// Returns this bank's dues less the member's figures for them, where they differ.
    pub(super) fn differences(&self, mut own: Dues) -> Dues {
        for (currency, [their_debt, their_claim]) in &self.dues {
            let [debt, claim] = own.entry(currency.clone()).or_default();
            (*debt, *claim) =
                (debt.saturating_sub(*their_claim), claim.saturating_sub(*their_debt));
        }
        own.retain(|_, it| *it != [0, 0]);
        own
    }
}

/// The reason why an exchange is incomplete.
pub(super) struct Failure(pub(super) LinkState, pub(super) String);

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        Self(LinkState::Down, problem.to_dto().detail)
    }
}

/// Answers a member that holds the logs up to `theirs`. Changes nothing.
pub async fn answer(
    app: &Service,
    peer: &Peer,
    theirs: [u32; 4],
    has_refusals: bool,
) -> Result<Reply, Problem> {
    let [given, taken, signed, received] = logs::numbers(app, peer).await?;
    let (own, all) = ([taken, given, received, signed], Log::all(peer.member.bank, app.number));
    if has_refusals || own.iter().zip(&theirs).any(|(own, theirs)| own < theirs) {
        peer.wake.notify_one();
    }
    let (bank, stale) = (app.number, stale_records(app).await?);
    let logs = with_history(app, move |history, journal| {
        let mut tails: [Tail; 4] = Default::default();
        for (at, tail) in tails.iter_mut().enumerate() {
            let (log, last, common) = (all[at], own[at], own[at].min(theirs[at]));
            let records = history.read(journal, log, common + 1..=last.min(common + PAGE))?;
            let records = records.into_iter().map(Bytes).collect();
            let common = Fingerprint::of(history, (log, common), (bank, stale.as_ref()));
            *tail = Tail { last, common, records };
        }
        Ok(tails)
    });
    let (mut logs, dues) = (logs.await?, dues(&positions(app, peer).await?));
    for (log, tail) in all.into_iter().zip(&mut logs) {
        let records = mem::take(&mut tail.records).into_iter().map(|it| it.0).collect();
        tail.records = logs::export(app, log, records).await?.into_iter().map(Bytes).collect();
    }
    let own_clearings = Vec::from_iter(logs[1].records.iter().map(|it| it.0.clone()));
    let remittances =
        remittances::sign(app, &own_clearings).await?.into_iter().map(Bytes).collect();
    let refusals = refusals::encode(app, peer.member.bank).await?.into_iter().map(Bytes).collect();
    Ok(Reply { logs, mode: Mode::of(&peer.member), dues, remittances, refusals })
}

/// Lists the refused sales that the member has yet to pay back.
pub(super) async fn awaited(app: &Service, peer: &Peer) -> Result<BTreeSet<Hash>, Problem> {
    let member = peer.member.bank;
    Ok(app.bank.ask(move |bank| refusals::awaited(bank, member).into_iter().collect()).await?)
}

/// Whether any of the `awaited` sales was refused after the `latest` exchange.
pub(super) fn has_new(awaited: &BTreeSet<Hash>, latest: Option<&Summary>) -> bool {
    awaited.iter().any(|id| latest.is_none_or(|it| !it.awaited.contains(id)))
}

/// Imports all records that the member holds and this bank lacks, including this bank's own.
pub(super) async fn pull(app: &Service, peer: &Arc<Peer>) -> Result<Summary, Failure> {
    let all = Log::all(app.number, peer.member.bank);
    let mut own = logs::numbers(app, peer).await?;
    let awaited = awaited(app, peer).await?;
    let has_refusals = has_new(&awaited, lock(&peer.status).latest.as_ref());
    for _ in 0..PAGES_MAX {
        let Reply { logs: tails, mode, dues, remittances, refusals } =
            link::call(app, peer, Request::Exchange { numbers: own, has_refusals }).await?;
        let numbers = tails.each_ref().map(|it| it.last);
        let fingerprints = tails.each_ref().map(|it| it.common.clone());
        let (bank, stale) = (app.number, stale_records(app).await?);
        let conflict = with_history(app, move |history, _| {
            Ok(fingerprints.into_iter().enumerate().find_map(|(at, theirs)| {
                let common = (all[at], own[at].min(numbers[at]));
                let held = Fingerprint::of(history, common, (bank, stale.as_ref()));
                held.contradicts(theirs).then_some(common)
            }))
        });
        if let Some((Log { kind, from, .. }, number)) = conflict.await? {
            let detail = format!(
                "the two banks hold different copies of {kind} {number} of bank {from}, so clearing \
                 between them has stopped: see docs/operating/interbank.md"
            );
            return Err(Failure(LinkState::Conflict, detail));
        }
        if tails.iter().any(|it| !it.records.is_empty()) {
            let link = &app.domain::<Interbank>().link;
            let certificates =
                [app.number, peer.member.bank].map(|it| link.certificates(it)).concat();
            let advice = Vec::from_iter(remittances.into_iter().map(|it| it.0));
            let received = Received::verify(app, &advice, certificates);
            for ((log, last), tail) in all.into_iter().zip(own).zip(tails) {
                for (number, Bytes(record)) in (last + 1..=last + PAGE).zip(tail.records) {
                    logs::import(app, peer, (log, number), record, &received).await?;
                }
            }
            own = logs::numbers(app, peer).await?;
        }
        if own.iter().zip(&numbers).all(|(own, theirs)| own >= theirs) {
            refusals::import(app, refusals.iter().map(|it| &it.0[..])).await?;
            return Ok(Summary { at: app.clock.now(), numbers, mode, dues, awaited });
        }
    }
    Err(Failure(LinkState::Connecting, "still fetching the member's backlog".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_compared_by_terms_or_with_an_older_member_by_hash() {
        let own = Fingerprint { hash: Some(Bytes(vec![0])), terms: Some(Bytes(vec![0])) };
        for (fields, is_conflict) in [
            (r#""hash":"AQ==","terms":"AA==""#, false),
            (r#""hash":null,"terms":"AQ==""#, true),
            (r#""hash":"AA==""#, false),
            (r#""hash":"AQ==""#, true),
            (r#""hash":null"#, false),
        ] {
            let sent = format!(r#"{{"last":1,"records":[],{fields}}}"#);
            let tail: Tail = serde_json::from_str(&sent).unwrap();
            assert_eq!(own.clone().contradicts(tail.common), is_conflict, "{fields}");
        }
    }
}
