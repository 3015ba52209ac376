//! Input validation for names, notes, e-mail addresses and return URLs.

use super::error::Problem;
use crate::base::bounds::ACCOUNT_NAME_BYTES_MAX;
use crate::base::error_code::ErrorCode;
use crate::dto::refunds::Metadata;
use hundi_node::pasted::pasted;
use std::net::IpAddr;
use webauthn_rs::prelude::Url;

/// Returns whether `letter` is a Unicode bidirectional control character.
pub(crate) fn is_bidi_control(letter: char) -> bool {
    matches!(letter, '\u{061c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Trims and validates the name of a person or account.
pub(crate) fn name(text: &str) -> Result<String, Problem> {
    line(text, "name", ACCOUNT_NAME_BYTES_MAX)
}

/// Trims and validates a non-empty, single-line field. `what` names the field in errors.
pub(crate) fn line(text: &str, what: &str, bytes_max: usize) -> Result<String, Problem> {
    let line = text.trim();
    if line.is_empty() {
        return Err(Problem::input(format!("the {what} must not be empty")));
    }
    if line.len() > bytes_max {
        let fits = |(at, letter): &(usize, char)| at + letter.len_utf8() <= bytes_max;
        let fit = line.char_indices().take_while(fits).count();
        return Err(Problem::input(format!(
            "this {what} is too long: only the first {fit} characters fit"
        )));
    }
    if line.contains(char::is_control) || line.contains(is_bidi_control) {
        let detail = format!("the {what} must be one line, without invisible characters");
        return Err(Problem::input(detail));
    }
    Ok(line.to_owned())
}

const RETURN_URL_BYTES_MAX: usize = 2_000;

/// Validates a URL to which the hosted checkout sends the payer, and normalises it as a browser
/// would. `field` names it in errors.
pub(crate) fn return_url(text: &str, field: &str) -> Result<String, Problem> {
    let invalid =
        |rule: &str| Problem::input(format!("{field} must {rule}")).with_code(ErrorCode::ReturnUrl);
    // Browsers drop or rewrite these, so the URL would not lead where it appears to.
    if text.contains(|it: char| {
        it.is_whitespace() || it.is_control() || is_bidi_control(it) || it == '\\'
    }) {
        return Err(invalid(
            "not contain spaces, backslashes or invisible characters: percent-encode them",
        ));
    }
    let url = Url::parse(text)
        .map_err(|_| invalid("be an absolute URL, such as https://shop.example/thanks"))?;
    let host = url.host_str().unwrap_or_default();
    let is_loopback = host == "localhost"
        || host.trim_matches(['[', ']']).parse().is_ok_and(|it: IpAddr| it.is_loopback());
    if url.scheme() != "https" && !(url.scheme() == "http" && is_loopback) {
        return Err(invalid("use https, or http with localhost or a loopback address"));
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err(invalid("not contain a user name or password"));
    }
    if url.as_str().len() > RETURN_URL_BYTES_MAX {
        return Err(invalid(&format!("be at most {RETURN_URL_BYTES_MAX} bytes long")));
    }
    Ok(url.into())
}

const METADATA_KEYS_MAX: usize = 20;
const METADATA_KEY_BYTES_MAX: usize = 40;
const METADATA_VALUE_BYTES_MAX: usize = 500;

/// Checks the size of a merchant's metadata.
pub(crate) fn metadata(metadata: &Metadata) -> Result<(), Problem> {
    let fits = |(key, value): (&String, &String)| {
        (1..=METADATA_KEY_BYTES_MAX).contains(&key.len()) && value.len() <= METADATA_VALUE_BYTES_MAX
    };
    if metadata.len() <= METADATA_KEYS_MAX && metadata.iter().all(fits) {
        return Ok(());
    }
    let detail = format!(
        "`metadata` takes up to {METADATA_KEYS_MAX} keys of 1 to {METADATA_KEY_BYTES_MAX} bytes, \
         with values of up to {METADATA_VALUE_BYTES_MAX} bytes"
    );
    Err(Problem::input(detail).with_code(ErrorCode::Metadata))
}

const NOTES_BYTES_MAX: usize = 6_000;

/// Maximum length of an e-mail address (RFC 5321).
const EMAIL_BYTES_MAX: usize = 254;

/// Normalises an e-mail address for storage and comparison. Returns `None` if it is invalid.
pub(crate) fn email(text: &str) -> Option<String> {
    let text = pasted(text);
    // Accept the commonly pasted forms `Name <address>` and `mailto:address`.
    let bare = text.rsplit_once('<').map_or(text, |(_, rest)| rest.trim_end_matches('>'));
    let email =
        crate::base::name_search::normalise_name(bare.strip_prefix("mailto:").unwrap_or(bare));
    let (who, host) = email.split_once('@')?;
    let is_host =
        host.contains('.') && host.split('.').all(|part| !part.is_empty()) && !host.contains('@');
    let is_plain =
        !email.contains(|it: char| it.is_whitespace() || it.is_control() || ",;".contains(it));
    (!who.is_empty() && is_host && is_plain && email.len() <= EMAIL_BYTES_MAX).then_some(email)
}

/// Checks the length of multi-line text and strips control characters other than newlines.
pub(crate) fn lines(text: &str, what: &str) -> Result<String, Problem> {
    if text.len() > NOTES_BYTES_MAX {
        return Err(Problem::input(format!("{what} is too long: keep it to about a page")));
    }
    let is_seen =
        |letter: &char| *letter == '\n' || !(letter.is_control() || is_bidi_control(*letter));
    Ok(text.trim().replace('\t', " ").chars().filter(is_seen).collect())
}
