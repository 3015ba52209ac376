//! Chooses the tests and checks of a run: some suites, or one shard of the slow ones.

use crate::inventory::Test;
use crate::suite::{CHECKS, Check, LINT, QUICK};
use std::collections::BTreeSet;

/// Number of shards for the slow tests. Raise it when a shard takes too long for CI.
const TEST_SHARDS: usize = 20;
/// Prerequisite that takes minutes to build, so all tests that need it share the last shard.
const PREVIOUS_RELEASE: &str = "previous-release";

/// The tests and checks selected for one run.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) tests: Vec<Test>,
    pub(crate) checks: Vec<&'static Check>,
}

fn is_slow(suite: &str) -> bool {
    ![QUICK, LINT].contains(&suite)
}

fn slow_checks() -> impl Iterator<Item = &'static Check> {
    CHECKS.iter().filter(|it| is_slow(it.suite))
}

/// Returns the total number of CI shards: the test shards, one per slow shell check, and one for
/// the tests that need the previous release.
pub(crate) fn shards() -> usize {
    TEST_SHARDS + slow_checks().count() + 1
}

/// Maps a commit hash to a shard number, starting from 1.
pub(crate) fn shard_of(commit: &str) -> usize {
    commit.get(..7).and_then(|it| usize::from_str_radix(it, 16).ok()).unwrap_or(0) % shards() + 1
}

impl Plan {
    pub(crate) fn of_suites(all: &[Test], suites: &[&str]) -> Self {
        Self {
            tests: all.iter().filter(|it| suites.contains(&it.suite)).cloned().collect(),
            checks: CHECKS.iter().filter(|it| suites.contains(&it.suite)).collect(),
        }
    }

    /// Plans the lints and one shard. Slow tests are assigned round-robin, so that every large
    /// suite is spread over all test shards.
    pub(crate) fn of_shard(all: &[Test], shard: usize) -> Self {
        let mut plan = Self::of_suites(all, &[LINT]);
        let slow = all.iter().filter(|it| is_slow(it.suite));
        let (with_previous, mut slow): (Vec<_>, Vec<_>) =
            slow.partition(|it| it.needs.contains(&PREVIOUS_RELEASE));
        if shard == shards() {
            plan.tests.extend(with_previous.into_iter().cloned());
        } else if shard <= TEST_SHARDS {
            slow.sort_by_key(|it| it.suite);
            plan.tests.extend(slow.into_iter().skip(shard - 1).step_by(TEST_SHARDS).cloned());
        } else {
            plan.checks.extend(slow_checks().nth(shard - TEST_SHARDS - 1));
        }
        plan
    }

    pub(crate) fn needs(&self) -> BTreeSet<&'static str> {
        let of_tests = self.tests.iter().flat_map(|it| &it.needs);
        of_tests.chain(self.checks.iter().flat_map(|it| it.needs)).copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inventory::Binary;
    use crate::suite::SUITES;
    use std::rc::Rc;

    #[test]
    fn quick_suite_and_shards_cover_each_test_once() {
        let binary = Rc::new(Binary { id: "a".into(), path: "a".into(), package_dir: ".".into() });
        let suites = SUITES.iter().map(|it| it.0).filter(|it| *it != LINT).cycle();
        let test = |(number, suite): (usize, _)| Test {
            binary: Rc::clone(&binary),
            name: number.to_string(),
            suite,
            needs: Vec::from_iter((suite == "compatibility").then_some(PREVIOUS_RELEASE)),
        };
        let all: Vec<_> = suites.enumerate().take(100).map(test).collect();
        let mut plans: Vec<_> = (1..=shards()).map(|shard| Plan::of_shard(&all, shard)).collect();
        plans.push(Plan::of_suites(&all, &[QUICK]));
        for test in &all {
            let runs = plans.iter().flat_map(|it| &it.tests).filter(|it| it.name == test.name);
            assert_eq!(runs.count(), 1, "{test:?}");
        }
        assert!(crate::need::named(PREVIOUS_RELEASE).is_some());
        assert_eq!(plans.iter().filter(|it| it.needs().contains(PREVIOUS_RELEASE)).count(), 1);
        for check in CHECKS {
            let runs = plans.iter().flat_map(|it| &it.checks).filter(|it| it.name == check.name);
            assert_eq!(runs.count(), if check.suite == LINT { shards() } else { 1 }, "{check:?}");
        }
    }

    #[test]
    fn every_test_shard_is_selected_by_some_commit_hash() {
        let reached: BTreeSet<_> = (0..64).map(|it| shard_of(&format!("{it:07x}abc"))).collect();
        assert!(reached.into_iter().eq(1..=shards()));
    }
}
