//! OpenTelemetry trace export by OTLP over HTTP, on a dedicated thread. Spans are dropped when its
//! queue is full, so requests never wait for the collector.

use super::StartTracesError;
use crate::config::collector::Collector;
use crate::config::settings::Settings;
use crate::keys;
use axum::http::HeaderMap;
use hundi_node_runtime::home::Home;
use hundi_node_runtime::telemetry;
use opentelemetry::propagation::{Extractor, TextMapPropagator};
use opentelemetry::trace::{Status, TraceContextExt, Tracer, TracerProvider};
use opentelemetry::{Context, KeyValue};
use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig, WithHttpConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{Sampler, SdkTracer, SdkTracerProvider};
use std::pin::Pin;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tracing::{Level, Span};
use tracing_opentelemetry::OpenTelemetrySpanExt;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::Targets;

/// The only crate whose spans and events are exported. Those of dependencies have not been checked
/// for sensitive data.
const TRACED: &str = "hundi_gateway";
/// Timeout for sending one batch of spans to the collector.
const EXPORT_TIME_MAX: Duration = Duration::from_secs(5);
/// Timeout for flushing spans at shutdown. It is short because the flush follows request draining,
/// and a process supervisor may soon kill the gateway.
const FAREWELL_TIME_MAX: Duration = Duration::from_secs(2);

/// The tracer for child spans that appear in traces but not in logs.
static TRACER: OnceLock<SdkTracer> = OnceLock::new();

/// Handle to the running trace exporter.
#[derive(Debug)]
pub(super) struct Exporting(SdkTracerProvider);

impl Exporting {
    pub(super) fn finish(self) {
        if let Err(error) = self.0.shutdown_with_timeout(FAREWELL_TIME_MAX) {
            tracing::warn!(%error, "failed to flush traces at shutdown");
        }
    }
}

pub(super) fn start(
    collector: &Collector,
    settings: &Settings,
    home: &Home,
) -> Result<Exporting, StartTracesError> {
    let bank = keys::number(home)?;
    let exporter = SpanExporter::builder()
        .with_http()
        .with_http_client(Post::new())
        .with_protocol(Protocol::HttpBinary)
        .with_endpoint(format!("{collector}/v1/traces"))
        .with_timeout(EXPORT_TIME_MAX)
        .build()
        .map_err(|error| {
            let (collector, reason) = (collector.clone(), error.to_string());
            StartTracesError::Exporter { collector, reason }
        })?;
    let resource = Resource::builder().with_service_name("hundi-gateway").with_attributes([
        KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
        KeyValue::new("hundi.bank", i64::from(bank.0)),
    ]);
    // The ratio applies to new traces only: a caller's sampling decision takes precedence.
    let sampler = Sampler::TraceIdRatioBased(share(settings.traces_percent));
    let provider = SdkTracerProvider::builder()
        .with_resource(resource.build())
        .with_sampler(Sampler::ParentBased(Box::new(sampler)))
        .with_batch_exporter(exporter)
        .build();
    let tracer = provider.tracer(TRACED);
    let layer = tracing_opentelemetry::layer()
        .with_tracer(tracer.clone())
        .with_location(false)
        .with_threads(false)
        .with_tracked_inactivity(false)
        .with_filter(Targets::new().with_target(TRACED, Level::DEBUG));
    telemetry::start_beside(layer, settings.log_format, settings.log_levels.as_ref());
    // If tracing is initialised twice, the first tracer stays in use.
    drop(TRACER.set(tracer));
    Ok(Exporting(provider))
}

#[expect(clippy::float_arithmetic, reason = "a sampling ratio, not a monetary amount")]
fn share(percent: u8) -> f64 {
    f64::from(percent) / 100.0
}

/// Names a request's span and attaches it to the trace in the `traceparent` header, or starts a new
/// trace. Call this before logging anything in the span.
pub fn follow(span: &Span, headers: &HeaderMap, name: impl FnOnce() -> String) {
    if TRACER.get().is_none() {
        return;
    }
    let parent =
        TraceContextPropagator::new().extract_with_context(&Context::new(), &Parent(headers));
    // This fails only if the span is not being traced.
    if span.set_parent(parent).is_ok() {
        span.record("otel.kind", "server");
        span.context().span().update_name(name());
    }
}

/// Records the HTTP response status on the span, and marks 5xx responses as errors.
pub fn answered(span: &Span, status: u16) {
    span.set_attribute("status", i64::from(status));
    if status >= 500 {
        span.set_status(Status::error(""));
    }
}

/// Extracts only the `traceparent` header: trace ID, parent ID and sampling flag. `tracestate` is
/// ignored to keep caller-controlled text out of traces.
struct Parent<'a>(&'a HeaderMap);

impl Extractor for Parent<'_> {
    fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).filter(|_| key == "traceparent")?.to_str().ok()
    }

    fn keys(&self) -> Vec<&str> {
        vec!["traceparent"]
    }
}

/// A child span that ends when dropped. It is invisible to the logger, so log lines stay attributed
/// to the request's span.
pub struct Part(Option<opentelemetry_sdk::trace::Span>);

impl Part {
    /// Starts a child of `span`. Does nothing for background work, which has no active trace.
    pub(crate) fn begin(span: &Span, name: &'static str) -> Self {
        let Some(tracer) = TRACER.get() else { return Self(None) };
        let whole = span.context();
        Self(whole.has_active_span().then(|| tracer.start_with_context(name, &whole)))
    }

    pub(crate) fn end(self) {
        drop(self.0);
    }
}

/// OTLP transport over `ureq`, which the gateway already depends on. It blocks only the exporter
/// thread.
#[derive(Debug)]
struct Post {
    agent: ureq::Agent,
    /// Whether the last export failed, so that an outage is logged once rather than per batch.
    failed: AtomicBool,
}

impl Post {
    fn new() -> Self {
        let config = ureq::Agent::config_builder()
            .http_status_as_error(false)
            .timeout_global(Some(EXPORT_TIME_MAX))
            // The collector uses plain HTTP and is expected to be local, so bypass any proxy.
            .proxy(None)
            .build();
        Self { agent: config.into(), failed: AtomicBool::new(false) }
    }

    fn post(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let (head, body) = request.into_parts();
        let (head, mut body) =
            self.agent.run(Request::from_parts(head, body.as_ref()))?.into_parts();
        Ok(Response::from_parts(head, body.read_to_vec()?.into()))
    }

    fn note(&self, outcome: &Result<Response<Bytes>, HttpError>) {
        let said = match outcome {
            Ok(response) if response.status().is_success() => None,
            Ok(response) => Some(response.status().to_string()),
            Err(error) => Some(error.to_string()),
        };
        let before = self.failed.swap(said.is_some(), Ordering::Relaxed);
        match said {
            Some(said) if !before => {
                tracing::warn!(said, "trace export failed: dropping traces until it recovers");
            }
            None if before => tracing::info!("trace export recovered"),
            _ => {}
        }
    }
}

impl HttpClient for Post {
    // This signature is the expansion of the trait's `#[async_trait]` method.
    fn send_bytes<'life0, 'async_trait>(
        &'life0 self,
        request: Request<Bytes>,
    ) -> Pin<Box<dyn Future<Output = Result<Response<Bytes>, HttpError>> + Send + 'async_trait>>
    where
        'life0: 'async_trait,
        Self: 'async_trait,
    {
        let outcome = self.post(request);
        self.note(&outcome);
        Box::pin(std::future::ready(outcome))
    }
}
