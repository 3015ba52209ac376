//! The interface between the test runner and the payment features that it exercises.

use super::http::{Request, Response};
use super::model::{CUSTOMERS, Customer, Model};
use anyhow::Result;
use hundi_ledger::id::NetworkId;
use hundi_people::Person;
use hundi_seeded::SeededRng;
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::sync::{Arc, Mutex};

/// A payment feature under test: a group of operations that share state, and are run concurrently
/// to provoke races.
pub(super) struct Feature {
    pub(super) operations: &'static [Operation],
    /// Returns how much of a customer's money this feature currently holds.
    pub(super) held: fn(&Model, Customer) -> u64,
    /// Returns the times at which this feature's behaviour changes, such as expiry times.
    pub(super) deadlines: fn(&Model) -> Vec<u64>,
    /// Generates an action that pays out one amount that this feature still owes, if any is left.
    /// Called repeatedly at the end of a run.
    pub(super) redeem: Generator,
}

impl Feature {
    /// Defaults for a feature that holds no money.
    pub(super) const IMMEDIATE: Self =
        Self { operations: &[], held: |_, _| 0, deadlines: |_| Vec::new(), redeem: |_, _| None };
}

/// Generates a random action, or `None` if none applies to the model's state.
pub(super) type Generator = fn(&Model, &mut Draw) -> Option<Action>;

pub(super) struct Operation {
    pub(super) name: &'static str,
    /// Number of times that this operation appears in each shuffled round of test steps.
    pub(super) weight: usize,
    pub(super) generate: Generator,
    /// Names of the operation's possible outcomes. Every test run must produce the first, and the
    /// long run must produce all.
    pub(super) outcomes: &'static [&'static str],
}

pub(super) const fn operation(
    name: &'static str,
    weight: usize,
    generate: Generator,
    outcomes: &'static [&'static str],
) -> Operation {
    Operation { name, weight, generate, outcomes }
}

/// Result of checking a response: the name of the outcome, or an error that explains why the
/// response is wrong.
pub(super) type Verdict = Result<&'static str>;
type ResponseCheck = dyn Fn(&mut Model, &Response) -> Verdict;

#[derive(Clone)]
pub(super) struct Action {
    pub(super) name: &'static str,
    pub(super) request: Request,
    /// Checks the response and updates the model. In races and retries, the model may have changed
    /// since the action was generated.
    pub(super) check: Rc<ResponseCheck>,
    pub(super) retry: Retry,
}

/// When a client may send a request again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Retry {
    Never,
    Promptly,
    Always,
}

impl Action {
    pub(super) fn new(
        request: Request,
        check: impl Fn(&mut Model, &Response) -> Verdict + 'static,
    ) -> Self {
        Self { name: "redeem", request, check: Rc::new(check), retry: Retry::Always }
    }

    pub(super) fn retry(self, retry: Retry) -> Self {
        Self { retry, ..self }
    }
}

/// Source of random test inputs: a seeded PRNG and the customers' identities.
pub(super) struct Draw {
    pub(super) random: SeededRng,
    /// Whether [`Draw::pick`] returns the newest candidate instead of a random one, so that
    /// concurrent actions target the same object.
    pub(super) is_racing: bool,
    /// The gateways' wall-clock time, for signed device requests.
    pub(super) time: u64,
    pub(super) network: NetworkId,
    pub(super) accounts: Vec<String>,
    /// The accounts' IDs in the compatibility API for `payapp` clients.
    pub(super) app_ids: Vec<String>,
    pub(super) phones: Vec<Arc<Mutex<Person>>>,
}

impl Draw {
    pub(super) fn within(&mut self, range: RangeInclusive<u64>) -> u64 {
        self.random.between(*range.start(), *range.end())
    }

    pub(super) fn index(&mut self, len: usize) -> usize {
        u32::from_le_bytes(self.random.array()) as usize % len
    }

    pub(super) fn one_in(&mut self, chances: usize) -> bool {
        self.index(chances) == 0
    }

    pub(super) fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.index(choices.len())]
    }

    pub(super) fn customer(&mut self) -> Customer {
        self.index(CUSTOMERS)
    }

    pub(super) fn other_than(&mut self, customer: Customer) -> Customer {
        (customer + 1 + self.index(CUSTOMERS - 1)) % CUSTOMERS
    }

    pub(super) fn pair(&mut self) -> (Customer, Customer) {
        let first = self.customer();
        (first, self.other_than(first))
    }

    /// Returns a random amount, in minor units, that is too small to trigger a manual risk review.
    pub(super) fn amount(&mut self) -> u64 {
        self.within(500..=9_000)
    }

    /// Returns a random idempotency key or reference.
    pub(super) fn key(&mut self) -> String {
        format!("00{:014x}{:016x}", self.random.next_u64() >> 8, self.random.next_u64())
    }

    /// Returns the index of a random item that satisfies `fits`, or of the newest such item when
    /// generating concurrent actions.
    pub(super) fn pick<T>(&mut self, items: &[T], fits: impl Fn(&T) -> bool) -> Option<usize> {
        let fitting: Vec<usize> = (0..items.len()).filter(|at| fits(&items[*at])).collect();
        let newest = *fitting.last()?;
        Some(if self.is_racing { newest } else { self.one_of(&fitting) })
    }

    /// Like [`Draw::pick`], but sometimes ignores `fits`, to produce requests that the bank must
    /// refuse.
    pub(super) fn pick_mostly_valid<T>(
        &mut self,
        items: &[T],
        fits: impl Fn(&T) -> bool,
    ) -> Option<usize> {
        let any = !self.is_racing && self.one_in(4);
        self.pick(items, |it| any || fits(it))
    }
}
