//! Queue of events for Java, which waits for them on its own thread.

use serde_json::{Value, json};
use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, PoisonError};

/// Queue capacity, beyond which the oldest event is dropped. It exceeds the number of notifications
/// that Android shows per app.
const EVENTS_MAX: usize = 64;

#[derive(Default)]
pub(crate) struct Events {
    queue: Mutex<VecDeque<Value>>,
    filled: Condvar,
}

impl Events {
    /// Enqueues an event, unless an identical one is already queued.
    pub(crate) fn push(&self, event: Value) {
        let mut queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        if !queue.contains(&event) {
            queue.push_back(event);
        }
        if queue.len() > EVENTS_MAX {
            queue.pop_front();
        }
        self.filled.notify_one();
    }

    /// Asks the wallet UI to reload its state.
    pub(crate) fn refresh_page(&self) {
        self.push(json!({ "news": true }));
    }

    /// Asks Java to report the platform state. The response to that report sets the next wake-up
    /// alarm.
    pub(crate) fn refresh_platform(&self) {
        self.push(json!({ "refresh": true }));
    }

    /// Asks Java to hold or release a wake lock, which times out after one poll of the bank.
    pub(crate) fn set_awake(&self, is_awake: bool) {
        self.push(json!({ "awake": is_awake }));
    }

    /// Blocks until there is an event.
    pub(crate) fn next(&self) -> Value {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        let filled = self.filled.wait_while(queue, |queue| queue.is_empty());
        filled.unwrap_or_else(PoisonError::into_inner).pop_front().unwrap_or_default()
    }
}
