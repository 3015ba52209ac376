//! Network definition (genesis file): the member banks and their root keys.
//!
//! Its hash is the network id. It is distributed out of band and trusted as configured.

use super::{VERSION, check_version, rule};
use crate::codec::{self, DecodeError, List, Text};
use crate::id::{BankNumber, NetworkId, PublicKey};
use crate::limits::{BANKS_MAX, NAME_BYTES_MAX};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

const CONTEXT: &str = "hundi v1 network";
/// Maximum size of an encoded network definition, in bytes: a full bank list with the longest
/// names, plus the other fields.
const BYTES_MAX: usize = BANKS_MAX * (2 + 32 + 1 + NAME_BYTES_MAX) + 128;

/// A member bank of a network.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Bank {
    /// The bank's number, unique in the network.
    pub number: BankNumber,
    /// The bank's offline root key, which signs only certificates.
    pub root: PublicKey,
    /// The bank's display name.
    pub name: Text<NAME_BYTES_MAX>,
}

/// The definition of a payment network, as stored in its genesis file: the member banks and time
/// parameters.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Definition {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The network's display name.
    pub name: Text<NAME_BYTES_MAX>,
    /// The network's start time, in Unix seconds.
    pub start: u32,
    /// Seconds allowed per bulletin (a bank's periodic signed status). The time in a bank's
    /// bulletin number `n` may not exceed `start` + `n` × `epoch_seconds`.
    pub epoch_seconds: u32,
    /// The banks, by strictly ascending number.
    pub banks: List<Bank, BANKS_MAX>,
}

/// A validated network definition and its id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    id: NetworkId,
    definition: Definition,
}

impl Network {
    /// Validates a definition and computes its network id.
    ///
    /// # Errors
    /// Returns [`DecodeError::Rule`] if the version is wrong, `epoch_seconds` is 0, or `banks` is
    /// empty or not strictly ascending.
    pub fn new(definition: Definition) -> Result<Self, DecodeError> {
        rule(definition.version == VERSION, "version")?;
        rule(definition.epoch_seconds > 0, "epoch length must be positive")?;
        rule(!definition.banks.is_empty(), "a network must have at least one bank")?;
        let ascending = definition.banks.windows(2).all(|pair| pair[0].number < pair[1].number);
        rule(ascending, "banks by strictly ascending number")?;
        let mut hasher = blake3::Hasher::new_derive_key(CONTEXT);
        hasher.update(&codec::encode(&definition));
        Ok(Self { id: NetworkId(*hasher.finalize().as_bytes()), definition })
    }

    /// Decodes and validates a genesis file.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if `bytes` is not the canonical encoding of a valid definition.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        check_version(bytes)?;
        Self::new(codec::decode(bytes, BYTES_MAX)?)
    }

    /// Returns the encoded network definition, as stored in a genesis file.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(&self.definition)
    }

    /// Returns the network id: the hash of the definition.
    pub fn id(&self) -> NetworkId {
        self.id
    }

    /// Returns the network's definition.
    pub fn definition(&self) -> &Definition {
        &self.definition
    }

    /// Returns the member bank with this number, if any.
    pub fn bank(&self, number: BankNumber) -> Option<&Bank> {
        let banks = &self.definition.banks;
        banks.binary_search_by_key(&number, |bank| bank.number).ok().map(|at| &banks[at])
    }
}
