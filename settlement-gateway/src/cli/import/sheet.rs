//! Reads a list of members from a CSV file, as spreadsheets save it. The gateway checks what the
//! cells mean.

use anyhow::{Result, anyhow, bail, ensure};
use hundi_gateway_operations::dto::members::{MemberOutcome, MemberRow};
use hundi_node::money::plain_digit;
use hundi_node::pasted::{is_invisible, pasted_whole, quoted, text_of};
use std::collections::HashMap;

/// The header must be among this many rows, after any title.
const TITLE_ROWS_MAX: usize = 50;
/// More than any valid value, and little enough for a batch to fit in a request.
const CELL_CHARS_MAX: usize = 300;
const SAVE_AS: &str = "choose File > Save As, and the type \"CSV UTF-8\"";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Column {
    Name,
    FirstName,
    MiddleName,
    LastName,
    Savings,
    Member,
    Account,
    Phone,
    Currency,
    Limit,
    ShowName,
    HideName,
}

/// Headers, in lower case and without punctuation. A serial number is no member number, because it
/// changes when rows are sorted.
const HEADERS: [(Column, &str); 12] = [
    (
        Column::Name,
        "name fullname membername customername clientname accountname holdername accountholder \
         accountholdername nameofmember नाम",
    ),
    (Column::FirstName, "firstname givenname forename"),
    (Column::MiddleName, "middlename"),
    (Column::LastName, "lastname surname familyname"),
    (
        Column::Savings,
        "savings saving savingsaccount savingaccount savingsac savingsacc sb sbac sbaccount \
         account acct acc ac coreaccount core bankaccount passbook खाता बचतखाता",
    ),
    (Column::Member, "member membership customer client cif सदस्य"),
    (Column::Account, "hundi hundiaccount hundiac wallet walletaccount"),
    (Column::Phone, "phone mobile mobilephone mob telephone tel cell cellphone contact मोबाइल"),
    (Column::Currency, "currency currencycode ccy"),
    (Column::Limit, "offlinelimit limit offlinespendinglimit"),
    (Column::ShowName, "showname"),
    (Column::HideName, "hidename"),
];
/// Endings that any header may have.
const NUMBER_WORDS: [&str; 8] = ["", "number", "no", "num", "nr", "id", "संख्या", "नंबर"];

/// The rows of a file.
#[derive(Debug)]
pub(super) struct Sheet {
    pub(super) rows: Vec<MemberRow>,
    pub(super) failed: Vec<MemberOutcome>,
    /// The header of the column by which a rerun recognises members.
    pub(super) identified_by: String,
    pub(super) ignored: Vec<String>,
}

struct Header {
    cells: Vec<String>,
    places: HashMap<Column, usize>,
    identity: Column,
    has_decimal_comma: bool,
}

pub(super) fn read(bytes: &[u8]) -> Result<Sheet> {
    let text = decode(bytes)?.replace("\r\n", "\n").replace('\r', "\n");
    let (text, delimiters) = match text.split_once('\n') {
        Some((first, rest)) if first.to_lowercase().trim_matches('"').starts_with("sep=") => {
            (rest, Vec::from_iter(first.trim_matches('"').as_bytes().get(4).copied()))
        }
        _ => (&*text, Vec::new()),
    };
    let delimiters = delimiters.into_iter().filter(u8::is_ascii).chain(*b",;\t|");
    // The header is the first row with the most known columns, one of which is a name.
    let candidates = delimiters.flat_map(|delimiter| {
        let rows = records(text, delimiter).take(TITLE_ROWS_MAX).map_while(Result::ok);
        rows.filter_map(move |(row, cells)| {
            let known = Vec::from_iter(cells.iter().filter_map(|it| column(it)));
            let has_name = known.contains(&Column::Name) || known.contains(&Column::FirstName);
            has_name.then_some((std::cmp::Reverse(known.len()), row, delimiter, cells))
        })
    });
    let Some((_, header_row, delimiter, cells)) = candidates.min_by_key(|it| (it.0, it.1)) else {
        bail!("no column is headed \"name\": add a first row such as name,savings account,phone");
    };
    let header = Header::new(cells, delimiter)?;
    let (mut rows, mut failed) = (Vec::new(), Vec::new());
    for record in records(text, delimiter) {
        let (row, cells) = record?;
        if row > header_row && cells != header.cells {
            match header.member(row, &cells) {
                Ok(member) => rows.push(member),
                Err(error) => failed.push(MemberOutcome::failed(row, error.to_string())),
            }
        }
    }
    ensure!(rows.len() + failed.len() > 0, "there are no rows below the header: add members");
    failed.extend(remove_duplicates(&mut rows, header.identity));
    let is_ignored = |it: &&String| !it.is_empty() && column(it).is_none();
    Ok(Sheet {
        rows,
        failed,
        identified_by: header.title(header.identity),
        ignored: header.cells.iter().filter(is_ignored).map(|it| quoted(it)).collect(),
    })
}

fn decode(bytes: &[u8]) -> Result<String> {
    if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xD0\xCF\x11\xE0") {
        bail!("this is a workbook (.xlsx, .xls or .ods), not CSV: open it, {SAVE_AS}");
    }
    let mark: &[u8] = match bytes {
        [1..=0xFF, 0, ..] => b"\xFF\xFE",
        [0, 1..=0xFF, ..] => b"\xFE\xFF",
        _ => b"",
    };
    let text = match text_of(&[mark, bytes].concat()) {
        Some(text) => text,
        None => {
            // Read as Windows-1252, damaged UTF-8 would turn every accented name into nonsense.
            let wide = |it: &str| it.chars().filter(|it| !it.is_ascii()).count();
            let valid: usize = bytes.utf8_chunks().map(|it| wide(it.valid())).sum();
            let invalid = bytes.utf8_chunks().filter(|it| !it.invalid().is_empty()).count();
            if valid >= invalid && !bytes.contains(&0) {
                let before = bytes.utf8_chunks().next().map_or("", |it| it.valid());
                let line = before.matches('\n').count() + 1;
                bail!("line {line} is not UTF-8 like the rest: type it again, {SAVE_AS}");
            }
            encoding_rs::WINDOWS_1252.decode_without_bom_handling(bytes).0.into_owned()
        }
    };
    ensure!(!text.contains('\0'), "this is not CSV text: open it in a spreadsheet, {SAVE_AS}");
    Ok(text)
}

/// Splits text into rows that are not blank, numbered as a spreadsheet shows them.
fn records(text: &str, delimiter: u8) -> impl Iterator<Item = Result<(u64, Vec<String>)>> {
    let mut builder = csv::ReaderBuilder::new();
    builder.has_headers(false).flexible(true).delimiter(delimiter);
    let (mut reader, mut row) = (builder.from_reader(text.as_bytes()), 0);
    let all = std::iter::from_fn(move || {
        let (start, mut record) = (reader.position().byte() as usize, csv::StringRecord::new());
        match reader.read_record(&mut record) {
            Ok(true) => {}
            Ok(false) => return None,
            Err(error) => return Some(Err(anyhow!("after row {row}: {error}"))),
        }
        let source = text.get(start..reader.position().byte() as usize).unwrap_or_default();
        // The reader skips empty lines, which a spreadsheet counts.
        row += 1 + source.bytes().take_while(|it| *it == b'\n').count() as u64;
        if source.trim().contains('\n') && source.matches('"').count() % 2 == 1 {
            return Some(Err(anyhow!("row {row} opens a quotation mark: close or remove it")));
        }
        Some(Ok((row, Vec::from_iter(record.iter().map(clean)))))
    });
    all.filter(|it| !it.as_ref().is_ok_and(|(_, cells)| cells.iter().all(String::is_empty)))
}

/// Joins a cell's lines, and removes the marks that force a spreadsheet to treat it as text.
fn clean(cell: &str) -> String {
    let cell = cell.trim_matches(|it: char| it.is_whitespace() || is_invisible(it));
    let inner = cell.strip_prefix('=').unwrap_or(cell).strip_prefix('"');
    let inner = inner.and_then(|it| it.strip_suffix('"')).filter(|it| !it.contains('"'));
    let cell = inner.unwrap_or(cell).trim_start_matches(['\'', '’', '‘']);
    Vec::from_iter(cell.split_whitespace()).join(" ")
}

fn column(header: &str) -> Option<Column> {
    // Drop a remark, as in "Phone (optional)".
    let header = header.split('(').next().unwrap_or_default().to_lowercase();
    let plain = header.replace(|it: char| it == ' ' || it.is_ascii_punctuation(), "");
    let is_it = |name: &str| plain.strip_prefix(name).is_some_and(|it| NUMBER_WORDS.contains(&it));
    HEADERS.iter().find(|(_, names)| names.split_whitespace().any(is_it)).map(|it| it.0)
}

impl Header {
    fn new(cells: Vec<String>, delimiter: u8) -> Result<Self> {
        let mut places = HashMap::new();
        for (place, cell) in cells.iter().enumerate() {
            if let Some(first) = column(cell).and_then(|it| places.insert(it, place)) {
                let (first, second) = (quoted(&cells[first]), quoted(cell));
                bail!("the columns {first} and {second} mean the same: rename or remove one");
            }
        }
        let identities = [Column::Savings, Column::Member, Column::Phone];
        let identity = identities.into_iter().find(|it| places.contains_key(it)).ok_or_else(|| {
            anyhow!(
                "no column tells members apart: head one \"savings account\" or, in a bank without \
                 a core, \"member number\" or \"phone\""
            )
        })?;
        Ok(Self { cells, places, identity, has_decimal_comma: delimiter != b',' })
    }

    fn title(&self, column: Column) -> String {
        self.places.get(&column).map(|it| quoted(&self.cells[*it])).unwrap_or_default()
    }

    fn member(&self, row: u64, cells: &[String]) -> Result<MemberRow> {
        ensure!(
            cells.iter().skip(self.cells.len()).all(String::is_empty),
            "the row has more cells than the header: put quotation marks around a name with a comma"
        );
        let cell = |column: Column| {
            let text = cells.get(*self.places.get(&column)?)?.as_str();
            let blanks = ["", "-", "n/a", "null", "nan"];
            let is_name = matches!(column, Column::Name | Column::FirstName | Column::LastName);
            let is_blank = blanks.iter().any(|it| text.eq_ignore_ascii_case(it));
            (!is_blank || is_name && text.eq_ignore_ascii_case("nan")).then_some(text)
        };
        for (column, _) in HEADERS {
            let length = cell(column).map_or(0, |it| it.chars().count());
            ensure!(length <= CELL_CHARS_MAX, "{} is too long: shorten it", self.title(column));
        }
        let parts = [Column::FirstName, Column::MiddleName, Column::LastName];
        let joined = || Vec::from_iter(parts.into_iter().filter_map(cell)).join(" ");
        let name = cell(Column::Name).map_or_else(joined, str::to_owned);
        ensure!(!name.is_empty(), "the name is missing: add it, or remove the row");
        ensure!(
            !name.contains("??") && !name.contains('\u{fffd}'),
            "the letters of {} were lost in saving: open the original, {SAVE_AS}",
            quoted(&name)
        );
        let number = |column| cell(column).map(whole_number).transpose();
        let flag = |column| cell(column).map(|it| yes_or_no(it, &self.title(column))).transpose();
        let member = MemberRow {
            row,
            name,
            savings: number(Column::Savings)?,
            member: number(Column::Member)?,
            account: number(Column::Account)?,
            phone: number(Column::Phone)?,
            currency: cell(Column::Currency).map(str::to_owned),
            offline_limit: cell(Column::Limit).map(|it| self.amount(it)),
            show_name: flag(Column::ShowName)? != Some(false)
                && flag(Column::HideName)? != Some(true),
        };
        ensure!(
            cell(self.identity).is_some() || member.member.is_some(),
            "{} is empty: fill it in, or remove the row",
            self.title(self.identity)
        );
        Ok(member)
    }

    /// Turns `1.250,50` into `1250.50`, unless commas separate the file's cells.
    fn amount(&self, text: &str) -> String {
        let is_fraction =
            |it: &str| matches!(it.bytes().take_while(u8::is_ascii_digit).count(), 1 | 2);
        match text.split_once(',') {
            Some((whole, rest))
                if self.has_decimal_comma && is_fraction(rest) && !rest.contains([',', '.']) =>
            {
                format!("{}.{rest}", whole.replace('.', ""))
            }
            _ => text.to_owned(),
        }
    }
}

/// Undoes a spreadsheet's formatting of an account or phone number, unless digits are lost.
fn whole_number(text: &str) -> Result<String> {
    let is_digits = |it: &str| !it.is_empty() && it.bytes().all(|it| it.is_ascii_digit());
    if let Some((mantissa, exponent)) = text.split_once(['E', 'e'])
        && is_digits(&mantissa.replace(['.', ','], ""))
        && is_digits(exponent.trim_start_matches('+'))
        && (exponent.starts_with('+') || !is_digits(mantissa))
    {
        bail!(
            "the spreadsheet has rounded a number to {text}: in the original, format the column \
             as Text, enter the numbers again, and save it as CSV"
        );
    }
    let endings = [".0", ".00", ",0", ",00"];
    let bare = endings.iter().find_map(|it| text.strip_suffix(it)).unwrap_or(text).replace(',', "");
    Ok(if is_digits(&bare) { bare } else { text.to_owned() })
}

fn yes_or_no(text: &str, title: &str) -> Result<bool> {
    match &*text.to_lowercase() {
        "yes" | "y" | "true" | "1" | "x" | "हाँ" | "हां" => Ok(true),
        "no" | "n" | "false" | "0" | "नहीं" => Ok(false),
        _ => bail!("{title} is {}: write yes or no", quoted(text)),
    }
}

/// Fails all rows that share a number, since the file does not say which one is right.
fn remove_duplicates(rows: &mut Vec<MemberRow>, identity: Column) -> Vec<MemberOutcome> {
    let (mut first_rows, mut clashes) = (HashMap::new(), HashMap::new());
    for it in &*rows {
        let numbers = [
            ("savings account", it.savings.as_ref()),
            ("member number", it.member.as_ref()),
            ("hundi account", it.account.as_ref()),
            ("phone number", it.phone.as_ref().filter(|_| identity == Column::Phone)),
        ];
        for (what, number) in numbers {
            let Some(number) = number else { continue };
            let plain = String::from_iter(pasted_whole(number).chars().map(plain_digit));
            let first = *first_rows.entry((what, plain)).or_insert(it.row);
            if first != it.row {
                clashes.entry(first).or_insert((what, it.row));
                clashes.entry(it.row).or_insert((what, first));
            }
        }
    }
    rows.retain(|it| !clashes.contains_key(&it.row));
    let failed = |(row, (what, other)): (u64, (&str, u64))| {
        MemberOutcome::failed(
            row,
            format!("row {other} has the same {what}: correct or remove one"),
        )
    };
    clashes.into_iter().map(failed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(bytes: &[u8]) -> Vec<(u64, String)> {
        let sheet = read(bytes).unwrap();
        assert!(sheet.failed.is_empty(), "{:?}", sheet.failed);
        let line = |it: MemberRow| {
            let (savings, limit) = (it.savings.unwrap(), it.offline_limit.unwrap());
            (it.row, format!("{} {savings} {limit}", it.name))
        };
        sheet.rows.into_iter().map(line).collect()
    }

    #[test]
    fn saved_forms_give_the_same_member() {
        for (row, text) in [
            (2, "name,savings account,limit\nRené’s Tea,007,1250.50"),
            (2, "\u{feff}sep=;\r\nLIMIT;A/c No.;Full Name\r\n1.250,50;'007;René’s Tea\r\n;;\r\n"),
            (
                5,
                "Members, 2027\n\nName\tSB A/C\tLimit (INR)\n\n\"René’s\nTea\"\t=\"007\"\t1250.50\n",
            ),
            (2, "First name,Surname,account_number,limit\rRené’s,Tea,007.0,1250.50\r"),
        ] {
            let expected = [(row, "René’s Tea 007 1250.50".to_owned())];
            assert_eq!(members(text.as_bytes()), expected, "{text}");
            for unit in [u16::to_le_bytes, u16::to_be_bytes] {
                assert_eq!(members(&Vec::from_iter(text.encode_utf16().flat_map(unit))), expected);
            }
            let ansi = encoding_rs::WINDOWS_1252.encode(text.trim_start_matches('\u{feff}')).0;
            assert_eq!(members(&ansi), expected);
        }
    }

    #[test]
    fn unreadable_file_is_refused_with_the_cure() {
        for (bytes, says) in [
            (&b"PK\x03\x04"[..], "Save As"),
            (b"", "add a first row"),
            (b"name,savings\n", "no rows"),
            (b"name,limit\nAsha,5", "member number"),
            (b"name,phone,mobile\nAsha,1,2", "mean the same"),
            (b"name,savings,note\nAsha,1,\"old\nRavi,2,\n", "row 2 opens a quotation mark"),
            (b"name,savings\nRen\xC3\xA9,1\nJos\xE9,2", "line 3"),
        ] {
            let error = read(bytes).unwrap_err().to_string();
            assert!(error.contains(says), "{error}");
        }
    }

    #[test]
    fn damaged_rows_fail_by_their_number() {
        let text = "name,savings\n\"A\nB\",1.23E+11\n\n????,2\nC,3\nD, 3\nE,\nF,G,4\nH,5\n";
        let mut sheet = read(text.as_bytes()).unwrap();
        sheet.failed.sort_by_key(|it| it.row);
        let expected =
            [(2, "as Text"), (4, "UTF-8"), (5, "row 6"), (6, "row 5"), (7, "empty"), (8, "comma")];
        assert_eq!(sheet.failed.len(), expected.len());
        for (failed, (row, says)) in sheet.failed.iter().zip(expected) {
            assert!(
                failed.row == row && failed.detail.as_ref().unwrap().contains(says),
                "{failed:?}"
            );
        }
        assert_eq!(Vec::from_iter(sheet.rows.iter().map(|it| it.row)), [9]);
    }
}
