//! Counters and pass criteria of a chaos run.

use super::kill_timing::Histogram;
use crate::town::expect::Expectations;
use crate::town::report::{Report, Table};
use serde::Serialize;
use serde_json::json;

/// Maximum number of failure messages kept for the report.
const FAILURES_MAX: usize = 20;
/// Minimum percentage of kills that must fall between a write and its acknowledgement.
pub(super) const BETWEEN_PERCENT_MIN: u64 = 30;

/// Counters collected during a chaos run.
#[derive(Debug, Default, Serialize)]
pub(super) struct Results {
    /// Processes killed with SIGKILL under load, one at a time.
    pub(super) kills: u64,
    /// Processes paused with SIGSTOP under load, and resumed.
    pub(super) stops: u64,
    /// Power cuts of the whole cluster.
    pub(super) power_cuts: u64,
    /// Processes that exited on a full disk.
    pub(super) disk_full: u64,
    /// Stores that were deliberately corrupted.
    pub(super) corruptions: u64,
    /// Corruptions after which the process refused to start and named the damaged store.
    #[serde(rename = "corruptions_refused")]
    pub(super) refused: u64,
    /// Corruptions after which the process started with all acknowledged data.
    #[serde(rename = "corruptions_recovered")]
    pub(super) recovered: u64,
    /// Corruptions after which the process neither started nor refused cleanly. Must be 0.
    pub(super) ended_badly: u64,
    /// Number of corrupted stores that prevented startup, but could be opened with the `salvage`
    /// recovery option.
    #[serde(rename = "corruptions_salvaged")]
    pub(super) salvaged: u64,
    /// Processes that panicked and failed to start.
    pub(super) panics: u64,
    /// Processes that caught a panic in the store's index, and recovered.
    pub(super) panics_caught: u64,
    /// Processes that exited on a full disk without reporting the cause.
    pub(super) disk_full_unnamed: u64,
    /// Acknowledged writes that were missing afterwards.
    pub(super) lost: u64,
    /// Inconsistencies: double-spend proofs, audit and store check findings, and partly written
    /// batches.
    pub(super) contradictions: u64,
    /// Processes that failed to restart.
    pub(super) unopened: u64,
    /// Number of audits and store integrity checks that passed, out of `audits`.
    pub(super) audits_ok: u64,
    pub(super) audits: u64,
    /// Timing of the kills relative to in-flight requests.
    #[serde(skip)]
    pub(super) histogram: Histogram,
    /// Payments acknowledged by devices.
    pub(super) payments: u64,
    /// Acknowledged payments for which the payer also saw the payee's acceptance.
    #[serde(rename = "payments_received")]
    pub(super) received: u64,
    /// Payments submitted directly to the gateway and acknowledged by it.
    pub(super) entries: u64,
    /// Faults that were skipped because this machine does not support them.
    pub(super) left_out: Vec<String>,
    /// Messages of the first `FAILURES_MAX` failures.
    pub(super) failures: Vec<String>,
}

impl Results {
    pub(super) fn expect_kept(&mut self, kept: bool, what: &str) {
        if !kept {
            self.lost += 1;
            self.fail(format!("lost: {what}"));
        }
    }

    pub(super) fn expect_no_contradiction(&mut self, sound: bool, what: &str) {
        if !sound {
            self.contradictions += 1;
            self.fail(format!("contradiction: {what}"));
        }
    }

    /// Records the findings of an audit or a store check.
    pub(super) fn audit(&mut self, findings: &[String], what: &str) {
        self.audits += 1;
        self.audits_ok += u64::from(findings.is_empty());
        self.expect_no_contradiction(findings.is_empty(), &format!("{what}: {findings:?}"));
    }

    /// Records a failure message, unless the limit has been reached.
    pub(super) fn fail(&mut self, what: String) {
        if self.failures.len() < FAILURES_MAX {
            self.failures.push(what);
        }
    }

    /// Adds the pass criteria to `expectations`, and builds the report.
    pub(super) fn report(
        self,
        seed: u64,
        mut expectations: Expectations,
        elapsed_ms: u64,
    ) -> Report {
        let none = [
            ("acknowledged and lost", self.lost),
            ("contradictions", self.contradictions),
            ("programs that do not start again", self.unopened),
            ("programs that end on a full disk without naming it", self.disk_full_unnamed),
            ("damaged stores neither refused nor recovered", self.ended_badly),
            ("panics", self.panics),
        ];
        for (name, count) in none {
            expectations.equal(name, &0, &count);
        }
        expectations.equal("audits and checks that hold", &self.audits, &self.audits_ok);
        let between = self.histogram.before_acknowledgement();
        let percent = between * 100 / self.kills.max(1);
        let seen = format!("{between} of {}, {percent} %", self.kills);
        expectations.note(
            "kills between persist and acknowledgement",
            format!("{BETWEEN_PERCENT_MIN} % or more"),
            seen,
            percent >= BETWEEN_PERCENT_MIN,
        );
        let mut facts = json!(self);
        facts["seed"] = json!(seed);
        facts["kills_between_persist_and_ack"] = json!(between);
        facts["histogram"] = self.histogram.to_json();
        let columns = ["until_us", "before_persist", "between_persist_and_ack"];
        let killed = &facts["histogram"]["in_flight"];
        let tables = vec![
            Table::of_list("Killed so long after sending", killed, &columns),
            Table::of_lines("Failed", &self.failures),
            Table::of_lines("Left out", &self.left_out),
        ];
        Report { facts, tables, expectations, elapsed_ms, ..Report::default() }
    }
}
