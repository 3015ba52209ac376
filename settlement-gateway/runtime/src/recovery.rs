//! Backup, restore and verification of the journal and the database.

pub mod backup;
pub mod encrypted;
pub mod files;
pub mod named_grants;
pub mod new_books;
pub mod offsite;
pub mod operations_file;
pub mod rebuild;
pub mod restore;
mod secrets;
pub mod stale_journal;
mod target;
pub mod tasks;
pub mod verify;
