//! Decoders for payee receipts and the statements encrypted in them.

use super::Author;
use crate::read::{Reader, Refused};

/// A payee's signed, encrypted acceptance or refusal of a payment.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // Fields are as in the specification's table.
pub struct Receipt {
    pub signer: Author,
    pub signer_sealing: [u8; 32],
    pub payer_bank: u16,
    pub iv: [u8; 32],
    pub wrapped_key: [u8; 32],
    pub sealed: [u8; 41],
}

impl Receipt {
    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        Ok(Self {
            signer: Author::read(reader)?,
            signer_sealing: reader.array()?,
            payer_bank: reader.u16()?,
            iv: reader.array()?,
            wrapped_key: reader.array()?,
            sealed: reader.array()?,
        })
    }
}

/// The decrypted content of a receipt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Statement {
    /// Id of the log entry that the receipt answers.
    pub entry: [u8; 32],
    /// 0 for acceptance, or a refusal code from 1 to 7.
    pub verdict: u8,
    /// Number of the latest bulletin of the payer's bank for which the payee holds all freezes, or
    /// 0 for none.
    pub freezes_epoch: u32,
    /// Number of the checkpoint that the payee checked the payment against, or 0 for none.
    pub checkpoint: u32,
}

impl Statement {
    /// Decodes a 41-byte receipt statement.
    ///
    /// # Errors
    /// Returns [`Refused`] if the bytes are not a well-formed statement.
    pub fn read(bytes: &[u8]) -> Result<Self, Refused> {
        let mut reader = Reader::plain(bytes);
        let statement = Self {
            entry: reader.array()?,
            verdict: reader.choice(&[0, 1, 2, 3, 4, 5, 6, 7])?,
            freezes_epoch: reader.u32()?,
            checkpoint: reader.u32()?,
        };
        reader.end()?;
        Ok(statement)
    }
}
