//! Interbank clearing records, which list the payments that one bank owes to another.
//!
//! Banks exchange them as files. They are never relayed through the peer-to-peer network, because
//! they identify the payees.

use super::certificate::ROLE_SETTLE;
use super::{BankRecord, Record, VERSION, rule};
use crate::codec::{DecodeError, List};
use crate::id::{BankNumber, Hash, PublicKey};
use crate::limits::CLEARED_AT_ONCE_MAX;
use crate::money::{Amount, Currency};
use borsh::{BorshDeserialize, BorshSerialize};

/// First byte of a clearing record in a file. It differs from the type tags of all other records.
pub const CLEARING_TAG: u8 = 128;

/// A settled payment in an interbank clearing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ClearedPayment {
    /// The id of the payment entry.
    pub entry: Hash,
    /// Signing key of the payee, a customer of the creditor bank.
    pub payee: PublicKey,
    /// The amount owed, above zero.
    pub amount: Amount,
}

/// A signed batch of payments that one bank owes another, in one currency.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Clearing {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The debtor bank, which signs the clearing.
    pub bank: BankNumber,
    /// Number of the bank certificate that authorises the signing key.
    pub certificate: u16,
    /// Sequence number of the debtor bank's latest periodic status bulletin when it signed this
    /// record.
    pub epoch: u32,
    /// The creditor bank.
    pub to: BankNumber,
    /// Sequence number among the clearings from this debtor to this creditor, from 1.
    pub number: u32,
    /// The currency of all the payments.
    pub currency: Currency,
    /// The payments, by strictly ascending entry id. Each entry is cleared only once.
    pub payments: List<ClearedPayment, CLEARED_AT_ONCE_MAX>,
}

impl Clearing {
    /// Returns the total owed, in minor units.
    pub fn total(&self) -> i128 {
        self.payments.iter().map(|it| i128::from(it.amount.minor())).sum()
    }

    /// Returns the same clearing under another certificate.
    #[must_use]
    pub fn under(&self, certificate: u16) -> Self {
        Self { certificate, ..self.clone() }
    }
}

impl Record for Clearing {
    const CONTEXT: &'static str = "hundi v1 clearing";

    fn check(&self) -> Result<(), DecodeError> {
        rule(self.version == VERSION, "version")?;
        rule(self.bank != self.to, "a clearing is for another bank")?;
        rule(self.number > 0, "clearings are numbered from 1")?;
        rule(!self.payments.is_empty(), "a clearing has payments")?;
        let ascending = self.payments.windows(2).all(|pair| pair[0].entry < pair[1].entry);
        rule(ascending, "payments by strictly ascending entry")?;
        let above_zero = self.payments.iter().all(|it| !it.amount.is_zero());
        rule(above_zero, "payments above zero")
    }
}

impl BankRecord for Clearing {
    const ROLE: u8 = ROLE_SETTLE;
    fn bank(&self) -> BankNumber {
        self.bank
    }
    fn certificate(&self) -> u16 {
        self.certificate
    }
    fn epoch(&self) -> u32 {
        self.epoch
    }
}
