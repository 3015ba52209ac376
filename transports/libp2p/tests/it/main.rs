//! Integration tests over real TCP: on loopback, and in private network namespaces for mDNS.
#![allow(clippy::unwrap_used, missing_docs)]

mod conformance;
mod gossip;
mod gossip_gate;
mod kit;
mod links;
mod listed;
mod mdns;
mod reach;
mod redial;
