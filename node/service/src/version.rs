//! The version and build that every program reports.

use hundi_api::Version;

/// The release, such as `0.2.0`.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The commit of an optimised build, or `debug`. See `build.rs`.
pub const BUILD: &str = env!("HUNDI_BUILD");
/// Both, as `--version` prints them.
pub const FULL: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("HUNDI_BUILD"), ")");

/// Returns both, for an API response.
pub fn current() -> Version {
    Version::new(VERSION, BUILD)
}
