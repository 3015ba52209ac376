//! Login storage: passwords, one-time password reset links and sessions. Secrets are stored as
//! hashes. `who` identifies the user, as `staff:<login>` or `holder:<id>`.

use super::rows::{Columns, SqlStatement, select_all, select_one};
use super::sql::RowTable;
use super::{Database, integrations, passkeys};
use crate::journal::StoreError;
use blake3::Hash;

pub(crate) const TABLES: [RowTable; 3] = [
    RowTable {
        name: "password",
        create: "CREATE TABLE IF NOT EXISTS password (who TEXT PRIMARY KEY, hash TEXT NOT NULL)",
        select_all: "SELECT who, hash FROM password",
        insert: "INSERT INTO password (who, hash) VALUES ($1, $2) ON CONFLICT (who) DO NOTHING",
    },
    RowTable {
        name: "login",
        create: "CREATE TABLE IF NOT EXISTS login (token BYTEA PRIMARY KEY, who TEXT NOT NULL, \
               began BIGINT NOT NULL, ends BIGINT NOT NULL)",
        select_all: "SELECT token, who, began, ends FROM login",
        insert: LOG_IN,
    },
    RowTable {
        name: "login_link",
        create: "CREATE TABLE IF NOT EXISTS login_link (secret BYTEA PRIMARY KEY, who TEXT NOT NULL, \
               ends BIGINT NOT NULL)",
        select_all: "SELECT secret, who, ends FROM login_link",
        insert: INSERT_LINK,
    },
];

const PASSWORD_OF: &str = "SELECT hash FROM password WHERE who = $1";
const INSERT_LINK: &str = "INSERT INTO login_link (secret, who, ends) VALUES ($1, $2, $3) ON CONFLICT (secret) DO NOTHING";
const READ_LINK: &str = "SELECT who FROM login_link WHERE secret = $1 AND ends > $2";
const LINKS_OF: &str = "SELECT who FROM login_link WHERE who = $1 AND ends > $2";
const DELETE_LINKS: &str = "DELETE FROM login_link WHERE who = $1 OR ends <= $2";
/// Sets the password only if the reset link still exists, so that a link cannot be used twice.
const RESET_PASSWORD: &str = "INSERT INTO password (who, hash) SELECT who, $1 FROM login_link WHERE secret = $2 \
     ON CONFLICT (who) DO UPDATE SET hash = excluded.hash";
const CHANGE: &str = "INSERT INTO password (hash, who) VALUES ($1, $2) \
     ON CONFLICT (who) DO UPDATE SET hash = excluded.hash";
const LOG_IN: &str = "INSERT INTO login (token, who, began, ends) VALUES ($1, $2, $3, $4) ON CONFLICT (token) DO NOTHING";
const LOGGED_IN: &str = "SELECT who, ends FROM login WHERE token = $1 AND ends > $2";
const BEGAN: &str = "SELECT began FROM login WHERE token = $1";
const EXTEND: &str = "UPDATE login SET ends = $1 WHERE token = $2 AND ends - began >= $3";
const REHASH: &str = "UPDATE password SET hash = $1 WHERE who = $2 AND hash = $3";
const LOG_OUT: &str = "DELETE FROM login WHERE token = $1";
const LOG_OUT_EVERYWHERE: &str = "DELETE FROM login WHERE who = $1 OR ends <= $2";
const LOG_OUT_OTHERS: &str = "DELETE FROM login WHERE who = $1 AND token <> $2";
const DELETE_PASSWORD: &str = "DELETE FROM password WHERE who = $1";
const LAST_LOGINS: &str = "SELECT who, max(began) FROM login GROUP BY who";

/// Returns a user's password hash.
pub fn password_of(db: &dyn Database, who: &str) -> Result<Option<String>, StoreError> {
    select_one(db, &(PASSWORD_OF, vec![who.into()]), |mut row| row.text())
}

/// Builds the statement that sets a user's password, unless one exists.
pub(super) fn initial_password_stmt(who: &str, hash: &str) -> SqlStatement {
    (TABLES[0].insert, vec![who.into(), hash.into()])
}

/// Stores a password reset link and invalidates the user's previous links.
pub fn add_reset_link(
    db: &dyn Database,
    who: &str,
    secret: Hash,
    (now, ends): (u64, u64),
) -> Result<(), StoreError> {
    let given = (INSERT_LINK, vec![(*secret.as_bytes()).into(), who.into(), ends.into()]);
    db.change(&[(DELETE_LINKS, vec![who.into(), now.into()]), given]).map(drop)
}

/// Returns the user that an unexpired password reset link belongs to.
pub fn reset_link_user(
    db: &dyn Database,
    secret: Hash,
    now: u64,
) -> Result<Option<String>, StoreError> {
    select_one(db, &(READ_LINK, vec![(*secret.as_bytes()).into(), now.into()]), |mut row| {
        row.text()
    })
}

/// Whether a user has a password or an unexpired link for setting one.
pub fn is_invited(db: &dyn Database, who: &str, now: u64) -> Result<bool, StoreError> {
    let links = db.select(&(LINKS_OF, vec![who.into(), now.into()]))?;
    Ok(!links.is_empty() || password_of(db, who)?.is_some())
}

/// Consumes a reset link, sets the password and revokes all of the user's sessions. Also deletes
/// passkeys, since the user may have lost the device that holds them. Returns whether the link
/// still existed.
pub fn reset_password(
    db: &dyn Database,
    who: &str,
    secret: Hash,
    hash: &str,
    now: u64,
) -> Result<bool, StoreError> {
    let chosen = (RESET_PASSWORD, vec![hash.into(), (*secret.as_bytes()).into()]);
    let of_who = vec![who.into(), now.into()];
    let done = db.change(&[
        chosen,
        (DELETE_LINKS, of_who.clone()),
        (passkeys::DELETE_FOR_USER, vec![who.into()]),
        (LOG_OUT_EVERYWHERE, of_who),
    ])?;
    Ok(done.first() == Some(&1))
}

/// Changes a user's password and revokes all sessions except `but`.
pub fn change_password(
    db: &dyn Database,
    who: &str,
    hash: &str,
    but: Hash,
) -> Result<(), StoreError> {
    let others = (LOG_OUT_OTHERS, vec![who.into(), (*but.as_bytes()).into()]);
    db.change(&[(CHANGE, vec![hash.into(), who.into()]), others]).map(drop)
}

/// Creates a session.
pub fn log_in(
    db: &dyn Database,
    who: &str,
    token: Hash,
    (began, ends): (u64, u64),
) -> Result<(), StoreError> {
    let row = vec![(*token.as_bytes()).into(), who.into(), began.into(), ends.into()];
    db.change(&[(LOG_IN, row)]).map(drop)
}

/// Returns the user and expiry time of an unexpired session.
pub fn find_session(
    db: &dyn Database,
    token: Hash,
    now: u64,
) -> Result<Option<(String, u64)>, StoreError> {
    let read = |mut row: Columns| Some((row.text()?, row.number()?));
    select_one(db, &(LOGGED_IN, vec![(*token.as_bytes()).into(), now.into()]), read)
}

/// Returns the time of the login that started a session.
pub fn session_start(db: &dyn Database, token: Hash) -> Result<Option<u64>, StoreError> {
    select_one(db, &(BEGAN, vec![(*token.as_bytes()).into()]), |mut row| row.number())
}

/// Restarts a session's lifetime, unless it was revoked or issued with a shorter lifetime.
pub fn extend(db: &dyn Database, token: Hash, now: u64, lifetime: u64) -> Result<(), StoreError> {
    let values = vec![(now + lifetime).into(), (*token.as_bytes()).into(), lifetime.into()];
    db.change(&[(EXTEND, values)]).map(drop)
}

/// Replaces a password's hash, unless the password has changed meanwhile.
pub fn rehash(db: &dyn Database, who: &str, old: &str, new: &str) -> Result<(), StoreError> {
    db.change(&[(REHASH, vec![new.into(), who.into(), old.into()])]).map(drop)
}

/// Revokes one session.
pub fn log_out(db: &dyn Database, token: Hash) -> Result<(), StoreError> {
    db.change(&[(LOG_OUT, vec![(*token.as_bytes()).into()])]).map(drop)
}

/// Revokes all of a user's sessions.
pub fn log_out_everywhere(db: &dyn Database, who: &str, now: u64) -> Result<(), StoreError> {
    db.change(&[(LOG_OUT_EVERYWHERE, vec![who.into(), now.into()])]).map(drop)
}

/// Revokes all of a user's sessions except `but`.
pub fn log_out_others(db: &dyn Database, who: &str, but: Hash) -> Result<(), StoreError> {
    db.change(&[(LOG_OUT_OTHERS, vec![who.into(), (*but.as_bytes()).into()])]).map(drop)
}

/// Revokes a user's password, passkeys, reset links, sessions, API keys and webhooks.
pub fn revoke_all(db: &dyn Database, who: &str, now: u64) -> Result<(), StoreError> {
    integrations::revoke_all(db, who)?;
    let of_who = vec![who.into(), now.into()];
    let all = [
        (DELETE_PASSWORD, vec![who.into()]),
        (passkeys::DELETE_FOR_USER, vec![who.into()]),
        (DELETE_LINKS, of_who.clone()),
        (LOG_OUT_EVERYWHERE, of_who),
    ];
    db.change(&all).map(drop)
}

/// Returns the latest login time of each user who has a stored session.
pub fn last_logins(db: &dyn Database) -> Result<Vec<(String, u64)>, StoreError> {
    let read = |mut row: Columns| Some((row.text()?, row.number()?));
    select_all(db, &(LAST_LOGINS, Vec::new()), read)
}
