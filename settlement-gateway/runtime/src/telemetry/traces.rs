//! Distributed tracing of HTTP requests and of payments submitted over the peer-to-peer mesh, from
//! arrival to the journal commit. Traces go to a shared collector, so like logs they contain IDs,
//! but never names, amounts, keys or encrypted content.
//!
//! Export requires the `otel` feature. Without it, the tracing hooks are no-ops.

#[cfg(feature = "otel")]
pub mod export;

use crate::config::collector::Collector;
use crate::config::settings::Settings;
use crate::keys::KeysError;
#[cfg(feature = "otel")]
pub use export::{Part, answered, follow};
use hundi_node_runtime::home::Home;
use hundi_node_runtime::telemetry;
#[cfg(not(feature = "otel"))]
pub use silent::{Part, answered, follow};
use thiserror::Error;

/// An error starting the trace exporter.
#[derive(Debug, Error)]
pub enum StartTracesError {
    /// The bank number, which is attached to every trace, could not be read.
    #[error(transparent)]
    Keys(#[from] KeysError),
    /// The exporter rejected its configuration.
    #[error(
        "cannot export traces to {collector} ({reason}): check the `traces` setting and the OTEL_* environment variables"
    )]
    Exporter {
        /// The configured collector address.
        collector: Collector,
        /// The exporter's error message.
        reason: String,
    },
}

/// Handle to the process's trace exporter, if one is configured.
#[derive(Debug, Default)]
pub struct Traces {
    #[cfg(feature = "otel")]
    exporting: Option<export::Exporting>,
}

impl Traces {
    /// Initialises logging, and starts trace export if a collector is configured.
    ///
    /// # Errors
    /// Returns [`StartTracesError`] if export cannot start. Logging is then not initialised either.
    #[cfg_attr(
        not(feature = "otel"),
        expect(unused_variables, reason = "only trace export needs `home`")
    )]
    pub fn start(settings: &Settings, home: &Home) -> Result<Self, StartTracesError> {
        #[cfg(feature = "otel")]
        if let Some(collector) = &settings.traces {
            let exporting = Some(export::start(collector, settings, home)?);
            return Ok(Self { exporting });
        }
        telemetry::start_as(settings.log_format, settings.log_levels.as_ref());
        Ok(Self::default())
    }

    /// Flushes pending spans with a short timeout and stops the exporter.
    pub fn finish(self) {
        #[cfg(feature = "otel")]
        if let Some(exporting) = self.exporting {
            exporting.finish();
        }
    }
}

/// No-op tracing hooks for builds without the `otel` feature.
#[cfg(not(feature = "otel"))]
mod silent {
    use axum::http::HeaderMap;
    use tracing::Span;

    pub fn follow(_: &Span, _: &HeaderMap, _: impl FnOnce() -> String) {}

    pub fn answered(_: &Span, _: u16) {}

    pub struct Part;

    impl Part {
        pub(crate) fn begin(_: &Span, _: &'static str) -> Self {
            Self
        }

        pub(crate) fn end(self) {}
    }
}
