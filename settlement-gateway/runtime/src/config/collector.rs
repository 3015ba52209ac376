//! The address of an OpenTelemetry collector.

use axum::http::Uri;
use std::fmt;
use std::str::FromStr;
use thiserror::Error;

/// Whether this build can export traces.
pub const BUILT_IN: bool = cfg!(feature = "otel");

/// Base URL of an OTLP/HTTP trace collector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Collector(String);

/// The text is not a valid collector URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("expected a collector URL such as http://127.0.0.1:4318")]
pub struct ParseCollectorError;

impl FromStr for Collector {
    type Err = ParseCollectorError;
    fn from_str(text: &str) -> Result<Self, ParseCollectorError> {
        let address: Uri = text.parse().map_err(|_| ParseCollectorError)?;
        // Only plain HTTP is supported. A local collector can forward traces over TLS.
        let fits = address.scheme_str() == Some("http") && address.query().is_none();
        if fits {
            Ok(Self(text.trim_end_matches('/').to_owned()))
        } else {
            Err(ParseCollectorError)
        }
    }
}

impl fmt::Display for Collector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn collector_url_must_be_plain_http() {
        for good in ["http://127.0.0.1:4318", "http://collector", "http://[::1]:4318/otlp/"] {
            let collector: Collector = good.parse().unwrap();
            assert_eq!(collector.to_string(), good.trim_end_matches('/'));
        }
        for bad in ["", "on", "127.0.0.1:4318", "https://collector", "http://", "http://a?b", "/a"]
        {
            assert_eq!(bad.parse::<Collector>(), Err(ParseCollectorError), "{bad}");
        }
    }
}
