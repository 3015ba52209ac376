//! Exports combined statements as CSV, XLSX and PDF. Files are wrapped in JSON, the only content
//! type that wallets relay.

use super::summary::{FlowTotals, summarise};
use super::{Flow, Row, View, ViewKind, classify};
use hundi_gateway_service::blocking;
use hundi_gateway_service::current_customer::Call;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_statement::overview::{self, Overview, Section};
use hundi_statement::table::{Cell, Table, workbook};
use hundi_statement::{Format, Language, Line, Statement, WriteError};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use utoipa::{IntoParams, ToSchema};

/// Line limits per export, chosen to keep a typical file below the Android app's 8 MiB download
/// limit.
const TABLE_LINES_MAX: usize = 25_000;
const PDF_LINES_MAX: usize = 3_000;

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(super) struct ExportQuery {
    /// The period, as for the view's totals.
    period: Option<String>,
    /// `csv`, `xlsx` or `pdf`.
    format: String,
    /// The language of a PDF: `en` or `hi`.
    language: Option<String>,
}

#[derive(Serialize, ToSchema)]
pub(super) struct ExportedFile {
    name: String,
    content_type: String,
    base64: String,
}

impl ExportedFile {
    pub(super) fn new(stem: &str, format: Format, bytes: &[u8]) -> Self {
        let (name, content_type) =
            (format!("{stem}.{}", format.ending()), format.content_type().to_owned());
        Self { name, content_type, base64: data_encoding::BASE64.encode(bytes) }
    }
}

pub(super) async fn download(
    Call { app, by: me, at, .. }: Call,
    query: ExportQuery,
) -> Result<ExportedFile, Problem> {
    let (format, lines_max) = match Format::of(&query.format) {
        Some(format @ (Format::Csv | Format::Xlsx)) => (format, TABLE_LINES_MAX),
        Some(Format::Pdf) => (Format::Pdf, PDF_LINES_MAX),
        _ => {
            return Err(Problem::input("unknown format: use csv, xlsx or pdf")
                .with_code(ErrorCode::BadFormat));
        }
    };
    let view = Arc::new(View::load(&app, &me, &at, query.period.as_deref()).await?);
    if view.detailed().map(|it| it.rows.len()).sum::<usize>() > lines_max {
        let detail = format!(
            "a PDF holds {PDF_LINES_MAX} lines and a spreadsheet {TABLE_LINES_MAX}: choose a shorter period"
        );
        return Err(Problem::conflict(detail).with_code(ErrorCode::TooManyLines));
    }
    let language = query.language.as_deref().map(Language::of).unwrap_or_default();
    let mut statement = Statement { language, ..view.header.clone() };
    for lines in view.detailed() {
        statement.accounts.push(
            classify::describe(&app, (lines.source.account, &lines.source.row), &lines.period)
                .await?,
        );
    }
    let stem: String = at.chars().filter(char::is_ascii_alphanumeric).take(8).collect();
    let (stem, shared) = (format!("{stem}-{}_{}", view.days.from, view.days.to), Arc::clone(&view));
    let file = blocking(move || {
        write(&shared, statement, format).map(|bytes| ExportedFile::new(&stem, format, &bytes))
    });
    let file =
        file.await?.map_err(|it| Problem::conflict(it).with_code(ErrorCode::ExportFailed))?;
    view.release(&app, file).await
}

fn write(view: &View, mut statement: Statement, format: Format) -> Result<Vec<u8>, WriteError> {
    match format {
        Format::Csv => Ok(format!("\u{feff}{}", lines_table(view, &statement).csv()?).into_bytes()),
        Format::Xlsx => workbook(&[totals_table(view), lines_table(view, &statement)]),
        _ => {
            let lines = statement.accounts.iter_mut().flat_map(|it| &mut it.lines);
            for (line, row) in lines.zip(view.detailed().flat_map(|it| &it.rows)) {
                line.memo.extend(row.label.tags.iter().map(|tag| format!(" #{tag}")));
            }
            overview::write(&build_overview(view, statement.language), &statement)
        }
    }
}

/// Builds a table of all statement lines in time order. Totals follow for family members who share
/// only totals, so that the income and spending columns add up to the overall totals.
fn lines_table(view: &View, statement: &Statement) -> Table {
    let mut rows = Vec::new();
    for (lines, account) in view.detailed().zip(&statement.accounts) {
        let events = lines.period.movements.iter().map(|it| it.event);
        rows.extend(events.zip(
            lines.rows.iter().zip(&account.lines).map(|(row, line)| line_cells(account, row, line)),
        ));
    }
    rows.sort_by_key(|(event, _)| *event);
    let mut rows: Vec<_> = rows.into_iter().map(|(_, cells)| cells).collect();
    let columns = vec![
        "Date",
        "Account",
        "Name",
        "Currency",
        "Counts as",
        "Income",
        "Spending",
        "Amount",
        "Balance",
        "Time",
        "Counterparty",
        "Memo",
        "Category",
        "Tags",
        "ID",
    ];
    for lines in view.accounts.iter().filter(|it| !it.source.shows_lines) {
        let (source, currency) = (&lines.source, lines.source.row.currency.code());
        let sum = |flow| {
            lines
                .rows
                .iter()
                .filter(|it| it.class.flow == flow)
                .map(|it| it.change_minor)
                .fold(0, i64::saturating_add)
        };
        let mut cells = vec![
            Cell::Day(statement.to.clone()),
            Cell::Code(source.account.to_string()),
            source.row.name.as_str().into(),
            currency.as_str().into(),
            "Totals only".into(),
            Cell::Sum(sum(Flow::Income), currency.clone()),
            Cell::Sum(sum(Flow::Spending).saturating_neg(), currency),
        ];
        cells.resize(columns.len(), "".into());
        rows.push(cells);
    }
    Table { name: "Lines", columns, rows }
}

fn line_cells(account: &hundi_statement::Account, row: &Row, line: &Line) -> Vec<Cell> {
    let sum = |minor| Cell::Sum(minor, account.currency.clone());
    let sum_if = |flow, minor| if row.class.flow == flow { sum(minor) } else { "".into() };
    vec![
        Cell::Day(line.date.clone()),
        Cell::Code(account.account.clone()),
        account.name.as_str().into(),
        account.currency.as_str().into(),
        format!("{:?}", row.class.flow).into(),
        sum_if(Flow::Income, row.change_minor),
        sum_if(Flow::Spending, row.change_minor.saturating_neg()),
        sum(line.change_minor),
        sum(line.balance_minor),
        Cell::Time(line.time.clone()),
        line.other.as_str().into(),
        line.memo.as_str().into(),
        row.category_name().unwrap_or_default().into(),
        row.label.tags.join(", ").into(),
        Cell::Code(line.id.clone()),
    ]
}

fn totals_table(view: &View) -> Table {
    let Overview { columns, sections, .. } = build_overview(view, Language::En);
    let mut rows = Vec::new();
    for Section { heading, currency, rows: groups } in sections {
        for (name, amounts) in groups {
            let names = [heading, &name, &currency].map(Cell::from);
            rows.push(
                names
                    .into_iter()
                    .chain(amounts.map(|it| Cell::Sum(it, currency.clone())))
                    .collect(),
            );
        }
    }
    Table {
        name: "Totals",
        columns: ["Group", "Name", "Currency"].into_iter().chain(columns).collect(),
        rows,
    }
}

fn build_overview(view: &View, language: Language) -> Overview {
    let word = |english, hindi| if language == Language::Hi { hindi } else { english };
    let row = |name: &str, it: &FlowTotals| {
        let rest = it.cash_minor.saturating_add(it.held_minor).saturating_add(it.other_minor);
        (name.to_owned(), [it.income_minor, it.spending_minor, it.internal_minor, rest])
    };
    let mut sections = Vec::new();
    for summary in summarise(view).currencies {
        let months = summary.months.iter().map(|it| row(&it.name, &it.totals));
        let groups: [(_, Vec<_>); 4] = [
            (
                word("Month", "महीना"),
                months.chain([row(word("Total", "कुल"), &summary.totals)]).collect(),
            ),
            (
                word("Account", "खाता"),
                summary.accounts.iter().map(|it| row(&it.name, &it.totals)).collect(),
            ),
            (
                word("Category", "श्रेणी"),
                summary
                    .categories
                    .iter()
                    .map(|it| row(category_label(&it.name, language), &it.totals))
                    .collect(),
            ),
            (word("Tag", "टैग"), summary.tags.iter().map(|it| row(&it.name, &it.totals)).collect()),
        ];
        let groups = groups.into_iter().filter(|(_, rows)| !rows.is_empty());
        sections.extend(groups.map(|(heading, rows)| Section {
            heading,
            currency: summary.currency.clone(),
            rows,
        }));
    }
    let title = match view.kind {
        ViewKind::Combined => word("Combined statement", "सभी खातों का विवरण"),
        ViewKind::Family => word("Family statement", "परिवार का विवरण"),
        ViewKind::Business => word("Business statement", "कारोबार का विवरण"),
        ViewKind::Account => word("Account statement", "खाते का विवरण"),
    };
    let columns = [
        word("Income", "आमदनी"),
        word("Spending", "ख़र्च"),
        word("Own transfers", "आपसी लेन-देन"),
        word("Cash, held, other", "नकद, रुके, अन्य"),
    ];
    Overview { title, columns, sections }
}

fn category_label(name: &str, language: Language) -> &str {
    let (english, hindi) = match name {
        "education" => ("Education", "पढ़ाई"),
        "transit" => ("Travel", "आना-जाना"),
        "groceries" => ("Groceries", "किराना"),
        "food" => ("Eating out", "खाना-पीना"),
        "health" => ("Health", "सेहत"),
        "fuel" => ("Fuel", "ईंधन"),
        "utilities" => ("Bills", "बिल"),
        "clothing" => ("Clothes", "कपड़े"),
        "entertainment" => ("Entertainment", "मनोरंजन"),
        "age_restricted" => ("Adults only", "केवल वयस्क"),
        "other" => ("Other", "अन्य"),
        _ => return name,
    };
    if language == Language::Hi { hindi } else { english }
}
