//! Handles of payment aliases, such as `@asha.tea`: validation, generation and recognition in pasted
//! text.

use hundi_ledger::id::NetworkId;
use hundi_service::money::plain_digit;
use hundi_service::pasted::{is_invisible, pasted};
use unicode_normalization::UnicodeNormalization;

const CHARS_MIN: usize = 3;
/// Maximum length of a handle, in characters. It is shorter than an account ID, so that the two
/// cannot be confused.
const CHARS_MAX: usize = 30;
/// Maximum number of digits in a handle: enough for a year, too few for a phone number.
const DIGITS_MAX: usize = 4;
/// Letters for generated handles: no vowels, so that they spell no words, and no look-alike
/// letters.
const ALPHABET: &[u8; 16] = b"bcdfghjkmnprstwz";
/// Reserved handles, which could be used to impersonate the bank.
const RESERVED: [&str; 9] =
    ["admin", "bank", "customercare", "help", "hundi", "kyc", "refund", "security", "support"];
/// Prefix of the handle in a payment link. Wallets of every release open such a link on the payment
/// screen.
const LINK_MARK: &str = "pay=@";

/// A valid handle in lower case, without the `@`. It implements neither `Debug` nor `Display`, which
/// keeps it out of logs.
#[derive(Clone)]
pub struct Handle(String);

/// The form in which a handle appears in user input, from most to least explicit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Form {
    /// A payment link, with its host if it has one.
    Link(Option<String>),
    /// A handle with an `@`, alone or in a message.
    Marked,
    /// A handle without its `@`.
    Bare,
    /// Only letters and spaces, which could equally be a person's name.
    Name,
}

fn is_separator(letter: char) -> bool {
    matches!(letter, '.' | '-' | '_')
}

/// Undoes the changes that keyboards, messengers and URL encoding make to a handle.
fn normalise(text: &str) -> String {
    let plain = |letter| match letter {
        '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
        letter => plain_digit(letter).to_ascii_lowercase(),
    };
    let text: String = pasted(text).nfkc().filter(|it| !is_invisible(*it)).map(plain).collect();
    text.replace("%40", "@").replace("%3d", "=").replace("%23", "#")
}

/// Returns a handle's canonical form, without separators and with look-alike characters merged.
/// Handles with the same canonical form are equal.
fn skeleton(text: &str) -> String {
    text.replace(is_separator, "").replace('0', "o").replace('1', "l")
}

impl Handle {
    /// Parses a text that holds only a handle, with or without `@`. Spaces count as separators.
    pub fn parse(text: &str) -> Option<Self> {
        let text = normalise(text);
        let words: Vec<_> = text.trim_start_matches('@').split_whitespace().collect();
        let text = words.join(".").replace("..", ".");
        let text = text.trim_end_matches(is_separator);
        let is_valid = text.len() <= CHARS_MAX
            && skeleton(text).len() >= CHARS_MIN
            && text.starts_with(|it: char| it.is_ascii_lowercase())
            && text.chars().all(|it| it.is_ascii_alphanumeric() || is_separator(it))
            && text.chars().filter(char::is_ascii_digit).count() <= DIGITS_MAX;
        is_valid.then(|| Self(text.to_owned()))
    }

    /// Finds the handle in a typed or pasted text. Returns `None` if it mentions several.
    pub fn find(text: &str) -> Option<(Self, Form)> {
        let text = normalise(text);
        let leading = |rest: &str| {
            Self::parse(rest.split(|it: char| !it.is_alphanumeric() && !is_separator(it)).next()?)
        };
        if let Some((before, rest)) = text.rsplit_once(LINK_MARK) {
            let url = before.rsplit(char::is_whitespace).next().unwrap_or_default();
            return Some((leading(rest)?, Form::Link(host(url))));
        }
        // "@asha tea" is one handle, but "@asha.tea is mine" is a message.
        let is_message = text.split_once(char::is_whitespace).is_some_and(|(first, _)| {
            first.starts_with('@') && first.trim_end_matches(is_separator).contains(is_separator)
        });
        if let Some(handle) = Self::parse(&text).filter(|_| !is_message) {
            let form = if text.starts_with('@') {
                Form::Marked
            } else if text.chars().all(|it| it.is_alphabetic() || it.is_whitespace()) {
                Form::Name
            } else {
                Form::Bare
            };
            return Some((handle, form));
        }
        // An `@` inside a word belongs to an e-mail or UPI address.
        let (before, rest) = text.split_once('@')?;
        let is_mention = !before.ends_with(char::is_alphanumeric) && !rest.contains('@');
        Some((leading(rest).filter(|_| is_mention)?, Form::Marked))
    }

    /// Generates a handle with 48 random bits, such as `kdtm-wzrb-pgnf`.
    pub fn generate(random: [u8; 16]) -> Self {
        let letters = random.map(|it| ALPHABET[usize::from(it % 16)]);
        Self(letters.chunks(4).take(3).map(String::from_utf8_lossy).collect::<Vec<_>>().join("-"))
    }

    pub fn is_reserved(&self, bank_name: &str) -> bool {
        let bank = Self::parse(bank_name).map(|it| it.0).unwrap_or_default();
        RESERVED.into_iter().chain([bank.as_str()]).any(|it| skeleton(it) == skeleton(&self.0))
    }

    /// Returns the hash that represents the handle in the journal and in look-ups.
    pub fn digest(&self, network: &NetworkId) -> [u8; 16] {
        let material = [&network.0[..], skeleton(&self.0).as_bytes()].concat();
        let hash = blake3::derive_key("hundi 2026 alias handle", &material);
        std::array::from_fn(|at| hash[at])
    }

    /// Returns the handle as customers see it, with the `@`.
    pub fn text(&self) -> String {
        format!("@{}", self.0)
    }

    /// Returns the URL fragment of the handle's payment link. It is also accepted on its own as a
    /// payee, and is never mistaken for a contact's name.
    pub fn fragment(&self) -> String {
        format!("{LINK_MARK}{}", self.0)
    }
}

/// Returns a URL's host and port in lower case. The scheme is optional.
pub fn host(url: &str) -> Option<String> {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    rest.split(['/', '?', '#']).next().filter(|it| !it.is_empty()).map(str::to_ascii_lowercase)
}
