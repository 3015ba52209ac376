//! Schema migrations of the customer database, for both SQLite and PostgreSQL.
//!
//! To change a table, append a migration, and never edit a released one. Each statement must be idempotent: an interrupted
//! migration runs again from its start. SQLite migrates when the file is opened, PostgreSQL in `hundi-gateway migrate`.

use super::sql::{ACCOUNT, tables};
use crate::journal::StoreError;

/// One numbered schema change.
pub(crate) struct Migration {
    pub(crate) number: i64,
    /// Backward compatibility: a release can use the migrated schema if it knows at least the
    /// migration with this number.
    pub(crate) min_compatible: i64,
    pub(crate) statements: fn() -> Vec<&'static str>,
}

static MIGRATIONS: [Migration; 3] = [
    Migration { number: 1, min_compatible: 1, statements: baseline },
    Migration { number: 2, min_compatible: 1, statements: look_up_indexes },
    Migration { number: 3, min_compatible: 1, statements: list_indexes },
];

/// Creates the table of applied migrations.
pub(crate) const TABLE: &str = "CREATE TABLE IF NOT EXISTS register_migration (number BIGINT PRIMARY KEY, serves BIGINT NOT NULL)";
/// Reads the schema version for [`pending`]: the last applied migration, and the migration that a
/// release must know to use this schema.
pub(crate) const VERSION: &str =
    "SELECT coalesce(max(number), 0), coalesce(max(serves), 0) FROM register_migration";
/// Marks a migration as applied. Run it after the migration's last statement.
pub(crate) const RECORD: &str = "INSERT INTO register_migration (number, serves) VALUES ($1, $2) ON CONFLICT (number) DO NOTHING";

/// Returns the migrations still to apply, in order. Fails if the schema is too new for this
/// release.
pub(crate) fn pending(
    (applied, min_compatible): (i64, i64),
    place: &impl ToString,
) -> Result<&'static [Migration], StoreError> {
    if MIGRATIONS.iter().all(|known| known.number < min_compatible) {
        return Err(StoreError::NewerTables { place: place.to_string() });
    }
    Ok(&MIGRATIONS[MIGRATIONS.partition_point(|it| it.number <= applied)..])
}

/// Creates the initial tables. An unversioned database may already have any subset of them.
fn baseline() -> Vec<&'static str> {
    tables().into_iter().map(|(_, create)| create).chain([ACCOUNT]).collect()
}

/// Adds indexes, without which logins and requests would scan tables that grow with the number of
/// customers.
fn look_up_indexes() -> Vec<&'static str> {
    vec![
        "CREATE INDEX IF NOT EXISTS login_who ON login (who)",
        "CREATE INDEX IF NOT EXISTS login_ends ON login (ends)",
        "CREATE INDEX IF NOT EXISTS login_link_who ON login_link (who)",
        "CREATE INDEX IF NOT EXISTS login_link_ends ON login_link (ends)",
        "CREATE INDEX IF NOT EXISTS login_attempt_last ON login_attempt (last)",
        "CREATE INDEX IF NOT EXISTS passkey_who ON passkey (who)",
        "CREATE INDEX IF NOT EXISTS passkey_challenge_ends ON passkey_challenge (ends)",
        "CREATE INDEX IF NOT EXISTS invitation_author ON invitation (author)",
        "CREATE INDEX IF NOT EXISTS invitation_digits ON invitation (replace(digits, ' ', ''))",
        "CREATE INDEX IF NOT EXISTS account_currency ON account (substr(shown, length(shown) - 2))",
        "CREATE INDEX IF NOT EXISTS holder_state ON holder (state, since)",
        "CREATE INDEX IF NOT EXISTS withdrawn_sale_since ON withdrawn_sale (since)",
        "CREATE INDEX IF NOT EXISTS deed_asked ON deed (asked)",
    ]
}

/// Adds indexes, without which a page of a staff list would scan its table.
fn list_indexes() -> Vec<&'static str> {
    vec![
        "CREATE INDEX IF NOT EXISTS invitation_expires ON invitation (expires DESC, id)",
        "CREATE INDEX IF NOT EXISTS invitation_unconfirmed ON invitation (expires DESC, id) \
         WHERE confirmed IS NULL AND author IS NOT NULL",
        "CREATE INDEX IF NOT EXISTS deed_state ON deed (state, asked)",
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::rows::{Rows, Value};
    use crate::db::sqlite::Sqlite;
    use std::fs;

    fn schema(db: &Sqlite) -> Vec<Vec<Value>> {
        let columns = "SELECT t.name, c.name, c.type FROM sqlite_master AS t \
             LEFT JOIN pragma_table_info(t.name) AS c ORDER BY 1, 2";
        let rows = [columns, VERSION].map(|sql| db.select(&(sql, Vec::new())).unwrap());
        rows.into_iter().flatten().map(Vec::from).collect()
    }

    #[test]
    fn migrations_are_consecutive_and_compatible_with_previous_release() {
        for (number, migration) in (1..).zip(&MIGRATIONS) {
            assert_eq!(migration.number, number);
            assert!(migration.min_compatible < number.max(2));
        }
        assert_eq!(baseline().len(), 32, "a new table needs a new migration");
    }

    #[test]
    fn every_released_database_migrates_idempotently_to_current_schema() {
        let dir = tempfile::tempdir().unwrap();
        let expected = schema(&Sqlite::open(&dir.path().join("new")).unwrap());
        let releases = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../testnet/released"));
        let files = releases.unwrap().flat_map(|it| fs::read_dir(it.unwrap().path())).flatten();
        let mut files: Vec<_> = files.map(|it| it.unwrap().path()).collect();
        files.retain(|it| it.extension().is_some_and(|it| it == "sqlite"));
        assert!(files.len() >= 4);
        for (at, file) in files.iter().enumerate() {
            let copy = dir.path().join(at.to_string());
            fs::copy(file, &copy).unwrap();
            for _ in 0..2 {
                let db = Sqlite::open(&copy).unwrap();
                assert_eq!(schema(&db), expected, "{}", file.display());
                db.change(&[("DELETE FROM register_migration", Vec::new())]).unwrap();
            }
        }
    }

    #[test]
    fn frequent_queries_use_the_indexes() {
        let dir = tempfile::tempdir().unwrap();
        Sqlite::open(&dir.path().join("register")).unwrap();
        let connection = rusqlite::Connection::open(dir.path().join("register")).unwrap();
        for (query, index) in [
            ("DELETE FROM login WHERE who = $1 OR ends <= $2", "login_ends"),
            ("SELECT id FROM invitation WHERE replace(digits, ' ', '') = $1", "invitation_digits"),
            (crate::db::sql::CURRENCY_BOUNDS, "account_currency"),
            (crate::db::invitations::PAGE, "invitation_expires"),
            (crate::db::invitations::UNCONFIRMED_PAGE, "invitation_unconfirmed"),
            (crate::db::change_requests::LIST_IN_STATE, "deed_state"),
        ] {
            let mut explain = connection.prepare(&format!("EXPLAIN QUERY PLAN {query}")).unwrap();
            let plan: String =
                explain.raw_query().mapped(|row| row.get::<_, String>(3)).flatten().collect();
            assert!(plan.contains(index), "{plan}");
        }
    }

    #[test]
    fn newer_schema_opens_only_if_compatible_with_this_release() {
        let dir = tempfile::tempdir().unwrap();
        let open = || Sqlite::open(&dir.path().join("register"));
        let known = MIGRATIONS.len() as u64;
        for min_compatible in [known, known + 1] {
            open()
                .unwrap()
                .change(&[(RECORD, vec![(min_compatible + 1).into(), min_compatible.into()])])
                .unwrap();
        }
        assert!(matches!(open(), Err(StoreError::NewerTables { .. })));
    }
}
