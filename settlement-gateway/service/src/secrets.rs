//! Encrypts secrets for the customer database under the bank's sealing key, which is in neither the
//! database nor its backups.

use crate::error::Problem;
use crate::signing::with_keys;
use crate::{Service, random};
use chacha20poly1305::aead::Aead;
use chacha20poly1305::{ChaCha20Poly1305, KeyInit, Nonce};
use hundi_gateway_storage::db::secret::Secret;

/// Encrypts `text` under the current sealing key.
pub async fn seal(app: &Service, text: &str) -> Result<Secret, Problem> {
    let (salt, sealing_key) = (random()?, app.sealing.0);
    let cipher = cipher(app, salt, sealing_key).await?;
    let cipher = cipher.ok_or_else(|| Problem::internal("the bank has no sealing key"))?;
    let ciphertext =
        cipher.encrypt(&Nonce::default(), text.as_bytes()).map_err(Problem::internal)?;
    Ok(Secret::Sealed { salt, sealing_key, ciphertext })
}

/// Decrypts a secret. Returns `None` if this gateway lacks the key that sealed it.
pub async fn open(app: &Service, secret: &Secret) -> Result<Option<String>, Problem> {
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
