//! Expectations: named checks with expected and observed values. Waits poll until the check passes
//! or the shared test timeout expires.

use anyhow::Result;
use serde::Serialize;
use std::fmt::{self, Debug};
use std::time::Duration;
use thiserror::Error;

pub use hundi_kit::wait::wait_until;

/// The result of one named check.
#[derive(Clone, Debug, Serialize)]
pub struct Expectation {
    /// Description of the check.
    pub name: String,
    /// The expected value, formatted for display.
    pub expected: String,
    /// The observed value, formatted for display.
    pub seen: String,
    /// Whether the check passed.
    pub held: bool,
    /// The numeric value and bound, for a threshold check.
    #[serde(flatten)]
    pub measure: Option<Measure>,
}

/// A measured value and its upper or lower bound.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Measure {
    /// The measured value.
    pub measured: u64,
    /// The inclusive upper or lower bound.
    pub limit: u64,
}

/// Error for a wait that timed out, so that the run cannot continue. Holds the check's name.
#[derive(Debug, Error)]
#[error("not reached: {0}")]
pub struct NotReached(pub String);

/// The checks recorded during a run. A failed check is recorded without panicking.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(transparent)]
pub struct Expectations {
    all: Vec<Expectation>,
}

impl Expectations {
    /// Records a check that `seen` equals `expected`.
    pub fn equal<T: PartialEq + Debug>(&mut self, name: &str, expected: &T, seen: &T) {
        let held = expected == seen;
        self.note(name, format!("{expected:?}"), format!("{seen:?}"), held);
    }

    /// Records a check that the caller has evaluated. `held` is whether it passed.
    pub fn note(&mut self, name: &str, expected: String, seen: String, held: bool) {
        self.all.push(Expectation { name: name.to_owned(), expected, seen, held, measure: None });
    }

    /// Records a check that `measured <= limit`.
    pub fn at_most(&mut self, name: impl Into<String>, measured: u64, limit: u64) {
        self.record_threshold(
            name.into(),
            ("at most", measured <= limit),
            Measure { measured, limit },
        );
    }

    /// Records a check that `measured >= limit`.
    pub fn at_least(&mut self, name: impl Into<String>, measured: u64, limit: u64) {
        self.record_threshold(
            name.into(),
            ("at least", measured >= limit),
            Measure { measured, limit },
        );
    }

    fn record_threshold(&mut self, name: String, (most, held): (&str, bool), measure: Measure) {
        let Measure { measured, limit } = measure;
        let (expected, seen) = (format!("{most} {limit}"), measured.to_string());
        self.all.push(Expectation { name, expected, seen, held, measure: Some(measure) });
    }

    /// Polls `look` until it returns `expected`, records the check, and returns the time taken.
    ///
    /// # Errors
    /// Fails on timeout (recorded as a failed check), if `look` fails, or on interruption.
    pub fn wait<T: PartialEq + Debug>(
        &mut self,
        name: &str,
        expected: &T,
        look: impl FnMut() -> Result<T>,
    ) -> Result<Duration> {
        let (took, seen) = wait_until(look, |seen| seen == expected)?;
        self.equal(name, expected, &seen);
        match took {
            Some(took) => Ok(took),
            None => Err(NotReached(name.to_owned()).into()),
        }
    }

    /// Returns all recorded checks.
    pub fn all(&self) -> &[Expectation] {
        &self.all
    }

    /// Returns whether all checks passed.
    pub fn held(&self) -> bool {
        self.all.iter().all(|one| one.held)
    }

    /// Appends the checks recorded in `other`.
    pub fn extend(&mut self, other: Self) {
        self.all.extend(other.all);
    }
}

/// Lists the failed checks, followed by a summary line.
impl fmt::Display for Expectations {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut failed = 0;
        for Expectation { name, expected, seen, .. } in self.all.iter().filter(|one| !one.held) {
            writeln!(out, "NOT HELD: {name}\n  expected {expected}\n  seen     {seen}")?;
            failed += 1;
        }
        match failed {
            0 => write!(out, "All {} expectations held", self.all.len()),
            _ => write!(out, "{failed} of {} expectations did not hold", self.all.len()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_polls_until_expected_value() {
        let mut expectations = Expectations::default();
        let mut looks = 0;
        let counted = expectations.wait("three looks", &3, || {
            looks += 1;
            Ok(looks)
        });
        assert!(counted.is_ok() && expectations.held());
        expectations.equal("other", &1, &2);
        assert!(!expectations.held());
    }
}
