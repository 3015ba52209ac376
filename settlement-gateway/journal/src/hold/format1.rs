//! Legacy hold API of journal format 1, where the caller stored the terms. It remains for existing
//! library users. The gateway does not use it, and format 2 rejects the transfers that it proposes.

use super::EscrowId;
use crate::bank::Bank;
use crate::books::account::CustomerId;
use crate::books::transaction::Key;
use crate::input::{Operation, OperationKind, is_part, part_of};
use crate::past::EventHistory;
use crate::statement::{Line, Statement};
use alloc::vec::Vec;
use hundi_ledger::id::NetworkId;
use hundi_ledger::money::{Amount, Currency};

/// The terms of a legacy hold (journal format 1). Only `is_refused` ever changes, and only once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The account that receives the total.
    pub payee: CustomerId,
    /// The currency.
    pub currency: Currency,
    /// Each payer's account and amount.
    pub shares: Vec<(CustomerId, Amount)>,
    /// The deadline before which shares must be posted, Unix seconds.
    pub until: u64,
    /// Whether a participant has declined.
    pub is_refused: bool,
}

/// The status of a legacy hold (journal format 1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LegacyHoldStatus {
    /// Some payers have not paid their shares yet, and still can.
    Open,
    /// All shares are paid in, and the total is ready for capture.
    Complete,
    /// The total was paid to the payee.
    Passed,
    /// Cancelled or expired. Deposits return to their payers, unless the terms are lost.
    Over,
}

/// A deferred query of an escrow account's postings, to be run off the bank's thread.
#[derive(Debug)]
pub struct EscrowQuery {
    pot: EscrowId,
    statement: Statement,
    past: EventHistory,
    network: NetworkId,
}

/// The postings of one escrow account.
#[derive(Clone, Debug)]
pub struct EscrowPostings {
    pot: EscrowId,
    lines: Vec<Line>,
    /// The transfer that paid the payee, from this hold or a retry of the same payment.
    passed: Option<OperationKind>,
}

impl Bank {
    /// Prepares a query of an escrow account. Run it with [`EscrowQuery::read`].
    pub fn pot(&self, pot: EscrowId) -> EscrowQuery {
        let (past, network) = (self.past().clone(), self.network().id());
        EscrowQuery { pot, statement: self.statement(pot.account()), past, network }
    }
}

impl EscrowQuery {
    /// Reads the escrow account's postings from the event history.
    pub fn read(self) -> EscrowPostings {
        let Self { pot, statement, past, network } = self;
        let lines = statement.collect();
        let passed = past.operation(&network, pot.sum()).and_then(|it| Operation::of(&it));
        EscrowPostings { pot, lines, passed: passed.map(|it| it.kind) }
    }
}

impl EscrowPostings {
    /// Whether a share was paid in, even if it was later returned.
    pub fn has_share(&self, number: usize) -> bool {
        self.has(self.pot.share(number))
    }

    /// Whether the escrow account has a posting with this reference.
    pub fn has(&self, reference: [u8; 16]) -> bool {
        self.line(reference).is_some()
    }

    /// The amount posted under a reference: positive for a deposit, negative for a payout.
    pub fn moved(&self, reference: [u8; 16]) -> i128 {
        self.line(reference).map_or(0, |line| line.change)
    }

    /// Returns the transfer that pays the payee, if the hold was funded in full under `reference`.
    pub fn releasing(&self, terms: &Terms, reference: [u8; 16]) -> Option<Operation> {
        let paid = self.line(reference)?.change;
        self.capture_operation(terms).filter(|it| i128::from(it.amount.minor()) == paid)
    }

    /// Whether the payee was paid, from this hold or a retry of the same payment.
    pub fn is_passed(&self) -> bool {
        self.passed.is_some()
    }

    /// Computes the hold's status. Read `terms` *after* the postings, so that a concurrent capture
    /// cannot overtake a participant who declined and saw no deposit.
    pub fn standing(&self, terms: Option<&Terms>, now: u64) -> LegacyHoldStatus {
        match self.passed {
            Some(OperationKind::Transfer { from, .. }) if from == self.pot.account() => {
                return LegacyHoldStatus::Passed;
            }
            Some(_) => return LegacyHoldStatus::Over,
            None => {}
        }
        let has_returned =
            self.lines.iter().any(|line| matches!(line.key, Key::Operation(it) if is_part(&it)));
        let Some(terms) = terms.filter(|it| !it.is_refused && !has_returned) else {
            return LegacyHoldStatus::Over;
        };
        let is_there = |(number, (_, amount)): (usize, &(CustomerId, Amount))| {
            let line = self.line(self.pot.share(number));
            line.is_some_and(|it| it.at < terms.until && it.change == i128::from(amount.minor()))
        };
        match terms.shares.iter().enumerate().all(is_there) {
            true => LegacyHoldStatus::Complete,
            false if now < terms.until => LegacyHoldStatus::Open,
            false => LegacyHoldStatus::Over,
        }
    }

    /// The transfers that this status requires. If the bank rejects one, another gateway acted
    /// first: read the escrow account again.
    pub fn due(&self, terms: Option<&Terms>, standing: LegacyHoldStatus) -> Vec<Operation> {
        match (terms, standing) {
            (Some(terms), LegacyHoldStatus::Complete) => {
                self.capture_operation(terms).into_iter().collect()
            }
            (Some(_), LegacyHoldStatus::Over) => self.voiding(),
            (None, _) | (_, LegacyHoldStatus::Open | LegacyHoldStatus::Passed) => Vec::new(),
        }
    }

    /// The transfers that return all escrowed money to its payers.
    pub fn voiding(&self) -> Vec<Operation> {
        self.lines.iter().filter_map(|it| self.return_operation(it)).collect()
    }

    /// The escrow balance, in minor units.
    pub fn balance(&self) -> i128 {
        self.lines.iter().map(|it| it.change).sum()
    }

    fn capture_operation(&self, terms: &Terms) -> Option<Operation> {
        let amount = Amount::new(terms.shares.iter().map(|it| it.1.minor()).sum()).ok()?;
        let kind = OperationKind::Transfer { from: self.pot.account(), to: terms.payee };
        Some(Operation { kind, currency: terms.currency, amount, reference: self.pot.sum() })
    }

    fn return_operation(&self, line: &Line) -> Option<Operation> {
        let Key::Operation(transfer) = line.key else { return None };
        // For a batch of vouchers, only the unredeemed value is left to return.
        let left = line.change.min(self.balance());
        let amount = Amount::new(u64::try_from(left).ok().filter(|it| *it > 0)?).ok()?;
        let (kind, reference) =
            (OperationKind::GiveBack { transfer, part: 0 }, part_of(&transfer, 0));
        let operation = Operation { kind, currency: line.currency, amount, reference };
        self.line(reference).is_none().then_some(operation)
    }

    fn line(&self, reference: [u8; 16]) -> Option<&Line> {
        self.lines.iter().find(|line| line.key == Key::Operation(reference))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escrow_ids_round_trip_and_retries_share_capture_reference() {
        let (first, second) = (EscrowId::new(&[7; 16], 0), EscrowId::new(&[7; 16], 1));
        assert_eq!(EscrowId::of(&second.account()), Some(second));
        assert_eq!(EscrowId::of_share(&second.share(63)), Some((second, 63)));
        assert_eq!(
            (EscrowId::of(&CustomerId([7; 16])), EscrowId::of_share(&first.sum())),
            (None, None)
        );
        assert!(first.account() != second.account() && first.share(0) != second.share(0));
        assert_eq!(first.sum(), second.sum());
        assert_ne!(first.sum(), EscrowId::new(&[8; 16], 0).sum());
    }
}
