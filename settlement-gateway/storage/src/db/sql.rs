//! Table definitions and core queries, in SQL that both SQLite and PostgreSQL accept.
//!
//! SQLite treats `$1` as a name and numbers parameters by first appearance, so they must first
//! appear in ascending order.

use super::{
    change_requests, collections, devices, guardians, holders, login_attempts, logins, notes,
    passkeys, payments, recoveries, sales, slips, staff, sweep_rules,
};

/// A table whose rows can be copied verbatim to another database.
pub struct RowTable {
    pub(crate) name: &'static str,
    pub(crate) create: &'static str,
    /// Query that selects every row.
    pub(crate) select_all: &'static str,
    /// Statement that inserts a row unless its key already exists.
    pub insert: &'static str,
}

/// All tables that are copied verbatim through [`super::rows::Rows`].
pub(crate) const ROW_TABLES: [RowTable; 28] = {
    let ([a, b, c], [d, e, f, g]) = (logins::TABLES, notes::TABLES);
    let ([h, i, j, x], [k, l, m]) = (holders::TABLES, payments::TABLES);
    let ([n, o], [p, q], r) = (passkeys::TABLES, guardians::TABLES, sweep_rules::TABLE);
    let (s, t, u) = (staff::TABLE, change_requests::TABLE, slips::TABLE);
    let (v, w, [y, z]) = (login_attempts::TABLE, sales::TABLE, devices::TABLES);
    let (found, rest) = (recoveries::TABLE, collections::TABLE);
    [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x, y, z, found, rest]
};

/// Lists each table's name and `CREATE` statement. `account` is not listed, because in PostgreSQL it
/// is created with the journal's tables.
pub(crate) fn tables() -> Vec<(&'static str, &'static str)> {
    // These have their own code for copying to another database.
    let special = [("invitation", INVITATION), ("device", DEVICE), ("contact", CONTACT)];
    special.into_iter().chain(ROW_TABLES.map(|it| (it.name, it.create))).collect()
}

const INVITATION: &str = "CREATE TABLE IF NOT EXISTS invitation (\
     id BYTEA PRIMARY KEY, name TEXT NOT NULL, currency TEXT NOT NULL, limit_minor BIGINT NOT NULL, \
     fund_minor BIGINT NOT NULL, shows_name BOOLEAN NOT NULL, expires BIGINT NOT NULL, \
     account BYTEA, author BYTEA, sealing BYTEA, digits TEXT, joined BIGINT, confirmed BIGINT)";
pub(crate) const INVITE: &str = "INSERT INTO invitation \
     (id, name, currency, limit_minor, fund_minor, shows_name, expires, account) \
     VALUES ($1, $2, $3, $4, $5, $6, $7, $8)";
pub(crate) const READ_INVITATION: &str = "SELECT id, name, currency, limit_minor, fund_minor, shows_name, \
     expires, account, author, sealing, digits, joined, confirmed FROM invitation WHERE id = $1";
pub(crate) const INVITATIONS: &str = "SELECT id, name, currency, limit_minor, fund_minor, shows_name, \
     expires, account, author, sealing, digits, joined, confirmed FROM invitation ORDER BY expires DESC, id";
/// Claims an invitation. The first device wins; a claim in the very second of expiry or withdrawal
/// is too late.
pub(crate) const CLAIM: &str = "UPDATE invitation SET author = $1, sealing = $2, digits = $3, joined = $4 \
     WHERE id = $5 AND author IS NULL AND expires > $4";
pub(crate) const WITHDRAW: &str =
    "UPDATE invitation SET expires = $1 WHERE id = $2 AND author IS NULL";
pub(crate) const CONFIRM: &str = "UPDATE invitation SET confirmed = $1 WHERE id = $2 AND author IS NOT NULL AND confirmed IS NULL";

/// Account metadata. `shown` holds the encoded display name and currency.
pub(crate) const ACCOUNT: &str =
    "CREATE TABLE IF NOT EXISTS account (customer BYTEA PRIMARY KEY, shown BYTEA NOT NULL)";
pub(crate) const UPSERT_ACCOUNT: &str = "INSERT INTO account (customer, shown) VALUES ($1, $2) \
     ON CONFLICT (customer) DO UPDATE SET shown = excluded.shown";
pub(crate) const DELETE_ACCOUNT: &str = "DELETE FROM account WHERE customer = $1";
pub(crate) const READ_ACCOUNT: &str = "SELECT shown FROM account WHERE customer = $1";
/// Selects the accounts with the alphabetically first and last currency code. The code is the last
/// three bytes of the `shown` column.
pub(crate) const CURRENCY_BOUNDS: &str = "SELECT (SELECT shown FROM account ORDER BY substr(shown, length(shown) - 2) LIMIT 1) \
     UNION ALL SELECT (SELECT shown FROM account ORDER BY substr(shown, length(shown) - 2) DESC LIMIT 1)";
pub(crate) const ACCOUNTS: &str = "SELECT customer, shown FROM account ORDER BY customer";

/// Device metadata: platform and enrolment time.
const DEVICE: &str = "CREATE TABLE IF NOT EXISTS device \
     (author BYTEA PRIMARY KEY, kind TEXT NOT NULL, joined BIGINT NOT NULL)";
pub(crate) const INSERT_DEVICE: &str = "INSERT INTO device (author, kind, joined) VALUES ($1, $2, $3) \
     ON CONFLICT (author) DO NOTHING";
pub(crate) const READ_DEVICE: &str = "SELECT kind, joined FROM device WHERE author = $1";

/// Saved payees, under names that the customer chose.
const CONTACT: &str = "CREATE TABLE IF NOT EXISTS contact \
     (customer BYTEA NOT NULL, author TEXT NOT NULL, name TEXT NOT NULL, link TEXT NOT NULL, \
     PRIMARY KEY (customer, author))";
pub(crate) const UPSERT_CONTACT: &str = "INSERT INTO contact (customer, author, name, link) \
     VALUES ($1, $2, $3, $4) \
     ON CONFLICT (customer, author) DO UPDATE SET name = excluded.name, link = excluded.link";
pub(crate) const DELETE_CONTACT: &str = "DELETE FROM contact WHERE customer = $1 AND author = $2";
pub(crate) const CONTACTS: &str =
    "SELECT author, name, link FROM contact WHERE customer = $1 ORDER BY name, author";
