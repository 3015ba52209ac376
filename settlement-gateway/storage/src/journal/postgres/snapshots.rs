//! Snapshot storage in PostgreSQL. A bank's state is too large for one row, so it is split into
//! parts.

use super::connection::{BEGIN, PgError, Session};
use crate::journal::Snapshot;

/// Maximum snapshot bytes per row.
const PART_BYTES: usize = 1 << 20;

const NEWEST: &str = "SELECT last, parts FROM snapshot ORDER BY last DESC LIMIT 1";
const PART: &str = "SELECT bytes FROM snapshot WHERE last = $1 AND part = $2";
const SAVE: &str = "INSERT INTO snapshot (last, part, parts, bytes) VALUES ($1, $2, $3, $4) \
                    ON CONFLICT (last, part) DO NOTHING";
const DELETE_OLDER: &str = "DELETE FROM snapshot WHERE last < $1";

/// Loads the latest snapshot.
pub(super) async fn newest(session: &mut Session) -> Result<Option<Snapshot>, PgError> {
    let [newest, part] = session.prepare([NEWEST, PART]).await?;
    let client = &session.client;
    'newest: loop {
        let Some(row) = session.within(client.query_opt(&newest, &[])).await? else {
            return Ok(None);
        };
        let (last, parts): (i64, i64) = (row.get(0), row.get(1));
        let mut bytes = Vec::with_capacity(usize::try_from(parts).unwrap_or(0) * PART_BYTES);
        for at in 0..parts {
            match session.within(client.query_opt(&part, &[&last, &at])).await? {
                Some(row) => bytes.extend(row.get::<_, &[u8]>(0)),
                // A newer snapshot replaced this one during the read. Start again.
                None => continue 'newest,
            }
        }
        return Ok(Some(Snapshot { last: last.cast_unsigned(), bytes }));
    }
}

/// Saves a snapshot, unless an equally recent or newer one exists.
pub(super) async fn save(session: &mut Session, snapshot: &Snapshot) -> Result<(), PgError> {
    let [newest, save, delete_older] = session.prepare([NEWEST, SAVE, DELETE_OLDER]).await?;
    let (last, client) = (snapshot.last.cast_signed(), &session.client);
    let stored = session.within(client.query_opt(&newest, &[])).await?;
    if stored.is_some_and(|row| row.get::<_, i64>(0) >= last) {
        return Ok(());
    }
    session.within(client.batch_execute(BEGIN)).await?;
    let parts = snapshot.bytes.len().div_ceil(PART_BYTES).max(1) as i64;
    for at in 0..parts {
        let from = at as usize * PART_BYTES;
        let bytes = &snapshot.bytes[from..(from + PART_BYTES).min(snapshot.bytes.len())];
        let saved = async { client.execute(&save, &[&last, &at, &parts, &bytes]).await };
        if session.within(saved).await? == 0 {
            // Another gateway saved this snapshot first. Its copy is complete, because the
            // conflicting insert waited for its commit.
            return session.within(client.batch_execute("ROLLBACK")).await;
        }
    }
    session.within(client.execute(&delete_older, &[&last])).await?;
    session.within(client.batch_execute("COMMIT")).await
}
