//! Printable voucher sheets: ten vouchers per page, each with a QR code.

use super::draw;
use super::fonts::{self, Fonts};
use super::layout::{Ink, Length, Mark, Measure, PAGE, Page, Style, TextRole, bold, fit, plain};
use crate::date::Day;
use crate::money::Money;
use crate::text::one_line;
use crate::words::fill_template;
use crate::{Language, WriteError};
use fontdb::Database;
use qrcode::{Color, EcLevel, QrCode};

/// A batch of vouchers of equal value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sheet {
    /// The bank's name.
    pub bank: String,
    /// The ISO 4217 currency code.
    pub currency: String,
    /// The value of each voucher, in minor units.
    pub each_minor: u64,
    /// The last valid day: `2026-12-31`.
    pub last_day: String,
    /// The language of the printed text.
    pub language: Language,
    /// Each voucher's number, short code and QR code text.
    pub vouchers: Vec<[String; 3]>,
}

/// Columns and rows per page. `CARD` is a voucher's size and `EDGE` its padding.
const GRID: (usize, usize) = (2, 5);
const CARD: (Length, Length) = (274_000, 156_000);
const EDGE: Length = 12_000;
/// Maximum side length of the QR code: 39 mm.
const CODE: Length = 110_000;

/// Returns the title, expiry template, short code label, and instructions for bearer and shop.
fn words(language: Language) -> [&'static str; 5] {
    match language {
        Language::En => [
            "Voucher",
            "Last day: {}",
            "Or put it on an account with this code:",
            "Like cash: hide both codes until you pay. Use it some days early.",
            "For shops of this bank, once and whole. Shops: trust your screen.",
        ],
        Language::Hi => [
            "वाउचर",
            "आख़िरी दिन: {}",
            "या इस कोड से खाते में डलवाएँ:",
            "नक़द जैसा है: देने तक दोनों कोड छिपाकर रखें। कुछ दिन पहले चला लें।",
            "इस बैंक की दुकानों में, एक बार और पूरा। दुकानदार: अपनी स्क्रीन को मानें।",
        ],
    }
}

/// Renders the sheet as a PDF with the system fonts.
///
/// # Errors
/// Fails if the sheet is invalid or a required font is missing.
pub fn write(sheet: &Sheet) -> Result<Vec<u8>, WriteError> {
    let (money, mut installed) = (Money::of(&sheet.currency)?, Database::new());
    let day = Day::parse(&sheet.last_day)?.long(sheet.language.words());
    let sum = money.grouped(sheet.each_minor);
    let sum = sum
        .split_once('.')
        .filter(|(_, part)| part.bytes().all(|it| it == b'0'))
        .map_or(&*sum, |(whole, _)| whole);
    let [title, last, short, holder, shop] = words(sheet.language);
    let said = [
        &one_line(&sheet.bank),
        title,
        &if sheet.currency == "INR" {
            format!("₹{sum}")
        } else {
            format!("{sum} {}", sheet.currency)
        },
        &fill_template(last, &[&day]),
        short,
        holder,
        shop,
    ];
    installed.load_system_fonts();
    let files = fonts::choose(
        &installed,
        &said.concat().chars().chain(' '..='~').chain(['…', '·']).collect(),
    )?;
    let fonts = Fonts::open(&files)?;
    let page = |vouchers: &[[String; 3]]| {
        let cards = vouchers
            .iter()
            .enumerate()
            .map(|(place, it)| card(place, said, it, &|text, style| fonts.width(text, style)));
        cards.collect::<Result<Vec<Page>, _>>().map(|it| it.concat())
    };
    draw::plain(
        &sheet.vouchers.chunks(GRID.0 * GRID.1).map(page).collect::<Result<Vec<_>, _>>()?,
        &fonts,
    )
}

fn card(
    place: usize,
    said: [&str; 7],
    [number, short_code, code]: &[String; 3],
    measure: Measure,
) -> Result<Page, WriteError> {
    let [bank, title, sum, last, short, holder, shop] = said;
    let left = (PAGE.0 - CARD.0 * GRID.0 as Length) / 2 + CARD.0 * (place % GRID.0) as Length;
    let top = (PAGE.1 - CARD.1 * GRID.1 as Length) / 2 + CARD.1 * (place / GRID.0) as Length;
    let fill =
        |x, y, width, height, ink| Mark::Fill { x: left + x, y: top + y, width, height, ink };
    let cuts = [
        (0, 0, CARD.0, 400),
        (0, CARD.1, CARD.0, 400),
        (0, 0, 400, CARD.1),
        (CARD.0, 0, 400, CARD.1),
    ];
    let mut marks: Page =
        cuts.map(|(x, y, width, height)| fill(x, y, width, height, Ink::Soft)).into();
    let (beside, across) = (CARD.0 - CODE - 3 * EDGE + 4_000, CARD.0 - 2 * EDGE);
    for (y, text, style, ink, room) in [
        (23_000, bank, bold(10_000), Ink::Seal, beside),
        (36_000, &format!("{title} {number}"), plain(8_500), Ink::Soft, beside),
        (66_000, sum, bold(26_000), Ink::Dark, beside),
        (82_000, last, plain(9_000), Ink::Dark, beside),
        (106_000, short, plain(7_500), Ink::Soft, beside),
        (121_000, short_code, bold(13_000), Ink::Dark, beside),
        (137_000, holder, plain(7_500), Ink::Dark, across),
        (147_500, shop, plain(7_500), Ink::Soft, across),
    ] {
        // Shrink long text to fit. Only the bank's name is ever truncated.
        let size = i64::from(style.size) * i64::from(room)
            / i64::from(measure(text, style).max(room) + 1)
            - 100;
        let style =
            Style { size: Length::try_from(size).unwrap_or(style.size).max(5_500), ..style };
        marks.push(Mark::Text {
            x: left + EDGE,
            y: top + y,
            text: fit(text, room, style, measure),
            style,
            ink,
            part: TextRole::Artifact,
        });
    }
    let code = QrCode::with_error_correction_level(code, EcLevel::M)
        .map_err(|why| WriteError::Failed(why.to_string()))?;
    let square = CODE / code.width() as Length;
    for (y, row) in (0..).zip(code.to_colors().chunks(code.width())) {
        let mut x = 0;
        for run in row.chunk_by(|one, other| one == other) {
            // Overlap the QR code's rows slightly, or PDF viewers draw light lines between them.
            let dark = fill(
                CARD.0 - EDGE - CODE + x * square,
                EDGE + y * square,
                square * run.len() as Length,
                square + 60,
                Ink::Black,
            );
            marks.extend((run[0] == Color::Dark).then_some(dark));
            x += run.len() as Length;
        }
    }
    Ok(marks)
}
