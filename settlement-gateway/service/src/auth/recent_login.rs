//! Step-up authentication. A request that creates access which outlives its session needs a recent
//! login, so that a stolen session ends when it expires or is revoked.

use crate::Service;
use crate::current_customer::Customer;
use crate::error::Problem;
use blake3::Hash;
use hundi_gateway_storage::db::logins;
use hundi_gateway_types::base::error_code::ErrorCode;

/// How long a login counts as recent.
const RECENT_MINUTES: u64 = 15;

/// Fails unless the customer has just proved a password, passkey or device key. A QR login never
/// counts, because the screen may be a stranger's. An API key is bound by its scopes instead.
pub async fn require(app: &Service, me: &Customer) -> Result<(), Problem> {
    if me.is_qr_login {
        let detail =
            "a login by QR code cannot do this: use your phone, or log in with your password";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::LoginAgain));
    }
    if me.api_key.is_some() {
        return Ok(());
    }
    require_session(app, Hash::from_bytes(me.login)).await
}

/// Fails unless the session with this token hash has just started.
pub async fn require_session(app: &Service, token: Hash) -> Result<(), Problem> {
    let began = app.with_db(move |db| logins::session_start(db, token)).await?;
    // A login that a wrong clock has dated in the future is not recent either.
    if began.is_some_and(|began| began.abs_diff(app.clock.now()) <= RECENT_MINUTES * 60) {
        return Ok(());
    }
    let detail =
        format!("for your safety, log in again, and then do this within {RECENT_MINUTES} minutes");
    Err(Problem::forbidden(detail).with_code(ErrorCode::LoginAgain))
}
