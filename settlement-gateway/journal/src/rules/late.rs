//! Late payments. The claim deadline only releases a grant's reserve: a payment
//! that arrives later is collected from its payer's account, as money arrives there.

use crate::limits::DEBTS_PER_ACCOUNT_MAX;
use crate::output::RetryReason;
use crate::work::Work;
use hundi_ledger::record::Verified;
use hundi_ledger::record::entry::{Entry, Kind};
use hundi_ledger::seal::open;

impl Work<'_> {
    /// Prepares for a late entry, and returns the reason if it cannot be recorded yet.
    pub(crate) fn admit_late(&mut self, entry: &Verified<Entry>) -> Option<RetryReason> {
        let header = entry.header();
        let moves = matches!(header.kind, Kind::PAYMENT | Kind::REFUND);
        if !(moves && self.is_late(header) && self.may_be_owed(header)) {
            return None;
        }
        // Release the reserve now, in case no tick has run since the deadline.
        let (key, serial) = (header.author.key, header.serial);
        if !self.bank.find_grant(&key, serial)?.claims_ended {
            self.end_claims(key, serial);
        }
        if self.lost_rejection(&entry.id(), header).is_some() {
            return None;
        }
        let author = self.state().authors.get(&key)?;
        if header.sequence() > author.carry_to
            && self
                .state()
                .debts
                .entries_of(author.customer)
                .nth(DEBTS_PER_ACCOUNT_MAX - 1)
                .is_some()
        {
            return Some(RetryReason::Capacity { proof: None });
        }
        // No deadline is left that would end the wait for a key, so the sender does the waiting.
        let waits = !self.is_overdue(header) && !self.opens(entry) && !self.is_disclosed(entry);
        waits.then_some(RetryReason::EntryUnknown)
    }

    /// Whether a buffered receipt of its payee decrypts an entry.
    fn is_disclosed(&mut self, entry: &Entry) -> bool {
        let network = self.bank.network.id();
        let waiting = self.state().waiting_receipts.get(&entry.id()).cloned();
        waiting.iter().flatten().any(|receipt| {
            let key = self.read_receipt_record(&receipt.record).map(|(_, key)| key);
            let opened =
                key.and_then(|key| open(&network, entry.header(), entry.body(), &key).ok());
            opened.is_some_and(|it| it.plaintext.payee() == Some(receipt.signer))
        })
    }
}
