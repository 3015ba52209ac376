//! Gateway administration: status, upgrades, resuming after a halt, crash reports and the sandbox
//! controls.

pub mod clock;
pub mod crashes;
mod protection;
pub mod restores;
pub mod resume;
pub mod sandbox;
pub mod status;
pub mod upgrade;
