//! Fault injection against real processes and disks: the chaos test and the power-cut test.

pub mod chaos;
pub mod power_cut;
