//! Device runtime: durable store, daemon, local API and the `hundi` CLI.
//!
//! [`store`] provides crash-safe storage. [`daemon`] owns the engine and connects it to the store
//! and the network. [`api`] serves the local API, and [`client`] calls it. [`home`] and [`device`]
//! manage the data directory and keys. [`bank`] connects an enrolled device to its bank.
//! All decisions to accept, sign or forward are made in
//! `hundi-engine`.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod api;
pub mod bank;
pub mod device;
pub mod manual;
pub mod pages;
pub mod phone_listener;
pub mod printable;
pub mod qr;
pub mod runtime;
pub mod websocket;

/// The protocol engine, re-exported for programs that embed a node, such as the gateway.
pub use hundi_engine as engine;
pub use hundi_node_runtime::{
    client, command_line, daemon, disk, encryption, help, home, restore_detection, serve, store,
    telemetry, village,
};
pub use hundi_service::enrolment::parse_invitation;
/// Re-export of the path parameter parser used by the wallet routes.
pub use hundi_service::routes::named;
pub use hundi_service::{duration, link, money, origin, pasted};
/// Re-exports of the multi-part QR code format and the export file container.
pub use hundi_transports::{code, container};
