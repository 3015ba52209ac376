//! Access to the bank's keys for commands that sign vouchers and receipts.

use crate::error::Problem;
use crate::{Service, blocking};
use hundi_journal::input::Keys;
use hundi_journal::refusal::HandleError;
use std::sync::Arc;

/// Runs `work` with the bank's keys on a blocking thread, because it may wait for an HSM.
pub async fn with_keys<T: Send + 'static>(
    app: &Service,
    work: impl FnOnce(&Keys) -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    let keys = Arc::clone(&app.keys);
    blocking(move || {
        let done = work(&keys);
        keys.failure().map_or(done, |_| {
            Err(Problem::unavailable("the bank's keys are unavailable: try again"))
        })
    })
    .await?
}

/// Returns the epoch to put in signed records: a counter that rises with
/// each of the bank's status broadcasts. Fails while a fault has halted the ledger, because nothing
/// may be signed then.
pub async fn epoch(app: &Service) -> Result<u32, Problem> {
    app.bank
        .ask(|bank| bank.fault().is_none().then(|| bank.epoch()))
        .await?
        .ok_or_else(|| HandleError::Stopped.into())
}
