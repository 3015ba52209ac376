//! Online schema migrations, using the expand/contract pattern. A migration first *expands* the
//! schema, so gateways of the previous release keep running. A later one *contracts* it and records
//! the oldest schema version that is still compatible.

use super::connection::{PgError, Session};
use crate::db::migrations;
use crate::journal::StoreError;
use crate::journal::format::SUPPORTED;
use hundi_ledger::id::NetworkId;
use std::time::Duration;

/// One schema migration.
struct Migration {
    number: i64,
    /// The oldest schema version whose gateways can still use the tables after this migration.
    serves: i64,
    /// The migration's SQL statements, each with a `;` at the end of its last line.
    sql: &'static str,
}

/// All journal migrations, in order.
const MIGRATIONS: [Migration; 14] = [
    Migration { number: 1, serves: 1, sql: include_str!("0001-journal.sql") },
    // Later journal formats change no table. These empty migrations provide a schema version to
    // require once a format is activated, which locks out older gateways.
    Migration { number: 2, serves: 1, sql: "" },
    Migration { number: 3, serves: 1, sql: "" },
    Migration { number: 4, serves: 1, sql: "" },
    Migration { number: 5, serves: 1, sql: "" },
    Migration { number: 6, serves: 1, sql: "" },
    Migration { number: 7, serves: 1, sql: "" },
    Migration { number: 8, serves: 1, sql: "" },
    Migration { number: 9, serves: 1, sql: "" },
    Migration { number: 10, serves: 1, sql: "" },
    Migration { number: 11, serves: 1, sql: "" },
    Migration { number: 12, serves: 1, sql: "" },
    Migration { number: 13, serves: 1, sql: "" },
    Migration { number: 14, serves: 1, sql: "" },
];

/// The minimum schema version that this gateway needs.
const REQUIRED: i64 = 1;
/// The schema version that introduced support for each journal format, starting at format 1.
const FORMATS: [i64; SUPPORTED as usize] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14];

/// The latest schema version that this release knows.
const NEWEST: i64 = MIGRATIONS[MIGRATIONS.len() - 1].number;

/// The timeout for a migration statement: indexing a large journal takes many minutes. The lock
/// timeout stays short, because gateways queue behind a waiting migration.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Selects range sharding on YugabyteDB, because rows are read in key order. Its default is hash
/// sharding.
const RANGE_SHARDING: &str = "SET yb_use_hash_splitting_by_default = off";
/// The table of applied migrations. Row 0 is special: it is locked while migrating, and its
/// `serves` column holds the minimum schema version needed to read the journal's events.
const TABLE: &str =
    "CREATE TABLE IF NOT EXISTS migration (number BIGINT PRIMARY KEY, serves BIGINT NOT NULL)";
const INSERT_LOCK_ROW: &str =
    "INSERT INTO migration (number, serves) VALUES (0, 0) ON CONFLICT (number) DO NOTHING";
const LOCK: &str = "SELECT number FROM migration WHERE number = 0 FOR UPDATE";
const APPLIED: &str = "SELECT max(number), max(serves) FROM migration";
const APPLY: &str =
    "INSERT INTO migration (number, serves) VALUES ($1, $2) ON CONFLICT (number) DO NOTHING";
const REQUIRE: &str = "UPDATE migration SET serves = $1 WHERE number = 0 AND serves < $1";
const INSERT_HEADS: &str = "INSERT INTO head (name, number, network) \
                     VALUES ('journal', 0, $1), ('archive', 0, $1) ON CONFLICT (name) DO NOTHING";
const NETWORK: &str = "SELECT network FROM head WHERE name = 'journal'";

/// Applies pending migrations and returns their numbers. Safe to run concurrently or after an
/// interruption.
///
/// Where DDL is not transactional, as in CockroachDB, a migration may be partly applied. Every
/// statement is therefore idempotent, and completion is recorded last.
pub(super) async fn migrate(
    session: &mut Session,
    network: &NetworkId,
) -> Result<Vec<u32>, PgError> {
    session.try_execute(RANGE_SHARDING).await?;
    session.set_timeout(STATEMENT_TIMEOUT).await?;
    let client = &session.client;
    // One of two concurrent CREATE TABLE statements can fail. The retry then finds the table.
    if !session.try_execute(TABLE).await? {
        session.within(client.batch_execute(TABLE)).await?;
    }
    session.within(client.batch_execute(INSERT_LOCK_ROW)).await?;
    // Use the default isolation level: older CockroachDB releases reject DDL at READ COMMITTED.
    session.within(client.batch_execute("BEGIN")).await?;
    session.within(client.query_one(LOCK, &[])).await?;
    let row = session.within(client.query_one(APPLIED, &[])).await?;
    let applied: i64 = row.get(0);
    let missing = || MIGRATIONS.iter().filter(|it| it.number > applied);
    for statement in missing().flat_map(|it| it.sql.split_terminator(";\n")) {
        session.within(client.batch_execute(statement)).await?;
    }
    session.within(client.execute(INSERT_HEADS, &[&network.0.as_slice()])).await?;
    for migration in missing() {
        let row = async { client.execute(APPLY, &[&migration.number, &migration.serves]).await };
        session.within(row).await?;
    }
    session.within(client.batch_execute("COMMIT")).await?;
    Ok(missing().filter_map(|it| u32::try_from(it.number).ok()).collect())
}

/// Applies the customer database's migrations, after [`migrate`]. Each statement commits
/// separately, so running gateways wait for one table at a time.
pub(super) async fn migrate_db(
    session: &mut Session,
    place: &impl ToString,
) -> Result<(), PgError> {
    session.set_timeout(STATEMENT_TIMEOUT).await?;
    let client = &session.client;
    let in_turn = async |statement: &str| {
        for sql in ["BEGIN", LOCK, statement, "COMMIT"] {
            session.within(client.batch_execute(sql)).await?;
        }
        Ok::<_, PgError>(())
    };
    in_turn(migrations::TABLE).await?;
    for migration in pending_db_migrations(session, place).await? {
        for statement in (migration.statements)() {
            in_turn(statement).await?;
        }
        session
            .within(
                client.execute(migrations::RECORD, &[&migration.number, &migration.min_compatible]),
            )
            .await?;
    }
    Ok(())
}

/// Returns the customer database's pending migrations. Fails if its schema is from an incompatible
/// later release.
pub(super) async fn pending_db_migrations(
    session: &Session,
    place: &impl ToString,
) -> Result<&'static [migrations::Migration], PgError> {
    let mut version = (0, 0);
    if session.try_execute(migrations::VERSION).await? {
        let row = session.within(session.client.query_one(migrations::VERSION, &[])).await?;
        version = (row.get(0), row.get(1));
    }
    Ok(migrations::pending(version, place)?)
}

/// Raises the required schema version, to lock out gateways that cannot read this journal format.
pub(super) async fn require_format(session: &Session, format: u16) -> Result<(), PgError> {
    let Some(serves) = FORMATS.iter().take(format.into()).max() else { return Ok(()) };
    session.within(session.client.execute(REQUIRE, &[serves])).await.map(drop)
}

/// Checks that the schema is compatible and that the journal belongs to this network.
pub(super) async fn check(
    session: &mut Session,
    network: &NetworkId,
    place: &impl ToString,
) -> Result<(), PgError> {
    let row = session.within(session.client.query_one(APPLIED, &[])).await?;
    let (applied, serves): (Option<i64>, Option<i64>) = (row.get(0), row.get(1));
    let place = place.to_string();
    if applied.unwrap_or(0) < REQUIRED {
        return Err(StoreError::NoTables { place }.into());
    }
    if serves.unwrap_or(0) > NEWEST {
        return Err(StoreError::NewerTables { place }.into());
    }
    match session.within(session.client.query_opt(NETWORK, &[])).await? {
        Some(row) if row.get::<_, &[u8]>(0) == network.0.as_slice() => Ok(()),
        Some(_) => Err(StoreError::OtherNetwork { place }.into()),
        None => Err(StoreError::NoTables { place }.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn migrations_are_consecutive_and_compatible_with_previous_release() {
        for (at, migration) in (1..).zip(&MIGRATIONS) {
            assert_eq!(migration.number, at);
            // Every migration must stay compatible with the previous schema version.
            assert!(migration.serves <= at && (at == 1 || migration.serves < at));
        }
    }
}
