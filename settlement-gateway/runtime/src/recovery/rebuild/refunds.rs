//! Holds back lost refunds that could exceed their sale.
//!
//! The journal bounds the refunds of a transfer itself. Those of an offline order or a converted
//! payment are bounded only by numbered records, each of which counts the refunds before it. If
//! the bank has used a lost record's number again, the later ones count wrongly.

use hundi_gateway_storage::db::external::bookings::Booking;
use hundi_gateway_storage::db::orders::{self, offline::Change};
use hundi_journal::bank::Bank;
use hundi_journal::input::{Operation, is_part};
use hundi_journal::record::Record;
use std::collections::{BTreeMap, BTreeSet};

/// A numbered record of a sale.
struct Step {
    sale: [u8; 16],
    /// The references of its refund's transfers. Empty if it is no refund.
    refund: Vec<[u8; 16]>,
}

impl Step {
    fn of(record: &Record) -> Option<Self> {
        let fact = record.fact()?;
        if let Some(order) = orders::State::from_fact(fact) {
            let refund = match order.offline {
                Some(Change::Refund(it) | Change::RefundIntent(it)) => vec![it.reference()],
                _ => Vec::new(),
            };
            return Some(Self { sale: order.id.0, refund });
        }
        let sale = Booking::from_fact(fact)?.step?.payment.0;
        let transfers = record.transactions().iter().filter_map(Operation::of);
        let references = Vec::from_iter(transfers.map(|it| it.reference));
        let refund = if references.iter().any(is_part) { references } else { Vec::new() };
        Some(Self { sale, refund })
    }
}

/// Removes such refunds from `records` and `operations`, and returns their unposted transfers.
pub(super) fn withhold(
    bank: &Bank,
    records: &mut Vec<Record>,
    operations: &mut Vec<Operation>,
) -> Vec<Operation> {
    let (past, network) = (bank.past(), bank.network().id());
    let (mut accepted, mut diverged, mut withheld) =
        (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
    records.retain(|record| {
        let Some(Step { sale, refund }) = Step::of(record) else { return true };
        let journalled = past.record(&network, record.id()).as_ref().and_then(Record::of);
        match journalled.as_ref().or(accepted.get(&record.id())) {
            Some(first) if first == record => return true,
            Some(first) => {
                if !refund.is_empty() || Step::of(first).is_some_and(|it| !it.refund.is_empty()) {
                    diverged.insert(sale);
                }
            }
            None if refund.is_empty() || !diverged.contains(&sale) => {
                accepted.insert(record.id(), record.clone());
                return true;
            }
            None => {}
        }
        let is_kept = refund.is_empty();
        withheld.extend(refund);
        is_kept
    });
    // A refund that was repeated under its key has the same transfer.
    for reference in accepted.values().filter_map(Step::of).flat_map(|it| it.refund) {
        withheld.remove(&reference);
    }
    withheld.retain(|it| past.operation(&network, *it).is_none());
    operations.extract_if(.., |it| withheld.contains(&it.reference)).collect()
}
