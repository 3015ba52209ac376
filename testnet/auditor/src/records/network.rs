//! Decoder for the network definition (genesis file).

use crate::hashes::network_id;
use crate::read::{Reader, Refused, rule};

/// A bank listed in the network definition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bank {
    /// The bank's number, unique within the network.
    pub number: u16,
    /// The Ed25519 root key that signs the bank's certificates.
    pub root: [u8; 32],
    /// The bank's display name.
    pub name: String,
}

/// A decoded network definition: the participating banks and the time parameters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    /// The network id: the hash of the encoded definition.
    pub id: [u8; 32],
    /// The network's display name.
    pub name: String,
    /// Time from which the banks' signed clocks start, in Unix seconds.
    pub start: u32,
    /// Maximum advance of a bank's signed time from one bulletin to the next, in seconds.
    pub epoch_seconds: u32,
    /// The network's banks, in ascending order of number.
    pub banks: Vec<Bank>,
}

impl Network {
    /// Decodes a network definition (genesis file).
    ///
    /// # Errors
    /// Returns [`Refused`] if the bytes are not a well-formed definition.
    pub fn read(bytes: &[u8]) -> Result<Self, Refused> {
        let mut reader = Reader::versioned(bytes)?;
        let network = Self {
            id: network_id(bytes),
            name: reader.text(64)?,
            start: reader.u32()?,
            epoch_seconds: reader.u32()?,
            banks: reader.list(1024, |reader| {
                Ok(Bank { number: reader.u16()?, root: reader.array()?, name: reader.text(64)? })
            })?,
        };
        reader.end()?;
        rule(network.epoch_seconds > 0, "epoch_seconds above 0")?;
        rule(!network.banks.is_empty(), "at least one bank")?;
        let ascending = network.banks.is_sorted_by(|a, b| a.number < b.number);
        rule(ascending, "banks strictly ascending by number")?;
        Ok(network)
    }

    /// Looks up a bank by number.
    pub fn bank(&self, number: u16) -> Option<&Bank> {
        self.banks.iter().find(|bank| bank.number == number)
    }
}
