//! Settlement gateway: a bank's mesh node, which settles offline payments and serves its HTTP APIs.
//!
//! The settlement rules are in `hundi_journal` and the mesh node is in `hundi_node`. Storage
//! and business logic are in the internal `hundi-gateway-*` crates. This crate adds, lowest first:
//!
//! - `routes`: the tables of all commands.
//! - `jobs`: background jobs, such as limit renewal and webhook delivery.
//! - `http`: the admin, public and compatibility listeners, and the web pages.
//! - `app`: startup and graceful shutdown.
//!
//! `reexports` lists the internal crates' stable items, and `old_paths` their former paths. The
//! `cli` folder belongs to the `hundi-gateway` binary.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod app;
pub mod http;
mod jobs;
mod old_paths;
mod reexports;
mod routes;
mod wallet_text;

#[cfg(any(test, feature = "conformance"))]
pub use reexports::conformance;
pub use reexports::{bank, base, config, dto, keys, recovery, storage, telemetry};

#[doc(hidden)]
pub use old_paths::{
    audit, backup, clock, earlier, newer, payment_id, people, rebuild, register, store, traces,
    wire, words, zone,
};
