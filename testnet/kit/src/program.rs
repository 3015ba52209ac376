//! A child process without a daemon's local API, such as a broker, a shell or `hundi-testnet up`.

use crate::wait::poll;
use crate::watchdog::Watchdog;
use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use std::collections::VecDeque;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};

/// A program and its standard output. It is killed with its children on drop, or when this program
/// dies.
#[derive(Debug)]
pub struct Program {
    /// The process.
    pub child: Child,
    /// The lines read so far.
    pub output: Vec<String>,
    /// Filled by a thread, which drops its handle when the output ends.
    unread: Arc<Mutex<VecDeque<String>>>,
    _group: Watchdog,
}

impl Program {
    /// Spawns `command`, and captures its standard output.
    ///
    /// # Errors
    /// Fails if it does not start.
    pub fn start(command: &mut Command) -> Result<Self> {
        let group = Watchdog::start(None)?;
        group.adopt(command);
        let child = command.stdout(Stdio::piped()).spawn();
        let mut child = child.with_context(|| format!("cannot start {command:?}"))?;
        let stdout = BufReader::new(child.stdout.take().context("no pipe")?);
        let unread = Arc::<Mutex<VecDeque<_>>>::default();
        let queue = Arc::clone(&unread);
        std::thread::spawn(move || {
            for line in stdout.lines().map_while(Result::ok) {
                queue.lock().unwrap_or_else(PoisonError::into_inner).push_back(line);
            }
        });
        Ok(Self { child, output: Vec::new(), unread, _group: group })
    }

    /// Returns the process ID.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Waits for the next line of output.
    ///
    /// # Errors
    /// Fails on timeout, or if the output ends.
    pub fn next_line(&mut self) -> Result<String> {
        let line = poll("a line", || {
            let is_open = Arc::strong_count(&self.unread) > 1;
            let line = self.unread.lock().unwrap_or_else(PoisonError::into_inner).pop_front();
            ensure!(is_open || line.is_some(), "the output has ended");
            Ok(line)
        });
        let line = line.with_context(|| format!("no more output after {:#?}", self.output))?;
        self.output.push(line.clone());
        Ok(line)
    }

    /// Returns the first line that contains `text`, waiting for it if necessary.
    ///
    /// # Errors
    /// See [`Program::next_line`].
    pub fn line(&mut self, text: &str) -> Result<String> {
        loop {
            if let Some(line) = self.output.iter().find(|line| line.contains(text)) {
                return Ok(line.clone());
            }
            self.next_line().with_context(|| format!("no line has {text:?}"))?;
        }
    }

    /// Sends a signal, waits for the program to exit, and returns whether it succeeded.
    ///
    /// # Errors
    /// Fails if it cannot be signalled or reaped.
    pub fn stop(&mut self, signal: Signal) -> Result<bool> {
        kill_process(Pid::from_child(&self.child), signal)?;
        Ok(self.child.wait()?.success())
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // Errors mean that the process has already exited.
        drop((self.child.kill(), self.child.wait()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Program {
        Program::start(Command::new("sh").args(["-c", script])).unwrap()
    }

    #[test]
    fn missing_line_fails_with_the_output_so_far() {
        let mut program = shell("echo one; echo two");
        assert_eq!([program.line("tw").unwrap(), program.line("on").unwrap()], ["two", "one"]);
        assert!(format!("{:#}", program.line("three").unwrap_err()).contains("\"two\""));
    }

    #[test]
    fn drop_kills_grandchildren() {
        let pid = shell("sleep 100000 & echo $!; wait").next_line().unwrap();
        // A zombie has an empty command line.
        let command = || std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        crate::wait::until("`sleep` is gone", || command().is_empty());
    }
}
