//! Driver for a Bluetooth radio that belongs to the embedding application (the *host*), such as the
//! Android app.
//!
//! The host reports radio events and executes commands, both as frames that pass through a
//! [`Host`]. This driver makes every decision. `hosted/frame.rs` defines the frames.

use std::io;

use crate::config::Config;
use crate::handle::{Events, Handle};
use crate::start::StartError;

mod clock;
mod connections;
mod driver;
mod frame;
mod host;
mod nearby;
#[cfg(test)]
mod rig;
mod scanner;
#[cfg(test)]
mod tests;

pub use host::Host;

/// Starts the driver on the current tokio runtime.
///
/// The driver runs until [`Handle::stop`] is called, or all handles or the event receiver are
/// dropped. It then disconnects and stops scanning and advertising.
///
/// A host serves one driver at a time: a second driver starts once the first has stopped, with the
/// last reported adapter state. Android's limits on scan starts and outstanding writes override
/// those in `config`.
///
/// # Errors
/// Fails outside a tokio runtime, or if the system's random number generator fails.
pub fn start(config: Config, host: &Host) -> Result<(Handle, Events), StartError> {
    let runtime = tokio::runtime::Handle::try_current().map_err(io::Error::other)?;
    let (pump, handle, events) =
        driver::pump(clock::now_ms(), config.radio, crate::pump::entropy()?);
    let host = host.clone();
    runtime.spawn(async move {
        driver::Driver::attach(host, pump, config.channels).await.run().await;
    });
    Ok((handle, events))
}
