//! Entry point of `hundi`, the device CLI.
//!
//! `init` and `id` use only the data directory, `account` calls the bank, and `run` starts the
//! daemon. The other commands call the daemon running in the same directory. Exit codes: 0 success,
//! 1 rejected, 2 invalid usage or input, 3 a required resource is unavailable.

mod cli;

use cli::Args;
use hundi_node::command_line::{finish, parse_grouped};
use hundi_node::serve::open_files;
use std::process::ExitCode;

fn main() -> ExitCode {
    // Raise the open-file limit: a store may have more segment files than the default allows.
    open_files();
    match parse_grouped::<Args>(cli::GROUPS) {
        Ok(args) => finish("hundi", args.json, cli::execute(args)),
        Err(exit) => exit,
    }
}
