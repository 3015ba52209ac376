//! Checks that no deciding code reads the journal's format. Books are converted before their first
//! decision, so there is one set of rules.

use crate::lex::{is_test_path, production};
use crate::{Finding, Tree};

/// The folder of the bank core and of the gateway's crates.
const GATEWAY: &str = "settlement-gateway/";

/// The ways to learn a journal's format.
const READS: [&str; 9] = [
    ".format()",
    "Bank::format",
    "format_since",
    "holds.format",
    "has_debts_format",
    "has_cover_format",
    "DEBTS_FORMAT",
    "COVER_FORMAT",
    "FormatRaised",
];

/// The code that may use them, as path prefixes below [`GATEWAY`].
const READERS: [&str; 8] = [
    // Some old events have a different effect, and snapshots name their format.
    "journal/src/state/",
    "journal/src/audit/",
    // The conversion.
    "journal/src/upgrade.rs",
    "operations/src/migrate",
    // A store is marked with its format, so that older releases refuse it.
    "storage/src/",
    "runtime/src/recovery/restore.rs",
    // These only report on old events: their ids, and the payments rejected as late.
    "operations/src/events/feed/",
    "payments/src/offline/late_payments/rejected.rs",
];

/// Reports every line of shipped code that reads the format outside the allowed modules.
pub fn check(tree: &Tree) -> Vec<Finding> {
    let is_checked = |path: &str| {
        let rest = path.strip_prefix(GATEWAY).filter(|_| !is_test_path(path));
        rest.is_some_and(|rest| !READERS.iter().any(|it| rest.starts_with(it)))
    };
    let reads = |text: &str| READS.iter().any(|it| text.contains(it));
    let what = "reads the journal format: only the current rules decide, so convert old data once";
    let mut findings = Vec::new();
    for (path, text) in tree.texts_ending(".rs").filter(|it| is_checked(it.0) && reads(it.1)) {
        let code = production(text);
        let lines = code.lines().zip(1..).filter(|(line, _)| reads(line));
        findings.extend(lines.map(|(_, at)| Finding::new(path, at, what)));
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_gate_in_deciding_code_is_reported() {
        let gate = "//! Mentions .format()\nfn a() { bank.format() >= 9 }";
        let paths = [
            "settlement-gateway/journal/src/rules/a.rs",
            "settlement-gateway/journal/src/state/a.rs",
            "settlement-gateway/journal/tests/it/a.rs",
            "settlement-gateway/operations/src/migrate/a.rs",
            "settlement-gateway/payments/src/a.rs",
        ];
        let found = check(&Tree::of(&paths.map(|path| (path, gate))));
        let found = Vec::from_iter(found.iter().map(|it| (&*it.path, it.line)));
        assert_eq!(found, [(paths[0], 2), (paths[4], 2)]);
    }
}
