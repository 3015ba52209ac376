//! Merges the parts of an offline payment into one statement line.
//!
//! A wallet may split one amount into several signed payments (parts), which the ledger records
//! separately. Parts are matched by their payment request: a single-use QR code is paid only once,
//! and the parts for a reusable code are signed in the same second.

use hundi_gateway_payments::offline::settlement_status::purchase;
use hundi_journal::movements::{Movement, Period};
use hundi_journal::past::EventHistory;
use hundi_journal::transaction::Key;
use hundi_ledger::id::NetworkId;

/// Merges the statement lines of an offline payment that was split into parts. Only adjacent lines
/// are merged, so that running balances stay correct. The result has the first part's ID.
pub(super) fn merge(period: &mut Period, past: &EventHistory, network: &NetworkId) {
    let purchase = |movement: &Movement| {
        let Key::Settle(id) = movement.key else { return None };
        purchase(&past.entry(network, &id)?)
    };
    period.movements.dedup_by(|part, line| {
        let is_same_payer = part.entry.zip(line.entry).is_some_and(|(one, other)| one.0 == other.0);
        let is_part = is_same_payer && purchase(part).is_some_and(|it| Some(it) == purchase(line));
        if is_part {
            line.change += part.change;
            line.balance = part.balance;
        }
        is_part
    });
}
