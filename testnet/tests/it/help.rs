//! The programs' `--version`, `status` and help examples.

use crate::released::surface::Running;
use hundi_journal::event::FORMAT;
use hundi_kit::Node;
use hundi_testnet::town::paths::{self, Binaries};
use serde_json::Value;
use std::path::Path;
use std::process::Command;

const VERSION: &str = env!("CARGO_PKG_VERSION");

fn output(program: &Path, args: &[&str]) -> String {
    let output = Command::new(program).args(args).output().unwrap();
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn version_and_status_name_the_same_build() {
    let dir = tempfile::tempdir().unwrap();
    let running = Running::start(dir.path());
    let reported: Value = running.device.client().get("/v1/version").unwrap();
    assert_eq!(reported["version"], VERSION);
    let full = format!("{VERSION} ({})", reported["build"].as_str().unwrap());
    let formats = format!("journal formats 1 to {FORMAT}");
    let bank = Node::gateway(dir.path().join("bank")).unwrap();
    let phone = Node::device(dir.path().join("phone")).unwrap();
    assert_eq!(output(&phone.program, &["--version"]), format!("hundi {full}\n"));
    assert_eq!(output(&bank.program, &["--version"]), format!("hundi-gateway {full}\n{formats}\n"));
    for (node, line) in [(phone, full.clone()), (bank, format!("{full}, {formats}"))] {
        let status = node.print(&["status"]).unwrap();
        assert!(status.starts_with(&format!("version   {line}\n")), "{status}");
        let status = node.run(&["status"]).unwrap();
        assert_eq!(
            [&status["version"], &status["build"]],
            ["version", "build"].map(|it| &reported[it])
        );
    }
}

/// `--help` ends the parsing, so an example that reaches it has no unknown flag or extra argument.
#[test]
fn help_examples_parse() {
    let Binaries { hundi, gateway } = Binaries::find().unwrap();
    let town = paths::judge_of("up".as_ref()).unwrap();
    for (program, commands) in [
        (hundi, "join,run,request,pay,refund,limit"),
        (gateway, "setup,sandbox,account open,account fund,invite,confirm,import,backup,restore"),
        (town, "up"),
    ] {
        for command in commands.split(',') {
            let help = output(&program, &Vec::from_iter(command.split(' ').chain(["--help"])));
            let (_, examples) = help.split_once("\nExample").expect(command);
            assert!(examples.lines().all(|it| it.chars().count() <= 80), "{examples}");
            for example in examples.replace("\\\n", "").lines().skip(1) {
                let (_, args) = example.trim().split_once(' ').unwrap();
                assert!(args.starts_with(command), "{example}");
                let script = format!("\"$0\" {args} --help");
                output(Path::new("sh"), &["-c", &script, program.to_str().unwrap()]);
            }
        }
    }
}
