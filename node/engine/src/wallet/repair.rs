//! Recovery of undecided entries that an earlier release deleted a week after their deadline.
//!
//! Encryption is deterministic, so the history record yields the same body again, which the signed
//! header confirms. A payer derives the body's key, and a payee reads it from its own receipt.

use super::record::Record;
use super::{PaymentState, Purpose, Wallet, WalletEffect};
use crate::input::Source;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::body::{GrantRequest, Part, Payment, Plaintext, Refund};
use hundi_ledger::id::Serial;
use hundi_ledger::record::entry::{Entry, body_hash};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::seal;

impl Wallet {
    /// Indexes a stored record. An entry that was stored as lapsed becomes pending again.
    pub(super) fn load_record(&mut self, mut record: Record) {
        if record.state == PaymentState::Lapsed {
            record.update_state(record.ended);
            self.to_repair.extend(record.is_open().then_some(record.id));
        }
        self.index(record);
    }

    pub(crate) fn needs_repair(&self) -> bool {
        !self.to_repair.is_empty()
    }

    /// Stores the deleted entries and receipts again.
    pub(crate) fn repair(&mut self, step: &mut Step<'_>, replica: &Replica) {
        for id in core::mem::take(&mut self.to_repair) {
            let is_deleted = |it: &&Record| step.item(&Key::entry(it.author(), id)).is_none();
            let Some(record) = self.records.get(&id).filter(is_deleted).cloned() else { continue };
            let receipt = record.receipt.as_ref();
            let receipt = receipt.and_then(|(_, bytes)| Item::decode(&self.network, bytes).ok());
            let entry = self.rebuild_body(&record, receipt.as_ref()).and_then(|body| {
                let bytes =
                    [&record.signed.header.head()[..], &record.signed.signature.0, &body].concat();
                Entry::decode(&self.network, &bytes).ok()
            });
            for item in entry.map(Item::Entry).into_iter().chain(receipt) {
                let (key, bytes, source) = (Key::of(&item), item.encode(), Source::Local);
                if let Ok(item) = replica.trust().verify(item) {
                    self.effects.push(WalletEffect::Carry { key, item, bytes, source });
                }
            }
            self.record_changed(step, replica, record);
        }
    }

    /// Returns the encrypted body that a record's header commits to.
    fn rebuild_body(&mut self, record: &Record, receipt: Option<&Item>) -> Option<Vec<u8>> {
        let (network, header, secret) = (self.network, &record.signed.header, &self.keys.sealing);
        let bank = self.shared.agree(secret, &record.bank_sealing).ok()?;
        let party = record.party.and_then(|it| self.shared.agree(secret, &it.sealing).ok());
        let (key, payee) = match receipt {
            _ if record.outgoing => (
                seal::content_key(&network, &bank, &header.head()),
                record.party.map(|it| it.author),
            ),
            Some(Item::Receipt(receipt)) => {
                (seal::receipt::open_as_bank(&network, receipt, &bank)?.1, Some(self.keys.author))
            }
            _ => return None,
        };
        let matching = |plaintext: Plaintext| {
            let body = seal::seal(&network, &header.head(), &key, party.as_ref(), &plaintext);
            (body_hash(&network, &body) == header.body_hash).then_some(body)
        };
        let memo = record.memo.clone();
        match record.purpose {
            Purpose::Payment { request, category } => {
                let group = self.parts.get(&record.id).and_then(|sale| {
                    let place = record.sequence().checked_sub(sale.first)?.try_into().ok()?;
                    Part { place, whole: sale.whole }.written()
                });
                let body = Payment { payee: payee?, request, memo, category, place: None, group };
                matching(Plaintext::Payment(body))
            }
            Purpose::Refund { original } => matching(Plaintext::Refund(Refund {
                payee: payee?,
                original,
                sum: record.sum,
                memo,
            })),
            // The record lacks the requested serial number, which is a little above the entry's.
            Purpose::GrantRequest { limit } => {
                (header.serial.0..=u16::MAX).map(Serial).find_map(|serial| {
                    matching(Plaintext::GrantRequest(GrantRequest { serial, limit }))
                })
            }
            Purpose::Close => Some(Vec::new()),
        }
    }
}
