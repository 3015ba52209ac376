//! Base64 encoding of recovery records, the journal events that a rebuild replays unchanged, for
//! the recovery log (operations file) and the accounts export.

use data_encoding::BASE64;
use hundi_journal::record::Record;
use serde::{Deserialize, Serialize};

/// A journal event to replay after a restore, such as a hold, refund or key revocation. Serialised
/// as base64.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct EncodedRecord(pub(crate) Box<Record>);

impl From<Record> for EncodedRecord {
    fn from(record: Record) -> Self {
        Self(Box::new(record))
    }
}

impl From<EncodedRecord> for String {
    fn from(EncodedRecord(record): EncodedRecord) -> Self {
        BASE64.encode(&record.encode())
    }
}

impl TryFrom<String> for EncodedRecord {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let record =
            BASE64.decode(text.trim().as_bytes()).ok().and_then(|bytes| Record::decode(&bytes));
        record.map(Self::from).ok_or("a record is damaged, or a newer release wrote it")
    }
}
