//! Integration tests of the engine's public API. They use simulated devices, a mock bank, links
//! that can be cut, and stores whose writes complete only when the test allows.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub)]

mod acceptance;
mod advance;
mod alerts;
mod archive;
mod archive_node;
mod bank;
mod boundary;
mod chaos;
mod couriers;
mod cover;
mod device;
mod durability;
mod equivocation;
mod evidence;
mod fan_out;
mod gateways;
mod interbank;
mod links;
mod mail;
mod mailbox;
mod malicious_payer;
mod names;
mod notifications;
mod outages;
mod outcomes;
mod parts;
mod payments;
mod prefetch;
mod refunds;
mod renewal;
mod retention;
mod scopes;
mod suspension;
mod uplink;
mod world;
