//! Tests of the playground (`try`) that need no browser.

use hundi_town::town::expect::wait_until;
use hundi_town::town::paths::Binaries;
use hundi_town::town::process::run_json;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// Starts the playground with its files in `temporary`, and returns it with its URL.
fn start(temporary: &Path) -> (Child, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_hundi-town"));
    command.args(["try", "--no-browser"]).env("TMPDIR", temporary);
    let mut table = command.stdout(Stdio::piped()).spawn().unwrap();
    let line = BufReader::new(table.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
    (table, line[line.find("http://127.0.0.1:").unwrap()..].to_owned())
}

#[test]
fn playground_exits_on_signal_and_removes_files() {
    for signal in [Signal::TERM, Signal::INT, Signal::HUP] {
        let temporary = tempfile::tempdir().unwrap();
        let (mut table, _) = start(temporary.path());
        kill_process(Pid::from_child(&table), signal).unwrap();
        assert!(table.wait().unwrap().success(), "{signal:?}");
        assert_eq!(temporary.path().read_dir().unwrap().count(), 0, "{signal:?}");
    }
}

#[test]
fn limit_request_is_not_counted_as_a_payment() {
    let (temporary, binaries) = (tempfile::tempdir().unwrap(), Binaries::find().unwrap());
    let (mut table, url) = start(temporary.path());
    let dir = temporary.path().read_dir().unwrap().next().unwrap().unwrap().path();
    let phone = dir.join("devices/02-saraswati");
    // The phone refuses until its first limit has arrived.
    let request = || Ok(run_json::<Value>(&binaries.hundi, &phone, &["limit", "800"]).is_ok());
    assert!(wait_until(request, |is_sent| *is_sent).unwrap().1);
    let status = || run_json::<Value>(&binaries.gateway, &dir.join("bank"), &["status"]);
    let entries = wait_until(status, |it| it["settled"] != 0).unwrap().1["settled"].as_u64();
    let mut state = ureq::get(url + "state").config().proxy(None).build().call().unwrap();
    let state: Value = state.body_mut().read_json().unwrap();
    kill_process(Pid::from_child(&table), Signal::TERM).unwrap();
    table.wait().unwrap();
    assert!(entries > Some(0));
    assert_eq!(state["settled"], 0);
}
