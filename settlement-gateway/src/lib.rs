//! Settlement gateway: a bank's mesh node, which settles offline payments and serves its HTTP APIs.
//!
//! The settlement rules are in `hundi_journal` and the mesh node is in `hundi_node`. Storage
//! and business logic are in the `hundi-gateway-*` crates. This crate adds, lowest first:
//!
//! - `routes`: the tables of all commands.
//! - `jobs`: background jobs, such as limit renewal and webhook delivery.
//! - `http`: the admin, public and compatibility listeners, and the web pages.
//! - `app`: startup and graceful shutdown.
//!
//! The `cli` folder belongs to the `hundi-gateway` binary.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod app;
pub mod http;
mod jobs;
mod routes;
