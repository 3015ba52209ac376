//! Audits a whole test run: [`judge`] checks its observations and returns every invariant
//! violation.
//!
//! The checks are in `rules/`, one file per invariant. They share three preparation steps: decoding
//! the items (`decoded`), replaying each bank's journal (`books`), and deriving each bank's
//! expected decisions from the items that reached it (`intake`).

use crate::books::Books;
use crate::decoded::DecodedFacts;
use crate::facts::{BankFacts, Facts};
use crate::intake::Intake;
use crate::read::Refused;
use crate::rules;
use std::fmt;

/// An invariant that the auditor checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Invariant {
    /// I1: the same items yield the same set of replicated records, and connected nodes in an idle
    /// network agree on it.
    Convergence,
    /// I2: a payment that an honest payee accepts from an honest payer is settled or owed.
    NoHonestLoss,
    /// I3: no spending grant pays more than its limit plus the bank's guarantee to payees of a
    /// double spend.
    Solvency,
    /// I4: every transaction balances, and reported balances match the postings.
    Conservation,
    /// I5: an entry settles at most once, and its final outcome never changes.
    ExactlyOnce,
    /// I6: contradicting headers lead to a double-spend proof on every reachable node, and to a
    /// freeze.
    Evidence,
    /// I7: an honest author never contradicts itself, and persists every item before sending it.
    NoFraming,
    /// I8: no node stores or verifies more than the protocol's limits allow.
    Bounded,
    /// A double spender's payees are paid from the right funds in the right order, and reserved
    /// funds are not released early.
    LossRule,
    /// A bank's records verify, never conflict with each other, and match its journal.
    BankRecords,
    /// An honest phone that reaches its bank regains its whole offline allowance.
    Allowance,
}

impl fmt::Display for Invariant {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(match self {
            Self::Convergence => "I1 convergence",
            Self::NoHonestLoss => "I2 no honest loss",
            Self::Solvency => "I3 solvency",
            Self::Conservation => "I4 conservation",
            Self::ExactlyOnce => "I5 exactly once",
            Self::Evidence => "I6 evidence",
            Self::NoFraming => "I7 no framing",
            Self::Bounded => "I8 bounded",
            Self::LossRule => "loss rule",
            Self::BankRecords => "records of a bank",
            Self::Allowance => "allowance",
        })
    }
}

/// One violation of an invariant.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Broken {
    /// The violated invariant.
    pub invariant: Invariant,
    /// A human-readable description of the violation.
    pub what: String,
    /// Ids of the items, or keys of the authors, involved in the violation.
    pub items: Vec<[u8; 32]>,
}

impl fmt::Display for Broken {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{}: {}", self.invariant, self.what)?;
        for id in &self.items {
            to.write_str(" ")?;
            id.iter().try_for_each(|byte| write!(to, "{byte:02x}"))?;
        }
        Ok(())
    }
}

/// A bank's observations, with its replayed journal and expected decisions.
pub(crate) struct Bank<'a> {
    pub(crate) facts: &'a BankFacts,
    pub(crate) books: Books,
    pub(crate) intake: Intake<'a>,
}

/// Checks a run against all invariants and returns the violations, sorted. An empty list means that
/// the run passed.
///
/// # Errors
/// Returns [`Refused`] if the run's network definition does not decode.
pub fn judge(facts: &Facts) -> Result<Vec<Broken>, Refused> {
    let known = DecodedFacts::read(facts)?;
    let honest = facts.banks.iter().filter(|bank| bank.honest);
    let banks: Vec<Bank<'_>> = honest
        .map(|bank| {
            let books = Books::until(&known, bank, u64::MAX);
            let intake = Intake::of(&known, bank, &books);
            Bank { facts: bank, books, intake }
        })
        .collect();
    let mut broken = rules::convergence::check(&known);
    broken.extend(rules::framing::check(&known));
    broken.extend(rules::bounds::check(&known));
    broken.extend(rules::evidence::check_proofs_spread(&known));
    for bank in &banks {
        broken.extend(rules::honest_loss::check(&known, bank));
        broken.extend(rules::late::check(&known, bank));
        broken.extend(rules::recovery::check(&known, bank));
        broken.extend(rules::solvency::check(bank));
        broken.extend(rules::advance::check(facts, bank));
        broken.extend(rules::conservation::check(bank));
        broken.extend(rules::exactly_once::check(&known, bank));
        broken.extend(rules::evidence::check_frozen(&known, bank));
        broken.extend(rules::framing::two_verdicts(&known, bank));
        broken.extend(rules::loss::check(&known, bank));
        broken.extend(rules::guarantee::check(&known, bank));
        broken.extend(rules::releases::check(&known, bank));
        broken.extend(rules::bank_records::check(&known, bank));
    }
    broken.sort();
    broken.dedup();
    Ok(broken)
}
