//! Drives: a whole device in the page of a phone. The page's worker owns disk, clock, randomness and socket, and calls
//! [`phone::Phone`] with what happened; what that says is carried out in order: first the log, then everything else.
//!
//! [`log`] is the format on disk, [`call`] what worker and device say to each other, [`exports`] the two functions that
//! a browser sees. What is signed and accepted is decided in `hundi-engine`, what the page is answered in
//! `hundi-service`, as on every other device.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod call;
pub mod exports;
pub mod log;
mod member;
pub mod phone;
mod routes;
mod shelf;
mod vouchers;
