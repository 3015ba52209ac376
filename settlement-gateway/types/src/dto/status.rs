//! Gateway status, halt reasons and connected peers.
//!
//! The gateway's mesh node syncs entries (records in devices' signed offline payment logs) peer to
//! peer. The bank halts, and signs nothing, while its journal may be out of date.

use super::restores::Protection;
use super::staff::Role;
use hundi_api::mesh::Peer;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use utoipa::ToSchema;

/// The status of the gateway's mesh node and settlement engine.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Status {
    /// The ID of the payment network that this bank belongs to.
    pub network: String,
    /// This bank's number in the payment network.
    pub bank: u16,
    /// The device ID of the gateway's own peer-to-peer node, if it has one.
    pub author: Option<String>,
    /// The public key with which devices encrypt data for the bank.
    pub sealing_key: String,
    /// A digest of the records that the gateway replicates with its peers. Peers that are in sync
    /// have equal digests.
    pub digest: String,
    /// The addresses on which the gateway accepts peer-to-peer connections.
    #[schema(value_type = Vec<String>)]
    pub listen: Vec<SocketAddr>,
    /// The number of devices known to the gateway's peer-to-peer node.
    pub authors: u64,
    /// The number of signed offline payment records that the gateway's peer-to-peer node stores and
    /// relays.
    pub entries: u64,
    /// The number of offline payment records and receipts that the gateway caches for its peers but
    /// may evict. They are not counted in `entries`.
    pub cached: u64,
    /// The IDs of devices that are proven to have double-spent.
    pub proofs: Vec<String>,
    /// The IDs of devices that their banks have blocked from paying.
    pub frozen: Vec<String>,
    /// The number of cases in which a bank in the network signed contradictory records. The gateway
    /// stores them as evidence.
    pub bank_faults: u64,
    /// The number of active peer connections.
    pub links: u64,
    /// Whether the bank has stopped signing records because its journal may be out of date. An
    /// operator must resume it.
    pub stopped: bool,
    /// The reason that the bank has stopped signing records, if it has.
    pub fault: Option<Fault>,
    /// If the journal was restored from a backup and may still lack later activity, the time up to
    /// which it is complete, in Unix seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_until: Option<u64>,
    /// Evidence that the journal is stale. Present until `rebuild` recovers the missing data or an
    /// operator accepts the loss.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newer: Option<StaleJournal>,
    /// The write error, if the operations file (a separate log of postings for disaster recovery)
    /// cannot be written.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operations_unwritten: Option<String>,
    /// The write error of each data store that is not writable, keyed by `journal`, `register`
    /// (customer database), `node` (peer-to-peer data), `operations_file` (recovery log) or
    /// `mirror`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub writes_refused: BTreeMap<String, String>,
    /// The number of escrow holds whose terms (payee, payers and deadline) were lost from the
    /// database. Their funds stay in escrow.
    #[serde(default)]
    pub frozen_holds: u64,
    /// Whether PostgreSQL replicates only asynchronously to its standbys, so that a failover can
    /// lose payments.
    #[serde(default)]
    pub asynchronous_standbys: bool,
    /// The gateway's system clock, in Unix seconds.
    pub time: u64,
    /// Whether the system clock looks wrong: it has jumped, or is far from the time of the last journal event, or
    /// earlier than the payment network's creation.
    pub clock_doubted: bool,
    /// The time against which settlement deadlines are checked, in Unix seconds. After downtime or
    /// a clock jump it lags the system clock and catches up gradually, so that payees still have
    /// time to submit payments.
    #[serde(default)]
    pub bank_time: u64,
    /// The sequence number of the latest bulletin, a signed status message that the bank
    /// periodically broadcasts to the payment network.
    pub epoch: u32,
    /// The number of events in the journal.
    pub events: u64,
    /// The due time of the oldest checkpoint that the bank has yet to sign, in Unix seconds. A
    /// checkpoint tells a device which of its offline payments have settled.
    pub checkpoint_due: Option<u64>,
    /// The number of signed offline payment records (entries) accepted since startup.
    pub accepted: u64,
    /// The number of device-signed records settled since startup: offline payments, and records
    /// that move no money, such as limit requests. The audit report does not count the latter.
    pub settled: u64,
    /// The number of offline payments (entries) that the bank rejected.
    pub rejected: u64,
    /// The number of offline payments referred to a double-spend case.
    pub contested: u64,
    /// The number of offline payments whose money was returned to the payer.
    pub returned: u64,
    /// What the gateway shares with its peers, and the limits that it has reached.
    pub mesh: Mesh,
    /// Protection of the books against the loss of their disk or database host.
    pub protection: Protection,
    /// The bank's API keys that expire soon.
    pub expiring_keys: Vec<ExpiringKey>,
    /// Whether a key was rotated or retired since this gateway started, so that it must restart.
    pub keys_changed: bool,
    /// What `doctor` found at its last run, which is every minute.
    pub findings: Vec<Finding>,
    /// This gateway's background jobs.
    #[serde(default)]
    pub jobs: Vec<JobStatus>,
    /// The gateway's release, such as `0.2.0`.
    pub version: String,
    /// The commit of an optimised build, or `debug`.
    pub build: String,
}

/// Evidence of a stale journal: it was restored from a backup and lacks later activity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Newer)]
pub struct StaleJournal {
    /// The confirmation number to pass as `lost` to `POST /v1/resume`, to continue without the
    /// missing data.
    pub number: u32,
    /// A description of the missing data and the recovery steps.
    pub detail: String,
    /// The number of postings that are in the disaster recovery logs (operations files) but missing
    /// from the journal.
    pub operations: u64,
    /// The total amount of the postings missing from the journal, by currency, in minor units.
    pub moved: BTreeMap<String, u64>,
    /// The paths of the disaster recovery logs (operations files) that contain the missing
    /// postings.
    pub files: Vec<String>,
}

/// A request to let the bank sign records again after it halted over a possibly outdated journal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Resume {
    /// The value of `newer.number` in `GET /v1/status`, if the journal lacks recent activity.
    /// Passing it accepts the permanent loss of that activity.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost: Option<u32>,
}

/// The cause of a halt: records signed by the bank are missing from its journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Fault {
    /// When signing was halted, in Unix seconds.
    pub since: u64,
    /// The first few records that the bank signed but that are missing from its journal.
    pub records: Vec<FaultRecord>,
    /// The number of further missing records that are not listed.
    pub more: usize,
}

/// A record that the bank signed but that is missing from its journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FaultRecord {
    /// The record type: `certificate`, `grant` (offline allowance), `checkpoint` (settlement
    /// status), `freeze` (device block) or `bulletin` (periodic broadcast).
    pub kind: String,
    /// The record ID.
    pub id: String,
    /// The device that the record concerns; null if it concerns the bank itself.
    pub author: Option<String>,
    /// The number of the certificate for the bank key that signed this record.
    pub certificate: u16,
}

/// The connected mesh peers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Peers {
    /// One item per connection.
    pub peers: Vec<Peer>,
}

/// What the gateway shares with its peers, and the limits that it has reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Mesh {
    /// The number of frozen or double-spending devices whose limits have not lapsed.
    pub alerts: u64,
    /// The authors of the connected nodes in `peers` that are no gateways, and get no customer's
    /// records because `archive_nodes` does not name them.
    #[serde(default)]
    pub unnamed_archives: Vec<String>,
    /// The number of connected peers that may be village hubs (boxes), but are not assigned to any
    /// account.
    pub unknown_boxes: u64,
    /// How often each limit was reached since the start, by name. Zero counts are omitted.
    pub limits_reached: BTreeMap<String, u64>,
}

/// Something that makes the bank unsafe.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = DoctorFinding)]
pub struct Finding {
    /// The check that found it, such as `backups`.
    pub check: String,
    /// What is wrong.
    pub problem: String,
    /// How the operator corrects it, on the gateway's host.
    pub fix: String,
    /// The least role that can correct it in the back office. Absent if only the operator can.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    /// What `role` does in the back office.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub action: Option<String>,
}

impl Finding {
    pub fn new(check: &str, problem: impl Into<String>, fix: impl Into<String>) -> Self {
        let (problem, fix) = (problem.into(), fix.into());
        Self { check: check.to_owned(), problem, fix, role: None, action: None }
    }

    /// Adds what staff can do about it.
    #[must_use]
    pub fn for_staff(self, role: Role, action: impl Into<String>) -> Self {
        Self { role: Some(role), action: Some(action.into()), ..self }
    }
}

/// The state of a background job.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct JobStatus {
    /// The job's name, such as `webhooks`.
    pub name: String,
    /// When it last succeeded, in Unix seconds. Null if it has not since the gateway started.
    pub last_success: Option<u64>,
    /// Why its last attempt failed or has not ended. Null if it succeeded.
    pub error: Option<String>,
    /// Whether that has lasted for five minutes.
    pub is_overdue: bool,
}

/// An API key that expires within 30 days, and within a quarter of its lifetime.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct ExpiringKey {
    /// The key ID.
    pub id: String,
    /// The name of the API client that uses the key.
    pub name: String,
    /// When the key expires, in Unix seconds.
    pub expires_at: u64,
}
