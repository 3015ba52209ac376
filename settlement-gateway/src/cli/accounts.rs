//! Account commands (`account`) and manual postings (`operate`).

use super::account_arg;
use super::books::show_signed;
use super::grants::parse_author;
use super::moment::{TimeSpan, parse_moment};
use super::why::AuditReason;
use super::{backup, payment, with_retry_advice};
use anyhow::anyhow;
use clap::{Args, Subcommand};
use data_encoding::HEXLOWER;
use hundi_api::Done;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::accounts::{
    Account, Accounts, Fund, Label, LinkAccounts, LinkedAccounts, OpenAccount, OpenedAccount,
    OperationKind, OperationRequest, OperationResponse, PastBalance, Rename, Statement,
    StatementLine,
};
use hundi_gateway_types::dto::cash::{Cash, CorrectCash};
use hundi_ledger::money::Currency;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::home::{Home, replace_private};
use hundi_node::money::{parse_amount, parse_currency, show, show_number};
use hundi_node::pasted::quoted;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(crate) enum AccountCommand {
    /// Open a customer account and print its number.
    #[command(after_help = r#"Example:
  hundi-gateway account open "Asha Patil" --currency INR"#)]
    Open {
        /// The customer's name, which is not written to the journal.
        name: String,
        /// Currency code, such as INR.
        #[arg(long)]
        currency: String,
        /// Idempotency key of 32 hexadecimal digits. A retry with the same key opens no second
        /// account.
        #[arg(long, value_name = "HEX")]
        reference: Option<String>,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Deposit money into an account.
    #[command(after_help = "Example:
  hundi-gateway account fund ACCOUNT 500 --slip 1042")]
    Fund {
        /// The account's ID or 12-digit number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// Amount in major units, such as 500 or 12.50.
        amount: String,
        /// Idempotency key of 32 hexadecimal digits. A retry with the same key is not posted twice.
        #[arg(long, value_name = "HEX")]
        reference: Option<String>,
        #[command(flatten)]
        written: StatementDetails,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Correct the amount of a deposit or withdrawal.
    ///
    /// If the balance does not cover the difference, the rest is collected as money arrives.
    Correct {
        /// The account's ID or 12-digit number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// The transaction's reference, as `account statement` shows it.
        transaction: String,
        /// The correct amount in major units; 0 reverses the transaction.
        amount: String,
        /// Description to show on the customer's statement.
        #[arg(long, value_name = "TEXT")]
        memo: Option<String>,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Show an account.
    Show {
        /// The account's ID or 12-digit number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// Show the balance as at this time: 2026-12-18 or 2026-12-18T12:30:00Z
        #[arg(long, value_name = "TIME", value_parser = parse_moment)]
        at: Option<TimeSpan>,
    },
    /// List an account's balance changes, newest first.
    Statement {
        /// The account's ID or 12-digit number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// Start of the period: 2026-12-20 or 2026-12-20T18:30:00Z
        #[arg(long, value_name = "TIME", value_parser = parse_moment)]
        from: Option<TimeSpan>,
        /// End of the period, inclusive.
        #[arg(long, value_name = "TIME", value_parser = parse_moment)]
        to: Option<TimeSpan>,
        /// Pagination cursor, printed at the end of the previous page.
        #[arg(long, value_name = "EVENT")]
        before: Option<u64>,
        /// Maximum number of lines.
        #[arg(long, value_name = "N", default_value_t = 100)]
        limit: u32,
    },
    /// List payments sent and received, newest first.
    ///
    /// Use `payment ID` for the details of one payment.
    Payments {
        /// The account's ID or 12-digit number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// List only payments of this amount, in major units.
        #[arg(long)]
        amount: Option<String>,
        /// Start of the period: 2026-12-20 or 2026-12-20T18:30:00Z
        #[arg(long, value_name = "TIME", value_parser = parse_moment)]
        from: Option<TimeSpan>,
        /// End of the period, inclusive.
        #[arg(long, value_name = "TIME", value_parser = parse_moment)]
        to: Option<TimeSpan>,
        /// Pagination cursor, printed at the end of the previous page.
        #[arg(long, value_name = "EVENT")]
        before: Option<u64>,
        /// Maximum number of payments.
        #[arg(long, value_name = "N", default_value_t = 20)]
        limit: u32,
    },
    /// Export the account data that `rebuild` needs.
    ///
    /// The file lists device owners, deposits and withdrawals. It contains customer names, so it is
    /// encrypted like a backup.
    Export(backup::ExportArgs),
    /// Save a customer statement as PDF, XLSX, CSV or camt.053.
    Save {
        /// The account's ID or 12-digit number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// Output file. Its name selects the period and format: 2026-12.pdf, 2026.xlsx or
        /// 2026-12-01_2026-12-15.csv. Use .xml for camt.053.
        file: PathBuf,
    },
    /// Change a customer's name.
    Rename {
        /// The account's ID or 12-digit number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// The new name.
        name: String,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Close an empty account permanently.
    Close {
        /// The account's ID or 12-digit number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Label a device so that staff can identify it.
    Label {
        /// Author ID of the device, as printed by `account show`.
        author: String,
        /// Short label, or "" to remove it.
        label: String,
        #[command(flatten)]
        why: AuditReason,
    },
    /// List all accounts, with their balances, reserved money and debts.
    List,
    /// Find customers, in any script.
    #[command(after_help = "Examples:
  hundi-gateway account find Asha Rampur
  hundi-gateway account find 98765 43210")]
    Find {
        /// A member, phone or account number, or words of the name, village and relative's name.
        #[arg(required = true)]
        text: Vec<String>,
    },
    /// Mark two accounts as related parties.
    ///
    /// If either account's device double-spends, the bank's guarantee does not compensate the other
    /// account as a payee.
    Link {
        /// Number of the first account.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// Number of the related account.
        other: String,
        #[command(flatten)]
        why: AuditReason,
    },
}

/// Optional transaction details for the customer's statement.
#[derive(Clone, Debug, Args)]
pub(crate) struct StatementDetails {
    /// Description to show on the customer's statement.
    #[arg(long, value_name = "TEXT")]
    memo: Option<String>,
    /// The number of the paper slip, for the customer's statement.
    #[arg(long, value_name = "NUMBER")]
    slip: Option<String>,
}

/// Arguments of `operate`.
#[derive(Debug, Args)]
pub(crate) struct OperateArgs {
    /// Type of operation to post.
    #[arg(value_enum)]
    kind: OperationKind,
    /// Amount in major units.
    amount: String,
    /// Customer account, for withdraw, write-off, recover, pay-out and transfer.
    #[arg(long, value_name = "ACCOUNT", conflicts_with = "currency")]
    account: Option<String>,
    /// Destination account, for transfer.
    #[arg(long, value_name = "ACCOUNT")]
    to: Option<String>,
    /// Currency code, for provision, settle-window and receive-window.
    #[arg(long)]
    currency: Option<String>,
    /// Number of the other bank, for settle-window and receive-window.
    #[arg(long, value_name = "N")]
    bank: Option<u16>,
    /// For pay-out: ID of the device that made a settled payment since lost from the journal.
    #[arg(long, requires = "grant")]
    author: Option<String>,
    /// For pay-out: serial number of the offline allowance (grant) whose reserved funds are paid.
    #[arg(long, value_name = "N", requires = "author")]
    grant: Option<u16>,
    /// Idempotency key of 32 hexadecimal digits. A retry with the same key is not posted twice.
    #[arg(long, value_name = "HEX")]
    reference: Option<String>,
    #[command(flatten)]
    written: StatementDetails,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn operate(client: &Client, args: &OperateArgs) -> Result<Report, Failure> {
    let currency = match (&args.account, &args.currency) {
        (Some(account), _) => currency_of(client, account)?,
        (None, Some(currency)) => parse_currency(currency).map_err(Failure::usage)?,
        (None, None) => return Err(Failure::usage(anyhow!("give --account, or --currency"))),
    };
    let amount = parse_amount(&args.amount, currency).map_err(Failure::usage)?;
    let body = |reference| OperationRequest {
        kind: args.kind,
        account: args.account.clone(),
        to: args.to.clone(),
        bank: args.bank,
        author: args.author.clone(),
        grant: args.grant,
        currency: Some(currency.code()),
        amount_minor: amount.minor(),
        reference,
        memo: args.written.memo.clone(),
        slip: args.written.slip.clone(),
    };
    let client = &args.why.attach_to(client);
    let operated: Response<OperationResponse> =
        post_idempotent(client, "/v1/operations", args.reference.clone(), body)?;
    Ok(Report::answered(format!("{}\n", show(amount.minor(), currency)), &operated))
}

pub(super) fn execute(
    home: &Home,
    client: &Client,
    command: AccountCommand,
) -> Result<Report, Failure> {
    match command {
        AccountCommand::Link { account, other, why } => {
            let client = &why.attach_to(client);
            get(client, &account)?;
            let body = LinkAccounts { account: other.clone() };
            let linked: Response<LinkedAccounts> =
                client.post(&format!("/v1/accounts/{account}/links"), &body)?;
            Ok(Report::answered(format!("linked: {account} {other}\n"), &linked))
        }
        AccountCommand::Open { name, currency, reference, why } => {
            let client = &why.attach_to(client);
            let currency = parse_currency(&currency).map_err(Failure::usage)?.code();
            let body = |reference| OpenAccount { name, currency, reference };
            let opened: Response<OpenedAccount> =
                post_idempotent(client, "/v1/accounts", reference, body)?;
            Ok(Report::answered(format!("{}\n", opened.account), &opened))
        }
        AccountCommand::Fund { account, amount, reference, written, why } => {
            let (client, StatementDetails { memo, slip }) = (&why.attach_to(client), written);
            let currency = currency_of(client, &account)?;
            let amount = parse_amount(&amount, currency).map_err(Failure::usage)?;
            let path = format!("/v1/accounts/{account}/fund");
            let body = |reference| Fund { amount_minor: amount.minor(), reference, memo, slip };
            let account: Response<Account> = post_idempotent(client, &path, reference, body)?;
            let Report { text, .. } = account_report(&account)?;
            let paid_in = show(amount.minor(), currency);
            Ok(Report::answered(format!("paid in  {paid_in}\n{text}"), &account))
        }
        AccountCommand::Correct { account, transaction: of, amount, memo, why } => {
            let currency = currency_of(client, &account)?;
            let corrected_minor = parse_amount(&amount, currency).map_err(Failure::usage)?.minor();
            let body = CorrectCash { of, corrected_minor, memo, reference: None };
            let receipt: Response<Cash> =
                why.attach_to(client).post(&format!("/v1/accounts/{account}/correct"), &body)?;
            let mut shown = format!("corrected to {}\n", show(corrected_minor, currency));
            if receipt.owed_minor > 0 {
                let owed = show(receipt.owed_minor, currency);
                shown += &format!("{owed} is still owed, and is collected as money arrives\n");
            }
            Ok(Report::answered(shown, &receipt))
        }
        AccountCommand::Show { account, at: Some(at) } => {
            let part = format!("?at={}", at.last);
            let then: Response<PastBalance> = get_subresource(&client.patient(), &account, &part)?;
            let currency = parse_currency(&then.currency).map_err(Failure::lacks)?;
            let shown = format!(
                "account  {}\nname     {}\nbalance  {}\nas at    {}\n",
                then.account,
                then.name,
                show_signed(then.balance_minor, currency),
                show_moment(at.last),
            );
            Ok(Report::answered(shown, &then))
        }
        AccountCommand::Statement { from: Some(from), to: Some(to), .. }
        | AccountCommand::Payments { from: Some(from), to: Some(to), .. }
            if from.first > to.last =>
        {
            Err(Failure::usage(anyhow!("--from is later than --to: swap them")))
        }
        AccountCommand::Statement { account, from, to, before, limit } => {
            let part = format!("/statement?{}", page_query(from, to, before, limit));
            statement(&get_subresource(client, &account, &part)?, &get(client, &account)?)
        }
        AccountCommand::Payments { account, amount, from, to, before, limit } => {
            let currency = currency_of(client, &account)?;
            let amount = amount.map(|amount| parse_amount(&amount, currency)).transpose();
            let amount = amount.map_err(Failure::usage)?;
            let amount = amount.map_or(String::new(), |it| format!("&amount_minor={}", it.minor()));
            let part =
                format!("/payments?whole=true&{}{amount}", page_query(from, to, before, limit));
            payment::list(&get_subresource(client, &account, &part)?, currency)
        }
        AccountCommand::Export(args) => backup::export(home, client, args),
        AccountCommand::Save { account, file } => {
            get(client, &account)?;
            let name = file.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
            if !name.bytes().all(is_plain) {
                let error = anyhow!(
                    "{} names no period and format: use a name like 2026-12.pdf",
                    quoted(name)
                );
                return Err(Failure::usage(error));
            }
            let path = format!("/v1/accounts/{account}/statements/{name}");
            let bytes = client.patient().read(&path)?;
            replace_private(&file, &bytes).map_err(Failure::lacks)?;
            let shown = format!("{}\n", file.display());
            Ok(Report::new(shown, json!({ "file": file, "bytes": bytes.len() })))
        }
        AccountCommand::Rename { account, name, why } => {
            let client = &why.attach_to(client);
            get(client, &account)?;
            account_report(&client.post(&format!("/v1/accounts/{account}/name"), &Rename { name })?)
        }
        AccountCommand::Close { account, why } => {
            let client = &why.attach_to(client);
            get(client, &account)?;
            let closed: Response<Account> =
                client.post(&format!("/v1/accounts/{account}/close"), &json!({}))?;
            Ok(Report::answered(format!("closed: {}\n", closed.name), &closed))
        }
        AccountCommand::Label { author, label, why } => {
            let client = &why.attach_to(client);
            let author = parse_author(&author)?;
            let body = Label { label };
            let done: Done = client.post(&format!("/v1/devices/{author}/label"), &body)?;
            Ok(Report::answered(format!("{author}  {}\n", body.label), &done))
        }
        AccountCommand::Show { account, at: None } => {
            account_report(&get_subresource(client, &account, "")?)
        }
        AccountCommand::Find { text } => super::search::find(client, &text.join(" ")),
        AccountCommand::List => list(&client.get("/v1/accounts")?),
    }
}

/// Returns an account's debts, with the spent part of its advances.
fn owed_minor(account: &Account) -> u64 {
    account.owes_minor.saturating_add(account.advance_spent_minor)
}

fn list(accounts: &Response<Accounts>) -> Result<Report, Failure> {
    let mut rows =
        vec![["Account", "Available", "Reserved", "Total", "Owes", "Name"].map(str::to_owned)];
    for row in &accounts.accounts {
        let currency = parse_currency(&row.currency).map_err(Failure::lacks)?;
        let total = row.balance_minor.checked_add(row.reserved_minor);
        let total = total.ok_or_else(|| Failure::lacks(anyhow!("an account's total overflows")))?;
        let closed = if row.closed.is_some() { "  (closed)" } else { "" };
        rows.push([
            row.account.clone(),
            show_number(row.balance_minor, currency),
            show_number(row.reserved_minor, currency),
            show(total, currency),
            show_number(owed_minor(row), currency),
            format!("{}{closed}", row.name),
        ]);
    }
    let [first, second, third, fourth] =
        [1, 2, 3, 4].map(|at| rows.iter().map(|it| it[at].len()).max().unwrap_or(0));
    let mut shown = String::new();
    for [id, available, reserved, total, owes, name] in &rows {
        shown += &format!(
            "{id:32}  {available:>first$}  {reserved:>second$}  {total:>third$}  {owes:>fourth$}  {name}\n"
        );
    }
    Ok(Report::answered(shown, accounts))
}

/// Posts a request with an idempotency key, generated if `reference` is absent, so that the user
/// can retry safely when the outcome is unknown.
fn post_idempotent<B: Serialize, T: DeserializeOwned>(
    client: &Client,
    path: &str,
    reference: Option<String>,
    body: impl FnOnce(Option<String>) -> B,
) -> Result<T, Failure> {
    let reference = reference.map_or_else(random_reference, Ok)?;
    client.post(path, &body(Some(reference.clone()))).map_err(|error| {
        let advice =
            format!("repeat the command with `--reference {reference}`, which prevents duplicates");
        with_retry_advice(error.into(), &advice)
    })
}

fn random_reference() -> Result<String, Failure> {
    let mut bytes = [0; 16];
    let drawn = getrandom::fill(&mut bytes);
    drawn
        .map_err(|error| Failure::lacks(anyhow!("cannot generate a random reference: {error}")))?;
    Ok(HEXLOWER.encode(&bytes))
}

/// Fetches an account's currency.
pub(super) fn currency_of(client: &Client, account: &str) -> Result<Currency, Failure> {
    parse_currency(&get(client, account)?.currency).map_err(Failure::lacks)
}

pub(super) fn get(client: &Client, account: &str) -> Result<Account, Failure> {
    get_subresource(client, account, "")
}

fn get_subresource<T: DeserializeOwned>(
    client: &Client,
    account: &str,
    part: &str,
) -> Result<T, Failure> {
    let account = account_arg::parse(account).map_err(|it| Failure::usage(anyhow!(it)))?;
    Ok(client.get(&format!("/v1/accounts/{account}{part}"))?)
}

/// Builds the query string for a time range and page.
fn page_query(
    from: Option<TimeSpan>,
    to: Option<TimeSpan>,
    before: Option<u64>,
    limit: u32,
) -> String {
    let from = from.map_or(String::new(), |from| format!("&from={}", from.first));
    let to = to.map_or(String::new(), |to| format!("&to={}", to.last));
    let before = before.map_or(String::new(), |event| format!("&after={event}"));
    format!("limit={limit}{from}{to}{before}")
}

fn statement(statement: &Response<Statement>, account: &Account) -> Result<Report, Failure> {
    let currency = parse_currency(&statement.currency).map_err(Failure::lacks)?;
    let mut shown = match owed_minor(account) {
        0 => String::new(),
        minor => {
            format!("owes {} now, which the balances below leave out\n", show(minor, currency))
        }
    };
    for StatementLine { at, what, of, change_minor, balance_minor, .. } in &statement.lines {
        let at = show_moment(*at);
        let (change, balance) =
            (show_signed(*change_minor, currency), show_signed(*balance_minor, currency));
        shown += &format!("{at}  {what:<9}  {change:>18}  {balance:>18}\n  {of}\n");
    }
    if let Some(next) = statement.next {
        shown += &format!("for more, add --before {next}\n");
    }
    Ok(Report::answered(shown, statement))
}

fn account_report(account: &Response<Account>) -> Result<Report, Failure> {
    let currency = parse_currency(&account.currency).map_err(Failure::lacks)?;
    let device = |author: &String| {
        let label = account.labels.get(author).map_or(String::new(), |label| format!("  {label}"));
        let stopped = if account.frozen.contains(author) { " (stopped)" } else { "" };
        format!("{author}{stopped}{label}")
    };
    let owes = match account.owes_minor {
        0 => String::new(),
        minor => format!("owes     {}\n", show(minor, currency)),
    };
    let advance = match account.advance_minor {
        0 => String::new(),
        minor => {
            let spent = show(account.advance_spent_minor, currency);
            format!("advance  {} lent, of which {spent} is spent\n", show(minor, currency))
        }
    };
    let devices = account.devices.iter().map(device).collect::<Vec<_>>().join("\n         ");
    let shown = format!(
        "account  {}\nnumber   {}\nname     {}\nbalance  {}\npending  {}\nreserved {}\n{advance}{owes}devices  {}\n",
        account.account,
        account.number,
        account.name,
        show(account.balance_minor, currency),
        show(account.pending_minor, currency),
        show(account.reserved_minor, currency),
        if devices.is_empty() { "none" } else { &devices },
    );
    Ok(Report::answered(shown, account))
}
