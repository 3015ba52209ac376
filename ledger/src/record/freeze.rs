//! Freeze records, with which a home bank blocks an author. Payees then reject the author's
//! payments, but relays still forward them.

use super::certificate::ROLE_ISSUE;
use super::{BankRecord, Record, VERSION, rule};
use crate::codec::DecodeError;
use crate::id::{AuthorId, BankNumber};
use borsh::{BorshDeserialize, BorshSerialize};

/// The reason why a bank froze an author, encoded as one byte.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
#[borsh(use_discriminant = true)]
#[repr(u8)]
pub enum FreezeReason {
    /// The author signed contradictory entries (a double spend).
    Contradiction = 1,
    /// The device was reported lost or stolen.
    Lost = 2,
    /// The bank blocked the author at its own discretion.
    Decision = 3,
}

/// A home bank's signed notice that payees must refuse an author's payments.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Freeze {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The blocked author. Its home bank signs the freeze.
    pub author: AuthorId,
    /// Number of the bank certificate that authorises the signing key.
    pub certificate: u16,
    /// Sequence number of the bank's latest periodic status bulletin when it signed this record.
    pub epoch: u32,
    /// The reason for the freeze.
    pub reason: FreezeReason,
}

impl Record for Freeze {
    const CONTEXT: &'static str = "hundi v1 freeze";

    fn check(&self) -> Result<(), DecodeError> {
        rule(self.version == VERSION, "version")
    }
}

impl BankRecord for Freeze {
    const ROLE: u8 = ROLE_ISSUE;
    fn bank(&self) -> BankNumber {
        self.author.bank
    }
    fn certificate(&self) -> u16 {
        self.certificate
    }
    fn epoch(&self) -> u32 {
        self.epoch
    }
}
