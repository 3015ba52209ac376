//! Durability barrier: lets a request wait until its journal events are copied to the operations
//! file, a separate log used for disaster recovery.

use crate::Service;
use crate::error::Problem;
use hundi_gateway_types::base::error_code::ErrorCode;
use std::time::Duration;

/// The longest that a request waits for its journal events to reach the disaster-recovery log.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Waits until the disaster-recovery log (operations file), if configured, is written up to journal
/// event `needed`.
pub async fn flush(app: &Service, needed: u64) -> Result<(), Problem> {
    let is_covered = |written: &Option<u64>| written.is_none_or(|event| event >= needed);
    let mut written = app.flush.written.subscribe();
    if !is_covered(&written.borrow()) {
        app.flush.requested.notify_one();
    }
    let waiting =
        written.wait_for(|it| is_covered(it) || app.monitor.operations_file_error().is_some());
    match tokio::time::timeout(TIMEOUT, waiting).await {
        Ok(Ok(written)) if is_covered(&written) => Ok(()),
        _ => Err(not_saved()),
    }
}

/// Fails while the disaster-recovery log (operations file) is unwritable. Vouchers and tokens are
/// issued only once logged there, so reserving their funds now would lock the money for nothing.
pub fn check_writable(app: &Service) -> Result<(), Problem> {
    app.monitor.operations_file_error().map_or(Ok(()), |_| Err(not_saved()))
}

fn not_saved() -> Problem {
    Problem::unavailable("the bank cannot save its recovery copy just now: try again later")
        .with_code(ErrorCode::NotSaved)
}
