//! Cash transaction metadata: validation of the memo and paper slip number shown on statements, and
//! the reference format that identifies corrections in the books.

use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::bounds::MEMO_CHARS_MAX;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::text::one_line;
use hundi_service::money::plain_digit;

/// Maximum length of a paper slip's number, in characters.
const SLIP_CHARS_MAX: usize = 40;

/// Prefix that marks a transaction's 16-byte reference as correcting an earlier deposit or
/// withdrawal. Other references are random or hashes, so they will not match by accident.
const CORRECTION_PREFIX: [u8; 8] = *b"corrects";

/// Derives the reference for correction `number` (counted from 0) of the cash transaction `of`.
pub(crate) fn correction_reference(of: &[u8; 16], number: u8) -> [u8; 16] {
    let mut reference = [number; 16];
    reference[..8].copy_from_slice(&CORRECTION_PREFIX);
    reference[8..15].copy_from_slice(&blake3::derive_key("hundi 2026 corrected cash", of)[..7]);
    reference
}

/// Given the reference of any correction to a cash transaction, returns the reference of correction
/// 0, which identifies the whole series. Returns `None` if it is not a correction.
pub fn first_correction(reference: &[u8; 16]) -> Option<[u8; 16]> {
    let mut first = *reference;
    first[15] = 0;
    reference.starts_with(&CORRECTION_PREFIX).then_some(first)
}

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
