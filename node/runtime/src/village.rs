//! Village names. Nodes with the same name replicate each other's records by radio, whichever bank
//! they belong to, so equivalent spellings must map to the same ID.

use hundi_service::pasted::is_invisible;
use std::fmt;
use std::str::FromStr;
use thiserror::Error;
use unicode_normalization::UnicodeNormalization;

/// Maximum length of a name, in characters.
const CHARS_MAX: usize = 64;

/// A village's name, as it was typed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VillageName(String);

/// The text is not a valid village name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("a village's name is one line of at most {CHARS_MAX} characters, with a letter or digit")]
pub struct VillageNameError;

impl VillageName {
    /// Returns the name in Unicode NFKC and lower case, without joiners, spaces, commas and full
    /// stops.
    pub fn canonical(&self) -> String {
        let is_ignored = |it| matches!(it, '\u{200c}' | '\u{200d}' | ' ' | ',' | '.');
        self.0.replace(is_ignored, "").nfkc().flat_map(char::to_lowercase).collect()
    }

    /// Returns the village ID that nodes exchange: a hash of the canonical name.
    pub fn id(&self) -> [u8; 8] {
        let hash = blake3::derive_key("hundi v1 village", self.canonical().as_bytes());
        std::array::from_fn(|at| hash[at])
    }
}

impl FromStr for VillageName {
    type Err = VillageNameError;

    /// Collapses white space, and removes invisible characters that often come with pasted text.
    fn from_str(text: &str) -> Result<Self, VillageNameError> {
        // Indian scripts need the joiners.
        let is_mark = |it| is_invisible(it) && !matches!(it, '\u{200c}' | '\u{200d}');
        let name = text.replace(is_mark, "").split_whitespace().collect::<Vec<_>>().join(" ");
        let is_valid = name.chars().count() <= CHARS_MAX
            && name.contains(char::is_alphanumeric)
            && !name.contains(char::is_control);
        is_valid.then_some(Self(name)).ok_or(VillageNameError)
    }
}

impl fmt::Display for VillageName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(text: &str) -> [u8; 8] {
        text.parse::<VillageName>().unwrap().id()
    }

    #[test]
    fn equivalent_spellings_of_village_name_give_same_id() {
        for text in ["rampur khurd", " RAMPUR\u{a0} Khurd\r\n", "\u{feff}\u{200e}Rampur Khurd"] {
            assert_eq!(id(text), id("Rampur Khurd"), "{text:?}");
        }
        // Devanagari: precomposed or combining nukta, and with or without a zero-width joiner.
        assert_eq!(id("\u{95b}ीरकपुर"), id("ज\u{93c}ीरकपुर"));
        assert_eq!(id("बस्\u{200d}ती"), id("बस्ती"));
        assert_eq!(id("Rampur,Sitapur."), id("Ram pur Sitapur"));
        assert_ne!(id("Rampur"), id("Rampur Khurd"));
    }

    #[test]
    fn invalid_village_names_are_rejected() {
        for text in ["", " ", "..", "a\0b", &"x".repeat(CHARS_MAX + 1)] {
            assert_eq!(text.parse::<VillageName>(), Err(VillageNameError), "{text:?}");
        }
    }
}
