//! The signed objects of the off-site copy. `age` does not authenticate a sender, and an increment
//! holds SQL, so the bank signs each manifest and increment together with its name.
//!
//! A gateway cannot decrypt what another has written, so the header also has a [`Stamp`].

use crate::recovery::encrypted::{Identities, Readers};
use age_core::format::{FileKey, Stanza};
use borsh::{BorshDeserialize, BorshSerialize};
use data_encoding::BASE64_NOPAD;
use hundi_gateway_storage::mirror::outbox::Increment;
use hundi_ledger::codec;
use hundi_ledger::id::{Hash, PublicKey, Signature};
use hundi_ledger::sign::{Signer, verify};
use std::collections::HashSet;
use std::io::{self, BufRead};

const VERSION: u16 = 1;
const DOMAIN: &str = "hundi v1 off-site object";
const STAMP_DOMAIN: &str = "hundi v1 off-site object name";
const STAMP_STANZA: &str = "hundi-stamp";

/// Says whose a base is, and which parts it has.
#[derive(Debug, BorshSerialize, BorshDeserialize)]
pub(super) struct Manifest {
    pub(super) genesis: Vec<u8>,
    /// The certificate of the key that signs the whole series.
    pub(super) certificate: Vec<u8>,
    /// The time of the snapshot, in Unix seconds.
    pub(super) at: u64,
    /// The hash of each part, as stored.
    pub(super) parts: Vec<[u8; 32]>,
}

/// An increment, chained to the one before.
#[derive(Debug, BorshSerialize, BorshDeserialize)]
pub(super) struct Link {
    pub(super) previous: [u8; 32],
    /// When it was read from the mirror, in Unix seconds.
    pub(super) at: u64,
    pub(super) increment: Increment,
}

#[derive(BorshSerialize, BorshDeserialize)]
struct Envelope {
    version: u16,
    signer: PublicKey,
    signature: Signature,
    name: String,
    content: Vec<u8>,
}

/// Shows without decryption that the bank has written an object of this name. It is an `age` stanza,
/// which other readers skip.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct Stamp {
    pub(super) certificate: Vec<u8>,
    signature: Signature,
}

impl Stamp {
    pub(super) fn read(sealed: &[u8]) -> Option<Self> {
        let mut header =
            sealed.lines().map_while(Result::ok).take_while(|it| !it.starts_with("---"));
        let prefix = format!("-> {STAMP_STANZA} ");
        let bytes =
            header.find_map(|it| BASE64_NOPAD.decode(it.strip_prefix(&prefix)?.as_bytes()).ok());
        Self::try_from_slice(&bytes?).ok()
    }

    pub(super) fn is_for(&self, name: &str, signer: &PublicKey) -> bool {
        verify(signer, &Self::digest(name), &self.signature).is_ok()
    }

    fn digest(name: &str) -> Hash {
        Hash(blake3::derive_key(STAMP_DOMAIN, name.as_bytes()))
    }
}

impl age::Recipient for Stamp {
    fn wrap_file_key(
        &self,
        _: &FileKey,
    ) -> Result<(Vec<Stanza>, HashSet<String>), age::EncryptError> {
        let args = vec![BASE64_NOPAD.encode(&codec::encode(self))];
        Ok((vec![Stanza { tag: STAMP_STANZA.to_owned(), args, body: Vec::new() }], HashSet::new()))
    }
}

/// A decrypted object with a valid signature. The caller decides whether to trust its signer.
pub(super) struct Opened<T> {
    pub(super) content: T,
    pub(super) signer: PublicKey,
    pub(super) digest: [u8; 32],
}

fn digest(name: &str, content: &[u8]) -> [u8; 32] {
    let mut hasher = blake3::Hasher::new_derive_key(DOMAIN);
    hasher.update(&codec::encode(&name)).update(content).finalize().into()
}

/// Signs and encrypts an object. Also returns its digest.
pub(super) fn seal(
    (name, content): (&str, &impl BorshSerialize),
    (key, certificate): (&dyn Signer, &[u8]),
    readers: &Readers,
) -> io::Result<(Vec<u8>, [u8; 32])> {
    let (name, content) = (name.to_owned(), codec::encode(content));
    let (digest, signer) = (digest(&name, &content), key.public());
    let signature = key.sign(&Hash(digest));
    let stamp =
        Stamp { certificate: certificate.to_vec(), signature: key.sign(&Stamp::digest(&name)) };
    key.failure().map_or(Ok(()), |why| Err(io::Error::other(why)))?;
    let plain = codec::encode(&Envelope { version: VERSION, signer, signature, name, content });
    let mut sealed = Vec::with_capacity(plain.len() + 4_096);
    readers.encrypt_with(Some(&stamp), &*plain, &mut sealed).map(|()| (sealed, digest))
}

/// Undoes [`seal`], and requires `signer` if that is known. The error says what is wrong with the object.
pub(super) fn open<T: BorshDeserialize>(
    (name, sealed): (&str, &[u8]),
    identities: &Identities,
    signer: Option<PublicKey>,
) -> Result<Opened<T>, String> {
    let (mut plain, forged) = (Vec::new(), || "it is forged: the bank did not sign it".to_owned());
    identities.decrypt(sealed, &mut plain).map_err(|it| it.to_string())?;
    let envelope = Envelope::try_from_slice(&plain).map_err(|_| forged())?;
    if envelope.version > VERSION {
        return Err("it is forged, or a later release wrote it".to_owned());
    }
    let digest = digest(&envelope.name, &envelope.content);
    verify(&envelope.signer, &Hash(digest), &envelope.signature).map_err(|_| forged())?;
    if signer.is_some_and(|it| it != envelope.signer) {
        return Err(forged());
    }
    if envelope.name != name {
        return Err(format!(
            "it is out of order: it was written as {}",
            envelope.name.escape_debug()
        ));
    }
    let content = T::try_from_slice(&envelope.content).map_err(|_| forged())?;
    Ok(Opened { content, signer: envelope.signer, digest })
}
