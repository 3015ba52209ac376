//! Text sanitising and truncation for untrusted names and memos.

use unicode_segmentation::UnicodeSegmentation;

/// Collapses whitespace and control characters, strips byte order marks and bidirectional
/// overrides, and replaces characters that XML forbids. Keeps the joiners that Hindi needs.
pub(crate) fn one_line(text: &str) -> String {
    let mut line = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '\u{feff}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {}
            '\u{fffe}' | '\u{ffff}' => line.push('\u{fffd}'),
            space if space.is_whitespace() || space.is_control() => {
                if !line.is_empty() && !line.ends_with(' ') {
                    line.push(' ');
                }
            }
            other => line.push(other),
        }
    }
    line.truncate(line.trim_end().len());
    line
}

/// Truncates text to `units_max` UTF-16 code units at a grapheme boundary, ending it with `…`.
pub(crate) fn shorten(text: &str, units_max: usize) -> String {
    let units = |text: &str| text.encode_utf16().take(units_max + 1).count();
    if units(text) <= units_max {
        return text.to_owned();
    }
    let mut room = units_max.saturating_sub(1);
    let fits = |letter: &&str| {
        let left = room.checked_sub(units(letter));
        room = left.unwrap_or_default();
        left.is_some()
    };
    let begin: String = text.graphemes(true).take_while(fits).collect();
    format!("{}…", begin.trim_end())
}

/// Groups an account number in fours: `3f2a 91bc`.
pub(crate) fn in_fours(number: &str) -> String {
    let mut text = String::new();
    for (at, digit) in one_line(number).chars().enumerate() {
        if at > 0 && at % 4 == 0 {
            text.push(' ');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sanitising_removes_line_breaks_and_bidi_overrides() {
        for (text, line) in [
            ("  Asha\t \r\nVerma\u{0} ", "Asha Verma"),
            ("\u{202e}olleh\u{2069}", "olleh"),
            ("a\u{ffff}b", "a\u{fffd}b"),
            ("क\u{94d}\u{200d}ष 🌸", "क\u{94d}\u{200d}ष 🌸"),
            ("\u{1}\u{1b}\u{85}", ""),
        ] {
            assert_eq!(one_line(text), line, "{text:?}");
        }
    }

    #[test]
    fn long_text_is_truncated_at_grapheme_boundary() {
        assert_eq!(shorten("Asha", 4), "Asha");
        assert_eq!(shorten("Asha Verma", 6), "Asha…");
        assert_eq!(shorten("नमस्ते", 5), "नम…");
        assert_eq!(shorten("🌸🌸🌸", 4), "🌸…");
        assert_eq!(shorten(&"e\u{301}".repeat(9), 4), "e\u{301}…");
        assert_eq!(in_fours("3f2a91bc7"), "3f2a 91bc 7");
    }
}
