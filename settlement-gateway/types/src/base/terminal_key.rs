//! Keys of terminals: the devices that receive the offline payments of a merchant's orders.
//!
//! A terminal's public signing key is the hash of its encryption (sealing) key, so nobody knows the
//! private key. A terminal can be paid, but can never log in, spend or refuse a payment, and no
//! real device can impersonate one.

use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_ledger::id::{PublicKey, SealingKey};
use hundi_ledger::sign::check_key;

pub fn signing_key(sealing: &SealingKey) -> PublicKey {
    PublicKey(blake3::derive_key("hundi 2026 terminal signing key", &sealing.0))
}

/// Derives a shop terminal's public signing and encryption keys from a seed. It tries successive
/// hashes, of which about one in 16 is a valid key.
pub fn derive(seed: &[u8]) -> Option<(PublicKey, SealingKey)> {
    (0..=u16::MAX).find_map(|counter| {
        let input = [seed, &counter.to_be_bytes()].concat();
        let mut sealing = SealingKey(blake3::derive_key("hundi 2026 terminal sealing key", &input));
        // An X25519 key has 255 bits.
        sealing.0[31] &= 0x7f;
        let key = signing_key(&sealing);
        check_key(&key).is_ok().then_some((key, sealing))
    })
}

pub fn is_terminal(bank: &Bank, key: &PublicKey) -> bool {
    bank.authors().get(key).is_some_and(|it| is_pair(key, &it.sealing))
}

/// Returns the keys of an account's shop terminals.
pub fn of_account(bank: &Bank, account: &CustomerId) -> Vec<PublicKey> {
    let keys = bank.customers().get(account).into_iter().flat_map(|it| &it.authors);
    keys.filter(|key| is_terminal(bank, key)).copied().collect()
}

/// Returns whether two keys belong to a shop terminal, whose signing key is the hash of its
/// encryption (sealing) key.
pub fn is_pair(key: &PublicKey, sealing: &SealingKey) -> bool {
    signing_key(sealing) == *key
}
