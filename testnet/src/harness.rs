//! Test harness: real browsers, a fake camera, a switchable TCP proxy, gateways and village hubs
//! (boxes).

pub mod browser;
pub mod camera;
pub mod counter;
pub mod road;
pub mod village;
