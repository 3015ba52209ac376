//! End-to-end tests of the `cluster`, `demo`, `try` and `up` commands.
#![allow(clippy::unwrap_used, missing_docs)]

mod cluster;
mod demo;
mod network;
mod playground;

use hundi_town::town::expect::wait_until;
use std::path::Path;

/// Returns the command lines of the processes that name `dir` or work in it.
fn processes_in(dir: &Path) -> Vec<String> {
    let processes = std::fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path());
    Vec::from_iter(processes.filter_map(|process| {
        let arguments = std::fs::read_to_string(process.join("cmdline")).ok()?;
        let working_dir = std::fs::read_link(process.join("cwd")).unwrap_or_default();
        (arguments.contains(dir.to_str()?) || working_dir.starts_with(dir)).then_some(arguments)
    }))
}

fn assert_no_process_remains(dir: &Path) {
    assert_eq!(wait_until(|| Ok(processes_in(dir)), Vec::is_empty).unwrap().1, [""; 0]);
}
