//! End-to-end tests of the `cluster`, `demo` and `try` commands.
#![allow(clippy::unwrap_used, missing_docs)]

mod cluster;
mod demo;
mod playground;
