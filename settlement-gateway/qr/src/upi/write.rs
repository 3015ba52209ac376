//! Writing of an unsigned `upi://pay` link.

use super::{ADDRESS_FORM, is_address, minimum_minor};
use crate::limits::{UPI_LABEL_CHARS_MAX, UPI_REFERENCE_CHARS_MAX};
use crate::{MerchantCode, Scheme, WriteError, amount, expiry, text};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// Characters to percent-encode. `@` and `:` stay literal, as in the UPI specification's examples,
/// and a space becomes `%20`, never `+`.
const ESCAPED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'@').remove(b':');

pub(crate) fn write(code: &MerchantCode) -> Result<String, WriteError> {
    let scheme = Scheme::Upi;
    let address = match code.accounts.as_slice() {
        [] => return Err(WriteError::NoAccount),
        [account] if is_address(&account.id) => account.id.clone(),
        [_] => return Err(WriteError::Account { scheme, expected: ADDRESS_FORM }),
        [_, extra, ..] => return Err(WriteError::ExtraAccount(extra.scheme)),
    };
    if code.surcharge.is_some() {
        return Err(WriteError::UnsupportedTerm { scheme, term: "a tip or convenience fee" });
    }
    let label = |value: &str| text::ascii(value, UPI_LABEL_CHARS_MAX);
    let decimal =
        |field, minor: Option<u64>| minor.map(|minor| amount::write(field, minor)).transpose();
    let reference = text::reference(code.reference.as_deref(), UPI_REFERENCE_CHARS_MAX)?;
    let parameters = [
        ("pa", Some(address)),
        ("pn", Some(label(&code.name).ok_or(WriteError::NoName)?)),
        ("mc", code.mcc.map(|mcc| format!("{mcc:04}"))),
        ("tr", reference.map(str::to_owned)),
        ("tn", code.note.as_deref().and_then(label)),
        ("am", decimal("amount", code.amount_minor)?),
        ("mam", decimal("minimum amount", minimum_minor(code))?),
        ("cu", Some("INR".to_owned())),
        ("mode", code.is_single_use.then(|| "15".to_owned())),
        ("QRexpire", code.expires_at.map(expiry::write_upi).transpose()?),
    ];
    let query: Vec<String> = parameters
        .into_iter()
        .filter_map(|(name, value)| {
            Some(format!("{name}={}", utf8_percent_encode(&value?, ESCAPED)))
        })
        .collect();
    Ok(format!("upi://pay?{}", query.join("&")))
}
