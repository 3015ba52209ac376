//! Encrypts secrets for the customer database under the bank's sealing key, which is in neither the
//! database nor its backups.

use crate::error::Problem;
use crate::signing::with_keys;
use crate::{Service, random};
use chacha20poly1305::aead::Aead;
use chacha20poly1305::{ChaCha20Poly1305, KeyInit, Nonce};
use hundi_gateway_runtime::recovery::files::BankFiles;
use hundi_gateway_storage::db::secret::Secret;
use hundi_ledger::id::SealingKey;

/// Encrypts `text` under the current sealing key.
pub async fn seal(app: &Service, text: &str) -> Result<Secret, Problem> {
    let (salt, sealing_key) = (random()?, app.sealing.0);
    let cipher = cipher(app, salt, sealing_key).await?;
    let cipher = cipher.ok_or_else(|| Problem::internal("the bank has no sealing key"))?;
    let ciphertext =
        cipher.encrypt(&Nonce::default(), text.as_bytes()).map_err(Problem::internal)?;
    Ok(Secret::Sealed { salt, sealing_key, ciphertext })
}

/// Returns whether the bank has the key that sealed `secret`, but this gateway has not loaded it, as
/// during a rotation. Work that needs the secret must then be left to another gateway.
pub async fn needs_restart(app: &Service, secret: &Secret) -> Result<bool, Problem> {
    let Secret::Sealed { sealing_key, .. } = secret else { return Ok(false) };
    let key = SealingKey(*sealing_key);
    if app.keys.sealing.iter().any(|it| it.public() == key) {
        return Ok(false);
    }
    app.with_db(move |db| BankFiles::has_sealing_key(db, key)).await
}

/// Decrypts a secret. Returns `None` if the bank has lost the key that sealed it, and fails as
/// unavailable if the secret [`needs_restart`].
pub async fn open(app: &Service, secret: &Secret) -> Result<Option<String>, Problem> {
    if needs_restart(app, secret).await? {
        return Err(Problem::unavailable("the bank is changing its keys: try again later"));
    }
    match secret {
        Secret::Plain(text) => Ok(Some(text.clone())),
        Secret::Sealed { salt, sealing_key, ciphertext } => {
            let Some(cipher) = cipher(app, *salt, *sealing_key).await? else { return Ok(None) };
            let bytes = cipher
                .decrypt(&Nonce::default(), ciphertext.as_slice())
                .map_err(Problem::internal)?;
            String::from_utf8(bytes).map(Some).map_err(Problem::internal)
        }
    }
}

/// Derives a single-use cipher from `salt` and the private half of `sealing_key`, if this gateway
/// has it.
pub(crate) async fn cipher(
    app: &Service,
    salt: [u8; 16],
    sealing_key: [u8; 32],
) -> Result<Option<ChaCha20Poly1305>, Problem> {
    with_keys(app, move |keys| {
        let Some(key) = keys.sealing.iter().find(|it| it.public().0 == sealing_key) else {
            return Ok(None);
        };
        let shared = key.agree(&key.public()).map_err(Problem::internal)?;
        let key = shared.derive("hundi 2026 stored response", &salt);
        Ok(Some(ChaCha20Poly1305::new((&*key).into())))
    })
    .await
}
