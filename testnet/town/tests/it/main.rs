//! Tests of what people watch, as they type it.
#![allow(clippy::unwrap_used, missing_docs)]

mod cluster;
mod demo;
mod table;
