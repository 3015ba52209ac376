//! Test networks of any shape (`hundi-testnet up`), and the commands and HTTP API that control
//! them.
//!
//! A `scenario` describes a network, and `setup` creates its `topology`, which `nodes` runs
//! as real processes. The `server` performs `action`s on it, and reports its `status` and
//! `payments` with their `routes`. `up` and `client` are the command line, which finds a
//! network in the `registry`. `tls` exposes one beyond loopback. Banks are `members` that call
//! each other through the `relay` and settle by `transfers`, which a seeded `week` tests. Phones
//! live in their banks' `villages`, and reach them through `uplinks`. Their `customers` use the
//! banks' customer API. A `courier` serves a village that is offline, and `disasters` strike phones
//! and banks.

mod action;
mod client;
mod courier;
mod customers;
mod disasters;
mod members;
mod nodes;
mod payments;
mod registry;
mod relay;
mod routes;
mod scenario;
mod server;
mod setup;
mod status;
mod tls;
mod topology;
mod transfers;
mod up;
mod uplinks;
mod villages;
mod week;

use crate::command::{EXIT_NOT_HELD, EXIT_USAGE, lacks};
use clap::Subcommand;
use std::process::ExitCode;

/// The commands of test networks. Keep in sync with `hundi_programs::known_by`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Start a network of banks and phones, enrolled and funded.
    ///
    /// Runs until Ctrl-C or `down`. Control it from another terminal, by HTTP or on its page.
    #[command(after_help = "Examples:
  hundi-testnet up --phones 5 --open
  hundi-testnet up --banks 2 --villages 2 --boxes 1 --dir my-network")]
    Up(up::UpArgs),
    /// A command for a running network.
    #[command(flatten)]
    Control(client::Control),
}

impl Command {
    /// Runs the command and returns its exit code.
    pub fn run(self) -> ExitCode {
        let done = match self {
            Self::Up(args) => up::run(&args),
            Self::Control(control) => control.run(),
        };
        let Err(error) = done else { return ExitCode::SUCCESS };
        let code = match error.downcast_ref() {
            Some(Rejection::Input(_)) => EXIT_USAGE,
            Some(Rejection::State(_)) => EXIT_NOT_HELD,
            None => return lacks(&error),
        };
        eprintln!("hundi-testnet: {error:#}");
        ExitCode::from(code)
    }
}

/// An error that the caller can correct.
#[derive(Debug, thiserror::Error)]
enum Rejection {
    /// The request is invalid: HTTP status 400.
    #[error("{0}")]
    Input(String),
    /// The network's present state does not allow the request: HTTP status 409.
    #[error("{0}")]
    State(String),
}

fn invalid(message: impl ToString) -> anyhow::Error {
    Rejection::Input(message.to_string()).into()
}

fn conflict(message: impl ToString) -> anyhow::Error {
    Rejection::State(message.to_string()).into()
}

/// Runs `work` on every item at once, and returns the results in order, or the first error.
fn in_parallel<I: Send, T: Send>(
    items: impl IntoIterator<Item = I>,
    work: impl Fn(I) -> anyhow::Result<T> + Sync,
) -> anyhow::Result<Vec<T>> {
    std::thread::scope(|scope| {
        let work = &work;
        let threads = Vec::from_iter(items.into_iter().map(|item| scope.spawn(move || work(item))));
        let join = |thread: std::thread::ScopedJoinHandle<'_, _>| {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        threads.into_iter().map(join).collect()
    })
}
