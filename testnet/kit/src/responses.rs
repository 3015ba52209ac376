//! Local API response types, limited to the fields that tests read.

pub use hundi_api::mesh::Imported;
pub use hundi_api::wallet::{Balance, History, Payment as Row, Request, Signed};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::net::SocketAddr;

/// A device's public keys, as printed by `hundi init`.
#[derive(Clone, Debug, Deserialize)]
pub struct Identity {
    /// The device's author id (home bank and signing key), as `BANK-KEY`.
    pub author: String,
    /// The device's X25519 public key, to which payment details are encrypted.
    pub sealing_key: String,
}

/// The fields that `GET /v1/status` has at both a device and a gateway.
#[derive(Clone, Debug, Deserialize)]
pub struct Status {
    /// The network's id.
    pub network: String,
    /// Digest of the replicated records.
    pub digest: String,
    /// The peer-to-peer listen addresses.
    pub listen: Vec<SocketAddr>,
    /// Number of authors in the replica.
    pub authors: u64,
    /// Number of log entries that await their bank's decision.
    pub entries: u64,
    /// Number of items that are carried best effort.
    pub cached: u64,
    /// The authors against whom the node holds a double-spend proof.
    pub proofs: Vec<String>,
    /// The authors that their bank has frozen.
    pub frozen: Vec<String>,
    /// Number of conflicting bank records seen.
    pub bank_faults: u64,
    /// Number of open links.
    pub links: u64,
    /// Whether the node has stopped signing.
    pub stopped: bool,
}

/// The settlement counters in a gateway's `GET /v1/status` response.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct Intake {
    /// Number of log entries that the bank has persisted.
    pub accepted: u64,
    /// Number of log entries settled.
    pub settled: u64,
    /// Number of log entries permanently rejected.
    pub rejected: u64,
    /// Number of log entries under review because of a double spend.
    pub contested: u64,
    /// Number of log entries settled and then returned, because the payee had refused them.
    pub returned: u64,
    /// Time at which the bank must sign its oldest pending checkpoint (statement of payment
    /// outcomes), in Unix seconds. `None` if all outcomes are published.
    pub checkpoint_due: Option<u64>,
}

/// A customer's account at the bank.
#[derive(Clone, Debug, Deserialize)]
pub struct Account {
    /// The account id.
    pub account: String,
    /// Available balance, in minor units.
    #[serde(default)]
    pub balance_minor: u64,
    /// Incoming payments that are not final yet, in minor units.
    #[serde(default)]
    pub pending_minor: u64,
    /// Funds reserved for offline spending grants, in minor units.
    #[serde(default)]
    pub reserved_minor: u64,
}

/// The bank's trial balance in one currency.
#[derive(Clone, Debug, Deserialize)]
pub struct Book {
    /// Sum of all account balances, which must be zero.
    pub sum: i64,
    /// Whether the accounts sum to zero.
    pub balanced: bool,
    /// Balances by account kind, in minor units. The bank's liabilities are positive.
    pub accounts: BTreeMap<String, i64>,
}

/// Response of a gateway's `GET /v1/books`.
#[derive(Clone, Debug, Deserialize)]
pub struct Books {
    /// Trial balances, keyed by currency code.
    pub currencies: BTreeMap<String, Book>,
}

/// Response of a gateway's `GET /v1/audit`.
#[derive(Clone, Debug, Deserialize)]
pub struct Audit {
    /// Whether the audit found no problems.
    pub ok: bool,
    /// Descriptions of the problems found.
    pub findings: Vec<String>,
    /// Number of settled log entries, recounted from the stored events.
    pub settled: u64,
}

/// The outcome for one payee in a double-spend case.
#[derive(Clone, Debug, Deserialize)]
pub struct CasePayee {
    /// Id of the log entry that pays this payee.
    pub entry: String,
    /// The entry's sequence number in the double spender's log.
    pub sequence: u32,
    /// The payee's author id, if the bank could decrypt the entry.
    pub payee: Option<String>,
    /// Amount of the payment, in minor units.
    pub amount_minor: u64,
    /// Amount that the bank has paid out, in minor units.
    pub got_minor: u64,
    /// The bank's decision on the payment, such as `settled`, or `None` if there is none yet.
    pub outcome: Option<String>,
}

/// Response of a gateway's `GET /v1/cases/ID`: the bank's review of a double spend.
#[derive(Clone, Debug, Deserialize)]
pub struct Case {
    /// One element per payment made under the double-spent grants.
    pub payees: Vec<CasePayee>,
}
