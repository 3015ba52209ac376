//! Deliberate bugs (canaries), which show that each checker can fail. They are injected between the
//! code under test and its drivers or checkers. The command line offers them only with the `canary`
//! feature, and this crate is never shipped.

use super::Invariant;
use super::world::World;
use clap::ValueEnum;
use hundi_auditor::facts::Answer;
use hundi_journal::event::{Change, Event};
use hundi_journal::transaction::{Key, Posting, Side, Transaction};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;

/// A deliberate bug that the checkers must detect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Bug {
    /// Messages are sent before their data is persisted.
    SendsBeforePersist,
    /// The disk acknowledges writes that are not durable.
    LyingDisk,
    /// Read errors are treated as missing data.
    IgnoresReadErrors,
    /// Some devices never receive the bank's checkpoints, which report payment outcomes.
    LosesCheckpoints,
    /// Double-spend proofs are dropped, and equivalent evidence reaches only half of the devices.
    LosesProofs,
    /// A gateway never submits some of the entries that it receives.
    LosesPayments,
    /// The disk ignores deletions.
    NeverDeletes,
    /// A grant is funded with less than its limit.
    PaysAboveLimit,
    /// A settlement's postings are missing from the journal.
    LosesPosting,
    /// A settlement is posted twice.
    PostsTwice,
    /// The bank pays out more than its guarantee to the payees of a double spend allows.
    OverdrawsGuarantee,
    /// Payments are settled from their reserve although they came after the claim deadline.
    PaysLate,
    /// A phone receives payments only directly from the payer.
    HidesPayments,
    /// A gateway never submits a double spender's relayed payments.
    LosesPaymentsOfCheats,
    /// The bank reports a resubmitted, settled payment as late. Only the auditor checks responses.
    ChangesAnswers,
    /// The bank starts although its second copy of deposits and holds (the operations file) shows
    /// that its journal is stale.
    IgnoresOperationsFile,
    /// A lost sale that comes back is settled in full, although staff have paid it out.
    ForgetsPayOut,
    /// An advance's statement counts the loan as the shop's own money.
    ForgetsLoan,
}

impl Bug {
    /// All deliberate bugs.
    pub const ALL: [Self; 18] = [
        Self::SendsBeforePersist,
        Self::LyingDisk,
        Self::IgnoresReadErrors,
        Self::LosesCheckpoints,
        Self::LosesProofs,
        Self::LosesPayments,
        Self::NeverDeletes,
        Self::PaysAboveLimit,
        Self::LosesPosting,
        Self::PostsTwice,
        Self::OverdrawsGuarantee,
        Self::PaysLate,
        Self::HidesPayments,
        Self::LosesPaymentsOfCheats,
        Self::ChangesAnswers,
        Self::IgnoresOperationsFile,
        Self::ForgetsPayOut,
        Self::ForgetsLoan,
    ];

    /// Returns the invariant whose checker must detect this bug.
    pub fn breaks(self) -> Invariant {
        match self {
            Self::SendsBeforePersist => Invariant::NoFraming,
            Self::LyingDisk | Self::IgnoresOperationsFile => Invariant::Durable,
            Self::IgnoresReadErrors | Self::LosesCheckpoints => Invariant::Convergence,
            Self::LosesProofs => Invariant::Evidence,
            Self::LosesPayments | Self::ForgetsLoan => Invariant::NoLoss,
            Self::NeverDeletes => Invariant::Bounded,
            Self::PaysAboveLimit => Invariant::Solvency,
            Self::LosesPosting => Invariant::Conservation,
            Self::OverdrawsGuarantee | Self::PaysLate => Invariant::LossRule,
            Self::HidesPayments => Invariant::PayeeLearns,
            Self::LosesPaymentsOfCheats => Invariant::PaidInTime,
            Self::PostsTwice | Self::ChangesAnswers | Self::ForgetsPayOut => Invariant::ExactlyOnce,
        }
    }

    /// Returns a journal event as the checkers see it with this bug injected.
    pub(super) fn corrupt_event(self, event: &Event) -> Event {
        let mut bent = event.clone();
        match (self, &mut bent.change) {
            (Self::PaysAboveLimit, Change::GrantIssued { grant, .. }) => {
                grant.limit = Amount::new(grant.limit.minor() / 2).unwrap_or(Amount::ZERO);
            }
            (
                Self::LosesPosting,
                Change::Decided { outcome: Outcome::Settled, .. } | Change::Paid { .. },
            ) => {
                bent.transactions.clear();
            }
            (
                Self::PostsTwice,
                Change::Decided { outcome: Outcome::Settled, .. } | Change::Paid { .. },
            ) => {
                bent.transactions.extend(event.transactions.first().cloned());
            }
            (Self::OverdrawsGuarantee, Change::PaidProvisionally { from_guarantee, .. }) => {
                *from_guarantee = from_guarantee.add(*from_guarantee).unwrap_or(*from_guarantee);
            }
            (Self::PaysLate, Change::EntryReceived { .. } | Change::Paid { .. }) => {
                bent.at += 10 * 365 * 24 * 3_600;
            }
            _ => {}
        }
        bent
    }

    /// Whether this bug omits a posting to a payee's account. Only the check of pay-outs asks, because
    /// the journal's checkers would otherwise fail first.
    pub(super) fn omits_posting(self, transaction: &Transaction, posting: &Posting) -> bool {
        self == Self::ForgetsPayOut
            && matches!(transaction.key(), Key::Settle(_))
            && posting.side == Side::Debit
    }

    /// Injects this bug into a bank's response. `again` is set if the bank has already responded
    /// about the entry.
    pub(super) fn corrupt_answer(self, answer: &mut Answer, again: bool) {
        let settled = answer.outcome == Some(Outcome::Settled as u8);
        if self == Self::ChangesAnswers && again && settled {
            (answer.outcome, answer.amount) = (Some(Outcome::RejectedLate as u8), 0);
        }
    }
}

impl World {
    /// Whether the injected bug drops `item` on its way to node `to`.
    pub(super) fn is_dropped_by_canary(&self, to: u32, item: &[u8]) -> bool {
        let Some(bug) = self.canary else { return false };
        let half = to.is_multiple_of(2);
        match (bug, Item::decode(&self.network.id(), item)) {
            (Bug::LosesProofs, Ok(Item::Proof(_))) => true,
            (Bug::LosesProofs, Ok(Item::Entry(entry))) => {
                half && !self.is_honest_key(&entry.header().author)
            }
            (Bug::LosesCheckpoints, Ok(Item::Checkpoint(_))) => half,
            (Bug::HidesPayments, Ok(Item::Entry(entry))) => self.is_payee_of(&entry.id(), to),
            _ => false,
        }
    }

    /// Whether the injected bug stops a gateway from submitting `item` to its bank.
    pub(super) fn is_withheld_by_canary(&self, item: &[u8]) -> bool {
        let Some(bug) = self.canary else { return false };
        match (bug, Item::decode(&self.network.id(), item)) {
            (Bug::LosesPayments, Ok(Item::Entry(entry))) => entry.id().0[0].is_multiple_of(4),
            (Bug::LosesPaymentsOfCheats, Ok(Item::Entry(entry))) => {
                !self.is_honest_key(&entry.header().author)
            }
            _ => false,
        }
    }
}
