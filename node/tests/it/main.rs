//! Tests of the node through its public interface.
#![allow(clippy::unwrap_used, missing_docs)]

mod bluetooth;
mod command_line;
mod device;
mod idle;
mod keys;
mod request_links;
mod restored;
mod store;
mod store_model;
mod unreadable;
