//! Mesh API types: node status, alerts, data use, peers and file import.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::net::SocketAddr;
use serde::{Deserialize, Serialize};

/// Node status (`GET /v1/status`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Status {
    /// The network's id.
    pub network: String,
    /// The device's author, as `BANK-KEY`.
    pub author: Option<String>,
    /// The device's X25519 public key.
    pub sealing_key: String,
    /// Digest of the replicated data. Nodes that are in sync have equal digests.
    pub digest: String,
    /// Addresses on which the node listens for peers.
    #[cfg_attr(feature = "describe", schema(value_type = Vec<String>))]
    pub listen: Vec<SocketAddr>,
    /// Number of known authors.
    pub authors: u64,
    /// Number of stored entries.
    pub entries: u64,
    /// Number of records cached on a best-effort basis, in addition to the replicated ones.
    pub cached: u64,
    /// Authors against which the node holds a double-spend proof.
    pub proofs: Vec<String>,
    /// Authors frozen by their banks.
    pub frozen: Vec<String>,
    /// Number of conflicts between a bank's signed records, stored as evidence.
    pub bank_faults: u64,
    /// Number of open links.
    pub links: u64,
    /// Whether signing is permanently disabled because the key was used on another device.
    pub stopped: bool,
    /// Whether signing is disabled because the wallet was copied or restored from a backup.
    #[serde(default)]
    pub copied: bool,
    /// Bluetooth status; null if Bluetooth is not enabled.
    #[serde(default)]
    pub bluetooth: Option<Bluetooth>,
    /// Village box status; absent unless the node runs as a box.
    #[serde(default, rename = "box", skip_serializing_if = "Option::is_none")]
    pub near: Option<BoxStatus>,
    /// State of the freeze list, and the resource limits that the node has reached.
    #[serde(default)]
    pub mesh: MeshHealth,
}

/// How up to date a device's list of frozen and double-spending devices is (`GET /v1/alerts`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Alerts {
    /// Number of frozen or double-spending devices whose spending grants have not expired.
    pub live: u64,
    /// The bank's time when the list was last complete, in Unix seconds; null if it never was.
    pub as_of: Option<u64>,
}

/// The device's clock (`GET /v1/time`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct DeviceTime {
    /// The current time, corrected to the bank's clock, in Unix seconds.
    pub time: u64,
}

/// A node's freezes and double-spend proofs, and the resource limits that it has reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct MeshHealth {
    /// The unexpired freezes and double-spend proofs.
    pub alerts: Alerts,
    /// How often each limit was reached since the start, by name. Zero counts are omitted.
    pub limits_reached: BTreeMap<String, u64>,
    /// The village (a named group of nearby nodes) whose records the node exchanges by radio.
    /// Absent if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub village: Option<String>,
    /// Whether this is an archive node: it holds all of a gateway's records, and gives each peer only
    /// those that concern it.
    #[serde(default)]
    pub is_archive: bool,
    /// The number of other devices' letters that this node has yet to bring to their bank.
    #[serde(default)]
    pub mail_for_bank: u64,
    /// The number of the bank's letters that it holds for other devices.
    #[serde(default)]
    pub mail_for_devices: u64,
}

/// Whether the current network costs money.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum Metered {
    /// Use the operating system's setting.
    #[default]
    Auto,
    /// Treat every network as metered.
    Yes,
    /// Treat no network as metered.
    No,
}

/// A device's use of mobile data (`GET /v1/data-plan`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct DataUse {
    /// Bytes a day for other people's payments on a metered network; 0 carries them on Wi-Fi only.
    pub budget_bytes_per_day: u32,
    /// Bytes of the daily budget used since midnight UTC.
    pub used_today_bytes: u32,
    /// Number of other payers whose payments wait for lack of budget.
    pub payers_waiting: u64,
    /// The setting that says whether networks are metered.
    pub metered: Metered,
    /// Whether the current network counts as metered.
    pub is_metered: bool,
    /// Whether the link to the bank stays open on a metered network.
    pub stay_connected: bool,
    /// Whether the link to the bank is closed to save data, and not because of a failure.
    pub is_resting: bool,
}

/// Changes the given settings of [`DataUse`] (`POST /v1/data-plan`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
pub struct DataPlanChange {
    /// Bytes a day for other people's payments on a metered network.
    pub budget_bytes_per_day: Option<u32>,
    /// Whether networks are metered.
    pub metered: Option<Metered>,
    /// Whether the link to the bank stays open on a metered network.
    pub stay_connected: Option<bool>,
}

/// Status of a village box, which relays payments between phones on a local network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = Near))]
pub struct BoxStatus {
    /// Names by which phones identify the box, one per address.
    pub names: Vec<String>,
    /// Number of connected phones.
    pub phones: u64,
    /// Number of payments awaiting delivery to their payees.
    pub letters: u64,
}

/// State of the Bluetooth adapter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(tag = "state", rename_all = "lowercase")]
pub enum Bluetooth {
    /// The daemon is looking for the adapter.
    Starting,
    /// The adapter is in use.
    On {
        /// Adapter name, such as `hci0`.
        adapter: String,
        /// The L2CAP channel that peers can connect to.
        psm: Option<u16>,
    },
    /// The adapter is missing or powered off.
    Off {
        /// The cause and how to fix it.
        reason: String,
    },
}

/// Connected peers (`GET /v1/peers`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Peers {
    /// One row for each link.
    pub peers: Vec<Peer>,
    /// Addresses of recently seen nodes of other networks. No data is exchanged with them.
    #[serde(default)]
    #[cfg_attr(feature = "describe", schema(value_type = Vec<String>))]
    pub other_networks: Vec<SocketAddr>,
}

/// A connected peer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Peer {
    /// Link ID.
    pub link: u64,
    /// The peer's address.
    pub address: String,
    /// Whether both nodes hold the same data; null until they have compared.
    pub in_sync: Option<bool>,
    /// Connection time, in Unix seconds.
    pub since: u64,
}

/// Sets the peer allowlist (`POST /v1/reach`).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Reach {
    /// Allowed peer addresses; null allows all.
    #[cfg_attr(feature = "describe", schema(value_type = Option<Vec<String>>))]
    pub reach: Option<Vec<SocketAddr>>,
}

/// Connects to a peer (`POST /v1/dial`).
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Dial {
    /// The peer's address, as `IP:PORT`.
    #[cfg_attr(feature = "describe", schema(value_type = String))]
    pub address: SocketAddr,
}

/// Result of `POST /v1/import`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Imported {
    /// Number of new items.
    pub new: u64,
    /// Number of duplicate or obsolete items.
    pub known: u64,
    /// Number of rejected items.
    pub refused: u64,
    /// Whether the file was complete and undamaged.
    pub whole: bool,
}
