//! Removes erased customers from PostgreSQL's files, while gateways keep working.
//!
//! A deleted row's bytes stay in its page and its indexes, whatever `VACUUM` does, and `VACUUM FULL`
//! locks a table for as long as it takes to copy. So each table of the customer database is copied
//! beside its traffic: a trigger logs the keys of the rows that change meanwhile, and the table is
//! locked only to copy the last of those and to swap the names. The journal's tables hold no
//! personal data.

use super::Postgres;
use super::connection::{PgError, Session};
use crate::db::erase;
use crate::db::sql;
use crate::journal::StoreError;
use std::time::{Duration, Instant};
use tokio_postgres::error::SqlState;

/// Lets one gateway purge at a time. The lock ends with its connection.
const TAKE_TURN: &str = "SELECT pg_try_advisory_lock(1751477349)";
/// Holds off all swaps until the connection ends. To a snapshot from before a swap, the new table
/// lacks rows, so a scan runs this before it takes its snapshot.
pub(super) const HOLD_OFF_SWAPS: &str = "SELECT pg_advisory_lock_shared(1751477350)";
const BEGIN_SWAP: &str = "pg_try_advisory_xact_lock(1751477350)";

/// Requests queue behind a statement that waits for a lock, so it gives up soon and is retried. The
/// other settings keep the work under the lock to index look-ups.
const SETTINGS: &str = "SET lock_timeout = '100ms'; SET jit = off; \
     SET enable_hashjoin = off; SET enable_mergejoin = off";
const RETRY_DELAY: Duration = Duration::from_millis(200);
/// The limit for copying one table, and for waiting until a step's turn comes.
const STEP_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Removes what an interrupted purge has left. Dropping the function drops its trigger.
const CLEAN_UP: &str =
    "DROP FUNCTION IF EXISTS purge_note CASCADE; DROP TABLE IF EXISTS purge_copy, purge_log";
/// Whether another user's transaction still has a snapshot from before the time `$1`, such as that
/// of `pg_dump`. Another role's start time is hidden.
const HAS_OLDER_SNAPSHOT: &str = "SELECT EXISTS (SELECT FROM pg_stat_activity \
     WHERE datname = current_database() AND pid <> pg_backend_pid() AND usesysid IS NOT NULL \
     AND backend_xmin IS NOT NULL AND coalesce(xact_start < CAST(CAST($1 AS TEXT) AS TIMESTAMPTZ), true))";

/// The queries below take the table's name, and return at most one text.
const KEY_COLUMNS: &str = "SELECT string_agg(quote_ident(attname), ', ') FROM pg_index \
     JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY (indkey) \
     WHERE indrelid = to_regclass($1) AND indisprimary";
/// Finds an operator's view, trigger, foreign key, policy or publication, which a copy would lack.
const ADDITION: &str = "SELECT min(name) FROM (SELECT CAST(CAST(classid AS REGCLASS) AS TEXT) FROM pg_depend \
     WHERE refobjid = to_regclass($1) AND classid = ANY (CAST('{pg_rewrite, pg_trigger, pg_policy}' AS REGCLASS[])) \
     UNION ALL SELECT CAST(pubname AS TEXT) FROM pg_publication_tables WHERE tablename = $1) AS found (name)";
/// Builds the statements that give the copy the table's owner and grants. They also turn off
/// statistics, which hold sample values, except on the keys and states that the planner needs.
const PROPERTIES: &str = "SELECT string_agg(statement, '; ') FROM ( \
     SELECT format('ALTER TABLE purge_copy OWNER TO %s', CAST(relowner AS REGROLE)) FROM pg_class WHERE oid = to_regclass($1) \
     UNION ALL SELECT format('GRANT %s ON purge_copy TO %s', privilege_type, \
         CASE grantee WHEN 0 THEN 'PUBLIC' ELSE CAST(CAST(grantee AS REGROLE) AS TEXT) END) \
         FROM pg_class, aclexplode(relacl) WHERE oid = to_regclass($1) \
     UNION ALL SELECT format('ALTER TABLE purge_copy ALTER %I SET STATISTICS 0', attname) FROM pg_attribute \
         WHERE attrelid = to_regclass($1) \
         AND (attname = 'shown' OR atttypid = to_regtype('text') AND attname NOT IN ('kind', 'state')) \
     ) AS statements (statement)";
/// Builds the statements that give the copy's indexes the names of the table's.
const INDEX_NAMES: &str = "WITH listed AS (SELECT indrelid, CAST(indexrelid AS REGCLASS) AS name, \
         row_number() OVER (PARTITION BY indrelid \
         ORDER BY indisprimary, indisunique, substring(pg_get_indexdef(indexrelid) FROM ' USING .*'), indexrelid) AS place \
         FROM pg_index WHERE indrelid IN (to_regclass($1), to_regclass('purge_copy'))) \
     SELECT string_agg(format('ALTER INDEX %s RENAME TO %s', copied.name, own.name), '; ') \
     FROM listed AS own JOIN listed AS copied USING (place) \
     WHERE own.indrelid = to_regclass($1) AND copied.indrelid <> own.indrelid";

impl Postgres {
    /// See [`crate::db::Database::purge_erased`].
    pub(super) fn purge(&self, is_wanted: &dyn Fn() -> bool) -> Result<(), StoreError> {
        if erase::unpurged(self)?.is_empty() {
            return Ok(());
        }
        let failed = |error: PgError| error.into_store_error(&self.connector.address);
        let Some(purge) = self.handle.block_on(Purge::begin(self, is_wanted)).map_err(failed)?
        else {
            return Ok(());
        };
        // The gateway whose turn has just ended may have covered some.
        let accounts = erase::unpurged(self)?;
        if !accounts.is_empty() {
            self.handle.block_on(purge.run()).map_err(failed)?;
        }
        erase::mark_purged(self, &accounts)
    }
}

/// A purge, on a connection outside the pool.
struct Purge<'a> {
    session: Session,
    is_wanted: &'a dyn Fn() -> bool,
}

impl<'a> Purge<'a> {
    /// Returns `None` while another gateway is purging.
    async fn begin(
        store: &Postgres,
        is_wanted: &'a dyn Fn() -> bool,
    ) -> Result<Option<Self>, PgError> {
        let mut session = store.connector.connect().await?;
        session.set_timeout(STEP_TIMEOUT).await?;
        session.within(session.client.batch_execute(SETTINGS)).await?;
        let has_turn: bool = session.within(session.client.query_one(TAKE_TURN, &[])).await?.get(0);
        Ok(has_turn.then_some(Self { session, is_wanted }))
    }

    async fn run(&self) -> Result<(), PgError> {
        self.execute(CLEAN_UP).await?;
        let tables = sql::tables().into_iter().map(|(name, _)| name);
        for table in tables.chain(["account"]) {
            if let Err(error) = self.rewrite(table).await {
                // Free the copy's space now. If the connection is lost, the next purge does that.
                drop(self.try_execute(CLEAN_UP).await);
                return Err(error);
            }
        }
        // The dropped tables' statistics are deleted rows too. This catalogue is small.
        self.vacuum("pg_statistic").await
    }

    async fn rewrite(&self, table: &str) -> Result<(), PgError> {
        let keys = self.text(KEY_COLUMNS, table).await?;
        if keys.is_empty() || !self.text(ADDITION, table).await?.is_empty() {
            tracing::warn!(table, "locking a customised table while it is purged");
            return self.vacuum(table).await;
        }
        let [old, new] =
            ["OLD.", "NEW."].map(|row| format!("{row}{}", keys.replace(", ", &format!(", {row}"))));
        self.execute(&format!(
            "CREATE TABLE purge_copy (LIKE {table} INCLUDING ALL); \
             CREATE UNLOGGED TABLE purge_log AS SELECT {keys} FROM {table} WITH NO DATA; \
             CREATE FUNCTION purge_note() RETURNS trigger LANGUAGE plpgsql \
                 SECURITY DEFINER SET search_path FROM CURRENT AS \
                 'BEGIN INSERT INTO purge_log VALUES ({old}), ({new}); RETURN NULL; END'; \
             CREATE TRIGGER purge_note AFTER INSERT OR UPDATE OR DELETE ON {table} \
                 FOR EACH ROW EXECUTE FUNCTION purge_note()"
        ))
        .await?;
        self.execute(&self.text(PROPERTIES, table).await?).await?;
        self.execute(&format!("INSERT INTO purge_copy SELECT * FROM {table}; ANALYZE purge_copy"))
            .await?;

        let is_logged = format!("({keys}) IN (SELECT {keys} FROM purge_log)");
        let catch_up = format!(
            "DELETE FROM purge_copy WHERE {is_logged}; \
             INSERT INTO purge_copy SELECT * FROM {table} WHERE {is_logged}; DELETE FROM purge_log"
        );
        // `migrate` may add a column or an index meanwhile.
        let shape = |of| {
            format!(
                "(SELECT count(*) FROM pg_attribute WHERE attrelid = to_regclass('{of}') AND NOT attisdropped), \
                 (SELECT count(*) FROM pg_index WHERE indrelid = to_regclass('{of}'))"
            )
        };
        let swap = format!(
            "BEGIN ISOLATION LEVEL REPEATABLE READ; LOCK purge_copy, {table}; \
             DO $$ BEGIN \
                 IF NOT {BEGIN_SWAP} THEN RAISE lock_not_available; END IF; \
                 IF ({}) <> ({}) THEN RAISE 'the table {table} was altered meanwhile'; END IF; \
             END $$; \
             {catch_up}; DROP TABLE {table}, purge_log; DROP FUNCTION purge_note; \
             ALTER TABLE purge_copy RENAME TO {table}; {}; COMMIT",
            shape(table),
            shape("purge_copy"),
            self.text(INDEX_NAMES, table).await?
        );
        let catch_up = format!("BEGIN ISOLATION LEVEL REPEATABLE READ; {catch_up}; COMMIT");
        self.retry(async || {
            self.execute(&catch_up).await?;
            self.outlast_snapshots().await?;
            // Keep what changed during that wait out of the lock.
            self.execute(&catch_up).await?;
            self.try_execute(&swap).await
        })
        .await
    }

    /// Rewrites a table under its lock.
    async fn vacuum(&self, table: &str) -> Result<(), PgError> {
        // The rewrite keeps the rows that any snapshot can still see.
        self.outlast_snapshots().await?;
        self.execute(&format!("VACUUM FULL {table}")).await
    }

    /// Waits until every current snapshot has ended.
    async fn outlast_snapshots(&self) -> Result<(), PgError> {
        let Session { client, .. } = &self.session;
        let now = client.query_one("SELECT CAST(clock_timestamp() AS TEXT)", &[]);
        let now: String = self.session.within(now).await?.get(0);
        self.retry(async || {
            let found = self.session.within(client.query_one(HAS_OLDER_SNAPSHOT, &[&now])).await?;
            Ok(!found.get::<_, bool>(0))
        })
        .await
    }

    async fn text(&self, query: &str, table: &str) -> Result<String, PgError> {
        let row = self.session.within(self.session.client.query_one(query, &[&table])).await?;
        Ok(row.get::<_, Option<String>>(0).unwrap_or_default())
    }

    /// Runs statements as one transaction, once it gets its locks.
    async fn execute(&self, statements: &str) -> Result<(), PgError> {
        self.retry(async || self.try_execute(statements).await).await
    }

    /// Returns false, with nothing changed, if a lock was not available.
    async fn try_execute(&self, statements: &str) -> Result<bool, PgError> {
        let run = async |sql| self.session.within(self.session.client.batch_execute(sql)).await;
        let Err(error) = run(statements).await else { return Ok(true) };
        run("ROLLBACK").await?;
        match &error {
            PgError::Sql(cause) if cause.code() == Some(&SqlState::LOCK_NOT_AVAILABLE) => Ok(false),
            _ => Err(error),
        }
    }

    /// Repeats `step` until it returns true, or the gateway shuts down.
    async fn retry(&self, step: impl AsyncFn() -> Result<bool, PgError>) -> Result<(), PgError> {
        let begun = Instant::now();
        while (self.is_wanted)() && begun.elapsed() < STEP_TIMEOUT {
            if step().await? {
                return Ok(());
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
        Err(PgError::Timeout(begun.elapsed()))
    }
}
