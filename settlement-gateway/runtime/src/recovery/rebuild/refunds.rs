//! Holds back lost refunds that could exceed their sale.
//!
//! The journal bounds the refunds of a transfer or of a device's sale itself. Those of an offline order
//! or a converted payment are bounded only by numbered records, each of which counts the refunds before
//! it. If the bank has used a lost record's number again, all later ones count wrongly, refunds or not.

use hundi_gateway_storage::db::external::bookings::Booking;
use hundi_gateway_storage::db::orders::{self, offline::Change};
use hundi_journal::bank::Bank;
use hundi_journal::input::{Operation, is_part};
use hundi_journal::record::Record;
use std::collections::{BTreeMap, BTreeSet};

/// A numbered record of a sale.
struct Step {
    sale: [u8; 16],
    /// The references of its transfers.
    transfers: Vec<[u8; 16]>,
    is_refund: bool,
}

impl Step {
    fn of(record: &Record) -> Option<Self> {
        let fact = record.fact()?;
        if let Some(order) = orders::State::from_fact(fact) {
            let transfers = match order.offline {
                Some(Change::Refund(it) | Change::RefundIntent(it)) => vec![it.reference()],
                _ => Vec::new(),
            };
            return Some(Self { sale: order.id.0, is_refund: !transfers.is_empty(), transfers });
        }
        let sale = Booking::from_fact(fact)?.step?.payment.0;
        let transfers = record.transactions().iter().filter_map(Operation::of);
        let transfers = Vec::from_iter(transfers.map(|it| it.reference));
        Some(Self { sale, is_refund: transfers.iter().any(is_part), transfers })
    }
}

/// Removes such records from `records` and `operations`, and returns their unposted transfers.
pub(super) fn withhold(
    bank: &Bank,
    records: &mut Vec<Record>,
    operations: &mut Vec<Operation>,
) -> Vec<Operation> {
    let (past, network) = (bank.past(), bank.network().id());
    let (mut accepted, mut diverged, mut withheld) =
        (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
    records.retain(|record| {
        let Some(Step { sale, transfers, is_refund }) = Step::of(record) else { return true };
        let journalled = past.record(&network, record.id()).as_ref().and_then(Record::of);
        match journalled.as_ref().or(accepted.get(&record.id())) {
            Some(first) if first == record => return true,
            Some(first) if is_refund || Step::of(first).is_some_and(|it| it.is_refund) => {
                diverged.insert(sale);
            }
            Some(_) => return true,
            None if diverged.contains(&sale) => {}
            None => {
                accepted.insert(record.id(), record.clone());
                return true;
            }
        }
        withheld.extend(transfers);
        false
    });
    // A refund that was repeated under its key has the same transfer.
    for reference in accepted.values().filter_map(Step::of).flat_map(|it| it.transfers) {
        withheld.remove(&reference);
    }
    withheld.retain(|it| past.operation(&network, *it).is_none());
    operations.extract_if(.., |it| withheld.contains(&it.reference)).collect()
}
