//! Sends one transfer at a time to each savings account.
//!
//! Of the commands that overlap on an account, Fineract executes one. It retries the others in step,
//! so they can collide again, and after three attempts it stores the conflict as their outcome.

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

/// How long a transfer waits before it is sent regardless. Without a limit, a core that hangs could
/// hold it back until staff have resolved it.
const WAIT_MAX: Duration = Duration::from_secs(5);

/// The transfers that are being sent.
#[derive(Debug, Default)]
pub(super) struct Turns {
    sending: Mutex<Vec<Sending>>,
    ended: Condvar,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Sending {
    account: String,
    reference: String,
}

/// Holds back an account's other transfers until it is dropped.
pub(super) struct Turn<'a> {
    turns: &'a Turns,
    own: Sending,
}

impl Turns {
    /// Waits until no other transfer is being sent to `account`. Copies of one transfer do not wait
    /// for each other, because `rail check` tests the core with them.
    pub(super) fn take(&self, account: &str, reference: &str) -> Turn<'_> {
        let sending = self.sending.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.ended.wait_timeout_while(sending, WAIT_MAX, |all| {
            all.iter().any(|it| it.account == account && it.reference != reference)
        });
        let (mut sending, _) = waited.unwrap_or_else(PoisonError::into_inner);
        let own = Sending { account: account.to_owned(), reference: reference.to_owned() };
        sending.push(own.clone());
        Turn { turns: self, own }
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let mut sending = self.turns.sending.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(index) = sending.iter().position(|it| *it == self.own) {
            sending.swap_remove(index);
        }
        self.turns.ended.notify_all();
    }
}
