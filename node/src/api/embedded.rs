//! The device API without a socket or token, for a program that embeds the daemon.

use super::{ApiState, BODY_BYTES_MAX, Device, device_routes};
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{Request, header};
use hundi_api::Problem;
use hundi_service::Refusal;
use serde_json::Value;
use std::sync::Arc;
use tower::ServiceExt;

/// Dispatches requests to the handlers of the HTTP API.
#[derive(Clone, Debug)]
pub struct Embedded(Router);

impl Embedded {
    /// Creates the in-process API for `device`.
    pub fn new(device: Device) -> Self {
        Self(device_routes().router().with_state(Arc::new(ApiState::new(device))))
    }

    /// Handles a `POST` if there is a body, otherwise a `GET`.
    ///
    /// # Errors
    /// Returns the same errors as the HTTP API.
    pub async fn call(&self, path: &str, body: Option<Value>) -> Result<Value, Problem> {
        let request = match body {
            Some(body) => Request::post(path)
                .header(header::CONTENT_TYPE, "application/json")
                .body(Body::from(body.to_string())),
            None => Request::get(path).body(Body::empty()),
        };
        let Ok(response) = self.0.clone().oneshot(request.map_err(Refusal::input)?).await;
        let is_success = response.status().is_success();
        let body = to_bytes(response.into_body(), BODY_BYTES_MAX).await.unwrap_or_default();
        let unknown = |_| Refusal::missing(format!("this phone has no {path}")).into();
        if is_success {
            serde_json::from_slice(&body).map_err(unknown)
        } else {
            Err(serde_json::from_slice(&body).unwrap_or_else(unknown))
        }
    }
}
