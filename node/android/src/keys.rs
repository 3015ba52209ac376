//! Device keys at rest, encrypted with the data key that Android's Keystore wraps.
//!
//! File format 1: a 24-byte nonce, then the XChaCha20-Poly1305 ciphertext of the signing seed, the
//! X25519 (sealing) secret key and the bank number (little endian).

use chacha20poly1305::XChaCha20Poly1305;
use chacha20poly1305::aead::{Aead, KeyInit};
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
use hundi_node::engine::Keys;
use hundi_node::home::Home;
use zeroize::Zeroizing;

const FILE: &str = "keys.v1";

/// Error for a data key that is unavailable, or is not the one that encrypted the file.
#[derive(Debug, thiserror::Error)]
#[error("Android's Keystore cannot unlock this wallet's keys: restart the phone")]
pub(crate) struct Locked;

pub(crate) struct DataKey(XChaCha20Poly1305);

impl DataKey {
    pub(crate) fn new(bytes: &[u8]) -> Result<Self, Locked> {
        XChaCha20Poly1305::new_from_slice(bytes).map(Self).map_err(|_| Locked)
    }

    /// Generates and stores device keys, replacing any that exist.
    pub(crate) fn generate(&self, home: &Home, bank: u16) -> anyhow::Result<()> {
        let mut plain = Zeroizing::new([0; 66]);
        getrandom::fill(&mut plain[..64])?;
        plain[64..].copy_from_slice(&bank.to_le_bytes());
        Ok(home.replace(FILE, &self.encrypt(&plain[..])?)?)
    }

    pub(crate) fn load(&self, home: &Home) -> anyhow::Result<Keys> {
        Ok(Self::parse(&self.decrypt(&std::fs::read(home.dir().join(FILE))?)?).ok_or(Locked)?)
    }

    pub(crate) fn encrypt(&self, plain: &[u8]) -> anyhow::Result<Vec<u8>> {
        let mut nonce = [0; 24];
        getrandom::fill(&mut nonce)?;
        let sealed = self.0.encrypt(&nonce.into(), plain).map_err(|_| Locked)?;
        Ok([&nonce[..], &sealed].concat())
    }

    pub(crate) fn decrypt(&self, file: &[u8]) -> Result<Zeroizing<Vec<u8>>, Locked> {
        let (nonce, sealed) = file.split_first_chunk::<24>().ok_or(Locked)?;
        self.0.decrypt(nonce.into(), sealed).map(Zeroizing::new).map_err(|_| Locked)
    }

    fn parse(plain: &[u8]) -> Option<Keys> {
        let ([signing, sealing], bank) = plain.as_chunks::<32>() else { return None };
        let bank = BankNumber(u16::from_le_bytes(bank.try_into().ok()?));
        let signing = SecretKey::from_seed(signing);
        let author = AuthorId { bank, key: signing.public() };
        Some(Keys { author, signing, sealing: SealingSecret::from_bytes(sealing) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_file_in_format_version_1_still_decrypts() {
        let file = b"AgICAgICAgICAgICAgICAgICAgICAgICz2U17Kl0/06jYmKScVN6nc7W8qs25SgUQ2S/bXLS\
            /JuUfMHVYgBJCV9lk+yLvjw8R8tlSCkjF//PlSp8S5FnhWFjjOVvWn7vtCmEtCzi9a71GA==";
        let file = data_encoding::BASE64.decode(file).unwrap();
        let keys =
            DataKey::parse(&DataKey::new(&[1; 32]).unwrap().decrypt(&file).unwrap()).unwrap();
        let key = SecretKey::from_seed(&[3; 32]).public();
        assert_eq!(keys.author, AuthorId { bank: BankNumber(5), key });
        assert_eq!(keys.sealing.public(), SealingSecret::from_bytes(&[4; 32]).public());
    }

    #[test]
    fn loading_keys_with_wrong_decryption_key_fails() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::create(&dir.path().join("wallet")).unwrap();
        let key = |byte| DataKey::new(&[byte; 32]).unwrap();
        key(1).generate(&home, 258).unwrap();
        assert_eq!(key(1).load(&home).unwrap().author.bank, BankNumber(258));
        assert!(key(2).load(&home).unwrap_err().is::<Locked>());
        assert!(DataKey::new(&[]).is_err());
    }
}
