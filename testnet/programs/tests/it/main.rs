//! Tests the `hundi-testnet` launcher against stub binaries that echo their arguments.
#![allow(clippy::unwrap_used, missing_docs)]

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

// Keep this as a single test: a process spawned by another thread while a stub is being written
// would keep the stub from executing.
#[test]
fn launcher_forwards_arguments_and_exit_status() {
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("programs");
    let _old = fs::remove_dir_all(&target);
    let dir = target.join("debug");
    fs::create_dir_all(&dir).unwrap();
    fs::create_dir_all(target.join("sim")).unwrap();
    fs::copy(env!("CARGO_BIN_EXE_hundi-testnet"), dir.join("hundi-testnet")).unwrap();
    // Run the launcher as a user would, outside Cargo.
    let launch = |arguments: &[&str]| {
        let mut command = Command::new(dir.join("hundi-testnet"));
        let output = command.args(arguments).env_remove("CARGO").output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        (output.status.code(), text(output.stdout), text(output.stderr))
    };

    let (status, _, said) = launch(&["demo"]);
    assert_eq!(status, Some(3));
    assert!(said.contains("hundi-town is missing: build it with `cargo build"), "{said}");

    for name in ["debug/hundi-town", "debug/hundi-judges", "sim/hundi-sim"] {
        let program = target.join(name);
        fs::write(&program, "#!/bin/sh\necho \"${0##*/}\" $# \"$@\"\nexit 7\n").unwrap();
        fs::set_permissions(&program, Permissions::from_mode(0o755)).unwrap();
    }
    let assert_prints = |arguments: &[&str], text: &str| {
        assert_eq!(launch(arguments), (Some(7), format!("{text}\n"), String::new()));
    };
    assert_prints(&["try", "--no-browser"], "hundi-town 2 try --no-browser");
    assert_prints(&["sim", "--scenario", "a b"], "hundi-judges 3 sim --scenario a b");
    // Help goes to `hundi-judges`, which lists every command.
    assert_prints(&["--help"], "hundi-judges 1 --help");
    assert_prints(&[], "hundi-judges 0");

    // Under Cargo, `sim` builds only the simulator, in its own profile, and runs that.
    let cargo = target.join("cargo");
    fs::write(&cargo, "#!/bin/sh\necho \"$@\" >&2\n").unwrap();
    fs::set_permissions(&cargo, Permissions::from_mode(0o755)).unwrap();
    let mut command = Command::new(dir.join("hundi-testnet"));
    command.args(["sim", "--runs=2"]).env("CARGO", cargo).env_remove("HUNDI_PROGRAMS_BUILT");
    let output = command.output().unwrap();
    assert_eq!(output.stdout, b"hundi-sim 2 sim --runs=2\n");
    let built = String::from_utf8(output.stderr).unwrap();
    assert!(built.starts_with("build --package hundi-sim "), "{built}");
    assert!(built.ends_with(" --profile sim\n"), "{built}");
}
