//! Tests that the playground (`try`) exits cleanly on SIGTERM, SIGINT and SIGHUP.

use rustix::process::{Pid, Signal, kill_process};
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

#[test]
fn playground_exits_on_signal_and_removes_files() {
    for signal in [Signal::TERM, Signal::INT, Signal::HUP] {
        let temporary = tempfile::tempdir().unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_hundi-town"));
        command.args(["try", "--no-browser"]).env("TMPDIR", temporary.path());
        let mut table = command.stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(table.stdout.take().unwrap()).lines();
        assert!(lines.next().unwrap().unwrap().contains("http://127.0.0.1:"));
        kill_process(Pid::from_child(&table), signal).unwrap();
        assert!(table.wait().unwrap().success(), "{signal:?}");
        assert_eq!(temporary.path().read_dir().unwrap().count(), 0, "{signal:?}");
    }
}
