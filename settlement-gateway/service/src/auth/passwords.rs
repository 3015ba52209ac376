//! Password hashing (Argon2, with bounded concurrency) and lockout after failed logins.

use crate::error::Problem;
use crate::{Service, blocking};
use argon2::Argon2;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use axum::http::StatusCode;
use hundi_gateway_storage::db::{Database, login_attempts};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_service::duration::in_words;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::Semaphore;
use unicode_normalization::UnicodeNormalization;

/// Maximum concurrent password hashes, each using 19 MB of memory. Ten simultaneous logins take
/// about half a second.
const CONCURRENT_HASHES_MAX: usize = 2;
/// Password length limits. The minimum counts characters and the maximum counts bytes.
const PASSWORD_CHARS_MIN: usize = 10;
const PASSWORD_BYTES_MAX: usize = 1_024;

/// Consecutive failed attempts after which a login name is locked for `LOCKED_SECONDS`.
const FAILURES_MAX: u64 = 5;
const LOCKED_SECONDS: u64 = 15 * 60;

/// Records a login attempt and fails if `name` is locked out. Unknown names are locked out too, so
/// that a lockout does not reveal which users exist.
pub async fn record_attempt(app: &Service, name: &str, now: u64) -> Result<(), Problem> {
    record_attempt_with(app, name, now, "passwords", "or ask for a new link").await
}

/// Like [`record_attempt`], with the words for the kind of secret and for the other way in.
pub async fn record_attempt_with(
    app: &Service,
    name: &str,
    now: u64,
    secrets: &str,
    advice: &str,
) -> Result<(), Problem> {
    if !app.state.is_throttled {
        return Ok(());
    }
    // Store only a hash, because users sometimes type their password into the name field.
    let name = blake3::hash(name.as_bytes());
    let when = (now, now.saturating_sub(LOCKED_SECONDS));
    let begun = move |db: &dyn Database| login_attempts::begin(db, name, when, FAILURES_MAX);
    let Some(last) = app.with_db(begun).await? else { return Ok(()) };
    let wait = (last + LOCKED_SECONDS).saturating_sub(now).max(1);
    let detail = format!("too many wrong {secrets}: try again in {}, {advice}", in_words(wait));
    let locked = Problem::new(StatusCode::UNAUTHORIZED, detail).with_code(ErrorCode::Locked);
    Err(locked.with_retry_after(Duration::from_secs(wait)))
}

/// Resets the failed-attempt count for `name` after a successful login.
pub async fn reset_attempts(app: &Service, name: &str) -> Result<(), Problem> {
    let name = blake3::hash(name.as_bytes());
    app.with_db(move |db| login_attempts::succeeded(db, name)).await
}

/// Hashes and verifies passwords with bounded concurrency.
#[derive(Debug)]
pub struct Passwords {
    permits: Arc<Semaphore>,
    hasher: Hasher,
}

impl Default for Passwords {
    fn default() -> Self {
        let hashes = Arc::new(Semaphore::new(CONCURRENT_HASHES_MAX));
        Self { permits: hashes, hasher: Hasher::default() }
    }
}

/// An Argon2 hasher that counts its invocations. Tests use the count to check that known and
/// unknown users cost the same, which prevents user enumeration by timing.
#[derive(Clone, Debug, Default)]
struct Hasher(Arc<AtomicU64>);

impl Hasher {
    fn next(&self) -> Argon2<'static> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Argon2::default()
    }

    fn hash(&self, password: &str) -> Result<String, Problem> {
        let hashed = self.next().hash_password(password.as_bytes());
        hashed.map(|hash| hash.to_string()).map_err(Problem::conflict)
    }

    fn verify(&self, password: &str, hash: &PasswordHash) -> bool {
        self.next().verify_password(password.as_bytes(), hash).is_ok()
    }
}

/// Whether a password hash from another system can be imported: it must be bcrypt, with a cost that
/// takes at most about a second to verify.
pub fn is_importable(hash: &str) -> bool {
    hash.parse::<bcrypt::HashParts>().is_ok_and(|it| (4..=14).contains(&it.get_cost()))
}

/// Normalises a password to NFC. Keyboards may encode é or क़ as one code point or two.
fn normalise(password: &str) -> String {
    password.nfc().collect()
}

impl Passwords {
    /// Returns how many hashes have been computed.
    pub fn hash_count(&self) -> u64 {
        self.hasher.0.load(Ordering::Relaxed)
    }

    /// Verifies a password against `hash`. If there is none (an unknown user), it still hashes the
    /// password, so that response time does not reveal which users exist.
    pub async fn verify(&self, password: String, hash: Option<String>) -> Result<bool, Problem> {
        let hasher = self.hasher.clone();
        let verify = move || {
            if let Some(imported) = hash.as_deref().filter(|it| is_importable(it)) {
                return Ok(bcrypt::verify(&password, imported).unwrap_or(false));
            }
            let hash = hash.as_deref().and_then(|hash| PasswordHash::new(hash).ok());
            // Also try the unnormalised form, which earlier releases hashed.
            let mut spellings = vec![normalise(&password), password];
            spellings.dedup();
            for spelling in &spellings {
                let is_valid = match &hash {
                    Some(hash) => hasher.verify(spelling, hash),
                    None => hasher.hash(spelling).map(|_| false)?,
                };
                if is_valid {
                    return Ok(true);
                }
            }
            Ok(false)
        };
        self.with_permit(verify).await
    }

    /// Checks a new password against the default length limits and hashes it.
    pub async fn hash(&self, password: String) -> Result<String, Problem> {
        self.hash_with_min_length(password, PASSWORD_CHARS_MIN).await
    }

    /// Hashes a new password, which must have at least `least` characters.
    pub async fn hash_with_min_length(
        &self,
        password: String,
        least: usize,
    ) -> Result<String, Problem> {
        if password.chars().count() < least {
            let detail = format!(
                "this password is too short: use {least} characters or more, for example four words"
            );
            return Err(Problem::input(detail).with_code(ErrorCode::ShortPassword));
        }
        if password.len() > PASSWORD_BYTES_MAX {
            return Err(Problem::input(format!(
                "this password is too long: use at most {PASSWORD_BYTES_MAX} bytes"
            )));
        }
        let hasher = self.hasher.clone();
        self.with_permit(move || hasher.hash(&normalise(&password))).await
    }

    /// Runs CPU-heavy `work` on the blocking thread pool once a hashing permit is available.
    async fn with_permit<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        // Acquiring cannot fail, because the semaphore is never closed.
        let place = Arc::clone(&self.permits).acquire_owned().await;
        let work = move || {
            // Hold the permit until hashing finishes, even if the client disconnects.
            let _place = place;
            work()
        };
        blocking(work).await?
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    #[tokio::test]
    async fn password_matches_in_any_unicode_normalisation_form() {
        let (one, two) = ("caf\u{e9} and more \u{958}", "cafe\u{301} and more \u{915}\u{93c}");
        let passwords = Passwords::default();
        let new = passwords.hash(one.to_owned()).await.unwrap();
        assert!(passwords.verify(two.to_owned(), Some(new)).await.unwrap());
        let old = passwords.hasher.hash(one).unwrap();
        assert!(passwords.verify(one.to_owned(), Some(old)).await.unwrap());
        let hashed = || passwords.hash_count();
        let before = hashed();
        assert!(!passwords.verify(one.to_owned(), None).await.unwrap());
        assert_eq!(hashed() - before, 2, "an unknown user must cost as many hashes");
    }

    #[tokio::test]
    async fn cancelled_request_holds_permit_until_hashing_finishes() {
        let passwords = Passwords::default();
        let (done, wait) = std::sync::mpsc::channel::<()>();
        let wait = Arc::new(std::sync::Mutex::new(wait));
        for _ in 0..CONCURRENT_HASHES_MAX {
            let (begin, begun) = oneshot::channel();
            let wait = Arc::clone(&wait);
            let hashing = passwords.with_permit(move || {
                begin.send(()).unwrap();
                // Block until the test drops the sender.
                Ok(wait.lock().unwrap().recv().is_err())
            });
            tokio::select! {
                _ = hashing => panic!("hashing should still be blocked"),
                it = begun => it.unwrap(),
            }
        }
        assert_eq!(passwords.permits.available_permits(), 0);
        let early = Arc::new(AtomicU64::new(0));
        let count = Arc::clone(&early);
        let waiting = passwords.with_permit(move || Ok(count.fetch_add(1, Ordering::Relaxed)));
        tokio::select! {
            biased;
            _ = waiting => panic!("no permit should be available"),
            () = std::future::ready(()) => {}
        }
        drop(done);
        passwords.with_permit(|| Ok(())).await.unwrap();
        assert_eq!(early.load(Ordering::Relaxed), 0, "cancelled work must not run");
    }
}
