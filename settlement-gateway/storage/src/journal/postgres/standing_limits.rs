//! Offline spending limits in PostgreSQL: the approved and requested limit for each device key
//! (author). The table is created on demand, outside the journal's migrations.

use super::connection::{PgError, Session};
use crate::journal::{decode_standing, decode_standing_or_skip};
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::codec;
use hundi_ledger::id::PublicKey;

pub(super) const TABLE: &str =
    "CREATE TABLE IF NOT EXISTS standing (author BYTEA PRIMARY KEY, terms BYTEA NOT NULL)";
pub(super) const ALL: &str = "SELECT author, terms FROM standing";
const READ: &str = "SELECT author, terms FROM standing WHERE author = ANY($1::BYTEA[])";
const ADD: &str = "INSERT INTO standing (author, terms) VALUES ($1, $2) ON CONFLICT DO NOTHING";
const PUT: &str = "INSERT INTO standing (author, terms) SELECT * FROM unnest($1::BYTEA[], $2::BYTEA[]) \
     ON CONFLICT (author) DO UPDATE SET terms = excluded.terms";
const CHANGE: &str = "UPDATE standing SET terms = $2 WHERE author = $1 AND terms = $3";

/// Builds the condition of [`RenewalSettings::unanswered`]. `terms` begins with three little-endian
/// amounts of six bytes, which compare as numbers once they are reversed.
fn is_request() -> String {
    let [limit, wish, refused] = [0, 6, 12].map(|start| {
        let bytes = (1..=6).rev().map(|at| format!("substr(terms, {}, 1)", start + at));
        format!("({})", Vec::from_iter(bytes).join(" || "))
    });
    format!("{wish} > {limit} AND ({refused} = '\\x000000000000' OR {wish} < {refused})")
}

/// Creates the index of unanswered requests, unless it exists. Without the right to, the database
/// filters the table instead.
pub(super) async fn ensure_index(session: &mut Session) -> Result<(), PgError> {
    if !session.try_execute("SELECT 'standing_requests'::regclass").await? {
        let index = "CREATE INDEX IF NOT EXISTS standing_requests ON standing (author)";
        session.try_execute(&format!("{index} WHERE {}", is_request())).await?;
    }
    Ok(())
}

pub(super) async fn read_after(
    session: &mut Session,
    after: Option<&PublicKey>,
    only_requests: bool,
    limit: usize,
) -> Result<Vec<(PublicKey, RenewalSettings)>, PgError> {
    let filter = if only_requests { is_request() } else { "TRUE".to_owned() };
    let query = format!("{ALL} WHERE author > $1 AND {filter} ORDER BY author LIMIT $2");
    let (after, limit) = (after.map_or(&[][..], |it| &it.0), limit.try_into().unwrap_or(i64::MAX));
    let rows = session.within(session.client.query(&query, &[&after, &limit])).await?;
    Ok(rows.iter().filter_map(|row| decode_standing_or_skip(row.get(0), row.get(1))).collect())
}

pub(super) async fn read(
    session: &mut Session,
    of: Option<&[PublicKey]>,
) -> Result<Vec<(PublicKey, RenewalSettings)>, PgError> {
    let rows = if let Some(authors) = of {
        let [read] = session.prepare([READ]).await?;
        let authors: Vec<&[u8]> = authors.iter().map(|author| &author.0[..]).collect();
        session.within(session.client.query(&read, &[&authors])).await?
    } else {
        let [all] = session.prepare([ALL]).await?;
        session.within(session.client.query(&all, &[])).await?
    };
    Ok(rows.iter().filter_map(|row| decode_standing_or_skip(row.get(0), row.get(1))).collect())
}

pub(super) async fn set(
    session: &mut Session,
    author: &PublicKey,
    from: Option<RenewalSettings>,
    to: RenewalSettings,
) -> Result<bool, PgError> {
    let (key, to) = (&author.0[..], codec::encode(&to));
    let [add, change, read] = session.prepare([ADD, CHANGE, READ]).await?;
    let set = match from.map(|from| codec::encode(&from)) {
        None => session.within(session.client.execute(&add, &[&key, &to])).await?,
        Some(from) => session.within(session.client.execute(&change, &[&key, &to, &from])).await?,
    };
    if set == 0 {
        for row in session.within(session.client.query(&read, &[&vec![key]])).await? {
            // Fail if the existing row is corrupt. Reads treat such a row as absent, so the caller
            // would otherwise retry the conflicting insert forever.
            decode_standing(author, row.get(1))?;
        }
    }
    Ok(set == 1)
}

pub(super) async fn put(
    session: &mut Session,
    rows: &[(PublicKey, RenewalSettings)],
) -> Result<(), PgError> {
    let [put] = session.prepare([PUT]).await?;
    let (authors, terms): (Vec<&[u8]>, Vec<Vec<u8>>) =
        rows.iter().map(|(author, terms)| (&author.0[..], codec::encode(terms))).unzip();
    session.within(session.client.execute(&put, &[&authors, &terms])).await.map(drop)
}
