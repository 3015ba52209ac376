//! Test harness: real browsers, a fake camera, a switchable TCP proxy, gateways and village hubs
//! (boxes).

pub mod browser;
pub mod camera;
pub mod test_bank;
pub mod village;

pub use crate::town::tcp_proxy;
