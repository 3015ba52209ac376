//! What a node knows, whom it meets, and what it takes as a file.

use alloc::string::String;
use alloc::vec::Vec;
use core::net::SocketAddr;
use serde::{Deserialize, Serialize};

/// `GET /v1/status`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Status {
    /// The network's id.
    pub network: String,
    /// The device's author, as `BANK-KEY`.
    pub author: Option<String>,
    /// Its X25519 key.
    pub sealing_key: String,
    /// The digest of what it carries: equal on nodes that hold the same.
    pub digest: String,
    /// Where it listens for others.
    #[cfg_attr(feature = "describe", schema(value_type = Vec<String>))]
    pub listen: Vec<SocketAddr>,
    /// Authors that it knows.
    pub authors: u64,
    /// Entries that it carries.
    pub entries: u64,
    /// What it carries besides, best effort.
    pub cached: u64,
    /// Authors that it holds a proof against.
    pub proofs: Vec<String>,
    /// Authors that their banks have frozen.
    pub frozen: Vec<String>,
    /// Contradictions of banks that it keeps as evidence.
    pub bank_faults: u64,
    /// Links that are up.
    pub links: u64,
    /// Whether its key has signed elsewhere: it never signs again.
    pub stopped: bool,
    /// How Bluetooth is; none where it is not used.
    #[serde(default)]
    pub bluetooth: Option<Bluetooth>,
    /// How it is as a village's box; none where it is none.
    #[serde(default, rename = "box", skip_serializing_if = "Option::is_none")]
    pub near: Option<Near>,
}

/// How a village's box is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Near {
    /// How phones know it: a name for each of its addresses.
    pub names: Vec<String>,
    /// Phones that are linked with it.
    pub phones: u64,
    /// Payments that wait for their payees.
    pub letters: u64,
}

/// How a Bluetooth adapter is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(tag = "state", rename_all = "lowercase")]
pub enum Bluetooth {
    /// It is being looked for.
    Starting,
    /// It is used.
    On {
        /// Its name.
        adapter: String,
        /// The L2CAP channel that others may use.
        psm: Option<u16>,
    },
    /// It is not there, or off.
    Off {
        /// Why, and what to do.
        reason: String,
    },
}

/// `GET /v1/peers`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Peers {
    /// One row for each link.
    pub peers: Vec<Peer>,
    /// Where nodes of other networks were met last: with them nothing is exchanged.
    #[serde(default)]
    #[cfg_attr(feature = "describe", schema(value_type = Vec<String>))]
    pub other_networks: Vec<SocketAddr>,
}

/// A node in contact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Peer {
    /// The link.
    pub link: u64,
    /// Where it is.
    pub address: String,
    /// Whether both hold the same; none before they have compared.
    pub in_sync: Option<bool>,
    /// Since when.
    pub since: u64,
}

/// `POST /v1/reach`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Reach {
    /// The only addresses to be in contact with; null allows all.
    #[cfg_attr(feature = "describe", schema(value_type = Option<Vec<String>>))]
    pub reach: Option<Vec<SocketAddr>>,
}

/// `POST /v1/dial`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Dial {
    /// Whom to look for.
    #[cfg_attr(feature = "describe", schema(value_type = String))]
    pub address: SocketAddr,
}

/// What `POST /v1/import` came to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Imported {
    /// Items that are new here.
    pub new: u64,
    /// Items that were here, or are of no use any more.
    pub known: u64,
    /// Items that could not be taken.
    pub refused: u64,
    /// Whether the file was whole.
    pub whole: bool,
}
