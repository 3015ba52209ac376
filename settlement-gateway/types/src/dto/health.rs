//! Liveness, readiness and health check responses.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// The response of the liveness probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Alive {
    /// Always true.
    pub alive: bool,
}

/// The response of a successful readiness probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Ready {
    /// Always true. A gateway that is not ready returns an error that lists the failed checks.
    pub ready: bool,
}

/// The gateway's detailed health report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Health {
    /// Always true.
    pub alive: bool,
    /// Whether the gateway is ready to serve requests.
    pub ready: bool,
    /// The readiness checks that failed.
    pub missing: Vec<String>,
    /// The lifecycle phase, from startup to shutdown.
    pub phase: String,
    /// The gateway's version.
    pub version: String,
    /// The uptime, in seconds.
    pub uptime_s: u64,
    /// The number of requests in flight.
    pub requests: u64,
    /// The depth and capacity of each internal queue, by name.
    pub queues: BTreeMap<String, QueueHealth>,
    /// The health of the journal store.
    pub store: StoreHealth,
    /// The health of the settlement engine.
    pub bank: BankHealth,
    /// The bank's exposure from its guarantee to compensate victims of double spending, by
    /// currency.
    #[serde(default)]
    pub guarantees: BTreeMap<String, GuaranteesHealth>,
    /// The health of the gateway's peer-to-peer node, which syncs with devices; null if it has
    /// stopped.
    pub node: Option<NodeHealth>,
}

/// The bank's fund for compensating double-spend victims (guarantee pool) and its exposure, in one
/// currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GuaranteesHealth {
    /// The balance of the fund that compensates double-spend victims, in minor units.
    pub pool_minor: i64,
    /// The most that the bank could have to pay under its outstanding double-spend guarantees, in
    /// minor units.
    pub exposure_minor: i64,
}

/// The utilisation of an internal queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct QueueHealth {
    /// The number of queued items.
    pub depth: u64,
    /// The maximum number of queued items.
    pub capacity: u64,
}

/// The health of the journal store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StoreHealth {
    /// The elapsed time of the commit in progress, if any, in milliseconds.
    pub committing_ms: Option<u64>,
}

/// The health of the settlement engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BankHealth {
    /// Whether the bank has stopped signing records for devices because its journal may be missing
    /// recent events, as after a restore from backup. An operator must resume it.
    pub stopped: bool,
    /// The number of events in the journal.
    pub events: u64,
    /// The sequence number of the bank's latest bulletin: a periodic signed broadcast that tells
    /// payees which devices are blocked.
    pub epoch: u32,
    /// The number of submitted offline payments (entries) that cannot be settled yet.
    pub waiting: u64,
    /// The number of offline payments awaiting the outcome of a double-spend case.
    pub contested: u64,
    /// When the oldest offline payment that cannot be settled yet arrived, in Unix seconds.
    pub oldest_waiting: Option<u64>,
    /// When the oldest payment awaiting the outcome of a double-spend case arrived, in Unix
    /// seconds.
    pub oldest_contested: Option<u64>,
}

/// The health of the gateway's peer-to-peer (mesh) node, which syncs offline payments with devices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeHealth {
    /// The number of active peer connections.
    pub links: u64,
    /// The number of devices known to the gateway's peer-to-peer node.
    pub authors: u64,
    /// The number of signed offline payment records that the gateway's peer-to-peer node stores and
    /// relays.
    pub entries: u64,
}
