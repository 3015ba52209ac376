//! Logging to standard error, as text or JSON lines, filtered by `RUST_LOG` (default: warnings).
//! Logs contain IDs, but never names, amounts, keys or sealed content.

use std::io::IsTerminal;
use std::str::FromStr;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, Registry, fmt};

/// Default log filter.
const DEFAULT_FILTER: &str = "warn,libp2p_gossipsub=error";

/// Log output format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

/// A validated log filter in `RUST_LOG` syntax, such as `warn,hundi_gateway=info`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Levels(String);

impl Levels {
    /// Returns the filter's original text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The text is not a valid log filter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected log levels such as warn,hundi_gateway=info")]
pub struct ParseLevelsError;

impl FromStr for Levels {
    type Err = ParseLevelsError;
    fn from_str(text: &str) -> Result<Self, ParseLevelsError> {
        EnvFilter::try_new(text).map_err(|_| ParseLevelsError)?;
        Ok(Self(text.to_owned()))
    }
}

/// Starts logging as text; later calls do nothing.
pub fn start() {
    start_as(LogFormat::Text, None);
}

/// Starts logging; later calls do nothing. If `levels` is `None`, `RUST_LOG` applies.
pub fn start_as(format: LogFormat, levels: Option<&Levels>) {
    let subscriber =
        fmt().with_env_filter(filter(levels)).with_writer(std::io::stderr).with_ansi(has_colours());
    // Fails only if logging has been started already.
    drop(match format {
        LogFormat::Text => subscriber.try_init(),
        LogFormat::Json => subscriber.json().try_init(),
    });
}

/// Like [`start_as`], with an additional tracing layer, `other`, to which the log filter does not
/// apply.
pub fn start_beside(
    other: impl Layer<Registry> + Send + Sync,
    format: LogFormat,
    levels: Option<&Levels>,
) {
    let registry = tracing_subscriber::registry().with(other);
    let (log, filter) = (fmt::layer().with_writer(std::io::stderr), filter(levels));
    let log = log.with_ansi(has_colours());
    // Fails only if logging has been started already.
    drop(match format {
        LogFormat::Text => registry.with(log.with_filter(filter)).try_init(),
        LogFormat::Json => registry.with(log.json().with_filter(filter)).try_init(),
    });
}

/// Returns whether to use colour: standard error is a terminal and `NO_COLOR` is unset or empty
/// (<https://no-color.org>).
fn has_colours() -> bool {
    let unwanted = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    std::io::stderr().is_terminal() && !unwanted
}

fn filter(levels: Option<&Levels>) -> EnvFilter {
    let levels = levels.cloned().or_else(|| std::env::var("RUST_LOG").ok()?.parse().ok());
    EnvFilter::new(levels.as_ref().map_or(DEFAULT_FILTER, Levels::as_str))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crate_name_selects_logs_of_its_nested_crates() {
        let levels = "warn,hundi_node=debug".parse().unwrap();
        let _guard = tracing_subscriber::registry().with(filter(Some(&levels))).set_default();
        assert!(tracing::enabled!(target: "hundi_node_runtime::store", tracing::Level::DEBUG));
        assert!(!tracing::enabled!(target: "hundi_node_runtime::store", tracing::Level::TRACE));
        assert!(!tracing::enabled!(target: "hundi_engine", tracing::Level::DEBUG));
    }
}
