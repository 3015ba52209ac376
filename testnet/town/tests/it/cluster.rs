//! End-to-end tests of the `cluster` command. The `failover` suite runs the drill separately.

use crate::{assert_no_process_remains, processes_in};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::fs::Permissions;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

const PROGRAM: &str = env!("CARGO_BIN_EXE_hundi-town");

#[test]
fn missing_packages_are_listed_in_error() {
    let output = Command::new(PROGRAM).arg("cluster").env("PATH", "/nonexistent").output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(3), "{stderr}");
    assert!(stderr.contains("etcd-server python3-etcd patroni"), "{stderr}");
}

#[test]
#[ignore = "failover: needs patroni, shell-tools"]
fn cluster_prints_working_example_commands_and_cleans_up_on_sigint() {
    let temporary = tempfile::tempdir().unwrap();
    // Under root, the databases run as another user.
    std::fs::set_permissions(temporary.path(), Permissions::from_mode(0o711)).unwrap();
    let mut command = Command::new(PROGRAM);
    command.arg("cluster").env("TMPDIR", temporary.path()).stdout(Stdio::piped());
    let mut cluster = command.spawn().unwrap();
    let lines = BufReader::new(cluster.stdout.take().unwrap()).lines().map(Result::unwrap);
    let lines: Vec<_> = lines.take_while(|line| !line.contains("Ctrl-C")).collect();
    let run = |from: &str, count: usize| {
        let script = lines.iter().skip_while(|line| !line.contains(from)).take(count);
        let script = script.cloned().collect::<Vec<_>>().join("\n");
        let output = Command::new("sh").args(["-c", &script]).env("no_proxy", "*").output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    };
    let [payment, books, members] = [run("TOKEN=", 4), run(" books", 1), run(" list", 1)];

    kill_process(Pid::from_child(&cluster), Signal::INT).unwrap();
    assert!(cluster.wait().unwrap().success());
    assert_eq!(serde_json::from_str::<Value>(&payment).unwrap()["status"], "succeeded");
    assert!(books.contains("INR") && members.contains("Sync Standby"), "{books}{members}");
    assert_eq!(temporary.path().read_dir().unwrap().count(), 0);
    assert_eq!(processes_in(temporary.path()), [""; 0]);
}

#[test]
#[ignore = "failover: needs patroni"]
fn cluster_leaves_no_process_after_sigkill() {
    let temporary = tempfile::tempdir().unwrap();
    std::fs::set_permissions(temporary.path(), Permissions::from_mode(0o711)).unwrap();
    let mut command = Command::new(PROGRAM);
    command.arg("cluster").env("TMPDIR", temporary.path()).stdout(Stdio::piped());
    let mut cluster = command.spawn().unwrap();
    let mut lines = BufReader::new(cluster.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("Ctrl-C")));
    cluster.kill().and_then(|()| cluster.wait()).unwrap();
    assert_no_process_remains(temporary.path());
}
