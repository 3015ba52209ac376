//! Journal exports: transactions for spreadsheets, and postings for accounting software.

use super::row::{OPERATOR_LOGIN, Row, Side};
use super::{JournalFilter, LineRenderer, fold_rows};
use crate::dto::journal::{Kind, Line, Party};
use hundi_gateway_runtime::config::export_columns::Column;
use hundi_gateway_service::command::Call;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::DateRange;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_storage::db::customer_details::DetailsIndex;
use hundi_journal::hold::EscrowId;
use hundi_statement::Format;
use hundi_statement::table::{Cell, Table, workbook};
use jiff::civil::Date;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of transactions in an export. The file is built in memory, at about 2 KB for each.
const FILE_ROWS_MAX: usize = 250_000;

/// Parses a file name such as `2026-12.csv` into a period and one of the allowed `formats`.
pub(crate) fn parse_file_name(
    file: &str,
    formats: &[Format],
) -> Result<(DateRange, Format), Problem> {
    let parts = file.rsplit_once('.').and_then(|(days, ending)| Some((days, Format::of(ending)?)));
    let (days, format) = parts.filter(|(_, format)| formats.contains(format)).ok_or_else(|| {
        let names: Vec<String> =
            formats.iter().map(|it| format!("2026-12.{}", it.ending())).collect();
        Problem::input(format!(
            "the file name must give a period and a format, such as {}",
            names.join(" or ")
        ))
    })?;
    Ok((DateRange::parse(days)?, format))
}

async fn rows(
    app: &Service,
    wanted: (DateRange, JournalFilter),
    is_it: impl Fn(&Row) -> bool + Send + 'static,
) -> Result<Vec<Row>, Problem> {
    let first = wanted.0.from;
    let rows = fold_rows(app, wanted, Vec::<Row>::new(), move |rows, row| {
        if rows.len() <= FILE_ROWS_MAX && is_it(&row) {
            rows.push(row);
        }
        rows.len() <= FILE_ROWS_MAX
    });
    let rows = rows.await?;
    match rows.get(FILE_ROWS_MAX).map(|it| app.state.config.zone.day(it.at)) {
        Some(excess) => Err(Problem::conflict(too_large(first, excess))),
        None => Ok(rows),
    }
}

/// Explains how to split an export that begins on `first` and exceeds the limit on the day `excess`.
fn too_large(first: Date, excess: Date) -> String {
    let advice = match excess.yesterday() {
        Ok(last) if last >= first => format!("export it in parts, beginning with `{first}_{last}`"),
        _ => format!("export the journal or postings of {first} by `hour`, from 0 to 23"),
    };
    format!(
        "this period has more than {FILE_ROWS_MAX} transactions, the limit of one file: {advice}"
    )
}

fn kind_label(kind: Kind) -> &'static str {
    match kind {
        Kind::Payment => "Payment by phone",
        Kind::Online => "Payment online",
        Kind::Refund => "Refund",
        Kind::CashIn => "Cash in",
        Kind::CashOut => "Cash out",
        Kind::Transfer => "Transfer by the bank",
        Kind::Correction => "Correction",
        Kind::Difference => "Till difference",
        Kind::Rule => "Rule",
        Kind::Limit => "Limit",
        Kind::Clearing => "Other bank",
        Kind::Bank => "Bank",
    }
}

fn note(line: &Line) -> String {
    let recovered = line.recovered.then(|| "Entered again".to_owned());
    line.note.clone().into_iter().chain(recovered).collect::<Vec<_>>().join(" · ")
}

/// Builds a table with one row per transaction. `is_whole` adds the transactions that only reserve
/// or release funds for offline spending, which are hidden by default.
pub(crate) async fn table(
    app: &Service,
    (days, filter): (DateRange, JournalFilter),
    is_whole: bool,
) -> Result<Table, Problem> {
    let (kind, zone) = (filter.kind, app.state.config.zone.clone());
    let found = rows(app, (days, filter), move |row| is_whole || row.is_visible(kind)).await?;
    let rows = app.with_db_view(move |register| {
        let mut renderer = LineRenderer { db: register, names: BTreeMap::new() };
        let cells = |row: Row| {
            let line = renderer.line(&row)?;
            let (day, time) =
                (Cell::Day(zone.day(line.at).to_string()), Cell::Time(zone.time(line.at)));
            let (sum, note) = (Cell::Sum(row.signed(), line.currency.clone()), note(&line));
            let party = |(it, side): (Party, &Side)| {
                let name = match it.name {
                    Some(name) if it.book == "held" && it.account.is_none() => {
                        format!("Held: {name}")
                    }
                    None if side.general_ledger().is_some() => row.account_name(side),
                    name => name.unwrap_or(it.book),
                };
                [name.into(), Cell::Code(it.number.unwrap_or_default())]
            };
            // Show a reversal as a negative amount, with the parties in the order of the original
            // transaction.
            let mut ends = [(line.from, row.ends()[0]), (line.to, row.ends()[1])];
            if row.signed() < 0 {
                ends.reverse();
            }
            let by =
                line.by.map(|by| if by == OPERATOR_LOGIN { "a command".to_owned() } else { by });
            let rest = [by, line.slip, Some(note), Some(line.id), line.deed];
            let external = line
                .external
                .map(|it| [Some(it.title), it.rail, it.provider_reference, it.payment]);
            let rest = rest.into_iter().chain(external.unwrap_or_default());
            Ok([day, time, kind_label(line.kind).into(), sum, line.currency.into()]
                .into_iter()
                .chain(ends.into_iter().flat_map(party))
                .chain(rest.map(|it| Cell::Text(it.unwrap_or_default())))
                .collect())
        };
        found.into_iter().map(cells).collect()
    });
    let columns = vec![
        "Date",
        "Time",
        "Kind",
        "Amount",
        "Currency",
        "From",
        "From account",
        "To",
        "To account",
        "Clerk",
        "Slip",
        "Note",
        "Reference",
        "Deed",
        "External",
        "Rail",
        "Provider's reference",
        "External payment",
    ];
    Ok(Table { name: "Journal", columns, rows: rows.await? })
}

pub(super) async fn journal(
    Call { app, at: file, .. }: Call,
    filter: JournalFilter,
) -> Result<Vec<u8>, Problem> {
    let (days, format) = parse_file_name(&file, &[Format::Csv, Format::Xlsx])?;
    let table = table(&app, (days, filter), false).await?;
    let written = blocking(move || match format {
        Format::Csv => table.csv().map(|text| format!("\u{feff}{text}").into_bytes()),
        _ => workbook(&[table]),
    });
    written.await?.map_err(Problem::conflict)
}

/// Describes a transaction in the posting file.
fn text(line: &Line) -> String {
    let external = line.external.as_ref();
    let parties = [&line.from, &line.to].into_iter();
    let parties = parties.filter(|it| external.is_none() || it.book != "house");
    let mut names: Vec<&str> = parties.filter_map(|it| it.name.as_deref()).collect();
    names.dedup();
    if names.is_empty() {
        names.extend(external.and_then(|it| it.name.as_deref()));
    }
    let what = match (external, line.kind, &*line.from.book) {
        (Some(external), ..) => external.title.as_str(),
        (_, Kind::Limit, "reserve") => "Limit returned",
        (_, kind, _) => kind_label(kind),
    };
    let slip = line.slip.as_ref().map(|slip| format!("slip {slip}")).unwrap_or_default();
    let mut parts = vec![what.to_owned(), names.join(" to "), slip, note(line)];
    if let Some(it) = external {
        let by = line.by.as_deref().filter(|by| *by != OPERATOR_LOGIN);
        let provider = it.rail.as_ref().zip(it.provider_reference.as_ref());
        parts.extend(by.map(|by| format!("by {by}")));
        parts.extend(provider.map(|(rail, reference)| format!("{rail} {reference}")));
    }
    parts.retain(|it| !it.is_empty());
    parts.join(" - ")
}

/// Exports one CSV line per posting. Unfiltered, the lines add up to the period's change in the
/// trial balance.
pub(super) async fn postings(
    Call { app, at: file, .. }: Call,
    filter: JournalFilter,
) -> Result<Vec<u8>, Problem> {
    let (days, _) = parse_file_name(&file, &[Format::Csv])?;
    let found = rows(&app, (days, filter), |_| true).await?;
    let (mut columns, zone) =
        (app.state.config.posting_columns.clone(), app.state.config.zone.clone());
    let known = app.bank.ask(|bank| bank.books().currencies().collect::<Vec<_>>()).await?;
    let currencies: BTreeSet<_> = found.iter().map(|row| row.currency).chain(known).collect();
    if currencies.len() > 1 && !columns.contains(&Column::Currency) {
        columns.push(Column::Currency);
    }
    let written = app.with_db_view(move |register| {
        let (mut renderer, details_index) =
            (LineRenderer { db: register, names: BTreeMap::new() }, DetailsIndex::read(register)?);
        let mut rows = Vec::new();
        for row in found {
            let line = renderer.line(&row)?;
            let description = text(&line);
            // All transactions of an external payment have its ID as their reference.
            let payment = line.external.as_ref().and_then(|it| it.payment.as_ref());
            let reference = payment.unwrap_or(&line.id);
            for side in &row.postings() {
                let name = side
                    .owner
                    .filter(|it| EscrowId::of(it).is_none())
                    .map(|it| renderer.name(it))
                    .transpose()?
                    .flatten()
                    .unwrap_or_default();
                let sum = |minor| Cell::Sum(minor, line.currency.clone());
                let cell = |column: &Column| match column {
                    Column::Date => Cell::Day(zone.day(row.at).to_string()),
                    Column::Time => Cell::Time(zone.time(row.at)),
                    Column::Account => row.account_name(side).into(),
                    Column::Book => side.book.into(),
                    Column::Name => name.as_str().into(),
                    Column::MainNumber => {
                        let details = side.holder().and_then(|it| details_index.get(&it));
                        Cell::Code(details.map(|it| it.main_number.clone()).unwrap_or_default())
                    }
                    Column::Debit if side.minor > 0 => sum(side.minor),
                    Column::Credit if side.minor < 0 => sum(-side.minor),
                    Column::Debit | Column::Credit => "".into(),
                    Column::Amount => sum(side.minor),
                    Column::Currency => line.currency.as_str().into(),
                    Column::Text => description.as_str().into(),
                    Column::Reference => Cell::Code(reference.clone()),
                };
                rows.push(columns.iter().map(cell).collect());
            }
        }
        Ok(Table { name: "Postings", columns: columns.iter().map(|it| it.name()).collect(), rows }
            .csv())
    });
    written.await?.map(String::into_bytes).map_err(Problem::conflict)
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn oversized_export_names_a_period_that_fits() {
        let advice = |day| too_large(date(2026, 12, 1), date(2026, 12, day));
        assert!(advice(15).ends_with("beginning with `2026-12-01_2026-12-14`"));
        assert!(advice(1).contains("2026-12-01 by `hour`"));
    }
}
