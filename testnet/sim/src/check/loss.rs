//! Checks the rules for who is paid after a double spend, using only durable journal events.
//!
//! - The bank guarantees a fixed amount beyond the payer's reserved funds. All grants of one
//!   customer share one guarantee, and one payee gets at most half of it.
//! - A payment that reaches the bank after its claim deadline is never paid from a reserve or the
//!   guarantee.
//! - No reserved funds are released to a double spender while a timely payee is still waiting.

use hundi_journal::account::{Account, CustomerId, Party};
use hundi_journal::debt::{HoldReason, UnpaidEntry};
use hundi_journal::event::{Change, Event};
use hundi_ledger::id::{Hash, NetworkId, PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use std::collections::{BTreeMap, BTreeSet};

const HOUR_S: u64 = 3_600;

/// Tracks how much one bank guarantees to the payees of each customer's double spends, and how much
/// of that it has paid.
#[derive(Default)]
pub(in super::super) struct Losses {
    customers: BTreeMap<PublicKey, CustomerId>,
    /// The largest double-spend guarantee among each customer's spending grants, in minor units.
    guarantees: BTreeMap<CustomerId, u64>,
    claims_until: BTreeMap<(PublicKey, Serial), u64>,
    /// Each entry's author, grant and arrival time. Zero-amount entries have no time, because they
    /// cannot be late.
    entries: BTreeMap<Hash, (PublicKey, Serial, Option<u64>)>,
    provisional: BTreeMap<Hash, (CustomerId, Party, u64)>,
    /// Entries settled in a journal that was since replaced. They count as timely whenever they are
    /// resubmitted, unless they become debts outside a review.
    pub(in super::super) settled_before: BTreeSet<Hash>,
    debts: BTreeSet<Hash>,
    /// When the bank first detected a double spend by each author.
    contradicted: BTreeMap<PublicKey, u64>,
    /// Log entries of double spenders that still await payment, with their payers.
    waiting: BTreeMap<Hash, PublicKey>,
    /// Bank time at the last bulletin, and the clock time from which it advances again.
    bulletin: Option<(u64, u64)>,
    /// Description of the first violation of the rules for paying double spends.
    pub(super) violation: Option<String>,
}

impl Losses {
    pub(super) fn feed(&mut self, event: &Event, network: &NetworkId) {
        for step in event.steps() {
            self.apply_change(step, event, network);
        }
    }

    fn apply_change(&mut self, step: Change, event: &Event, network: &NetworkId) {
        let at = self.bank_time(event.at);
        if let Some(debt) = UnpaidEntry::of(&step) {
            // A review's debt is a timely payment, with a claim on the reserves and the guarantee.
            if debt.held != Some(HoldReason::Review) {
                self.debts.insert(debt.entry);
            }
            // A charged debt is collected from the released reserve.
            if debt.held.is_none() {
                self.waiting.remove(&debt.entry);
            }
        }
        match step {
            Change::BulletinSigned { .. } => self.follow_bulletin(event.at),
            Change::Enrolled { author, customer, .. } => {
                self.customers.insert(author, customer);
            }
            Change::GrantIssued { grant, .. } => {
                let author = grant.author.key;
                self.claims_until.insert((author, grant.serial), grant.claim_until.into());
                if let Some(customer) = self.customers.get(&author) {
                    let most = self.guarantees.entry(*customer).or_default();
                    *most = (*most).max(grant.guarantee.minor());
                }
            }
            Change::EntryReceived { header, .. } => {
                let header = &header.header;
                let at = (header.amount > Amount::ZERO).then_some(at);
                self.entries.insert(header.id(network), (header.author.key, header.serial, at));
            }
            // A late payment has no claim on any reserve.
            Change::Decided { entry, outcome: Outcome::Contested, .. } if !self.is_late(&entry) => {
                self.waiting.extend(self.entries.get(&entry).map(|(author, ..)| (entry, *author)));
            }
            Change::Decided { entry, outcome, .. } => {
                self.waiting.remove(&entry);
                match outcome {
                    Outcome::Settled if moves_reserve(event) => self.check_deadline(&entry),
                    // A reversed payment no longer counts against the bank's double-spend
                    // guarantee.
                    Outcome::Returned => drop(self.provisional.remove(&entry)),
                    _ => {}
                }
            }
            Change::Contradicted { author, .. } => {
                self.contradicted.entry(author).or_insert(at);
            }
            Change::ClaimsEnded { author, serial, released, .. } if !released.is_zero() => {
                let until = self.claims_until.get(&(author, serial));
                let kept = self.contradicted.get(&author).is_some_and(|found| until > Some(found));
                if kept && self.waiting.values().any(|payer| *payer == author) {
                    self.record_violation(format!(
                        "{} returns to a cheat while others wait",
                        released.minor()
                    ));
                }
            }
            Change::PaidProvisionally { entry, party, from_guarantee, .. } => {
                self.check_deadline(&entry);
                self.draw_on_guarantee(&entry, party, from_guarantee.minor());
            }
            Change::TakenBack { entry, .. } => {
                self.provisional.remove(&entry);
            }
            _ => {}
        }
    }

    /// Advances bank time, which lags after a restore, as `docs/operating/running.md` describes.
    fn follow_bulletin(&mut self, clock: u64) {
        let (time, since) = self.bulletin.unwrap_or((clock, clock));
        let reached = time + 3 * clock.saturating_sub(since).min(HOUR_S);
        let rest = if clock > since + 72 * HOUR_S { 24 * HOUR_S } else { 0 };
        self.bulletin = Some((reached.min(clock).max(time), since.max(clock + rest)));
    }

    /// Returns the time that deadlines use: the clock's, less the lag at the last bulletin.
    fn bank_time(&self, clock: u64) -> u64 {
        clock.saturating_sub(self.bulletin.map_or(0, |(time, since)| since.saturating_sub(time)))
    }

    fn is_late(&self, entry: &Hash) -> bool {
        let Some((author, serial, Some(at))) = self.entries.get(entry) else { return false };
        self.claims_until.get(&(*author, *serial)).is_some_and(|until| at >= until)
            && (!self.settled_before.contains(entry) || self.debts.contains(entry))
    }

    fn check_deadline(&mut self, entry: &Hash) {
        if self.is_late(entry) {
            self.record_violation(format!("entry {entry} came when claims were over, and is paid"));
        }
    }

    fn draw_on_guarantee(&mut self, entry: &Hash, party: Party, minor: u64) {
        let Some((author, ..)) = self.entries.get(entry) else { return };
        let Some(customer) = self.customers.get(author).copied() else { return };
        self.provisional.insert(*entry, (customer, party, minor));
        let guarantee = self.guarantees.get(&customer).copied().unwrap_or(0);
        let of_customer = self.provisional.values().filter(|(of, ..)| *of == customer);
        let (mut all, mut to_one) = (0, 0);
        for (_, to, minor) in of_customer {
            all += minor;
            to_one += if *to == party { *minor } else { 0 };
        }
        if all > guarantee || 2 * to_one > guarantee {
            let what = format!("{all} of a guarantee of {guarantee} drawn, {to_one} by one payee");
            self.record_violation(what);
        }
    }

    fn record_violation(&mut self, what: String) {
        self.violation.get_or_insert(what);
    }
}

fn moves_reserve(event: &Event) -> bool {
    let mut postings = event.transactions.iter().flat_map(|it| it.postings());
    postings.any(|posting| matches!(posting.account, Account::Reserve(..)))
}
