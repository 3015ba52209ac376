//! The commands of `hundi`: what can be typed, and where each is carried out.

mod account;
mod limit;
mod mesh;
mod page;
mod run;
mod setup;
mod village;
mod wallet;

use clap::{Parser, Subcommand};
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report, default_dir};
use hundi_node::home::{Home, HomeError};
use hundi_node::manual;
use serde_json::json;
use std::path::PathBuf;
use std::time::Duration;

/// Pay and get paid with no internet: a device of the hundi mesh.
#[derive(Debug, Parser)]
#[command(name = "hundi", version, max_term_width = 100)]
pub(crate) struct Args {
    /// The device's directory: keys, store, and the running daemon's address.
    #[arg(long, env = "HUNDI_DIR", global = true, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Print exactly one JSON object on standard output.
    #[arg(long, global = true)]
    pub(crate) json: bool,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Make this device's keys for a network and a home bank.
    Init {
        /// The network's genesis file, from the bank.
        #[arg(long, value_name = "FILE")]
        genesis: PathBuf,
        /// The number of the home bank in that network.
        #[arg(long, value_name = "N")]
        bank: u16,
    },
    /// Run the device's daemon until interrupted.
    Run(run::RunArgs),
    /// Print this device's author and sealing key: what the bank needs to enrol it.
    Id,
    /// Ask for money: prints a link and a QR code for the payer to scan.
    Request {
        /// How much: 12.50. Without it, the payer chooses.
        amount: Option<String>,
        /// The currency, as long as your bank does not know this device: INR
        currency: Option<String>,
        /// What for; the payer sees it.
        #[arg(long, default_value = "", allow_hyphen_values = true)]
        memo: String,
        /// How long the request stays open.
        #[arg(long, default_value = "10m", value_parser = humantime::parse_duration)]
        expires: Duration,
        /// Await the payer by Bluetooth, with no network at all.
        #[arg(long)]
        ble: bool,
        /// Print no QR code.
        #[arg(long)]
        no_qr: bool,
    },
    /// Pay a request.
    Pay {
        /// The link that the payee shows: HUNDI:…
        uri: String,
        /// How much, if the request leaves it to you: 12.50
        #[arg(long)]
        amount: Option<String>,
        /// Wait this long for the payee's receipt [default: 2, or 30 while the payee is looked for
        /// by Bluetooth].
        #[arg(long, value_name = "SECONDS")]
        wait: Option<u64>,
    },
    /// Return a received payment, or part of it, to its payer.
    Refund {
        /// The payment's id, from `history`.
        payment: String,
        /// How much: 5.00. Without it, all that is left.
        amount: Option<String>,
        /// Return the same amount once more, within ten minutes.
        #[arg(long)]
        again: bool,
    },
    /// End your limit: the bank returns what you have not promised.
    Close,
    /// What can be paid, what is promised, what was received.
    Balance,
    /// What this device may promise and until when; with an amount, ask the bank for another limit.
    Limit {
        /// The limit that you want: 1500
        amount: Option<String>,
    },
    /// All payments, newest first, and how sure each is.
    History,
    /// What your account holds at the bank, and what moved on it: also what was paid online.
    Account {
        /// The address of your bank's pages, such as pay.example.org.
        #[arg(env = "HUNDI_BANK_URL", value_name = "URL")]
        bank: String,
    },
    /// Open the wallet in a browser on this machine.
    Page {
        /// Only print the address. It works once, within a minute.
        #[arg(long)]
        no_browser: bool,
    },
    /// How this device is as a village's box; prints the paper that tells phones of it.
    Box(village::BoxArgs),
    /// The nodes in contact.
    Peers,
    /// What this node knows.
    Status,
    /// Write everything this node carries to a file, for a device with no radio.
    Export {
        /// The file.
        file: PathBuf,
    },
    /// Take everything from a file that `export` wrote on another device.
    Import {
        /// The file.
        file: PathBuf,
    },
    /// Write manual pages and completions, for a package.
    #[command(hide = true)]
    Manual {
        /// The folder.
        folder: PathBuf,
    },
}

pub(crate) fn execute(args: Args) -> Result<Report, Failure> {
    if let Command::Manual { folder } = &args.command {
        manual::write::<Args>(folder).map_err(Failure::lacks)?;
        return Ok(Report::new("", json!({ "folder": folder })));
    }
    let dir = match args.dir {
        Some(dir) => dir,
        None => default_dir("hundi")?,
    };
    let command = match args.command {
        Command::Init { genesis, bank } => return setup::init(&dir, &genesis, bank),
        other => other,
    };
    let home = Home::open(&dir)?;
    match command {
        Command::Init { .. } => Err(Failure::usage(HomeError::AlreadyInitialised(dir))),
        Command::Run(args) => run::run(&home, args),
        Command::Id => setup::id(&home),
        Command::Account { bank } => account::account(&home, &bank),
        command => {
            let client = Client::find_started(&home)?;
            with_client(&client, command)
        }
    }
}

fn with_client(client: &Client, command: Command) -> Result<Report, Failure> {
    match command {
        Command::Request { amount, currency, memo, expires, ble, no_qr } => {
            let asked = wallet::Asked { amount, currency, memo, expires, ble };
            wallet::request(client, &asked, !no_qr)
        }
        Command::Pay { uri, amount, wait } => {
            wallet::pay(client, &uri, amount.as_deref(), wait.map(Duration::from_secs))
        }
        Command::Refund { payment, amount, again } => {
            wallet::refund(client, &payment, amount.as_deref(), again)
        }
        Command::Close => wallet::close(client),
        Command::Balance => wallet::balance(client),
        Command::Limit { amount } => limit::limit(client, amount.as_deref()),
        Command::History => wallet::history(client),
        Command::Page { no_browser } => page::page(client, !no_browser),
        Command::Box(args) => village::execute(client, &args),
        Command::Peers => mesh::peers(client),
        Command::Status => mesh::status(client),
        Command::Export { file } => mesh::export(client, &file),
        Command::Import { file } => mesh::import(client, &file),
        Command::Init { .. }
        | Command::Run(_)
        | Command::Id
        | Command::Account { .. }
        | Command::Manual { .. } => {
            Err(Failure::usage(anyhow::anyhow!("this command needs no running daemon")))
        }
    }
}
