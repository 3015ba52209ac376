//! Page layout and pagination of PDF statements. Lengths are in thousandths of a point.

use crate::date::{Day, Moment};
use crate::money::Money;
use crate::text::{in_fours, one_line};
use crate::words::{Words, fill_template};
use crate::{Account, Line, Statement, WriteError};
use std::collections::BTreeSet;
use unicode_segmentation::UnicodeSegmentation;

/// A length on paper, in thousandths of a point.
pub(super) type Length = i32;

/// Width and height of an A4 page.
pub(super) const PAGE: (Length, Length) = (595_276, 841_890);

/// The page margin.
pub(super) const MARGIN: Length = 46_000;
pub(super) const RIGHT: Length = PAGE.0 - MARGIN;
pub(super) const WIDTH: Length = RIGHT - MARGIN;

/// The lower limit of the table, above the footer.
pub(super) const BOTTOM: Length = PAGE.1 - 62_000;

/// Horizontal gap between two table columns.
pub(super) const GAP: Length = 12_000;

/// Maximum graphemes measured per cell. This is more than a cell can show.
const LETTERS_MAX: usize = 300;

/// Size and weight of text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Style {
    pub(super) size: Length,
    pub(super) bold: bool,
}

pub(super) const fn plain(size: Length) -> Style {
    Style { size, bold: false }
}

pub(super) const fn bold(size: Length) -> Style {
    Style { size, bold: true }
}

/// The colour palette, matching the wallet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ink {
    Dark,
    /// Pure black, for QR codes.
    Black,
    Soft,
    Seal,
    /// The colour of credit amounts.
    Credit,
    Line,
    Paper,
}

/// The role of a text for screen readers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TextRole {
    /// Repeated content that screen readers skip.
    Artifact,
    /// The account holder's name.
    Heading,
    /// A paragraph, numbered to separate it from its neighbours.
    Paragraph(usize),
    /// A table cell. Row 0 is the header.
    Cell { row: usize, column: u32 },
}

/// A page element whose left edge is `x`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Mark {
    /// Text with its baseline at `y`.
    Text { x: Length, y: Length, text: String, style: Style, ink: Ink, part: TextRole },
    /// A filled box, whose upper edge is `y`.
    Fill { x: Length, y: Length, width: Length, height: Length, ink: Ink },
}

/// The elements of one page, in reading order.
pub(super) type Page = Vec<Mark>;

/// A function that measures text width.
pub(super) type Measure<'a> = &'a dyn Fn(&str, Style) -> Length;

/// Returns every character that the statement's pages may contain, for font selection.
pub(super) fn letters(statement: &Statement) -> BTreeSet<char> {
    let mut letters: BTreeSet<char> = (' '..='~').chain(['–', '−', '·', '…']).collect();
    letters.extend(one_line(&statement.bank).chars());
    letters.extend(statement.language.words().all().flat_map(str::chars));
    for account in &statement.accounts {
        letters.extend(one_line(&account.name).chars());
        for line in &account.lines {
            letters.extend(one_line(&line.other).chars().chain(one_line(&line.memo).chars()));
        }
    }
    letters
}

/// Lays out a statement as pages.
pub(super) fn lay_out(statement: &Statement, measure: Measure) -> Result<Vec<Page>, WriteError> {
    lay_out_after(Vec::new(), statement, measure)
}

/// Appends the pages of a statement to `pages`, and adds a footer to all.
pub(super) fn lay_out_after(
    mut pages: Vec<Page>,
    statement: &Statement,
    measure: Measure,
) -> Result<Vec<Page>, WriteError> {
    let words = statement.language.words();
    let period = Day::parse(&statement.from)?.until(Day::parse(&statement.to)?, words);
    for account in &statement.accounts {
        let money = Money::of(&account.currency)?;
        let columns = Columns::of(account, &money, words, measure);
        let sheet = Sheet { measure, page: Page::new(), y: MARGIN, part: TextRole::Artifact };
        let mut table = Table {
            statement,
            words,
            account,
            money,
            columns,
            period: &period,
            sheet,
            row: 0,
            pages: &mut pages,
        };
        table.write()?;
    }
    let Moment { day, hour, minute, .. } = Moment::parse(&statement.made_at)?;
    let zone = one_line(&statement.time_zone);
    let made =
        fill_template(words.made, &[&day.long(words), &format!("{hour:02}:{minute:02}"), &zone]);
    let count = pages.len();
    for (at, page) in pages.iter_mut().enumerate() {
        // Screen readers announce the footer only on the last page.
        let part = if at + 1 == count { TextRole::Paragraph(0) } else { TextRole::Artifact };
        let mut sheet = Sheet { measure, page: std::mem::take(page), y: PAGE.1 - 36_000, part };
        sheet.fill(MARGIN, sheet.y - 14_000, WIDTH, 500, Ink::Line);
        sheet.text(
            MARGIN,
            &fit(&made, WIDTH - 90_000, plain(7_500), measure),
            plain(7_500),
            Ink::Soft,
        );
        sheet.part = TextRole::Artifact;
        let number = fill_template(words.page, &[&(at + 1).to_string(), &count.to_string()]);
        sheet.right(RIGHT, &number, plain(7_500), Ink::Soft);
        *page = sheet.page;
    }
    Ok(pages)
}

/// The current page and vertical cursor.
pub(super) struct Sheet<'a> {
    pub(super) measure: Measure<'a>,
    pub(super) page: Page,
    pub(super) y: Length,
    /// The role assigned to subsequent text.
    pub(super) part: TextRole,
}

impl Sheet<'_> {
    pub(super) fn text(&mut self, x: Length, text: &str, style: Style, ink: Ink) {
        if !text.is_empty() {
            let (y, text, part) = (self.y, text.to_owned(), self.part);
            self.page.push(Mark::Text { x, y, text, style, ink, part });
        }
    }

    /// Starts a new paragraph.
    fn paragraph(&mut self) {
        let number = if let TextRole::Paragraph(number) = self.part { number + 1 } else { 0 };
        self.part = TextRole::Paragraph(number);
    }

    /// Adds text right-aligned at `x`.
    pub(super) fn right(&mut self, x: Length, text: &str, style: Style, ink: Ink) {
        self.text(x - (self.measure)(text, style), text, style, ink);
    }

    pub(super) fn fill(&mut self, x: Length, y: Length, width: Length, height: Length, ink: Ink) {
        self.page.push(Mark::Fill { x, y, width, height, ink });
    }
}

pub(super) const ROW: Style = plain(8_500);
const MEMO: Style = plain(7_500);
pub(super) const HEAD: Style = bold(8_000);

/// Column positions: the left edge for text, the right edge for amounts.
struct Columns {
    time: Length,
    kind: Length,
    who: Length,
    who_width: Length,
    amount: Length,
}

impl Columns {
    /// Fits the amount columns to their widest values and gives the remaining width to names.
    fn of(account: &Account, money: &Money, words: &Words, measure: Measure) -> Columns {
        let widest = |texts: &[String], style: Style| {
            texts.iter().map(|text| measure(text, style)).max().unwrap_or(0)
        };
        let ends = |sums: &mut dyn Iterator<Item = i64>| {
            let sums = sums.fold((0, 0), |(least, most), sum| (sum.min(least), sum.max(most)));
            [money.signed(sums.0), money.signed(sums.1)]
        };
        let changes = ends(&mut account.lines.iter().map(|line| line.change_minor));
        let balances = account.lines.iter().map(|line| line.balance_minor);
        let balances = ends(&mut balances.chain([account.opening_minor, account.closing_minor]));
        let days = words.short_months.map(|month| format!("00 {month} 2026"));
        let time = MARGIN + widest(&days, ROW) + 6_000;
        let kind = time + measure("00:00", ROW) + GAP;
        let kinds =
            account.lines.iter().map(|line| line.localised_label(words)).chain([words.whole_day]);
        let kinds: BTreeSet<&str> = kinds.collect();
        let kinds: Vec<String> = kinds.into_iter().map(str::to_owned).collect();
        let who = kind + widest(&kinds, ROW) + GAP;
        let heads = [format!("{}, {}", words.balance, money.code)];
        let balance_width = widest(&balances, bold(ROW.size)).max(widest(&heads, HEAD));
        let amount = RIGHT - balance_width - GAP;
        let amount_width = widest(&changes, ROW).max(measure(words.amount, HEAD));
        Columns { time, kind, who, who_width: amount - amount_width - GAP - who, amount }
    }
}

/// The layout state of one account's transaction table, which may span pages.
struct Table<'a> {
    statement: &'a Statement,
    words: &'static Words,
    account: &'a Account,
    money: Money,
    columns: Columns,
    period: &'a str,
    sheet: Sheet<'a>,
    /// The current row index.
    row: usize,
    pages: &'a mut Vec<Page>,
}

impl Table<'_> {
    fn write(&mut self) -> Result<(), WriteError> {
        self.title();
        self.summary();
        self.header();
        let account = self.account;
        self.balance(&self.statement.from, self.words.opening, account.opening_minor)?;
        let mut of_day = 0;
        for (line, whole) in account.lines_and_days() {
            self.line(line)?;
            of_day += 1;
            if let Some(day) = whole {
                // A day with one transaction needs no totals row.
                if std::mem::take(&mut of_day) > 1 {
                    self.whole_day(day)?;
                }
            }
        }
        if account.lines.is_empty() {
            self.ensure_space(22_000);
            self.sheet.y += 14_000;
            self.cell(0);
            self.sheet.text(self.columns.kind, self.words.nothing, ROW, Ink::Soft);
            self.end_row(8_000);
        }
        self.balance(&self.statement.to, self.words.closing, account.closing_minor)?;
        self.pages.push(std::mem::take(&mut self.sheet.page));
        Ok(())
    }

    /// Adds the title block: bank, holder, period and account number.
    fn title(&mut self) {
        let (sheet, words) = (&mut self.sheet, self.words);
        sheet.paragraph();
        sheet.fill(MARGIN, sheet.y, 26_000, 3_000, Ink::Seal);
        sheet.y += 22_000;
        let bank = one_line(&self.statement.bank);
        let bank = fit(&bank, WIDTH - 110_000, bold(13_000), sheet.measure);
        sheet.text(MARGIN, &bank, bold(13_000), Ink::Dark);
        sheet.right(RIGHT, words.title, plain(10_000), Ink::Soft);
        sheet.y += 20_000;
        sheet.part = TextRole::Heading;
        // Shrink a long name rather than truncate it.
        let name = one_line(&self.account.name);
        let fits = |size: &Length| (sheet.measure)(&name, bold(*size)) <= WIDTH * 7 / 4;
        let size = [20_000, 15_000].into_iter().find(fits).unwrap_or(11_000);
        for name in wrap(&name, WIDTH, 4, bold(size), sheet.measure) {
            sheet.y += size * 5 / 4;
            sheet.text(MARGIN, &name, bold(size), Ink::Dark);
        }
        sheet.y += 3_000;
        let number = in_fours(&self.account.account);
        let number = format!("{} {number}, {}", words.account, self.money.code);
        sheet.paragraph();
        for text in [self.period, &number] {
            sheet.y += 16_000;
            let text = fit(text, WIDTH, plain(10_000), sheet.measure);
            sheet.text(MARGIN, &text, plain(10_000), Ink::Soft);
        }
    }

    /// Adds the summary: opening balance, credits, debits and closing balance.
    fn summary(&mut self) {
        let (money, account, words) = (&self.money, self.account, self.words);
        let changes = account.lines.iter().map(|line| i128::from(line.change_minor));
        let (came_in, went_out): (Vec<i128>, Vec<i128>) = changes.partition(|change| *change > 0);
        let sums = [
            (words.opening, money.grouped(account.opening_minor)),
            (words.came_in, money.grouped(came_in.into_iter().sum::<i128>())),
            (words.went_out, money.grouped(-went_out.into_iter().sum::<i128>())),
            (words.closing, money.grouped(account.closing_minor)),
        ];
        let sheet = &mut self.sheet;
        let cell = WIDTH / 4;
        let fits = |size: &Length| {
            sums.iter().all(|(_, sum)| (sheet.measure)(sum, bold(*size)) <= cell - 16_000)
        };
        let size = [12_500, 10_500, 8_500].into_iter().find(fits).unwrap_or(6_500);
        let top = sheet.y + 18_000;
        sheet.fill(MARGIN, top, WIDTH, 46_000, Ink::Paper);
        for (at, (name, sum)) in (0..).zip(&sums) {
            let x = MARGIN + at * cell;
            sheet.paragraph();
            sheet.y = top + 17_000;
            sheet.text(x + 10_000, name, plain(8_000), Ink::Soft);
            sheet.y = top + 34_000;
            sheet.text(x + 10_000, sum, bold(size), Ink::Dark);
        }
        sheet.y = top + 46_000 + 12_000;
    }

    /// Adds the column headers. Screen readers skip them on later pages.
    fn header(&mut self) {
        let (sheet, columns, words) = (&mut self.sheet, &self.columns, self.words);
        let is_first = self.row == 0;
        let part =
            |column| if is_first { TextRole::Cell { row: 0, column } } else { TextRole::Artifact };
        sheet.y += 12_000;
        sheet.part = part(0);
        sheet.text(MARGIN, words.date, HEAD, Ink::Dark);
        sheet.part = part(1);
        sheet.text(columns.kind, words.kind, HEAD, Ink::Dark);
        sheet.part = part(2);
        sheet.text(columns.who, words.who, HEAD, Ink::Dark);
        sheet.part = part(3);
        sheet.right(columns.amount, words.amount, HEAD, Ink::Dark);
        sheet.part = part(4);
        let balance = format!("{}, {}", words.balance, self.money.code);
        sheet.right(RIGHT, &balance, HEAD, Ink::Dark);
        self.row = self.row.max(1);
        sheet.y += 6_000;
        sheet.fill(MARGIN, sheet.y, WIDTH, 800, Ink::Dark);
    }

    /// Starts a new page if less than `height` remains.
    fn ensure_space(&mut self, height: Length) {
        if self.sheet.y + height <= BOTTOM {
            return;
        }
        self.pages.push(std::mem::take(&mut self.sheet.page));
        let sheet = &mut self.sheet;
        sheet.y = MARGIN;
        sheet.part = TextRole::Artifact;
        let (half, style) = (WIDTH / 2 - GAP, plain(8_000));
        let name = fit(&one_line(&self.account.name), half, style, sheet.measure);
        let bank = fit(&one_line(&self.statement.bank), half, style, sheet.measure);
        sheet.text(MARGIN, &name, style, Ink::Soft);
        sheet.right(RIGHT, &bank, style, Ink::Soft);
        sheet.y += 12_000;
        let number = in_fours(&self.account.account);
        sheet.text(MARGIN, &fit(&number, half, style, sheet.measure), style, Ink::Soft);
        sheet.right(RIGHT, self.period, style, Ink::Soft);
        sheet.y += 10_000;
        self.header();
    }

    /// Tags subsequent text as a cell in `column`.
    fn cell(&mut self, column: u32) {
        self.sheet.part = TextRole::Cell { row: self.row, column };
    }

    fn end_row(&mut self, below: Length) {
        self.row += 1;
        self.sheet.y += below;
        self.sheet.fill(MARGIN, self.sheet.y, WIDTH, 400, Ink::Line);
    }

    fn balance(&mut self, day: &str, what: &str, minor: i64) -> Result<(), WriteError> {
        self.ensure_space(20_000);
        self.sheet.y += 13_500;
        let strong = bold(ROW.size);
        self.cell(0);
        self.sheet.text(MARGIN, &Day::parse(day)?.short(self.words), ROW, Ink::Dark);
        self.cell(1);
        self.sheet.text(self.columns.kind, what, strong, Ink::Dark);
        self.cell(4);
        self.sheet.right(RIGHT, &self.money.grouped(minor), strong, Ink::Dark);
        self.end_row(6_500);
        Ok(())
    }

    /// Adds a daily totals row.
    fn whole_day(&mut self, day: &crate::Day) -> Result<(), WriteError> {
        let (words, money, width) = (self.words, &self.money, self.columns.who_width);
        let sums = [(words.came_in, day.in_minor), (words.went_out, day.out_minor)];
        let sums = sums.map(|(name, minor)| format!("{name} {}", money.grouped(minor)));
        let sums = sums.map(|sum| fit(&sum, width, MEMO, self.sheet.measure));
        self.ensure_space(28_000);
        self.sheet.y += 13_500;
        self.cell(0);
        self.sheet.text(MARGIN, &Day::parse(&day.date)?.short(words), ROW, Ink::Soft);
        self.cell(1);
        self.sheet.text(self.columns.kind, words.whole_day, ROW, Ink::Soft);
        self.cell(2);
        let first = self.sheet.y;
        for (at, sum) in sums.iter().enumerate() {
            self.sheet.y += if at == 0 { 0 } else { 10_000 };
            self.sheet.text(self.columns.who, sum, MEMO, Ink::Soft);
        }
        let last = std::mem::replace(&mut self.sheet.y, first);
        self.cell(4);
        self.sheet.right(RIGHT, &self.money.grouped(day.balance_minor), ROW, Ink::Soft);
        self.sheet.y = last;
        self.end_row(6_500);
        Ok(())
    }

    fn line(&mut self, line: &Line) -> Result<(), WriteError> {
        let (measure, width) = (self.sheet.measure, self.columns.who_width);
        let who = wrap(&one_line(&line.other), width, 2, ROW, measure);
        let memo = wrap(&one_line(&line.memo), width, 3, MEMO, measure);
        let who = who.into_iter().map(|text| (text, ROW, Ink::Dark, 11_000));
        let memo = memo.into_iter().map(|text| (text, MEMO, Ink::Soft, 10_000));
        let cell: Vec<_> = who.chain(memo).collect();
        let below: Length = cell.iter().skip(1).map(|(.., height)| height).sum();
        self.ensure_space(20_000 + below);
        let (sheet, columns, row) = (&mut self.sheet, &self.columns, self.row);
        sheet.y += 13_500;
        let first = sheet.y;
        sheet.part = TextRole::Cell { row, column: 0 };
        sheet.text(MARGIN, &Day::parse(&line.date)?.short(self.words), ROW, Ink::Dark);
        sheet.text(columns.time, &line.time, ROW, Ink::Soft);
        sheet.part = TextRole::Cell { row, column: 1 };
        sheet.text(columns.kind, line.localised_label(self.words), ROW, Ink::Dark);
        sheet.part = TextRole::Cell { row, column: 2 };
        for (at, (text, style, ink, height)) in cell.into_iter().enumerate() {
            sheet.y += if at == 0 { 0 } else { height };
            sheet.text(columns.who, &text, style, ink);
        }
        let last = std::mem::replace(&mut sheet.y, first);
        let ink = if line.change_minor > 0 { Ink::Credit } else { Ink::Dark };
        sheet.part = TextRole::Cell { row, column: 3 };
        sheet.right(columns.amount, &self.money.signed(line.change_minor), ROW, ink);
        sheet.part = TextRole::Cell { row, column: 4 };
        sheet.right(RIGHT, &self.money.grouped(line.balance_minor), ROW, Ink::Dark);
        sheet.y = last;
        self.end_row(6_500);
        Ok(())
    }
}

/// Truncates text to `width`, ending it with `…`.
pub(super) fn fit(text: &str, width: Length, style: Style, measure: Measure) -> String {
    wrap(text, width, 1, style, measure).pop().unwrap_or_default()
}

/// Word-wraps text to at most `lines_max` lines. Overlong words break between graphemes, and
/// overflow becomes `…`.
fn wrap(
    text: &str,
    width: Length,
    lines_max: usize,
    style: Style,
    measure: Measure,
) -> Vec<String> {
    let letters: Vec<(usize, &str)> = text.grapheme_indices(true).take(LETTERS_MAX).collect();
    let end = letters.last().map_or(0, |(at, letter)| at + letter.len());
    let mut rest = &text[..end];
    let is_cut = end < text.len();
    let mut lines = Vec::new();
    while !rest.is_empty() && lines.len() < lines_max {
        let is_last = lines.len() + 1 == lines_max;
        if measure(rest, style) <= width && !(is_cut && is_last) {
            lines.push(rest.to_owned());
            break;
        }
        let ending = if is_last { "…" } else { "" };
        let line = fitting_prefix(rest, width - measure(ending, style), !is_last, style, measure);
        lines.push(format!("{}{ending}", line.trim_end()));
        rest = rest[line.len()..].trim_start();
    }
    lines
}

/// Returns the longest prefix that fits `width`, at least one grapheme. With `whole_words`, prefers
/// a word boundary.
fn fitting_prefix<'t>(
    text: &'t str,
    width: Length,
    whole_words: bool,
    style: Style,
    measure: Measure,
) -> &'t str {
    let ends: Vec<usize> = text.grapheme_indices(true).map(|(at, it)| at + it.len()).collect();
    let count = ends.partition_point(|end| measure(&text[..*end], style) <= width);
    let end = ends.get(count.max(1) - 1).copied().unwrap_or(text.len());
    let ends_word = end == text.len() || text[end..].starts_with(' ');
    match text[..end].rfind(' ') {
        Some(space) if whole_words && !ends_word => &text[..space],
        _ => &text[..end],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Kind;

    /// A mock text measurer in which each grapheme is half as wide as the font size.
    fn halves(text: &str, style: Style) -> Length {
        Length::try_from(text.graphemes(true).count()).unwrap() * style.size / 2
    }

    fn pages(name: &str, lines: usize) -> Vec<Page> {
        let mut statement = crate::pdf::tests::statement(name);
        let line = Line {
            date: "2026-12-03".to_owned(),
            kind: Kind::Counter,
            memo: String::new(),
            change_minor: -125_000,
            balance_minor: 5,
            id: String::new(),
            ..statement.accounts[0].lines[0].clone()
        };
        let account = &mut statement.accounts[0];
        account.account = "3f2a91bc".to_owned();
        (account.opening_minor, account.closing_minor) = (12_500_005, 5);
        account.lines = vec![line; lines];
        account.days.push(crate::Day {
            date: "2026-12-03".to_owned(),
            in_minor: 0,
            out_minor: 125_000 * i64::try_from(lines).unwrap(),
            balance_minor: 5,
        });
        lay_out(&statement, &halves).unwrap()
    }

    fn texts(page: &Page) -> Vec<&str> {
        let texts = page.iter().filter_map(|mark| match mark {
            Mark::Text { text, .. } => Some(&**text),
            Mark::Fill { .. } => None,
        });
        texts.collect()
    }

    #[test]
    fn pagination_keeps_all_rows_with_headers_and_page_numbers() {
        let pages = pages("Asha", 100);
        assert!(pages.len() > 2, "{} pages", pages.len());
        let mut lines = 0;
        for (at, page) in pages.iter().enumerate() {
            let texts = texts(page);
            assert!(texts.contains(&"Balance, INR"), "{texts:?}");
            assert_eq!(texts.last(), Some(&&*format!("Page {} of {}", at + 1, pages.len())));
            lines += texts.iter().filter(|text| **text == "−1,250.00").count();
        }
        assert_eq!(lines, 100);
    }

    #[test]
    fn page_shows_account_holder_summary_and_transactions() {
        let pages = pages("Asha", 1);
        let expected = [
            "Village Bank",
            "Account statement",
            "Asha",
            "1 – 31 December 2026",
            "Account 3f2a 91bc, INR",
            "Opening balance",
            "1,25,000.05",
            "Money in",
            "0.00",
            "Money out",
            "1,250.00",
            "Closing balance",
            "0.05",
            "Date",
            "Kind",
            "Who, and what for",
            "Amount",
            "Balance, INR",
            "01 Dec 2026",
            "Opening balance",
            "1,25,000.05",
            "03 Dec 2026",
            "14:05",
            "Paid out at the bank",
            "Asha",
            "−1,250.00",
            "0.05",
            "31 Dec 2026",
            "Closing balance",
            "0.05",
            "Made on 1 January 2027 at 09:00. Times are those of Asia/Kolkata.",
            "Page 1 of 1",
        ];
        assert_eq!(texts(&pages[0]), expected);
        assert!(texts(&self::pages("Asha", 0)[0]).contains(&"Nothing moved in these days."));
    }

    #[test]
    fn day_with_several_transactions_gets_totals_row() {
        let whole = |lines| {
            let pages = pages("Asha", lines);
            let texts = texts(&pages[0]);
            let at = texts.iter().position(|text| *text == "Whole day");
            at.map(|at| texts[at - 1..at + 4].join("|"))
        };
        assert_eq!(whole(1), None);
        let said = "03 Dec 2026|Whole day|Money in 0.00|Money out 2,500.00|0.05";
        assert_eq!(whole(2).as_deref(), Some(said));
    }

    #[test]
    fn long_names_stay_within_page_margins() {
        for name in ["Asha", &"x".repeat(5_000), &"आशा वर्मा ".repeat(40)] {
            for mark in pages(name, 50).iter().flatten() {
                let (x, y, width) = match mark {
                    Mark::Text { x, y, text, style, .. } => (*x, *y, halves(text, *style)),
                    Mark::Fill { x, y, width, .. } => (*x, *y, *width),
                };
                assert!(x >= MARGIN && x + width <= RIGHT && y < PAGE.1 - 30_000, "{mark:?}");
            }
        }
    }

    #[test]
    fn text_wraps_at_spaces_and_splits_overlong_words() {
        let wrap = |text: &str, lines| wrap(text, 10_000, lines, plain(2_000), &halves);
        assert_eq!(wrap("", 2), [""; 0]);
        assert_eq!(wrap("ten letter", 2), ["ten letter"]);
        assert_eq!(wrap("more than ten letters", 3), ["more than", "ten", "letters"]);
        assert_eq!(wrap("more than ten letters", 2), ["more than", "ten lette…"]);
        assert_eq!(wrap("withoutanyspace", 2), ["withoutany", "space"]);
        assert_eq!(wrap(&"x".repeat(999), 1), ["xxxxxxxxx…"]);
        assert_eq!(wrap("नमस्ते", 1), ["नमस्ते"]);
    }
}
