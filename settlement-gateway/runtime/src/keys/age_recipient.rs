//! The bank's sealing key as an `age` recipient and identity.
//!
//! Restoring a bank needs its keys anyway, so a file that they open needs no further secret. The
//! file key is wrapped as for a native X25519 recipient, but through [`Sealer`], which an HSM
//! implements. Other `age` programs skip these stanzas.

use super::hsm::{Hsm, TokenLocation};
use super::{Access, HSM_FILE, HsmFile, Keyring, KeysError, random_secret};
use age::secrecy::ExposeSecret;
use age::{DecryptError, EncryptError};
use age_core::format::{FILE_KEY_BYTES, FileKey, Stanza};
use age_core::primitives::{aead_decrypt, aead_encrypt};
use hundi_ledger::id::SealingKey;
use hundi_ledger::seal::{Sealer, SealingSecret, Shared};
use hundi_node_runtime::home::{Home, HomeError};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::io::Error;
use std::path::PathBuf;
use std::sync::Arc;
use zeroize::Zeroizing;

/// The stanza with the wrapped file key. Its arguments are the sealing key and an ephemeral key.
const KEY_STANZA: &str = "hundi-sealing-key";
/// The stanza whose body is an [`HsmAddress`] in JSON.
const HSM_STANZA: &str = "hundi-hsm";
const WRAP_CONTEXT: &str = "hundi v1 age file key wrap";

/// Where the sealing key was. It is not encrypted, because an empty data directory gets `hsm.json`
/// and the settings only from inside the backup.
#[derive(Debug, Serialize, Deserialize)]
struct HsmAddress {
    #[serde(flatten)]
    place: TokenLocation,
    pin_file: Option<PathBuf>,
}

/// Encrypts to the bank's sealing key.
#[derive(Debug)]
pub(crate) struct BankRecipient {
    sealing: SealingKey,
    hsm: Option<HsmAddress>,
}

impl BankRecipient {
    /// Takes the key `in_use` of a running gateway, or else the newest. It never opens the HSM.
    pub(crate) fn new(
        home: &Home,
        access: &Access,
        in_use: Option<SealingKey>,
    ) -> Result<Self, KeysError> {
        let file = HsmFile::read(home)?;
        let sealing = match (in_use, &file) {
            (Some(key), _) => key,
            (None, Some(file)) => {
                let newest = file.sealing.first().and_then(|it| it.parse().ok());
                newest.ok_or_else(|| HomeError::Damaged(HSM_FILE.into()))?
            }
            (None, None) => {
                let newest = Keyring::File(home.clone()).sealers()?.first().map(|it| it.public());
                newest.ok_or_else(|| KeysError::Missing(home.dir().to_owned()))?
            }
        };
        let hsm = file.map(|it| HsmAddress { place: it.place, pin_file: access.pin_file.clone() });
        Ok(Self { sealing, hsm })
    }
}

impl age::Recipient for BankRecipient {
    fn wrap_file_key(&self, key: &FileKey) -> Result<(Vec<Stanza>, HashSet<String>), EncryptError> {
        let secret = SealingSecret::from_bytes(&random_secret().map_err(Error::other)?);
        let shared = secret.agree(&self.sealing).map_err(Error::other)?;
        let parties = [self.sealing, secret.public()];
        let mut stanzas = vec![Stanza {
            tag: KEY_STANZA.to_owned(),
            args: parties.map(|it| it.to_string()).into(),
            body: aead_encrypt(&wrapping_key(&shared, parties), key.expose_secret()),
        }];
        if let Some(hsm) = &self.hsm {
            let body = serde_json::to_vec(hsm).map_err(Error::other)?;
            stanzas.push(Stanza { tag: HSM_STANZA.to_owned(), args: Vec::new(), body });
        }
        Ok((stanzas, HashSet::new()))
    }
}

/// Decrypts with one of the bank's sealing keys. The data directory needs no other file.
pub(crate) struct BankIdentity<'a> {
    pub(crate) home: &'a Home,
    pub(crate) access: &'a Access,
}

impl BankIdentity<'_> {
    /// Finds `key` in the directory's HSM, or else in the HSM that the file names or the key file.
    fn sealer(
        &self,
        key: SealingKey,
        named: Option<HsmAddress>,
    ) -> Result<Option<Box<dyn Sealer>>, KeysError> {
        let (place, pin_file) = named.map(|it| (it.place, it.pin_file)).unzip();
        let Some(place) = HsmFile::read(self.home)?.map(|it| it.place).or(place) else {
            let all = Keyring::File(self.home.clone()).sealers().map_err(|error| match error {
                KeysError::Home(HomeError::NotInitialised(dir)) => KeysError::Missing(dir),
                error => error,
            })?;
            return Ok(all.into_iter().find(|it| it.public() == key));
        };
        let pin_file = self.access.pin_file.clone().or(pin_file.flatten());
        Ok(Some(Arc::new(Hsm::open(place, pin_file.as_deref())?).sealer(key)?))
    }

    fn open(&self, wrapped: &Stanza, hsm: Option<&Stanza>) -> Result<FileKey, DecryptError> {
        let parties: Option<Vec<SealingKey>> =
            wrapped.args.iter().map(|it| it.parse().ok()).collect();
        let Some(&[sealing, ephemeral]) = parties.as_deref() else {
            return Err(DecryptError::InvalidHeader);
        };
        let named = hsm.and_then(|it| serde_json::from_slice(&it.body).ok());
        let sealer = self.sealer(sealing, named).map_err(Error::other)?.ok_or_else(|| {
            Error::other(format!(
                "the sealing key {sealing} is missing: use the newest copy of this bank's keys"
            ))
        })?;
        let key =
            wrapping_key(&sealer.agree(&ephemeral).map_err(Error::other)?, [sealing, ephemeral]);
        let plain = aead_decrypt(&key, FILE_KEY_BYTES, &wrapped.body);
        let plain = plain.map_err(|_| DecryptError::DecryptionFailed)?;
        Ok(FileKey::init_with_mut(|it| it.copy_from_slice(plain.expose_secret())))
    }
}

impl age::Identity for BankIdentity<'_> {
    fn unwrap_stanza(&self, stanza: &Stanza) -> Option<Result<FileKey, DecryptError>> {
        self.unwrap_stanzas(std::slice::from_ref(stanza))
    }

    fn unwrap_stanzas(&self, stanzas: &[Stanza]) -> Option<Result<FileKey, DecryptError>> {
        let [wrapped, hsm] =
            [KEY_STANZA, HSM_STANZA].map(|tag| stanzas.iter().find(|it| it.tag == tag));
        Some(self.open(wrapped?, hsm))
    }
}

fn wrapping_key(shared: &Shared, [sealing, ephemeral]: [SealingKey; 2]) -> Zeroizing<[u8; 32]> {
    shared.derive(WRAP_CONTEXT, &[sealing.0, ephemeral.0].concat())
}
