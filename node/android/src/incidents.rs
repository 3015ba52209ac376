//! Failures that would otherwise go unnoticed: missed alarms, crashes and a broken radio. They are
//! shown under Nearby and reported to the bank, without names, amounts or messages.

use crate::platform::Facts;
use hundi_node::home::replace_private;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

const FILE: &str = "incidents.json";
/// A dying process appends the source location of its crash here. So does `org.hundi.Crashes`.
const CRASHES_FILE: &str = "crashes";
/// How late an alarm must be to count as missed.
const LATE_S: u64 = 30 * 60;
/// The threshold without the battery exemption, when alarms are inexact and rate-limited by Doze.
const INEXACT_LATE_S: u64 = 2 * 3_600;
/// How long Android may take to announce a boot, once the phone is unlocked.
const BOOT_WAIT_S: u64 = 5 * 60;
/// How long an incident is shown, unless the owner dismisses it.
const SHOWN_S: u32 = 7 * DAY_S;
const DAY_S: u32 = 86_400;
const UNREPORTED_MAX: usize = 50;

// The reasons of Android's `ApplicationExitInfo`. Java crashes are recorded as they happen.
const NATIVE_CRASH: u32 = 5;
const NOT_RESPONDING: u32 = 6;
/// A signal, low memory, excessive use of resources, and "other".
const KILLED: [u32; 4] = [2, 3, 9, 13];

/// One of Android's records of how the process ended.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct Exit {
    at_ms: u64,
    reason: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Incidents {
    /// The pending alarm: the number of the boot, and minutes since then.
    alarm: Option<(u32, u64)>,
    /// The boot in which the app was first started late, and when, unless Android announces it.
    late_start: Option<(u32, u64)>,
    /// The times of the exits that have been counted.
    exits_ms: Vec<u64>,
    /// Whether a panic left its source location, so that Android's record is a duplicate.
    has_location: bool,
    /// When each problem that is shown last occurred, in Unix seconds.
    shown: BTreeMap<String, u32>,
    /// When each lasting failure was last added to the report.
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

    /// Returns whether it succeeded. If not, as on a full disk, the file is removed: its outdated
    /// alarm would count as missed.
    pub(crate) fn store(&self, dir: &Path) -> bool {
        let stored = replace_private(&dir.join(FILE), json!(self).to_string().as_bytes());
        stored.inspect_err(|_| drop(fs::remove_file(dir.join(FILE)))).is_ok()
    }

    /// Looks for a missed alarm and for new exits, and records the next alarm.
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
        // Android announces a boot only after the first unlock, which may be hours later.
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

    /// Stops watching for missed alarms while there is no wallet to wake. Returns whether it was.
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

    /// The problems to show under Nearby.
    pub(crate) fn problems(&self, now: u32) -> Vec<&'static str> {
        let is_shown =
            |it: &&str| self.shown.get(*it).is_some_and(|at| now.abs_diff(*at) < SHOWN_S);
        ["stopped", "crashed"].into_iter().filter(is_shown).collect()
    }

    pub(crate) fn dismiss(&mut self, problem: &str) {
        self.shown.remove(problem);
    }

    /// The report that is due: at once after a failure, and otherwise daily.
    pub(crate) fn report(&self, now: u32) -> Option<Report> {
        let is_daily = self.visits > 0 && now.abs_diff(self.reported_at) >= DAY_S;
        (is_daily || !self.unreported.is_empty())
            .then(|| Report { visits: self.visits, crashes: self.unreported.clone() })
    }

    /// Forgets what the bank has accepted.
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

/// Records the source location of every later panic in `dir`. On Android, a panic ends the process.
pub(crate) fn record_panics(dir: PathBuf) {
    let previous = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let place = panic.location().map_or("unknown".to_owned(), |it| place(it.file(), it.line()));
        let file = fs::File::options().create(true).append(true).open(dir.join(CRASHES_FILE));
        drop(file.and_then(|mut file| writeln!(file, "{place}")));
        previous(panic);
    }));
}

/// Shortens a path to its last two parts, which leaves out the folders of the build machine.
fn place(file: &str, line: u32) -> String {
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
    fn an_alarm_is_missed_only_if_android_has_no_excuse() {
        // The alarm is due at 6,000 s. Each case is reported twice, ten minutes apart.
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
    fn a_panic_is_reported_once_with_its_location_and_without_its_message() {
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
    fn a_failure_during_a_report_is_kept_for_the_next() {
        let mut incidents = Incidents::default();
        (0..3).for_each(|now| incidents.add_daily("scanning-failed/vivo".to_owned(), now));
        let report = incidents.report(DAY_S).unwrap();
        incidents.add("Node.java:7".to_owned());
        incidents.acknowledge(&report, DAY_S);
        assert_eq!(report.crashes, ["scanning-failed/vivo"]);
        assert_eq!(incidents.report(DAY_S).unwrap().crashes, ["Node.java:7"]);
    }

    #[test]
    fn damaged_files_start_afresh() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(FILE), "{\"alarm\":").unwrap();
        fs::write(dir.path().join(CRASHES_FILE), b"\xff\n".repeat(500)).unwrap();
        assert_eq!(Incidents::load(dir.path(), 0).unreported.len(), UNREPORTED_MAX);
    }
}
