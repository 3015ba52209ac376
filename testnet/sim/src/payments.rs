//! The life of each payment in a run, as rows for `sim --csv`.
//!
//! The log is told what wallets and banks have reported anyway. It never reads a device or draws a
//! random number, so it cannot change a run. The entries of a split payment make one row. Refunds,
//! recalls and entries of other kinds make none.

use super::adversary::Kind as Adversary;
use super::identity::START;
use super::world::World;
use hundi_engine::wallet::{PaymentView, Purpose};
use hundi_journal::event::{Change, Event};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Kind;
use serde::Serialize;
use std::collections::BTreeMap;

/// The names of the fields of [`Row`], in order.
pub(super) const COLUMNS: [&str; 19] = [
    "seed",
    "payment",
    "payer",
    "payee",
    "payer_bank",
    "payer_honest",
    "payer_adversary",
    "payee_adversary",
    "reported",
    "entries",
    "amount_minor",
    "paid_minor",
    "claimed_ms",
    "signed_ms",
    "delivered_ms",
    "accepted_ms",
    "at_bank_ms",
    "decided_ms",
    "outcome",
];

/// One payment. `docs/internals/simulator.md` describes the fields.
#[derive(Debug, Serialize)]
pub(super) struct Row {
    seed: u64,
    payment: String,
    payer: Option<u32>,
    payee: Option<u32>,
    payer_bank: u16,
    payer_honest: bool,
    payer_adversary: Option<Adversary>,
    payee_adversary: Option<Adversary>,
    reported: bool,
    entries: usize,
    amount_minor: Option<u64>,
    paid_minor: u64,
    claimed_ms: Option<i64>,
    signed_ms: Option<u64>,
    delivered_ms: Option<u64>,
    accepted_ms: Option<u64>,
    at_bank_ms: Option<u64>,
    decided_ms: Option<u64>,
    outcome: &'static str,
}

/// Counts the payments that wallets reported as signed and banks settled in full.
pub(super) fn count_settled(rows: &[Row]) -> u64 {
    let settled = outcome_name(Some(Outcome::Settled));
    rows.iter().filter(|row| row.reported && row.outcome == settled).count() as u64
}

/// What is known of every entry of the kind payment.
#[derive(Default)]
pub(super) struct PaymentLog(BTreeMap<Hash, Entry>);

#[derive(Default)]
struct Entry {
    author: Option<AuthorId>,
    /// The payee's key, and its node if the payer's wallet reported the payment.
    payee: Option<AuthorId>,
    payee_node: Option<u32>,
    /// The longest list of the payment's entries that a wallet has shown. Empty unless it is split.
    parts: Vec<Hash>,
    minor: Option<u64>,
    paid_minor: u64,
    /// The signing time by the payer's clock, in Unix seconds.
    claimed: Option<u32>,
    signed_ms: Option<u64>,
    delivered_ms: Option<u64>,
    at_bank_ms: Option<u64>,
    decided_ms: Option<u64>,
}

impl PaymentLog {
    /// Records that a wallet reported a payment to the node `payee` as signed.
    pub(super) fn signed(&mut self, now_ms: u64, id: Hash, author: Option<AuthorId>, payee: u32) {
        let entry = self.0.entry(id).or_default();
        (entry.author, entry.payee_node) = (entry.author.or(author), Some(payee));
        entry.signed_ms.get_or_insert(now_ms);
    }

    /// Records an honest wallet's view of an entry by `author`. The wallet's own key is `me`.
    pub(super) fn shown(
        &mut self,
        now_ms: u64,
        view: &PaymentView,
        author: AuthorId,
        me: AuthorId,
    ) {
        if !matches!(view.purpose, Purpose::Payment { .. }) {
            return;
        }
        let entry = self.0.entry(view.id).or_default();
        entry.author = Some(author);
        (entry.minor, entry.claimed) = (Some(view.sum.minor()), Some(view.signed_at));
        if view.outgoing {
            entry.payee = entry.payee.or(view.party);
        } else {
            entry.payee = Some(me);
            entry.delivered_ms.get_or_insert(now_ms);
        }
        for id in &view.parts {
            let part = self.0.entry(*id).or_default();
            if part.parts.len() < view.parts.len() {
                part.parts.clone_from(&view.parts);
            }
        }
    }

    /// Records an event that has become durable at `bank`.
    pub(super) fn committed(
        &mut self,
        now_ms: u64,
        network: &NetworkId,
        bank: BankNumber,
        event: &Event,
    ) {
        for step in event.steps() {
            match step {
                Change::EntryReceived { header, .. } => {
                    let header = &header.header;
                    if header.kind == Kind::PAYMENT && header.author.bank == bank {
                        let entry = self.0.entry(header.id(network)).or_default();
                        entry.author = Some(header.author);
                        entry.minor = Some(header.amount.minor());
                        entry.claimed = Some(header.time);
                        entry.at_bank_ms.get_or_insert(now_ms);
                    }
                }
                Change::EntryOpened { entry, opened } => {
                    if let Some(entry) = self.0.get_mut(&entry) {
                        entry.payee = Some(opened.payee());
                    }
                }
                Change::Decided { entry, paid, .. } => {
                    if let Some(entry) = self.0.get_mut(&entry) {
                        (entry.decided_ms, entry.paid_minor) = (Some(now_ms), paid.minor());
                    }
                }
                _ => {}
            }
        }
    }
}

impl World {
    /// Returns a row for each payment so far, in the order in which they were first seen.
    pub(super) fn payment_rows(&self) -> Vec<Row> {
        let mut payments: BTreeMap<Hash, Vec<(&Hash, &Entry)>> = BTreeMap::new();
        for (id, entry) in &self.truth.log.0 {
            payments.entry(*entry.parts.first().unwrap_or(id)).or_default().push((id, entry));
        }
        let mut rows: Vec<Row> =
            payments.iter().filter_map(|(id, parts)| self.payment_row(id, parts)).collect();
        rows.sort_by_key(|row| row.signed_ms.or(row.delivered_ms).or(row.at_bank_ms));
        rows
    }

    fn payment_row(&self, id: &Hash, parts: &[(&Hash, &Entry)]) -> Option<Row> {
        let entries = || parts.iter().map(|(_, entry)| *entry);
        let author = entries().find_map(|it| it.author)?;
        let payee_key = entries().find_map(|it| it.payee);
        // A recall is a payment to the payer's own key.
        if payee_key == Some(author) {
            return None;
        }
        let owner = |key: AuthorId| self.truth.owners.get(&key).copied();
        let adversary = |node: Option<u32>| self.nodes[node? as usize].adversary;
        let payer = owner(author);
        let payee = payee_key.and_then(owner).or(entries().find_map(|it| it.payee_node));
        // Take outcomes from the current journal, because a restore may have lost some.
        let bank = self.hosts.iter().position(|host| host.number == author.bank);
        let books = bank.and_then(|at| self.truth.books.get(at));
        let outcome = |id: &Hash| books.and_then(|it| it.outcomes.get(id)).copied();
        let decided = parts.iter().filter(|(id, _)| outcome(id).is_some());
        let worst =
            parts.iter().map(|(id, _)| outcome(id)).find(|it| *it != Some(Outcome::Settled));
        let accepted_ms = |id: &Hash| self.truth.payments.get(id).and_then(|it| it.accepted_ms);
        let signed_ms = entries().filter_map(|it| it.signed_ms).min();
        let claimed = entries().filter_map(|it| it.claimed).min();
        Some(Row {
            seed: self.seed,
            payment: id.to_string(),
            payer,
            payee,
            payer_bank: author.bank.0,
            payer_honest: self.is_honest_key(&author),
            payer_adversary: adversary(payer),
            payee_adversary: adversary(payee),
            reported: signed_ms.is_some(),
            entries: parts.len(),
            amount_minor: entries()
                .map(|it| it.minor)
                .try_fold(0_u64, |sum, it| sum.checked_add(it?)),
            paid_minor: decided.map(|(_, it)| it.paid_minor).sum(),
            claimed_ms: claimed.map(|at| (i64::from(at) - i64::from(START)) * 1_000),
            signed_ms,
            delivered_ms: latest(entries().map(|it| it.delivered_ms)),
            accepted_ms: latest(parts.iter().map(|(id, _)| accepted_ms(id))),
            at_bank_ms: latest(entries().map(|it| it.at_bank_ms)),
            decided_ms: latest(parts.iter().map(|(id, it)| outcome(id).and(it.decided_ms))),
            outcome: outcome_name(worst.unwrap_or(Some(Outcome::Settled))),
        })
    }
}

/// Returns when the last entry of a payment reached a stage, or `None` if one never did.
fn latest(mut times_ms: impl Iterator<Item = Option<u64>>) -> Option<u64> {
    times_ms.try_fold(0_u64, |last, at_ms| Some(last.max(at_ms?)))
}

/// Returns the name of an outcome in the gateway's API.
fn outcome_name(outcome: Option<Outcome>) -> &'static str {
    match outcome {
        None => "pending",
        Some(Outcome::Settled) => "settled",
        Some(Outcome::Contested) => "contested",
        Some(Outcome::Returned) => "returned",
        Some(Outcome::RejectedUncovered) => "rejected_uncovered",
        Some(Outcome::RejectedLate) => "rejected_late",
        Some(Outcome::RejectedFrozen) => "rejected_frozen",
        Some(Outcome::RejectedUnopened) => "rejected_unopened",
        Some(Outcome::RejectedRefund) => "rejected_refund",
        Some(Outcome::RejectedRefused) => "rejected_refused",
        Some(Outcome::RejectedKind) => "rejected_kind",
    }
}
