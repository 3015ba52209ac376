//! Mail between a device and its bank, which others carry and cannot read.
//!
//! A device signs a *dispatch* in pages, and its bank answers each page with a *notice*. Page 0 has
//! no requests, and its notice has the account's [`News`]. A device repeats a request until it is
//! answered, so replayed mail is harmless, and withheld mail only delays.
//!
//! Mail is not replicated. [`contents`] has what the records hold.

pub mod contents;

pub use contents::{AdvanceStatement, Answer, Consent, Dispatch, News, Notice, Request};

use crate::codec::{self, DecodeError, List};
use crate::id::{AuthorId, BankNumber, NetworkId, SealingKey};
use crate::limits::ITEM_BYTES_MAX;
use crate::record::certificate::ROLE_SETTLE;
use crate::record::{self, BankRecord, Record, Signed, VERSION, rule};
use crate::seal::Shared;
use crate::seal::siv::Siv;
use crate::sign::{Signer, Verifier};
use crate::trust::{Trust, VerifyError};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// The first byte of encoded mail. Items have lower tags, so both can share a file.
const TAG: u8 = 9;
/// The most pages of one dispatch: about 500 payments.
pub const PAGES_MAX: u8 = 16;
/// The most that one page holds, in bytes. With its header and signature, it is as large as an item.
pub const CONTENTS_BYTES_MAX: usize = 16_000;
/// Contents are padded to one of these sizes, so that a carrier learns little from their length.
const PADDED_BYTES: [usize; 4] = [256, 1_024, 4_096, CONTENTS_BYTES_MAX];
const IV_BYTES: usize = 32;

const CIPHER: Siv = Siv { iv_context: "hundi v1 mail iv", stream_context: "hundi v1 mail stream" };

const _: () = assert!(CONTENTS_BYTES_MAX + IV_BYTES + 256 <= ITEM_BYTES_MAX);

/// What carriers see of a piece of mail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Header {
    /// The device that sends the dispatch, or receives the notice.
    pub device: AuthorId,
    /// The page of the dispatch, below [`PAGES_MAX`].
    pub page: u8,
    /// For a notice, the number of the certificate of the bank's settlement key. `None` marks a
    /// dispatch.
    pub certificate: Option<u16>,
    /// The number of the bank's latest bulletin that the sender knew.
    pub epoch: u32,
    /// Orders the mail of one epoch. All pages of one dispatch have the same.
    pub counter: u64,
    /// The bank's key, which with the device's gives the secret that seals the contents.
    pub bank_sealing: SealingKey,
}

impl Header {
    /// Whether the bank sends it.
    pub fn is_notice(&self) -> bool {
        self.certificate.is_some()
    }

    /// Of two pieces for one device and page, the one with the higher rank replaces the other.
    pub fn rank(&self) -> (u32, u64) {
        (self.epoch, self.counter)
    }
}

/// One page of a dispatch, or one notice.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Envelope {
    version: u8,
    /// The part that is not encrypted.
    pub header: Header,
    sealed: List<u8, { IV_BYTES + CONTENTS_BYTES_MAX }>,
}

impl Record for Envelope {
    const CONTEXT: &'static str = "hundi v1 mail";

    fn check(&self) -> Result<(), DecodeError> {
        rule(self.header.page < PAGES_MAX, "page")?;
        rule(PADDED_BYTES.contains(&self.sealed.len().saturating_sub(IV_BYTES)), "padding")
    }
}

impl BankRecord for Envelope {
    const ROLE: u8 = ROLE_SETTLE;

    fn bank(&self) -> BankNumber {
        self.header.device.bank
    }

    fn certificate(&self) -> u16 {
        self.header.certificate.unwrap_or_default()
    }

    fn epoch(&self) -> u32 {
        self.header.epoch
    }
}

impl Envelope {
    /// Decrypts the contents: a [`Dispatch`] or a [`Notice`], as the header says. Returns `None` if
    /// `shared` is another secret, or the contents are malformed.
    pub fn open<T: BorshDeserialize>(&self, network: &NetworkId, shared: &Shared) -> Option<T> {
        let text = CIPHER.open(network, shared, &self.header.authenticated(), &self.sealed)?;
        // The padding is ignored, so that a later release can append fields.
        T::deserialize(&mut &text[..]).ok()
    }
}

impl Header {
    fn authenticated(&self) -> [u8; 32] {
        *blake3::hash(&codec::encode(self)).as_bytes()
    }
}

/// Whether encoded bytes are mail, and not an item.
pub fn is_mail(bytes: &[u8]) -> bool {
    bytes.first() == Some(&TAG)
}

/// Encrypts, signs and encodes `contents`. `key` is the device's for a dispatch, and the bank's
/// settlement key for a notice.
///
/// # Errors
/// If the contents exceed [`CONTENTS_BYTES_MAX`], or the page is out of range.
pub fn seal(
    network: &NetworkId,
    header: Header,
    contents: &impl BorshSerialize,
    shared: &Shared,
    key: &dyn Signer,
) -> Result<Vec<u8>, DecodeError> {
    let mut text = codec::encode(contents);
    let padded = PADDED_BYTES.into_iter().find(|it| *it >= text.len());
    text.resize(padded.ok_or(DecodeError::TooLong)?, 0);
    let sealed = CIPHER.seal(network, shared, &header.authenticated(), &text);
    let sealed = List::new(sealed).map_err(|_| DecodeError::TooLong)?;
    let mut bytes = alloc::vec![TAG];
    record::sign(network, Envelope { version: VERSION, header, sealed }, key)?
        .encode_to(&mut bytes);
    Ok(bytes)
}

/// Decodes mail without verifying it.
///
/// # Errors
/// If `bytes` are not the canonical encoding of a piece of mail.
pub fn decode(network: &NetworkId, bytes: &[u8]) -> Result<Signed<Envelope>, DecodeError> {
    Signed::decode(network, bytes.strip_prefix(&[TAG]).ok_or(DecodeError::NotCanonical)?)
}

/// Checks that the device has signed a dispatch, or its bank a notice. Check a notice for
/// revocation with [`Trust::honours`].
///
/// # Errors
/// If the signature is invalid, or the bank's certificate is unknown.
pub fn verify(
    mail: Signed<Envelope>,
    trust: &Trust,
    verifier: &mut Verifier,
) -> Result<Signed<Envelope>, VerifyError> {
    let device = mail.header.device.key;
    let verified = match mail.header.is_notice() {
        true => trust.verify_record(mail, verifier)?,
        false => mail.verify(&device, verifier)?,
    };
    Ok(verified.into_inner())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::Hash;
    use crate::sign::SecretKey;

    const NETWORK: NetworkId = NetworkId([1; 32]);

    fn sealed(text_bytes: usize) -> Result<(Dispatch, Vec<u8>), DecodeError> {
        let key = SecretKey::from_seed(&[2; 32]);
        let header = Header {
            device: AuthorId { bank: BankNumber(1), key: key.public() },
            page: 1,
            certificate: None,
            epoch: 3,
            counter: 4,
            bank_sealing: SealingKey([5; 32]),
        };
        let complaint =
            Request::Complaint { payment: "7".repeat(32), text: "x".repeat(text_bytes) };
        let dispatch = Dispatch { cover: Vec::new(), requests: [complaint].into() };
        let bytes = seal(&NETWORK, header, &dispatch, &Shared::new([6; 32]).unwrap(), &key)?;
        Ok((dispatch, bytes))
    }

    #[test]
    fn only_the_shared_secret_opens_mail_and_only_under_its_own_header() {
        let (dispatch, bytes) = sealed(40).unwrap();
        let mail = decode(&NETWORK, &bytes).unwrap();
        let open = |mail: &Envelope, byte| mail.open(&NETWORK, &Shared::new([byte; 32]).unwrap());
        assert_eq!(open(&mail, 6), Some(dispatch));
        assert_eq!(open(&mail, 7), None);
        assert!(!bytes.windows(8).any(|it| it == b"xxxxxxxx"));
        let header = Header { certificate: Some(1), ..mail.header };
        assert_eq!(open(&Envelope { header, ..Envelope::clone(&mail) }, 6), None);
    }

    #[test]
    fn length_reveals_only_a_size_class() {
        let lengths = [0, 200, 300, 900, 15_900].map(|it| sealed(it).unwrap().1.len());
        assert_eq!(lengths, [436, 436, 1_204, 1_204, 16_180]);
        assert_eq!(sealed(CONTENTS_BYTES_MAX), Err(DecodeError::TooLong));
    }

    #[test]
    fn request_id_depends_on_the_whole_request() {
        let resubmit = |byte| Request::Resubmit { entry: [1].into(), receipt: [byte].into() };
        let ids: [Hash; 3] = [1, 1, 2].map(|it| resubmit(it).id());
        assert!(ids[0] == ids[1] && ids[1] != ids[2]);
    }
}
