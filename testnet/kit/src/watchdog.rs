//! Kills this program's child processes when it exits, even after SIGKILL.
//!
//! Children join the process group of a shell that reads a pipe from this program. The kernel
//! closes the pipe when this program dies, and the shell then kills its whole group. Unlike
//! `PR_SET_PDEATHSIG`, this needs no unsafe code and does not depend on the spawning thread.

use anyhow::{Context, Result};
use rustix::process::{Pid, Signal, kill_process_group};
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};

/// Exits if it reads a line. At the end of its input, it stops the server in the pid file `$1`, if
/// there is one, and kills its own group.
const SCRIPT: &str = r#"read -r _ && exit
[ -f "$1" ] && read -r pid <"$1" && kill -QUIT "$pid"
kill -KILL 0"#;

/// The watchdog of all children that need none of their own.
static SHARED: Mutex<Option<Watchdog>> = Mutex::new(None);

/// A process group that is killed on drop, or when this program dies.
#[derive(Debug)]
pub struct Watchdog(Child);

impl Watchdog {
    /// Starts an empty group. `postmaster` is the pid file of a PostgreSQL server that will leave
    /// the group. It is stopped when this program dies, but not on drop.
    ///
    /// # Errors
    /// Fails if the shell does not start.
    pub fn start(postmaster: Option<&Path>) -> Result<Self> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", SCRIPT, "watchdog"]).args(postmaster).process_group(0).current_dir("/");
        shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        shell.spawn().map(Self).context("cannot start /bin/sh")
    }

    /// Makes `command` start in the group. Ctrl-C then reaches only this program, which stops its
    /// children in order.
    pub fn adopt(&self, command: &mut Command) {
        command.process_group(self.0.id().cast_signed());
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        // Errors mean that the group is gone.
        drop((kill_process_group(Pid::from_child(&self.0), Signal::KILL), self.0.wait()));
    }
}

/// Makes `command` die with this program.
///
/// # Errors
/// Fails if the shell does not start.
pub fn adopt(command: &mut Command) -> Result<()> {
    match &mut *SHARED.lock().unwrap_or_else(PoisonError::into_inner) {
        Some(watchdog) => watchdog.adopt(command),
        none => none.insert(Watchdog::start(None)?).adopt(command),
    }
    Ok(())
}

/// Lets the children passed to [`adopt`] so far outlive this program.
pub(crate) fn dismiss() {
    let Some(mut watchdog) = SHARED.lock().unwrap_or_else(PoisonError::into_inner).take() else {
        return;
    };
    // An error means that the shell has already exited.
    drop(watchdog.0.stdin.as_mut().map(|input| input.write_all(b"\n")));
    std::mem::forget(watchdog);
}
