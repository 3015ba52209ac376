//! Polling, with a timeout that only a failure reaches.

use crate::process::pause;
use anyhow::{Result, ensure};
use hundi_transports::conformance::PATIENCE;
use std::time::{Duration, Instant};

/// The longest extra delay between two attempts of [`poll`].
const BACKOFF_MAX: Duration = Duration::from_millis(175);

/// Polls `look` until its value satisfies `enough` or the timeout expires. Returns the time taken
/// (`None` on timeout) and the last value.
///
/// # Errors
/// Fails if `look` fails, or on interruption.
pub fn wait_until<T>(
    mut look: impl FnMut() -> Result<T>,
    enough: impl Fn(&T) -> bool,
) -> Result<(Option<Duration>, T)> {
    let start = Instant::now();
    loop {
        let seen = look()?;
        if enough(&seen) {
            return Ok((Some(start.elapsed()), seen));
        }
        if start.elapsed() > PATIENCE {
            return Ok((None, seen));
        }
        pause()?;
    }
}

/// Polls `look` until it returns a value. It backs off, to stay within the gateway's rate limits.
///
/// # Errors
/// Fails on timeout, naming `what`; if `look` fails; or on interruption.
pub fn poll<T>(what: &str, mut look: impl FnMut() -> Result<Option<T>>) -> Result<T> {
    let start = Instant::now();
    loop {
        if let Some(found) = look()? {
            return Ok(found);
        }
        ensure!(start.elapsed() < PATIENCE, "timed out waiting for: {what}");
        std::thread::sleep(BACKOFF_MAX.min(start.elapsed() / 4));
        pause()?;
    }
}

/// Like [`poll`], for a condition.
///
/// # Errors
/// See [`poll`].
pub fn poll_until(what: &str, mut holds: impl FnMut() -> Result<bool>) -> Result<()> {
    poll(what, || Ok(holds()?.then_some(())))
}

/// Like [`poll`], for tests: it panics on timeout.
#[track_caller]
pub fn wait_for<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    match poll(what, || Ok(look())) {
        Ok(found) => found,
        Err(error) => panic!("{error:#}"),
    }
}

/// Like [`wait_for`], for a condition.
#[track_caller]
pub fn until(what: &str, mut holds: impl FnMut() -> bool) {
    wait_for(what, || holds().then_some(()));
}
