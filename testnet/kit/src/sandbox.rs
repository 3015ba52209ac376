//! A running `hundi-gateway sandbox`.

use crate::{Node, Program};
use anyhow::{Context, Result};
use serde_json::Value;
use std::path::Path;
use std::process::{Command, Stdio};
use tempfile::TempDir;

/// A sandbox bank, which is killed and deleted on drop.
#[derive(Debug)]
pub struct Sandbox {
    // Declared first, so that the process ends before its directory is deleted.
    _program: Program,
    /// The JSON object that the sandbox printed when it was ready.
    pub ready: Value,
    /// The bank, for running commands.
    pub node: Node,
    /// The sandbox's temporary directory, which the caller may use too.
    pub temporary: TempDir,
}

impl Sandbox {
    /// Starts the sandbox of the program `gateway` on a free port, with more `flags`.
    ///
    /// # Errors
    /// Fails if it does not become ready.
    pub fn start(gateway: &Path, flags: &[&str]) -> Result<Self> {
        let (temporary, mut command) = (tempfile::tempdir()?, Command::new(gateway));
        command.args(["--json", "sandbox", "--public", "127.0.0.1:0"]).args(flags);
        let mut program =
            Program::start(command.env("TMPDIR", temporary.path()).stderr(Stdio::null()))?;
        let ready: Value = serde_json::from_str(&program.line("api_key")?)?;
        let node = Node::new(gateway, ready["dir"].as_str().context("no directory")?);
        Ok(Self { _program: program, ready, node, temporary })
    }

    /// Returns a text field of [`Sandbox::ready`], such as `url` or `api_key`.
    pub fn field(&self, name: &str) -> &str {
        self.ready[name].as_str().unwrap_or_default()
    }
}
