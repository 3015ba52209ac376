//! Keys of terminals: the devices that receive the offline payments of a merchant's orders.
//!
//! A terminal's signing key is the hash of its sealing key, so nobody knows its secret. It can be
//! paid, but can never log in, spend or refuse, and no real device can pass for one.

use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_ledger::id::{PublicKey, SealingKey};
use hundi_ledger::sign::check_key;

pub(crate) fn signing_key(sealing: &SealingKey) -> PublicKey {
    PublicKey(blake3::derive_key("hundi 2026 terminal signing key", &sealing.0))
}

/// Derives terminal keys from a seed. About one hash in 16 is a valid key.
pub(crate) fn derive(seed: &[u8]) -> Option<(PublicKey, SealingKey)> {
    (0..=u16::MAX).find_map(|counter| {
        let input = [seed, &counter.to_be_bytes()].concat();
        let mut sealing = SealingKey(blake3::derive_key("hundi 2026 terminal sealing key", &input));
        // An X25519 key has 255 bits.
        sealing.0[31] &= 0x7f;
        let key = signing_key(&sealing);
        check_key(&key).is_ok().then_some((key, sealing))
    })
}

pub(crate) fn is_terminal(bank: &Bank, key: &PublicKey) -> bool {
    bank.authors().get(key).is_some_and(|it| is_pair(key, &it.sealing))
}

/// Lists an account's terminals.
pub(crate) fn of_account(bank: &Bank, account: &CustomerId) -> Vec<PublicKey> {
    let keys = bank.customers().get(account).into_iter().flat_map(|it| &it.authors);
    keys.filter(|key| is_terminal(bank, key)).copied().collect()
}

/// Whether an enrolment is that of a terminal.
pub(crate) fn is_pair(key: &PublicKey, sealing: &SealingKey) -> bool {
    signing_key(sealing) == *key
}
