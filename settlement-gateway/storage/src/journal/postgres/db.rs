//! PostgreSQL backend of the customer database. Its tables are separate from the journal's, and
//! earlier releases ignore them.

use super::Postgres;
use super::connection::{BEGIN, PgError};
use super::purge::HOLD_OFF_SWAPS;
use crate::db::Database;
use crate::db::rows::{Columns, PAGE_ROWS, Rows, SqlStatement, Value, VisitPage};
use crate::journal::StoreError;
use tokio_postgres::types::{ToSql, Type};

/// Begins a read-only transaction for a scan. The idle timeout is long because the caller may write
/// each page to a slow disk. The scan blocks no writer.
const SNAPSHOT: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; \
     SET LOCAL idle_in_transaction_session_timeout = '10min'";

fn columns(row: &tokio_postgres::Row) -> Columns {
    let column = |(at, column): (usize, &tokio_postgres::Column)| match *column.type_() {
        Type::INT8 => row.get::<_, Option<i64>>(at).map(Value::Number),
        Type::BYTEA => row.get::<_, Option<Vec<u8>>>(at).map(Value::Bytes),
        Type::TEXT => row.get::<_, Option<String>>(at).map(Value::Text),
        Type::BOOL => row.get::<_, Option<bool>>(at).map(|flag| Value::Number(flag.into())),
        _ => None,
    };
    Columns::new(row.columns().iter().enumerate().map(column).collect())
}

/// Converts a value to a `tokio_postgres` statement parameter.
fn parameter(value: &Value) -> &(dyn ToSql + Sync) {
    match value {
        Value::Number(number) => number,
        Value::Text(text) => text,
        Value::Bytes(bytes) => bytes,
        Value::Flag(flag) => flag,
        Value::NoBytes => &None::<&[u8]>,
    }
}

fn parameters(params: &[Value]) -> Vec<&(dyn ToSql + Sync)> {
    params.iter().map(parameter).collect()
}

impl Rows for Postgres {
    fn change(&self, statements: &[SqlStatement]) -> Result<Vec<u64>, StoreError> {
        self.with_retry(async |session| {
            session.within(session.client.batch_execute(BEGIN)).await?;
            let mut changed = Vec::with_capacity(statements.len());
            for (statement, params) in statements {
                let [statement] = session.prepare([*statement]).await?;
                let params = parameters(params);
                changed.push(session.within(session.client.execute(&statement, &params)).await?);
            }
            session.within(session.client.batch_execute("COMMIT")).await?;
            Ok(changed)
        })
    }

    fn select(&self, (statement, params): &SqlStatement) -> Result<Vec<Columns>, StoreError> {
        self.with_retry(async |session| {
            let [statement] = session.prepare([*statement]).await?;
            let found =
                session.within(session.client.query(&statement, &parameters(params))).await?;
            Ok(found.iter().map(columns).collect())
        })
    }

    fn scan(&self, queries: &[&'static str], visit: &mut VisitPage<'_>) -> Result<(), StoreError> {
        let failed = |error: PgError| error.into_store_error(&self.connector.address);
        // Use a connection outside the pool, so that the scan delays no request. Closing it ends
        // the transaction.
        let session = self.handle.block_on(self.connector.connect()).map_err(failed)?;
        let client = &session.client;
        let run = |sql: &str| {
            self.handle.block_on(session.within(client.batch_execute(sql))).map_err(failed)
        };
        let fetch = format!("FETCH {PAGE_ROWS} FROM pages");
        self.handle.block_on(session.try_execute(HOLD_OFF_SWAPS)).map_err(failed)?;
        run(SNAPSHOT)?;
        for (at, query) in queries.iter().enumerate() {
            run(&format!("DECLARE pages NO SCROLL CURSOR FOR {query}"))?;
            loop {
                let page = self.handle.block_on(session.within(client.query(&fetch, &[])));
                let page: Vec<_> = page.map_err(failed)?.iter().map(columns).collect();
                if page.is_empty() {
                    break;
                }
                visit(at, page)?;
            }
            run("CLOSE pages")?;
        }
        run("COMMIT")
    }
}

impl Database for Postgres {
    fn damaged_rows(&self) -> Option<&crate::db::damaged::DamagedRows> {
        Some(&self.damaged)
    }

    fn purge_erased(&self, is_wanted: &dyn Fn() -> bool) -> Result<(), StoreError> {
        self.purge(is_wanted)
    }
}
