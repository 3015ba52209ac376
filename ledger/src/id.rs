//! Identifiers: hashes, public keys, and the ids of banks, authors and networks.
//!
//! Hashes use BLAKE3 `derive_key` for domain separation. The context names the record type and the
//! input starts with the network id, so a hash is not valid for another type or network.

use borsh::{BorshDeserialize, BorshSerialize};
use core::fmt;
use data_encoding::HEXLOWER;

macro_rules! bytes_type {
    ($(#[$doc:meta])* $name:ident, $length:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize)]
        pub struct $name(pub [u8; $length]);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&HEXLOWER.encode(&self.0))
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}({})", stringify!($name), HEXLOWER.encode(&self.0[..4]))
            }
        }

        impl core::str::FromStr for $name {
            type Err = ParseIdError;
            fn from_str(text: &str) -> Result<Self, ParseIdError> {
                let bytes = HEXLOWER.decode(text.as_bytes()).map_err(|_| ParseIdError)?;
                Ok(Self(bytes.try_into().map_err(|_| ParseIdError)?))
            }
        }
    };
}

/// The error returned when text is not an identifier in lowercase hexadecimal of the right length.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not an identifier in lowercase hexadecimal of the right length")]
pub struct ParseIdError;

bytes_type!(
    /// A 32-byte domain-separated BLAKE3 hash.
    Hash,
    32
);
bytes_type!(
    /// The hash of a network definition. Record ids and signatures cover it, so they cannot be
    /// replayed in another network.
    NetworkId,
    32
);
bytes_type!(
    /// An encoded Ed25519 public key, not necessarily valid. See [`crate::sign::check_key`].
    PublicKey,
    32
);
bytes_type!(
    /// An X25519 public key (RFC 7748), used only for encryption (sealing).
    SealingKey,
    32
);
bytes_type!(
    /// An Ed25519 signature. It is not hashed into a record's id, because one message can have many
    /// valid signatures.
    Signature,
    64
);
bytes_type!(
    /// The random id of a payee's payment request.
    RequestId,
    8
);
bytes_type!(
    /// The id of an online payment.
    TransferId,
    16
);

/// The number that identifies a bank within its network.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize,
)]
pub struct BankNumber(pub u16);

impl fmt::Display for BankNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The serial number of a grant, counted per author. Number 0 is the enrolment grant, which only
/// certifies the author's key.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    BorshSerialize,
    BorshDeserialize,
)]
pub struct Serial(pub u16);

impl Serial {
    /// Serial number of the grant that a device receives on enrolment. That grant certifies the
    /// device's key for its lifetime, and allows no spending.
    pub const ENROLMENT: Serial = Serial(0);
}

impl fmt::Display for Serial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The identity of a device that signs a log: its home bank and signing key. The same key at
/// another bank is a different author.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize,
)]
pub struct AuthorId {
    /// The bank that enrolled the device, and that alone settles its log entries.
    pub bank: BankNumber,
    /// The key that signs the log.
    pub key: PublicKey,
}

impl AuthorId {
    /// Returns the 34-byte encoding: the little-endian bank number, then the key.
    pub fn to_bytes(&self) -> [u8; 34] {
        let mut bytes = [0; 34];
        bytes[..2].copy_from_slice(&self.bank.0.to_le_bytes());
        bytes[2..].copy_from_slice(&self.key.0);
        bytes
    }
}

impl fmt::Display for AuthorId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.bank, self.key)
    }
}

impl core::str::FromStr for AuthorId {
    type Err = ParseIdError;
    fn from_str(text: &str) -> Result<Self, ParseIdError> {
        let (bank, key) = text.split_once('-').ok_or(ParseIdError)?;
        Ok(Self { bank: BankNumber(bank.parse().map_err(|_| ParseIdError)?), key: key.parse()? })
    }
}

/// Hashes the network id and the concatenated `parts`, with `context` as the domain separator.
pub(crate) fn hash_in(context: &'static str, network: &NetworkId, parts: &[&[u8]]) -> Hash {
    let mut hasher = blake3::Hasher::new_derive_key(context);
    hasher.update(&network.0);
    parts.iter().for_each(|part| {
        hasher.update(part);
    });
    Hash(*hasher.finalize().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    #[test]
    fn author_id_round_trips_through_text() {
        let author = AuthorId { bank: BankNumber(7), key: PublicKey([0xab; 32]) };
        assert_eq!(author.to_string().parse::<AuthorId>().unwrap(), author);
        assert!("7-ABAB".parse::<AuthorId>().is_err());
    }

    #[test]
    fn hash_differs_by_context_and_network() {
        let (a, b) = (NetworkId([1; 32]), NetworkId([2; 32]));
        assert_ne!(hash_in("x", &a, &[b"m"]), hash_in("y", &a, &[b"m"]));
        assert_ne!(hash_in("x", &a, &[b"m"]), hash_in("x", &b, &[b"m"]));
    }
}
