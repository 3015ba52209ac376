//! The bank-verified names of this device's owner and its counterparties.
//!
//! A name arrives in a signed *card* from the bank, in a payment request or from the payer, and is
//! never relayed. Grants of earlier releases also carry names, and are stored in the same way.

use super::Wallet;
use crate::display_name;
use crate::error::LoadError;
use crate::limits::HEARD_CARDS_MAX;
use crate::message::Message;
use crate::step::Step;
use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, Hash, NetworkId, SealingKey};
use hundi_ledger::limits::ITEM_BYTES_MAX;
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::seal::card::{self, SEALED_BYTES};
use hundi_ledger::sorted::{SortedMap, SortedSet};

pub(super) const NAME_PREFIX: &[u8] = b"name/";

#[derive(Default)]
pub(super) struct Names {
    stored: SortedMap<AuthorId, Signed<Grant>>,
    /// Recently received name records (cards) of authors who are not counterparties yet, in case a
    /// payment follows.
    unmatched: VecDeque<Signed<Grant>>,
    parties: SortedSet<AuthorId>,
    /// Parties whose names have yet to be looked up.
    new_parties: Vec<AuthorId>,
}

impl Names {
    pub(super) fn load(
        &mut self,
        network: &NetworkId,
        key: Vec<u8>,
        bytes: &[u8],
    ) -> Result<(), LoadError> {
        let item = codec::decode::<Vec<u8>>(bytes, ITEM_BYTES_MAX).ok();
        match item.and_then(|item| Item::decode(network, &item).ok()) {
            Some(Item::Grant(card)) => self.stored.insert(card.author, card),
            _ => return Err(LoadError::State(key)),
        };
        Ok(())
    }

    pub(super) fn add_party(&mut self, party: AuthorId) {
        if self.parties.insert(party) {
            self.new_parties.push(party);
        }
    }

    /// Stores a bank-signed name record (card), unless a newer one is held.
    fn store(&mut self, step: &mut Step<'_>, card: Signed<Grant>) {
        let rank = |it: &Signed<Grant>| (it.is_card(), it.certificate, it.epoch);
        let held = self.stored.get(&card.author);
        if held.is_none_or(|held| held.id() != card.id() && rank(held) <= rank(&card)) {
            let key = [NAME_PREFIX, &card.author.to_bytes()].concat();
            step.put_state(key, &Item::Grant(card.clone()).encode());
            self.stored.insert(card.author, card);
        }
    }
}

impl Wallet {
    /// Stores a verified name record (card) if it is this device's or a counterparty's, and
    /// otherwise caches it in memory.
    pub(crate) fn add_card(&mut self, step: &mut Step<'_>, card: Signed<Grant>) {
        if card.author == self.keys.author || self.names.parties.contains(&card.author) {
            self.names.store(step, card);
        } else {
            self.names.unmatched.push_back(card);
            if self.names.unmatched.len() > HEARD_CARDS_MAX {
                self.names.unmatched.pop_front();
            }
        }
    }

    /// Persists the names of new counterparties.
    pub(crate) fn store_new_names(&mut self, step: &mut Step<'_>, replica: &Replica) {
        for party in core::mem::take(&mut self.names.new_parties) {
            let heard = self.names.unmatched.iter().filter(|card| card.author == party);
            let mut cards: Vec<Signed<Grant>> = heard.cloned().collect();
            if !self.names.stored.contains_key(&party) {
                cards.extend(named_grant(replica, step, &party));
            }
            cards.into_iter().for_each(|card| self.names.store(step, card));
        }
    }

    /// Returns the bank-signed record of an author's name, if there is one.
    pub(crate) fn name_record(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        author: &AuthorId,
    ) -> Option<Signed<Grant>> {
        let record = match self.names.stored.get(author) {
            Some(card) if card.is_card() => Some(card.clone()),
            stored => named_grant(replica, shelf, author).or_else(|| stored.cloned()),
        };
        record.filter(|record| record.display_name.is_some())
    }

    /// Returns an author's bank-verified name.
    pub(crate) fn name(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        author: &AuthorId,
    ) -> Option<String> {
        self.name_record(replica, shelf, author)?.display_name.as_deref().map(display_name::unpack)
    }

    /// Returns this device's bank-signed name record (card) as an encoded item, if its owner shows
    /// a name.
    pub(crate) fn own_card(&self) -> Option<Vec<u8>> {
        let card = self.names.stored.get(&self.keys.author);
        let card = card.filter(|card| card.is_card() && card.display_name.is_some())?;
        Some(Item::Grant(card.clone()).encode())
    }

    /// Returns the payee of an outgoing payment.
    pub(crate) fn payee_of(&self, id: &Hash) -> Option<AuthorId> {
        Some(self.records.get(id).filter(|record| record.outgoing)?.party?.author)
    }

    /// Returns the payer of an incoming payment, if this device accepted it.
    pub(crate) fn accepted_from(&self, id: &Hash) -> Option<AuthorId> {
        let record = self.records.get(id).filter(|record| !record.outgoing)?;
        Some(record.party.filter(|_| record.verdict == Some(PayeeVerdict::Accepted))?.author)
    }

    /// Returns whether this device has an unfinished payment to `payee`: one that the bank or the
    /// payee has yet to receive.
    pub(crate) fn is_paying(&self, payee: &AuthorId) -> bool {
        self.open.iter().any(|id| self.payee_of(id) == Some(*payee))
    }

    /// Returns this device's bank-signed name record (card), encrypted for the payee of the payment
    /// `id`.
    pub(crate) fn sealed_card(&self, id: &Hash) -> Option<Message> {
        let party = self.records.get(id)?.party?;
        let shared = self.keys.sealing.agree(&party.sealing).ok()?;
        let sealed = card::seal(&self.network, &shared, &self.own_card()?)?;
        Some(Message::Card { party: party.author, sealed })
    }

    /// Decrypts a bank-signed name record (card) that a payer encrypted for this device.
    pub(crate) fn open_card(
        &self,
        payer: &AuthorId,
        sealed: &[u8; SEALED_BYTES],
    ) -> Option<Vec<u8>> {
        let mut parties = self.records.values().filter_map(|record| record.party);
        let sealing: SealingKey = parties.find(|party| party.author == *payer)?.sealing;
        card::open(&self.network, &self.keys.sealing.agree(&sealing).ok()?, sealed)
    }
}

/// Returns the newest of an author's grants that has a display name.
pub(crate) fn named_grant(
    replica: &Replica,
    shelf: &dyn Shelf,
    author: &AuthorId,
) -> Option<Signed<Grant>> {
    let known = replica.author(author, shelf)?;
    known.grants().rev().find(|grant| grant.display_name.is_some()).map(|grant| (**grant).clone())
}
