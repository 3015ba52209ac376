//! Reads a list that people keep: finds its columns by their headers, and refuses the cells that a
//! spreadsheet has damaged.

use crate::damage;
use crate::table::{QuoteError, Row, Table};
use hundi_service::pasted::{is_invisible, quoted};
use thiserror::Error;

/// More than any valid value, and little enough for many rows to fit in a request.
const CELL_CHARS_MAX: usize = 300;
/// Starts the names of a column of numbers or codes.
const NUMBERED: &str = "# ";
/// Endings that only such a column's header may have: a subsidy ID is no subsidy.
const ENDINGS: [&str; 10] =
    ["number", "no", "num", "nr", "id", "code", "संख्या", "नंबर", "नं", "क्रमांक"];

/// A table whose columns are of the kinds `C`.
#[derive(Debug)]
pub struct Sheet<C> {
    table: Table,
    columns: Vec<Column<C>>,
}

#[derive(Debug)]
struct Column<C> {
    kind: C,
    place: usize,
    /// Whether a long number with all its digits shows that no spreadsheet has rounded the column.
    keeps_digits: bool,
}

/// The reason that a whole file is refused.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum SheetError {
    /// No row has a required column.
    #[error("no column is headed \"{0}\": add a first row that names the columns")]
    NoHeader(&'static str),
    /// Two headers mean the same.
    #[error("the columns {0} and {1} mean the same: rename or remove one")]
    SameColumn(String, String),
    /// The file has several tables.
    #[error("rows {0} and {1} are different headers: put all rows under one, or split the file")]
    TwoHeaders(u64, u64),
    /// The file ends with its header.
    #[error("there are no rows below the header: add some")]
    NoRows,
    /// See [`QuoteError`].
    #[error(transparent)]
    Quote(#[from] QuoteError),
}

/// The reason that one row is refused. It quotes no name, so that it can be stored.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{0}")]
pub struct CellError(String);

impl<C: Copy + PartialEq> Sheet<C> {
    /// Reads the text of [`crate::decode`]. `headers` has each column's names, in lower case without
    /// punctuation, and separated by spaces. Names after a leading `#` may end in a word such as
    /// "number". The header has one of the `required` columns.
    ///
    /// # Errors
    /// See [`SheetError`].
    pub fn read(
        text: &str,
        headers: &[(C, &'static str)],
        required: &[C],
    ) -> Result<Self, SheetError> {
        let score = |row: &Row| {
            let known = Vec::from_iter(row.cells().filter_map(|it| kind_of(it, headers)));
            if known.iter().any(|it| required.contains(it)) { known.len() } else { 0 }
        };
        let mut table = Table::read(text, score)?.ok_or_else(|| {
            let names = headers.iter().find(|it| required.contains(&it.0)).map_or("", |it| it.1);
            let names = names.trim_start_matches(NUMBERED);
            SheetError::NoHeader(names.split(' ').next().unwrap_or(names))
        })?;
        let Table { titles, header, rows, .. } = &mut table;
        let kinds = |row: &Row| {
            let cells = row.cells().enumerate();
            Vec::from_iter(cells.filter_map(|(place, it)| Some((place, kind_of(it, headers)?))))
        };
        let is_header = |row: &Row| {
            !row.cells().any(|it| it.starts_with(char::is_numeric))
                && score(row) > 1
                && kinds(row).windows(2).any(|it| it[0].1 != it[1].1)
        };
        let own = kinds(header);
        let moves_a_column =
            |row: &Row| kinds(row).iter().any(|a| own.iter().any(|b| (a.0 == b.0) != (a.1 == b.1)));
        // The last title may be this header in another language. No rows stand under it.
        if let Some(other) = titles.iter().rev().skip(1).find(|it| is_header(it)) {
            return Err(SheetError::TwoHeaders(other.number, header.number));
        }
        if let Some(other) = rows.iter().find(|it| is_header(it) && moves_a_column(it)) {
            return Err(SheetError::TwoHeaders(header.number, other.number));
        }
        // A printed list repeats its header on each page.
        rows.retain(|it| !it.cells().eq(header.cells()) && !is_header(it));
        let mut columns = Vec::<Column<C>>::new();
        for (place, title) in header.cells().enumerate() {
            let Some(kind) = kind_of(title, headers) else { continue };
            if let Some(first) = columns.iter().find(|it| it.kind == kind) {
                return Err(SheetError::SameColumn(
                    quoted(header.cell(first.place)),
                    quoted(title),
                ));
            }
            let is_whole = |row: &Row| {
                !row.is_protected(place) && damage::ends_rounded(row.cell(place)) == Some(false)
            };
            columns.push(Column { kind, place, keeps_digits: rows.iter().any(is_whole) });
        }
        if rows.is_empty() { Err(SheetError::NoRows) } else { Ok(Self { table, columns }) }
    }

    /// Returns the rows below the header.
    pub fn rows(&self) -> &[Row] {
        &self.table.rows
    }

    /// Returns the columns that were found, from left to right, with their headers.
    pub fn columns(&self) -> impl Iterator<Item = (C, &str)> {
        self.columns.iter().map(|it| (it.kind, self.table.header.cell(it.place)))
    }

    /// Returns a column's header, if the file has that column.
    pub fn header(&self, kind: C) -> Option<&str> {
        self.columns().find(|it| it.0 == kind).map(|it| it.1)
    }

    /// Names the other columns that have a header or a value.
    pub fn ignored(&self) -> Vec<String> {
        let name = |(place, title): (usize, &str)| match title {
            _ if self.columns.iter().any(|it| it.place == place) => None,
            "" if self.rows().iter().all(|it| it.cell(place).is_empty()) => None,
            "" => Some(format!("column {} (no header)", place + 1)),
            title => Some(quoted(title)),
        };
        self.table.header.cells().enumerate().filter_map(name).collect()
    }

    /// Checks that a row's cells stand under their headers.
    ///
    /// # Errors
    /// Fails if the row has a value beyond the last header.
    pub fn check_width(&self, row: &Row) -> Result<(), CellError> {
        if row.cells().skip(self.table.header.width()).all(str::is_empty) {
            return Ok(());
        }
        let detail = "the row has more cells than the header: put quotation marks around a name \
                      or amount with a comma";
        Err(CellError(detail.to_owned()))
    }

    /// Returns a cell, unless it is blank or says so, as with `NA`.
    ///
    /// # Errors
    /// Fails for an error value, a ditto mark, lost letters or too long a text.
    pub fn text(&self, row: &Row, kind: C) -> Result<Option<String>, CellError> {
        self.value(row, kind, false)
    }

    /// Like [`Sheet::text`], for a person's name, which may be Na or Nil.
    ///
    /// # Errors
    /// See [`Sheet::text`].
    pub fn name(&self, row: &Row, kind: C) -> Result<Option<String>, CellError> {
        self.value(row, kind, true)
    }

    /// Like [`Sheet::text`], for an account or phone number. Undoes a spreadsheet's formatting.
    ///
    /// # Errors
    /// Also fails if digits are lost.
    pub fn number(&self, row: &Row, kind: C) -> Result<Option<String>, CellError> {
        let Some(text) = self.text(row, kind)? else { return Ok(None) };
        if damage::is_scientific(&text) {
            return Err(self.rewritten(kind, &format!("was rounded to {text}"), ""));
        }
        let endings = [".0", ".00", ",0", ",00"];
        let bare = endings.iter().find_map(|it| text.strip_suffix(it)).unwrap_or(&text);
        let bare = bare.replace(',', "");
        Ok(Some(if damage::is_digits(&bare) { bare } else { text }))
    }

    /// Like [`Sheet::number`], for a number that nothing else can verify, such as a member's.
    ///
    /// # Errors
    /// Also fails for what looks like a date or a rounded number, unless an apostrophe precedes it.
    pub fn identifier(&self, row: &Row, kind: C) -> Result<Option<String>, CellError> {
        let (Some(text), Some(column)) = (self.number(row, kind)?, self.column(kind)) else {
            return Ok(None);
        };
        let fault = if row.is_protected(column.place) {
            return Ok(Some(text));
        } else if damage::is_date(&text) {
            format!("is the date {text}, which a spreadsheet makes of a number such as 12/3")
        } else if !column.keeps_digits && damage::ends_rounded(&text) == Some(true) {
            "ends in zeros, which a spreadsheet puts after a number's 15th digit".to_owned()
        } else {
            return Ok(Some(text));
        };
        Err(self.rewritten(kind, &fault, ". If it is right, put ' before it in the CSV file"))
    }

    /// Like [`Sheet::text`]. Turns `1.250,50` into `1250.50`, unless commas separate the cells.
    ///
    /// # Errors
    /// Also fails if digits are lost.
    pub fn amount(&self, row: &Row, kind: C) -> Result<Option<String>, CellError> {
        let is_fraction = |it: &str| {
            matches!(it.bytes().take_while(u8::is_ascii_digit).count(), 1 | 2)
                && !it.contains([',', '.'])
        };
        let text = self.text(row, kind)?;
        if let Some(text) = text.as_deref().filter(|it| damage::is_scientific(it)) {
            return Err(self.rewritten(kind, &format!("was rounded to {text}"), ""));
        }
        Ok(text.map(|text| match text.split_once(',') {
            Some((whole, rest)) if self.table.separator != b',' && is_fraction(rest) => {
                format!("{}.{rest}", whole.replace('.', ""))
            }
            _ => text,
        }))
    }

    /// Reads yes or no.
    ///
    /// # Errors
    /// Fails for any other value.
    pub fn flag(&self, row: &Row, kind: C) -> Result<Option<bool>, CellError> {
        let Some(text) = self.text(row, kind)? else { return Ok(None) };
        match &*text.to_lowercase() {
            "yes" | "y" | "true" | "1" | "x" | "हाँ" | "हां" => Ok(Some(true)),
            "no" | "n" | "false" | "0" | "नहीं" => Ok(Some(false)),
            _ => Err(self.fault(kind, &format!("is {}: write yes or no", quoted(&text)))),
        }
    }

    fn column(&self, kind: C) -> Option<&Column<C>> {
        self.columns.iter().find(|it| it.kind == kind)
    }

    fn value(&self, row: &Row, kind: C, is_name: bool) -> Result<Option<String>, CellError> {
        let text = self.column(kind).map_or("", |it| row.cell(it.place));
        let fault = if damage::is_blank(text, is_name) {
            return Ok(None);
        } else if text.chars().count() > CELL_CHARS_MAX {
            "is too long: shorten it"
        } else if damage::is_error_value(text) {
            "holds a spreadsheet's error value or formula: enter the value itself"
        } else if damage::is_ditto_mark(text) {
            "holds a ditto mark: write the value out"
        } else if damage::has_lost_letters(text) {
            "lost its letters when it was saved: open the original, and save it as \"CSV UTF-8\""
        } else {
            return Ok(Some(text.to_owned()));
        };
        Err(self.fault(kind, fault))
    }

    fn rewritten(&self, kind: C, fault: &str, more: &str) -> CellError {
        let fix = "in the original, format the column as Text and enter the number again";
        self.fault(kind, &format!("{fault}: {fix}{more}"))
    }

    fn fault(&self, kind: C, fault: &str) -> CellError {
        CellError(format!("{} {fault}", quoted(self.header(kind).unwrap_or_default())))
    }
}

fn kind_of<C: Copy>(title: &str, headers: &[(C, &str)]) -> Option<C> {
    // Drop a remark, as in "Phone (optional)".
    let title = title.split(['(', '[']).next().unwrap_or_default().to_lowercase();
    let is_mark = |it: char| it.is_ascii_punctuation() || " ’॰₹".contains(it) || is_invisible(it);
    let plain = title.replace(is_mark, "");
    let is_among = |names: &str| {
        let mut endings = names.split_whitespace().filter_map(|it| plain.strip_prefix(it));
        endings.any(|it| it.is_empty() || names.starts_with(NUMBERED) && ENDINGS.contains(&it))
    };
    headers.iter().find(|it| is_among(it.1)).map(|it| it.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sheet(text: &str) -> Sheet<char> {
        Sheet::read(text, &[('m', "# member"), ('n', "name")], &['m']).unwrap()
    }

    fn members(cells: &[&str]) -> Vec<Result<Option<String>, CellError>> {
        let sheet = sheet(&format!("Member No.;Name\n{}", cells.join("\n")));
        sheet.rows().iter().map(|it| sheet.identifier(it, 'm')).collect()
    }

    #[test]
    fn damaged_identifier_is_refused_unless_protected() {
        for (cell, says) in [
            ("12-Mar", "is the date"),
            ("4012345678901230000", "15th digit"),
            ("1.23E+11", "rounded"),
            ("#N/A", "error value"),
            ("\"\"\"\"", "ditto"),
        ] {
            let error = members(&[cell]).remove(0).unwrap_err().to_string();
            assert!(error.starts_with("\"Member No.\"") && error.contains(says), "{error}");
        }
        for (cell, read) in [("'12-Mar", "12-Mar"), ("007.0", "007"), ("12/3", "12/3")] {
            assert_eq!(members(&[cell]), [Ok(Some(read.to_owned()))]);
        }
        assert_eq!(members(&["NA"]), [Ok(None)]);
    }

    #[test]
    fn long_number_ending_in_zero_passes_beside_an_unrounded_one() {
        assert!(members(&["4012345678901230", "4012345678901231"]).iter().all(Result::is_ok));
    }

    #[test]
    fn second_table_is_refused_unless_its_columns_agree() {
        let read = |text: &str| {
            let headers = [('m', "member सदस्य"), ('n', "name नाम"), ('p', "phone")];
            Sheet::read(text, &headers, &['m']).map(|it| it.rows().len())
        };
        let two = Err(SheetError::TwoHeaders(1, 3));
        assert_eq!(read("member,name\n1,A\nmember,name,phone\n2,B,9\n"), two);
        assert_eq!(read("member,name\n1,A\nname,member\nB,2\n"), two);
        assert_eq!(read("member,name\nसदस्य,नाम\n1,A\nMember,NAME\n2,B\n"), Ok(2));
        assert_eq!(read("List\nसदस्य,नाम\nmember,name,phone\n1,A,9\n"), Ok(1));
    }

    #[test]
    fn unused_columns_are_named() {
        let sheet = sheet("member,,Caste,\n1,x,,\nmember,,Caste,\n");
        assert_eq!(sheet.ignored(), ["column 2 (no header)", "\"Caste\""]);
        assert_eq!(sheet.rows().len(), 1);
    }
}
