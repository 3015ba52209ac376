//! End-to-end encryption of a group's document for its current members.
//!
//! Each encrypted copy (parcel) has an ephemeral key, wrapped once per recipient with either an
//! X25519 shared secret or an invitation secret. There is thus no group key to rotate when a member
//! leaves.

use crate::people::InvitationSecret;
use borsh::{BorshDeserialize, BorshSerialize};
use chacha20poly1305::aead::Aead;
use chacha20poly1305::{ChaCha20Poly1305, KeyInit, Nonce};
use hundi_engine::board::Sender;
use hundi_ledger::codec;
use hundi_ledger::id::SealingKey;
use hundi_ledger::sign::SecretKey;
use x25519_dalek::{PublicKey, StaticSecret};

/// Format version: the first byte of an encrypted document.
const VERSION: u8 = 1;
/// Length of the tag by which a recipient finds its wrapped key, in bytes.
const TAG_BYTES: usize = 8;

/// A member's secret keys for one group.
pub(crate) struct Keys {
    pub(crate) signing: SecretKey,
    sealing: StaticSecret,
    pub(crate) sender: Sender,
}

impl Keys {
    pub(crate) fn new(seed: &[u8; 32]) -> Self {
        let signing = SecretKey::from_seed(&blake3::derive_key("hundi 2026 group signing", seed));
        let sealing = StaticSecret::from(blake3::derive_key("hundi 2026 group sealing", seed));
        let public = SealingKey(PublicKey::from(&sealing).to_bytes());
        Self { sender: Sender { key: signing.public(), sealing: public }, signing, sealing }
    }

    /// Derives the key shared with another member. Returns `None` if their public key has small
    /// order, which would make the result public.
    pub(crate) fn shared_with(&self, other: &Sender) -> Option<RecipientKey> {
        let shared = self.sealing.diffie_hellman(&PublicKey::from(other.sealing.0));
        let reader = blake3::derive_key("hundi 2026 two members", shared.as_bytes());
        shared.was_contributory().then_some(RecipientKey(reader))
    }
}

impl std::fmt::Debug for Keys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Keys of {:?}", self.sender)
    }
}

/// A key-wrapping key that the sender shares with one recipient.
pub(crate) struct RecipientKey([u8; 32]);

impl RecipientKey {
    pub(crate) fn from_invitation(secret: &InvitationSecret) -> Self {
        Self(blake3::derive_key("hundi 2026 invitation to a group", secret))
    }

    /// Returns this recipient's tag for `salt`, and `key` XORed with its pad. The same operation
    /// wraps and unwraps.
    fn wrap(&self, salt: &[u8; 32], key: &[u8; 32]) -> ([u8; TAG_BYTES], [u8; 32]) {
        let mut pad = [0; TAG_BYTES + 32];
        blake3::Hasher::new_keyed(&self.0).update(salt).finalize_xof().fill(&mut pad);
        (std::array::from_fn(|at| pad[at]), std::array::from_fn(|at| key[at] ^ pad[TAG_BYTES + at]))
    }
}

#[derive(BorshSerialize, BorshDeserialize)]
struct Sealed {
    version: u8,
    salt: [u8; 32],
    wraps: Vec<([u8; TAG_BYTES], [u8; 32])>,
    text: Vec<u8>,
}

/// Encrypts `plain` for `readers`. The content key is used only once, so the nonce is constant.
pub(crate) fn seal(plain: &[u8], readers: &[RecipientKey], entropy: &[u8; 32]) -> Option<Vec<u8>> {
    let key = *blake3::keyed_hash(entropy, plain).as_bytes();
    let salt = blake3::derive_key("hundi 2026 salt of a parcel", &key);
    let text = ChaCha20Poly1305::new(&key.into()).encrypt(&Nonce::default(), plain).ok()?;
    let wraps = readers.iter().map(|reader| reader.wrap(&salt, &key)).collect();
    Some(codec::encode(&Sealed { version: VERSION, salt, wraps, text }))
}

/// The reason why a document could not be decrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UnsealError {
    /// None of the given keys is a recipient.
    ForOthers,
    /// The format version is from a newer release.
    Newer,
    Damaged,
}

pub(crate) fn open(sealed: &[u8], readers: &[RecipientKey]) -> Result<Vec<u8>, UnsealError> {
    if sealed.first() > Some(&VERSION) {
        return Err(UnsealError::Newer);
    }
    let Sealed { salt, wraps, text, .. } =
        borsh::from_slice(sealed).map_err(|_| UnsealError::Damaged)?;
    let unwrapped = |reader: &RecipientKey| {
        let (tag, _) = reader.wrap(&salt, &[0; 32]);
        wraps.iter().find(|it| it.0 == tag).map(|(_, wrapped)| reader.wrap(&salt, wrapped).1)
    };
    let key = readers.iter().find_map(unwrapped).ok_or(UnsealError::ForOthers)?;
    ChaCha20Poly1305::new(&key.into())
        .decrypt(&Nonce::default(), &*text)
        .map_err(|_| UnsealError::Damaged)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decryption_requires_recipient_key_and_intact_ciphertext() {
        let [asha, ravi, meena] = [1, 2, 3].map(|seed| Keys::new(&[seed; 32]));
        let readers =
            [asha.shared_with(&ravi.sender).unwrap(), RecipientKey::from_invitation(&[9; 16])];
        let mut sealed = seal(b"dinner", &readers, &[7; 32]).unwrap();
        let by =
            |keys: &Keys, sealed: &[u8]| open(sealed, &[keys.shared_with(&asha.sender).unwrap()]);
        assert_eq!(by(&ravi, &sealed).unwrap(), b"dinner");
        assert_eq!(open(&sealed, &[RecipientKey::from_invitation(&[9; 16])]).unwrap(), b"dinner");
        assert_eq!(by(&meena, &sealed), Err(UnsealError::ForOthers));
        *sealed.last_mut().unwrap() ^= 1;
        assert_eq!(by(&ravi, &sealed), Err(UnsealError::Damaged));
        sealed[0] += 1;
        assert_eq!(by(&ravi, &sealed), Err(UnsealError::Newer));
        assert!(
            asha.shared_with(&Sender { sealing: SealingKey([0; 32]), ..ravi.sender }).is_none()
        );
    }
}
