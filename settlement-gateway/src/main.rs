//! Entry point of the `hundi-gateway` binary.
//!
//! `run` starts the gateway. Setup and recovery commands work directly on the data directory; the
//! others call the admin API of the gateway running there. Exit status: 0 success, 1 rejected or
//! check failed, 2 invalid usage or input, 3 resource unavailable.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod cli;

use cli::Args;
use hundi_node::command_line::{finish, parse_grouped_from};
use hundi_node::serve::open_files;
use mimalloc::MiMalloc;
use std::process::ExitCode;

/// Memory is often allocated on one thread and freed on another. With the system allocator, that
/// gets slower the longer the gateway runs.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    // Raise the open file limit: a journal can have more segments than the default allows.
    open_files();
    let words = cli::account_arg::join_groups(std::env::args_os());
    match parse_grouped_from::<Args>(cli::GROUPS, words) {
        Ok(args) => finish("hundi-gateway", args.json, cli::execute(args)),
        Err(exit) => exit,
    }
}
