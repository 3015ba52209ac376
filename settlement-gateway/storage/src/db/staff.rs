//! Staff members: back-office users and their roles.

use super::collections::Collection;
use super::rows::{Columns, SqlStatement, select_all, select_one};
use super::sql::RowTable;
use super::{Database, if_migrated};
use crate::journal::StoreError;
use hundi_gateway_types::dto::staff::Role;

pub(crate) const TABLE: RowTable = RowTable {
    name: "staff",
    create: "CREATE TABLE IF NOT EXISTS staff (login TEXT PRIMARY KEY, name TEXT NOT NULL, \
           role TEXT NOT NULL, since BIGINT NOT NULL, ended BIGINT NOT NULL)",
    select_all: "SELECT login, name, role, since, ended FROM staff",
    insert: "INSERT INTO staff (login, name, role, since, ended) VALUES ($1, $2, $3, $4, $5) \
          ON CONFLICT (login) DO NOTHING",
};

const UPSERT: &str = "INSERT INTO staff (login, name, role, since, ended) VALUES ($1, $2, $3, $4, $5) \
     ON CONFLICT (login) DO UPDATE SET name = excluded.name, role = excluded.role, ended = excluded.ended";
const CHANGE: &str = "UPDATE staff SET role = $1, ended = $2 WHERE login = $3";
const ALL: &str = "SELECT login, name, role, since, ended FROM staff ORDER BY login";
const ONE: &str = "SELECT login, name, role, since, ended FROM staff WHERE login = $1";

/// Maps the random staff ids used in the journal to login names. The journal must hold no personal
/// data, and a hash of the name could be reversed by guessing.
const LOGINS: Collection<String> = Collection::of("staff id");

/// A back-office user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// Unique user name.
    pub login: String,
    /// Display name.
    pub name: String,
    /// The role that determines the member's permissions.
    pub role: Role,
    /// Time at which the member was added, in Unix seconds.
    pub since: u64,
    /// Time at which access was revoked; 0 while the member is active.
    pub ended: u64,
}

fn read(mut row: Columns) -> Option<Member> {
    Some(Member {
        login: row.text()?,
        name: row.text()?,
        role: row.text()?.parse().ok()?,
        since: row.number()?,
        ended: row.number()?,
    })
}

/// Inserts a member of staff, or updates the one with the same login.
pub fn upsert(db: &dyn Database, member: &Member) -> Result<(), StoreError> {
    let Member { login, name, role, since, ended } = member;
    let row = vec![
        login.as_str().into(),
        name.as_str().into(),
        role.name().into(),
        (*since).into(),
        (*ended).into(),
    ];
    db.change(&[(UPSERT, row)]).map(drop)
}

/// Lists all current and former staff, sorted by login.
pub fn all(db: &dyn Database) -> Result<Vec<Member>, StoreError> {
    select_all(db, &(ALL, Vec::new()), read)
}

/// Finds a member of staff by login.
pub fn find(db: &dyn Database, login: &str) -> Result<Option<Member>, StoreError> {
    select_one(db, &(ONE, vec![login.into()]), read)
}

/// Builds the statement that sets a member's role and revocation time.
pub fn update_stmt(login: &str, role: Role, ended: u64) -> SqlStatement {
    (CHANGE, vec![role.name().into(), ended.into(), login.into()])
}

/// Returns the opaque id that represents a login in the journal, assigning `new` if it has none.
pub fn id_of(db: &dyn Database, login: &str, new: [u8; 16]) -> Result<[u8; 16], StoreError> {
    let existing = LOGINS.rest(db, &[])?.into_iter().find(|(_, existing)| existing == login);
    match existing {
        Some((id, _)) => LOGINS.sized_id(id),
        None => if_migrated(LOGINS.add(db, &new, None, login.to_owned())).map(|_| new),
    }
}

pub fn login_of(db: &dyn Database, id: &[u8; 16]) -> Result<Option<String>, StoreError> {
    LOGINS.get(db, id)
}

/// Lists the staff logins that have no pseudonymous id for use in the journal, because an older
/// release added them.
pub fn without_id(db: &dyn Database) -> Result<Vec<String>, StoreError> {
    let existing = LOGINS.all(db)?;
    let logins = if_migrated(all(db))?.into_iter().map(|member| member.login);
    Ok(logins.filter(|login| !existing.contains(login)).collect())
}
