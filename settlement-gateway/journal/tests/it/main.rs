//! Integration tests of the bank's public interface: postings, double-spend loss allocation,
//! adversarial input, and invariants under random actions.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub)]

mod account_refunds;
mod advances;
mod adversary;
mod ageing;
mod audit;
mod books;
mod checkpoints;
mod clearing;
mod covers;
mod debts;
mod due;
mod final_outcomes;
mod gaps;
mod general_ledger;
mod given_up;
mod holds;
mod intake;
mod laws;
mod loss;
mod news;
mod payments;
mod prepare;
mod promise;
mod rebuild;
mod rebuild_clock;
mod refunds;
mod released;
mod renewal;
mod reserves;
mod resumed;
mod rotation;
mod sales;
mod shuffle;
mod signed;
mod suspense;
mod table;
mod tally;
mod told;
mod transfers;
mod upgrade;
mod world;
