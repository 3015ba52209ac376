//! The result type of all checks: a location and a message.

use core::fmt;

/// One violation of a lint rule.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    /// Path from the repository root, with `/` separators.
    pub path: String,
    /// Line number from 1, or 0 for the whole file.
    pub line: usize,
    /// Description of the problem and how to fix it.
    pub what: String,
}

impl Finding {
    /// Creates a finding at `line` of `path`. Line 0 means the whole file.
    pub fn new(path: &str, line: usize, what: impl Into<String>) -> Self {
        Self { path: path.to_owned(), line, what: what.into() }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.line == 0 {
            write!(formatter, "{}: {}", self.path, self.what)
        } else {
            write!(formatter, "{}:{}: {}", self.path, self.line, self.what)
        }
    }
}

/// Formats the findings one per line, sorted by location. Returns an empty string if there are
/// none.
pub fn report(mut findings: Vec<Finding>) -> String {
    findings.sort();
    findings.iter().map(|finding| format!("{finding}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_is_sorted_by_location() {
        let findings = vec![
            Finding::new("b.rs", 2, "two"),
            Finding::new("a.rs", 0, "whole"),
            Finding::new("b.rs", 1, "one"),
        ];
        assert_eq!(report(findings), "a.rs: whole\nb.rs:1: one\nb.rs:2: two\n");
    }
}
