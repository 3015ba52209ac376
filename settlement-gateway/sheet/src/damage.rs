//! Recognises what spreadsheets and typists put in place of a value.

/// Spreadsheets keep this many digits of a number, and turn the rest into zeros.
const KEPT_DIGITS: usize = 15;
const MONTHS: &str = "january february march april may june july august september october \
                      november december जनवरी फरवरी फ़रवरी मार्च अप्रैल मई जून जुलाई अगस्त सितंबर अक्टूबर \
                      अक्तूबर नवंबर दिसंबर";
const NO_VALUE: [&str; 6] = ["", "-", "--", "–", "—", "n/a"];
/// Words for no value that can also be names.
const NO_VALUE_WORDS: [&str; 7] = ["na", "n.a.", "n.a", "nil", "none", "null", "nan"];
const DITTO_MARKS: [&str; 11] =
    ["\"", "''", "”", "“", "〃", ",,", "-\"-", "-do-", "--do--", "ditto", "same as above"];

fn is_among(words: &[&str], text: &str) -> bool {
    words.iter().any(|it| text.eq_ignore_ascii_case(it))
}

pub(crate) fn is_blank(text: &str, is_name: bool) -> bool {
    is_among(&NO_VALUE, text)
        || is_among(&NO_VALUE_WORDS, text) && (!is_name || text.eq_ignore_ascii_case("null"))
}

pub(crate) fn is_ditto_mark(text: &str) -> bool {
    is_among(&DITTO_MARKS, text)
}

/// Matches a formula, its failure (`#REF!`, `#N/A`, `Err:502`), and a column's overflow (`####`).
pub(crate) fn is_error_value(text: &str) -> bool {
    let is_error = |rest: &str| {
        rest.ends_with(['!', '?']) || is_among(&["N/A", "NV"], rest) || rest.starts_with('#')
    };
    text.strip_prefix('#').is_some_and(is_error)
        || text.strip_prefix("Err:").is_some_and(is_digits)
        || text.starts_with('=')
}

/// Matches the marks that replace letters which a file's encoding lacks.
pub(crate) fn has_lost_letters(text: &str) -> bool {
    text.contains("??") || text.contains('\u{fffd}')
}

pub(crate) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit())
}

/// Matches `1.23E+11`, but not a code such as `12E4`.
pub(crate) fn is_scientific(text: &str) -> bool {
    text.split_once(['E', 'e']).is_some_and(|(mantissa, exponent)| {
        is_digits(&mantissa.replace(['.', ','], ""))
            && is_digits(exponent.trim_start_matches('+'))
            && (exponent.starts_with('+') || !is_digits(mantissa))
    })
}

/// For a number that is too long for a spreadsheet, returns whether its end is all zeros.
pub(crate) fn ends_rounded(text: &str) -> Option<bool> {
    let is_long = is_digits(text) && text.len() > KEPT_DIGITS && !text.starts_with('0');
    is_long.then(|| text[KEPT_DIGITS..].bytes().all(|it| it == b'0'))
}

/// Matches the dates that a spreadsheet makes of a number such as `12/3`: `12-Mar`, `Mar-12`,
/// `12/03/27` or `2027-03-12 00:00:00`.
pub(crate) fn is_date(text: &str) -> bool {
    let lower = text.to_lowercase();
    let day =
        lower.rsplit_once([' ', 't']).filter(|it| it.1.contains(':')).map_or(&*lower, |it| it.0);
    let parts = Vec::from_iter(day.split(['-', '/', '.', ' ', ',']).filter(|it| !it.is_empty()));
    let is_month =
        |word: &&str| word.len() >= 3 && MONTHS.split_whitespace().any(|it| it.starts_with(*word));
    let is_year = |it: &str| {
        is_digits(it) && (it.len() == 2 || it.len() == 4 && ["19", "20"].contains(&&it[..2]))
    };
    let within =
        |it: &str, max| it.len() <= 2 && it.parse().is_ok_and(|it: u8| (1..=max).contains(&it));
    match parts[..] {
        [_, _] | [_, _, _] if parts.iter().filter(|it| is_month(it)).count() == 1 => {
            parts.iter().all(|it| is_month(it) || within(it, 31) || is_year(it))
        }
        [a, b, c] => {
            is_year(c) && (within(a, 31) && within(b, 12) || within(a, 12) && within(b, 31))
                || is_year(a) && within(b, 12) && within(c, 31)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_told_from_member_numbers() {
        for text in [
            "12-Mar",
            "Mar-45",
            "12-Oct-27",
            "12/03/27",
            "3/12/2027",
            "2027-03-12 00:00:00",
            "12-मार्च",
        ] {
            assert!(is_date(text), "{text}");
        }
        for text in ["12/3", "12", "M-12", "MAR-1045", "145/3/2019", "SB/12/3", "12/3/456", "१२"]
        {
            assert!(!is_date(text), "{text}");
        }
    }

    #[test]
    fn error_values_are_told_from_numbers_with_a_hash() {
        for text in ["#REF!", "#N/A", "#DIV/0!", "#NAME?", "#####", "Err:502", "=A1&B1"] {
            assert!(is_error_value(text), "{text}");
        }
        assert!(!is_error_value("#12") && !is_error_value("#1 Tea Stall"));
    }
}
