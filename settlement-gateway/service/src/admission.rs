//! Admission control: the operator's bearer token and limits on concurrent requests.

use hundi_gateway_runtime::telemetry::health::Queue;
use hundi_gateway_types::base::bounds::{
    ANONYMOUS_BYTES_MAX, IN_FLIGHT_BYTES_MAX, IN_FLIGHT_ITEMS_MAX,
};
use std::sync::Arc;
use tokio::sync::Semaphore;
use tokio_util::task::TaskTracker;

/// The operator token's hash, the in-flight request tracker and the concurrency limits.
#[derive(Debug)]
pub struct Admission {
    pub in_flight: TaskTracker,
    pub token: blake3::Hash,
    /// Limits the total size of offline payment uploads in progress, with one permit per byte.
    pub submission_bytes: Arc<Semaphore>,
    /// Limits the part of `submission_bytes` that uploads without a valid token can hold.
    pub anonymous_bytes: Semaphore,
    /// Limits how many uploaded offline payments are decoded in memory at once, with one permit
    /// each.
    pub decode_permits: Arc<Semaphore>,
}

impl Admission {
    /// Creates the concurrency limits, and stores the hash of the operator's bearer token.
    pub fn new(token: &str) -> Self {
        let submits = Arc::new(Semaphore::new(IN_FLIGHT_BYTES_MAX));
        let decodes = Arc::new(Semaphore::new(IN_FLIGHT_ITEMS_MAX));
        let token = blake3::hash(token.as_bytes());
        Self {
            in_flight: TaskTracker::new(),
            token,
            submission_bytes: submits,
            anonymous_bytes: Semaphore::new(ANONYMOUS_BYTES_MAX),
            decode_permits: decodes,
        }
    }

    /// Returns a gauge of the total bytes of offline payment uploads in progress.
    pub fn queue(&self) -> Queue {
        let submits = Arc::clone(&self.submission_bytes);
        let depth = Box::new(move || IN_FLIGHT_BYTES_MAX - submits.available_permits());
        Queue { name: "submission_bytes", capacity: IN_FLIGHT_BYTES_MAX, depth }
    }
}
