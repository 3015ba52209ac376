//! Checks for banned words: markers of unfinished work, unbounded queues, and names for which
//! `docs/reference/glossary.md` has a different term.

use crate::lex::{code, identifiers, is_test_path, production};
use crate::{Finding, Tree};

/// Markers of unfinished work, matched as whole words anywhere in a file. Each is split so that
/// this list does not match itself.
const UNFINISHED: [&str; 6] = [
    concat!("TO", "DO"),
    concat!("FIX", "ME"),
    concat!("X", "XX"),
    concat!("HA", "CK"),
    concat!("W", "IP"),
    concat!("TB", "D"),
];

/// Placeholder and debugging macros, each with advice for the report.
const LEFT_BEHIND: [(&str, &str); 3] = [
    ("todo!", "write it, or leave the feature out"),
    ("unimplemented!", "write it, or leave the feature out"),
    ("dbg!", "take it out"),
];

/// Standard library channels, which block async tasks; `channel()` is also unbounded. Tests may use
/// them to return a thread's result.
const QUEUES: [&str; 2] = ["mpsc::channel()", "std::sync::mpsc"];

/// Substring of the names of unbounded queues.
const NO_BOUND: &str = "unbounded";

/// Words that are banned in item names, each with the term to use instead.
const VOCABULARY: [(&str, &str); 10] = [
    ("warrant", "proof"),
    ("backlink", "previous"),
    ("fork", "equivocation or contradiction"),
    ("packet", "frame or fragment"),
    ("tx", "entry, or transaction in the journal"),
    ("blockchain", "log"),
    ("common", "the concept it is about"),
    ("util", "the concept it is about"),
    ("utils", "the concept it is about"),
    ("helpers", "the concept it is about"),
];

/// Keywords that are followed by the name of a declared item.
const DECLARES: [&str; 8] = ["struct", "enum", "trait", "type", "fn", "mod", "const", "static"];

/// Reports markers of unfinished work, placeholder macros and unbounded queues.
pub fn check_unfinished(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for ending in [".rs", ".md", ".toml", ".sh"] {
        for (path, text) in tree.texts_ending(ending) {
            for (line, word) in identifiers(text) {
                if UNFINISHED.contains(&word) {
                    let what = format!("{word}: do it now or write down why not");
                    findings.push(Finding::new(path, line, what));
                }
            }
        }
    }
    for (path, text) in tree.texts_ending(".rs") {
        let code = code(text);
        for (at, line) in code.lines().enumerate() {
            for (left, advice) in LEFT_BEHIND.iter().filter(|(left, _)| line.contains(left)) {
                findings.push(Finding::new(path, at + 1, format!("{left}: {advice}")));
            }
        }
        let shipped = if is_test_path(path) { String::new() } else { production(text) };
        for (at, line) in shipped.lines().enumerate() {
            for queue in QUEUES.iter().filter(|queue| line.contains(*queue)) {
                let what = format!("{queue}: use tokio's, with a bound and its reason");
                findings.push(Finding::new(path, at + 1, what));
            }
        }
        for (line, word) in identifiers(&code) {
            // `Bound::Unbounded` is the open end of a range.
            if word.to_ascii_lowercase().contains(NO_BOUND) && word != "Unbounded" {
                let what = format!("{word}: bound it and say why");
                findings.push(Finding::new(path, line, what));
            }
        }
    }
    findings
}

/// Reports item names that contain a word for which the glossary has a different term.
pub fn check_vocabulary(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (path, text) in tree.texts_ending(".rs") {
        let code = code(text);
        let mut declares = false;
        for (line, word) in identifiers(&code) {
            if declares {
                for part in parts(word) {
                    if let Some((_, right)) = VOCABULARY.iter().find(|(wrong, _)| *wrong == part) {
                        let what = format!("{word}: our word is {right}");
                        findings.push(Finding::new(path, line, what));
                    }
                }
            }
            declares = DECLARES.contains(&word);
        }
    }
    findings
}

/// Splits a name into lower-case words: `read_frame` and `ReadFrame` both give `read`, `frame`.
fn parts(name: &str) -> Vec<String> {
    let mut parts = vec![String::new()];
    let mut after_lower = false;
    for character in name.chars() {
        if character == '_' || (character.is_uppercase() && after_lower) {
            parts.push(String::new());
        }
        after_lower = character.is_lowercase() || character.is_numeric();
        if let Some(part) = parts.last_mut()
            && character != '_'
        {
            part.extend(character.to_lowercase());
        }
    }
    parts.retain(|part| !part.is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report;

    fn unfinished(text: &str) -> String {
        report(check_unfinished(&Tree::of(&[("a/src/a.rs", text)])))
    }

    #[test]
    fn unfinished_work_markers_are_reported_in_any_file() {
        for mark in UNFINISHED {
            assert!(unfinished(&format!("//! a\n// {mark}: later")).contains("a.rs:2:"), "{mark}");
            let tree = Tree::of(&[("README.md", mark)]);
            assert_eq!(check_unfinished(&tree).len(), 1, "{mark}");
        }
        assert_eq!(unfinished("//! a todo list, hacking, and mktemp -d /tmp/XXXXXX"), "");
    }

    #[test]
    fn placeholder_macros_are_reported_outside_comments() {
        for (left, _) in LEFT_BEHIND {
            assert!(unfinished(&format!("fn a() {{ {left} }}")).contains(left), "{left}");
            assert_eq!(unfinished(&format!("// {left}")), "", "{left} in a comment");
        }
    }

    #[test]
    fn queue_without_capacity_limit_is_reported() {
        for code in ["mpsc::unbounded_channel()", "UnboundedSender", "flume::unbounded()"] {
            assert!(unfinished(&format!("fn a() {{ {code} }}")).contains("bound it"), "{code}");
        }
        for queue in QUEUES {
            assert!(unfinished(&format!("fn a() {{ {queue} }}")).contains("use tokio's"));
            assert_eq!(unfinished(&format!("#[cfg(test)]\nmod tests {{ {queue} }}")), "");
        }
        assert_eq!(unfinished("fn a() { mpsc::channel(16) }"), "");
        assert_eq!(unfinished("fn a() { Bound::Unbounded }"), "");
    }

    #[test]
    fn banned_word_in_name_is_reported() {
        let found = |text| report(check_vocabulary(&Tree::of(&[("a.rs", text)])));
        assert!(found("struct WarrantStore;").contains("our word is proof"));
        assert!(found("fn read_backlink() {}").contains("our word is previous"));
        assert!(found("mod utils;").contains("the concept"));
        assert_eq!(found("let warrant = 1; // fork\nfn entry() { packet() }"), "");
        assert_eq!(found("fn forklift_txt_commonly() {}"), "", "whole words only");
    }
}
