//! Payee receipts and signed refusals. Both disclose an entry's decryption key. A payee waives
//! (forfeits) a payment by refusing it, or by accepting it from a payer known to be frozen,
//! regardless of the order of arrival.

use crate::intake::prepare::SignatureStatus;
use crate::limits::{
    RECEIPTS_PER_ENTRY_MAX, WAITING_RECEIPTS_PER_ENTRY_MAX, WAITING_RECEIPTS_PER_SIGNER_MAX,
};
use crate::output::{RejectReason, RetryReason, Verdict};
use crate::state::event::Change;
use crate::state::{EntryStatus, WaitingReceipt};
use crate::work::Work;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::record::Signed;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::{PayeeVerdict, Receipt, Statement};

impl Work<'_> {
    /// Processes a receipt. `arriving` holds the ids of the entries in the same submission.
    pub(crate) fn process_receipt(
        &mut self,
        bytes: Hash,
        receipt: SignatureStatus<Signed<Receipt>>,
        arriving: &BTreeSet<Hash>,
    ) -> Verdict {
        let receipt = match receipt {
            SignatureStatus::Verified(receipt) => receipt,
            SignatureStatus::Forged(_) => return Verdict::Rejected(RejectReason::Signature),
            // Preprocessing leaves a receipt for this bank unverified only if it was already
            // processed.
            SignatureStatus::Unverified(receipt) if receipt.payer_bank == self.state().bank => {
                return Verdict::Taken { id: receipt.id(), duplicate: true };
            }
            SignatureStatus::Unverified(_) => return Verdict::Later(RetryReason::OtherBank),
        };
        let id = receipt.id();
        let Some((statement, key)) = self.read_receipt(&receipt) else {
            return Verdict::Rejected(RejectReason::Unreadable);
        };
        let held = self.entry(&statement.entry);
        if held.is_some_and(|entry| entry.receipts.contains(&id)) {
            self.bank.taken.insert(bytes);
            return Verdict::Taken { id, duplicate: true };
        }
        let held = held.filter(|entry| entry.standing != EntryStatus::HeaderOnly);
        let Some((opened, standing)) = held.map(|entry| (entry.opened, entry.standing)) else {
            return self.buffer_receipt(&receipt, &statement, arriving);
        };
        let opens = standing == EntryStatus::Unopened;
        match opened {
            Some(opened) if opened.payee() == receipt.signer => {}
            None if opens => {
                let opened = self.open_with(&statement.entry, &key);
                match opened.filter(|plaintext| plaintext.payee() == Some(receipt.signer)) {
                    Some(plaintext) => self.record_opened(statement.entry, &plaintext),
                    None => return Verdict::Rejected(RejectReason::NotPayee),
                }
            }
            _ => return Verdict::Rejected(RejectReason::NotPayee),
        }
        // A blocked key's receipt can decrypt the entry. Its refusal of a settled sale that it has not
        // accepted is held for staff, and anything else is ignored.
        let is_for_staff = statement.verdict != PayeeVerdict::Accepted
            && standing == EntryStatus::Decided(Outcome::Settled)
            && self.entry(&statement.entry).is_some_and(|it| it.receipts.is_empty());
        let counts = if self.is_blocked(&receipt.signer) && !is_for_staff {
            opens
        } else {
            self.record_receipt(&statement, id, receipt.encode())
        };
        if !counts {
            return Verdict::Taken { id, duplicate: true };
        }
        self.bank.taken.insert(bytes);
        self.after_receipt(statement.entry);
        Verdict::Taken { id, duplicate: false }
    }

    /// Buffers a receipt that arrived before its entry, subject to capacity limits.
    fn buffer_receipt(
        &mut self,
        receipt: &Signed<Receipt>,
        statement: &Statement,
        arriving: &BTreeSet<Hash>,
    ) -> Verdict {
        let (state, id, entry) = (self.state(), receipt.id(), statement.entry);
        let signer = receipt.signer;
        let waiting = state.waiting_receipts.get(&entry).map_or(&[][..], Vec::as_slice);
        if waiting.iter().any(|waiting| waiting.id == id) {
            return Verdict::Taken { id, duplicate: true };
        }
        // Anyone can create keys, so buffer an unenrolled signer's receipt only if its entry is in
        // this submission.
        let enrolled = signer.bank == state.bank && state.authors.contains_key(&signer.key);
        if self.is_blocked(&signer) || !enrolled && !arriving.contains(&entry) {
            return Verdict::Later(RetryReason::EntryUnknown);
        }
        let of_signer = state.waiting_per_signer.get(&signer).copied().unwrap_or(0) as usize;
        if of_signer >= WAITING_RECEIPTS_PER_SIGNER_MAX
            || waiting.len() >= WAITING_RECEIPTS_PER_ENTRY_MAX
        {
            return Verdict::Later(RetryReason::Capacity { proof: None });
        }
        let change = Change::ReceiptWaiting { entry, record: receipt.encode(), id, signer };
        self.record(change, Vec::new());
        Verdict::Taken { id, duplicate: false }
    }

    /// Records the entry's buffered receipts that its payee signed.
    pub(crate) fn record_buffered(&mut self, entry: Hash, waiting: &[WaitingReceipt]) {
        let opened = self.entry(&entry).and_then(|entry| entry.opened);
        let Some(payee) = opened.map(|opened| opened.payee()) else { return };
        for receipt in waiting.iter().filter(|receipt| receipt.signer == payee) {
            // No freeze check is needed: the key was not blocked when the receipt was buffered.
            let Some((statement, _)) = self.read_receipt_record(&receipt.record) else {
                continue;
            };
            if self.record_receipt(&statement, receipt.id, Vec::new()) {
                self.bank.taken.insert(bytes_hash(&receipt.record));
            }
        }
    }

    /// Records a payee's receipt, unless the entry is at its receipt limit and this one changes
    /// nothing. Returns whether it was recorded.
    fn record_receipt(&mut self, statement: &Statement, id: Hash, record: Vec<u8>) -> bool {
        if !self.has_room_for(statement) {
            return false;
        }
        let change = Change::ReceiptTaken {
            entry: statement.entry,
            id,
            refused: statement.verdict != PayeeVerdict::Accepted,
            freezes_epoch: statement.freezes_epoch,
            record,
        };
        self.record(change, Vec::new());
        self.reverse_complicit(&statement.entry);
        true
    }

    fn has_room_for(&self, statement: &Statement) -> bool {
        let Some(entry) = self.entry(&statement.entry) else { return false };
        let payer = &entry.header.header.author.key;
        let refuses = statement.verdict != PayeeVerdict::Accepted;
        let knew = self.proves_freeze_known(payer, statement.freezes_epoch);
        entry.receipts.len() < RECEIPTS_PER_ENTRY_MAX
            || refuses && !entry.refused
            || knew && !self.payee_knew(&statement.entry)
    }

    /// Re-evaluates a recorded entry after a new receipt.
    fn after_receipt(&mut self, id: Hash) {
        let Some(standing) = self.entry(&id).map(|entry| entry.standing) else {
            return;
        };
        match (standing, self.waiver(&id)) {
            (EntryStatus::Unopened | EntryStatus::Waiting { .. }, _) => drop(self.ready.insert(id)),
            (EntryStatus::Contested, Some(rejected)) => self.reject_unpaid(id, rejected),
            (EntryStatus::Provisional { .. }, Some(rejected)) => {
                self.reverse_provisional(id, rejected)
            }
            (EntryStatus::Decided(Outcome::Settled), Some(_)) => self.return_posted(id),
            _ => {}
        }
    }
}

/// Hashes a receipt's complete encoding, including the type tag.
fn bytes_hash(record: &[u8]) -> Hash {
    Hash(*blake3::Hasher::new().update(&[RECEIPT_TAG]).update(record).finalize().as_bytes())
}

/// The type tag of a receipt in an encoded [`hundi_ledger::record::item::Item`].
const RECEIPT_TAG: u8 = 8;
