//! The device integrity policy, which maps the signals that a device reports to a decision.

use hundi_gateway_types::dto::integrity::IntegrityDecision;
use std::collections::BTreeSet;

/// Device integrity signals, such as a rooted phone, that a policy can refer to.
const SIGNALS: [&str; 8] = [
    "root",
    "test-keys",
    "unlocked-bootloader",
    "emulator",
    "debuggable",
    "hooking",
    "software-keystore",
    "no-screen-lock",
];
/// Description of a valid list of signals, shown in settings errors.
pub(crate) const SIGNALS_ALLOWED: &str = "none, or a list from root, test-keys, \
    unlocked-bootloader, emulator, debuggable, hooking, software-keystore, no-screen-lock";

/// The integrity signals that cause a warning, and those that restrict a device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IntegrityPolicy {
    pub(crate) warn: BTreeSet<&'static str>,
    pub restrict: BTreeSet<&'static str>,
}

impl Default for IntegrityPolicy {
    fn default() -> Self {
        let warn = ["root", "hooking", "unlocked-bootloader", "no-screen-lock"].into();
        Self { warn, restrict: BTreeSet::new() }
    }
}

impl IntegrityPolicy {
    /// Returns the strictest decision for any of the signals. Unlisted signals are allowed.
    pub fn decide(&self, signals: &BTreeSet<String>) -> IntegrityDecision {
        let any_of = |listed: &BTreeSet<&str>| listed.iter().any(|it| signals.contains(*it));
        if any_of(&self.restrict) {
            IntegrityDecision::Restrict
        } else if any_of(&self.warn) {
            IntegrityDecision::Warn
        } else {
            IntegrityDecision::Allow
        }
    }
}

/// Parses a comma-separated list. Rejects unknown names, so that a typo cannot disable a rule.
pub(crate) fn parse_signals(text: &str) -> Option<BTreeSet<&'static str>> {
    if matches!(text, "" | "none") {
        return Some(BTreeSet::new());
    }
    text.split(',').map(|name| SIGNALS.into_iter().find(|it| *it == name.trim())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allowed_values_text_lists_every_integrity_signal() {
        assert_eq!(SIGNALS_ALLOWED, format!("none, or a list from {}", SIGNALS.join(", ")));
    }
}
