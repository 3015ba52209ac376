//! Local clusters of real hundi processes, for demos and tests. [`town`] manages the processes,
//! [`network`] runs a network of any shape,
//! [`playground`] is the interactive demo, [`demo`] is the scripted demo, [`cluster`] is a highly
//! available bank, and [`page`] builds the web wallet. [`command`] exposes them as `hundi-testnet`
//! commands.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod cluster;
pub mod command;
pub mod demo;
pub mod network;
pub mod page;
pub mod playground;
pub mod town;
