//! Merges the parts of an offline payment into one statement line.
//!
//! A wallet may split one amount into several signed payments (parts), which the ledger records
//! separately. Parts are matched by their payment request: a single-use QR code is paid only once,
//! and the parts for a reusable code are signed in the same second.

use hundi_journal::movements::{Movement, Period};
use hundi_journal::past::EventHistory;
use hundi_journal::state::EntryContent;
use hundi_journal::transaction::Key;
use hundi_ledger::id::{AuthorId, NetworkId, RequestId};

/// Identifies the purchase that a partial offline payment belongs to: payer, payee, request ID and,
/// for a reusable QR code, the signing time.
type Purchase = (AuthorId, AuthorId, RequestId, Option<u32>);

/// Merges the statement lines of an offline payment that was split into parts. Only adjacent lines
/// are merged, so that running balances stay correct. The result has the first part's ID.
pub(super) fn merge(period: &mut Period, past: &EventHistory, network: &NetworkId) {
    let purchase = |movement: &Movement| -> Option<Purchase> {
        let Key::Settle(id) = movement.key else { return None };
        let entry = past.entry(network, &id)?;
        let EntryContent::Payment { payee, request } = entry.opened? else { return None };
        let header = entry.header.header;
        let time = request.is_standing().then_some(header.time);
        (request == request.in_parts()).then_some((header.author, payee, request, time))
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
