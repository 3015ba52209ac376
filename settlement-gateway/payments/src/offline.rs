//! Offline payments: device limits, settlement, double spends and interbank clearing.

pub(crate) mod advances;
pub mod agents;
pub mod cards;
pub mod clearing;
pub mod covers;
pub mod double_spends;
pub mod exposure;
pub mod grants;
pub mod imports;
pub mod integrity;
pub mod late_payments;
pub mod liability;
pub mod limits;
pub mod lost_devices;
pub mod online_floor;
pub mod recalls;
pub mod refusals;
pub mod remittances;
pub mod renewal;
pub mod settlement_status;
pub mod supervised;
pub(crate) mod uploads;
pub mod villages;
