//! The `hundi-sim` binary: `hundi-testnet sim` alone, which is quick to build with optimisation.

use clap::Parser;
use hundi_sim::command::Command;
use std::process::ExitCode;

#[derive(Debug, Parser)]
#[command(name = "hundi-testnet", bin_name = "hundi-testnet", about, max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

fn main() -> ExitCode {
    Arguments::parse().command.run()
}
