//! A user's shell in a temporary directory, for tests that type the commands of test networks.

use hundi_kit::Program;
use hundi_testnet::town::paths;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

pub(crate) struct Terminal<'a> {
    /// The working directory. Commands find only the networks that were started in it.
    pub(crate) dir: &'a Path,
    /// The directory of the programs.
    pub(crate) programs: PathBuf,
}

impl<'a> Terminal<'a> {
    /// Opens a shell with the current programs.
    pub(crate) fn new(dir: &'a Path) -> Self {
        let town = paths::judge_of("up".as_ref()).unwrap();
        Self { dir, programs: town.parent().unwrap().to_owned() }
    }

    /// Prepares a command line. Our own programs print JSON.
    fn command(&self, line: &str) -> Command {
        let json = if line.starts_with("hundi") { "--json" } else { "" };
        let path = format!("{}:{}", self.programs.display(), std::env::var("PATH").unwrap());
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("exec {line} {json}")]).current_dir(self.dir);
        shell.env("PATH", path).env("TMPDIR", self.dir).env("HUNDI_PROGRAMS_BUILT", "1");
        shell.env_remove("HUNDI_TESTNET_DIR").stderr(Stdio::inherit());
        shell
    }

    /// Runs a command that must succeed, and returns its JSON output.
    pub(crate) fn run(&self, line: &str) -> Value {
        println!("$ {line}");
        let output = self.command(line).output().unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stdout));
        serde_json::from_slice(&output.stdout).unwrap_or_default()
    }

    /// Runs an `up` command until its network is ready.
    pub(crate) fn up(&self, line: &str) -> Program {
        let mut up =
            Program::start(&mut self.command(&format!("{line} --exit-with-parent"))).unwrap();
        up.next_line().unwrap();
        up
    }
}

/// Returns a guide's command blocks under the heading that ends with `heading`.
pub(crate) fn blocks<'a>(guide: &'a str, heading: &str) -> Vec<&'a str> {
    let Some((_, section)) = guide.split_once(&format!("# {heading}\n")) else { return Vec::new() };
    let blocks = section.split("\n#").next().unwrap().split("```sh\n").skip(1);
    blocks.map(|it| it.split("\n```").next().unwrap()).collect()
}

/// Returns one field of every row.
pub(crate) fn column(rows: &Value, field: &str) -> Vec<Value> {
    rows.as_array().unwrap().iter().map(|row| row[field].clone()).collect()
}
