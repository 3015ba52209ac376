//! Tests of the playground (`try`) that need no browser.

use hundi_kit::http::Http;
use hundi_kit::wait::{until, wait_until};
use hundi_kit::{Node, Program};
use rustix::process::Signal;
use std::path::Path;
use std::process::Command;

/// Starts the playground with its files in `temporary`, and returns it with its URL.
fn start(temporary: &Path) -> (Program, String) {
    hundi_programs::Binaries::find().unwrap();
    start_program(Path::new(env!("CARGO_BIN_EXE_hundi-town")), temporary)
}

fn start_program(town: &Path, temporary: &Path) -> (Program, String) {
    let mut command = Command::new(town);
    command.args(["try", "--no-browser"]).env("TMPDIR", temporary).env_remove("CARGO");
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
fn playground_starts_without_a_built_web_wallet() {
    let built = hundi_programs::Binaries::find().unwrap();
    let programs = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    for program in [&built.hundi, &built.gateway, Path::new(env!("CARGO_BIN_EXE_hundi-town"))] {
        std::fs::hard_link(program, programs.path().join(program.file_name().unwrap())).unwrap();
    }
    let temporary = tempfile::tempdir().unwrap();
    let (_table, url) = start_program(&programs.path().join("hundi-town"), temporary.path());
    assert_eq!(Http::new(url).call("state", None).unwrap()["settled"], 0);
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
