//! Graceful shutdown: counts requests in flight, and admits no more once the tracker is closed.

use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

/// Counts a request until the token is dropped. Returns `None` during shutdown.
pub fn admit(in_flight: &TaskTracker) -> Option<TaskTrackerToken> {
    // Count first, so that a concurrent shutdown waits for every admitted request.
    let token = in_flight.token();
    (!in_flight.is_closed()).then_some(token)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn shutdown_waits_for_admitted_requests_and_rejects_new_ones() {
        let gate = TaskTracker::new();
        let first = admit(&gate).unwrap();
        gate.close();
        assert!(admit(&gate).is_none());
        assert_eq!(gate.len(), 1);
        let waits = gate.wait();
        tokio::pin!(waits);
        tokio::select! {
            biased;
            () = &mut waits => panic!("a request is still in flight"),
            () = std::future::ready(()) => {}
        }
        drop(first);
        waits.await;
    }
}
