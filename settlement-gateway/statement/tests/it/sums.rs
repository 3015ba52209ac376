//! Consistency test: CSV and XLSX exports contain the same amounts.

use crate::{account, line, statement, workbook};
use calamine::{Data, Reader};
use hundi_statement::{Format, Kind, Line, Statement, write};
use proptest::prelude::*;

/// Currencies with 0, 2 and 3 decimals.
const CURRENCIES: [(&str, usize); 3] = [("JPY", 0), ("INR", 2), ("KWD", 3)];

/// Parses a decimal amount into minor units.
fn minor(text: &str, decimals: usize) -> i64 {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    format!("{whole}{fraction:0<decimals$}").parse().unwrap()
}

/// Reads each line's amount and balance from the CSV export.
fn from_csv(statement: &Statement, decimals: usize) -> Vec<(i64, i64)> {
    let file = write(statement, Format::Csv).unwrap();
    let mut table = csv::Reader::from_reader(&file[..]);
    let rows = table.records().map(|row| row.unwrap());
    rows.filter(|row| !row[1].is_empty())
        .map(|row| (minor(&row[5], decimals), minor(&row[6], decimals)))
        .collect()
}

/// Reads each line's amount and balance from the XLSX export.
fn from_xlsx(statement: &Statement, decimals: usize) -> Vec<(i64, i64)> {
    let sheet = workbook(statement).worksheet_range_at(0).unwrap().unwrap();
    let number = |cell: &Data| match cell {
        Data::Float(sum) => minor(&sum.to_string(), decimals),
        other => panic!("{other:?} is no number"),
    };
    let rows = sheet.rows().skip(3).filter(|row| row[1] != Data::Empty);
    rows.map(|row| (number(&row[5]), number(&row[6]))).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn csv_and_xlsx_exports_contain_same_amounts(
        (currency, decimals) in prop::sample::select(&CURRENCIES[..]),
        opening in -9_999_999_999_999i64..9_999_999_999_999,
        changes in prop::collection::vec((any::<String>(), -999_999_999_999i64..999_999_999_999), 0..9),
    ) {
        let mut balance = opening;
        let lines: Vec<Line> = changes.iter().map(|(name, change)| {
            balance += change;
            line(Kind::Payment, name, name, *change, balance)
        }).collect();
        let sums: Vec<_> = lines.iter().map(|line| (line.change_minor, line.balance_minor)).collect();
        let statement = statement(vec![account("Asha", currency, opening, lines)]);
        prop_assert_eq!(from_csv(&statement, decimals), sums.clone());
        prop_assert_eq!(from_xlsx(&statement, decimals), sums);
    }
}
