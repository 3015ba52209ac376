//! Tracks failures that would otherwise go unnoticed: missed wake-up alarms, crashes and Bluetooth
//! failures. They are shown on the Nearby screen and reported to the bank, without names, amounts
//! or error messages.

use crate::platform::Facts;
use hundi_node::home::replace_private;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

const FILE: &str = "incidents.json";
/// File to which the panic hook and `org.hundi.Crashes` append the source location of a crash.
const CRASHES_FILE: &str = "crashes";
/// Delay after which a wake-up alarm counts as missed, in seconds.
const LATE_S: u64 = 30 * 60;
/// Delay after which a wake-up alarm counts as missed if the app is not exempt from battery
/// optimisation, in seconds. Longer than [`LATE_S`], because Android's Doze mode delays and
/// rate-limits alarms.
const INEXACT_LATE_S: u64 = 2 * 3_600;
/// Time allowed for Android's boot broadcast to arrive after the phone is unlocked, in seconds.
const BOOT_WAIT_S: u64 = 5 * 60;
/// How long an incident is shown unless the user dismisses it, in seconds.
const SHOWN_S: u32 = 7 * DAY_S;
const DAY_S: u32 = 86_400;
const UNREPORTED_MAX: usize = 50;

// Reason codes of Android's `ApplicationExitInfo`. Java crashes are omitted, because they are
// recorded when they happen.
const NATIVE_CRASH: u32 = 5;
const NOT_RESPONDING: u32 = 6;
/// Exit reasons that count as a kill: signal, low memory, excessive resource usage and "other".
const KILLED: [u32; 4] = [2, 3, 9, 13];

/// A past exit of the app's process, from Android's `ApplicationExitInfo`.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct Exit {
    at_ms: u64,
    reason: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Incidents {
    /// The pending wake-up alarm: the boot count, and the due time in minutes since boot.
    alarm: Option<(u32, u64)>,
    /// Boot count and uptime in seconds when the app first started long after a reboot. Counts as a
    /// missed alarm unless the boot broadcast follows.
    late_start: Option<(u32, u64)>,
    /// Timestamps of the process exits already counted, in milliseconds.
    exits_ms: Vec<u64>,
    /// Whether the panic hook recorded a crash, in which case Android's native crash record is a
    /// duplicate.
    has_location: bool,
    /// The last occurrence of each user-visible problem, in Unix seconds.
    shown: BTreeMap<String, u32>,
    /// When each persistent failure was last queued for reporting, in Unix seconds.
    noted: BTreeMap<String, u32>,
    unreported: Vec<String>,
    visits: u8,
    reported_at: u32,
}

impl Incidents {
    /// Reads the stored state, and adds the crashes of earlier processes.
    pub(crate) fn load(dir: &Path, now: u32) -> Self {
        let bytes = fs::read(dir.join(FILE)).unwrap_or_default();
        let mut incidents: Self = serde_json::from_slice(&bytes).unwrap_or_default();
        if let Ok(crashes) = fs::read(dir.join(CRASHES_FILE)) {
            for place in String::from_utf8_lossy(&crashes).lines() {
                incidents.add_crash(place.to_owned(), now);
                incidents.has_location |= place.contains(".rs:");
            }
            if incidents.store(dir) {
                drop(fs::remove_file(dir.join(CRASHES_FILE)));
            }
        }
        incidents
    }

    /// Persists the state, and returns whether it succeeded. On failure, such as a full disk,
    /// removes the file, because its outdated alarm would count as missed.
    pub(crate) fn store(&self, dir: &Path) -> bool {
        let stored = replace_private(&dir.join(FILE), json!(self).to_string().as_bytes());
        stored.inspect_err(|_| drop(fs::remove_file(dir.join(FILE)))).is_ok()
    }

    /// Checks for a missed wake-up alarm and new process exits, and records the next alarm.
    pub(crate) fn observe(&mut self, facts: &Facts, wake_in_s: u64, now: u32) {
        let allowed_s = if facts.battery_exempt { LATE_S } else { INEXACT_LATE_S };
        let mut is_stopped = facts.service_refused && !facts.foreground;
        match self.alarm {
            Some((boot, due_min)) if boot == facts.boot => {
                is_stopped |= facts.uptime_s > due_min * 60 + allowed_s
            }
            Some(_) if facts.uptime_s > LATE_S => {
                self.late_start = Some((facts.boot, facts.uptime_s))
            }
            _ => {}
        }
        // Android sends the boot broadcast only after the first unlock, which may be hours after
        // boot.
        self.late_start.take_if(|(boot, _)| facts.started_by_boot || *boot != facts.boot);
        is_stopped |=
            self.late_start.take_if(|(_, at_s)| facts.uptime_s > *at_s + BOOT_WAIT_S).is_some();
        if is_stopped {
            self.shown.insert("stopped".to_owned(), now);
            self.add_daily(format!("stopped/{}", facts.maker()), now);
        }
        self.alarm = Some((facts.boot, (facts.uptime_s + wake_in_s).div_ceil(60)));

        let known =
            std::mem::replace(&mut self.exits_ms, facts.exits.iter().map(|it| it.at_ms).collect());
        for exit in facts.exits.iter().filter(|it| !known.contains(&it.at_ms)) {
            match exit.reason {
                NATIVE_CRASH if !self.has_location => {
                    self.add_crash(format!("native-crash/{}", facts.maker()), now)
                }
                NOT_RESPONDING => self.add_crash(format!("not-responding/{}", facts.maker()), now),
                reason if KILLED.contains(&reason) => self.add(format!("killed/{}", facts.maker())),
                _ => {}
            }
        }
        self.has_location = false;
    }

    /// Clears the pending alarm, so that it cannot count as missed while no wallet is running.
    /// Returns whether there was one.
    pub(crate) fn forget_alarm(&mut self) -> bool {
        self.alarm.take().is_some()
    }

    /// Adds a failure to the next report.
    pub(crate) fn add(&mut self, place: String) {
        if self.unreported.len() < UNREPORTED_MAX {
            self.unreported.push(place);
        }
    }

    /// Adds a persistent failure to the next report, rate-limited to once a day.
    pub(crate) fn add_daily(&mut self, place: String, now: u32) {
        if self.noted.get(&place).is_none_or(|at| now.abs_diff(*at) >= DAY_S) {
            self.noted.insert(place.clone(), now);
            self.add(place);
        }
    }

    fn add_crash(&mut self, place: String, now: u32) {
        self.shown.insert("crashed".to_owned(), now);
        self.add(place);
    }

    pub(crate) fn add_visit(&mut self) {
        self.visits = self.visits.saturating_add(1);
    }

    /// Returns the recent problems to show on the Nearby screen.
    pub(crate) fn problems(&self, now: u32) -> Vec<&'static str> {
        let is_shown =
            |it: &&str| self.shown.get(*it).is_some_and(|at| now.abs_diff(*at) < SHOWN_S);
        ["stopped", "crashed"].into_iter().filter(is_shown).collect()
    }

    pub(crate) fn dismiss(&mut self, problem: &str) {
        self.shown.remove(problem);
    }

    /// Returns the crash report if one is due: immediately after a failure, and otherwise daily.
    pub(crate) fn report(&self, now: u32) -> Option<Report> {
        let is_daily = self.visits > 0 && now.abs_diff(self.reported_at) >= DAY_S;
        (is_daily || !self.unreported.is_empty())
            .then(|| Report { visits: self.visits, crashes: self.unreported.clone() })
    }

    /// Subtracts the failures and visit count in `report` from the unreported ones, after the bank
    /// has accepted the report.
    pub(crate) fn acknowledge(&mut self, report: &Report, now: u32) {
        self.unreported.drain(..report.crashes.len().min(self.unreported.len()));
        (self.visits, self.reported_at) = (self.visits.saturating_sub(report.visits), now);
    }
}

/// The body of `POST /v1/crashes/android/reports`.
#[derive(Serialize)]
pub(crate) struct Report {
    visits: u8,
    crashes: Vec<String>,
}

/// Installs a panic hook that records each panic's source location in `dir`. On Android, a panic
/// terminates the process.
pub(crate) fn record_panics(dir: PathBuf) {
    let previous = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let place = panic
            .location()
            .map_or("unknown".to_owned(), |it| short_location(it.file(), it.line()));
        let file = fs::File::options().create(true).append(true).open(dir.join(CRASHES_FILE));
        drop(file.and_then(|mut file| writeln!(file, "{place}")));
        previous(panic);
    }));
}

/// Formats `file:line` with only the last two path components, to omit the build machine's
/// directories.
fn short_location(file: &str, line: u32) -> String {
    let start = file.rmatch_indices('/').nth(1).map_or(0, |(slash, _)| slash + 1);
    format!("{}:{line}", &file[start..])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn facts(json: serde_json::Value) -> Facts {
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn overdue_wake_up_alarm_is_reported_after_grace_period() {
        // The alarm is due at 6,000 s of uptime. Each case is observed twice, ten minutes apart.
        for (uptime_s, mut first, is_announced, is_missed) in [
            (7_700, json!({ "boot": 1, "battery_exempt": true }), false, false),
            (7_900, json!({ "boot": 1, "battery_exempt": true }), false, true),
            (13_100, json!({ "boot": 1 }), false, false),
            (13_300, json!({ "boot": 1 }), false, true),
            (6_000, json!({ "boot": 1, "service_refused": true }), false, true),
            (120, json!({ "boot": 2 }), false, false),
            (20_000, json!({ "boot": 2 }), true, false),
            (20_000, json!({ "boot": 2 }), false, true),
        ] {
            let mut incidents = Incidents::default();
            incidents.observe(&facts(json!({ "boot": 1, "uptime_s": 5_100 })), 900, 0);
            (first["uptime_s"], first["model"]) = (json!(uptime_s), json!("POCO X3"));
            let mut later = facts(first.clone());
            incidents.observe(&later, 900, 0);
            (later.uptime_s, later.started_by_boot) = (uptime_s + 600, is_announced);
            incidents.observe(&later, 900, 0);
            assert_eq!(incidents.problems(0), ["stopped"][..is_missed.into()], "{first}");
            assert_eq!(incidents.unreported, ["stopped/xiaomi"][..is_missed.into()]);
        }
    }

    #[test]
    fn panic_is_reported_once_with_only_its_source_location() {
        let dir = tempfile::tempdir().unwrap();
        record_panics(dir.path().to_owned());
        let (line, result) = (line!(), std::panic::catch_unwind(|| panic!("Asha paid 12.50")));
        assert!(result.is_err());
        let mut incidents = Incidents::load(dir.path(), 5);
        incidents.observe(
            &facts(json!({ "exits": [{ "at_ms": 1, "reason": NATIVE_CRASH }] })),
            900,
            5,
        );
        assert_eq!(incidents.unreported, [format!("src/incidents.rs:{line}")]);
        assert_eq!(Incidents::load(dir.path(), 6).unreported, incidents.unreported);
        assert_eq!(
            (incidents.problems(5), incidents.problems(5 + SHOWN_S)),
            (vec!["crashed"], vec![])
        );
    }

    #[test]
    fn crash_recorded_during_upload_is_kept_for_next_report() {
        let mut incidents = Incidents::default();
        (0..3).for_each(|now| incidents.add_daily("scanning-failed/vivo".to_owned(), now));
        let report = incidents.report(DAY_S).unwrap();
        incidents.add("Node.java:7".to_owned());
        incidents.acknowledge(&report, DAY_S);
        assert_eq!(report.crashes, ["scanning-failed/vivo"]);
        assert_eq!(incidents.report(DAY_S).unwrap().crashes, ["Node.java:7"]);
    }

    #[test]
    fn corrupt_incident_files_are_tolerated() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(FILE), "{\"alarm\":").unwrap();
        fs::write(dir.path().join(CRASHES_FILE), b"\xff\n".repeat(500)).unwrap();
        assert_eq!(Incidents::load(dir.path(), 0).unreported.len(), UNREPORTED_MAX);
    }
}
