//! Decides: one whole device of the hundi mesh, minus IO.
//!
//! [`Engine::handle`] takes the time, fresh entropy and one [`Input`], and returns what the driver
//! does next, as [`Outputs`]. Sockets, files, clocks and randomness are left to whoever drives it; [`output`] says what is
//! asked of a driver. Three owners have what a device knows, and the engine passes news between them: the relay (what is
//! carried for everybody), the wallet (what is this device's own) and the links. A village's box has a post office besides.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]

extern crate alloc;

pub mod ask;
pub mod board;
mod config;
mod engine;
mod error;
pub mod input;
pub mod limits;
mod links;
mod load;
mod message;
mod offer;
mod open;
pub mod output;
pub mod parcel;
mod payment;
mod post;
mod prove;
mod relay;
mod step;
pub mod wallet;

pub use config::Config;
pub use engine::{Engine, Status};
pub use error::LoadError;
pub use input::{Command, Input, LinkId, LinkKind};
pub use links::Peer;
pub use open::Opening;
pub use output::{Acceptance, Answer, Event, Output, Outputs, Payload, Write};
pub use wallet::Keys;
