//! Removes personal data from another system's error message, for logs and other places that
//! erasure does not reach.

/// The fewest consecutive digits that may be an account or phone number.
const NUMBER_DIGITS_MIN: usize = 7;

/// Replaces e-mail addresses, account and phone numbers, and the words of `name`.
pub fn redact(text: &str, name: &str) -> String {
    let bare = |word: &str| word.trim_matches(|it: char| !it.is_alphanumeric()).to_lowercase();
    let names = Vec::from_iter(name.split_whitespace().map(bare).filter(|it| it.len() > 1));
    let is_personal = |word: &str| {
        word.contains('@')
            || names.contains(&bare(word))
            || word.split(|it: char| !it.is_ascii_digit()).any(|it| it.len() >= NUMBER_DIGITS_MIN)
    };
    let words = text.split_whitespace().map(|it| if is_personal(it) { "[redacted]" } else { it });
    Vec::from_iter(words).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redaction_removes_personal_data_and_keeps_codes_and_ip_addresses() {
        let text = "21211 from 203.0.113.70: OKAFOR, +2348031234567 ada@example.org 0690000031";
        assert_eq!(
            redact(text, "Ada Okafor"),
            "21211 from 203.0.113.70: [redacted] [redacted] [redacted] [redacted]"
        );
    }
}
