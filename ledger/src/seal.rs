//! Encryption (sealing) of log entry bodies for two recipients: the payer's bank and the payee.
//!
//! Each pair of parties needs one X25519 key agreement, which the caller caches as a [`Shared`].
//! Each entry's key is derived from that secret and the entry's header. The synthetic IV serves as
//! nonce, authenticator and key commitment, so a ciphertext has only one valid decryption.
//!
//! A dishonest payer could give the payee a key that differs from the one the bank derives. The
//! payee's receipt therefore tells the bank which key it used, and the bank uses whichever key
//! matches the commitment.

pub mod card;
pub mod receipt;
pub mod shared;
pub(crate) mod siv;

use crate::body::Plaintext;
use crate::codec::DecodeError;
use crate::id::{AuthorId, Hash, NetworkId, SealingKey};
use crate::record::entry::{HEAD_BYTES, Header, Kind};
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use chacha20::ChaCha20;
use chacha20::cipher::{KeyIvInit, StreamCipher};
use thiserror::Error;
use x25519_dalek::{PublicKey as X25519Public, StaticSecret};
use zeroize::{Zeroize, ZeroizeOnDrop, Zeroizing};

const CONTENT_CONTEXT: &str = "hundi v1 body content key";
const IV_CONTEXT: &str = "hundi v1 body iv";
const STREAM_CONTEXT: &str = "hundi v1 body stream";
const WRAP_CONTEXT: &str = "hundi v1 body wrap";
const VIEW_TAG_CONTEXT: &str = "hundi v1 body view tag";

const IV_BYTES: usize = 32;
const WRAP_BYTES: usize = 1 + 32;

/// An X25519 secret key, used only for encryption. It is zeroised on drop and never printed.
pub struct SealingSecret {
    secret: StaticSecret,
    public: SealingKey,
}

impl SealingSecret {
    /// Creates a key from 32 secret bytes, which are clamped as in RFC 7748.
    pub fn from_bytes(bytes: &[u8; 32]) -> Self {
        let secret = StaticSecret::from(*bytes);
        let public = SealingKey(X25519Public::from(&secret).to_bytes());
        Self { secret, public }
    }

    /// Returns the secret bytes, for storage in a key file.
    pub fn to_bytes(&self) -> Zeroizing<[u8; 32]> {
        Zeroizing::new(self.secret.to_bytes())
    }

    /// Returns the public key.
    pub fn public(&self) -> SealingKey {
        self.public
    }

    /// Performs X25519 key agreement with `other`.
    ///
    /// # Errors
    /// Returns [`SealError::ZeroSecret`] if `other` has small order, which would make the shared
    /// secret public.
    pub fn agree(&self, other: &SealingKey) -> Result<Shared, SealError> {
        Shared::new(self.secret.diffie_hellman(&X25519Public::from(other.0)).to_bytes())
    }
}

impl core::fmt::Debug for SealingSecret {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "SealingSecret of {:?}", self.public())
    }
}

/// An X25519 key agreement provider, whose secret key may be external, as in an HSM. The caller
/// must check [`Sealer::failure`] before it persists or sends anything that depends on a result.
pub trait Sealer: core::fmt::Debug + Send + Sync {
    /// Returns the public key.
    fn public(&self) -> SealingKey;

    /// Performs X25519 key agreement with `other`.
    ///
    /// # Errors
    /// Returns [`SealError::ZeroSecret`] if `other` has small order, and [`SealError::Unavailable`]
    /// if an external key provider does not respond.
    fn agree(&self, other: &SealingKey) -> Result<Shared, SealError>;

    /// Returns the cause if the key provider has ever failed to respond.
    fn failure(&self) -> Option<String> {
        None
    }
}

impl Sealer for SealingSecret {
    fn public(&self) -> SealingKey {
        SealingSecret::public(self)
    }

    fn agree(&self, other: &SealingKey) -> Result<Shared, SealError> {
        SealingSecret::agree(self, other)
    }
}

impl From<SealingSecret> for Box<dyn Sealer> {
    fn from(secret: SealingSecret) -> Self {
        Box::new(secret)
    }
}

/// An X25519 shared secret. Key agreement costs as much as a signature, so cache the result in
/// [`shared::SharedSecrets`].
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub struct Shared([u8; 32]);

impl Shared {
    /// Wraps the output of X25519 (RFC 7748 §5), which may have been computed externally.
    ///
    /// # Errors
    /// Returns [`SealError::ZeroSecret`] if the output is all zeros.
    pub fn new(bytes: [u8; 32]) -> Result<Self, SealError> {
        // Fold over all bytes without an early exit, to avoid a timing side channel.
        let any = bytes.iter().fold(0, |any, byte| any | byte);
        if any == 0 { Err(SealError::ZeroSecret) } else { Ok(Self(bytes)) }
    }

    /// Derives a key for a purpose other than sealing. `context` must be unique to that purpose.
    pub fn derive(&self, context: &'static str, what: &[u8]) -> Zeroizing<[u8; 32]> {
        Zeroizing::new(
            *blake3::Hasher::new_derive_key(context)
                .update(&self.0)
                .update(what)
                .finalize()
                .as_bytes(),
        )
    }
}

/// The symmetric key that encrypts one entry body.
#[derive(Clone, PartialEq, Eq, Zeroize, ZeroizeOnDrop)]
pub struct ContentKey([u8; 32]);

impl ContentKey {
    /// Restores a key from the output of [`Self::to_bytes`].
    pub fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// Returns the key bytes. Anyone who has them can decrypt the entry.
    pub fn to_bytes(&self) -> [u8; 32] {
        self.0
    }
}

impl core::fmt::Debug for ContentKey {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str("ContentKey")
    }
}

/// An error from X25519 key agreement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SealError {
    /// The other party's key has small order, and must be rejected.
    #[error("sealing key of small order: the shared secret would be zero")]
    ZeroSecret,
    /// The external key provider, such as an HSM, does not respond. [`Sealer::failure`] returns the
    /// cause, and the caller must stop.
    #[error("the sealing key provider is not responding")]
    Unavailable,
}

/// The reason why an entry body could not be decrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum OpenError {
    /// The body is too short for its entry kind, or the kind has no encrypted body.
    #[error("not a sealed body")]
    Malformed,
    /// The body is not encrypted for this payee. The entry may still be valid.
    #[error("not encrypted for this recipient")]
    NotForReader,
    /// The key does not match the body's key commitment. Another key may still decrypt it.
    #[error("the key does not match the commitment")]
    Commitment,
    /// The key is correct, but the plaintext is invalid for the entry kind. This is permanent.
    #[error("decrypted body is invalid for its entry kind: {0}")]
    Plaintext(DecodeError),
}

/// A decrypted entry body and its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecryptedBody {
    /// The decoded contents.
    pub plaintext: Plaintext,
    /// The symmetric key that decrypted the body, verified against the body's key commitment.
    pub key: ContentKey,
}

/// Derives the symmetric key that encrypts an entry's body, from the entry's header bytes (`head`)
/// and the secret that its author shares with its bank.
pub fn content_key(network: &NetworkId, shared: &Shared, head: &[u8; HEAD_BYTES]) -> ContentKey {
    // `head` binds the key to the bank, author, entry kind and log position.
    ContentKey(derive(CONTENT_CONTEXT, network, &[&shared.0, head]))
}

/// Encrypts an entry's body under `key`, binding it to the entry's header bytes (`head`).
///
/// `payee` is the secret that the author shares with the payee, and is used to wrap `key` for the
/// payee. Pass `None` for entry kinds that only the bank reads.
pub fn seal(
    network: &NetworkId,
    head: &[u8; HEAD_BYTES],
    key: &ContentKey,
    payee: Option<&Shared>,
    plaintext: &Plaintext,
) -> Vec<u8> {
    let mut text = plaintext.encode();
    let iv = synthetic_iv(network, key, head, plaintext.payee(), &text);
    apply_stream(network, key, &iv, &mut text);
    let mut body = iv.0.to_vec();
    if let Some(shared) = payee {
        body.push(view_tag(network, shared, head, &iv));
        body.extend_from_slice(&xor(&key.0, &wrap_key(network, shared, head, &iv)));
    }
    body.extend_from_slice(&text);
    body
}

/// Decrypts an entry's body with its symmetric key. The bank either derives that key itself or
/// obtains it from the payee's receipt.
///
/// # Errors
/// Returns an [`OpenError`]. Only [`OpenError::Plaintext`] shows that the entry itself is invalid.
pub fn open(
    network: &NetworkId,
    header: &Header,
    body: &[u8],
    key: &ContentKey,
) -> Result<DecryptedBody, OpenError> {
    let (iv, wrap, ciphertext) = split(header.kind, body)?;
    let mut text = ciphertext.to_vec();
    apply_stream(network, key, &iv, &mut text);
    let plaintext = Plaintext::decode(header.kind, &text);
    // A wrong key usually yields bytes that do not decode. Check the IV before returning a decoding
    // error, so that this case is reported as a wrong key.
    let payee = plaintext.as_ref().ok().and_then(Plaintext::payee);
    if payee.is_some() != wrap.is_some() && plaintext.is_ok() {
        return Err(OpenError::Malformed);
    }
    if synthetic_iv(network, key, &header.head(), payee, &text) != iv {
        return Err(OpenError::Commitment);
    }
    let plaintext = plaintext.map_err(OpenError::Plaintext)?;
    Ok(DecryptedBody { plaintext, key: key.clone() })
}

/// Decrypts a body as its payee, given the secret that the payee shares with the author.
///
/// # Errors
/// Returns an [`OpenError`]. Every variant but [`OpenError::Plaintext`] means that the body is for
/// another payee, or was not encrypted correctly.
pub fn open_as_payee(
    network: &NetworkId,
    header: &Header,
    body: &[u8],
    shared: &Shared,
) -> Result<DecryptedBody, OpenError> {
    let (iv, wrap, _) = split(header.kind, body)?;
    let wrap = wrap.ok_or(OpenError::NotForReader)?;
    let head = header.head();
    if wrap[0] != view_tag(network, shared, &head, &iv) {
        return Err(OpenError::NotForReader);
    }
    let wrapped: [u8; 32] = wrap[1..].try_into().map_err(|_| OpenError::Malformed)?;
    let key = ContentKey(xor(&wrapped, &wrap_key(network, shared, &head, &iv)));
    open(network, header, body, &key)
}

/// The parts of an encrypted body: its IV, the payee's recognition tag and wrapped key (if it has a
/// payee), and the ciphertext.
type Parts<'a> = (Hash, Option<&'a [u8]>, &'a [u8]);

fn split(kind: Kind, body: &[u8]) -> Result<Parts<'_>, OpenError> {
    let (iv, rest) = body.split_at_checked(IV_BYTES).ok_or(OpenError::Malformed)?;
    let iv = Hash(iv.try_into().map_err(|_| OpenError::Malformed)?);
    match kind {
        Kind::PAYMENT | Kind::REFUND => {
            let (wrap, text) = rest.split_at_checked(WRAP_BYTES).ok_or(OpenError::Malformed)?;
            Ok((iv, Some(wrap), text))
        }
        Kind::GRANT_REQUEST => Ok((iv, None, rest)),
        _ => Err(OpenError::Malformed),
    }
}

fn synthetic_iv(
    network: &NetworkId,
    key: &ContentKey,
    head: &[u8; HEAD_BYTES],
    payee: Option<AuthorId>,
    text: &[u8],
) -> Hash {
    let payee = payee.map_or([0; 34], |payee| payee.to_bytes());
    keyed_hash(IV_CONTEXT, network, &key.0, &[head, &payee, text])
}

fn apply_stream(network: &NetworkId, key: &ContentKey, iv: &Hash, text: &mut [u8]) {
    let stream = Zeroizing::new(derive(STREAM_CONTEXT, network, &[&key.0, &iv.0]));
    // The stream key is unique to this IV, so a constant nonce is safe.
    ChaCha20::new((&*stream).into(), &[0; 12].into()).apply_keystream(text);
}

fn wrap_key(network: &NetworkId, shared: &Shared, head: &[u8; HEAD_BYTES], iv: &Hash) -> [u8; 32] {
    derive(WRAP_CONTEXT, network, &[&shared.0, head, &iv.0])
}

fn view_tag(network: &NetworkId, shared: &Shared, head: &[u8; HEAD_BYTES], iv: &Hash) -> u8 {
    derive(VIEW_TAG_CONTEXT, network, &[&shared.0, head, &iv.0])[0]
}

/// Applies BLAKE3 `derive_key` to the network id and `parts`. Only the last part may vary in
/// length.
fn derive(context: &'static str, network: &NetworkId, parts: &[&[u8]]) -> [u8; 32] {
    crate::id::hash_in(context, network, parts).0
}

/// Computes a key-committing MAC: keyed BLAKE3 under a subkey derived from `key` and `context`.
fn keyed_hash(context: &'static str, network: &NetworkId, key: &[u8; 32], parts: &[&[u8]]) -> Hash {
    let key = Zeroizing::new(derive(context, network, &[key]));
    let mut hasher = blake3::Hasher::new_keyed(&key);
    for part in parts {
        hasher.update(part);
    }
    Hash(*hasher.finalize().as_bytes())
}

fn xor(a: &[u8; 32], b: &[u8; 32]) -> [u8; 32] {
    core::array::from_fn(|at| a[at] ^ b[at])
}
