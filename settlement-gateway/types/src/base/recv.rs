//! Blocking receive with a timeout on a Tokio channel, for threads outside the async runtime.

use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// The result of a receive with a timeout.
#[derive(Debug, PartialEq, Eq)]
pub enum RecvOutcome<T> {
    /// A message was received.
    Received(T),
    /// The timeout elapsed without a message.
    TimedOut,
    /// The channel is closed and empty.
    Closed,
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// Blocks for up to `time` to receive a message. Avoids Tokio timers, which stop working when the
/// runtime shuts down.
pub fn receive_within<T>(inbox: &mut mpsc::Receiver<T>, time: Duration) -> RecvOutcome<T> {
    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    let mut context = Context::from_waker(&waker);
    let until = Instant::now() + time;
    loop {
        match inbox.poll_recv(&mut context) {
            Poll::Ready(Some(it)) => return RecvOutcome::Received(it),
            Poll::Ready(None) => return RecvOutcome::Closed,
            Poll::Pending => {}
        }
        let left = until.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return RecvOutcome::TimedOut;
        }
        // Spurious wakeups are harmless, because the loop polls again.
        thread::park_timeout(left);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receive_returns_on_message_timeout_or_closed_channel() {
        let (sender, mut inbox) = mpsc::channel(1);
        assert_eq!(receive_within(&mut inbox, Duration::from_millis(1)), RecvOutcome::TimedOut);
        let other = thread::spawn(move || {
            thread::sleep(Duration::from_millis(20));
            sender.blocking_send(7).unwrap();
        });
        let long = Duration::from_secs(600);
        assert_eq!(receive_within(&mut inbox, long), RecvOutcome::Received(7));
        assert_eq!(receive_within(&mut inbox, long), RecvOutcome::Closed);
        other.join().unwrap();
    }
}
