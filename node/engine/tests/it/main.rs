//! Integration tests of the engine's public API, with simulated devices, a mock bank, manually
//! acknowledged stores and links that can be cut.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub)]

mod alerts;
mod bank;
mod boundary;
mod carried;
mod chaos;
mod cheats;
mod crowd;
mod device;
mod durability;
mod evidence;
mod foresee;
mod forks;
mod gateways;
mod links;
mod names;
mod news;
mod outcomes;
mod parts;
mod payments;
mod refunds;
mod renewal;
mod retention;
mod scopes;
mod uplink;
mod village;
mod world;
