//! Statements, journal exports and audits.

pub mod audit;
pub mod auditor_workbook;
pub mod consents;
pub mod general_ledger;
pub mod journal;
pub(crate) mod later_events;
pub mod monthly;
pub mod rail_statements;
pub mod settlements;
pub mod statements;
pub mod views;
