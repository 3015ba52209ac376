//! Records which notifications and weekly digests about supervised spending (family notices) were
//! sent, so that each is sent once.

use super::Database;
use super::collections::Collection;
use super::feed::Notice;
use super::rows::Value;
use crate::journal::StoreError;
use serde::{Deserialize, Serialize};

/// Family notices already claimed for Web Push, keyed and indexed by account.
pub const PUSHED: Collection<Pushed> = Collection::of("pushed family notices");
/// Weekly digests already sent, keyed by account and the date of the week's Monday, and indexed by
/// account.
const DIGESTS: Collection<SentDigest> = Collection::of("family digest");

const ANNOUNCE_IF_STORED: &str = "INSERT INTO drawer (kind, id, about, body) SELECT $1, $2, $3, $4 \
     WHERE EXISTS (SELECT id FROM drawer WHERE kind = 'family digest' AND id = $5 AND body = $6) \
     ON CONFLICT DO NOTHING";

/// The IDs of an account's recent notices that a gateway has claimed for Web Push delivery.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pushed {
    pub ids: Vec<String>,
    /// A random value that identifies which of several racing gateways wrote this record.
    pub nonce: String,
}

/// The content of a weekly digest's notice.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentDigest {
    pub at: u64,
    pub spent_minor: u64,
    pub currency: String,
    /// A random value that identifies which of several racing gateways wrote this record.
    pub nonce: String,
}

fn digest_key(account: &[u8; 16], week: &str) -> Vec<u8> {
    [&account[..], week.as_bytes()].concat()
}

pub fn find_digest(
    db: &dyn Database,
    account: &[u8; 16],
    week: &str,
) -> Result<Option<SentDigest>, StoreError> {
    DIGESTS.get(db, &digest_key(account, week))
}

/// Stores a digest and its feed event in one transaction, unless the week already has a digest.
pub fn add_digest(
    db: &dyn Database,
    account: &[u8; 16],
    week: &str,
    digest: &SentDigest,
    event: &Notice,
) -> Result<(), StoreError> {
    let (key, mut row) = (digest_key(account, week), event.row()?);
    let insert = DIGESTS.adding(&key, Some(*account), digest)?;
    row.extend([Value::Bytes(key), DIGESTS.write(digest)?.to_string().into()]);
    db.change(&[insert, (ANNOUNCE_IF_STORED, row)]).map(drop)
}
