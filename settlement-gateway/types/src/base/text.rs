//! Removes from users' text what would break or reorder the line that it is placed in.

/// Returns whether `letter` is a Unicode bidirectional control character.
pub fn is_bidi_control(letter: char) -> bool {
    matches!(letter, '\u{061c}' | '\u{200e}' | '\u{200f}') || is_bidi_span(letter)
}

/// Returns whether `letter` opens or closes a bidirectional embedding, override or isolate. Unlike
/// a direction mark, these reorder the text that follows.
pub fn is_bidi_span(letter: char) -> bool {
    matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Replaces line breaks and tabs with spaces, and removes bidirectional controls.
pub fn one_line(text: &str) -> String {
    let parts = text.split(['\r', '\n', '\t']).filter(|it| !it.is_empty());
    Vec::from_iter(parts).join(" ").replace(is_bidi_control, "")
}
