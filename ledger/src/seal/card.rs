//! Encryption of a name card (a bank-verified name) from payer to payee, so that the village hub
//! that relays it cannot read it.

use super::Shared;
use super::siv::Siv;
use crate::id::NetworkId;
use alloc::vec::Vec;

const CIPHER: Siv = Siv { iv_context: "hundi v1 card iv", stream_context: "hundi v1 card stream" };

/// Size of a name card (a bank-verified name) with its length prefix and padding, in bytes. All
/// cards are padded to this size before encryption, to hide the name's length.
const PLAINTEXT_BYTES: usize = 288;
/// Size of an encrypted card, in bytes: the IV and the ciphertext.
pub const SEALED_BYTES: usize = 32 + PLAINTEXT_BYTES;

/// Encrypts an encoded name card (a bank-verified name) under the secret that payer and payee
/// share. Returns `None` if the card is too long.
pub fn seal(network: &NetworkId, shared: &Shared, card: &[u8]) -> Option<[u8; SEALED_BYTES]> {
    let mut text = [0; PLAINTEXT_BYTES];
    text[..2].copy_from_slice(&u16::try_from(card.len()).ok()?.to_le_bytes());
    text.get_mut(2..2 + card.len())?.copy_from_slice(card);
    CIPHER.seal(network, shared, &[], &text).try_into().ok()
}

/// Decrypts a name card (a bank-verified name). Returns `None` if it was encrypted under another
/// secret, or altered.
pub fn open(network: &NetworkId, shared: &Shared, sealed: &[u8; SEALED_BYTES]) -> Option<Vec<u8>> {
    let text = CIPHER.open(network, shared, &[], sealed)?;
    let (length, card) = text.split_first_chunk::<2>()?;
    Some(card.get(..usize::from(u16::from_le_bytes(*length)))?.to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_card_decryption_rejects_wrong_secret_and_tampering() {
        let network = NetworkId([1; 32]);
        let [ours, other] = [2, 3].map(|byte| Shared::new([byte; 32]).unwrap());
        let longest = [7; 219 + 1 + crate::limits::NAME_BYTES_MAX];
        let mut sealed = seal(&network, &ours, &longest).unwrap();
        assert_eq!(open(&network, &ours, &sealed).unwrap(), longest);
        assert_eq!(open(&network, &other, &sealed), None);
        sealed[100] ^= 1;
        assert_eq!(open(&network, &ours, &sealed), None);
        assert_eq!(seal(&network, &ours, &[7; PLAINTEXT_BYTES]), None);
    }
}
