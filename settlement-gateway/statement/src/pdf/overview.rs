//! PDF statements that open with tables of totals, such as spending by month.

use super::layout::{
    self, BOTTOM, GAP, HEAD, Ink, Length, MARGIN, Measure, Page, RIGHT, ROW, Sheet, TextRole,
    WIDTH, bold, fit, plain,
};
use super::{draw, fonts};
use crate::date::Day;
use crate::money::Money;
use crate::text::one_line;
use crate::{Statement, WriteError};

const AMOUNT_WIDTH: Length = 88_000;
const ROW_HEIGHT: Length = 20_000;

/// Summary tables for the first pages of a PDF statement, with labels in the statement's language.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Overview {
    /// The heading of the first page.
    pub title: &'static str,
    /// The headers of the amount columns.
    pub columns: [&'static str; 4],
    /// One table for each grouping and currency.
    pub sections: Vec<Section>,
}

/// One table of an [`Overview`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Section {
    /// The header of the name column.
    pub heading: &'static str,
    /// The ISO 4217 code of all amounts.
    pub currency: String,
    /// Each row's name and amounts, in minor units.
    pub rows: Vec<(String, [i64; 4])>,
}

/// Renders the overview, followed by the statement.
///
/// # Errors
/// Fails if the statement is invalid, or a required font is missing.
pub fn write(overview: &Overview, statement: &Statement) -> Result<Vec<u8>, WriteError> {
    crate::check(statement)?;
    let statement = &crate::with_notes(statement, statement.language.words());
    let mut letters = layout::letters(statement);
    letters.extend(overview.columns.into_iter().chain([overview.title]).flat_map(str::chars));
    for section in &overview.sections {
        letters.extend(section.heading.chars());
        section.rows.iter().for_each(|(name, _)| letters.extend(one_line(name).chars()));
    }
    let mut installed = fontdb::Database::new();
    installed.load_system_fonts();
    let files = fonts::choose(&installed, &letters)?;
    let fonts = fonts::Fonts::open(&files)?;
    let measure: Measure = &|text, style| fonts.width(text, style);
    let pages = layout::lay_out_after(lay_out(overview, statement, measure)?, statement, measure)?;
    draw::draw(statement, &pages, &fonts)
}

fn lay_out(
    overview: &Overview,
    statement: &Statement,
    measure: Measure,
) -> Result<Vec<Page>, WriteError> {
    let period =
        Day::parse(&statement.from)?.until(Day::parse(&statement.to)?, statement.language.words());
    let mut sheet = Sheet { measure, page: Page::new(), y: MARGIN, part: TextRole::Artifact };
    sheet.fill(MARGIN, MARGIN, 26_000, 3_000, Ink::Seal);
    for (advance, part, text, style, ink) in [
        (22_000, TextRole::Paragraph(0), &*one_line(&statement.bank), bold(13_000), Ink::Dark),
        (45_000, TextRole::Heading, overview.title, bold(20_000), Ink::Dark),
        (19_000, TextRole::Paragraph(0), &period, plain(10_000), Ink::Soft),
    ] {
        (sheet.y, sheet.part) = (sheet.y + advance, part);
        sheet.text(MARGIN, &fit(text, WIDTH, style, measure), style, ink);
    }
    let mut pages = Vec::new();
    for section in &overview.sections {
        let money = Money::of(&section.currency)?;
        for (index, (name, amounts)) in section.rows.iter().enumerate() {
            let is_full = sheet.y + 3 * ROW_HEIGHT > BOTTOM;
            if is_full {
                pages.push(std::mem::take(&mut sheet.page));
                sheet.y = MARGIN;
            }
            if is_full || index == 0 {
                sheet.y += ROW_HEIGHT;
                add_row(
                    &mut sheet,
                    0,
                    &format!("{}, {}", section.heading, section.currency),
                    overview.columns.map(str::to_owned),
                );
            }
            add_row(&mut sheet, index + 1, &one_line(name), amounts.map(|it| money.grouped(it)));
        }
    }
    pages.push(sheet.page);
    Ok(pages)
}

/// Adds a table row. Row 0 is the header.
fn add_row(sheet: &mut Sheet, row: usize, name: &str, amounts: [String; 4]) {
    let (style, rule, ink) = if row == 0 { (HEAD, 800, Ink::Dark) } else { (ROW, 400, Ink::Line) };
    let (top, mut x) = (sheet.y, RIGHT - 4 * AMOUNT_WIDTH);
    (sheet.y, sheet.part) = (top + 13_500, TextRole::Cell { row, column: 0 });
    sheet.text(MARGIN, &fit(name, x - MARGIN - GAP, style, sheet.measure), style, Ink::Dark);
    for (column, amount) in (1..).zip(amounts) {
        x += AMOUNT_WIDTH;
        sheet.part = TextRole::Cell { row, column };
        sheet.right(x, &amount, style, Ink::Dark);
    }
    sheet.y = top + ROW_HEIGHT;
    sheet.fill(MARGIN, sheet.y, WIDTH, rule, ink);
}
