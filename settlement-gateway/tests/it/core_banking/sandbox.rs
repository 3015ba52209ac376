//! The sandbox's simulated core, and docs/guides/savings.md.

use crate::command_line::{connect, json as run, sandbox};
use crate::events::text;
use crate::gateway::{DAY, advance, audited};
use hundi_kit::{Node, Program};
use std::path::Path;
use std::process::{Command, Stdio};

const GUIDE: &str = include_str!("../../../../docs/guides/savings.md");
/// Separates the output of one block of commands from the next one's.
const END: &str = "-- end of block";

#[test]
fn sandbox_core_passes_rail_check_after_advance() {
    let sandbox = sandbox(&[]);
    let dir = &sandbox.node.dir;
    run(dir, &["advance-clock", "40d"]);
    assert_eq!(run(dir, &["savings", "find", "100001"])["name"], "Asha Patil");
    assert_eq!(run(dir, &["rail", "check", "core", "--account", "100001"])["passed"], true);
    for rail in ["flutterwave", "vtpass", "instant", "wallets"] {
        assert_eq!(run(dir, &["rail", "check", rail])["passed"], true);
    }
}

/// Returns each block of commands with the output that the guide shows for it.
fn blocks() -> Vec<(&'static str, &'static str)> {
    let mut all = Vec::new();
    for block in GUIDE.split("```").skip(1).step_by(2) {
        match block.split_once('\n').unwrap() {
            ("sh", commands) => all.push((commands, "")),
            (_, output) => all.last_mut().unwrap().1 = output,
        }
    }
    all
}

/// Whether a line is as the guide shows it, where `…` stands for any text.
fn matches(shown: &str, line: &str) -> bool {
    match shown.split_once('…') {
        None => shown == line,
        Some((start, rest)) => line.strip_prefix(start).is_some_and(|line| {
            (0..=line.len()).any(|at| line.get(at..).is_some_and(|it| matches(rest, it)))
        }),
    }
}

#[test]
#[ignore = "quick: needs shell-tools"]
fn savings_guide_prints_what_it_shows() {
    let blocks = blocks();
    let (first, blocks) = blocks.split_first().unwrap();
    assert_eq!(first.0, "hundi-gateway sandbox\n");
    let (hundi, sandbox) = (Node::device("").unwrap().program, sandbox(&[]));
    let bank = connect(&sandbox.node.dir);
    // Start early in a day, so that midnight comes only when the guide says.
    advance(&bank, DAY - bank.read("/v1/status")["time"].as_u64().unwrap() % DAY + 60);

    let script = String::from_iter(blocks.iter().map(|it| format!("{}echo '{END}'\n", it.0)));
    let programs = [&hundi, &sandbox.node.program].map(|it| it.parent().unwrap());
    let path = programs.into_iter().chain(["/usr/bin", "/bin"].map(Path::new));
    let mut command = Command::new("bash");
    command.args(["-euo", "pipefail", "-c", &script]).stdin(Stdio::null());
    command.env("PATH", std::env::join_paths(path).unwrap()).env("no_proxy", "127.0.0.1");
    command.env("TMPDIR", sandbox.temporary.path()).env("HUNDI_GATEWAY_DIR", &sandbox.node.dir);
    command.env("HUNDI_URL", sandbox.field("url"));
    command.env("CORE_URL", text(&sandbox.ready["simulators"]["core"]));
    let mut shell = Program::start(&mut command).unwrap();
    for (commands, shown) in blocks {
        let lines = std::iter::repeat_with(|| shell.next_line().unwrap());
        let printed = Vec::from_iter(lines.take_while(|it| it != END));
        let is_same = shown.lines().count() == printed.len()
            && shown.lines().zip(&printed).all(|(shown, line)| matches(shown, line));
        assert!(is_same, "{commands}printed:\n{}\nnot:\n{shown}", printed.join("\n"));
    }
    assert!(shell.child.wait().unwrap().success());
    assert_eq!(bank.read("/v1/rail-cases?status=open")["cases"], serde_json::json!([]));
    audited(&bank);
}
