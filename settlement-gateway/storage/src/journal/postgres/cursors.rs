//! Notification cursors in PostgreSQL: the journal position up to which each payee has been
//! notified of payments. The table is created on demand, without a schema version change, so older
//! gateways can share the database.

use super::connection::{PgError, Session};
use hundi_journal::news::Cursor;
use hundi_ledger::id::PublicKey;

pub(super) const TABLE: &str =
    "CREATE TABLE IF NOT EXISTS told (payee BYTEA PRIMARY KEY, cursor BYTEA NOT NULL)";
const READ: &str = "SELECT cursor FROM told WHERE payee = $1";
const PUT: &str = "INSERT INTO told (payee, cursor) SELECT * FROM unnest($1::BYTEA[], $2::BYTEA[]) \
                   ON CONFLICT (payee) DO UPDATE SET cursor = excluded.cursor WHERE told.cursor < excluded.cursor";

pub(super) async fn read(
    session: &mut Session,
    payee: &PublicKey,
) -> Result<Option<Cursor>, PgError> {
    let [read] = session.prepare([READ]).await?;
    let row = session.within(session.client.query_opt(&read, &[&&payee.0[..]])).await?;
    Ok(row.and_then(|row| Cursor::decode(row.get(0))))
}

pub(super) async fn put(
    session: &mut Session,
    moved: &[(PublicKey, Cursor)],
) -> Result<(), PgError> {
    let [put] = session.prepare([PUT]).await?;
    let payees: Vec<&[u8]> = moved.iter().map(|(payee, _)| &payee.0[..]).collect();
    let cursors: Vec<Vec<u8>> = moved.iter().map(|(_, cursor)| cursor.encode()).collect();
    session.within(session.client.execute(&put, &[&payees, &cursors])).await?;
    Ok(())
}
