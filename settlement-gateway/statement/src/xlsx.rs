//! XLSX export: one worksheet per account, and one of daily totals.

use crate::date::{Day, Moment, parse_time};
use crate::money::Money;
use crate::text::{in_fours, one_line, shorten};
use crate::words::ENGLISH;
use crate::{Account, Statement, WriteError};
use rust_xlsxwriter::{
    DocProperties, ExcelDateTime, Format, FormatAlign, FormatBorder, Workbook, Worksheet, XlsxError,
};
use std::collections::BTreeSet;
use unicode_segmentation::UnicodeSegmentation;

/// Name of the daily totals worksheet.
const DAYS: &str = "Days";

/// Excel's maximum number of characters in a cell.
pub(crate) const CELL_MAX: usize = 32_767;

/// Excel's maximum number of characters in a worksheet name.
const SHEET_NAME_MAX: usize = 31;

/// Header rows: holder, account and column names. They are frozen and repeat on each printed page.
const ROWS_ABOVE: u32 = 3;

/// Height of one text line, in points, with room for Hindi. `ROW_BESIDES` is the padding per row.
const LINE_HEIGHT: usize = 15;
const ROW_BESIDES: usize = 3;

/// Excel's maximum row height, in points.
const ROW_HEIGHT_MAX: usize = 409;

/// Excel's paper size code for A4.
const A4: u8 = 9;

impl From<XlsxError> for WriteError {
    fn from(error: XlsxError) -> WriteError {
        match error {
            XlsxError::RowColumnLimitError => WriteError::TooLong,
            other => WriteError::Failed(other.to_string()),
        }
    }
}

/// Shared cell formats.
pub(crate) struct CellFormats {
    title: Format,
    soft: Format,
    pub(crate) header: Format,
    header_of_sums: Format,
    pub(crate) date: Format,
    time: Format,
    text: Format,
    strong: Format,
}

impl CellFormats {
    pub(crate) fn new() -> CellFormats {
        let cell = Format::new().set_align(FormatAlign::Top);
        let header = Format::new().set_bold().set_border_bottom(FormatBorder::Thin);
        CellFormats {
            title: Format::new().set_bold().set_font_size(14),
            soft: Format::new().set_font_color(0x6a_61_55),
            header_of_sums: header.clone().set_align(FormatAlign::Right),
            header,
            date: cell.clone().set_num_format("dd mmm yyyy").set_align(FormatAlign::Left),
            time: cell.clone().set_num_format("hh:mm").set_align(FormatAlign::Left),
            text: cell.clone().set_text_wrap().set_align(FormatAlign::Left),
            strong: cell.set_bold(),
        }
    }
}

/// Renders the statement as a workbook.
pub(crate) fn write(statement: &Statement) -> Result<Vec<u8>, WriteError> {
    let mut workbook = Workbook::new();
    let Moment { day, hour, minute, second, .. } = Moment::parse(&statement.made_at)?;
    let properties = DocProperties::new()
        .set_title("Account statement")
        .set_author(one_line(&statement.bank))
        .set_creation_datetime(&excel_day(day)?.and_hms(hour.into(), minute, second)?);
    workbook.set_properties(&properties);
    let looks = CellFormats::new();
    let mut taken = BTreeSet::from([DAYS.to_lowercase(), "history".to_owned()]);
    for (at, account) in statement.accounts.iter().enumerate() {
        let name = sheet_name(account, at + 1, &mut taken);
        let sheet = workbook.add_worksheet().set_name(name)?;
        write_account(sheet, statement, account, &looks)?;
    }
    if statement.accounts.iter().any(|account| !account.days.is_empty()) {
        write_days(workbook.add_worksheet().set_name(DAYS)?, statement, &looks)?;
    }
    Ok(workbook.save_to_buffer()?)
}

/// Derives a valid, unique worksheet name from the holder's name. Duplicates get the start of the
/// account number, or a counter.
fn sheet_name(account: &Account, number: usize, taken: &mut BTreeSet<String>) -> String {
    let name = one_line(&account.name).replace(['[', ']', ':', '*', '?', '/', '\\'], " ");
    let name = one_line(name.trim_matches([' ', '\'']));
    let name = if name.is_empty() { "Account".to_owned() } else { name };
    let numbered = (number..).map(|number| format!(" {number}"));
    let beginning: String = account.account.chars().take(4).collect();
    let endings = [String::new(), format!(" {beginning}")].into_iter().chain(numbered);
    let mut names = endings.map(|ending| {
        shorten(&name, SHEET_NAME_MAX - ending.len()).trim_end_matches('\'').to_owned() + &ending
    });
    names.find(|name| taken.insert(name.to_lowercase())).unwrap_or_default()
}

pub(crate) fn excel_day(day: Day) -> Result<ExcelDateTime, WriteError> {
    Ok(ExcelDateTime::from_ymd(day.year, day.month, day.day)?)
}

/// Writes the header rows and sets the view and print options.
fn write_header(
    sheet: &mut Worksheet,
    statement: &Statement,
    title: &str,
    about: &str,
    columns: &[(&str, usize)],
    looks: &CellFormats,
) -> Result<(), WriteError> {
    let period = Day::parse(&statement.from)?.until(Day::parse(&statement.to)?, &ENGLISH);
    let about = format!("{}  ·  {about}  ·  {period}", one_line(&statement.bank));
    sheet.write_string_with_format(0, 0, shorten(&one_line(title), CELL_MAX), &looks.title)?;
    sheet.write_string_with_format(1, 0, shorten(&about, CELL_MAX), &looks.soft)?;
    for (column, (name, width)) in (0..).zip(columns) {
        let is_sum = ["Amount", "Balance", "In", "Out"].contains(name);
        let look = if is_sum { &looks.header_of_sums } else { &looks.header };
        sheet.write_string_with_format(ROWS_ABOVE - 1, column, *name, look)?;
        sheet.set_column_width(column, u32::try_from(*width).unwrap_or(u32::MAX))?;
    }
    sheet.set_default_row_height((LINE_HEIGHT + ROW_BESIDES) as u32);
    sheet.set_freeze_panes(ROWS_ABOVE, 0)?.set_repeat_rows(0, ROWS_ABOVE - 1)?;
    sheet.set_portrait().set_paper_size(A4).set_print_fit_to_pages(1, 0);
    sheet.set_margins(0.5, 0.5, 0.6, 0.6, 0.3, 0.3).set_footer("&RPage &P of &N");
    Ok(())
}

/// Writes an amount as a numeric cell, parsed from its decimal form to avoid rounding errors.
pub(crate) fn write_amount(
    sheet: &mut Worksheet,
    (row, column): (u32, u16),
    money: &Money,
    minor: i64,
    look: &Format,
) -> Result<(), WriteError> {
    let sum: f64 = money.plain(minor).parse().map_err(|_| WriteError::Amount(minor))?;
    sheet.write_number_with_format(row, column, sum, look)?;
    Ok(())
}

/// Returns the cell format for amounts in a currency.
pub(crate) fn amount_format(money: &Money) -> Format {
    let decimals = if money.decimals == 0 {
        String::new()
    } else {
        format!(".{}", "0".repeat(money.decimals))
    };
    Format::new().set_align(FormatAlign::Top).set_num_format(format!("#,##0{decimals}"))
}

/// Returns the column width for `texts`, in characters, clamped to `least..=most`.
fn width<'t>(texts: impl Iterator<Item = &'t str>, least: usize, most: usize) -> usize {
    texts.map(|text| text.chars().take(most).count() + 1).max().unwrap_or(0).clamp(least, most)
}

/// Estimates the wrapped line count in a column `digits` wide. Letters are narrower than digits.
fn lines_of(text: &str, digits: usize) -> usize {
    let width = digits + digits / 8;
    let (mut lines, mut used) = (1, 0);
    for word in text.split(' ') {
        let length = word.graphemes(true).count();
        if used > 0 && used + length > width {
            (lines, used) = (lines + 1, 0);
        }
        lines += length / width;
        used += length % width + 1;
    }
    lines
}

fn write_account(
    sheet: &mut Worksheet,
    statement: &Statement,
    account: &Account,
    looks: &CellFormats,
) -> Result<(), WriteError> {
    let money = Money::of(&account.currency)?;
    let balances = account.lines.iter().map(|line| line.balance_minor);
    let balances = balances.chain([account.opening_minor, account.closing_minor]);
    let columns = [
        ("Date", 12),
        ("Time", 7),
        ("Kind", 12),
        ("Who", width(account.lines.iter().map(|line| &*line.other), 16, 40)),
        ("Memo", width(account.lines.iter().map(|line| &*line.memo), 12, 40)),
        ("Amount", width_of_sums(&money, account.lines.iter().map(|line| line.change_minor))),
        ("Balance", width_of_sums(&money, balances)),
        ("Id", width(account.lines.iter().map(|line| &*line.id), 6, 68)),
        ("Refund of", width(account.lines.iter().map(|line| &*line.refund_of), 10, 68)),
        ("Offline payment", width(account.lines.iter().map(|line| &*line.payment_id), 16, 68)),
    ];
    let about = format!("{}  ·  {}", in_fours(&account.account), money.code);
    write_header(sheet, statement, &account.name, &about, &columns, looks)?;
    let look = amount_format(&money);
    let strong = look.clone().set_bold();
    let balance = |sheet: &mut Worksheet, row: u32, day: &str, what: &str, minor: i64| {
        let day = excel_day(Day::parse(day)?)?;
        sheet.write_datetime_with_format(row, 0, &day, &looks.date)?;
        sheet.write_string_with_format(row, 2, what, &looks.strong)?;
        write_amount(sheet, (row, 6), &money, minor, &strong)
    };
    balance(sheet, ROWS_ABOVE, &statement.from, "Opening balance", account.opening_minor)?;
    let mut row = ROWS_ABOVE + 1;
    for line in &account.lines {
        let (hour, minute) = parse_time(&line.time)?;
        let day = excel_day(Day::parse(&line.date)?)?;
        let time = ExcelDateTime::from_hms(hour.into(), minute, 0)?;
        sheet.write_datetime_with_format(row, 0, &day, &looks.date)?;
        sheet.write_datetime_with_format(row, 1, &time, &looks.time)?;
        sheet.write_string_with_format(row, 2, line.stable_label(), &looks.text)?;
        let mut height = 1;
        for (column, text) in [
            (3, &line.other),
            (4, &line.memo),
            (7, &line.id),
            (8, &line.refund_of),
            (9, &line.payment_id),
        ] {
            let text = shorten(&one_line(text), CELL_MAX);
            height = height.max(lines_of(&text, columns[column].1));
            sheet.write_string_with_format(row, column as u16, text, &looks.text)?;
        }
        // LibreOffice does not auto-fit the row height.
        if height > 1 {
            let height = (height * LINE_HEIGHT + ROW_BESIDES).min(ROW_HEIGHT_MAX);
            sheet.set_row_height(row, height as u32)?;
        }
        write_amount(sheet, (row, 5), &money, line.change_minor, &look)?;
        write_amount(sheet, (row, 6), &money, line.balance_minor, &look)?;
        row += 1;
    }
    balance(sheet, row, &statement.to, "Closing balance", account.closing_minor)?;
    // Leave the ID columns out of the print area, because fitting them on the page would shrink the
    // text.
    sheet.set_print_area(0, 0, row, 6)?;
    Ok(())
}

/// Returns the width of an amount column, in characters, based on its smallest and largest amounts.
fn width_of_sums(money: &Money, sums: impl Iterator<Item = i64> + Clone) -> usize {
    let ends = [sums.clone().min(), sums.max()].map(|end| money.grouped(end.unwrap_or(0)));
    width(ends.iter().map(|text| &**text), 12, 30) + 1
}

fn write_days(
    sheet: &mut Worksheet,
    statement: &Statement,
    looks: &CellFormats,
) -> Result<(), WriteError> {
    let names = statement.accounts.iter().map(|account| &*account.name);
    let columns = [
        ("Date", 12),
        ("Account", width(names, 16, 40)),
        ("Currency", 9),
        ("In", 16),
        ("Out", 16),
        ("Balance", 16),
        ("Number", 42),
    ];
    write_header(sheet, statement, "Day by day", "what came in and went out", &columns, looks)?;
    let mut row = ROWS_ABOVE;
    for account in &statement.accounts {
        let money = Money::of(&account.currency)?;
        let look = amount_format(&money);
        for day in &account.days {
            let date = excel_day(Day::parse(&day.date)?)?;
            sheet.write_datetime_with_format(row, 0, &date, &looks.date)?;
            let name = shorten(&one_line(&account.name), CELL_MAX);
            sheet.write_string_with_format(row, 1, name, &looks.text)?;
            sheet.write_string_with_format(row, 2, money.code, &looks.text)?;
            for (column, minor) in [(3, day.in_minor), (4, day.out_minor), (5, day.balance_minor)] {
                write_amount(sheet, (row, column), &money, minor, &look)?;
            }
            sheet.write_string_with_format(row, 6, in_fours(&account.account), &looks.text)?;
            row += 1;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrapped_line_count_grows_with_text_length() {
        for (text, lines) in [("", 1), ("nine lettr", 1), ("nine letters", 2), ("a b c d e f g", 2)]
        {
            assert_eq!(lines_of(text, 10), lines, "{text}");
        }
        assert_eq!(lines_of(&"x".repeat(95), 10), 9);
    }

    #[test]
    fn worksheet_names_are_unique_and_valid_in_excel() {
        let mut taken = BTreeSet::from([DAYS.to_lowercase()]);
        let mut number = 0;
        let mut name = |name: &str| {
            number += 1;
            let account = Account {
                account: format!("{number}abcdef"),
                name: name.to_owned(),
                currency: "INR".to_owned(),
                opening_minor: 0,
                closing_minor: 0,
                lines: Vec::new(),
                days: Vec::new(),
            };
            sheet_name(&account, number, &mut taken)
        };
        assert_eq!(name("Asha Verma"), "Asha Verma");
        assert_eq!(name("ASHA VERMA"), "ASHA VERMA 2abc");
        assert_eq!(name("Asha Verma"), "Asha Verma 3abc");
        assert_eq!(name("days"), "days 4abc");
        assert_eq!(name("'[a]/b*'"), "a b");
        assert_eq!(name("\u{0}:"), "Account");
        let long = "x".repeat(200);
        assert_eq!(name(&long), format!("{}…", "x".repeat(30)));
        assert_eq!(name(&long), format!("{}… 8abc", "x".repeat(25)));
        assert_eq!(name(&format!("{}'s shop in the market", "x".repeat(29))).chars().count(), 31);
    }
}
