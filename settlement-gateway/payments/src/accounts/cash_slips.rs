//! Cash transaction metadata: validation of the memo and paper slip number shown on statements.

use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::bounds::MEMO_CHARS_MAX;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::text::one_line;
use hundi_service::money::plain_digit;

/// Maximum length of a paper slip's number, in characters.
const SLIP_CHARS_MAX: usize = 40;

/// Normalises and validates a one-line payment memo. A blank memo becomes `None`.
pub fn parse_memo(text: Option<String>) -> Result<Option<String>, Problem> {
    let text = text.map(|it| one_line(it.trim())).filter(|text| !text.is_empty());
    match text {
        Some(text) if text.chars().count() > MEMO_CHARS_MAX => {
            let detail = format!("a note can have at most {MEMO_CHARS_MAX} characters");
            Err(Problem::input(detail).with_code(ErrorCode::Memo))
        }
        Some(text) if text.contains(char::is_control) => {
            Err(Problem::input("a note must not contain control characters")
                .with_code(ErrorCode::Memo))
        }
        text => Ok(text),
    }
}

/// Normalises and validates a slip number: letters, digits, `-`, `/` and `.` only.
pub fn parse_slip(text: &str) -> Result<String, Problem> {
    // Convert digits of other scripts to ASCII, so that the number does not depend on the keyboard.
    let slip: String = text.trim().chars().map(plain_digit).collect();
    let is_part = |letter: char| letter.is_alphanumeric() || "-/.".contains(letter);
    if slip.is_empty() || slip.chars().count() > SLIP_CHARS_MAX || !slip.chars().all(is_part) {
        let detail = format!(
            "{text:?} is not a valid slip number: use only letters, digits, - / and . (at most {SLIP_CHARS_MAX} characters)"
        );
        return Err(Problem::input(detail).with_code(ErrorCode::Slip));
    }
    Ok(slip)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slip_number_is_normalised_and_invalid_input_rejected() {
        for text in ["118", " 2026/118 "] {
            assert_eq!(parse_slip(text).unwrap(), text.trim());
        }
        assert_eq!(parse_slip("११८").unwrap(), "118");
        for text in ["", "1 2", "1%", "1_2", "\"1\"", &"1".repeat(41)] {
            assert!(parse_slip(text).is_err(), "{text}");
        }
    }
}
