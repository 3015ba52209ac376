//! Printable HTML pages in all of the wallet's languages.

use crate::pages::{WALLET, Words};

/// Replaces each placeholder in `page` with its HTML. Uses a single pass, so placeholders inside
/// substituted values are not expanded.
pub fn fill(page: &str, marks: &[(&str, String)]) -> String {
    let filled = |piece: &str| {
        let found = marks.iter().find_map(|(mark, html)| Some((piece.strip_suffix(mark)?, html)));
        found.map_or_else(|| piece.to_owned(), |(before, html)| format!("{before}{html}"))
    };
    page.split_inclusive('}').map(filled).collect()
}

/// Renders the wallet strings `names` in every language: an `outer` element per language,
/// containing an `inner` element per string.
pub fn in_all_languages(outer: &str, inner: &str, names: &[&str]) -> String {
    let language = |(tag, words): (&str, Words)| {
        let texts = names.iter().filter_map(|name| words.get(*name));
        let texts: Vec<_> =
            texts.map(|text| format!("<{inner}>{}</{inner}>", escape(text))).collect();
        format!("<{outer} lang=\"{tag}\">{}</{outer}>\n", texts.concat())
    };
    WALLET.languages().into_iter().map(language).collect()
}

/// Escapes text for HTML.
pub fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn template_values_are_html_escaped_and_not_expanded_again() {
        let marks = [("{name}", escape("<b>\"{bank}\" & Co")), ("{bank}", "Sahakari".to_owned())];
        let filled = fill("p { top: 0 } {name}, {bank}.", &marks);
        assert_eq!(filled, "p { top: 0 } &lt;b&gt;&quot;{bank}&quot; &amp; Co, Sahakari.");
    }
}
