//! Decrypts entry bodies and receipts, following the specification's "Sealing" section.

use crate::hashes::hash;
use crate::read::{Reader, Refused};
use crate::records::{Author, Receipt, Statement};
use chacha20::ChaCha20;
use chacha20::cipher::{KeyIvInit, StreamCipher};

/// The entry kinds that have an encrypted body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sealed {
    /// A payment (kind 1).
    Payment,
    /// A refund (kind 2).
    Refund,
    /// A request for a new spending grant (kind 3).
    GrantRequest,
}

/// A decrypted entry body.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // Fields are as in the specification's table.
pub enum Plaintext {
    /// The body of a payment.
    Payment {
        payee: Author,
        request: [u8; 8],
        memo: String,
        category: u8,
        place: Option<(i16, i16)>,
        group: Option<[u8; 8]>,
    },
    /// The body of a refund.
    Refund { payee: Author, original: [u8; 32], sum: u64, memo: String },
    /// The body of a request for a new spending grant.
    GrantRequest { serial: u16, limit: u64 },
}

impl Plaintext {
    /// Decodes the decrypted body of an entry of the given kind.
    ///
    /// # Errors
    /// Returns [`Refused`] if the bytes are not a well-formed body of that kind.
    pub fn read(kind: Sealed, bytes: &[u8]) -> Result<Self, Refused> {
        let mut reader = Reader::plain(bytes);
        let plaintext = match kind {
            Sealed::Payment => Self::Payment {
                payee: Author::read(&mut reader)?,
                request: reader.array()?,
                memo: reader.text(255)?,
                category: reader.u8()?,
                place: reader.option(|reader| Ok((reader.i16()?, reader.i16()?)))?,
                group: reader.option(Reader::array)?,
            },
            Sealed::Refund => Self::Refund {
                payee: Author::read(&mut reader)?,
                original: reader.array()?,
                sum: reader.amount()?,
                memo: reader.text(255)?,
            },
            Sealed::GrantRequest => {
                Self::GrantRequest { serial: reader.u16()?, limit: reader.amount()? }
            }
        };
        reader.end()?;
        Ok(plaintext)
    }

    /// Returns the payee, or `None` for a grant request.
    pub fn payee(&self) -> Option<Author> {
        match self {
            Self::Payment { payee, .. } | Self::Refund { payee, .. } => Some(*payee),
            Self::GrantRequest { .. } => None,
        }
    }
}

/// An error from decrypting an entry body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Closed {
    /// The body is too short for its entry kind.
    Malformed,
    /// The body is not addressed to this payee: its view tag (a short hint of the recipient) is
    /// absent or does not match.
    NotForReader,
    /// The key commitment check failed, so the content key is wrong.
    Commitment,
    /// The content key is right, but the plaintext does not decode.
    Nothing(Refused),
}

/// Computes an X25519 shared secret. Returns `None` if the result is all zero.
pub fn agree(secret: &[u8; 32], public: &[u8; 32]) -> Option<[u8; 32]> {
    Some(x25519_dalek::x25519(*secret, *public)).filter(|shared| *shared != [0; 32])
}

/// Derives an entry body's content key from the secret that the author shares with its bank.
pub fn content_key(network: &[u8; 32], shared: &[u8; 32], head: &[u8]) -> [u8; 32] {
    hash("hundi v1 body content key", network, &[shared, head])
}

fn mac(context: &str, network: &[u8; 32], key: &[u8; 32], parts: &[&[u8]]) -> [u8; 32] {
    *blake3::keyed_hash(&hash(context, network, &[key]), &parts.concat()).as_bytes()
}

fn stream(key: [u8; 32], text: &[u8]) -> Vec<u8> {
    let mut text = text.to_vec();
    ChaCha20::new(&key.into(), &[0; 12].into()).apply_keystream(&mut text);
    text
}

fn xor(a: &[u8; 32], b: &[u8; 32]) -> [u8; 32] {
    std::array::from_fn(|at| a[at] ^ b[at])
}

struct Body<'a> {
    iv: [u8; 32],
    wrap: Option<(u8, [u8; 32])>,
    ciphertext: &'a [u8],
}

fn split(kind: Sealed, body: &[u8]) -> Result<Body<'_>, Closed> {
    let read = || {
        let mut reader = Reader::plain(body);
        let iv = reader.array()?;
        let wrap = match kind {
            Sealed::GrantRequest => None,
            Sealed::Payment | Sealed::Refund => Some((reader.u8()?, reader.array()?)),
        };
        Ok(Body { iv, wrap, ciphertext: reader.rest() })
    };
    read().map_err(|_: Refused| Closed::Malformed)
}

/// Decrypts and decodes an entry body with a content key.
///
/// # Errors
/// Returns [`Closed`] if the body is malformed, the key is wrong or the plaintext does not decode.
pub fn open(
    network: &[u8; 32],
    kind: Sealed,
    head: &[u8],
    body: &[u8],
    key: &[u8; 32],
) -> Result<Plaintext, Closed> {
    let body = split(kind, body)?;
    let text = stream(hash("hundi v1 body stream", network, &[key, &body.iv]), body.ciphertext);
    let plaintext = Plaintext::read(kind, &text);
    let payee = plaintext.as_ref().ok().and_then(Plaintext::payee);
    let payee = payee.map_or([0; 34], Author::to_bytes);
    if mac("hundi v1 body iv", network, key, &[head, &payee, &text]) != body.iv {
        return Err(Closed::Commitment);
    }
    plaintext.map_err(Closed::Nothing)
}

/// Decrypts an entry body as its payee, using the secret that the payee shares with the author.
///
/// # Errors
/// Returns [`Closed::NotForReader`] if the view tag is absent or does not match, and otherwise
/// fails like [`open`].
pub fn open_as_payee(
    network: &[u8; 32],
    kind: Sealed,
    head: &[u8],
    body: &[u8],
    shared: &[u8; 32],
) -> Result<Plaintext, Closed> {
    let parts = split(kind, body)?;
    let (view_tag, wrapped) = parts.wrap.ok_or(Closed::NotForReader)?;
    let derive = |context| hash(context, network, &[shared, head, &parts.iv]);
    if derive("hundi v1 body view tag")[0] != view_tag {
        return Err(Closed::NotForReader);
    }
    open(network, kind, head, body, &xor(&wrapped, &derive("hundi v1 body wrap")))
}

/// Decrypts a receipt with the entry's content key. Returns `None` if the key is wrong or the
/// statement does not decode.
pub fn open_receipt(network: &[u8; 32], receipt: &Receipt, key: &[u8; 32]) -> Option<Statement> {
    let derived = hash("hundi v1 receipt stream", network, &[key, &receipt.iv]);
    let text = stream(derived, &receipt.sealed);
    let bank = receipt.payer_bank.to_le_bytes();
    let parts: [&[u8]; 4] = [&receipt.signer.to_bytes(), &receipt.signer_sealing, &bank, &text];
    let fits = mac("hundi v1 receipt iv", network, key, &parts) == receipt.iv;
    Statement::read(&text).ok().filter(|_| fits)
}

/// Unwraps the content key in a receipt, using the secret that the bank shares with the receipt's
/// signer.
pub fn disclosed(network: &[u8; 32], receipt: &Receipt, shared: &[u8; 32]) -> [u8; 32] {
    let wrap = hash("hundi v1 receipt wrap", network, &[shared, &receipt.iv]);
    xor(&receipt.wrapped_key, &wrap)
}
