//! Wallet dispatch: calls the wallet, if the device has one, and then executes the effects that it
//! queued.

use super::Engine;
use crate::input::Source;
use crate::message::Message;
use crate::step::Step;
use crate::wallet::{Wallet, WalletEffect, WalletUnavailable};
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Replica};
use hundi_ledger::sync::TAG_ITEM;

impl Engine {
    /// Runs `act` on the wallet, then executes the effects that it queued. Returns `None` if there
    /// is no wallet.
    pub(super) fn with_wallet<T>(
        &mut self,
        step: &mut Step<'_>,
        act: impl FnOnce(&mut Wallet, &mut Step<'_>, &Replica) -> T,
    ) -> Option<T> {
        let wallet = self.wallet.as_mut()?;
        let done = act(wallet, step, self.relay.replica());
        wallet.store_new_names(step, self.relay.replica());
        for errand in wallet.take_effects() {
            self.run_effect(step, errand);
        }
        Some(done)
    }

    /// Runs a user command on the wallet, then executes the effects that it queued. Fails with
    /// `NoKeys` if there is no wallet, and with `Copied` if it is a copy.
    pub(super) fn try_with_wallet<T, E: From<WalletUnavailable>>(
        &mut self,
        step: &mut Step<'_>,
        act: impl FnOnce(&mut Wallet, &mut Step<'_>, &Replica) -> Result<T, E>,
    ) -> Result<T, E> {
        if self.is_copy() {
            return Err(WalletUnavailable::Copied.into());
        }
        self.with_wallet(step, act).unwrap_or(Err(WalletUnavailable::NoKeys.into()))
    }

    /// Returns whether an item belongs to this device's own log or payments.
    pub(super) fn is_own(&self, key: &Key) -> bool {
        self.wallet.as_ref().is_some_and(|wallet| wallet.is_own(key))
    }

    /// Returns whether an encoded item is an entry that pays this device.
    pub(super) fn pays_this_device(&mut self, step: &Step<'_>, item: &[u8]) -> bool {
        let Ok(Item::Entry(entry)) = Item::decode(&self.network(), item) else { return false };
        let Some(wallet) = &mut self.wallet else { return false };
        wallet.open_entry(self.relay.replica(), step, &entry).is_some()
    }

    /// Sends this device's bank-signed name (name card) to `payee`, if a payment to that payee is
    /// still pending.
    pub(super) fn send_card_if_paying(&self, step: &mut Step<'_>, payee: AuthorId) {
        if self.wallet.as_ref().is_some_and(|wallet| wallet.is_paying(&payee)) {
            self.send_card(step, payee);
        }
    }

    fn send_card(&self, step: &mut Step<'_>, to: AuthorId) {
        if let Some(card) = self.wallet.as_ref().and_then(Wallet::own_card) {
            self.links.send_to_peer(step, to, &[&[TAG_ITEM], &card[..]].concat());
        }
    }

    fn run_effect(&mut self, step: &mut Step<'_>, effect: WalletEffect) {
        match effect {
            WalletEffect::Carry { key, item, bytes, source } => {
                let (status, _) = self.apply(step, item, source);
                if !status.is_new() {
                    step.put_wallet_item(key, bytes);
                    self.forward(step, key, source);
                }
            }
            WalletEffect::Forward(key) => self.forward(step, key, Source::Local),
            WalletEffect::Forget { signer, receipt } => {
                self.relay.forget_receipt(&signer, &receipt)
            }
            WalletEffect::Offer(id) => {
                if let Some(offer) = self.offer(step, &id) {
                    self.links.broadcast(step, &offer);
                }
                self.submit_to_boxes(step, &id);
                if let Some(payee) = self.wallet.as_ref().and_then(|wallet| wallet.payee_of(&id)) {
                    self.send_card_if_paying(step, payee);
                }
            }
            WalletEffect::Answered(id) => {
                self.acknowledge_to_boxes(step, &id);
                // Send the payer this device's bank-verified name, because the payment request that
                // it scanned may not have included it.
                if let Some(payer) = self.wallet.as_ref().and_then(|it| it.accepted_from(&id)) {
                    self.send_card(step, payer);
                }
            }
            WalletEffect::Reply { link, reply } => {
                self.links.send_message(step, link, &Message::Reply(reply))
            }
            WalletEffect::Dispatch(pages) => {
                for (header, bytes) in pages {
                    self.mail.put(step, &header, bytes, Some(header.device));
                }
            }
            WalletEffect::SyncSoon(link) => self.links.sync_soon(step.now_ms, link),
        }
    }
}
