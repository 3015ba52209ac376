//! The engine through its public interface: several devices, a bank, stores that acknowledge when
//! told to, and links that can be cut.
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
