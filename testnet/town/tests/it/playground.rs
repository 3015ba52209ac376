//! Tests of the playground (`try`) that need no browser.

use hundi_kit::http::Http;
use hundi_kit::wait::{until, wait_until};
use hundi_kit::{Node, Program};
use rustix::process::Signal;
use std::path::Path;
use std::process::Command;

/// Starts the playground with its files in `temporary`, and returns it with its URL.
fn start(temporary: &Path) -> (Program, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_hundi-town"));
    command.args(["try", "--no-browser"]).env("TMPDIR", temporary);
    let mut table = Program::start(&mut command).unwrap();
    let line = table.next_line().unwrap();
    (table, line[line.find("http://127.0.0.1:").unwrap()..].to_owned())
}

#[test]
fn playground_exits_on_signal_and_removes_files() {
    for signal in [Signal::TERM, Signal::INT, Signal::HUP] {
        let temporary = tempfile::tempdir().unwrap();
        let (mut table, _) = start(temporary.path());
        assert!(table.stop(signal).unwrap(), "{signal:?}");
        assert_eq!(temporary.path().read_dir().unwrap().count(), 0, "{signal:?}");
    }
}

#[test]
fn limit_request_is_not_counted_as_a_payment() {
    let temporary = tempfile::tempdir().unwrap();
    let (_table, url) = start(temporary.path());
    let dir = temporary.path().read_dir().unwrap().next().unwrap().unwrap().path();
    let (phone, bank) = (dir.join("devices/02-saraswati"), dir.join("bank"));
    let (phone, bank) = (Node::device(phone).unwrap(), Node::gateway(bank).unwrap());
    // The phone refuses until its first limit has arrived.
    until("the request is sent", || phone.run(&["limit", "800"]).is_ok());
    let status = || bank.run(&["status"]);
    let entries = wait_until(status, |it| it["settled"] != 0).unwrap().1["settled"].as_u64();
    let state = Http::new(url).call("state", None).unwrap();
    assert!(entries > Some(0));
    assert_eq!(state["settled"], 0);
}
