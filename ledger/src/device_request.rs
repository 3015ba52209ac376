//! Signed requests with which a device authenticates to its bank, to access its owner's data or act
//! for its owner.
//!
//! The device signs a domain-separated hash, so the signature cannot be reused as that of a payment
//! or other log entry.

use crate::id::{AuthorId, Hash, NetworkId, Signature};
use crate::sign::{self, SecretKey, SignatureError};

/// Maximum difference between a request's timestamp and the bank's clock, in seconds.
pub const ASKING_SECONDS_MAX: u64 = 300;

/// The signed fields of a device's request to its bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeviceRequest<'a> {
    /// The network in which the signature is valid.
    pub network: NetworkId,
    /// The device that signs the request.
    pub author: AuthorId,
    /// The bank's web origin as the device's browser reports it, such as `https://pay.example.org`.
    pub origin: &'a str,
    /// The operation requested, in a format that the receiving endpoint defines.
    pub what: &'a str,
    /// Signing time by the bank's clock, in Unix seconds.
    pub at: u64,
}

impl DeviceRequest<'_> {
    fn hash(&self) -> Hash {
        let mut hasher = blake3::Hasher::new_derive_key("hundi v1 ask");
        hasher
            .update(&self.network.0)
            .update(&self.author.to_bytes())
            .update(&self.at.to_le_bytes());
        let length = u64::try_from(self.origin.len()).unwrap_or(u64::MAX);
        hasher.update(&length.to_le_bytes()).update(self.origin.as_bytes());
        hasher.update(self.what.as_bytes());
        Hash(*hasher.finalize().as_bytes())
    }

    /// Signs the request with the device's key.
    pub fn sign(&self, key: &SecretKey) -> Signature {
        key.sign(&self.hash())
    }

    /// Verifies the device's signature. Check the timestamp separately with [`Self::is_fresh`].
    ///
    /// # Errors
    /// Returns [`SignatureError`] if `author` did not sign exactly this request.
    pub fn verify(&self, signature: &Signature) -> Result<(), SignatureError> {
        sign::verify(&self.author.key, &self.hash(), signature)
    }

    /// Returns whether the timestamp is within [`ASKING_SECONDS_MAX`] of `now`, which limits
    /// replay.
    pub fn is_fresh(&self, now: u64) -> bool {
        self.at.abs_diff(now) <= ASKING_SECONDS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::BankNumber;

    #[test]
    fn device_request_is_invalid_if_altered_or_expired() {
        let key = SecretKey::from_seed(&[1; 32]);
        let author = AuthorId { bank: BankNumber(1), key: key.public() };
        let request = DeviceRequest {
            network: NetworkId([2; 32]),
            author,
            origin: "https://a",
            what: "x",
            at: 1_000,
        };
        let signature = request.sign(&key);
        assert!(request.verify(&signature).is_ok());
        let others = [
            DeviceRequest { network: NetworkId([3; 32]), ..request },
            DeviceRequest { origin: "https://ax", what: "", ..request },
            DeviceRequest { what: "y", ..request },
            DeviceRequest { at: 1_001, ..request },
        ];
        assert!(others.iter().all(|other| other.verify(&signature).is_err()));
        assert_eq!(
            [699, 700, 1_300, 1_301].map(|now| request.is_fresh(now)),
            [false, true, true, false]
        );
    }
}
