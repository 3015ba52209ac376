//! Decides whether two spellings name the same person.
//!
//! Customer search is too lenient for this. Relatives have neighbouring account numbers and similar
//! names, and a wrong link lets one take the other's savings.

use hundi_service::pasted::is_invisible;
use std::collections::BTreeSet;
use unicode_normalization::UnicodeNormalization;

/// Titles, grouped by meaning.
const TITLES: [&[&str]; 3] = [
    &["mr", "shri", "sri", "श्री"],
    &["mrs", "ms", "miss", "smt", "shrimati", "sau", "श्रीमती", "सौ"],
    &["dr", "डॉ"],
];

/// Ignores case, accents, punctuation, spacing and a title. Also accepts the surname first, and
/// middle names that are missing or abbreviated.
pub(crate) fn is_same_name(one: &str, other: &str) -> bool {
    let ((title, one), (other_title, other)) = (words(one), words(other));
    if one.is_empty() || title.zip(other_title).is_some_and(|(one, other)| one != other) {
        return false;
    }
    if one.concat() == other.concat() {
        return true;
    }
    let ([first, middle @ .., last], [other_first, other_middle @ .., other_last]) =
        (&one[..], &other[..])
    else {
        return false;
    };
    if (first, last) == (other_first, other_last) {
        let abbreviates = |short: &str, long: &str| {
            short == long || short.chars().count() == 1 && long.starts_with(short)
        };
        let agree = |(a, b): (&String, &String)| abbreviates(a, b) || abbreviates(b, a);
        return middle.is_empty()
            || other_middle.is_empty()
            || middle.len() == other_middle.len() && middle.iter().zip(other_middle).all(agree);
    }
    let is_surname_first = |a: &[String], b: &[String]| a.split_first() == b.split_last();
    is_surname_first(&one, &other) || is_surname_first(&other, &one)
}

/// Returns index keys for a name. Two names that [`is_same_name`] accepts share at least one.
pub(super) fn search_keys(name: &str) -> BTreeSet<String> {
    let (_, mut words) = words(name);
    let mut keys = BTreeSet::from([words.concat()]);
    if let [first, .., last] = &words[..] {
        keys.insert(format!("{first}{last}"));
    }
    words.sort();
    keys.insert(words.concat());
    keys
}

/// Splits a name into the group of its title, and its other words.
fn words(name: &str) -> (Option<usize>, Vec<String>) {
    let is_ignored = |it: &char| {
        matches!(it, '\u{300}'..='\u{36f}' | '\u{93c}' | '\'' | '’' | '`') || is_invisible(*it)
    };
    let plain = String::from_iter(name.nfkd().filter(|it| !is_ignored(it)));
    let plain = plain.to_lowercase().replace('&', " and ");
    let plain = plain.trim_start().trim_start_matches("m/s");
    let words = plain.split(|it: char| it.is_whitespace() || it.is_ascii_punctuation());
    let mut words = Vec::from_iter(words.filter(|it| !it.is_empty()).map(str::to_owned));
    let first = words.first().filter(|_| words.len() > 1);
    let title = first.and_then(|first| TITLES.iter().position(|it| it.contains(&first.as_str())));
    if title.is_some() {
        words.remove(0);
    }
    (title, words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_name_match() {
        for (one, other) in [
            ("Asha Patil", "SMT. ASHA  PATIL"),
            ("Asha Patil", "Patil, Asha"),
            ("Asha Patil", "Asha Ramesh Patil"),
            ("Asha R. Patil", "Asha Ramesh Patil"),
            ("Ravi’s Tea & Snacks", "M/s Ravis Tea and Snacks"),
            ("José Álvarez", "Jose Alvarez"),
            ("Ram Krishna", "Ramkrishna"),
            ("श्रीमती सुनीता देवी", "सुनीता देवी"),
        ] {
            assert!(is_same_name(one, other) && is_same_name(other, one), "{one}");
            assert!(!search_keys(one).is_disjoint(&search_keys(other)), "{one}");
        }
    }

    #[test]
    fn relatives_and_similar_names_differ() {
        for (one, other) in [
            ("Asha Patil", "Usha Patil"),
            ("Asha Patil", "A Patil"),
            ("Asha Patil", "Asha"),
            ("Ramesh Patil", "Asha Ramesh Patil"),
            ("Patil Ramesh", "Asha Ramesh Patil"),
            ("Ramesh Suresh Patil", "Suresh Ramesh Patil"),
            ("Asha Ramesh Patil", "Asha Suresh Patil"),
            ("Mr Kiran Rao", "Mrs Kiran Rao"),
            ("सुनीता देवी", "संगीता देवी"),
            ("-", "?"),
        ] {
            assert!(!is_same_name(one, other) && !is_same_name(other, one), "{one}");
        }
    }
}
