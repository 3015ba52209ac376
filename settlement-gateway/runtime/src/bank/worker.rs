//! Worker thread that runs jobs in order from a bounded queue.

use std::io;
use std::thread::{self, JoinHandle};
use tokio::sync::mpsc;

/// A worker thread exited unexpectedly, which indicates a bug.
#[derive(Debug)]
pub(crate) struct WorkerDied;

/// Handle to a worker thread. Dropping it closes the queue and waits for the queued jobs to finish.
pub(crate) struct Worker<J, T = ()> {
    /// The job queue. `None` only during `drop`.
    jobs: Option<mpsc::Sender<J>>,
    thread: Option<JoinHandle<T>>,
}

impl<J: Send + 'static, T: Send + 'static> Worker<J, T> {
    /// Spawns the thread with a queue of `waiting_max` jobs. Senders block while the queue is full.
    ///
    /// # Errors
    /// Fails if the thread cannot be spawned.
    pub(crate) fn start(
        name: &str,
        waiting_max: usize,
        work: impl FnOnce(mpsc::Receiver<J>) -> T + Send + 'static,
    ) -> io::Result<Self> {
        let (jobs, inbox) = mpsc::channel(waiting_max);
        let thread = thread::Builder::new().name(name.to_owned()).spawn(move || work(inbox))?;
        Ok(Self { jobs: Some(jobs), thread: Some(thread) })
    }
}

impl<J, T> Worker<J, T> {
    /// Returns the sending end of the job queue.
    pub(crate) fn jobs(&self) -> Result<&mpsc::Sender<J>, WorkerDied> {
        self.jobs.as_ref().ok_or(WorkerDied)
    }

    /// Enqueues a job, blocking while the queue is full.
    pub(crate) fn enqueue(&self, job: J) -> Result<(), WorkerDied> {
        self.jobs()?.blocking_send(job).map_err(|_| WorkerDied)
    }

    /// Joins a thread whose queue is closed and returns its result, or `None` if it panicked or was
    /// already joined.
    pub(crate) fn join(&mut self) -> Option<T> {
        self.thread.take()?.join().ok()
    }
}

impl<J, T> Drop for Worker<J, T> {
    fn drop(&mut self) {
        drop(self.jobs.take());
        // A panic can be ignored here: callers detect it through their closed reply channels.
        drop(self.join());
    }
}
