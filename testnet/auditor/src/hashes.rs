//! Hash functions from the specification's "Hashes" section.

/// Hashes `parts` with BLAKE3, domain-separated by `context` and the network id.
pub fn hash(context: &str, network: &[u8; 32], parts: &[&[u8]]) -> [u8; 32] {
    let input = [&[&network[..]], parts].concat().concat();
    blake3::derive_key(context, &input)
}

/// Computes the network id from an encoded network definition.
pub fn network_id(definition: &[u8]) -> [u8; 32] {
    blake3::derive_key("hundi v1 network", definition)
}

/// Hashes an entry body in its transmitted (encrypted) form.
pub fn body_hash(network: &[u8; 32], body: &[u8]) -> [u8; 32] {
    hash("hundi v1 entry body", network, &[body])
}

/// Computes the digest of all freezes that a bank publishes in its bulletin, from freeze ids in any
/// order.
pub fn freezes_digest(network: &[u8; 32], ids: &[[u8; 32]]) -> [u8; 32] {
    let mut ids = ids.to_vec();
    ids.sort_unstable();
    hash("hundi v1 freezes digest", network, &[&ids.concat()])
}

/// Computes the salted tag under which a checkpoint lists the entry with this `id`.
pub fn checkpoint_tag(salt: &[u8; 16], id: &[u8; 32]) -> [u8; 16] {
    let whole = blake3::derive_key("hundi v1 checkpoint name", &[&salt[..], id].concat());
    let mut tag = [0; 16];
    tag.copy_from_slice(&whole[..16]);
    tag
}
