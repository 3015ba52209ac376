//! Argument parsing and command dispatch for `hundi`.

mod account;
mod cover;
mod data;
mod history;
mod join;
mod limit;
mod mail;
mod mesh;
mod page;
mod receipt;
mod resume;
mod run;
mod setup;
mod village_box;
mod wallet;

use clap::{Parser, Subcommand};
use hundi_api::app::RoutePreference;
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report, VERSION, default_dir};
use hundi_node::help::Groups;
use hundi_node::home::{Home, HomeError};
use hundi_node::manual;
use serde_json::json;
use std::path::PathBuf;
use std::time::Duration;

/// Send and receive offline payments as a device of the hundi mesh.
#[derive(Debug, Parser)]
#[command(name = "hundi", version = VERSION, max_term_width = 100)]
pub(crate) struct Args {
    /// Data directory, which holds the keys, the store and the daemon's address.
    #[arg(long, env = "HUNDI_DIR", global = true, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Print exactly one JSON object on standard output.
    #[arg(long, global = true)]
    pub(crate) json: bool,
    #[command(subcommand)]
    command: Command,
}

/// Headings of the command list in `--help`.
pub(crate) const GROUPS: &Groups = &[
    ("Setup", &["join", "init", "run", "id", "resume"]),
    ("Payments", &["pay", "request", "receipt", "refund", "balance", "history", "account", "page"]),
    ("Offline limit and cover", &["limit", "close", "cover", "mail"]),
    ("Mesh", &["status", "peers", "data", "box", "export", "import"]),
];

#[derive(Debug, Subcommand)]
enum Command {
    /// Join a bank with its invitation link, or replace a wallet with its recovery code.
    ///
    /// The device then synchronises with the bank over the internet, and its wallet has online
    /// payments, vouchers and groups. Joining records your consent to offline payments, whose terms
    /// this command shows first.
    #[command(after_help = r#"Examples:
  hundi join "INVITATION-LINK"
  hundi join pay.example.org RECOVERY-CODE"#)]
    Join {
        /// The invitation link; or the bank's public URL, if the bank has enrolled this device.
        link: String,
        /// A recovery code, after the bank's public URL.
        code: Vec<String>,
        /// Only show what a recovery would leave set aside, and until when.
        #[arg(long)]
        dry_run: bool,
    },
    /// Generate this device's keys for a network and home bank.
    Init {
        /// The network's genesis file, from the bank.
        #[arg(long, value_name = "FILE")]
        genesis: PathBuf,
        /// The home bank's number in that network.
        #[arg(long, value_name = "N")]
        bank: u16,
    },
    /// Run the device's daemon until interrupted.
    #[command(after_help = "Examples:
  hundi run
  hundi run --listen 0.0.0.0:4001 --no-mdns")]
    Run(run::RunArgs),
    /// Print the author ID and sealing key needed for enrolment.
    Id,
    /// Let a wallet sign again after you have moved it.
    ///
    /// A wallet that was copied or restored from a backup signs nothing, because it could
    /// contradict what its key has signed since. Without --moved, this only explains your choices.
    Resume {
        /// Confirm that the original has not run since this copy was made, and never will again.
        #[arg(long)]
        moved: bool,
    },
    /// Create a payment request and print its link and QR code.
    #[command(after_help = r#"Examples:
  hundi request 12.50 --memo "two teas"
  hundi request --ble --expires 1h"#)]
    Request {
        /// Amount, such as 12.50. If omitted, the payer chooses.
        amount: Option<String>,
        /// Currency code, such as INR. Required until your bank has enrolled this device.
        currency: Option<String>,
        /// Note shown to the payer.
        #[arg(long, default_value = "", allow_hyphen_values = true)]
        memo: String,
        /// Time until the request expires.
        #[arg(long, default_value = "10m", value_parser = humantime::parse_duration)]
        expires: Duration,
        /// Also accept the payment over Bluetooth, which needs no network.
        #[arg(long)]
        ble: bool,
        /// Do not print a QR code.
        #[arg(long)]
        no_qr: bool,
    },
    /// Pay a request.
    ///
    /// It is paid from the offline limit or, if that is too low, from your account.
    #[command(after_help = r#"Examples:
  hundi pay "HUNDI:…"
  hundi pay "HUNDI:…" --amount 40 --offline"#)]
    Pay {
        /// The payee's request link (HUNDI:…).
        uri: String,
        /// Amount, such as 12.50, if the request does not set one.
        #[arg(long)]
        amount: Option<String>,
        /// Time to wait for the payee's receipt [default: 2, or 30 when searching over Bluetooth].
        #[arg(long, value_name = "SECONDS")]
        wait: Option<u64>,
        /// Pay only from the offline limit.
        #[arg(long)]
        offline: bool,
        /// Pay only from the account at your bank.
        #[arg(long, conflicts_with = "offline")]
        online: bool,
        /// Idempotency key. Each new key pays a printed code once more; a repeated key is a retry.
        #[arg(long, value_name = "TEXT")]
        key: Option<String>,
    },
    /// Accept or show the bank's receipt for an online payment.
    ///
    /// A payer's receipt code is verified without a network, and accepted once. Given a payment ID,
    /// prints your own receipt for the payee to scan.
    Receipt {
        /// The payer's code (RECEIPT:…), or the ID of an online payment that you made.
        code: String,
        /// Accept the receipt only if it pays this request.
        #[arg(long, value_name = "LINK")]
        request: Option<String>,
    },
    /// Refund a received payment in full or in part.
    #[command(after_help = "Examples:
  hundi refund PAYMENT-ID
  hundi refund PAYMENT-ID 5.00")]
    Refund {
        /// Payment ID, as shown by `history`.
        payment: String,
        /// Amount, such as 5.00. Defaults to everything not yet refunded.
        amount: Option<String>,
        /// Allow a second refund of the same amount within ten minutes.
        #[arg(long)]
        again: bool,
    },
    /// Close your offline limit.
    ///
    /// The bank returns the unspent funds to your account.
    Close,
    /// Show available, unsettled and received amounts.
    Balance,
    /// Show the offline limit, or request a new one.
    #[command(after_help = "Examples:
  hundi limit
  hundi limit 1500")]
    Limit {
        /// Limit to request from the bank, such as 1500.
        amount: Option<String>,
    },
    /// Show which offline sales your bank guarantees, and agree to an advance.
    ///
    /// The bank pays a guaranteed sale even if its payer spent the same money twice. This device
    /// claims it by itself, over its own connection or through a courier.
    Cover(cover::CoverArgs),
    /// Show the date of your bank's last news, complain, or report a lost phone.
    ///
    /// Mail needs no connection: boxes and couriers carry it, and cannot read it.
    Mail(mail::MailArgs),
    /// List payments and their status, newest first.
    History {
        /// With --json, also list the account's payments, as the text does.
        #[arg(long)]
        all: bool,
    },
    /// Show your bank account's balance and transactions.
    ///
    /// Includes online payments. Requires a connection to the bank.
    Account {
        /// Your bank's public URL, such as pay.example.org. Not needed after `join`.
        #[arg(env = "HUNDI_BANK_URL", value_name = "URL")]
        bank: Option<String>,
    },
    /// Open the wallet in a browser on this machine.
    Page {
        /// Only print the URL. It works once and expires after a minute.
        #[arg(long)]
        no_browser: bool,
    },
    /// Show village box status, or create its setup poster.
    ///
    /// A box relays payments between phones on a local Wi-Fi network. Start one with `run --near`.
    Box(village_box::BoxArgs),
    /// Show or limit the use of mobile data.
    ///
    /// Your own payments always go to the bank. On a metered network, other people's share a daily
    /// budget.
    Data(data::DataArgs),
    /// List connected peers.
    Peers,
    /// Show node status.
    Status,
    /// Export this node's mesh data to a file.
    ///
    /// Use this to synchronise with a device that has no network or Bluetooth link.
    Export {
        /// File to write.
        file: PathBuf,
    },
    /// Import mesh data exported by another device.
    Import {
        /// File written by `export`.
        file: PathBuf,
    },
    /// Generate man pages and shell completions for packaging.
    #[command(hide = true)]
    Manual {
        /// Output directory.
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
        Command::Join { link, code, dry_run } => return join::join(&dir, (&link, &code), dry_run),
        other => other,
    };
    let home = Home::open(&dir)?;
    match command {
        Command::Init { .. } => Err(Failure::usage(HomeError::AlreadyInitialised(dir))),
        Command::Run(args) => run::run(&home, args),
        Command::Id => setup::id(&home),
        Command::Resume { moved } => resume::resume(&home, moved),
        Command::Cover(args) => cover::execute(&home, &args),
        Command::Account { bank } => account::account(&home, bank.as_deref()),
        command => {
            let client = Client::find_started(&home)?;
            with_client(&client, command, args.json)
        }
    }
}

fn with_client(client: &Client, command: Command, is_json: bool) -> Result<Report, Failure> {
    match command {
        Command::Request { amount, currency, memo, expires, ble, no_qr } => {
            let asked = wallet::RequestOptions { amount, currency, memo, expires, ble };
            wallet::request(client, &asked, !no_qr)
        }
        Command::Pay { uri, amount, wait, offline, online, key } => {
            let route = match (offline, online) {
                (true, _) => RoutePreference::Offline,
                (_, true) => RoutePreference::Online,
                _ => RoutePreference::Auto,
            };
            let wait = wait.map(Duration::from_secs);
            wallet::pay(client, (&uri, amount.as_deref()), (route, key), wait)
        }
        Command::Refund { payment, amount, again } => {
            wallet::refund(client, &payment, amount.as_deref(), again)
        }
        Command::Receipt { code, request } => receipt::receipt(client, &code, request),
        Command::Close => wallet::close(client),
        Command::Balance => wallet::balance(client),
        Command::Limit { amount } => limit::limit(client, amount.as_deref()),
        Command::History { all } => history::history(client, is_json && !all),
        Command::Page { no_browser } => page::page(client, !no_browser),
        Command::Box(args) => village_box::execute(client, &args),
        Command::Data(args) => data::execute(client, &args),
        Command::Mail(args) => mail::execute(client, &args),
        Command::Peers => mesh::peers(client),
        Command::Status => mesh::status(client),
        Command::Export { file } => mesh::export(client, &file),
        Command::Import { file } => mesh::import(client, &file),
        Command::Init { .. }
        | Command::Join { .. }
        | Command::Run(_)
        | Command::Id
        | Command::Resume { .. }
        | Command::Account { .. }
        | Command::Cover(_)
        | Command::Manual { .. } => {
            Err(Failure::usage(anyhow::anyhow!("this command needs no running daemon")))
        }
    }
}
