//! Logging in by a password, at whichever door.

use super::{Me, logged_in};
use crate::passwords;
use crate::problem::Problem;
use crate::register::holders::{self, Holder, Phone, State as Standing};
use crate::register::{details, logins};
use crate::service::Service;
use crate::service::details::email;

/// What tries to log in by a phone number are counted under, however it is written: a guesser has five, and not five for
/// each way.
pub(crate) fn tried(phone: &str) -> String {
    email(phone).map_or_else(
        || format!("phone:{}", Phone::end_of(phone).unwrap_or_default()),
        |it| format!("email:{it}"),
    )
}

/// Who has that phone number or e-mail address, and that password.
pub(crate) async fn by_password(
    app: &Service,
    login: String,
    password: String,
) -> Result<Holder, Problem> {
    let name = tried(&login);
    passwords::begin(app, &name, app.clock.now()).await?;
    let known = app.registered(move |register| {
        let holder = match email(&login) {
            Some(email) => details::by_email(register, &email)?,
            None => holders::by_phone(register, &login)?,
        };
        let holder = holder.filter(|holder| holder.state == Standing::Active);
        let hash =
            holder.as_ref().map(|it| logins::password_of(register, &it.key())).transpose()?;
        Ok((holder, hash.flatten()))
    });
    let (holder, hash) = known.await?;
    let is_right = app.desk.passwords.verify(password, hash).await?;
    let wrong = || {
        let detail = if name.starts_with("email:") {
            "the e-mail address or the password is wrong"
        } else {
            "the phone number or the password is wrong"
        };
        Problem::unauthorised(detail).because("no-login")
    };
    let holder = holder.filter(|_| is_right).ok_or_else(wrong)?;
    passwords::succeeded(app, &name).await?;
    Ok(holder)
}

/// Has a token stand for a customer until it `ends`. Its form is the door's, and it has a secret in it.
pub(crate) async fn begin(
    app: &Service,
    key: String,
    token: &str,
    ends: u64,
) -> Result<Me, Problem> {
    let hash = blake3::hash(token.as_bytes());
    app.registered_at(move |register, now| logins::log_in(register, &key, hash, (now, ends)))
        .await?;
    logged_in(app, Some(token)).await
}
