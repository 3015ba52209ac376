//! Progress messages for the terminal.

use std::time::Instant;

/// Prints progress messages to standard error, prefixed with the elapsed time.
#[derive(Debug)]
pub struct Progress(Instant);

impl Progress {
    /// Creates a printer that measures elapsed time from `start`.
    pub fn new(start: Instant) -> Self {
        Self(start)
    }

    /// Returns the elapsed time, in milliseconds.
    pub fn elapsed_ms(&self) -> u64 {
        u64::try_from(self.0.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Prints one progress line.
    pub fn say(&self, line: &str) {
        let seconds = hundi_decimal::format(self.elapsed_ms() / 100, 1);
        eprintln!("[{seconds:>5} s] {line}");
    }
}
