//! Bank receipts: a bank's signed statement that it has credited an online payment. The payer shows
//! one as a QR code, and the payee verifies it offline. They move no money and are not replicated.

use crate::codec::{DecodeError, List, Text};
use crate::id::{AuthorId, BankNumber, NetworkId, PublicKey, RequestId, hash_in};
use crate::limits::NAME_BYTES_MAX;
use crate::money::{Amount, Currency};
use crate::record::certificate::{Certificate, ROLE_SETTLE};
use crate::record::{BankRecord, Record, Signed, VERSION, rule};
use crate::sign::Verifier;
use crate::trust::Trust;
use alloc::string::String;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use data_encoding::BASE32_NOPAD;
use thiserror::Error;

/// Prefix of every receipt code.
pub const PREFIX: &str = "RECEIPT:";
/// Maximum number of payee devices in one receipt. More would make its QR code hard to scan.
pub const DEVICES_MAX: usize = 32;

/// A short hash that identifies one of the payee's devices in a bank receipt, computed by
/// [`device_tag`].
pub type DeviceTag = [u8; 12];

/// The signed fields of a receipt.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct BankReceipt {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The bank that holds both the payer's and the payee's account.
    pub bank: BankNumber,
    /// Number of the bank certificate that authorises the signing key.
    pub certificate: u16,
    /// Sequence number of the bank's latest periodic status bulletin when it signed the receipt.
    pub epoch: u32,
    /// The ID under which the payment appears in the payee's transaction history.
    pub payment: [u8; 16],
    /// The currency of `amount`.
    pub currency: Currency,
    /// The amount credited.
    pub amount: Amount,
    /// Posting time by the bank's clock, in Unix seconds.
    pub time: u32,
    /// The id of the single-use payment request that was paid, if any.
    pub request: Option<RequestId>,
    /// Hashes that identify the payee devices that may accept the receipt.
    pub devices: List<DeviceTag, DEVICES_MAX>,
    /// The payer's name; may be empty.
    pub payer: Text<NAME_BYTES_MAX>,
}

impl Record for BankReceipt {
    const CONTEXT: &'static str = "hundi v1 bank receipt";

    fn check(&self) -> Result<(), DecodeError> {
        rule(self.version == VERSION, "version")
    }
}

impl BankRecord for BankReceipt {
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

/// The reason why a device rejects a receipt code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ReceiptError {
    /// The text contains no complete receipt code.
    #[error("this is not a complete receipt code: scan or copy it again")]
    Unreadable,
    /// The signature is not the bank's.
    #[error("your bank has not signed this receipt: do not accept it as payment")]
    Forged,
    /// The receipt does not list this device as a payee.
    #[error("this receipt is for another shop or till: ask for the receipt of this purchase")]
    OtherPayee,
}

/// Returns the tag that identifies a payee's device in the receipt for `payment`. The tag is a
/// hash, so it neither discloses the device key nor links two receipts.
pub fn device_tag(network: &NetworkId, payment: &[u8; 16], device: &PublicKey) -> DeviceTag {
    let hash = hash_in("hundi v1 bank receipt device", network, &[payment, &device.0]);
    core::array::from_fn(|at| hash.0[at])
}

/// Encodes a receipt as text in the QR alphanumeric character set. Including the bank's signing
/// `certificate` lets a payee verify the receipt even if it has been offline since before a key
/// rotation.
pub fn encode(receipt: &Signed<BankReceipt>, certificate: Option<&Signed<Certificate>>) -> String {
    let mut code = String::from(PREFIX) + &BASE32_NOPAD.encode(&receipt.encode());
    if let Some(certificate) = certificate {
        code = code + "-" + &BASE32_NOPAD.encode(&certificate.encode());
    }
    code + ":"
}

/// Finds a receipt code in pasted text, and verifies that the bank of `device` signed it for that
/// device. The caller must count each payment ID only once.
///
/// # Errors
/// Returns a [`ReceiptError`] if the code is incomplete, forged or meant for another payee.
pub fn verify(
    text: &str,
    trust: &Trust,
    device: &AuthorId,
) -> Result<Signed<BankReceipt>, ReceiptError> {
    let network = trust.network().id();
    let (receipt, certificate) = decode(&network, text).ok_or(ReceiptError::Unreadable)?;
    let (mut trust, mut verifier) = (trust.clone(), Verifier::default());
    if let Some(certificate) = certificate {
        let verified = trust.verify_certificate(certificate, &mut verifier);
        trust.insert(verified.map_err(|_| ReceiptError::Forged)?);
    }
    let receipt =
        trust.verify_record(receipt, &mut verifier).map_err(|_| ReceiptError::Forged)?.into_inner();
    if receipt.bank != device.bank || !trust.honours(&*receipt) {
        return Err(ReceiptError::Forged);
    }
    let is_payee = receipt.devices.contains(&device_tag(&network, &receipt.payment, &device.key));
    is_payee.then_some(receipt).ok_or(ReceiptError::OtherPayee)
}

fn decode(
    network: &NetworkId,
    text: &str,
) -> Option<(Signed<BankReceipt>, Option<Signed<Certificate>>)> {
    let text = text.to_ascii_uppercase();
    // The message around a pasted code may contain the prefix as an ordinary word.
    text.split(PREFIX).skip(1).find_map(|rest| {
        let mut parts = rest.split_once(':')?.0.split('-').map(|part| {
            let letters: Vec<u8> = part.bytes().filter(u8::is_ascii_alphanumeric).collect();
            BASE32_NOPAD.decode(&letters).unwrap_or_default()
        });
        let receipt = Signed::decode(network, &parts.next()?).ok()?;
        let certificate = parts.next().map(|bytes| Signed::decode(network, &bytes));
        Some((receipt, certificate.transpose().ok()?))
    })
}
