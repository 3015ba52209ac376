//! Forwarding of receipts to the payer's bank. No bank record shows that a receipt has arrived, so
//! each gateway lists it durably until the next hop acknowledges it.

use crate::error::LoadError;
use crate::input::{LinkId, Source};
use crate::links::Links;
use crate::message::interbank::InterbankMessage;
use crate::step::{Step, take_rows};
use alloc::vec::Vec;
use hundi_ledger::codec::{self, List};
use hundi_ledger::id::{AuthorId, BankNumber, Hash};
use hundi_ledger::record::Signed;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::Receipt;
use hundi_ledger::replica::{Key, Replica, Shelf, Status};
use hundi_ledger::sorted::SortedMap;

const PREFIX: &[u8] = b"author/~routed/";

/// A receipt's signer and id.
pub(super) type ReceiptId = (AuthorId, Hash);

/// Removes the rows of the unacknowledged receipts from `state` and decodes them.
pub(super) fn take(
    state: &mut Vec<(Vec<u8>, Vec<u8>)>,
) -> Result<SortedMap<ReceiptId, BankNumber>, LoadError> {
    take_rows(state, PREFIX)
}

impl Links {
    /// Forwards a stored receipt, if `payer_bank` is another bank. A duplicate goes again, because
    /// that bank may have lost it in a restore.
    pub(crate) fn route_receipt(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        receipt: ReceiptId,
        payer_bank: BankNumber,
        (status, source): (Status, Source),
    ) {
        if !self.is_remote(replica, payer_bank) || self.interbank.receipts.contains_key(&receipt) {
            return;
        }
        if status.is_new() || self.admit_request(step, source) {
            self.interbank.receipts.insert(receipt, payer_bank);
            step.write_row(row_key(receipt), Some(codec::encode(&(receipt, payer_bank))));
            self.send_receipt(step, replica, receipt);
        }
    }

    /// Sends an unacknowledged receipt to the next hop, or unlists it if it is no longer stored.
    pub(super) fn send_receipt(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        (signer, id): ReceiptId,
    ) {
        let Some(&bank) = self.interbank.receipts.get(&(signer, id)) else { return };
        if !replica.is_cached(&Key::Receipt(signer, id)) {
            return self.unlist_receipt(step, (signer, id));
        }
        let Some(hop) = self.next_hop(bank) else { return };
        // `List::new` cannot fail: its bound is the size limit of every stored item.
        let read = |key| List::new(step.item(&key)?).ok();
        let mut grants = replica.author(&signer, step).into_iter().flat_map(|it| it.grants());
        let grant = grants.find(|grant| replica.trust().honours(&****grant));
        let grant = grant.and_then(|grant| read(Key::Grant(signer, grant.serial)));
        if let Some((grant, receipt)) = grant.zip(read(Key::Receipt(signer, id))) {
            self.send_interbank(step, hop, InterbankMessage::Receipt { grant, receipt });
        }
    }

    /// Acknowledges a receipt if it is stored, unless its route leads back to the sender: each
    /// gateway would then rely on the other.
    pub(crate) fn acknowledge_receipt(
        &self,
        step: &mut Step<'_>,
        replica: &Replica,
        from: LinkId,
        receipt: &Signed<Receipt>,
    ) {
        let (signer, id) = (receipt.signer, receipt.id());
        if replica.is_cached(&Key::Receipt(signer, id))
            && self.next_hop(receipt.payer_bank) != Some(from)
        {
            self.send_interbank(step, from, InterbankMessage::ReceiptStored { signer, id });
        }
    }

    pub(super) fn handle_receipt_stored(
        &mut self,
        step: &mut Step<'_>,
        from: LinkId,
        receipt: ReceiptId,
    ) {
        let bank = self.interbank.receipts.get(&receipt);
        if bank.is_some_and(|bank| self.next_hop(*bank) == Some(from)) {
            self.unlist_receipt(step, receipt);
        }
    }

    fn unlist_receipt(&mut self, step: &mut Step<'_>, receipt: ReceiptId) {
        self.interbank.receipts.remove(&receipt);
        step.write_row(row_key(receipt), None);
    }

    /// Returns whether any receipt of `signer` is unacknowledged, or is for this gateway's bank,
    /// which needs it for a rebuild.
    pub(super) fn needs_receipts(
        &self,
        shelf: &dyn Shelf,
        replica: &Replica,
        signer: AuthorId,
    ) -> bool {
        let is_for_own_bank = |bytes: Vec<u8>| match Item::decode(&self.network, &bytes) {
            Ok(Item::Receipt(receipt)) => Some(receipt.payer_bank) == self.gateway_bank(),
            _ => false,
        };
        replica.receipts_of(&signer).any(|id| {
            self.interbank.receipts.contains_key(&(signer, *id))
                || shelf.item(&Key::Receipt(signer, *id)).is_some_and(is_for_own_bank)
        })
    }
}

fn row_key((_, id): ReceiptId) -> Vec<u8> {
    [PREFIX, &id.0].concat()
}
