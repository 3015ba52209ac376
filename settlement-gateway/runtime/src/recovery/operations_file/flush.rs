//! Flush barrier: lets a request wait until its journal events are also in the recovery log
//! (operations file). This way a client receives a voucher or token only once its issue would
//! survive a restore from backup.

use std::sync::atomic::AtomicU64;
use tokio::sync::{Notify, watch};

/// Lets requests wake the task that writes the recovery log (operations file) and watch its
/// progress.
#[derive(Debug, Default)]
pub struct Flush {
    pub requested: Notify,
    /// Number of the last journal event copied to the recovery log; `None` if no log is configured.
    pub written: watch::Sender<Option<u64>>,
    /// Number of deletions of signed records. They add no journal event, but still require the
    /// backup of signed records to be rewritten.
    pub record_deletions: AtomicU64,
}

impl Flush {
    pub fn set_written(&self, event: u64) {
        self.written.send_replace(Some(event));
    }
}
