//! Trust store: the network's root keys and the known bank certificates.
//!
//! Verification depends on the record, its signer and the signer's certificate, never on arrival
//! order. A later certificate can revoke a record that is already stored, so [`Trust::honours`]
//! checks separately whether a verified record is still in effect.

use crate::codec::DecodeError;
use crate::id::BankNumber;
use crate::id::PublicKey;
use crate::limits::CERTIFICATES_PER_BANK_MAX;
use crate::record::bulletin::Bulletin;
use crate::record::certificate::Certificate;
use crate::record::checkpoint::Checkpoint;
use crate::record::entry::Entry;
use crate::record::freeze::Freeze;
use crate::record::grant::Grant;
use crate::record::item::Item;
use crate::record::network::Network;
use crate::record::proof::Proof;
use crate::record::receipt::Receipt;
use crate::record::{BankRecord, Record, Signed, Verified};
use crate::sign::{SignatureError, Verifier};
use crate::sorted::SortedMap;
use thiserror::Error;

/// The reason why a record failed verification. Only `UnknownCertificate` is worth a retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum VerifyError {
    /// The record's bank is not in this network.
    #[error("bank {0} is not in this network")]
    UnknownBank(BankNumber),
    /// The signing certificate is not known yet. Retry once it has been received.
    #[error("certificate {number} of bank {bank} is not known here")]
    UnknownCertificate {
        /// The bank that signed the record.
        bank: BankNumber,
        /// The number of the missing certificate.
        number: u16,
    },
    /// The signing certificate lacks the role that this record type requires.
    #[error("certificate {number} of bank {bank} may not sign this")]
    Role {
        /// The bank that signed the record.
        bank: BankNumber,
        /// The number of the signing certificate.
        number: u16,
    },
    /// The record violates a network rule, for example by stating a bank time too far in the
    /// future.
    #[error(transparent)]
    Rule(#[from] DecodeError),
    /// The signature is not that of the stated signer.
    #[error(transparent)]
    Signature(#[from] SignatureError),
}

/// An [`Item`] whose signatures have been verified, ready to be applied to a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::large_enum_variant)] // Short-lived: verified, then applied.
pub enum VerifiedItem {
    /// A bank's certificate for an online key.
    Certificate(Verified<Signed<Certificate>>),
    /// A bank's authorisation for an author to spend offline.
    Grant(Verified<Signed<Grant>>),
    /// A bank's statement of an author's settlement outcomes.
    Checkpoint(Verified<Signed<Checkpoint>>),
    /// A bank's notice that blocks an author.
    Freeze(Verified<Signed<Freeze>>),
    /// A bank's periodic statement of its current time and a hash of all its freezes.
    Bulletin(Verified<Signed<Bulletin>>),
    /// A double-spend proof.
    Proof(Verified<Proof>),
    /// An entry of an author's log.
    Entry(Verified<Entry>),
    /// A payee's acceptance or refusal of a payment.
    Receipt(Verified<Signed<Receipt>>),
}

/// A trust store: the root keys of a network's banks, and the certificates that they have signed.
#[derive(Clone, Debug)]
pub struct Trust {
    network: Network,
    certificates: SortedMap<(BankNumber, u16), Verified<Signed<Certificate>>>,
}

impl Trust {
    /// Creates a trust store with the network's root keys and no certificates.
    pub fn new(network: Network) -> Self {
        Self { network, certificates: SortedMap::new() }
    }

    /// Returns the network definition.
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// Verifies the signatures of a record of any type and, if a bank signed it, that the bank's
    /// key is certified for that type.
    ///
    /// # Errors
    /// Returns a [`VerifyError`] if the signer is unknown or unauthorised, a signature is invalid,
    /// or a bank's status bulletin states a time too far in the future.
    pub fn verify(&self, item: Item) -> Result<VerifiedItem, VerifyError> {
        self.verify_with(item, &mut Verifier::default())
    }

    /// Verifies a record's signatures and, if a bank signed it, that the bank's key is certified
    /// for that record type. Reusing one [`Verifier`] is faster for many records.
    ///
    /// # Errors
    /// Returns a [`VerifyError`] if the signer is unknown or unauthorised, a signature is invalid,
    /// or a bank's status bulletin states a time too far in the future.
    pub fn verify_with(
        &self,
        item: Item,
        with: &mut Verifier,
    ) -> Result<VerifiedItem, VerifyError> {
        Ok(match item {
            Item::Certificate(record) => {
                VerifiedItem::Certificate(self.verify_certificate(record, with)?)
            }
            Item::Grant(record) => VerifiedItem::Grant(self.verify_record(record, with)?),
            Item::Checkpoint(record) => VerifiedItem::Checkpoint(self.verify_record(record, with)?),
            Item::Freeze(record) => VerifiedItem::Freeze(self.verify_record(record, with)?),
            Item::Bulletin(record) => VerifiedItem::Bulletin(self.verify_bulletin(record, with)?),
            Item::Proof(proof) => VerifiedItem::Proof(proof.verify_with(with)?),
            Item::Entry(entry) => VerifiedItem::Entry(entry.verify_with(with)?),
            Item::Receipt(receipt) => VerifiedItem::Receipt(receipt.verify_with(with)?),
        })
    }

    /// Verifies a certificate against its bank's root key.
    ///
    /// # Errors
    /// Returns a [`VerifyError`] if the bank is not in this network or the signature is invalid.
    pub fn verify_certificate(
        &self,
        record: Signed<Certificate>,
        with: &mut Verifier,
    ) -> Result<Verified<Signed<Certificate>>, VerifyError> {
        let bank = self.network.bank(record.bank).ok_or(VerifyError::UnknownBank(record.bank))?;
        Ok(record.verify(&bank.root, with)?)
    }

    /// Verifies a bank record against the certificate that it references. Check for revocation
    /// separately with [`Trust::honours`].
    ///
    /// # Errors
    /// Returns a [`VerifyError`] if the bank or certificate is unknown, the certificate lacks the
    /// required role, or the signature is invalid.
    pub fn verify_record<T: BankRecord + Record>(
        &self,
        record: Signed<T>,
        with: &mut Verifier,
    ) -> Result<Verified<Signed<T>>, VerifyError> {
        let (bank, number) = (record.bank(), record.certificate());
        if self.network.bank(bank).is_none() {
            return Err(VerifyError::UnknownBank(bank));
        }
        let unknown = VerifyError::UnknownCertificate { bank, number };
        // A peer that has yet to hear of a retirement is no forger.
        let certificate =
            self.certificates.get(&(bank, number)).filter(|it| !it.is_retired()).ok_or(unknown)?;
        if certificate.roles & T::ROLE == 0 {
            return Err(VerifyError::Role { bank, number });
        }
        Ok(record.verify(&certificate.key, with)?)
    }

    /// Verifies a bank's bulletin (periodic signed status), and checks that its time does not
    /// exceed the network's `start` + bulletin number × `epoch_seconds`.
    ///
    /// # Errors
    /// Returns a [`VerifyError`] if the time exceeds that bound, the signer is unknown or
    /// unauthorised, or the signature is invalid.
    pub fn verify_bulletin(
        &self,
        record: Signed<Bulletin>,
        with: &mut Verifier,
    ) -> Result<Verified<Signed<Bulletin>>, VerifyError> {
        if !record.keeps_time(&self.network) {
            return Err(DecodeError::Rule("bank time within the network's step").into());
        }
        self.verify_record(record, with)
    }

    /// Adds a certificate, and returns whether the store changed.
    ///
    /// Of two certificates with the same number, the one with the higher id wins. Each bank retains
    /// only its newest [`CERTIFICATES_PER_BANK_MAX`].
    pub fn insert(&mut self, certificate: Verified<Signed<Certificate>>) -> bool {
        let key = (certificate.bank, certificate.number);
        let held = self.certificates.get(&key);
        if held.is_some_and(|held| held.id() >= certificate.id()) {
            return false;
        }
        let bank = certificate.bank;
        self.certificates.insert(key, certificate);
        if self.of(bank).count() > CERTIFICATES_PER_BANK_MAX {
            let oldest = self.of(bank).map(|held| held.number).next();
            if let Some(number) = oldest {
                self.certificates.remove(&(bank, number));
                return number != key.1;
            }
        }
        true
    }

    /// Returns a bank's certificates, by ascending number.
    pub fn of(&self, bank: BankNumber) -> impl Iterator<Item = &Verified<Signed<Certificate>>> {
        self.certificates.range((bank, 0)..=(bank, u16::MAX)).map(|(_, certificate)| certificate)
    }

    /// Returns whether the store has the bank's certificate with this number.
    pub fn holds(&self, bank: BankNumber, number: u16) -> bool {
        self.certificates.contains_key(&(bank, number))
    }

    /// Returns the key of a bank's certificate, unless that is unknown, evicted or retired.
    pub fn key(&self, bank: BankNumber, number: u16) -> Option<PublicKey> {
        self.certificates.get(&(bank, number)).filter(|it| !it.is_retired()).map(|it| it.key)
    }

    /// Returns all certificates, ordered by bank and number.
    pub fn certificates(&self) -> impl Iterator<Item = &Verified<Signed<Certificate>>> {
        self.certificates.values()
    }

    /// Returns whether a verified bank record has not been revoked. A record is revoked if a newer
    /// certificate sets a cut-off for its signing key, and the record was signed after that
    /// cut-off.
    pub fn honours<T: BankRecord>(&self, record: &T) -> bool {
        self.of(record.bank()).all(|later| {
            let bound =
                later.honours.iter().find(|bound| bound.certificate == record.certificate());
            bound.is_none_or(|bound| record.epoch() <= bound.epoch_last)
        })
    }
}
