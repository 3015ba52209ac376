//! Gateway administration: status, upgrades, resuming after a halt, crash reports and the sandbox
//! controls.

pub(crate) mod clock;
pub(crate) mod crashes;
mod protection;
pub(crate) mod restores;
pub(crate) mod resume;
pub(crate) mod sandbox;
pub(crate) mod status;
pub(crate) mod upgrade;
