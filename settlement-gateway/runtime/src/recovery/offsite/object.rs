//! The signed objects of the off-site copy. `age` does not authenticate a sender, and an increment
//! holds SQL, so the bank signs each manifest and increment together with its name.

use crate::recovery::encrypted::{Identities, Readers};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_storage::mirror::outbox::Increment;
use hundi_ledger::codec;
use hundi_ledger::id::{Hash, PublicKey, Signature};
use hundi_ledger::sign::{Signer, verify};
use std::io;

const VERSION: u16 = 1;
const DOMAIN: &str = "hundi v1 off-site object";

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
    key: &dyn Signer,
    readers: &Readers,
) -> io::Result<(Vec<u8>, [u8; 32])> {
    let (name, content) = (name.to_owned(), codec::encode(content));
    let (digest, signer) = (digest(&name, &content), key.public());
    let signature = key.sign(&Hash(digest));
    key.failure().map_or(Ok(()), |why| Err(io::Error::other(why)))?;
    let plain = codec::encode(&Envelope { version: VERSION, signer, signature, name, content });
    let mut sealed = Vec::with_capacity(plain.len() + 4_096);
    readers.encrypt(&*plain, &mut sealed).map(|()| (sealed, digest))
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
