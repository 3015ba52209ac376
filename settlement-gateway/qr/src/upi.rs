//! India's UPI payment links, as specified by its operator NPCI, and the UPI rules that Bharat QR
//! codes share.

mod link;
mod parse;
mod write;

use crate::MerchantCode;
use crate::limits::UPI_ADDRESS_CHARS_MAX;

pub(crate) use link::is_link;
pub(crate) use parse::parse;
pub(crate) use write::write;

/// The description of a valid UPI address, for error messages.
pub(crate) const ADDRESS_FORM: &str = "a UPI address such as shop@bank";

/// Returns whether the text is a UPI virtual payment address, `name@handle`.
pub(crate) fn is_address(text: &str) -> bool {
    let is_part = |part: &str| {
        !part.is_empty()
            && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte))
    };
    text.len() <= UPI_ADDRESS_CHARS_MAX
        && text.split_once('@').is_some_and(|(name, handle)| is_part(name) && is_part(handle))
}

/// Returns the minimum amount to encode. UPI makes an amount editable only if it has a minimum, so
/// an editable one defaults to 1 minor unit.
pub(crate) fn minimum_minor(code: &MerchantCode) -> Option<u64> {
    code.min_minor.or((code.is_amount_editable && code.amount_minor.is_some()).then_some(1))
}
