//! Checks the dependencies between workspace crates against the table in
//! `docs/internals/architecture.md`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use thiserror::Error;

use crate::Finding;

/// Path of the document with the table of allowed dependencies.
pub const DOCUMENT: &str = "docs/internals/architecture.md";

/// The heading above the table.
const HEADING: &str = "## Crate dependencies";

/// The workspace crates that one crate depends on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Arrows {
    /// Normal and build dependencies.
    pub code: BTreeSet<String>,
    /// Dev-dependencies.
    pub tests: BTreeSet<String>,
}

/// The dependencies of each workspace crate, by crate name.
pub type Crates = BTreeMap<String, Arrows>;

/// The reason why the dependencies could not be parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ParseError {
    /// The input is not `cargo metadata` output.
    #[error("this is not the output of `cargo metadata --no-deps`")]
    NotMetadata,
    /// The document has no table under the expected heading.
    #[error("no table of crates under \"## Crate dependencies\"")]
    NoTable,
}

/// Parses the actual dependencies from the output of `cargo metadata --no-deps --format-version 1`.
///
/// Dependencies that only enable features in tests are ignored: on the crate itself, and on
/// `hundi-features`.
///
/// # Errors
///
/// [`ParseError::NotMetadata`].
pub fn from_metadata(json: &str) -> Result<Crates, ParseError> {
    let metadata: Value = serde_json::from_str(json).map_err(|_| ParseError::NotMetadata)?;
    let packages = metadata["packages"].as_array().ok_or(ParseError::NotMetadata)?;
    let ours: BTreeSet<&str> =
        packages.iter().filter_map(|package| package["name"].as_str()).collect();
    let mut crates = Crates::new();
    for package in packages {
        let name = package["name"].as_str().ok_or(ParseError::NotMetadata)?;
        let arrows = crates.entry(name.to_owned()).or_default();
        for dependency in package["dependencies"].as_array().ok_or(ParseError::NotMetadata)? {
            let target = dependency["name"].as_str().ok_or(ParseError::NotMetadata)?;
            let in_tests = dependency["kind"].as_str() == Some("dev");
            if target == name || (in_tests && target == "hundi-features") || !ours.contains(target)
            {
                continue;
            }
            let set = if in_tests { &mut arrows.tests } else { &mut arrows.code };
            set.insert(target.to_owned());
        }
    }
    Ok(crates)
}

/// Parses the allowed dependencies from the text of `docs/internals/architecture.md`. Each table
/// row has three cells of names in backticks: one or more crates, their allowed dependencies, and
/// further dev-dependencies.
///
/// # Errors
///
/// [`ParseError::NoTable`].
pub fn from_document(text: &str) -> Result<Crates, ParseError> {
    let mut crates = Crates::new();
    let section = text.lines().skip_while(|line| line.trim() != HEADING).skip(1);
    for line in section.take_while(|line| !line.starts_with("## ")) {
        let cells: Vec<&str> = line.trim().trim_matches('|').split('|').collect();
        let [names, code, tests] = cells[..] else { continue };
        for name in backticked(names) {
            let arrows = crates.entry(name).or_default();
            arrows.code.extend(backticked(code));
            arrows.tests.extend(backticked(tests));
        }
    }
    if crates.is_empty() { Err(ParseError::NoTable) } else { Ok(crates) }
}

/// Reports dependencies that are not allowed, crates without a table row, and rows without a crate.
pub fn check(existing: &Crates, allowed: &Crates) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut found = |what: String| findings.push(Finding::new(DOCUMENT, 0, what));
    for (name, arrows) in existing {
        let Some(row) = allowed.get(name) else {
            found(format!("crate {name} has no row in the table of arrows"));
            continue;
        };
        for target in arrows.code.difference(&row.code) {
            found(format!("{name} imports {target}, which the table does not allow"));
        }
        for target in &arrows.tests {
            if !row.code.contains(target) && !row.tests.contains(target) {
                found(format!("tests of {name} import {target}, which the table does not allow"));
            }
        }
    }
    for name in allowed.keys().filter(|name| !existing.contains_key(*name)) {
        found(format!("the table of arrows has a row for {name}, which is no crate"));
    }
    findings
}

fn backticked(cell: &str) -> Vec<String> {
    cell.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: &str = "## Crate dependencies\n\ntext\n\n| crate | code | tests |\n| --- | --- | --- |\n\
                         | `a` | none | |\n| `b` | `a` | `c` |\n| `c` | none | |\n\n## Next\n\
                         | `z` | `a` | |\n";

    fn metadata(dependencies_of_a: &str, dependencies_of_b: &str) -> Crates {
        let json = format!(
            r#"{{"packages":[{{"name":"a","dependencies":[{dependencies_of_a}]}},
               {{"name":"b","dependencies":[{dependencies_of_b}]}},
               {{"name":"c","dependencies":[]}}]}}"#
        );
        from_metadata(&json).unwrap()
    }

    #[test]
    fn allowed_dependencies_pass() {
        let allowed = from_document(TABLE).unwrap();
        let existing = metadata(
            r#"{"name":"a","kind":"dev"},{"name":"serde","kind":null}"#,
            r#"{"name":"a","kind":null},{"name":"c","kind":"dev"}"#,
        );
        assert_eq!(check(&existing, &allowed), []);
    }

    #[test]
    fn unlisted_dependency_is_reported() {
        let allowed = from_document(TABLE).unwrap();
        let existing = metadata(r#"{"name":"b","kind":null}"#, r#"{"name":"c","kind":"build"}"#);
        let findings = crate::report(check(&existing, &allowed));
        assert!(findings.contains("a imports b"), "{findings}");
        assert!(findings.contains("b imports c"), "{findings}");
    }

    #[test]
    fn unlisted_dev_dependency_is_reported() {
        let allowed = from_document(TABLE).unwrap();
        let existing = metadata(r#"{"name":"c","kind":"dev"}"#, "");
        assert!(crate::report(check(&existing, &allowed)).contains("tests of a import c"));
    }

    #[test]
    fn missing_and_stale_dependency_table_rows_are_reported() {
        let allowed = from_document(TABLE).unwrap();
        assert!(!allowed.contains_key("z"), "the table ends with its section");
        let mut existing = metadata("", "");
        existing.remove("c");
        existing.insert("d".to_owned(), Arrows::default());
        let findings = crate::report(check(&existing, &allowed));
        assert!(findings.contains("crate d has no row"), "{findings}");
        assert!(findings.contains("row for c"), "{findings}");
    }

    #[test]
    fn missing_table_or_metadata_is_error() {
        assert_eq!(from_document("# nothing"), Err(ParseError::NoTable));
        assert_eq!(from_metadata("{}"), Err(ParseError::NotMetadata));
    }
}
