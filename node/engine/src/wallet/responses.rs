//! Handling of payees' responses to this device's payments.

use super::Wallet;
use super::record::Record;
use crate::step::Step;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::Receipt;
use hundi_ledger::record::{Signed, Verified};
use hundi_ledger::replica::{Key, Replica};
use hundi_ledger::verdict::payee::DeferReason;
use hundi_ledger::verdict::payer;

impl Wallet {
    /// Returns whether a receipt from `signer` is expected, because this device has an unfinished
    /// payment to that author.
    pub(crate) fn awaits_receipt(&self, signer: &AuthorId) -> bool {
        self.open_payments_to(signer).next().is_some()
    }

    /// Returns whether a receipt belongs to a payment that needs no further delivery, and so must
    /// be ignored.
    pub(crate) fn is_receipt_obsolete(&self, receipt: &Hash) -> bool {
        self.receipts_done.contains(receipt)
    }

    pub(crate) fn handle_receipt(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        receipt: &Verified<Signed<Receipt>>,
    ) {
        let found = self.open_payments_to(&receipt.signer).find_map(|record| {
            let (payee, key) = (&record.party.as_ref()?.author, self.content.get(&record.id)?);
            let said = payer::read_receipt(replica, receipt, payee, &record.id, key)?;
            Some((record.clone(), said))
        });
        let Some((mut record, statement)) = found else { return };
        // A signed refusal overrides an acceptance, whichever arrives first.
        if record.is_refused() || record.verdict == Some(statement.verdict) {
            return;
        }
        record.verdict = Some(statement.verdict);
        record.verdict_at = Some(step.now());
        record.not_now = None;
        let item = Item::Receipt((**receipt).clone());
        record.receipt = Some((receipt.id(), item.encode()));
        step.put_item(Key::of(&item), item.encode());
        self.record_changed(step, replica, record);
    }

    /// Records a payee's unsigned reply that it cannot yet accept or refuse a payment, which shows
    /// that the payment was delivered.
    pub(crate) fn handle_deferral(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        entry: &Hash,
        reason: DeferReason,
    ) {
        let Some(record) = self.records.get(entry) else { return };
        if record.is_unanswered() && record.not_now != Some(reason) {
            let record = Record { not_now: Some(reason), ..record.clone() };
            self.record_changed(step, replica, record);
        }
    }
    /// Returns the outgoing payments and refunds to `payee` that must still be delivered to the
    /// bank or the payee.
    fn open_payments_to(&self, payee: &AuthorId) -> impl Iterator<Item = &Record> {
        self.open_records().filter(move |record| {
            record.outgoing && record.party.is_some_and(|party| party.author == *payee)
        })
    }
}
