//! Fuzzy name search that tolerates missing accents, phonetic spellings, other scripts and
//! single-letter typos.

use unicode_normalization::UnicodeNormalization;

/// Minimum word length for typo tolerance. Shorter words would match too many names.
const TYPO_LETTERS_MIN: usize = 4;

/// A parsed search query: the words of a name, or prefixes of them.
#[derive(Debug)]
pub struct NameQuery {
    literal_words: Vec<String>,
    phonetic_words: Vec<PhoneticWord>,
    /// The query's words concatenated, to match names that are spaced differently.
    joined: PhoneticWord,
}

/// A query word with its unaccented spelling and phonetic keys.
#[derive(Debug)]
struct PhoneticWord {
    unaccented: String,
    sound: String,
    /// Whether the word is in Latin script.
    is_latin: bool,
    outline: String,
}

impl NameQuery {
    pub fn new(text: &str) -> Self {
        let written = normalise_name(text).split_whitespace().map(str::to_owned).collect();
        let plain = strip_accents(text);
        let phonetic = words(&plain).map(PhoneticWord::new).collect();
        Self {
            literal_words: written,
            phonetic_words: phonetic,
            joined: PhoneticWord::new(&words(&plain).collect::<String>()),
        }
    }

    /// Returns whether `name` contains every query word, in any order, ignoring case and apostrophe
    /// style.
    pub fn matches_literally(&self, name: &str) -> bool {
        let name = normalise_name(name);
        self.literal_words.iter().all(|word| name.contains(&**word))
    }

    /// Returns whether `name` is a fuzzy match, either word by word or with one word break added or
    /// removed: "De Souza" matches "D'Souza".
    pub fn matches_fuzzily(&self, name: &str) -> bool {
        let name = strip_accents(name);
        let words: Vec<&str> = words(&name).collect();
        let is_in = |word: &PhoneticWord| {
            words.iter().any(|other| {
                word.has_same_initial(other) && word.matches_fuzzily(other)
                    || word.matches_across_scripts(other)
            })
        };
        let count = self.phonetic_words.len();
        let is_joined = |length: usize| {
            let mut parts =
                words.windows(length).filter(|part| self.joined.has_same_initial(part[0]));
            parts.any(|part| self.joined.matches_fuzzily(&part.concat()))
        };
        count > 0
            && (self.phonetic_words.iter().all(is_in)
                || count > 1 && is_joined(count - 1)
                || is_joined(count + 1))
    }
}

impl PhoneticWord {
    fn new(word: &str) -> Self {
        Self {
            unaccented: word.to_owned(),
            sound: phonetic_key(word),
            is_latin: word.is_ascii(),
            outline: outline(word),
        }
    }

    /// Matches across scripts by comparing outlines: लक्ष्मी matches "Lakshmi".
    fn matches_across_scripts(&self, other: &str) -> bool {
        self.is_latin != other.is_ascii()
            && !self.outline.is_empty()
            && self.outline == outline(other)
    }

    /// Compares initial sounds, as a cheap filter before the full comparison.
    fn has_same_initial(&self, other: &str) -> bool {
        canonical_initial(other) == canonical_initial(&self.unaccented)
    }

    fn matches_fuzzily(&self, other: &str) -> bool {
        let is_slip = |one: &str, other: &str| {
            one.chars().count() >= TYPO_LETTERS_MIN && is_within_one_edit(one, other)
        };
        let sounds = phonetic_key(other);
        sounds.starts_with(&*self.sound)
            || is_slip(&self.unaccented, other)
            || is_slip(&self.sound, &sounds)
    }
}

/// Returns whether two whole names may be spellings of one: each is a fuzzy match of the other, and
/// they have the same numbers.
pub fn are_spelt_alike(one: &str, other: &str) -> bool {
    NameQuery::new(one).matches_fuzzily(other)
        && NameQuery::new(other).matches_fuzzily(one)
        && numbers(one) == numbers(other)
}

/// Lists a name's numbers: the digits of any script without leading zeros, and Roman numerals of
/// more than one letter, which cannot be initials.
fn numbers(name: &str) -> Vec<String> {
    let name = any_ascii::any_ascii(name).to_ascii_lowercase();
    let digits = name.split(|it: char| !it.is_ascii_digit()).filter(|it| !it.is_empty());
    let roman =
        words(&name).filter(|word| word.len() > 1 && word.chars().all(|it| "ivx".contains(it)));
    digits.map(|it| it.trim_start_matches('0')).chain(roman).map(str::to_owned).collect()
}

/// Normalises a name for comparison: lower case, straight apostrophes and Unicode NFC.
pub fn normalise_name(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    text.to_lowercase().replace('’', "'").nfc().collect()
}

/// Converts to lower case and strips marks that users often omit: accents and the Devanagari nukta.
fn strip_accents(text: &str) -> String {
    let is_mark = |letter: &char| matches!(letter, '\u{300}'..='\u{36f}' | '\u{93c}');
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    text.nfkd().filter(|letter| !is_mark(letter)).flat_map(char::to_lowercase).collect()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_separator = |letter: char| letter.is_whitespace() || "-.,/&()".contains(letter);
    text.split(is_separator).filter(|word| !word.is_empty())
}

/// Returns a phonetic key shared by spellings that sound alike: Lakshmi and Laxmi, Pooja and Puja,
/// मीरा and मिरा.
fn phonetic_key(word: &str) -> String {
    let mut phonetic = String::with_capacity(word.len());
    for letter in word.chars() {
        let (instead_of_last, letter) = match (phonetic.chars().next_back(), letter) {
            (Some('p'), 'h') => (true, 'f'),
            // Drop `h` after a consonant, because spellings often omit aspiration.
            (Some(last), 'h') if last.is_ascii_alphabetic() && !"aeiou".contains(last) => continue,
            (Some('k'), 's') => (true, 'x'),
            (Some('e'), 'e') => (true, 'i'),
            (Some('o'), 'o') => (true, 'u'),
            (_, letter) => (false, canonical_letter(letter)),
        };
        if instead_of_last {
            phonetic.pop();
        }
        // Collapse doubled letters.
        if !phonetic.ends_with(letter) {
            phonetic.push(letter);
        }
    }
    phonetic
}

/// Returns a word's transliterated consonants for matching across scripts. Indic scripts leave most
/// vowels unwritten, and can use one sign for both m and n. One consonant says too little, so a short
/// name keeps its vowels, except an `a` after the first letter: Asha is आशा, but not उषा.
fn outline(word: &str) -> String {
    let sound = phonetic_key(&any_ascii::any_ascii(word).to_ascii_lowercase());
    let mut letters: Vec<char> = sound.replace('n', "m").chars().collect();
    letters.retain(|letter| letter.is_ascii_alphabetic() && !"aeiou".contains(*letter));
    letters.dedup();
    if letters.len() < 2 {
        let is_written =
            |&(at, it): &(usize, char)| it.is_ascii_alphabetic() && (at == 0 || it != 'a');
        letters = sound.char_indices().filter(is_written).map(|it| it.1).collect();
        letters.dedup();
    }
    letters.into_iter().collect()
}

/// Maps letters that sound alike in any position to one canonical letter.
fn canonical_letter(letter: char) -> char {
    match letter {
        'y' => 'i',
        'w' => 'v',
        'z' => 'j',
        'q' => 'k',
        'ई' => 'इ',
        'ऊ' => 'उ',
        'ी' => 'ि',
        'ू' => 'ु',
        'ँ' => 'ं',
        letter => letter,
    }
}

/// Returns a word's canonical initial letter, which is equal for all words with the same phonetic
/// key.
fn canonical_initial(word: &str) -> Option<char> {
    word.chars().next().map(|letter| match canonical_letter(letter) {
        'p' => 'f',
        'e' => 'i',
        'o' => 'u',
        'x' => 'k',
        letter => letter,
    })
}

/// Returns whether two words differ by at most one insertion, deletion, substitution or adjacent
/// transposition.
fn is_within_one_edit(one: &str, other: &str) -> bool {
    let same = one.chars().zip(other.chars()).take_while(|(one, other)| one == other);
    let begin: usize = same.map(|(letter, _)| letter.len_utf8()).sum();
    let (one, other) = (&one[begin..], &other[begin..]);
    let ((first, behind), (other_first, other_behind)) =
        (split_first_char(one), split_first_char(other));
    let is_turned = || {
        let ((second, end), (other_second, other_end)) =
            (split_first_char(behind), split_first_char(other_behind));
        first == other_second && second == other_first && end == other_end
    };
    behind == other_behind || behind == other || one == other_behind || is_turned()
}

fn split_first_char(text: &str) -> (Option<char>, &str) {
    let mut letters = text.chars();
    (letters.next(), letters.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phonetic_spellings_match_name() {
        for (query, name) in [
            ("Laxmi", "Lakshmi Devi"),
            ("lakshmi", "Laxmi Stores"),
            ("Lakhsmi", "Lakshmi"),
            ("pooja", "Puja"),
            ("Jose", "José Álvarez"),
            ("josé alvares", "Jose Alvarez"),
            ("Chaudhary", "Choudhary"),
            ("Meera Verma", "Mira Varma"),
            ("verma asha", "Asha Varma"),
            ("Asah", "Asha"),
            ("मिरा", "मीरा"),
            ("सडक", "सड़क की दुकान"),
            ("रवि", "रवी की चाय"),
            ("ईशा", "इशा"),
            ("Eesha", "Isha"),
            ("Lakshmi Devi", "लक्ष्मी देवी"),
            ("लक्ष्मी", "Laxmi"),
            ("Rajarajeshwari", "राजराजेश्वरी"),
            ("Sangita", "संगीता"),
            ("Asha", "आशा पाटिल"),
            ("आशा", "Asha Patil"),
            ("Usha", "उषा"),
            ("उमा", "Uma"),
            ("Om", "ओम"),
            ("Jaya", "जया"),
            ("Meena", "मीना"),
            ("Riya", "रिया"),
            ("kumar", "குமார்"),
            ("Fulan", "Phoolan"),
            ("de souza", "Maria D'Souza"),
            ("maria de souza", "Maria D’Souza"),
            ("dsouza", "De Souza"),
            ("ram krishna", "Ramkrishna Stores"),
            ("ramkrishna", "Ram Krishna"),
        ] {
            assert!(NameQuery::new(query).matches_fuzzily(name), "{query} {name}");
        }
    }

    #[test]
    fn different_names_do_not_match() {
        for (query, name) in [
            ("Ram", "Raj"),
            ("Lakshmi", "Laksh"),
            ("Asha Verma", "Asha Sharma"),
            ("Sunita", "Sangita"),
            ("Asha", "Usha"),
            ("de souza", "Deepa Sinha"),
            ("-", "Asha"),
            ("", "Asha"),
            ("रवि", "राम"),
            ("Ravi", "राम"),
            ("Asha", "उषा"),
            ("आशा", "Isha"),
        ] {
            assert!(!NameQuery::new(query).matches_fuzzily(name), "{query} {name}");
        }
    }

    #[test]
    fn names_that_differ_in_a_number_are_not_spelt_alike() {
        for (one, other, expected) in [
            ("V3", "V33", false),
            ("Ward 3", "Ward 4", false),
            ("Ward3", "Ward4", false),
            ("Rampur", "Rampur2", false),
            ("Ward 1-2", "Ward 12", false),
            ("Ward I", "Ward II", false),
            ("Ward II", "Ward III", false),
            ("वार्ड ३", "वार्ड ३३", false),
            ("Rampur", "Rampoor", true),
            ("Rampur 3", "Rampoor 3", true),
            ("Ward03", "Ward3", true),
            ("Lakshmi Devi", "लक्ष्मी देवी", true),
        ] {
            assert_eq!(are_spelt_alike(one, other), expected, "{one} {other}");
            assert_eq!(are_spelt_alike(other, one), expected, "{other} {one}");
        }
    }

    #[test]
    fn literal_match_ignores_word_order_and_apostrophe_style() {
        for (query, name) in [("ash", "Asha"), ("tea ravi's", "Ravi’s Tea"), ("", "Asha")] {
            assert!(NameQuery::new(query).matches_literally(name), "{query} {name}");
        }
    }

    #[test]
    fn composed_and_decomposed_unicode_letters_are_equal() {
        for (one, two) in [("Jos\u{e9}", "JOSE\u{301}"), ("\u{958}", "\u{915}\u{93c}")] {
            assert_eq!(normalise_name(one), normalise_name(two));
            assert!(
                NameQuery::new(one).matches_literally(two)
                    && NameQuery::new(two).matches_literally(one),
                "{one}"
            );
        }
    }

    #[test]
    fn typo_tolerance_allows_one_edit_but_not_two() {
        for (one, other) in [("ravi", "rav"), ("ravi", "ravis"), ("ravi", "rani"), ("ravi", "rvai")]
        {
            assert!(
                is_within_one_edit(one, other) && is_within_one_edit(other, one),
                "{one} {other}"
            );
        }
        for (one, other) in [("ravi", "ra"), ("ravi", "arvia"), ("ravi", "vari"), ("ravi", "")] {
            assert!(
                !is_within_one_edit(one, other) && !is_within_one_edit(other, one),
                "{one} {other}"
            );
        }
    }
}
