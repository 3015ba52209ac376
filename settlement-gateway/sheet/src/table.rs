//! Splits text into rows of trimmed cells, and finds its separator and header.

use hundi_service::pasted::is_invisible;
use std::cmp::Reverse;
use std::io::Read;
use thiserror::Error;

const SEPARATORS: [u8; 4] = *b",;\t|";
/// The header must be among this many rows, after any titles and notes.
const HEADER_ROWS_MAX: usize = 100;

/// The header of a file and the rows below it.
#[derive(Debug)]
pub struct Table {
    /// The character between cells.
    pub separator: u8,
    /// The rows above the header that are not blank.
    pub titles: Vec<Row>,
    /// The row that names the columns.
    pub header: Row,
    /// The rows below it that are not blank.
    pub rows: Vec<Row>,
}

/// A row with at least one cell that is not blank.
#[derive(Clone, Debug)]
pub struct Row {
    /// The number that a spreadsheet shows.
    pub number: u64,
    /// The line on which the row starts, counted from 1.
    pub line: usize,
    cells: Vec<Cell>,
}

#[derive(Clone, Debug)]
struct Cell {
    text: String,
    /// Whether an apostrophe or a formula has kept a spreadsheet from changing it.
    is_protected: bool,
}

/// A quotation mark joins cells or rows that are probably meant to be separate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error(
    "row {row} opens a quotation mark that runs into later cells or rows: close or remove it, \
     write out any ditto marks, and keep each cell on one line"
)]
pub struct QuoteError {
    /// The row's number in a spreadsheet.
    pub row: u64,
    /// The line on which the row starts.
    pub line: usize,
}

impl Table {
    /// Reads the text of [`crate::decode`]. The header is the first row with the highest `score` under
    /// any separator. Returns `None` if no row scores above zero.
    ///
    /// # Errors
    /// See [`QuoteError`].
    pub fn read(text: &str, score: impl Fn(&Row) -> usize) -> Result<Option<Self>, QuoteError> {
        // Excel takes the separator from such a first line, and does not show the line.
        let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
        let (text, first_line, named) = match first.trim_matches('"').split_at_checked(4) {
            Some((start, end)) if start.eq_ignore_ascii_case("sep=") => {
                (rest, 2, end.bytes().next().filter(u8::is_ascii))
            }
            _ => (text, 1, None),
        };
        let candidates = named.into_iter().chain(SEPARATORS).flat_map(|separator| {
            let rows = records(text, first_line, separator).filter(|it| !it.row.is_blank());
            rows.take(HEADER_ROWS_MAX).map(move |it| (separator, it.row))
        });
        let scored = candidates.map(|it| (score(&it.1), it)).filter(|(score, _)| *score > 0);
        let best = scored.min_by_key(|(score, (_, row))| (Reverse(*score), row.line));
        let Some((_, (separator, header))) = best else { return Ok(None) };
        let (mut titles, mut rows) = (Vec::new(), Vec::new());
        for record in records(text, first_line, separator) {
            if record.row.line >= header.line && record.has_stray_quote(separator, &header) {
                return Err(QuoteError { row: record.row.number, line: record.row.line });
            }
            if record.row.line != header.line && !record.row.is_blank() {
                let part = if record.row.line < header.line { &mut titles } else { &mut rows };
                part.push(record.row);
            }
        }
        Ok(Some(Self { separator, titles, header, rows }))
    }
}

impl Row {
    /// Returns the number of cells, including blank ones.
    pub fn width(&self) -> usize {
        self.cells.len()
    }

    /// Returns the cells from left to right.
    pub fn cells(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(|it| &*it.text)
    }

    /// Returns the cell in `column`, or an empty string if the row is shorter.
    pub fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", |it| &it.text)
    }

    pub(crate) fn is_protected(&self, column: usize) -> bool {
        self.cells.get(column).is_some_and(|it| it.is_protected)
    }

    fn is_blank(&self) -> bool {
        self.cells().all(str::is_empty)
    }
}

impl Cell {
    /// Joins a cell's lines, and removes the marks that make a spreadsheet treat it as text.
    fn new(raw: &str) -> Self {
        let trimmed = raw.trim_matches(|it: char| it.is_whitespace() || is_invisible(it));
        let formula = trimmed.strip_prefix('=').unwrap_or(trimmed);
        let inner = formula.strip_prefix('"').and_then(|it| it.strip_suffix('"'));
        let inner = inner.filter(|it| !it.contains('"')).unwrap_or(trimmed);
        // Two apostrophes alone are a ditto mark.
        let bare = match inner.strip_prefix(['\'', '’', '‘']).filter(|_| inner != "''") {
            Some(rest) => rest.strip_suffix('\'').unwrap_or(rest),
            None => inner,
        };
        let text = Vec::from_iter(bare.split_whitespace()).join(" ");
        Self { text, is_protected: bare.len() < trimmed.len() }
    }
}

/// A row with its original text and cells.
struct Record<'a> {
    row: Row,
    source: &'a str,
    raw: csv::StringRecord,
}

fn records(text: &str, mut line: usize, separator: u8) -> impl Iterator<Item = Record<'_>> {
    let mut builder = csv::ReaderBuilder::new();
    builder.has_headers(false).flexible(true).delimiter(separator);
    // With a last line feed, a quotation mark that is never closed always spans lines.
    let (mut reader, mut number) = (builder.from_reader(text.as_bytes().chain(&b"\n"[..])), 0);
    std::iter::from_fn(move || {
        let (start, mut raw) = (reader.position().byte() as usize, csv::StringRecord::new());
        let found = reader.read_record(&mut raw);
        found.expect("rows of any width in valid UTF-8 in memory are readable").then_some(())?;
        let whole = &text[start..text.len().min(reader.position().byte() as usize)];
        // The reader skips empty lines, which a spreadsheet counts.
        let skipped = whole.bytes().take_while(|it| *it == b'\n').count();
        number += 1 + skipped as u64;
        let row = Row { number, line: line + skipped, cells: raw.iter().map(Cell::new).collect() };
        line += whole.matches('\n').count();
        Some(Record { row, source: whole.trim_matches('\n'), raw })
    })
}

impl Record<'_> {
    /// Two stray quotation marks can be valid CSV, so this also looks at what they enclose.
    fn has_stray_quote(&self, separator: u8, header: &Row) -> bool {
        let separator = char::from(separator);
        let edges = [separator, '\n'];
        let is_between_ditto_marks = |cell: &str| {
            let cell = cell.trim_matches(' ');
            cell.starts_with(edges) && cell.ends_with(edges) && cell.contains(separator)
        };
        if self.raw.iter().any(is_between_ditto_marks) {
            return true;
        }
        let mut long = self.raw.iter().filter(|it| it.contains('\n')).peekable();
        if long.peek().is_none() {
            return false;
        }
        let is_closed =
            |cell: &str| self.source.contains(&format!("\"{}\"", cell.replace('"', "\"\"")));
        let width = header.cells().filter(|it| !it.is_empty()).count();
        let whole_rows = self.source.lines().filter(|it| it.split(separator).count() >= width);
        !long.all(is_closed) || whole_rows.count() > 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<String>, QuoteError> {
        let score = |row: &Row| row.cells().filter(|it| ["a", "b", "c"].contains(it)).count();
        let rows = Table::read(text, score)?.unwrap().rows;
        let line =
            |it: Row| format!("{} {} {}", it.number, it.line, Vec::from_iter(it.cells()).join("|"));
        Ok(rows.into_iter().map(line).collect())
    }

    #[test]
    fn separators_titles_and_blank_rows_are_found() {
        for (text, row) in [
            ("a,b,c\n1,x y,3", "2 2 1|x y|3"),
            ("sep=;\na;b;c\n;;\n'1;x\u{a0}y;=\"3\"\n", "3 4 1|x y|3"),
            ("List, 2027\n\na\tb\tc\n\n1\t\"x\ny\"\t\u{200b}3\n", "5 5 1|x y|3"),
            ("a,b,c\n1,\"x,\ny\",5\" pipe\n", "2 2 1|x, y|5\" pipe"),
        ] {
            assert_eq!(read(text), Ok(vec![row.to_owned()]), "{text}");
        }
    }

    #[test]
    fn stray_quotation_marks_are_refused_at_their_row() {
        for rows in [
            "1,2,\"\n3,4,\"\n5,6,7\n",
            "1,\"\n3,\"\n",
            "1,\",\"\n",
            "\"1,2,3\n4,5,6\n\"7,8,9\n",
            "\"1,2,3\n4\",5,6\n",
            "1,2,\"old\n4,5,\n",
            "1,2,\"",
        ] {
            let text = format!("a,b,c\n0,0,0\n{rows}");
            assert_eq!(read(&text), Err(QuoteError { row: 3, line: 3 }), "{rows}");
        }
    }
}
