//! The `hundi-town` binary: the `hundi-testnet` commands that build without the simulator and
//! benchmarks.

use clap::{Parser, Subcommand};
use hundi_town::{command, network};
use std::process::ExitCode;

/// Run and test local networks of hundi devices and gateways.
#[derive(Debug, Parser)]
#[command(name = "hundi-testnet", bin_name = "hundi-testnet", max_term_width = 100)]
#[command(version = hundi_node::command_line::VERSION)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    #[command(flatten)]
    Fixed(command::Command),
    #[command(flatten)]
    Network(network::Command),
}

fn main() -> ExitCode {
    match Arguments::parse().command {
        Command::Fixed(command) => command.run(),
        Command::Network(command) => command.run(),
    }
}
