//! Command-line interface of `hundi-gateway`: subcommand definitions and dispatch.

pub(crate) mod account_arg;
mod accounts;
mod agents;
mod backup;
mod books;
mod cases;
mod clearings;
mod clock;
mod covers;
mod debts;
mod doctor;
mod events;
mod general_ledger;
mod grants;
mod holds;
mod import;
mod interbank;
mod invitations;
mod keys;
mod limits;
mod mesh;
mod moment;
mod monthly_report;
mod payment;
mod payouts;
mod programs;
mod rail_cases;
mod rails;
mod rebuild;
mod restore;
mod risk;
mod run;
mod sandbox;
mod savings;
mod search;
mod setup;
mod sheet_file;
mod staff;
mod upgrade;
mod villages;
mod vouchers;
mod wallet_text;
mod why;

use anyhow::anyhow;
use clap::{Parser, Subcommand};
use hundi_gateway_types::dto::grants::FreezeReason;
use hundi_journal::event::FORMAT;
use hundi_node::client::Client;
use hundi_node::command_line::{EXIT_LACKS, Failure, Report, VERSION, default_dir};
use hundi_node::help::Groups;
use hundi_node::home::{Home, HomeError};
use hundi_node::manual;
use serde_json::json;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;

static VERSION_AND_FORMATS: LazyLock<String> =
    LazyLock::new(|| format!("{VERSION}\njournal formats 1 to {FORMAT}"));

/// Run and administer a bank's settlement gateway for offline payments.
#[derive(Debug, Parser)]
#[command(name = "hundi-gateway", version = VERSION_AND_FORMATS.as_str(), max_term_width = 100)]
#[command(
    after_help = "Exit status: 0 success, 1 rejected or check failed, 2 invalid usage or input, \
                  3 resource unavailable (no gateway running, disk full)."
)]
pub(crate) struct Args {
    /// Data directory, which holds the keys, the journal and the running gateway's address.
    #[arg(long, env = "HUNDI_GATEWAY_DIR", global = true, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Print exactly one JSON object on standard output.
    #[arg(long, global = true)]
    pub(crate) json: bool,
    #[command(subcommand)]
    command: Command,
}

/// Headings of the command list in `--help`.
pub(crate) const GROUPS: &Groups = &[
    ("Setup", &["setup", "init", "run", "sandbox", "advance-clock", "root", "key"]),
    (
        "Customers",
        &["account", "invite", "invitations", "confirm", "village", "villages", "import"],
    ),
    (
        "Money",
        &[
            "payment",
            "operate",
            "payouts",
            "voucher",
            "hold",
            "risk",
            "books",
            "close-day",
            "general-ledger",
            "monthly-report",
            "audit",
        ],
    ),
    ("External payments", &["rail", "savings", "external", "rates", "plugin"]),
    (
        "Offline payments",
        &["limit", "grant", "cover", "freeze", "case", "debts", "clearing", "submit", "records"],
    ),
    ("Access and integrations", &["staff", "api-key", "webhook", "events"]),
    (
        "Maintenance and recovery",
        &[
            "status", "doctor", "migrate", "upgrade", "backup", "restore", "restored", "rebuild",
            "resume",
        ],
    ),
];

#[derive(Debug, Subcommand)]
enum Command {
    /// Set up a new production bank with safe settings.
    ///
    /// Creates the keys and the network, and writes the settings for a mirror, encrypted backups and a
    /// TLS proxy. To join another bank's network, or to use PostgreSQL, see `init`.
    #[command(after_help = r#"Example:
  hundi-gateway setup --name "Example Bank" --time-zone Asia/Kolkata \
    --public-url pay.example.org --backoffice-url desk.example.org:8443 \
    --second-disk /mnt/second/hundi --offline-keys /mnt/keys/hundi \
    --offsite /mnt/far/hundi --trial"#)]
    Setup(setup::production::SetupArgs),
    /// Create a bank's keys, certificates and genesis file.
    Init(setup::InitArgs),
    /// Create the bank's root key and print its public key.
    ///
    /// Use this to join a network that another bank defines, or to keep the root key on an offline
    /// machine.
    Root,
    /// Manage the bank's online keys and certificates.
    #[command(subcommand)]
    Key(keys::KeyCommand),
    /// Run the gateway until interrupted.
    Run(run::RunArgs),
    /// Run a temporary bank with demo customers.
    ///
    /// Runs until interrupted, then deletes all its data. It ignores --dir and HUNDI_GATEWAY_DIR,
    /// so that it can never touch a real bank.
    #[command(after_help = "Example:
  hundi-gateway sandbox --public 127.0.0.1:8000")]
    Sandbox(sandbox::SandboxArgs),
    /// Move a sandbox's clock forward.
    ///
    /// Use this to test the expiry of payment requests, vouchers, sessions and limits.
    AdvanceClock {
        /// Time to skip, such as 90s, 12h or 30d.
        #[arg(value_parser = clock::parse_duration, allow_hyphen_values = true)]
        duration: Duration,
    },
    /// Manage customer accounts.
    #[command(subcommand)]
    Account(accounts::AccountCommand),
    /// Import members from a spreadsheet, or payapp's users.
    ///
    /// Both are safe to repeat. `csv` opens accounts, links them to savings accounts and writes
    /// printable invitations. It moves no money, and exits with status 1 if a row fails.
    ///
    /// `payapp` keeps users' IDs, passwords and balances, and imports nothing if a row is
    /// bad. With the old server's SECRET_KEY in PAYAPP_SECRET_KEY, phones stay logged in.
    #[command(after_help = "Examples:
  hundi-gateway import csv members.csv --dry-run
  hundi-gateway import csv members.csv --limit 500 --paper invitations")]
    Import(import::ImportArgs),
    /// Post a withdrawal, transfer or other operation.
    ///
    /// Moves money out of an account, between accounts, between banks or into the guarantee pool,
    /// the bank's fund for compensating victims of double spending.
    Operate(accounts::OperateArgs),
    /// Pay wages or subsidies from a spreadsheet.
    #[command(subcommand)]
    Payouts(payouts::PayoutCommand),
    /// Set or list devices' offline limits.
    ///
    /// Unlike a single grant, a limit is renewed automatically.
    Limit(limits::LimitArgs),
    /// Manage risk scores, fraud rules and reviews.
    #[command(subcommand)]
    Risk(risk::RiskCommand),
    /// Issue and redeem paper vouchers.
    #[command(subcommand)]
    Voucher(vouchers::VoucherCommand),
    /// List funds in escrow, or refund a frozen escrow.
    #[command(subcommand)]
    Hold(holds::HoldCommand),
    /// List, switch and reconcile payment rails, and keep their accounts.
    #[command(subcommand)]
    Rail(rails::RailCommand),
    /// Link accounts to savings accounts in the core banking system.
    #[command(subcommand)]
    Savings(savings::SavingsCommand),
    /// List and resolve payments over rails.
    #[command(subcommand)]
    External(rails::ExternalCommand),
    /// Show, reload or accept the exchange rates.
    #[command(subcommand)]
    Rates(rails::RatesCommand),
    /// List and switch plugins, or read their log.
    #[command(subcommand)]
    Plugin(rails::PluginCommand),
    /// Put accounts in a village, and set terms for phones that are rarely online.
    ///
    /// Phones relay payments only within their village. This also sets how many payments they can
    /// make, and for how many days, without reaching the bank, and can assign a box: a nearby
    /// computer that stores and forwards their payments.
    Village(villages::VillageArgs),
    /// List villages and boxes, starting with the one that most needs a courier.
    Villages,
    /// Create an invitation to enrol a customer's phone.
    #[command(after_help = r#"Examples:
  hundi-gateway invite "Asha Patil" --limit 1000 --paper asha.html
  hundi-gateway invite --account ACCOUNT --limit 1000"#)]
    Invite(invitations::InviteArgs),
    /// List or withdraw invitations.
    Invitations {
        /// First withdraw one invitee's unused invitations. Give a name, member number, account or
        /// invitation ID.
        #[arg(long, value_name = "WHOSE")]
        withdraw: Option<String>,
        #[command(flatten)]
        why: why::AuditReason,
    },
    /// Confirm an invited phone with its six-digit code.
    ///
    /// This enrols the phone and applies the invitation's customer name, opening deposit and
    /// offline spending limit.
    #[command(after_help = "Examples:
  hundi-gateway confirm 482 913
  hundi-gateway confirm 482 913 --for M0012")]
    Confirm {
        /// Code shown on the phone.
        #[arg(required = true, num_args = 1..=6)]
        digits: Vec<String>,
        /// The invitee's name, member number or account. Anybody else's digits are then refused.
        #[arg(long = "for", value_name = "WHOM")]
        name: Option<String>,
        #[command(flatten)]
        why: why::AuditReason,
    },
    /// Issue or show one-off offline spending grants.
    #[command(subcommand)]
    Grant(grants::GrantCommand),
    /// Freeze a device so that payees reject its payments.
    Freeze {
        /// Author ID of the device, as printed by `hundi id`.
        author: String,
        /// Reason for the freeze.
        #[arg(long, value_enum, default_value_t = FreezeReason::Decision)]
        reason: FreezeReason,
        /// Note to record in the audit log.
        #[arg(long, value_name = "TEXT")]
        note: Option<String>,
    },
    /// Manage staff access to the back office.
    #[command(subcommand)]
    Staff(staff::StaffCommand),
    /// Manage API keys.
    #[command(subcommand)]
    ApiKey(programs::ApiKeyCommand),
    /// Manage webhooks.
    #[command(subcommand)]
    Webhook(programs::WebhookCommand),
    /// Print the event feed, one JSON object per line.
    Events(events::EventsArgs),
    /// Show the status of a payment or refund.
    Payment {
        /// Payment ID, or its first eight characters.
        id: String,
    },
    /// Review double-spending cases.
    #[command(subcommand)]
    Case(cases::CaseCommand),
    /// List unpaid offline sales, and pay, charge, deny or write them off.
    Debts(debts::DebtsCommand),
    /// Set a shop's cover and advance, or show the bank's worst case.
    Cover(covers::CoverArgs),
    /// List village agents, with their cash and balances.
    Agents,
    /// Clear and settle with other banks and shards.
    #[command(subcommand)]
    Clearing(clearings::ClearingCommand),
    /// Create or migrate the PostgreSQL schema.
    ///
    /// Gateways on the previous release can keep running.
    Migrate(run::SettingsArgs),
    /// Check that the books are in the newest journal format.
    ///
    /// A gateway upgrades them by itself when it starts, or when a stopped bank resumes.
    Upgrade,
    /// Close a business day and all earlier days.
    ///
    /// Their totals are then fixed. Open differences with the rails are named, and stay open.
    CloseDay {
        /// A day that has ended, such as 2026-12-27, or `yesterday`.
        #[arg(value_parser = rail_cases::parse_ended_day)]
        day: String,
        #[command(flatten)]
        why: why::AuditReason,
    },
    /// Show, export or post the daily general ledger entries.
    #[command(subcommand)]
    GeneralLedger(general_ledger::LedgerCommand),
    /// Show a month's volumes, losses, exposure and complaints.
    #[command(after_help = "Examples:
  hundi-gateway monthly-report
  hundi-gateway monthly-report 2026-12 --csv 2026-12.csv")]
    MonthlyReport(monthly_report::ReportArgs),
    /// Verify the books against the journal.
    ///
    /// Recomputes the books from the stored events and evidence. Exits with status 1 if a check
    /// fails.
    Audit {
        /// Skip the months that an earlier `audit --resume` has passed. Needs a running gateway.
        #[arg(long)]
        resume: bool,
        #[command(flatten)]
        args: run::SettingsArgs,
    },
    /// Export the bank's signed records to a file.
    ///
    /// The file holds offline spending allowances, settlement confirmations, device freezes and
    /// proofs of double spending. Devices load it with `hundi import`.
    Records(books::RecordsArgs),
    /// Submit a file of offline payments for settlement.
    Submit {
        /// File written by `hundi export`.
        file: PathBuf,
    },
    /// Show gateway status.
    Status,
    /// Check that the bank is set up safely.
    ///
    /// Works on a running or stopped bank. Names the fix for each finding, and exits with status 1 if
    /// there is one.
    Doctor(doctor::DoctorArgs),
    /// Show the trial balance for each currency.
    Books {
        /// Show balances as at this time: 2026-12-18 or 2026-12-18T12:30:00Z
        #[arg(long, value_name = "TIME", value_parser = moment::parse_moment)]
        at: Option<moment::TimeSpan>,
        /// List each provider, house account and other bank by class, and the tills' differences.
        #[arg(long)]
        by_account: bool,
        /// Add up all shards of this bank, by account. Every shard must be running.
        #[arg(long)]
        consolidated: bool,
    },
    /// Back up the journal and customer database to a file.
    ///
    /// The gateway can keep running. The bank's keys are not included.
    #[command(after_help = "Example:
  hundi-gateway backup /mnt/second/hundi/before-upgrade.backup")]
    Backup(backup::BackupArgs),
    /// Restore the bank from its mirror, off-site copy or database.
    ///
    /// Audits the books and resumes. The off-site copy may lack the last seconds. With PostgreSQL,
    /// recover the database first. Exits with status 1 if the bank stays stopped.
    #[command(after_help = "Examples:
  hundi-gateway restore --dry-run
  hundi-gateway restore /mnt/second/hundi/mirror.sqlite
  hundi-gateway restore s3://books/hundi --identity backup-key.txt")]
    Restore(restore::RestoreArgs),
    /// Rebuild the books from backups and device records.
    ///
    /// The last resort if `restore` is impossible. Stop the gateway first. Anything that cannot be recovered is listed.
    Rebuild(rebuild::RebuildArgs),
    /// Mark the books as restored from an older copy.
    ///
    /// Run this before starting a gateway whose disk, machine or database was restored. The bank
    /// then signs nothing until its books have caught up.
    Restored(run::SettingsArgs),
    /// Resume signing after a safety stop.
    ///
    /// First use `status` to find out why the bank stopped.
    Resume {
        /// Accept that activity missing from the journal is permanently lost. Pass the number that
        /// identifies this loss in the output of `status`.
        #[arg(long, value_name = "NUMBER")]
        lost: Option<u32>,
        #[command(flatten)]
        why: why::AuditReason,
    },
    /// Generate man pages and shell completions.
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
    if let Command::Sandbox(options) = &args.command {
        if args.dir.is_some() {
            hundi_node::command_line::tell(sandbox::DIR_IGNORED);
        }
        return sandbox::run(options, args.json);
    }
    let json = args.json;
    let dir = match args.dir {
        Some(dir) => dir,
        None => default_dir("hundi-gateway")?,
    };
    let command = match args.command {
        Command::Init(args) => return setup::init(&dir, args),
        Command::Setup(args) => return setup::production::execute(&dir, args),
        Command::Rebuild(args) => return rebuild::rebuild(&dir, args),
        Command::Root => return setup::root(&dir),
        // Handle `key` before opening the data directory: `key certify` runs on the offline machine
        // that holds the root key, which may have no initialised directory.
        Command::Key(command) => return keys::execute(&dir, command),
        Command::Restore(args) => return restore::execute(&dir, args),
        Command::Rail(rails::RailCommand::Check(args)) => return rails::check::execute(&dir, args),
        other => other,
    };
    let home = Home::open(&dir)?;
    match command {
        Command::Init(_)
        | Command::Root
        | Command::Key(_)
        | Command::Manual { .. }
        | Command::Setup(_)
        | Command::Rebuild(_)
        | Command::Restore(_)
        | Command::Sandbox(_) => Err(HomeError::AlreadyInitialised(dir).into()),
        Command::Run(args) => run::run(home, args),
        Command::Events(args) => events::execute(&home, &args, json),
        Command::Migrate(args) => books::migrate(&home, args),
        Command::Audit { resume, args } => books::audit(&home, args, resume),
        Command::Backup(args) => backup::backup(&home, args),
        Command::Doctor(args) => doctor::execute(&home, args),
        Command::Restored(args) => rebuild::restored(&home, args),
        command => with_client(&home, &Client::find_started(&home)?, command),
    }
}

fn with_client(home: &Home, client: &Client, command: Command) -> Result<Report, Failure> {
    // Most operator requests are audit-logged only if they have a reason header, so send an empty
    // one by default. Commands with `--reason` override it.
    let client = &why::with_reason(client, None);
    match command {
        Command::Account(command) => accounts::execute(home, client, command),
        Command::AdvanceClock { duration } => clock::advance(client, duration),
        Command::Import(args) => import::execute(client, &args),
        Command::Staff(command) => staff::execute(client, command),
        Command::ApiKey(command) => programs::key(client, command),
        Command::Webhook(command) => programs::webhook(client, command),
        Command::Operate(args) => accounts::operate(client, &args),
        Command::Payouts(command) => payouts::execute(client, command),
        Command::Village(args) => villages::execute(client, &args),
        Command::Villages => villages::list(client),
        Command::Limit(args) => limits::execute(client, &args),
        Command::Risk(command) => risk::execute(client, command),
        Command::Voucher(command) => vouchers::execute(client, command),
        Command::Hold(command) => holds::execute(client, command),
        Command::Rail(command) => rails::rail(client, command),
        Command::Savings(command) => savings::execute(client, command),
        Command::External(command) => rails::external(client, command),
        Command::Rates(command) => rails::rates(client, &command),
        Command::Plugin(command) => rails::plugin(client, command),
        Command::Invite(args) => invitations::invite(client, &args),
        Command::Invitations { withdraw, why } => {
            invitations::list(&why.attach_to(client), withdraw.as_deref())
        }
        Command::Confirm { digits, name, why } => {
            invitations::confirm(&why.attach_to(client), &digits, name)
        }
        Command::Grant(command) => grants::execute(client, command),
        Command::Freeze { author, reason, note } => {
            grants::freeze(&why::with_reason(client, note.as_deref()), &author, reason)
        }
        Command::Payment { id } => payment::show(client, &id),
        Command::Case(command) => cases::execute(client, command),
        Command::Cover(args) => covers::execute(client, &args),
        Command::Agents => agents::list(client),
        Command::Debts(command) => debts::execute(client, command),
        Command::Clearing(command) => clearings::execute(client, command),
        Command::Records(args) => books::records(client, &args),
        Command::Submit { file } => books::submit(client, &file),
        Command::Upgrade => upgrade::execute(client),
        Command::Status => books::status(client),
        Command::Books { at, consolidated: true, .. } => books::consolidated(client, at),
        Command::Books { at, by_account, .. } => books::books(client, at, by_account),
        Command::CloseDay { day, why } => rail_cases::close_day(client, &day, &why),
        Command::GeneralLedger(command) => general_ledger::execute(client, command),
        Command::MonthlyReport(args) => monthly_report::execute(client, &args),
        Command::Resume { lost, why } => books::resume(&why.attach_to(client), lost),
        Command::Init(_)
        | Command::Manual { .. }
        | Command::Root
        | Command::Key(_)
        | Command::Run(_)
        | Command::Sandbox(_)
        | Command::Events(_)
        | Command::Migrate(_)
        | Command::Setup(_)
        | Command::Doctor(_)
        | Command::Audit { .. }
        | Command::Backup(_)
        | Command::Rebuild(_)
        | Command::Restore(_)
        | Command::Restored(_) => {
            Err(Failure::usage(anyhow!("this command needs no running gateway")))
        }
    }
}

/// Appends retry advice to an "unavailable" error, such as a timeout, after which the user cannot
/// tell whether money has moved. Other errors are returned unchanged.
fn with_retry_advice(failure: Failure, advice: &str) -> Failure {
    if failure.exit != EXIT_LACKS {
        return failure;
    }
    let error = anyhow!("{:#}. The request may still have succeeded: {advice}", failure.error);
    Failure { error, ..failure }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_node::client::ClientError;

    #[test]
    fn retry_advice_is_added_only_when_outcome_is_unknown() {
        let refused = |status| {
            let error = ClientError::Refused { status, detail: "the journal is away".to_owned() };
            with_retry_advice(error.into(), "look").error.to_string()
        };
        assert!(refused(503).ends_with("may still have succeeded: look"));
        assert_eq!(refused(409), "the journal is away");
    }
}
