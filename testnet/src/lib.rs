//! Judges: local networks of real hundi processes, broken on purpose and judged.
//!
//! [`chaos`] breaks real programs under load and [`power_cut`] their stores, with payments that [people](hundi_people)
//! sign; [`hundi_town`] has the [`town`] that all of them use to run real programs here and to say what came out, and what
//! people watch: [`table`], [`demo`] and [`page`];
//! [`sim`] lives through thousands of worse mornings in one thread and judges every step;
//! [`ble`] has devices pay each other by Bluetooth, in a machine of its own; [`mod@bench`] measures what a
//! sync session costs beside its peers. [`sync_peer`] is the other way
//! round: our side of a session, for somebody else to judge or to be judged by. Nothing here decides what is
//! right about money: it compares what the programs say with what a script says must come out.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod bench;
pub mod ble;
pub mod browser;
pub mod camera;
pub mod chaos;
pub mod counter;
pub mod heap;
pub mod power_cut;
pub mod road;
pub mod sim;
pub mod sync_peer;
pub mod village;

pub use hundi_town::{demo, page, table, town};
