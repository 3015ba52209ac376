//! Checks on Rust source files: restricted types and calls, file layout and length.

use crate::lex::{identifiers, is_test_path, production};
use crate::{DECIDING, Finding, Tree};

/// Maximum length of a source file, in lines.
pub const LINES_MAX: usize = 700;

/// Files that are exempt from [`LINES_MAX`], each with its own limit. Do not add new code here;
/// split the file by concept instead.
pub const LONGER: [(&str, usize); 0] = [];

/// Checks that the core logic crates declare `#![no_std]`, and use neither `std` nor floating point
/// types outside tests.
pub fn check_deciding(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for folder in DECIDING {
        let root = format!("{folder}/src/lib.rs");
        match tree.text(&root) {
            Some(text) if text.lines().any(|line| line.trim() == "#![no_std]") => {}
            Some(_) => findings.push(Finding::new(&root, 0, "a deciding crate says #![no_std]")),
            None => findings.push(Finding::new(&root, 0, "a deciding crate is missing")),
        }
    }
    let sources = DECIDING.iter().flat_map(|folder| {
        let prefix = format!("{folder}/src/");
        tree.texts_ending(".rs").filter(move |(path, _)| path.starts_with(&prefix))
    });
    for (path, text) in sources.filter(|(path, _)| !is_test_path(path)) {
        for (line, word) in identifiers(&production(text)) {
            if word == "std" {
                findings.push(Finding::new(path, line, "a deciding crate names std"));
            }
            if is_floating_point(word) {
                let what = format!("a deciding crate names {word}: integers only");
                findings.push(Finding::new(path, line, what));
            }
        }
    }
    findings
}

/// Whether `word` is a floating point type, or a literal with such a suffix (`5_f64`). Clippy's
/// `float_arithmetic` covers literals without one.
fn is_floating_point(word: &str) -> bool {
    ["f32", "f64"].iter().any(|kind| {
        word.strip_suffix(kind).is_some_and(|rest| {
            rest.chars().all(|character| character.is_ascii_digit() || character == '_')
        })
    })
}

/// The only module that may build journal inputs that move money.
const PAYMENT_PATH: &str = "settlement-gateway/service/src/posting/instruction.rs";

/// The gateway's folder, so that the checks also cover a new crate in it.
const GATEWAY: &str = "settlement-gateway/";

/// Code that needs no wrappers: the bank core, which defines the inputs, and test support.
const UNWRAPPED: [&str; 4] =
    ["settlement-gateway/journal/", "/tests/", "/conformance", "storage/src/fixtures.rs"];

/// Calls that shipped code may make only through a wrapper: the call, the folders checked, and the
/// wrapper module.
const WRAPPED: [(&str, &[&str], &str); 7] = [
    ("Input::Operate", &[GATEWAY], PAYMENT_PATH),
    ("Input::Hold(", &[GATEWAY], PAYMENT_PATH),
    ("Input::Refund(", &[GATEWAY], PAYMENT_PATH),
    ("Input::Exchange(", &[GATEWAY], PAYMENT_PATH),
    (".on_upgrade(", &["node/src/", "node/runtime/", GATEWAY], "node/src/websocket.rs"),
    (
        "new_multi_thread(",
        &["node/src/", "node/runtime/", "settlement-gateway/src/cli/"],
        "node/src/runtime.rs",
    ),
    ("SystemTime::now", &[GATEWAY], "settlement-gateway/types/src/base/clock.rs"),
];

/// Checks that no code bypasses the wrapper modules in `WRAPPED`.
pub fn check_wrapped(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (path, text) in tree.texts_ending(".rs") {
        for (call, folders, module) in WRAPPED {
            if path != module
                && !UNWRAPPED.iter().any(|it| path.contains(it))
                && folders.iter().any(|it| path.starts_with(it))
                && text.contains(call)
            {
                let code = production(text);
                let calls = code.lines().zip(1..).filter(|(line, _)| line.contains(call));
                findings
                    .extend(calls.map(|(_, at)| Finding::new(path, at, format!("use {module}"))));
            }
        }
    }
    findings
}

/// Checks that every source file starts with `//!`, has at most [`LINES_MAX`] lines and is not
/// named `mod.rs`, and that each crate's only integration test binary is `tests/it`.
pub fn check_layout(tree: &Tree) -> Vec<Finding> {
    check_layout_with(tree, &LONGER)
}

fn check_layout_with(tree: &Tree, longer: &[(&str, usize)]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (path, text) in tree.texts_ending(".rs") {
        if !text.starts_with("//!") {
            findings.push(Finding::new(path, 1, "say in a first //! paragraph what it owns"));
        }
        if path.ends_with("/mod.rs") {
            findings.push(Finding::new(path, 0, "name it foo.rs beside foo/"));
        }
        let listed = longer.iter().find(|(name, _)| *name == path);
        let lines_max = listed.map_or(LINES_MAX, |(_, lines)| *lines);
        let lines = text.lines().count();
        if lines > lines_max {
            let what = format!("{lines} lines, {lines_max} at most: split it by concept");
            findings.push(Finding::new(path, 0, what));
        }
        if listed.is_some() && lines <= LINES_MAX {
            findings.push(Finding::new(path, 0, "no longer long: take it off the list"));
        }
        if path.rsplit_once("/tests/").is_some_and(|(_, rest)| !rest.contains('/')) {
            let what = "one test binary per crate: make it a module of tests/it/main.rs";
            findings.push(Finding::new(path, 0, what));
        }
    }
    for (name, _) in longer.iter().filter(|(name, _)| !tree.has(name)) {
        findings.push(Finding::new(name, 0, "gone: take it off the list of long files"));
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report;

    fn deciding(ledger: &str) -> String {
        report(check_deciding(&Tree::of(&[
            ("ledger/src/lib.rs", "//! a\n#![no_std]\n"),
            ("ledger/src/a.rs", ledger),
            ("ledger/tests/it/main.rs", "use std::fs; fn a(x: f64) {}"),
            ("node/engine/src/lib.rs", "#![no_std]"),
            ("settlement-gateway/journal/src/lib.rs", "#![no_std]"),
            ("node/src/lib.rs", "use std::fs; fn a(x: f64) {}"),
        ])))
    }

    #[test]
    fn std_and_floats_outside_tests_are_reported() {
        let clean = "//! f64 and std\nuse core::fmt;\n#[cfg(test)]\nmod tests { use std::fs; }";
        assert_eq!(deciding(clean), "");
        assert!(deciding("//! a\nuse std::fs;").contains("a.rs:2: a deciding crate names std"));
        assert!(deciding("extern crate std;").contains("names std"));
        assert!(deciding("fn a(b: f32) {}").contains("names f32"));
        assert!(deciding("const A: i64 = 1.5_f64 as i64;").contains("integers only"), "a suffix");
    }

    #[test]
    fn missing_no_std_attribute_is_reported() {
        let found = report(check_deciding(&Tree::of(&[
            ("ledger/src/lib.rs", "//! #![no_std] in words only"),
            ("node/engine/src/lib.rs", "#![no_std]"),
        ])));
        assert!(found.contains("ledger/src/lib.rs: a deciding crate says #![no_std]"), "{found}");
        assert!(found.contains("journal/src/lib.rs: a deciding crate is missing"), "{found}");
    }

    #[test]
    fn restricted_call_outside_its_wrapper_module_is_reported() {
        let call = "//! a\nfn a() { SystemTime::now() }";
        let paths = [
            "settlement-gateway/payments/src/a.rs",
            "settlement-gateway/types/src/base/clock.rs",
            "node/src/a.rs",
        ];
        let found = report(check_wrapped(&Tree::of(&paths.map(|path| (path, call)))));
        assert_eq!(
            found.trim(),
            "settlement-gateway/payments/src/a.rs:2: use settlement-gateway/types/src/base/clock.rs"
        );
    }

    #[test]
    fn missing_module_doc_is_reported() {
        let found = report(check_layout(&Tree::of(&[("a/src/b.rs", "use c;\n//! late")])));
        assert!(found.contains("a/src/b.rs:1: say"), "{found}");
    }

    #[test]
    fn mod_rs_and_extra_test_binary_are_reported() {
        let found = report(check_layout(&Tree::of(&[
            ("a/src/b/mod.rs", "//! b"),
            ("a/tests/c.rs", "//! c"),
            ("a/tests/it/main.rs", "//! it"),
        ])));
        assert!(found.contains("a/src/b/mod.rs: name it"), "{found}");
        assert!(found.contains("a/tests/c.rs: one test binary"), "{found}");
        assert_eq!(found.lines().count(), 2, "{found}");
    }

    #[test]
    fn overlong_files_and_stale_exemptions_are_reported() {
        let long = format!("//! a\n{}", "\n".repeat(LINES_MAX));
        let tree = Tree::of(&[("a/src/a.rs", &long), ("a/src/b.rs", "//! short")]);
        assert!(report(check_layout_with(&tree, &[])).contains("701 lines, 700 at most"));
        assert_eq!(report(check_layout_with(&tree, &[("a/src/a.rs", 701)])), "");
        let listed = [("a/src/a.rs", 700), ("a/src/b.rs", 900), ("a/src/c.rs", 900)];
        let found = report(check_layout_with(&tree, &listed));
        assert!(found.contains("701 lines, 700 at most"), "{found}");
        assert!(found.contains("b.rs: no longer long"), "{found}");
        assert!(found.contains("c.rs: gone"), "{found}");
    }
}
