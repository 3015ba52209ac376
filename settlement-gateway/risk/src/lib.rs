//! Risk scoring, offline limits and fraud rules (docs/operating/risk.md).
//!
//! An account's history ([`life`]) yields scoring inputs ([`facts`]). A scorecard ([`card`]) turns
//! them into a score, which sets a [`limit`]. [`rules`] screen individual payments. A scorecard is
//! written by hand or trained ([`train`]) on labelled [`cases`].
//!
//! This crate does no IO and reads no clock.

#![allow(clippy::float_arithmetic, reason = "scores and distances; sums stay whole numbers")]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod card;
pub mod cases;
pub mod facts;
pub mod figures;
pub mod flows;
pub mod life;
pub mod limit;
pub mod place;
pub mod plot;
pub mod rules;
pub mod train;

/// Seconds in a day.
pub const DAY: u64 = 86_400;
