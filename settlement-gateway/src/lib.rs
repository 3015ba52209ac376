//! Settlement gateway: a bank's mesh node, which settles offline payments and serves its HTTP APIs.
//!
//! The settlement rules are in `hundi_journal` and the mesh node is in `hundi_node`. This crate
//! adds storage, banking services and listeners. Its modules, lowest layer first:
//!
//! - `base`: clock, size limits, ids and formatting.
//! - `dto`: API request and response types.
//! - `keys`: signing keys, certificates and HSM access.
//! - `storage`: the event journal and the customer database.
//! - `config`: settings and their validation.
//! - `telemetry`: health checks, metrics and traces.
//! - `bank`: the single thread that writes the books, and its link to the mesh.
//! - `recovery`: backup, rebuild and journal verification.
//! - `service`: business logic, including authentication, payments, risk and approvals.
//! - `jobs`: background jobs, such as limit renewal and webhook delivery.
//! - `http`: the admin, public and compatibility listeners.
//! - `app`: startup and graceful shutdown.
//!
//! `conformance` is the test suite for storage engines, and `old_paths` re-exports former module
//! paths. The `cli` folder belongs to the `hundi-gateway` binary.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod app;
pub mod bank;
pub mod base;
pub mod config;
#[cfg(any(test, feature = "conformance"))]
pub mod conformance;
pub mod dto;
pub mod http;
mod jobs;
pub mod keys;
mod old_paths;
pub mod recovery;
mod service;
pub mod storage;
pub mod telemetry;

#[doc(hidden)]
pub use old_paths::{
    audit, backup, clock, earlier, newer, payment_id, people, rebuild, register, store, traces,
    wire, words, zone,
};
