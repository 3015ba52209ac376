//! The data key, which Android's Keystore wraps, and the device keys that it encrypts at rest.
//!
//! File format 1: a 24-byte nonce, then the XChaCha20-Poly1305 ciphertext of the signing seed, the
//! X25519 (sealing) secret key and the bank number (little endian).

use chacha20poly1305::XChaCha20Poly1305;
use chacha20poly1305::aead::{Aead, KeyInit};
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
use hundi_node::encryption::Cipher;
use hundi_node::engine::Keys;
use hundi_node::home::Home;
use std::{fmt, io};
use zeroize::Zeroizing;

const FILE: &str = "keys.v1";

/// Error for a data key that is unavailable, or is not the one that encrypted the file.
#[derive(Debug, thiserror::Error)]
#[error("Android's Keystore cannot unlock this wallet's keys: restart the phone")]
pub(crate) struct Locked;

#[derive(Clone)]
pub(crate) struct DataKey(XChaCha20Poly1305);

impl fmt::Debug for DataKey {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("DataKey")
    }
}

impl Cipher for DataKey {
    fn encrypt(&self, plain: &[u8]) -> io::Result<Vec<u8>> {
        let mut nonce = [0; 24];
        getrandom::fill(&mut nonce).map_err(io::Error::other)?;
        let sealed = self.0.encrypt(&nonce.into(), plain).map_err(|_| io::Error::other(Locked))?;
        Ok([&nonce[..], &sealed].concat())
    }

    fn decrypt(&self, encrypted: &[u8]) -> Option<Vec<u8>> {
        let (nonce, sealed) = encrypted.split_first_chunk::<24>()?;
        self.0.decrypt(nonce.into(), sealed).ok()
    }
}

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
        let plain = self.decrypt(&std::fs::read(home.dir().join(FILE))?).map(Zeroizing::new);
        Ok(plain.and_then(|plain| Self::parse(&plain)).ok_or(Locked)?)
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
    use hundi_node::store::{Store, StoreOptions, Write};
    use std::fs;
    use std::path::Path;
    use std::process::Command;
    use std::sync::Arc;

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

    /// Whether any file below `path` contains `text`.
    fn reveals(path: &Path, text: &str) -> bool {
        match fs::read_dir(path) {
            Ok(mut entries) => entries.any(|entry| reveals(&entry.unwrap().path(), text)),
            Err(_) => String::from_utf8_lossy(&fs::read(path).unwrap()).contains(text),
        }
    }

    #[test]
    fn clear_directory_is_encrypted_whole_after_any_interruption() {
        let key: Arc<dyn Cipher> = Arc::new(DataKey::new(&[1; 32]).unwrap());
        let rows =
            Vec::from_iter((0..300_u16).map(|at| (at.to_be_bytes().to_vec(), b"Ravi".to_vec())));
        let put = |(key, value)| Write::Put { subject: b"state".to_vec(), key, value };
        let open = |home: &Home| {
            let options = StoreOptions { cipher: home.cipher(), ..StoreOptions::default() };
            Store::open(&home.store(), options).unwrap().0
        };
        for interruption in ["none", "while copying", "while deleting"] {
            let dir = tempfile::tempdir().unwrap();
            let clear = Home::create(&dir.path().join("wallet")).unwrap();
            open(&clear).commit(&Vec::from_iter(rows.iter().cloned().map(put))).unwrap();
            clear.write_membership(b"Rampur").unwrap();
            assert!(reveals(dir.path(), "Ravi") && reveals(dir.path(), "Rampur"));
            let leftover = match interruption {
                "while copying" => Some("store.enc.new"),
                "while deleting" => {
                    clear.clone().encrypted(key.clone()).map(|_| Some("store")).unwrap()
                }
                _ => None,
            };
            if let Some(folder) = leftover.map(|it| clear.dir().join(it).join("segments")) {
                fs::create_dir_all(&folder).unwrap();
                fs::write(folder.join("0000000000000001.segment"), "Ravi").unwrap();
            }

            let home = clear.encrypted(key.clone()).unwrap();
            let store = open(&home);
            assert_eq!(store.values(b"state").unwrap(), rows, "{interruption}");
            assert_eq!(store.get(b"state", &[0, 7]).unwrap().unwrap(), b"Ravi");
            assert_eq!(home.read_membership().unwrap().unwrap(), b"Rampur");
            drop(store);
            assert!(!reveals(dir.path(), "Ravi") && !reveals(dir.path(), "Rampur"));

            let other = home.encrypted(Arc::new(DataKey::new(&[2; 32]).unwrap())).unwrap();
            assert!(open(&other).values(b"state").is_err() && other.read_membership().is_err());
        }
    }

    /// With `KEEP=DIR`, this first records the fixture of a new release.
    #[test]
    #[ignore = "quick: needs xz"]
    fn encrypted_store_of_earlier_releases_opens() {
        const ARCHIVE: &str = "android.tar.xz";
        let key: Arc<dyn Cipher> = Arc::new(DataKey::new(&[1; 32]).unwrap());
        let open = |parent: &Path| {
            let home =
                Home::create(&parent.join("wallet")).unwrap().encrypted(key.clone()).unwrap();
            let options = StoreOptions { cipher: home.cipher(), ..StoreOptions::for_device() };
            (Store::open(&home.store(), options).unwrap().0, home)
        };
        let tar = |flags: &str, archive: &Path, parent: &Path| {
            let mut tar = Command::new("tar");
            tar.arg(flags).arg(archive).arg("-C").arg(parent).arg("wallet");
            assert!(tar.status().unwrap().success());
        };
        if let Some(release) = std::env::var_os("KEEP") {
            let parent = tempfile::tempdir().unwrap();
            let (store, home) = open(parent.path());
            let put =
                Write::Put { subject: b"state".to_vec(), key: vec![7], value: b"Ravi".to_vec() };
            store.commit(&[put]).unwrap();
            home.write_membership(b"Rampur").unwrap();
            drop(store);
            tar("-cJf", &Path::new(&release).join(ARCHIVE), parent.path());
        }
        let releases = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../testnet/released"));
        let archives = releases.unwrap().map(|it| it.unwrap().path().join(ARCHIVE));
        let archives = Vec::from_iter(archives.filter(|it| it.exists()));
        assert!(!archives.is_empty());
        for archive in archives {
            let parent = tempfile::tempdir().unwrap();
            tar("-xJf", &archive, parent.path());
            assert!(!reveals(parent.path(), "Ravi") && !reveals(parent.path(), "Rampur"));
            let (store, home) = open(parent.path());
            assert_eq!(store.values(b"state").unwrap(), [(vec![7], b"Ravi".to_vec())]);
            assert_eq!(home.read_membership().unwrap().unwrap(), b"Rampur");
        }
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
