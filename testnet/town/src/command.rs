//! The `try`, `page`, `postgres`, `demo` and `cluster` commands, and the exit codes of all commands:
//! 0 success, 1 a failed expectation, 2 usage error, 3 missing prerequisite, 130 interrupted.

use crate::cluster::{self, ClusterArgs};
use crate::demo::{self, Options};
use crate::page;
use crate::playground::{self, Table};
use crate::town::paths;
use crate::town::postgres::Server;
use crate::town::process::{LOOK_EVERY, check_interrupted, interrupt};
use crate::town::report::Report;
use anyhow::Context;
use clap::{Args, Subcommand};
use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;
use tokio::signal::unix::{SignalKind, signal};

pub use hundi_programs::{EXIT_INTERRUPTED, EXIT_LACKS, EXIT_NOT_HELD, EXIT_USAGE};

/// The commands of `hundi-town`. Keep in sync with `hundi_programs::known_by`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Open a playground with a bank and three phones.
    ///
    /// Make payments, unplug the bank, or copy a phone to attempt a double spend.
    Try {
        /// Print the URL without opening a browser.
        #[arg(long)]
        no_browser: bool,
    },
    /// Build the web wallet that a gateway serves to phones.
    ///
    /// Serve it with `hundi-gateway run --public`.
    Page {
        /// Output directory (default: `page` next to the binaries, where the gateway looks for it).
        dir: Option<PathBuf>,
        /// Compile with little optimisation, for tests. The page is too large for real phones.
        #[arg(long)]
        quick: bool,
    },
    /// Run a command with a temporary PostgreSQL server.
    ///
    /// Sets `HUNDI_TEST_POSTGRES` to the directory of the server's socket.
    Postgres {
        /// The command and its arguments.
        #[arg(required = true, trailing_var_arg = true, value_name = "COMMAND")]
        command: Vec<OsString>,
    },
    /// Run a scripted demo of offline payments and settlement.
    ///
    /// Two villages trade offline, a double spender is caught, and the bank settles the payments.
    Demo(DemoArgs),
    /// Run a highly available bank, or its failover drill.
    ///
    /// Starts three gateways on three PostgreSQL servers under Patroni and etcd, with synchronous
    /// replication.
    Cluster(ClusterArgs),
}

/// Options of the demo.
#[derive(Debug, Args)]
pub struct DemoArgs {
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    json: bool,
    /// Random seed. The same seed gives the same payments.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Leave the processes running and print example commands.
    #[arg(long)]
    keep: bool,
    /// Number of villagers, split between two villages. Excludes the courier, the double spender
    /// and its clone.
    #[arg(long, value_name = "N", default_value_t = 12, value_parser = clap::value_parser!(u8).range(12..=48))]
    nodes: u8,
    /// Empty directory for data and logs (default: a temporary one, removed on success).
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

impl Command {
    /// Runs the command and returns its exit code.
    pub fn run(self) -> ExitCode {
        if let Err(error) = listen_for_interrupts() {
            return lacks(&anyhow::Error::from(error).context("cannot wait for signals"));
        }
        match self {
            Self::Try { no_browser } => run_playground(!no_browser),
            Self::Page { dir, quick } => build_web_wallet(dir, quick),
            Self::Postgres { command } => run_with_postgres(&command),
            Self::Demo(args) => demo(args),
            Self::Cluster(args) => cluster::run(&args).unwrap_or_else(|error| lacks(&error)),
        }
    }
}

/// Serves the playground until interrupted.
fn run_playground(in_browser: bool) -> ExitCode {
    let runtime = hundi_node::runtime::start();
    let served = runtime.context("cannot start the runtime").and_then(|runtime| {
        runtime.block_on(async {
            // Handle SIGHUP too, so that closing the terminal stops the gateway and the devices.
            let mut hangup = signal(SignalKind::hangup())?;
            let table = Table::lay().await?;
            println!("The playground is ready: {}\nPress Ctrl-C to stop it.", table.url());
            if in_browser {
                playground::show(&table.url());
            }
            tokio::select! {
                served = table.serve() => served,
                () = interrupted() => Ok(()),
                _ = hangup.recv() => Ok(()),
            }
        })
    });
    served.map_or_else(|error| lacks(&error), |()| ExitCode::SUCCESS)
}

/// Completes after SIGINT or SIGTERM, including one received during start-up.
pub(crate) async fn interrupted() {
    while check_interrupted().is_ok() {
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

fn build_web_wallet(dir: Option<PathBuf>, quick: bool) -> ExitCode {
    let make = if quick { page::make_quickly } else { page::make };
    let dir = dir.map_or_else(|| paths::page().map_err(anyhow::Error::from), Ok);
    match dir.and_then(|dir| make(&dir).map(|()| dir)) {
        Ok(dir) => {
            println!("{}", dir.display());
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("hundi-testnet: {error:#}");
            ExitCode::from(EXIT_LACKS)
        }
    }
}

/// Runs `command` with a temporary PostgreSQL server, and returns the command's exit code.
fn run_with_postgres(command: &[OsString]) -> ExitCode {
    let run = || -> anyhow::Result<u8> {
        let server = Server::start(None)?;
        let mut program = std::process::Command::new(&command[0]);
        program.args(&command[1..]).env("HUNDI_TEST_POSTGRES", server.dir());
        let status = program.status().with_context(|| format!("cannot start {:?}", command[0]))?;
        Ok(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(EXIT_NOT_HELD))
    };
    run().map_or_else(|error| lacks(&error), ExitCode::from)
}

fn demo(args: DemoArgs) -> ExitCode {
    let options = Options {
        seed: args.seed,
        villagers: usize::from(args.nodes),
        keep: args.keep,
        dir: args.dir,
    };
    match demo::run(&options) {
        Ok(demo) => {
            let status = finish(args.json, Ok(demo.report));
            eprint!("{}", demo.afterwards);
            status
        }
        Err(error) => lacks(&error),
    }
}

/// Prints a report and returns the matching exit code.
pub fn finish(as_json: bool, done: anyhow::Result<Report>) -> ExitCode {
    let report = match done {
        Ok(report) => report,
        Err(error) => return lacks(&error),
    };
    if as_json {
        println!("{}", report.to_json());
    } else {
        println!("{report}");
    }
    if report.held() { ExitCode::SUCCESS } else { ExitCode::from(EXIT_NOT_HELD) }
}

/// Prints an error that prevented a run and returns the matching exit code.
pub fn lacks(error: &anyhow::Error) -> ExitCode {
    eprintln!("hundi-testnet: {error:#}");
    let interrupted = check_interrupted().is_err();
    ExitCode::from(if interrupted { EXIT_INTERRUPTED } else { EXIT_LACKS })
}

/// Installs SIGINT and SIGTERM handlers that set the interrupt flag. Polling loops then fail, and
/// child processes are stopped as their handles are dropped.
pub fn listen_for_interrupts() -> std::io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let (mut stop, mut terminate) = {
        let _inside = runtime.enter();
        (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?)
    };
    std::thread::spawn(move || {
        runtime.block_on(async {
            tokio::select! {
                _ = stop.recv() => {}
                _ = terminate.recv() => {}
            }
        });
        interrupt();
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::town::paths::known_by;

    #[test]
    fn launcher_routes_every_subcommand_to_this_binary() {
        let all = Command::augment_subcommands(clap::Command::new("hundi-testnet"));
        let all = crate::network::Command::augment_subcommands(all);
        all.clone().debug_assert();
        let names: Vec<_> = all.get_subcommands().map(clap::Command::get_name).collect();
        assert!(names.contains(&"try"), "{names:?}");
        for name in names {
            assert_eq!(known_by(name.as_ref()).0, "hundi-town", "{name}");
        }
    }
}
