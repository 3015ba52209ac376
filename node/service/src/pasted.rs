//! Normalisation of pasted text: strips the quotes, whitespace and invisible characters that
//! messengers, email and spreadsheets add.

use std::str::FromStr;

/// Returns whether a character is invisible: zero-width, a text direction mark or a soft hyphen.
pub fn is_invisible(character: char) -> bool {
    matches!(character, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}' | '\u{ad}')
}

fn is_trimmed(character: char) -> bool {
    character.is_whitespace() || is_invisible(character) || "\"'`“”‘’«»‹›<>".contains(character)
}

/// Trims the whitespace, quotes and invisible characters around pasted text.
pub fn pasted(text: &str) -> &str {
    text.trim_matches(is_trimmed)
}

/// Cleans a pasted ID, key or code: trims it, and removes all whitespace and invisible characters
/// inside.
pub fn pasted_whole(text: &str) -> String {
    let seen = |character: &char| !character.is_whitespace() && !is_invisible(*character);
    pasted(text).chars().filter(seen).collect()
}

/// Wraps user input in quotes for display, removing only control and invisible characters.
pub fn quoted(text: &str) -> String {
    let seen = |character: &char| !character.is_control() && !is_invisible(*character);
    format!("\"{}\"", text.chars().filter(seen).collect::<String>())
}

/// Decodes a text file in UTF-8, or in UTF-16 with a byte order mark. Returns `None` for other
/// encodings, such as legacy code pages.
pub fn text_of(bytes: &[u8]) -> Option<String> {
    let (text, _, is_malformed) = encoding_rs::UTF_8.decode(bytes);
    (!is_malformed).then(|| text.into_owned())
}

/// Parses a pasted ID or key, ignoring case, whitespace and UUID dashes.
///
/// # Errors
/// Returns the parse error of `T`.
pub fn parse<T: FromStr>(text: &str) -> Result<T, T::Err> {
    let whole = pasted_whole(text);
    whole
        .parse()
        .or_else(|error| without_dashes(&whole).to_ascii_lowercase().parse().map_err(|_| error))
}

/// Removes the dashes from an ID displayed as a UUID. Other text is returned unchanged.
pub fn without_dashes(text: &str) -> String {
    let parts: Vec<&str> = text.trim().split('-').collect();
    if parts.iter().map(|it| it.len()).eq([8, 4, 4, 4, 12]) {
        parts.concat()
    } else {
        text.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dashes_are_stripped_only_from_uuids() {
        assert_eq!(parse::<u128>(" 00000000-0000-0000-0000-000000000012"), Ok(12));
        assert!(parse::<u128>("1-2").is_err());
    }

    #[test]
    fn quotes_and_invisible_characters_are_trimmed() {
        assert_eq!(pasted("\u{feff} \u{201c}Ravi's Tea\u{201d}\r\n"), "Ravi's Tea");
        assert_eq!(pasted_whole("<1-ab\u{200b}cd\n ef>"), "1-abcdef");
        assert_eq!(pasted("\"\""), "");
    }

    #[test]
    fn text_decodes_from_utf8_and_utf16() {
        let text = "name = \"आशा\"\r\n";
        let wide = |mark: &[u8], unit: fn(u16) -> [u8; 2]| {
            let units = text.encode_utf16().flat_map(unit);
            mark.iter().copied().chain(units).collect::<Vec<u8>>()
        };
        for saved in [
            text.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            wide(b"\xff\xfe", u16::to_le_bytes),
            wide(b"\xfe\xff", u16::to_be_bytes),
        ] {
            assert_eq!(text_of(&saved).as_deref(), Some(text));
        }
        assert_eq!(text_of(b"caf\xe9"), None);
        assert_eq!(text_of(b"\xff\xfea"), None);
    }
}
