//! The tokio runtime of a device or a gateway.

use tokio::runtime::{Builder, Runtime};

/// Maximum number of threads for blocking work: queries, files and password hashes. Further work
/// queues. Each thread keeps its own heap, so tokio's default of 512 lets a burst of requests take
/// hundreds of megabytes. This is still more than a gateway has database connections by default, so
/// a few slow jobs do not hold up the rest.
pub const BLOCKING_THREADS_MAX: usize = 24;

/// Starts a multi-threaded runtime with a bounded blocking pool.
///
/// # Errors
/// Fails if the system cannot provide a thread or a file descriptor.
pub fn start() -> std::io::Result<Runtime> {
    Builder::new_multi_thread().max_blocking_threads(BLOCKING_THREADS_MAX).enable_all().build()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;
    use std::sync::RwLock;
    use std::thread::current;

    #[test]
    fn burst_of_blocking_tasks_stays_within_thread_limit() {
        static GATE: RwLock<()> = RwLock::new(());
        let (runtime, closed) = (start().unwrap(), GATE.write());
        let job = || GATE.read().map(|_open| current().id()).unwrap();
        let jobs: Vec<_> = (0..600).map(|_| runtime.spawn_blocking(job)).collect();
        drop(closed);
        let threads: HashSet<_> =
            jobs.into_iter().map(|it| runtime.block_on(it).unwrap()).collect();
        assert!(threads.len() <= BLOCKING_THREADS_MAX, "{} threads", threads.len());
    }
}
