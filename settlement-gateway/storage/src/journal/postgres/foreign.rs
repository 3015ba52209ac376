//! Reads another system's PostgreSQL database for an import, with the journal's connection settings.

use super::Address;
use super::connection::{Connector, PgError};
use std::time::Duration;
use tokio_postgres::SimpleQueryMessage;

const TIMEOUT: Duration = Duration::from_secs(600);

/// A query's rows, with every value as text.
pub type TextRows = Vec<Vec<Option<String>>>;

/// Runs queries in one read-only snapshot.
///
/// # Errors
/// Describes a failure to connect or to run a query.
pub async fn read_snapshot(address: &Address, queries: &[String]) -> Result<Vec<TextRows>, String> {
    let read = async {
        let session = Connector::new(address, TIMEOUT)?.connect().await?;
        let begin = "SET enable_seqscan = on; SET DateStyle = ISO; \
                     BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";
        session.within(session.client.batch_execute(begin)).await?;
        let mut tables = Vec::new();
        for query in queries {
            let mut rows = Vec::new();
            for message in session.within(session.client.simple_query(query)).await? {
                if let SimpleQueryMessage::Row(row) = message {
                    rows.push((0..row.len()).map(|at| row.get(at).map(str::to_owned)).collect());
                }
            }
            tables.push(rows);
        }
        Ok::<_, PgError>(tables)
    };
    read.await.map_err(|error| format!("cannot read {address}: {error}"))
}
