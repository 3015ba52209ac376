//! Peer authentication by proof of possession of an author's key. A proof is bound to one end of
//! one link, so it cannot be replayed or reflected.

use hundi_ledger::id::{AuthorId, Hash, NetworkId, Signature};
use hundi_ledger::sign::{self, SecretKey};

/// Returns the hash that a peer signs. It is domain-separated, so it can never equal a record's id.
fn challenge(
    network: &NetworkId,
    handshake_hash: &[u8; 32],
    initiator: bool,
    author: &AuthorId,
) -> Hash {
    let mut hasher = blake3::Hasher::new_derive_key("hundi v1 link proof");
    hasher.update(&network.0).update(handshake_hash).update(&[u8::from(initiator)]);
    hasher.update(&author.to_bytes());
    Hash(*hasher.finalize().as_bytes())
}

/// Returns the hash that a gateway signs with its settlement key. `initiator` identifies the
/// signer's end of the link.
pub(crate) fn gateway_challenge(
    network: &NetworkId,
    handshake_hash: &[u8; 32],
    initiator: bool,
) -> Hash {
    let mut hasher = blake3::Hasher::new_derive_key("hundi v1 gateway proof");
    hasher.update(&network.0).update(handshake_hash).update(&[u8::from(initiator)]);
    Hash(*hasher.finalize().as_bytes())
}

/// Signs a proof of key possession for one end of a link, identified by `initiator`.
pub(crate) fn sign(
    network: &NetworkId,
    handshake_hash: &[u8; 32],
    initiator: bool,
    author: &AuthorId,
    key: &SecretKey,
) -> Signature {
    key.sign(&challenge(network, handshake_hash, initiator, author))
}

/// Verifies a proof of key possession from one end of a link, identified by `initiator`.
pub(crate) fn is_valid(
    network: &NetworkId,
    handshake_hash: &[u8; 32],
    initiator: bool,
    author: &AuthorId,
    signature: &Signature,
) -> bool {
    let challenge = challenge(network, handshake_hash, initiator, author);
    sign::verify(&author.key, &challenge, signature).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_ledger::id::BankNumber;

    #[test]
    fn key_proof_cannot_be_replayed_or_reflected() {
        let key = SecretKey::from_seed(&[1; 32]);
        let author = AuthorId { bank: BankNumber(1), key: key.public() };
        let elsewhere = AuthorId { bank: BankNumber(2), ..author };
        let (network, link) = (NetworkId([2; 32]), [3; 32]);
        let signature = sign(&network, &link, true, &author, &key);
        assert!(is_valid(&network, &link, true, &author, &signature));
        assert!(!is_valid(&network, &link, false, &author, &signature), "reflected");
        assert!(!is_valid(&network, &[4; 32], true, &author, &signature), "another link");
        assert!(
            !is_valid(&NetworkId([5; 32]), &link, true, &author, &signature),
            "another network"
        );
        assert!(!is_valid(&network, &link, true, &elsewhere, &signature), "another bank");
    }
}
