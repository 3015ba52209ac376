//! Gateway administration: status, upgrades, resuming after a halt, crash reports and the sandbox
//! controls.

pub mod archive;
pub mod backups;
pub mod clock;
pub mod crashes;
pub mod doctor;
pub mod expiring_keys;
pub mod offsite;
mod protection;
pub mod restores;
pub mod resume;
pub mod sandbox;
pub mod status;
