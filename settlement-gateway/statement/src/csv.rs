//! CSV export: one table, with opening and closing balance rows for each account and daily totals
//! on each day's last row.

use crate::money::Money;
use crate::text::one_line;
use crate::{Statement, WriteError};

/// Number of columns. Consumers read them by position, so add new ones at the end.
const COLUMNS: usize = 15;

const HEADER: [&str; COLUMNS] = [
    "Date",
    "Time",
    "Kind",
    "Who",
    "Memo",
    "Amount",
    "Balance",
    "Currency",
    "Account",
    "Name",
    "Id",
    "Refund of",
    "In on that day",
    "Out on that day",
    "Offline payment",
];

/// Renders the statement with a byte order mark, which Excel needs to detect UTF-8.
pub(crate) fn write(statement: &Statement) -> Result<Vec<u8>, WriteError> {
    let mut file = String::from("\u{feff}");
    push(&mut file, HEADER);
    for account in &statement.accounts {
        let money = Money::of(&account.currency)?;
        let (number, name) = (&cell(&account.account), &cell(&account.name));
        let balance = |file: &mut String, day: &str, what: &str, minor: i64| {
            let sum = money.plain(minor);
            let row =
                [day, "", what, "", "", "", &sum, money.code, number, name, "", "", "", "", ""];
            push(file, row);
        };
        balance(&mut file, &statement.from, "Opening balance", account.opening_minor);
        for (line, whole) in account.lines_and_days() {
            let (day, time, what) = (&line.date, &line.time, line.stable_label());
            let (who, memo, id) = (&cell(&line.other), &cell(&line.memo), &cell(&line.id));
            let (sum, left) = (&money.plain(line.change_minor), &money.plain(line.balance_minor));
            let (code, of) = (money.code, &cell(&line.refund_of));
            let total = |minor: Option<i64>| minor.map(|it| money.plain(it)).unwrap_or_default();
            let came_in = &total(whole.map(|day| day.in_minor));
            let went_out = &total(whole.map(|day| day.out_minor));
            let row = [
                day,
                time,
                what,
                who,
                memo,
                sum,
                left,
                code,
                number,
                name,
                id,
                of,
                came_in,
                went_out,
                &cell(&line.payment_id),
            ];
            push(&mut file, row);
        }
        balance(&mut file, &statement.to, "Closing balance", account.closing_minor);
    }
    Ok(file.into_bytes())
}

/// Appends one RFC 4180 record.
pub(crate) fn push<'c>(file: &mut String, cells: impl IntoIterator<Item = &'c str>) {
    for (at, cell) in cells.into_iter().enumerate() {
        if at > 0 {
            file.push(',');
        }
        if cell.contains([',', '"']) {
            file.push('"');
            file.push_str(&cell.replace('"', "\"\""));
            file.push('"');
        } else {
            file.push_str(cell);
        }
    }
    file.push_str("\r\n");
}

/// Escapes untrusted text with a leading apostrophe if a spreadsheet would run it as a formula (CSV
/// injection), drop digits or convert it to a date or number.
pub(crate) fn cell(text: &str) -> String {
    let line = one_line(text);
    let runs = line.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    if runs || loses_digits(&line) || becomes_a_value(&line) { format!("'{line}") } else { line }
}

/// Whether a spreadsheet would corrupt the text by reading it as a number: `007`, an account
/// number, or `12e45`.
fn loses_digits(text: &str) -> bool {
    let (digits, power) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
    let is_plain = text.len() == 1 || text.len() <= 15 && !text.starts_with('0') && digits == text;
    is_number(digits) && is_number(power) && !is_plain
}

/// Whether a spreadsheet would convert the text to a date, number or boolean: `5/6`, `Mar 5`,
/// `12:30`, `50%`, `1.50` or `true`.
fn becomes_a_value(text: &str) -> bool {
    const MONTHS: &str =
        "january february march april may june july august september october november december";
    let text = text.to_ascii_lowercase();
    let begins_with_digit = text.starts_with(|it: char| it.is_ascii_digit());
    let is_of_value = |word: &str| match word {
        "" | "am" | "pm" => true,
        // Exponent, ISO 8601 and AM/PM markers.
        "e" | "t" | "z" | "a" | "p" => begins_with_digit,
        _ => word.len() >= 3 && MONTHS.split(' ').any(|month| month.starts_with(word)),
    };
    let mut words = text.split(|it: char| it.is_ascii_digit() || " /-+.,:%()$€£¥₹".contains(it));
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    matches!(text.as_str(), "true" | "false")
        || (digits > 0 && digits < text.len() && words.all(is_of_value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formulas_and_lossy_numbers_are_escaped() {
        for (text, shown) in [
            ("=HYPERLINK(\"http://x\")", "'=HYPERLINK(\"http://x\")"),
            ("\t=1+1", "'=1+1"),
            ("\r@SUM(A1)", "'@SUM(A1)"),
            ("-5", "'-5"),
            ("+91 98", "'+91 98"),
            ("＝1", "'＝1"),
            ("1=1", "1=1"),
            ("0", "0"),
            ("42", "42"),
            ("007", "'007"),
            ("1234567890123456", "'1234567890123456"),
            ("12e4", "'12e4"),
            ("12e4f", "12e4f"),
            ("e4", "e4"),
            ("", ""),
        ] {
            assert_eq!(cell(text), shown, "{text:?}");
        }
    }

    #[test]
    fn text_resembling_date_or_number_is_escaped() {
        for text in ["5/6", "Mar 5", "5-Sept", "12:30", "5 pm", "50%", "1.50", "(5)", "$5", "True"]
        {
            assert_eq!(cell(text), format!("'{text}"));
        }
        for text in ["May", "2 teas", "Room 5/6", "Maria 5", "A4", "चाय 2", "..."] {
            assert_eq!(cell(text), text);
        }
    }

    #[test]
    fn csv_quoting_follows_rfc_4180() {
        let mut file = String::new();
        push(&mut file, ["a,b", "say \"x\"", "c", "", "", "", "", "", "", "", "", "", "", "é"]);
        assert_eq!(file, "\"a,b\",\"say \"\"x\"\"\",c,,,,,,,,,,,é\r\n");
    }
}
