//! Start-up of the native Bluetooth driver.

use std::io;

use thiserror::Error;

use crate::config::Config;
use crate::handle::{Events, Handle};

/// Reason why the Bluetooth transport failed to start.
#[derive(Debug, Error)]
pub enum StartError {
    /// The system's random number generator failed.
    #[error("cannot read random bytes: {0}")]
    Entropy(#[from] getrandom::Error),
    /// The thread or async runtime is unavailable, or the platform has no native driver.
    #[error("cannot start the driver: {0}")]
    Thread(#[from] io::Error),
}

/// Starts the Bluetooth transport on its own thread.
///
/// The transport runs until [`Handle::stop`] is called, or all handles or the event receiver are
/// dropped. A missing adapter or daemon is not fatal: the transport reports [`crate::Event::Off`]
/// and resumes once they are available.
///
/// # Errors
/// Fails, leaving nothing running, if randomness or a thread is unavailable. Always fails on
/// platforms other than Linux, which use [`crate::hosted::start`].
pub fn start(config: Config) -> Result<(Handle, Events), StartError> {
    #[cfg(target_os = "linux")]
    return crate::bluez::start(config);
    #[cfg(not(target_os = "linux"))]
    {
        drop(config);
        Err(io::Error::new(io::ErrorKind::Unsupported, "BlueZ requires Linux").into())
    }
}
