//! Statements of the bank's accounts at providers. Balances are worked back from the current one with
//! the daily totals. Lines are read from the journal, and a page's cursor says where to resume.
//! Lines that were booked after a period, but have a value date in it, adjust its closing balance.

use super::journal::files::parse_file_name;
use hundi_gateway_external::external::accounts::history::{History, Line};
use hundi_gateway_external::external::accounts::readings::compare_again;
use hundi_gateway_external::external::accounts::totals::{self, Totals};
use hundi_gateway_external::external::accounts::{self, Provider};
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_service::command::{Call, Command, file, find_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, bad_cursor, paged};
use hundi_gateway_service::period::DateRange;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::external::{bookings, readings};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::rail_accounts::{
    RailComparison, RailLine, RailLineType, RailLines, RailReading, RailStatement,
    RailStatementFilter, RailStatements, RailTotal,
};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_service::money::parse_currency;
use hundi_statement::Format;
use hundi_statement::table::{Cell, Table, workbook};
use std::ops::RangeInclusive;
use std::sync::Arc;

pub fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/rail-statements", "List statements of the accounts at providers", list)
            .scopes(&[Read]),
        find_page("/v1/rail-statement-lines", "List the lines on providers' accounts", list_lines)
            .scopes(&[Read]),
        file(
            "/v1/rail-statements/{file}",
            "Export providers' accounts as `2026-12.csv` or `.xlsx`",
            export,
        )
        .scopes(&[Read])
        .requires_role(Reviewer),
    ]
}

const PAGE_MAX: usize = 1_000;
/// Maximum number of lines in a file, which is built in memory.
const LINES_MAX: usize = 250_000;

const TOTAL_COLUMNS: [&str; 4] = ["Rail", "Item", "Amount", "Currency"];

/// A statement, and where to find its lines.
struct Account {
    statement: RailStatement,
    history: History,
    /// The event numbers of each day that has lines.
    spans: Vec<RangeInclusive<u64>>,
}

/// The state of a statement after one of its lines.
#[derive(Clone, Copy)]
struct Position {
    place: (u64, usize),
    number: u64,
    balance_minor: i64,
}

impl Position {
    /// Moves past a line, and renders it.
    fn advance(&mut self, rail: &str, kind: RailLineType, line: Line) -> RailLine {
        let Line { place, at, currency, minor, booking, .. } = line;
        let number = self.number.saturating_add(1);
        let balance_minor = saturating_i64(i128::from(self.balance_minor) + minor);
        *self = Self { place, number, balance_minor };
        RailLine {
            rail: rail.to_owned(),
            currency,
            number,
            booked_at: at,
            value_date: booking.as_ref().and_then(|it| it.value_date.clone()),
            kind,
            amount_minor: saturating_i64(minor),
            balance_minor,
            payment: booking.as_ref().and_then(|it| it.step).map(|it| it.payment.to_string()),
            provider_reference: booking.map(|it| it.reference),
        }
    }

    fn cursor(self, RailLine { rail, currency, .. }: &RailLine) -> String {
        let Self { place: (event, index), number, balance_minor } = self;
        format!("{rail}.{currency}.{event}.{index}.{number}.{balance_minor}")
    }

    /// Decodes a cursor into the index of its account, and the position there.
    fn parse(cursor: &str, accounts: &[Account]) -> Option<(usize, Self)> {
        let parts = Vec::from_iter(cursor.split('.'));
        let [rail, currency, event, index, number, balance] = parts[..] else { return None };
        let is_named =
            |it: &Account| it.statement.rail == rail && it.statement.currency == currency;
        let position = Self {
            place: (event.parse().ok()?, index.parse().ok()?),
            number: number.parse().ok()?,
            balance_minor: balance.parse().ok()?,
        };
        Some((accounts.iter().position(is_named)?, position))
    }
}

impl Account {
    /// Reads up to `max` lines after `from`, oldest first. The caller must then check that the journal
    /// is `sound`.
    fn lines(
        &self,
        db: &dyn Database,
        from: Option<Position>,
        max: usize,
    ) -> Result<Vec<(Position, RailLine)>, StoreError> {
        let Self { statement, history, spans } = self;
        let start = Position { place: (0, 0), number: 0, balance_minor: statement.opening_minor };
        let (mut position, mut all) = (from.unwrap_or(start), Vec::new());
        for span in spans {
            if *span.end() < position.place.0 {
                continue;
            }
            for events in history.pages(position.place.0.max(*span.start()) - 1) {
                let of_day = events.iter().filter(|it| span.contains(&it.number));
                let mut lines = Vec::from_iter(of_day.flat_map(|it| history.lines(it)));
                lines.retain(|it| it.currency == statement.currency && it.place > position.place);
                lines.truncate(max - all.len());
                for (kind, line) in totals::classify(db, lines)? {
                    let line = position.advance(&statement.rail, kind, line);
                    all.push((position, line));
                }
                if all.len() == max {
                    return Ok(all);
                }
                if events.last().is_none_or(|it| it.number >= *span.end()) {
                    break;
                }
            }
        }
        Ok(all)
    }
}

/// Reads up to `max` lines of one account after another. `from` is a position in the first.
async fn read_lines(
    app: &Service,
    accounts: Vec<Account>,
    from: Option<Position>,
    max: usize,
) -> Result<Vec<(Position, RailLine)>, Problem> {
    let journal = Arc::clone(&app.journal);
    app.with_db(move |db| {
        let mut all = Vec::new();
        for (index, account) in accounts.iter().enumerate() {
            let room = max - all.len();
            all.extend(account.lines(db, from.filter(|_| index == 0), room)?);
        }
        journal.sound().map(|()| all)
    })
    .await
}

/// Reads a rail's lines from the Unix time `since` on whose value date is up to `last_day`.
async fn read_booked_later(
    app: &Service,
    history: History,
    since: u64,
    last_day: String,
) -> Result<Vec<(RailLineType, Line)>, Problem> {
    let journal = Arc::clone(&app.journal);
    projection::with_db(app, move |db| {
        let events = bookings::back_valued(db, since, &last_day)?;
        let mut lines = Vec::from_iter(events.into_iter().flat_map(|it| history.lines_of(it)));
        journal.sound()?;
        lines.retain(|line| {
            let date = line.booking.as_ref().and_then(|it| it.value_date.as_deref());
            line.at >= since && date.is_some_and(|it| it <= last_day.as_str())
        });
        totals::classify(db, lines)
    })
    .await
}

/// Compares a reading with the books of its moment, plus later lines with a value date up to its day.
async fn compare(
    app: &Service,
    history: History,
    currency: &str,
    reading: &RailReading,
) -> Result<Option<RailComparison>, Problem> {
    let day = app.state.config.zone.day(reading.read_at).to_string();
    let mut lines = read_booked_later(app, history, reading.read_at, day).await?;
    lines.retain(|(_, it)| it.currency == currency && it.place.0 > reading.book_event);
    Ok(compare_again(reading, lines.iter().map(|(_, it)| it.minor).sum()))
}

/// Builds the statements that `filter` selects.
async fn build(
    app: &Service,
    days: DateRange,
    filter: RailStatementFilter,
) -> Result<Vec<Account>, Problem> {
    let zone = &app.state.config.zone;
    let today = zone.day(app.clock.now());
    if days.from > today {
        return Err(Problem::input(format!(
            "{} is in the future: choose a period that starts by {today}",
            days.from
        )));
    }
    let days = DateRange { to: days.to.min(today), ..days };
    let time = days.to_timestamps(zone);
    RecoveryHistory::load(app).await?.check_no_gap(time.end.saturating_sub(1), zone)?;
    let only =
        filter.currency.as_deref().map(parse_currency).transpose().map_err(Problem::input)?;
    let only = only.map(|it| it.code());
    let mut providers = accounts::providers(app).await?;
    providers.retain(|it| filter.rail.as_ref().is_none_or(|rail| *rail == it.rail));
    if providers.is_empty() && filter.rail.is_some() {
        return Err(Problem::not_found("there is no such rail: check its name")
            .with_code(ErrorCode::NoRail));
    }
    let mut all = Vec::new();
    for Provider { rail, mut currencies, history, .. } in providers {
        currencies.retain(|it| only.as_ref().is_none_or(|only| only == it));
        let booked = totals::days(app, history.clone(), time.start).await?;
        let mut later =
            read_booked_later(app, history.clone(), time.end, days.to.to_string()).await?;
        for currency in currencies {
            let (mut closing, mut sums, mut spans) =
                (history.balance(&currency), Totals::new(), Vec::new());
            for day in &booked {
                let Some(of_day) = day.totals.get(&currency) else { continue };
                if day.at() >= time.end {
                    closing -= change(of_day);
                    continue;
                }
                spans.push(day.events());
                for (kind, (count, sum)) in of_day {
                    let total = sums.entry(*kind).or_default();
                    *total = (total.0 + count, total.1 + sum);
                }
            }
            let key = (rail.clone(), currency.clone());
            let reading = app.with_db(move |db| {
                readings::last_between(db, (key.0.as_str(), key.1.as_str()), [days.from, days.to])
            });
            let reading = reading.await?;
            let comparison = match &reading {
                Some(it) => compare(app, history.clone(), &currency, it).await?,
                None => None,
            };
            let opening = closing - change(&sums);
            let totals = Vec::from_iter(sums.into_iter().map(|(kind, (count, sum))| RailTotal {
                kind,
                count,
                amount_minor: saturating_i64(sum),
            }));
            let closing_minor = saturating_i64(closing);
            let mut end = Position { place: (0, 0), number: 0, balance_minor: closing_minor };
            let own = later.extract_if(.., |(_, it)| it.currency == currency);
            let booked_later = Vec::from_iter(own.map(|(kind, it)| end.advance(&rail, kind, it)));
            let statement = RailStatement {
                rail: rail.clone(),
                currency,
                from: days.from.to_string(),
                to: days.to.to_string(),
                opening_minor: saturating_i64(opening),
                totals,
                closing_minor,
                booked_later,
                booked_later_minor: end.balance_minor.saturating_sub(closing_minor),
                adjusted_closing_minor: end.balance_minor,
                reading,
                comparison,
            };
            all.push(Account { statement, history: history.clone(), spans });
        }
    }
    Ok(all)
}

fn change(totals: &Totals) -> i128 {
    totals.values().map(|(_, sum)| sum).sum()
}

fn period(app: &Service, filter: &RailStatementFilter) -> Result<DateRange, Problem> {
    let today = app.state.config.zone.day(app.clock.now());
    let days = filter.days.as_deref().map(DateRange::parse).transpose()?;
    Ok(days.unwrap_or(DateRange { from: today.first_of_month(), to: today }))
}

async fn list_lines(
    Call { app, .. }: Call,
    filter: RailStatementFilter,
    page: Page,
) -> Result<Paged<RailLines>, Problem> {
    let (days, page) = (period(&app, &filter)?, page.at_most(PAGE_MAX)?);
    let (size, mut all) = (page.size()?, build(&app, days, filter).await?);
    let (first, from) = match page.after.as_deref() {
        Some(cursor) => {
            let (first, position) = Position::parse(cursor, &all).ok_or_else(bad_cursor)?;
            (first, Some(position))
        }
        None => (0, None),
    };
    let found = read_lines(&app, all.split_off(first), from, size + 1).await?;
    let last = found.get(size - 1).filter(|_| found.len() > size);
    let next = last.map(|(position, line)| position.cursor(line));
    let lines = found.into_iter().take(size).map(|(_, line)| line).collect();
    Ok(paged(RailLines { lines }, next))
}

async fn list(
    Call { app, .. }: Call,
    filter: RailStatementFilter,
    page: Page,
) -> Result<Paged<RailStatements>, Problem> {
    let days = period(&app, &filter)?;
    let all = build(&app, days, filter).await?;
    let mut statements = Vec::from_iter(all.into_iter().map(|it| it.statement));
    let next = page.cut(&mut statements, |it| format!("{} {}", it.rail, it.currency))?;
    Ok(paged(RailStatements { statements }, next))
}

fn label(kind: RailLineType) -> &'static str {
    match kind {
        RailLineType::OpeningBalance => "Balance taken over",
        RailLineType::Deposit => "Deposit",
        RailLineType::Payout => "Payout",
        RailLineType::Airtime => "Airtime",
        RailLineType::CodePaid => "Code paid",
        RailLineType::CodeReceived => "Code received",
        RailLineType::Charge => "Charge",
        RailLineType::Commission => "Commission",
        RailLineType::Reversal => "Reversal",
        RailLineType::Refund => "Refund",
        RailLineType::Chargeback => "Chargeback",
        RailLineType::Reinstatement => "Reinstatement",
        RailLineType::TopUp => "Top-up",
        RailLineType::Settlement => "Settlement",
        RailLineType::Loss => "Loss",
        RailLineType::Unidentified => "Unidentified receipt",
        RailLineType::Other => "Other",
    }
}

/// Returns a statement's rows in the sheet of totals.
fn total_rows(statement: &RailStatement, zone: &Zone) -> Vec<Vec<Cell>> {
    let mut rows = vec![("Opening balance".to_owned(), statement.opening_minor)];
    rows.extend(statement.totals.iter().map(|it| (label(it.kind).to_owned(), it.amount_minor)));
    rows.push(("Closing balance".to_owned(), statement.closing_minor));
    if !statement.booked_later.is_empty() {
        let title = "Booked later, dated in this period or before";
        rows.push((title.to_owned(), statement.booked_later_minor));
    }
    for it in &statement.booked_later {
        let [date, reference] = [&it.value_date, &it.provider_reference]
            .map(|text| text.as_deref().unwrap_or_default());
        let (kind, day) = (label(it.kind), zone.day(it.booked_at));
        rows.push((format!("Of which {date}: {kind} {reference}, booked {day}"), it.amount_minor));
    }
    rows.push(("Adjusted closing balance".to_owned(), statement.adjusted_closing_minor));
    if let Some(reading) = &statement.reading {
        let at = zone.moment(reading.read_at);
        rows.push((format!("Book balance at {at}"), reading.book_minor));
        let since = statement.comparison.as_ref().map(|it| it.booked_since_minor);
        let title = "Booked since, dated up to that day";
        rows.extend(since.filter(|it| *it != 0).map(|it| (title.to_owned(), it)));
        rows.extend(reading.provider_minor.map(|it| (format!("Provider's balance at {at}"), it)));
    }
    match &statement.comparison {
        Some(it) if it.difference_minor == 0 => {
            rows.push(("Agrees with the provider".to_owned(), 0));
        }
        Some(it) => {
            let open = it.difference_minor.saturating_sub(it.unexplained_minor);
            let title = "Open payments and their estimated charges may explain";
            rows.extend((open != 0).then(|| (title.to_owned(), open)));
            rows.push(("Unexplained difference".to_owned(), it.unexplained_minor));
        }
        None => {}
    }
    let RailStatement { rail, currency, .. } = statement;
    let cells = |(text, minor): (String, i64)| {
        let sum = Cell::Sum(minor, currency.clone());
        vec![Cell::Text(rail.clone()), Cell::Text(text), sum, Cell::Text(currency.clone())]
    };
    rows.into_iter().map(cells).collect()
}

/// Returns the totals of all accounts for the auditor's workbook, unless the period has no accounts.
pub(super) async fn totals_table(app: &Service, days: DateRange) -> Result<Option<Table>, Problem> {
    let zone = &app.state.config.zone;
    if days.from > zone.day(app.clock.now()) {
        return Ok(None);
    }
    let filter = RailStatementFilter { days: None, rail: None, currency: None };
    let all = build(app, days, filter).await?;
    let rows = Vec::from_iter(all.iter().flat_map(|it| total_rows(&it.statement, zone)));
    Ok((!rows.is_empty()).then(|| Table { name: "Rails", columns: TOTAL_COLUMNS.to_vec(), rows }))
}

fn line_row(line: RailLine, zone: &Zone) -> Vec<Cell> {
    vec![
        Cell::Day(zone.day(line.booked_at).to_string()),
        Cell::Time(zone.time(line.booked_at)),
        Cell::Text(line.rail),
        label(line.kind).into(),
        Cell::Sum(line.amount_minor, line.currency.clone()),
        Cell::Sum(line.balance_minor, line.currency.clone()),
        Cell::Text(line.currency),
        Cell::Code(line.provider_reference.unwrap_or_default()),
        Cell::Code(line.payment.unwrap_or_default()),
        line.value_date.map_or(Cell::Text(String::new()), Cell::Day),
    ]
}

async fn export(
    Call { app, at: name, .. }: Call,
    filter: RailStatementFilter,
) -> Result<Vec<u8>, Problem> {
    let (days, format) = parse_file_name(&name, &[Format::Csv, Format::Xlsx])?;
    let all = build(&app, days, filter).await?;
    let zone = app.state.config.zone.clone();
    let rows = Vec::from_iter(all.iter().flat_map(|it| total_rows(&it.statement, &zone)));
    let totals = Table { name: "Totals", columns: TOTAL_COLUMNS.to_vec(), rows };
    let count: u64 = all.iter().flat_map(|it| &it.statement.totals).map(|it| it.count).sum();
    if count > LINES_MAX as u64 {
        let advice = format!(
            "this period has {count} lines, and a file holds {LINES_MAX}: choose a shorter period, or one rail"
        );
        if matches!(format, Format::Csv) {
            return Err(Problem::conflict(advice));
        }
        let note =
            Table { name: "Lines", columns: vec!["Omitted"], rows: vec![vec![advice.into()]] };
        return blocking(move || workbook(&[totals, note])).await?.map_err(Problem::conflict);
    }
    let lines = read_lines(&app, all, None, LINES_MAX).await?;
    let written = blocking(move || {
        let columns = vec![
            "Date",
            "Time",
            "Rail",
            "Type",
            "Amount",
            "Balance",
            "Currency",
            "Provider's reference",
            "Payment",
            "Value date",
        ];
        let rows = Vec::from_iter(lines.into_iter().map(|(_, it)| line_row(it, &zone)));
        let table = Table { name: "Lines", columns, rows };
        match format {
            Format::Csv => table.csv().map(|text| format!("\u{feff}{text}").into_bytes()),
            _ => workbook(&[totals, table]),
        }
    });
    written.await?.map_err(Problem::conflict)
}
