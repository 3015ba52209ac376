//! Table export as CSV or XLSX, for reports such as the journal, audit log and trial balance.

use crate::money::Money;
use crate::text::{one_line, shorten};
use crate::xlsx::{CELL_MAX, CellFormats, amount_format, excel_day, write_amount};
use crate::{WriteError, csv, date};
use rust_xlsxwriter::{Workbook, Worksheet};

/// Minimum and maximum column width, in characters.
const WIDTH: (usize, usize) = (8, 60);

/// A typed table cell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cell {
    /// Untrusted text, escaped so that spreadsheets treat it as text.
    Text(String),
    /// A machine-readable identifier. Leading zeros are written without an escaping apostrophe.
    Code(String),
    /// A date, such as `2026-12-01`.
    Day(String),
    /// A time of day: `14:05`.
    Time(String),
    /// An amount in minor units, and its currency code.
    Sum(i64, String),
}

impl From<String> for Cell {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<&str> for Cell {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl Cell {
    fn plain(&self) -> Result<String, WriteError> {
        Ok(match self {
            Cell::Code(code) if code.starts_with(char::is_alphanumeric) => one_line(code),
            Cell::Text(text) | Cell::Code(text) => csv::cell(text),
            Cell::Day(text) | Cell::Time(text) => text.clone(),
            Cell::Sum(minor, currency) => Money::of(currency)?.plain(*minor),
        })
    }
}

/// A table with a header row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    /// The worksheet name.
    pub name: &'static str,
    /// The column headers.
    pub columns: Vec<&'static str>,
    /// The rows, each with one cell per column.
    pub rows: Vec<Vec<Cell>>,
}

impl Table {
    /// Renders RFC 4180 CSV in UTF-8. For Excel, the caller must prepend a byte order mark.
    ///
    /// # Errors
    /// Fails on an unknown currency.
    pub fn csv(&self) -> Result<String, WriteError> {
        let mut file = String::new();
        csv::push(&mut file, self.columns.iter().copied());
        for row in &self.rows {
            let cells: Vec<String> = row.iter().map(Cell::plain).collect::<Result<_, _>>()?;
            csv::push(&mut file, cells.iter().map(String::as_str));
        }
        Ok(file)
    }

    fn fill(&self, sheet: &mut Worksheet, looks: &CellFormats) -> Result<(), WriteError> {
        let mut widths: Vec<usize> = self.columns.iter().map(|name| name.len()).collect();
        for (row, cells) in (1..).zip(&self.rows) {
            for ((column, cell), width) in (0..).zip(cells).zip(&mut widths) {
                *width = cell.plain()?.chars().count().max(*width);
                match cell {
                    Cell::Text(text) if text.is_empty() => {}
                    Cell::Text(text) | Cell::Code(text) | Cell::Time(text) => {
                        sheet.write_string(row, column, shorten(&one_line(text), CELL_MAX))?;
                    }
                    Cell::Day(day) => {
                        let day = excel_day(date::Day::parse(day)?)?;
                        sheet.write_datetime_with_format(row, column, &day, &looks.date)?;
                    }
                    Cell::Sum(minor, currency) => {
                        let money = Money::of(currency)?;
                        write_amount(sheet, (row, column), &money, *minor, &amount_format(&money))?;
                    }
                }
            }
        }
        for ((column, name), width) in (0..).zip(&self.columns).zip(widths) {
            sheet.write_string_with_format(0, column, *name, &looks.header)?;
            // Leave room for the filter arrow and thousands separators.
            sheet.set_column_width(column, (width + 4).clamp(WIDTH.0, WIDTH.1) as u32)?;
        }
        let last = self.columns.len().saturating_sub(1) as u16;
        sheet.autofilter(0, 0, self.rows.len() as u32, last)?.set_freeze_panes(1, 0)?;
        sheet.set_landscape().set_print_fit_to_pages(1, 0).set_repeat_rows(0, 0)?;
        Ok(())
    }
}

/// Renders an XLSX workbook with one worksheet per table.
///
/// # Errors
/// Fails on an invalid date or currency, or if a table exceeds the worksheet row limit.
pub fn workbook(tables: &[Table]) -> Result<Vec<u8>, WriteError> {
    let (mut workbook, looks) = (Workbook::new(), CellFormats::new());
    for table in tables {
        table.fill(workbook.add_worksheet().set_name(table.name)?, &looks)?;
    }
    Ok(workbook.save_to_buffer()?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use calamine::{Data, Reader, Xlsx};
    use std::io::Cursor;

    #[test]
    fn table_export_keeps_formulas_as_text_and_amounts_numeric() {
        let sum = Cell::Sum(-125_050, "INR".to_owned());
        let rows = vec![vec![Cell::Day("2026-12-21".to_owned()), "=1+1, आशा".into(), sum]];
        let table = Table { name: "Journal", columns: vec!["Date", "Note", "Sum"], rows };
        assert_eq!(table.csv().unwrap(), "Date,Note,Sum\r\n2026-12-21,\"'=1+1, आशा\",-1250.50\r\n");
        let mut read = Xlsx::new(Cursor::new(workbook(&[table]).unwrap())).unwrap();
        let sheet = read.worksheet_range("Journal").unwrap();
        assert!(matches!(sheet[(1, 0)], Data::DateTime(_)));
        assert_eq!(sheet[(1, 1)], Data::String("=1+1, आशा".to_owned()));
        assert_eq!(sheet[(1, 2)], Data::Float(-1250.5));
    }
}
