//! PDF export. `layout` positions content, `fonts` shapes and measures text, `tags` adds structure
//! for screen readers, and `draw` writes the file.

mod draw;
mod fonts;
mod layout;
pub mod overview;
mod tags;
pub mod vouchers;

use crate::{Statement, WriteError};
use fontdb::Database;

/// Renders the statement with the system fonts.
pub(crate) fn write(statement: &Statement) -> Result<Vec<u8>, WriteError> {
    let mut installed = Database::new();
    installed.load_system_fonts();
    write_with(statement, &installed)
}

fn write_with(statement: &Statement, installed: &Database) -> Result<Vec<u8>, WriteError> {
    let files = fonts::choose(installed, &layout::letters(statement))?;
    let fonts = fonts::Fonts::open(&files)?;
    let pages = layout::lay_out(statement, &|text, style| fonts.width(text, style))?;
    draw::draw(statement, &pages, &fonts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Account, Kind, Language, Line};

    pub(super) fn statement(name: &str) -> Statement {
        let line = Line {
            date: "2026-12-01".to_owned(),
            time: "14:05".to_owned(),
            kind: Kind::Payment,
            other: name.to_owned(),
            memo: "\u{202e}😀漢\u{0}\u{11b00}".to_owned(),
            slip: String::new(),
            recovered: false,
            refund_of: String::new(),
            payment_id: String::new(),
            by_bank: false,
            change_minor: -500,
            balance_minor: 500,
            id: "6f".to_owned(),
        };
        Statement {
            bank: "Village Bank".to_owned(),
            time_zone: "Asia/Kolkata".to_owned(),
            from: "2026-12-01".to_owned(),
            to: "2026-12-31".to_owned(),
            made_at: "2027-01-01T09:00:00+05:30".to_owned(),
            language: Language::En,
            accounts: vec![Account {
                account: "3f2a91bc77aa00115d0c2be49a01f7e3".to_owned(),
                name: name.to_owned(),
                currency: "INR".to_owned(),
                opening_minor: 1_000,
                closing_minor: 500,
                lines: vec![line; 100],
                days: Vec::new(),
            }],
        }
    }

    #[test]
    fn missing_font_error_names_package_to_install() {
        let error = write_with(&statement("Asha"), &Database::new()).unwrap_err();
        assert_eq!(error, WriteError::Font);
        assert!(error.to_string().contains("fonts-noto-core"), "{error}");
    }

    #[test]
    fn missing_font_is_error_for_hindi_but_not_other_scripts() {
        let mut installed = Database::new();
        installed.load_fonts_dir("/usr/share/fonts/truetype/dejavu");
        if installed.is_empty() {
            return eprintln!("not tested: DejaVu is not installed");
        }
        assert_eq!(write_with(&statement("आशा"), &installed), Err(WriteError::Font));
        assert!(write_with(&statement("Asha 漢字"), &installed).is_ok());
    }

    #[test]
    fn pdf_with_hindi_text_is_small_and_deterministic() {
        let mixed = statement("Asha आशा वर्मा & Söhne");
        match write(&mixed) {
            Err(WriteError::Font) => eprintln!("not tested: this machine has no font for Hindi"),
            written => {
                let file = written.unwrap();
                assert!(file.starts_with(b"%PDF-1.7"));
                assert!(file.len() < 200_000, "{} bytes: fonts are not cut down", file.len());
                assert_eq!(write(&mixed).as_ref(), Ok(&file));
            }
        }
    }

    #[test]
    fn pdf_is_tagged_for_screen_readers_in_both_languages() {
        for (language, tag) in [(Language::En, "en"), (Language::Hi, "hi")] {
            let mut statement = Statement { language, ..statement("Asha आशा") };
            for line in &mut statement.accounts[0].lines {
                line.memo = "चाय".to_owned();
            }
            let file = match write(&statement) {
                Err(WriteError::Font) => return eprintln!("not tested: no font for Hindi"),
                written => written.unwrap(),
            };
            let has = |text: &str| file.windows(text.len()).any(|part| part == text.as_bytes());
            assert!(has("/StructTreeRoot") && has(&format!("/Lang({tag})")), "{tag}");
            assert!(has("pdfuaid:part"), "{tag}: it is no PDF/UA");
        }
    }
}
