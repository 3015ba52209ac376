//! Password hashing (Argon2, with bounded concurrency) and lockout after failed logins.

use crate::base::error_code::ErrorCode;
use crate::service::error::Problem;
use crate::service::{Service, blocking};
use crate::storage::db::{Database, login_attempts};
use argon2::Argon2;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use axum::http::StatusCode;
use hundi_node::duration::in_words;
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
pub(crate) async fn record_attempt(app: &Service, name: &str, now: u64) -> Result<(), Problem> {
    if !app.state.is_throttled {
        return Ok(());
    }
    // Store only a hash, because users sometimes type their password into the name field.
    let name = blake3::hash(name.as_bytes());
    let when = (now, now.saturating_sub(LOCKED_SECONDS));
    let begun = move |db: &dyn Database| login_attempts::begin(db, name, when, FAILURES_MAX);
    let Some(last) = app.with_db(begun).await? else { return Ok(()) };
    let wait = (last + LOCKED_SECONDS).saturating_sub(now).max(1);
    let detail =
        format!("too many wrong passwords: try again in {}, or ask for a new link", in_words(wait));
    let locked = Problem::new(StatusCode::UNAUTHORIZED, detail).with_code(ErrorCode::Locked);
    Err(locked.with_retry_after(Duration::from_secs(wait)))
}

/// Resets the failed-attempt count for `name` after a successful login.
pub(crate) async fn reset_attempts(app: &Service, name: &str) -> Result<(), Problem> {
    let name = blake3::hash(name.as_bytes());
    app.with_db(move |db| login_attempts::succeeded(db, name)).await
}

/// Hashes and verifies passwords with bounded concurrency.
#[derive(Debug)]
pub(crate) struct Passwords {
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
pub(crate) fn is_importable(hash: &str) -> bool {
    hash.parse::<bcrypt::HashParts>().is_ok_and(|it| (4..=14).contains(&it.get_cost()))
}

/// Normalises a password to NFC. Keyboards may encode é or क़ as one code point or two.
fn normalise(password: &str) -> String {
    password.nfc().collect()
}

impl Passwords {
    /// Verifies a password against `hash`. If there is none (an unknown user), it still hashes the
    /// password, so that response time does not reveal which users exist.
    pub(crate) async fn verify(
        &self,
        password: String,
        hash: Option<String>,
    ) -> Result<bool, Problem> {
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
    pub(crate) async fn hash(&self, password: String) -> Result<String, Problem> {
        self.hash_with_min_length(password, PASSWORD_CHARS_MIN).await
    }

    /// Hashes a new password, which must have at least `least` characters.
    pub(crate) async fn hash_with_min_length(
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
    use crate::app;
    use crate::config::{Config, PublicListener};
    use crate::http::admin;
    use crate::keys::{self, Membership};
    use crate::storage::paths::db_file;
    use axum::Router;
    use axum::body::{Body, to_bytes};
    use axum::http::{Request, header};
    use hundi_ledger::id::BankNumber;
    use hundi_node::home::Home;
    use rusqlite::Connection;
    use serde_json::{Value, json};
    use tokio::sync::oneshot;
    use tower::ServiceExt;

    const PASSWORD: &str = "correct horse battery";

    /// An in-process client for the admin or public router.
    struct TestClient {
        routes: Router,
        token: String,
    }

    impl TestClient {
        async fn post(&self, path: &str, body: Value) -> (StatusCode, Value) {
            let request = Request::post(path)
                .header(header::CONTENT_TYPE, "application/json")
                .header(header::AUTHORIZATION, format!("Bearer {}", self.token))
                .body(Body::from(body.to_string()));
            let answer = self.routes.clone().oneshot(request.unwrap()).await.unwrap();
            let status = answer.status();
            let body = to_bytes(answer.into_body(), usize::MAX).await.unwrap();
            (status, serde_json::from_slice(&body).unwrap())
        }

        async fn ok(&self, path: &str, body: Value) -> Value {
            let (status, answer) = self.post(path, body).await;
            assert_eq!(status, StatusCode::OK, "{path}: {answer}");
            answer
        }

        /// Sets a password using the reset link in the response `given`.
        async fn set_password(&self, given: &Value) {
            let secret = given["url"].as_str().unwrap().split_once("#set=").unwrap().1;
            self.ok("/v1/passwords", json!({ "secret": secret, "password": PASSWORD })).await;
        }
    }

    #[tokio::test]
    async fn password_matches_in_any_unicode_normalisation_form() {
        let (one, two) = ("caf\u{e9} and more \u{958}", "cafe\u{301} and more \u{915}\u{93c}");
        let passwords = Passwords::default();
        let new = passwords.hash(one.to_owned()).await.unwrap();
        assert!(passwords.verify(two.to_owned(), Some(new)).await.unwrap());
        let old = passwords.hasher.hash(one).unwrap();
        assert!(passwords.verify(one.to_owned(), Some(old)).await.unwrap());
        let hashed = || passwords.hasher.0.load(Ordering::Relaxed);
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

    #[tokio::test(flavor = "multi_thread")]
    async fn known_and_unknown_users_cause_equal_authentication_work() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::create(&dir.path().join("bank")).unwrap();
        let (network, bank) = ("test".to_owned(), "Sahakari".to_owned());
        let membership = Membership::New { network, bank, peers: Vec::new() };
        keys::init(&home, BankNumber(1), membership).unwrap();
        let page = home.dir().join("page");
        std::fs::create_dir(&page).unwrap();
        for (name, text) in [("index.html", ""), ("hundi.wasm", ""), ("keeper.js", "\"THE SET\"")] {
            std::fs::write(page.join(name), text).unwrap();
        }
        let public = PublicListener { address: "127.0.0.1:0".parse().unwrap(), url: None, page };
        let config = Config { people: Some(public), ..Config::new(home.clone()) };
        let application = app::build(config).await.unwrap();
        let (shared, public) = application.listener_states();
        let token = application.token().to_owned();
        let staff = TestClient { routes: admin::router(Arc::clone(&shared)), token };
        let public = TestClient {
            routes: crate::http::public::router(public.unwrap()),
            token: String::new(),
        };
        let hashed = || shared.state.passwords.hasher.0.load(Ordering::Relaxed);

        // Create one staff member with a password and one without.
        let member = |login: &str| json!({ "login": login, "name": login, "role": "support" });
        let meera = staff.ok("/v1/staff", member("meera")).await;
        staff.set_password(&meera).await;
        staff.ok("/v1/staff", member("ravi")).await;
        // Create approved customers with and without a password, and a pending applicant.
        let apply = |phone: &str| json!({ "name": "Asha", "phone": phone, "currency": "INR" });
        for (phone, is_taken, has_password) in [
            ("+91 98765 43210", true, true),
            ("+91 98765 43211", true, false),
            ("+91 98765 43212", false, false),
        ] {
            public.ok("/v1/customers", apply(phone)).await;
            if !is_taken {
                continue;
            }
            let request = Request::get("/v1/holders")
                .header(header::AUTHORIZATION, format!("Bearer {}", staff.token));
            let request = request.body(Body::empty()).unwrap();
            let found = staff.routes.clone().oneshot(request).await.unwrap();
            let found = to_bytes(found.into_body(), usize::MAX).await.unwrap();
            let found: Value = serde_json::from_slice(&found).unwrap();
            let holder = found["holders"][0]["holder"].as_str().unwrap();
            let path = format!("/v1/holders/{holder}/approve");
            let taken = staff.ok(&path, json!({ "tier": 1 })).await;
            if has_password {
                public.set_password(&taken).await;
            }
        }

        let mut answers = Vec::new();
        for (door, field, names) in [
            (&staff, "login", &["meera", "ravi", "nobody"][..]),
            (&public, "phone", &["98765 43210", "98765 43211", "98765 43212", "98765 43213"][..]),
        ] {
            for name in names {
                let before = hashed();
                let guess = json!({ field: name, "password": "wrong horse battery" });
                let (status, mut answer) = door.post("/v1/logins", guess).await;
                assert_eq!(hashed() - before, 1, "{name}");
                answer["request_id"] = Value::Null;
                answers.push((field, status, answer));
            }
        }
        answers.dedup();
        assert_eq!(answers.len(), 2, "expected one distinct response per listener: {answers:?}");

        // Every sign-up request must write to the database, so that timing does not reveal whether
        // the phone number is already registered.
        let db = Connection::open(db_file(&home)).unwrap();
        let written = || db.pragma_query_value(None, "data_version", |row| row.get::<_, i64>(0));
        let mut answers = Vec::new();
        for phone in ["+91 98765 43210", "+91 98765 43212", "+91 98765 43213"] {
            let (before, hashes) = (written().unwrap(), hashed());
            answers.push(public.ok("/v1/customers", apply(phone)).await);
            assert_ne!(written().unwrap(), before, "{phone}");
            assert_eq!(hashed(), hashes);
        }
        answers.dedup();
        assert_eq!(answers.len(), 1, "{answers:?}");
    }
}
