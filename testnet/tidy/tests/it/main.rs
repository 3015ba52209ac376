//! Runs every repository lint on the real source tree.
#![allow(clippy::unwrap_used, missing_docs)]

use std::path::PathBuf;
use std::process::Command;

use hundi_tidy::{
    Finding, Tree, arrows, documents, formats, layers, manifests, report, rules, rust, words,
};

fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}

/// Runs one check on the repository, and fails with all of its findings.
fn assert_no_findings(check: impl Fn(&Tree) -> Vec<Finding>) {
    let tree = Tree::read(&root()).unwrap();
    assert!(tree.has("ledger/src/lib.rs"), "the tree was read from the wrong place");
    let found = report(check(&tree));
    assert!(found.is_empty(), "\n{found}");
}

#[test]
fn crate_dependencies_match_architecture_table() {
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--no-deps", "--offline", "--format-version", "1"])
        .current_dir(root())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let existing = arrows::from_metadata(&String::from_utf8(output.stdout).unwrap()).unwrap();
    assert_no_findings(|tree| {
        let document = tree.text(arrows::DOCUMENT).unwrap();
        arrows::check(&existing, &arrows::from_document(document).unwrap())
    });
}

#[test]
fn journal_rules_have_no_call_cycles() {
    assert_no_findings(rules::check);
}

#[test]
fn deciding_code_does_not_read_the_journal_format() {
    assert_no_findings(formats::check);
}

#[test]
fn crates_inherit_workspace_lints_and_versions() {
    assert_no_findings(manifests::check);
}

#[test]
fn dev_dependencies_enable_no_extra_features() {
    assert_no_findings(manifests::check_one_build);
}

#[test]
fn core_crates_avoid_std_and_floating_point() {
    assert_no_findings(rust::check_deciding);
}

#[test]
fn gateway_imports_follow_layer_order() {
    assert_no_findings(layers::check);
}

#[test]
fn restricted_calls_go_through_wrapper_modules() {
    assert_no_findings(rust::check_wrapped);
}

#[test]
fn source_files_follow_layout_and_length_rules() {
    assert_no_findings(rust::check_layout);
}

#[test]
fn repository_has_no_unfinished_work_markers_or_unlimited_queues() {
    assert_no_findings(words::check_unfinished);
}

#[test]
fn item_names_avoid_banned_words() {
    assert_no_findings(words::check_vocabulary);
}

#[test]
fn documentation_links_resolve() {
    assert_no_findings(documents::check_links);
}

#[test]
fn paths_in_documents_exist() {
    assert_no_findings(documents::check_paths);
}

#[test]
fn documents_named_in_source_exist() {
    assert_no_findings(documents::check_mentions);
}

#[test]
fn every_document_is_reachable_from_readme() {
    assert_no_findings(documents::check_reachable);
}

#[test]
fn every_invariant_names_existing_test() {
    assert_no_findings(documents::check_invariants);
}

#[test]
fn every_test_vector_file_is_documented() {
    assert_no_findings(documents::check_vectors);
}
