//! Checks whether a refund exceeds or mismatches its original payment.

use super::{Decision, Replay};
use crate::sealing::Plaintext;

impl Replay<'_, '_, '_> {
    /// Returns the reason why a refund must not be paid, or `None` if it may be.
    pub(super) fn refund_rejection(&self, decision: &Decision<'_>) -> Option<&'static str> {
        let Some(Plaintext::Refund { payee, original, sum, .. }) = &decision.plaintext else {
            return Some("its body says nothing");
        };
        if decision.grant.is_some_and(|grant| grant.flags == 1) {
            return Some("a refund under a bearer grant");
        }
        let header = &decision.entry.header;
        if payee.bank != header.author.bank && header.amount > 0 {
            // Another bank settles the original payment, so this bank treats the refund as a plain
            // payment.
            return None;
        }
        if header.amount == 0
            && self.intake.receipts.is_silenced(&header.author, decision.arrival.step)
        {
            return Some("a refund out of a balance by a key that was reported lost");
        }
        // If the original payment has not reached the bank yet, the refund may still be valid.
        let first = self.intake.decisions.get(original)?;
        let header = &first.entry.header;
        if header.author != *payee || first.payee() != Some(decision.entry.header.author) {
            return Some("a refund beside its original");
        }
        if *sum > header.amount || decision.entry.header.amount > header.amount {
            return Some("a refund above its original");
        }
        let returned = self.intake.decisions.values().filter_map(|other| match &other.plaintext {
            Some(Plaintext::Refund { payee: to, original: its, sum, .. })
                if its == original
                    && to == payee
                    && other.moved(self.books) > 0
                    && self.intake.receipts.waiver_reason(&other.entry.id, *payee).is_none() =>
            {
                Some(u128::from(*sum))
            }
            _ => None,
        });
        let total = returned.sum::<u128>() + u128::from(*sum);
        (total > u128::from(header.amount)).then_some("refunds above their original")
    }
}
