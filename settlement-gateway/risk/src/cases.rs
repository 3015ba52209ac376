//! What a card is learned from, and those cases as a CSV file.

use crate::facts::{Facts, Input};
use csv::{ReaderBuilder, StringRecord, Trim};
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use thiserror::Error;

/// A customer at one moment, and what came of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Case {
    /// When, Unix seconds.
    pub at: u64,
    /// What the bank knew then.
    pub facts: Facts,
    /// Whether the bank lost money, or a device contradicted itself, within 30 days.
    pub is_loss: bool,
}

/// Why a file has no cases.
#[derive(Debug, PartialEq, Eq, Error)]
pub enum ReadError {
    /// The first line lacks a name.
    #[error(
        "the first line names the columns: date, label, and some of {inputs}. It lacks {0}",
        inputs = Input::ALL.map(Input::name).join(", ")
    )]
    Column(&'static str),
    /// A cell cannot be read.
    #[error("line {line}: {column} is {text:?}, and has to be {wanted}")]
    Cell {
        /// In which line.
        line: u64,
        /// In which column.
        column: &'static str,
        /// How it begins.
        text: String,
        /// What it should be.
        wanted: &'static str,
    },
    /// It is no table.
    #[error(
        "line {0} has another number of cells than the first: put cells with a comma in quotes"
    )]
    Line(u64),
}

/// The day of a moment, as in `2026-12-26`.
pub fn date(at: u64) -> String {
    let at = i64::try_from(at).ok().and_then(|at| Timestamp::from_second(at).ok());
    at.unwrap_or(Timestamp::MAX).strftime("%Y-%m-%d").to_string()
}

/// As [`read`] reads them.
pub fn write(cases: &[Case]) -> String {
    let line = |case: &Case| {
        let facts = case.facts.0.map(|it| it.to_string()).join(",");
        format!("{},{facts},{}\n", date(case.at), u8::from(case.is_loss))
    };
    let names = format!("date,{},label\n", Input::ALL.map(Input::name).join(","));
    [names].into_iter().chain(cases.iter().map(line)).collect()
}

/// Reads a table as spreadsheets save it. Other columns are passed over; an input that is missing is the ordinary customer's.
///
/// # Errors
/// The first thing that cannot be read.
pub fn read(text: &str) -> Result<Vec<Case>, ReadError> {
    let text = text.trim_start_matches('\u{feff}');
    let is_before = |line: &&str| line.trim().is_empty() || line.starts_with("sep=");
    let first = text.split(['\n', '\r']).find(|line| !is_before(line)).unwrap_or_default();
    let between = b";\t|,".iter().max_by_key(|it| first.bytes().filter(|byte| byte == *it).count());
    let between = between.copied().unwrap_or(b',');
    let mut reader = ReaderBuilder::new();
    reader.delimiter(between).has_headers(false).flexible(true).trim(Trim::All);
    let rows = reader.from_reader(text.as_bytes()).into_records().map_while(Result::ok);
    let mut rows = rows.filter(|row| row.iter().any(|it| !is_before(&it)));
    let names = rows.next().unwrap_or_default();
    let column = |name: &'static str| {
        let is_it = |cell: &str| cell.replace([' ', '-'], "_").eq_ignore_ascii_case(name);
        names.iter().position(is_it).map(|place| (name, place)).ok_or(ReadError::Column(name))
    };
    let (date, label) = (column("date")?, column("label")?);
    let inputs: Vec<_> =
        Input::ALL.into_iter().filter_map(|it| Some((it, column(it.name()).ok()?))).collect();
    if inputs.is_empty() {
        return Err(ReadError::Column("every input"));
    }
    let case = |row: StringRecord| {
        if row.iter().skip(names.len()).any(|it| !it.is_empty()) {
            return Err(ReadError::Line(line(&row)));
        }
        let at = cell(&row, date, "a date with the year first, as in 2026-12-26", moment)?;
        let mut facts = Facts::ORDINARY;
        for (input, column) in &inputs {
            let read = |text: &str| {
                if text.is_empty() { Some(facts[*input]) } else { number(text, between) }
            };
            facts[*input] = cell(&row, *column, "a number from 0 on", read)?;
        }
        Ok(Case { at, facts, is_loss: cell(&row, label, "1 for a loss, or 0", is_yes)? })
    };
    rows.map(case).collect()
}

fn line(row: &StringRecord) -> u64 {
    row.position().map_or(0, csv::Position::line)
}

fn cell<T>(
    row: &StringRecord,
    (column, place): (&'static str, usize),
    wanted: &'static str,
    read: impl Fn(&str) -> Option<T>,
) -> Result<T, ReadError> {
    let text = row.get(place).unwrap_or_default();
    read(text).ok_or_else(|| ReadError::Cell {
        line: line(row),
        column,
        text: text.chars().take(40).collect(),
        wanted,
    })
}

/// With the day first nobody knows whether it is the month.
fn moment(text: &str) -> Option<u64> {
    let civil = || text.replace('/', "-").parse::<DateTime>().ok()?.to_zoned(TimeZone::UTC).ok();
    let at = text.parse::<Timestamp>().ok().or_else(|| Some(civil()?.timestamp()));
    let seconds = || text.parse().ok().filter(|it| (1_000_000_000..10_000_000_000).contains(it));
    seconds().or_else(|| u64::try_from(at?.as_second()).ok())
}

/// Of two kinds of mark the last one is the decimal one. A comma alone groups digits, unless fewer than three follow it or semicolons
/// stand between the cells; there points before three digits group them.
fn number(text: &str, between: u8) -> Option<u32> {
    let text: String = text.chars().filter(|it| !it.is_whitespace() && *it != '\'').collect();
    let is_decimal = |(before, after): (&str, &str)| {
        !after.contains('.')
            && !before.contains(',')
            && (after.len() != 3 || before.contains('.') || between == b';')
    };
    let has_points = between == b';'
        && !text.starts_with("0.")
        && text.split('.').skip(1).all(|it| it.len() == 3);
    let plain = match text.rsplit_once(',').map_or(has_points, is_decimal) {
        true => text.replace('.', "").replace(',', "."),
        false => text.replace(',', ""),
    };
    plain.parse().ok().filter(|it: &f64| it.is_finite() && *it >= 0.0).map(|it| it as u32)
}

fn is_yes(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "1" | "1.0" | "true" | "yes" => Some(true),
        "0" | "0.0" | "false" | "no" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn points_group_digits_where_semicolons_part_the_cells() {
        let read = [("1.234", b';'), ("1.234", b','), ("12.5", b';'), ("1.234.567,8", b';')];
        assert_eq!(
            read.map(|(text, between)| number(text, between)),
            [1_234, 1, 12, 1_234_567].map(Some)
        );
    }

    #[test]
    fn a_table_is_read_as_people_save_it() {
        let case = Case {
            at: 1_798_243_200,
            facts: Facts::ORDINARY.with(Input::DayPaid, 1_250),
            is_loss: true,
        };
        for text in [
            &write(&[case]),
            "\u{feff}sep=;\r\nName;Date;Day Paid;LABEL\r\nAsha;2026-12-26 00:00;1.250,50;TRUE\r\n;;;\r\n",
            "\nlabel\tdate\tday_paid\tdays\ryes\t2026/12/26\t1250.5\t\r",
            "date,day_paid,label,\n2026-12-26T05:30:00+05:30,\"1,250\",1,",
            "date,day_paid,label\n1798243200, 1 250 ,1.0",
        ] {
            assert_eq!(read(text), Ok(vec![case]), "{text}");
        }
    }

    #[test]
    fn what_cannot_be_read_is_named_with_its_line() {
        let wrong = |text: &str| read(text).unwrap_err().to_string();
        assert!(
            wrong("").ends_with("It lacks date") && wrong("date,label").ends_with("every input")
        );
        let row = |row| wrong(&format!("date,days,label\n2026-01-01,1,0\n{row}"));
        assert!(row("01/02/2026,1,0").starts_with("line 3: date is \"01/02/2026\""));
        assert!(row("2026-01-01,-1,0").starts_with("line 3: days is"));
        assert!(row("2026-01-01,1").starts_with("line 3: label is \"\""));
        assert!(row("2026-01-01,1,250,0").starts_with("line 3 has another number"));
    }
}
