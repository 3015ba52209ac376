//! Device enrolment: the message that a new device signs to accept an invitation, and the six-digit
//! code that its owner and the inviter compare to confirm the device.
//!
//! The device signs a domain-separated hash of the network, the bank, the server address as the
//! device sees it, and both device keys. A malicious server therefore cannot use enrolment to trick
//! the device into signing a payment or anything else.

use crate::id::{AuthorId, Hash, NetworkId, SealingKey, Signature};
use crate::sign::{self, SecretKey, SignatureError};
use alloc::format;
use alloc::string::String;

/// Length of an invitation secret, in bytes.
pub const INVITATION_BYTES: usize = 16;

/// The fields that a new device signs to enrol with a bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JoiningDevice<'a> {
    /// The network that the device joins.
    pub network: NetworkId,
    /// The bank and the device's signing key.
    pub author: AuthorId,
    /// The device's X25519 encryption key.
    pub sealing: SealingKey,
    /// The bank's web origin as the device's browser reports it, such as `https://pay.example.org`.
    pub origin: &'a str,
    /// The invitation's secret.
    pub invitation: [u8; INVITATION_BYTES],
}

impl JoiningDevice<'_> {
    fn hash(&self, context: &str) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new_derive_key(context);
        hasher.update(&self.network.0).update(&self.author.to_bytes()).update(&self.sealing.0);
        hasher.update(&self.invitation).update(self.origin.as_bytes());
        *hasher.finalize().as_bytes()
    }

    /// Signs the enrolment with the device's key.
    pub fn sign(&self, key: &SecretKey) -> Signature {
        key.sign(&Hash(self.hash("hundi v1 join")))
    }

    /// Verifies the device's enrolment signature.
    ///
    /// # Errors
    /// Returns [`SignatureError`] if `author` did not sign exactly these fields.
    pub fn verify(&self, signature: &Signature) -> Result<(), SignatureError> {
        sign::verify(&self.author.key, &Hash(self.hash("hundi v1 join")), signature)
    }

    /// Returns the six-digit confirmation code, such as `042 117`, that the device displays and the
    /// bank's clerk enters.
    pub fn digits(&self) -> String {
        let [a, b, c, d, ..] = self.hash("hundi v1 join digits");
        let number = u32::from_le_bytes([a, b, c, d]) % 1_000_000;
        format!("{:03} {:03}", number / 1000, number % 1000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::BankNumber;

    #[test]
    fn changing_any_enrolment_field_invalidates_signature_and_code() {
        let key = SecretKey::from_seed(&[1; 32]);
        let author = AuthorId { bank: BankNumber(1), key: key.public() };
        let newcomer = JoiningDevice {
            network: NetworkId([2; 32]),
            author,
            sealing: SealingKey([3; 32]),
            origin: "https://a.example",
            invitation: [4; INVITATION_BYTES],
        };
        let signature = newcomer.sign(&key);
        assert!(newcomer.verify(&signature).is_ok());
        let others = [
            JoiningDevice { network: NetworkId([9; 32]), ..newcomer },
            JoiningDevice { author: AuthorId { bank: BankNumber(2), ..author }, ..newcomer },
            JoiningDevice { sealing: SealingKey([9; 32]), ..newcomer },
            JoiningDevice { origin: "https://b.example", ..newcomer },
            JoiningDevice { invitation: [9; INVITATION_BYTES], ..newcomer },
        ];
        for other in others {
            assert!(other.verify(&signature).is_err());
            assert_ne!(other.digits(), newcomer.digits());
        }
        let digits = newcomer.digits();
        assert!(digits.len() == 7 && digits.replace(' ', "").bytes().all(|it| it.is_ascii_digit()));
    }
}
