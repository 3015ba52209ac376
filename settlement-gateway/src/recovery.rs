//! Backup, restore and verification of the journal and the database.

pub mod backup;
pub(crate) mod named_grants;
pub(crate) mod operations_file;
pub mod rebuild;
pub mod restore;
pub(crate) mod stale_journal;
mod target;
pub(crate) mod tasks;
pub mod verify;
