//! Ed25519 signing and verification.
//!
//! Signing uses ed25519-dalek. Verification uses ed25519-zebra (ZIP 215), whose batch and single
//! results agree on every input, including crafted ones. With dalek, a payer could craft a
//! signature that passes a bank's batch verification but fails on a phone. At enrolment,
//! [`check_key`] rejects ambiguous keys: small order, torsion or non-canonical encoding.

use crate::hash_map::DeterministicMap;
use crate::id::{Hash, PublicKey, Signature};
use crate::sorted::SortedSet;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use curve25519_dalek::edwards::CompressedEdwardsY;
use ed25519_dalek::Signer as _;
use ed25519_zebra::VerificationKey;
use thiserror::Error;
use zeroize::Zeroizing;

/// An Ed25519 secret key. It is zeroised on drop, and never printed or serialised with other state.
pub struct SecretKey(ed25519_dalek::SigningKey);

impl SecretKey {
    /// Creates a key from a 32-byte seed (RFC 8032 §5.1.5), which must be cryptographically random.
    pub fn from_seed(seed: &[u8; 32]) -> Self {
        Self(ed25519_dalek::SigningKey::from_bytes(seed))
    }

    /// Returns the seed, for storage in a key file.
    pub fn to_seed(&self) -> Zeroizing<[u8; 32]> {
        Zeroizing::new(self.0.to_bytes())
    }

    /// Returns the public key.
    pub fn public(&self) -> PublicKey {
        PublicKey(self.0.verifying_key().to_bytes())
    }

    /// Signs the id of a record.
    pub fn sign(&self, id: &Hash) -> Signature {
        Signature(self.0.sign(&id.0).to_bytes())
    }
}

impl core::fmt::Debug for SecretKey {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "SecretKey of {:?}", self.public())
    }
}

/// A signature provider, whose secret key may be external, as in an HSM.
///
/// Signing is infallible so that business logic needs no error path. A signer that fails returns an
/// invalid signature, and reports the cause from [`Signer::failure`] from then on. The caller must
/// check that method before it persists or sends anything that depends on a signature.
pub trait Signer: core::fmt::Debug + Send + Sync {
    /// Returns the public key.
    fn public(&self) -> PublicKey;

    /// Signs the id of a record.
    fn sign(&self, id: &Hash) -> Signature;

    /// Returns the cause if signing has ever failed.
    fn failure(&self) -> Option<String> {
        None
    }
}

impl Signer for SecretKey {
    fn public(&self) -> PublicKey {
        SecretKey::public(self)
    }

    fn sign(&self, id: &Hash) -> Signature {
        SecretKey::sign(self, id)
    }
}

impl From<SecretKey> for Box<dyn Signer> {
    fn from(key: SecretKey) -> Self {
        Box::new(key)
    }
}

/// The error returned when a signature is invalid for its key and message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("signature does not verify")]
pub struct SignatureError;

/// Verifies one signature over a record's id (ZIP 215).
///
/// # Errors
/// Returns [`SignatureError`] if the key is not a curve point or the signature is invalid.
pub fn verify(key: &PublicKey, id: &Hash, signature: &Signature) -> Result<(), SignatureError> {
    Verifier::default().verify(key, id, signature)
}

/// A signature verifier that reuses work across calls, with the same results as [`verify`].
///
/// It caches the last decompressed public key, because entries arrive grouped by author and
/// decompression takes a tenth of the verification time. Signatures that are known in advance can
/// be batch-verified with [`Verifier::verify_ahead`].
#[derive(Clone, Debug, Default)]
pub struct Verifier {
    last: Option<(PublicKey, VerificationKey)>,
    /// Signatures verified in the last batch, each removed when it is looked up.
    ahead: DeterministicMap<Hash, (PublicKey, Signature)>,
    /// Valid signatures, forgotten all at once when there are `verified_max`.
    verified: SortedSet<(Hash, PublicKey, Signature)>,
    verified_max: usize,
}

impl Verifier {
    /// Creates a verifier that caches up to `count` valid signatures, for a node that receives the
    /// same record from several peers.
    pub fn with_cache(count: usize) -> Self {
        Self { verified_max: count, ..Self::default() }
    }

    /// Creates a verifier that caches every valid signature, without a size limit. It is meant for
    /// simulations in which many nodes in one process verify the same records.
    pub fn remembering() -> Self {
        Self::with_cache(usize::MAX)
    }

    /// Verifies signatures in advance as one batch, and caches them so that later calls to
    /// [`Verifier::verify`] can skip the work. Discards the previous batch. `seed` must be
    /// unpredictable to the signers.
    ///
    /// Returns whether all are valid. If not, none is cached, and each is verified individually
    /// when requested.
    pub fn verify_ahead(&mut self, items: &[(PublicKey, Hash, Signature)], seed: [u8; 32]) -> bool {
        self.ahead.clear();
        let all_hold = self.verify_all(items, seed).is_ok();
        if all_hold {
            self.ahead.extend(items.iter().map(|(key, id, signature)| (*id, (*key, *signature))));
        }
        all_hold
    }

    /// Caches signatures that were already batch-verified on other threads, so that later calls to
    /// [`Verifier::verify`] can skip them. Discards the previous batch.
    pub fn accept_ahead(&mut self, batches: impl IntoIterator<Item = VerifiedBatch>) {
        self.ahead.clear();
        let items = batches.into_iter().flat_map(|batch| batch.0);
        self.ahead.extend(items.map(|(key, id, signature)| (id, (key, signature))));
    }

    /// Lets [`Verifier::verify`] accept and cache each of these signatures without any check.
    /// **Only for signatures that the caller has itself made or verified.**
    pub fn assume_valid(&mut self, items: impl IntoIterator<Item = (PublicKey, Hash, Signature)>) {
        self.ahead.extend(items.into_iter().map(|(key, id, signature)| (id, (key, signature))));
    }

    /// Verifies one signature over a record's id, using cached results where possible.
    ///
    /// # Errors
    /// Returns [`SignatureError`] if the key is not a curve point or the signature is invalid.
    pub fn verify(
        &mut self,
        key: &PublicKey,
        id: &Hash,
        signature: &Signature,
    ) -> Result<(), SignatureError> {
        let is_ahead = self.ahead.swap_remove(id) == Some((*key, *signature));
        if !is_ahead && !self.is_cached(key, id, signature) {
            let point = match self.last {
                Some((last, point)) if last == *key => point,
                _ => VerificationKey::try_from(key.0).map_err(|_| SignatureError)?,
            };
            self.last = Some((*key, point));
            point.verify(&signature.0.into(), &id.0).map_err(|_| SignatureError)?;
        }
        self.cache_verified(&[(*key, *id, *signature)]);
        Ok(())
    }

    /// Verifies many signatures in one batch, skipping any that are cached.
    /// `seed` must be unpredictable to the signers.
    ///
    /// # Errors
    /// Returns [`SignatureError`] if any signature is invalid.
    pub fn verify_all(
        &mut self,
        items: &[(PublicKey, Hash, Signature)],
        seed: [u8; 32],
    ) -> Result<(), SignatureError> {
        let new = |(key, id, signature): &&_| !self.is_cached(key, id, signature);
        let due: Vec<_> = items.iter().filter(new).copied().collect();
        if !due.is_empty() {
            verify_batch(&due, seed)?;
        }
        self.cache_verified(&due);
        Ok(())
    }

    /// Returns whether this signature is known to be valid.
    pub fn is_cached(&self, key: &PublicKey, id: &Hash, signature: &Signature) -> bool {
        self.verified.contains(&(*id, *key, *signature))
    }

    fn cache_verified(&mut self, items: &[(PublicKey, Hash, Signature)]) {
        if self.verified.len() >= self.verified_max {
            self.verified.clear();
        }
        let items = items.iter().take(self.verified_max - self.verified.len());
        self.verified.extend(items.map(|(key, id, signature)| (*id, *key, *signature)));
    }
}

/// Signatures that have passed [`verify_batch`].
#[derive(Debug)]
pub struct VerifiedBatch(Vec<(PublicKey, Hash, Signature)>);

impl VerifiedBatch {
    /// Verifies the signatures. Returns `None` if any is invalid.
    pub fn new(items: Vec<(PublicKey, Hash, Signature)>, seed: [u8; 32]) -> Option<Self> {
        verify_batch(&items, seed).is_ok().then_some(Self(items))
    }
}

/// Verifies many signatures at once, with the same result as verifying each.
///
/// `seed` generates the random coefficients of the batch equation, and must be unpredictable to the
/// signers.
///
/// # Errors
/// Returns [`SignatureError`] if any signature is invalid. Verify them individually to find which.
pub fn verify_batch(
    items: &[(PublicKey, Hash, Signature)],
    seed: [u8; 32],
) -> Result<(), SignatureError> {
    let mut batch = ed25519_zebra::batch::Verifier::new();
    for (key, id, signature) in items {
        let key = ed25519_zebra::VerificationKeyBytes::from(key.0);
        batch.queue((key, signature.0.into(), &id.0));
    }
    batch
        .verify(SeededRng(blake3::Hasher::new_keyed(&seed).finalize_xof()))
        .map_err(|_| SignatureError)
}

/// The reason why a bank refuses to enrol a public key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum KeyError {
    /// The key is not the canonical encoding of a curve point.
    #[error("not a canonical Ed25519 key")]
    NotCanonical,
    /// The key has small order, so one signature would verify for many messages.
    #[error("an Ed25519 key of small order")]
    SmallOrder,
    /// The key is outside the prime-order subgroup, so verifiers may disagree about its signatures.
    #[error("an Ed25519 key outside the prime-order group")]
    Torsion,
}

/// Validates a public key. Call it once, at enrolment: it takes tens of microseconds.
///
/// # Errors
/// Returns a [`KeyError`] if signatures under the key would be ambiguous.
pub fn check_key(key: &PublicKey) -> Result<(), KeyError> {
    let point = CompressedEdwardsY(key.0).decompress().ok_or(KeyError::NotCanonical)?;
    if point.compress().0 != key.0 {
        return Err(KeyError::NotCanonical);
    }
    if point.is_small_order() {
        return Err(KeyError::SmallOrder);
    }
    if !point.is_torsion_free() {
        return Err(KeyError::Torsion);
    }
    Ok(())
}

/// A random number generator that reads BLAKE3's extendable output.
// Not `hundi-seeded`: batch verification needs a cryptographic generator.
struct SeededRng(blake3::OutputReader);

impl rand_core::TryRng for SeededRng {
    type Error = core::convert::Infallible;
    fn try_next_u32(&mut self) -> Result<u32, Self::Error> {
        let mut bytes = [0; 4];
        self.0.fill(&mut bytes);
        Ok(u32::from_le_bytes(bytes))
    }
    fn try_next_u64(&mut self) -> Result<u64, Self::Error> {
        let mut bytes = [0; 8];
        self.0.fill(&mut bytes);
        Ok(u64::from_le_bytes(bytes))
    }
    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Self::Error> {
        self.0.fill(bytes);
        Ok(())
    }
}

impl rand_core::TryCryptoRng for SeededRng {}
