//! Test harness: real browsers, a fake camera, a switchable TCP proxy, gateways and village hubs
//! (boxes).

pub mod browser;
pub mod camera;
pub mod test_bank;
pub mod village;

pub use crate::town::tcp_proxy;

#[doc(hidden)]
pub use self::test_bank as counter;

#[doc(hidden)]
pub use self::tcp_proxy as road;
