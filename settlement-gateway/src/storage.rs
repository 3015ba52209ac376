//! Persistence: the journal, which decides who owns money, and the database for everything else.

pub mod db;
pub mod journal;
pub(crate) mod mirror;
pub mod paths;
pub mod stale_marker;
