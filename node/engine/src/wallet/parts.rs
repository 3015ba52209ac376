//! Multi-part payments. An amount too large for one entry is split across consecutive entries
//! marked as parts. The payee accepts all of them or none.

use super::record::Record;
use super::{PendingPayment, Purpose, Wallet};
use crate::step::Step;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::body::{Part, Plaintext};
use hundi_ledger::id::{AuthorId, Hash, RequestId};
use hundi_ledger::limits::PAYMENT_PARTS_MAX;
use hundi_ledger::log::Log;
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::proof::Claim;
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::sort::OrderBy;
use hundi_ledger::verdict::payer::{self, SpendError};

/// Identifies a multi-part payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(super) struct Sale {
    pub(super) payer: AuthorId,
    pub(super) request: RequestId,
    /// The sequence number of the first part.
    pub(super) first: u32,
    pub(super) whole: Amount,
}

/// Prefix of the state rows that map an entry id to its multi-part payment.
pub(super) const PART_PREFIX: &[u8] = b"part/";

impl Wallet {
    /// Splits `sum` into parts, each with the grant that pays it, using the older grant first. The
    /// parts may total less than `sum`, because the grants' balances and the per-payment cap limit
    /// them.
    pub(super) fn parts_for(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        sum: Amount,
        now: u32,
    ) -> Vec<(Grant, Amount)> {
        let mut log = self.log.clone();
        let in_use = payer::grants_in_use(replica, shelf, &log, now);
        let bounds = in_use.iter().filter(|grant| grant.cap < grant.limit).map(|grant| grant.cap);
        let (mut rest, mut parts) = (bounds.fold(sum, Amount::min), Vec::new());
        while !rest.is_zero() && parts.len() < PAYMENT_PARTS_MAX {
            let most = |grant: &Grant| {
                let most = rest.min(payer::left(&log, grant));
                match payer::may_promise(replica, shelf, &log, grant, most) {
                    Ok(()) if !grant.is_bearer() => most,
                    Err(SpendError::Unsettled { cap, .. }) if !grant.is_bearer() => cap,
                    _ => Amount::ZERO,
                }
            };
            let grants = payer::grants_in_use(replica, shelf, &log, now).into_iter();
            let next = grants.map(|grant| (grant, most(grant))).find(|(_, part)| !part.is_zero());
            let Some((grant, part)) = next else { break };
            if !self.simulate_payment(&mut log, grant, part) {
                break;
            }
            rest = rest.sub(part).unwrap_or_default();
            parts.push(((***grant).clone(), part));
        }
        parts
    }

    /// Checks that these amounts can be paid one after another.
    pub(super) fn check_spendable(
        &self,
        step: &Step<'_>,
        replica: &Replica,
        mut sums: impl Iterator<Item = Amount>,
    ) -> Result<(), SpendError> {
        let mut log = self.log.clone();
        sums.try_for_each(|sum| {
            let grant = payer::grant_for(replica, step, &log, sum, step.now())?;
            self.simulate_payment(&mut log, grant, sum).then_some(()).ok_or(SpendError::NoGrant)
        })
    }

    /// Appends an unsigned payment to a scratch copy of the log. Returns false if the log rejects
    /// it.
    fn simulate_payment(&self, log: &mut Log, grant: &Grant, sum: Amount) -> bool {
        let header = log.draft(Kind::PAYMENT, grant.serial, sum, 0);
        header.is_ok_and(|header| log.append(Claim::of(&header, header.id(&self.network))))
    }

    /// Returns the multi-part payment that an incoming entry belongs to. The entry is treated as
    /// standalone if it would exceed the declared total, or if that total differs from the
    /// requested amount.
    pub(super) fn sale_of(&self, arrived: &PendingPayment) -> Option<Sale> {
        if let Some(sale) = self.parts.get(&arrived.entry.id()) {
            return Some(*sale);
        }
        let Plaintext::Payment(body) = &arrived.plaintext else { return None };
        let (header, Part { place, whole }) = (arrived.entry.header(), Part::read(body.group?)?);
        let first = header.sequence().checked_sub(place.into())?;
        let sale = Sale { payer: header.author, request: body.request, first, whole };
        let asked = self.requests.get(&body.request).and_then(|request| request.amount);
        let before = self.parts_of(&sale);
        let fits = total(&before).add(header.amount).is_ok_and(|all| all <= whole)
            && before.iter().all(|part| part.sequence() != header.sequence());
        (fits && header.amount < whole && asked.is_none_or(|asked| asked == whole)).then_some(sale)
    }

    /// Persists and indexes that an entry is part of a multi-part payment.
    pub(super) fn add_part(&mut self, step: &mut Step<'_>, id: Hash, sale: Sale) {
        step.put_state([PART_PREFIX, &id.0].concat(), &sale);
        self.index_part(id, sale);
    }

    pub(super) fn index_part(&mut self, id: Hash, sale: Sale) {
        self.parts.insert(id, sale);
        self.sales.entry(sale).or_default().insert(id);
    }

    /// Removes an entry from its multi-part payment, if it has one.
    pub(super) fn remove_part(&mut self, step: &mut Step<'_>, id: &Hash) {
        let Some(sale) = self.parts.remove(id) else { return };
        step.delete_state([PART_PREFIX, &id.0].concat());
        if self.sales.get_mut(&sale).is_some_and(|parts| parts.remove(id) && parts.is_empty()) {
            self.sales.remove(&sale);
        }
    }

    /// Returns the known parts of a multi-part payment, in log order.
    pub(super) fn parts_of(&self, sale: &Sale) -> Vec<&Record> {
        let ids = self.sales.get(sale).into_iter().flatten();
        let mut parts: Vec<&Record> = ids.filter_map(|id| self.records.get(id)).collect();
        parts.order_by(|part| part.sequence());
        parts
    }

    /// Returns whether any part of a multi-part payment is missing.
    pub(super) fn lacks_part(&self, sale: &Sale) -> bool {
        total(&self.parts_of(sale)) < sale.whole
    }

    /// Returns all parts of the payment or refund that `record` belongs to, in log order. For a
    /// single-part payment, that is only `record`.
    pub(super) fn related_parts<'a>(&'a self, record: &'a Record) -> Vec<&'a Record> {
        let (paid, is_refund) = match &record.purpose {
            Purpose::Refund { original } => (original, true),
            _ => (&record.id, false),
        };
        let Some(sale) = self.parts.get(paid) else { return alloc::vec![record] };
        let parts = self.parts_of(sale);
        if !is_refund {
            return parts;
        }
        let signed = |it: &Record| (it.author(), it.signed.header.time);
        let refunds = parts.iter().filter_map(|part| self.refunds.get(&part.id)).flatten();
        let refunds = refunds.filter_map(|id| self.records.get(id));
        let mut refunds: Vec<&Record> = refunds.filter(|it| signed(it) == signed(record)).collect();
        refunds.order_by(|refund| refund.sequence());
        // One refund is consecutive entries, each for another part.
        let mut each = refunds.chunk_by(|one, next| {
            next.sequence() - one.sequence() == 1 && one.purpose != next.purpose
        });
        let own = each.find(|refund| refund.iter().any(|it| it.id == record.id));
        own.map_or_else(|| alloc::vec![record], <[_]>::to_vec)
    }
}

/// Returns the total amount of these records.
pub(super) fn total(records: &[&Record]) -> Amount {
    sum(records.iter().map(|record| record.sum))
}

/// Adds amounts, saturating at the maximum. Use it only for comparison or display.
pub(super) fn sum(amounts: impl Iterator<Item = Amount>) -> Amount {
    amounts.fold(Amount::ZERO, |sum, amount| sum.add(amount).unwrap_or(Amount::MAX))
}
