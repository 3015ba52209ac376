//! Input validation for names, notes, e-mail addresses and return URLs.

use crate::error::Problem;
use hundi_gateway_types::base::bounds::ACCOUNT_NAME_CHARS_MAX;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::text::{is_bidi_control, is_bidi_span};
use hundi_gateway_types::dto::refunds::Metadata;
use hundi_service::pasted::pasted;
use std::net::IpAddr;
use webauthn_rs::prelude::Url;

/// Trims and validates the name of a person or account.
pub fn name(text: &str) -> Result<String, Problem> {
    line(text, "name", ACCOUNT_NAME_CHARS_MAX)
}

/// Like [`text`], for a field of one line. Also removes direction marks, because such fields are
/// compared, and quoted within other text.
pub fn line(typed: &str, what: &str, chars_max: usize) -> Result<String, Problem> {
    let unmarked = typed.replace(|it: char| is_bidi_control(it) && !is_bidi_span(it), "");
    let line = text(&unmarked, what, chars_max)?;
    if line.contains('\n') {
        return Err(Problem::input(format!("the {what} must be one line: remove its line breaks")));
    }
    Ok(line)
}

/// Trims and validates a non-empty field, which may have several lines. `what` names it in errors.
///
/// Tabs become spaces, and the embeddings and isolates that surround pasted text are removed.
/// Joiners, direction marks and non-breaking spaces stay.
pub fn text(typed: &str, what: &str, chars_max: usize) -> Result<String, Problem> {
    let spaced = typed.replace("\r\n", "\n").replace('\r', "\n").replace('\t', " ");
    let clean = spaced.replace(is_bidi_span, "");
    let clean = clean.trim();
    let is_refused =
        |it: &char| matches!(it, '\u{202d}' | '\u{202e}') || (it.is_control() && *it != '\n');
    let detail = if let Some(letter) = spaced.trim().chars().find(is_refused) {
        format!("the {what} contains the control character U+{:04X}: remove it", u32::from(letter))
    } else if clean.chars().all(is_bidi_control) {
        format!("the {what} must not be empty")
    } else if clean.chars().count() > chars_max {
        format!("this {what} is too long: only the first {chars_max} characters fit")
    } else {
        return Ok(clean.to_owned());
    };
    Err(Problem::input(detail))
}

const RETURN_URL_BYTES_MAX: usize = 2_000;

/// Validates a URL to which the hosted checkout sends the payer, and normalises it as a browser
/// would. `field` names it in errors.
pub fn return_url(text: &str, field: &str) -> Result<String, Problem> {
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
const METADATA_KEY_CHARS_MAX: usize = 40;
const METADATA_VALUE_CHARS_MAX: usize = 500;

/// Checks the size of a merchant's metadata.
pub fn metadata(metadata: &Metadata) -> Result<(), Problem> {
    let fits = |(key, value): (&String, &String)| {
        (1..=METADATA_KEY_CHARS_MAX).contains(&key.chars().count())
            && value.chars().count() <= METADATA_VALUE_CHARS_MAX
    };
    if metadata.len() <= METADATA_KEYS_MAX && metadata.iter().all(fits) {
        return Ok(());
    }
    let detail = format!(
        "`metadata` takes up to {METADATA_KEYS_MAX} keys of 1 to {METADATA_KEY_CHARS_MAX} characters, \
         with values of up to {METADATA_VALUE_CHARS_MAX} characters"
    );
    Err(Problem::input(detail).with_code(ErrorCode::Metadata))
}

const NOTES_CHARS_MAX: usize = 6_000;

/// Maximum length of an e-mail address (RFC 5321).
const EMAIL_BYTES_MAX: usize = 254;

/// Normalises an e-mail address for storage and comparison. Returns `None` if it is invalid.
pub fn email(text: &str) -> Option<String> {
    let text = pasted(text);
    // Accept the commonly pasted forms `Name <address>` and `mailto:address`.
    let bare = text.rsplit_once('<').map_or(text, |(_, rest)| rest.trim_end_matches('>'));
    let email = hundi_gateway_types::base::name_search::normalise_name(
        bare.strip_prefix("mailto:").unwrap_or(bare),
    );
    let (who, host) = email.split_once('@')?;
    let is_host =
        host.contains('.') && host.split('.').all(|part| !part.is_empty()) && !host.contains('@');
    let is_plain =
        !email.contains(|it: char| it.is_whitespace() || it.is_control() || ",;".contains(it));
    (!who.is_empty() && is_host && is_plain && email.len() <= EMAIL_BYTES_MAX).then_some(email)
}

/// Checks the length of multi-line text and strips control characters other than newlines.
pub fn lines(text: &str, what: &str) -> Result<String, Problem> {
    if text.chars().count() > NOTES_CHARS_MAX {
        return Err(Problem::input(format!("{what} is too long: keep it to about a page")));
    }
    let is_seen =
        |letter: &char| *letter == '\n' || !(letter.is_control() || is_bidi_control(*letter));
    Ok(text.trim().replace('\t', " ").chars().filter(is_seen).collect())
}
