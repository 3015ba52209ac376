//! The banks that this device's bank has suspended. It advances no money on their customers'
//! payments, so the wallet declines them. Payments that already have a receipt are not affected.

use super::{PendingPayment, Wallet};
use crate::step::Step;
use hundi_ledger::body::Plaintext;
use hundi_ledger::id::BankNumber;
use hundi_ledger::sorted::SortedSet;
use hundi_ledger::verdict::payee::{DeferReason, Judgement};

/// Key of the state row. After a downgrade, earlier releases delete it as a damaged author summary.
/// Any other unknown key, even below `author/~`, would stop their wallets from opening.
pub(crate) const SUSPENDED_KEY: &[u8] = b"author/suspended_banks";

impl Wallet {
    /// Replaces the set of suspended banks, and persists it if it has changed.
    pub(crate) fn set_suspended(&mut self, step: &mut Step<'_>, banks: SortedSet<BankNumber>) {
        if banks == self.suspended {
            return;
        }
        if banks.is_empty() {
            step.delete_state(SUSPENDED_KEY.to_vec());
        } else {
            step.put_state(SUSPENDED_KEY.to_vec(), &banks);
        }
        self.suspended = banks;
    }

    /// Returns whether a suspension overrides `judgement`.
    pub(super) fn declines(
        &self,
        arrived: &PendingPayment,
        judgement: Judgement,
        now: u32,
    ) -> bool {
        self.suspended.contains(&arrived.entry.header().author.bank)
            && self.is_open_sale(arrived, now)
            && self.records.get(&arrived.entry.id()).is_none_or(|it| it.not_now.is_none())
            && !matches!(judgement, Judgement::Refuse(_) | Judgement::NotNow(DeferReason::Decided))
    }

    /// Returns whether a payment can still be declined, because the goods cannot be gone: it is for
    /// an open sale, or is a live offer to a reusable code.
    pub(super) fn is_open_sale(&self, arrived: &PendingPayment, now: u32) -> bool {
        let Plaintext::Payment(body) = &arrived.plaintext else { return false };
        let request = self.requests.get(&body.request);
        request.is_some_and(|it| now <= it.expires && (!it.standing || arrived.link.is_some()))
    }

    /// Returns whether to decline a payment that a suspended bank has already settled, as it does
    /// at once for a connected payer. That is so only while the sale is open: for any other
    /// payment, the goods may be gone.
    pub(super) fn declines_settled(&self, arrived: &PendingPayment, now: u32) -> bool {
        let Plaintext::Payment(body) = &arrived.plaintext else { return false };
        let request = self.requests.get(&body.request);
        self.suspended.contains(&arrived.entry.header().author.bank)
            && request.is_some_and(|it| !it.standing && it.answered.is_none() && now <= it.expires)
    }
}
