//! Checks on durable journal events: transactions balance (invariant I4), no spending grant pays
//! more than its limit plus the bank's double-spend guarantee (I3), and nothing is paid twice (I5).
//! The journal's auditor does the accounting; it shares no code with the bank's rules, and is the
//! only checker that verifies signatures, once each. Double-spend losses are checked in
//! [`super::loss`].

use super::super::Invariant;
use super::super::bank::Committed;
use super::super::identity::START;
use super::super::world::World;
use super::ObservedJournal;
use hundi_journal::account::Account;
use hundi_journal::audit::Finding;
use hundi_journal::event::{Change, Event};
use hundi_journal::payout::Payout;
use hundi_journal::transaction::{Key, Side, Transaction};
use hundi_ledger::id::NetworkId;
use hundi_ledger::record::checkpoint::Outcome;

impl ObservedJournal {
    /// Applies the next durable journal event.
    pub(in super::super) fn feed(&mut self, event: &Event, network: &NetworkId) {
        self.auditor.feed(event);
        self.losses.feed(event, network);
        if let Some(payout) = Payout::of(&event.change) {
            self.paid_out.insert(payout.entry);
            let mut postings = event.transactions.iter().flat_map(Transaction::postings);
            let debits_payee = postings.any(|it| {
                it.side == Side::Debit
                    && matches!(it.account, Account::Customer(owner) if owner != payout.debtor)
            });
            self.reversed.extend(debits_payee.then_some(payout.entry));
        }
        if let Some(id) = event.record_id() {
            self.missing_operations.remove(&id);
        }
        for transaction in &event.transactions {
            if let Key::Operation(reference) = transaction.key() {
                self.missing_operations.remove(&reference);
            }
        }
        let at_ms = 1_000 * event.at.saturating_sub(START.into());
        for step in event.steps() {
            self.knowledge.feed(&step, at_ms, network);
            match step {
                Change::EntryReceived { header, .. } => {
                    self.received.insert(header.header.id(network), event.at);
                }
                Change::GrantIssued { id, .. } => {
                    self.grants.insert(id);
                }
                Change::Decided { entry, outcome, .. } => {
                    if outcome == Outcome::Settled {
                        self.settled.insert(entry);
                    }
                    self.outcomes.insert(entry, outcome);
                }
                _ => {}
            }
        }
    }
}

impl World {
    /// Feeds newly durable journal events to the checkers, and reports any violation.
    pub(in super::super) fn check_committed(&mut self, bank: u32, told: &Committed) {
        let network = self.network.id();
        let canary = self.canary;
        self.recorder.record_committed(bank, &network, told, canary);
        if let Some(host) = self.hosts.get(bank as usize) {
            for event in &told.events {
                self.truth.log.committed(self.schedule.now_ms(), &network, host.number, event);
            }
        }
        let Some(books) = self.truth.books.get_mut(bank as usize) else { return };
        let settled = books.settled.len();
        for event in &told.events {
            books.feed(
                &canary.map_or_else(|| event.clone(), |bug| bug.corrupt_event(event)),
                &network,
            );
            match &event.change {
                Change::GrantIssued { grant, id, .. } => {
                    self.truth.grants.insert((grant.author, grant.serial, *id));
                }
                Change::PaidProvisionally { from_guarantee, .. } => {
                    self.counters.guaranteed += from_guarantee.minor();
                }
                Change::Contradicted { proof: Some(_), .. } => self.counters.proofs += 1,
                _ => {}
            }
        }
        self.counters.settled += (books.settled.len() - settled) as u64;
        // If the bank's keys were stolen, its journal may at any time import payments that the
        // rogue instance settled.
        let number = self.hosts.get(bank as usize).map(|host| host.number);
        let is_compromised = number.is_some_and(|number| self.truth.compromised.contains(&number));
        if let Some(what) = books.losses.violation.take().filter(|_| !is_compromised) {
            self.report_violation(Invariant::LossRule, format!("bank {bank}: {what}"));
        }
        let Some(books) = self.truth.books.get_mut(bank as usize) else { return };
        let found = books.auditor.findings().get(books.findings..).unwrap_or_default();
        books.findings += found.len();
        if let Some(finding) = found.first() {
            let (invariant, what) = (invariant_of(finding), format!("bank {bank}: {finding}"));
            self.report_violation(invariant, what);
        }
    }

    /// Asserts that a bank does not publish from a stale journal: it must have halted, or its
    /// journal must contain every deposit and hold in its second copy (the operations file).
    pub(in super::super) fn check_journal_is_current(&mut self, bank: u32) {
        let lacking =
            self.truth.books.get(bank as usize).map_or(0, |books| books.missing_operations.len());
        if lacking > 0 && !self.hosts[bank as usize].is_stopped() {
            let what = format!("bank {bank} goes on without {lacking} operations of its file");
            self.report_violation(Invariant::Durable, what);
        }
    }
}

fn invariant_of(finding: &Finding) -> Invariant {
    match finding {
        Finding::Insolvent(..) | Finding::Unfunded(..) | Finding::Overdrawn(..) => {
            Invariant::Solvency
        }
        Finding::Unbalanced(_) | Finding::Sum(..) | Finding::Hold(..) => Invariant::Conservation,
        Finding::Twice(_)
        | Finding::SettledTwice(..)
        | Finding::WrongAmount(..)
        | Finding::OverReturned(..) => Invariant::ExactlyOnce,
        Finding::Numbering(_) => Invariant::Durable,
        Finding::NoEvidence(..) | Finding::BadEvidence(..) => Invariant::Evidence,
    }
}
