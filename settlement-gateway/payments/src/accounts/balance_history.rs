//! Account history: past balances, statements, and the accounts export for disaster recovery. The
//! journal is read on worker threads, so that these queries do not block settlement.

use super::day_close::decode_closed_day;
use super::debts::is_advance_loan;
use super::manage::find;
use super::recovered::RecoveryHistory;
use super::trial_balance::{add_up, report, saturating_i64};
use hundi_gateway_runtime::recovery::rebuild::accounts::AccountsFile;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, act, find as search, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::numeric_cursor;
use hundi_gateway_storage::db::{Database, notes};
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_types::base::bounds::STATEMENT_LINES_MAX;
use hundi_gateway_types::dto::accounts::{
    ExportSummary, PastBalance, Statement as StatementResponse, StatementLine,
};
use hundi_gateway_types::dto::books::Books as BooksResponse;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::books::Books;
use hundi_journal::hold::EscrowId;
use hundi_journal::past::EventHistory;
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::statement::{Line, Statement};
use hundi_journal::transaction::Key;
use hundi_ledger::id::Hash;
use serde::Deserialize;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        // Admin only: the export contains every customer's name.
        read("/v1/accounts/export", "Export the account data that `rebuild` needs", export)
            .requires_role(Admin),
        act(Admin, "/v1/accounts/export", "Record the reason for an accounts export", log_export),
        search("/v1/accounts/{id}/statement", "Get an account statement", statement)
            .scopes(&[Read]),
    ]
}

/// Query parameter that selects a point in time.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct AsOfQuery {
    /// Return the state as of this time, in Unix seconds by the bank's clock. Defaults to now.
    pub at: Option<u64>,
}

/// Computes the trial balance as of `at` by replaying the journal.
pub async fn books_at(app: &Service, at: u64) -> Result<BooksResponse, Problem> {
    RecoveryHistory::load(app).await?.check_no_gap(at, &app.state.config.zone)?;
    let (mut books, mut events, mut broken) = (Books::default(), 0, None);
    let read = move |journal: &dyn hundi_gateway_storage::journal::JournalStore| {
        journal.read(1, &mut |event| {
            if event.at > at {
                return false;
            }
            events = event.number;
            let posted = event.transactions.iter().try_for_each(|posted| books.post(posted));
            broken = posted.err();
            broken.is_none()
        })?;
        Ok((add_up(&books), events, broken))
    };
    let (balances, events, broken) = app.with_journal(read).await?;
    if let Some(error) = broken {
        let detail = format!("event {events} cannot be posted ({error}): run the audit");
        return Err(Problem::internal(detail));
    }
    let books = BooksResponse { events, at: Some(at), ..BooksResponse::default() };
    report(app, balances, books).await
}

/// Runs `read` on a customer's statement on a blocking thread, because iterating over it reads the
/// journal.
async fn with_statement<T: Send + 'static>(
    app: &Service,
    customer: hundi_journal::account::CustomerId,
    read: impl FnOnce(Statement, EventHistory) -> T + Send + 'static,
) -> Result<T, Problem> {
    let (statement, past) =
        app.bank.ask(move |bank| (bank.statement(customer), bank.past().clone())).await?;
    let read = move |journal: &dyn JournalStore| {
        let answer = read(statement, past);
        journal.sound().map(|()| answer)
    };
    app.with_journal(read).await
}

/// Returns an account's balance as of `at` (Unix seconds).
pub(crate) async fn balance_at(
    app: &Service,
    account: &str,
    at: u64,
) -> Result<PastBalance, Problem> {
    RecoveryHistory::load(app).await?.check_no_gap(at, &app.state.config.zone)?;
    let (customer, row) = find(app, account).await?;
    let currency = row.currency;
    let read = move |statement: Statement, _| statement.balance_at(currency, at);
    let balance = with_statement(app, customer, read).await?;
    Ok(PastBalance {
        account: customer.to_string(),
        name: row.name,
        currency: currency.code(),
        balance_minor: saturating_i64(balance),
        at,
    })
}

/// Time range and pagination of a statement.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(crate) struct StatementQuery {
    /// Earliest time to include, in Unix seconds.
    from: Option<u64>,
    /// Latest time to include, in Unix seconds.
    to: Option<u64>,
    /// Pagination cursor: `next` from the previous page.
    #[serde(default, deserialize_with = "numeric_cursor")]
    after: Option<u64>,
    /// Page size, in lines.
    limit: Option<usize>,
}

/// Takes a page of about `limit` statement lines and reports whether more follow. The lines of one
/// journal event stay together. At the maximum `limit`, the page grows until it spans two
/// timestamps; otherwise a client that paginates by time could get the same page forever.
fn page(lines: impl Iterator<Item = Line>, limit: usize) -> (Vec<Line>, bool) {
    let mut page: Vec<Line> = Vec::new();
    for line in lines {
        if let [first, .., last] | [first @ last] = &page[..]
            && page.len() >= limit
            && last.event != line.event
            && (limit < STATEMENT_LINES_MAX || last.at != first.at)
        {
            return (page, true);
        }
        page.push(line);
    }
    (page, false)
}

async fn statement(
    Call { app, at: account, .. }: Call,
    part: StatementQuery,
) -> Result<StatementResponse, Problem> {
    let StatementQuery { from, to, after, limit } = part;
    let limit = limit.unwrap_or(STATEMENT_LINES_MAX);
    if !(1..=STATEMENT_LINES_MAX).contains(&limit) {
        let detail =
            format!("`limit` must be 1 to {STATEMENT_LINES_MAX} lines: use `after` to get more");
        return Err(Problem::input(detail));
    }
    if let Some(to) = to {
        RecoveryHistory::load(&app).await?.check_no_gap(to, &app.state.config.zone)?;
    }
    let (customer, row) = find(&app, &account).await?;
    let (from, to, currency) = (from.unwrap_or(0), to.unwrap_or(u64::MAX), row.currency);
    let before = after.unwrap_or(u64::MAX);
    let network = app.network;
    let read = move |statement: Statement, past: EventHistory| {
        let lines = statement.filter(|line| line.currency == currency);
        let lines = lines.skip_while(|line| line.at > to || line.event >= before);
        let (lines, more) = page(lines.take_while(|line| line.at >= from), limit);
        let is_recall = |entry: &Hash| past.entry(&network, entry).is_some_and(|it| it.is_recall());
        let is_loan = |reference| is_advance_loan(&past, &network, reference);
        (lines.iter().map(|line| render(line, is_recall, is_loan)).collect::<Vec<_>>(), more)
    };
    let (lines, more) = with_statement(&app, customer, read).await?;
    Ok(StatementResponse {
        account: customer.to_string(),
        currency: currency.code(),
        more,
        next: lines.last().filter(|_| more).map(|line| line.event),
        lines,
    })
}

fn render(
    line: &Line,
    is_recall: impl Fn(&Hash) -> bool,
    is_loan: impl Fn([u8; 16]) -> bool,
) -> StatementLine {
    let (what, of) = match line.key {
        Key::Operation(reference) => {
            let what = if is_loan(reference) { "advance" } else { "operation" };
            (what, data_encoding::HEXLOWER.encode(&reference))
        }
        Key::Grant(author, serial) => ("grant", format!("{author}:{serial}")),
        Key::Release(author, serial, _) => ("release", format!("{author}:{serial}")),
        Key::Settle(entry) if is_recall(&entry) => ("recall", entry.to_string()),
        Key::Settle(entry) | Key::Provisional(entry) => ("payment", entry.to_string()),
        Key::Refund(entry) => ("refund", entry.to_string()),
        Key::Return(entry) => ("return", entry.to_string()),
        Key::Review(entry) | Key::Reverse(entry) => ("review", entry.to_string()),
        Key::Suspense(author, _) => ("suspense", author.to_string()),
        Key::Clearing(bank, number) | Key::ClearingPaid(bank, number) => {
            ("clearing", format!("{bank}:{number}"))
        }
    };
    StatementLine {
        event: line.event,
        at: line.at,
        what: what.to_owned(),
        of,
        change_minor: saturating_i64(line.change),
        balance_minor: saturating_i64(line.balance),
    }
}

/// Returns the number of accounts in an export. The endpoint exists so that the reason for
/// exporting customer names is recorded in the audit log.
async fn log_export(Call { app, .. }: Call) -> Result<ExportSummary, Problem> {
    let accounts = app
        .bank
        .ask(|bank| bank.customers().keys().filter(|it| EscrowId::of(it).is_none()).count())
        .await?;
    Ok(ExportSummary { accounts })
}

const LATER_THAN_ANY_DAY: &str = "9999-99";

async fn export(Call { app, .. }: Call) -> Result<AccountsFile, Problem> {
    accounts_file(&app).await
}

/// Exports the data that disaster recovery cannot get back from customers' devices: device
/// ownership, operations such as cash deposits, and end-of-day totals.
pub async fn accounts_file(app: &Service) -> Result<AccountsFile, Problem> {
    let (accounts, events) = app.bank.ask(|bank| (Accounts::of(bank), bank.events())).await?;
    let number = app.number;
    let read_db =
        |db: &dyn Database| Ok((db.accounts()?, notes::closed_days(db, "", LATER_THAN_ANY_DAY)?));
    let (rows, days) = app.with_db(read_db).await?;
    let file = app
        .with_journal(move |journal| AccountsFile::export(journal, rows, number, accounts, events));
    Ok(file.await?.with_days(days.iter().map(decode_closed_day).collect::<Result<_, _>>()?))
}
