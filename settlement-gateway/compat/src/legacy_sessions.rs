//! Login sessions of legacy apps. One of them, payapp, never asks for the password again and
//! ignores a 401. Its sessions are therefore extended while in use, and tokens issued by its
//! previous server are accepted.

use data_encoding::BASE64URL_NOPAD;
use hmac::{Hmac, KeyInit, Mac};
use hundi_gateway_service::auth::passwords;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, secrets};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::secret::Secret;
use hundi_gateway_storage::db::{compat, holders, logins};
use hundi_journal::account::CustomerId;
use hundi_risk::DAY;
use hundi_service::pasted;
use serde::Deserialize;
use sha2::Sha256;

/// Idle timeout of a legacy app's session, in seconds.
pub const IDLE_LIFETIME: u64 = 90 * DAY;
/// Time after a user's import during which the legacy server's session tokens are accepted, in
/// seconds.
const CARRY_OVER: u64 = 30 * DAY;
const SECRET_BYTES_MIN: usize = 32;
/// Substrings of the default JWT secrets published in the legacy app's source code.
const PUBLISHED: [&str; 2] = ["hackathon", "change"];

/// The legacy server's JWT signing secret (`SECRET_KEY`).
const SECRETS: Collection<Secret> = Collection::of("imported signing secret");

/// Extends the expiry of a legacy app's session, at most once a day.
pub async fn extend(app: &Service, token: &str) -> Result<(), Problem> {
    let hash = blake3::hash(token.as_bytes());
    app.with_db_at(move |db, now| match logins::find_session(db, hash, now)? {
        Some((_, ends)) if ends + DAY < now + IDLE_LIFETIME => {
            logins::extend(db, hash, now, IDLE_LIFETIME)
        }
        _ => Ok(()),
    })
    .await
}

pub(crate) async fn store_secret(
    app: &Service,
    secret: String,
    dry_run: bool,
) -> Result<(), Problem> {
    if secret.len() < SECRET_BYTES_MIN || PUBLISHED.iter().any(|it| secret.contains(it)) {
        return Err(Problem::input(
            "anybody could forge logins with this short or published secret key: import without it",
        ));
    }
    if dry_run {
        return Ok(());
    }
    let sealed = secrets::seal(app, &secret).await?;
    let replace = [SECRETS.forgetting(b"payapp"), SECRETS.adding(b"payapp", None, &sealed)?];
    app.with_db(move |db| db.change(&replace).map(drop)).await
}

#[derive(Deserialize)]
struct Claims {
    sub: String,
    exp: u64,
}

/// Returns the claims of a JWT that the old server has signed.
async fn verify(app: &Service, token: &str) -> Result<Option<Claims>, Problem> {
    let parts = token.rsplit_once('.').and_then(|(signed, signature)| {
        let [claims, signature] =
            [signed.split_once('.')?.1, signature].map(|it| BASE64URL_NOPAD.decode(it.as_bytes()));
        Some((signed, serde_json::from_slice::<Claims>(&claims.ok()?).ok()?, signature.ok()?))
    });
    let Some((signed, claims, signature)) = parts else { return Ok(None) };
    let Some(stored) = app.with_db(|db| SECRETS.get(db, b"payapp")).await? else { return Ok(None) };
    let Some(secret) = secrets::open(app, &stored).await? else { return Ok(None) };
    let mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).map_err(Problem::internal)?;
    Ok(mac.chain_update(signed).verify_slice(&signature).is_ok().then_some(claims))
}

/// Converts a JWT from the legacy server into a revocable session, if it was valid when the user
/// was imported. This works once per user, and only until they log in or reset their password.
pub async fn carry_over(app: &Service, token: &str) -> Result<(), Problem> {
    let Some(Claims { sub, exp }) = verify(app, token).await? else { return Ok(()) };
    let Ok(account) = pasted::parse::<CustomerId>(&sub) else { return Ok(()) };
    let (hash, _guard) = (blake3::hash(token.as_bytes()), crate::lock_account(app, account).await);
    app.with_db_at(move |db, now| {
        let Some(who) = holders::find(db, &account.0)?.map(|it| it.key()) else { return Ok(()) };
        let imported = compat::profile(db, &account)?.imported;
        if imported.is_some_and(|it| !it.has_session && it.at < exp && now < it.at + CARRY_OVER)
            && logins::password_of(db, &who)?.is_some_and(|it| passwords::is_importable(&it))
        {
            logins::log_in(db, &who, hash, (now, now + IDLE_LIFETIME))?;
            compat::update_profile(db, &account, |it| {
                it.imported.iter_mut().for_each(|it| it.has_session = true);
            })?;
        }
        Ok(())
    })
    .await
}
