//! Liveness, readiness and metrics endpoints of the admin and monitoring listeners.
//!
//! They read a cached health snapshot, so they respond even when the thread that updates the ledger
//! is blocked.

use super::App;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use hundi_gateway_payments::accounts::trial_balance;
use hundi_gateway_runtime::telemetry::health::{HealthSnapshot, Monitor};
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::dto::health::{
    Alive, BankHealth, GuaranteesHealth, Health, NodeHealth, QueueHealth, Ready, StoreHealth,
};
use hundi_node::api::openapi::{DescribeResponse, File, Schemas};
use std::sync::Arc;
use utoipa::openapi::{RefOr, Schema};

/// Builds the router of the monitoring listener, which requires no authentication.
pub(crate) fn monitoring_router(monitor: Arc<Monitor>) -> Router {
    Router::new()
        .route("/health", get(alive))
        .route("/ready", get(|State(it): State<Arc<Monitor>>| async move { readiness(&it) }))
        .route("/metrics", get(|State(it): State<Arc<Monitor>>| async move { scrape(&it) }))
        .fallback(|| async {
            Problem::not_found("this listener serves only /health, /ready and /metrics")
        })
        .with_state(monitor)
}

/// Liveness probe: succeeds whenever the process can serve a request.
pub(crate) async fn alive() -> Json<Alive> {
    Json(Alive { alive: true })
}

pub(crate) async fn ready(State(app): App) -> Result<Json<Ready>, Problem> {
    readiness(&app.monitor)
}

pub(super) async fn metrics(State(app): App) -> Result<MetricsResponse, Problem> {
    scrape(&app.monitor)
}

fn readiness(monitor: &Monitor) -> Result<Json<Ready>, Problem> {
    let missing = monitor.snapshot().failing_checks;
    if missing.is_empty() {
        return Ok(Json(Ready { ready: true }));
    }
    let detail = "the gateway is not ready: `missing` lists the failed checks";
    Err(Problem::unavailable(detail).with_missing(missing))
}

fn scrape(monitor: &Monitor) -> Result<MetricsResponse, Problem> {
    let broken = |error| Problem::new(StatusCode::INTERNAL_SERVER_ERROR, error);
    monitor.render(monitor.clock.now()).map(MetricsResponse).map_err(broken)
}

/// A metrics response in the OpenMetrics text format.
pub(super) struct MetricsResponse(String);

const METRICS_CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

impl IntoResponse for MetricsResponse {
    fn into_response(self) -> Response {
        ([(header::CONTENT_TYPE, METRICS_CONTENT_TYPE)], self.0).into_response()
    }
}

impl DescribeResponse for MetricsResponse {
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        (METRICS_CONTENT_TYPE, File::content(schemas).1)
    }
}

pub(super) async fn detailed(State(app): App) -> Json<Health> {
    let HealthSnapshot {
        phase,
        stopped,
        events,
        epoch,
        committing,
        failing_checks: missing,
        counts,
    } = app.monitor.snapshot();
    let number = |number| number as u64;
    let queues = app.monitor.queues().into_iter().map(|(name, depth, capacity)| {
        (name.to_owned(), QueueHealth { depth: number(depth), capacity: number(capacity) })
    });
    let guarantees = app.monitor.guarantees().into_iter().map(|(currency, pool, exposure)| {
        let (pool_minor, exposure_minor) =
            (trial_balance::saturating_i64(pool), trial_balance::saturating_i64(exposure));
        (currency, GuaranteesHealth { pool_minor, exposure_minor })
    });
    // Ask the gateway's peer-to-peer node for its statistics. If the node has stopped, omit them
    // instead of failing the whole health report.
    let node = app.daemon.ask(|engine, _| engine.status()).await.ok();
    let node = node.map(|node| NodeHealth {
        links: number(node.links),
        authors: number(node.authors),
        entries: number(node.entries),
    });
    Json(Health {
        alive: true,
        ready: missing.is_empty(),
        missing: missing.into_iter().map(str::to_owned).collect(),
        phase: phase.name().to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        uptime_s: app.monitor.uptime().as_secs(),
        requests: number(app.admission.in_flight.len()),
        queues: queues.collect(),
        store: StoreHealth {
            committing_ms: committing.map(|it| u64::try_from(it.as_millis()).unwrap_or(u64::MAX)),
        },
        bank: BankHealth {
            stopped,
            events,
            epoch,
            waiting: counts.waiting,
            contested: counts.contested,
            oldest_waiting: counts.oldest_waiting,
            oldest_contested: counts.oldest_contested,
        },
        guarantees: guarantees.collect(),
        node,
    })
}
