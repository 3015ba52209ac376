//! Tests the script linters on temporary source trees.
#![allow(clippy::unwrap_used, missing_docs)]

use std::fs;
use std::path::Path;
use std::process::Command;

/// Runs `testnet/lint/scripts.sh` on a tree of the given files. Returns whether it passed, and its
/// output.
fn lint(files: &[(&str, &str)]) -> (bool, String) {
    let tree = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = tree.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let mut bash = Command::new("bash");
    bash.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../lint/scripts.sh"));
    bash.arg(Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("tools"));
    let output = bash.current_dir(tree.path()).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

const UNTYPED_JS: &str = "export const half = (sum) => sum / 2;\n";
const UNTYPED_PY: &str = "def half(total):\n    return total / 2\n";

#[test]
#[ignore = "lint: needs script-linters"]
fn each_linter_reports_errors_in_new_files() {
    let (passed, printed) = lint(&[
        ("new.sh", "#!/bin/sh\nrm $1\n"),
        ("tests/new.js", "missing();\n"),
        ("new.js", UNTYPED_JS),
        ("tests/new.py", "import os\n"),
        ("new.py", UNTYPED_PY),
    ]);
    assert!(!passed);
    for rule in ["SC2086", "no-undef", "TS7006", "F401", "no-untyped-def"] {
        assert!(printed.contains(rule), "{rule}: {printed}");
    }
    assert!(!lint(&[("new.js", UNTYPED_JS)]).0, "a type error alone fails too");
}

#[test]
#[ignore = "lint: needs script-linters"]
fn linters_accept_exempt_files_and_untyped_test_scripts() {
    let (passed, printed) = lint(&[
        ("testnet/api.sh", "rm $1\n"),
        ("docs/deploy/to-broker.py", "import os\n"),
        ("node/page/once.js", UNTYPED_JS),
        ("node/page/new.js", "import { half } from \"/page/once.js\";\nhalf(2);\n"),
        ("tests/new.js", UNTYPED_JS),
        ("tests/new.py", UNTYPED_PY),
    ]);
    assert!(passed, "{printed}");
}
