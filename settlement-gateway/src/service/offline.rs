//! Offline payments: device limits, settlement, double spends and interbank clearing.

pub(crate) mod cards;
pub(crate) mod clearing;
pub(crate) mod covers;
pub(crate) mod double_spends;
pub(crate) mod exposure;
pub(crate) mod grants;
pub(crate) mod imports;
pub(crate) mod integrity;
pub(crate) mod late_payments;
pub(crate) mod liability;
pub(crate) mod limits;
pub(crate) mod online_floor;
pub(crate) mod recalls;
pub(crate) mod renewal;
pub(crate) mod settlement_status;
pub(crate) mod supervised;
pub(crate) mod uploads;
pub(crate) mod villages;
