//! Entry signing. A draft is encrypted, signed and persisted atomically with the log before any of
//! it is sent.

use super::record::{LOG_KEY, Party, Record};
use super::{PaymentState, Purpose, SignError, Wallet, WalletEffect, WalletUnavailable};
use crate::input::Source;
use crate::output::Event;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::body::Plaintext;
use hundi_ledger::codec::Text;
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::limits::MEMO_BYTES_MAX;
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::{Entry, Kind, body_hash};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Replica};
use hundi_ledger::seal;
use hundi_ledger::trust::VerifiedItem;

/// The contents of an entry to be signed.
pub(super) struct Draft<'a> {
    pub(super) kind: Kind,
    pub(super) grant: &'a Grant,
    /// How much of the grant's offline limit the entry uses.
    pub(super) amount: Amount,
    /// The amount transferred. It differs from `amount` for a refund that uses none of the offline
    /// limit.
    pub(super) sum: Amount,
    pub(super) party: Option<Party>,
    /// The body to encrypt, or `None` for an empty body.
    pub(super) plaintext: Option<Plaintext>,
    pub(super) purpose: Purpose,
    pub(super) memo: Text<MEMO_BYTES_MAX>,
}

impl<'a> Draft<'a> {
    /// Creates a draft of an entry that moves no money, such as one that requests or ends a grant.
    pub(super) fn unpaid(
        kind: Kind,
        grant: &'a Grant,
        purpose: Purpose,
        plaintext: Option<Plaintext>,
    ) -> Self {
        let (amount, sum, memo) = (Amount::ZERO, Amount::ZERO, Text::default());
        Self { kind, grant, amount, sum, party: None, plaintext, purpose, memo }
    }
}

impl Wallet {
    /// Encrypts and signs a draft. The entry, the log state and the history record are written in
    /// one batch.
    pub(super) fn sign(
        &mut self,
        step: &mut Step<'_>,
        draft: Draft<'_>,
    ) -> Result<Hash, SignError> {
        if self.is_copy {
            return Err(WalletUnavailable::Copied.into());
        }
        let network = self.network;
        let now = step.now();
        let grant = draft.grant;
        let mut header = self.log.draft(draft.kind, grant.serial, draft.amount, now)?;
        let mut content = None;
        let sealed = match &draft.plaintext {
            None => Vec::new(),
            Some(plaintext) => {
                let sealing = |_| SignError::SealingKey;
                let secret = &self.keys.sealing;
                let bank = self.shared.agree(secret, &grant.bank_sealing).map_err(sealing)?;
                let payee = draft.party.map(|party| self.shared.agree(secret, &party.sealing));
                let payee = payee.transpose().map_err(sealing)?;
                let head = header.head();
                let key = seal::content_key(&network, &bank, &head);
                let sealed = seal::seal(&network, &head, &key, payee.as_ref(), plaintext);
                content = Some(key);
                sealed
            }
        };
        header.body_hash = body_hash(&network, &sealed);
        // Drafting guarantees a valid entry. If it is invalid anyway, nothing is signed.
        let entry = Entry::sign(&network, header, sealed, &self.keys.signing)
            .map_err(|_| SignError::Full)?;
        let id = entry.id();
        assert!(self.log.append(entry.claim()), "a drafted entry follows its log");
        let record = Record {
            party: draft.party,
            sum: draft.sum,
            memo: draft.memo,
            ..Record::new(true, &entry, grant, draft.purpose, now)
        };
        step.put_state(LOG_KEY.to_vec(), &self.log);
        record.store(step);
        self.content.extend(content.map(|key| (id, key)));
        self.index(record);
        step.event(Event::PaymentChanged { id, state: PaymentState::Signed });
        // Do not push a payment on its own. It is sent later, together with the records that its
        // payee needs to validate it.
        let source = if draft.party.is_some() { Source::Offered } else { Source::Local };
        let (key, bytes) =
            (Key::entry(self.keys.author, id), Item::Entry((*entry).clone()).encode());
        self.effects.push(WalletEffect::Carry {
            key,
            item: VerifiedItem::Entry(entry),
            bytes,
            source,
        });
        Ok(id)
    }

    /// Returns the grant under which to sign an entry that uses none of the offline limit. It picks
    /// the oldest usable grant, because signing under a newer grant ends the older ones.
    pub(super) fn zero_spend_grant(
        &self,
        step: &Step<'_>,
        replica: &Replica,
        in_force: bool,
    ) -> Result<Grant, SignError> {
        let now = step.now();
        if self.log.is_stopped() {
            return Err(SignError::Stopped);
        }
        let bank_time = replica.bank_time(self.keys.author.bank);
        let clock = now.max(bank_time);
        let author = replica.author(&self.keys.author, step).ok_or(SignError::NoGrant)?;
        let serials: Vec<Serial> = author.grants().map(|grant| grant.serial).collect();
        let mut grants = serials
            .into_iter()
            .filter_map(|serial| author.grant_in_effect(replica.trust(), bank_time, serial));
        let usable = |grant: &Grant| {
            let drafted = self.log.draft(Kind::CLOSE, grant.serial, Amount::ZERO, now);
            drafted.is_ok_and(|header| header.sequence() >= grant.first_sequence)
                && !grant.is_bearer()
                && (!in_force || (grant.not_before..=grant.expiry).contains(&clock))
        };
        grants.find(|grant| usable(grant)).map(|grant| (***grant).clone()).ok_or(SignError::NoGrant)
    }
}
