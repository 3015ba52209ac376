//! Passkeys and pending WebAuthn challenges. `who` identifies the user, as in [`super::logins`].

use super::Database;
use super::rows::{Columns, select_all, select_one};
use super::sql::RowTable;
use crate::journal::StoreError;
use blake3::Hash;

pub(crate) const TABLES: [RowTable; 2] = [
    RowTable {
        name: "passkey",
        create: "CREATE TABLE IF NOT EXISTS passkey (id BYTEA PRIMARY KEY, who TEXT NOT NULL, name TEXT NOT NULL, \
               credential TEXT NOT NULL, added BIGINT NOT NULL, used BIGINT NOT NULL)",
        select_all: "SELECT id, who, name, credential, added, used FROM passkey",
        insert: ADD,
    },
    RowTable {
        name: "passkey_challenge",
        create: "CREATE TABLE IF NOT EXISTS passkey_challenge (secret BYTEA PRIMARY KEY, who TEXT NOT NULL, \
               expected TEXT NOT NULL, ends BIGINT NOT NULL)",
        select_all: "SELECT secret, who, expected, ends FROM passkey_challenge",
        insert: INSERT_CHALLENGE,
    },
];

const ADD: &str = "INSERT INTO passkey (id, who, name, credential, added, used) VALUES ($1, $2, $3, $4, $5, $6) \
     ON CONFLICT (id) DO NOTHING";
const OF: &str =
    "SELECT id, who, name, credential, added, used FROM passkey WHERE who = $1 ORDER BY added, id";
const ONE: &str = "SELECT id, who, name, credential, added, used FROM passkey WHERE id = $1";
/// Updates the credential, including its signature counter, by compare-and-swap: if a cloned
/// authenticator races the original, only one login succeeds.
const USE: &str = "UPDATE passkey SET credential = $1, used = $2 WHERE id = $3 AND credential = $4";
/// Deletes all of a user's passkeys.
pub(super) const DELETE_FOR_USER: &str = "DELETE FROM passkey WHERE who = $1";
const INSERT_CHALLENGE: &str = "INSERT INTO passkey_challenge (secret, who, expected, ends) VALUES ($1, $2, $3, $4) \
     ON CONFLICT (secret) DO NOTHING";
const COUNT_CHALLENGES: &str = "SELECT count(*) FROM passkey_challenge";
const EXPECTED: &str =
    "SELECT expected FROM passkey_challenge WHERE secret = $1 AND who = $2 AND ends > $3";
const DELETE_CHALLENGE: &str = "DELETE FROM passkey_challenge WHERE secret = $1";
const DELETE_EXPIRED_CHALLENGES: &str = "DELETE FROM passkey_challenge WHERE ends <= $1";

/// A user's registered WebAuthn credential.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Passkey {
    /// Hash of the credential id that the authenticator assigned.
    pub id: Hash,
    pub who: String,
    /// Display name chosen by the owner.
    pub name: String,
    /// The serialised public key and other state needed to verify a login.
    pub credential: String,
    pub added: u64,
    /// Time of the last login with this passkey; 0 if never used.
    pub used: u64,
}

fn read(mut row: Columns) -> Option<Passkey> {
    Some(Passkey {
        id: Hash::from_bytes(row.bytes()?),
        who: row.text()?,
        name: row.text()?,
        credential: row.text()?,
        added: row.number()?,
        used: row.number()?,
    })
}

/// Stores a passkey. Returns false if it is already registered.
pub fn add(db: &dyn Database, new: &Passkey) -> Result<bool, StoreError> {
    let Passkey { id, who, name, credential, added, used } = new.clone();
    let id = *id.as_bytes();
    let row =
        vec![id.into(), who.into(), name.into(), credential.into(), added.into(), used.into()];
    Ok(db.change(&[(ADD, row)])? == [1])
}

/// Lists a user's passkeys, oldest first.
pub fn for_user(db: &dyn Database, who: &str) -> Result<Vec<Passkey>, StoreError> {
    select_all(db, &(OF, vec![who.into()]), read)
}

/// Finds a passkey by id.
pub fn find(db: &dyn Database, id: Hash) -> Result<Option<Passkey>, StoreError> {
    select_one(db, &(ONE, vec![(*id.as_bytes()).into()]), read)
}

/// Records a login and stores the updated credential. Returns false if the credential has changed
/// since it was read.
pub fn record_use(
    db: &dyn Database,
    read: &Passkey,
    credential: String,
    now: u64,
) -> Result<bool, StoreError> {
    let (id, before) = (*read.id.as_bytes(), read.credential.as_str());
    let row = vec![credential.into(), now.into(), id.into(), before.into()];
    Ok(db.change(&[(USE, row)])? == [1])
}

/// Stores a challenge and the state needed to verify its response. Returns false if `most`
/// challenges are already pending.
pub fn add_challenge(
    db: &dyn Database,
    (secret, who, expected): (Hash, &str, String),
    (now, ends): (u64, u64),
    most: u64,
) -> Result<bool, StoreError> {
    db.change(&[(DELETE_EXPIRED_CHALLENGES, vec![now.into()])])?;
    if select_one(db, &(COUNT_CHALLENGES, Vec::new()), |mut row| row.number())? >= Some(most) {
        return Ok(false);
    }
    let row = vec![(*secret.as_bytes()).into(), who.into(), expected.into(), ends.into()];
    db.change(&[(INSERT_CHALLENGE, row)]).map(|_| true)
}

/// Consumes a challenge and returns its verification state. Only the first caller gets it.
pub fn take_challenge(
    db: &dyn Database,
    secret: Hash,
    who: &str,
    now: u64,
) -> Result<Option<String>, StoreError> {
    let secret = *secret.as_bytes();
    let expected =
        select_one(db, &(EXPECTED, vec![secret.into(), who.into(), now.into()]), |mut row| {
            row.text()
        })?;
    let is_first = db.change(&[(DELETE_CHALLENGE, vec![secret.into()])])? == [1];
    Ok(expected.filter(|_| is_first))
}
